/* SPDX-License-Identifier: Apache-2.0
 *
 * store_directory.c -- the store in a directory: a key is a path, and an object a file.
 *
 * Each request opens the directory anew, checks its marker, and then works relative to that
 * descriptor.  A PUT writes a file in the marker, flushes it, renames it, and flushes the folders.
 *
 * Locality: the threads of the lanes.
 */
#define _GNU_SOURCE
#include "base/array.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/loop.h"
#include "io/store_job.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define MARKER ".flotilla-archive" /* a folder, which holds the unfinished files */
#define FOLDER_MODE 0700
#define FILE_MODE 0600
#define WRITE_BYTES_MAX ((size_t)1024 * 1024)
#define RENAME_TRIES 10
#define ABANDONED_SECONDS 86400
#define SWEEP_INTERVAL_NS (3600 * NS_PER_SECOND)

static int open_folder(int parent, const char *path)
{
    return openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Like all functions here that return an int, returns 0 or a negative errno. */
static int sync_folder(int parent, const char *path)
{
    int folder = open_folder(parent, path);
    if (folder < 0) {
        return -errno;
    }
    int result = fsync(folder) == 0 || errno == EINVAL ? 0 : -errno; /* see io_directory_sync() */
    close(folder);
    return result;
}

static int make_folder(int parent, const char *path)
{
    return mkdirat(parent, path, FOLDER_MODE) == 0 || errno == EEXIST ? 0 : -errno;
}

int io_store_directory_found(const char *path)
{
    int result = make_folder(AT_FDCWD, path);
    int root = result == 0 ? open_folder(AT_FDCWD, path) : -1;
    if (root < 0) {
        return result != 0 ? result : -errno;
    }
    result = make_folder(root, MARKER);
    result = result == 0 ? sync_folder(root, ".") : result;
    int parent_result = sync_folder(root, "..");
    close(root);
    /* An operator has made the directory if the parent is closed to this user. */
    return result != 0 || parent_result == -EACCES ? result : parent_result;
}

/* Calls act for the folders of a key, from the top, until it fails. */
static int for_each_folder(int root, const char *key, int (*act)(int root, const char *path))
{
    int result = 0;
    for (const char *end = strchr(key, '/'); end != NULL && result == 0;
         end = strchr(end + 1, '/')) {
        char path[IO_STORE_KEY_SIZE];
        snprintf(path, sizeof path, "%.*s", (int)(end - key), key);
        result = act(root, path);
    }
    return result;
}

/* The names in a folder that can be parts of keys, in their order. */
struct names {
    char **texts;
    size_t count;
};

/* Leaves out the names before first.  The caller calls free_names(), whatever the result. */
static int read_names(int root, const char *folder, const char *first, struct names *names)
{
    size_t capacity = 0;
    int descriptor = open_folder(root, folder);
    DIR *directory = descriptor >= 0 ? fdopendir(descriptor) : NULL;
    *names = (struct names){0};
    while (directory != NULL) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (entry == NULL) {
            break;
        }
        if (store_key_is_valid(entry->d_name, false) && strcmp(entry->d_name, first) >= 0) {
            array_reserve(names->texts, capacity, names->count + 1);
            names->texts[names->count++] = memory_duplicate_string(entry->d_name);
        }
    }
    int result = errno == ENOENT ? 0 : -errno;
    if (directory != NULL) {
        closedir(directory);
    } else if (descriptor >= 0) {
        close(descriptor);
    }
    if (names->count > 1) {
        qsort(names->texts, names->count, sizeof(char *), text_compare_first);
    }
    return result;
}

static void free_names(struct names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        memory_free(names->texts[i]);
    }
    memory_free(names->texts);
}

/* ---- PUT ---- */

/* Removes the unfinished files of processes that have crashed. */
static void sweep(struct io_store *store, int root)
{
    uint64_t now_ns = io_monotonic_ns();
    if (store->swept_ns != 0 && now_ns < store->swept_ns + SWEEP_INTERVAL_NS) {
        return;
    }
    store->swept_ns = now_ns;
    struct names names;
    (void)read_names(root, MARKER, "", &names);
    for (size_t i = 0; i < names.count; i++) {
        char path[sizeof MARKER + IO_STORE_KEY_SIZE];
        struct stat status;
        snprintf(path, sizeof path, MARKER "/%s", names.texts[i]);
        if (fstatat(root, path, &status, 0) == 0 &&
            status.st_mtime < time(NULL) - ABANDONED_SECONDS) {
            (void)unlinkat(root, path, 0);
        }
    }
    free_names(&names);
}

