/* SPDX-License-Identifier: Apache-2.0
 *
 * test_json_schema.c -- parsing, printing, compatibility and validation of JSON Schema.  The texts
 * have single quotes in place of double ones.
 */
#include "base/memory.h"
#include "schema/json_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(table) (sizeof(table) / sizeof *(table))
#define DRAFT_4 "'$schema':'http://json-schema.org/draft-04/schema#',"
#define DRAFT_7 "'$schema':'http://json-schema.org/draft-07/schema#',"
#define OPEN(properties) "{'type':'object','properties':{" properties "}}"
#define CLOSED(properties)                                                                         \
    "{'type':'object','additionalProperties':false,'properties':{" properties "}}"
#define TAGGED(tag)                                                                                \
    "{'type':'object','required':['kind'],'properties':{'kind':{'const':'" tag "'}}}"
#define TREE(type)                                                                                 \
    "{'$ref':'#/$defs/T','$defs':{'T':{'type':'object','properties':{"                             \
    "'children':{'type':'array','items':{'$ref':'#/$defs/T'}},'value':{'type':'" type "'}}}}}"
#define TEXT "{'type':'string'}"
#define INTEGER "{'type':'integer'}"
#define NUMBER "{'type':'number'}"

static struct schema_error error;

static char *quoted(const char *text)
{
    char *copy = memory_duplicate_string(text);
    for (char *quote = strchr(copy, '\''); quote != NULL; quote = strchr(quote, '\'')) {
        *quote = '"';
    }
    return copy;
}

/* Parses a text with at most one reference. */
static struct schema *parse_with(const char *text, const char *name, const char *referenced)
{
    char *own = quoted(text);
    char *other = quoted(name != NULL ? referenced : "");
    struct schema *schema =
        schema_parse(SCHEMA_JSON, (struct schema_text){NULL, own, strlen(own)},
                     &(struct schema_text){name, other, strlen(other)}, name != NULL, &error);
    memory_free(own);
    memory_free(other);
    return schema;
}

static struct schema *parse(const char *text)
{
    struct schema *schema = parse_with(text, NULL, NULL);
    if (schema == NULL) {
        fail_msg("%.200s: %s", text, error.message);
    }
    return schema;
}

/* wanted: a part of the message, or NULL for a success. */
static void expect(const char *what, const char *message, const char *wanted)
{
    char *part = quoted(wanted != NULL ? wanted : "a success");
    bool is_right = message == NULL ? wanted == NULL : strstr(message, part) != NULL;
    memory_free(part);
    if (!is_right) {
        fail_msg("%.300s: %s; wanted %s", what, message != NULL ? message : "a success",
                 wanted != NULL ? wanted : "a success");
    }
}

/* Frees both schemas. */
static void expect_reads(const char *what, struct schema *reader, struct schema *writer,
                         const char *wanted)
{
    struct schema_reasons reasons;
    assert_true(reader != NULL && writer != NULL);
    expect(what, schema_reads(reader, writer, &reasons) ? NULL : reasons.messages[0], wanted);
    schema_free(reader);
    schema_free(writer);
}

static void expect_print(const char *text, enum schema_form form, const char *wanted)
{
    struct schema *schema = parse(text);
    char *printed = schema_print(schema, form).data;
    char *expected = quoted(wanted);
    assert_string_equal(printed, expected);
    memory_free(expected);
    memory_free(printed);
    schema_free(schema);
}

static void printing_drops_white_space_and_keeps_numbers(void **state)
{
    (void)state;
    const char *text = " { 'title' : '\\u00e9 \\/ 1',\n'enum' : [1.10, 1E3, -0, "
                       "123456789012345678901234567890, '\\u00001', {'b':1,'a':null}] }";
    expect_print(text, SCHEMA_PLAIN,
                 "{'title':'é / 1','enum':[1.10,1E3,-0,123456789012345678901234567890,"
                 "'\\u00001',{'b':1,'a':null}]}");
    expect_print(text, SCHEMA_NORMALIZED,
                 "{'enum':[1.10,1E3,-0,123456789012345678901234567890,'\\u00001',"
                 "{'a':null,'b':1}],'title':'é / 1'}");
    expect_print(" true ", SCHEMA_PLAIN, "true");
}

