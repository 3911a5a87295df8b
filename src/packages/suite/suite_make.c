/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the next sets of a repository from the documents of the packages that have
 * changed. Pure, apart from the files that it asks for: each step returns AGAIN until its files are here.
 *
 *   place    documents of the packages → entries of indexes
 *   change   the shards of these indexes
 *   render   root documents of the suites whose indexes changed; state.json
 *
 * state.json: {"suites": {SUITE: {INDEX: {"file": path of its list of shards, sizes, digests}}},
 *              "retired": [[path, settled time], ...], "log": see suite_log.c,
 *              "indexed": see suite_releases.c} */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/time.h"
#include "src/packages/suite/suite_build.h"

enum { RETIRED_MOST = 2000, DELETED_MOST = 1000, OLD_MS = 2 * TIME_SETTLE_MS };
/* Only the server reads the pieces of a log, and only for a moment. Each publish rewrites this list. */
enum { RETIRED_PIECES_MAX = 256 };
#define DOCUMENT_MOST MIB(64)

struct index_work {
    const char *suite, *name;
    bool known; /* it was in the last set */
    bool loaded, done, changed;
    struct shards shards;
    struct shard_change *changes; /* for each row, and one for included entries */
    struct shard_work *work;
};

struct suite_places {
    struct suite_make *make;
    unsigned row;
    const struct release *release;
};

struct made_documents {
    struct suite_documents pub;
    struct suite_make *make;
};

/* --- files --- */

struct suite_file *suite_file_at(struct suite_make *m, const char *path)
{
    for (unsigned i = 0; i < m->file_count; i++)
        if (strcmp(m->files[i]->path, path) == 0 && m->files[i]->state != FILE_DONE)
            return m->files[i];
    if (m->file_count == m->file_room) {
        m->file_room = m->file_room ? 2 * m->file_room : 64;
        m->files = realloc(m->files, m->file_room * sizeof *m->files);
        check(m->files != NULL);
    }
    struct suite_file *f = m->files[m->file_count++] = arena_alloc(&m->arena, sizeof *f);
    *f = (struct suite_file){ .path = arena_strdup(&m->arena, path), .state = FILE_WANTED };
    return f;
}

bool suite_read(struct suite_make *m, const char *path, const struct buf **ret)
{
    const struct suite_file *f = suite_file_at(m, path);

    *ret = &f->data;
    return f->state == FILE_HERE || f->state == FILE_MISSING;
}

/* A file can get the name of a retired one: an index with the same content, or any file after a reset. */
static void unretire(struct suite_make *m, const char *path)
{
    json_t *retired = json_object_get(m->state, "retired");

    for (size_t i = json_array_size(retired); i-- > 0;)
        if (strcmp(json_string_value(json_array_get(json_array_get(retired, i), 0)), path) == 0)
            json_array_remove(retired, i);
}

bool suite_is_retired(const json_t *state, const char *path)
{
    const json_t *retired = json_object_get(state, "retired");

    for (size_t i = 0; i < json_array_size(retired); i++)
        if (strcmp(json_string_value(json_array_get(json_array_get(retired, i), 0)), path) == 0)
            return true;
    return false;
}

struct suite_output *suite_output(struct suite_make *m, const char *path, const char *content_type,
                                  size_t limit)
{
    if (m->output_count == m->output_room) {
        m->output_room = m->output_room ? 2 * m->output_room : 16;
        m->outputs = realloc(m->outputs, m->output_room * sizeof *m->outputs);
        check(m->outputs != NULL);
    }
    struct suite_output *o = &m->outputs[m->output_count++];
    *o = (struct suite_output){ .path = arena_strdup(&m->arena, path), .content_type = content_type };
    buf_init(&o->data, limit);
    unretire(m, path);
    return o;
}

const char *shard_path(struct arena *a, const char *file)
{
    return arena_printf(a, ".suites/shards/%s", file);
}

static const struct buf *shard_read(struct shard_files *files, const char *file)
{
    struct suite_make *m = container_of(files, struct suite_make, shard_files);
    const struct buf *data;

    return suite_read(m, shard_path(&m->arena, file), &data) ? data : NULL;
}

