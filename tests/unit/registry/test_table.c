/* SPDX-License-Identifier: Apache-2.0
 *
 * test_table.c -- the records, stamps, settings, pages and limits of registry/table.h.
 */
#include "base/memory.h"
#include "desk.h"

#include <stdio.h>

#define EXPECT(code, name, ...) assert_int_equal(ASK(desk, name, __VA_ARGS__), REGISTRY_##code)
#define REGISTER(code, subject, schema)                                                            \
    assert_int_equal(desk_register(desk, subject, schema), REGISTRY_##code)
#define KEY_OF_A "{\"keytype\":\"SCHEMA\",\"subject\":\"a\",\"version\":1,\"magic\":1}"

static int set_up(void **state)
{
    *state = memory_allocate(sizeof(struct desk));
    desk_init(*state, SIZE_MAX);
    return 0;
}

static int tear_down(void **state)
{
    desk_free(*state);
    memory_free(*state);
    return 0;
}

static void expect_record(const struct desk *desk, uint32_t from_end, const char *key,
                          const char *value)
{
    const struct call_registry_request_record *record = &desk->log[desk->log_count - 1 - from_end];
    assert_string_equal(record->key.data, key);
    assert_string_equal(record->value.length < 0 ? "none" : (const char *)record->value.data,
                        value);
}

static struct call_registry_request_content
referring(const char *text, struct call_registry_request_reference *reference)
{
    struct call_registry_request_content schema = desk_avro(text);
    schema.references = reference;
    schema.references_count = 1;
    return schema;
}

/* ---- Records ---- */

static void records_have_the_format_of_confluent(void **state)
{
    struct desk *desk = *state;
    REGISTER(OK, "a", desk_avro("\"int\""));
    expect_record(
        desk, 0, KEY_OF_A,
        "{\"subject\":\"a\",\"version\":1,\"id\":1,\"schema\":\"\\\"int\\\"\",\"deleted\":false}");
    struct call_registry_request_reference reference = {S("n"), S("a"), 1, 1};
    struct call_registry_request_content schema = referring("{}", &reference);
    schema.type = S("JSON");
    REGISTER(OK, "b", schema);
    /* printf '{}na\0\0\0\1' | md5sum */
    assert_memory_equal(desk->response.entries[0].guid.bytes,
                        "\x96\x81\xdd\x81\x49\xd4\xe0\x3a\xec\x07\x76\x69\x62\x47\x14\x7c", 16);
    expect_record(
        desk, 0, "{\"keytype\":\"SCHEMA\",\"subject\":\"b\",\"version\":1,\"magic\":1}",
        "{\"subject\":\"b\",\"version\":1,\"id\":2,\"schemaType\":\"JSON\",\"references\":"
        "[{\"name\":\"n\",\"subject\":\"a\",\"version\":1}],\"schema\":\"{}\",\"deleted\":false}");
    EXPECT(OK, SET_LEVEL, .setting = S("FULL"));
    expect_record(desk, 0, "{\"keytype\":\"CONFIG\",\"subject\":null,\"magic\":0}",
                  "{\"compatibilityLevel\":\"FULL\"}");
    EXPECT(OK, SET_MODE, .subject = S("c"), .setting = S("IMPORT"));
    expect_record(desk, 0, "{\"keytype\":\"MODE\",\"subject\":\"c\",\"magic\":0}",
                  "{\"mode\":\"IMPORT\"}");
    EXPECT(OK, DELETE_SUBJECT, .subject = S("b"));
    expect_record(desk, 0, "{\"keytype\":\"DELETE_SUBJECT\",\"subject\":\"b\",\"magic\":0}",
                  "{\"subject\":\"b\",\"version\":1}");
    EXPECT(OK, DELETE_VERSION, .subject = S("b"), .version = REGISTRY_LATEST, .is_permanent = true);
    expect_record(desk, 1, "{\"keytype\":\"NOOP\",\"subject\":\":.flotilla:2\",\"magic\":0}",
                  "{\"id\":2,\"schemaType\":\"JSON\",\"md5\":\"loHdgUnU4DrsB3ZpYkcUfA\"}");
    expect_record(desk, 0, "{\"keytype\":\"SCHEMA\",\"subject\":\"b\",\"version\":1,\"magic\":1}",
                  "none");
}

static void foreign_and_broken_records_change_nothing(void **state)
{
    static const char *const records[][2] = {
        {NULL, "{}"},
        {"[", "{}"},
        {"{\"keytype\":\"CLEAR_SUBJECT\",\"subject\":\"a\"}", "{}"},
        {"{\"keytype\":\"NOOP\",\"magic\":0}", NULL},
        {"{\"keytype\":\"NOOP\"}", "{\"id\":9,\"schemaType\":\"XML\"}"},
        {"{\"keytype\":\"NOOP\"}", "{\"id\":9,\"schemaType\":\"AVRO\"}"},
        {"{\"keytype\":\"CONFIG\"}", "{\"mode\":\"IMPORT\"}"},
        {"{\"keytype\":\"MODE\",\"subject\":\"\\n\"}", "{\"mode\":\"IMPORT\"}"},
        {"{\"keytype\":\"DELETE_SUBJECT\",\"subject\":\"a\"}", "{}"},
        {"{\"keytype\":\"DELETE_SUBJECT\"}", "{\"version\":1}"},
        {"{\"keytype\":\"SCHEMA\",\"subject\":\"a\",\"version\":4294967297}", NULL},
        {"{\"keytype\":\"SCHEMA\",\"version\":1}", NULL},
        {KEY_OF_A, ""},
        {KEY_OF_A, "{\"id\":2}"},
        {KEY_OF_A, "{\"id\":2,\"schema\":\"\",\"references\":[7]}"},
        {KEY_OF_A, "{\"id\":1,\"schema\":\"another\"}"},
    };
    struct desk *desk = *state;
    REGISTER(OK, "a", desk_avro("\"int\""));
    for (size_t i = 0; i < sizeof records / sizeof records[0]; i++) {
        desk_apply(desk->table, records[i][0], records[i][1]);
        desk_check_replicas(desk, 0);
    }
}

static void a_cut_snapshot_is_refused(void **state)
{
    struct desk *desk = *state;
    struct call_registry_request_reference reference = {S("n"), S("a"), 1, 1};
    REGISTER(OK, "a", desk_avro("1"));
    REGISTER(OK, "a", referring("2", &reference));
    EXPECT(OK, SET_LEVEL, .subject = S("a"), .setting = S("NONE"));
    struct buf *snapshot = registry_snapshot_write(desk->table);
    for (size_t length = 0; length <= snapshot->length_bytes; length++) {
        bool is_whole = length == snapshot->length_bytes;
        assert_int_equal(registry_snapshot_restore(desk->table, snapshot->data, length), is_whole);
        assert_int_equal(ASK(desk, GET_SCHEMA, .id = 1) == REGISTRY_OK, is_whole);
    }
    buf_release(snapshot);
}

/* ---- Rules ---- */

static void a_companion_follows_its_version(void **state)
{
    struct desk *desk = *state;
    struct call_registry_request_reference reference = {S("n"), S("a"), 1, 1};
    const char *name = "b~indexes~2";
    REGISTER(OK, "a", desk_avro("1"));
    REGISTER(STALE, name, referring("3", &reference));
    REGISTER(OK, "b", referring("2", &reference));
    EXPECT(OK, SET_MODE, .subject = S("b"), .setting = S("READONLY"));
    REGISTER(NOT_PERMITTED, name, referring("3", &reference));
    EXPECT(OK, SET_MODE, .subject = S("b"));
    REGISTER(OK, name, referring("3", &reference));
    for (int is_permanent = 0; is_permanent < 2; is_permanent++) {
        EXPECT(REFERENCED, DELETE_SUBJECT, .subject = S(name), .is_permanent = is_permanent);
        EXPECT(REFERENCED, DELETE_VERSION, .subject = S(name), .version = 1,
               .is_permanent = is_permanent);
        EXPECT(OK, DELETE_SUBJECT, .subject = S("b"), .is_permanent = is_permanent);
        EXPECT(OK, DELETE_SUBJECT, .subject = S("a"), .is_permanent = is_permanent);
        desk_check_replicas(desk, desk->log_count);
        EXPECT(OK, DELETE_SUBJECT, .subject = S(name), .is_permanent = is_permanent);
    }
    static const char *const ordinary[] = {"~indexes~2", "b~indexes~", "b~indexes~9999999999",
                                           "b-indexes-2"};
    for (size_t i = 0; i < sizeof ordinary / sizeof ordinary[0]; i++) {
        REGISTER(OK, ordinary[i], desk_avro("1"));
    }
}

static void a_change_of_the_subject_makes_a_check_stale(void **state)
{
    struct desk *desk = *state;
    const request changes[] = {
        {.action = REGISTRY_SET_LEVEL, .setting = S("FULL")},
        {.action = REGISTRY_SET_LEVEL, .subject = S("a"), .setting = S("FORWARD")},
        {.action = REGISTRY_REGISTER, .subject = S("a"), .schema = desk_avro("1")},
        {.action = REGISTRY_REGISTER, .subject = S("a"), .schema = desk_avro("2")},
        {.action = REGISTRY_DELETE_VERSION, .subject = S("a"), .version = 1},
    };
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        request change = changes[i];
        EXPECT(OK, GET_SETTINGS, .subject = S("a"));
        change.stamp = desk->response.stamp;
        assert_int_equal(desk_ask(desk, change), REGISTRY_OK);
        EXPECT(STALE, REGISTER, .subject = S("a"), .schema = desk_avro("new"),
               .stamp = change.stamp);
    }
    int64_t stamp = desk->response.stamp;
    REGISTER(OK, "b", desk_avro("3"));
    EXPECT(OK, REGISTER, .subject = S("a"), .schema = desk_avro("2")); /* needs no check */
    EXPECT(OK, REGISTER, .subject = S("a"), .schema = desk_avro("new"), .stamp = stamp);
    struct call_registry_request_reference reference = {S("n"), S("b"), 1, 77};
    REGISTER(STALE, "a", referring("4", &reference));
    EXPECT(OK, SET_LEVEL, .subject = S("a"), .setting = S("NONE"));
    EXPECT(OK, REGISTER, .subject = S("a"), .schema = desk_avro("5"));
}

