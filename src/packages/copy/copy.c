/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a copy. The commit repeats the conditions under which the plan was made. If one of them no longer
 * holds, because another change came first, the copy begins again.
 *
 *   PLAN → READ → NEEDS → GATE → STORE → COMMIT → INDEX → answer
 *
 *   READ   for each item: compares the rows; loads documents and followed files, which can add items
 *   NEEDS  waits on the file that names the version's dependencies
 *   GATE   waits on the format's rule (copy_plan.admit) and on the findings of the contents
 *   STORE  for each item: waits on new documents, and on bytes that go into another store
 *   INDEX  waits on the indexes of whole repositories (suite.h)
 *
 * The sections below come in the reverse order. A *try* is one pass through these states. An *item* is a file
 * of the plan, and its *step* has one *side* for the source and one for the target (copying.h). A *document*
 * is an index that lists versions, so it is merged instead of copied. A *followed* file, such as a manifest,
 * names further files. A file is *held* if the target keeps the one that it has. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/immutable.h"
#include "pantera/meta/artifacts/pin_preview.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/hiding.h"
#include "pantera/reply.h"
#include "src/packages/copy/copying.h"

enum { TRIES = 20 };
#define FOLLOWED_LIMIT MIB(16)

static void try_begin(struct copying *c);
static void read_next(struct copying *c);
static void store_next(struct copying *c);

static void try_clear(struct copying *c)
{
    for (unsigned i = 0; i < c->plan.count; i++) {
        stage_drop(step_at(c, i)->source.stage);
        stage_drop(step_at(c, i)->target.stage);
    }
    if (c->change)
        publication_free(c->change);
    arena_reset(&c->try_arena);
    c->change = NULL;
    c->removed = NULL;
    c->plan.count = c->removed_count = c->at = 0;
    c->listed = false;
    c->result = (struct copy_result){ 0 };
}

static void copying_end(struct copying *c, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };
    struct copy_result result = c->result;
    struct http_request *req = c->task.req;
    copy_cb *done = c->done;

    try_clear(c);
    arena_release(&c->try_arena);
    task_free(&c->task);
    if (req)
        done(req, e, &text, e ? NULL : &result);
}

/* False: a repository was deleted or the client is gone, so the copy has ended. */
static bool repos_get(struct copying *c, const struct repo **ret_from, const struct repo **ret_to)
{
    *ret_from = repo_ref_get(c->task.worker->registry, &c->from);
    *ret_to = repo_ref_get(c->task.worker->registry, &c->to);
    if (*ret_from && *ret_to && c->task.req)
        return true;
    copying_end(c, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" });
    return false;
}

/* --- INDEX --- */

static void on_source_indexed(enum err e, const struct why *why, void *arg)
{
    copying_end(arg, e, why);
}

static void on_target_indexed(enum err e, const struct why *why, void *arg)
{
    struct copying *c = arg;

    if (e || !c->order.move)
        copying_end(c, e, why);
    else
        suite_wait(c->task.worker, &c->from, c->plan.order.package, on_source_indexed, c);
}

/* --- COMMIT --- */

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct copying *c = arg;
    const struct repo *to = repo_ref_get(c->task.worker->registry, &c->to);

    for (unsigned i = 0; !e && i < c->plan.count; i++) /* the commit took the stages */
        step_at(c, i)->source.stage = step_at(c, i)->target.stage = NULL;
    if (e == ERR_PRECONDITION && ++c->tries < TRIES)
        try_begin(c);
    else if (!e && to && suite_kind_of(to))
        suite_wait(c->task.worker, &c->to, c->plan.order.package, on_target_indexed, c);
    else
        copying_end(c, e == ERR_PRECONDITION ? ERR_CONFLICT : e, why);
}

static void document_commit(struct commit *commit, const char *path, const struct step *s,
                            const struct side *side)
{
    if (side->stage)
        commit_put(commit, path, side->stage,
                   &(struct commit_what){
                       .content_type = s->file.content_type, .hidden = true, .if_sha256 = side->sha256 });
    else if (side->changes && *side->sha256)
        commit_delete(commit, path, side->sha256, true);
}

/* NULL: the file gets another path, and that path tells the name. */
static const char *target_name(const struct step *s)
{
    if (s->item.name)
        return s->item.name;
    return strcmp(s->item.path, s->item.to) == 0 ? s->file.name : NULL;
}

static void file_commit(struct commit *commit, const struct step *s, const struct repo *from)
{
    const struct copy_item *item = &s->item;
    struct commit_what what = { .content_type = s->file.content_type,
                                .name = target_name(s),
                                .version = item->version ? item->version : s->file.version,
                                .hidden = s->file.hidden && !from->settings->build_cache,
                                .if_sha256 = s->target.sha256 };

    if (s->held)
        commit_expect(commit, item->to, true, s->target.sha256);
    else if (s->target.stage)
        commit_put(commit, item->to, s->target.stage, &what);
    else
        commit_link(commit, item->to, from, item->path, s->file.digests.sha256, &what);
    if (!s->file.hidden)
        commit_inherit(commit, item->to, from, &s->file);
}

