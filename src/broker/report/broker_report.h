/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_report.h -- the work of a shard for SurveyBroker and MeasureLag.
 *
 * Both only look: they send no Raft message, so a group at rest stays at rest.
 *
 * Locality: see broker/route/scatter.h.
 */
#ifndef BROKER_REPORT_BROKER_REPORT_H
#define BROKER_REPORT_BROKER_REPORT_H

#include "broker/route/scatter.h"
#include "wire/measure_lag.h"
#include "wire/survey_broker.h"

struct broker_report_work {
    struct scatter scatter;
    struct survey_broker_request wanted;
};

struct broker_report_part {
    struct scatter_part part; /* first */
    struct survey_broker_response_shard response;
};
/* Lists all replicas of each shard, and as many of its groups as the part's arena holds.  The
 * scatter lies in a struct broker_report_work. */
extern const struct scatter_type broker_report_scatter_type;

/* Lists the shard's partitions of delay topics, and as many of its share-partitions as the part's
 * arena holds.  Lifts the arena's limit. */
void backlog_report_fill(struct broker_report_part *part);

struct lag_item {
    struct scatter_item head;
    const struct measure_lag_request_place *requested;
    struct measure_lag_response_place *response;
};

/* Gives all items their offsets.  Reads times in the order of the items, within a small budget. */
extern const struct scatter_type lag_scatter_type;

#endif
