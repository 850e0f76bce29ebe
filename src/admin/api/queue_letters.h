/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_letters.h -- lists the dead letters of a queue, and sends them back, in the name of an
 * HTTP client.  A request works for a few seconds, and says whether letters are left.
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_QUEUE_LETTERS_H
#define ADMIN_API_QUEUE_LETTERS_H

#include "admin/api/kafka_call.h"

struct page queue_letters_list(struct kafka_call *call);
struct page queue_letters_redrive(struct kafka_call *call);

#endif
