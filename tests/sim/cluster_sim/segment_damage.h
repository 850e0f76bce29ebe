/* SPDX-License-Identifier: Apache-2.0
 *
 * segment_damage.h -- tells which segments may be damaged, and which damage a checksum can reveal.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_SEGMENT_DAMAGE_H
#define TESTS_SIM_CLUSTER_SIM_SEGMENT_DAMAGE_H

#include "base/buf.h"
#include "world/world.h"

#include <stdbool.h>
#include <stdint.h>

#define BATCH_OFFSET_BYTES 8
#define SEGMENT_PATH_SIZE 128

/* Draws a closed segment of a partition.  Returns false when the host has none, or when the drawn
 * one lies behind the checkpoint of its log. */
bool segment_draw_closed(struct sim_host *host, struct prng *prng, char path[SEGMENT_PATH_SIZE]);
/* Returns whether the position lies in the base offset of a batch.  A broker verifies a batch once
 * and then sends it unchecked, and the consumer's checksum does not cover the base offset. */
bool segment_byte_is_base_offset(const struct buf *file, uint64_t position);
/* Returns whether the damage can be detected: no batch may differ in its base offset alone. */
bool segment_damage_is_visible(const struct buf *file, const uint8_t *image);

#endif
