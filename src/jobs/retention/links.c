/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a version that stays needs one that the rules would delete, as a POM needs its parent.
 *
 * The format reads two lists of *keys* from each linking file, such as a POM: those that the file
 * *offers*, and those that it *needs* (package_model.links). A file that needs a key is a *user* of that
 * key. links_need collects the keys that the version offers, and looks for a user that stays.
 *
 * The answer comes from the files themselves, so it also covers what older releases have stored. They are
 * read several at a time. If a version that offers something is about to go, the linking files of all hosted
 * repositories of the family count, because a group can join them. The process remembers what it has read.
 *
 * A file that cannot be understood might need anything. While it stays, everything that offers a key stays
 * too, and the job reports the file. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/cache.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/repository.h"
#include "src/jobs/retention/reads.h"

#define LINKING_FILE_MAX MIB(16) /* a larger file is not what its name says */
#define ANY_KEY "?"              /* needed by the files that cannot be understood */
enum { REMEMBERED_MAX = 200000, RECENT_MAX = 1024, BATCH_FILES = 16 * TRANSFERS };

/* --- the links of one file: {"needs": [key], "offers": [key], "problem"?: text} --- */

static struct {
    pthread_mutex_t lock;
    json_t *texts; /* by object and path. Objects never change, so nothing here becomes wrong */
} remembered = { .lock = PTHREAD_MUTEX_INITIALIZER };

struct linking_file {
    struct stored_read read;
    const char *memory_key;
    json_t *links;    /* NULL: not read yet */
    bool is_optional; /* it is only read ahead, so a failure does not matter */
};

struct batch { /* of files that are read together */
    struct judge *judge;
    struct arena *arena;
    struct linking_file files[BATCH_FILES];
    unsigned count;
};

/* Returns a new reference, or NULL. */
static json_t *recall(const struct judge *j, const char *key)
{
    json_t *links = json_incref(json_object_get(j->recent_links, key));

    if (links)
        return links;
    pthread_mutex_lock(&remembered.lock);
    const char *text = json_string_value(json_object_get(remembered.texts, key));
    links = text ? json_loads(text, 0, NULL) : NULL;
    pthread_mutex_unlock(&remembered.lock);
    return links;
}

/* When the process remembers no more files, the judge keeps the latest ones, so that reading ahead still
 * helps. */
static void remember(struct batch *b, const struct linking_file *file)
{
    const char *text = json_text(b->arena, json_incref(file->links));
    json_t *recent = b->judge->recent_links;

    pthread_mutex_lock(&remembered.lock);
    if (!remembered.texts)
        remembered.texts = json_object();
    bool has_room = json_object_size(remembered.texts) < cache_limit(REMEMBERED_MAX);
    if (has_room)
        json_object_set_new_nocheck(remembered.texts, file->memory_key, json_string(text));
    pthread_mutex_unlock(&remembered.lock);
    if (has_room)
        return;
    if (json_object_size(recent) == RECENT_MAX)
        json_object_del(recent, json_object_iter_key(json_object_iter(recent)));
    json_object_set_nocheck(recent, file->memory_key, file->links);
}

static bool is_too_large(const struct linking_file *file)
{
    return file->read.size > (int64_t)LINKING_FILE_MAX;
}

/* Sets the file's links. A file that is too large is given to the format as an empty one. */
static enum err links_parse(struct batch *b, struct linking_file *file, const struct buf *text,
                            struct why *why)
{
    json_t *links = json_in(b->arena, json_pack("{s:[], s:[]}", "needs", "offers"));
    json_t *needs = json_object_get(links, "needs");
    struct why cause = { "" };
    struct arena a;

    arena_init(&a);
    budget_begin_waiting(text->length);
    enum err e = b->judge->model->links(&a, file->read.path, text->length ? text->data : "", text->length,
                                        needs, json_object_get(links, "offers"), &cause);
    if (e) {
        const char *problem = is_too_large(file) ? "it is larger than 16 MiB" : why_text(&cause, e);
        json_object_set_new(links, "problem", json_text_foreign(problem, strlen(problem)));
        json_array_append_new(needs, json_string(ANY_KEY));
    }
    e = budget_end(OK, file->read.path, why);
    arena_release(&a);
    if (e != OK)
        return e;
    file->links = links;
    remember(b, file);
    return OK;
}

/* --- reading, several files at a time --- */

static struct batch *batch_new(struct judge *j, struct arena *a)
{
    struct batch *b = arena_alloc(a, sizeof *b);

    b->judge = j;
    b->arena = a;
    return b;
}

