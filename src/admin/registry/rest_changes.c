/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_changes.c -- the routes that delete subjects and versions, and those of configs, modes
 * and reserved ids.
 */
#include "admin/registry/rest_call.h"

#include "admin/registry/rest_indexes.h"
#include "admin/registry/rest_rights.h"

#include <ctype.h>
#include <string.h>

#define SETTING_BYTES_MAX 64

json_t *rest_delete(struct rest_call *call)
{
    bool is_subject = call->path.version == 0;
    struct call_registry_request request =
        rest_request(call, is_subject ? REGISTRY_DELETE_SUBJECT : REGISTRY_DELETE_VERSION);
    request.is_permanent = rest_flag(call, "permanent");
    struct registry_answer answer;
    json_t *versions = rest_ask(call, &request, &answer) ? json_array() : NULL;
    for (int32_t i = 0; versions != NULL && i < answer.response.versions_count; i++) {
        json_array_append_new(versions, json_integer(answer.response.versions[i]));
    }
    registry_answer_free(&answer);
    /* The repetition of an interrupted deletion finds nothing, but still ends its work. */
    const struct schema_failure failure = call->failure;
    if ((versions != NULL || failure.code / 100 == MHD_HTTP_NOT_FOUND) &&
        !rest_indexes_sweep(call)) {
        json_decref(versions);
        return NULL;
    }
    call->failure = failure;
    /* A script that deletes each listed subject comes to a companion after its deletion. */
    if (versions == NULL && is_subject &&
        (failure.code == REGISTRY_UNKNOWN_SUBJECT || failure.code == REGISTRY_SUBJECT_IS_DELETED) &&
        registry_origin_of(request.subject).id != 0) {
        return json_array();
    }
    json_t *result = json_incref(is_subject ? versions : json_array_get(versions, 0));
    json_decref(versions);
    return result;
}

/* The compatibility level, or the mode. */
struct setting {
    const char *name;     /* in a response to GET and DELETE */
    const char *put_name; /* in a PUT and its response */
    enum registry_action action;
    enum registry_code missing;
    enum registry_code invalid;
};

/* The values that a PUT asks for; empty: as before. */
struct wish {
    char setting[SETTING_BYTES_MAX + 1];
    char policy[SETTING_BYTES_MAX + 1];
    const char *normalize;
};

/* Copies a string in upper case.  Returns false for another value, or a long one. */
static bool read_word(char word[SETTING_BYTES_MAX + 1], const json_t *member)
{
    bool is_word = json_is_string(member) && json_string_length(member) <= SETTING_BYTES_MAX;
    for (size_t i = 0; is_word && i <= json_string_length(member); i++) {
        word[i] = (char)toupper((unsigned char)json_string_value(member)[i]);
    }
    return is_word;
}

/* Refuses a setting that this registry would ignore. */
static bool read_wish(struct rest_call *call, const struct setting *setting, struct wish *wish)
{
    bool is_config = setting->action == REGISTRY_SET_LEVEL;
    bool is_valid = true;
    const char *name;
    json_t *member;
    json_object_foreach(call->body, name, member)
    {
        if (is_config && strcmp(name, "normalize") == 0 && json_is_boolean(member)) {
            wish->normalize = json_is_true(member) ? "true" : "false";
        } else if (rest_body_is_blank(member)) {
            continue;
        } else if (is_config && strcmp(name, "compatibilityPolicy") == 0) {
            is_valid = is_valid && read_word(wish->policy, member);
        } else if (strcmp(name, setting->name) == 0 || strcmp(name, setting->put_name) == 0) {
            is_valid = is_valid && read_word(wish->setting, member);
        } else {
            return schema_failure_set(
                &call->failure, (int)setting->invalid,
                "This registry cannot set %.64s so: set only %s.", name,
                is_config ? "compatibility, compatibilityPolicy, and normalize as true or false"
                          : "mode");
        }
    }
    return (is_valid &&
            (*wish->setting != '\0' || *wish->policy != '\0' || *wish->normalize != '\0')) ||
           schema_failure_set(&call->failure, (int)setting->invalid,
                              "The body needs %s, such as {\"%s\": \"%s\"}.", setting->put_name,
                              setting->put_name, is_config ? "BACKWARD" : "READWRITE");
}

/* Clients send normalize=false beside a level without meaning it.  It counts where it changes
 * something, and for a subject, which it shields from a later global value. */
