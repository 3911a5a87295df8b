/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and removes exceptions. allow.c makes them.
 * Besides the stored kinds, the list has one item for each repository that is exempt from a block. */
#include "api/policy/exceptions.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/config_object.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/repository.h"

#define EXCEPTION_BLOCK "block"

static const char *const kinds[] = { EXCEPTION_VERSION, EXCEPTION_PACKAGE, EXCEPTION_ADVISORY,
                                     EXCEPTION_BLOCK, NULL };

static bool kind_is(const struct exception *e, const char *kind)
{
    return strcmp(e->kind, kind) == 0;
}

static bool is_active(int64_t until_ms)
{
    return !until_ms || until_ms > clock_wall_ms();
}

/* A version has no number, so its ID is a digest of what it allows. */
const char *exception_id(struct arena *a, const struct exception *e)
{
    if (kind_is(e, EXCEPTION_BLOCK))
        return arena_printf(a, "b%lld-%s", (long long)e->id, e->repo);
    if (!kind_is(e, EXCEPTION_VERSION))
        return arena_printf(a, "%c%lld", *e->kind, (long long)e->id);

    const char *text = arena_printf(a, "%s\n%s\n%s", e->repo, e->subject, e->version);
    unsigned char digest[32];
    char hex[11];
    sha256(text, strlen(text), digest);
    hex_encode(digest, sizeof hex / 2, hex);
    return arena_printf(a, "v%s", hex);
}

bool may_everywhere(struct http_request *req)
{
    struct why why;

    if (may_repo_any(req->principal, REPO_READ))
        return true;
    fail(&why, ERR_FORBIDDEN,
         "permission denied: a change that applies to all repositories requires 'read' on '*'");
    reply_refuse(req, ERR_FORBIDDEN, &why);
    return false;
}

/* --- the blocks of a version --- */

struct block_search {
    struct arena *arena;
    const struct repo *repo;
    struct written package, stem;
    bool is_third_party;
    struct version_block *found;
    unsigned count;
};

static void on_block(const struct block *b, void *arg)
{
    struct block_search *s = arg;
    bool is_of_stem = s->stem.name && strcmp(b->key, s->stem.name) == 0;
    const char *version = is_of_stem ? s->stem.versions : s->package.versions;

    if (!is_active(b->until_ms) || !block_applies(b, s->repo->id, s->is_third_party) ||
        !range_blocks(package_rules(s->arena, b->kind, b->key), b->versions, version))
        return;
    s->found = arena_grow(s->arena, s->found, s->count, sizeof *s->found);
    s->found[s->count++] =
        (struct version_block){ .id = b->id,
                                .created_ms = b->created_ms,
                                .reason = arena_strdup(s->arena, b->reason),
                                .is_malware = block_is_from_feed(b) || strcasestr(b->reason, "malicious") };
}

unsigned version_blocks(struct http_request *req, const struct repo *repo, const char *key,
                        const char *version, struct version_block **ret)
{
    struct block_search s = { .arena = &req->arena,
                              .repo = repo,
                              .package = { key, version },
                              .stem = package_stem(&req->arena, repo->type, key),
                              .is_third_party = config_is_third_party(repo->type, repo->settings) };

    blocks_of_package(worker_of(req)->reader, repo->type, key, s.is_third_party, on_block, &s);
    blocks_of_binaries(worker_of(req)->reader, repo->id, repo->type, key, on_block, &s);
    *ret = s.found;
    return s.count;
}

/* --- collecting --- */

struct exception_list {
    struct http_request *req;
    const char *search; /* or NULL */
    struct exception *items;
    unsigned count;
};

static bool search_matches(const char *search, const struct exception *e)
{
    const char *const texts[] = { e->subject, e->version, e->repo, e->reason, e->by };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (texts[i] && strcasestr(texts[i], search))
            return true;
    return false;
}

static void list_add(struct exception_list *list, struct exception e)
{
    if (e.repo && !may_repo(principal_of(list->req), e.repo, REPO_READ))
        return;
    if (list->search && !search_matches(list->search, &e))
        return;
    list->items = arena_grow(&list->req->arena, list->items, list->count, sizeof *list->items);
    list->items[list->count++] = e;
}

