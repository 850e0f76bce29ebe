/* SPDX-License-Identifier: Apache-2.0
 *
 * test_store.c -- the documents of S3, and a store in a directory.
 * tests/integration/stores.py has the rules that all kinds of stores share.
 */
#include "io/store.h"

#include "base/memory.h"
#include "directory.h"
#include "io/file.h"
#include "io/loop.h"
#include "io/store_documents.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LIST(content) "<ListBucketResult>" content "</ListBucketResult>"
#define LAST "<IsTruncated>false</IsTruncated>"
#define OBJECT(key)                                                                                \
    "<Contents><Key>" key "</Key><LastModified>2001-09-09T01:46:40.000Z</LastModified>"            \
    "<Size>7</Size></Contents>"

/* ---- Documents ---- */

static struct io_store_page *page_of(const char *text)
{
    assert_null(store_documents_load());
    return store_read_page(text, strlen(text), "p/");
}

static void test_a_list_leaves_out_foreign_keys(void **state)
{
    (void)state;
    struct io_store_page *page = page_of(
        LIST("<NextContinuationToken>a&amp;b</NextContinuationToken>" OBJECT("p/a/b") OBJECT("q/a")
                 OBJECT("p/../a") OBJECT("p/A")
                     OBJECT("p/") "<CommonPrefixes><Prefix>p/c/</Prefix></CommonPrefixes>"));
    assert_int_equal(page->count, 2);
    assert_string_equal(page->entries[0].key, "a/b");
    assert_int_equal(page->entries[0].size_bytes, 7);
    assert_int_equal(page->entries[0].modified_ms, 1000000000000);
    assert_string_equal(page->entries[1].key, "c/");
    assert_string_equal(page->cursor, "a&b");
    memory_free(page);
}

static void test_only_a_whole_list_counts(void **state)
{
    (void)state;
    assert_null(page_of(""));
    assert_null(page_of("<html>" LAST "</html>"));
    assert_null(page_of("<ListBucketResult>" LAST OBJECT("p/a")));
    assert_null(page_of(LIST(OBJECT("p/a"))));
    assert_null(page_of(LIST("<IsTruncated>true</IsTruncated>")));
    assert_null(page_of(LIST(LAST "<Contents><Key>p/a</Key><Size>7</Size></Contents>")));
    assert_null(page_of("<!DOCTYPE a [<!ENTITY b 'c'>]>" LIST(LAST)));
    struct io_store_page *page = page_of(LIST(LAST));
    assert_int_equal(page->count, 0);
    memory_free(page);
}

static bool read_file(const char *text, struct store_keys *keys)
{
    return store_read_keys_file(text, strlen(text), keys);
}

static void test_a_credentials_file_has_one_pair_of_keys(void **state)
{
    (void)state;
    struct store_keys keys;
    assert_true(read_file("[default]\r\n# aws_access_key_id = old\r\nregion = a b\r\n"
                          "aws_access_key_id=id\r\n aws_secret_access_key = a/b+c=",
                          &keys));
    assert_string_equal(keys.id, "id");
    assert_string_equal(keys.secret, "a/b+c=");
    assert_string_equal(keys.token, "");
    assert_false(read_file("aws_access_key_id = id\n", &keys));
    assert_false(read_file("aws_access_key_id = i d\naws_secret_access_key = s\n", &keys));
    assert_false(read_file("aws_access_key_id = a\naws_secret_access_key = s\n"
                           "[other]\naws_access_key_id = b\n",
                           &keys));
    const char *json =
        "{\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"s\",\"Token\":\"t\\r\\nX: y\"}";
    assert_false(store_read_keys_json(json, strlen(json), &keys));
}

/* ---- A directory ---- */

/* Stands in for the C library's, and notes each flush as f (file) or d (directory). */
static char flushes[16];
static bool flushes_fail;

int fsync(int descriptor)
{
    struct stat status;
    size_t count = strlen(flushes);
    if (fstat(descriptor, &status) == 0 && count + 1 < sizeof flushes) {
        flushes[count] = S_ISDIR(status.st_mode) ? 'd' : 'f';
    }
    errno = EIO;
    return flushes_fail ? -1 : (int)syscall(SYS_fsync, descriptor);
}

struct fixture {
    struct directory directory;
    struct io_store *store;
};

