/* SPDX-License-Identifier: Apache-2.0
 *
 * letter.h -- the names that dead letters and their topics have (KIP-1191).  All values are text.
 *
 * Locality: plain data.
 */
#ifndef SHARE_LETTER_H
#define SHARE_LETTER_H

#define LETTER_TOPIC_PREFIX "dlq."
#define LETTER_TOPIC_CONSENT "errors.deadletterqueue.group.enable"

#define LETTER_HEADER_PREFIX "__dlq.errors."
#define LETTER_HEADER_TOPIC LETTER_HEADER_PREFIX "topic"
#define LETTER_HEADER_PARTITION LETTER_HEADER_PREFIX "partition"
#define LETTER_HEADER_OFFSET LETTER_HEADER_PREFIX "offset"
#define LETTER_HEADER_GROUP LETTER_HEADER_PREFIX "group"
#define LETTER_HEADER_DELIVERY_COUNT LETTER_HEADER_PREFIX "delivery.count"
#define LETTER_HEADER_MESSAGE LETTER_HEADER_PREFIX "message"

/* Flotilla's own, which letters of fa1e5126 lack. */
#define LETTER_HEADER_TOPIC_ID LETTER_HEADER_PREFIX "topic.id"
/* The timestamp of the job, as a consumer sees it; -1: the job could not be read. */
#define LETTER_HEADER_TIMESTAMP LETTER_HEADER_PREFIX "timestamp"
/* The part of its job that the letter has: "record", "headers" or "nothing". */
#define LETTER_HEADER_COPY LETTER_HEADER_PREFIX "copy"

#endif
