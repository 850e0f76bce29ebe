/* SPDX-License-Identifier: Apache-2.0
 *
 * request_table.c -- see request_table.h.
 */
#include "broker/api/request_table.h"

const struct request_configuration *request_configuration_find(int16_t type)
{
    size_t low = 0;
    size_t high = request_table_rows;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (request_table[middle].type == type) {
            return &request_table[middle];
        }
        if (request_table[middle].type < type) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}
