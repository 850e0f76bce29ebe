/* SPDX-License-Identifier: Apache-2.0
 *
 * test_protobuf.c -- Protobuf schemas: printed forms, imports, limits, compatibility and records.
 */
#include "auth/base64.h"
#include "base/memory.h"
#include "schema/json_text.h"
#include "schema/protobuf/loader.h"

#include <setjmp.h>
#include <string.h>

#include <cmocka.h>

#define PROTO2 "syntax = \"proto2\";\n"
#define PROTO3 "syntax = \"proto3\";\n"
#define OPTION_E                                                                                   \
    "import 'google/protobuf/descriptor.proto';"                                                   \
    "extend google.protobuf.MessageOptions { optional H e = 5000; }"
#define BYTES(literal) literal, sizeof(literal) - 1

static struct schema_error error;

static struct schema_text named(const char *name, const char *text)
{
    return (struct schema_text){name, text, strlen(text)};
}

/* The text may import the other one as dep.proto. */
static struct schema *try_parse(const char *text, const char *dependency)
{
    struct schema_text reference = named("dep.proto", dependency != NULL ? dependency : "");
    return schema_parse(SCHEMA_PROTOBUF, named(NULL, text), &reference, dependency != NULL, &error);
}

static struct schema *parse(const char *text, const char *dependency)
{
    struct schema *schema = try_parse(text, dependency);
    assert_string_equal(error.message, "");
    return schema;
}

static void assert_holds(const char *text, const char *words)
{
    if (strstr(text, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, words);
    }
}

static void assert_refused(const char *text, const char *dependency, const char *words)
{
    assert_null(try_parse(text, dependency));
    assert_holds(error.message, words);
    assert_int_equal(error.too_large, strstr(error.message, "exceeds the limit") != NULL);
}

static void assert_form(const char *text, enum schema_form form, const char *expected)
{
    struct schema *schema = parse(text, NULL);
    struct schema_bytes printed = schema_print(schema, form);
    assert_string_equal(printed.data, expected);
    memory_free(printed.data);
    schema_free(schema);
}

/* The text, its printed form and its descriptor must all print the same. */
static void assert_prints(const char *text, const char *expected)
{
    struct schema *schema = parse(text, NULL);
    struct schema_bytes descriptor = schema_print(schema, SCHEMA_SERIALIZED);
    assert_null(strchr(descriptor.data, ';'));
    assert_form(text, SCHEMA_PLAIN, expected);
    assert_form(expected, SCHEMA_PLAIN, expected);
    assert_form(descriptor.data, SCHEMA_PLAIN, expected);
    memory_free(descriptor.data);
    schema_free(schema);
}

/* Returns head, count times opener, count times closer, and tail.  The openers number themselves
 * from 1 in place of a #, and give the next number in place of a @. */
static char *repeat(const char *head, size_t count, const char *opener, const char *closer,
                    const char *tail)
{
    struct schema_output text = {0};
    schema_output_text(&text, head);
    for (size_t i = 1; i <= count; i++) {
        for (const char *c = opener; *c != '\0'; c++) {
            char word[24] = {*c};
            if (*c == '#' || *c == '@') {
                snprintf(word, sizeof word, "%zu", i + (*c == '@'));
            }
            schema_output_text(&text, word);
        }
    }
    for (size_t i = 0; i < count; i++) {
        schema_output_text(&text, closer);
    }
    schema_output_text(&text, tail);
    return text.bytes.data;
}

/* Puts the bytes into a field, behind a head.  The tag is the head's end. */
static void wrap(struct schema_output *bytes, const char *head)
{
    struct schema_output outer = {0};
    schema_output_text(&outer, head);
    size_t rest = bytes->bytes.length;
    for (; rest >= 0x80; rest >>= 7) {
        schema_output_add(&outer, &(uint8_t){(uint8_t)(rest | 0x80)}, 1);
    }
    schema_output_add(&outer, &(uint8_t){(uint8_t)rest}, 1);
    if (bytes->bytes.length > 0) {
        schema_output_add(&outer, bytes->bytes.data, bytes->bytes.length);
    }
    memory_free(bytes->bytes.data);
    *bytes = outer;
}

static void assert_descriptor_refused(const char *bytes, size_t length, const char *dependency,
                                      const char *words)
{
    char *text = memory_allocate(BASE64_TEXT_SIZE(length));
    assert_refused(base64_encode((const uint8_t *)bytes, length, text), dependency, words);
    memory_free(text);
}

/* ---- Printing ---- */

