/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the index what a proxy's file is, and makes the cached copy agree with it.
 *
 *   LOCATE ──not cached, or the copy agrees──→ done
 *      ├──other bytes──→ the copy is deleted ──→ done
 *      └──other name, version or date──→ the row is corrected ──→ done
 *
 * The warm entry remembers an agreement, so that most downloads of a cached file read no index. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/policy/identity.h"
#include "src/registry/proxy/flying.h"

struct learning {
    struct worker *worker;
    struct arena arena;
    struct repo_ref repo;
    const char *path;
    bool named_by_index;
    struct file_facts facts;
    struct proposal correction;
    identity_cb *done;
    void *arg;
};

bool identity_confirmed(const struct repo *proxy, const struct warm_entry *entry)
{
    const struct index_trail *trail = &entry->trail;

    for (unsigned i = 0; i < trail->count; i++)
        if (gen_get(GEN_ARTIFACT, trail->hashes[i]) != trail->stamps[i])
            return false;
    return trail->count > 0 &&
           (int64_t)(clock_mono_ms() - entry->confirmed_ms) < repo_entry_of(proxy)->rules.document_ttl_ms;
}

static void learning_end(struct learning *l, enum err e, const struct why *why)
{
    l->done(e, why ? why : &(struct why){ "" }, &l->facts, l->arg);
    arena_release(&l->arena);
    free(l);
}

/* A copy that has none of the index's kinds of digests does not count as the same. The next fetch computes
 * them. Kinds that are never stored were checked during the fetch, and only the size is compared. */
static bool same_bytes(const struct artifact_row *row, const struct file_facts *facts)
{
    struct digest_values comparable = facts->digests;
    unsigned storable = facts->digests.kinds & ~(unsigned)(DIGEST_SHA224 | DIGEST_SHA384);
    struct why why;

    comparable.kinds &= row->digests.kinds;
    if ((facts->size > 0 && facts->size != row->size) || (storable && !comparable.kinds))
        return false;
    return announced_compare(&comparable, &row->digests, &why) == OK;
}

static bool same_name(const struct artifact_row *row, const struct file_facts *facts)
{
    return row->name && row->version && strcmp(row->name, facts->package) == 0 &&
           strcmp(row->version, facts->version) == 0;
}

static void on_forgotten(void *arg)
{
    learning_end(arg, OK, NULL);
}

/* If storing has failed, the facts still hold for this request, and the next one asks the index again. */
static void on_corrected(struct proposal *p)
{
    json_decref(p->result);
    learning_end(container_of(p, struct learning, correction), OK, NULL);
}

static void row_correct(struct learning *l, bool rename)
{
    struct upstream_row row = { .remote = "" };

    (void)upstream_row_get(l->worker->reader, &l->arena, l->repo.id, l->path, &row);
    json_t *args =
        json_pack("{s:I, s:s, s:s*, s:s*, s:{s:s, s:s?, s:s?, s:s?, s:I}}", "repo_id", (json_int_t)l->repo.id,
                  "path", l->path, "name", rename ? l->facts.package : NULL, "version",
                  rename ? l->facts.version : NULL, "upstream", "remote", row.remote, "url", row.url, "etag",
                  row.etag, "last_modified", row.last_modified, "released_ms",
                  (json_int_t)(l->facts.released_ms > 0 ? l->facts.released_ms : row.released_ms));
    l->correction = (struct proposal){
        .op = "upstream.seen", .args = args, .home = &l->worker->loop, .on_done = on_corrected
    };
    cluster_propose(l->worker->cluster, &l->correction);
}

static void copy_compare(struct learning *l, struct warm_entry *entry, const struct index_trail *trail)
{
    bool rename = l->named_by_index && !same_name(&entry->row, &l->facts);

    entry_upstream(l->worker->registry, entry);
    if (l->named_by_index && !same_bytes(&entry->row, &l->facts)) {
        log_warn("registry", "'%s' of '%s' differs from upstream's index and is fetched again", l->path,
                 l->repo.name);
        copy_forget(l->worker, l->repo.id, l->path, arena_strdup(&l->arena, entry->row.key), on_forgotten, l);
    } else if (entry->unstored) {
        learning_end(l, OK, NULL); /* there is no row to correct */
    } else if (rename || (l->facts.released_ms > 0 && l->facts.released_ms != entry->released_ms)) {
        row_correct(l, rename);
    } else {
        entry->trail = *trail;
        entry->confirmed_ms = clock_mono_ms();
        learning_end(l, OK, NULL);
    }
}

static bool is_name(const char *text)
{
    return text && *text && utf8_valid(text, strlen(text));
}

static void on_facts(const struct located *found, void *arg)
{
    const struct file_facts *facts = found->facts;
    enum err e = found->err;
    struct learning *l = arg;
    struct registry *r = l->worker->registry;
    struct warm_entry *entry;

    if (!e && l->named_by_index && !(is_name(facts->package) && is_name(facts->version)))
        e = ERR_NOT_FOUND;
    if (!e)
        l->facts = file_facts_copy(&l->arena, facts);
    if (e || r->closing || entry_get(r, l->repo.id, l->path, &entry)) {
        learning_end(l, e, found->why);
        return;
    }
    copy_compare(l, entry, found->trail);
    warm_release(entry);
}

void identity_learn(struct worker *w, const struct repo *proxy, const struct file_want *want,
                    identity_cb *done, void *arg)
{
    struct learning *l = calloc(1, sizeof *l);

    check(l != NULL);
    arena_init(&l->arena);
    l->worker = w;
    l->repo = repo_ref_of(proxy);
    l->path = arena_strdup(&l->arena, want->path);
    l->named_by_index = want->named_by_index;
    l->done = done;
    l->arg = arg;
    index_locate(w, proxy, want, on_facts, l);
}
