/* SPDX-License-Identifier: Apache-2.0 */
/* Answers with an index of one repository, or of all members of a group joined.
 *
 *   NAME  find out whether a private proxy has the package, if it has rivals (name_search.c)
 *   OPEN  make each member's part current, all in parallel (source.c)
 *   KEY   a digest of the parts: the document is cached → answer; another request makes it → wait
 *   READ  load the bytes of the parts
 *   MAKE  the format joins the parts on the pool (compose.c) → answer all waiting requests
 *   PINS  if the result has recent releases, and one of them waits for a pin (pins.c) → again without it
 *
 * Members without the document are left out. If a member fails, the request fails: without its part, builds
 * could silently resolve to other packages. A group with `partial_indexes` leaves the failed member out and
 * names it in a header. Every group does that with a member whose upstream may only be concealing that it
 * lacks the name. A document that is named by its digest needs only one member. */
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/gen.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/http/tether.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "pantera/reply/explain.h"
#include "pantera/sign.h"
#include "pantera/worker/address.h"
#include "src/registry/index/gather.h"
#include "src/registry/index/name_owners.h"
#include "src/registry/policy/name_search.h"
#include "src/registry/recorded_owner.h"

enum { LEFT_OUT_MOST = 4096 };

/* --- MAKE --- */

static void on_made(struct compose_wait *wait, struct composed *c)
{
    gather_end(container_of(wait, struct gather, wait), c);
}

static void key_add(struct buf *b, const char *text)
{
    (void)buf_add(b, text ? text : "", text ? strlen(text) + 1 : 1);
}

/* For name_owners.c. A new record of a name confirms the present answer, but forgetting one changes it. */
static void claims_key_add(const struct gather *g, struct buf *b)
{
    const struct repo *repo = repo_ref_get(g->worker->registry, &g->repo);
    const struct group *group = repo ? registry_group(repo) : NULL;

    if (!group || repository_kind(repo) != REPO_GROUP || !group_has_claims(group, repo->type))
        return;
    buf_u8(b, group->is_adopting);
    buf_u64(b, gen_get(GEN_PURGE, (uint64_t)g->repo.id));
    for (unsigned i = 0; i < group->member_count; i++)
        buf_u8(b, group->members[i].is_private + 2 * group->members[i].is_limited);
    for (unsigned i = 0; i < group->former_count; i++)
        buf_u64(b, (uint64_t)group->formers[i].id);
}

/* A digest of all that the answer depends on. */
static void gather_key(struct gather *g)
{
    const struct document *d = &g->document;
    const char *const names[] = { d->kind->name, g->repo.name, d->path, d->package,
                                  d->variant,    d->withheld,  g->base };
    struct buf b;

    buf_init(&b, MIB(256));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        key_add(&b, names[i]);
    buf_u8(&b, g->strict);
    buf_u8(&b, gather_reads_whole(g));
    if (g->records_owners) /* A new record confirms the present answer, but forgetting one changes it. */
        buf_u64(&b, gen_get(GEN_PURGE, (uint64_t)g->repo.id));
    if (g->records_owners && !d->kind->catalog) /* So do those from a time with other members. */
        buf_u64(&b, gen_get(GEN_REPO, 0));
    for (unsigned i = 0; i < g->members.count; i++) /* A member without the index can still own a file. */
        buf_u64(&b, (uint64_t)g->members.list[i].id);
    if (d->kind->catalog)
        claims_key_add(g, &b);
    for (unsigned i = 0; i < g->count; i++) {
        const struct source *s = g->sources[i];
        key_add(&b, s->pub.repo);
        key_add(&b, s->pub.url);
        key_add(&b, s->pub.public_key);
        buf_u64(&b, (uint64_t)s->repo.id);
        buf_u64(&b, (uint64_t)s->pub.modified_ms);
        (void)buf_add(&b, s->sha256, 32);
        if (s->policy)
            (void)buf_add(&b, s->policy->content, sizeof s->policy->content);
        /* A purge removes parts, and the dates of stored files. */
        if (d->kind->parts || (d->kind->prepared && d->kind->prepared->parts) || s->policy)
            buf_u64(&b, gen_get(GEN_PURGE, (uint64_t)s->repo.id));
    }
    for (const char *const *pattern = d->reach ? d->reach->patterns : NULL; pattern && *pattern; pattern++) {
        unsigned char digest[32];
        sha256(*pattern, strlen(*pattern), digest);
        (void)buf_add(&b, digest, sizeof digest);
    }
    if (d->kind->is_signed)
        (void)buf_puts(&b, signer_newest(g->worker, &g->arena, g->repo.id));
    sha256(b.data, b.length, g->key);
    buf_free(&b);
}

