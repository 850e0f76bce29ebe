/* SPDX-License-Identifier: Apache-2.0
 *
 * spared_client.h -- the client id that no rule of fault injection strikes.  `flotilla fault` finds
 * the admin ports under this id, so that it can remove a rule that stops all other clients.
 */
#ifndef BROKER_FAULT_SPARED_CLIENT_H
#define BROKER_FAULT_SPARED_CLIENT_H

#define FAULT_SPARED_CLIENT_ID "flotilla-fault"

#endif