static void shard_done(struct shard_files *files, const char *file)
{
    struct suite_make *m = container_of(files, struct suite_make, shard_files);
    struct suite_file *f = suite_file_at(m, shard_path(&m->arena, file));

    buf_free(&f->data);
    f->state = FILE_DONE;
}

static void shard_write(struct shard_files *files, const char *file, const void *data, size_t size)
{
    struct suite_make *m = container_of(files, struct suite_make, shard_files);

    (void)buf_add(&suite_output(m, shard_path(&m->arena, file), "application/gzip", size)->data, data, size);
}

void suite_retire(struct suite_make *m, const char *path)
{
    json_array_append_new(json_object_get(m->state, "retired"),
                          json_pack("[s, I]", path, (json_int_t)m->settled_ms));
}

static void shard_retire(struct shard_files *files, const char *file)
{
    struct suite_make *m = container_of(files, struct suite_make, shard_files);

    suite_retire(m, shard_path(&m->arena, file));
}

/* An entry that suite_file has made begins with the digest of its file. */
static const char *own_file(const struct suite_make *m, struct arena *a, const char *suite, const char *text)
{
    return m->kind->file(a, suite, arena_strndup(a, text, 64));
}

static void entry_gone(struct shard_files *files, const struct shard_entry *e)
{
    struct suite_make *m = container_of(files, struct suite_make, shard_files);

    if (m->kind->file && strcmp(m->changing->name, m->kind->file_index) == 0)
        suite_retire(m, own_file(m, &m->arena, m->changing->suite, e->text));
}

/* --- places --- */

static struct index_work *index_of(struct suite_make *m, const char *suite, const char *name)
{
    struct arena *a = &m->arena;

    for (unsigned i = 0; i < m->index_count; i++)
        if (strcmp(m->indexes[i].name, name) == 0 && strcmp(m->indexes[i].suite, suite) == 0)
            return &m->indexes[i];
    if (m->index_count == m->index_room) {
        m->index_room = m->index_room ? 2 * m->index_room : 16;
        m->indexes = realloc(m->indexes, m->index_room * sizeof *m->indexes);
        check(m->indexes != NULL);
    }
    struct index_work *x = &m->indexes[m->index_count++];
    *x = (struct index_work){ .suite = arena_strdup(a, suite),
                              .name = arena_strdup(a, name),
                              .changes = arena_alloc(a, (m->row_count + 1) * sizeof *x->changes) };
    for (unsigned i = 0; i < m->row_count; i++)
        x->changes[i] = (struct shard_change){ .package = m->rows[i].package, .only_adds = m->only_adds[i] };
    x->changes[m->row_count].package = "";
    return x;
}

static void entry_add(struct suite_make *m, struct index_work *x, unsigned row, const struct shard_entry *e)
{
    struct shard_change *c = &x->changes[row];

    c->entries = arena_grow(&m->arena, c->entries, c->count, sizeof *e);
    c->entries[c->count++] = *e;
}

void suite_need(struct suite_places *p, const char *suite, const char *index)
{
    (void)index_of(p->make, suite, index);
}

void suite_place(struct suite_places *p, const char *suite, const char *index, const char *text)
{
    struct suite_make *m = p->make;
    struct arena *a = &m->arena;
    const struct release *r = p->release;
    struct index_work *x = index_of(m, suite, index);
    struct shard_entry e = { .key = arena_printf(a, "%s %s %s", m->rows[p->row].package, release_key(r),
                                                 r->variant ? r->variant : ""),
                             .text = arena_strdup(a, text),
                             .size = strlen(text) };

    entry_add(m, x, p->row, &e);
}

/* Copies the entries of indexes that others include. */
static void include_all(struct suite_make *m)
{
    for (unsigned i = 0; i < m->index_count && m->kind->includes; i++) {
        const char *name = (m->kind->includes)(&m->arena, m->indexes[i].name);
        for (unsigned from = 0; name && from < m->index_count; from++) {
            const struct index_work *f = &m->indexes[from];
            if (strcmp(f->name, name) != 0 || strcmp(f->suite, m->indexes[i].suite) != 0)
                continue;
            for (unsigned row = 0; row < m->row_count; row++)
                for (unsigned j = 0; j < f->changes[row].count; j++)
                    entry_add(m, &m->indexes[i], row, &f->changes[row].entries[j]);
        }
    }
}

