/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_credentials.c -- serves DescribeUserScramCredentials, and plans AlterUserScramCredentials,
 * the first administrator and the users of a back-up.
 *
 * Both responses have one result for each user.  As in Kafka, a request may name a user only once,
 * even for different mechanisms.
 *
 * Locality: the shard that owns the copy.
 */
#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/plan.h"
#include "cluster/security_plan_steps.h"

#include <stdlib.h>

typedef struct describe_user_scram_credentials_response_describe_user_scram_credentials_result
    described_user;
typedef struct alter_user_scram_credentials_request_scram_credential_upsertion upsertion;

/* A place at which a request names a user. */
struct mention {
    struct wire_string user;
    int32_t position;
    bool is_repeated;
};

static const struct security_outcome named_twice = {WIRE_ERROR_DUPLICATE_RESOURCE,
                                                    "The request names the user more than once."};
static const struct security_outcome not_found = {WIRE_ERROR_RESOURCE_NOT_FOUND,
                                                  "There is no such credential."};

static int compare_positions(const void *left, const void *right)
{
    return ((const struct mention *)left)->position - ((const struct mention *)right)->position;
}

static int compare_users(const void *left, const void *right)
{
    int order = wire_string_compare(((const struct mention *)left)->user,
                                    ((const struct mention *)right)->user);
    return order != 0 ? order : compare_positions(left, right);
}

/* Keeps the first mention of each user, and returns their number.  Sorts, because a client could
 * choose names that collide in a hash table. */
static int32_t keep_first_mentions(struct mention *mentions, int32_t count)
{
    int32_t kept = 0;
    qsort(mentions, count, sizeof *mentions, compare_users);
    for (int32_t i = 0; i < count; i++) {
        if (kept > 0 && wire_string_same(mentions[kept - 1].user, mentions[i].user)) {
            mentions[kept - 1].is_repeated = true;
        } else {
            mentions[kept++] = mentions[i];
        }
    }
    qsort(mentions, kept, sizeof *mentions, compare_positions);
    return kept;
}

/* ---- Describing ---- */

static void describe_credential(struct security_plan *plan, described_user *result,
                                const struct cluster_credential *credential)
{
    if (result->credential_infos_count == 0) {
        result->credential_infos =
            security_plan_array(plan, CLUSTER_MECHANISMS, sizeof *result->credential_infos);
    }
    result->credential_infos[result->credential_infos_count].mechanism = credential->mechanism;
    result->credential_infos[result->credential_infos_count++].iterations = credential->iterations;
}

static void describe_all(struct security_plan *plan,
                         struct describe_user_scram_credentials_response *response)
{
    const struct cluster_credential *credential = NULL;
    described_user *result = NULL;
    response->results =
        security_plan_array(plan, cluster_credential_count(plan->metadata), sizeof *result);
    while ((credential = cluster_credential_next(plan->metadata, credential)) != NULL) {
        if (result == NULL || !wire_string_same(result->user, credential->user)) {
            result = &response->results[response->results_count++];
            result->user = credential->user;
            result->error_message = wire_string_from(NULL);
        }
        describe_credential(plan, result, credential);
    }
}

static struct security_outcome describe_user(struct security_plan *plan,
                                             const struct mention *mention, described_user *result)
{
    result->user = mention->user;
    if (security_plan_is_refused(plan)) {
        return plan->refusal;
    }
    if (mention->is_repeated) {
        return named_twice;
    }
    for (int mechanism = 1; mechanism <= CLUSTER_MECHANISMS; mechanism++) {
        const struct cluster_credential *credential =
            cluster_credential_find(plan->metadata, mention->user, mechanism);
        if (credential != NULL) {
            describe_credential(plan, result, credential);
        }
    }
    return result->credential_infos_count == 0 ? not_found : (struct security_outcome){0};
}