/* The result has its links if they are remembered. It borrows the strings of the arguments. */
static struct linking_file linking_file_of(const struct judge *j, struct arena *a, const char *path,
                                           const struct artifact_row *row)
{
    const char *key = arena_printf(a, "%s %s", row->key, path);

    return (struct linking_file){ .read = { path, row->store, row->key, row->size },
                                  .memory_key = key,
                                  .links = json_in(a, recall(j, key)) };
}

static enum err on_read(void *batch, const struct stored_read *read, enum err e, const struct buf *content,
                        struct why *why)
{
    struct linking_file *file = read->arg;

    e = e == OK ? links_parse(batch, file, content, why) : read_fail(read->path, e, why);
    return file->is_optional ? OK : e;
}

/* OK: all files have their links, except perhaps the optional ones, which must come last. */
static enum err batch_read(struct batch *b, struct why *why)
{
    struct reads *all = reads_begin(b->judge, b->arena, on_read, b);
    enum err e = OK;

    for (unsigned i = 0; i < b->count && e == OK; i++) {
        struct linking_file *file = &b->files[i];
        if (file->links)
            continue;
        file->read.arg = file;
        if (is_too_large(file))
            e = links_parse(b, file, &(struct buf){ 0 }, why);
        else
            e = reads_add(all, &file->read, why);
        if (file->is_optional && e != ERR_CANCELED)
            e = OK;
    }
    enum err last = reads_end(all, why);
    return last == OK ? e : last;
}

/* Adds the files that are likely to be needed next, until the batch has as many as can be read at once. */
static void batch_fill_ahead(struct batch *b)
{
    unsigned at_once = b->judge->is_preview ? SMALL_TRANSFERS : TRANSFERS;
    struct artifact_row row;
    const char *path;

    while (b->count < at_once && (path = judge_predict(b->judge, b->arena))) {
        if (strcmp(path, b->files[0].read.path) == 0 || !judge_file_get(b->judge, b->arena, path, &row))
            continue;
        struct linking_file file = linking_file_of(b->judge, b->arena, path, &row);
        file.is_optional = true;
        if (!file.links)
            b->files[b->count++] = file;
    }
}

/* Gets the links of a file of the judged repository, in the arena. */
static enum err links_of(struct judge *j, struct arena *a, const char *path, const struct artifact_row *row,
                         json_t **ret, struct why *why)
{
    const struct linking_file file = linking_file_of(j, a, path, row);
    struct arena scratch;

    *ret = file.links;
    if (file.links)
        return OK;
    arena_init(&scratch);
    struct batch *b = batch_new(j, &scratch);
    b->files[b->count++] = file;
    batch_fill_ahead(b);
    enum err e = batch_read(b, why);
    *ret = json_in(a, json_incref(b->files[0].links));
    arena_release(&scratch);
    return e;
}

/* --- which files need a key --- */

struct source { /* a repository */
    int64_t id;
    const char *name;
    struct retention_cursor read; /* its files up to here are in the index */
};

struct link_index {
    struct source *sources;
    unsigned count;
    json_t *users; /* {key: [[repository's id, path, doubt?]]}; the doubt is a message for ANY_KEY */
};

static void source_add(const char *name, const char *type, void *arg)
{
    struct judge *j = arg;
    struct link_index *index = j->links;
    struct repository_row row;

    if (!format_find(type) || !types_fit(type, j->rules->type) ||
        repository_get(j->job->worker.reader, &j->arena, name, &row))
        return;
    index->sources = arena_grow(&j->arena, index->sources, index->count, sizeof *index->sources);
    index->sources[index->count++] = (struct source){ .id = row.id, .name = arena_strdup(&j->arena, name) };
}

static void user_add(struct judge *j, const struct source *s, const struct linking_file *file)
{
    const char *path = file->read.path;
    json_t *key;
    size_t i;

    json_array_foreach (json_object_get(file->links, "needs"), i, key) {
        json_t *users = json_object_get(j->links->users, json_string_value(key));
        if (!users)
            json_object_set_new(j->links->users, json_string_value(key), users = json_array());
        json_t *doubt = strcmp(json_string_value(key), ANY_KEY) != 0
                            ? NULL
                            : json_sprintf("cannot read '%s' in repository '%s'; replace or delete it: %s",
                                           path, s->name, json_get_text(file->links, "problem"));
        json_array_append_new(users, json_pack("[I, s, o*]", (json_int_t)s->id, path, doubt));
    }
}

/* Adds the repository's next files to the index, or none of them after an error. Sets *ret_is_done if no
 * file is left. */