static void invalid_schemas_are_refused_with_their_keyword(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"", "invalid JSON"},
        {"{'minimum':01}", "invalid JSON"},
        {"{'minimum':1,\n2:3}", "line 2"},
        {"[]", "must be an object"},
        {"{'type':'record'}", "'type' must be"},
        {"{'type':['string',['null']]}", "'type' must be"},
        {"{'required':true}", "'required' must be a list"},
        {"{'required':[1]}", "'required' must be a list"},
        {"{'maxLength':-1}", "'maxLength' must be a count"},
        {"{'minimum':'1'}", "'minimum' must be a number"},
        {"{'pattern':1}", "'pattern' must be a string"},
        {"{'uniqueItems':1}", "must be true or false"},
        {"{'anyOf':{}}", "'anyOf' must be a list"},
        {"{'properties':[]}", "must be an object"},
        {"{'properties':{'a':'string'}}", "'properties' of a must be a schema"},
        {"{'$defs':{'unused':{'type':1}}}", "'type' must be"},
        {"{'items':[],'prefixItems':[]}", "beside"},
        {"{'$schema':'http://json-schema.org/draft-03/schema#'}", "none of the drafts"},
        {"{'$ref':'#/$defs/absent'}", "'#/$defs/absent' names no schema"},
        {"{'$ref':'#absent'}", "names no schema"},
        {"{'$ref':'https://example.invalid/a.json'}", "nothing is fetched"},
        {"{'$ref':'#'}", "back to itself"},
        {"{'anyOf':[{'not':{'$ref':'#'}}]}", "back to itself"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        assert_null(parse_with(rows[i][0], NULL, NULL));
        expect(rows[i][0], error.message, rows[i][1]);
        assert_false(error.too_large);
    }
}

