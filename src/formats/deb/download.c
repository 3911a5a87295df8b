/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/download.c: downloads of packages through proxies and groups. The path of a file does not
 * tell its suite, so the candidates are the indexes that clients have fetched through the proxy, in every
 * folder above the file: those of a flat repository, and those below dists/.
 *
 * indexes_list collects these candidates from the proxy's rows, and sorts the likeliest first. The registry
 * then looks for the file in each. A *root* is the InRelease or Release of a suite. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/deb/deb.h"

enum { CHILDREN_MAX = 256, DEPTH_MAX = 8, FOLDERS_MAX = 1024, NEIGHBOURS_MAX = 32 };

/* --- the name of a file --- */

/* Returns the end of the version in a file name, or NULL if the file belongs to no package. `rest` begins at
 * the name's first '_'. dpkg-source(1), "Source package formats", lists the files of a source package. */
static const char *version_end(const char *rest)
{
    static const char *const source[] = {
        ".orig.tar.", ".orig-", ".debian.tar.", ".tar.", ".diff.gz", ".dsc"
    };
    const char *end = NULL;

    if (deb_upload_kind(rest) == &deb_binary)
        return strchr(rest + 1, '_');
    for (size_t i = 0; i < sizeof source / sizeof *source && !end; i++)
        end = strstr(rest, source[i]);
    return end;
}

/* The guess serves only files that no index names. */
static void identity_guess(struct arena *a, struct file_want *want)
{
    const char *file = path_file_name(want->path), *version = strchr(file, '_');
    const char *end = version ? version_end(version) : NULL;

    if (!end)
        return;
    want->package = arena_strndup(a, file, (size_t)(version - file));
    want->version = text_replace(a, arena_strndup(a, version + 1, (size_t)(end - version) - 1), "%3a", ":");
}

/* --- the indexes of a proxy --- */

struct candidate {
    struct document table;
    unsigned hints;      /* how many parts of the index's name are in the file's path */
    int64_t modified_ms; /* of the Release */
};

struct search {
    struct registry *registry;
    struct arena *arena;
    const struct repo *proxy;
    const char *path;
    bool source; /* the file belongs to a source package */
    struct candidate *list;
    unsigned count, room;
    unsigned folders; /* listed so far, for FOLDERS_MAX */
};

struct root {
    const char *path; /* of InRelease or Release; NULL: the suite has neither */
    int64_t modified_ms;
};

/* Returns the newer of the folder's two root documents, or `outer` if it has none. */
static struct root root_in(struct search *s, const char *folder, struct root outer)
{
    static const char *const names[] = { "InRelease", "Release" };
    struct root found = { 0 };
    struct registry_stat stat;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *path = arena_printf(s->arena, "%s%s", folder, names[i]);
        if (!registry_stat(s->registry, s->arena, s->proxy, path, &stat) &&
            stat.modified_ms > found.modified_ms)
            found = (struct root){ path, stat.modified_ms };
    }
    return found.path ? found : outer;
}

/* "main/binary-amd64/Packages" gives two hints for "pool/main/d/demo/demo_1_amd64.deb". */
static unsigned hints_of(const struct search *s, const char *index)
{
    const char *architecture = strstr(index, "/binary-");
    unsigned hints =
        strstr(s->path, arena_printf(s->arena, "/%.*s/", (int)strcspn(index, "/"), index)) != NULL;

    if (!architecture)
        return hints;
    architecture += strlen("/binary-");
    return hints +
           (strstr(s->path, arena_strndup(s->arena, architecture, strcspn(architecture, "/"))) != NULL);
}

static void candidate_add(struct search *s, const char *path, const char *index, int64_t modified_ms)
{
    if (s->count < s->room)
        s->list[s->count++] = (struct candidate){ suite_table(&deb_joint, path, index),
                                                  index ? hints_of(s, index) : 0, modified_ms };
}

/* Adds the index that lies in `folder`: through the Release that names it, or else its cached forms. */
static void index_add(struct search *s, const char *folder, struct root root)
{
    static const char *const suffixes[] = { ".xz", ".bz2", ".gz", ".zst", "" };
    const char *index = arena_printf(s->arena, "%s%s", folder, s->source ? "Sources" : "Packages");
    struct registry_stat stat;

    if (root.path) {
        candidate_add(s, root.path, index + (path_file_name(root.path) - root.path), root.modified_ms);
        return;
    }
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        const char *path = arena_printf(s->arena, "%s%s", index, suffixes[i]);
        if (!registry_stat(s->registry, s->arena, s->proxy, path, &stat))
            candidate_add(s, path, NULL, stat.modified_ms);
    }
}

