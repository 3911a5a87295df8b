/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a version that stays needs one that the rules would delete, as a POM needs its parent.
 *
 * The format reads two lists of *keys* from each linking file, such as a POM: those that the file
 * *offers*, and those that it *needs* (package_model.links). A file that needs a key is a *user* of that
 * key. links_need collects the keys that the version offers, and looks for a user that stays.
 *
 * The answer comes from the files themselves, so it also covers what older releases have stored. They are
 * only read if a version that offers something is about to go. Then the linking files of all hosted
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
#include "src/jobs/retention/verdict.h"

#define LINKING_FILE_MAX MIB(16) /* a larger file is not what its name says */
#define ANY_KEY "?"              /* needed by the files that cannot be understood */
enum { REMEMBERED_MAX = 200000 };

/* --- the links of one file: {"needs": [key], "offers": [key], "problem"?: text} --- */

static struct {
    pthread_mutex_t lock;
    json_t *texts; /* by object and path. Objects never change, so nothing here becomes wrong */
} remembered = { .lock = PTHREAD_MUTEX_INITIALIZER };

static json_t *recall(const char *key)
{
    pthread_mutex_lock(&remembered.lock);
    const char *text = json_string_value(json_object_get(remembered.texts, key));
    json_t *links = text ? json_loads(text, 0, NULL) : NULL;
    pthread_mutex_unlock(&remembered.lock);
    return links;
}

static void remember(const char *key, const char *text)
{
    pthread_mutex_lock(&remembered.lock);
    if (!remembered.texts)
        remembered.texts = json_object();
    if (json_object_size(remembered.texts) < cache_limit(REMEMBERED_MAX))
        json_object_set_new_nocheck(remembered.texts, key, json_string(text));
    pthread_mutex_unlock(&remembered.lock);
}

/* A file that is too large is given to the format as an empty one. */
static enum err links_parse(struct judge *j, struct arena *a, const char *path, const struct buf *text,
                            bool too_large, json_t *links, struct why *why)
{
    json_t *needs = json_object_get(links, "needs");
    struct why cause = { "" };

    budget_begin_waiting(text->length);
    enum err e = j->model->links(a, path, text->length ? text->data : "", text->length, needs,
                                 json_object_get(links, "offers"), &cause);
    if (e) {
        const char *problem = too_large ? "it is larger than 16 MiB" : why_text(&cause, e);
        json_object_set_new(links, "problem", json_text_foreign(problem, strlen(problem)));
        json_array_append_new(needs, json_string(ANY_KEY));
    }
    return budget_end(OK, path, why);
}

/* *ret is the arena's. */
static enum err links_of(struct judge *j, struct arena *a, const char *path, const struct artifact_row *row,
                         json_t **ret, struct why *why)
{
    const char *key = arena_printf(a, "%s %s", row->key, path);
    bool too_large = row->size > (int64_t)LINKING_FILE_MAX;
    struct buf text = { 0 };

    if ((*ret = json_in(a, recall(key))))
        return OK;
    *ret = json_in(a, json_pack("{s:[], s:[]}", "needs", "offers"));
    enum err e = too_large ? OK : judge_read(j, path, row, &text, why);
    if (!e)
        e = links_parse(j, a, path, &text, too_large, *ret, why);
    buf_free(&text);
    if (!e)
        remember(key, json_text(a, json_incref(*ret)));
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

static enum err user_add(struct judge *j, const struct source *s, const char *path, struct why *why)
{
    json_t *links = NULL, *key;
    struct artifact_row row;
    struct arena a;
    enum err e = OK;
    size_t i;

    arena_init(&a);
    if (artifact_get(j->job->worker.reader, &a, s->id, path, &row) == OK)
        e = links_of(j, &a, path, &row, &links, why);
    json_array_foreach (e ? NULL : json_object_get(links, "needs"), i, key) {
        json_t *users = json_object_get(j->links->users, json_string_value(key));
        if (!users)
            json_object_set_new(j->links->users, json_string_value(key), users = json_array());
        json_t *doubt = strcmp(json_string_value(key), ANY_KEY) != 0
                            ? NULL
                            : json_sprintf("cannot read '%s' in repository '%s'; replace or delete it: %s",
                                           path, s->name, json_get_text(links, "problem"));
        json_array_append_new(users, json_pack("[I, s, o*]", (json_int_t)s->id, path, doubt));
    }
    arena_release(&a);
    return e;
}

/* Adds the files that have arrived since the last call. */
static enum err index_update(struct judge *j, struct why *why)
{
    struct meta_reader *reader = j->job->worker.reader;
    enum err e = OK;

    if (!j->links) {
        j->links = arena_alloc(&j->arena, sizeof *j->links);
        j->links->users = json_in(&j->arena, json_object());
        repository_each(reader, NULL, NULL, source_add, j);
    }
    for (unsigned i = 0; i < j->links->count && !e; i++) {
        struct source *s = &j->links->sources[i];
        struct retention_cursor next = s->read;
        while (!e && retention_next(reader, &j->arena, s->id, j->model->linking, &next))
            if (!(e = user_add(j, s, next.path, why)))
                s->read = next;
    }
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
