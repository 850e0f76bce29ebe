/* SPDX-License-Identifier: Apache-2.0
 *
 * test_security.c -- records of ACLs, credentials, quotas and listeners: races, limits, snapshots,
 * and the precedence of quotas.
 */
#include "cluster/feature.h"
#include "cluster/metadata.h"
#include "cluster/security_plan.h"
#include "cluster_fixture.h"

#define BATCH SECURITY_PLAN_ITEMS_MAX
#define ABSENT "-" /* an entity without this part */

/* Replaces the metadata by its snapshot. */
static void reload(struct cluster_metadata *metadata)
{
    struct buf *snapshot = NULL;
    cluster_snapshot_write(metadata, &snapshot);
    assert_true(cluster_snapshot_restore(metadata, snapshot->data, snapshot->length_bytes));
    buf_release(snapshot);
}

/* Applies the plan's record and frees the plan. */
static enum wire_error commit(struct cluster_metadata *metadata, struct security_plan *plan)
{
    enum wire_error error = fixture_apply(metadata, &plan->record).error;
    security_plan_free(plan);
    return error;
}

/* ---- Credentials; a mark is the first byte of salt, keys and secret ---- */

static enum wire_error create_first_admin(struct cluster_metadata *metadata, const char *user,
                                          uint8_t mark)
{
    uint8_t bytes[CLUSTER_KEY_BYTES_MAX] = {mark};
    struct cluster_credential credentials[] = {
        {wire_string_from(user), CLUSTER_SCRAM_SHA_256, 4096, {bytes, 8}, {bytes, 32}, {bytes, 32}},
        {wire_string_from(user), CLUSTER_SCRAM_SHA_512, 4096, {bytes, 8}, {bytes, 64}, {bytes, 64}},
    };
    struct wire_writer record;
    wire_writer_init(&record, 256);
    assert_true(cluster_plan_first_admin(credentials, bytes, &record));
    return fixture_apply(metadata, &record).error;
}

/* Mark 0 deletes the credential. */
static enum wire_error set_user(struct cluster_metadata *metadata, const char *user, uint8_t mark)
{
    uint8_t bytes[32] = {mark};
    struct credentials_changed_record_change change = {wire_string_from(user),
                                                       CLUSTER_SCRAM_SHA_256,
                                                       mark > 0 ? 4096 : 0,
                                                       {bytes, 8},
                                                       {bytes, 32},
                                                       {bytes, 32}};
    struct credentials_changed_record record = {
        .secret = {bytes, 32}, .changes = &change, .changes_count = 1};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    credentials_write_record(&writer, &record);
    return fixture_apply(metadata, &writer).error;
}

static int mark_of(const struct cluster_metadata *metadata, const char *user)
{
    const struct cluster_credential *credential =
        cluster_credential_find(metadata, wire_string_from(user), CLUSTER_SCRAM_SHA_256);
    return credential != NULL ? credential->stored_key.data[0] : 0;
}

static void test_a_first_admin_is_created_once_whatever_follows(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    set_user(metadata, "admin", 1);
    assert_int_equal(create_first_admin(metadata, "admin", 2), WIRE_ERROR_NONE);
    assert_int_equal(mark_of(metadata, "admin"), 2);
    set_user(metadata, "admin", 3);
    assert_int_equal(create_first_admin(metadata, "admin", 4), WIRE_ERROR_DUPLICATE_RESOURCE);
    assert_int_equal(mark_of(metadata, "admin"), 3);
    set_user(metadata, "admin", 0);
    reload(metadata);
    assert_int_equal(create_first_admin(metadata, "admin", 5), WIRE_ERROR_DUPLICATE_RESOURCE);
    assert_int_equal(mark_of(metadata, "admin"), 0);
    assert_int_equal(cluster_secret(metadata)[0], 1);
    cluster_metadata_free(metadata);
}

