/* SPDX-License-Identifier: Apache-2.0
 *
 * audit.h -- the log lines that say who changed what.
 *
 *     Change from 10.0.0.7:51234: User:alice has deleted topic orders
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_ACCESS_AUDIT_H
#define BROKER_ACCESS_AUDIT_H

struct request;

/* Logs a change that the sender of the request has made.  The text follows the word "has". */
void audit_change(const struct request *request, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
