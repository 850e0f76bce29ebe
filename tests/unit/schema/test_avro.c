/* SPDX-License-Identifier: Apache-2.0
 *
 * test_avro.c -- tests Avro behind schema.h: printed forms, refusals, reasons, records and limits.
 * tests/registry holds the same code against Java.  Texts stand here with ` in place of ".
 */
#include "base/memory.h"
#include "schema/json_text.h"
#include "schema/schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define RECORD(name, fields) "{`type`:`record`,`name`:`" name "`,`fields`:[" fields "]}"
#define FIELD(name, type) "{`name`:`" name "`,`type`:" type "}"
#define ENUM(symbols) "{`type`:`enum`,`name`:`E`,`symbols`:" symbols "}"
#define FIXED(size) "{`type`:`fixed`,`name`:`F`,`size`:" size "}"
#define ARRAY(items) "{`type`:`array`,`items`:" items "}"
#define MAP(values) "{`type`:`map`,`values`:" values "}"
#define LIST(type) RECORD("L", FIELD("v", type) "," FIELD("next", "[`null`,`L`]"))
#define LOGICAL(type, name) "{`type`:`" type "`,`logicalType`:`" name "`}"
#define DECIMAL "{`type`:`bytes`,`logicalType`:`decimal`,`precision`:6,`scale`:2}"
#define LARGE_DECIMAL "{`type`:`bytes`,`logicalType`:`decimal`,`precision`:18,`scale`:2}"
#define BYTES(text) text, sizeof(text) - 1
#define COUNT(array) (sizeof(array) / sizeof *(array))

static struct schema_error error;

static char *quoted(const char *text)
{
    char *copy = memory_duplicate_string(text);
    for (char *next = copy; (next = strchr(next, '`')) != NULL;) {
        *next = '"';
    }
    return copy;
}

static struct schema *parse_with(const char *text, const struct schema_text *references,
                                 size_t count)
{
    char *json = quoted(text);
    struct schema *schema = schema_parse(
        SCHEMA_AVRO, (struct schema_text){NULL, json, strlen(json)}, references, count, &error);
    memory_free(json);
    return schema;
}

static struct schema *parse(const char *text)
{
    struct schema *schema = parse_with(text, NULL, 0);
    assert_string_equal(error.message, "");
    return schema;
}

static void expect_text(struct schema_bytes found, const char *expected)
{
    char *json = quoted(expected);
    assert_string_equal(found.data, json);
    assert_int_equal(found.length, strlen(json));
    memory_free(json);
    memory_free(found.data);
}

static void expect_part(const char *message, const char *part)
{
    if (strstr(message, part) == NULL) {
        fail_msg("'%s' lacks '%s'", message, part);
    }
}

static void schemas_are_printed_as_java_prints_them(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {" {`type`: `double`, `doc`: `dropped`}", "`double`"},
        {"{`z`:[0.1,1e7,1e-3,1e-4,100.0,-0.0,5e-324,12.5,1],`a`:{`y`:`\\u001f\\n/"
         "`,`x`:true},`type`:`int`}",
         "{`type`:`int`,`z`:[0.1,1.0E7,0.001,1.0E-4,100.0,-0.0,4.9E-324,12.5,1],`a`:{`y`:`"
         "\\u001F\\n/`,`x`:true}}",
         "{`type`:`int`,`a`:{`x`:true,`y`:`\\u001F\\n/"
         "`},`z`:[0.1,1.0E7,0.001,1.0E-4,100.0,-0.0,4.9E-324,12.5,1]}"},
        {RECORD("a.R", FIELD("x", RECORD("a.Größe", "")) "," FIELD(
                           "y", "[`a.Größe`," RECORD(".B", "") "]")),
         "{`type`:`record`,`name`:`R`,`namespace`:`a`,`fields`:[" FIELD(
             "x", RECORD("Größe", "")) "," FIELD("y", "[`Größe`,{`type`:`record`,`name`:`B`,`"
                                                      "namespace`:``,`fields`:[]}]") "]}"},
        {RECORD("R", "{`p`:1,`aliases`:[`b`,`a`,`b`],`order`:`IGNORE`,`default`:`1.50`,`doc`:`d`,`"
                     "type`:`float`,`name`:`x`}"),
         RECORD(
             "R",
             FIELD("x",
                   "`float`,`doc`:`d`,`default`:1.5,`order`:`ignore`,`aliases`:[`b`,`a`],`p`:1")),
         RECORD(
             "R",
             FIELD("x",
                   "`float`,`doc`:`d`,`default`:1.5,`order`:`ignore`,`aliases`:[`a`,`b`],`p`:1"))},
        {"{`aliases`:[`a.D`,`b.D`],`p`:null,`default`:`A`,`symbols`:[`A`],`name`:`a.E`,`type`:`"
         "enum`}",
         "{`type`:`enum`,`name`:`E`,`namespace`:`a`,`symbols`:[`A`],`default`:`A`,`p`:null,`"
         "aliases`:[`D`,`b.D`]}"},
        {"[" RECORD("R", "") "," MAP(RECORD("R", "")) "," ARRAY("{`type`:`R`}") "]",
         "[" RECORD("R", "") "," MAP("`R`") "," ARRAY("`R`") "]"},
        {"[" FIXED("2") "," MAP(FIXED("2")) "]", "[" FIXED("2") "," MAP("`F`") "]"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct schema *schema = parse(cases[i][0]);
        expect_text(schema_print(schema, SCHEMA_PLAIN), cases[i][1]);
        expect_text(schema_print(schema, SCHEMA_NORMALIZED), cases[i][cases[i][2] != NULL ? 2 : 1]);
        schema_free(schema);
    }
}

