/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_config_value.h -- the values of those of Kafka's broker configs that follow from several
 * keys, or that Kafka writes in another form.
 *
 * Locality: any; pure.
 */
#ifndef BROKER_CONFIG_KAFKA_CONFIG_VALUE_H
#define BROKER_CONFIG_KAFKA_CONFIG_VALUE_H

#include "broker/config/config.h"

/* Writes the value, cut to size.  Returns false for the name of any other config. */
bool kafka_config_value(const struct broker_config *config, const char *name, char *text,
                        size_t size);

#endif
