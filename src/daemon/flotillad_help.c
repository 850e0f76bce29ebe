/* SPDX-License-Identifier: Apache-2.0
 *
 * flotillad_help.c -- see flotillad_help.h.
 */
#include "daemon/flotillad_help.h"

#include "admin/monitor/metrics.h"
#include "base/version.h"
#include "broker/config/listener_table.h"
#include "daemon/config_sources.h"
#include "daemon/kafka_config_page.h"
#include "daemon/topic_rules_page.h"
#include "help/completion.h"
#include "help/roff.h"
#include "help/wrap.h"

#include <stdio.h>
#include <string.h>

static const char *const usages[] = {
    "flotillad --config FILE [--environment] [--KEY VALUE ...]",
    "flotillad --environment [--KEY VALUE ...]",
    "flotillad --kafka-environment [--environment] [--KEY VALUE ...]",
    "flotillad --dev [--KEY VALUE ...]",
    "flotillad --check [FILE]",
    "flotillad --init [--config FILE]",
};

static const struct {
    const char *name;
    const char *value;
    const char *text;
} flags[] = {
    {"--config", "FILE", "read keys from a YAML file"},
    {"--environment", "",
     "read keys from variables: " CONFIG_VARIABLE_PREFIX "BROKER_ID sets broker_id"},
    {"--kafka-environment", "",
     "read the variables of Kafka's images: KAFKA_NODE_ID, KAFKA_LISTENERS, ..."},
    {"--dev", "", "one broker on 127.0.0.1:9092, data in " CONFIG_DEV_DIRECTORY},
    {"--check", "[FILE]", "list the faults of a config (default: " CONFIG_SERVICE_PATH ")"},
    {"--init", "", "prepare a new data directory and end; a used one stays as it is"},
    {"--completion", "SHELL", "print the completion script for bash, zsh or fish"},
    {"--version", "", "print the version"},
    {"--help", "", "print all flags and keys"},
};

#define KEYS_AS_FLAGS                                                                              \
    "Every key of the file may also be given as a flag, which wins over file and variables\n"      \
    "(--broker-id is the same as --broker_id)."

static void print_help(void)
{
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        printf("%-6s %s\n", i == 0 ? "Usage:" : "", usages[i]);
    }
    putchar('\n');
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        printf("  %s %-*s %s\n", flags[i].name, 20 - (int)strlen(flags[i].name), flags[i].value,
               flags[i].text);
    }
    wrap_print(stdout, 0, 0, "\n" KEYS_AS_FLAGS "\n");
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        const char *subject = config_row_subject(row);
        char allowed[96];
        if (subject != NULL) {
            printf("%s%s:\n", i == 0 ? "" : "\n", subject);
        }
        char head[512];
        snprintf(head, sizeof head, "  --%s (%s; default: %s)", row->name,
                 config_row_allowed(row, allowed, sizeof allowed),
                 *row->default_text != 0 ? row->default_text : "empty");
        wrap_print(stdout, 0, 4, head);
        wrap_print(stdout, printf("      "), 6, row->text);
    }
}

static void print_markdown_row(const struct config_row *row, const char *subject)
{
    char allowed[96];
    if (subject != NULL) {
        printf("\n## %s\n\n"
               "| key | takes | default | Kafka's name | meaning |\n|---|---|---|---|---|\n",
               subject);
    }
    printf("| `%s` | %s | %s%s%s | %s | %s |\n", row->name,
           config_row_allowed(row, allowed, sizeof allowed), *row->default_text != 0 ? "`" : "",
           row->default_text, *row->default_text != 0 ? "`" : "", row->kafka_name, row->text);
}

/* Prints docs/reference/CONFIG.md; a test compares them. */
static void print_markdown(void)
{
    printf(
        "# Configuration\n\n"
        "A config file is one YAML mapping of these keys. A flag, `--key value`, sets the same key "
        "and wins over the file.\n"
        "Relative paths start at the working directory. The broker reads its config when it "
        "starts; [some configs](KAFKA_CONFIGS.md)\nof topics and brokers can be changed while it "
        "runs.\n\n"
        "A key in milliseconds, minutes or bytes also takes a unit, as in `30s`, `7d`, `500MB` or "
        "`1GiB`; so do the values of\n`topic_defaults`. `yes`, `no`, `on` and `off` stand for true "
        "and false.\n\n"
        "With `--environment`, the variable `FLOTILLAD_BROKER_ID` sets `broker_id`, and so on for "
        "every key. A variable wins over\n"
        "the file, and a flag over both. `flotillad --check FILE` [lists the faults of a "
        "config](../operating/INSTALL.md#check-a-config).\n\n"
        "`build/flotillad --help-markdown` prints this page.\n");
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        print_markdown_row(row, config_row_subject(row));
    }
    for (size_t i = 0; i < listener_row_count(); i++) {
        print_markdown_row(listener_row_at(i), i == 0 ? "An entry of `listeners`" : NULL);
    }
}

/* ---- Manual pages ---- */