/* The second half of a move: the changes to the source. */
static struct commit *removal_of(struct copying *c, const struct repo *from)
{
    struct commit *commit = commit_new(c->task.worker, from, c->task.req);

    for (unsigned i = 0; i < c->plan.count; i++) {
        const struct step *s = step_at(c, i);
        if (s->item.document)
            document_commit(commit, s->item.path, s, &s->source);
        else if (s->file.path && !s->item.shared)
            commit_delete(commit, s->item.path, s->source.sha256, true);
    }
    for (unsigned i = 0; i < c->removed_count; i++)
        if (!json_object_get(c->paths, c->removed[i]))
            commit_delete(commit, c->removed[i], NULL, true);
    if (suite_kind_of(from))
        commit_queue(commit, c->plan.order.package);
    return commit;
}

static void commit_all(struct copying *c, const struct repo *from, const struct repo *to)
{
    struct commit *commit = commit_new(c->task.worker, to, c->task.req);

    for (unsigned i = 0; i < c->plan.count; i++) {
        const struct step *s = step_at(c, i);
        if (s->item.document)
            document_commit(commit, s->item.to, s, &s->target);
        else if (s->file.path)
            file_commit(commit, s, from);
        if (s->file.path && !s->file.hidden)
            registry_warn_if_hiding(c->task.req, to, s->item.to, target_name(s));
    }
    if (suite_kind_of(to))
        commit_queue(commit, c->plan.order.package);
    if (c->order.move)
        commit_join(commit, removal_of(c, from));
    commit_run(commit, on_committed, c);
}

/* --- STORE --- */

static void on_document_stored(struct stage *stage, enum err e, const struct why *why, void *arg)
{
    if (e)
        copying_end(arg, e, why);
    else
        store_next(arg);
}

static void on_transferred(struct stage *stage, enum err e, const struct why *why, void *arg)
{
    struct copying *c = arg;

    step_at(c, c->at)->target.stage = stage;
    on_document_stored(stage, e, why, c);
}

/* True: it has begun to store the side's new document. */
static bool side_store(struct copying *c, struct side *side, const struct repo *repo)
{
    if (!side->new_data || side->stage)
        return false;
    side->stage = stage_index(c->task.worker, repo, side->new_data, side->new_size, on_document_stored, c);
    return true;
}

static void store_next(struct copying *c)
{
    const struct repo *from, *to;

    if (!repos_get(c, &from, &to))
        return;
    for (; c->at < c->plan.count; c->at++) {
        struct step *s = step_at(c, c->at);
        if (side_store(c, &s->target, to) || side_store(c, &s->source, from))
            return;
        if (s->file.path && !s->item.document && !s->held && !s->target.stage &&
            !registry_share_store(from, to)) {
            stage_copy(c->task.worker, from, &s->file, to, on_transferred, c);
            return;
        }
    }
    commit_all(c, from, to);
}

/* --- GATE --- */

static void on_gate_checked(struct copying *c)
{
    if (c->err || c->order.dry_run)
        copying_end(c, c->err, &c->why);
    else
        store_next(c);
}

static void on_admitted(struct copy_plan *plan, enum err e, const struct why *why)
{
    struct copying *c = container_of(plan, struct copying, plan);
    const struct repo *from, *to;

    if (e)
        copying_end(c, e, why);
    else if (repos_get(c, &from, &to))
        gate_check(c, from, to, on_gate_checked);
}

/* --- READ --- */

/* True if source and target have different collections of entries under this name. */
static bool entries_differ(const struct step *s)
{
    return s->item.includes && *s->target.sha256 && strcmp(s->source.sha256, s->target.sha256) != 0;
}

/* The source's file replaces the target's only if that is allowed, adds entries, and loses none. */
static void entries_compare(struct step *s)
{
    if (s->item.includes(s->target.data, s->source.data))
        return;
    s->held = s->item.rule != FILE_REPLACE || !s->item.includes(s->source.data, s->target.data);
    s->loses_entries = s->held;
}

/* Pool thread. */
static void item_read(struct work *work)
{
    struct copying *c = container_of(work, struct copying, work);
    struct step *s = step_at(c, c->at);

    c->err = OK;
    if (s->item.follow)
        s->item.follow(&c->plan, &s->item, s->source.data, s->source.size);
    if (entries_differ(s) && s->target.data)
        entries_compare(s);
    if (s->item.document)
        c->err = documents_change(c, s);
}

