/* SPDX-License-Identifier: Apache-2.0
 *
 * store_documents.h -- reads the documents of S3 and of the sources of credentials.  Each function
 * takes any bytes, and returns false or NULL unless they are a whole document of its kind.
 *
 * Locality: any thread.
 *
 * Private: for this folder alone.
 */
#ifndef IO_STORE_DOCUMENTS_H
#define IO_STORE_DOCUMENTS_H

#include "io/store.h"

/* The texts have no blanks and no control characters, so they are safe in a header. */
struct store_keys {
    char id[256];
    char secret[256];
    char token[8192];   /* "": none */
    int64_t expires_ms; /* since 1970; 0: never */
};

/* Only letters, digits, dots and hyphens; "" when the document does not say. */
struct store_fault {
    char code[64];
    char region[64];
};

/* Loads expat, which the functions for XML need.  Returns the reason of a failure, or NULL. */
const char *store_documents_load(void);

/* Reads the XML of ListObjectsV2.  Removes the prefix from the keys, and leaves out those that are
 * not the archive's.  The caller frees the page. */
struct io_store_page *store_read_page(const char *text, size_t length, const char *prefix);
/* Reads the XML of an error of S3 or STS. */
struct store_fault store_read_fault(const char *text, size_t length);

/* Reads the lines of an AWS credentials file with one profile. */
bool store_read_keys_file(const char *text, size_t length, struct store_keys *keys);
/* Reads the XML of AssumeRoleWithWebIdentity. */
bool store_read_keys_xml(const char *text, size_t length, struct store_keys *keys);
/* Reads the JSON of a container's or an instance's credentials. */
bool store_read_keys_json(const char *text, size_t length, struct store_keys *keys);
/* Reads a text that is one word between optional white space. */
bool store_read_word(const char *text, size_t length, char *word, size_t word_size);

/* Percent-encodes a text for a query or a form.  Three times its length always fit. */
void store_escape(const char *text, char *escaped, size_t escaped_size);

#endif