/* What the client has asked for. The indexes of a suite are files beside or below its root. */
static const char *requested_name(const struct document *d)
{
    if (d->package)
        return d->package;
    size_t folder_length = (size_t)(path_file_name(d->path) - d->path);
    if (d->file && folder_length && strncmp(d->file, d->path, folder_length) == 0)
        return d->file;
    return d->path;
}

static struct outcome member_outcome(const struct gather *g, const struct source *s)
{
    struct outcome o = s->outcome;

    if (g->may_conceal)
        outcome_accept_denial(&o, requested_name(&g->document), s->pub.repo);
    if (o.err && o.err != ERR_NOT_FOUND && g->strict)
        fail(&o.why, o.err, "the member '%.60s' failed: %s", s->pub.repo, why_text(&s->outcome.why, o.err));
    return o;
}

/* True if no other proxy may answer in the place of this source, even with `partial_indexes`. Any member can
 * supply a document whose digest is known. */
static bool source_is_irreplaceable(const struct gather *g, const struct source *s)
{
    const struct document *d = &g->document;
    bool has_packages = d->package || d->kind->catalog;

    return has_packages && !d->expected && !g->recorded.is_known && !d->kind->audit_is_clean &&
           member_may_have_name(&g->members.list[s->pub.position]) && g->has_rival_proxies;
}

/* Removes members that failed or do not have the document. An error if none is left, or if one
 * failed in a strict group. */
static enum err gather_sift(struct gather *g, struct buf *left_out, struct why *why)
{
    struct outcome worst = { .err = OK };
    bool is_named_by_digest = g->document.expected != NULL;
    bool lacks_private = false;
    unsigned n = 0;

    for (unsigned i = 0; i < g->count; i++) {
        struct source *s = g->sources[i];
        if (!s->outcome.err) {
            g->sources[n++] = s;
            continue;
        }
        struct outcome o = member_outcome(g, s);
        lacks_private |= outcome_kind(&o) > OUTCOME_DENIED && source_is_irreplaceable(g, s);
        if (o.err != ERR_NOT_FOUND && !g->strict)
            log_warn("registry", "'%s' could not provide '%s': %s", s->pub.repo, g->document.path,
                     why_text(&o.why, o.err));
        if (outcome_kind(&o) > OUTCOME_ABSENT && !is_named_by_digest)
            (void)buf_printf(left_out, "%s%s", left_out->length ? ", " : "", s->pub.repo);
        outcome_merge(&worst, o);
        source_free(s);
    }
    g->count = n;
    if (n && !lacks_private && (!g->strict || is_named_by_digest || outcome_kind(&worst) <= OUTCOME_DENIED))
        return OK;
    if (outcome_kind(&worst) <= OUTCOME_ABSENT)
        worst = outcome_not_found(requested_name(&g->document));
    *why = worst.why;
    if (cluster_current(g->worker->cluster))
        return worst.err;
    why->text[0] = 0; /* it may be wrong, as the replica may be behind */
    return ERR_NOT_CURRENT;
}

