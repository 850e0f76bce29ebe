/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_json.h -- reads and writes the JSON form of a rule of fault injection.
 *
 * Locality: any thread.
 */
#ifndef ADMIN_API_FAULT_JSON_H
#define ADMIN_API_FAULT_JSON_H

#include "broker/fault/fault_rule.h"

#include <jansson.h>

#define FAULT_PROBLEM_SIZE 256

/* Returns a rule with one reference, whose name is NULL unless the text gives one.  Returns NULL
 * with a problem for a text that is no rule, or one that could never strike as it says. */
struct fault_rule *fault_json_read(const char *text, size_t length,
                                   char problem[FAULT_PROBLEM_SIZE]);
/* Returns the rule as fault_json_read() takes it, and with its hits. */
json_t *fault_json_write(const struct fault_rule *rule);

#endif