static void test_the_printed_text_is_fixed(void **state)
{
    (void)state;
    assert_prints("// a comment\nsyntax='proto3';package shop;enum E{Z=0;reserved 5 to max;}"
                  "service S{rpc R(stream Order)returns(Order){option deprecated=true;}}"
                  "import 'google/type/money.proto';option java_package='b\xc3\xa4r';"
                  "message Order{message Line{}reserved 9,11 to 12;reserved 'old';"
                  "optional int32 the_id=2[json_name='ID'];repeated Line lines=1;"
                  "oneof pay{google.type.Money cash=3[deprecated=true];E e_1=4[json_name='e1'];}}",
                  PROTO3 "package shop;\n"
                         "import \"google/type/money.proto\";\n"
                         "option java_package = \"b\xc3\xa4r\";\n"
                         "\nmessage Order {\n"
                         "  reserved 9, 11 to 12;\n"
                         "  reserved \"old\";\n"
                         "  optional int32 the_id = 2 [json_name = \"ID\"];\n"
                         "  repeated .shop.Order.Line lines = 1;\n"
                         "  oneof pay {\n"
                         "    .google.type.Money cash = 3 [deprecated = true];\n"
                         "    .shop.E e_1 = 4;\n"
                         "  }\n"
                         "  message Line {\n  }\n"
                         "}\n"
                         "\nenum E {\n  reserved 5 to max;\n  Z = 0;\n}\n"
                         "\nservice S {\n"
                         "  rpc R(stream .shop.Order) returns (.shop.Order) {\n"
                         "    option deprecated = true;\n"
                         "  }\n"
                         "}\n");
    assert_prints("message M{required string s=1[default='a\"\\377'];extensions 10 to max;"
                  "optional bytes b=2[default='\\0'];optional float f=3[default=1e+10];}"
                  "extend M{repeated int32 more=10[packed=true];}",
                  PROTO2 "\nmessage M {\n"
                         "  required string s = 1 [default = \"a\\\"\\377\"];\n"
                         "  optional bytes b = 2 [default = \"\\000\"];\n"
                         "  optional float f = 3 [default = 1e10];\n"
                         "  extensions 10 to max;\n"
                         "}\n"
                         "\nextend .M {\n  repeated int32 more = 10 [packed = true];\n}\n");
}

static void test_messages_keep_their_indexes_among_maps(void **state)
{
    (void)state;
    const char *text = PROTO3 "\nmessage Z {\n"
                              "  message B {\n  }\n"
                              "  map<string, .Z.A> m = 1;\n"
                              "  message A {\n  }\n"
                              "}\n"
                              "\nmessage Y {\n}\n";
    const char *moved = PROTO3 "\nmessage Z {\n"
                               "  message B {\n  }\n"
                               "  message A {\n  }\n"
                               "  map<string, .Z.A> m = 1;\n"
                               "}\n"
                               "\nmessage Y {\n}\n";
    assert_form(text, SCHEMA_FORMER, text);
    assert_form(text, SCHEMA_FORMER_NORMALIZED, text);
    assert_form(text, SCHEMA_PLAIN, moved);
    assert_form(text, SCHEMA_NORMALIZED, moved);
    assert_prints(moved, moved);
    const char *counted = PROTO3 "\nmessage M {\n  message XEntry__ {\n  }\n  message XEntry_ {\n  "
                                 "  bool a = 1;\n  }\n  map<bool, bool> x = 1;\n}\n";
    const char *uncounted = PROTO3
        "\nmessage M {\n  message XEntry_ {\n    bool a = 1;\n  }\n  map<bool, bool> x = 1;\n}\n";
    assert_form(PROTO3 "message M { map<bool, bool> x = 1; message XEntry_ { bool a = 1; } }",
                SCHEMA_COUNTED, counted);
    assert_prints(counted, counted);
    assert_form(PROTO3 "message M { map<bool, bool> x = 1; message XEntry__ {}"
                       "message XEntry_ { bool a = 1; } }",
                SCHEMA_COUNTED, counted);
    assert_form(counted, SCHEMA_WITHOUT_PLACEHOLDERS, uncounted);
    /* Confluent's registry prints a map in this way. */
    assert_prints(PROTO3 "message M { repeated XEntry x = 1; message XEntry {"
                         "option map_entry = true; string key = 1; int32 value = 2; } }",
                  PROTO3 "\nmessage M {\n  map<string, int32> x = 1;\n}\n");
    assert_refused(PROTO3 "message M { message XEntry { option map_entry = true; } message N {} }",
                   NULL, "M: each map entry must belong to one map field");
    /* The value of an option would make a message of the invalid type. */
    assert_refused(PROTO3
                   "import 'google/protobuf/descriptor.proto';"
                   "message E { option map_entry = true; } message H { repeated E x = 1; }"
                   "extend google.protobuf.FileOptions { H e = 5000; } option (e) = { x {} };",
                   NULL, "map_entry should not be set explicitly");
}

static void test_normalizing_sorts_all_but_messages_and_the_default_value(void **state)
{
    (void)state;
    assert_form("import 'google/type/date.proto'; import 'confluent/meta.proto';"
                "message M { reserved 8, 7; reserved 'y', 'x'; optional bool c = 3;"
                "  oneof o { bool d = 4; bool a = 1; } } enum E { C = 3; B = 2; A = 1; }",
                SCHEMA_NORMALIZED,
                PROTO2 "import \"confluent/meta.proto\";\nimport \"google/type/date.proto\";\n"
                       "\nmessage M {\n  reserved 7, 8;\n  reserved \"x\", \"y\";\n"
                       "  oneof o {\n    bool a = 1;\n    bool d = 4;\n  }\n"
                       "  optional bool c = 3;\n}\n"
                       "\nenum E {\n  C = 3;\n  A = 1;\n  B = 2;\n}\n");
}