/* Makes the document for all waiting requests, ours among them. */
static void gather_make(struct gather *g)
{
    struct composed *making = g->making;
    struct why why = { "" };
    struct buf lost;
    enum err e;

    buf_init(&lost, LEFT_OUT_MOST);
    e = g->sign_err ? g->sign_err : gather_sift(g, &lost, &why);
    g->making = NULL;
    if (e) {
        composed_fail(making, e, g->sign_err ? &g->sign_why : &why);
    } else {
        making->repo_id = g->repo.id;
        making->place = gather_reads_whole(g) ? PLACE_MEMORY : PLACE_ANY;
        making->signer = g->signer;
        g->signer = NULL;
        const struct merging_group group = { g->repo.id, g->repo_type, g->members, g->records_owners };
        making->owners = owners_new(g->worker->reader, &g->arena, &group, &g->document, g->sources, g->count);
        if (g->document.kind->catalog)
            making->name_owners =
                name_owners_new(&g->arena, repo_ref_get(g->worker->registry, &g->repo), g->sources, g->count);
        making->partial = lost.length ? arena_strdup(&making->arena, lost.data) : NULL;
        record_wait(g->req, WAIT_SANDBOX);
        gather_key(g); /* again: parts may have changed since they were opened */
        composed_make(making, g->worker, g->key, &g->document, g->repo.name, g->base, g->strict, g->sources,
                      g->count);
    }
    buf_free(&lost);
}

/* --- READ --- */

static void on_read(struct source *s, void *arg)
{
    struct gather *g = arg;

    (void)s;
    if (--g->pending == 0)
        gather_make(g);
}

static void on_recall_loaded(struct source *s, void *arg)
{
    source_read(s, on_read, arg);
}

static void on_signer(struct signer *s, enum err e, const struct why *why, void *arg)
{
    struct gather *g = arg;

    g->signer = s;
    g->sign_err = e;
    if (e)
        g->sign_why = *why;
    on_read(NULL, g);
}

static void gather_read(struct gather *g)
{
    unsigned count = g->count;

    record_wait(g->req, WAIT_STORE);
    g->pending = count + 1; /* one more, so that on_read does not end it inside the loop */
    if (g->document.kind->is_signed) {
        g->pending++;
        signer_get(g->worker, g->repo.id, g->repo.name, on_signer, g);
    }
    for (unsigned i = 0; i < count; i++)
        source_recall_load(g->sources[i], on_recall_loaded, g);
    on_read(NULL, g);
}

/* --- OPEN --- */

static void source_explain(const struct gather *g, const struct source *s)
{
    const struct outcome *o = &s->outcome;

    if (o->err)
        explain(g->req, "index", s->repo.name,
                member_outcome(g, s).err == ERR_NOT_FOUND ? EXPLAIN_SKIPPED : EXPLAIN_REFUSED, "%s",
                why_text(&o->why, o->err));
    else
        explain(g->req, "index", s->repo.name, EXPLAIN_PASSED, "%s",
                s->stale ? "served from the cache, because the upstream is not responding" : "has the index");
}

/* Members are opened side by side. The request waits for an upstream as long as one of them does. */
static void on_place(struct source *changed, void *arg)
{
    const struct gather *g = arg;
    enum wait_place place = WAIT_NONE;

    (void)changed;
    for (unsigned i = 0; i < g->count && place != WAIT_UPSTREAM; i++)
        if (g->sources[i]->place != WAIT_NONE)
            place = g->sources[i]->place;
    if (place == WAIT_NONE) /* A source reads the parts or the dates of its document. */
        place = g->has_proxy ? WAIT_UPSTREAM : WAIT_STORE;
    record_wait(g->req, place);
}

/* Names the first member whose fetch failed, or else the last one that fetched. */
static void sources_record(const struct gather *g)
{
    record_wait(g->req, WAIT_NONE);
    if (g->has_proxy && !g->req->record.cache)
        record_member(g->req, NULL, "hit");
    for (unsigned i = 0; i < g->count; i++) {
        const struct source *s = g->sources[i];
        if (!s->has_fetched)
            continue;
        record_member(g->req, s->repo.name, "miss");
        record_upstream(g->req, s->asked_url);
        if (s->outcome.err != OK && s->outcome.err != ERR_NOT_FOUND)
            return;
    }
}

