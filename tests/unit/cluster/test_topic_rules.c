/* SPDX-License-Identifier: Apache-2.0
 *
 * test_topic_rules.c -- tests the rules of topics over all combinations of some configs and
 * defaults.
 */
#include "cluster_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ENTRIES_MAX 16

static const char *const own_choices[] = {
    "cleanup.policy=compact",
    "delay.target=other",
    "remote.storage.enable=true",
    "local.retention.ms=3000",
    "remote.log.copy.disable=true",
    "min.compaction.lag.ms=100",
    "confluent.value.schema.validation=true",
};

static const char *const default_choices[] = {
    "log.cleanup.policy=compact",
    "log.retention.ms=2000",
    "log.remote.copy.lag.ms=5000",
    "log.cleaner.max.compaction.lag.ms=99",
};

static struct cluster_metadata *metadata;
static struct cluster_problem problem;

static void begin_cluster(void)
{
    metadata = fixture_cluster(1, NULL);
    metadata->raised_levels[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_NEWEST;
    cluster_set_owner(metadata, &(struct cluster_owner){.broker_id = 1, .has_archive = true});
}

/* Reads name=value, or a name alone. */
static struct topic_config_entry entry_of(const char *text)
{
    size_t length = strcspn(text, "=");
    return (struct topic_config_entry){text, (int32_t)length, text + length + 1,
                                       (int32_t)strlen(text + length) - 1};
}

static struct cluster_config_alteration alteration_of(const char *text)
{
    return (struct cluster_config_alteration){
        entry_of(text), strchr(text, '=') != NULL ? CLUSTER_CONFIG_SET : CLUSTER_CONFIG_DELETE};
}

static const struct cluster_topic *topic_of(const char *name)
{
    return cluster_topic_find(metadata, name, strlen(name));
}

static bool commit(struct wire_writer *record)
{
    if (problem.error != WIRE_ERROR_NONE) {
        assert_int_equal(problem.error, WIRE_ERROR_INVALID_CONFIG);
        wire_writer_free(record);
        return false;
    }
    (void)fixture_apply(metadata, record);
    return true;
}

/* choices: a set of own_choices.  further: one more config, or NULL. */
static bool create(const char *name, unsigned choices, const char *further)
{
    struct topic_config_entry entries[ENTRIES_MAX];
    struct cluster_topic_request request =
        fixture_request(name, cluster_topic_count(metadata) + 1, 1, 1, 1);
    request.config = entries;
    for (size_t i = 0; i < COUNT(own_choices); i++) {
        if ((choices >> i & 1) != 0) {
            entries[request.config_count++] = entry_of(own_choices[i]);
        }
    }
    if (further != NULL) {
        entries[request.config_count++] = entry_of(further);
    }
    struct wire_writer record;
    wire_writer_init(&record, 256);
    cluster_plan_create_topic(metadata, &request, &record, &problem);
    return commit(&record);
}

static bool alter(const char *name, const char *config)
{
    const struct cluster_config_alteration alteration = alteration_of(config);
    struct wire_writer record;
    wire_writer_init(&record, 256);
    cluster_plan_alter_topic_config(metadata, &topic_of(name)->id, &alteration, 1, false, &record,
                                    &problem);
    return commit(&record);
}

static bool set_default(uint32_t broker_id, const char *config)
{
    const struct cluster_config_alteration alteration = alteration_of(config);
    struct wire_writer record;
    wire_writer_init(&record, 256);
    cluster_plan_alter_broker_config(metadata, broker_id, &alteration, 1, false, &record, &problem);
    return commit(&record);
}

/* Pins every value in force that a mirror copies, as the tool does where the defaults differ. */
static void mirror_configs(const char *from, const char *to)
{
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const char *value = topic_config_override_of(&topic_of(from)->config, row);
        value = value != NULL ? value
                              : topic_config_override_of(cluster_broker_config(metadata, 0), row);
        if (strcmp(row->name, "cleanup.policy") == 0 && !topic_of(from)->rules.compacts) {
            value = topic_policy_text(false, topic_of(from)->rules.expires);
        }
        if (value != NULL && !topic_config_traits_of(row).is_local) {
            char config[128];
            (void)snprintf(config, sizeof config, "%s=%s", row->name, value);
            assert_true(alter(to, config));
        }
    }
}

static void assert_promoted_like(const char *name, const struct topic_rules *source)
{
    assert_true(alter(name, "mirror.source"));
    const struct topic_rules *rules = &topic_of(name)->rules;
    assert_int_equal(rules->delays, source->delays);
    assert_int_equal(rules->compacts, source->compacts);
    assert_int_equal(rules->retention.ms, source->retention.ms);
}

