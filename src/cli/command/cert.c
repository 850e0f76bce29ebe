/* SPDX-License-Identifier: Apache-2.0
 *
 * cert.c -- flotilla cert: makes and renews the brokers' certificates.
 *
 * The first call makes the CA as well; later ones sign with it, so a cluster can grow.
 */
#include "broker/config/identity.h"
#include "cli/command/certificate.h"
#include "cli/command/command_table.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define DEFAULT_CLUSTER "flotilla-sample"
#define DEFAULT_BROKERS "1,2,3"
#define DEFAULT_HOSTS "localhost,127.0.0.1,::1"
#define BROKERS_MAX 1000

struct plan {
    const char *directory;
    const char *cluster; /* NULL: the cluster of the CA */
    struct certificate_request request;
    int64_t brokers[BROKERS_MAX];
    int broker_count;
    bool renews_ca;
    char cluster_text[256];
};

/* Adds a broker to the plan, in ascending order and without duplicates. */
static bool add_broker(struct plan *plan, int64_t broker)
{
    int position = 0;
    while (position < plan->broker_count && plan->brokers[position] < broker) {
        position++;
    }
    if (position < plan->broker_count && plan->brokers[position] == broker) {
        return true;
    }
    if (plan->broker_count == BROKERS_MAX) {
        return tool_refuse("--for: more than %d brokers", BROKERS_MAX);
    }
    memmove(&plan->brokers[position + 1], &plan->brokers[position],
            (size_t)(plan->broker_count - position) * sizeof plan->brokers[0]);
    plan->brokers[position] = broker;
    plan->broker_count++;
    return true;
}

static bool take_brokers(struct plan *plan, const char *brokers)
{
    char *copy = strdup(brokers);
    char *rest = copy;
    bool good = true;
    for (char *text = strtok_r(copy, TOOL_LIST_SEPARATORS, &rest); text != NULL && good;
         text = strtok_r(NULL, TOOL_LIST_SEPARATORS, &rest)) {
        int64_t broker;
        good = tool_parse_number("--for", text, 1, INT32_MAX, &broker) && add_broker(plan, broker);
    }
    free(copy);
    return good;
}

/* Adds every broker that has a certificate in the directory. */
static bool find_brokers(struct plan *plan)
{
    DIR *directory = opendir(plan->directory);
    if (directory == NULL) {
        return tool_refuse("%s: %s", plan->directory, strerror(errno));
    }
    bool good = true;
    for (struct dirent *entry = readdir(directory); entry != NULL && good;
         entry = readdir(directory)) {
        char *end = NULL;
        long long broker =
            strncmp(entry->d_name, "broker", 6) == 0 ? strtoll(entry->d_name + 6, &end, 10) : 0;
        if (broker > 0 && strcmp(end, ".pem") == 0) {
            good = add_broker(plan, broker);
        }
    }
    closedir(directory);
    if (good && plan->broker_count == 0) {
        tool_fail("%s: the directory holds no certificate of a broker", plan->directory);
    }
    return good && plan->broker_count > 0;
}

/* Checks before the first write that no file exists yet. */
static bool check_free(const struct plan *plan)
{
    struct certificate_request request = plan->request;
    for (int i = 0; i < plan->broker_count; i++) {
        request.broker = plan->brokers[i];
        if (!certificate_check_free(plan->directory, &request)) {
            return false;
        }
    }
    return true;
}

/* Settles the name of the cluster, which is part of every certificate and must be the same in all.
 */
static bool settle_cluster(struct plan *plan, const struct certificate_authority *ca)
{
    bool is_said = certificate_authority_cluster(ca, plan->cluster_text, sizeof plan->cluster_text);
    if (plan->cluster == NULL && !is_said) {
        return tool_refuse("the authority in %s does not name its cluster: add --cluster",
                           plan->directory);
    }
    if (plan->cluster != NULL && is_said && strcmp(plan->cluster, plan->cluster_text) != 0) {
        return tool_refuse("the authority in %s belongs to cluster %s, not to %s", plan->directory,
                           plan->cluster_text, plan->cluster);
    }
    plan->request.cluster = plan->cluster != NULL ? plan->cluster : plan->cluster_text;
    return true;
}

