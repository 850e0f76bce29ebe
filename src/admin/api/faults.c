/* SPDX-License-Identifier: Apache-2.0
 *
 * faults.c -- see faults.h.
 */
#include "admin/api/faults.h"

#include "admin/api/fault_json.h"
#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARD_WAIT_MS 10000
#define WAIT_MS_DEFAULT 10000
#define WAIT_MS_MAX 25000 /* below the default of response_stall_ms, which ends the connection */
#define AGE_LEAD_MS_MAX (36500 * 86400000ll)
#define QUOTED_SIZE 512

void faults_audit(const struct page_request *request, const char *message, json_t *details)
{
    const struct client *client = &request->client;
    char quoted[2][QUOTED_SIZE];
    char address[IO_ADDRESS_TEXT_SIZE];
    char *text = json_dumps(details, JSON_COMPACT);
    trace_write_fields(
        TRACE_INFO, message, "principal=%s address=%s fault=%s",
        trace_quote(quoted[0], QUOTED_SIZE, client->principal, strlen(client->principal)),
        io_address_format(&client->address, address),
        trace_quote(quoted[1], QUOTED_SIZE, text, text != NULL ? strlen(text) : 0));
    free(text);
    json_decref(details);
}

/* ---- The way to the shards ---- */

struct shard_faults {
    struct fault_rules *rules;
    int64_t age_lead_ms;
};

static void install(struct broker_shard *shard, void *data)
{
    const struct shard_faults *faults = data;
    fault_rules_release(shard->fault_rules);
    shard->fault_rules = faults->rules;
    shard->age_lead_ms = faults->age_lead_ms;
    replica_manager_advance_ages(shard->replicas, (uint64_t)faults->age_lead_ms);
}

/* Takes over the document, which is the response when every shard has answered. */
static struct page publish(struct broker *broker, unsigned int status, json_t *document)
{
    bool is_everywhere = true;
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        struct shard_faults *faults = memory_allocate(sizeof *faults);
        *faults =
            (struct shard_faults){fault_rules_reference(broker->fault_rules), broker->age_lead_ms};
        if (shard_query(broker_shard_at(broker, i),
                        (struct shard_query){install, memory_free, faults},
                        is_everywhere ? SHARD_WAIT_MS : 0)) {
            memory_free(faults);
        } else {
            is_everywhere = false;
        }
    }
    if (is_everywhere) {
        return page_of_json(status, document);
    }
    json_decref(document);
    return page_of_error(MHD_HTTP_GATEWAY_TIMEOUT,
                         "A shard has not answered in time. It takes the change later.");
}

static void change_rules(struct broker *broker, const char *name, struct fault_rule *added)
{
    struct fault_rules *before = broker->fault_rules;
    broker->fault_rules = fault_rules_change(before, name, added);
    fault_rules_release(before);
}

/* ---- Changes ---- */

static char *new_name(struct broker *broker)
{
    char name[32];
    do {
        snprintf(name, sizeof name, "rule-%" PRIu64, ++broker->fault_names);
    } while (fault_rules_find(broker->fault_rules, name) != NULL);
    return memory_duplicate_string(name);
}

struct page faults_add(const struct page_request *request)
{
    struct broker *broker = request->broker;
    char problem[FAULT_PROBLEM_SIZE];
    struct fault_rule *rule = fault_json_read(request->body, request->body_length, problem);
    if (rule == NULL) {
        return page_of_error(MHD_HTTP_BAD_REQUEST, problem);
    }
    rule->name = rule->name != NULL ? rule->name : new_name(broker);
    struct page page;
    if (fault_rules_count(broker->fault_rules) == FAULT_RULES_MAX &&
        fault_rules_find(broker->fault_rules, rule->name) == NULL) {
        page = page_of_error(MHD_HTTP_CONFLICT, "The broker has 256 rules. Remove some.");
    } else {
        change_rules(broker, rule->name, rule);
        faults_audit(request, "Fault injection has added a rule", fault_json_write(rule));
        page = publish(broker, MHD_HTTP_CREATED, fault_json_write(rule));
    }
    fault_rule_release(rule);
    return page;
}

