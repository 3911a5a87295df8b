/* SPDX-License-Identifier: Apache-2.0 */
/* Blocks: packages, versions, files and upstreams that this cluster serves to nobody
 * (pantera/meta/policy/block.h). They apply to all repositories, so changing them takes the right to read all
 * of them. */
#include <stdlib.h>
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "api/policy/block_tags.h"
#include "api/policy/exception_targets.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/exception.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/policy/third_party.h"

/* --- reading --- */

struct matching {
    struct http_request *req;
    const struct block *block;
    const char *key;  /* that is being searched for: the block's, or its synonym */
    json_t *versions; /* as keys */
    json_t *released;
    const char *namesake;   /* the path of a file whose name is the block's text; or NULL */
    const char *missed;     /* a stored version that only its epoch keeps out of the range; or NULL */
    bool has_plain_version; /* a stored version has no epoch, so a range without one makes sense */
};

static bool is_released(const struct matching *m, const char *repo, const char *version)
{
    return json_has_text(m->released, arena_printf(&m->req->arena, "%s@%s", repo, version));
}

static bool applies_in(const struct matching *m, int64_t repo_id, const char *type)
{
    bool is_third_party = repository_is_third_party(worker_of(m->req)->reader, repo_id, type);

    return block_applies(m->block, repo_id, is_third_party) && (is_third_party || m->key == m->block->key);
}

static void on_stored(const struct package_stored *s, void *arg)
{
    struct matching *m = arg;
    struct arena *a = &m->req->arena;
    const struct block *b = m->block;
    const struct meta_format *rules = package_rules(a, b->kind, b->key);
    const char *version = package_stored_version(a, s, m->key);

    if (!applies_in(m, s->repo_id, s->type) || !may_repo(principal_of(m->req), s->repo, REPO_READ))
        return;
    if (!version && !rules->notation)
        m->namesake = arena_strdup(a, s->path);
    if (!version)
        return;
    m->has_plain_version |= !strchr(version, ':');
    if (!range_blocks(rules, b->versions, version)) {
        if (range_affects(rules, b->versions, version))
            m->missed = arena_strdup(a, version);
    } else if (!is_released(m, s->repo, s->version)) {
        json_object_set_new_nocheck(m->versions, version, json_null());
    }
}

static void exceptions_match(struct matching *m)
{
    struct arena *a = &m->req->arena;
    const struct block *b = m->block;
    struct exceptions all = exceptions_of_key(worker_of(m->req)->reader, a, m->key);

    for (unsigned i = 0; i < all.count; i++) {
        const struct exception *e = &all.items[i];
        bool overrules = e->created_ms >= b->created_ms && (!e->until_ms || e->until_ms > clock_wall_ms());
        if (overrules && strcmp(type_family(a, e->type), b->kind) == 0 &&
            applies_in(m, e->repo_id, e->type) && may_repo(principal_of(m->req), e->repo, REPO_READ) &&
            range_blocks(package_rules(a, b->kind, b->key), b->versions, e->version))
            json_array_append_new(m->released, json_sprintf("%s@%s", e->repo, e->version));
    }
}

static struct matching matching_of(struct http_request *req, const struct block *b)
{
    struct arena *a = &req->arena;
    struct matching m = {
        .req = req, .block = b, .versions = json_in(a, json_object()), .released = json_in(a, json_array())
    };
    const char *const keys[] = { b->key, package_synonym(a, b->kind, b->key), NULL };

    for (const char *const *key = keys; (m.key = *key); key++)
        exceptions_match(&m);
    for (const char *const *key = keys; (m.key = *key); key++)
        package_find(worker_of(req)->reader, a, b->kind, m.key, on_stored, &m);
    return m;
}

/* In the order of dpkg and rpm, 1:9.2-1 is above 9.8-1, so "<9.8-1" would not stop it. */
static enum err epoch_check(const struct matching *m, struct why *why)
{
    if (!m->missed || m->has_plain_version)
        return OK;
    return fail_input(why, "versions",
                      "'%.60s' has no epoch, so it does not match the stored version %.60s; add the prefix "
                      "'%.*s:' to each version in the range",
                      m->block->versions, m->missed, (int)strcspn(m->missed, ":"), m->missed);
}

struct known {
    struct http_request *req;
    bool found;
};

