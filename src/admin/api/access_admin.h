/* SPDX-License-Identifier: Apache-2.0
 *
 * access_admin.h -- lists and changes users, ACLs and quotas (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_ACCESS_ADMIN_H
#define ADMIN_API_ACCESS_ADMIN_H

#include "admin/api/kafka_call.h"

struct page access_admin_list_users(struct kafka_call *call);
struct page access_admin_set_password(struct kafka_call *call);
struct page access_admin_delete_user(struct kafka_call *call);
struct page access_admin_list_acls(struct kafka_call *call);
struct page access_admin_create_acl(struct kafka_call *call);
struct page access_admin_delete_acl(struct kafka_call *call);
struct page access_admin_list_quotas(struct kafka_call *call);
struct page access_admin_alter_quotas(struct kafka_call *call);

#endif