static bool take_ca(struct plan *plan, struct certificate_authority *ca)
{
    if (!plan->request.is_renewal && !certificate_authority_exists(ca)) {
        plan->request.cluster = plan->cluster != NULL ? plan->cluster : DEFAULT_CLUSTER;
        return certificate_authority_make(ca, &plan->request);
    }
    return certificate_authority_load(ca) && settle_cluster(plan, ca) &&
           certificate_authority_outlive(ca, &plan->request, &plan->renews_ca);
}

static bool make_all(struct plan *plan)
{
    struct certificate_authority ca =
        certificate_authority_for(plan->directory, CERTIFICATE_BROKER);
    bool good = take_ca(plan, &ca);
    for (int i = 0; i < plan->broker_count && good; i++) {
        plan->request.broker = plan->brokers[i];
        good = certificate_make(&ca, &plan->request);
    }
    certificate_authority_free(&ca);
    return good;
}

static void print_result(const struct tool_options *options, const struct plan *plan)
{
    json_t *brokers = json_array();
    for (int i = 0; i < plan->broker_count; i++) {
        json_array_append_new(brokers, json_integer(plan->brokers[i]));
    }
    if (options->json) {
        tool_print_json(json_pack("{ss ss so}", "directory", plan->directory, "cluster",
                                  plan->request.cluster, "brokers", brokers));
        return;
    }
    char *text = json_dumps(brokers, JSON_COMPACT);
    printf("%s the certificates of brokers %.*s of cluster %s in %s\n",
           plan->request.is_renewal ? "renewed" : "made", (int)strlen(text) - 2, text + 1,
           plan->request.cluster, plan->directory);
    if (plan->renews_ca) {
        printf("renewed %s/ca.pem as well: copy it to every broker\n", plan->directory);
    }
    free(text);
    json_decref(brokers);
}

static int run_cert(const struct tool_options *options)
{
    const char *brokers = tool_take_option(options, "--for");
    const char *hosts = tool_take_option(options, "--hosts");
    bool is_renewal = tool_has_flag(options, "--renew");
    struct plan plan = {.directory = tool_take_option(options, "--directory"),
                        .cluster = tool_take_option(options, "--cluster"),
                        .request = {.use = CERTIFICATE_BROKER,
                                    .hosts = hosts != NULL || is_renewal ? hosts : DEFAULT_HOSTS,
                                    .days = CERTIFICATE_DAYS_DEFAULT,
                                    .is_renewal = is_renewal}};
    if (plan.directory == NULL) {
        return tool_usage("cert needs --directory");
    }
    if (plan.cluster != NULL && !cluster_name_is_good(plan.cluster)) {
        return tool_usage("--cluster: '%.80s' is not allowed; " CLUSTER_NAME_RULE, plan.cluster);
    }
    if (!tool_take_number(options, "--days", 1, CERTIFICATE_DAYS_MAX, &plan.request.days)) {
        return TOOL_USAGE;
    }
    if ((brokers != NULL || !is_renewal) &&
        !take_brokers(&plan, brokers != NULL ? brokers : DEFAULT_BROKERS)) {
        return TOOL_USAGE;
    }
    if (!is_renewal && mkdir(plan.directory, 0700) != 0 && errno != EEXIST) {
        return tool_fail("%s: %s", plan.directory, strerror(errno));
    }
    bool is_ready = is_renewal ? brokers != NULL || find_brokers(&plan) : check_free(&plan);
    if (!is_ready || !make_all(&plan)) {
        return TOOL_FAILED;
    }
    print_result(options, &plan);
    return TOOL_DONE;
}

const struct tool_command command_cert = {
    .group = "cert",
    .name = "",
    .usage = "--directory DIR",
    .text = "Makes or renews the certificates of brokers.",
    .details = "Makes an authority if the directory has none.  See also cert listener and cert\n"
               "client.",
    .options = TOOL_OPTIONS({"--directory", 'd', "DIR", "the place of authority and certificates"},
                            {"--days", 0, "N", "days of validity (default 825)"},
                            {"--renew", 0, NULL, "renew what exists, and keep its key"},
                            {"--hosts", 0, "LIST", "the names and addresses that others dial"},
                            {"--cluster", 0, "NAME", "the cluster_name of the brokers"},
                            {"--for", 0, "LIST", "the ids of the brokers (default 1,2,3)"}),
    .examples = TOOL_EXAMPLES("flotilla cert --directory certs --for 4"),
    .is_local = true,
    .run = run_cert,
};