static void on_known(const struct package_stored *s, void *arg)
{
    struct known *k = arg;

    k->found = k->found || may_repo(principal_of(k->req), s->repo, REPO_READ);
}

/* The name of a stored package is right, however it looks. */
static enum err name_check(struct http_request *req, const char *format, const char *name, bool is_literal,
                           struct why *why)
{
    struct arena *a = &req->arena;
    struct known k = { req, false };
    enum err e = format_name_check(format, name, is_literal, why);

    if (e)
        package_find(worker_of(req)->reader, a, type_family(a, format), package_key(a, format, name),
                     on_known, &k);
    return k.found ? OK : e;
}

struct binary_names {
    struct http_request *req;
    const struct block *block;
    json_t *names;
};

static void on_binary(const struct binary_package *binary, void *arg)
{
    const struct binary_names *found = arg;
    const struct block *b = found->block;

    if (binary->repo && may_repo(principal_of(found->req), binary->repo, REPO_READ) &&
        !block_exempts(b, binary->repo_id) && strcmp(binary->key, b->key) != 0 &&
        range_blocks(
            type_rules(b->kind), b->versions,
            source_version_for(&found->req->arena, b->versions, binary->source_version, binary->version)) &&
        !json_has_text(found->names, binary->key))
        json_array_append_new(found->names, json_string(binary->key));
}

/* Adds what the block reaches under other names: `images` or `binaries`. */
static void parts_describe(struct http_request *req, const struct block *b, struct block_parts parts,
                           json_t *item)
{
    if (!parts.count)
        return;
    json_t *names = json_array();
    bool has_images = strcmp(parts.list->kind, BLOCK_DIGEST) == 0;

    if (!has_images)
        binaries_each(worker_of(req)->reader, b->kind, b->key, on_binary,
                      &(struct binary_names){ req, b, names });
    for (unsigned i = 0; has_images && i < parts.count; i++) {
        const char *digest = arena_printf(&req->arena, "sha256:%s", parts.list[i].key);
        if (!json_has_text(names, digest))
            json_array_append_new(names, json_string(digest));
    }
    json_object_set_new(item, has_images ? "images" : "binaries", names);
}

/* A tag that no repository has leaves its image open, as in NAME:TAG@DIGEST. */
static void unknown_image_warn(struct http_request *req, const struct block *b, struct block_parts parts)
{
    bool names_tag = type_has_images(b->kind) && strcmp(b->versions, "*") != 0 && !strchr(b->versions, ':');

    if (names_tag && !parts.count && !block_present_images(worker_of(req)->reader, &req->arena, b).count)
        reply_warn(req, "no repository has that tag now, so its image is unknown and can still be pulled "
                        "by digest; if you know the digest, block it too");
}

static bool has_image(struct block_parts parts, const char *digest)
{
    for (unsigned i = 0; i < parts.count; i++)
        if (strcmp(parts.list[i].key, digest) == 0)
            return true;
    return false;
}

/* Someone who repeats a block may also mean the tag's new image. */
static void moved_tag_warn(struct http_request *req, const struct block *b, struct block_parts parts)
{
    const struct block_parts present = block_present_images(worker_of(req)->reader, &req->arena, b);
    json_t *tags = json_in(&req->arena, json_array());

    for (unsigned i = 0; i < present.count; i++) {
        const struct block_subject *image = &present.list[i];
        if (has_image(parts, image->key) || json_has_text(tags, image->versions))
            continue;
        json_array_append_new(tags, json_string(image->versions));
        reply_warn(req,
                   "the tag '%s' has moved since it was blocked, and its new image can be pulled under other "
                   "names; to block that too, run `pantera block add sha256:%s`",
                   image->versions, image->key);
    }
}

/* A hijacked tag is often blocked before anyone has pulled its new image. */
static void cached_tag_warn(struct http_request *req, struct block_parts parts)
{
    char cached[32];

    if (parts.cached_ms)
        reply_warn(
            req,
            "this block covers the image that a proxy cached for the tag at %s; if the upstream has moved "
            "the tag since, its new image can be pulled under other names, so look up its digest there "
            "and run `pantera block add sha256:DIGEST`",
            clock_rfc3339(parts.cached_ms, cached));
}

static void pending_sources_warn(struct http_request *req, const char *format)
{
    if (block_source_kind(&req->arena, format) && source_packages_are_pending(worker_of(req)->reader))
        reply_warn(req,
                   "this block misses the older binaries whose source package has not been read yet; they "
                   "are read in the background once the upgrade is finalized, and you can block them by "
                   "their own names meanwhile");
}

