/* SPDX-License-Identifier: Apache-2.0 */
/* GET /api/v1/exceptions: releases, exemptions, waivers and the exempt repositories of blocks, as one list.
 * Each item includes the request that removes it, so clients need not know the kinds. */
#include <stdlib.h>
#include <string.h>

#include "api/policy/exceptions.h"
#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/released.h"
#include "pantera/meta/repositories/repository.h"

enum exception_kind { EXCEPTION_VERSION, EXCEPTION_PACKAGE, EXCEPTION_ADVISORY, EXCEPTION_BLOCK };

struct exception {
    enum exception_kind kind;
    int64_t id; /* of the exemption, waiver or block */
    const char *subject;
    const char *version, *repo, *reason, *by; /* any of them may be NULL */
    int64_t created_ms, until_ms;             /* until_ms 0: no end */
    json_t *exempt;                           /* of a block: the names of all its exempt repositories */
    unsigned position;                        /* keeps the order of equal dates the same on every page */
};

struct exceptions {
    struct http_request *req;
    const char *search; /* or NULL */
    struct exception *items;
    unsigned count;
};

/* --- collecting --- */

static bool is_wanted(const struct exceptions *all, const struct exception *e)
{
    const char *const texts[] = { e->subject, e->version, e->repo, e->reason, e->by };

    if (e->repo && !may_repo(principal_of(all->req), e->repo, REPO_READ))
        return false;
    for (size_t i = 0; all->search && i < sizeof texts / sizeof *texts; i++)
        if (texts[i] && strcasestr(texts[i], all->search))
            return true;
    return !all->search;
}

/* Copies the strings. */
static void exception_add(struct exceptions *all, struct exception e)
{
    struct arena *a = &all->req->arena;

    if (!is_wanted(all, &e))
        return;
    e.subject = arena_strdup(a, e.subject);
    e.version = e.version && strcmp(e.version, "*") != 0 ? arena_strdup(a, e.version) : NULL;
    e.repo = arena_strdup_or_null(a, e.repo);
    e.reason = arena_strdup_or_null(a, e.reason);
    e.by = arena_strdup_or_null(a, e.by);
    e.position = all->count;
    all->items = arena_grow(a, all->items, all->count, sizeof *all->items);
    all->items[all->count++] = e;
}

static void release_add(const struct released *r, void *all)
{
    exception_add(all, (struct exception){ .kind = EXCEPTION_VERSION,
                                           .subject = r->key,
                                           .version = r->version,
                                           .repo = r->repo,
                                           .reason = r->reason,
                                           .by = r->by,
                                           .created_ms = r->created_ms,
                                           .until_ms = r->until_ms });
}

static void exemptions_add(struct exceptions *all)
{
    struct cooldown_exemption *list;
    unsigned count;

    cooldown_exemptions(worker_of(all->req)->reader, &all->req->arena, 0, &list, &count);
    for (const struct cooldown_exemption *e = list; count > 0; count--, e++)
        if (!e->repo_id || e->repo) /* otherwise its repository was deleted */
            exception_add(all, (struct exception){ .kind = EXCEPTION_PACKAGE,
                                                   .id = e->id,
                                                   .subject = e->package,
                                                   .version = e->version,
                                                   .repo = e->repo,
                                                   .reason = e->reason,
                                                   .by = e->by,
                                                   .created_ms = e->created_ms,
                                                   .until_ms = e->until_ms });
}

static void waivers_add(struct exceptions *all)
{
    struct waiver *list;
    unsigned count = waivers_list(worker_of(all->req)->reader, &all->req->arena, &list);

    for (const struct waiver *w = list; count > 0; count--, w++)
        exception_add(all, (struct exception){ .kind = EXCEPTION_ADVISORY,
                                               .id = w->id,
                                               .subject = w->advisory,
                                               .repo = w->repo,
                                               .reason = w->reason,
                                               .by = w->by,
                                               .created_ms = w->created_ms,
                                               .until_ms = w->until_ms });
}

/* An exempt repository is part of its block, so it has the block's author, reason and end. */
static void block_exemptions_add(const struct block *b, void *arg)
{
    struct exceptions *all = arg;
    struct arena *a = &all->req->arena;
    json_t *names = json_in(a, json_array()), *name;
    size_t i;

    for (char *ids = arena_strdup(a, b->exempt); ids;) {
        int64_t id = strtoll(strsep(&ids, ","), NULL, 10);
        const char *repo = id ? repository_name_of(worker_of(all->req)->reader, a, id) : NULL;
        if (repo && may_repo(principal_of(all->req), repo, REPO_READ))
            json_array_append_new(names, json_string(repo));
    }
    json_array_foreach (names, i, name)
        exception_add(all,
                      (struct exception){ .kind = EXCEPTION_BLOCK,
                                          .id = b->id,
                                          .subject = b->package,
                                          .version = *b->versions ? b->versions : NULL,
                                          .repo = json_string_value(name),
                                          .reason = b->reason,
                                          .by = b->by,
                                          .created_ms = b->created_ms,
                                          .until_ms = b->until_ms < COOLDOWN_FOREVER_MS ? b->until_ms : 0,
                                          .exempt = names });
}