/* A denial lets a build go on without that member. For an audit, it does not mean "no advisories". */
static enum err audit_report_gap(const struct gather *g, enum err e, struct why *why)
{
    const struct repo *repo = registry_repo(g->worker->registry, g->repo.name);

    if (e == ERR_NOT_FOUND || (repo && registry_fails_incomplete_audits(repo)))
        return gather_audit_fail(g, why);
    http_set_header(g->req, "Pantera-Warning", AUDIT_INCOMPLETE);
    return e;
}

/* True if the member has had the document that the recorded owner last served. A mirror can drop a tag that
 * its origin still has, and the tag must then go on moving with the origin. */
static bool has_recorded_document(struct gather *g, const struct source *s)
{
    char hex[65];

    if (!g->document.digest_folder || !(g->recorded.digests.kinds & DIGEST_SHA256))
        return false;
    hex_encode(g->recorded.digests.sha256, sizeof g->recorded.digests.sha256, hex);
    return member_has_file(g->worker->registry, &g->members.list[s->pub.position],
                           arena_printf(&g->arena, "%s/%s", g->document.digest_folder, hex));
}

/* For document.ret_owner. A member whose bytes are blocked has the document too. One whose upstream is down
 * has opened its copy; without a copy, nothing is known about it, and it counts as any failed member does. */
static void rivals_drop(struct gather *g)
{
    struct version_owner owner = g->recorded;
    bool is_supplied = false, is_orphaned = false;
    unsigned kept = 0;

    for (unsigned i = 0; i < g->count; i++) {
        struct source *s = g->sources[i];
        struct digest_values digests = { .kinds = s->outcome.err == OK ? DIGEST_SHA256 : 0 };
        bool has_document = s->outcome.err == OK || s->outcome.err == ERR_FORBIDDEN;
        memcpy(digests.sha256, s->sha256, sizeof digests.sha256);
        bool is_rival = version_is_owned_before(&owner, s->pub.position);
        is_orphaned |= g->recorded.is_known && s->pub.position == g->recorded.position &&
                       s->outcome.err == ERR_NOT_FOUND;
        if (is_orphaned && !is_supplied && has_document && has_recorded_document(g, s))
            owner = (struct version_owner){ 0 };
        if (has_document ? !version_claim(&owner, s->pub.position, &digests) : is_rival) {
            source_free(s);
            continue;
        }
        if (has_document && !is_supplied) {
            *g->document.ret_owner = s->repo;
            g->strict &= !is_rival; /* It stands in for a recorded owner that fails. */
            is_supplied = true;
        }
        g->sources[kept++] = s;
    }
    g->count = kept;
}

/* A private proxy could not say whether it has the name, so "not found" would be a guess. */
static enum err name_failure(const struct gather *g, struct why *why)
{
    const struct members *m = &g->members;

    return fail(why, m->failure.err, "the member '%.60s' failed: %s",
                m->list[members_position(m, m->failed_id)].name, why_text(&m->failure.why, m->failure.err));
}

/* Some lists exist without their package, so a claimant counts only if the search has found the name there.
 * A document that has one owner is proof by itself. */
static void names_record(const struct gather *g)
{
    for (unsigned i = 0; g->members.claim.kind != CLAIM_OPEN && i < g->count; i++) {
        const struct group_member *member = &g->members.list[g->sources[i]->pub.position];
        bool is_proven = member->standing != STANDING_CLAIMANT || member->id == g->members.claim.holder_id;
        if (g->document.ret_owner ? i == 0 : is_proven && g->document.kind->find_package)
            name_record(g->req, &g->repo, &g->members, member, g->document.package);
    }
}