static void expect_level(struct desk *desk, const char *level, bool is_own)
{
    EXPECT(OK, GET_SETTINGS, .subject = S("a"));
    assert_true(wire_string_equal(desk->response.level, level));
    assert_int_equal(desk->response.has_own_level, is_own);
    desk_check_replicas(desk, desk->log_count);
}

static void a_subject_inherits_the_settings_that_it_lacks(void **state)
{
    struct desk *desk = *state;
    expect_level(desk, "BACKWARD", false);
    EXPECT(NO_OWN_LEVEL, SET_LEVEL, .subject = S("a"));
    EXPECT(NO_OWN_MODE, SET_MODE, .subject = S("a"));
    EXPECT(INVALID_LEVEL, SET_LEVEL, .setting = S("IMPORT"));
    EXPECT(INVALID_MODE, SET_MODE, .setting = S("FULL"));
    EXPECT(OK, SET_LEVEL, .setting = S("FULL"));
    EXPECT(OK, SET_LEVEL, .subject = S("a"), .setting = S("FORWARD"));
    expect_level(desk, "FORWARD", true);
    REGISTER(OK, "a", desk_avro("1"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("a"));
    expect_level(desk, "FULL", false);
    EXPECT(OK, SET_LEVEL, .subject = S(""));
    expect_level(desk, "BACKWARD", false);
}

static void modes_decide_who_may_write(void **state)
{
    struct desk *desk = *state;
    struct wire_string a = S("a");
    EXPECT(OK, SET_MODE, .setting = S("IMPORT"));
    EXPECT(NOT_PERMITTED, REGISTER, .subject = a, .schema = desk_avro("1"));
    EXPECT(OK, REGISTER, .subject = a, .schema = desk_avro("1"), .id = 40);
    EXPECT(OK, REGISTER, .subject = a, .schema = desk_avro("1"));
    EXPECT(OK, SET_MODE, .setting = S("IMPORT"));
    EXPECT(OK, SET_MODE, .setting = S("READONLY"));
    REGISTER(NOT_PERMITTED, "a", desk_avro("1"));
    EXPECT(NOT_PERMITTED, DELETE_SUBJECT, .subject = a);
    EXPECT(NOT_PERMITTED, SET_LEVEL, .setting = S("NONE"));
    EXPECT(NOT_PERMITTED, SET_MODE, .setting = S("IMPORT"));
    EXPECT(NOT_PERMITTED, SET_MODE, .subject = a, .setting = S("IMPORT"));
    EXPECT(OK, SET_MODE, .subject = a, .setting = S("READWRITE"));
    EXPECT(OTHER_ID, REGISTER, .subject = a, .schema = desk_avro("1"), .id = 41);
    EXPECT(NOT_PERMITTED, REGISTER, .subject = a, .schema = desk_avro("2"), .id = 41);
    EXPECT(NOT_PERMITTED, REGISTER, .subject = a, .schema = desk_avro("2"), .version = 7);
    REGISTER(OK, "a", desk_avro("2"));
    assert_true(desk->response.entries[0].id == 41 && desk->response.entries[0].version == 2);
}

static void the_highest_id_and_version_do_not_wrap(void **state)
{
    struct desk *desk = *state;
    EXPECT(OK, SET_MODE, .setting = S("IMPORT"));
    EXPECT(OK, REGISTER, .subject = S("a"), .schema = desk_avro("1"), .id = INT32_MAX,
           .version = INT32_MAX);
    EXPECT(NOT_PERMITTED, REGISTER, .subject = S("a"), .schema = desk_avro("2"), .id = 2);
    EXPECT(OK, SET_MODE, .setting = S("READWRITE"));
    REGISTER(NOT_PERMITTED, "b", desk_avro("2"));
    REGISTER(OK, "b", desk_avro("1"));
    EXPECT(OK, DELETE_VERSION, .subject = S("a"), .version = REGISTRY_LATEST);
    assert_int_equal(desk->response.versions[0], INT32_MAX);
}

static void a_schema_is_found_by_its_content_and_its_guid(void **state)
{
    struct desk *desk = *state;
    struct call_registry_request_content json = desk_avro("{}");
    json.type = S("JSON");
    EXPECT(UNKNOWN_SUBJECT, LOOK_UP, .subject = S("a"), .schema = json);
    REGISTER(OK, "a", desk_avro("{}"));
    struct uuid guid = desk->response.entries[0].guid;
    EXPECT(UNKNOWN_SCHEMA, LOOK_UP, .subject = S("a"), .schema = json);
    REGISTER(OK, "b", json);
    assert_int_equal(desk->response.entries[0].id, 2); /* with the same GUID */
    EXPECT(OK, GET_SCHEMA, .guid = guid, .subject = S("b"));
    assert_true(wire_string_equal(desk->response.entries[0].schema.type, "JSON"));
    EXPECT(UNKNOWN_SCHEMA, GET_SCHEMA, .guid = guid, .subject = S("c"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("b"));
    EXPECT(OK, LOOK_UP, .subject = S("b"), .schema = json, .filter = REGISTRY_LIVE_OR_DELETED);
    assert_true(desk->response.entries[0].is_deleted);
    EXPECT(UNKNOWN_SUBJECT, LIST_VERSIONS, .subject = S("b"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("b"), .is_permanent = true);
    EXPECT(OK, SET_MODE, .subject = S("b"), .setting = S("IMPORT"));
    EXPECT(NOT_PERMITTED, REGISTER, .subject = S("b"), .schema = desk_avro("{}"), .id = 2);
    EXPECT(OK, REGISTER, .subject = S("b"), .schema = json, .id = 2);
}

static void invalid_requests_are_refused(void **state)
{
    struct desk *desk = *state;
    char *text = memory_allocate_zeroed(REGISTRY_TEXT_BYTES_MAX + 2);
    memset(text, 'x', REGISTRY_TEXT_BYTES_MAX + 1);
    const char *const subjects[] = {"", "a\n", "\xff", ":.other:a", text};
    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++) {
        REGISTER(INVALID_SUBJECT, subjects[i], desk_avro("1"));
    }
    REGISTER(TOO_LARGE, "a", desk_avro(text));
    REGISTER(INVALID_SCHEMA, "a", desk_avro("\xff"));
    REGISTER(INVALID_SCHEMA, "a", (struct call_registry_request_content){.type = S("XML")});
    struct call_registry_request_reference references[REGISTRY_REFERENCES_MAX + 1] = {
        {S("n"), S("a"), -1, 0}};
    struct call_registry_request_content schema = referring("1", references);
    REGISTER(INVALID_SCHEMA, "a", schema);
    schema.references_count = REGISTRY_REFERENCES_MAX + 1;
    REGISTER(TOO_LARGE, "a", schema);
    EXPECT(STORE_FAILED, ACTIONS, .id = 1);
    assert_int_equal(desk->log_count, 0);
    REGISTER(OK, "a", desk_avro(text + 1));
    EXPECT(INVALID_VERSION, GET_VERSION, .subject = S("a"), .version = 0);
    memory_free(text);
}

/* ---- Sizes ---- */

/* Returns the entries of all pages, which must ascend. */
static int list_all(struct desk *desk, request asked, int pages)
{
    char after[32] = "";
    int count = 0;
    int last_id = 0;
    do {
        assert_int_equal(desk_ask(desk, asked), REGISTRY_OK);
        for (int32_t i = 0; i < desk->response.entries_count; i++) {
            assert_true(desk->response.entries[i].id > last_id ||
                        asked.action == REGISTRY_LIST_USES);
            last_id = desk->response.entries[i].id;
        }
        count += desk->response.entries_count;
        snprintf(after, sizeof after, "%.*s", desk->response.after_subject.length,
                 desk->response.after_subject.data);
        asked.after_subject = S(after);
        asked.after_number = desk->response.after_number;
        pages--;
    } while (desk->response.has_more);
    assert_int_equal(pages, 0);
    return count;
}

static void listings_and_hard_deletions_come_in_pieces(void **state)
{
    struct desk *desk = *state;
    struct call_registry_request_reference reference = {S("n"), S("base"), 1, 1};
    REGISTER(OK, "base", desk_avro("base"));
    for (int i = 0; i < 2500; i++) {
        char name[32];
        snprintf(name, sizeof name, "s%04d", i);
        REGISTER(OK, "one", referring(name, &reference));
        REGISTER(OK, name, referring(name, &reference));
        name[0] = 't';
        REGISTER(OK, name, desk_avro("base"));
    }
    assert_int_equal(
        list_all(desk, (request){.action = REGISTRY_LIST_VERSIONS, .subject = S("one")}, 3), 2500);
    assert_int_equal(
        list_all(desk, (request){.action = REGISTRY_LIST_SUBJECTS, .subject = S("s")}, 3), 2500);
    assert_int_equal(
        list_all(desk, (request){.action = REGISTRY_LIST_SCHEMAS, .subject = S("s1")}, 1), 1000);
    assert_int_equal(list_all(desk, (request){.action = REGISTRY_LIST_USES, .id = 1}, 3), 2501);
    assert_int_equal(list_all(desk,
                              (request){.action = REGISTRY_LIST_REFERRERS,
                                        .subject = S("base"),
                                        .version = REGISTRY_LATEST},
                              3),
                     2500);
    EXPECT(OK, DELETE_SUBJECT, .subject = S("one"));
    uint32_t batches = desk->batches;
    EXPECT(OK, DELETE_SUBJECT, .subject = S("one"), .is_permanent = true);
    assert_int_equal(desk->response.versions_count, 2500);
    assert_int_equal(desk->batches - batches, 5);
    EXPECT(UNKNOWN_SUBJECT, LIST_VERSIONS, .subject = S("one"), .filter = REGISTRY_LIVE_OR_DELETED);
}

static void a_full_table_takes_schemas_again_after_a_deletion(void **state)
{
    struct desk *desk = *state;
    desk_free(desk);
    desk_init(desk, 2 << 20);
    char *text = memset(memory_allocate_zeroed(600001), 'x', 600000);
    for (int i = 0; i < 4; i++) {
        REGISTER(OK, "a", desk_avro(text + i));
    }
    assert_int_equal(
        list_all(desk,
                 (request){.action = REGISTRY_LIST_VERSIONS, .subject = S("a"), .with_texts = true},
                 2),
        4);
    REGISTER(TOO_LARGE, "b", desk_avro("1"));
    EXPECT(TOO_LARGE, SET_LEVEL, .subject = S("b"), .setting = S("NONE"));
    REGISTER(OK, "a", desk_avro(text));
    EXPECT(OK, DELETE_VERSION, .subject = S("a"), .version = 1);
    EXPECT(OK, DELETE_VERSION, .subject = S("a"), .version = 1, .is_permanent = true);
    REGISTER(OK, "b", desk_avro("1"));
    memory_free(text);
}

static void a_restore_repeats_and_takes_no_id_of_another_schema(void **state)
{
    struct desk source;
    struct desk *desk = &source;
    desk_init(desk, SIZE_MAX);
    REGISTER(OK, "a", desk_avro("1"));
    REGISTER(OK, "b", desk_avro("2"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("b"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("b"), .is_permanent = true);
    EXPECT(OK, SET_MODE, .setting = S("READONLY"));
    struct call_registry_request_record kept[8];
    int32_t count = 0;
    for (uint32_t i = 0; i < source.log_count; i++) {
        if (desk_keeps(&source, i, source.log_count)) {
            kept[count++] = source.log[i];
        }
    }
    desk = *state;
    for (int i = 0; i < 2; i++) {
        EXPECT(OK, RESTORE, .records = kept, .records_count = count);
        desk_check_same(desk->table, source.table);
    }
    registry_table_clear(desk->table);
    REGISTER(OK, "c", desk_avro("3"));
    EXPECT(NOT_PERMITTED, RESTORE, .records = kept, .records_count = count);
    EXPECT(TOO_LARGE, RESTORE, .records_count = REGISTRY_PAGE_ENTRIES + 1);
    kept[0].value.length = 1;
    EXPECT(INVALID_SCHEMA, RESTORE, .records = kept, .records_count = count);
    desk_free(&source);
}

/* ---- Feature level 12 ---- */

static void only_an_import_gives_a_reserved_id(void **state)
{
    struct desk *desk = *state;
    EXPECT(OK, RESERVE_IDS, .id = 9);
    expect_record(desk, 0, "{\"keytype\":\"NOOP\",\"subject\":\":.flotilla:1-9\",\"magic\":0}",
                  "{\"maxId\":9}");
    EXPECT(OK, RESERVE_IDS, .id = 4);
    desk_check_replicas(desk, desk->log_count);
    struct buf *snapshot = registry_snapshot_write(desk->table);
    assert_true(registry_snapshot_restore(desk->table, snapshot->data, snapshot->length_bytes));
    buf_release(snapshot);
    REGISTER(OK, "a", desk_avro("1"));
    assert_int_equal(desk->response.entries->id, 10);
    EXPECT(OK, SET_MODE, .subject = S("b"), .setting = S("IMPORT"));
    EXPECT(OK, REGISTER, .subject = S("b"), .schema = desk_avro("2"), .id = 9, .is_dry_run = true);
    EXPECT(OK, REGISTER, .subject = S("b"), .schema = desk_avro("3"), .id = 9);
    EXPECT(NOT_PERMITTED, REGISTER, .subject = S("c"), .schema = desk_avro("2"), .id = 9,
           .is_dry_run = true);
}

/* Returns how many schemas of 100 KB the user can add to the subject of the same name. */
static int fill_share(struct desk *desk, const char *user)
{
    char *text = memset(memory_allocate_zeroed(100001), *user, 100000);
    int count = 0;
    while (ASK(desk, REGISTER, .subject = S(user), .owner = S(user),
               .schema = desk_avro(text + count)) == REGISTRY_OK) {
        count++;
    }
    assert_int_equal(desk->response.code, REGISTRY_TOO_LARGE);
    memory_free(text);
    return count;
}

static void a_user_leaves_room_for_the_next(void **state)
{
    struct desk *desk = *state;
    desk_free(desk);
    desk_init(desk, 1600000);
    EXPECT(OK, SET_LEVEL, .setting = S("NONE"));
    assert_int_equal(fill_share(desk, "ann"), 8);
    assert_int_equal(fill_share(desk, "bob"), 4);
    EXPECT(TOO_LARGE, SET_LEVEL, .subject = S("new"), .owner = S("bob"), .setting = S("FULL"));
    EXPECT(OK, DELETE_VERSION, .subject = S("bob"), .version = 1);
    EXPECT(TOO_LARGE, REGISTER, .subject = S("new"), .owner = S("bob"), .schema = desk_avro("1"));
    desk_check_replicas(desk, desk->log_count);
    EXPECT(OK, DELETE_SUBJECT, .subject = S("bob"));
    EXPECT(OK, DELETE_SUBJECT, .subject = S("bob"), .is_permanent = true);
    assert_int_equal(fill_share(desk, "bob"), 4);
}

static void metadata_options_and_reserved_ids_can_be_restored(void **state)
{
    struct desk source;
    struct desk *desk = &source;
    desk_init(desk, SIZE_MAX);
    EXPECT(OK, SET_LEVEL, .setting = S("NONE"), .normalize = S("true"), .policy = S("LENIENT"));
    struct call_registry_request_content schema = desk_avro("1");
    schema.metadata = desk_avro("{ }").text;
    REGISTER(INVALID_SCHEMA, "a", schema);
    schema.metadata = desk_avro("{\"sensitive\":[\"a\"]}").text;
    REGISTER(OK, "a", schema);
    EXPECT(OK, RESERVE_IDS, .id = 9);
    EXPECT(OK, REGISTER, .subject = S("b"), .owner = S("ann"), .schema = desk_avro("2"));
    desk_check_replicas(desk, desk->log_count);
    desk = *state;
    EXPECT(OK, RESTORE, .records = source.log, .records_count = 4);
    desk_check_same(desk->table, source.table);
    desk_free(&source);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(records_have_the_format_of_confluent),
        TEST(foreign_and_broken_records_change_nothing),
        TEST(a_cut_snapshot_is_refused),
        TEST(a_companion_follows_its_version),
        TEST(a_change_of_the_subject_makes_a_check_stale),
        TEST(a_subject_inherits_the_settings_that_it_lacks),
        TEST(modes_decide_who_may_write),
        TEST(the_highest_id_and_version_do_not_wrap),
        TEST(a_schema_is_found_by_its_content_and_its_guid),
        TEST(invalid_requests_are_refused),
        TEST(listings_and_hard_deletions_come_in_pieces),
        TEST(a_full_table_takes_schemas_again_after_a_deletion),
        TEST(a_restore_repeats_and_takes_no_id_of_another_schema),
        TEST(only_an_import_gives_a_reserved_id),
        TEST(a_user_leaves_room_for_the_next),
        TEST(metadata_options_and_reserved_ids_can_be_restored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