static enum err source_advance(struct judge *j, struct source *s, bool *ret_is_done, struct why *why)
{
    struct meta_reader *reader = j->job->worker.reader;
    struct retention_cursor next = s->read;
    struct artifact_row row;
    struct arena a;

    *ret_is_done = !retention_next(reader, &j->arena, s->id, j->model->linking, &next);
    if (*ret_is_done)
        return OK;
    arena_init(&a);
    struct batch *b = batch_new(j, &a);
    do {
        if (artifact_get(reader, &a, s->id, next.path, &row) == OK)
            b->files[b->count++] = linking_file_of(j, &a, next.path, &row);
    } while (b->count < BATCH_FILES && retention_next(reader, &j->arena, s->id, j->model->linking, &next));
    enum err e = batch_read(b, why);
    for (unsigned i = 0; e == OK && i < b->count; i++)
        user_add(j, s, &b->files[i]);
    if (e == OK)
        s->read = next;
    arena_release(&a);
    return e;
}

/* Adds the files that have arrived since the last call. */
static enum err index_update(struct judge *j, struct why *why)
{
    enum err e = OK;

    if (!j->links) {
        j->links = arena_alloc(&j->arena, sizeof *j->links);
        j->links->users = json_in(&j->arena, json_object());
        repository_each(j->job->worker.reader, NULL, NULL, source_add, j);
    }
    for (unsigned i = 0; i < j->links->count; i++)
        for (bool is_done = false; e == OK && !is_done;)
            e = source_advance(j, &j->links->sources[i], &is_done, why);
    return e;
}

/* --- from a version to a file that stays --- */

struct search {
    struct judge *judge;
    struct arena *arena;
    json_t *keys; /* an array: the version is needed if a file that stays needs one of them */
    json_t *seen; /* the same keys as an object */
    const char *reason;
};

/* Adds the keys that a file offers. With `only_file`, it adds just the first one, which stands for the
 * file itself; the others stand for its whole version. */
static enum err offers_add(struct search *s, const char *path, const struct artifact_row *row, bool only_file,
                           struct why *why)
{
    json_t *links, *key;
    size_t i;
    enum err e = links_of(s->judge, s->arena, path, row, &links, why);

    json_array_foreach (e ? NULL : json_object_get(links, "offers"), i, key) {
        if ((only_file && i) || json_object_get(s->seen, json_string_value(key)))
            continue;
        json_object_set_new(s->seen, json_string_value(key), json_true());
        json_array_append(s->keys, key);
    }
    return e;
}

/* A user that the rules would delete can itself be needed, so the search goes on with the user's keys. The
 * reason does not name other repositories, which the reader might not be allowed to see. */
static enum err user_follow(struct search *s, const json_t *user, struct why *why)
{
    struct judge *j = s->judge;
    int64_t repo_id = json_integer_value(json_array_get(user, 0));
    const char *path = json_string_value(json_array_get(user, 1));
    const char *doubt = json_string_value(json_array_get(user, 2));
    struct artifact_row row;

    if (artifact_get(j->job->worker.reader, s->arena, repo_id, path, &row))
        return OK;
    bool is_here = repo_id == j->rules->repo_id;
    if (is_here && judge_deletes(j, row.name, path))
        return offers_add(s, path, &row, false, why);
    if (doubt)
        return fail(why, ERR_BAD_REQUEST, "%s", doubt);
    s->reason =
        is_here ? arena_printf(s->arena, "%s needs it", path) : "a version in another repository needs it";
    return OK;
}

enum err links_need(struct judge *j, struct arena *a, const struct verdict *v, const char **ret_reason,
                    struct why *why)
{
    struct search s = { j, a, json_in(a, json_array()), json_in(a, json_object()), NULL };
    struct artifact_row row;
    enum err e = OK;

    for (unsigned i = 0; i < v->file_count && !e; i++) {
        const char *path = v->files[i]->path;
        if (text_has_suffix(path, j->model->linking) &&
            artifact_get(j->job->worker.reader, a, j->rules->repo_id, path, &row) == OK)
            e = offers_add(&s, path, &row, v->build != NULL, why);
    }
    if (!e && json_array_size(s.keys)) {
        json_array_append_new(s.keys, json_string(ANY_KEY));
        e = index_update(j, why);
    }
    for (size_t k = 0; !e && !s.reason && k < json_array_size(s.keys); k++) {
        const json_t *users = json_object_get(j->links->users, json_string_value(json_array_get(s.keys, k)));
        for (size_t i = 0; !e && !s.reason && i < json_array_size(users); i++)
            e = user_follow(&s, json_array_get(users, i), why);
    }
    *ret_reason = s.reason;
    return e;
}
