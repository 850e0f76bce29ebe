/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_environment.c -- see kafka_environment.h.
 */
#include "daemon/kafka_environment.h"

#include "base/trace.h"
#include "base/units.h"
#include "base/uuid.h"
#include "cluster/topic_config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LIST_BYTES_MAX 4096

struct reader {
    struct kafka_variables variables;
    struct broker_config *config;
    struct kafka_environment_notes *notes;
    struct config_faults *faults;
};

/* Adds to a text.  Returns false, and leaves the text as it was, when the addition does not fit. */
__attribute__((format(printf, 3, 4))) static bool append(char *text, size_t size,
                                                         const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    bool fits = (size_t)vsnprintf(text + used, size - used, format, arguments) < size - used;
    va_end(arguments);
    if (!fits) {
        text[used] = 0;
    }
    return fits;
}

static const struct kafka_variable *take(struct reader *reader, const char *config)
{
    return kafka_variables_take(&reader->variables, config);
}

/* Takes two names of one config, of which the first wins. */
static const struct kafka_variable *take_either(struct reader *reader, const char *first,
                                                const char *second)
{
    const struct kafka_variable *winner = take(reader, first);
    const struct kafka_variable *other = take(reader, second);
    return winner != NULL ? winner : other;
}

static void set_key(struct reader *reader, const struct kafka_variable *origin, const char *key,
                    const char *text)
{
    char error[512];
    if (!broker_config_set(reader->config, config_row_find(key), text, error, sizeof error)) {
        config_faults_add(reader->faults, "%s: %s", origin->name, error);
    }
}

static void note_name(char *names, size_t size, const struct kafka_variable *variable)
{
    if (strstr(names, ", ...") == NULL &&
        !append(names, size - strlen(", ..."), "%s%s", *names != 0 ? ", " : "", variable->name)) {
        (void)append(names, size, ", ...");
    }
}

static void ignore(struct reader *reader, const struct kafka_variable *variable)
{
    note_name(reader->notes->ignored, sizeof reader->notes->ignored, variable);
}

/* ---- The broker and its cluster ---- */

static void read_node_id(struct reader *reader)
{
    const struct kafka_variable *id = take_either(reader, "node.id", "broker.id");
    if (id == NULL) {
        return;
    }
    if (strcmp(id->value, "0") == 0) {
        reader->config->broker_id = KAFKA_NODE_ZERO_ID;
        reader->notes->has_node_zero = true;
    } else if (strcmp(id->value, "-1") == 0) { /* asks ZooKeeper for an id */
        ignore(reader, id);
    } else {
        set_key(reader, id, "broker_id", id->value);
    }
}

static void read_voters(struct reader *reader, const struct kafka_variable *voters)
{
    char text[LIST_BYTES_MAX] = "";
    bool fits = true;
    for (const char *voter = voters->value; *voter != 0; voter += strcspn(voter, ",")) {
        voter += strspn(voter, ", \t\r\n");
        if (strncmp(voter, "0@", 2) == 0) {
            reader->notes->has_node_zero = true;
            fits &= append(text, sizeof text, "%d", KAFKA_NODE_ZERO_ID);
            voter++;
        }
        fits &= append(text, sizeof text, "%.*s,", (int)strcspn(voter, ","), voter);
    }
    set_key(reader, voters, "controllers", fits ? text : "a list that is too long");
}

/* Returns true when the variables name other brokers, and listeners of which none is for those. */
static bool lacks_listener_for_brokers(const struct broker_config *config)
{
    bool is_alone = true;
    for (size_t i = 0; i < config->controller_count; i++) {
        is_alone &= config->controllers[i].id == config->broker_id;
    }
    for (size_t i = 0; i < config->listener_count; i++) {
        if (config->listeners[i].purpose == LISTENER_FOR_BROKERS) {
            return false;
        }
    }
    return !is_alone && config->listener_count > 0;
}

/* Refuses the forms of Kafka's clusters that would end as brokers without each other. */
static void read_cluster(struct reader *reader)
{
    const struct kafka_variable *roles = take(reader, "process.roles");
    const struct kafka_variable *voters = take(reader, "controller.quorum.voters");
    const struct kafka_variable *servers = take(reader, "controller.quorum.bootstrap.servers");
    if (roles != NULL && strstr(roles->value, "broker") == NULL) {
        config_faults_add(
            reader->faults,
            "%s: every Flotilla node is a broker: remove the nodes "
            "that are only controllers, give each broker a listener for controllers, and "
            "name the brokers in KAFKA_CONTROLLER_QUORUM_VOTERS",
            roles->name);
    } else if (voters != NULL) {
        read_voters(reader, voters);
        if (reader->faults->count == 0 && lacks_listener_for_brokers(reader->config)) {
            config_faults_add(
                reader->faults,
                "%s: the brokers cannot reach each other: add a listener for "
                "controllers to KAFKA_LISTENERS, and name it in KAFKA_CONTROLLER_LISTENER_NAMES",
                voters->name);
        }
    } else if (servers != NULL && (strchr(servers->value, ',') != NULL ||
                                   (roles != NULL && strstr(roles->value, "controller") == NULL))) {
        config_faults_add(reader->faults,
                          "%s: Flotilla needs the ids of the controllers too: set "
                          "KAFKA_CONTROLLER_QUORUM_VOTERS to id@host:port of each",
                          servers->name);
    } else if (servers != NULL) {
        ignore(reader, servers);
    }
    reader->notes->expects_zookeeper = take(reader, "zookeeper.connect") != NULL && voters == NULL;
}

