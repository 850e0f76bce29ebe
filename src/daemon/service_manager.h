/* SPDX-License-Identifier: Apache-2.0
 *
 * service_manager.h -- tells systemd that the broker has started or stops, as sd_notify(3)
 * describes.
 *
 * Locality: any thread but the shards.
 */
#ifndef DAEMON_SERVICE_MANAGER_H
#define DAEMON_SERVICE_MANAGER_H

/* Sends "READY=1" or another state to $NOTIFY_SOCKET.  Does nothing without that variable. */
void service_manager_notify(const char *state);

#endif
