/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_kafka_environment.c -- the variables of Kafka's images: each is taken, ignored, or refused
 * with a sentence.
 *
 * Input: one variable a line.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "daemon/kafka_environment.h"
#include "fuzz/fuzz.h"

#include <stdio.h>
#include <string.h>

#define VARIABLES_MAX 64

static bool resolve(const char *host, char *address, size_t size)
{
    snprintf(address, size, "%s", *host == '6' ? "fd00::1" : "10.0.0.1");
    return *host != 'x';
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    char *text = memory_allocate_zeroed(length + 1);
    char *environment[VARIABLES_MAX + 1] = {0};
    char *rest = length > 0 ? memcpy(text, data, length) : text;
    for (size_t i = 0; i < VARIABLES_MAX; i++) {
        environment[i] = strsep(&rest, "\n");
    }
    struct broker_config config;
    struct kafka_environment_notes notes = {0};
    struct config_faults faults = {0};
    broker_config_init(&config);
    kafka_environment_read(environment, resolve, &config, &notes, &faults);
    broker_config_finish_with_faults(&config, &faults);
    ensure(config.broker_id != 0 && strlen(notes.ignored) < sizeof notes.ignored);
    for (size_t i = 0; i < faults.count; i++) {
        ensure(faults.texts[i][0] != '\0' && strpbrk(faults.texts[i], "\n\r\033") == NULL);
    }
    config_faults_free(&faults);
    broker_config_free(&config);
    memory_free(text);
    return 0;
}