/* Returns true when the topic "source" has come into a conflict. */
static bool copy_after_change(unsigned own, unsigned defaults)
{
    const struct topic_rules *rules = &topic_of("source")->rules;
    bool was_tiered = rules->tiers;
    assert_int_equal(rules->conflicts, 0);
    for (size_t i = 0; i < COUNT(default_choices); i++) {
        assert_true((defaults >> i & 1) == 0 || set_default(0, default_choices[i]));
    }
    assert_true(rules->delays + rules->compacts + rules->tiers <= 1);
    assert_false(was_tiered && rules->compacts);
    assert_false(was_tiered && alter("source", "cleanup.policy=compact"));
    assert_int_equal(rules->needs_keys, ((own | defaults) & 1) != 0 && !rules->delays);
    assert_int_equal(create("anew", own, NULL), rules->conflicts == 0);
    assert_true(alter("source", "segment.ms=5"));

    assert_true(create("restored", own, "mirror.source=backup"));
    assert_true(alter("restored", "mirror.error=note") && alter("restored", "mirror.error"));
    assert_promoted_like("restored", rules);
    assert_int_equal(topic_of("restored")->rules.tiers, rules->tiers);

    assert_true(create("mirrored", 0, "mirror.source=cluster"));
    mirror_configs("source", "mirrored");
    assert_promoted_like("mirrored", rules);
    return rules->conflicts != 0;
}

static void every_reachable_topic_can_be_altered_restored_and_mirrored(void **state)
{
    (void)state;
    unsigned conflict_count = 0;
    for (unsigned own = 0; own < 1u << COUNT(own_choices); own++) {
        for (unsigned defaults = 0; defaults < 1u << COUNT(default_choices); defaults++) {
            begin_cluster();
            conflict_count += create("source", own, NULL) && copy_after_change(own, defaults);
            cluster_metadata_free(metadata);
        }
    }
    assert_true(conflict_count > 0);
}

static void two_features_go_together_unless_one_yields(void **state)
{
    (void)state;
    static const char *const configs[TOPIC_FEATURES] = {
        [TOPIC_FEATURE_DELAY] = "delay.target=other",
        [TOPIC_FEATURE_COMPACTION] = "cleanup.policy=compact",
        [TOPIC_FEATURE_TIER] = "remote.storage.enable=true",
        [TOPIC_FEATURE_MIRROR] = "mirror.source=cluster",
        [TOPIC_FEATURE_VALIDATION] = "confluent.key.schema.validation=true",
    };
    for (enum topic_feature first = 0; first < TOPIC_FEATURES; first++) {
        for (enum topic_feature second = 1; second < TOPIC_FEATURES; second++) {
            bool fit = !topic_feature_yields(first, second) && !topic_feature_yields(second, first);
            assert_true(second < first || !topic_feature_yields(first, second));
            begin_cluster();
            if (first == TOPIC_FEATURE_INTERNAL) {
                assert_int_equal(create("__consumer_offsets", 0, configs[second]), fit);
            } else if (second == TOPIC_FEATURE_DELAY && first != second) {
                assert_true(create("t", 0, configs[first]));
                assert_int_equal(alter("t", configs[second]), first == TOPIC_FEATURE_MIRROR);
            } else if (second != TOPIC_FEATURE_MIRROR) {
                assert_true(create("t", 0, configs[first]));
                assert_int_equal(alter("t", configs[second]), fit);
            }
            cluster_metadata_free(metadata);
        }
    }
}

static void a_mirror_topic_answers_for_its_local_configs(void **state)
{
    (void)state;
    begin_cluster();
    assert_true(create("t", 0, "mirror.source=cluster") && alter("t", "cleanup.policy=compact"));
    assert_false(alter("t", "remote.storage.enable=true"));
    assert_true(create("u", 0, "mirror.source=cluster"));
    assert_false(alter("u", "delay.target=u"));
    assert_true(alter("u", "remote.storage.enable=true"));
    assert_false(alter("u", "cleanup.policy=compact"));
    cluster_metadata_free(metadata);
}

static void the_lags_of_compaction_may_meet_but_not_cross(void **state)
{
    (void)state;
    begin_cluster();
    assert_true(create("t", 0, "min.compaction.lag.ms=100"));
    assert_true(alter("t", "max.compaction.lag.ms=100"));
    assert_false(alter("t", "max.compaction.lag.ms=99"));
    assert_true(set_default(0, "log.cleaner.min.compaction.lag.ms=100"));
    assert_false(set_default(0, "log.cleaner.max.compaction.lag.ms=99"));
    cluster_metadata_free(metadata);
}