/* True if the result lacks the requested file, and only a batch has kept it beyond the end of a refusal. */
static bool result_is_behind(const struct gather *g, const struct composed *c)
{
    const struct document *d = &g->document;
    int64_t ends_ms = c->answer.refusal_ends_ms;

    return d->file && d->kind->has_only_current_files && ends_ms > 0 && ends_ms <= clock_wall_ms() &&
           !composed_file(c, d->file);
}

static void gather_opened(struct gather *g)
{
    struct why why = { "" };
    struct composed *c;
    enum err e;

    if (!g->req) {
        gather_free(g);
        return;
    }
    if (g->document.ret_owner)
        rivals_drop(g);
    sources_record(g);
    for (unsigned i = 0; g->req->explanation && i < g->count; i++)
        source_explain(g, g->sources[i]);
    for (unsigned i = 0; i < g->count; i++)
        if (g->sources[i]->stale)
            stale_answer_mark(g->req, repo_ref_get(g->worker->registry, &g->sources[i]->repo));
    e = gather_sift(g, &g->left_out, &why);
    if (e == ERR_NOT_FOUND && g->recorded.is_known) {
        struct file_identity named = file_identify(&g->arena, g->repo_type, g->document.path);
        const struct served_file file = { g->document.path, g->document.package,
                                          named.version ? named.version : "*" };
        e = owner_lacks_file(&g->arena, g->repo.name, g->members.list[g->recorded.position].name, &file,
                             &why);
    } else if (e == ERR_NOT_FOUND && g->members.failed_id) {
        e = name_failure(g, &why);
    }
    if (g->document.kind->audit_is_clean && g->left_out.length && (e == OK || e == ERR_NOT_FOUND))
        e = audit_report_gap(g, e, &why);
    if (e) {
        gather_fail(g, e, &why);
        return;
    }
    names_record(g);
    gather_key(g);
    g->wait.done = on_made;
    c = composed_join(g->key, &g->wait, &g->worker->loop, &g->making);
    if (c && (result_is_behind(g, c) || !deciding_files_exist(g->worker->registry, &c->deciding))) {
        composed_drop(c);
        c = composed_join(g->key, &g->wait, &g->worker->loop, &g->making);
    }
    if (c)
        gather_end(g, c);
    else if (g->making)
        gather_read(g);
    else
        record_wait(g->req, WAIT_SANDBOX);
}

static struct gather *gather_new(struct http_request *req, const struct repo *repo, const struct document *d,
                                 const char *base);
static void gather_open(struct gather *g, const struct repo *repo);

/* Gives the request to a new gather. */
static void gather_succeed(struct gather *g, const struct repo *repo)
{
    struct gather *next = gather_new(g->req, repo, &g->document, g->base);

    next->failed = g->failed;
    next->done = g->done;
    next->arg = g->arg;
    g->req = NULL;
    gather_open(next, repo);
}

void gather_repeat(struct gather *g)
{
    const struct repo *repo = repo_ref_get(g->worker->registry, &g->repo);

    if (!repo) {
        gather_fail(g, ERR_NOT_FOUND, NULL);
        return;
    }
    if (g->req->explanation)
        g->req->explanation->count = g->first_step;
    gather_succeed(g, repo);
    gather_free(g);
}

/* `s` has fetched the first copy. A new gather finds it and answers, because the sources that still wait for
 * their upstreams need `g` until they end. */
static void gather_hand_over(struct gather *g, const struct source *s)
{
    struct registry *r = g->worker->registry;
    const struct repo *repo = registry_repo(r, g->repo.name);

    if (!g->req || !repo || repo->id != g->repo.id ||
        !member_has_file(r, &g->members.list[s->pub.position], g->document.path))
        return;
    record_member(g->req, s->repo.name, "miss");
    record_upstream(g->req, s->asked_url);
    gather_succeed(g, repo);
}

static void on_opened(struct source *s, void *arg)
{
    struct gather *g = arg;

    if (s)
        s->on_place = NULL;
    if (--g->pending == 0)
        gather_opened(g);
    else if (g->awaits_first_copy && s && s->outcome.err == OK)
        gather_hand_over(g, s);
}

