/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/revisions.c: the paths of Conan 2, and the indexes of revisions. Pure. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/common/fields.h"
#include "src/formats/conan/conan.h"

/* --- paths --- */

bool conan_word_valid(const char *text)
{
    size_t n = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_+.-");

    return n && !text[n] && *text != '.';
}

/* The next segment, or NULL. */
static char *next(char **at)
{
    char *word = strsep(at, "/");

    return word && conan_word_valid(word) ? word : NULL;
}

/* "revisions", "latest", "revisions/R", "revisions/R/files", "revisions/R/files/FILE" */
static bool tail_parse(struct arena *a, char *at, struct conan_path *ret)
{
    const char *word = strsep(&at, "/");

    if (word && strcmp(word, "latest") == 0 && !at) {
        ret->what = CONAN_LATEST;
        return true;
    }
    if (!word || strcmp(word, "revisions") != 0)
        return false;
    ret->what = at ? CONAN_REVISION : CONAN_REVISIONS;
    ret->revision = at ? next(&at) : NULL;
    if (!at)
        return ret->what == CONAN_REVISIONS || ret->revision;
    word = strsep(&at, "/");
    if (strcmp(word, "files") == 0 && ret->revision) {
        ret->what = at ? CONAN_FILE : CONAN_FILES;
        ret->file = at ? arena_strdup(a, at) : NULL;
        return !at || *at;
    }
    if (strcmp(word, "search") == 0 && !at && !ret->package_id) {
        ret->what = CONAN_PACKAGES;
        return ret->revision != NULL;
    }
    if (strcmp(word, "packages") != 0 || ret->package_id || !ret->revision)
        return false;
    ret->recipe_revision = ret->revision;
    ret->revision = NULL;
    if (!at) { /* deletes all packages of a recipe's revision */
        ret->package = arena_printf(a, "%s/%s/package", ret->recipe, ret->recipe_revision);
        ret->what = CONAN_REVISION;
        return true;
    }
    ret->package_id = next(&at);
    ret->package = arena_printf(a, "%s/%s/package/%s", ret->recipe, ret->recipe_revision,
                                ret->package_id ? ret->package_id : "");
    return ret->package_id && at && tail_parse(a, at, ret);
}

bool conan_path_parse(struct arena *a, const char *path, struct conan_path *ret)
{
    char *at = arena_strdup(a, path);
    const char *name = next(&at), *version = next(&at), *user = next(&at), *channel = next(&at);

    *ret = (struct conan_path){ .what = CONAN_REVISION };
    if (!name || !version || !user || !channel)
        return false;
    ret->recipe = ret->package = arena_printf(a, "%s/%s/%s/%s", name, version, user, channel);
    return !at || tail_parse(a, at, ret);
}

const char *conan_folder(struct arena *a, const struct conan_path *p)
{
    return arena_printf(a, "%s/%s%s", p->package, p->revision, p->package_id ? "" : "/export");
}

/* --- revisions: {"revisions": [{"revision": R, "time": T}]}, the newest first --- */

/* The variant of a binary package's index is its recipe's revision. The policy knows the binary package by
 * that version, so one decision holds for a recipe and its binary packages. */
static enum err revisions_parse(const struct document_source *s, const struct document_request *q,
                                struct releases *ret, struct why *why)
{
    static const char *const known[] = { "revision", "time", NULL };
    json_t *json = json_in(ret->arena, json_read_foreign(s->data, s->size, 0, NULL));
    const json_t *list = json_object_get(json, "revisions"), *item;
    size_t i;

    if (!json_is_array(list))
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid list of revisions", s->repo);
    json_array_foreach (list, i, item) {
        const char *revision = json_string_value(json_object_get(item, "revision"));
        const char *time = json_string_value(json_object_get(item, "time"));
        if (revision && conan_word_valid(revision) && !budget_spent())
            releases_add(ret, &(struct release){ .version = q->variant ? q->variant : revision,
                                                 .key = revision,
                                                 .released_ms = rfc3339_ms(time),
                                                 .entry = "",
                                                 .shared = unknown_of_entry(ret->arena, item, known) });
    }
    return OK;
}

/* By time, because a revision's name says nothing about its age. */
static int by_time(const void *x, const void *y)
{
    const struct release *a = x, *b = y;

    return a->released_ms > b->released_ms ? -1 : a->released_ms < b->released_ms;
}