static unsigned children_of(struct search *s, const char *folder, struct registry_entry **ret)
{
    const char *name = arena_strndup(s->arena, folder, strlen(folder) - (*folder != 0));
    unsigned count;
    bool more;

    if (s->folders++ >= FOLDERS_MAX ||
        registry_list(s->registry, s->arena, s->proxy, name, NULL, CHILDREN_MAX, ret, &count, &more))
        return 0;
    return count;
}

static bool has_no_packages(const char *folder)
{
    static const char *const patterns[] = { "by-hash", "i18n", "dep11", "cnf", "installer-*", "*.diff" };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], folder, 0) == 0)
            return true;
    return false;
}

/* A client can have a suite's indexes from elsewhere, or from before the cache was emptied. Then the proxy
 * has only the Release, and fetches the indexes for the architecture in the file's name, or the configured
 * ones. */
static void suite_add(struct search *s, struct root root)
{
    const char *stem = text_without_suffix(s->arena, path_file_name(s->path), ".deb");
    const char *last = stem ? strrchr(stem, '_') : NULL;
    const char *wanted = last && deb_is_name(last + 1) && strcmp(last, "_all") != 0
                             ? arena_printf(s->arena, " %s ", last + 1)
                             : deb_architectures_of(s->arena, json_object_get(s->proxy->config, "repo"));

    if (s->count < s->room)
        s->list[s->count++] = (struct candidate){ .table = suite_table(&deb_joint, root.path, wanted) };
}

/* Suites and components can both have slashes, so any folder can have a Release. */
static void dists_walk(struct search *s, const char *folder, struct root root, unsigned depth)
{
    struct registry_entry *children;
    unsigned count = depth < DEPTH_MAX ? children_of(s, folder, &children) : 0;
    const char *outer = root.path;
    unsigned before = s->count;

    if (count && depth)
        root = root_in(s, folder, root);
    for (unsigned i = 0; i < count; i++) {
        const char *name = children[i].name;
        bool sources = strcmp(name, "source") == 0, binaries = strncmp(name, "binary-", 7) == 0;
        if (!children[i].directory || has_no_packages(name))
            continue;
        const char *child = arena_printf(s->arena, "%s%s/", folder, name);
        if (depth < 2 || (!sources && !binaries))
            dists_walk(s, child, root, depth + 1);
        else if (sources == s->source)
            index_add(s, child, root);
    }
    /* This folder has a root of its own, but no index below it is cached. */
    if (root.path != outer && s->count == before && !s->source)
        suite_add(s, root);
}

static void flat_add(struct search *s, const char *folder)
{
    index_add(s, folder, root_in(s, folder, (struct root){ 0 }));
}

/* With "deb URL stable/", the packages can lie in another folder than their index. */
static void flat_neighbours_add(struct search *s, const char *parent)
{
    struct registry_entry *children;

    for (unsigned i = 0, count = children_of(s, parent, &children), tried = 0;
         i < count && tried < NEIGHBOURS_MAX; i++) {
        const char *folder = arena_printf(s->arena, "%s%s/", parent, children[i].name);
        if (!children[i].directory || strncmp(s->path, folder, strlen(folder)) == 0)
            continue;
        flat_add(s, folder);
        tried++;
    }
}

static int by_likelihood(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;

    if (x->hints != y->hints)
        return x->hints < y->hints ? 1 : -1;
    return (x->modified_ms < y->modified_ms) - (x->modified_ms > y->modified_ms);
}

static unsigned indexes_list(struct registry *r, struct arena *a, const struct repo *proxy,
                             const struct file_want *want, struct document *ret, unsigned room)
{
    const struct publish *kind = deb_upload_kind(path_file_name(want->path));
    struct search s = { .registry = r,
                        .arena = a,
                        .proxy = proxy,
                        .path = want->path,
                        .source = kind == &deb_source || kind == &deb_source_archive,
                        .list = arena_alloc(a, room * sizeof *s.list),
                        .room = room };

    for (size_t end = 0; want->path[end]; end++) {
        if (end && want->path[end - 1] != '/')
            continue;
        const char *folder = arena_strndup(a, want->path, end);
        dists_walk(&s, arena_printf(a, "%s" DEB_DISTS, folder), (struct root){ 0 }, 0);
        if (deb_dists(folder))
            continue;
        flat_add(&s, folder);
        if (!strstr(folder, "pool/")) /* a pool has thousands of folders */
            flat_neighbours_add(&s, folder);
    }
    qsort(s.list, s.count, sizeof *s.list, by_likelihood);
    for (unsigned i = 0; i < s.count; i++)
        ret[i] = s.list[i].table;
    return s.count;
}

void deb_download(struct http_request *req, const struct repo *repo, const char *path)
{
    struct file_want want = { .path = path,
                              .indexes = indexes_list,
                              .locate = suite_locate,
                              .looks_up = true,
                              .change = FILE_MAY_CHANGE,
                              .named_by_index = true };

    identity_guess(&req->arena, &want);
    registry_file(req, repo, &want, reply_fail);
}
