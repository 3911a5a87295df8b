/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/quickstart: one address for a format. It tests the upstream, and then creates a hosted repository,
 * a proxy and their group in one operation. `pantera repo quickstart` and the console use it.
 *
 *     quickstart_post -> remotes_test, if there are remotes -> on_tested -> create -> on_created
 *       -> the malware feed, if one is wanted -> answer_send */
#include <string.h>

#include "api/internal.h"
#include "api/repositories/grants.h"
#include "api/repositories/protection.h"
#include "api/repositories/remotes.h"
#include "api/repositories/repositories.h"
#include "pantera/api/quickstart.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format/clients.h"
#include "pantera/meta/repositories/preset.h"
#include "pantera/sign/distributions.h"
#include "pantera/worker/address.h"

struct quickstart { /* in the request's arena */
    const struct format *format;
    const char *group, *hosted, *proxy, *storage;
    json_t *remotes; /* NULL: the proxy exists, and the request names no upstream */
    json_t *report;  /* of the test of the remotes */
    json_t *feed;    /* the arguments that add a malware feed; or NULL */
    json_t *answer;
    bool force, trusts_http, has_proxy, revives_grants;
};

static const char *default_name(struct arena *a, const struct format *format)
{
    return repo_name_reserved(format->name) ? arena_printf(a, "%s-all", format->name) : format->name;
}

static json_t *suggestions; /* {FORMAT: [URL]}, or NULL; the workers only read it */

void api_quickstart_suggest(const json_t *registries)
{
    suggestions = json_deep_copy(registries);
}

void quickstart_get(struct http_request *req)
{
    json_t *formats = json_array();
    const struct format *format;

    for (size_t i = 0; (format = format_at(i)); i++) {
        const json_t *suggested = json_array_get(json_object_get(suggestions, format->name), 0);
        json_array_append_new(formats, json_pack("{s:s, s:s, s:s?, s:s*, s:s*}", "format", format->name,
                                                 "name", default_name(&req->arena, format),
                                                 "upstream_command", format->clients->upstream_command,
                                                 "suggested_url", json_string_value(suggested),
                                                 "malware_feed", protection_feed_offer(req, format)));
    }
    reply_json(req, 200,
               json_pack("{s:o, s:o, s:o}", "formats", formats, "presets",
                         preset_list(worker_of(req)->reader), "built_in", presets_built_in()));
}

/* --- reading the request --- */

/* A group lets its readers read its members, so its creator must be allowed to read them. */
static enum err names_check(struct http_request *req, const struct quickstart *q, struct why *why)
{
    const char *const names[] = { q->group, q->hosted, q->proxy };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        enum err e = repo_name_check(names[i], why);
        if (e)
            return e;
        bool revives = q->revives_grants && revivable_id(req, names[i]);
        if (revives && revival_check(req, names[i], why) != OK)
            return ERR_FORBIDDEN;
        if (!revives && !may_repo(req->principal, names[i], REPO_READ))
            return fail(why, ERR_FORBIDDEN, "permission denied: your roles don't grant 'read' on '%.100s'",
                        names[i]);
    }
    return OK;
}

static enum err preset_read(struct http_request *req, struct quickstart *q, const char *name, struct why *why)
{
    const json_t *preset = preset_find(req, name, q->format->name);

    if (!q->remotes)
        q->remotes = json_in(&req->arena, json_pack("[{}]"));
    json_t *remote = json_array_get(q->remotes, 0);
    if (json_array_size(q->remotes) != 1 || json_object_get(remote, "url"))
        return fail_input(why, "remotes", "specify either a 'preset' or the URLs of 'remotes', not both");
    if (!preset)
        return fail_input(why, name, "preset '%.100s' not found", name);
    if (strcmp(json_get_text(preset, "format"), q->format->name) != 0)
        return fail_input(why, name, "the preset '%.100s' is for %s, not for %s", name,
                          json_get_text(preset, "format"), q->format->name);
    json_object_set_new(remote, "url", json_string(json_get_text(preset, "url")));
    return OK;
}

/* After an earlier set-up, the client's configuration names the group itself. */
static enum err loops_check(struct http_request *req, const struct quickstart *q, struct why *why)
{
    const char *own =
        arena_printf(&req->arena, "%s/%s/", public_address(req, PUBLIC_REPOSITORIES).url, q->group);
    const json_t *remote;
    size_t i;

    json_array_foreach (q->remotes, i, remote)
        if (strncmp(arena_printf(&req->arena, "%s/", json_get_text(remote, "url")), own, strlen(own)) == 0)
            return fail_input(why, "remotes",
                              "%.100s is the URL of the new group itself; specify a different upstream",
                              json_get_text(remote, "url"));
    return OK;
}

static enum err quickstart_read(struct http_request *req, json_t *body, struct quickstart *q, struct why *why)
{
    struct arena *a = &req->arena;
    const char *name = json_get_text(body, "name"), *storage = json_get_text(body, "storage");
    const char *preset = json_get_text(body, "preset"), *feed = json_get_text(body, "malware_feed");
    struct repository_row proxy;
    enum err e;

