/* SPDX-License-Identifier: Apache-2.0
 *
 * api_delete_groups.c -- DeleteGroups: deletes consumer groups that have no members, with their
 * committed offsets.
 *
 * Locality: the shard of the request; perform and deleted on the coordinator's.
 */
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "wire/delete_groups.h"

struct delete_item {
    struct coordinator_item item; /* first */
    struct consumer_group_delete deletion;
};

/* The response names each group once, as Kafka's does. */
static void respond(struct scatter *scatter)
{
    const struct delete_item *items = scatter->items;
    struct delete_groups_response response = {0};
    response.results = request_allocate(scatter->request, scatter->count, sizeof *response.results);
    if (response.results == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        const struct coordinator_item *item = &items[i].item;
        if (item->original != NULL) {
            continue;
        }
        response.results[response.results_count].group_id = item->key;
        response.results[response.results_count++].error_code = (int16_t)item->head.error;
        if (item->head.error == WIRE_ERROR_NONE) {
            audit_change(scatter->request, "deleted consumer group %.*s", item->key.length,
                         item->key.data);
        }
    }
    delete_groups_respond(scatter->request, &response);
}

static void deleted(struct consumer_group_delete *deletion)
{
    coordinator_item_done(deletion->context, deletion->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct consumer_group_delete *deletion =
        &container_of(item, struct delete_item, item)->deletion;
    *deletion =
        (struct consumer_group_delete){.group_id = item->key, .done = deleted, .context = item};
    consumer_group_delete(table, deletion);
}

void api_delete_groups(struct request *request, struct delete_groups_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct scatter *scatter =
        scatter_new(request, NULL, (uint64_t)body->groups_names_count, sizeof(struct delete_item));
    if (scatter == NULL) {
        return;
    }
    struct delete_item *items = scatter->items;
    for (uint32_t i = 0; i < scatter->count; i++) {
        items[i].item.key = body->groups_names[i];
    }
    coordinator_items_route(scatter, sizeof *items, operation.topic);
    scatter_send(scatter, &operation.scatter, respond);
}
