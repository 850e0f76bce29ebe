/* SPDX-License-Identifier: Apache-2.0
 *
 * plugin.h -- loads a shared object that was built and installed together with this program.
 *
 * Locality: any thread, before the sandbox closes.
 */
#ifndef IO_PLUGIN_H
#define IO_PLUGIN_H

#include <stddef.h>

/* Looks for the file beside the program, as in a build directory, and then in ../lib/flotilla, as
 * after an installation.  The object stays until the process ends.  Returns the address of the
 * symbol, or NULL with a text in cause. */
const void *io_plugin_load(const char *file, const char *symbol, char *cause, size_t cause_size);

#endif