static void read_cluster_id(struct reader *reader)
{
    struct uuid id;
    const struct kafka_variable *variable = take_either(reader, "cluster.id", "kraft.cluster.id");
    if (variable == NULL) {
        return;
    }
    if (uuid_parse(&id, variable->value, strlen(variable->value))) {
        set_key(reader, variable, "founding_cluster_id", variable->value);
    } else {
        ignore(reader, variable);
    }
}

static void read_directory(struct reader *reader)
{
    const struct kafka_variable *directories = take_either(reader, "log.dirs", "log.dir");
    if (directories != NULL && strchr(directories->value, ',') != NULL) {
        config_faults_add(reader->faults,
                          "%s: a Flotilla broker has one data directory: name only one",
                          directories->name);
    } else if (directories != NULL) {
        set_key(reader, directories, "data_directory", directories->value);
    }
}

/* ---- Security ---- */

static void read_authorization(struct reader *reader)
{
    static const char *const builtin[] = {"org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                          "kafka.security.authorizer.AclAuthorizer"};
    const struct kafka_variable *authorizer = take(reader, "authorizer.class.name");
    const struct kafka_variable *super_users = take(reader, "super.users");
    if (super_users != NULL) {
        set_key(reader, super_users, "super_users", super_users->value);
    }
    if (authorizer == NULL) {
        return;
    }
    if (strcmp(authorizer->value, builtin[0]) == 0 || strcmp(authorizer->value, builtin[1]) == 0) {
        reader->config->authorization = true;
    } else {
        config_faults_add(reader->faults,
                          "%s: Flotilla loads no Java classes; it has the ACLs of %s",
                          authorizer->name, builtin[0]);
    }
}

static bool asks_for_security(const struct kafka_variable *variable)
{
    static const char *const words[] = {
        ".authorizer.", ".delegation.", ".jaas.",       ".kerberos.", ".keystore.",
        ".password.",   ".passwords.",  ".principal.",  ".sasl.",     ".security.",
        ".ssl.",        ".tls.",        ".truststore.", ".user.",     ".users."};
    char dotted[KAFKA_VARIABLE_NAME_BYTES_MAX + 2];
    snprintf(dotted, sizeof dotted, ".%s.", variable->config);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strstr(dotted, words[i]) != NULL) {
            return strcasecmp(variable->value, "PLAINTEXT") != 0 &&
                   strcasecmp(variable->value, "false") != 0;
        }
    }
    return strstr(variable->value, "java.security.auth.login.config") != NULL; /* KAFKA_OPTS */
}

/* The faults leave out the values, which may be passwords. */
static void refuse_security(struct reader *reader)
{
    for (size_t i = 0; i < reader->variables.count; i++) {
        struct kafka_variable *variable = &reader->variables.items[i];
        if (!variable->is_taken && asks_for_security(variable)) {
            variable->is_taken = true;
            config_faults_add(
                reader->faults,
                "%s: Flotilla does not translate this setting of security: remove it, "
                "or set up TLS and SASL with Flotilla's own key listeners",
                variable->name);
        }
    }
}

/* Returns the remedy for a variable that is more than tuning, or NULL. */
static const char *remedy_for(const struct kafka_variable *variable)
{
    if (strcmp(variable->config, "delete.topic.enable") == 0 &&
        strcasecmp(variable->value, "false") == 0) {
        return "Flotilla has no such switch: remove it, and deny Delete with an ACL";
    }
    if (strstr(variable->config, ".class.name") != NULL ||
        strcmp(variable->config, "config.providers") == 0) {
        return "Flotilla loads no Java classes: remove it";
    }
    return NULL;
}

static void judge_the_rest(struct reader *reader)
{
    for (size_t i = 0; i < reader->variables.count; i++) {
        const struct kafka_variable *variable = &reader->variables.items[i];
        if (variable->is_taken) {
            continue;
        }
        const char *remedy = remedy_for(variable);
        if (remedy != NULL) {
            config_faults_add(reader->faults, "%s: %s", variable->name, remedy);
        } else {
            ignore(reader, variable);
        }
    }
}

/* ---- Configs that Flotilla has under Kafka's names ---- */