static void fixture_begin(struct fixture *fixture, uint64_t upload_bytes_per_second)
{
    char url[128];
    char error[IO_STORE_ERROR_SIZE];
    directory_begin(&fixture->directory);
    snprintf(url, sizeof url, "file://%s/archive", fixture->directory.path);
    assert_int_equal(io_store_directory_found(io_store_directory(url)), 0);
    const struct io_store_options options = {.url = url,
                                             .upload_bytes_per_second = upload_bytes_per_second};
    fixture->store = io_store_open(&options, error, sizeof error);
    assert_non_null(fixture->store);
    memset(flushes, 0, sizeof flushes);
}

static void fixture_end(struct fixture *fixture)
{
    io_store_close(fixture->store);
    directory_end(&fixture->directory);
}

static const uint8_t content[1000];
static const struct buf_slice slice = {NULL, content, sizeof content};

static struct io_store_request request_of(enum io_store_operation operation, const char *key)
{
    struct io_store_request request = {
        .operation = operation, .slices = &slice, .slice_count = 1, .length_bytes = 10};
    snprintf(request.key, sizeof request.key, "%s", key);
    return request;
}

static enum io_store_result run(struct fixture *fixture, enum io_store_operation operation,
                                const char *key)
{
    struct io_store_request request = request_of(operation, key);
    enum io_store_result result = io_store_run(fixture->store, &request);
    buf_release(request.body);
    memory_free(request.page);
    return result;
}

static void test_a_put_flushes_its_file_and_every_folder(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_begin(&fixture, 0);
    assert_int_equal(run(&fixture, IO_STORE_PUT, "a/b/c"), IO_STORE_OK);
    assert_string_equal(flushes, "fddd");
    assert_int_equal(run(&fixture, IO_STORE_GET, "a/b/c"), IO_STORE_OK);
    flushes_fail = true;
    assert_int_equal(run(&fixture, IO_STORE_PUT, "a/b/d"), IO_STORE_RETRIABLE);
    flushes_fail = false;
    assert_int_equal(run(&fixture, IO_STORE_GET, "a/b/d"), IO_STORE_MISSING);
    struct io_store_stats stats = io_store_read_stats(fixture.store);
    assert_int_equal(stats.requests[IO_STORE_PUT], 2);
    assert_int_equal(stats.failures[IO_STORE_PUT], 1);
    assert_int_equal(stats.failures[IO_STORE_GET], 0);
    assert_int_equal(stats.uploaded_bytes, sizeof content);
    assert_int_equal(stats.downloaded_bytes, 10);
    fixture_end(&fixture);
}

static void test_an_empty_mount_point_is_no_archive(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_begin(&fixture, 0);
    const char *path = directory_join(&fixture.directory, "archive");
    assert_int_equal(run(&fixture, IO_STORE_LIST, ""), IO_STORE_OK);
    assert_int_equal(io_directory_remove_tree(path), 0);
    assert_int_equal(io_directory_make(path), 0);
    assert_int_equal(run(&fixture, IO_STORE_LIST, ""), IO_STORE_RETRIABLE);
    assert_int_equal(run(&fixture, IO_STORE_GET, "a"), IO_STORE_RETRIABLE);
    fixture_end(&fixture);
}

static void never_done(struct io_store_request *request)
{
    fail_msg("done of %s", request->key);
}

static void test_freeing_a_client_ends_its_requests_without_done(void **state)
{
    (void)state;
    struct fixture fixture;
    struct io_store_request requests[8];
    fixture_begin(&fixture, 1);
    struct io_loop *loop = io_loop_new(1);
    struct io_store_client *client = io_store_client_new(fixture.store, loop);
    for (size_t i = 0; i < 8; i++) {
        requests[i] = request_of(IO_STORE_PUT, "a");
        requests[i].done = never_done;
        io_store_submit(client, &requests[i]);
    }
    assert_false(io_store_client_is_idle(client));
    io_store_client_free(client);
    io_loop_free(loop);
    for (size_t i = 0; i < 8; i++) {
        assert_null(requests[i].job);
        assert_int_equal(requests[i].result, IO_STORE_CANCELLED);
    }
    assert_int_equal(run(&fixture, IO_STORE_GET, "a"), IO_STORE_MISSING);
    fixture_end(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_list_leaves_out_foreign_keys),
        cmocka_unit_test(test_only_a_whole_list_counts),
        cmocka_unit_test(test_a_credentials_file_has_one_pair_of_keys),
        cmocka_unit_test(test_a_put_flushes_its_file_and_every_folder),
        cmocka_unit_test(test_an_empty_mount_point_is_no_archive),
        cmocka_unit_test(test_freeing_a_client_ends_its_requests_without_done),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
