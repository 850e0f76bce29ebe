/* SPDX-License-Identifier: Apache-2.0
 *
 * address.h -- converts struct io_address from and to the kernel's form, and binds a socket to one.
 *
 * Locality: any thread.
 */
#ifndef IO_ADDRESS_H
#define IO_ADDRESS_H

#include "io/stream.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

/* Returns the length of the kernel's form. */
socklen_t io_address_to_kernel(const struct io_address *address, struct sockaddr_storage *storage);

/* Returns false for a family other than IPv4 and IPv6. */
bool io_address_from_kernel(struct io_address *address, const struct sockaddr *kernel);

/* Returns the address of this side of a socket, or 0.0.0.0:0 when the kernel tells none. */
struct io_address io_address_of_socket(int fd);

/* Returns a listening socket that no loop watches, or a negative errno. */
int io_address_listen(const struct io_listener_options *options);

#endif