static void on_item_read(struct work *work)
{
    struct copying *c = container_of(work, struct copying, work);

    c->at++;
    if (c->err)
        copying_end(c, c->err, &c->why);
    else
        read_next(c);
}

static size_t item_limit(const struct copy_item *item)
{
    return item->document ? item->document->limit : FOLLOWED_LIMIT;
}

static void side_keep(struct copying *c, struct side *side, const char *data, size_t size,
                      const struct digest_values *digests)
{
    char *copy = arena_alloc(&c->try_arena, size + 1);

    side->data = memcpy(copy, data, size);
    side->size = size;
    hex_encode(digests->sha256, 32, side->sha256);
}

static void on_target_loaded(enum err e, const struct why *why, const char *data, size_t size,
                             const struct digest_values *digests, void *arg)
{
    struct copying *c = arg;
    struct step *s = step_at(c, c->at);

    if (!e)
        side_keep(c, &s->target, data, size, digests);
    if (e && e != ERR_NOT_FOUND)
        copying_end(c, e, why);
    else
        work_submit_parser(WORK_REWRITES, (struct work_input){ .parsed = s->source.size + s->target.size },
                           &c->work, &c->task.worker->loop, item_read, on_item_read);
}

static void on_source_loaded(enum err e, const struct why *why, const char *data, size_t size,
                             const struct digest_values *digests, void *arg)
{
    struct copying *c = arg;
    struct step *s = step_at(c, c->at);
    const struct repo *from, *to;

    if (e) {
        copying_end(c, e, why);
        return;
    }
    side_keep(c, &s->source, data, size, digests);
    if (!s->item.document && !entries_differ(s))
        work_submit_parser(WORK_REWRITES, (struct work_input){ .parsed = size }, &c->work,
                           &c->task.worker->loop, item_read, on_item_read);
    else if (repos_get(c, &from, &to))
        registry_load(c->task.worker, to, s->item.to, item_limit(&s->item), on_target_loaded, c);
}

static bool is_immutable(struct copying *c, const struct step *s, const struct repo *to)
{
    const char *version = s->item.version ? s->item.version : s->file.version;

    return file_is_immutable(&c->try_arena, to->settings, s->item.to, version ? version : "");
}

/* Finds the conflicts that the leader would report for this file. */
static enum err commit_preview(struct copying *c, const struct step *s, const struct repo *to)
{
    const struct planned_file file = { .repo_id = to->id,
                                       .path = s->item.to,
                                       .name = s->file.name,
                                       .version = s->file.version,
                                       .sha256 = s->file.digests.sha256,
                                       .is_immutable = is_immutable(c, s, to) };

    if (!*s->target.sha256)
        return pin_preview(c->task.worker->reader, &c->try_arena, &file, &c->why);
    if (file.is_immutable)
        return fail(&c->why, ERR_CONFLICT,
                    "'%.60s' already has '%.120s' with different content, and its write_policy is once",
                    to->name, s->item.to);
    return OK;
}

/* Applies the rules of the target that the leader does not know. */
static enum err file_compare(struct copying *c, struct step *s, const struct repo *from,
                             const struct repo *to)
{
    struct registry_stat stat;
    enum err e = registry_copy_allowed(c->task.worker->registry, from, s->item.path, to, &c->why);

    if (e)
        return e;
    if (strlen(s->item.to) > LIMIT_PATH)
        return fail(&c->why, ERR_BAD_REQUEST, "a destination path would be longer than %d bytes", LIMIT_PATH);
    if (to->settings->content_length_max > 0 && s->file.size > to->settings->content_length_max)
        return fail(&c->why, ERR_TOO_BIG, "'%.60s' only accepts files of up to %lld bytes", to->name,
                    (long long)to->settings->content_length_max);
    hex_encode(s->file.digests.sha256, 32, s->source.sha256);
    if (!registry_stat(c->task.worker->registry, &c->try_arena, to, s->item.to, &stat))
        hex_encode(stat.digests.sha256, 32, s->target.sha256);
    if (c->order.if_absent && *s->target.sha256)
        return fail(&c->why, ERR_PRECONDITION, "'%.200s' already exists", s->item.to);
    if (entries_differ(s) && is_immutable(c, s, to))
        s->item.rule = FILE_KEEP;
    bool stays = s->item.rule == FILE_KEEP || s->item.includes; /* until the entries have been compared */
    s->held = *s->target.sha256 && (stays || strcmp(s->source.sha256, s->target.sha256) == 0);
    if (*s->target.sha256 && !s->held && s->item.rule == FILE_FINAL)
        return fail(&c->why, ERR_CONFLICT,
                    "'%.60s' already has '%.120s' with different content, and you cannot replace it",
                    to->name, s->item.to);
    if (c->order.dry_run && !s->held && !s->file.hidden && (e = commit_preview(c, s, to)))
        return e;
    c->result.files++;
    c->result.bytes += s->file.size;
    c->result.transferred += s->held || registry_share_store(from, to) ? 0 : s->file.size;
    return OK;
}