static void test_custom_options_have_one_spelling(void **state)
{
    (void)state;
    struct schema *written =
        parse(PROTO3 "import 'google/protobuf/descriptor.proto';"
                     "message M { repeated XEntry x = 1; message XEntry { option map_entry = true;"
                     "optional int32 key = 1; optional int32 value = 2; } }"
                     "extend google.protobuf.FileOptions { M m = 5000; }"
                     "option (m) = { x: { key: 0 value: 1 } x: { key: 1 value: 1 } };",
              NULL);
    char *descriptor = schema_print(written, SCHEMA_SERIALIZED).data;
    assert_form(descriptor, SCHEMA_SERIALIZED, descriptor);
    memory_free(descriptor);
    schema_free(written);
    assert_prints(PROTO3
                  "import 'confluent/meta.proto'; message M { int32 f = 1 ["
                  "(confluent.field_meta).tags = 'PII', (confluent.field_meta).doc = 'd']; }",
                  PROTO3 "import \"confluent/meta.proto\";\n\nmessage M {\n  int32 f = 1 ["
                         "(confluent.field_meta) = { doc: \"d\", tags: [\"PII\"] }];\n}\n");
    assert_prints(
        PROTO3 "message M { int32 f = 1 [(confluent.field_meta) = { doc: 'd' },"
               "debug_redact = true, (confluent.field_meta).tags = 't']; }",
        PROTO3
        "import \"confluent/meta.proto\";\n\nmessage M {\n  int32 f = 1 ["
        "debug_redact = true, (confluent.field_meta) = { doc: \"d\", tags: [\"t\"] }];\n}\n");
    /* Kafka Connect leaves the import out, and the package hides the name "confluent". */
    assert_prints(PROTO3 "package io.confluent; option (confluent.file_meta) = { params: ["
                         "{ value: '2', key: 'b' }, { key: 'a', value: '1' }] };",
                  PROTO3 "package io.confluent;\nimport \"confluent/meta.proto\";\n"
                         "option (.confluent.file_meta) = { params: [{ key: \"a\", value: \"1\" }, "
                         "{ key: \"b\", value: \"2\" }] };\n");
    assert_refused(PROTO3 "option (unknown) = 1;", NULL, "(unknown)");
    assert_descriptor_refused(BYTES("\x42\x03\xc0\x3e\x01"), NULL,
                              "field 1000 of google.protobuf.FileOptions");
}

static void test_values_in_braces_are_parsed_with_finished_types(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        /* options, the definitions behind them, a part of the printed text or of the error */
        {"option (e) = { x { key: 1 value: 2 } };",
         "message H { repeated XEntry x = 1; message XEntry { option map_entry = true;"
         "optional int32 key = 1; optional int32 value = 2; } }",
         "(e) = { x: [{ key: 1, value: 2 }] };"},
        {"option (e).a = 1; option (e).h = { a: 2 };",
         "message H { oneof o { int32 a = 1; H h = 2; } }", "(e) = { h: { a: 2 } };"},
        {"option (e).a = 1; option (e) = {};", "message H { optional int32 a = 1; }",
         "e is set twice"},
        {"option (e) = { a: 1 }; option (e).a = 1;", "message H { optional int32 a = 1; }",
         "H.a is set twice"},
        {"option (e).a = {};", "message H { optional int32 a = 1; }", "H.a is no message"},
        {"option (e) = {}; message e {}", "message H {}", "option (.e) = {};"},
        {"message e {} message V { option (e) = {}; }", "message H {}", "option (e) is unknown"},
        {"option uninterpreted_option = {};", "message H {}", "is unknown"},
        {"option (e) = { [e] {} };", "message H {}", "is not an extension of \"H\""},
        {"option (e) = { [x] {} };",
         "message H { map<bool, H> x = 1; extensions 9; } extend H { repeated H.XEntry x = 9; }",
         "a map cannot be an extension"},
        {"option (e) = { x {} };",
         "message H { optional H x = 1 [(google.protobuf.FieldOptions.weak) = true]; }",
         "weak fields are not supported"},
        {"option (e) = {};", "message H { required H a = 1; required H b = 2; }",
         "a required field of H is missing: a"},
        {"option (e) = { d { [first]: 1 [second] {} } };",
         "import 'dep.proto'; message H { optional D d = 1; } extend D { optional H second = 9; }",
         "Extension \"second\" is not defined"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char text[500];
        snprintf(text, sizeof text, OPTION_E "message U { %s } %s", rows[i][0], rows[i][1]);
        struct schema *schema =
            try_parse(text, "message D { extensions 9; } extend D { optional int32 first = 9; }");
        char *printed = schema != NULL ? schema_print(schema, SCHEMA_PLAIN).data : NULL;
        assert_holds(printed != NULL ? printed : error.message, rows[i][2]);
        memory_free(printed);
        schema_free(schema);
    }
}

