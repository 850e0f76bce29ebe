/* SPDX-License-Identifier: Apache-2.0
 *
 * claim.h -- decides from the markers in an archive whether a cluster owns it
 * (docs/internals/design/archive.md).
 *
 * A marker is an object whose key says all:  <cluster id>/owner/<archive id>/<epoch>-<token>
 *
 * The archive id comes from the data directory of the cluster's first founder.  So a new cluster
 * with an old name is not fenced by the markers of its predecessor.
 *
 * Does no I/O.  Locality: plain data.
 */
#ifndef ARCHIVE_CLAIM_H
#define ARCHIVE_CLAIM_H

#include "archive/key.h"
#include "wire/archive_claimed.h"

/* SurveyBroker and ClaimArchive send the numbers: append only. */
enum archive_ownership {
    ARCHIVE_UNPROVEN,  /* the archive has not responded, or a new claim has no marker yet */
    ARCHIVE_UNCLAIMED, /* there is no claim and no marker yet */
    ARCHIVE_OWNED,
    ARCHIVE_FENCED,   /* the archive has a newer marker, which this cluster does not know */
    ARCHIVE_REPLACED, /* the archive lacks this cluster's marker: it is empty, older or another */
};

struct archive_marker {
    int64_t epoch; /* 0: none */
    int64_t token;
};

/* The summary of a listing.  Begins as {0}. */
struct archive_markers {
    struct archive_marker oldest;
    struct archive_marker newest;
    bool is_contested; /* the newest epoch has two markers */
};

/* These write into key, which has ARCHIVE_KEY_BYTES, and return it. */
char *archive_marker_prefix(char *key, const struct uuid *cluster_id,
                            const struct uuid *archive_id);
char *archive_marker_key(char *key, const struct uuid *cluster_id, const struct uuid *archive_id,
                         struct archive_marker marker);

/* Takes a key of the markers' folder.  Ignores one that is no marker. */
void archive_markers_add(struct archive_markers *markers, const char *key);
/* The claim must have been the newest one during the whole listing. */
enum archive_ownership archive_markers_judge(const struct archive_markers *markers,
                                             const struct archive_claimed_record *claim);

/* Returns true when only an operator can make the cluster the owner again. */
static inline bool archive_ownership_is_lost(enum archive_ownership ownership)
{
    return ownership == ARCHIVE_FENCED || ownership == ARCHIVE_REPLACED;
}

static inline bool archive_ownership_allows_deletion(enum archive_ownership ownership)
{
    return ownership == ARCHIVE_OWNED || ownership == ARCHIVE_UNCLAIMED;
}

#endif
