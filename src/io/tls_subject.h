/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_subject.h -- the subject of a certificate as text.
 *
 * Private: for this folder alone.
 */
#ifndef IO_TLS_SUBJECT_H
#define IO_TLS_SUBJECT_H

#include <openssl/x509.h>

/* Returns a new text, which the caller frees with memory_free().  Any thread may call this. */
char *io_tls_subject_format(const X509_NAME *name);

#endif
