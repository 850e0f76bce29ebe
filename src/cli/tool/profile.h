/* SPDX-License-Identifier: Apache-2.0
 *
 * profile.h -- the file of profiles: named sets of the options that reach a cluster.
 *
 * The file holds {"current": NAME, "profiles": {NAME: {"brokers": ..., "tls": true}}}.  A profile
 * names files with secrets, never a secret itself.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_PROFILE_H
#define CLI_TOOL_PROFILE_H

#include "cli/tool/line_reader.h"
#include "cli/tool/shared_options.h"

#define PROFILE_ERROR_BYTES 256

/* Returns the checked document, which the caller releases, or NULL with an error. */
json_t *profile_parse(struct line text, char error[PROFILE_ERROR_BYTES]);
/* Does the same for the user's file, which may be missing.  Returns NULL after a message. */
json_t *profile_load(void);
/* Replaces the user's file in one step.  Returns false after a message. */
bool profile_save(const json_t *document);

/* Returns a profile of the document, or NULL after a message. */
json_t *profile_find(const json_t *document, const char *name);
/* Returns the key of a shared option in a profile, or NULL when profiles do not hold the option. */
const char *profile_key(int option);
/* Returns the value of a shared option as the environment would write it, or NULL. */
const char *profile_value(const json_t *profile, int option);
bool profile_has_address(const json_t *profile);

#endif
