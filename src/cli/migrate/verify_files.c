/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the files of a hosted repository. Each file that the old server lists is compared, named as a
 * difference, or counted as not compared. The copy's filters are not used, so that their mistakes show.
 *
 * A file's *twin* is the file in Pantera with the same bytes. A *derived* file, such as an index or a
 * checksum, needs no twin. After the old server's files, extras_verify reports those that exist only here. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

/* The indexes of old servers, by their exact names where those are known. */
static const struct {
    const char *formats, *paths;
} old_indexes[] = {
    { "*", ".jfrog/*" },
    { "maven gradle", ".index/nexus-maven-* .meta/prefixes.txt maven-metadata.xml *maven-metadata.xml.*" },
    { "npm", ".npm/*.json" },
    { "pypi", ".pypi/*.html .pypi/*.json simple simple/* *.whl.metadata" },
    { "deb", "dists/*Release* dists/*/Packages* dists/*/Contents-* dists/*/by-hash/* metadata/*" },
    { "rpm", "*repodata/repomd.xml* *repodata/*primary.* *repodata/*filelists.* *repodata/*other.*" },
    { "apk", "*APKINDEX.tar.gz" },
    { "go", "*/@latest" },
    { "nuget", ".nuget*/* *.nuspec" },
    { "cargo", ".cargo/* .git/* config.json index/* *.json [123]/* [!/][!/]/[!/][!/]/*" },
    { "galaxy", ".ansible/*.json api api/v3/collections/* */collections/index/*" },
    { "gem", "*specs.4.8* quick/*.rz info/* api/* versions names" },
    { "php", ".composer/* packages.json p/*.json p2/*.json" },
    { "conda", "*repodata*.json* channeldata.json" },
    { "cran", "*/PACKAGES */PACKAGES.gz */PACKAGES.rds */Meta/*.rds" },
    { "pub", ".pub/*.json api/packages/*" },
    { "hexpm", "names versions public_key packages/*" },
};

struct comparison {
    struct migration *m;
    const json_t *entry;
    const char *repo;
    struct inventory here;
    json_t *old_paths, *indexes; /* sets of paths there */
    json_t *matched;             /* the set of paths here that the old server has too */
};

/* What kind of derived file the path is, or NULL. */
static const char *derived_kind(const struct comparison *c, const char *path)
{
    const char *type = entry_type(c->entry), *dot = strrchr(path, '.');

    if (patterns_match("maven gradle", type, 0) && dot &&
        patterns_match(".md5 .sha1 .sha256 .sha512", dot, 0) &&
        json_object_getn(c->old_paths, path, (size_t)(dot - path)))
        return "checksum files for artifacts that were already compared";
    for (size_t i = 0; i < sizeof old_indexes / sizeof *old_indexes; i++)
        if (patterns_match(old_indexes[i].formats, type, 0) &&
            patterns_match(old_indexes[i].paths, path, FNM_CASEFOLD))
            return "index files that the source server generates";
    return NULL;
}

/* The file here with the same bytes, or NULL. Where the content decides the path, it may have several. */
static const json_t *twin_find(struct comparison *c, const json_t *file)
{
    const char *kind = *json_get_text(file, "sha256") ? "sha256" : "sha1", *hex = json_get_text(file, kind);
    const char *path = json_get_text(file, "path");
    const json_t *twin = json_object_get(c->here.by_path, path), *place;
    size_t i;

    json_object_set_new(c->matched, path, json_true());
    if (!entry_format(c->entry)->import_places)
        return *hex && strcmp(json_get_text(json_object_get(twin, "checksums"), kind), hex) == 0 ? twin
                                                                                                 : NULL;
    twin = NULL;
    json_array_foreach (json_object_get(c->here.by_digest, hex), i, place) {
        json_object_set_new(c->matched, json_string_value(place), json_true());
        twin = json_object_get(c->here.by_path, json_string_value(place));
    }
    return twin;
}

