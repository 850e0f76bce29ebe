/* SPDX-License-Identifier: Apache-2.0
 *
 * address.c -- addresses as text and as the kernel wants them.
 *
 * Locality: any thread.
 */
#define _DEFAULT_SOURCE
#include "io/address.h"

#include "base/assert.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LISTEN_BACKLOG 1024

char *io_address_format(const struct io_address *address, char *text)
{
    char literal[INET6_ADDRSTRLEN] = "?";
    bool is_ipv6 = address->family == 6;
    inet_ntop(is_ipv6 ? AF_INET6 : AF_INET, address->bytes, literal, sizeof literal);
    snprintf(text, IO_ADDRESS_TEXT_SIZE, is_ipv6 ? "[%s]:%u" : "%s:%u", literal, address->port);
    return text;
}

char *io_address_format_host(const struct io_address *address, char *text)
{
    inet_ntop(address->family == 6 ? AF_INET6 : AF_INET, address->bytes, text,
              IO_ADDRESS_TEXT_SIZE);
    return text;
}

/* ::ffff:a.b.c.d becomes a.b.c.d, so that one peer has one address. */
static void address_unmap(struct io_address *address)
{
    static const uint8_t mapped_prefix[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    if (address->family == 6 && memcmp(address->bytes, mapped_prefix, sizeof mapped_prefix) == 0) {
        address->family = 4;
        memmove(address->bytes, address->bytes + sizeof mapped_prefix, 4);
        memset(address->bytes + 4, 0, 12);
    }
}

bool io_address_parse(struct io_address *address, const char *host, uint16_t port)
{
    struct io_address parsed = {.port = port};
    if (inet_pton(AF_INET, host, parsed.bytes) == 1) {
        parsed.family = 4;
    } else if (inet_pton(AF_INET6, host, parsed.bytes) == 1) {
        parsed.family = 6;
        address_unmap(&parsed);
    } else {
        return false;
    }
    *address = parsed;
    return true;
}

bool io_address_is_loopback(const struct io_address *address)
{
    static const uint8_t ipv6_loopback[16] = {[15] = 1};
    return address->family == 4 ? address->bytes[0] == 127
                                : memcmp(address->bytes, ipv6_loopback, 16) == 0;
}

socklen_t io_address_to_kernel(const struct io_address *address, struct sockaddr_storage *storage)
{
    memset(storage, 0, sizeof *storage);
    if (address->family == 4) {
        struct sockaddr_in *ipv4 = (struct sockaddr_in *)storage;
        ipv4->sin_family = AF_INET;
        ipv4->sin_port = htons(address->port);
        memcpy(&ipv4->sin_addr, address->bytes, 4);
        return sizeof *ipv4;
    }
    require(address->family == 6);
    struct sockaddr_in6 *ipv6 = (struct sockaddr_in6 *)storage;
    ipv6->sin6_family = AF_INET6;
    ipv6->sin6_port = htons(address->port);
    memcpy(&ipv6->sin6_addr, address->bytes, 16);
    return sizeof *ipv6;
}

bool io_address_from_kernel(struct io_address *address, const struct sockaddr *kernel)
{
    struct io_address read = {0};
    if (kernel->sa_family == AF_INET) {
        struct sockaddr_in ipv4;
        memcpy(&ipv4, kernel, sizeof ipv4);
        read.family = 4;
        read.port = ntohs(ipv4.sin_port);
        memcpy(read.bytes, &ipv4.sin_addr, 4);
    } else if (kernel->sa_family == AF_INET6) {
        struct sockaddr_in6 ipv6;
        memcpy(&ipv6, kernel, sizeof ipv6);
        read.family = 6;
        read.port = ntohs(ipv6.sin6_port);
        memcpy(read.bytes, &ipv6.sin6_addr, 16);
        address_unmap(&read);
    } else {
        return false;
    }
    *address = read;
    return true;
}

struct io_address io_address_of_socket(int fd)
{
    struct io_address address = {.family = 4};
    struct sockaddr_storage storage = {0};
    socklen_t length = sizeof storage;
    if (getsockname(fd, (struct sockaddr *)&storage, &length) == 0) {
        io_address_from_kernel(&address, (const struct sockaddr *)&storage);
    }
    return address;
}

/* A link-local IPv6 address means nothing without the name of an interface of the other machine. */
static bool address_is_reachable(const struct io_address *address)
{
    bool is_link_local =
        address->family == 6 && address->bytes[0] == 0xfe && (address->bytes[1] & 0xc0) == 0x80;
    return !is_link_local && !io_address_is_loopback(address);
}

size_t io_addresses_of_machine(struct io_address *addresses, size_t max)
{
    static const int families[] = {AF_INET, AF_INET6};
    struct ifaddrs *interfaces = NULL;
    size_t count = 0;
    if (getifaddrs(&interfaces) != 0) {
        return 0;
    }
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        for (const struct ifaddrs *each = interfaces; each != NULL && count < max;
             each = each->ifa_next) {
            if (each->ifa_addr != NULL && each->ifa_addr->sa_family == families[i] &&
                (each->ifa_flags & IFF_UP) != 0 &&
                io_address_from_kernel(&addresses[count], each->ifa_addr) &&
                address_is_reachable(&addresses[count])) {
                count++;
            }
        }
    }
    freeifaddrs(interfaces);
    return count;
}

int io_address_listen(const struct io_listener_options *options)
{
    static const int on = 1;
    static const int off = 0;
    bool is_ipv6 = options->address.family == 6;
    int fd = socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    struct sockaddr_storage storage;
    socklen_t length = io_address_to_kernel(&options->address, &storage);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (options->share_port && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0) ||
        (is_ipv6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) != 0) ||
        bind(fd, (struct sockaddr *)&storage, length) != 0 ||
        (!options->bind_only && listen(fd, LISTEN_BACKLOG) != 0)) {
        int error = errno;
        close(fd);
        return -error;
    }
    return fd;
}
