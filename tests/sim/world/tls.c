/* SPDX-License-Identifier: Apache-2.0
 *
 * tls.c -- stands for io/tls.h; simulated brokers run without TLS.
 */
#include "io/tls.h"

#include "base/assert.h"
#include "io/stream.h"

#include <stdio.h>

struct io_tls *io_tls_new(const struct io_tls_options *options, char *error, size_t error_size)
{
    (void)options;
    snprintf(error, error_size, "TLS is not simulated");
    return NULL;
}

struct io_tls_validity io_tls_validity(const struct io_tls *tls)
{
    (void)tls;
    return (struct io_tls_validity){INT64_MAX, INT64_MAX, INT64_MAX};
}

enum io_tls_refreshed io_tls_refresh(struct io_tls *tls, const struct io_tls_options *options,
                                     char *error, size_t error_size)
{
    (void)tls;
    (void)options;
    (void)error;
    (void)error_size;
    return IO_TLS_UNCHANGED;
}

void io_streams_verify_again(struct io_loop *loop)
{
    (void)loop;
}

void io_tls_free(struct io_tls *tls)
{
    require(tls == NULL);
}
