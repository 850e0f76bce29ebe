/* SPDX-License-Identifier: Apache-2.0
 *
 * standard_streams.c -- see standard_streams.h.
 */
#include "io/standard_streams.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

void standard_streams_fill(int open_flags)
{
    for (int descriptor = STDIN_FILENO; descriptor <= STDERR_FILENO; descriptor++) {
        if (fcntl(descriptor, F_GETFD) < 0 && errno == EBADF) {
            (void)open("/dev/null", open_flags); /* gets the lowest free number: this one */
        }
    }
}