static int newest_first(const void *left, const void *right)
{
    const struct exception *x = left, *y = right;

    if (x->created_ms != y->created_ms)
        return x->created_ms > y->created_ms ? -1 : 1;
    return x->position < y->position ? -1 : x->position > y->position;
}

/* --- what differs between the kinds: the id, what is overridden, and the request that removes it --- */

static json_t *kind_json(const char *kind, const char *id, json_t *overrides, const char *method,
                         const char *path, json_t *body)
{
    return json_pack("{s:s, s:s, s:o, s:{s:s, s:s, s:o*}}", "id", id, "kind", kind, "overrides", overrides,
                     "remove", "method", method, "path", path, "body", body);
}

/* A release has no number, so its id is a digest of what it allows. */
static const char *release_id(struct arena *a, const struct exception *e)
{
    const char *text = arena_printf(a, "%s\n%s\n%s", e->repo, e->subject, e->version);
    unsigned char digest[32];
    char hex[11];

    sha256(text, strlen(text), digest);
    hex_encode(digest, sizeof hex / 2, hex);
    return arena_printf(a, "v%s", hex);
}

static json_t *release_json(struct http_request *req, const struct exception *e)
{
    struct arena *a = &req->arena;
    const struct repo *repo = registry_repo(worker_of(req)->registry, e->repo);
    struct version_block *blocks;
    unsigned count = repo ? version_blocks(req, repo, e->subject, e->version, &blocks) : 0;
    json_t *ids = json_array();

    for (unsigned i = 0; i < count; i++)
        if (blocks[i].created_ms <= e->created_ms)
            json_array_append_new(ids, json_integer(blocks[i].id));
    return kind_json(
        "version", release_id(a, e),
        json_pack("{s:b, s:o}", "cooldown", repo && type_is_proxy(repo->type), "blocks", ids), "POST",
        arena_printf(a, "/repositories/%s/cooldown/unrelease", percent_encode(a, e->repo, false)),
        json_pack("{s:s, s:s}", "artifact", e->subject, "version", e->version));
}

static json_t *exemption_json(struct http_request *req, const struct exception *e)
{
    struct arena *a = &req->arena;

    return kind_json("package", arena_printf(a, "p%lld", (long long)e->id),
                     json_pack("{s:b, s:[]}", "cooldown", true, "blocks"), "DELETE",
                     arena_printf(a, "/cooldown/exemptions/%lld", (long long)e->id), NULL);
}

static json_t *waiver_json(struct http_request *req, const struct exception *e)
{
    struct arena *a = &req->arena;

    return kind_json("advisory", arena_printf(a, "a%lld", (long long)e->id),
                     json_pack("{s:b, s:[], s:s}", "cooldown", false, "blocks", "advisory", e->subject),
                     "DELETE", arena_printf(a, "/waivers/%lld", (long long)e->id), NULL);
}

static json_t *block_exemption_json(struct http_request *req, const struct exception *e)
{
    struct arena *a = &req->arena;
    json_t *others = json_array(), *name;
    size_t i;

    json_array_foreach (e->exempt, i, name)
        if (strcmp(json_string_value(name), e->repo) != 0)
            json_array_append(others, name);
    return kind_json("block", arena_printf(a, "b%lld-%s", (long long)e->id, e->repo),
                     json_pack("{s:b, s:[I]}", "cooldown", false, "blocks", (json_int_t)e->id), "PUT",
                     arena_printf(a, "/blocks/%lld", (long long)e->id), json_pack("{s:o}", "exempt", others));
}

static json_t *exception_json(struct http_request *req, const struct exception *e)
{
    static json_t *(*const describe[])(struct http_request *, const struct exception *) = {
        [EXCEPTION_VERSION] = release_json,
        [EXCEPTION_PACKAGE] = exemption_json,
        [EXCEPTION_ADVISORY] = waiver_json,
        [EXCEPTION_BLOCK] = block_exemption_json,
    };
    json_t *item = describe[e->kind](req, e);

    json_object_update_new(item, json_pack("{s:s, s:s?, s:s?, s:s?, s:o, s:b, s:o, s:s?}", "subject",
                                           e->subject, "version", e->version, "repo", e->repo, "reason",
                                           e->reason, "expires", api_time(e->until_ms), "active",
                                           !e->until_ms || e->until_ms > clock_wall_ms(), "created_date",
                                           api_time(e->created_ms), "created_by", e->by));
    return item;
}

void exceptions_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct exceptions all = { .req = req, .search = query_get(&req->arena, req->query, "search") };
    json_t *items = json_array();
    struct page page;

    api_page(req, 20, &page);
    released_each(r, NULL, release_add, &all);
    exemptions_add(&all);
    waivers_add(&all);
    blocks_with_exemptions(r, block_exemptions_add, &all);
    if (all.count > 0)
        qsort(all.items, all.count, sizeof *all.items, newest_first);
    for (unsigned i = 0; i < all.count; i++)
        if (i / page.size == page.page)
            json_array_append_new(items, exception_json(req, &all.items[i]));
    reply_json(req, 200, api_page_json(&page, items, all.count));
}
