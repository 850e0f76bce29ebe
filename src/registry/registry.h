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

#define REGISTRY_NEEDS_UPGRADE "needs flotilla.version 12: run `flotilla cluster upgrade`."

static inline bool registry_has_own_config(const struct call_registry_response *response)
{
    return response->has_own_level || response->has_own_normalize || response->has_own_policy;
}

static inline bool registry_action_writes(int action)
{
    return action >= REGISTRY_REGISTER;
}

#endif
