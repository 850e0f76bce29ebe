/* SPDX-License-Identifier: Apache-2.0
 *
 * certificates.h -- certificates of every good and bad kind, made for the test that needs them.
 */
#ifndef TEST_CERTIFICATES_H
#define TEST_CERTIFICATES_H

#include <stdbool.h>

struct certificate_wish {
    const char *uri;            /* subject alternative name; NULL: none */
    const char *extended_usage; /* OpenSSL's words: "serverAuth,clientAuth" */
    bool is_expired;
};

struct ca;

struct ca *ca_new(const char *certificate_path);
/* An intermediate one, signed by the parent. */
struct ca *ca_new_under(struct ca *parent, const char *certificate_path);
void ca_free(struct ca *ca);
/* Writes a certificate signed by the CA, and its key (0600). */
void ca_issue(struct ca *ca, const struct certificate_wish *wish, const char *certificate_path,
              const char *key_path);

#endif
