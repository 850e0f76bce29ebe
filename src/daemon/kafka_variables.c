/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_variables.c -- see kafka_variables.h.
 */
#include "daemon/kafka_variables.h"

#include "base/memory.h"
#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PREFIX "KAFKA_"
#define BITNAMI_PREFIX "KAFKA_CFG_"

bool variable_describes_a_service(const char *name, const char *value)
{
    return strstr(name, "_SERVICE_") != NULL || strstr(name, "_TCP_") != NULL ||
           text_begins_with(value, "tcp://");
}

static void spell_config(struct kafka_variable *variable)
{
    const char *next = variable->name;
    if (text_begins_with(next, PREFIX)) {
        next += strlen(text_begins_with(next, BITNAMI_PREFIX) ? BITNAMI_PREFIX : PREFIX);
    }
    size_t length = 0;
    while (*next != 0) {
        size_t underscores = strspn(next, "_");
        underscores = underscores < 3 ? underscores : 3;
        variable->config[length++] =
            (char)(underscores > 0 ? "._-"[underscores - 1] : tolower((unsigned char)*next));
        next += underscores > 0 ? underscores : 1;
    }
    variable->config[length] = 0;
}

void kafka_variables_collect(struct kafka_variables *variables, char *const *environment)
{
    *variables = (struct kafka_variables){0};
    for (; *environment != NULL; environment++) {
        const char *text = *environment;
        const char *equals = strchr(text, '=');
        if (equals == NULL || equals[1] == 0 ||
            !(text_begins_with(text, PREFIX) || text_begins_with(text, "CLUSTER_ID="))) {
            continue;
        }
        struct kafka_variable variable = {.value = equals + 1};
        snprintf(variable.name, sizeof variable.name, "%.*s", (int)(equals - text), text);
        if (!variable_describes_a_service(variable.name, variable.value)) {
            spell_config(&variable);
            variables->items =
                memory_reallocate(variables->items, (variables->count + 1) * sizeof variable);
            variables->items[variables->count++] = variable;
        }
    }
}

void kafka_variables_free(struct kafka_variables *variables)
{
    memory_free(variables->items);
    *variables = (struct kafka_variables){0};
}

const struct kafka_variable *kafka_variables_take(struct kafka_variables *variables,
                                                  const char *config)
{
    const struct kafka_variable *found = NULL;
    for (size_t i = 0; i < variables->count; i++) {
        struct kafka_variable *variable = &variables->items[i];
        if (strcmp(variable->config, config) == 0) {
            variable->is_taken = true;
            if (found == NULL || text_begins_with(variable->name, BITNAMI_PREFIX)) {
                found = variable;
            }
        }
    }
    return found;
}