static const struct pair {
    const char *writer;
    const char *reader;
    const char *reason; /* NULL: compatible */
} pairs[] = {
    /* Types and values */
    {INTEGER, NUMBER, NULL},
    {NUMBER, INTEGER, "$: the writer allows a fraction, which may break"},
    {TEXT, "{'type':['string','null'],'title':'new','x-owner':'me'}", NULL},
    {"true", TEXT, "allows null"},
    {"false", TEXT, NULL},
    {"{'type':'boolean'}", "{'enum':[true,false]}", NULL},
    {"{'enum':['a',1.0]}", "{'enum':[1,'b','a']}", NULL},
    {"{'enum':['a','b']}", "{'enum':['a']}", "allows 'b'"},
    {"{'type':'string','enum':['a',1]}", "{'const':'a'}", NULL},
    {"{'enum':['abc']}", "{'pattern':'^a','maxLength':3}", NULL},
    {"{'enum':['abc']}", "{'pattern':'^(?=a)'}", "'pattern'"},
    {TEXT, "{'enum':['a']}", "'enum'"},
    {"{" DRAFT_4 "'const':1}", "{'const':1}", "'const'"},
    /* Bounds */
    {"{'minimum':1,'maximum':5}", "{'minimum':0.5}", NULL},
    {"{'minimum':1}", "{'minimum':2}", "'minimum' of 2"},
    {"{'maximum':-1}", "{'maximum':-2}", "'maximum' of -2"},
    {"{'minimum':1}", "{'exclusiveMinimum':1}", "'exclusiveMinimum'"},
    {"{" DRAFT_4 "'minimum':1,'exclusiveMinimum':true}", "{'exclusiveMinimum':1e0}", NULL},
    {"{'maximum':1}", "{'maximum':1,'exclusiveMaximum':true}", "'maximum'"},
    {"{'maximum':100000000000000000000001}", "{'maximum':1e23}", "'maximum'"},
    {"{'maxItems':3}", "{'maxLength':3}", "'maxLength'"},
    {TEXT, "{'minLength':0,'minimum':7}", NULL},
    {"{'multipleOf':0.3}", "{'multipleOf':0.1}", NULL},
    {"{'multipleOf':2}", "{'multipleOf':4}", "'multipleOf'"},
    {INTEGER, "{'multipleOf':0.25}", NULL},
    {"{'pattern':'a','format':'date'}", "{'format':'date'}", NULL},
    {"{'pattern':'a'}", "{'pattern':'a|b'}", "'pattern' is new or has changed"},
    {TEXT, "{'format':'email'}", "'format'"},
    /* Objects */
    {CLOSED("'a':" TEXT), CLOSED("'a':" TEXT ",'b':" TEXT), NULL},
    {OPEN("'a':" TEXT), OPEN("'a':" TEXT ",'b':" TEXT), "$.b: the reader restricts this"},
    {OPEN(""), OPEN("'b':{'description':'anything'}"), NULL},
    {OPEN("'a':" TEXT), OPEN(""), NULL},
    {CLOSED("'a':" TEXT), CLOSED(""), "$.a: the writer allows this property"},
    {OPEN(""), CLOSED(""), "$.*: the writer allows this property"},
    {CLOSED("'a':" INTEGER), "{'additionalProperties':" NUMBER "}", NULL},
    {"{'additionalProperties':" NUMBER "}", "{'properties':{'a':" INTEGER "}}", "$.a"},
    {CLOSED("'n1':" INTEGER),
     "{'patternProperties':{'^n':" NUMBER "},'additionalProperties':false}", NULL},
    {CLOSED("'an':" TEXT), "{'patternProperties':{'n':" NUMBER "}}", "$.an"},
    {"{'patternProperties':{'^n':" INTEGER "}}", "{'properties':{'n1':" NUMBER "}}", NULL},
    {"{'patternProperties':{'^n':" INTEGER "},'additionalProperties':false}",
     "{'patternProperties':{'^n':" NUMBER "},'additionalProperties':false}", NULL},
    {"{'patternProperties':{'^n':true},'additionalProperties':false}",
     "{'additionalProperties':false}", "$.*"},
    {"{'required':['a','b']}", "{'required':['b']}", NULL},
    {"{'required':['a']}", "{'required':['a','b']}", "'b' in 'required'"},
    {CLOSED(""), "{'required':['b'],'properties':{'b':{'type':'string','default':''}}}", NULL},
    {"{'propertyNames':{'maxLength':3}}", "{'propertyNames':{'type':'string','maxLength':4}}",
     NULL},
    {"{'propertyNames':{'maxLength':3}}", "{'propertyNames':{'maxLength':2}}", "'propertyNames'"},
    /* Arrays */
    {"{'items':" INTEGER "}", "{'items':" NUMBER ",'uniqueItems':false}", NULL},
    {"{'items':" OPEN("'a':" NUMBER) "}", "{'items':" OPEN("'a':" INTEGER) "}", "$[*].a"},
    {"{" DRAFT_7 "'items':[" TEXT "],'additionalItems':false}",
     "{'prefixItems':[" TEXT "," TEXT "]}", NULL},
    {"{'prefixItems':[" TEXT "],'maxItems':1}", "{'prefixItems':[" TEXT "," TEXT "]}", NULL},
    {"{'prefixItems':[" TEXT "]}", "{'prefixItems':[" TEXT "," TEXT "]}", "$[1]"},
    {"{'prefixItems':[" TEXT "," NUMBER "],'items':false}", "{'items':" TEXT "}", "$[1]"},
    {"{'type':'array'}", "{'uniqueItems':true}", "'uniqueItems'"},
    {"{'contains':true,'minContains':0}", "{'contains':true}", "'contains'"},
    /* Combinations */
    {TEXT, "{'anyOf':[" TEXT ",{'type':'null'}]}", NULL},
    {"{'anyOf':[" TEXT ",{'type':'null'}]}", "{'type':['null','string']}", NULL},
    {"{'anyOf':[" TEXT ",{'type':'null'}]}", "{'anyOf':[" TEXT "]}", "null, which"},
    {"{'anyOf':[" OPEN("'a':" NUMBER) ",{'type':'null'}]}",
     "{'anyOf':[" OPEN("'a':" INTEGER) ",{'type':'null'}]}", "$.a"},
    {"{'oneOf':[" TAGGED("a") "," TAGGED("b") "]}",
     "{'oneOf':[" TAGGED("c") "," TAGGED("b") "," TAGGED("a") "]}", NULL},
    {"{'type':'number','oneOf':[{'minimum':1},{'maximum':5}]}",
     "{'oneOf':[{'maximum':5},{'minimum':1},false]}", NULL},
    {"{'oneOf':[" INTEGER "]}", "{'oneOf':[" INTEGER "," NUMBER "]}", "branches 0 and 1"},
    {"{'anyOf':[{'minimum':1},{'maximum':5}]}", "{'oneOf':[{'minimum':1},{'maximum':5}]}", "oneOf"},
    {"{'allOf':[" TEXT ",{'maxLength':2}]}", "{'allOf':[" TEXT "]}", NULL},
    {"{'allOf':[" TEXT "]}", "{'allOf':[" TEXT ",{'maxLength':2}]}", "'maxLength'"},
    {TEXT, "{'not':" NUMBER "}", NULL},
    {"{'not':" INTEGER "}", "{'not':" NUMBER "}", "'not'"},
    {"{'if':" TEXT ",'then':false,'minimum':1}", "{'if':" TEXT ",'then':false}", NULL},
    {"{'if':" TEXT ",'then':false}", "{'if':" NUMBER ",'then':false}", "'if'"},
    {"{'dependentRequired':{'a':['b']}}", "{'dependentRequired':{'a':['c']}}",
     "'dependentRequired'"},
    /* References and recursion */
    {TREE("integer"), TREE("number"), NULL},
    {TREE("number"), TREE("integer"), ".value"},
    {"{'not':{'$ref':'#/$defs/a'},'$defs':{'a':" TEXT "}}",
     "{'not':{'$ref':'#/$defs/a'},'$defs':{'a':" NUMBER "}}", "'not'"},
    {"{" DRAFT_7 "'$ref':'#/definitions/a','maxLength':1,'definitions':{'a':" TEXT "}}",
     "{'maxLength':1}", "'maxLength'"},
    {"{'$ref':'#/$defs/a~1%20b/anyOf/0','maxLength':1,'$defs':{'a/ b':{'anyOf':[" TEXT "]}}}",
     "{'type':'string','maxLength':1}", NULL},
    {"{'$ref':'#a','$defs':{'b':{'$anchor':'a','type':'string'}}}", TEXT, NULL},
    {"{'id':'urn:a','type':'array','items':{'$ref':'urn:a'}}", "{'items':{'type':'array'}}", NULL},
    /* A goal that rested on a failed one is proven again: p is checked inside the first branch. */
    {"{'$defs':{'w':{'properties':{'p':{'$ref':'#/$defs/p'},'q':" NUMBER
     "}},'p':{'items':{'$ref':'#/$defs/w'}}},"
     "'type':'object','properties':{'a':{'$ref':'#/$defs/w'}}}",
     "{'$defs':{'w':{'properties':{'p':{'$ref':'#/$defs/p'},'q':" INTEGER
     "}},'p':{'items':{'$ref':'#/$defs/w'}}},"
     "'anyOf':[{'properties':{'a':{'$ref':'#/$defs/"
     "w'}}},{'properties':{'a':{'properties':{'p':{'$ref':'#/$defs/p'}}}}}]}",
     "$.a.p[*].q"},
    /* Keywords that are not understood */
    {"{'type':'integer','unit':'ms'}", "{'type':'number','unit':'ms'}", NULL},
    {"{'type':'integer','unit':'ms'}", "{'anyOf':[{'type':'integer','unit':'ms'}," TEXT "]}", NULL},
    {"{'type':'integer','unit':'ms'}", "{'type':'integer','unit':'s'}", NULL},
    {"{'type':'string','nullable':true}", TEXT, NULL},
    {"{" DRAFT_4 "'const':1}", "{" DRAFT_4 "'const':2}", "'const' has changed"},
    {NUMBER, "{'$schema':'https://shop.example/meta#','type':'integer'}", "a fraction"},
    {"{'enum':[1]}", "{'enum':[1,2],'unit':'s'}", NULL},
    {"{'unevaluatedProperties':false}", "{'unevaluatedProperties':false,'title':'a'}", NULL},
    {"{'unevaluatedProperties':false,'properties':{'a':true}}", "{'unevaluatedProperties':false}",
     "'unevaluatedProperties'"},
    {"{'items':{'$dynamicRef':'#a'}}", "{'items':{'$dynamicRef':'#a'}}", "'$dynamicRef'"},
};