static enum err item_compare(struct copying *c, struct step *s, const struct repo *from,
                             const struct repo *to)
{
    if (c->plan.count > COPY_FILES)
        return fail(&c->why, ERR_TOO_BIG, "a single copy is limited to %d files; copy smaller folders",
                    COPY_FILES);
    if (!stored_file_get(c->task.worker, &c->try_arena, from->id, s->item.path, &s->file))
        return s->item.document ? OK : file_compare(c, s, from, to);
    s->file.path = NULL;
    if (s->item.optional)
        return OK;
    if (s->item.shared)
        return fail(
            &c->why, ERR_CONFLICT,
            "the version is incomplete, because '%.150s' is missing. Restore that file, or publish it again",
            s->item.path);
    return fail(&c->why, ERR_NOT_FOUND, "'%.60s' does not contain '%.150s'", from->name, s->item.path);
}

/* A release that the target lists already would not name the new files. */
static enum err listed_check(struct copying *c)
{
    for (unsigned i = 0; c->listed && i < c->plan.count; i++)
        if (!step_at(c, i)->item.document && !step_at(c, i)->held)
            return fail(&c->why, ERR_CONFLICT,
                        "'%.60s' already has %.80s %.60s with different files. Upload extra files (such as "
                        "symbols) directly to that repository",
                        c->to.name, c->plan.order.package, c->plan.order.version);
    return OK;
}

static void lost_entries_warn(struct copying *c)
{
    for (unsigned i = 0; i < c->plan.count; i++) {
        const struct step *s = step_at(c, i);
        if (!s->loses_entries)
            continue;
        reply_warn(c->task.req, "Some signatures or attestations in the tag %s were not copied, because %s.",
                   path_file_name(s->item.to),
                   s->item.rule == FILE_REPLACE ? "copying would overwrite the existing ones. Add the "
                                                  "missing ones directly to the target repository"
                                                : "the target's tag cannot be replaced. Add sha256-* to "
                                                  "write_policy_except in the target repository");
    }
}

static void plan_check(struct copying *c)
{
    const struct repo *from, *to;

    if (!repos_get(c, &from, &to))
        return;
    enum err e = plan_completeness_check(c, from);
    e = e ? e : listed_check(c);
    lost_entries_warn(c);
    if (e)
        copying_end(c, e, &c->why);
    else if (c->plan.admit)
        c->plan.admit(&c->plan, c->task.worker, from, to, on_admitted);
    else
        on_admitted(&c->plan, OK, NULL);
}

static void read_next(struct copying *c)
{
    const struct repo *from, *to;
    enum err e = OK;

    if (!repos_get(c, &from, &to))
        return;
    for (; !e && c->at < c->plan.count; c->at++) {
        struct step *s = step_at(c, c->at);
        e = item_compare(c, s, from, to);
        if (!e && s->file.path && (s->item.document || s->item.follow)) {
            registry_load(c->task.worker, from, s->item.path, item_limit(&s->item), on_source_loaded, c);
            return;
        }
    }
    c->at = 0;
    if (e)
        copying_end(c, e, &c->why);
    else
        left_behind_find(c, from, plan_check);
}

/* --- PLAN --- */

static void try_begin(struct copying *c)
{
    const struct repo *from, *to;

    try_clear(c);
    if (!repos_get(c, &from, &to))
        return;
    c->change = publication_new(c->task.worker, to, "", NULL);
    enum err e = plan_make(c, from, to);
    if (!cluster_current(c->task.worker->cluster))
        copying_end(c, ERR_NOT_CURRENT, NULL);
    else if (e)
        copying_end(c, e, &c->why);
    else
        read_next(c);
}

void package_copy(struct http_request *req, const struct copy_order *order,
                  enum err (*complete)(struct copy_plan *plan, struct why *why), copy_cb *done)
{
    struct copying *c = task_new(sizeof *c, req, NULL);
    struct copy_order *o = &c->order;
    const char **texts[] = { &o->from, &o->to,         &o->package,    &o->version,
                             &o->path, &o->to_package, &o->to_version, &o->to_path };

    arena_init(&c->try_arena);
    *o = *order;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = arena_strdup_or_null(&c->task.arena, *texts[i]);
    c->from = repo_ref_of(registry_repo(c->task.worker->registry, o->from));
    c->to = repo_ref_of(registry_repo(c->task.worker->registry, o->to));
    c->complete = complete;
    c->done = done;
    try_begin(c);
}
