/* SPDX-License-Identifier: Apache-2.0
 *
 * key.c -- writes keys, and reads one by writing it again from its parts.
 */
#include "archive/key.h"

#include "base/big_endian.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_DIGITS 32
#define AREA_LETTERS 6

static const char area_names[][AREA_LETTERS + 1] = {"tiered", "backup"};

static char *append_id(char *key, const struct uuid *id)
{
    size_t length = strlen(key);
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length, "%016" PRIx64 "%016" PRIx64 "/",
                   big_endian_get(id->bytes, 8), big_endian_get(id->bytes + 8, 8));
    return key;
}

char *archive_cluster_prefix(char *key, const struct uuid *cluster_id)
{
    key[0] = '\0';
    return append_id(key, cluster_id);
}

char *archive_area_prefix(char *key, const struct uuid *cluster_id, enum archive_area area)
{
    size_t length = strlen(archive_cluster_prefix(key, cluster_id));
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length, "%s/", area_names[area]);
    return key;
}

char *archive_topic_prefix(char *key, const struct archive_folder *folder)
{
    return append_id(archive_area_prefix(key, &folder->cluster_id, folder->area),
                     &folder->topic_id);
}

char *archive_folder_prefix(char *key, const struct archive_folder *folder)
{
    size_t length = strlen(archive_topic_prefix(key, folder));
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length, "%" PRIu64 "/", folder->group_id);
    return key;
}

char *archive_key(char *key, const struct archive_folder *folder,
                  const struct archive_object *object)
{
    size_t length = strlen(archive_folder_prefix(key, folder));
    (void)snprintf(key + length, ARCHIVE_KEY_BYTES - length,
                   "%020" PRId64 "-%020" PRId64 "-%" PRIu64 "-%016" PRIx64, object->first_offset,
                   object->end_offset, object->term, object->nonce);
    return key;
}

/* Reads a number of at most so many digits, and moves *text behind it. */
static uint64_t take_number(const char **text, size_t digits_max, int base)
{
    char digits[21] = {0};
    size_t count = strspn(*text, "0123456789abcdef");
    count = count < digits_max ? count : digits_max;
    memcpy(digits, *text, count);
    *text += count;
    return strtoull(digits, NULL, base);
}

/* Reads a number and the separator behind it. */
static uint64_t take_field(const char **text, int base)
{
    uint64_t number = take_number(text, 20, base);
    *text += **text != '\0';
    return number;
}

static void take_id(const char **text, struct uuid *id)
{
    big_endian_put(id->bytes, take_number(text, ID_DIGITS / 2, 16), 8);
    big_endian_put(id->bytes + 8, take_field(text, 16), 8);
}

bool archive_key_parse(const char *key, struct archive_folder *folder,
                       struct archive_object *object)
{
    const char *text = key;
    *object = (struct archive_object){0};
    take_id(&text, &folder->cluster_id);
    folder->area = *text == 't' ? ARCHIVE_AREA_TIERED : ARCHIVE_AREA_BACKUP;
    for (int i = 0; i <= AREA_LETTERS && *text != '\0'; i++) {
        text++;
    }
    take_id(&text, &folder->topic_id);
    folder->group_id = take_field(&text, 10);
    object->first_offset = (int64_t)take_field(&text, 10);
    object->end_offset = (int64_t)take_field(&text, 10);
    object->term = take_field(&text, 10);
    object->nonce = take_field(&text, 16);
    char again[ARCHIVE_KEY_BYTES];
    return strcmp(archive_key(again, folder, object), key) == 0;
}
