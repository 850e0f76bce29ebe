/* SPDX-License-Identifier: Apache-2.0
 *
 * principal_rules.h -- turns the subject of a certificate into the name of a user, by rules in the
 * form of Kafka's ssl.principal.mapping.rules:
 *
 *     RULE:^CN=([^,]*),OU=Services$/$1/L, RULE:^CN=([^,]*),.*$/guest-$1/, DEFAULT
 *
 * The first rule whose pattern matches the whole subject decides.  L and U change the case of ASCII
 * letters.  DEFAULT gives the subject itself.
 *
 * Locality: any thread; parsed rules never change.
 */
#ifndef AUTH_PRINCIPAL_RULES_H
#define AUTH_PRINCIPAL_RULES_H

#include <stdbool.h>
#include <stddef.h>

struct principal_rules;

/* Returns NULL when the text is wrong, with the cause in error.  NULL and "" mean DEFAULT. */
struct principal_rules *principal_rules_parse(const char *text, char *error, size_t error_size);
/* Accepts NULL. */
void principal_rules_free(struct principal_rules *rules);

/* Writes the name, without "User:".  subject: as in RFC 2253.  Returns false when no rule matches,
 * a pattern takes too many steps, or the name is empty or too long. */
bool principal_rules_apply(const struct principal_rules *rules, const char *subject, char *user,
                           size_t user_size);

#endif