/* A leader that runs 0.8.0 stores a block without its parts. */
static void narrow_block_warn(struct http_request *req, const json_t *block)
{
    enum { SCHEMA_WITH_PARTS = 89 };

    if (json_flag_at(block, "narrow") && meta_reader_schema(worker_of(req)->reader) < SCHEMA_WITH_PARTS)
        reply_warn(
            req,
            "this block covers only that name, and not its images or binaries, because the leader runs an "
            "older release; after the upgrade is finalized, run `pantera block widen %lld`",
            (long long)json_integer_value(json_object_get(block, "id")));
}

/* Adds how many versions in the caller's repositories a block of a package matches, and why it does not
 * work if that is so. */
static json_t *with_effect(struct http_request *req, const struct block *b, json_t *item)
{
    struct matching m = matching_of(req, b);
    struct why why;

    json_object_set_new(item, "matches", json_integer((json_int_t)json_object_size(m.versions)));
    if (!b->by || !strchr(b->by, ':'))
        parts_describe(req, b, block_parts_of(worker_of(req)->reader, &req->arena, b), item);
    if (block_is_narrow(worker_of(req)->reader, &req->arena, b))
        json_object_set_new(item, "narrow", json_true());
    if (json_array_size(m.released))
        json_object_set(item, "released", m.released);
    if (block_check(&req->arena, b, &why) || name_check(req, b->kind, b->package, true, &why) ||
        epoch_check(&m, &why))
        json_object_set_new(
            item, "problem",
            json_string(utf8_valid(why.text, strlen(why.text)) ? why.text : "not understood"));
    return item;
}

/* Removes the names of repositories that are hidden from the caller. Returns `names`. */
static json_t *only_visible(const struct http_request *req, json_t *names)
{
    for (size_t i = json_array_size(names); i-- > 0;)
        if (!may_see(principal_of(req), json_string_value(json_array_get(names, i))))
            json_array_remove(names, i);
    return names;
}

static json_t *block_json(struct http_request *req, const struct block_row *row, int64_t now)
{
    const struct block *b = &row->block;
    bool digest = strcmp(b->kind, BLOCK_DIGEST) == 0, upstream = strcmp(b->kind, BLOCK_UPSTREAM) == 0;
    bool package = !digest && !upstream;
    char created[32];

    json_t *item =
        json_pack("{s:I, s:s?, s:s?, s:s?, s:s?, s:s?, s:s, s:o, s:b, s:o, s:s, s:s?}", "id",
                  (json_int_t)b->id, "format", package ? b->kind : NULL, "package",
                  package ? b->package : NULL, "versions", package ? b->versions : NULL, "digest",
                  digest ? b->package : NULL, "upstream", upstream ? b->package : NULL, "reason", b->reason,
                  "expires", api_time(b->until_ms >= COOLDOWN_FOREVER_MS ? 0 : b->until_ms), "active",
                  b->until_ms > now, "exempt", only_visible(req, row->exempt), "created_date",
                  clock_rfc3339(b->created_ms, created), "created_by", b->by);

    if (json_array_size(row->campaigns))
        json_object_set(item, "campaigns", row->campaigns);
    return package ? with_effect(req, b, item) : item;
}

/* A new reference, or NULL. */
static json_t *block_by_id(struct http_request *req, int64_t id)
{
    struct block_row *rows;
    unsigned count = 0;
    int64_t total;

    if (id > 0)
        block_list(worker_of(req)->reader, &req->arena, id, NULL, true, 0, 1, &rows, &count, &total);
    return count ? block_json(req, &rows[0], clock_wall_ms()) : NULL;
}

static void narrow_blocks_reply(struct http_request *req, const struct page *page)
{
    const json_t *ids = blocks_narrow(worker_of(req)->reader, &req->arena);
    int64_t total = (int64_t)json_array_size(ids), first = page->page * page->size;
    json_t *items = json_array();

    for (int64_t i = first; i < total && i < first + page->size; i++)
        json_array_append_new(items, block_by_id(req, json_integer_value(json_array_get(ids, (size_t)i))));
    reply_json(req, 200, api_page_json(page, items, total));
}