void cluster_describe_credentials(struct security_plan *plan,
                                  const struct describe_user_scram_credentials_request *request,
                                  struct describe_user_scram_credentials_response *response)
{
    int32_t count = request->users_count > 0 ? request->users_count : 0;
    describe_user_scram_credentials_response_init(response);
    security_plan_set_result(response, plan->refusal);
    if (count == 0 && !security_plan_is_refused(plan)) {
        describe_all(plan, response);
        return;
    }
    struct mention *mentions = security_plan_array(plan, count, sizeof *mentions);
    for (int32_t i = 0; i < count; i++) {
        mentions[i] = (struct mention){.user = request->users[i].name, .position = i};
    }
    response->results_count =
        security_plan_is_refused(plan) ? count : keep_first_mentions(mentions, count);
    response->results = security_plan_array(plan, count, sizeof *response->results);
    for (int32_t i = 0; i < response->results_count; i++) {
        described_user *result = &response->results[i];
        security_plan_set_result(result, describe_user(plan, &mentions[i], result));
    }
}

/* ---- Altering ---- */

static struct security_outcome unacceptable(const char *message)
{
    return (struct security_outcome){WIRE_ERROR_UNACCEPTABLE_CREDENTIAL, message};
}

static struct security_outcome check_upsertion(const upsertion *requested)
{
    _Static_assert(CLUSTER_ITERATIONS_MIN == 4096 && CLUSTER_ITERATIONS_MAX == 16384,
                   "a message below names the limits");
    if (requested->iterations < CLUSTER_ITERATIONS_MIN ||
        requested->iterations > CLUSTER_ITERATIONS_MAX) {
        return unacceptable("A credential has 4096 to 16384 iterations.");
    }
    if (requested->salt.length < 1 || requested->salt.length > CLUSTER_SALT_BYTES_MAX) {
        return unacceptable("A salt has 1 to " PLAN_TEXT(CLUSTER_SALT_BYTES_MAX) " bytes.");
    }
    if (requested->salted_password.length != credential_key_bytes(requested->mechanism)) {
        return unacceptable("A salted password is as long as the hash of its mechanism.");
    }
    return (struct security_outcome){0};
}

/* set: NULL for a deletion. */
static struct security_outcome check_change(const struct security_plan *plan,
                                            const struct mention *mention, int8_t mechanism,
                                            const upsertion *set)
{
    struct security_outcome outcome = plan->refusal;
    if (security_plan_is_refused(plan)) {
        return outcome;
    }
    if (!credential_user_is_valid(mention->user)) {
        return unacceptable(
            "A user name has 1 to " PLAN_TEXT(CLUSTER_USER_BYTES_MAX) " bytes, none of them 0.");
    }
    if (credential_key_bytes(mechanism) == 0) {
        return (struct security_outcome){WIRE_ERROR_UNSUPPORTED_SASL_MECHANISM,
                                         "The mechanisms are SCRAM-SHA-256 and SCRAM-SHA-512."};
    }
    if (set != NULL) {
        outcome = check_upsertion(set);
    } else if (cluster_credential_find(plan->metadata, mention->user, mechanism) == NULL) {
        outcome = not_found;
    }
    return outcome.error == WIRE_ERROR_NONE && mention->is_repeated ? named_twice : outcome;
}

static void take_password(struct security_plan *plan, const struct credential_tools *tools,
                          const upsertion *set, struct credentials_changed_record_change *change)
{
    int32_t key_bytes = credential_key_bytes(set->mechanism);
    uint8_t *keys = security_plan_array(plan, 2, key_bytes);
    tools->derive_keys(set->mechanism, set->salted_password.data, keys, &keys[key_bytes]);
    change->iterations = set->iterations;
    change->salt = set->salt;
    change->stored_key = (struct wire_bytes){keys, key_bytes};
    change->server_key = (struct wire_bytes){&keys[key_bytes], key_bytes};
}

/* Adds the change to the record unless it is refused.  Positions count the deletions first. */
static struct security_outcome plan_user(struct security_plan *plan,
                                         const struct credential_tools *tools,
                                         const struct alter_user_scram_credentials_request *request,
                                         const struct mention *mention,
                                         struct credentials_changed_record *record)
{
    struct credentials_changed_record_change change = {.user = mention->user};
    const upsertion *set = NULL;
    char user[PLAN_QUOTE_BYTES];
    if (mention->position < request->deletions_count) {
        change.mechanism = request->deletions[mention->position].mechanism;
    } else {
        set = &request->upsertions[mention->position - request->deletions_count];
        change.mechanism = set->mechanism;
    }
    struct security_outcome outcome = check_change(plan, mention, change.mechanism, set);
    if (outcome.error != WIRE_ERROR_NONE) {
        return outcome;
    }
    if (set != NULL) {
        take_password(plan, tools, set, &change);
    }
    record->changes[record->changes_count++] = change;
    security_plan_note(plan, "%s the SCRAM-SHA-%d credential of user %s",
                       set != NULL ? "set" : "deleted", 8 * credential_key_bytes(change.mechanism),
                       plan_quote(user, change.user.data, wire_string_bytes(change.user)));
    return outcome;
}