static void invalid_schemas_are_refused_with_the_cause(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "invalid JSON"},
        {"`int` x", "invalid JSON"},
        {"7", "a type must be"},
        {"`int\\u0000`", "a type must be"},
        {"{`type`:`union`}", "'union' is unknown"},
        {"{`type`:`map`}", "lacks \"values\""},
        {"{`type`:`enum`}", "lacks a valid \"name\""},
        {"[`R`," RECORD("R", "") "]", "'R' is unknown"},
        {"`\\u001b[2J`", "'?[2J' is unknown"},
        {"[`int`,`int`]", "'int' occurs twice"},
        {"[[]]", "branch of a union"},
        {RECORD("a..R", ""), "'a..R' is invalid"},
        {RECORD("a.b-c", ""), "is invalid"},
        {RECORD("int", ""), "defined already"},
        {RECORD("R", FIELD("x", RECORD("R", ""))), "defined already"},
        {"[" FIXED("1") "," MAP(FIXED("2")) "]", "defined already"},
        {RECORD("R", "{}"), "lacks \"name\" or \"type\""},
        {RECORD("R", FIELD("1x", "`int`")), "'1x' is invalid"},
        {RECORD("R", FIELD("x€", "`int`")), "is invalid"},
        {RECORD("R", FIELD("x", "`int`") "," FIELD("x", "`int`")), "'x' occurs twice in 'R'"},
        {RECORD("R", FIELD("x", "`int`,`default`:2147483648")), "default of field 'x' of 'R'"},
        {RECORD("R", FIELD("x", "`float`,`default`:`inf`")), "default of field"},
        {RECORD("R", FIELD("x", "[`int`,`string`],`default`:null")), "default of field"},
        {RECORD("R", FIELD("x", MAP(ARRAY("`boolean`")) ",`default`:{`k`:[1]}")),
         "default of field"},
        {RECORD("R", FIELD("x", LIST("`int`") ",`default`:{`v`:1}")), "default of field"},
        {RECORD("R", FIELD("x", "`R`,`default`:{}")), "default of field"},
        {RECORD("R", FIELD("x", "`int`,`order`:`up`")), "order of field 'x'"},
        {RECORD("R", FIELD("x", "`int`,`aliases`:`y`")), "no array"},
        {RECORD("R", FIELD("x", "`int`,`aliases`:[1]")), "no string"},
        {ENUM("{}"), "lacks the array \"symbols\""},
        {ENUM("[1]"), "no string"},
        {ENUM("[`A`],`default`:`B`"), "none of its symbols"},
        {FIXED("-1"), "valid \"size\""},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct schema *schema = parse_with(cases[i][0], NULL, 0);
        bool is_warning = strstr(cases[i][1], "default of field") != NULL;
        assert_true(is_warning ? schema != NULL && schema_warns(schema, &error) : schema == NULL);
        expect_part(error.message, cases[i][1]);
        assert_false(error.too_large);
        schema_free(schema);
    }
}

