/* SPDX-License-Identifier: Apache-2.0
 *
 * audit.c -- see audit.h.
 */
#include "broker/access/audit.h"

#include "base/trace.h"
#include "broker/connection/client.h"
#include "broker/connection/request.h"

#include <stdarg.h>
#include <stdio.h>

#define PRINCIPAL_BYTES_MAX 256 /* a long name must not push the change out of the line */

void audit_change(const struct request *request, const char *format, ...)
{
    char change[640];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(change, sizeof change, format, arguments);
    va_end(arguments);
    const struct client *client = request->client;
    if (client->is_broker) {
        trace_info("Change from within the cluster: a broker has %s", change);
        return;
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    trace_info("Change from %s: %.*s has %s", io_address_format(&client->address, address),
               PRINCIPAL_BYTES_MAX, client->principal, change);
}