static void a_reader_must_accept_all_that_the_writer_allows(void **state)
{
    (void)state;
    for (const struct pair *pair = pairs; pair < pairs + COUNT(pairs); pair++) {
        expect_reads(pair->reader, parse(pair->reader), parse(pair->writer), pair->reason);
    }
}

static void a_ref_finds_a_reference_by_its_name_or_id(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"{'$ref':'a.json'}", "a.json", NUMBER},
        {"{'$ref':'./a.json#/$defs/b'}", "a.json",
         "{'$defs':{'b':{'$ref':'#/$defs/c'},'c':" NUMBER "}}"},
        {"{'$id':'http://x.test/v1/b/c.json','$ref':'../a.json'}", "http://x.test/v1/a.json",
         NUMBER},
        {"{'$id':'http://x.test/v1/c.json','$ref':'/a.json'}", "a",
         "{'$id':'http://x.test/a.json#','type':'number'}"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        const char *const *row = rows[i];
        expect_reads(row[0], parse_with(row[0], row[1], row[2]), parse(INTEGER), NULL);
        expect_reads(row[0], parse_with(row[0], row[1], row[2]), parse(TEXT), "'type'");
    }
    assert_null(parse_with("{'$ref':'b.json'}", "a.json", NUMBER));
    assert_null(parse_with("{'$ref':'a.json'}", "a.json", "{"));
}