/* With milliseconds, because clients compare these times to find the newer revision. */
static json_t *revision_json(const struct release *r)
{
    char time[32];
    json_t *revision = json_pack(
        "{s:s, s:o}", "revision", release_key(r), "time",
        json_sprintf("%.19s.%03dZ", clock_rfc3339(r->released_ms, time), (int)(r->released_ms % 1000)));

    json_object_update_missing(revision, r->shared);
    return revision;
}

static enum err revisions_render(const struct document_request *q, const struct releases *all,
                                 struct buf *ret, struct document_answer *answer, struct why *why)
{
    json_t *list = json_array();

    (void)q, (void)why;
    qsort(all->list, all->count, sizeof *all->list, by_time);
    for (unsigned i = 0; i < all->count; i++)
        json_array_append_new(list, revision_json(&all->list[i]));
    return document_json(json_pack("{s:o}", "revisions", list), ret, answer);
}

static enum err latest_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                              struct document_answer *answer, struct why *why)
{
    (void)q, (void)why;
    qsort(all->list, all->count, sizeof *all->list, by_time);
    return document_json(revision_json(all->list), ret, answer);
}

/* FORBIDDEN with the reason if the policy refuses a revision of the source. */
static enum err refusal_find(const struct document_request *q, const struct document_source *s,
                             struct why *why)
{
    struct releases all;
    struct why unread;

    releases_init(&all, q->arena);
    if (!s->policy ||
        (s->proxied ? revisions_parse(s, q, &all, &unread) : releases_read(&all, s->data, s->size, &unread)))
        return OK;
    for (unsigned i = 0; i < all.count; i++) {
        struct policy_verdict_of v =
            policy_judge(s->policy, all.list[i].version, all.list[i].released_ms, NULL);
        if (!v.allowed)
            return fail(why, ERR_FORBIDDEN, "every revision of %.100s is blocked: %.120s", q->package,
                        v.reason);
    }
    return OK;
}

/* The client shows the text of a 403, but not of a 404. For a binary package it must get 404, so that it can
 * look for a compatible one or build it. */
static enum err latest_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    enum err e = package_compose(q, sources, count, ret, answer, why);

    for (unsigned i = 0; e == ERR_NOT_FOUND && !q->variant && i < count; i++)
        if (refusal_find(q, &sources[i], why))
            return ERR_FORBIDDEN;
    return e;
}

#define INDEX_HEAD ".index/"
#define INDEX_TAIL "/revisions.json"

/* `package` is always the recipe, so the path tells whose revisions these are. */
static const char *revisions_hosted(struct arena *a, const char *path, const char *package)
{
    (void)package;
    return releases_path(a, text_without_suffix(a, path + strlen(INDEX_HEAD), INDEX_TAIL));
}

static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "revisions", NULL };

    json_fields_read(u, s, known);
}

static const struct document_kind revisions_index = {
    .name = "conan-revisions",
    .limit = MIB(4),
    .hosted = revisions_hosted,
    .compose = package_compose,
    .find_package = package_find_any,
    .parse = revisions_parse,
    .render = revisions_render,
    .read_fields = fields_read,
};
static const struct document_kind latest_index = {
    .name = "conan-latest",
    .limit = MIB(4),
    .hosted = revisions_hosted,
    .compose = latest_compose,
    .find_package = package_find_any,
    .parse = revisions_parse,
    .render = latest_render,
};

struct document conan_revisions_document(struct arena *a, const struct conan_path *p, bool latest)
{
    const char *url = p->package_id ? arena_printf(a, CONANS "%s/revisions/%s/packages/%s/revisions",
                                                   p->recipe, p->recipe_revision, p->package_id)
                                    : arena_printf(a, CONANS "%s/revisions", p->recipe);

    return (struct document){ .kind = latest ? &latest_index : &revisions_index,
                              .path = arena_printf(a, INDEX_HEAD "%s" INDEX_TAIL, p->package),
                              .package = p->recipe,
                              .variant = p->package_id ? p->recipe_revision : NULL,
                              .url_path = url };
}

enum err conan_date_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                           struct file_facts *ret, struct why *why)
{
    struct document_request q = { .arena = a };
    struct releases all;

    releases_init(&all, a);
    enum err e = index->proxied ? revisions_parse(index, &q, &all, why) : OK;
    const struct release *r = e ? NULL : releases_find(&all, want->version, NULL);
    ret->released_ms = r ? r->released_ms : 0;
    return e;
}