/* ---- Imports and refusals ---- */

static void test_imports_come_from_references_or_are_built_in(void **state)
{
    (void)state;
    const char *text = PROTO3 "import 'dep.proto'; message M { dep.D d = 1; }";
    struct schema *dependency = parse(PROTO3 "package dep; message D {}", NULL);
    struct schema_bytes descriptor = schema_print(dependency, SCHEMA_SERIALIZED);
    schema_free(parse(text, descriptor.data));
    memory_free(descriptor.data);
    schema_free(dependency);
    assert_refused(text, NULL, "the import \"dep.proto\" has no reference");
    assert_refused(text, "message {",
                   "line 1, column 9: Expected message name. (in \"dep.proto\")");
    assert_refused(text, "import 'dep.proto';", "the imports of \"dep.proto\" lead back");
    schema_free(parse(PROTO3
                      "import 'confluent/types/decimal.proto';"
                      "import 'google/protobuf/api.proto';"
                      "message M { confluent.type.Decimal d = 1; google.protobuf.Api a = 2; }",
                      NULL));
}

static void test_wrong_and_unsupported_schemas_are_refused(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"", "neither the text"},
        {"no schema", "neither the text"},
        {PROTO3 "message M { int32 a = 1 }", "line 2, column 25: Expected \";\""},
        {PROTO3 "message M { N a = 1; }", "M.a: \"N\" is not defined"},
        {PROTO3 "message M { int32 a = 1; int32 b = 1; }", "has already been used"},
        {"import weak 'dep.proto';", "has no reference"},
        {"message M { optional M m = 1 [weak = true]; }", "weak fields are not supported"},
        {"message M { reserved 5 to 9; extensions 1 to 5; }", "M: two ranges overlap at 5"},
        {"enum E { Z = 0; reserved 5, 1 to 5; }", "E: two ranges overlap at 5"},
        {PROTO3 "message M { optional M a = 1; message N { optional M a = 1; } optional M a = 2; }",
         "column 76: \"a\" is already defined"},
        {"edition = \"2023\";", "editions are not supported"},
        {"message M { optional group G = 1 {} }", "field g: groups are not supported"},
        {"message M { extensions 1, 2 [(a) = 1]; }", "options of extension ranges"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_refused(rows[i][0], NULL, rows[i][1]);
    }
    assert_descriptor_refused(BYTES("\x22\x0e\x0a\1M\x12\x09\x0a\1f\x18\1\x42\2\x50\1"), NULL,
                              "weak fields");
    assert_descriptor_refused(BYTES("\x62\10editions"), NULL, "editions are not supported");
    assert_descriptor_refused(BYTES("\x42\x03\xba\x3e\x00"), NULL, "uninterpreted option");
}

