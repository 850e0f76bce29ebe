/* SPDX-License-Identifier: Apache-2.0
 *
 * download.h -- gets a small document by HTTPS, on a thread of its own.
 *
 * Plain HTTP works with loopback addresses alone.  A download follows up to five redirects, but
 * none from HTTPS to HTTP.  Hosts other than loopback are reached through the proxy that the
 * environment names (https_proxy, no_proxy).
 *
 * Locality: one thread at a time for each download.
 */
#ifndef IO_DOWNLOAD_H
#define IO_DOWNLOAD_H

#include "base/buf.h"

#include <stdbool.h>

struct io_download;

/* The texts outlive the download. */
struct io_download_options {
    const char *url;
    const char *ca_path; /* PEM: the trusted CA certificates; "": those of the system */
    size_t bytes_max;
};

/* Loads libcurl.  Returns the reason why no download can use the URL, or NULL. */
const char *io_download_prepare(const char *url);

/* Starts a download.  Failures are told at its end. */
struct io_download *io_download_begin(const struct io_download_options *options);
bool io_download_is_over(const struct io_download *download);
/* Makes a download fail that takes too long.  Only the lookup of a name goes on until its answer.
 */
void io_download_interrupt(struct io_download *download);
/* Waits until the download is over, and frees it.  Returns the document, or NULL with the cause in
 * error. */
struct buf *io_download_end(struct io_download *download, char *error, size_t error_size);

#endif