static int write_content(struct io_store_job *job, int file)
{
    const struct io_store_request *request = job->request;
    uint64_t resume_ns = 0;
    for (uint32_t i = 0; i < request->slice_count; i++) {
        const struct buf_slice *slice = &request->slices[i];
        for (size_t done = 0; done < slice->length_bytes;) {
            size_t left = slice->length_bytes - done;
            size_t bytes =
                store_pace(job->store, left < WRITE_BYTES_MAX ? left : WRITE_BYTES_MAX, &resume_ns);
            if (!store_job_sleep(job, resume_ns)) {
                return -ECANCELED;
            }
            ssize_t written = write(file, slice->data + done, bytes);
            if (written < 0) {
                return -errno;
            }
            done += (size_t)written;
            /* A disk that gets the object in one burst holds up the flushes of the logs. */
            (void)sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE);
        }
    }
    return fsync(file) == 0 ? 0 : -errno;
}

/* Tries again when a DELETE has removed a folder that was still empty. */
static int move_into_place(int root, const char *unfinished, const char *key)
{
    int result = -ENOENT;
    for (int tries = 0; result == -ENOENT && tries < RENAME_TRIES; tries++) {
        result = for_each_folder(root, key, make_folder);
        if (result == 0 && renameat(root, unfinished, root, key) != 0) {
            result = -errno;
        }
    }
    return result;
}