void cluster_plan_alter_credentials(struct security_plan *plan,
                                    const struct credential_tools *tools,
                                    const struct alter_user_scram_credentials_request *request,
                                    struct alter_user_scram_credentials_response *response)
{
    int32_t deletions = request->deletions_count;
    int32_t count = deletions + request->upsertions_count;
    security_plan_limit(plan, count);
    struct mention *mentions = security_plan_array(plan, count, sizeof *mentions);
    for (int32_t i = 0; i < count; i++) {
        mentions[i].position = i;
        mentions[i].user =
            i < deletions ? request->deletions[i].name : request->upsertions[i - deletions].name;
    }
    count = keep_first_mentions(mentions, count);
    struct credentials_changed_record record = {.secret = {tools->secret, CLUSTER_SECRET_BYTES}};
    record.changes = security_plan_array(plan, count, sizeof *record.changes);
    alter_user_scram_credentials_response_init(response);
    response->results = security_plan_array(plan, count, sizeof *response->results);
    response->results_count = count;
    for (int32_t i = 0; i < count; i++) {
        response->results[i].user = mentions[i].user;
        security_plan_set_result(&response->results[i],
                                 plan_user(plan, tools, request, &mentions[i], &record));
    }
    if (record.changes_count > 0) {
        credentials_write_record(&plan->record, &record);
    }
}

/* ---- The first administrator ---- */

bool cluster_plan_first_admin(const struct cluster_credential credentials[CLUSTER_MECHANISMS],
                              const uint8_t secret[CLUSTER_SECRET_BYTES],
                              struct wire_writer *record)
{
    struct credentials_changed_record_change changes[CLUSTER_MECHANISMS];
    struct credentials_changed_record created = {
        .secret = {secret, CLUSTER_SECRET_BYTES},
        .first_admin = credentials[0].user,
        .changes = changes,
        .changes_count = CLUSTER_MECHANISMS,
    };
    for (int i = 0; i < CLUSTER_MECHANISMS; i++) {
        if (!credential_is_valid(&credentials[i]) || credentials[i].mechanism != i + 1 ||
            !wire_string_same(credentials[i].user, created.first_admin)) {
            return false;
        }
        changes[i] = credential_to_record(&credentials[i]);
    }
    credentials_write_record(record, &created);
    return true;
}

/* ---- The users of a back-up ---- */

void cluster_plan_restore_credentials(const struct cluster_metadata *metadata,
                                      const struct restore_metadata_request *request,
                                      const uint8_t secret[CLUSTER_SECRET_BYTES],
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    struct credentials_changed_record added = {.secret = {secret, CLUSTER_SECRET_BYTES}};
    added.changes = memory_allocate((size_t)request->credentials_count * sizeof *added.changes);
    plan_accept(problem);
    for (int32_t i = 0; i < request->credentials_count; i++) {
        const struct restore_metadata_request_credential *given = &request->credentials[i];
        const struct cluster_credential credential = {given->user,       given->mechanism,
                                                      given->iterations, given->salt,
                                                      given->stored_key, given->server_key};
        if (!credential_is_valid(&credential)) {
            plan_refuse(problem, WIRE_ERROR_UNACCEPTABLE_CREDENTIAL, "credential %d is invalid", i);
        } else if (cluster_credential_find(metadata, given->user, CLUSTER_SCRAM_SHA_256) == NULL &&
                   cluster_credential_find(metadata, given->user, CLUSTER_SCRAM_SHA_512) == NULL) {
            added.changes[added.changes_count++] = credential_to_record(&credential);
        }
    }
    if (problem->error == WIRE_ERROR_NONE && added.changes_count > 0) {
        credentials_write_record(record, &added);
    }
    memory_free(added.changes);
}