/* An exempt repository is part of its block, so it has the block's author, reason and end. */
static void exempt_repositories_add(const struct block *b, void *arg)
{
    struct exception_list *list = arg;
    struct arena *a = &list->req->arena;
    struct exception e = { .kind = EXCEPTION_BLOCK,
                           .id = b->id,
                           .subject = arena_strdup(a, b->package),
                           .version = arena_strdup(a, *b->versions ? b->versions : "*"),
                           .reason = arena_strdup(a, b->reason),
                           .by = arena_strdup_or_null(a, b->by),
                           .created_ms = b->created_ms,
                           .until_ms = b->until_ms < COOLDOWN_FOREVER_MS ? b->until_ms : 0 };

    for (char *ids = arena_strdup(a, b->exempt); ids;) {
        e.repo_id = strtoll(strsep(&ids, ","), NULL, 10);
        e.repo = e.repo_id ? repository_name_of(worker_of(list->req)->reader, a, e.repo_id) : NULL;
        if (e.repo)
            list_add(list, e);
    }
}

static void list_add_kind(struct exception_list *list, const char *kind)
{
    struct meta_reader *r = worker_of(list->req)->reader;

    if (strcmp(kind, EXCEPTION_BLOCK) == 0) {
        blocks_with_exemptions(r, exempt_repositories_add, list);
        return;
    }
    struct exceptions stored = exceptions_of_kind(r, &list->req->arena, kind);
    for (unsigned i = 0; i < stored.count; i++)
        list_add(list, stored.items[i]);
}

/* --- listing --- */

/* The later comparisons keep the order of equal dates the same on every page and node. */
static int newest_first(const void *left, const void *right)
{
    const struct exception *x = left, *y = right;

    if (x->created_ms != y->created_ms)
        return x->created_ms > y->created_ms ? -1 : 1;
    if (x->id != y->id)
        return x->id > y->id ? -1 : 1;
    if (x->repo_id != y->repo_id)
        return x->repo_id > y->repo_id ? -1 : 1;
    int order = strcmp(x->kind, y->kind);
    if (order == 0)
        order = strcmp(x->subject, y->subject);
    return order ? order : strcmp(x->version, y->version);
}

/* A version's exception overrides only the blocks that are older. */
static json_t *version_overrides(struct http_request *req, const struct exception *e)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, e->repo);
    struct version_block *blocks;
    unsigned count = repo ? version_blocks(req, repo, e->subject, e->version, &blocks) : 0;
    json_t *ids = json_array();

    for (unsigned i = 0; i < count; i++)
        if (blocks[i].created_ms <= e->created_ms)
            json_array_append_new(ids, json_integer(blocks[i].id));
    return json_pack("{s:b, s:o}", "cooldown", repo && type_is_proxy(repo->type), "blocks", ids);
}

static json_t *overrides_json(struct http_request *req, const struct exception *e)
{
    if (kind_is(e, EXCEPTION_VERSION))
        return version_overrides(req, e);
    if (kind_is(e, EXCEPTION_PACKAGE))
        return json_pack("{s:b, s:[]}", "cooldown", true, "blocks");
    if (kind_is(e, EXCEPTION_ADVISORY))
        return json_pack("{s:b, s:[], s:s}", "cooldown", false, "blocks", "advisory", e->subject);
    return json_pack("{s:b, s:[I]}", "cooldown", false, "blocks", (json_int_t)e->id);
}

static json_t *exception_json(struct http_request *req, const struct exception *e)
{
    struct arena *a = &req->arena;
    const char *id = exception_id(a, e), *version = strcmp(e->version, "*") == 0 ? NULL : e->version;
    const char *path = arena_printf(a, "/exceptions/%s", percent_encode(a, id, false));

    return json_pack("{s:s, s:s, s:s, s:s?, s:s?, s:o, s:s?, s:o, s:b, s:o, s:s?, s:{s:s, s:s}}", "id", id,
                     "kind", e->kind, "subject", e->subject, "version", version, "repo", e->repo, "overrides",
                     overrides_json(req, e), "reason", e->reason, "expires", api_time(e->until_ms), "active",
                     is_active(e->until_ms), "created_date", api_time(e->created_ms), "created_by", e->by,
                     "remove", "method", "DELETE", "path", path);
}