static int put(struct io_store_job *job, int root)
{
    const char *key = job->request->key;
    char unfinished[64];
    sweep(job->store, root);
    snprintf(unfinished, sizeof unfinished, MARKER "/%016" PRIx64, store_random());
    int file = openat(root, unfinished, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    if (file < 0) {
        return -errno;
    }
    int result = write_content(job, file);
    result = close(file) == 0 || result != 0 ? result : -errno;
    result = result == 0 ? move_into_place(root, unfinished, key) : result;
    if (result != 0) {
        (void)unlinkat(root, unfinished, 0);
        return result;
    }
    result = for_each_folder(root, key, sync_folder);
    return result == 0 ? sync_folder(root, ".") : result;
}

/* ---- GET and DELETE ---- */

static int read_range(struct io_store_request *request, int file)
{
    struct stat status;
    if (fstat(file, &status) != 0) {
        return -errno;
    }
    request->object_bytes = (uint64_t)status.st_size;
    uint64_t left =
        request->position < request->object_bytes ? request->object_bytes - request->position : 0;
    size_t length = left < request->length_bytes ? (size_t)left : request->length_bytes;
    struct buf *body = request->body != NULL ? request->body : buf_new(length);
    request->body = body;
    for (body->length_bytes = 0; body->length_bytes < length;) {
        ssize_t count = pread(file, body->data + body->length_bytes, length - body->length_bytes,
                              (off_t)(request->position + body->length_bytes));
        if (count <= 0) {
            return count < 0 ? -errno : -EIO;
        }
        body->length_bytes += (size_t)count;
    }
    return 0;
}

static int get(struct io_store_job *job, int root)
{
    int file = openat(root, job->request->key, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0 && errno == ENOENT) {
        store_job_fail(job, IO_STORE_MISSING, "directory %s has no object %s",
                       job->store->directory, job->request->key);
        return 0;
    }
    if (file < 0) {
        return -errno;
    }
    int result = read_range(job->request, file);
    close(file);
    return result;
}

/* Removes the object and the folders that are empty then, and flushes the first one that stays. */
static int remove_object(struct io_store_job *job, int root)
{
    char path[IO_STORE_KEY_SIZE];
    memcpy(path, job->request->key, sizeof path);
    if (unlinkat(root, path, 0) != 0 && errno != ENOENT) {
        return -errno;
    }
    for (char *end = strrchr(path, '/'); end != NULL; end = strrchr(path, '/')) {
        *end = '\0';
        int result = unlinkat(root, path, AT_REMOVEDIR) == 0 ? -ENOENT : sync_folder(root, path);
        if (result != -ENOENT) {
            return result;
        }
    }
    return sync_folder(root, ".");
}

/* ---- LIST ---- */

/* A walk goes through each folder in the order of the names.  The cursor is the last key of the
 * previous page. */
struct walk {
    int root;
    bool is_shallow;
    struct io_store_page *page;
};

static int walk_folder(struct walk *walk, const char *folder, const char *cursor);

/* after: for the name at which the cursor stands, the rest of the cursor below it; else NULL. */
static int walk_name(struct walk *walk, const char *folder, const char *name, const char *after)
{
    struct io_store_entry entry = {0};
    struct stat status;
    size_t length = (size_t)snprintf(entry.key, sizeof entry.key, "%s%s", folder, name);
    if (length >= sizeof entry.key) {
        return 0;
    }
    if (fstatat(walk->root, entry.key, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    if (S_ISDIR(status.st_mode) && length + 1 < sizeof entry.key) {
        entry.key[length] = '/';
        if (!walk->is_shallow) {
            return walk_folder(walk, entry.key, after != NULL ? after : "");
        }
    } else if (S_ISREG(status.st_mode)) {
        entry.size_bytes = (uint64_t)status.st_size;
        entry.modified_ms = status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
    } else {
        return 0;
    }
    if (after == NULL) {
        walk->page->entries[walk->page->count++] = entry;
    }
    return 0;
}

/* cursor: its part below the folder. */
static int walk_folder(struct walk *walk, const char *folder, const char *cursor)
{
    char first[IO_STORE_KEY_SIZE];
    struct names names;
    size_t length = strcspn(cursor, "/");
    const char *after = cursor + length + (cursor[length] == '/');
    snprintf(first, sizeof first, "%.*s", (int)length, cursor);
    int result = read_names(walk->root, *folder != '\0' ? folder : ".", first, &names);
    for (size_t i = 0;
         i < names.count && result == 0 && walk->page->count < IO_STORE_PAGE_ENTRIES_MAX; i++) {
        const char *name = names.texts[i];
        result = walk_name(walk, folder, name, strcmp(name, first) == 0 ? after : NULL);
    }
    free_names(&names);
    return result;
}

static int list(struct io_store_job *job, int root)
{
    struct io_store_request *request = job->request;
    struct io_store_page *page =
        memory_allocate(sizeof *page + IO_STORE_PAGE_ENTRIES_MAX * sizeof page->entries[0]);
    page->count = 0;
    struct walk walk = {root, request->is_shallow, page};
    int result = walk_folder(&walk, request->key, request->cursor != NULL ? request->cursor : "");
    if (result != 0) {
        memory_free(page);
        return result;
    }
    bool is_full = page->count == IO_STORE_PAGE_ENTRIES_MAX;
    snprintf(page->cursor, sizeof page->cursor, "%s",
             is_full ? page->entries[page->count - 1].key + strlen(request->key) : "");
    request->page = memory_reallocate(page, sizeof *page + page->count * sizeof page->entries[0]);
    return 0;
}

/* ---- Any request ---- */

void store_directory_run(struct io_store_job *job)
{
    static const struct {
        const char *verb;
        int (*run)(struct io_store_job *job, int root);
    } operations[IO_STORE_OPERATIONS] = {
        [IO_STORE_PUT] = {"write", put},
        [IO_STORE_GET] = {"read", get},
        [IO_STORE_LIST] = {"list", list},
        [IO_STORE_DELETE] = {"delete", remove_object},
    };
    const char *directory = job->store->directory;
    enum io_store_operation operation = job->request->operation;
    struct stat status;
    int root = open_folder(AT_FDCWD, directory);
    bool is_archive = root >= 0 && fstatat(root, MARKER, &status, 0) == 0;
    int result = is_archive ? operations[operation].run(job, root) : -errno;
    if (!is_archive && result == -ENOENT) {
        store_job_fail(job, IO_STORE_RETRIABLE,
                       "%s is no archive, because it has no folder " MARKER
                       ": check the path, and that its file system is mounted",
                       directory);
    } else if (result != 0) {
        bool is_refused = result == -EACCES || result == -EPERM || result == -EROFS;
        store_job_fail(job, is_refused ? IO_STORE_REFUSED : IO_STORE_RETRIABLE,
                       "cannot %s %s/%s: %s", operations[operation].verb, directory,
                       job->request->key, strerror(-result));
    }
    if (root >= 0) {
        close(root);
    }
    store_job_end(job);
}