/* Returns definitions 0 to count.  Each but the last has two $refs to the next, in the keyword. */
static char *chain(const char *open, const char *close, size_t count, const char *last)
{
    struct schema_output text = {0};
    schema_output_text(&text, "{'$ref':'#/$defs/0','$defs':{");
    for (size_t i = 0; i <= count; i++) {
        char part[200];
        (void)snprintf(part, sizeof part,
                       "'%zu':%s{'$ref':'#/$defs/%zu'},{'$ref':'#/$defs/%zu'}%s,", i, open, i + 1,
                       i + 1, close);
        if (i == count) {
            (void)snprintf(part, sizeof part, "'%zu':%s}}", i, last);
        }
        schema_output_text(&text, part);
    }
    return text.bytes.data;
}

static void expect_chains(const char *open, size_t count, const char *reason)
{
    char *writer = chain(open, "]}", count, INTEGER);
    char *reader = chain(open, "]}", count, NUMBER);
    expect_reads(open, parse(reader), parse(writer), reason);
    memory_free(writer);
    memory_free(reader);
}

static void shared_definitions_are_compared_once_and_limits_refuse(void **state)
{
    (void)state;
    expect_chains("{'type':'array','prefixItems':[", 100, NULL);
    expect_chains("{'type':'array','prefixItems':[", 1000, "exceeds its limit");
    expect_chains("{'allOf':[", 30, "exceeds its limit");

    char *text = chain("{'allOf':[", "]}", 100, "true");
    assert_null(parse_with(text, NULL, NULL));
    assert_true(error.too_large);
    memory_free(text);

    char digits[500] = "{'const':";
    memset(digits + strlen(digits), '1', 450);
    assert_null(parse_with(digits, NULL, NULL));
    assert_true(error.too_large);

    text = chain("{'anyOf':[", "]}", 30, "false");
    struct schema *schema = parse(text);
    struct schema_bytes payload;
    assert_false(schema_encode(schema, NULL, "1", 1, &payload, &error));
    assert_true(error.too_large);
    schema_free(schema);
    memory_free(text);
}

static char *repeat(const char *head, size_t count, const char *part, const char *tail)
{
    struct schema_output text = {0};
    schema_output_text(&text, head);
    for (size_t i = 0; i < count; i++) {
        schema_output_text(&text, part);
    }
    schema_output_text(&text, tail);
    return text.bytes.data;
}