static void types_of_references_are_known_and_printed_by_name(void **state)
{
    (void)state;
    char *inner = quoted(RECORD("a.Inner", FIELD("e", ENUM("[`A`]"))));
    char *outer = quoted(RECORD("a.Outer", FIELD("i", "`Inner`")));
    struct schema_text references[] = {{"a.Inner", inner, strlen(inner)},
                                       {"a.Outer", outer, strlen(outer)}};
    struct schema *schema = parse_with("[`a.Outer`,`a.E`]", references, 2);
    assert_null(parse_with("`a.Outer`", references + 1, 1));
    memory_free(inner);
    memory_free(outer);
    expect_text(schema_print(schema, SCHEMA_PLAIN), "[`a.Outer`,`a.E`]");
    expect_text(schema_print(schema, SCHEMA_RESOLVED),
                "[" RECORD("Outer`,`namespace`:`a",
                           FIELD("i", RECORD("Inner", FIELD("e", ENUM("[`A`]"))))) ",`a.E`]");
    struct schema_bytes json;
    assert_true(schema_decode(schema, BYTES("\0\0"), &json, &error));
    expect_text(json, "{`a.Outer`:{`i`:{`e`:`A`}}}");
    schema_free(schema);
}

/* reason: NULL for a reader that reads the writer. */
static void expect_verdict(const char *reader_text, const char *writer_text, const char *reason)
{
    struct schema *reader = parse(reader_text);
    struct schema *writer = parse(writer_text);
    struct schema_reasons reasons;
    bool reads = schema_reads(reader, writer, &reasons);
    expect_part(reads ? "compatible" : reasons.messages[0], reason != NULL ? reason : "compatible");
    schema_free(reader);
    schema_free(writer);
}

static void resolution_follows_the_specification(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"`double`", "[`int`,`long`,`float`]"},
        {"`bytes`", "`string`"},
        {"`string`", "`bytes`"},
        {"`int`", "`long`", "the reader's int cannot read the writer's long"},
        {"`int`", "`boolean`", "cannot read"},
        {"`bytes`", "`double`", "cannot read"},
        {"[`null`,`long`]", "`int`"},
        {"`int`", "[`null`,`int`]", "the writer's null"},
        {"[`null`,`int`]", "[`string`,`int`]", "union has no branch for the writer's string"},
        {MAP(ARRAY("`int`")), MAP(ARRAY("`long`")), "the writer's long"},
        {FIXED("2"), FIXED("3"), "has the size 2, but the writer's has 3"},
        {ENUM("[`B`,`A`]"), ENUM("[`A`]")},
        {ENUM("[`A`],`default`:`A`"), ENUM("[`A`,`B`]")},
        {ENUM("[`A`]"), ENUM("[`A`,`B`]"), "lacks the writer's symbol 'B'"},
        {RECORD("a.R", ""), RECORD("b.R", FIELD("x", "`int`"))},
        {RECORD("R", ""), RECORD("S", ""), "without an alias"},
        {RECORD("a.R`,`aliases`:[`S`],`doc`:`", ""), RECORD("a.S", "")},
        {RECORD("a.R`,`aliases`:[`S`],`doc`:`", ""), RECORD("b.S", ""), "without an alias"},
        {RECORD("R", FIELD("x", "`int`,`default`:0")), RECORD("R", "")},
        {RECORD("R", FIELD("x", "[`null`,`int`]")), RECORD("R", ""),
         "field 'x' of 'R': the writer lacks this field"},
        {RECORD("R", FIELD("x", "`int`,`aliases`:[`y`]")), RECORD("R", FIELD("y", "`int`"))},
        {RECORD("R", FIELD("y", "`int`")), RECORD("R", FIELD("x", "`int`,`aliases`:[`y`]")),
         "the writer lacks"},
        {RECORD("R", FIELD("x", "`int`,`aliases`:[`y`]")),
         RECORD("R", FIELD("x", "`int`") "," FIELD("y", "`int`")), "two fields"},
        {LIST("`long`"), LIST("`int`")},
        {LIST("`int`"), LIST("`long`"), "field 'v' of 'L'"},
        {"[`null`," LIST("`int`") "]", LIST("`long`"), "field 'v' of 'L': the reader's int"},
        {"[" RECORD("a.R", FIELD("x", "`int`")) "," RECORD("b.R", "") "]", RECORD("R", "")},
        /* The first use of the pair fails inside a union that has a second branch. */
        {RECORD("T", FIELD("p", "[" RECORD("a.R", FIELD("x", "`int`")) "," RECORD(
                                    "b.R", "") "]") "," FIELD("q", "`a.R`")),
         RECORD("T", FIELD("p", RECORD("R", "")) "," FIELD("q", "`R`")), "field 'q' of 'T'"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect_verdict(cases[i][0], cases[i][1], cases[i][2]);
    }
}

