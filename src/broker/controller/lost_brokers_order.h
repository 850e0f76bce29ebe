/* SPDX-License-Identifier: Apache-2.0
 *
 * lost_brokers_order.h -- defines the file by which an operator declares brokers lost.
 *
 * `flotilla cluster recover` writes the file into the data directory of a broker, which responds
 * with a second file (lost_brokers.h).
 *
 * Locality: any; pure.
 */
#ifndef BROKER_CONTROLLER_LOST_BROKERS_ORDER_H
#define BROKER_CONTROLLER_LOST_BROKERS_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOST_BROKERS_MAX 64
/* In the data directory: the order, and the broker's result. */
#define LOST_BROKERS_ORDER_FILE "lost-brokers"
#define LOST_BROKERS_RESULT_FILE "lost-brokers.answer"
#define LOST_BROKERS_FILE_BYTES_MAX 4096

#define LOST_BROKERS_TEXT_BYTES (LOST_BROKERS_MAX * 11)

/* The text is "recover 2,3", or "try 2,3" for a result without any change.  "recover newest 2,3"
 * and "recover newest" let copies without a vote count too. */
struct lost_brokers_order {
    bool is_trial;
    bool is_from_newest;
    uint32_t count;
    uint32_t ids[LOST_BROKERS_MAX]; /* ascending */
};

/* Returns false when the text is not exactly an order. */
bool lost_brokers_order_parse(struct lost_brokers_order *order, const char *text, size_t length);

/* Writes the ids as text, "2,3", and returns the text. */
const char *lost_brokers_text(const struct lost_brokers_order *order,
                              char text[LOST_BROKERS_TEXT_BYTES]);

#endif