static void the_product_of_two_lists_meets_a_limit(void **state)
{
    (void)state;
    static const char *const rows[][6] = {
        /* head, repeated part and tail of the reader, and of the writer */
        {"{'allOf':[", "true,", "true]}", "{'enum':[", "1,", "1]}"},
        {"{'not':{'enum':[", "1,", "1]}}", "{'anyOf':[", TEXT ",", TEXT "]}"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        char *reader = repeat(rows[i][0], 2000, rows[i][1], rows[i][2]);
        char *writer = repeat(rows[i][3], 2000, rows[i][4], rows[i][5]);
        expect_reads(rows[i][0], parse(reader), parse(writer), "exceeds its limit");
        memory_free(reader);
        memory_free(writer);
    }
    char *patterns = repeat("{'anyOf':[", 200, "{'pattern':'a{999}b{999}c{999}##'},", "true]}");
    expect_reads("one large pattern", parse(patterns), parse("{'const':''}"), NULL);
    for (int i = 0; i < 200; i++) {
        *strchr(patterns, '#') = (char)('a' + i / 26);
        *strchr(patterns, '#') = (char)('a' + i % 26);
    }
    expect_reads("large patterns", parse(patterns), parse("{'const':''}"), "exceeds its limit");
    memory_free(patterns);
    char *head = repeat("{'$id':'", 100000, "a", "','allOf':[");
    char *text = repeat(head, 1000, "{'$id':'b'},", "true]}");
    assert_null(parse_with(text, NULL, NULL));
    expect("a long id", error.message, "the effort to resolve ids");
    memory_free(text);
    memory_free(head);
}

static void records_are_validated_when_written(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {TREE("integer"), "{'children':[{'value':1.0}]}", NULL},
        {TREE("integer"), "{'children':[{},{'value':1.5}]}",
         "$.children[1].value breaks the schema"},
        {CLOSED(""), "{'a':1}", "$.a is not allowed"},
        {TAGGED("a"), "{}", "lacks the required property 'kind'"},
        {TEXT, "'a", "invalid JSON"},
        {"{'maxLength':2}", "'éé'", NULL},
        {"{'minLength':3}", "'éé'", "'minLength'"},
        {"{'exclusiveMaximum':1}", "1.0", "'exclusiveMaximum'"},
        {"{'multipleOf':0.01}", "19.99", NULL},
        {"{'pattern':'b$'}", "'a\\nb'", NULL},
        {"{'pattern':'^[\\\\u0041-Z]$'}", "'B'", NULL},
        {"{'pattern':'^\\\\u0041$'}", "'B'", "'pattern'"},
        {"{'pattern':'^[a-z]{1,1024}$'}", "'b'", NULL},
        {"{'pattern':'^[a-z]{1,1024}$'}", "'B'", "'pattern'"},
        {"{'pattern':'^[\\\\s\\\\u0041-z]*$'}", "'a\u00a0b'", NULL},
        {"{'pattern':'^[\\\\s\\\\u0041-z]*$'}", "'1\u00a0b'", "'pattern'"},
        {"{'pattern':'^\\\\S\\\\s$'}", "'\u2014\u3000'", NULL},
        {"{'pattern':'^\\\\S$'}", "'\u00a0'", "'pattern'"},
        {"{'pattern':'^\\\\S{1,255}$'}", "'ab€'", NULL},
        {"{'pattern':'^\\\\S{1,255}$'}", "'a b€'", "'pattern'"},
        {"{'pattern':'^\\\\S{1,255}$'}", "'a b\u3000'", "'pattern'"},
        {"{'items':{'pattern':'^\\\\s$'}}",
         "['\\u000B','\u1680','\u2000','\u200a','\u2028','\u2029','\u202f','\u205f','\ufeff']",
         NULL},
        {"{'pattern':'^b'}", "'ab'", "'pattern'"},
        {"{'pattern':'^(?!a)','format':'date'}", "'ab'", NULL},
        {"{'uniqueItems':true}", "[{'a':1,'b':2},{'b':2.0,'a':1}]", "'uniqueItems'"},
        {"{'contains':" TEXT "}", "[1]", "'contains'"},
        {"{'contains':" TEXT ",'minContains':0}", "[1]", NULL},
        {"{'contains':" TEXT ",'maxContains':1}", "['a','b']", "'contains'"},
        {"{'prefixItems':[" TEXT "],'items':" NUMBER "}", "['a',1,'b']", "$[2]"},
        {"{'oneOf':[" INTEGER "," NUMBER "]}", "1", "'oneOf'"},
        {"{'anyOf':[" TEXT "," NUMBER "],'not':" TEXT "}", "1", NULL},
        {"{'if':" TEXT ",'then':true,'else':{'minimum':2}}", "1", "'minimum'"},
        {"{'dependencies':{'a':['b']}}", "{'a':1}", "'b'"},
        {"{'propertyNames':{'maxLength':1}}", "{'ab':1}", "'propertyNames'"},
        {"{'patternProperties':{'^a':" TEXT "}}", "{'b':1,'ab':1}", "$.ab"},
        {"{'not':{'unevaluatedProperties':false}}", "{'a':1}", NULL},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct schema *schema = parse(rows[i][0]);
        char *record = quoted(rows[i][1]);
        struct schema_bytes payload;
        bool is_valid = schema_encode(schema, NULL, record, strlen(record), &payload, &error);
        expect(rows[i][0], is_valid ? NULL : error.message, rows[i][2]);
        if (is_valid) {
            assert_string_equal(payload.data, record);
            memory_free(payload.data);
        }
        memory_free(record);
        schema_free(schema);
    }
}