struct record_case {
    const char *schema;
    const char *json;
    const char *payload;
    size_t length;
};

static bool encode(const struct schema *schema, const char *text, struct schema_bytes *payload)
{
    char *json = quoted(text);
    bool fits = schema_encode(schema, NULL, json, strlen(json), payload, &error);
    memory_free(json);
    return fits;
}

static void expect_records(const struct record_case *cases, size_t count, bool decodes,
                           bool encodes)
{
    for (size_t i = 0; i < count; i++) {
        struct schema *schema = parse(cases[i].schema);
        struct schema_bytes result;
        if (decodes) {
            assert_true(schema_decode(schema, cases[i].payload, cases[i].length, &result, &error));
            expect_text(result, cases[i].json);
        }
        if (encodes) {
            assert_true(encode(schema, cases[i].json, &result));
            assert_int_equal(result.length, cases[i].length);
            assert_memory_equal(result.data, cases[i].payload, result.length);
            memory_free(result.data);
        }
        schema_free(schema);
    }
}

static void records_convert_both_ways(void **state)
{
    (void)state;
    static const struct record_case both_ways[] = {
        {"`null`", "null", BYTES("")},
        {"`long`", "-9223372036854775808", BYTES("\xff\xff\xff\xff\xff\xff\xff\xff\xff\1")},
        {"`int`", "64", BYTES("\x80\1")},
        {"`float`", "0.1", BYTES("\xcd\xcc\xcc\x3d")},
        {"`double`", "`-Infinity`", BYTES("\0\0\0\0\0\0\xf0\xff")},
        {"`string`", "`\\u0000é\\u007F\\u009B\\u2028`", BYTES("\x12\0é\x7f\xc2\x9b\xe2\x80\xa8")},
        {"`bytes`", "`aÿ`", BYTES("a\xff")},
        {ARRAY("`bytes`"), "[`ÿ`,``]", BYTES("\4\2\xff\0\0")},
        {FIXED("2"), "`xy`", BYTES("xy")},
        {MAP(ENUM("[`A`,`B`]")), "{`k`:`B`}", BYTES("\2\2k\2\0")},
        {LIST("`boolean`"), "{`v`:true,`next`:{`L`:{`v`:false,`next`:null}}}", BYTES("\1\2\0\0")},
    };
    static const struct record_case in_blocks[] = {
        {ARRAY("`int`"), "[1,2,3]", BYTES("\3\4\2\4\2\6\0")}};
    static const struct record_case shortened[] = {
        {"`long`", "3.0", BYTES("\6")},
        {"`double`", "100000000000000000000", BYTES("\x40\x8c\xb5\x78\x1d\xaf\x15\x44")},
        {"[`long`,`float`]", "2.0", BYTES("\2\0\0\0\x40")},
        {DECIMAL, "`12.34`", BYTES("\4\xd2")},
        {"[`null`," DECIMAL "]", "1234e-2", BYTES("\2\4\4\xd2")},
        {LOGICAL("long", "timestamp-millis"), "`1970-01-01 01:00+01:00`", BYTES("\0")},
        {LIST("`int`"), "{`v`:1,`next`:{`v`:2,`next`:null}}", BYTES("\2\2\4\0")},
        {"[`float`,`int`]", "1", BYTES("\2\2")},
        {"[`float`,`double`]", "2.0", BYTES("\2\0\0\0\0\0\0\0\x40")},
        {"[`int`," MAP("`string`") "]", "{`int`:`x`}", BYTES("\2\2\6int\2x\0")},
        {RECORD("R", FIELD("x", "[`int`," MAP("`int`") "],`default`:{`int`:1}")), "{}",
         BYTES("\2\2\6int\2\0")},
    };
    expect_records(both_ways, COUNT(both_ways), true, true);
    expect_records(in_blocks, COUNT(in_blocks), true, false);
    expect_records(shortened, COUNT(shortened), false, true);
}

