/* SPDX-License-Identifier: Apache-2.0
 *
 * protocols.c -- the protocols that classic members offer, and how many members support each.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"

/* ---- Of one member ---- */

struct member_protocol *consumer_protocols_copy(const struct consumer_protocol *protocols,
                                                int32_t count)
{
    struct member_protocol *copies = memory_allocate_zeroed((size_t)count * sizeof copies[0]);
    for (int32_t i = 0; i < count; i++) {
        const struct consumer_protocol *from = &protocols[i];
        int32_t length = from->metadata.length > 0 ? from->metadata.length : 0;
        copies[i].name = consumer_text_of(from->name);
        copies[i].metadata = consumer_text_copy(from->metadata.data, length);
    }
    return copies;
}

void consumer_protocols_free(struct member_protocol *protocols, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        consumer_text_free(&protocols[i].name);
        consumer_text_free(&protocols[i].metadata);
    }
    memory_free(protocols);
}

bool consumer_protocols_have(const struct member_protocol *protocols, int32_t count,
                             struct wire_string name)
{
    for (int32_t i = 0; i < count; i++) {
        if (consumer_text_equal(&protocols[i].name, name.data, name.length)) {
            return true;
        }
    }
    return false;
}

/* ---- Of a group ---- */

static struct protocol_support *find(const struct map *supported, struct wire_string name)
{
    return map_get_bytes(supported, name.data, wire_string_bytes(name));
}

void consumer_support_add(struct map *supported, struct member_protocol *protocols, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct wire_string name = consumer_text_view(&protocols[i].name);
        struct protocol_support *support = find(supported, name);
        if (support == NULL) {
            support = memory_allocate_zeroed(sizeof *support);
            support->name = consumer_text_of(name);
            map_put_bytes(supported, support->name.data, wire_string_bytes(name), support);
        }
        if (support->last_added != protocols) {
            support->last_added = protocols;
            support->member_count++;
            protocols[i].support = support;
        }
    }
}

void consumer_support_remove(struct map *supported, struct member_protocol *protocols,
                             int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct protocol_support *support = protocols[i].support;
        if (support == NULL) {
            continue;
        }
        protocols[i].support = NULL;
        support->last_added = NULL;
        if (--support->member_count == 0) {
            struct wire_string name = consumer_text_view(&support->name);
            map_take_bytes(supported, name.data, wire_string_bytes(name));
            consumer_text_free(&support->name);
            memory_free(support);
        }
    }
}

int32_t consumer_support_count(const struct map *supported, struct wire_string name)
{
    const struct protocol_support *support = find(supported, name);
    return support != NULL ? support->member_count : 0;
}
