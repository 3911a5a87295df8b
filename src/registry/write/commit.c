/* SPDX-License-Identifier: Apache-2.0 */
/* Names stages, gives existing artifacts more names and deletes names,
 * all or none in one operation (artifact.commit). */
#include <stdlib.h>
#include <string.h>

#include "pantera/http/record.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/origin.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/registry/background.h"
#include "pantera/registry/copy.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/mend.h"
#include "pantera/registry/restore.h"
#include "pantera/registry/session.h"
#include "src/registry/write/staging.h"

struct commit {
    struct worker *worker;
    json_t *args, *items;
    bool bad; /* invalid text or too many items: commit_run fails */
    struct stage **stages;
    unsigned stage_count, stage_capacity;
    commit_cb *done;
    void *arg;
    bool *already; /* of an import: set to true if it was done before */
    struct proposal proposal;
    struct task task;
    enum err err;
    struct why why;
};

struct commit *commit_new_as(struct worker *w, const struct repo *repo, const char *owner, json_t *audit)
{
    const char *store = repo_entry_of(repo)->store;
    struct commit *c = calloc(1, sizeof *c);

    check(c != NULL);
    c->worker = w;
    c->args = json_pack("{s:I, s:o}", "repo_id", (json_int_t)repo->id, "items", c->items = json_array());
    if (owner)
        json_object_set_new(c->args, "owner", json_string(owner));
    if (store)
        json_object_set_new(c->args, "store", json_string(store));
    if (audit)
        json_object_set_new(c->args, "_audit", audit);
    return c;
}

struct commit *commit_new(struct worker *w, const struct repo *repo, const struct http_request *req)
{
    record_wait(req, WAIT_COMMIT);
    return commit_new_as(w, repo, req ? req->user : NULL, req ? audit_envelope(req) : NULL);
}

const json_t *commit_envelope(struct arena *a, const struct http_request *req)
{
    return json_in(a, audit_envelope(req));
}

void commit_attribute(struct commit *c, const json_t *envelope)
{
    if (envelope && !json_object_get(c->args, "_audit"))
        json_object_set_new(c->args, "_audit", json_deep_copy(envelope));
}

void commit_as_cleanup(struct commit *c)
{
    json_object_del(json_object_get(c->args, "_audit"), "credential");
}

static void commit_free(struct commit *c)
{
    json_decref(c->args);
    free(c->stages);
    free(c);
}

json_t *commit_add(struct commit *c, json_t *item, const char *what)
{
    if (!item || json_array_size(c->items) >= COMMIT_ITEMS) {
        c->bad = true;
        json_decref(item);
        return NULL;
    }
    json_object_set_new(item, "do", json_string(what));
    json_array_append_new(c->items, item);
    return item;
}

static void set_text(struct commit *c, json_t *item, const char *key, const char *text)
{
    if (text && json_object_set_new(item, key, json_string(text)))
        c->bad = true;
}

static void commit_what(struct commit *c, json_t *item, const struct commit_what *what)
{
    if (!item || !what)
        return;
    set_text(c, item, "content_type", what->content_type);
    set_text(c, item, "name", what->name);
    set_text(c, item, "version", what->version);
    set_text(c, item, "manifest_kind", what->manifest_kind);
    set_text(c, item, "if_sha256", what->if_sha256 && *what->if_sha256 ? what->if_sha256 : NULL);
    if (what->is_attachment)
        json_object_set_new(item, "attachment", json_true());
    if (what->hidden)
        json_object_set_new(item, "hidden", json_true());
    if (what->if_absent || (what->if_sha256 && !*what->if_sha256))
        json_object_set_new(item, "if_absent", json_true());
}

static void commit_hold(struct commit *c, struct stage *s)
{
    check(s->state == STAGE_READY);
    if (c->stage_count == c->stage_capacity) {
        c->stage_capacity = c->stage_capacity ? 2 * c->stage_capacity : 8;
        c->stages = realloc(c->stages, c->stage_capacity * sizeof *c->stages);
        check(c->stages != NULL);
    }
    c->stages[c->stage_count++] = s;
}

void commit_put(struct commit *c, const char *path, struct stage *s, const struct commit_what *what)
{
    commit_hold(c, s);
    commit_what(c, commit_add(c, stage_args(s, path, NULL), "put"), what);
}

void commit_link(struct commit *c, const char *path, const struct repo *from, const char *from_path,
                 const unsigned char sha256[32], const struct commit_what *what)
{
    char hex[65];

    hex_encode(sha256, 32, hex);
    commit_what(c,
                commit_add(c,
                           json_pack("{s:s, s:I, s:s, s:s}", "path", path, "from_repo", (json_int_t)from->id,
                                     "from_path", from_path, "sha256", hex),
                           "link"),
                what);
}

