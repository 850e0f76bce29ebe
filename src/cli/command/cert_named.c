/* SPDX-License-Identifier: Apache-2.0
 *
 * cert_named.c -- flotilla cert listener and flotilla cert client: make and renew one
 * certificate with a name.
 */
#include "cli/command/certificate.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* A name is part of a path and of a principal, and needs escapes in neither. */
static bool is_good_name(const char *name)
{
    size_t length = strlen(name);
    return length > 0 && length <= CERTIFICATE_NAME_BYTES_MAX &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@") ==
               length;
}

static int read_request(const struct tool_options *options, struct certificate_request *request)
{
    bool is_client = request->use == CERTIFICATE_CLIENT;
    request->name = tool_positional(options, 0);
    request->hosts = tool_take_option(options, "--hosts");
    request->is_renewal = tool_has_flag(options, "--renew");
    request->days = CERTIFICATE_DAYS_DEFAULT;
    if (request->name == NULL || !is_good_name(request->name)) {
        return tool_usage(
            "the certificate needs a name of up to 64 letters, digits, '.', '_', '-', '@'");
    }
    if (!is_client && !request->is_renewal && request->hosts == NULL) {
        return tool_usage("cert listener needs --hosts: the names and addresses that clients dial");
    }
    return tool_take_number(options, "--days", 1, CERTIFICATE_DAYS_MAX, &request->days)
               ? TOOL_DONE
               : TOOL_USAGE;
}

/* Loads the CA.  The first client's certificate makes the clients' CA. */
static bool take_ca(struct certificate_authority *ca, const struct certificate_request *request,
                    bool *is_renewed)
{
    if (request->is_renewal || certificate_authority_exists(ca)) {
        return certificate_authority_load(ca) &&
               certificate_authority_outlive(ca, request, is_renewed);
    }
    if (request->use == CERTIFICATE_LISTENER) {
        return tool_refuse(
            "%s has no authority yet: run flotilla cert --directory %s --cluster NAME first",
            ca->directory, ca->directory);
    }
    if (mkdir(ca->directory, 0700) != 0 && errno != EEXIST) {
        return tool_refuse("%s: %s", ca->directory, strerror(errno));
    }
    return certificate_authority_make(ca, request);
}

static void print_result(const struct tool_options *options, const struct certificate_authority *ca,
                         const struct certificate_request *request, bool is_ca_renewed)
{
    char certificate[CERTIFICATE_PATH_BYTES_MAX];
    char key[CERTIFICATE_PATH_BYTES_MAX];
    char signer[CERTIFICATE_PATH_BYTES_MAX];
    certificate_path(certificate, ca->directory, request, ".pem");
    certificate_path(key, ca->directory, request, ".key");
    certificate_authority_path(signer, ca, ".pem");
    if (options->json) {
        tool_print_json(json_pack("{so so so sb}", "certificate", tool_json_text(certificate),
                                  "key", tool_json_text(key), "authority", tool_json_text(signer),
                                  "authority_renewed", is_ca_renewed));
        return;
    }
    printf("%s %s with the key %s, signed by %s\n", request->is_renewal ? "renewed" : "made",
           certificate, key, signer);
    if (request->use == CERTIFICATE_CLIENT) {
        printf("the principal is User:CN=%s, unless the listener has principal_rules\n",
               request->name);
    }
    if (is_ca_renewed) {
        printf("renewed %s as well: replace every copy of it\n", signer);
    }
}

static int make(const struct tool_options *options, enum certificate_use use)
{
    struct certificate_request request = {.use = use};
    const char *directory = tool_take_option(options, "--directory");
    if (read_request(options, &request) != TOOL_DONE) {
        return TOOL_USAGE;
    }
    if (directory == NULL) {
        return tool_usage("cert needs --directory");
    }
    struct certificate_authority ca = certificate_authority_for(directory, use);
    bool is_ca_renewed = false;
    bool good = (request.is_renewal || certificate_check_free(directory, &request)) &&
                take_ca(&ca, &request, &is_ca_renewed) && certificate_make(&ca, &request);
    if (good) {
        print_result(options, &ca, &request, is_ca_renewed);
    }
    certificate_authority_free(&ca);
    return good ? TOOL_DONE : TOOL_FAILED;
}

static int run_cert_listener(const struct tool_options *options)
{
    return make(options, CERTIFICATE_LISTENER);
}

static int run_cert_client(const struct tool_options *options)
{
    return make(options, CERTIFICATE_CLIENT);
}

const struct tool_command command_cert_listener = {
    .group = "cert",
    .name = "listener",
    .usage = "NAME --directory DIR --hosts LIST",
    .text = "Makes or renews the certificate that a listener shows to clients.",
    .details = "Clients trust DIR/ca.pem.",
    .options = TOOL_OPTIONS({"--directory", 'd', "DIR", "the place of authority and certificates"},
                            {"--days", 0, "N", "days of validity (default 825)"},
                            {"--renew", 0, NULL, "renew what exists, and keep its key"},
                            {"--hosts", 0, "LIST", "the names and addresses that others dial"}),
    .examples = TOOL_EXAMPLES("flotilla cert listener outside -d certs --hosts kafka.example.com"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_cert_listener,
};

const struct tool_command command_cert_client = {
    .group = "cert",
    .name = "client",
    .usage = "NAME --directory DIR",
    .text = "Makes or renews the certificate of a client.",
    .details = "Listeners trust DIR/clients-ca.pem.",
    .options = TOOL_OPTIONS({"--directory", 'd', "DIR", "the place of authority and certificates"},
                            {"--days", 0, "N", "days of validity (default 825)"},
                            {"--renew", 0, NULL, "renew what exists, and keep its key"}),
    .examples = TOOL_EXAMPLES("flotilla cert client monitor -d certs --days 90"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_cert_client,
};
