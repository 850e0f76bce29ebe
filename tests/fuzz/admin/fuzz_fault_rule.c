/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_fault_rule.c -- the body of POST /v1/faults.  A rule that is accepted is written as a text
 * that gives the same rule again.
 *
 * Input: the body.
 */
#include "admin/api/fault_json.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static char *write_rule(const struct fault_rule *rule)
{
    json_t *document = fault_json_write(rule);
    ensure(json_object_del(document, "hits") == 0);
    char *text = json_dumps(document, 0);
    ensure(text != NULL);
    json_decref(document);
    return text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    char problem[FAULT_PROBLEM_SIZE] = "";
    struct fault_rule *rule = fault_json_read((const char *)data, length, problem);
    if (rule == NULL) {
        ensure(problem[0] != '\0');
        return 0;
    }
    ensure(rule->count > 0 && (rule->partition < 0 || rule->topic != NULL));
    ensure(rule->action != FAULT_ERROR || (rule->api != NULL && rule->error != WIRE_ERROR_NONE));
    char *first = write_rule(rule);
    struct fault_rule *again = fault_json_read(first, strlen(first), problem);
    ensure(again != NULL);
    char *second = write_rule(again);
    ensure(strcmp(first, second) == 0);
    free(first);
    free(second);
    fault_rule_release(again);
    fault_rule_release(rule);
    return 0;
}
