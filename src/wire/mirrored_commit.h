/* SPDX-License-Identifier: Apache-2.0
 *
 * mirrored_commit.h -- the mark of a committed offset that a mirror has written.
 */
#ifndef WIRE_MIRRORED_COMMIT_H
#define WIRE_MIRRORED_COMMIT_H

/* Stands in the place of the leader epoch.  OffsetFetch shows it as -1,
 * unless the request has WithMirrorMarks. */
#define WIRE_MIRRORED_COMMIT_EPOCH (-10000)

#endif
