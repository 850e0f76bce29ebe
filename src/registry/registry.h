/* SPDX-License-Identifier: Apache-2.0
 *
 * registry.h -- the actions, error codes and limits of CallRegistry (wire/call_registry.h).
 *
 * Every response of the leader has the settings and the stamp that the request's subject had before
 * the request, also with an error.  A listing returns a page, in ascending order.  With has_more
 * the caller asks again with after_subject and after_number of the response; a page may be empty.
 * Entries of a listing have a text and references only with with_texts.
 *
 * Locality: any.
 */
#ifndef REGISTRY_REGISTRY_H
#define REGISTRY_REGISTRY_H

#include "wire/call_registry.h"

#include <string.h>

#define REGISTRY_CALL_VERSION 1
#define REGISTRY_LATEST (-1)
#define REGISTRY_NAME_BYTES_MAX 1024 /* of a subject, and of the name of a reference */
#define REGISTRY_TEXT_BYTES_MAX (1 << 20)
#define REGISTRY_METADATA_BYTES_MAX (64 << 10)
#define REGISTRY_REFERENCES_MAX 100
#define REGISTRY_PAGE_ENTRIES 1000 /* also the most records of a write */

/* The comments name the fields of the request, and then the result. */
enum registry_action {
    REGISTRY_GET_SETTINGS,  /* subject or none */
    REGISTRY_GET_SCHEMA,    /* id, or guid with id 0; a subject must have it, soft-deleted or not */
    REGISTRY_GET_VERSION,   /* subject, version, filter */
    REGISTRY_LOOK_UP,       /* subject, schema, filter: the highest version with this schema */
    REGISTRY_LIST_SUBJECTS, /* subject as a prefix, filter: the latest version of each */
    REGISTRY_LIST_SCHEMAS,  /* subject as a prefix, filter: all versions of each */
    REGISTRY_LIST_VERSIONS, /* subject, filter, newest_count */
    REGISTRY_LIST_USES,     /* id, filter: the versions with this id */
    REGISTRY_LIST_REFERRERS, /* subject, version: an entry for each live id that refers to it */
    REGISTRY_REGISTER,       /* subject, schema, stamp; id and version in mode IMPORT: the entry */
    REGISTRY_DELETE_VERSION, /* subject, version, is_permanent: versions */
    REGISTRY_DELETE_SUBJECT, /* subject, is_permanent: versions */
    REGISTRY_SET_LEVEL,      /* subject or none; setting, normalize, policy, or none to delete */
    REGISTRY_SET_MODE,       /* subject or none, setting or none, is_forced */
    REGISTRY_RESTORE,        /* records of _schemas in their order; an empty value deletes */
    REGISTRY_RESERVE_IDS,    /* id: only an import can give the ids up to this one */
    REGISTRY_ACTIONS,
};

enum registry_filter {
    REGISTRY_LIVE,
    REGISTRY_LIVE_OR_DELETED,
    REGISTRY_DELETED, /* for LIST_SUBJECTS: subjects without a live version */
};

/* The error_code of the REST API, whose first three digits are the HTTP status. */
enum registry_code {
    REGISTRY_OK = 0,
    REGISTRY_STALE = 1, /* the stamp or a reference has changed: read and check again */
    REGISTRY_UNKNOWN_SUBJECT = 40401,
    REGISTRY_UNKNOWN_VERSION = 40402,
    REGISTRY_UNKNOWN_SCHEMA = 40403,
    REGISTRY_SUBJECT_IS_DELETED = 40404,
    REGISTRY_SUBJECT_IS_LIVE = 40405,
    REGISTRY_VERSION_IS_DELETED = 40406,
    REGISTRY_VERSION_IS_LIVE = 40407,
    REGISTRY_NO_OWN_LEVEL = 40408,
    REGISTRY_NO_OWN_MODE = 40409,
    REGISTRY_INVALID_SCHEMA = 42201,
    REGISTRY_INVALID_VERSION = 42202,
    REGISTRY_INVALID_LEVEL = 42203,
    REGISTRY_INVALID_MODE = 42204,
    REGISTRY_NOT_PERMITTED = 42205,
    REGISTRY_REFERENCED = 42206,
    REGISTRY_OTHER_ID = 42207,
    REGISTRY_INVALID_SUBJECT = 42208,
    REGISTRY_TOO_LARGE = 42209,
    REGISTRY_STORE_FAILED = 50001,
    REGISTRY_TIMED_OUT = 50002,
    REGISTRY_NO_LEADER = 50004,
};

#define REGISTRY_SILENCE                                                                           \
    "The leader of _schemas did not answer: check whether a change took effect, then try again."

static inline bool registry_has_own_config(const struct call_registry_response *response)
{
    return response->has_own_level || response->has_own_normalize || response->has_own_policy;
}

static inline bool registry_action_writes(int action)
{
    return action >= REGISTRY_REGISTER;
}

/* The companion subject S~indexes~N holds the Protobuf file that has id N in subject S, in texts
 * with other message indexes. */
#define REGISTRY_COMPANION_MARK "~indexes~"
#define REGISTRY_COMPANION_DIGITS_MAX 10
/* The most that a companion adds to the name of its subject, with a final 0. */
#define REGISTRY_COMPANION_BYTES (sizeof REGISTRY_COMPANION_MARK + REGISTRY_COMPANION_DIGITS_MAX)

struct registry_origin {
    struct wire_string subject;
    int32_t id;
};

/* Returns S and N of a companion.  For any other subject, returns its name and 0. */
static inline struct registry_origin registry_origin_of(struct wire_string subject)
{
    int32_t end = subject.length;
    int64_t id = 0;
    for (int64_t unit = 1; end > 0 && subject.length - end < REGISTRY_COMPANION_DIGITS_MAX &&
                           subject.data[end - 1] >= '0' && subject.data[end - 1] <= '9';
         unit *= 10) {
        id += unit * (subject.data[--end] - '0');
    }
    int32_t length = end - (int32_t)strlen(REGISTRY_COMPANION_MARK);
    if (id == 0 || id > INT32_MAX || length <= 0 ||
        memcmp(subject.data + length, REGISTRY_COMPANION_MARK, (size_t)(end - length)) != 0) {
        return (struct registry_origin){subject, 0};
    }
    return (struct registry_origin){{subject.data, length}, (int32_t)id};
}

#endif
