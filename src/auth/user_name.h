/* SPDX-License-Identifier: Apache-2.0
 *
 * user_name.h -- the names that a password or a token can give to a client.
 *
 * Locality: any thread.
 */
#ifndef AUTH_USER_NAME_H
#define AUTH_USER_NAME_H

/* The longest name, without "User:" and without the final 0.  A longer name is refused, never cut.
 */
#define USER_NAME_BYTES_MAX 500

#endif