void exceptions_get(struct http_request *req)
{
    struct exception_list list = { .req = req, .search = query_get(&req->arena, req->query, "search") };
    const char *wanted_kind = query_get(&req->arena, req->query, "kind");
    json_t *items = json_array();
    struct page page;

    api_page(req, 20, &page);
    for (const char *const *kind = kinds; *kind; kind++)
        if (!wanted_kind || strcmp(wanted_kind, *kind) == 0)
            list_add_kind(&list, *kind);
    if (list.count > 0)
        qsort(list.items, list.count, sizeof *list.items, newest_first);
    for (unsigned i = 0; i < list.count; i++)
        if (i / page.size == page.page)
            json_array_append_new(items, exception_json(req, &list.items[i]));
    reply_json(req, 200, api_page_json(&page, items, list.count));
}

/* --- removing --- */

/* Returns NULL if there is no such exception, or the caller is not allowed to see it. */
static const struct exception *exception_find(struct http_request *req, const char *id)
{
    struct exception_list list = { .req = req };

    for (const char *const *kind = kinds; *kind; kind++)
        if (**kind == *id)
            list_add_kind(&list, *kind);
    for (unsigned i = 0; i < list.count; i++)
        if (strcmp(exception_id(&req->arena, &list.items[i]), id) == 0)
            return &list.items[i];
    return NULL;
}

/* This rewrites the block's whole list. The condition on its tag keeps the request from bringing back a
 * repository that another request has just removed. */
static void exempt_repository_remove(struct http_request *req, const struct exception *e)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    const char *name = arena_printf(a, "%lld", (long long)e->id);
    struct config_object object = config_object_get(r, a, "block", name);
    json_t *others = json_array(), *repo;
    struct block_row *rows;
    unsigned count;
    int64_t total;
    size_t i;

    check(e->repo != NULL);
    block_list(r, a, e->id, NULL, true, 0, 1, &rows, &count, &total);
    const json_t *exempt = count ? json_in(a, rows->exempt) : NULL;
    json_array_foreach (exempt, i, repo)
        if (strcmp(json_string_value(repo), e->repo) != 0)
            json_array_append(others, repo);
    json_object_update_new(req->call->object, json_pack("{s:s, s:s, s:s*}", "kind", "block", "name", name,
                                                        "if_match", object.tag));
    req->call->owner = object.source;
    api_propose(req, "block.change", json_pack("{s:I, s:o}", "id", (json_int_t)e->id, "exempt", others),
                api_done_204);
}

void exceptions_delete(struct http_request *req)
{
    const struct exception *e = exception_find(req, req->params[0]);
    const char *by = principal_of(req)->name;
    struct why why;

    if (!e) {
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "no exception has the ID '%.100s'", req->params[0]),
                     &why);
        return;
    }
    if ((!e->repo || kind_is(e, EXCEPTION_BLOCK)) && !may_everywhere(req))
        return;
    if (kind_is(e, EXCEPTION_VERSION))
        api_propose(req, "cooldown.unrelease",
                    json_pack("{s:s, s:s, s:s, s:s}", "repo", e->repo, "package", e->subject, "version",
                              e->version, "by", by),
                    api_done_204);
    else if (kind_is(e, EXCEPTION_PACKAGE))
        api_propose(req, "cooldown.unexempt", json_pack("{s:I, s:s}", "id", (json_int_t)e->id, "by", by),
                    api_done_204);
    else if (kind_is(e, EXCEPTION_ADVISORY))
        api_propose(
            req, "waiver.remove",
            json_pack("{s:I, s:s, s:s*}", "id", (json_int_t)e->id, "advisory", e->subject, "repo", e->repo),
            api_done_204);
    else
        exempt_repository_remove(req, e);
}