static void place_package(struct suite_make *m, unsigned row, const struct releases *all)
{
    struct suite_places places = { .make = m, .row = row };

    for (unsigned i = 0; i < all->count; i++) {
        places.release = &all->list[i];
        m->kind->place(&all->list[i], m->rows[row].package, m->config, &places);
    }
    if (m->kind->gather)
        m->kind->gather(all, &places);
}

enum err suite_state_read(struct suite_make *m, struct why *why)
{
    const struct buf *data;

    if (m->state)
        return OK;
    if (!suite_read(m, SUITE_STATE, &data))
        return ERR_AGAIN;
    m->state = data->data ? json_loadb(data->data, data->length, 0, NULL)
                          : json_pack("{s:{}, s:[]}", "suites", "retired");
    if (!json_is_object(json_object_get(m->state, "suites")) ||
        !json_is_array(json_object_get(m->state, "retired")))
        return fail(why, ERR_INTERNAL, "%s of repository '%s' is damaged", SUITE_STATE, m->repo);
    return OK;
}

static enum err place_all(struct suite_make *m, struct why *why)
{
    const char *suite, *name;
    json_t *indexes, *index;
    enum err e = suite_state_read(m, why);

    if (e || !suite_releases_ready(m))
        return e ? e : ERR_AGAIN;
    struct releases *lists = arena_alloc(&m->arena, m->row_count * sizeof *lists);
    m->only_adds = arena_alloc(&m->arena, m->row_count * sizeof *m->only_adds);
    for (unsigned i = 0; i < m->row_count; i++)
        if ((e = suite_releases_read(m, m->rows[i].package, &lists[i], &m->only_adds[i], why)))
            return e;
    json_object_foreach (json_object_get(m->state, "suites"), suite, indexes)
        json_object_foreach (indexes, name, index)
            index_of(m, suite, name)->known = true;
    for (unsigned i = 0; i < m->row_count; i++)
        place_package(m, i, &lists[i]);
    include_all(m);
    return OK;
}

/* --- indexes --- */

static const json_t *index_state(const struct suite_make *m, const char *suite, const char *name)
{
    return json_object_get(json_object_get(json_object_get(m->state, "suites"), suite), name);
}

static enum err list_read(struct suite_make *m, const char *suite, const char *name, struct shards *ret,
                          struct why *why)
{
    const char *path = json_string_value(json_object_get(index_state(m, suite, name), "file"));
    const char *before = "", *after = "";
    const struct buf *list;

    if (!path) {
        enum err e = shards_read(ret, &m->arena, NULL, 0, why);
        if (m->kind->frame)
            m->kind->frame(name, &before, &after);
        shards_frame(ret, before, after, name);
        return e;
    }
    if (!suite_read(m, path, &list))
        return ERR_AGAIN;
    if (!list->data) {
        m->lacks_index = true;
        return fail(why, ERR_INTERNAL, "index file '%s' is missing from repository '%s'", path, m->repo);
    }
    return shards_read(ret, &m->arena, list->data, list->length, why);
}

static bool is_queued(const struct suite_make *m, const char *package)
{
    for (unsigned i = 0; i < m->row_count; i++)
        if (strcmp(m->rows[i].package, package) == 0)
            return true;
    return false;
}

/* Reads the list of shards. A new index begins with what the index that it includes had. */
static enum err index_begin(struct suite_make *m, struct index_work *x, struct why *why)
{
    const char *from = !x->known && m->kind->includes ? (m->kind->includes)(&m->arena, x->name) : NULL;
    struct shard_entry *entries;
    struct shards included;
    unsigned count;
    enum err e = x->loaded ? OK : list_read(m, x->suite, x->name, &x->shards, why);

    if (e || x->loaded || !from) {
        x->loaded = !e;
        return e;
    }
    if ((e = list_read(m, x->suite, from, &included, why)) ||
        (e = shards_entries(&included, &m->shard_files, &entries, &count, why)))
        return e;
    for (unsigned i = 0; i < count; i++)
        if (!shard_changes_replace(x->changes, m->row_count, entries[i].key))
            entry_add(m, x, m->row_count, &entries[i]);
    x->loaded = true;
    return OK;
}

