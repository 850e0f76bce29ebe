/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_write.h -- a batch of records that a coordinator's state machine is writing to its
 * log.
 */
#ifndef WIRE_COORDINATOR_WRITE_H
#define WIRE_COORDINATOR_WRITE_H

#include "base/list.h"
#include "wire/error.h"

#include <stdint.h>

/* Embedded in its owner, which holds its response until done. */
struct coordinator_write {
    struct list_node node; /* the runtime's, as is end_offset */
    uint64_t end_offset;
    /* Called once.  NONE: the batch is committed and applied; otherwise its outcome is unknown. */
    void (*done)(struct coordinator_write *write, enum wire_error error);
};

#endif
