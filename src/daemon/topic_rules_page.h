/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_rules_page.h -- prints docs/reference/TOPIC_RULES.md from the tables of
 * cluster/topic_rules.c.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_TOPIC_RULES_PAGE_H
#define DAEMON_TOPIC_RULES_PAGE_H

#include <stdio.h>

void topic_rules_page_print(FILE *out);

#endif
