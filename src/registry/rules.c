/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/rules.c: reads the configuration of proxies and groups together with the repository.
 * fields.c has checked it. src/upstream/remotes.c reads the remotes. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/name_source.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/meta/contents/refusal.h"
#include "src/registry/internal.h"

#define GRACE_MOST_MS (10ll * 60 * 1000)
#define GRACE_FROM_TTL_MS (60ll * 1000) /* a shorter lifetime says that clients must see upstream's state */

enum repo_kind repo_kind_of(const char *type)
{
    if (type_is_proxy(type))
        return REPO_PROXY;
    return type[type_format_length(type)] ? REPO_GROUP : REPO_LOCAL;
}

static int64_t standard_grace_ms(int64_t ttl_ms)
{
    if (ttl_ms < GRACE_FROM_TTL_MS)
        return 0;
    return ttl_ms < GRACE_MOST_MS ? ttl_ms : GRACE_MOST_MS;
}

bool registry_fails_incomplete_audits(const struct repo *repo)
{
    return strcmp(repo->settings->incomplete_audits, "fail") == 0;
}

bool registry_forwards_urls(const struct repo *proxy)
{
    return repo_entry_of(proxy)->rules.forwards_urls;
}

static void proxy_load(struct registry *r, struct repo_entry *e)
{
    const struct repo_settings *s = e->pub.settings;
    const struct cluster *cluster = r->worker->cluster;
    struct repo_rules *rules = &e->rules;
    struct why why = { "" };

    struct group names = group_resolve(r->worker->reader, &e->arena, e->pub.type, e->config);
    rules->group.denied = names.denied;
    rules->group.only = names.only;
    rules->missing_ttl_ms = s->negative_cache ? s->negative_ttl_ms : 0;
    rules->document_grace_ms = s->index_grace_ms < 0 ? standard_grace_ms(s->index_ttl_ms) : s->index_grace_ms;
    rules->revalidates = strcmp(s->revalidation, "http") == 0;
    rules->forwards_urls = strcmp(s->site_urls, "forward") == 0;
    rules->has_quota = s->quota || r->worker->config->proxies_quota;
    if (upstream_remotes(&e->arena, e->config, cluster_seal_key(cluster),
                         repository_aad(&e->arena, e->pub.id), &rules->remotes, &rules->remote_count, &why)) {
        log_error("registry", "cannot read the remotes of repository '%s': %s", e->pub.name, why.text);
        rules->remote_count = 0; /* The proxy is down (flight_next). */
    }
    for (unsigned i = 0; i < rules->remote_count; i++) {
        upstream_remote_complete(&rules->remotes[i], e->pub.type);
        rules->remotes[i].is_offline = s->offline;
        rules->remotes_hash += (int64_t)(hash_text(rules->remotes[i].url) / 2 / UPSTREAM_REMOTES);
    }
}

static void group_load(struct registry *r, struct repo_entry *e)
{
    const struct repo_settings *s = e->pub.settings;

    e->rules.group = group_resolve(r->worker->reader, &e->arena, e->pub.type, e->config);
    group_recall(r->worker->reader, &e->arena, e->pub.id, &e->rules.group);
    /* A group that is down to one proxy keeps its records current, in case another one returns. */
    e->rules.records_owners =
        group_proxy_count(&e->rules.group) > 1 || file_owners_exist(r->worker->reader, e->pub.id);
    if (s->upload_to && json_has_text(s->members, s->upload_to))
        e->rules.upload_to = s->upload_to;
}

enum repo_kind repository_kind(const struct repo *repo)
{
    return repo_entry_of(repo)->rules.kind;
}

struct digest_values registry_accepted(const struct repo *proxy, const char *path)
{
    return digests_of_sha256(json_get_text(proxy->settings->accept_files, path));
}

void rules_load(struct registry *r, struct repo_entry *e)
{
    struct group_member self = group_member_of(e->pub.id, e->pub.name, e->pub.type, e->config);

    e->rules.kind = repo_kind_of(e->pub.type);
    e->rules.group =
        (struct group){ .members = arena_memdup(&e->arena, &self, sizeof self), .member_count = 1 };
    if (e->rules.kind == REPO_PROXY)
        proxy_load(r, e);
    else if (e->rules.kind == REPO_GROUP)
        group_load(r, e);
    if (*type_versions(e->pub.type)) {
        struct arena a;
        arena_init(&a);
        e->rules.gates_pulls = pull_rules_read(r->worker->reader, &a, e->pub.name).count > 0;
        arena_release(&a);
    }
}