static void properties_verify(struct comparison *c, const char *path, json_t *old, json_t *ours)
{
    json_t *values, *value;
    const char *key;
    size_t i;

    json_object_foreach (old, key, values) {
        const json_t *here = json_object_get(ours, key);
        bool equal = json_array_size(here) == json_array_size(values);
        json_array_foreach (values, i, value)
            equal = equal && json_is_string(value) && texts_have(here, json_string_value(value));
        if (!here && property_is_generated(key))
            verify_skips(c->m, "properties that the source server computes", 1);
        else if (!equal)
            verify_differs(c->m, "%s/%s: the property %s %s here", c->repo, path, key,
                           here ? "has other values" : "is missing");
    }
    json_object_foreach (ours, key, values)
        if (!json_object_get(old, key))
            verify_differs(c->m, "%s/%s: the property %s is only here", c->repo, path, key);
}

static void twin_verify(struct comparison *c, struct arena *a, const json_t *file, const json_t *twin)
{
    const char *path = json_get_text(file, "path"), *type = json_get_text(file, "type");
    int status = our_client_ask(c->m, a, c->entry, "HEAD", json_get_text(twin, "path")).status;

    if (status == 404 && entry_format(c->entry)->import_places)
        verify_skips(c->m, "downloads of packages whose URL differs from their storage path", 1);
    else if (status < 200 || status >= 400)
        verify_differs(c->m, "%s/%s: stored here, but clients get HTTP %d", c->repo, path, status);
    if (entry_is(c->entry, "file") && *type && strcmp(type, json_get_text(twin, "content_type")) != 0)
        verify_differs(c->m, "%s/%s: another content type here", c->repo, path);
    properties_verify(c, path, json_object_get(file, "properties"), json_object_get(twin, "properties"));
}

static void file_verify(struct comparison *c, struct arena *a, const json_t *file)
{
    const char *path = json_get_text(file, "path");
    const json_t *twin = twin_find(c, file);

    if (json_object_get(c->indexes, path))
        return;
    if (!twin && derived_kind(c, path)) {
        verify_skips(c->m, derived_kind(c, path), 1);
        return;
    }
    c->m->compared++;
    if (twin)
        twin_verify(c, a, file, twin);
    else
        verify_differs(c->m, "%s/%s: %s", c->repo, path,
                       json_object_get(c->here.by_path, path) ? "other content here" : "missing here");
}

static void extras_verify(struct comparison *c)
{
    const char *path;
    json_t *file;

    json_object_foreach (c->here.by_path, path, file) {
        if (json_object_get(c->matched, path))
            continue;
        /* Of a Go module's three files, we generate two if the old server lacks them. */
        if ((entry_is(c->entry, "go") && !text_has_suffix(path, ".zip")) || derived_kind(c, path))
            verify_skips(c->m, "files that Pantera generates", 1);
        else
            verify_differs(c->m, "%s/%s: only here", c->repo, path);
    }
}

void files_verify(struct migration *m, struct arena *a, const json_t *entry)
{
    struct comparison c = { .m = m,
                            .entry = entry,
                            .repo = json_get_text(entry, "name"),
                            .old_paths = json_in(a, json_object()),
                            .indexes = json_in(a, json_object()),
                            .matched = json_in(a, json_object()) };
    json_t *files = m->server->files(m, a, entry), *file;
    struct arena of_file;
    size_t i;

    if (!files)
        return;
    if (!inventory_read(m->cli, a, c.repo, &c.here)) {
        m->failed++;
        return;
    }
    listed_remember(m, entry, files);
    arena_init(&of_file);
    json_array_foreach (files, i, file) {
        json_object_set_new(c.old_paths, json_get_text(file, "path"), json_true());
        indexes_add(&of_file, entry, json_get_text(file, "path"), c.indexes);
        arena_reset(&of_file);
    }
    json_array_foreach (files, i, file) {
        file_verify(&c, &of_file, file);
        arena_reset(&of_file);
    }
    arena_release(&of_file);
    extras_verify(&c);
    indexes_verify(m, entry, c.indexes);
    if (json_array_size(files) && !json_object_size(c.indexes) && !entry_is(entry, "file"))
        verify_skips(m, "repository indexes that are not listed or cannot be read", 1);
    const char *sample =
        json_object_iter_key(json_object_iter(json_object_size(c.indexes) ? c.indexes : c.old_paths));
    if (sample)
        visitors_verify(m, a, entry, sample);
}