/* Kafka writes "no limit" as -1, or as the largest number of the config's type. */
static void set_broker_config(struct reader *reader, const struct config_row *row,
                              const struct kafka_variable *variable)
{
    char *end = NULL;
    double number = strtod(variable->value, &end);
    bool is_limit =
        row->type == CONFIG_UINT && strstr(row->kafka_name, "max.") != NULL && *end == 0;
    if (is_limit && strcmp(variable->value, "-1") == 0) {
        ignore(reader, variable);
    } else if (is_limit && number > (double)row->max) {
        struct units_text highest;
        snprintf(highest.text, sizeof highest.text, "%llu", (unsigned long long)row->max);
        set_key(reader, variable, row->name, highest.text);
        note_name(reader->notes->lowered, sizeof reader->notes->lowered, variable);
    } else {
        set_key(reader, variable, row->name, variable->value);
    }
}

static void read_broker_configs(struct reader *reader)
{
    for (size_t i = 0; i < reader->variables.count; i++) {
        const struct kafka_variable *variable = &reader->variables.items[i];
        for (size_t j = 0; j < config_row_count() && !variable->is_taken; j++) {
            const struct config_row *row = config_row_at(j);
            if (*row->kafka_name != 0 && strcmp(row->kafka_name, variable->config) == 0) {
                set_broker_config(reader, row, take(reader, row->kafka_name));
            }
        }
    }
}

/* Takes the variable for the default of a topic config, and writes its value.  Milliseconds win
 * over minutes, and minutes over hours.  Returns NULL when there is none. */
static const struct kafka_variable *take_topic_default(struct reader *reader,
                                                       const struct topic_config_row *row,
                                                       const char **value,
                                                       struct units_text *number)
{
    static const struct {
        const char *config;
        const char *synonym;
        int64_t factor;
    } coarser[] = {
        {"log.retention.ms", "log.retention.minutes", 60000},
        {"log.retention.ms", "log.retention.hours", 3600000},
        {"log.roll.ms", "log.roll.hours", 3600000},
    };
    const struct kafka_variable *found = take(reader, row->broker_name);
    *value = found != NULL ? found->value : NULL;
    for (size_t i = 0; i < sizeof coarser / sizeof coarser[0]; i++) {
        const struct kafka_variable *other = strcmp(coarser[i].config, row->broker_name) == 0
                                                 ? take(reader, coarser[i].synonym)
                                                 : NULL;
        if (found != NULL || other == NULL) {
            continue;
        }
        int64_t amount = 0;
        found = other;
        *value = other->value; /* -1, or a value that the row refuses */
        if (units_parse_number(other->value, &amount)) {
            amount =
                amount < INT64_MAX / coarser[i].factor ? amount * coarser[i].factor : INT64_MAX;
            snprintf(number->text, sizeof number->text, "%lld", (long long)amount);
            *value = number->text;
        }
    }
    return found;
}

static void read_topic_defaults(struct reader *reader)
{
    char text[LIST_BYTES_MAX];
    broker_config_format(reader->config, config_row_find("topic_defaults"), text, sizeof text);
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const char *value = NULL;
        struct units_text number;
        char reason[128];
        const struct kafka_variable *variable =
            row->honoured && *row->broker_name != 0
                ? take_topic_default(reader, row, &value, &number)
                : NULL;
        if (variable == NULL) {
            continue;
        }
        if (topic_config_check(row, value, strlen(value), reason, sizeof reason) != NULL) {
            config_faults_add(reader->faults, "%s: the value '%.100s' %s", variable->name,
                              variable->value, reason);
        } else if (append(text, sizeof text, ",%s=%s", row->name, value)) {
            set_key(reader, variable, "topic_defaults", text);
        } else {
            config_faults_add(reader->faults, "%s: the value is too long", variable->name);
        }
    }
}

void kafka_environment_read(char *const *environment, kafka_host_resolver *resolve,
                            struct broker_config *config, struct kafka_environment_notes *notes,
                            struct config_faults *faults)
{
    struct reader reader = {.config = config, .notes = notes, .faults = faults};
    kafka_variables_collect(&reader.variables, environment);
    kafka_listeners_read(&reader.variables, resolve, config, faults);
    read_node_id(&reader);
    read_cluster(&reader);
    read_cluster_id(&reader);
    read_directory(&reader);
    read_authorization(&reader);
    refuse_security(&reader);
    read_broker_configs(&reader);
    read_topic_defaults(&reader);
    judge_the_rest(&reader);
    kafka_variables_free(&reader.variables);
}

void kafka_environment_warn(const struct kafka_environment_notes *notes)
{
    if (*notes->ignored != 0) {
        trace_warn("These variables have no effect in Flotilla: %s", notes->ignored);
    }
    if (*notes->lowered != 0) {
        trace_warn(
            "These variables exceed the limits of Flotilla, which uses its highest values: %s",
            notes->lowered);
    }
    if (notes->has_node_zero) {
        trace_warn("Flotilla has no broker 0, so that broker has the id %d", KAFKA_NODE_ZERO_ID);
    }
    if (notes->expects_zookeeper) {
        trace_warn("Flotilla uses no ZooKeeper, so this broker forms a cluster of its own: for "
                   "several brokers set KAFKA_CONTROLLER_QUORUM_VOTERS");
    }
}
