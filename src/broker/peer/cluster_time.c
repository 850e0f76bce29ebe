/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_time.c -- see cluster_time.h.
 */
#include "broker/peer/cluster_time.h"

#include "base/time_units.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

#define CLOCKS_MAX 7
#define CLOCKS_AWAITED 3 /* enough to outvote one */
#define ANSWERS_NS (2 * NS_PER_SECOND)

static void insert_ascending(int64_t *times, uint32_t count, int64_t time_ms)
{
    for (; count > 0 && times[count - 1] > time_ms; count--) {
        times[count] = times[count - 1];
    }
    times[count] = time_ms;
}

bool cluster_time(struct broker_shard *shard, struct time_range *time)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    struct time_range told = data_age_steady_time(shard);
    int64_t earliest[CLOCKS_MAX] = {told.earliest_ms};
    int64_t latest[CLOCKS_MAX] = {told.latest_ms};
    uint32_t count = 1;
    bool lacks_answer = false;
    size_t position = 0;
    const struct cluster_broker *broker;
    while (count < CLOCKS_MAX &&
           (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (peer_link_time(shard->links, broker->id, &told)) {
            insert_ascending(earliest, count, told.earliest_ms);
            insert_ascending(latest, count++, told.latest_ms);
        } else if (broker->id != shard->broker_id) {
            lacks_answer = true;
        }
    }
    *time = (struct time_range){earliest[(count - 1) / 2], latest[count / 2]};
    return shard->metadata_is_loaded && (!lacks_answer || count >= CLOCKS_AWAITED ||
                                         now_ns - shard->metadata_loaded_ns >= ANSWERS_NS);
}
