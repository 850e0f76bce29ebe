/* SPDX-License-Identifier: Apache-2.0
 *
 * security_plan.h -- serves the requests for ACLs, SCRAM credentials and quotas from the metadata.
 *
 * A plan function fills in the response, and writes one record with all accepted items.  The
 * response is true once this record is applied.  If the commit fails, the caller plans again with a
 * refusal.
 *
 * Responses point into the request and the plan.  Responses of the describe functions also point
 * into the metadata, so the caller encodes them before the next apply.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_SECURITY_PLAN_H
#define CLUSTER_SECURITY_PLAN_H

#include "cluster/cluster.h"
#include "cluster/credential.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"
#include "wire/describe_client_quotas.h"
#include "wire/describe_user_scram_credentials.h"
#include "wire/restore_metadata.h"

#define SECURITY_PLAN_ITEMS_MAX 10000 /* changes of one request, as in Kafka */
#define SECURITY_PLAN_NOTES_MAX 1000

struct security_outcome {
    enum wire_error error;
    const char *message; /* a string literal; NULL with NONE */
};

struct security_plan {
    const struct cluster_metadata *metadata;
    struct security_outcome refusal; /* unless NONE: the outcome of every item */
    struct arena arena;
    struct wire_writer record; /* empty: nothing changes */
    size_t change_count;
    /* The first changes in printable ASCII for the log, such as "added the ACL ...". */
    const char **notes;
    size_t note_count;
    size_t note_capacity;
};

void security_plan_init(struct security_plan *plan, const struct cluster_metadata *metadata,
                        struct security_outcome refusal);
void security_plan_free(struct security_plan *plan);

void cluster_describe_acls(struct security_plan *plan, const struct describe_acls_request *request,
                           struct describe_acls_response *response);
void cluster_plan_create_acls(struct security_plan *plan, const struct create_acls_request *request,
                              struct create_acls_response *response);
void cluster_plan_delete_acls(struct security_plan *plan, const struct delete_acls_request *request,
                              struct delete_acls_response *response);

void cluster_describe_quotas(struct security_plan *plan,
                             const struct describe_client_quotas_request *request,
                             struct describe_client_quotas_response *response);
void cluster_plan_alter_quotas(struct security_plan *plan,
                               const struct alter_client_quotas_request *request,
                               struct alter_client_quotas_response *response);

/* The cryptography and the chance that this module lacks. */
struct credential_tools {
    /* Computes both keys.  All three arrays are as long as the mechanism's hash. */
    void (*derive_keys)(enum cluster_mechanism mechanism, const uint8_t *salted_password,
                        uint8_t *stored_key, uint8_t *server_key);
    uint8_t secret[CLUSTER_SECRET_BYTES]; /* random; becomes cluster_secret() if there is none */
};

void cluster_describe_credentials(struct security_plan *plan,
                                  const struct describe_user_scram_credentials_request *request,
                                  struct describe_user_scram_credentials_response *response);
void cluster_plan_alter_credentials(struct security_plan *plan,
                                    const struct credential_tools *tools,
                                    const struct alter_user_scram_credentials_request *request,
                                    struct alter_user_scram_credentials_response *response);

/* Writes the record that creates a first administrator.  credentials: one for each mechanism, in
 * their order.  The record replaces the credentials of a user of this name, because anybody may
 * have set them while the cluster was open.  Applying it fails with DUPLICATE_RESOURCE after
 * cluster_had_first_admin().  Returns false when the credentials are invalid. */
bool cluster_plan_first_admin(const struct cluster_credential credentials[CLUSTER_MECHANISMS],
                              const uint8_t secret[CLUSTER_SECRET_BYTES],
                              struct wire_writer *record);

/* Writes the record that adds the credentials of users who have none, or nothing without such a
 * user.  secret: as in struct credential_tools. */
void cluster_plan_restore_credentials(const struct cluster_metadata *metadata,
                                      const struct restore_metadata_request *request,
                                      const uint8_t secret[CLUSTER_SECRET_BYTES],
                                      struct wire_writer *record, struct cluster_problem *problem);

#endif
