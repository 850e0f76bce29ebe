/* SPDX-License-Identifier: Apache-2.0
 *
 * store_documents.c -- see store_documents.h.  Like libcurl, expat is loaded when a bucket needs
 * it.
 */
#define _GNU_SOURCE
#include "io/store_documents.h"

#include "base/memory.h"
#include "base/text.h"
#include "io/store_job.h"

#include <ctype.h>
#include <dlfcn.h>
#include <expat.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-"
#define STS_KEYS "/AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/"

/* ---- Words and times ---- */

bool store_read_word(const char *text, size_t length, char *word, size_t word_size)
{
    for (; length > 0 && isspace((unsigned char)*text); length--) {
        text++;
    }
    while (length > 0 && isspace((unsigned char)text[length - 1])) {
        length--;
    }
    bool is_word = length > 0 && length < word_size;
    for (size_t i = 0; is_word && i < length; i++) {
        is_word = text[i] > ' ' && text[i] <= '~';
    }
    if (is_word) {
        memcpy(word, text, length);
        word[length] = '\0';
    }
    return is_word;
}

static bool copy_word(const char *text, char *word, size_t word_size)
{
    return text != NULL && store_read_word(text, strlen(text), word, word_size);
}

void store_escape(const char *text, char *escaped, size_t escaped_size)
{
    size_t length = 0;
    for (; *text != '\0' && length + 3 < escaped_size; text++) {
        if (strchr(NAME_CHARACTERS "_~", *text) != NULL) {
            escaped[length++] = *text;
        } else {
            length += (size_t)snprintf(escaped + length, 4, "%%%02X", (unsigned char)*text);
        }
    }
    escaped[length] = '\0';
}

/* Reads a time in UTC, such as 2026-12-27T05:12:33.000Z, without the fraction of its second. */
static bool read_time(const char *text, int64_t *time_ms)
{
    struct tm parts = {0};
    bool is_time = text != NULL && strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) != NULL;
    *time_ms = is_time ? (int64_t)timegm(&parts) * 1000 : 0;
    return *time_ms > 0;
}

/* ---- XML ---- */

#define EXPAT_FUNCTIONS(each)                                                                      \
    each(ParserCreate) each(ParserFree) each(Parse) each(StopParser) each(SetUserData)             \
        each(SetElementHandler) each(SetCharacterDataHandler) each(SetStartDoctypeDeclHandler)
#define EXPAT_POINTER(name) __typeof__(XML_##name) *(name);
#define EXPAT_FIND(name) &&find(library, "XML_" #name, (void *)&expat.name)

/* A process loads a library once, so the result is global.  Only load() writes it. */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static bool is_loaded;
static struct {
    EXPAT_FUNCTIONS(EXPAT_POINTER)
} expat;

static bool find(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);
    memcpy(function, (const void *)&address, sizeof address);
    return address != NULL;
}

static void load(void)
{
    void *library = dlopen("libexpat.so.1", RTLD_NOW | RTLD_LOCAL);
    is_loaded = library != NULL EXPAT_FUNCTIONS(EXPAT_FIND);
}

const char *store_documents_load(void)
{
    pthread_once(&once, load);
    return is_loaded ? NULL : "cannot load libexpat.so.1: install it, on Debian as libexpat1";
}

/* Called at the end of each element, with a path such as "/Error/Code".  Returns false to refuse
 * the document. */
typedef bool xml_visit(void *context, const char *path, const char *text);

struct xml {
    XML_Parser parser;
    xml_visit *visit;
    void *context;
    bool is_refused; /* expat may still call a handler then */
    char path[256];
    char text[sizeof((struct store_keys *)NULL)->token];
    size_t text_length;
};

static void xml_demand(struct xml *xml, bool condition)
{
    if (!condition && !xml->is_refused) {
        xml->is_refused = true;
        expat.StopParser(xml->parser, XML_FALSE);
    }
}

static void xml_begin(void *context, const char *name, const char **attributes)
{
    struct xml *xml = context;
    size_t length = strlen(xml->path);
    size_t room = sizeof xml->path - length;
    (void)attributes;
    xml_demand(xml, (size_t)snprintf(xml->path + length, room, "/%s", name) < room);
    xml->text_length = 0;
}

