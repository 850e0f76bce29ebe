/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_object.c -- reads the input as a key, and as a description with its object behind.  Batches
 * that the writer accepts must give an object that the reader accepts.
 */
#include "fuzz/fuzz.h"

#include "archive/key.h"
#include "base/assert.h"
#include "base/big_endian.h"
#include "base/crc32c.h"
#include "base/memory.h"

static void read_key(const uint8_t *data, size_t length)
{
    char key[ARCHIVE_KEY_BYTES] = "";
    struct archive_folder folder;
    struct archive_object object;
    memcpy(key, data, length < sizeof key ? length : sizeof key - 1);
    ensure(!archive_key_parse(key, &folder, &object) ||
           strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789/-") == strlen(key));
}

/* Repairs the trailer's checksum, so that mutations reach the code behind it. */
static void read_object(struct archive_object object, const uint8_t *data, size_t length)
{
    if (object.batch_bytes > length || length - object.batch_bytes < 4) {
        return;
    }
    uint8_t *copy = memcpy(memory_allocate(length), data, length);
    object.trailer_bytes = (uint32_t)length - object.batch_bytes;
    object.trailer_crc = crc32c(0, copy + object.batch_bytes, object.trailer_bytes - 4);
    big_endian_put(copy + length - 4, object.trailer_crc, 4);
    (void)archive_object_check(&object, copy, length);
    memory_free(copy);
}

static void write_object(const struct archive_object *given, const uint8_t *data, size_t length)
{
    struct archive_writer writer;
    struct archive_object object;
    length = length < given->batch_bytes ? length : given->batch_bytes;
    archive_writer_init(&writer, given->first_offset, (uint8_t)given->nonce);
    if (archive_writer_add(&writer, data, length) == NULL &&
        writer.trailer.end_offset <= given->end_offset) {
        struct buf *trailer = archive_writer_finish(&writer, given->end_offset, 1, 2, &object);
        uint8_t *whole = memcpy(memory_allocate(archive_object_bytes(&object)), data, length);
        memcpy(whole + length, trailer->data, trailer->length_bytes);
        ensure(archive_object_check(&object, whole, archive_object_bytes(&object)) == NULL);
        memory_free(whole);
        buf_release(trailer);
    }
    archive_writer_free(&writer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct wire_cursor cursor;
    read_key(data, length);
    wire_cursor_init(&cursor, data, length, NULL);
    const struct archive_object object = archive_object_decode(&cursor);
    if (cursor.error == NULL) {
        read_object(object, cursor.position, wire_remaining(&cursor));
        write_object(&object, cursor.position, wire_remaining(&cursor));
    }
    return 0;
}
