/* SPDX-License-Identifier: Apache-2.0 */
/* Validates the definition of a webhook. A filter of events or repositories that could never match is
 * refused, because the receiver would wait in vain. */
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "api/operate/events.h"
#include "api/webhooks/webhooks.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/registry/repo_field.h"

#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
enum { NAME_BYTES_MAX = 100 };

/* Copies a list of texts without their margins. A missing list is empty. */
static json_t *list_read(struct arena *a, const json_t *body, const char *key)
{
    json_t *list = json_in(a, json_array()), *item;
    size_t i;

    json_array_foreach (json_object_get(body, key), i, item)
        json_array_append_new(list, json_string(typed_trim(a, json_string_value(item))));
    return list;
}

static enum err events_check(struct arena *a, json_t *events, struct why *why)
{
    json_t *types = json_in(a, event_types()), *item;
    size_t i;

    json_array_foreach (events, i, item) {
        json_string_set(item, typed_word(a, json_string_value(item)));
        if (!json_has_text(types, json_string_value(item)))
            return fail_input(why, CULPRIT("events[%zu]", i),
                              "'events': unknown event type '%.40s'; use a type like artifact_published or "
                              "block_added (GET /api/v1/webhooks lists them all)",
                              json_string_value(item));
    }
    return OK;
}

static enum err repositories_check(struct http_request *req, const json_t *repositories, struct why *why)
{
    const json_t *item;
    size_t i;

    json_array_foreach (repositories, i, item) {
        const char *name = json_string_value(item);
        if (strncmp(name, WEBHOOK_DELETED, strlen(WEBHOOK_DELETED)) == 0)
            continue;
        const char *type = api_repository_type(req, name);
        if (!type && call_assumes(req, "repository", name))
            continue;
        if (!type || !may_repo(req->principal, name, REPO_READ))
            return fail_input(why, CULPRIT("repositories[%zu]", i),
                              "'repositories': repository '%.100s' not found", name);
        if (text_has_suffix(type, "-group"))
            return fail_input(
                why, CULPRIT("repositories[%zu]", i),
                "'repositories': '%.100s' is a group, which stores no files; list its members instead", name);
    }
    return OK;
}

static enum err url_read(struct arena *a, const json_t *body, const char **ret, struct why *why)
{
    struct client_url url;
    struct why cause;

    *ret = typed_trim(a, json_get_text(body, "url"));
    if (client_url(a, NULL, *ret, &url, &cause))
        return fail_input(why, "url", "'url' must look like https://host/path: %.200s", cause.text);
    return OK;
}

/* *ret NULL: the body has no secret. */
static enum err secret_read(struct arena *a, const json_t *body, const char **ret, struct why *why)
{
    size_t size;

    *ret = typed_trim(a, json_string_at(body, "secret"));
    if (*ret && !webhook_secret_key(a, *ret, &size))
        return fail_input(
            why, "secret",
            "'secret' must be whsec_ followed by 24 to 64 bytes in base64; omit it to generate one");
    return OK;
}

enum err webhook_order_read(struct http_request *req, const json_t *body, json_t **ret_args, struct why *why)
{
    struct arena *a = &req->arena;
    const char *name = req->params[0], *url = NULL, *secret = NULL;
    json_t *events = list_read(a, body, "events"), *repositories = list_read(a, body, "repositories");
    const json_t *enabled = json_object_get(body, "enabled");

    if (strlen(name) > NAME_BYTES_MAX || name[strspn(name, NAME_BYTES)] || *name == '.')
        return fail(why, ERR_BAD_REQUEST,
                    "a webhook name must consist of up to %d letters, digits, '.', '_' and '-'",
                    NAME_BYTES_MAX);
    enum err e = url_read(a, body, &url, why);
    e = e ? e : secret_read(a, body, &secret, why);
    e = e ? e : events_check(a, events, why);
    e = e ? e : repositories_check(req, repositories, why);
    if (e)
        return e;
    *ret_args =
        json_in(a, json_pack("{s:s, s:s, s:O, s:O, s:b, s:s, s:b}", "name", name, "url", url, "events",
                             events, "repositories", repositories, "enabled", !json_is_false(enabled),
                             "secret", secret ? secret : webhook_secret_new(a), "keep_secret", !secret));
    const char *format = json_string_at(body, "format");
    if (format && strcmp(format, WEBHOOK_STANDARD) != 0)
        json_object_set_new(*ret_args, "format", json_string(format));
    return OK;
}
