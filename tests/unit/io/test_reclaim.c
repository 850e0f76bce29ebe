/* SPDX-License-Identifier: Apache-2.0
 *
 * test_reclaim.c -- the kernel names every user of a file that would see it overwritten.
 */
#define _GNU_SOURCE
#include "io/file.h"

#include "directory.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <cmocka.h>

#define SENT_BYTES 20000

static struct directory directory;
static char path[4096];
static char bytes[1 << 20];

/* The kernel frees the buffers of a socket a little later. */
static int reclaim_soon(void)
{
    int result = io_path_reclaim(path);
    for (int i = 0; i < 1000 && result == -EBUSY; i++) {
        usleep(10000);
        result = io_path_reclaim(path);
    }
    return result;
}

static void begin(void)
{
    directory_begin(&directory);
    snprintf(path, sizeof path, "%s", directory_join(&directory, "f"));
    assert_int_equal(io_path_reclaim(path), -ENOENT);
    assert_int_equal(io_path_replace(path, bytes, sizeof bytes), 0);
    if (io_path_reclaim(path) == -EOPNOTSUPP) {
        directory_end(&directory);
        skip();
    }
    assert_int_equal(reclaim_soon(), 0);
}

static void test_a_reader_or_a_second_name_keeps_the_file(void **state)
{
    (void)state;
    begin();
    int reader = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(io_path_reclaim(path), -EBUSY);
    close(reader);
    assert_int_equal(reclaim_soon(), 0);
    assert_int_equal(link(path, directory_join(&directory, "copy")), 0);
    assert_int_equal(io_path_reclaim(path), -EBUSY);
    directory_end(&directory);
}

static void test_pages_in_a_socket_keep_the_closed_file(void **state)
{
    (void)state;
    begin();
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int sender = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, length), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &length), 0);
    assert_int_equal(connect(sender, (struct sockaddr *)&address, length), 0);
    int reader = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(read(reader, bytes, sizeof bytes), sizeof bytes);
    assert_int_equal(sendfile(sender, reader, &(off_t){sizeof bytes / 2}, SENT_BYTES), SENT_BYTES);
    close(reader);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(io_path_reclaim(path), -EBUSY);
    }
    close(listener);
    close(sender);
    assert_int_equal(reclaim_soon(), 0);
    directory_end(&directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_reader_or_a_second_name_keeps_the_file),
        cmocka_unit_test(test_pages_in_a_socket_keep_the_closed_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
