/* SPDX-License-Identifier: Apache-2.0
 *
 * headers.h -- changes the headers of a record that enters or leaves a delay topic.
 *
 * The new headers of the record replace the content of scratch, and live there.
 *
 * Locality: any.
 */
#ifndef DELAY_HEADERS_H
#define DELAY_HEADERS_H

#include "delay/due.h"

#define DELAY_HEADER_SPENT_AT "delayed-until"
#define DELAY_HEADER_SPENT_AFTER "delayed-for"

struct delay_normalized {
    bool has_changed;
    const char *mistake; /* why the record would not wait as its producer means; NULL: none */
};

/* Turns printed times into the stored forms (time_text.h), which every release reads alike. */
struct delay_normalized delay_headers_normalize(struct wire_record *record,
                                                struct wire_writer *scratch);

/* Renames the time headers, so that no later delay topic obeys them, and removes the headers that
 * this forwarding replaces.  keeps_after: deliver-after is to count again in the target. */
void delay_headers_spend(struct wire_record *record, bool keeps_after, struct wire_writer *scratch);

#endif
