/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the index entries of a proxy's files, loads them for `compose`, and deletes outdated ones. */
#include "src/registry/index/served.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"

#define ENTRY_MAX KIB(256)
enum { FORGOTTEN_MAX = 32 }; /* after one `compose` */

/* Upstreams offer a catalog in several forms, which lie side by side. */
const char *served_scope(struct arena *a, const struct document *index)
{
    const char *path = index->kind->whole ? index->kind->whole(a, index->path) : index->path;

    return arena_strndup(a, path, index->package ? strlen(path) : (size_t)(path_file_name(path) - path));
}

bool served_entry_attach(const struct file_facts *facts, json_t *args)
{
    if (!facts->entry || !facts->scope || strlen(facts->entry) > ENTRY_MAX)
        return false;
    json_t *served = json_pack("{s:s, s:s}", "scope", facts->scope, "entry", facts->entry);
    return served && json_object_set_new(args, "served", served) == 0;
}

bool source_package_attach(const struct file_facts *facts, json_t *args)
{
    if (!facts->source || strlen(facts->source) > LIMIT_PATH)
        return false;
    json_t *built_from = json_pack("{s:s, s:s, s:s}", "package", facts->package, "version", facts->version,
                                   "source", facts->source);
    return built_from && json_object_set_new(args, "built_from", built_from) == 0;
}

void deciding_files_add(struct deciding_files *files, struct arena *a, int64_t repo_id, const char *path)
{
    files->list = arena_grow(a, files->list, files->count, sizeof *files->list);
    files->list[files->count++] = (struct deciding_file){ repo_id, arena_strdup(a, path) };
}

static struct recall *recall_load(struct meta_reader *r, struct source *s)
{
    struct arena *a = &s->arena;
    struct recall recall = { .entries = served_entries_of(r, a, s->repo.id, served_scope(a, s->document)) };

    if (!recall.entries.count)
        return NULL;
    recall.fates = arena_alloc(a, recall.entries.count * sizeof *recall.fates);
    return arena_memdup(a, &recall, sizeof recall);
}

struct recall_loading {
    struct work work;
    struct source *source;
    source_cb *done;
    void *arg;
};

static void catalog_recall_load(struct work *work)
{
    const struct recall_loading *l = container_of(work, struct recall_loading, work);
    struct source *s = l->source;
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(s->worker->cluster), &s->outcome.why);

    if (!reader) {
        s->outcome.err = ERR_UNAVAILABLE;
        return;
    }
    s->pub.recall = recall_load(reader, s);
    meta_reader_close(reader);
}

static void on_catalog_recall_loaded(struct work *work)
{
    struct recall_loading *l = container_of(work, struct recall_loading, work);

    l->done(l->source, l->arg);
}

/* A catalog can have too many entries for a loop. */
void source_recall_load(struct source *s, source_cb *done, void *arg)
{
    const struct policy_view *v = s->policy;
    bool can_reject = v && (v->rule.enabled || v->block_count || v->digest_count);
    bool recalls = s->pub.proxied && s->document->kind->recalls && can_reject;

    if (recalls && s->document->kind->catalog) {
        struct recall_loading *l = arena_alloc(&s->arena, sizeof *l);
        *l = (struct recall_loading){ .source = s, .done = done, .arg = arg };
        work_submit_to(WORK_INDEXES, &l->work, &s->worker->loop, catalog_recall_load,
                       on_catalog_recall_loaded);
        return;
    }
    if (recalls)
        s->pub.recall = recall_load(s->worker->reader, s);
    done(s, arg);
}

static void entry_forget(struct worker *w, int64_t repo_id, const char *path)
{
    struct proposal *p = calloc(1, sizeof *p);

    check(p != NULL);
    *p = (struct proposal){ .op = "served.forget",
                            .args = json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo_id, "path", path),
                            .home = &w->loop,
                            .on_done = proposal_discard };
    cluster_propose(w->cluster, p);
}

/* A branch that upstream deletes and creates again must not get its old commit back. A catalog keeps its
 * entries, because one result may show only some of its packages. */
void recall_end(struct worker *w, int64_t repo_id, const struct document_kind *kind, const struct recall *r,
                struct arena *a, struct deciding_files *ret)
{
    bool forgets = !kind->catalog && !w->registry->closing;
    unsigned forgotten = 0;

    for (unsigned i = 0; r && i < r->entries.count; i++) {
        const char *path = r->entries.list[i].path;
        if (r->fates[i] == SERVED_RECALLED)
            deciding_files_add(ret, a, repo_id, path);
        else if (r->fates[i] == SERVED_DROPPED && forgets && forgotten++ < FORGOTTEN_MAX)
            entry_forget(w, repo_id, path);
    }
}

bool deciding_files_exist(struct registry *r, const struct deciding_files *files)
{
    for (unsigned i = 0; i < files->count; i++) {
        struct warm_entry *entry;
        if (entry_get(r, files->list[i].repo_id, files->list[i].path, &entry) != OK)
            return false;
        warm_release(entry);
    }
    return true;
}