void commit_inherit(struct commit *c, const char *path, const struct repo *from,
                    const struct stored_file *original)
{
    char hex[65];

    hex_encode(original->digests.sha256, 32, hex);
    commit_add(c,
               json_pack("{s:s, s:I, s:s, s:s, s:b}", "path", path, "from_repo", (json_int_t)from->id,
                         "from_path", original->path, "if_sha256", hex, "hidden", 1),
               "inherit");
}

void commit_join(struct commit *c, struct commit *other)
{
    for (unsigned i = 0; i < other->stage_count; i++)
        commit_hold(c, other->stages[i]);
    c->bad |= other->bad;
    commit_add(c, json_pack("{s:O}", "commit", other->args), "join");
    commit_free(other);
}

void commit_delete(struct commit *c, const char *path, const char *if_sha256, bool may_miss)
{
    commit_add(c, json_pack("{s:s, s:s?, s:b}", "path", path, "if_sha256", if_sha256, "may_miss", may_miss),
               "delete");
}

/* This node finds the file, and the leader checks that it is still the same. */
void commit_if_match(struct commit *c, const char *tags)
{
    int64_t repo_id = json_integer_value(json_object_get(c->args, "repo_id"));
    struct artifact_row row;
    struct arena a;
    char hex[65];

    arena_init(&a);
    c->err = if_match_check(tags, NULL, &c->why);
    for (size_t i = 0; c->err != OK && i < json_array_size(c->items); i++) {
        json_t *item = json_array_get(c->items, i);
        bool deletes = json_object_get(item, "may_miss") != NULL;
        if (deletes && artifact_get(c->worker->reader, &a, repo_id, json_get_text(item, "path"), &row) == OK)
            c->err = if_match_check(tags, row.digests.sha256, &c->why);
        if (c->err == OK) {
            hex_encode(row.digests.sha256, 32, hex);
            json_object_set_new(item, "if_sha256", json_string(hex));
        }
    }
    arena_release(&a);
}

void commit_restore(struct commit *c, const char *path)
{
    commit_add(c, json_pack("{s:s}", "path", path), "restore");
}

void commit_restore_from(struct commit *c, struct deleted_choice choice)
{
    if (choice.deleted_id)
        json_object_set_new(c->args, "deleted_id", json_integer(choice.deleted_id));
    if (choice.deletion_id)
        json_object_set_new(c->args, "deletion_id", json_integer(choice.deletion_id));
}

void commit_expect(struct commit *c, const char *path, bool exists, const char *if_sha256)
{
    commit_add(c, json_pack("{s:s, s:b, s:s?}", "path", path, "exists", exists, "if_sha256", if_sha256),
               "expect");
}

/* The mark is a commit of its own, because the part can be in another store than the repository's. */
void commit_release(struct commit *c, const struct repo *repo, const char *path)
{
    json_t *mark = json_pack("{s:I, s:[]}", "repo_id", (json_int_t)repo->id, "items");

    if (type_has_parts(repo->type) && retention_mark_add(c->worker->reader, mark, repo->id, path))
        commit_add(c, json_pack("{s:O}", "commit", mark), "join");
    json_decref(mark);
}

void commit_claim(struct commit *c, const char *path, enum claim_change change)
{
    if (!json_object_get(c->args, "claims"))
        json_object_set_new(c->args, "claims", json_object());
    json_object_set_new(json_object_get(c->args, "claims"), path, json_integer(change));
}

void commit_queue(struct commit *c, const char *package)
{
    commit_add(c, json_pack("{s:s, s:b}", "path", package, "hidden", 1), "queue");
}

void commit_queue_all(struct commit *c, const char *before, const char *after)
{
    commit_add(c, json_pack("{s:s, s:s, s:b}", "path", before, "suffix", after, "hidden", 1), "queue_all");
}

void commit_indexed(struct commit *c, const char *package, int64_t serial)
{
    commit_add(c, json_pack("{s:s, s:I, s:b}", "path", package, "serial", (json_int_t)serial, "hidden", 1),
               "indexed");
}

void commit_part(struct commit *c, enum release_part part, bool continues)
{
    if (part != PART_MAIN)
        json_object_set_new(c->args, "part", json_integer(part));
    if (continues)
        json_object_set_new(c->args, "continues", json_true());
}

void commit_finish(struct commit *c, const char *prefix)
{
    if (!json_object_get(c->args, "finishes"))
        json_object_set_new(c->args, "finishes", json_array());
    json_array_append_new(json_object_get(c->args, "finishes"), json_string(prefix));
}

