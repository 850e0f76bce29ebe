/* SPDX-License-Identifier: Apache-2.0
 *
 * run.h -- the state and the parts of one redrive.
 *
 * Unless a comment says otherwise, a function returns false with the error in the run's result.
 *
 * Private: other folders use redrive.h.
 */
#ifndef REDRIVE_RUN_H
#define REDRIVE_RUN_H

#include "base/arena.h"
#include "base/map.h"
#include "base/min_max.h"
#include "base/uuid.h"
#include "redrive/redrive.h"
#include "wire/describe_share_group_offsets.h"

#define RUN_RESPONSES_MAX 256
#define RUN_RECENT_MAX 16384

struct run_partition {
    const char *topic;
    struct uuid topic_id;
    int32_t index;
    int64_t start_offset; /* as last seen, like the next */
    int64_t end_offset;   /* -1: not seen yet */
};

struct run_topic {
    int32_t count;
    struct run_partition partitions[];
};

/* Whole batches, which hold all records of a range of offsets. */
struct run_response {
    const struct run_partition *partition;
    int64_t first_offset;
    int64_t end_offset;
    struct buf *frame;
    struct wire_bytes batches;
};

/* Begins zeroed, but for the first two fields. */
struct run_reader {
    int32_t fetch_bytes;
    size_t kept_bytes_max;                            /* beside the newest response */
    struct run_response responses[RUN_RESPONSES_MAX]; /* oldest first */
    size_t response_count;
    size_t kept_bytes;
    const struct run_partition *partition; /* of the batch; NULL: there is none */
    struct wire_batch batch;
    struct wire_bytes rest; /* of the batch's response */
    struct wire_record_reader *records;
    struct wire_record record;
    int64_t offset; /* of the record */
};

/* A batch that may or may not have reached the log. */
struct run_intent {
    int64_t end_offset; /* of its letters; 0: there is no intent */
    int64_t producer_id;
    int64_t epoch;
    int64_t search_offset; /* the batch lies here or later */
    int64_t partition;
    struct uuid topic_id;
};

/* The commit for one partition of the dead-letter topic. */
struct run_place {
    int64_t offset;
    int64_t recent_offset; /* a later letter may repeat the letters from here on */
    struct run_intent intent;
};

struct run_recent {
    uint64_t hash;
    int64_t offset;
    int64_t timestamp_ms;
    uint64_t read_bytes; /* of the run, before this letter */
};

struct run_job {
    int64_t letter_offset;
    struct wire_record record;
};

struct run {
    const struct redrive_host *host;
    const struct redrive_order *order;
    struct redrive_result *result;
    struct arena arena;
    struct map topics; /* of the queue: name -> struct run_topic */
    /* The present request: */
    struct wire_writer request;
    struct buf *frame;
    struct arena decoded;
    struct wire_cursor cursor;
    enum wire_error error;
    /* The group: */
    const char *group;
    const char *member_id; /* NULL: the run has not joined */
    int32_t generation;
    int64_t commit_ms;
    /* The present partition of letters: */
    struct run_partition *letters;
    struct run_place place;
    struct run_reader letter_reader;
    struct run_reader job_reader;
    struct wire_writer letter_headers;
    struct wire_writer job_headers;
    struct run_recent recent[RUN_RECENT_MAX]; /* a ring */
    uint64_t recent_first;
    uint64_t recent_end;
    struct map recent_by_hash;
    uint64_t read_bytes;
    /* The next batch: */
    struct run_partition *target;
    enum wire_compression compression;
    struct run_job *jobs;
    size_t job_count;
    size_t job_capacity;
    struct arena job_bytes;
    int64_t producer_id;
    int16_t epoch; /* of the last batch; 0: there is no producer id */
};

/* Returns true when the run only lists the dead letters. */
static inline bool run_is_peek(const struct run *run)
{
    return run->order->is_dry_run && run->host->show != NULL;
}

/* ---- calls.c ---- */

/* Is true with a response, which is valid until the next request; otherwise sets run->error.  The
 * caller defines NAME_VERSION. */
#define RUN_CALL(run, route, name, NAME, asked, response)                                          \
    (name##_request_encode((asked), NAME##_VERSION, &(run)->request),                              \
     run_call((run), (route), NAME##_TYPE, NAME##_VERSION) &&                                      \
         name##_response_decode((response), NAME##_VERSION, &(run)->cursor))
bool run_call(struct run *run, struct redrive_route route, int16_t type, int16_t version);
/* Returns true, after a pause, when run->error calls for another try. */
bool run_retries(struct run *run, int64_t *deadline_ms);
/* Fails unless run->error is NONE. */
bool run_check(struct run *run, const char *subject);
bool run_fail(struct run *run, enum wire_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Leaves out the letter that has caused the result's error, if the order allows that.  Otherwise
 * names the letter in the problem. */
bool run_pass_failed(struct run *run, int64_t letter_offset);
const char *run_copy_text(struct run *run, struct wire_string text);
struct redrive_route run_leader_of(const struct run_partition *partition);
bool run_list_range(struct run *run, struct run_partition *partition);
/* Fails for a topic that the user may not describe, and that the queue may thus read unseen. */
bool run_check_visible(struct run *run, struct wire_string topic);
/* Describes the queue; the description is valid until the next request. */
bool run_describe_queue(struct run *run, struct describe_share_group_offsets_response_group *found);
/* Sets *name to the queue's dead-letter topic, or to "". */
bool run_find_letter_topic(struct run *run, const char **name);
/* Loads the topics of the queue.  Returns its dead-letter topic, or NULL. */
struct run_topic *run_load_queue(struct run *run, const char *name);

/* ---- parked.c ---- */

bool run_release_parked(struct run *run);

/* ---- place.c ---- */

bool run_join(struct run *run);
void run_leave(struct run *run);
bool run_load_place(struct run *run);
bool run_commit(struct run *run);
/* Returns true when the run must commit to stay a member. */
bool run_is_commit_due(const struct run *run);

/* ---- reader.c ---- */

enum run_read { RUN_READ_FOUND, RUN_READ_NONE, RUN_READ_FAILED };

/* Both go to the first batch or record in a range.  NONE is proven: the log has no such thing. */
enum run_read run_read_batch(struct run *run, struct run_reader *reader,
                             struct run_partition *partition, int64_t offset, int64_t end_offset);
enum run_read run_read_record(struct run *run, struct run_reader *reader,
                              struct run_partition *partition, int64_t offset, int64_t end_offset);
void run_reader_free(struct run_reader *reader);

static inline int64_t run_batch_end(const struct wire_batch *batch)
{
    return batch->base_offset + batch->last_offset_delta + 1;
}

/* ---- letters.c ---- */

/* Returns -1 for anything but a number up to max. */
int64_t run_parse_number(struct wire_string text, int64_t max);
/* Takes the letter reader's record.  A letter before the place is only remembered. */
bool run_take_letter(struct run *run);
void run_forget_letters(struct run *run);

/* ---- sender.c ---- */

/* Ends the intent of an earlier run if the log has its batch. */
bool run_search_intent(struct run *run);
/* Copies the job of the present letter into the next batch, and may send the jobs before. */
bool run_add_job(struct run *run, struct run_partition *target, const struct wire_record *job,
                 enum wire_compression compression);
/* Sends the waiting jobs, and moves the place to an offset behind their letters. */
bool run_send_jobs(struct run *run, int64_t end_offset);

#endif
