/* SPDX-License-Identifier: Apache-2.0
 *
 * relay.c -- shows a block device as a file, and makes all requests to the device itself.
 *
 *     bench_relay DEVICE FILE
 *
 * A control group limits only its own processes, but the kernel's threads write a file system's
 * journal and old pages.  Behind a loop device on FILE, these writes come from this process too.
 * The program mounts itself on FILE with FUSE, prints "ready", and ends with the mount.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define THREADS 32 /* requests in the device at once */
#define PAGE_BYTES 4096
#define DATA_BYTES_MAX (1 << 20)
#define WAITING_MAX 1024
#define WRITE_HEAD_BYTES (sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in))

static int device;
static int channel;

static void check(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "bench_relay: %s: %s\n", what, strerror(errno));
        _exit(1);
    }
}

/* A negative size answers with errno. */
static void answer(const struct fuse_in_header *request, void *body, ssize_t size)
{
    size_t body_bytes = size < 0 ? 0 : (size_t)size;
    struct fuse_out_header head = {.len = (uint32_t)(sizeof head + body_bytes),
                                   .error = size < 0 ? -errno : 0,
                                   .unique = request->unique};
    struct iovec parts[] = {{&head, sizeof head}, {body, body_bytes}};
    check(writev(channel, parts, 2) >= 0 || errno == ENOENT, "answer");
}

static void serve(const struct fuse_in_header *request, char *data)
{
    const void *arguments = request + 1;
    switch (request->opcode) {
    case FUSE_INIT: {
        struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                    .minor = FUSE_KERNEL_MINOR_VERSION,
                                    .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                    .max_background = WAITING_MAX,
                                    .congestion_threshold = WAITING_MAX,
                                    .max_write = DATA_BYTES_MAX,
                                    .max_pages = DATA_BYTES_MAX / PAGE_BYTES};
        answer(request, &out, sizeof out);
        break;
    }
    case FUSE_GETATTR: {
        struct fuse_attr_out out = {.attr_valid = INT32_MAX,
                                    .attr = {.ino = FUSE_ROOT_ID,
                                             .size = (uint64_t)lseek(device, 0, SEEK_END),
                                             .mode = S_IFREG | S_IRUSR | S_IWUSR,
                                             .nlink = 1}};
        answer(request, &out, sizeof out);
        break;
    }
    case FUSE_OPEN: {
        struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
        answer(request, &out, sizeof out);
        break;
    }
    case FUSE_READ: {
        const struct fuse_read_in *in = arguments;
        answer(request, data, pread(device, data, in->size, (off_t)in->offset));
        break;
    }
    case FUSE_WRITE: {
        const struct fuse_write_in *in = arguments;
        ssize_t size = pwrite(device, data, in->size, (off_t)in->offset);
        struct fuse_write_out out = {.size = (uint32_t)size};
        answer(request, &out, size < 0 ? size : (ssize_t)sizeof out);
        break;
    }
    case FUSE_FSYNC:
        answer(request, NULL, fdatasync(device));
        break;
    default:
        errno = ENOSYS;
        answer(request, NULL, -1);
    }
}

/* Places each request so that the data of a write begins on a page, as direct I/O demands. */
static void *serve_all(void *unused)
{
    char *buffer = aligned_alloc(PAGE_BYTES, PAGE_BYTES + DATA_BYTES_MAX);
    check(buffer != NULL, "memory");
    void *request = buffer + PAGE_BYTES - WRITE_HEAD_BYTES;
    while (read(channel, request, WRITE_HEAD_BYTES + DATA_BYTES_MAX) > 0) {
        serve(request, buffer + PAGE_BYTES);
    }
    check(errno == ENODEV || errno == ECONNABORTED, "request");
    free(buffer);
    return unused;
}

int main(int count, char **arguments)
{
    errno = EINVAL;
    check(count == 3, "usage: bench_relay DEVICE FILE");
    device = open(arguments[1], O_RDWR | O_DIRECT | O_EXCL);
    check(device >= 0, arguments[1]);
    channel = open("/dev/fuse", O_RDWR);
    check(channel >= 0, "/dev/fuse");
    char options[128];
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0,max_read=%d", channel,
             (unsigned)S_IFREG, DATA_BYTES_MAX);
    check(mount("bench_relay", arguments[2], "fuse", MS_NOSUID | MS_NODEV, options) == 0, "mount");
    for (int i = 1; i < THREADS; i++) {
        pthread_t thread;
        errno = pthread_create(&thread, NULL, serve_all, NULL);
        check(errno == 0, "thread");
    }
    puts("ready");
    fflush(stdout);
    serve_all(NULL);
    return 0;
}
