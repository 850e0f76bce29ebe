/* SPDX-License-Identifier: Apache-2.0
 *
 * claim.c -- see claim.h.
 */
#include "archive/claim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EPOCH_MAX (INT64_MAX / 2) /* leaves room for the claims that follow */

char *archive_marker_prefix(char *key, const struct uuid *cluster_id, const struct uuid *archive_id)
{
    char id[UUID_HEX_LENGTH + 1];
    size_t length = strlen(archive_cluster_prefix(key, cluster_id));
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length, "owner/%s/",
                   uuid_format_hex(archive_id, id));
    return key;
}

static char *append_name(char *key, struct archive_marker marker)
{
    size_t length = strlen(key);
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length, "%020" PRId64 "-%016" PRIx64,
                   marker.epoch, (uint64_t)marker.token);
    return key;
}

char *archive_marker_key(char *key, const struct uuid *cluster_id, const struct uuid *archive_id,
                         struct archive_marker marker)
{
    return append_name(archive_marker_prefix(key, cluster_id, archive_id), marker);
}

static bool parse_name(const char *name, struct archive_marker *marker)
{
    char again[ARCHIVE_KEY_BYTES] = "";
    char *end = NULL;
    marker->epoch = strtoll(name, &end, 10);
    marker->token = *end == '-' ? (int64_t)strtoull(end + 1, NULL, 16) : 0;
    return marker->epoch > 0 && marker->epoch <= EPOCH_MAX &&
           strcmp(append_name(again, *marker), name) == 0;
}

void archive_markers_add(struct archive_markers *markers, const char *key)
{
    const char *slash = strrchr(key, '/');
    struct archive_marker marker;
    if (slash == NULL || !parse_name(slash + 1, &marker)) {
        return;
    }
    if (markers->oldest.epoch == 0 || marker.epoch < markers->oldest.epoch) {
        markers->oldest = marker;
    }
    if (marker.epoch > markers->newest.epoch) {
        markers->newest = marker;
        markers->is_contested = false;
    } else if (marker.epoch == markers->newest.epoch && marker.token != markers->newest.token) {
        markers->is_contested = true;
    }
}

enum archive_ownership archive_markers_judge(const struct archive_markers *markers,
                                             const struct archive_claimed_record *claim)
{
    const struct archive_marker newest = markers->newest;
    if (claim->epoch == 0) {
        return newest.epoch == 0 ? ARCHIVE_UNCLAIMED : ARCHIVE_FENCED;
    }
    if (newest.epoch < claim->epoch && claim->previous_token == 0) {
        return ARCHIVE_UNPROVEN;
    }
    if (newest.epoch < claim->epoch - 1) {
        return ARCHIVE_REPLACED;
    }
    int64_t token = newest.epoch == claim->epoch ? claim->token : claim->previous_token;
    return newest.epoch <= claim->epoch && newest.token == token && !markers->is_contested
               ? ARCHIVE_OWNED
               : ARCHIVE_FENCED;
}
