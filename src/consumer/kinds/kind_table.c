/* SPDX-License-Identifier: Apache-2.0
 *
 * kind_table.c -- lists the kinds of groups.  No other file names them all.
 */
#include "consumer/kinds/kind_table.h"

#include "consumer/classic/classic_private.h"
#include "consumer/modern/modern_private.h"
#include "consumer/share/share_private.h"
#include "consumer/streams/streams_private.h"

static const struct group_kind *const kinds[CONSUMER_GROUP_TYPES] = {
    [CONSUMER_TYPE_CLASSIC] = &classic_kind,
    [CONSUMER_TYPE_CONSUMER] = &modern_kind,
    [CONSUMER_TYPE_STREAMS] = &streams_kind,
    [CONSUMER_TYPE_SHARE] = &share_kind,
};

struct consumer_table *consumer_table_new(const struct consumer_host *host,
                                          const struct consumer_limits *limits)
{
    return consumer_table_with_kinds(kinds, host, limits);
}

const char *consumer_group_type_name(enum consumer_group_type type)
{
    return kinds[type]->name;
}