static void test_a_full_table_takes_new_passwords_and_a_first_admin(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    for (int i = 0; i < CLUSTER_CREDENTIALS_MAX; i++) {
        char user[16];
        snprintf(user, sizeof user, "%d", i);
        assert_int_equal(set_user(metadata, user, 1), WIRE_ERROR_NONE);
    }
    assert_int_equal(set_user(metadata, "late", 1), WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(create_first_admin(metadata, "rescue", 2), WIRE_ERROR_NONE);
    assert_int_equal(set_user(metadata, "7", 3), WIRE_ERROR_NONE);
    reload(metadata);
    assert_int_equal(cluster_credential_count(metadata), CLUSTER_CREDENTIALS_MAX + 2);
    assert_int_equal(mark_of(metadata, "7"), 3);
    cluster_metadata_free(metadata);
}

/* ---- ACLs; each names the topic whose name is its number, padded with zeros ---- */

static enum wire_error create_acls(struct cluster_metadata *metadata, int first, int count,
                                   int name_bytes)
{
    struct security_plan plan;
    struct create_acls_request request = {.creations_count = count};
    struct create_acls_response response;
    security_plan_init(&plan, metadata, (struct security_outcome){0});
    request.creations = arena_allocate_array(&plan.arena, count, sizeof *request.creations);
    for (int i = 0; i < count; i++) {
        char *name = arena_allocate(&plan.arena, name_bytes + 1);
        assert_int_equal(snprintf(name, name_bytes + 1, "%0*d", name_bytes, first + i), name_bytes);
        request.creations[i] = (struct create_acls_request_acl_creation){
            ACL_RESOURCE_TOPIC,           wire_string_from(name), ACL_PATTERN_LITERAL,
            wire_string_from("User:ann"), wire_string_from("*"),  ACL_OPERATION_READ,
            ACL_PERMISSION_ALLOW};
    }
    cluster_plan_create_acls(&plan, &request, &response);
    return commit(metadata, &plan);
}

/* Plans a request with count equal filters, and returns the error of the first. */
static int plan_deletion(struct security_plan *plan, const struct cluster_metadata *metadata,
                         const char *principal, const char *topic, int count)
{
    struct delete_acls_request request = {.filters_count = count};
    struct delete_acls_response response;
    security_plan_init(plan, metadata, (struct security_outcome){0});
    request.filters = arena_allocate_array(&plan->arena, count, sizeof *request.filters);
    for (int i = 0; i < count; i++) {
        request.filters[i] = (struct delete_acls_request_delete_acls_filter){
            ACL_RESOURCE_TOPIC,          wire_string_from(topic), ACL_PATTERN_LITERAL,
            wire_string_from(principal), wire_string_from(NULL),  ACL_OPERATION_ANY,
            ACL_PERMISSION_ANY};
    }
    cluster_plan_delete_acls(plan, &request, &response);
    return response.filter_results[0].error_code;
}

static void expect_refused_deletion(const struct cluster_metadata *metadata, const char *topic,
                                    int count, enum wire_error error)
{
    struct security_plan plan;
    assert_int_equal(plan_deletion(&plan, metadata, NULL, topic, count), error);
    assert_int_equal(wire_writer_length(&plan.record), 0);
    security_plan_free(&plan);
}

static void test_acls_and_deletions_end_at_their_limits(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    struct security_plan plan;
    for (int first = 0; first < CLUSTER_ACLS_MAX; first += BATCH) {
        assert_int_equal(create_acls(metadata, first, BATCH, 6), WIRE_ERROR_NONE);
    }
    reload(metadata);
    assert_int_equal(create_acls(metadata, CLUSTER_ACLS_MAX, 1, 6), WIRE_ERROR_POLICY_VIOLATION);
    expect_refused_deletion(metadata, NULL, 1, WIRE_ERROR_INVALID_REQUEST);
    expect_refused_deletion(metadata, "000007", BATCH, WIRE_ERROR_INVALID_REQUEST);
    expect_refused_deletion(metadata, "000007", BATCH + 1, WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(plan_deletion(&plan, metadata, "User:ann", "000007", BATCH), WIRE_ERROR_NONE);
    assert_int_equal(commit(metadata, &plan), WIRE_ERROR_NONE);
    assert_int_equal(create_acls(metadata, CLUSTER_ACLS_MAX, 1, 6), WIRE_ERROR_NONE);

    cluster_reset(metadata);
    assert_int_equal(create_acls(metadata, 0, BATCH, 2000), WIRE_ERROR_NONE);
    assert_int_equal(create_acls(metadata, BATCH, BATCH, 2000), WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(acl_table_count(cluster_acls(metadata)), BATCH);
    cluster_metadata_free(metadata);
}

static void test_a_deletion_removes_only_the_acls_that_it_lists(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    struct security_plan plan;
    create_acls(metadata, 0, 3, 1);
    plan_deletion(&plan, metadata, NULL, NULL, 1);
    create_acls(metadata, 3, 1, 1);
    assert_int_equal(commit(metadata, &plan), WIRE_ERROR_NONE);
    assert_int_equal(acl_table_count(cluster_acls(metadata)), 1);
    cluster_metadata_free(metadata);
}

static void test_a_record_with_a_garbled_acl_adds_none(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    struct acls_changed_record_acl acls[2] = {
        {wire_string_from("User:*"), wire_string_from("*"), wire_string_from("*"),
         ACL_RESOURCE_TOPIC, ACL_PATTERN_LITERAL, ACL_OPERATION_ALL, ACL_PERMISSION_ALLOW}};
    struct wire_writer writer;
    struct cluster_change change;
    wire_writer_init(&writer, 256);
    acls_write_record(&writer, &(struct acls_changed_record){.added = acls, .added_count = 2});
    assert_false(cluster_apply(metadata, writer.buf->data, wire_writer_length(&writer), &change));
    assert_int_equal(acl_table_count(cluster_acls(metadata)), 0);
    wire_writer_free(&writer);
    cluster_metadata_free(metadata);
}

/* ---- Quotas ---- */

/* Value 0 removes the quota. */
static enum wire_error set_quota(struct cluster_metadata *metadata,
                                 const char *const names[CLUSTER_ENTITY_TYPES], const char *key,
                                 double value)
{
    struct alter_client_quotas_request_entity_data parts[CLUSTER_ENTITY_TYPES];
    struct alter_client_quotas_request_op_data operation = {wire_string_from(key), value,
                                                            value == 0};
    struct alter_client_quotas_request_entry_data entry = {parts, 0, &operation, 1};
    struct alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    struct alter_client_quotas_response response;
    struct security_plan plan;
    for (int type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        parts[entry.entity_count].entity_type = wire_string_from(cluster_entity_type_name(type));
        parts[entry.entity_count].entity_name = wire_string_from(names[type]);
        entry.entity_count += !wire_string_equal(wire_string_from(names[type]), ABSENT);
    }
    security_plan_init(&plan, metadata, (struct security_outcome){0});
    cluster_plan_alter_quotas(&plan, &request, &response);
    return commit(metadata, &plan);
}

static struct cluster_quota_limit limit_of(const struct cluster_metadata *metadata,
                                           const char *user, const char *client_id)
{
    return cluster_quota_of_client(metadata, CLUSTER_QUOTA_PRODUCER_BYTE_RATE,
                                   wire_string_from(user), wire_string_from(client_id));
}

static void test_the_most_specific_entity_with_the_key_decides(void **state)
{
    (void)state;
    static const char *const levels[8][CLUSTER_ENTITY_TYPES] = {
        {"ann", "app", ABSENT},  {"ann", NULL, ABSENT},  {"ann", ABSENT, ABSENT},
        {NULL, "app", ABSENT},   {NULL, NULL, ABSENT},   {NULL, ABSENT, ABSENT},
        {ABSENT, "app", ABSENT}, {ABSENT, NULL, ABSENT},
    };
    struct cluster_metadata *metadata = cluster_metadata_new();
    set_quota(metadata, levels[0], "consumer_byte_rate", 99);
    for (int i = 0; i < 8; i++) {
        set_quota(metadata, levels[i], "producer_byte_rate", i + 1);
    }
    reload(metadata);
    assert_true(limit_of(metadata, "bob", NULL).value == 5);
    for (int i = 0; i < 8; i++) {
        struct cluster_quota_limit limit = limit_of(metadata, "ann", "app");
        assert_true(limit.value == i + 1);
        assert_int_equal(limit.is_per_user, i < 6);
        assert_int_equal(limit.is_per_client_id, i != 2 && i != 5);
        set_quota(metadata, levels[i], "producer_byte_rate", 0);
    }
    assert_true(limit_of(metadata, "ann", "app").value == 0);
    assert_int_equal(cluster_quota_count(metadata), 1);
    cluster_metadata_free(metadata);
}

static enum wire_error set_connection_rate(struct cluster_metadata *metadata, const char *ip,
                                           double value)
{
    return set_quota(metadata, (const char *[]){ABSENT, ABSENT, ip}, "connection_creation_rate",
                     value);
}

/* Plans one operation on a user's controller_mutation_rate, and commits the record if there is one.
 */
static int16_t alter_mutation_rate(struct cluster_metadata *metadata, double value, bool is_written)
{
    struct alter_client_quotas_request_entity_data part = {wire_string_from("user"),
                                                           wire_string_from("ann")};
    struct alter_client_quotas_request_op_data operation = {
        wire_string_from("controller_mutation_rate"), value, value == 0};
    struct alter_client_quotas_request_entry_data entry = {&part, 1, &operation, 1};
    struct alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    struct alter_client_quotas_response response;
    struct security_plan plan;
    security_plan_init(&plan, metadata, (struct security_outcome){0});
    cluster_plan_alter_quotas(&plan, &request, &response);
    int16_t error = response.entries[0].error_code;
    assert_int_equal(wire_writer_length(&plan.record) > 0, is_written);
    if (is_written) {
        fixture_apply(metadata, &plan.record);
    }
    security_plan_free(&plan);
    return error;
}

static void test_the_mutation_rate_may_be_a_fraction(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    assert_int_equal(alter_mutation_rate(metadata, 0.5, true), WIRE_ERROR_NONE);
    reload(metadata);
    assert_true(cluster_quota_of_client(metadata, CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE,
                                        wire_string_from("ann"), wire_string_from(NULL))
                    .value == 0.5);
    assert_int_equal(alter_mutation_rate(metadata, 0, true), WIRE_ERROR_NONE);
    assert_int_equal(cluster_quota_count(metadata), 0);
    cluster_metadata_free(metadata);
}

static void test_an_address_has_one_quota_in_every_spelling(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    struct cluster_address address = {4, {10, 0, 0, 1}};
    assert_true(cluster_quota_of_address(metadata, &address) == 0);
    set_connection_rate(metadata, NULL, 5);
    set_connection_rate(metadata, "::ffff:a00:1", 7);
    reload(metadata);
    assert_true(cluster_quota_of_address(metadata, &address) == 7);
    set_connection_rate(metadata, "10.0.0.1", 0);
    assert_true(cluster_quota_of_address(metadata, &address) == 5);
    assert_int_equal(metadata->quotas.text_bytes, 0);
    cluster_metadata_free(metadata);
}

static void test_entities_end_at_their_limit(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    for (int i = 0; i < CLUSTER_QUOTAS_MAX; i++) {
        char ip[32];
        snprintf(ip, sizeof ip, "::%d:%d", i / 1000, i % 1000);
        assert_int_equal(set_connection_rate(metadata, ip, 1), WIRE_ERROR_NONE);
    }
    assert_int_equal(set_connection_rate(metadata, NULL, 1), WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(set_connection_rate(metadata, "::1", 2), WIRE_ERROR_NONE);
    cluster_metadata_free(metadata);
}

/* ---- All of them ---- */

static void expect_growth(const struct cluster_metadata *metadata, uint64_t seen[2])
{
    uint64_t now[] = {cluster_acl_changes(metadata), cluster_credential_changes(metadata)};
    for (size_t i = 0; i < 2; i++) {
        assert_true(now[i] > seen[i]);
        seen[i] = now[i];
    }
}

/* A cache would take a number that returns for an unchanged state. */
static void test_change_counters_never_repeat(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = cluster_metadata_new();
    uint64_t seen[2] = {0};
    expect_growth(metadata, seen);
    create_acls(metadata, 0, 1, 1);
    set_user(metadata, "ann", 1);
    expect_growth(metadata, seen);
    reload(metadata);
    expect_growth(metadata, seen);
    cluster_reset(metadata);
    expect_growth(metadata, seen);
    cluster_metadata_free(metadata);
}

/* Returns the version of the record. */
static void register_again(struct cluster_metadata *metadata, const struct cluster_broker *broker)
{
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 256);
    cluster_plan_register_broker(metadata, broker, NULL, &record, &problem);
    assert_int_equal(fixture_apply(metadata, &record).error, WIRE_ERROR_NONE);
}

static void test_a_registration_keeps_its_named_listeners(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(1, NULL);
    struct cluster_broker broker = *cluster_broker_find(metadata, 1);
    assert_int_equal(broker.endpoint_count, 1);
    assert_string_equal(broker.endpoints[0].listener, "PLAINTEXT");
    assert_string_equal(broker.endpoints[0].host, "host1");
    register_again(metadata, &broker);
    for (uint16_t port = 1; port <= CLUSTER_ENDPOINTS_MAX; port++) {
        assert_int_equal(cluster_broker_add_endpoint(&broker, wire_string_from("outside"),
                                                     wire_string_from("far"), port),
                         port < CLUSTER_ENDPOINTS_MAX);
    }
    register_again(metadata, &broker);
    reload(metadata);
    const struct cluster_broker *known = cluster_broker_find(metadata, 1);
    assert_int_equal(known->endpoint_count, CLUSTER_ENDPOINTS_MAX);
    assert_string_equal(known->endpoints[7].listener, "outside");
    assert_string_equal(known->endpoints[7].host, "far");
    assert_int_equal(known->endpoints[7].port, 7);
    cluster_metadata_free(metadata);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_first_admin_is_created_once_whatever_follows),
        cmocka_unit_test(test_a_full_table_takes_new_passwords_and_a_first_admin),
        cmocka_unit_test(test_acls_and_deletions_end_at_their_limits),
        cmocka_unit_test(test_a_deletion_removes_only_the_acls_that_it_lists),
        cmocka_unit_test(test_a_record_with_a_garbled_acl_adds_none),
        cmocka_unit_test(test_the_most_specific_entity_with_the_key_decides),
        cmocka_unit_test(test_the_mutation_rate_may_be_a_fraction),
        cmocka_unit_test(test_an_address_has_one_quota_in_every_spelling),
        cmocka_unit_test(test_entities_end_at_their_limit),
        cmocka_unit_test(test_change_counters_never_repeat),
        cmocka_unit_test(test_a_registration_keeps_its_named_listeners),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