static void print_manual(void)
{
    roff_begin("flotillad", 8, "message broker that speaks the Apache Kafka protocol");
    roff_section("SYNOPSIS");
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        (i == 0 ? roff_paragraph : roff_line)(usages[i]);
    }
    roff_section("DESCRIPTION");
    roff_paragraph("flotillad runs one broker of a Flotilla cluster in the foreground, and logs to "
                   "standard error. The unit flotilla.service runs it under systemd.");
    roff_section("OPTIONS");
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        roff_item(flags[i].name, flags[i].value, flags[i].text);
    }
    roff_paragraph(KEYS_AS_FLAGS " flotilla.yaml(5) lists the keys.");
    roff_section("SIGNALS");
    roff_item("SIGTERM, SIGINT", NULL,
              "The broker hands its partitions over, and ends within eight seconds.");
    roff_item("SIGHUP", NULL,
              "The broker loads renewed certificates. The config is not read again.");
    roff_section("EXIT STATUS");
    roff_item("0", NULL,
              "The broker was stopped or has left the cluster, or --check or --init succeeded.");
    roff_item("1", NULL,
              "The broker could not go on safely, or the machine lacks the address of a listener. "
              "A new start may help.");
    roff_item("2", NULL, "The broker refused to start, --check found a fault, or --init failed.");
    roff_item("3", NULL,
              "The broker cannot go on: every new start would end the same way. The log says what "
              "to do.");
    roff_section("FILES");
    roff_item(CONFIG_SERVICE_PATH, NULL, "The config of the service.");
    roff_item("/var/lib/flotilla", NULL, "The data of the service.");
    roff_section("SEE ALSO");
    roff_paragraph("flotilla(1), flotilla.yaml(5)");
}

static void print_manual_row(const struct config_row *row, const char *subject)
{
    char allowed[96];
    char line[256];
    if (subject != NULL) {
        roff_subsection(subject);
    }
    roff_item(row->name, NULL, row->text);
    snprintf(line, sizeof line, "Takes %s. Default: %s.",
             config_row_allowed(row, allowed, sizeof allowed),
             *row->default_text != 0 ? row->default_text : "empty");
    roff_line(line);
}

static void print_config_manual(void)
{
    roff_begin("flotilla.yaml", 5, "config of a Flotilla broker");
    roff_section("DESCRIPTION");
    roff_paragraph("The file is one YAML mapping of the keys below. The broker reads it when it "
                   "starts. After a change:");
    roff_example("flotillad --check && systemctl restart flotilla");
    roff_section("KEYS");
    for (size_t i = 0; i < config_row_count(); i++) {
        print_manual_row(config_row_at(i), config_row_subject(config_row_at(i)));
    }
    for (size_t i = 0; i < listener_row_count(); i++) {
        print_manual_row(listener_row_at(i), i == 0 ? "An entry of listeners" : NULL);
    }
    roff_section("SEE ALSO");
    roff_paragraph("flotilla(1), flotillad(8)");
}

/* ---- Completion ---- */

static void offer_flags(const struct completion *completion)
{
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        completion_offer(completion, flags[i].name, flags[i].text);
    }
    for (size_t i = 0; i < config_row_count(); i++) {
        char flag[128];
        snprintf(flag, sizeof flag, "--%s", config_row_at(i)->name);
        completion_offer(completion, flag, config_row_at(i)->text);
    }
}

static void offer_values(const struct completion *completion, const char *flag)
{
    const struct config_row *row = config_row_find(flag + strspn(flag, "-"));
    if (row == NULL) {
        return;
    }
    if (row->type == CONFIG_BOOLEAN) {
        completion_offer_choices(completion, "true|false");
    }
    for (const char *const *word = row->words; word != NULL && *word != NULL; word++) {
        completion_offer(completion, *word, "");
    }
}

static bool print_completion(const char *shell)
{
    struct completion completion;
    if (strcmp(shell, "words") != 0) {
        return completion_print_script(shell, "flotillad", "--completion");
    }
    if (!completion_read(&completion)) {
        return false;
    }
    if (completion.count == 0 || completion.current[0] == '-') {
        offer_flags(&completion);
    } else {
        offer_values(&completion, completion.words[completion.count - 1]);
    }
    return true;
}

bool flotillad_help_print(const char *flag, const char *next)
{
    if (strcmp(flag, "--help") == 0 || strcmp(flag, "-h") == 0) {
        print_help();
    } else if (strcmp(flag, "--version") == 0) {
        printf("flotillad %s\n", version_text());
    } else if (strcmp(flag, "--help-markdown") == 0) {
        print_markdown();
    } else if (strcmp(flag, "--help-kafka-markdown") == 0) {
        kafka_config_page_print(stdout);
    } else if (strcmp(flag, "--help-rules-markdown") == 0) {
        topic_rules_page_print(stdout);
    } else if (strcmp(flag, "--help-metrics-markdown") == 0) {
        metrics_print_markdown(stdout);
    } else if (strcmp(flag, "--help-manual") == 0) {
        print_manual();
    } else if (strcmp(flag, "--help-config-manual") == 0) {
        print_config_manual();
    } else {
        return strcmp(flag, "--completion") == 0 && next != NULL && print_completion(next);
    }
    return true;
}
