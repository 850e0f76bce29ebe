/* SPDX-License-Identifier: Apache-2.0
 *
 * user.c -- flotilla user: creates, lists and deletes users, and changes their passwords.
 *
 * A user gets a credential for both SCRAM mechanisms, so every client works and no old password
 * survives a change.  Kafka's protocol alters one credential of a user in each request.
 */
#include "auth/scram.h"
#include "cli/client/admin_client.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cluster/credential.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/describe_user_scram_credentials.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define HASH_COUNT 2

typedef struct describe_user_scram_credentials_response_describe_user_scram_credentials_result
    described_user;

static const char *mechanism_of(int hash)
{
    return hash == SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

/* Returns the hash whose credential changes at a position.  The tool's own comes last, as users
 * who change their own password need the old one for both requests. */
static enum scram_hash hash_at(const struct tool_options *options, int position)
{
    bool uses_256 = security_mechanism_is(options->security, mechanism_of(SCRAM_SHA_256));
    return uses_256 == (position == HASH_COUNT - 1) ? SCRAM_SHA_256 : SCRAM_SHA_512;
}

/* ---- Reading ---- */

static json_t *row_of(const described_user *user)
{
    json_t *mechanisms = json_object();
    for (int32_t i = 0; i < user->credential_infos_count; i++) {
        json_object_set_new(mechanisms, mechanism_of(user->credential_infos[i].mechanism),
                            json_pack("{si}", "iterations", user->credential_infos[i].iterations));
    }
    return json_pack("{so so}", "user", tool_json_view(user->user), "mechanisms", mechanisms);
}

/* Appends {user, mechanisms} of one user, if it exists.  name NULL: of all users. */
static int describe(struct admin_client *admin, const char *name, json_t *rows)
{
    struct describe_user_scram_credentials_request_user_name only = {.name =
                                                                         wire_string_from(name)};
    const struct describe_user_scram_credentials_request request = {
        .users = &only, .users_count = name != NULL ? 1 : -1};
    struct describe_user_scram_credentials_response response;
    if (!ADMIN_CALL_ANY(admin, describe_user_scram_credentials, &request, &response)) {
        return admin_report(admin);
    }
    int status = admin_check_error("users", response.error_code, response.error_message);
    for (int32_t i = 0; i < response.results_count && status == TOOL_DONE; i++) {
        const described_user *user = &response.results[i];
        if (user->error_code != WIRE_ERROR_RESOURCE_NOT_FOUND) {
            status = admin_check_error("users", user->error_code, user->error_message);
            json_array_append_new(rows, row_of(user));
        }
    }
    return status;
}

static void print_user(const json_t *row)
{
    const char *mechanism;
    json_t *credential;
    printf("%s", member_text(row, "user"));
    json_object_foreach(json_object_get(row, "mechanisms"), mechanism, credential)
    {
        printf("  %s", mechanism);
    }
    printf("\n");
}

static int run_user_list(const struct tool_options *options)
{
    json_t *rows = json_array();
    int status = describe(options->admin, NULL, rows);
    if (status == TOOL_DONE) {
        tool_print_rows(options, rows, print_user, "no users");
    }
    json_decref(rows);
    return status;
}

/* ---- Changing ---- */

/* Sends one change, and counts it unless the credential to delete was missing. */
static int alter(struct admin_client *admin, const char *name,
                 const struct alter_user_scram_credentials_request *request, int *change_count)
{
    struct alter_user_scram_credentials_response response;
    if (!ADMIN_CALL_ANY(admin, alter_user_scram_credentials, request, &response) ||
        !admin_expect(admin, response.results_count == 1)) {
        return admin_report(admin);
    }
    int16_t error = response.results->error_code;
    if (request->deletions_count > 0 && error == WIRE_ERROR_RESOURCE_NOT_FOUND) {
        return TOOL_DONE;
    }
    *change_count += error == WIRE_ERROR_NONE;
    return admin_check_error(name, error, response.results->error_message);
}

static int set_credentials(const struct tool_options *options, const char *name,
                           const char *password, int32_t iterations)
{
    int status = TOOL_DONE;
    int change_count = 0;
    for (int i = 0; i < HASH_COUNT && status == TOOL_DONE; i++) {
        uint8_t salted_password[SCRAM_KEY_BYTES_MAX];
        struct scram_credential credential = {.hash = hash_at(options, i),
                                              .iterations = (uint32_t)iterations,
                                              .salt_bytes = SCRAM_SALT_BYTES};
        if (RAND_bytes(credential.salt, SCRAM_SALT_BYTES) != 1) {
            return tool_fail("OpenSSL has no random numbers");
        }
        scram_salt_password(&credential, password, strlen(password), salted_password);
        struct alter_user_scram_credentials_request_scram_credential_upsertion upsertion = {
            .name = wire_string_from(name),
            .mechanism = (int8_t)credential.hash,
            .iterations = iterations,
            .salt = {credential.salt, SCRAM_SALT_BYTES},
            .salted_password = {salted_password, (int32_t)scram_key_bytes(credential.hash)}};
        const struct alter_user_scram_credentials_request request = {.upsertions = &upsertion,
                                                                     .upsertions_count = 1};
        status = alter(options->admin, name, &request, &change_count);
        explicit_bzero(salted_password, sizeof salted_password);
    }
    if (status != TOOL_DONE && change_count > 0) {
        tool_fail("%s: the new password may hold for %s alone; run flotilla user password", name,
                  mechanism_of(hash_at(options, 0)));
    }
    return status;
}

static int take_new_password(const struct tool_options *options, const char *name,
                             struct secret *password)
{
    const char *path = tool_take_option(options, "--new-password-file");
    const char *problem =
        path != NULL ? secret_read(password, path) : secret_ask(password, "New password", name);
    if (path != NULL && problem != NULL) {
        return tool_usage("--new-password-file: %s", problem);
    }
    if (path != NULL) {
        secret_note_blanks(password, "--new-password-file");
        return TOOL_DONE;
    }
    if (problem != NULL) {
        return tool_usage("%s: add --new-password-file FILE", problem);
    }
    struct secret again;
    bool is_same = secret_ask(&again, "Repeat the new password", name) == NULL &&
                   strcmp(again.text, password->text) == 0;
    secret_wipe(&again);
    return is_same ? TOOL_DONE : tool_usage("the two passwords differ; nothing was changed");
}

/* Keeps a mistyped name from replacing a password, or from making a user. */
static int check_existence(const struct tool_options *options, const char *name, bool is_new)
{
    json_t *rows = json_array();
    int status = describe(options->admin, name, rows);
    bool exists = json_array_size(rows) > 0;
    json_decref(rows);
    if (status != TOOL_DONE || exists != is_new) {
        return status;
    }
    return exists ? tool_fail(
                        "%s: the user exists already; flotilla user password changes the password",
                        name)
                  : tool_fail("%s: there is no such user", name);
}

static int report(const struct tool_options *options, const char *name, const char *outcome)
{
    return tool_report(options,
                       json_pack("{so ss}", "user", tool_json_text(name), "outcome", outcome),
                       "user %s: %s\n", tool_shown(name), outcome);
}

/* Returns the user's name, or NULL after a message. */
static const char *take_name(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    if (name == NULL || *name == 0 || strlen(name) > CLUSTER_USER_BYTES_MAX) {
        tool_usage("the command needs the name of a user, of up to %d bytes",
                   CLUSTER_USER_BYTES_MAX);
        return NULL;
    }
    return name;
}

static int set_password(const struct tool_options *options, bool is_new)
{
    const char *name = take_name(options);
    int64_t iterations = SCRAM_ITERATIONS_MIN;
    if (name == NULL || !tool_take_number(options, "--iterations", SCRAM_ITERATIONS_MIN,
                                          SCRAM_ITERATIONS_MAX, &iterations)) {
        return TOOL_USAGE;
    }
    struct secret password;
    int status = check_existence(options, name, is_new);
    if (status == TOOL_DONE) {
        status = take_new_password(options, name, &password);
    }
    if (status == TOOL_DONE) {
        status = set_credentials(options, name, password.text, (int32_t)iterations);
    }
    secret_wipe(&password);
    return status == TOOL_DONE ? report(options, name, is_new ? "created" : "changed") : status;
}

static int run_user_create(const struct tool_options *options)
{
    return set_password(options, true);
}

static int run_user_password(const struct tool_options *options)
{
    return set_password(options, false);
}

static int run_user_delete(const struct tool_options *options)
{
    const char *name = take_name(options);
    int status = name != NULL ? TOOL_DONE : TOOL_USAGE;
    int change_count = 0;
    for (int i = 0; i < HASH_COUNT && status == TOOL_DONE; i++) {
        struct alter_user_scram_credentials_request_scram_credential_deletion deletion = {
            .name = wire_string_from(name), .mechanism = (int8_t)hash_at(options, i)};
        const struct alter_user_scram_credentials_request request = {.deletions = &deletion,
                                                                     .deletions_count = 1};
        status = alter(options->admin, name, &request, &change_count);
    }
    if (status != TOOL_DONE) {
        return status;
    }
    return change_count > 0 ? report(options, name, "deleted")
                            : tool_fail("%s: there is no such user", name);
}

const struct tool_command command_user_create = {
    .group = "user",
    .name = "create",
    .usage = "NAME",
    .text = "Creates a user for SCRAM and PLAIN.",
    .options = TOOL_OPTIONS(
        {"--new-password-file", 0, "FILE", "the new password (default: ask on the terminal)"},
        {"--iterations", 0, "N", "rounds of hashing (default 4096)"}),
    .examples = TOOL_EXAMPLES("flotilla user create alice"),
    .positionals_max = 1,
    .run = run_user_create,
};

const struct tool_command command_user_password = {
    .group = "user",
    .name = "password",
    .usage = "NAME",
    .text = "Changes the password of a user.",
    .options = TOOL_OPTIONS(
        {"--new-password-file", 0, "FILE", "the new password (default: ask on the terminal)"},
        {"--iterations", 0, "N", "rounds of hashing (default 4096)"}),
    .examples = TOOL_EXAMPLES("flotilla user password alice --new-password-file alice.password"),
    .positionals_max = 1,
    .run = run_user_password,
};

const struct tool_command command_user_list = {
    .group = "user",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the users.",
    .examples = TOOL_EXAMPLES("flotilla user list"),
    .run = run_user_list,
};

const struct tool_command command_user_delete = {
    .group = "user",
    .name = "delete",
    .alias = "rm",
    .usage = "NAME",
    .text = "Deletes a user, whose ACLs and quotas stay.",
    .examples = TOOL_EXAMPLES("flotilla user delete alice"),
    .positionals_max = 1,
    .run = run_user_delete,
};
