/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the branches and tags of a hosted model from its list of releases (history.h). */
#include "src/formats/huggingface/history.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"

#define RECORD_PREFIX ".commit-"
#define RECORD_SUFFIX ".json"

static struct hub_commit *commit_append(struct history *h, const struct release *release, json_t *entry)
{
    struct hub_commit *commit = arena_alloc(h->arena, sizeof *commit);

    *commit = (struct hub_commit){ *release, json_in(h->arena, entry) };
    h->commits =
        (struct hub_commit **)arena_grow(h->arena, (void *)h->commits, h->count, sizeof(struct hub_commit *));
    h->commits[h->count++] = commit;
    return commit;
}

static int commits_compare(const void *left, const void *right)
{
    const struct release *a = &(*(struct hub_commit *const *)left)->release;
    const struct release *b = &(*(struct hub_commit *const *)right)->release;

    if (a->released_ms != b->released_ms)
        return a->released_ms < b->released_ms ? -1 : 1;
    return strcmp(a->version, b->version);
}

/* A restored or copied commit is the last release. It loses a tag that another commit has by now. */
static void refs_claim(struct history *h, struct hub_commit *commit)
{
    json_t *refs = json_object_get(commit->entry, "refs"), *value;
    const char *ref;
    void *next;

    json_object_foreach_safe (refs, next, ref, value) {
        if (json_object_get(h->refs, ref))
            json_object_del(refs, ref);
        else
            json_object_set_new(h->refs, ref, json_string(commit->release.version));
    }
}

void history_from_releases(struct history *h, const struct releases *all)
{
    *h = (struct history){ .arena = all->arena, .refs = json_in(all->arena, json_object()) };
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *release = &all->list[i];
        refs_claim(h, commit_append(h, release, json_read(release->entry, strlen(release->entry), 0, NULL)));
    }
    if (h->count)
        qsort((void *)h->commits, h->count, sizeof(struct hub_commit *), commits_compare);
    for (unsigned i = 0; i < h->count; i++) {
        const char *branch = json_get_text(h->commits[i]->entry, "branch");
        if (*branch)
            json_object_set_new(h->refs, branch, json_string(h->commits[i]->release.version));
    }
}

enum err history_read(struct history *h, struct arena *a, const char *data, size_t size, struct why *why)
{
    struct releases all;

    releases_init(&all, a);
    enum err e = releases_read(&all, data, data ? size : 0, why);
    history_from_releases(h, &all);
    return e;
}

enum err history_write(const struct history *h, struct buf *ret)
{
    struct releases all;

    releases_init(&all, h->arena);
    for (unsigned i = 0; i < h->count; i++)
        releases_add(&all, &h->commits[i]->release)->entry =
            json_text(h->arena, json_incref(h->commits[i]->entry));
    return releases_write(&all, ret);
}

enum err history_change(struct upload *u, const char *data, size_t size, history_edit *edit, struct buf *ret,
                        struct why *why)
{
    struct history h;
    struct arena a; /* It is not the upload's, because a change can run many times. */

    arena_init(&a);
    enum err e = history_read(&h, &a, data, size, why);
    if (e == OK)
        e = edit(&h, u, why);
    if (e == OK && history_write(&h, ret) != OK)
        e = fail(why, ERR_TOO_BIG, "the commits of '%.150s' have too many files in total; delete old commits",
                 u->package);
    arena_release(&a);
    return e;
}

enum err history_too_many_files(struct why *why)
{
    return fail(
        why, ERR_TOO_BIG,
        "a commit in a hosted repository can have at most %d files; combine small files into archives",
        HOSTED_FILES_MAX);
}

struct hub_commit *history_find(const struct history *h, const char *revision)
{
    static const char *const prefixes[] = { "", REF_BRANCH, REF_TAG };
    const char *id = hub_is_git_id(revision) ? revision : NULL;

    for (size_t i = 0; !id && i < sizeof prefixes / sizeof *prefixes; i++)
        id = json_string_at(h->refs, arena_printf(h->arena, "%s%s", prefixes[i], revision));
    for (unsigned i = h->count; id && i-- > 0;)
        if (strcmp(h->commits[i]->release.version, id) == 0)
            return h->commits[i];
    return NULL;
}

const struct hub_commit *history_resolve(const struct history *h, const char *revision)
{
    enum { SHORT_ID_MIN = 7 };
    const struct hub_commit *found = history_find(h, revision);

    if (found || strlen(revision) < SHORT_ID_MIN)
        return found;
    for (unsigned i = 0; i < h->count; i++) {
        if (!hub_after(h->commits[i]->release.version, revision))
            continue;
        if (found)
            return NULL;
        found = h->commits[i];
    }
    return found;
}

static bool is_on_branch(const struct hub_commit *commit, const char *branch)
{
    return strcmp(json_get_text(commit->entry, "branch"), branch) == 0 ||
           json_object_get(json_object_get(commit->entry, "refs"), branch);
}

const struct hub_commit **history_log(const struct history *h, const struct hub_commit *newest)
{
    const struct hub_commit **log =
        (const struct hub_commit **)arena_alloc(h->arena, (h->count + 1) * sizeof(struct hub_commit *));
    const char *branch = "";
    unsigned count = 0;

    for (unsigned i = h->count; i-- > 0;) {
        const struct hub_commit *commit = h->commits[i];
        if (commit != newest && !(*branch && is_on_branch(commit, branch)))
            continue;
        log[count++] = commit;
        branch = json_get_text(commit->entry, "branch");
    }
    return log;
}

struct hub_commit *history_add(struct history *h, const char *id, int64_t time_ms)
{
    const struct release release = { .version = id, .released_ms = time_ms };

    return commit_append(h, &release, json_pack("{s:s, s:{}}", "branch", REF_BRANCH HUB_MAIN, "refs"));
}

void history_add_ref(struct hub_commit *commit, const char *ref)
{
    json_object_set_new(json_object_get(commit->entry, "refs"), ref, json_true());
}

void history_remove_ref(struct history *h, const char *ref)
{
    for (unsigned i = 0; i < h->count; i++) {
        json_t *entry = h->commits[i]->entry;
        json_object_del(json_object_get(entry, "refs"), ref);
        if (strcmp(json_get_text(entry, "branch"), ref) == 0)
            json_object_set_new(entry, "branch", json_string(""));
    }
}

const char *record_name(struct arena *a, int64_t time_ms)
{
    return arena_printf(a, RECORD_PREFIX "%lld" RECORD_SUFFIX, (long long)time_ms);
}

int64_t record_time(const char *path)
{
    enum { DIGITS_MAX = 14 };
    const char *time = hub_after(path, RECORD_PREFIX);
    size_t digits = time ? strspn(time, "0123456789") : 0;

    if (!digits || digits > DIGITS_MAX || strcmp(time + digits, RECORD_SUFFIX) != 0)
        return 0;
    return strtoll(time, NULL, 10);
}

const char *history_file_path(const struct hub_commit *commit, const struct release_file *file)
{
    for (const char *slash = strchr(file->path, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *end = hub_after(slash + 1, commit->release.version);
        if (end && *end == '/')
            return record_time(end + 1) ? NULL : end + 1;
    }
    return NULL;
}
