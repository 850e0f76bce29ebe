/* SPDX-License-Identifier: Apache-2.0
 *
 * standard_streams.h -- keeps files and sockets away from the descriptors 0 to 2.
 *
 * If the parent has closed standard output, the next file or socket gets its number, and whatever
 * the program prints is written there.
 *
 * Locality: the main thread, before anything is opened.
 */
#ifndef IO_STANDARD_STREAMS_H
#define IO_STANDARD_STREAMS_H

/* Opens /dev/null with these flags in place of each closed stream.  With O_RDWR output vanishes.
 * With O_PATH every read and write fails, as on the closed stream. */
void standard_streams_fill(int open_flags);

#endif