void blocks_get(struct http_request *req)
{
    struct page page;
    struct block_row *rows;
    unsigned count;
    int64_t total, now = clock_wall_ms();

    api_page(req, 20, &page);
    if (json_flag_at(req->call->query, "narrow")) {
        narrow_blocks_reply(req, &page);
        return;
    }
    json_t *items = json_array();
    block_list(worker_of(req)->reader, &req->arena, 0, query_get(&req->arena, req->query, "search"),
               !json_is_false(json_object_get(req->call->query, "feeds")), page.page * page.size, page.size,
               &rows, &count, &total);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, block_json(req, &rows[i], now));
    reply_json(req, 200, api_page_json(&page, items, total));
}

void blocks_get_one(struct http_request *req)
{
    json_t *block = block_by_id(req, api_id(req->params[0]));
    struct why why;

    if (block)
        reply_json(req, 200, block);
    else
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "block '%.40s' not found", req->params[0]), &why);
}

/* --- changes --- */

/* Replaces `expires` by `until_ms`. False: the error response has been sent. */
static bool expiry_convert(struct http_request *req, json_t *args)
{
    struct why why;
    int64_t until;

    if (api_expiry(json_object_get(args, "expires"), &until, &why) != OK) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return false;
    }
    if (json_object_del(args, "expires") == 0)
        json_object_set_new(args, "until_ms", json_integer(until));
    return true;
}

/* Answers with the block as it was understood, or with its id alone if somebody has removed it already. */
static void created(struct http_request *req, json_t *result)
{
    json_t *block = block_by_id(req, json_integer_value(json_object_get(result, "id")));

    narrow_block_warn(req, block);
    reply_done(req, 201, block ? block : json_incref(result));
}

/* block.add itself refuses what package_read refuses. */
static enum err subject_check(struct http_request *req, const json_t *subject, bool is_purl, struct why *why)
{
    const char *format = json_get_text(subject, "format"), *package = json_get_text(subject, "package");
    struct written w;

    if (strlen(package) > LIMIT_PATH || package_read(&req->arena, format, package, NULL, &w, NULL))
        return OK;
    return name_check(req, format, w.name, is_purl, why);
}

/* Gives `args` our name of the format, also from a package URL or from "FORMAT:PACKAGE". False: the error
 * response has been sent. */
static bool package_resolve(struct http_request *req, json_t *args)
{
    struct arena *a = &req->arena;
    const char *format = json_string_value(json_object_get(args, "format"));
    const char *package = json_string_value(json_object_get(args, "package"));
    json_t *subject = NULL;
    struct why why;

    if (!package)
        return true;
    enum err e = format_written_subject(a, format, package, &subject, &why);
    if (!e && json_object_get(subject, "versions") && json_object_get(args, "versions"))
        e = fail(&why, ERR_BAD_REQUEST, "the package URL already includes a version; specify it only once");
    if (!e)
        e = subject_check(req, subject, strncasecmp(package + strspn(package, " \t"), "pkg:", 4) == 0, &why);
    if (e)
        reply_refuse(req, e, &why);
    else
        json_object_update(args, subject);
    return !e;
}

/* In the form of block.exempt. */
static const char *exempt_ids(struct http_request *req, const json_t *names)
{
    struct strbuf ids = strbuf_in(&req->arena);
    const json_t *name;
    size_t i;

    strbuf_puts(&ids, ",");
    json_array_foreach (names, i, name) {
        struct repository_row repo;
        if (json_is_string(name) &&
            repository_get(worker_of(req)->reader, &req->arena, json_string_value(name), &repo) == OK)
            strbuf_printf(&ids, "%lld,", (long long)repo.id);
    }
    return ids.text;
}

/* Compares a new block of a package with what is stored, and notes the result for a dry run. False: the block
 * would miss its package, and the error response has been sent. */
