/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_recover.c -- flotilla cluster recover: an operator tells a broker that others
 * have lost their data for good, or that groups go on from their newest copy
 * (broker/controller/lost_brokers.h).
 *
 * The tool exchanges files with the broker in its data directory, so that only users with write
 * permission can do this.  It removes an order that the broker does not take in time.
 */
#include "base/path.h"
#include "broker/controller/lost_brokers_order.h"
#include "cli/command/command_table.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define POLL_NS 100000000L
#define POLLS_A_SECOND 10
#define TRIAL_SECONDS 10
#define RECOVERY_SECONDS 150
#define LIST_BYTES_MAX 1024

struct recovery {
    const char *directory;
    bool is_from_newest;
    bool allows_offline;
    char lost[LIST_BYTES_MAX]; /* "2,3"; may be empty with is_from_newest */
};

/* The broker's response. */
struct report {
    unsigned recoverable, controllers, led, whole, voteless, recovering, leaderless, refusable,
        refused, gone;
    unsigned offline_id;  /* 0: none */
    unsigned affected_id; /* another broker that may have something to recover; 0: none */
    unsigned awaited_id;  /* a broker for which a group without a leader waits; 0: none */
    unsigned long long leaderless_group_id;
};

/* ---- Files ---- */

/* Writes a new file and renames it, so that the broker reads all of it or nothing.  The file is
 * readable for others, as the broker may run as another user. */
static bool write_order(const struct recovery *recovery, const char *verb)
{
    char path[PATH_BYTES_MAX];
    char new_path[PATH_BYTES_MAX];
    path_join(path, recovery->directory, LOST_BROKERS_ORDER_FILE);
    path_join(new_path, recovery->directory, LOST_BROKERS_ORDER_FILE ".new");
    FILE *file = fopen(new_path, "w");
    if (file == NULL) {
        return false;
    }
    bool is_written = fprintf(file, "%s%s%s%s\n", verb, recovery->is_from_newest ? " newest" : "",
                              recovery->lost[0] != '\0' ? " " : "", recovery->lost) > 0 &&
                      fchmod(fileno(file), 0644) == 0;
    is_written = fclose(file) == 0 && is_written;
    return is_written && rename(new_path, path) == 0;
}

static bool read_report(const struct recovery *recovery, struct report *report)
{
    static const char format[] =
        "recoverable %u controllers %u led %u whole %u voteless %u recovering %u "
        "leaderless %u refusable %u refused %u gone %u offline_id %u affected_id %u "
        "awaited_id %u leaderless_group_id %llu";
    char path[PATH_BYTES_MAX];
    path_join(path, recovery->directory, LOST_BROKERS_RESULT_FILE);
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        return false;
    }
    int fields = fscanf(file, format, &report->recoverable, &report->controllers, &report->led,
                        &report->whole, &report->voteless, &report->recovering, &report->leaderless,
                        &report->refusable, &report->refused, &report->gone, &report->offline_id,
                        &report->affected_id, &report->awaited_id, &report->leaderless_group_id);
    fclose(file);
    unlink(path);
    return fields >= 12; /* a broker of the previous release omits the last two */
}

/* Writes the order and waits for the response.  Returns TOOL_FAILED after a message. */
static int send_order(const struct recovery *recovery, const char *verb, int seconds,
                      struct report *report)
{
    const struct timespec pause = {.tv_nsec = POLL_NS};
    char path[PATH_BYTES_MAX];
    path_join(path, recovery->directory, LOST_BROKERS_RESULT_FILE);
    unlink(path);
    if (!write_order(recovery, verb)) {
        return tool_fail("cannot write to %s: %s", recovery->directory, strerror(errno));
    }
    path_join(path, recovery->directory, LOST_BROKERS_ORDER_FILE);
    for (int polls = 0; polls < seconds * POLLS_A_SECOND; polls++) {
        if (read_report(recovery, report)) {
            return TOOL_DONE;
        }
        if (polls == TRIAL_SECONDS * POLLS_A_SECOND && unlink(path) == 0) {
            break;
        }
        nanosleep(&pause, NULL);
    }
    bool is_taken = unlink(path) != 0;
    return is_taken ? tool_fail("the broker that uses %s has not finished: read its log, and run "
                                "this command again",
                                recovery->directory)
                    : tool_fail(
                          "no running broker uses %s, or it is still starting: nothing was changed",
                          recovery->directory);
}

/* ---- Words ---- */

