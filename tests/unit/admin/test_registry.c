/* SPDX-License-Identifier: Apache-2.0
 *
 * test_registry.c -- the cache of schemas, the paths of the REST API, and its guard against the
 * pages of other sites.
 */
#include "admin/guard/console_rules.h"
#include "admin/registry/rest_input.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>

static bool holds(struct schema_cache *cache, int32_t id, uint64_t now_ns, bool *is_due)
{
    char *text = schema_cache_get(cache, &(struct schema_key){.id = id}, now_ns, is_due);
    bool is_held = text != NULL;
    free(text);
    return is_held;
}

static void the_cache_drops_the_least_recently_used_text(void **state)
{
    (void)state;
    char text[1000] = "";
    memset(text, 'x', sizeof text - 1);
    struct schema_cache *cache = schema_cache_new(2500);
    schema_cache_put(cache, &(struct schema_key){.id = 1}, text, 1);
    schema_cache_put(cache, &(struct schema_key){.id = 2}, text, 1);
    schema_cache_put(cache, &(struct schema_key){.id = 2}, text, 1);
    assert_true(holds(cache, 1, 2, NULL));
    schema_cache_put(cache, &(struct schema_key){.id = 3}, text, 1);
    assert_true(holds(cache, 1, 2, NULL));
    assert_false(holds(cache, 2, 2, NULL));
    assert_true(holds(cache, 3, 2, NULL));
    assert_null(
        schema_cache_get(cache, &(struct schema_key){.id = 3, .form = SCHEMA_SERIALIZED}, 2, NULL));
    schema_cache_free(cache);
}

static void an_old_text_is_checked_by_one_reader(void **state)
{
    (void)state;
    const uint64_t due_ns = 1 + SCHEMA_CACHE_CHECK_NS;
    bool is_due = false;
    struct schema_cache *cache = schema_cache_new(1000);
    assert_false(holds(cache, 1, 1, &is_due));
    assert_true(is_due);
    schema_cache_put(cache, &(struct schema_key){.id = 1}, "a", 1);
    assert_true(holds(cache, 1, due_ns - 1, &is_due));
    assert_false(is_due);
    assert_false(holds(cache, 1, due_ns, NULL));
    assert_true(holds(cache, 1, due_ns, &is_due));
    assert_true(is_due);
    assert_true(holds(cache, 1, due_ns, NULL));
    schema_cache_put(cache, &(struct schema_key){.id = 1}, NULL, due_ns);
    assert_false(holds(cache, 1, due_ns, &is_due));
    schema_cache_free(cache);
}

static void a_text_that_was_read_before_a_deletion_is_not_kept(void **state)
{
    (void)state;
    struct schema_cache *cache = schema_cache_new(1000);
    schema_cache_put(cache, &(struct schema_key){.id = 1}, "a", 1);
    schema_cache_clear(cache, 5);
    schema_cache_put(cache, &(struct schema_key){.id = 2}, "b", 4);
    schema_cache_put(cache, &(struct schema_key){.id = 3}, "c", 6);
    assert_false(holds(cache, 1, 7, NULL));
    assert_false(holds(cache, 2, 7, NULL));
    assert_true(holds(cache, 3, 7, NULL));
    schema_cache_free(cache);
}

static void a_path_is_split_before_it_is_decoded(void **state)
{
    (void)state;
    static const char target[] = "/subjects/a%2Fversions/versions/latest/?x=/y";
    struct rest_path path;
    struct schema_failure failure;
    assert_false(rest_path_matches(target, "/subjects/S/versions"));
    assert_false(rest_path_matches(target, "/subjects/S/versions/V/schema"));
    assert_true(rest_path_matches(target, "/subjects/S/versions/V"));
    assert_true(rest_path_read(&path, target, "/subjects/S/versions/V", &failure));
    assert_string_equal(path.subject, "a/versions");
    assert_int_equal(path.version, REGISTRY_LATEST);
}

static void a_guid_is_read_as_it_is_written(void **state)
{
    (void)state;
    struct uuid guid;
    char text[UUID_HEX_LENGTH + 1];
    assert_true(uuid_parse_hex(&guid, "0123ABCD-4567-89ef-0011-22334455667f"));
    assert_int_equal(guid.bytes[2], 0xab);
    assert_string_equal(uuid_format_hex(&guid, text), "0123abcd-4567-89ef-0011-22334455667f");
    assert_false(uuid_parse_hex(&guid, "0123abcd04567-89ef-0011-22334455667f"));
    assert_false(uuid_parse_hex(&guid, "0123abcd-4567-89ef-0011-22334455667g"));
    assert_false(uuid_parse_hex(&guid, "0123abcd-4567-89ef-0011-22334455667"));
}

static void an_open_port_takes_any_name_but_not_from_a_browser(void **state)
{
    (void)state;
    char every_address[] = "0.0.0.0";
    char loopback[] = "127.0.0.1";
    struct broker_config config = {.registry_host = every_address};
    struct sender sender = {.host = "schemas.test:8081"};
    assert_null(console_refuses_registry(&config, &sender));
    sender.origin = "http://schemas.test:8081";
    assert_non_null(console_refuses_registry(&config, &sender));
    sender.kind = SENDER_USER;
    assert_null(console_refuses_registry(&config, &sender));
    sender.origin = "http://other.test";
    assert_non_null(console_refuses_registry(&config, &sender));
    config.registry_host = loopback;
    assert_non_null(console_refuses_registry(&config, &(struct sender){.host = "schemas.test"}));
    assert_null(console_refuses_registry(&config, &(struct sender){.host = "localhost:8081"}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cache_drops_the_least_recently_used_text),
        cmocka_unit_test(an_old_text_is_checked_by_one_reader),
        cmocka_unit_test(a_text_that_was_read_before_a_deletion_is_not_kept),
        cmocka_unit_test(a_path_is_split_before_it_is_decoded),
        cmocka_unit_test(a_guid_is_read_as_it_is_written),
        cmocka_unit_test(an_open_port_takes_any_name_but_not_from_a_browser),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