static bool effect_check(struct http_request *req, const json_t *args)
{
    struct block_subject s;
    struct why why;

    if (!json_object_get(args, "package") || block_subject_read(&req->arena, args, &s, NULL) != OK)
        return true; /* block.add reports the mistake */
    const struct block b = { .created_ms = clock_wall_ms(),
                             .kind = s.kind,
                             .key = s.key,
                             .package = s.package,
                             .versions = s.versions,
                             .exempt = exempt_ids(req, json_object_get(args, "exempt")) };
    struct matching m = matching_of(req, &b);
    if (epoch_check(&m, &why) != OK) {
        reply_refuse(req, ERR_BAD_REQUEST, &why);
        return false;
    }
    if (m.namesake && !json_object_size(m.versions))
        reply_warn(req,
                   "no stored file has the path '%s', so this block matches nothing yet; use the file's full "
                   "path, such as '%s'",
                   s.package, m.namesake);
    req->call->preview = json_in(&req->arena, json_pack("{s:s, s:s, s:s, s:I}", "format", s.kind, "package",
                                                        s.package, "versions", s.versions, "matches",
                                                        (json_int_t)json_object_size(m.versions)));
    const struct block_parts parts =
        block_parts_if_added(worker_of(req)->reader, &req->arena, &b, b.created_ms);
    parts_describe(req, &b, parts, req->call->preview);
    unknown_image_warn(req, &b, parts);
    moved_tag_warn(req, &b, parts);
    cached_tag_warn(req, parts);
    block_tags_warn(req, &b, parts);
    pending_sources_warn(req, b.kind);
    return true;
}

static bool enforces_blocks(struct http_request *req, const struct repo *repo, const json_t *args)
{
    return repository_kind(repo) != REPO_GROUP;
}

/* Replaces the groups that are new in `exempt` by their members. `before`: the block that is being changed,
 * or NULL. False: the error response has been sent. */
static bool exempt_expand(struct http_request *req, json_t *args, const json_t *before)
{
    const struct exception_scope scope = { enforces_blocks,
                                           json_string_at(before ? before : args, "package") };
    json_t *exempt = json_object_get(args, "exempt"), *name, *target;
    json_t *expanded = json_in(&req->arena, json_array());
    size_t i, k;

    json_array_foreach (exempt, i, name) {
        if (!json_is_string(name)) /* The operation reports the mistake. */
            return true;
        const char *text = json_string_value(name);
        const json_t *targets = json_has_text(json_object_get(before, "exempt"), text)
                                    ? json_in(&req->arena, json_pack("[O]", name))
                                    : exception_targets(req, text, scope, args);
        if (!targets)
            return false;
        json_array_foreach (targets, k, target)
            if (!json_has_text(expanded, json_string_value(target)))
                json_array_append(expanded, target);
    }
    if (json_array_size(expanded))
        json_object_set(args, "exempt", expanded);
    return true;
}

void blocks_post(struct http_request *req)
{
    json_t *args = api_with_body(req, json_pack("{s:s}", "by", principal_of(req)->name));

    if (expiry_convert(req, args) && package_resolve(req, args) && exempt_expand(req, args, NULL) &&
        effect_check(req, args)) {
        advise_block(req, args);
        api_propose(req, "block.add", args, created);
    } else {
        json_decref(args);
    }
}

static void widening_warn(struct http_request *req, int64_t id)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct block_row *rows;
    unsigned count;
    int64_t total;

    block_list(r, &req->arena, id, NULL, true, 0, 1, &rows, &count, &total);
    if (!count)
        return;
    const struct block *b = &rows[0].block;
    json_decref(rows[0].exempt);
    moved_tag_warn(req, b, block_parts_widened(r, &req->arena, b));
    pending_sources_warn(req, b->kind);
}

void blocks_put(struct http_request *req)
{
    static const char *const subject[] = { "format", "package", "versions", "digest", "upstream", NULL };
    json_int_t id = api_id(req->params[0]);
    json_t *shown = json_in(&req->arena, block_by_id(req, id)), *changes = api_changes(req, shown);

    for (const char *const *key = subject; shown && *key; key++)
        if (json_object_get(changes, *key)) {
            reply_fail_input(req, *key, "'%s' cannot be changed; add a new block instead", *key);
            return;
        }
    json_object_set_new(changes, "id", json_integer(id));
    if (!exempt_expand(req, changes, shown))
        return;
    if (json_flag_at(changes, "widen") && json_string_at(shown, "format"))
        widening_warn(req, id);
    advise_block_exempt(req, json_object_get(changes, "exempt"));
    if (expiry_convert(req, changes))
        api_propose(req, "block.change", json_copy(changes), api_done_204);
}

void blocks_delete(struct http_request *req)
{
    if (may_everywhere(req))
        api_propose(req, "block.remove", json_pack("{s:I}", "id", api_id(req->params[0])), api_done_204);
}
