/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_options.c -- see archive_options.h.
 */
#include "cli/client/archive_options.h"

#include "base/memory.h"

#include <stdio.h>

struct io_store *archive_open(const struct tool_options *options, const char *url)
{
    char error[IO_STORE_ERROR_SIZE];
    const char *source = tool_take_option(options, "--credentials");
    const struct io_store_options store_options = {
        .url = url,
        .endpoint = tool_take_option(options, "--endpoint"),
        .region = tool_take_option(options, "--region"),
        .is_virtual_host = tool_has_flag(options, "--virtual-host"),
        .ca_path = tool_take_option(options, "--archive-ca-file"),
        .credentials = source != NULL ? source : "file",
        .credentials_file = tool_take_option(options, "--credentials-file"),
        .credentials_url = tool_take_option(options, "--credentials-url"),
        .role_arn = tool_take_option(options, "--role-arn"),
        .timeout_ms = (uint32_t)options->timeout_ms,
    };
    struct io_store *store = io_store_open(&store_options, error, sizeof error);
    if (store == NULL) {
        tool_fail("cannot open the archive: %s", error);
    }
    return store;
}

bool archive_visit_folder(struct io_store *store, const char *folder,
                          bool (*visit)(const struct io_store_entry *entry, void *context),
                          void *context)
{
    struct io_store_page *page = NULL;
    bool is_good = true;
    do {
        struct io_store_request request = {.operation = IO_STORE_LIST,
                                           .cursor = page != NULL ? page->cursor : NULL,
                                           .is_shallow = folder[0] == '\0'};
        snprintf(request.key, sizeof request.key, "%s", folder);
        is_good = io_store_run(store, &request) == IO_STORE_OK;
        if (!is_good) {
            tool_fail("cannot list the archive: %s", request.error);
            break;
        }
        memory_free(page);
        page = request.page;
        for (uint32_t i = 0; i < page->count && is_good; i++) {
            is_good = visit(&page->entries[i], context);
        }
    } while (is_good && page->cursor[0] != '\0');
    memory_free(page);
    return is_good;
}