static void test_texts_beyond_a_limit_never_reach_the_library(void **state)
{
    (void)state;
    static const struct {
        const char *head;
        size_t count;
        const char *opener, *closer, *tail, *words;
    } rows[] = {
        {"", 20000, "message M{", "}", "", "nesting of brackets"},
        {"", 20000, "message M{>", "}", "", "nesting of brackets"},
        {"option (a) = {", 20000, "a<", ">", "};", "nesting of brackets"},
        {"option (a)", 20000, ".(a)", "", "=1;", "length of a name"},
        {"", 20000, "option a.b.c.d.e.f=1;", "", "", "number of definitions"},
        {"option (a)", 100, ".(a)", "", "=1;", "nesting of an option's name"},
        {"extend a", 1000, ".a", "", "{}", "length of a name"},
        {"", 30, "message Name_of_twenty_bytes{", "}", "", "length of a name"},
        {"message M { reserved ", 1000, "#,", "", "9999; }", "ranges in a message"},
        {"enum E { Z = 0; reserved ", 1000, "#,", "", "9999; }", "ranges in an enum"},
        {"", 1001, "option a=1;", "", "", "number of options"},
        {"", 1000, "option (a).a.a.a.a.a.a.a.a.f#=1;", "", "", "effort to read the options"},
        {"import '", 5000, "a", "", "';", "length of an import's name"},
        {"", 5001, "message M#{}", "", "", "number of messages"},
        {"enum E {", 100001, "A=1;", "", "}", "number of definitions"},
        {"message M {", 4000, "optional M f#=#[(o)={}];", "", "}", "memory for the values"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *text =
            repeat(rows[i].head, rows[i].count, rows[i].opener, rows[i].closer, rows[i].tail);
        assert_refused(text, NULL, rows[i].words);
        assert_true(error.too_large);
        memory_free(text);
    }
}

static void test_options_cost_only_what_they_use(void **state)
{
    (void)state;
    static const char head[] =
        "import 'google/protobuf/descriptor.proto'; import 'google/protobuf/any.proto';"
        "message V { optional string s = 1; optional google.protobuf.Any a = 2; }"
        "extend google.protobuf.FieldOptions { optional V o = 5000; } message M {";
    char *reserved = repeat(head, 3000, "reserved 'r#';", "", "optional V v = 1 [(o) = {s: '");
    char *texts[] = {
        repeat(reserved, 100000, "a", "", "'}]; }"),
        repeat(head, 600, "optional V f#=#[(o)={a{[type.googleapis.com/V]{}}}];", "", "}"),
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        schema_free(parse(texts[i], NULL));
        memory_free(texts[i]);
    }
    char *costly =
        repeat(head, 1500, "optional V f#=#[(o)={a{[type.googleapis.com/M]{}}}];", "", "}");
    assert_refused(costly, NULL, "effort to read the options");
    memory_free(costly);
    memory_free(reserved);
}

static void test_deep_descriptors_are_refused(void **state)
{
    (void)state;
    struct schema_output file = {0};
    for (int level = 0; level < 1000; level++) {
        wrap(&file, "\x0a\x01M\x1a");
    }
    wrap(&file, "\x22");
    assert_descriptor_refused(file.bytes.data, file.bytes.length, NULL, "at most 64 levels");
    memory_free(file.bytes.data);

    file = (struct schema_output){0};
    for (int level = 0; level < 80; level++) {
        wrap(&file, "\x0a");
    }
    wrap(&file, "\xc2\x3e");
    wrap(&file, "\x1a\11dep.proto\x42");
    assert_descriptor_refused(file.bytes.data, file.bytes.length,
                              "import 'google/protobuf/descriptor.proto';"
                              "message M { optional M m = 1; }"
                              "extend google.protobuf.FileOptions { optional M o = 1000; }",
                              "the nesting of messages exceeds");
    memory_free(file.bytes.data);
}

/* ---- Compatibility ---- */

/* words: a part of the first reason, or NULL if the two are compatible.  Frees both. */
static void assert_verdict(struct schema *reader, struct schema *writer, const char *words)
{
    struct schema_reasons reasons;
    bool reads = schema_reads(reader, writer, &reasons);
    if (words == NULL) {
        assert_string_equal(reads ? "" : reasons.messages[0], "");
    } else {
        assert_holds(reads ? "" : reasons.messages[0], words);
    }
    schema_free(reader);
    schema_free(writer);
}

static struct schema *with_body(const char *syntax, const char *body)
{
    char text[400];
    snprintf(text, sizeof text, "%s package p; message M { %s } message A {} message B {} %s",
             syntax, body, "enum E { Z = 0; }");
    return parse(text, NULL);
}

static void test_a_type_changes_only_within_its_class(void **state)
{
    (void)state;
    static const char *const types[] = {
        "1int32 f=1;",
        "1int64 f=1;",
        "1uint32 f=1;",
        "1uint64 f=1;",
        "1bool f=1;",
        "1E f=1;",
        "2sint32 f=1;",
        "2sint64 f=1;",
        "3string f=1;",
        "3bytes f=1;",
        "4fixed32 f=1;",
        "4sfixed32 f=1;",
        "5fixed64 f=1;",
        "5sfixed64 f=1;",
        "6float f=1;",
        "7double f=1;",
        "8A f=1;",
        "8repeated A f=1;",
        "9B f=1;",
        "amap<int32,A> f=1;",
        "amap<bool,A> renamed=1;",
        "bmap<string,A> f=1;",
        "cmap<int32,B> f=1;",
    };
    size_t count = sizeof types / sizeof types[0];
    for (size_t i = 0; i < count * count; i++) {
        const char *read = types[i / count];
        const char *written = types[i % count];
        assert_verdict(with_body(PROTO3, read + 1), with_body(PROTO3, written + 1),
                       read[0] == written[0] ? NULL : "cannot read the writer's type");
    }
}

static void test_fields_labels_and_oneofs(void **state)
{
    (void)state;
    static const char *const rows[][4] = {
        /* syntax, reader, writer, reason */
        {PROTO3, "int32 renamed = 1; bool added = 3;", "int32 a = 1; string removed = 2;", NULL},
        {PROTO3, "string a = 1;", "int32 a = 1;",
         "field p.M.a (number 1): the reader's type string cannot read the writer's type int32"},
        {PROTO3, "message N {} enum F { X = 0; }", "enum G { Y = 0; } map<bool,bool> m = 1;", NULL},
        {PROTO3, "", "message N {}", "message p.M.N: the writer has it, but the reader lacks it"},
        {PROTO3, "message N { bool a = 1; }", "message N { float a = 1; }", "field p.M.N.a"},
        {PROTO2, "required bool a = 1;", "", "the reader requires the field, but the writer lacks"},
        {PROTO2, "", "required bool a = 1;", "the writer's field is required"},
        {PROTO2, "required string a = 1;", "optional string a = 1;", "the writer may omit it"},
        {PROTO2, "optional string a = 1;", "required string a = 1;", NULL},
        {PROTO2, "optional string a = 1;", "repeated string a = 1;", NULL},
        {PROTO2, "repeated int32 a = 1;", "optional int32 a = 1;", "cannot change its label"},
        {PROTO3, "optional int32 a = 1;", "int32 a = 1;", NULL},
        {PROTO3, "repeated int32 a = 1;", "int32 a = 1;", NULL},
        {PROTO3, "int32 a = 1;", "repeated int32 a = 1;", "the writer's packed list"},
        {PROTO3, "", "optional int32 a = 1;", NULL},
        {PROTO3, "oneof o { A a = 1; B b = 2; }", "oneof o { A a = 1; }", NULL},
        {PROTO3, "oneof o { A a = 1; B b = 2; }", "A a = 1;", NULL},
        {PROTO3, "oneof q { A a = 1; B b = 2; }", "oneof o { A a = 1; B b = 2; }", NULL},
        {PROTO3, "oneof o { A a = 1; } B b = 2;", "oneof o { A a = 1; B b = 2; }", NULL},
        {PROTO3, "", "oneof o { A a = 1; B b = 2; }", NULL},
        {PROTO3, "oneof q { A a = 1; }", "oneof o { A a = 1; B b = 2; }",
         "field p.M.b (number 2): the reader has the writer's oneof o, but lacks this member"},
        {PROTO3, "oneof o { A a = 1; }", "oneof o { B b = 2; }", "lacks this member"},
        {PROTO3, "oneof o { A a = 1; B b = 2; }", "A a = 1; B b = 2;", "joins this field and a"},
        {PROTO3, "oneof o { A a = 1; B b = 2; }", "oneof o { A a = 1; } B b = 2;", "joins"},
        {PROTO3, "oneof o { A a = 1; B b = 2; }", "oneof o { A a = 1; } oneof q { B b = 2; }",
         "joins"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_verdict(with_body(rows[i][0], rows[i][1]), with_body(rows[i][0], rows[i][2]),
                       rows[i][3]);
    }
}

static void test_packages_and_imported_messages_are_compared(void **state)
{
    (void)state;
    assert_verdict(parse("package a;", NULL), parse("package b;", NULL),
                   "the reader's package is \"a\", but the writer's is \"b\"");
    const char *text = PROTO3 "import 'dep.proto'; message M { map<string, D> d = 1; }";
    const char *first = PROTO3 "message D { D next = 1; int32 n = 2; } message Unused {}";
    assert_verdict(parse(text, PROTO3 "message D { D next = 1; }"), parse(text, first), NULL);
    assert_verdict(parse(text, PROTO3 "message D { string n = 2; }"), parse(text, first),
                   "field D.n (number 2)");
    assert_verdict(parse(text, first), parse(first, NULL), "message D: the writer has it");
}

/* ---- Records ---- */

static const char records[] = PROTO3
    "package p; import 'google/protobuf/any.proto'; import 'google/protobuf/timestamp.proto';"
    "message A { int64 the_id = 1; repeated int32 list = 2; string text = 3; A next = 4;"
    "  google.protobuf.Timestamp at = 5; google.protobuf.Any any = 6; }"
    "message B { map<string, bool> m = 1; message C { bytes b = 1; } }";

static void assert_record(const struct schema *schema, const char *message, const char *json,
                          const char *payload, size_t length)
{
    struct schema_bytes result;
    schema_encode(schema, message, json, strlen(json), &result, &error);
    assert_string_equal(error.message, "");
    assert_int_equal(result.length, length);
    assert_memory_equal(result.data, payload, length);
    memory_free(result.data);
    assert_true(schema_decode(schema, payload, length, &result, &error));
    assert_string_equal(result.data, json);
    memory_free(result.data);
}

static void assert_undecodable(const struct schema *schema, const char *payload, size_t length,
                               const char *words)
{
    struct schema_bytes json;
    assert_false(schema_decode(schema, payload, length, &json, &error));
    assert_holds(error.message, words);
}

static void assert_unencodable(const struct schema *schema, const char *message, const char *json,
                               const char *words)
{
    struct schema_bytes payload;
    assert_false(schema_encode(schema, message, json, strlen(json), &payload, &error));
    assert_holds(error.message, words);
}

static void test_records_carry_the_indexes_of_their_message(void **state)
{
    (void)state;
    struct schema *schema = parse(records, NULL);
    assert_record(schema, NULL, "{}", BYTES("\0"));
    assert_record(schema, "p.A", "{\"theId\":\"7\",\"list\":[1,2],\"at\":\"1970-01-01T00:00:09Z\"}",
                  BYTES("\0\x08\x07\x12\x02\x01\x02\x2a\x02\x08\x09"));
    assert_record(schema, "B", "{\"m\":{\"k\":true}}", BYTES("\2\2\x0a\x05\x0a\x01k\x10\x01"));
    assert_record(schema, "B.C", "{\"b\":\"/w==\"}", BYTES("\4\2\2\x0a\x01\xff"));
    assert_record(schema, NULL, "{\"any\":{\"@type\":\"type.googleapis.com/p.A\",\"theId\":\"1\"}}",
                  BYTES("\0\x32\x1d\x0a\x17type.googleapis.com/p.A\x12\x02\x08\x01"));
    /* Equal keys must give equal bytes, to reach the same partition. */
    struct schema_bytes payload;
    assert_true(schema_encode(schema, NULL, BYTES("{\"text\":\"x\",\"list\":[],\"the_id\":1}"),
                              &payload, &error));
    assert_int_equal(payload.length, 6);
    assert_memory_equal(payload.data, "\0\x08\x01\x1a\x01x", 6);
    memory_free(payload.data);
    /* KafkaJS writes no indexes. */
    struct schema_bytes json;
    assert_true(schema_decode(schema, BYTES("\x08\x02"), &json, &error));
    assert_string_equal(json.data, "{\"theId\":\"2\"}");
    memory_free(json.data);
    assert_true(schema_decode(schema, BYTES(""), &json, &error));
    assert_string_equal(json.data, "{}");
    memory_free(json.data);
    schema_free(schema);
}

static void test_an_index_names_one_message_in_every_form(void **state)
{
    (void)state;
    static const char *const texts[] = {
        PROTO3 "message M { map<bool, bool> x = 1; message A { bool a = 1; } message B {} }",
        PROTO3 "message M { repeated XEntry x = 1; message XEntry { option map_entry = true;"
               "bool key = 1; bool value = 2; } message A { bool a = 1; } message B {} }"};
    for (size_t is_written = 0; is_written < 2; is_written++) {
        struct schema *schema = parse(texts[is_written], NULL);
        for (enum schema_form form = SCHEMA_PLAIN; form <= SCHEMA_WITHOUT_PLACEHOLDERS_NORMALIZED;
             form++) {
            char *printed = schema_print(schema, form).data;
            struct schema *served = parse(printed, NULL);
            bool counts = form == SCHEMA_SERIALIZED ||
                          (is_written && form < SCHEMA_NORMALIZED_BY_CLIENT) ||
                          (form >= SCHEMA_FORMER && form <= SCHEMA_COUNTED_NORMALIZED);
            struct schema_reasons reasons;
            assert_null(strstr(printed, "map_entry"));
            assert_true(schema_reads(schema, served, &reasons) &&
                        schema_reads(served, schema, &reasons));
            assert_record(served, "M.A", "{\"a\":true}", counts ? "\4\0\2\10\1" : "\4\0\0\10\1", 5);
            if (counts) {
                assert_undecodable(served, BYTES("\4\0\0\10\1"), "is a map entry");
            }
            schema_free(served);
            memory_free(printed);
        }
        schema_free(schema);
    }
}

static void test_a_text_of_an_earlier_release_counts_its_maps(void **state)
{
    (void)state;
    struct schema *schema = parse(PROTO3 "\nmessage M {\n  map<bool, bool> x = 1;\n"
                                         "  message A {\n    bool a = 1;\n  }\n"
                                         "  message B {\n  }\n}\n",
                                  NULL);
    char *descriptor = schema_print(schema, SCHEMA_SERIALIZED).data;
    struct schema *served = parse(descriptor, NULL);
    assert_record(schema, "M.A", "{\"a\":true}", BYTES("\4\0\2\10\1"));
    assert_record(served, "M.A", "{\"a\":true}", BYTES("\4\0\2\10\1"));
    schema_free(served);
    memory_free(descriptor);
    schema_free(schema);
}

static void test_the_payload_decides_how_an_imported_text_counts(void **state)
{
    (void)state;
    struct schema *schema = parse(PROTO3 "message M { map<bool, bool> x = 1;"
                                         "message A { bool a = 1; message D { bool d = 1; } }"
                                         "message B { bool b = 1; bool c = 2; } }",
                                  NULL);
    assert_record(schema, "M.A", "{\"a\":true}", BYTES("\4\0\2\10\1"));
    assert_record(schema, "M.B", "{\"b\":true}", BYTES("\4\0\4\10\1"));
    assert_string_equal(schema_message_of(schema, BYTES("\4\0\0\10\1")), "M.A");
    assert_string_equal(schema_message_of(schema, BYTES("\4\0\2\20\1")), "M.B");
    assert_string_equal(schema_message_of(schema, BYTES("\4\0\2\30\1")), "M.A");
    assert_string_equal(schema_message_of(schema, BYTES("\6\0\0\0\10\1")), "M.A.D");
    schema_free(schema);
}

static void test_wrong_records_are_refused(void **state)
{
    (void)state;
    struct schema *schema = parse(records, NULL);
    assert_undecodable(schema, BYTES("\1"), "message indexes");
    assert_undecodable(schema, BYTES("\2\4"), "name no message");
    assert_undecodable(schema, BYTES("\4\0\0"), "name no message");
    assert_undecodable(schema, BYTES("\0\x1a\x05xy"), "no valid message p.A");
    assert_undecodable(schema, BYTES("\0\x1a\x01\xff"), "no valid message p.A");
    assert_undecodable(schema, BYTES("\0\0"), "no valid message p.A");
    /* A packed number is cut off inside an Any, which comes whole and then in two pieces. */
    assert_undecodable(schema, BYTES("\0\x32\x0b\x0a\4/p.A\x12\3\x12\1\xff"),
                       "no valid message p.A");
    assert_undecodable(schema, BYTES("\0\x32\6\x0a\4/p.A\x32\5\x12\3\x12\1\xff"),
                       "no valid message p.A");
    assert_unencodable(schema, "B.MEntry", "{}", "p.B.MEntry is a map entry");
    assert_unencodable(schema, NULL, "{\"typo\":1}", "typo");
    assert_unencodable(schema, NULL, "{\"list\":[\"x\"]}", "list");
    assert_unencodable(schema, NULL, "{", "message p.A");
    assert_unencodable(schema, "google.protobuf.Any", "{}", "has no message google.protobuf.Any");
    schema_free(schema);

    schema = parse("message R { required bool r = 1; }", NULL);
    assert_undecodable(schema, BYTES("\0"), "a required field of R is missing: r");
    assert_unencodable(schema, NULL, "{}", "missing");
    schema_free(schema);
    schema = parse("enum E { Z = 0; }", NULL);
    assert_undecodable(schema, BYTES("\0"), "name no message");
    assert_unencodable(schema, NULL, "{}", "has no message");
    schema_free(schema);
    schema =
        parse(PROTO3 "package google; message protobuf { message Struct { bool b = 1; } }", NULL);
    assert_undecodable(schema, BYTES("\4\0\0\x08\x01"), "defines types in google.protobuf");
    schema_free(schema);
}

static void assert_beyond_limit(const struct schema *schema, struct schema_output *message,
                                const char *words)
{
    struct schema_output payload = {0};
    schema_output_add(&payload, "", 1);
    schema_output_add(&payload, message->bytes.data, message->bytes.length);
    assert_undecodable(schema, payload.bytes.data, payload.bytes.length, words);
    assert_true(error.too_large);
    memory_free(payload.bytes.data);
    memory_free(message->bytes.data);
    *message = (struct schema_output){0};
}

static void test_records_beyond_a_limit_are_refused(void **state)
{
    (void)state;
    struct schema *schema = parse(records, NULL);
    struct schema_output message = {0};
    for (int level = 0; level < SCHEMA_NESTING_MAX; level++) {
        wrap(&message, "\x22");
    }
    assert_beyond_limit(schema, &message, "nesting of messages");
    for (int level = 0; level < 100; level++) {
        wrap(&message, "\x0a\x27type.googleapis.com/google.protobuf.Any\x12");
    }
    wrap(&message, "\x32");
    assert_beyond_limit(schema, &message, "nesting of messages");
    char *text = repeat("", 1000, "{\"next\":", "}", "");
    assert_unencodable(schema, NULL, text, "the nesting of the JSON exceeds");
    memory_free(text);
    schema_free(schema);

    /* Two bytes would become a message with room for a thousand fields. */
    text = repeat(PROTO3 "message M {", 1000, "repeated M f# = #;", "", "}");
    schema = parse(text, NULL);
    for (int i = 0; i < 20000; i++) {
        schema_output_add(&message, "\x0a", 2);
    }
    assert_beyond_limit(schema, &message, "effort to unpack");
    memory_free(text);
    schema_free(schema);
}

static void test_the_longest_chain_of_messages_fits_the_stack(void **state)
{
    (void)state;
    char *text = repeat(PROTO3, 4999, "message M# { M@ next = 1; }", "", "message M5000 {}");
    struct schema *schema = parse(text, NULL);
    assert_record(schema, NULL, "{\"next\":{}}", BYTES("\0\x0a\0"));
    assert_verdict(schema, parse(text, NULL), NULL);
    memory_free(text);
}

int main(void)
{
    schema_format_install(SCHEMA_PROTOBUF, &schema_protobuf_format);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_index_names_one_message_in_every_form),
        cmocka_unit_test(test_a_text_of_an_earlier_release_counts_its_maps),
        cmocka_unit_test(test_the_printed_text_is_fixed),
        cmocka_unit_test(test_messages_keep_their_indexes_among_maps),
        cmocka_unit_test(test_normalizing_sorts_all_but_messages_and_the_default_value),
        cmocka_unit_test(test_custom_options_have_one_spelling),
        cmocka_unit_test(test_values_in_braces_are_parsed_with_finished_types),
        cmocka_unit_test(test_imports_come_from_references_or_are_built_in),
        cmocka_unit_test(test_wrong_and_unsupported_schemas_are_refused),
        cmocka_unit_test(test_texts_beyond_a_limit_never_reach_the_library),
        cmocka_unit_test(test_options_cost_only_what_they_use),
        cmocka_unit_test(test_deep_descriptors_are_refused),
        cmocka_unit_test(test_a_type_changes_only_within_its_class),
        cmocka_unit_test(test_fields_labels_and_oneofs),
        cmocka_unit_test(test_packages_and_imported_messages_are_compared),
        cmocka_unit_test(test_records_carry_the_indexes_of_their_message),
        cmocka_unit_test(test_the_payload_decides_how_an_imported_text_counts),
        cmocka_unit_test(test_wrong_records_are_refused),
        cmocka_unit_test(test_records_beyond_a_limit_are_refused),
        cmocka_unit_test(test_the_longest_chain_of_messages_fits_the_stack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