static void xml_add_text(void *context, const char *text, int length)
{
    struct xml *xml = context;
    xml_demand(xml, (size_t)length < sizeof xml->text - xml->text_length);
    if (!xml->is_refused) {
        memcpy(xml->text + xml->text_length, text, (size_t)length);
        xml->text_length += (size_t)length;
    }
}

static void xml_end(void *context, const char *name)
{
    struct xml *xml = context;
    if (!xml->is_refused) {
        xml->text[xml->text_length] = '\0';
        xml_demand(xml, xml->visit(xml->context, xml->path, xml->text));
        xml->path[strlen(xml->path) - strlen(name) - 1] = '\0';
        xml->text_length = 0;
    }
}

/* Without a document type there are no entities that could expand. */
static void xml_refuse_type(void *context, const char *name, const char *system_id,
                            const char *public_id, int has_subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    xml_demand(context, false);
}

static bool xml_read(const char *text, size_t length, xml_visit *visit, void *context)
{
    struct xml xml = {.parser = expat.ParserCreate(NULL), .visit = visit, .context = context};
    if (xml.parser == NULL) {
        return false;
    }
    expat.SetUserData(xml.parser, &xml);
    expat.SetElementHandler(xml.parser, xml_begin, xml_end);
    expat.SetCharacterDataHandler(xml.parser, xml_add_text);
    expat.SetStartDoctypeDeclHandler(xml.parser, xml_refuse_type);
    bool is_whole =
        length <= INT_MAX && expat.Parse(xml.parser, text, (int)length, XML_TRUE) == XML_STATUS_OK;
    expat.ParserFree(xml.parser);
    return is_whole && !xml.is_refused;
}

/* ---- Lists and errors ---- */

struct listing {
    const char *prefix;
    struct io_store_page *page;
    struct io_store_entry entry; /* the one that is being read; its key is "" for a foreign one */
    bool has_size;
    bool is_last;
};

static bool add_entry(struct listing *listing, bool is_folder)
{
    struct io_store_entry entry = listing->entry;
    bool is_whole = is_folder || (listing->has_size && entry.modified_ms > 0);
    listing->entry = (struct io_store_entry){0};
    listing->has_size = false;
    if (entry.key[0] == '\0' || !store_key_is_valid(entry.key, is_folder)) {
        return true;
    }
    if (!is_whole || listing->page->count == IO_STORE_PAGE_ENTRIES_MAX) {
        return false;
    }
    listing->page->entries[listing->page->count++] = entry;
    return true;
}

static bool visit_listing(void *context, const char *path, const char *text)
{
    struct listing *listing = context;
    struct io_store_entry *entry = &listing->entry;
    if (!text_begins_with(path, "/ListBucketResult")) {
        return false;
    }
    path += strlen("/ListBucketResult");
    if (strcmp(path, "/Contents/Key") == 0 || strcmp(path, "/CommonPrefixes/Prefix") == 0) {
        const char *key =
            text_begins_with(text, listing->prefix) ? text + strlen(listing->prefix) : "";
        snprintf(entry->key, sizeof entry->key, "%s", strlen(key) < sizeof entry->key ? key : "");
    } else if (strcmp(path, "/Contents/Size") == 0) {
        char *end = NULL;
        entry->size_bytes = strtoull(text, &end, 10);
        listing->has_size = isdigit((unsigned char)*text) && *end == '\0';
    } else if (strcmp(path, "/Contents/LastModified") == 0) {
        return read_time(text, &entry->modified_ms);
    } else if (strcmp(path, "/Contents") == 0 || strcmp(path, "/CommonPrefixes") == 0) {
        return add_entry(listing, strcmp(path, "/Contents") != 0);
    } else if (strcmp(path, "/IsTruncated") == 0) {
        listing->is_last = strcmp(text, "false") == 0;
    } else if (strcmp(path, "/NextContinuationToken") == 0) {
        return snprintf(listing->page->cursor, IO_STORE_CURSOR_SIZE, "%s", text) <
               IO_STORE_CURSOR_SIZE;
    }
    return true;
}

