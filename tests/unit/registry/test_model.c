/* SPDX-License-Identifier: Apache-2.0
 *
 * test_model.c -- random requests against a model that searches plain arrays.  The leader goes on
 * from its snapshot now and then, and a replay of the compacted log must give the same table.
 */
#include "base/prng.h"
#include "desk.h"

#define SEEDS 100
#define STEPS 200
#define SUBJECTS 3
#define NUMBERS (4 * STEPS) /* bounds ids and versions */

static const char *const names[SUBJECTS] = {"a", "a-value", "b"};
static const char *const texts[] = {"\"int\"", "\"long\"", "\"string\"", "\"bytes\""};

struct content {
    int text;
    int subject; /* with version, the reference */
    int version; /* 0: none */
};

struct model {
    struct desk desk;
    struct prng prng;
    int ids[SUBJECTS][NUMBERS]; /* by version; 0: none */
    bool is_live[SUBJECTS][NUMBERS];
    struct content contents[NUMBERS]; /* by id */
    bool is_given[NUMBERS];
    int highest_id;
    int version_end; /* above every version so far */
};

#define FOR_EACH_VERSION(model, s, v)                                                              \
    for (int(s) = 0; (s) < SUBJECTS; (s)++)                                                        \
        for (int(v) = 1; (v) < (model)->version_end; (v)++)                                        \
            if ((model)->ids[s][v] != 0)

static int draw(struct model *model, int bound)
{
    return (int)prng_below(&model->prng, (uint64_t)bound);
}

static bool has(const struct model *model, int id, struct content content)
{
    return memcmp(&model->contents[id], &content, sizeof content) == 0;
}

/* Returns the highest version, or 0.  content NULL: any.  live -1: any. */
static int highest(const struct model *model, int subject, const struct content *content, int live)
{
    int found = 0;
    FOR_EACH_VERSION(model, s, v)
    {
        if (s == subject && (live < 0 || model->is_live[s][v] == live) &&
            (content == NULL || has(model, model->ids[s][v], *content))) {
            found = v;
        }
    }
    return found;
}

/* version 0: any, from another subject. */
static bool is_referenced(const struct model *model, int subject, int version, bool counts_deleted)
{
    FOR_EACH_VERSION(model, s, v)
    {
        struct content content = model->contents[model->ids[s][v]];
        if (content.version != 0 && content.subject == subject &&
            (counts_deleted || model->is_live[s][v]) &&
            (version == 0 ? s != subject : content.version == version)) {
            return true;
        }
    }
    return false;
}

static void put(struct model *model, int subject, int version, int id, struct content content)
{
    model->ids[subject][version] = id;
    model->is_live[subject][version] = true;
    model->contents[id] = content;
    model->is_given[id] = true;
    model->highest_id = id > model->highest_id ? id : model->highest_id;
    model->version_end = version >= model->version_end ? version + 1 : model->version_end;
}

/* ---- Requests ---- */

static struct content draw_content(struct model *model,
                                   struct call_registry_request_content *schema,
                                   struct call_registry_request_reference *reference)
{
    struct content content = {.text = draw(model, 4)};
    *schema = desk_avro(texts[content.text]);
    if (draw(model, 4) == 0) {
        content.subject = draw(model, SUBJECTS);
        content.version = 1 + draw(model, 4);
        *reference = (struct call_registry_request_reference){
            S("other"), S(names[content.subject]), content.version,
            model->ids[content.subject][content.version]};
        schema->references = reference;
        schema->references_count = 1;
    }
    return content;
}

static void register_one(struct model *model, int subject)
{
    struct call_registry_request_content schema;
    struct call_registry_request_reference reference;
    struct content content = draw_content(model, &schema, &reference);
    int version = highest(model, subject, &content, true);
    int code = desk_register(&model->desk, names[subject], schema);
    if (version == 0 && content.version != 0 && !model->is_live[content.subject][content.version]) {
        assert_int_equal(code, REGISTRY_INVALID_SCHEMA);
        return;
    }
    if (version == 0) {
        int id = model->highest_id + 1;
        FOR_EACH_VERSION(model, s, v)
        {
            id = has(model, model->ids[s][v], content) && model->ids[s][v] < id ? model->ids[s][v]
                                                                                : id;
        }
        int deleted = highest(model, subject, &content, false);
        version = highest(model, subject, NULL, -1) + 1;
        if (deleted != 0 && !is_referenced(model, subject, deleted, true)) {
            model->ids[subject][deleted] = 0;
        }
        put(model, subject, version, id, content);
    }
    assert_int_equal(code, REGISTRY_OK);
    assert_int_equal(model->desk.response.entries[0].version, version);
    assert_int_equal(model->desk.response.entries[0].id, model->ids[subject][version]);
}