static void print_plan(const struct recovery *recovery, const struct report *report)
{
    const char *controllers =
        report->controllers > 0 ? " (the controller group is one of them)" : "";
    if (recovery->is_from_newest) {
        fprintf(stderr,
                "%u Raft groups on this broker%s have no leader.\n"
                "Each group of the cluster in which too few replicas may vote will continue from "
                "its newest copy.\n\n"
                "  - Data that no copy holds any more is gone for good, although it was "
                "acknowledged:\n"
                "    messages, committed offsets, topics and configs.  New messages get the same "
                "offsets.\n"
                "  - Every broker that is not declared lost must run.\n%s",
                report->recoverable + report->voteless, controllers,
                recovery->lost[0] == '\0' ? "\n" : "");
    } else {
        fprintf(stderr,
                "Without brokers %s, %u Raft groups on this broker%s have no majority.\n"
                "These groups will continue with the remaining copies.\n\n",
                recovery->lost, report->recoverable, controllers);
    }
    if (recovery->lost[0] == '\0') {
        return;
    }
    fputs("  - Data that only the lost brokers had is gone for good.  If a remaining copy was\n"
          "    behind, this includes the newest messages, although they were acknowledged, and\n"
          "    the newest committed offsets, topics and configs.\n"
          "  - Move the data directory of a lost broker aside before it can start again, and run\n"
          "    flotillad --init.  The cluster refuses only the old directories that it knows.\n"
          "  - Every other broker must keep running.  One that is down may know newer topics.\n"
          "  - A broker that still has its data is not lost: start it instead.  If it runs where\n"
          "    the others cannot reach it, there will be two clusters with contradicting data.\n\n",
          stderr);
}

/* Returns TOOL_DONE when the operator confirms, another status after a message. */
static int confirm(const struct tool_options *options, const struct recovery *recovery)
{
    char typed[LIST_BYTES_MAX + 8] = "";
    if (tool_has_flag(options, "--yes")) {
        return TOOL_DONE;
    }
    if (!isatty(STDIN_FILENO)) {
        return tool_usage("the command cannot ask for a confirmation, as standard input is no "
                          "terminal: add --yes to confirm");
    }
    const char *wanted = recovery->lost[0] != '\0' ? recovery->lost : "yes";
    if (wanted == recovery->lost) {
        fprintf(stderr, "To continue, type the ids of the lost brokers (%s): ", wanted);
    } else {
        fprintf(stderr, "To continue, type %s: ", wanted);
    }
    bool is_typed = fgets(typed, sizeof typed, stdin) != NULL;
    typed[strcspn(typed, "\n")] = 0;
    return is_typed && strcmp(typed, wanted) == 0 ? TOOL_DONE : tool_fail("nothing was changed");
}

static int report_outcome(const struct tool_options *options, const struct report *report)
{
    bool is_good = report->recovering == 0 && report->leaderless == 0 && report->refused == 1;
    if (options->json) {
        tool_print_json(json_pack("{si si si sb}", "recovered", (int)report->recoverable,
                                  "leaderless", (int)report->leaderless, "partitions_without_copy",
                                  (int)report->gone, "old_directories_refused",
                                  report->refused == 1));
    } else {
        printf("%u Raft groups continue, %u on this broker have no leader\n", report->recoverable,
               report->leaderless);
        if (report->gone > 0) {
            printf("%u partitions have no copy left: delete their topics, which the log of the "
                   "controller leader names\n",
                   report->gone);
        }
    }
    if (report->leaderless > 0 && report->awaited_id != 0) {
        return tool_fail("a Raft group waits for broker %u, which does not respond: start it, or "
                         "add it to --lost, and run this command again",
                         report->awaited_id);
    }
    if (report->leaderless > 0) {
        tool_fail("Raft group %llu has no leader; the broker's log names the reason",
                  report->leaderless_group_id);
        return tool_fail("start every broker that still has its data, and run this command again: "
                         "all remaining copies of a group have to agree.  If a copy has "
                         "missed the removal of a broker, add that broker to --lost.  If the "
                         "broker's log names a newer copy, add --newest-copy");
    }
    return is_good ? TOOL_DONE
                   : tool_fail("the controllers have not recorded yet that the old data "
                               "directories are lost: run this command again");
}

/* ---- The command ---- */

/* Writes the ids in ascending order, "2,3", as the broker expects them.  Returns false after a
 * message. */
static bool take_lost(const char *text, struct recovery *recovery)
{
    int64_t ids[LOST_BROKERS_MAX];
    size_t count = 0;
    char copy[LIST_BYTES_MAX];
    char *rest = copy;
    if (strlen(text) >= sizeof copy) {
        return tool_refuse("--lost takes at most %d brokers", LOST_BROKERS_MAX);
    }
    snprintf(copy, sizeof copy, "%s", text);
    for (const char *word = strsep(&rest, ","); word != NULL; word = strsep(&rest, ",")) {
        int64_t id = 0;
        if (!tool_parse_number("--lost", word, 1, INT32_MAX, &id)) {
            return false;
        }
        if (count == LOST_BROKERS_MAX) {
            return tool_refuse("--lost takes at most %d brokers", LOST_BROKERS_MAX);
        }
        size_t at = count++;
        for (; at > 0 && ids[at - 1] > id; at--) {
            ids[at] = ids[at - 1];
        }
        ids[at] = id;
    }
    size_t length = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || ids[i] != ids[i - 1]) {
            length += (size_t)snprintf(recovery->lost + length, sizeof recovery->lost - length,
                                       "%s%" PRId64, i > 0 ? "," : "", ids[i]);
        }
    }
    return true;
}