static void assert_retention_also_from_a_snapshot(int64_t retention_ms)
{
    struct buf *snapshot = NULL;
    assert_int_equal(topic_of("t")->rules.retention.ms, retention_ms);
    cluster_snapshot_write(metadata, &snapshot);
    assert_true(cluster_snapshot_restore(metadata, snapshot->data, snapshot->length_bytes));
    buf_release(snapshot);
    assert_int_equal(topic_of("t")->rules.retention.ms, retention_ms);
}

static void the_rules_follow_every_source_of_a_value(void **state)
{
    (void)state;
    struct cluster_owner owner = {.broker_id = 1};
    topic_config_set(&owner.defaults, topic_config_find("retention.ms", 12), "1", 1);
    metadata = fixture_cluster(2, NULL);
    assert_true(create("t", 0, NULL));
    cluster_set_owner(metadata, &owner);
    assert_retention_also_from_a_snapshot(1);
    assert_true(set_default(0, "log.retention.ms=2") && set_default(2, "log.retention.ms=9"));
    assert_retention_also_from_a_snapshot(2);
    assert_true(set_default(1, "log.retention.ms=3"));
    assert_retention_also_from_a_snapshot(3);
    assert_true(alter("t", "retention.ms=4"));
    assert_retention_also_from_a_snapshot(4);
    cluster_metadata_free(metadata);
    topic_config_clear(&owner.defaults);
}

static void a_delay_topic_has_the_limits_of_its_whole_chain(void **state)
{
    (void)state;
    begin_cluster();
    assert_true(create("b", 0, "delay.target=c") && create("a", 0, "delay.target=b"));
    const struct uuid *id = &topic_of("a")->id;
    assert_false(cluster_delay_limits(metadata, id).needs_key);
    assert_true(set_default(0, "log.cleanup.policy=compact"));
    assert_true(cluster_delay_limits(metadata, id).needs_key);
    assert_true(create("c", 0, "cleanup.policy=delete"));
    assert_false(cluster_delay_limits(metadata, id).needs_key);
    assert_true(alter("c", "max.message.bytes=200"));
    assert_int_equal(cluster_delay_limits(metadata, id).message_bytes_max, 200);
    assert_true(alter("b", "max.message.bytes=100"));
    assert_int_equal(cluster_delay_limits(metadata, id).message_bytes_max, 100);
    cluster_metadata_free(metadata);
}

static void an_existing_topic_gets_no_further_delay_target(void **state)
{
    (void)state;
    begin_cluster();
    assert_true(create("plain", 0, NULL) && create("later", 0, "delay.target=a"));
    assert_false(alter("plain", "delay.target=a"));
    assert_false(alter("later", "delay.target=b"));
    assert_false(create("a", 0, "delay.target=b"));
    assert_true(alter("later", "delay.target=a") && alter("later", "delay.target"));
    assert_false(alter("later", "delay.target=b"));
    cluster_metadata_free(metadata);
}

static void a_common_cleanup_removes_only_what_both_remove(void **state)
{
    (void)state;
    struct topic_config config = {0};
    const struct topic_cleanup own = topic_cleanup_of(&config);
    assert_false(topic_cleanup_store(own, &config));
    assert_int_equal(config.count, 0);

    const struct topic_cleanup shorter = {{5, 5}, true, true, 0, 5};
    assert_false(topic_cleanup_store(topic_cleanup_common(own, shorter), &config));
    assert_false(topic_cleanup_store(topic_cleanup_common(shorter, own), &config));

    const struct topic_cleanup table = {{-1, 5}, true, false, 7, INT32_MAX};
    assert_true(topic_cleanup_store(topic_cleanup_common(own, table), &config));
    assert_int_equal(topic_config_number(&config, "retention.ms"), -1);
    assert_int_equal(topic_config_number(&config, "retention.bytes"), -1);
    assert_int_equal(topic_config_number(&config, "min.compaction.lag.ms"), 7);
    assert_int_equal(topic_config_number(&config, "delete.retention.ms"), INT32_MAX);
    assert_string_equal(topic_config_text(&config, "cleanup.policy"), "");
    topic_config_clear(&config);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_reachable_topic_can_be_altered_restored_and_mirrored),
        cmocka_unit_test(two_features_go_together_unless_one_yields),
        cmocka_unit_test(a_mirror_topic_answers_for_its_local_configs),
        cmocka_unit_test(the_lags_of_compaction_may_meet_but_not_cross),
        cmocka_unit_test(the_rules_follow_every_source_of_a_value),
        cmocka_unit_test(a_delay_topic_has_the_limits_of_its_whole_chain),
        cmocka_unit_test(an_existing_topic_gets_no_further_delay_target),
        cmocka_unit_test(a_common_cleanup_removes_only_what_both_remove),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