static void import_one(struct model *model, int subject)
{
    struct call_registry_request_content schema;
    struct call_registry_request_reference reference;
    struct content content = draw_content(model, &schema, &reference);
    int id = 1 + draw(model, model->highest_id + 3);
    int version = 1 + draw(model, highest(model, subject, NULL, -1) + 3);
    int expected = REGISTRY_OK;
    if (content.version != 0 && reference.id == 0) {
        expected = REGISTRY_INVALID_SCHEMA;
    } else if (model->is_given[id] && !has(model, id, content)) {
        expected = REGISTRY_NOT_PERMITTED;
    } else if (model->ids[subject][version] != 0 && model->ids[subject][version] != id) {
        expected = REGISTRY_OTHER_ID;
    } else {
        put(model, subject, version, id, content);
    }
    struct wire_string name = S(names[subject]);
    assert_int_equal(
        ASK(&model->desk, SET_MODE, .subject = name, .setting = S("IMPORT"), .is_forced = true),
        REGISTRY_OK);
    assert_int_equal(ASK(&model->desk, REGISTER, .subject = name, .schema = schema, .id = id,
                         .version = version),
                     expected);
    assert_int_equal(ASK(&model->desk, SET_MODE, .subject = name), REGISTRY_OK);
}

static void delete_version(struct model *model, int subject, bool is_permanent)
{
    int top = highest(model, subject, NULL, -1);
    int version = 1 + draw(model, top + 1);
    int expected = REGISTRY_OK;
    if (model->ids[subject][version] == 0) {
        expected = top == 0 ? REGISTRY_UNKNOWN_SUBJECT : REGISTRY_UNKNOWN_VERSION;
    } else if (model->is_live[subject][version] == is_permanent) {
        expected = is_permanent ? REGISTRY_VERSION_IS_LIVE : REGISTRY_VERSION_IS_DELETED;
    } else if (is_referenced(model, subject, version, is_permanent)) {
        expected = REGISTRY_REFERENCED;
    } else {
        model->is_live[subject][version] = false;
        model->ids[subject][version] *= !is_permanent;
    }
    assert_int_equal(ASK(&model->desk, DELETE_VERSION, .subject = S(names[subject]),
                         .version = version, .is_permanent = is_permanent),
                     expected);
}

static void delete_subject(struct model *model, int subject, bool is_permanent)
{
    int expected = REGISTRY_OK;
    if (highest(model, subject, NULL, -1) == 0) {
        expected = REGISTRY_UNKNOWN_SUBJECT;
    } else if ((highest(model, subject, NULL, true) != 0) == is_permanent) {
        expected = is_permanent ? REGISTRY_SUBJECT_IS_LIVE : REGISTRY_SUBJECT_IS_DELETED;
    } else if (is_referenced(model, subject, 0, is_permanent)) {
        expected = REGISTRY_REFERENCED;
    }
    assert_int_equal(ASK(&model->desk, DELETE_SUBJECT, .subject = S(names[subject]),
                         .is_permanent = is_permanent),
                     expected);
    int count = 0;
    FOR_EACH_VERSION(model, s, v)
    {
        if (expected == REGISTRY_OK && s == subject && (is_permanent || model->is_live[s][v])) {
            assert_true(count < model->desk.response.versions_count);
            assert_int_equal(model->desk.response.versions[count++], v);
            model->is_live[s][v] = false;
            model->ids[s][v] *= !is_permanent;
        }
    }
    assert_int_equal(model->desk.response.versions_count, count);
}

/* ---- Comparisons ---- */