static void a_record_is_decoded_even_if_it_breaks_its_schema(void **state)
{
    (void)state;
    struct schema *schema = parse(TEXT);
    struct schema_bytes json;
    const char *payload = "[ 18446744073709551616,\n 0.10 ]";
    assert_true(schema_decode(schema, payload, strlen(payload), &json, &error));
    assert_string_equal(json.data, "[18446744073709551616,0.10]");
    memory_free(json.data);
    assert_false(schema_decode(schema, "\xff", 1, &json, &error));
    schema_free(schema);
}

static void the_lenient_policy_compares_only_described_properties(void **state)
{
    (void)state;
    static const struct pair rows[] = {
        {OPEN("'a':" TEXT), OPEN("'a':" TEXT ",'b':" TEXT), NULL},
        {OPEN("'a':" TEXT), CLOSED(""), NULL},
        {"{'oneOf':[" OPEN("'a':" TEXT) "]}",
         "{'oneOf':[" OPEN("'a':" TEXT) "," OPEN("'b':" TEXT) "]}", NULL},
        {OPEN("'a':" TEXT), OPEN("'a':" NUMBER), "$.a"},
        {OPEN("'a':{}"), OPEN("'a':" NUMBER), "$.a"},
        {OPEN(""), TAGGED("a"), "'required'"},
        {"{'oneOf':[" TAGGED("a") "," TAGGED("b") "]}", "{'oneOf':[" TAGGED("a") "]}", "'oneOf'"},
    };
    for (const struct pair *row = rows; row < rows + COUNT(rows); row++) {
        struct schema *reader = parse(row->reader);
        struct schema *writer = parse(row->writer);
        struct schema_reasons reasons;
        expect(row->reader,
               schema_reads_leniently(reader, writer, &reasons) ? NULL : reasons.messages[0],
               row->reason);
        expect_reads(row->reader, reader, writer, "$");
    }
}

static void many_small_patterns_stay_compiled(void **state)
{
    (void)state;
    char *text = repeat("{'items':{'allOf':[", 200, "{'pattern':'E|##'},", "true]}}");
    for (int i = 0; i < 200; i++) {
        *strchr(text, '#') = (char)('a' + i / 26);
        *strchr(text, '#') = (char)('a' + i % 26);
    }
    char *record = repeat("[", 100, "\"EUR\",", "1]");
    struct schema *schema = parse(text);
    struct schema_bytes payload;
    assert_true(schema_encode(schema, NULL, record, strlen(record), &payload, &error));
    schema_free(schema);
    memory_free(payload.data);
    memory_free(record);
    memory_free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lenient_policy_compares_only_described_properties),
        cmocka_unit_test(many_small_patterns_stay_compiled),
        cmocka_unit_test(printing_drops_white_space_and_keeps_numbers),
        cmocka_unit_test(invalid_schemas_are_refused_with_their_keyword),
        cmocka_unit_test(a_reader_must_accept_all_that_the_writer_allows),
        cmocka_unit_test(a_ref_finds_a_reference_by_its_name_or_id),
        cmocka_unit_test(shared_definitions_are_compared_once_and_limits_refuse),
        cmocka_unit_test(the_product_of_two_lists_meets_a_limit),
        cmocka_unit_test(records_are_validated_when_written),
        cmocka_unit_test(a_record_is_decoded_even_if_it_breaks_its_schema),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
