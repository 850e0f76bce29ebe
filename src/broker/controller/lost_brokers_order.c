/* SPDX-License-Identifier: Apache-2.0
 *
 * lost_brokers_order.c -- see lost_brokers_order.h.  The parser refuses everything that is not
 * exactly an order, because the file may hold anything.
 */
#include "broker/controller/lost_brokers_order.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool take_word(const char **text, const char *end, const char *word)
{
    size_t length = strlen(word);
    if ((size_t)(end - *text) < length || memcmp(*text, word, length) != 0) {
        return false;
    }
    *text += length;
    return true;
}

static bool take_id(const char **text, const char *end, uint32_t *id)
{
    uint64_t number = 0;
    const char *at = *text;
    for (; at < end && *at >= '0' && *at <= '9' && number <= INT32_MAX; at++) {
        number = number * 10 + (uint64_t)(*at - '0');
    }
    bool is_id = at > *text && number > 0 && number <= INT32_MAX;
    *id = (uint32_t)number;
    *text = at;
    return is_id;
}

bool lost_brokers_order_parse(struct lost_brokers_order *order, const char *text, size_t length)
{
    const char *end = text + length;
    *order = (struct lost_brokers_order){0};
    order->is_trial = take_word(&text, end, "try ");
    if (!order->is_trial && !take_word(&text, end, "recover ")) {
        return false;
    }
    order->is_from_newest = take_word(&text, end, "newest");
    if (order->is_from_newest && !take_word(&text, end, " ")) {
        (void)take_word(&text, end, "\n");
        return text == end;
    }
    do {
        uint32_t id = 0;
        if (order->count == LOST_BROKERS_MAX || !take_id(&text, end, &id) ||
            (order->count > 0 && id <= order->ids[order->count - 1])) {
            return false;
        }
        order->ids[order->count++] = id;
    } while (take_word(&text, end, ","));
    (void)take_word(&text, end, "\n");
    return text == end;
}

const char *lost_brokers_text(const struct lost_brokers_order *order,
                              char text[LOST_BROKERS_TEXT_BYTES])
{
    size_t length = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < order->count; i++) {
        int written = snprintf(text + length, LOST_BROKERS_TEXT_BYTES - length, "%s%" PRIu32,
                               i > 0 ? "," : "", order->ids[i]);
        length += (size_t)written;
    }
    return text;
}
