/* SPDX-License-Identifier: Apache-2.0
 *
 * service_manager.c -- see service_manager.h.
 *
 * The protocol is one datagram, which is not worth libsystemd and its libraries in every container.
 */
#include "daemon/service_manager.h"

#include "base/trace.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define SEND_SECONDS_MAX 5

/* Returns 0 or an errno. */
static int send_datagram(const char *name, const char *text)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(name);
    if (length >= sizeof address.sun_path) {
        return ENAMETOOLONG;
    }
    memcpy(address.sun_path, name, length);
    if (name[0] == '@') {
        address.sun_path[0] = '\0'; /* the abstract namespace */
    }
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return errno;
    }
    struct timeval patience = {.tv_sec = SEND_SECONDS_MAX};
    (void)setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    ssize_t sent = sendto(descriptor, text, strlen(text), MSG_NOSIGNAL, (struct sockaddr *)&address,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length));
    int result = sent < 0 ? errno : 0;
    close(descriptor);
    return result;
}

void service_manager_notify(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    int result = name != NULL && *name != 0 ? send_datagram(name, state) : 0;
    if (result != 0) {
        trace_warn("cannot notify the service manager at %s: %s", name, strerror(result));
    }
}
