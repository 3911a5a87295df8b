/* SPDX-License-Identifier: Apache-2.0 */
/* The quick start's cooldown and malware feed (protection.h). */
#include "api/repositories/protection.h"

#include <string.h>

#include "api/settings.h"
#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/typed.h"
#include "pantera/format/clients.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/setting.h"

/* Several clients wait for one day themselves. A longer cooldown would reject their lock files. */
#define DEFAULT_COOLDOWN "1d"
#define OSV_BUCKET "https://osv-vulnerabilities.storage.googleapis.com"

/* --- the cooldown --- */

/* A private upstream has the team's own packages, which must not wait. */
void protection_cooldown_add(struct http_request *req, const struct format *format, json_t *settings)
{
    const char *type = arena_printf(&req->arena, "%s-proxy", format->name);
    const json_t *config = json_in(&req->arena, json_pack("{s:O}", "repo", settings));

    if (!format->clients->starts_with_cooldown || group_member_of(0, "", type, config).is_private)
        return;
    if (meta_reader_schema(worker_of(req)->reader) > SCHEMA_FLOOR)
        json_object_set_new(settings, "cooldown", json_pack("{s:s}", "default", DEFAULT_COOLDOWN));
    else
        reply_warn(req, "until the upgrade is finalized, a new proxy gets no cooldown of its own");
}

const char *protection_cooldown_of(struct http_request *req, const char *proxy)
{
    struct worker *w = worker_of(req);
    const struct repo *repo = registry_repo(w->registry, proxy);
    char age[32];

    if (!repo)
        return NULL;
    const struct cooldown_rule rule =
        cooldown_rule(setting_now(w->reader, COOLDOWN_SETTING), repo->type, repo->config);
    return rule.enabled ? arena_strdup(&req->arena, typed_duration_text(rule.age_ms, age)) : NULL;
}

/* --- the malware feed --- */

/* Mirrors of OSV's bucket have the same folders. */
const char *protection_feed_offer(struct http_request *req, const struct format *format)
{
    const struct format_clients *clients = format->clients;
    const json_t *url;
    size_t i;

    if (!clients->osv || clients->osv_is_partial || !may(req->principal, PERM_ROLE_UPDATE))
        return NULL;
    const char *archive = arena_printf(&req->arena, "/%s/all.zip", clients->osv);
    const json_t *urls = advisory_feed_urls(worker_of(req)->reader, &req->arena);
    json_array_foreach (urls, i, url)
        if (strstr(json_string_value(url), archive))
            return NULL;
    return arena_printf(&req->arena, OSV_BUCKET "%s", archive);
}

enum err protection_feed_args(struct http_request *req, const char *url, json_t **ret, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *urls = json_in(a, json_array()), *patch = json_in(a, json_object()), *followed;
    size_t i;

    if (!may(req->principal, PERM_ROLE_UPDATE))
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: a malware feed requires api_role_permissions:update");
    const json_t *before = advisory_feed_urls(worker_of(req)->reader, a);
    json_array_foreach (before, i, followed)
        if (strcmp(json_string_value(followed), url) != 0)
            json_array_append(urls, followed);
    json_array_append_new(urls, json_string(url));
    *ret = json_in(a, json_pack("{s:s, s:O, s:s}", "name", ADVISORIES_SETTING, "patch", patch, "by",
                                principal_of(req)->name));
    return settings_section_check(worker_of(req), ADVISORIES_SETTING,
                                  json_in(a, json_pack("{s:O}", "sources", urls)), patch, why);
}
