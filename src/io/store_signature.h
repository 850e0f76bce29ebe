/* SPDX-License-Identifier: Apache-2.0
 *
 * store_signature.h -- signs a request to S3 with AWS Signature Version 4.
 *
 * libcurl has a signer too, but its versions disagree on the query: 8.14 signs "%2B" as a blank.
 *
 * Locality: any thread.
 *
 * Private: for this folder alone.
 */
#ifndef IO_STORE_SIGNATURE_H
#define IO_STORE_SIGNATURE_H

#include "io/store_documents.h"

#define STORE_UNSIGNED_PAYLOAD "UNSIGNED-PAYLOAD"
#define STORE_TIME_SIZE (sizeof "20261227T051300Z")
#define STORE_AUTHORIZATION_SIZE 1024

struct store_header {
    const char *name;  /* in lower case */
    const char *value; /* without blanks; "": the request lacks this header */
};

struct store_signed_request {
    const char *method;
    const char *target; /* the path and the sorted query, encoded as by store_escape() */
    const struct store_header *headers; /* sorted by name */
    size_t header_count;
    const char *time; /* the value of x-amz-date */
    const char *region;
};

/* Writes the present time for x-amz-date. */
void store_signature_time(char text[STORE_TIME_SIZE]);
/* Writes the value of the header Authorization.  Returns false when OpenSSL fails. */
bool store_sign(const struct store_signed_request *request, const struct store_keys *keys,
                char authorization[STORE_AUTHORIZATION_SIZE]);

#endif