void suite_file(struct suite_places *p, const char *suite, const char *content_type, const void *data,
                size_t size)
{
    struct suite_make *m = p->make;
    struct arena *a = &m->arena;
    const char *package = m->rows[p->row].package;
    unsigned char digest[32];
    char hex[65];

    sha256(data, size, digest);
    hex_encode(digest, 32, hex);
    const char *text = arena_printf(a, "%s %s\n", hex, package), *path = own_file(m, a, suite, text);
    entry_add(m, index_of(m, suite, m->kind->file_index), p->row,
              &(struct shard_entry){ arena_printf(a, "%s ", package), text, strlen(text) });
    (void)buf_add(&suite_output(m, path, content_type, size)->data, data, size);
}

static void index_store(struct suite_make *m, struct index_work *x)
{
    struct shards_total t;
    char packed[65], plain[65];
    struct arena *a = &m->arena;
    json_t *suites = json_object_get(m->state, "suites"), *suite = json_object_get(suites, x->suite);
    const char *old = json_string_value(json_object_get(index_state(m, x->suite, x->name), "file"));

    shards_total(&x->shards, &t);
    hex_encode(t.packed_sha256, 32, packed);
    hex_encode(t.plain_sha256, 32, plain);
    const char *path = m->kind->path(a, x->suite, x->name, packed);
    if (old && strcmp(old, path) != 0)
        suite_retire(m, old);
    struct suite_output *o = suite_output(m, path, SUITE_INDEX_TYPE, DOCUMENT_MOST);
    o->alias = m->kind->path(a, x->suite, x->name, NULL);
    if (o->alias)
        unretire(m, o->alias);
    check(!shards_write(&x->shards, &o->data));
    if (!suite)
        json_object_set_new(suites, x->suite, suite = json_object());
    json_object_set_new(suite, x->name,
                        json_pack("{s:s, s:i, s:I, s:I, s:s, s:s}", "file", path, "entries", (int)t.entries,
                                  "size", (json_int_t)t.plain, "packed_size", (json_int_t)t.packed, "sha256",
                                  plain, "packed_sha256", packed));
}

static enum err index_change(struct suite_make *m, struct index_work *x, struct why *why)
{
    unsigned changes = m->row_count + (x->changes[m->row_count].count > 0);

    if (x->done)
        return OK;
    m->changing = x;
    if (!x->work)
        x->work = shard_work_new(&x->shards, x->changes, changes, &m->shard_files);
    enum err e = shard_work_run(x->work, &x->changed, why);
    x->done = !e;
    if (!e && x->changed)
        index_store(m, x);
    return e;
}

/* Does one step with all indexes. AGAIN: at least one of them waits for files. */
static enum err all_indexes(struct suite_make *m,
                            enum err (*step)(struct suite_make *m, struct index_work *x, struct why *why),
                            struct why *why)
{
    bool waits = false;

    for (unsigned i = 0; i < m->index_count; i++) {
        enum err e = step(m, &m->indexes[i], why);
        if (e && e != ERR_AGAIN)
            return e;
        waits = waits || e;
    }
    return waits ? ERR_AGAIN : OK;
}

/* --- root documents --- */

void suite_document(struct suite_documents *d, const char *path, const char *content_type, const void *data,
                    size_t size)
{
    d->add(d, path, content_type, data, size);
}

static void document_add(struct suite_documents *d, const char *path, const char *content_type,
                         const void *data, size_t size)
{
    struct suite_make *m = container_of(d, struct made_documents, pub)->make;

    (void)buf_add(&suite_output(m, path, content_type, size)->data, data, size);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct suite_index *)a)->name, ((const struct suite_index *)b)->name);
}

static bool digest_read(const json_t *index, const char *name, unsigned char ret[32])
{
    const char *hex = json_string_value(json_object_get(index, name));

    return hex && strlen(hex) == 64 && hex_decode(hex, 64, ret);
}

static enum err suite_render(struct suite_make *m, const char *name, json_t *indexes, struct why *why)
{
    struct suite_index *list = arena_alloc(&m->arena, (json_object_size(indexes) + 1) * sizeof *list);
    struct made_documents documents = { { document_add }, m };
    const char *index;
    json_t *value;
    unsigned n = 0;