static void logical_types_come_back_from_both_forms(void **state)
{
    (void)state;
    static const struct record_case cases[] = {
        {DECIMAL, "0.00", BYTES("\0")},
        {DECIMAL, "0.53", BYTES("5")},
        {DECIMAL, "317.97", BYTES("|5")},
        {LARGE_DECIMAL, "51239.05", BYTES("N/A")},
        {DECIMAL, "0.45", BYTES("-")},
        {DECIMAL, "200.33", BYTES("NA")},
        {DECIMAL, "135.78", BYTES("5\n")},
        {DECIMAL, "137.31", BYTES("5\xa3")},
        {DECIMAL, "27.23", BYTES("\n\xa3")},
        {DECIMAL, "1.28", BYTES("\0\x80")},
        {DECIMAL, "-1.28", BYTES("\x80")},
        {FIXED("3,`logicalType`:`decimal`,`precision`:4"), "-2", BYTES("\xff\xff\xfe")},
        {FIXED("16,`logicalType`:`uuid`"), "`30313233-3435-3637-3839-6a6b6c6d6e6f`",
         BYTES("0123456789jklmno")},
        {LOGICAL("bytes", "decimal"), "`5`", BYTES("5")},
        {LOGICAL("int", "date"), "`1969-12-31`", BYTES("\1")},
        {LOGICAL("int", "date"), "-2147483648", BYTES("\xff\xff\xff\xff\x0f")},
        {LOGICAL("long", "time-micros"), "`00:00:00.000001`", BYTES("\2")},
        {LOGICAL("long", "local-timestamp-millis"), "`1969-12-31T23:59:59.999`", BYTES("\1")},
        {LOGICAL("long", "timestamp-nanos"), "`1677-09-21T00:12:43.145224192Z`",
         BYTES("\xff\xff\xff\xff\xff\xff\xff\xff\xff\1")},
    };
    expect_records(cases, COUNT(cases), false, true);
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct record_case plain = cases[i];
        struct schema *schema = parse(plain.schema);
        struct schema_bytes json;
        assert_true(schema_decode_readable(schema, plain.payload, plain.length, &json, &error));
        expect_text(json, plain.json);
        assert_true(schema_decode(schema, plain.payload, plain.length, &json, &error));
        plain.json = json.data;
        expect_records(&plain, 1, false, true);
        memory_free(json.data);
        schema_free(schema);
    }
}