void commit_yanks(struct commit *c, json_t *yanks)
{
    json_object_set(c->args, "yanks", yanks);
}

void commit_edits(struct commit *c, json_t *edits)
{
    json_object_set(c->args, "edits", edits);
}

void commit_or_again(struct commit *c)
{
    json_object_set_new(json_array_get(c->items, json_array_size(c->items) - 1), "again", json_true());
}

void commit_session(struct commit *c, const char *id)
{
    json_object_set_new(c->args, "session", json_string(id));
}

void commit_in_background(struct commit *c)
{
    json_object_set_new(c->args, "background", json_true());
}

/* The items of the first deletion become the commit's own. Only a commit that deletes a file itself keeps the
 * former bytes of its document for a restore. */
void commit_deletions(struct commit *c, const json_t *deletions)
{
    for (size_t i = 0; i < json_array_size(deletions); i++) {
        json_t *deletion = json_deep_copy(json_array_get(deletions, i));
        if (i == 0)
            json_array_extend(c->items, json_object_get(deletion, "items"));
        else
            commit_add(c, json_pack("{s:O}", "commit", deletion), "join");
        json_decref(deletion);
    }
}

void commit_origin(struct commit *c, const json_t *origin)
{
    if (origin)
        json_object_set_new(c->args, "origin", json_deep_copy(origin));
}

void commit_built_from(struct commit *c, const char *package, const char *version, const char *source)
{
    if (source)
        json_object_set_new(
            c->args, "built_from",
            json_pack("{s:s, s:s, s:s}", "package", package, "version", version, "source", source));
}

void commit_imported(struct commit *c, struct imported *m, const char *path, const struct stage *s,
                     struct commit_what *what)
{
    json_t *owner = json_object_get(m->record, "owner");
    const struct repo *repo = imported_repo(m);
    struct registry_stat stat;
    char hex[65];

    if (what)
        what->if_absent = true;
    if (what && repo && !registry_stat(m->worker->registry, &m->arena, repo, path, &stat) &&
        memcmp(stat.digests.sha256, stage_digests(s)->sha256, 32) == 0) {
        hex_encode(stat.digests.sha256, 32, hex);
        m->already = true;
        what->if_absent = false;
        what->if_sha256 = arena_strdup(&m->arena, hex);
    }
    json_object_set(c->args, "import", m->record);
    json_object_set(c->args, "owner", owner);
    commit_origin(c, json_object_get(json_object_get(m->record, "session"), "origin"));
    c->already = &m->already;
}

static void commit_end(struct commit *c, enum err e, const struct why *why)
{
    struct why text = *why;
    commit_cb *done = c->done;
    void *arg = c->arg;

    for (unsigned i = 0; i < c->stage_count; i++) {
        if (!e)
            stage_named(c->stages[i]);
        else if (e == ERR_UNAVAILABLE)
            stage_worthless(c->stages[i]);
    }
    commit_free(c);
    done(e, &text, arg);
}

static void on_committed(struct proposal *p)
{
    struct commit *c = container_of(p, struct commit, proposal);

    if (c->already && json_is_true(json_object_get(p->result, "already")))
        *c->already = true;
    json_decref(p->result);
    commit_end(c, p->err, &p->why);
}

static void on_refused(struct task *task)
{
    struct commit *c = container_of(task, struct commit, task);

    commit_end(c, c->err, &c->why);
}

static void commit_propose(struct commit *c)
{
    c->proposal = (struct proposal){ .op = "artifact.commit",
                                     .args = json_incref(c->args),
                                     .home = &c->worker->loop,
                                     .on_done = on_committed };
    cluster_propose(c->worker->cluster, &c->proposal);
}

static void on_undo_checked(enum err e, const struct why *why, void *arg)
{
    if (e == OK)
        commit_propose(arg);
    else
        commit_end(arg, e, why);
}

void commit_run(struct commit *c, commit_cb *done, void *arg)
{
    c->done = done;
    c->arg = arg;
    if (c->bad)
        c->err = fail(&c->why, ERR_BAD_REQUEST,
                      "the request changes too many items (the limit is %d), or contains a name that is not "
                      "valid UTF-8",
                      COMMIT_ITEMS);
    if (c->err != OK) {
        c->task.run = on_refused;
        loop_post(&c->worker->loop, &c->task);
    } else if (json_object_get(c->args, "deletion_id")) {
        undo_check(c->worker, c->args, on_undo_checked, c);
    } else {
        commit_propose(c);
    }
}

void commit_drop(struct commit *c)
{
    commit_free(c);
}