    json_object_foreach (indexes, index, value) {
        struct suite_index *x = &list[n++];
        x->name = index;
        x->entries = (unsigned)json_integer_value(json_object_get(value, "entries"));
        x->size = json_integer_value(json_object_get(value, "size"));
        x->packed_size = json_integer_value(json_object_get(value, "packed_size"));
        if (!digest_read(value, "sha256", x->sha256) ||
            !digest_read(value, "packed_sha256", x->packed_sha256))
            return fail(why, ERR_INTERNAL, "%s of repository '%s' is damaged", SUITE_STATE, m->repo);
    }
    qsort(list, n, sizeof *list, by_name);
    struct suite s = { .name = name,
                       .repo = m->repo,
                       .config = m->config,
                       .indexes = list,
                       .count = n,
                       .now_ms = m->now_ms,
                       .signer = m->signer,
                       .arena = &m->arena };
    return m->kind->render ? m->kind->render(&s, &documents.pub, why) : OK;
}

/* Chooses the files of old sets that no client reads any more, or all of them before a purge. */
static void retired_delete(struct suite_make *m)
{
    json_t *retired = json_object_get(m->state, "retired"), *kept = json_array(), *item;
    size_t count = json_array_size(retired), limit = m->kind->tell ? RETIRED_PIECES_MAX : RETIRED_MOST, i;
    bool drops_all = is_queued(m, SUITE_EARLIER);
    size_t deleted_max = drops_all ? count : DELETED_MOST;

    m->deleted = arena_alloc(&m->arena, deleted_max * sizeof *m->deleted);
    json_array_foreach (retired, i, item) {
        int64_t since = json_integer_value(json_array_get(item, 1));
        bool old = drops_all || (since && m->settled_ms - since >= OLD_MS) || count - i > limit;
        const char *path = json_string_value(json_array_get(item, 0));
        if (old && path && m->deleted_count < deleted_max)
            m->deleted[m->deleted_count++] = arena_strdup(&m->arena, path);
        else
            json_array_append(kept, item);
    }
    json_object_set_new(m->state, "retired", kept);
}

void suite_state_write(struct suite_make *m)
{
    retired_delete(m);
    (void)buf_puts(&suite_output(m, SUITE_STATE, "application/json", DOCUMENT_MOST)->data,
                   json_text(&m->arena, json_incref(m->state)));
}

static enum err render_all(struct suite_make *m, struct why *why)
{
    bool all = is_queued(m, SUITE_ROOTS);
    const char *suite;
    json_t *indexes;
    enum err e = OK;

    json_object_foreach (json_object_get(m->state, "suites"), suite, indexes) {
        bool changed = all;
        for (unsigned i = 0; i < m->index_count; i++)
            changed = changed || (m->indexes[i].changed && strcmp(m->indexes[i].suite, suite) == 0);
        if (changed && (e = suite_render(m, suite, indexes, why)))
            return e;
    }
    bool has_earlier = json_array_size(json_object_get(m->state, "retired")) > 0;
    if (m->output_count || (has_earlier && is_queued(m, SUITE_EARLIER)))
        suite_state_write(m);
    return OK;
}

/* --- all of it --- */

enum err suite_make(struct suite_make *m, struct why *why)
{
    enum err e = OK;

    if (m->kind->tell)
        return suite_log_make(m, why);
    m->shard_files = (struct shard_files){ shard_read, shard_done, shard_write, shard_retire, entry_gone };
    if (!m->placed && (e = place_all(m, why)))
        return e;
    m->placed = true;
    /* First all lists are read, because index_change replaces them in the state. */
    if (!m->loaded && (e = all_indexes(m, index_begin, why)))
        return e;
    m->loaded = true;
    e = all_indexes(m, index_change, why);
    return e ? e : render_all(m, why);
}

void suite_make_free(struct suite_make *m)
{
    for (unsigned i = 0; i < m->file_count; i++)
        buf_free(&m->files[i]->data);
    for (unsigned i = 0; i < m->output_count; i++) {
        buf_free(&m->outputs[i].data);
        stage_drop(m->outputs[i].stage);
    }
    for (unsigned i = 0; i < m->index_count; i++)
        shard_work_free(m->indexes[i].work);
    buf_free(&m->lines);
    free(m->files);
    free(m->outputs);
    free(m->indexes);
    signer_free(m->signer);
    json_decref(m->config);
    json_decref(m->state);
    arena_release(&m->arena);
}
