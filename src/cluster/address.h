/* SPDX-License-Identifier: Apache-2.0
 *
 * address.h -- IP addresses and blocks of them, as ACLs and quotas name them.
 *
 * An IPv4 address inside IPv6 (::ffff:a.b.c.d) counts as that IPv4 address.  So a rule holds on
 * whichever kind of socket a client arrives.
 *
 * Locality: plain data.
 */
#ifndef CLUSTER_ADDRESS_H
#define CLUSTER_ADDRESS_H

#include "wire/cursor.h"

/* Equal addresses have equal bytes. */
struct cluster_address {
    uint8_t family;    /* 4 or 6; 0: no address */
    uint8_t bytes[16]; /* IPv4 uses the first four */
};

struct cluster_block {
    struct cluster_address address;
    uint8_t prefix_bits;
};

/* Converts the address of a socket.  bytes: 4 for family 4, 16 for family 6. */
struct cluster_address cluster_address_from(uint8_t family, const uint8_t *bytes);
/* Parses "10.0.0.1" or "fd00::1".  Returns false for any other text. */
bool cluster_address_parse(struct cluster_address *address, struct wire_string text);

/* Parses "10.0.0.0/8", "fd00::/64" or a single address.  Returns false for any other text. */
bool cluster_block_parse(struct cluster_block *block, struct wire_string text);
bool cluster_block_contains(const struct cluster_block *block,
                            const struct cluster_address *address);

#endif