/* Returns TOOL_DONE when the trial has found work, another status after a message. */
static int run_trial(const struct recovery *recovery, struct report *report)
{
    if (send_order(recovery, "try", TRIAL_SECONDS, report) != TOOL_DONE) {
        return TOOL_FAILED;
    }
    if (report->recoverable == 0 && report->voteless > 0) {
        return tool_fail("this broker has lost its own votes in %u Raft groups: run this where a "
                         "broker still has its data%s",
                         report->voteless,
                         recovery->is_from_newest
                             ? ""
                             : ".  If brokers without votes have data too, add "
                               "--newest-copy");
    }
    if (report->recoverable > 0 && report->offline_id != 0 && !recovery->allows_offline) {
        return tool_fail("broker %u does not respond, and may have newer metadata: start it, or "
                         "add it to --lost.  Nothing was changed",
                         report->offline_id);
    }
    if (report->recoverable > 0 || report->refusable > 0) {
        return TOOL_DONE;
    }
    if (report->affected_id != 0) {
        return tool_fail("nothing is lost here, but broker %u has a partition whose majority was "
                         "on brokers %s: run the command there, unless it has run already",
                         report->affected_id, recovery->lost);
    }
    return recovery->is_from_newest
               ? tool_fail("every Raft group of this broker follows a leader; if a partition still "
                           "takes no writes, run this on the broker whose log says \"No majority\"")
               : tool_fail("nothing is lost here: every Raft group of this broker has a leader, or "
                           "a majority without brokers %s; a broker without a majority says \"No "
                           "majority\" in its log",
                           recovery->lost);
}

static int run_cluster_recover(const struct tool_options *options)
{
    struct recovery recovery = {.directory = tool_take_option(options, "--data-directory"),
                                .is_from_newest = tool_has_flag(options, "--newest-copy"),
                                .allows_offline = tool_has_flag(options, "--allow-offline")};
    const char *lost = tool_take_option(options, "--lost");
    struct report report = {0};
    if ((lost == NULL && !recovery.is_from_newest) || recovery.directory == NULL) {
        return tool_usage("cluster recover needs --lost with the ids of the lost brokers or "
                          "--newest-copy, and "
                          "--data-directory with the data_directory of the broker on this machine");
    }
    if (lost != NULL && !take_lost(lost, &recovery)) {
        return TOOL_USAGE;
    }
    int status = run_trial(&recovery, &report);
    if (status != TOOL_DONE) {
        return status;
    }
    print_plan(&recovery, &report);
    status = confirm(options, &recovery);
    if (status == TOOL_DONE && !tool_has_flag(options, "--yes")) {
        status = run_trial(&recovery, &report); /* a broker may have stopped at the prompt */
    }
    if (status == TOOL_DONE && report.awaited_id != 0 && recovery.is_from_newest) {
        fprintf(stderr,
                "Waiting up to two minutes for broker %u, which may have the newest copy.  Start "
                "it now.\n",
                report.awaited_id);
    }
    if (status == TOOL_DONE) {
        status = send_order(&recovery, "recover", RECOVERY_SECONDS, &report);
    }
    return status == TOOL_DONE ? report_outcome(options, &report) : status;
}

const struct tool_command command_cluster_recover = {
    .group = "cluster",
    .name = "recover",
    .usage = "[--lost 2,3] [--newest-copy] --data-directory DIR",
    .text = "Continues with the remaining copies when most are lost for good.",
    .details = "The last resort.  Shows the cost and asks before it changes anything.  Run the\n"
               "command on the machine of a broker that still has its data.  Use --newest-copy\n"
               "when most brokers run with data but have lost their votes, as after a restore,\n"
               "or when one of a partition's two replicas has lost its data.",
    .options = TOOL_OPTIONS(
        {"--lost", 0, "LIST", "the brokers whose data is lost"},
        {"--newest-copy", 0, NULL, "go on from the newest copy, even if it has no vote"},
        {"--allow-offline", 0, NULL, "go on while another broker is down; unsafe"},
        {"--data-directory", 0, "DIR", "the data_directory of the broker on this machine"},
        {"--yes", 0, NULL, "do not ask"}),
    .examples =
        TOOL_EXAMPLES("flotilla cluster recover --lost 2,3 --data-directory /var/lib/flotilla",
                      "flotilla cluster recover --newest-copy --data-directory /var/lib/flotilla"),
    .is_local = true,
    .run = run_cluster_recover,
};