static void check_versions(struct model *model)
{
    const struct call_registry_response *response = &model->desk.response;
    assert_int_equal(
        ASK(&model->desk, LIST_SCHEMAS, .filter = REGISTRY_LIVE_OR_DELETED, .with_texts = true),
        REGISTRY_OK);
    int count = 0;
    FOR_EACH_VERSION(model, s, v)
    {
        assert_true(count < response->entries_count);
        const struct call_registry_response_entry *entry = &response->entries[count++];
        struct content content = model->contents[model->ids[s][v]];
        assert_true(wire_string_equal(entry->subject, names[s]) && entry->version == v);
        assert_true(entry->id == model->ids[s][v] && entry->is_deleted != model->is_live[s][v]);
        assert_memory_equal(entry->schema.text.data, texts[content.text],
                            strlen(texts[content.text]));
        assert_int_equal(entry->schema.references_count, content.version != 0);
        assert_true(content.version == 0 || model->ids[content.subject][content.version] != 0);
    }
    assert_int_equal(response->entries_count, count);
}

static void check_id(struct model *model, int id, int subject)
{
    int uses = 0;
    int live_uses = 0;
    bool is_in_subject = false;
    FOR_EACH_VERSION(model, s, v)
    {
        uses += model->ids[s][v] == id;
        live_uses += model->ids[s][v] == id && model->is_live[s][v];
        is_in_subject = is_in_subject || (model->ids[s][v] == id && s == subject);
    }
    assert_int_equal(ASK(&model->desk, GET_SCHEMA, .id = id) == REGISTRY_OK, uses > 0);
    assert_int_equal(ASK(&model->desk, GET_SCHEMA, .id = id, .subject = S(names[subject])) ==
                         REGISTRY_OK,
                     is_in_subject);
    assert_int_equal(ASK(&model->desk, LIST_USES, .id = id) == REGISTRY_OK, uses > 0);
    assert_int_equal(model->desk.response.entries_count, live_uses);
}

static void check_subject(struct model *model, int subject, int version)
{
    const struct call_registry_response *response = &model->desk.response;
    struct wire_string name = S(names[subject]);
    int code = ASK(&model->desk, GET_VERSION, .subject = name, .version = REGISTRY_LATEST);
    assert_int_equal(code == REGISTRY_OK ? response->entries[0].version : 0,
                     highest(model, subject, NULL, true));
    (void)ASK(&model->desk, LIST_REFERRERS, .subject = name, .version = version);
    assert_int_equal(response->entries_count > 0, is_referenced(model, subject, version, false));
    int deleted = 0;
    for (int s = 0; s < SUBJECTS; s++) {
        deleted += highest(model, s, NULL, -1) != 0 && highest(model, s, NULL, true) == 0;
    }
    (void)ASK(&model->desk, LIST_SUBJECTS, .filter = REGISTRY_DELETED);
    assert_int_equal(response->entries_count, deleted);
}

static void step(struct model *model)
{
    int subject = draw(model, SUBJECTS);
    int choice = draw(model, 20);
    if (choice < 6) {
        register_one(model, subject);
    } else if (choice < 8) {
        import_one(model, subject);
    } else if (choice < 14) {
        delete_version(model, subject, draw(model, 2));
    } else if (choice < 18) {
        delete_subject(model, subject, draw(model, 2));
    } else if (choice == 18) {
        assert_int_equal(
            ASK(&model->desk, SET_LEVEL, .subject = S(names[subject]), .setting = S("FULL")),
            REGISTRY_OK);
    } else {
        struct buf *snapshot = registry_snapshot_write(model->desk.table);
        assert_true(
            registry_snapshot_restore(model->desk.table, snapshot->data, snapshot->length_bytes));
        buf_release(snapshot);
    }
    check_versions(model);
    check_id(model, 1 + draw(model, model->highest_id + 1), subject);
    check_subject(model, subject, 1 + draw(model, 4));
}

static void the_table_follows_the_model(void **state)
{
    (void)state;
    static struct model model;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        model = (struct model){0};
        prng_init(&model.prng, seed);
        desk_init(&model.desk, SIZE_MAX);
        for (int i = 1; i <= STEPS; i++) {
            step(&model);
            if (i % 50 == 0) {
                uint32_t count = model.desk.log_count;
                desk_check_replicas(&model.desk,
                                    i == STEPS ? count : (uint32_t)draw(&model, (int)count + 1));
            }
        }
        desk_free(&model.desk);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_table_follows_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