struct io_store_page *store_read_page(const char *text, size_t length, const char *prefix)
{
    struct io_store_page *page =
        memory_allocate(sizeof *page + IO_STORE_PAGE_ENTRIES_MAX * sizeof page->entries[0]);
    page->count = 0;
    page->cursor[0] = '\0';
    struct listing listing = {.prefix = prefix, .page = page};
    /* A list that neither ends nor goes on must not pass for a complete one. */
    if (!xml_read(text, length, visit_listing, &listing) ||
        (!listing.is_last && page->cursor[0] == '\0')) {
        memory_free(page);
        return NULL;
    }
    if (listing.is_last) {
        page->cursor[0] = '\0';
    }
    return memory_reallocate(page, sizeof *page + page->count * sizeof page->entries[0]);
}

/* The free text of an error is left out, because a server may repeat credentials there. */
static bool visit_fault(void *context, const char *path, const char *text)
{
    struct store_fault *fault = context;
    if (text[strspn(text, NAME_CHARACTERS)] != '\0') {
        return true;
    }
    if (strcmp(path, "/Error/Code") == 0 || strcmp(path, "/ErrorResponse/Error/Code") == 0) {
        (void)copy_word(text, fault->code, sizeof fault->code);
    } else if (strcmp(path, "/Error/Region") == 0) {
        (void)copy_word(text, fault->region, sizeof fault->region);
    }
    return true;
}

struct store_fault store_read_fault(const char *text, size_t length)
{
    struct store_fault fault = {0};
    return xml_read(text, length, visit_fault, &fault) ? fault : (struct store_fault){0};
}

/* ---- Credentials ---- */

/* Takes a field under its name in the file or in an answer.  A second profile is refused. */
static bool take_key(struct store_keys *keys, const char *name, const char *text)
{
    if (strcmp(name, "aws_access_key_id") == 0 || strcmp(name, "AccessKeyId") == 0) {
        return keys->id[0] == '\0' && copy_word(text, keys->id, sizeof keys->id);
    }
    if (strcmp(name, "aws_secret_access_key") == 0 || strcmp(name, "SecretAccessKey") == 0) {
        return keys->secret[0] == '\0' && copy_word(text, keys->secret, sizeof keys->secret);
    }
    if (strcmp(name, "aws_session_token") == 0 || strcmp(name, "SessionToken") == 0 ||
        strcmp(name, "Token") == 0) {
        return keys->token[0] == '\0' && copy_word(text, keys->token, sizeof keys->token);
    }
    return strcmp(name, "Expiration") != 0 || read_time(text, &keys->expires_ms);
}

static bool are_whole(const struct store_keys *keys)
{
    return keys->id[0] != '\0' && keys->secret[0] != '\0';
}

bool store_read_keys_file(const char *text, size_t length, struct store_keys *keys)
{
    char *copy = memory_allocate_zeroed(length + 1);
    char *rest = NULL;
    bool is_good = true;
    memcpy(copy, text, length);
    *keys = (struct store_keys){0};
    for (char *line = strtok_r(copy, "\n", &rest); is_good && line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *sign = strchr(line, '=');
        char name[32];
        if (sign != NULL && store_read_word(line, (size_t)(sign - line), name, sizeof name)) {
            is_good = take_key(keys, name, sign + 1);
        }
    }
    explicit_bzero(copy, length);
    memory_free(copy);
    return is_good && are_whole(keys);
}

static bool visit_keys(void *keys, const char *path, const char *text)
{
    return !text_begins_with(path, STS_KEYS) || take_key(keys, path + strlen(STS_KEYS), text);
}

bool store_read_keys_xml(const char *text, size_t length, struct store_keys *keys)
{
    *keys = (struct store_keys){0};
    return xml_read(text, length, visit_keys, keys) && are_whole(keys);
}

bool store_read_keys_json(const char *text, size_t length, struct store_keys *keys)
{
    json_t *document = json_loadb(text, length, 0, NULL);
    const char *name = NULL;
    const json_t *value = NULL;
    bool is_good = true;
    *keys = (struct store_keys){0};
    json_object_foreach(document, name, value)
    {
        is_good = is_good && take_key(keys, name, json_string_value(value));
    }
    json_decref(document);
    return is_good && are_whole(keys);
}
