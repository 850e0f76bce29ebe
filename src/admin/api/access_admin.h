/* SPDX-License-Identifier: Apache-2.0
 *
 * access_admin.h -- lists and changes users, ACLs and quotas (kafka_call.h).
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_ACCESS_ADMIN_H
#define ADMIN_API_ACCESS_ADMIN_H

#include "admin/api/page.h"

struct page access_admin_list_users(const struct page_request *request);
struct page access_admin_set_password(const struct page_request *request);
struct page access_admin_delete_user(const struct page_request *request);
struct page access_admin_list_acls(const struct page_request *request);
struct page access_admin_create_acl(const struct page_request *request);
struct page access_admin_delete_acl(const struct page_request *request);
struct page access_admin_list_quotas(const struct page_request *request);
struct page access_admin_alter_quotas(const struct page_request *request);

#endif