static bool drop_idle_normalize(struct rest_call *call, struct wish *wish)
{
    if (*wish->setting == '\0' || strcmp(wish->normalize, "false") != 0) {
        return true;
    }
    const struct call_registry_request request = rest_request(call, REGISTRY_GET_SETTINGS);
    struct registry_answer answer;
    bool is_read = rest_ask(call, &request, &answer);
    if (is_read && *call->path.subject == '\0' &&
        !wire_string_equal(answer.response.normalize, "true")) {
        wish->normalize = "";
    }
    registry_answer_free(&answer);
    return is_read;
}

/* Leaves out the empty values. */
static json_t *describe_setting(const char *name, struct wire_string value,
                                struct wire_string normalize, struct wire_string policy)
{
    return json_pack("{so* so* so*}", name, value.length > 0 ? page_text(value) : NULL, "normalize",
                     normalize.length > 0 ? json_boolean(wire_string_equal(normalize, "true"))
                                          : NULL,
                     "compatibilityPolicy", policy.length > 0 ? page_text(policy) : NULL);
}

static json_t *put_setting(struct rest_call *call, const struct setting *setting)
{
    struct wish wish = {.normalize = ""};
    if (!read_wish(call, setting, &wish) || !drop_idle_normalize(call, &wish)) {
        return NULL;
    }
    struct call_registry_request request = rest_request(call, setting->action);
    request.setting = wire_string_from(wish.setting);
    request.normalize = wire_string_from(wish.normalize);
    request.policy = wire_string_from(wish.policy);
    request.owner = rest_rights_owner(call->request);
    request.is_forced = rest_flag(call, "force");
    struct registry_answer answer;
    bool is_set = rest_ask(call, &request, &answer);
    registry_answer_free(&answer);
    return is_set ? describe_setting(setting->put_name, request.setting, request.normalize,
                                     request.policy)
                  : NULL;
}

static json_t *serve_setting(struct rest_call *call, const struct setting *setting)
{
    if (call->request->method == PAGE_PUT) {
        return put_setting(call, setting);
    }
    bool is_level = setting->action == REGISTRY_SET_LEVEL;
    bool is_deletion = call->request->method == PAGE_DELETE;
    const struct call_registry_request request =
        rest_request(call, is_deletion ? setting->action : REGISTRY_GET_SETTINGS);
    struct registry_answer answer;
    const struct call_registry_response *response = &answer.response;
    json_t *result = NULL;
    if (rest_ask(call, &request, &answer)) {
        const struct wire_string none = {0};
        bool inherits = *call->path.subject == '\0' || rest_flag(call, "defaultToGlobal");
        if (is_level && (inherits || registry_has_own_config(response))) {
            result = describe_setting(
                setting->name, inherits || response->has_own_level ? response->level : none,
                inherits || response->has_own_normalize ? response->normalize : none,
                inherits || response->has_own_policy ? response->policy : none);
        } else if (!is_level && (inherits || response->has_own_mode)) {
            result = describe_setting(setting->name, response->mode, none, none);
        } else {
            schema_failure_set(&call->failure, (int)setting->missing,
                               "Subject '%s' has no %s of its own.", call->path.subject,
                               setting->name);
        }
    }
    registry_answer_free(&answer);
    return result;
}

json_t *rest_serve_config(struct rest_call *call)
{
    static const struct setting level = {"compatibilityLevel", "compatibility", REGISTRY_SET_LEVEL,
                                         REGISTRY_NO_OWN_LEVEL, REGISTRY_INVALID_LEVEL};
    return serve_setting(call, &level);
}

json_t *rest_serve_mode(struct rest_call *call)
{
    static const struct setting mode = {"mode", "mode", REGISTRY_SET_MODE, REGISTRY_NO_OWN_MODE,
                                        REGISTRY_INVALID_MODE};
    return serve_setting(call, &mode);
}

json_t *rest_serve_import(struct rest_call *call)
{
    bool reserves = call->request->method == PAGE_PUT;
    json_int_t id = json_integer_value(json_object_get(call->body, "maxId"));
    if (reserves && (id <= 0 || id >= INT32_MAX)) {
        schema_failure_set(&call->failure, MHD_HTTP_BAD_REQUEST,
                           "The body needs maxId from 1 to %d.", INT32_MAX - 1);
        return NULL;
    }
    const struct call_registry_request request = {
        .action = reserves ? REGISTRY_RESERVE_IDS : REGISTRY_GET_SETTINGS, .id = (int32_t)id};
    struct registry_answer answer;
    json_t *state = rest_ask(call, &request, &answer)
                        ? json_pack("{si sI}", "maxId", answer.response.highest_id, "freeBytes",
                                    (json_int_t)answer.response.free_bytes)
                        : NULL;
    registry_answer_free(&answer);
    return state;
}