static bool document_admitted(const struct reach *reach, const struct document *d)
{
    return d->kind->audience != DOCUMENT_OF_PACKAGE || (!d->package && reach_has_indexes(reach)) ||
           reach_has(reach, NULL, d->package);
}

/* For document.takes_any_copy: the first member with a copy. Otherwise the number of members. */
static unsigned copy_holder(struct gather *g, const struct members *members)
{
    for (unsigned i = 0; g->document.takes_any_copy && i < members->count; i++)
        if (member_has_file(g->worker->registry, &members->list[i], g->document.path))
            return i;
    return members->count;
}

static void sources_open(struct gather *g, const struct repo *repo)
{
    struct registry *r = g->worker->registry;
    unsigned n = 0, proxy_count = 0;

    registry_read_begin(r);
    if (g->document.ret_owner && !g->document.expected) /* A tag can move, so it goes with the name. */
        members_drop_stand_ins(&g->members);
    struct members members = g->members;
    members_explain(g->req, repo, &members, g->document.package);
    g->records_owners = group_records_owners(repo);
    if (g->records_owners && g->document.ret_owner) {
        g->recorded = owner_of_path(r, repo, &members, g->document.path);
        owner_put_first(g->req, &members, &g->recorded);
    }
    g->document.is_for_scan = g->req && !download_is_use(g->req);
    g->may_conceal = members_may_conceal(repo);
    g->strict = repository_kind(repo) == REPO_GROUP && !repo->settings->partial_indexes;
    g->sources = arena_alloc(&g->arena, (members.count + 1) * sizeof *g->sources);
    g->pending = 1;
    unsigned holder = copy_holder(g, &members);
    for (unsigned i = 0; i < members.count; i++) {
        const struct repo *member = member_repo(r, &members.list[i]);
        /* A stand-in stays among the members, because it still owns the files that it has supplied. */
        if (members.list[i].standing == STANDING_STAND_IN && !g->document.expected)
            continue;
        if (!member || (holder < members.count && i != holder &&
                        !member_has_file(r, &members.list[i], g->document.path)))
            continue;
        g->pending++;
        g->has_proxy |= members.list[i].proxy;
        proxy_count += members.list[i].proxy;
        g->sources[n] = source_open(g->worker, member, &g->document, auth_caller_id(g->req), on_opened, g);
        g->sources[n]->pub.is_own = !members.list[i].is_third_party;
        g->sources[n]->pub.is_private_proxy = members.list[i].proxy && members.list[i].is_private;
        g->sources[n++]->pub.position = i;
    }
    g->has_rival_proxies = proxy_count > 1;
    g->count = n;
    g->awaits_first_copy = g->document.takes_any_copy && holder == members.count;
    registry_read_end(r);
    for (unsigned i = 0; i < n; i++)
        if (g->sources[i]->place != WAIT_NONE)
            g->sources[i]->on_place = on_place;
    if (g->pending > 1)
        on_place(NULL, g);
    on_opened(NULL, g);
}

/* --- NAME --- */

static bool has_later_proxy(const struct members *m, int64_t id)
{
    for (unsigned i = members_position(m, id) + 1; i < m->count; i++)
        if (m->list[i].proxy && m->list[i].standing != STANDING_STAND_IN)
            return true;
    return false;
}

static void on_name_searched(const struct members *members, void *gather)
{
    struct gather *g = gather;
    const struct repo *repo = repo_ref_get(g->worker->registry, &g->repo);
    struct why why = { "" };

    g->members = members_copy(&g->arena, members);
    if (!g->req || !repo) {
        gather_fail(g, ERR_NOT_FOUND, &why);
    } else if (members->failed_id && !g->document.version_list &&
               !has_later_proxy(members, members->failed_id)) {
        members_explain(g->req, repo, members, g->document.package); /* This very document has just failed. */
        gather_fail(g, name_failure(g, &why), &why);
    } else {
        sources_open(g, repo);
    }
}

