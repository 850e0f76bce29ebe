/* SPDX-License-Identifier: Apache-2.0
 *
 * store_credentials.h -- gets the keys of a bucket from the one source that the options name.
 *
 * A file is read for each request.  Keys from an address are renewed after half of their life, and
 * serve on while the renewal fails.  No source has a default address.
 *
 * Locality: any thread that may block.
 *
 * Private: for this folder alone.
 */
#ifndef IO_STORE_CREDENTIALS_H
#define IO_STORE_CREDENTIALS_H

#include "io/curl_library.h"
#include "io/store_documents.h"
#include "io/store_job.h"

struct store_credentials;

/* Returns the fault of the options, or NULL. */
const char *store_credentials_check(const struct io_store_options *options);
/* trust: outlives the credentials. */
struct store_credentials *store_credentials_new(const struct io_store_options *options,
                                                const struct io_curl *curl, SSL_CTX *trust);
void store_credentials_free(struct store_credentials *credentials); /* accepts NULL */

/* Gets the keys for a job.  Returns false after store_job_fail().  are_stale: the server has
 * refused the keys that the job had. */
bool store_credentials_get(struct store_credentials *credentials, struct io_store_job *job,
                           bool are_stale, struct store_keys *keys);

#endif