    if ((e = api_format_of(a, body, &q->format, why)))
        return e;
    q->group = *name ? name : default_name(a, q->format);
    q->hosted = arena_printf(a, "%s-hosted", *name ? name : q->format->name);
    q->proxy = arena_printf(a, "%s-proxy", *name ? name : q->format->name);
    q->storage = *storage ? storage : "default";
    q->remotes = json_object_get(body, "remotes");
    q->force = json_is_true(json_object_get(body, "force"));
    q->trusts_http = json_flag_at(body, "trust_http");
    q->revives_grants = json_flag_at(body, "revive_grants");
    q->has_proxy = repository_get(worker_of(req)->reader, a, q->proxy, &proxy) == OK;
    if (q->trusts_http && !q->format->rules.signs_again)
        return fail_input(why, "trust_http", "'trust_http' has no effect for %s", q->format->name);
    if ((e = names_check(req, q, why)) || (*preset && (e = preset_read(req, q, preset, why))))
        return e;
    if (*feed && (e = protection_feed_args(req, feed, &q->feed, why)))
        return e;
    if (q->remotes && (e = remotes_understand(a, q->remotes, why)))
        return e;
    if (q->remotes)
        return (e = public_keys_check(q->format, q->remotes, why)) ? e : loops_check(req, q, why);
    if (!q->has_proxy)
        return fail_input(why, "remotes", "a new proxy requires an upstream; specify 'remotes' or 'preset'");
    return OK;
}

/* --- creating --- */

static void answer_send(struct http_request *req, json_t *result)
{
    const struct quickstart *q = req->context;

    reply_done(req, 200, json_incref(q->answer));
}

static void on_created(struct http_request *req, json_t *result)
{
    struct quickstart *q = req->context;

    q->answer = json_in(&req->arena, json_pack("{s:s, s:s, s:s, s:s, s:O, s:s?}", "format", q->format->name,
                                               "group", q->group, "hosted", q->hosted, "proxy", q->proxy,
                                               "created", json_object_get(result, "created"), "cooldown",
                                               protection_cooldown_of(req, q->proxy)));
    json_object_update(q->answer, q->report);
    if (q->feed)
        api_propose(req, "setting.merge", json_incref(q->feed), answer_send);
    else
        answer_send(req, NULL);
}

/* The arguments of repo.put. Takes `repo`. */
static json_t *put_args(struct http_request *req, const char *name, const char *kind, json_t *repo)
{
    const struct quickstart *q = req->context;
    const char *type = arena_printf(&req->arena, "%s%s", q->format->name, kind);

    json_object_set_new(repo, "type", json_string(type));
    json_t *args = json_pack("{s:s, s:s, s:O?, s:{s:o}, s:s, s:s}", "name", name, "type", type, "storage",
                             json_object_get(repo, "storage"), "config", "repo", repo, "by",
                             principal_of(req)->name, "expect", "create");
    if (q->revives_grants)
        revival_add(req, args);
    else
        advise_earlier_grants(req, name);
    return args;
}

static void create(struct http_request *req)
{
    const struct quickstart *q = req->context;
    json_t *hosted = json_pack("{s:s}", "storage", q->storage);
    json_t *proxy = json_pack("{s:s, s:O*}", "storage", q->storage, "remotes", q->remotes);
    json_t *group = json_pack("{s:[s, s], s:s}", "members", q->hosted, q->proxy, "upload_to", q->hosted);

    if (q->trusts_http)
        json_object_set_new(proxy, "trust_http", json_true());
    if (!q->has_proxy)
        protection_cooldown_add(req, q->format, proxy);
    api_propose(req, "repo.quickstart",
                json_pack("{s:s, s:[o, o, o]}", "name", q->group, "puts",
                          put_args(req, q->hosted, "", hosted), put_args(req, q->proxy, "-proxy", proxy),
                          put_args(req, q->group, "-group", group)),
                on_created);
}

/* Clients will trust the group's signature instead of the mirror's, so the proxy must verify that one. A
 * distribution's mirror gets the keys that this machine has. False: the remote needs a key and has none. */
static bool key_ensure(struct arena *a, const struct quickstart *q, json_t *remote, const json_t *result)
{
    if (!json_flag_at(result, "needs_key") || json_object_get(remote, "public_key") || q->trusts_http ||
        q->has_proxy)
        return true;
    const char *keys = distributions_keys(a, q->format->rules.distributions, json_get_text(remote, "url"));
    return *keys && json_object_set_new(remote, "public_key", json_string(keys)) == 0;
}

static void on_tested(struct http_request *req, json_t *report)
{
    struct quickstart *q = req->context;
    struct why why = { "" };
    const json_t *result;
    size_t i;

    json_array_foreach (json_object_get(report, "remotes"), i, result) {
        if (!q->force && strcmp(json_get_text(result, "status"), "failed") == 0) {
            reply_fail_input(req, "remotes", "%s", json_get_text(result, "message"));
            return;
        }
        json_object_set(json_array_get(q->remotes, i), "url", json_object_get(result, "url"));
        if (!key_ensure(&req->arena, q, json_array_get(q->remotes, i), result)) {
            reply_fail_input(req, "remotes",
                             "%.80s uses plain HTTP. Use https, or provide the key that signs it with "
                             "--remote-key FILE (public_key), or skip verification with --trust-http "
                             "(trust_http)",
                             json_get_text(result, "url"));
            return;
        }
    }
    q->report = report;
    if (remotes_understand(&req->arena, q->remotes, &why)) /* corrections can make two remotes equal */
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else
        create(req);
}

void quickstart_post(struct http_request *req)
{
    struct quickstart *q = arena_alloc(&req->arena, sizeof *q);
    struct why why = { "" };

    *q = (struct quickstart){ .report =
                                  json_in(&req->arena, json_pack("{s:[], s:[]}", "remotes", "warnings")) };
    req->context = q;
    enum err e = quickstart_read(req, req->call->body, q, &why);
    if (e)
        reply_refuse(req, e, &why);
    else if (q->remotes)
        remotes_test(req, q->format->name, q->remotes, NULL, on_tested);
    else
        create(req);
}
