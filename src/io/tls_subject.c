/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_subject.c -- writes a distinguished name as Java's X500Principal.getName() does (RFC 2253).
 *
 * ACLs and principal rules that come from Kafka contain such texts.  OpenSSL's own form differs in
 * the keywords that it knows, in its escapes, and in the order inside a part with several values.
 */
#include "io/tls_subject.h"

#include "base/memory.h"

#include <stdbool.h>
#include <string.h>

struct text {
    char *data;
    size_t capacity;
    size_t length;
};

static void put(struct text *text, const void *bytes, size_t length)
{
    if (text->capacity <= text->length + length) {
        text->capacity = 2 * (text->length + length);
        text->data = memory_reallocate(text->data, text->capacity);
    }
    memcpy(text->data + text->length, bytes, length);
    text->length += length;
}

static void put_hex(struct text *text, unsigned char byte)
{
    static const char digits[] = "0123456789abcdef";
    put(text, &digits[byte / 16], 1);
    put(text, &digits[byte % 16], 1);
}

/* Returns NULL for a type that RFC 2253 writes as a number. */
static const char *keyword_of(const ASN1_OBJECT *type)
{
    static const struct {
        int nid;
        const char *keyword;
    } keywords[] = {
        {NID_commonName, "CN"},        {NID_countryName, "C"},
        {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
        {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
        {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
        {NID_userId, "UID"},
    };
    int nid = OBJ_obj2nid(type);
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        if (keywords[i].nid == nid) {
            return keywords[i].keyword;
        }
    }
    return NULL;
}

static void put_type_number(struct text *text, const ASN1_OBJECT *type)
{
    int length = OBJ_obj2txt(NULL, 0, type, 1);
    if (length > 0) {
        char *number = memory_allocate((size_t)length + 1);
        OBJ_obj2txt(number, length + 1, type, 1);
        put(text, number, (size_t)length);
        memory_free(number);
    }
}

static void put_escaped(struct text *text, const unsigned char *value, size_t length)
{
    size_t begin = 0;
    size_t end = length;
    while (begin < end && value[begin] == ' ') {
        begin++;
    }
    while (begin < end && value[end - 1] == ' ') {
        end--;
    }
    for (size_t i = 0; i < length; i++) {
        bool is_control = value[i] < ' ' || value[i] == 0x7f;
        if (is_control || i < begin || i >= end || strchr(",=+<>#;\"\\", value[i]) != NULL) {
            put(text, "\\", 1);
        }
        if (is_control) {
            put_hex(text, value[i]);
        } else {
            put(text, &value[i], 1);
        }
    }
}

static void put_encoded(struct text *text, const ASN1_STRING *value)
{
    unsigned char *encoded = NULL;
    int length = i2d_ASN1_PRINTABLE(value, &encoded);
    put(text, "#", 1);
    for (int i = 0; i < length; i++) {
        put_hex(text, encoded[i]);
    }
    OPENSSL_free(encoded);
}

static void put_entry(struct text *text, const X509_NAME_ENTRY *entry)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = keyword_of(type);
    unsigned char *utf8 = NULL;
    int length = -1;
    if (keyword != NULL) {
        put(text, keyword, strlen(keyword));
        length = ASN1_STRING_to_UTF8(&utf8, value);
    } else {
        put_type_number(text, type);
    }
    put(text, "=", 1);
    if (length >= 0) {
        put_escaped(text, utf8, (size_t)length);
    } else {
        put_encoded(text, value);
    }
    OPENSSL_free(utf8);
}

static int part_of(const X509_NAME *name, int position)
{
    return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, position));
}

/* Writes the parts from last to first, and the values of one part from first to last. */
static void put_name(struct text *text, const X509_NAME *name)
{
    for (int end = X509_NAME_entry_count(name); end > 0;) {
        int begin = end - 1;
        while (begin > 0 && part_of(name, begin - 1) == part_of(name, begin)) {
            begin--;
        }
        for (int i = begin; i < end; i++) {
            if (text->length > 0) {
                put(text, i == begin ? "," : "+", 1);
            }
            put_entry(text, X509_NAME_get_entry(name, i));
        }
        end = begin;
    }
}

char *io_tls_subject_format(const X509_NAME *name)
{
    struct text text = {0};
    put_name(&text, name);
    put(&text, "", 1);
    return text.data;
}
