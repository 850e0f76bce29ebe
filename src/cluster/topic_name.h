/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_name.h -- compares topic names.  cluster_topic_name_error()
 * checks whether a name is valid.
 *
 * Locality: any.
 */
#ifndef CLUSTER_TOPIC_NAME_H
#define CLUSTER_TOPIC_NAME_H

#include <stdbool.h>
#include <stddef.h>

/* Writes a form that is equal for colliding names, in which '.' and '_' are the same, with a final
 * NUL.  likeness has room for length + 1 bytes. */
void topic_name_likeness(const char *name, size_t length, char *likeness);

#endif
