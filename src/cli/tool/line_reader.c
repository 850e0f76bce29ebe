/* SPDX-License-Identifier: Apache-2.0
 *
 * line_reader.c -- see line_reader.h.
 */
#include "cli/tool/line_reader.h"

#include "base/array.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES 65536

void line_reader_open(struct line_reader *reader, const char *path)
{
    bool is_standard = strcmp(path, "-") == 0;
    struct stat status;
    *reader = (struct line_reader){.name = is_standard ? "standard input" : path,
                                   .origin = -1,
                                   .buffer = memory_allocate(READ_BYTES),
                                   .capacity = READ_BYTES};
    reader->descriptor = is_standard ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    if (reader->descriptor < 0) {
        reader->error = strerror(errno);
    } else if (fstat(reader->descriptor, &status) == 0 && S_ISREG(status.st_mode)) {
        reader->origin = lseek(reader->descriptor, 0, SEEK_CUR);
    }
}

void line_reader_close(struct line_reader *reader)
{
    if (reader->descriptor >= 0) {
        close(reader->descriptor);
    }
    memory_free(reader->buffer);
}

void line_reader_rewind(struct line_reader *reader)
{
    if (lseek(reader->descriptor, reader->origin, SEEK_SET) < 0) {
        reader->error = strerror(errno);
    }
    reader->number = reader->start = reader->end = 0;
    reader->has_ended = false;
}

bool line_reader_fill(struct line_reader *reader)
{
    ssize_t count;
    if (reader->end - reader->start > LINE_BYTES_MAX) {
        reader->error = "a line or record is larger than 256 MiB";
    }
    if (reader->has_ended || reader->error != NULL) {
        return false;
    }
    if (reader->start > 0) {
        reader->end -= reader->start;
        memmove(reader->buffer, reader->buffer + reader->start, reader->end);
        reader->start = 0;
    }
    array_reserve(reader->buffer, reader->capacity, reader->end + READ_BYTES);
    do {
        count = read(reader->descriptor, reader->buffer + reader->end, READ_BYTES);
    } while (count < 0 && errno == EINTR);
    if (count < 0) {
        reader->error = strerror(errno);
        return false;
    }
    reader->end += (size_t)count;
    reader->has_ended = count == 0;
    return count > 0;
}

/* Finds the line that begins after *passed unread bytes, and adds its bytes to *passed. */
static bool find_line(struct line_reader *reader, size_t *passed, struct line *line)
{
    size_t searched = *passed;
    const char *end;
    do {
        size_t unread = reader->end - reader->start;
        end = memchr(reader->buffer + reader->start + searched, '\n', unread - searched);
        searched = unread;
    } while (end == NULL && line_reader_fill(reader));
    line->data = reader->buffer + reader->start + *passed;
    line->length = end != NULL ? (size_t)(end - line->data) : searched - *passed;
    *passed += line->length + (end != NULL);
    return reader->error == NULL && (end != NULL || line->length > 0);
}

bool line_reader_next(struct line_reader *reader, struct line *line)
{
    size_t passed = 0;
    bool is_found = find_line(reader, &passed, line);
    reader->start += passed;
    reader->number += is_found;
    return is_found;
}

bool line_reader_next_text(struct line_reader *reader, struct line *line)
{
    while (line_reader_next(reader, line)) {
        if (line_is_utf16(*line)) {
            reader->error = "the text is UTF-16; save it as UTF-8";
            return false;
        }
        *line = line_trimmed(*line);
        if (line->length > 0) {
            return true;
        }
    }
    return false;
}

bool line_reader_rest(struct line_reader *reader, struct line *line)
{
    while (line_reader_fill(reader)) {
    }
    *line = (struct line){reader->buffer + reader->start, reader->end - reader->start};
    reader->start = reader->end;
    return reader->error == NULL;
}

struct line line_trimmed(struct line line)
{
    if (line.length >= 3 && memcmp(line.data, "\xef\xbb\xbf", 3) == 0) {
        line.data += 3;
        line.length -= 3;
    }
    while (line.length > 0 && isspace((unsigned char)*line.data)) {
        line.data++;
        line.length--;
    }
    while (line.length > 0 && isspace((unsigned char)line.data[line.length - 1])) {
        line.length--;
    }
    return line;
}

bool line_is_utf16(struct line line)
{
    return line.length >= 2 &&
           (memcmp(line.data, "\xff\xfe", 2) == 0 || memcmp(line.data, "\xfe\xff", 2) == 0);
}