static void gather_open(struct gather *g, const struct repo *repo)
{
    const struct document *d = &g->document;
    struct registry *r = g->worker->registry;
    struct why why;

    if (g->req->reach && !document_admitted(g->req->reach, d)) {
        gather_fail(g, reach_refusal(g->req->reach, g->req, d->package ? d->package : d->path, &why), &why);
        return;
    }
    const struct name_question question = { .group = g->repo,
                                            .package = d->package,
                                            .list = d->version_list ? d->version_list : d,
                                            .caller = auth_caller_id(g->req) };
    members_with_stand_ins(r, &g->arena, repo, d->package, d->owns, &g->members);
    if (d->expected || !name_search_is_needed(r, &g->members, &question)) {
        sources_open(g, repo);
        return;
    }
    record_wait(g->req, WAIT_UPSTREAM);
    name_search(g->worker, &g->members, &question, on_name_searched, g);
}

/* --- entrance --- */

const char *registry_base(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    const char *origin = public_address(req, PUBLIC_REPOSITORIES).url;

    return req->base ? arena_printf(a, "%s%s", origin, req->base)
                     : arena_printf(a, "%s/%s", origin, percent_encode(a, repo->name, false));
}

enum err document_pass(const struct document_request *q, const struct document_source *sources,
                       unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct input in;

    (void)count;
    answer->content_type = sources->content_type ? arena_strdup(q->arena, sources->content_type) : NULL;
    document_input(sources, &in);
    spool_copy(q->spool, ret, &in);
    return input_end(&in, buf_err(ret) ? fail(why, ERR_TOO_BIG, "the index is too large") : OK, why);
}

enum err document_json(json_t *json, struct buf *ret, struct document_answer *answer)
{
    enum err e = json_write(ret, json, 0);

    json_decref(json);
    answer->content_type = "application/json";
    return e;
}

const char *registry_signed_url(struct http_request *req, const struct repo *repo, unsigned methods,
                                const char *path, int64_t seconds)
{
    const char *url =
        arena_printf(&req->arena, "%s/%s", registry_base(req, repo), percent_encode(&req->arena, path, true));
    const struct signed_request what = { repo->id, methods, path, repo->name };

    return arena_printf(&req->arena, "%s?" SIGNATURE_PARAMETER "=%s", url,
                        auth_sign(worker_of(req)->auth, req, &what, seconds));
}

static struct gather *gather_new(struct http_request *req, const struct repo *repo, const struct document *d,
                                 const char *base)
{
    struct gather *g = tether_new(sizeof *g);
    struct arena *a;

    a = &g->arena;
    arena_init_in(a, g->room, sizeof g->room);
    g->worker = worker_of(req);
    tether_tie(g, req, &g->req);
    g->first_step = req->explanation ? req->explanation->count : 0;
    g->repo = repo_ref_of(repo);
    g->repo_type = arena_strdup(a, repo->type);
    g->base = arena_strdup(a, base ? base : registry_base(req, repo));
    buf_init(&g->left_out, LEFT_OUT_MOST);
    g->document = document_copy(a, d);
    g->document.reach = d->kind->audience == DOCUMENT_FILTERED ? reach_copy(a, req->reach) : NULL;
    return g;
}

void registry_document(struct http_request *req, const struct repo *repo, const struct document *d,
                       registry_fail_cb *failed)
{
    struct gather *g = gather_new(req, repo, d, NULL);

    g->failed = failed;
    gather_open(g, repo);
}

void registry_document_read(struct http_request *req, const struct repo *repo, const struct document *d,
                            document_cb *done, void *arg)
{
    struct gather *g = gather_new(req, repo, d, NULL);

    g->done = done;
    g->arg = arg;
    gather_open(g, repo);
}

void gather_peek(struct http_request *req, const struct repo *repo, const struct document *d,
                 const char *base, peek_cb *peek, void *arg)
{
    struct gather *g = gather_new(req, repo, d, base);

    g->peek = peek;
    g->arg = arg;
    gather_open(g, repo);
}