static void records_that_do_not_fit_are_refused(void **state)
{
    (void)state;
    static const struct record_case payloads[] = {
        {LIST("`string`"), "ends too early, at field 'v'", BYTES("\4x")},
        {"`string`", "ends too early", BYTES("\1")},
        {"`string`", "not UTF-8", BYTES("\2\xff")},
        {"`int`", "behind its end", BYTES("\0\0")},
        {"`int`", "more than 32 bits", BYTES("\x80\x80\x80\x80\x10")},
        {"`long`", "more than 64 bits", BYTES("\xff\xff\xff\xff\xff\xff\xff\xff\xff\2")},
        {"`boolean`", "other than 0 and 1", BYTES("\2")},
        {"[`null`]", "the schema lacks", BYTES("\2")},
        {ENUM("[`A`]"), "the schema lacks", BYTES("\1")},
        {ARRAY("`null`"), "steps for the record exceeds", BYTES("\xfe\xff\xff\xff\xff\x7f")},
        {ARRAY(RECORD("R", FIELD("a_field_with_a_long_name", "`null`"))), "as JSON exceeds",
         BYTES("\xfe\xff\xff\x7f")},
        {RECORD("R", FIELD("x", "`R`")), "nesting of the record exceeds", BYTES("")},
    };
    static const char *const values[][3] = {
        {"`long`", "9223372036854775808", "does not fit"},
        {"`long`", "3.5", "does not fit"},
        {"`string`", "3", "does not fit"},
        {DECIMAL, "10000", "decimal(6,2)"},
        {DECIMAL, "`12`", "without quotes"},
        {LARGE_DECIMAL, "`+12.34`", "without quotes"},
        {LARGE_DECIMAL, "`12,34`", "without quotes"},
        {LARGE_DECIMAL, "`12.34 `", "without quotes"},
        {LARGE_DECIMAL, "`1e3`", "without quotes"},
        {LARGE_DECIMAL, "`$5`", "without quotes"},
        {LARGE_DECIMAL, "`N/A`", "without quotes"},
        {LARGE_DECIMAL, "`£12`", "without quotes"},
        {LARGE_DECIMAL, "`\\u00a312`", "without quotes"},
        {LARGE_DECIMAL, "`5\u00a0`", "without quotes"},
        {LARGE_DECIMAL, "`12\\n`", "without quotes"},
        {LARGE_DECIMAL, "`NA`", "without quotes"},
        {LARGE_DECIMAL, "`-`", "without quotes"},
        {DECIMAL, "`much`", "decimal(6,2)"},
        {"[`null`," DECIMAL "]", "0.001", "decimal(6,2)"},
        {LOGICAL("string", "uuid"), "`nope`", "a uuid"},
        {LOGICAL("int", "date"), "`2026-02-29`", "a date"},
        {LOGICAL("int", "time-millis"), "86400000", "a time-millis"},
        {LOGICAL("int", "time-millis"), "`10:00:00.0001`", "a time-millis"},
        {LOGICAL("long", "timestamp-millis"), "`2026-03-01T10:00:00`", "a timestamp"},
        {LOGICAL("long", "timestamp-nanos"), "`2300-03-01T10:00:00Z`", "a timestamp"},
        {"`int`", "2147483648", "does not fit the type 'int'"},
        {"`float`", "1e39", "does not fit"},
        {"`bytes`", "`€`", "does not fit"},
        {FIXED("2"), "`abc`", "does not fit"},
        {ENUM("[`A`]"), "`B`", "does not fit"},
        {ARRAY("`int`"), "{`k`:1}", "does not fit"},
        {LIST("`int`"), "{`v`:1,`next`:null,`w`:1}", "unknown field 'w'"},
        {LIST("`int`"), "{`v`:1}", "lacks the field 'next'"},
        {LIST("`int`"), "{`v`:1,`next`:{`v`:`x`,`next`:null}}",
         "field 'v' does not fit the type 'int'"},
        {LIST("`int`"), "{`v`:1,`next`:7}", "field 'next' does not fit the type 'union'"},
    };
    struct schema_bytes result;
    for (size_t i = 0; i < COUNT(payloads); i++) {
        struct schema *schema = parse(payloads[i].schema);
        assert_false(
            schema_decode(schema, payloads[i].payload, payloads[i].length, &result, &error));
        expect_part(error.message, payloads[i].json);
        schema_free(schema);
    }
    for (size_t i = 0; i < COUNT(values); i++) {
        struct schema *schema = parse(values[i][0]);
        assert_false(encode(schema, values[i][1], &result));
        expect_part(error.message, values[i][2]);
        schema_free(schema);
    }
}

/* Appends the text count times, with # as the number of the round and @ as the one before. */
static void repeat(struct schema_output *output, const char *text, int count)
{
    for (int round = 1; round <= count; round++) {
        for (const char *next = text; *next != '\0'; next++) {
            if (*next == '#' || *next == '@') {
                json_text_integer(output, round - (*next == '@'));
            } else {
                schema_output_add(output, next, 1);
            }
        }
    }
}

/* Returns head, then count times the middle, then the tail. */
static char *built(const char *head, const char *middle, int count, const char *tail)
{
    struct schema_output output = {0};
    schema_output_text(&output, head);
    repeat(&output, middle, count);
    schema_output_text(&output, tail);
    return output.bytes.data;
}

static void expect_too_large(char *text, const char *part)
{
    assert_null(parse_with(text, NULL, 0));
    assert_true(error.too_large);
    expect_part(error.message, part);
    memory_free(text);
}

