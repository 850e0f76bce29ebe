/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_changes.c -- the routes that delete subjects and versions, and those of configs and modes.
 */
#include "admin/registry/rest_call.h"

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

/* Returns the value that a PUT asks for.  Refuses a setting that this registry would ignore. */
static const char *read_setting(struct rest_call *call, const struct setting *setting)
{
    const char *value = NULL;
    const char *name;
    json_t *member;
    json_object_foreach(call->body, name, member)
    {
        if (rest_body_is_blank(member)) {
            continue;
        }
        if (strcmp(name, setting->name) != 0 && strcmp(name, setting->put_name) != 0) {
            schema_failure_set(&call->failure, (int)setting->invalid,
                               "This registry has no setting %.64s: set only %s.", name,
                               setting->put_name);
            return NULL;
        }
        value = json_string_value(member);
    }
    if (value == NULL || strlen(value) > SETTING_BYTES_MAX) {
        schema_failure_set(&call->failure, (int)setting->invalid,
                           "The body needs %s, such as {\"%s\": \"%s\"}.", setting->put_name,
                           setting->put_name,
                           setting->action == REGISTRY_SET_LEVEL ? "BACKWARD" : "READWRITE");
        return NULL;
    }
    return value;
}

static json_t *put_setting(struct rest_call *call, const struct setting *setting)
{
    const char *value = read_setting(call, setting);
    if (value == NULL) {
        return NULL;
    }
    char word[SETTING_BYTES_MAX + 1] = "";
    for (size_t i = 0; value[i] != '\0'; i++) {
        word[i] = (char)toupper((unsigned char)value[i]);
    }
    struct call_registry_request request = rest_request(call, setting->action);
    request.setting = wire_string_from(word);
    request.is_forced = rest_flag(call, "force");
    struct registry_answer answer;
    bool is_set = rest_ask(call, &request, &answer);
    registry_answer_free(&answer);
    return is_set ? json_pack("{ss}", setting->put_name, word) : NULL;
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
        if ((is_level ? response->has_own_level : response->has_own_mode) ||
            *call->path.subject == '\0' || rest_flag(call, "defaultToGlobal")) {
            result = json_pack("{so}", setting->name,
                               page_text(is_level ? response->level : response->mode));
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