struct page faults_remove(const struct page_request *request)
{
    struct broker *broker = request->broker;
    const char *name = page_parameter(request, "name");
    if (MHD_get_connection_values(request->connection, MHD_GET_ARGUMENT_KIND, NULL, NULL) !=
        (name != NULL)) {
        return page_of_error(MHD_HTTP_BAD_REQUEST, "The only parameter is name.");
    }
    size_t before = fault_rules_count(broker->fault_rules);
    change_rules(broker, name, NULL);
    if (name == NULL) {
        broker->age_lead_ms = 0;
    }
    json_t *result =
        json_pack("{sI}", "removed", (json_int_t)(before - fault_rules_count(broker->fault_rules)));
    faults_audit(request, "Fault injection has removed rules", json_incref(result));
    return publish(broker, MHD_HTTP_OK, result);
}

struct page faults_advance_clock(const struct page_request *request)
{
    struct broker *broker = request->broker;
    json_t *body = json_loadb(request->body, request->body_length, JSON_REJECT_DUPLICATES, NULL);
    json_int_t advance_ms = 0;
    bool is_read = json_unpack(body, "{sI!}", "advance_ms", &advance_ms) == 0;
    json_decref(body);
    if (!is_read || advance_ms < 0 || advance_ms > AGE_LEAD_MS_MAX - broker->age_lead_ms) {
        return page_of_error(MHD_HTTP_BAD_REQUEST,
                             "The body must be {\"advance_ms\": N}, for up to 100 years in all.");
    }
    broker->age_lead_ms += advance_ms;
    json_t *result = json_pack("{sI}", "clock_ahead_ms", (json_int_t)broker->age_lead_ms);
    faults_audit(request, "Fault injection has advanced the clock of ages", json_incref(result));
    return publish(broker, MHD_HTTP_OK, result);
}

/* ---- Hits ---- */

/* Leaves the number as it is when the parameter is missing. */
static bool read_parameter(const struct page_request *request, const char *name, uint64_t *number)
{
    const char *text = page_parameter(request, name);
    if (text == NULL) {
        return true;
    }
    size_t digits = strspn(text, "0123456789");
    *number = strtoull(text, NULL, 10);
    return digits > 0 && text[digits] == '\0';
}

static struct page await_hits(const struct page_request *request, const char *name)
{
    uint64_t wanted = 0;
    uint64_t timeout_ms = WAIT_MS_DEFAULT;
    if (name == NULL || !read_parameter(request, "hits", &wanted) ||
        !read_parameter(request, "timeout_ms", &timeout_ms) || timeout_ms > WAIT_MS_MAX) {
        return page_of_error(MHD_HTTP_BAD_REQUEST,
                             "A wait needs a name, a number of hits, and timeout_ms up to 25000.");
    }
    const struct fault_rule *rule = fault_rules_find(request->broker->fault_rules, name);
    if (rule == NULL) {
        return page_of_error(MHD_HTTP_NOT_FOUND, "No rule has this name.");
    }
    uint64_t hits = atomic_load(&rule->hits);
    if (hits >= wanted) {
        return page_of_json(MHD_HTTP_OK, fault_json_write(rule));
    }
    if (page_age_ms(request) < timeout_ms) {
        return (struct page){.status = PAGE_NOT_YET};
    }
    char text[128];
    snprintf(text, sizeof text, "The rule has had %" PRIu64 " of %" PRIu64 " hits.", hits, wanted);
    return page_of_error(MHD_HTTP_GATEWAY_TIMEOUT, text);
}

struct page faults_list(const struct page_request *request)
{
    const struct broker *broker = request->broker;
    const char *name = page_parameter(request, "name");
    if (name != NULL || page_parameter(request, "hits") != NULL) {
        return await_hits(request, name);
    }
    json_t *rules = json_array();
    for (size_t i = 0; i < fault_rules_count(broker->fault_rules); i++) {
        json_array_append_new(rules, fault_json_write(broker->fault_rules->rules[i]));
    }
    return page_of_json(
        MHD_HTTP_OK, json_pack("{sI sI so}", "broker", (json_int_t)broker->config->broker_id,
                               "clock_ahead_ms", (json_int_t)broker->age_lead_ms, "rules", rules));
}