static void texts_beyond_a_limit_are_refused(void **state)
{
    (void)state;
    expect_too_large(built("`int`", " ", SCHEMA_TEXT_BYTES_MAX, ""), "size of a schema");
    expect_too_large(built("[`\\``,", "[", SCHEMA_JSON_NESTING_MAX, ""), "nesting");
    expect_too_large(built("{`type`:`fixed`,`size`:1,`name`:`", "n", 513, "`}"),
                     "length of a name");
    /* Each level of the default tries two records, and the innermost value fits none. */
    char *types = built("{`type`:`record`,`name`:`R`,`fields`:[" FIELD(
                            "f0", "[" RECORD("A0", "") "," RECORD("B0", "") "]"),
                        "," FIELD("f#", "[" RECORD("A#", FIELD("x", "[`A@`,`B@`]")) "," RECORD(
                                            "B#", FIELD("x", "[`A@`,`B@`]")) "]"),
                        40, ",{`name`:`last`,`type`:`A40`,`default`:");
    char *opened = built(types, "{`x`:", 40, "7");
    expect_too_large(built(opened, "}", 40, "}]}"), "steps");
    memory_free(opened);
    memory_free(types);

    char *text = built("\"int\"", " ", SCHEMA_TEXT_BYTES_MAX - 5, "");
    struct schema_text references[SCHEMA_REFERENCES_MAX + 1];
    for (size_t i = 0; i < COUNT(references); i++) {
        references[i] = (struct schema_text){"r", text, strlen(text)};
    }
    assert_null(parse_with("`int`", references, COUNT(references)));
    expect_part(error.message, "number of references");
    assert_null(parse_with("`int`", references, 4));
    expect_part(error.message, "and its references");
    memory_free(text);
}

static void a_record_of_too_many_values_is_refused(void **state)
{
    (void)state;
    struct schema *schema = parse(ARRAY("`int`"));
    char *text = built("[", "0,", SCHEMA_JSON_VALUES_MAX, "0]");
    struct schema_bytes payload;
    assert_false(encode(schema, text, &payload));
    expect_part(error.message, "number of values");
    memory_free(text);
    schema_free(schema);
}

static void a_comparison_beyond_its_limits_is_incompatible(void **state)
{
    (void)state;
    char *wide = built("[`null`", "," RECORD("R#", ""), 2500, "]");
    expect_verdict(wide, wide, "exceeds the limit");
    memory_free(wide);

    /* The reader meets the end of the chain first, because the writer lacks its other fields. */
    const char *head = "{`type`:`record`,`name`:`T`,`fields`:[" FIELD("f", RECORD("R0", ""));
    const char *tail = "," FIELD("last", "`R600`") "]}";
    char *reader =
        built(head, "," FIELD("r#", "[`null`," RECORD("R#", FIELD("x", "`R@`")) "],`default`:null"),
              600, tail);
    char *writer = built(head, "," FIELD("w#", RECORD("R#", FIELD("x", "`R@`"))), 600, tail);
    expect_verdict(reader, writer, "exceeds the limit");
    expect_verdict(writer, writer, NULL);
    memory_free(reader);
    memory_free(writer);
}

static void types_have_the_names_of_the_registry(void **state)
{
    (void)state;
    enum schema_type type;
    assert_false(schema_type_from_name("avro", &type));
    assert_true(schema_type_from_name("PROTOBUF", &type));
    assert_string_equal(schema_type_name(type), "PROTOBUF");
    assert_null(schema_parse(type, (struct schema_text){NULL, "", 0}, NULL, 0, &error));
    expect_part(error.message, "not loaded");
}

static void deep_records_and_loose_namespaces_are_taken(void **state)
{
    (void)state;
    char *opened =
        built("", "{`type`:`record`,`name`:`shop-db.#.R`,`fields`:[{`name`:`x`,`type`:[`null`,", 60,
              "`int`");
    char *text = built(opened, "]}]}", 60, "");
    expect_verdict(text, text, NULL);
    memory_free(text);
    memory_free(opened);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logical_types_come_back_from_both_forms),
        cmocka_unit_test(deep_records_and_loose_namespaces_are_taken),
        cmocka_unit_test(schemas_are_printed_as_java_prints_them),
        cmocka_unit_test(invalid_schemas_are_refused_with_the_cause),
        cmocka_unit_test(types_of_references_are_known_and_printed_by_name),
        cmocka_unit_test(resolution_follows_the_specification),
        cmocka_unit_test(records_convert_both_ways),
        cmocka_unit_test(records_that_do_not_fit_are_refused),
        cmocka_unit_test(texts_beyond_a_limit_are_refused),
        cmocka_unit_test(a_record_of_too_many_values_is_refused),
        cmocka_unit_test(a_comparison_beyond_its_limits_is_incompatible),
        cmocka_unit_test(types_have_the_names_of_the_registry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
