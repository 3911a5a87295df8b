/* SPDX-License-Identifier: Apache-2.0 */
/* Reads packages by the names of their artifacts. The index artifact_by_name leaves
 * hidden artifacts out and has the newest one of each package first. */
#include "pantera/meta/artifacts/package.h"

#include <string.h>

#include "pantera/meta/artifacts/completion.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package_usage.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/meta/search/summary.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/sql.h"

enum { LATEST_ROWS = 1000, LATEST_VERSIONS = 100, FOUND_MOST = 10000, DOTS_MOST = 16, FOLDERS_MOST = 100 };
/* package_files runs on a loop, so it passes over at most this many files of a package's namesake. */
enum { NAMESAKE_ROWS = 2000 };

#define NAMED " FROM artifact a INDEXED BY artifact_by_name "

struct package_source {
    struct meta_reader *reader;
    int64_t repo_id;
    const char *type;
};

static struct package_source source_of(struct meta_reader *r, struct arena *a, int64_t repo_id)
{
    struct sql *q = sql_read(r, "SELECT type FROM repository WHERE id = ?");

    sql_bind(q, "i", repo_id);
    const char *type = sql_row(q) ? sql_str(q, 0, a) : "";
    sql_end(q);
    return (struct package_source){ r, repo_id, type };
}

/* A tag that people chose, unlike the digest of a manifest and cosign's "sha256-DIGEST.sig". */
static bool is_tag(struct sql *q, const struct meta_format *rules)
{
    return strstr(sql_str(q, 3, NULL), rules->versions) && strncmp(sql_str(q, 1, NULL), "sha256-", 7) != 0;
}

/* False if the repository lacks the tag, and for a build cache, which is never the latest version. */
static bool tag_can_be_latest(struct arena *a, const struct package_source *source, const char *name,
                              const char *tag)
{
    const char *kind = manifest_facts_get(source->reader, a, source->repo_id, name, tag).kind;

    return kind && strcmp(kind, MANIFEST_CACHE) != 0;
}

/* Reads on from the newest file of a package, because that file can be a fix of an old version. `accepts`
 * may be NULL. */
static const char *latest_find(struct sql *q, struct arena *a, const struct package_source *source,
                               const char *name, package_version_filter *accepts, void *arg)
{
    const struct meta_format *rules = type_rules(source->type);
    bool is_ordered = rules && rules->version_compare, has_tags = rules && !is_ordered && rules->versions;
    const char *latest = "", *previous = "";
    unsigned versions = 0;

    if (has_tags && tag_can_be_latest(a, source, name, "latest") &&
        (!accepts || accepts("latest", image_reference_path(a, name, "latest"), arg)))
        return "latest";
    do {
        if (strcmp(sql_str(q, 1, NULL), previous) == 0 || !*sql_str(q, 1, NULL) ||
            (has_tags && !(is_tag(q, rules) && tag_can_be_latest(a, source, name, sql_str(q, 1, NULL)))))
            continue;
        const char *version = sql_str(q, 1, a), *path = sql_str(q, 3, NULL);
        bool is_later = !*latest || version_latest_compare(rules, version, latest) > 0;
        if (is_later && !release_is_complete(source->reader, source->repo_id, source->type, path))
            continue; /* an earlier build of the version can be complete */
        previous = version;
        versions++;
        if (is_later && !file_is_yanked(source->reader, source->repo_id, path) &&
            (!accepts || accepts(version, path, arg)))
            latest = previous;
    } while ((is_ordered || !*latest) && versions <= LATEST_VERSIONS && sql_row(q) &&
             strcmp(sql_str(q, 0, NULL), name) == 0);
    return latest;
}

static struct sql *newest_files(struct meta_reader *r, int64_t repo_id, const char *from_name)
{
    struct sql *q =
        sql_read(r, "SELECT name, version, created_ms, path" NAMED "WHERE repo_id = ? AND name >= ? "
                    "AND doc IS NOT NULL ORDER BY name, created_ms DESC LIMIT ?");

    sql_bind(q, "isi", repo_id, from_name, (int64_t)LATEST_ROWS);
    return q;
}

const char *package_latest(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                           package_version_filter *accepts, void *arg)
{
    const struct package_source source = source_of(r, a, repo_id);
    struct sql *q = newest_files(r, repo_id, name);
    bool found = sql_row(q) && strcmp(sql_str(q, 0, NULL), name) == 0;
    const char *latest = found ? latest_find(q, a, &source, name, accepts, arg) : "";

    sql_end(q);
    return latest;
}

const char *package_listed_name(const char *type, const char *path, const char *name, const char *version)
{
    return type_names_paths(type) && (!version || !*version) ? path : name;
}

#define UNVERSIONED_FILE "a.repo_id = ?1 AND a.path = ?2 AND a.version = '' AND a.doc IS NOT NULL"

static bool generic_file_get(const struct package_source *source, const char *path, struct package_row *ret)
{
    if (!type_names_paths(source->type))
        return false;
    struct sql *q = sql_query(source->reader, "SELECT created_ms FROM artifact a WHERE " UNVERSIONED_FILE,
                              source->repo_id, path);
    bool found = sql_row(q);
    if (found)
        *ret = (struct package_row){ path, "", sql_int(q, 0), path };
    sql_end(q);
    return found;
}

/* Reads the first package whose name is `from` or later. */
static bool package_seek(const struct package_source *source, struct arena *a, const char *from,
                         struct package_row *ret)
{
    if (type_names_paths(source->type)) {
        from =
            sql_text(source->reader, a, "SELECT min(name) FROM package_usage WHERE repo_id = ? AND name >= ?",
                     source->repo_id, from);
        if (!from)
            return false;
        if (generic_file_get(source, from, ret))
            return true;
    }
    struct sql *q = newest_files(source->reader, source->repo_id, from);
    bool found = sql_row(q);
    if (found) {
        *ret = (struct package_row){ sql_str(q, 0, a), "", sql_int(q, 2), sql_str(q, 3, a) };
        ret->latest = latest_find(q, a, source, ret->name, NULL, NULL);
    }
    sql_end(q);
    return found;
}

unsigned package_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                      const char *after, unsigned limit, struct package_row *ret)
{
    const char *from = after ? arena_printf(a, "%s\x01", after) : prefix; /* no name has a control byte */
    unsigned n = 0;

    sql_snapshot_begin(r);
    const struct package_source source = source_of(r, a, repo_id);
    while (n < limit && package_seek(&source, a, from, &ret[n]) &&
           strncmp(ret[n].name, prefix, strlen(prefix)) == 0)
        from = arena_printf(a, "%s\x01", ret[n++].name);
    sql_snapshot_end(r);
    return n;
}

bool package_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                 struct package_row *ret)
{
    const struct package_source source = source_of(r, a, repo_id);

    if (generic_file_get(&source, name, ret))
        return true;
    struct sql *q = newest_files(r, repo_id, name);
    bool found = sql_row(q) && strcmp(sql_str(q, 0, NULL), name) == 0;
    if (found)
        *ret = (struct package_row){ name, "", sql_int(q, 2), sql_str(q, 3, a) };
    sql_end(q);
    return found;
}

#define FILES(from, which)                                                                                   \
    "SELECT a.path, a.version, a.owner, a.size, a.created_ms, b.sha256, b.sha1, b.md5, b.sha512, "           \
    "d.count" from "JOIN blob b ON b.id = a.blob_id "                                                        \
    "LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path WHERE " which
#define NAMED_FILES(which)                                                                                   \
    FILES(NAMED, "a.repo_id = ?1 AND a.name = ?2 AND a.doc IS NOT NULL "                                     \
                 "AND (?3 IS NULL OR a.version = ?3) " which " ORDER BY a.created_ms DESC LIMIT ?4")

static struct package_file_row file_read(struct sql *q, struct arena *a)
{
    struct package_file_row file = { .path = sql_str(q, 0, a),
                                     .version = sql_str(q, 1, a),
                                     .owner = sql_str(q, 2, a),
                                     .size = sql_int(q, 3),
                                     .created_ms = sql_int(q, 4),
                                     .downloads = sql_int(q, 9) };

    sql_digests(q, 5, &file.digests);
    return file;
}

/* Ends the query. */
static unsigned files_read(struct sql *q, struct arena *a, unsigned limit, struct package_file_row *ret)
{
    unsigned n = 0;

    while (n < limit && sql_row(q))
        ret[n++] = file_read(q, a);
    sql_end(q);
    return n;
}

/* `name` and `version` are spelled as they are stored, and `asked` is the name as the caller has it. */
static unsigned files_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                           const char *asked, const char *name, const char *version, unsigned limit,
                           struct package_file_row *ret)
{
    bool is_title =
        package_rules(a, type, asked)->has_namesakes && strcmp(asked, package_key(a, type, asked)) != 0;
    struct sql *q = sql_read(r, NAMED_FILES(""));
    unsigned n = 0;

    sql_bind(q, "issi", repo_id, name, version, (int64_t)limit + (is_title ? NAMESAKE_ROWS : 0));
    while (n < limit && sql_row(q))
        if (!is_title || strcmp(package_title(a, type, asked, sql_str(q, 0, NULL)), asked) == 0)
            ret[n++] = file_read(q, a);
    sql_end(q);
    return n;
}

unsigned package_namesakes(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                           unsigned limit, struct package_file_row *ret)
{
    return files_read(sql_query(r, NAMED_FILES(""), repo_id, name, "", (int64_t)limit), a, limit, ret);
}

/* A deleted file counts, so that repeating its deletion does not reach its namesakes in other folders. */
static bool is_generic_path(struct meta_reader *r, int64_t repo_id, const char *type, const char *name)
{
    return type_names_paths(type) &&
           sql_exists(r,
                      "SELECT 1 FROM artifact a WHERE " UNVERSIONED_FILE " UNION ALL "
                      "SELECT 1 FROM deleted_artifact WHERE repo_id = ?1 AND path = ?2",
                      repo_id, name);
}

/* The file "tool" shares its name with the package of "dist/tool/1.0/tool-1.0.zip". */
static unsigned path_files_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                const char *version, unsigned limit, struct package_file_row *ret)
{
    unsigned n = 0;

    if (!version || !*version)
        n = files_read(sql_query(r, FILES(" FROM artifact a ", UNVERSIONED_FILE), repo_id, path), a, limit,
                       ret);
    struct sql *q = sql_query(r, NAMED_FILES("AND a.version <> ''"), repo_id, path, version, (int64_t)limit);
    return n + files_read(q, a, limit - n, ret + n);
}

unsigned package_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                       const char **name, const char **version, unsigned limit, struct package_file_row *ret)
{
    const char *asked = *name;

    if (is_generic_path(r, repo_id, type, asked))
        return path_files_list(r, a, repo_id, asked, *version, limit, ret);
    unsigned count = files_list(r, a, repo_id, type, asked, asked, *version, limit, ret);
    if (count > 0)
        return count;
    package_respell(r, a, repo_id, type, name, version);
    return files_list(r, a, repo_id, type, asked, *name, *version, limit, ret);
}

#define FACTS(which)                                                                                         \
    "SELECT a.name, a.version, u.released_ms, a.path, b.sha256, b.sha1, b.md5, b.sha512" NAMED               \
    "CROSS JOIN blob b ON b.id = a.blob_id LEFT JOIN upstream u ON u.repo_id = a.repo_id AND u.path = "      \
    "a.path "                                                                                                \
    "WHERE a.repo_id = ?1 AND a.doc IS NOT NULL AND a.version <> '' AND " which " LIMIT ?3"

#define EVICTED_FACTS(index, which)                                                                          \
    "SELECT e.name, e.version, u.released_ms, e.path, e.sha256, e.sha1, e.md5, e.sha512 FROM evicted_file "  \
    "e " index " LEFT JOIN upstream u ON u.repo_id = e.repo_id AND u.path = e.path "                         \
    "WHERE e.repo_id = ?1 AND " which " LIMIT ?3"
#define EVICTED_BY_NAME(which) EVICTED_FACTS("INDEXED BY evicted_file_by_name", which)

static void facts_read(struct sql *q, int64_t repo_id, const char *name,
                       void (*each)(const struct package_file_facts *file, void *arg), void *arg)
{
    sql_bind(q, "isi", repo_id, name, (int64_t)FOUND_MOST);
    while (sql_row(q)) {
        struct package_file_facts file = { .name = sql_str(q, 0, NULL),
                                           .version = sql_str(q, 1, NULL),
                                           .released_ms = sql_int(q, 2),
                                           .path = sql_str(q, 3, NULL) };
        sql_digests(q, 4, &file.digests);
        each(&file, arg);
    }
    sql_end(q);
}

void evicted_file_facts(struct meta_reader *r, int64_t repo_id, const char *path,
                        void (*each)(const struct package_file_facts *file, void *arg), void *arg)
{
    facts_read(sql_read(r, EVICTED_FACTS("", "e.path = ?2")), repo_id, path, each, arg);
}

void package_file_facts(struct meta_reader *r, int64_t repo_id, const char *name, const char *key,
                        void (*each)(const struct package_file_facts *file, void *arg), void *arg)
{
    facts_read(sql_read(r, *name ? FACTS("a.name = ?2") : FACTS("a.name > ?2")), repo_id, name, each, arg);
    facts_read(sql_read(r, *name ? EVICTED_BY_NAME("e.name = ?2") : EVICTED_BY_NAME("e.name > ?2")), repo_id,
               name, each, arg);
    if (strcmp(name, key) != 0)
        package_file_facts(r, repo_id, key, key, each, arg);
}

enum err package_files_unambiguous(struct arena *a, const char *type, const char *name,
                                   const struct package_file_row *files, unsigned count, struct why *why)
{
    const char *first = count ? package_title(a, type, name, files->path) : NULL;

    for (unsigned i = 1; i < count; i++) {
        const char *other = package_title(a, type, first, files[i].path);
        if (strcmp(other, first) != 0)
            return fail(why, ERR_BAD_REQUEST, "the package name is ambiguous; use %.100s or %.100s", first,
                        other);
    }
    return OK;
}

/* --- a package under every spelling --- */

struct finding {
    struct meta_reader *reader;
    struct arena *arena;
    const char *type, *key;
    void (*each)(const struct package_stored *stored, void *arg);
    void *arg;
    /* These only save work: names_find leaves out other repositories, and this spelling. */
    int64_t repo_id;
    const char *known_name;
};

static struct package_stored stored_read(struct sql *q)
{
    return (struct package_stored){ sql_int(q, 0),       sql_str(q, 1, NULL), sql_str(q, 2, NULL),
                                    sql_str(q, 3, NULL), sql_str(q, 4, NULL), sql_str(q, 5, NULL) };
}

/* The index ignores case, so the key decides whether a name between `from` and `to` is the package. Among
 * generic files with the same name, the one at the top level is chosen, because that name is its path. A
 * deleted repository counts only if it is asked for by its id. */
static void names_find(const struct finding *f, const char *from, const char *to)
{
    struct sql *q =
        sql_read(f->reader, "SELECT a.repo_id, ifnull(r.name, ''), ifnull(r.type, ?6), a.name, a.version, "
                            "iif(max(a.path = a.name), a.name, min(a.path)) "
                            "FROM artifact a INDEXED BY artifact_by_folded_name "
                            "LEFT JOIN repository r ON r.id = a.repo_id WHERE a.doc IS NOT NULL "
                            "AND a.name COLLATE NOCASE BETWEEN ?1 AND ?2 "
                            "AND a.repo_id = iif(?4 = 0, r.id, ?4) AND a.name IS NOT ?5 "
                            "GROUP BY a.repo_id, a.name, a.version LIMIT ?3");

    sql_bind(q, "ssiiss", from, to, (int64_t)FOUND_MOST, f->repo_id, f->known_name, f->type);
    while (sql_row(q)) {
        struct package_stored s = stored_read(q);
        const char *key = package_key(f->arena, f->type, s.name);
        const char *stem = package_stem(f->arena, f->type, key).name;
        if (types_fit(f->type, s.type) && (strcmp(key, f->key) == 0 || (stem && strcmp(stem, f->key) == 0)))
            f->each(&s, f->arg);
    }
    sql_end(q);
}

/* Finds the names that have a folder before the key, through the full-text index of distinct names. */
static void folders_find(const struct finding *f)
{
    struct sql *q = sql_read(f->reader, "SELECT name FROM local_search_name_text WHERE name MATCH "
                                        "'\"/' || replace(?1, '\"', '\"\"') || '\"' "
                                        "AND substr(name, -length(?1) - 1) = '/' || ?1 LIMIT ?2");

    sql_bind(q, "si", f->key, (int64_t)FOLDERS_MOST);
    while (sql_row(q))
        names_find(f, sql_str(q, 0, NULL), sql_str(q, 0, NULL));
    sql_end(q);
}

static void path_find(const struct finding *f)
{
    struct sql *q =
        sql_read(f->reader, "SELECT r.id, r.name, r.type, a.name, a.version, a.path FROM repository r "
                            "CROSS JOIN artifact a ON a.repo_id = r.id AND a.path = ?1 "
                            "WHERE a.doc IS NOT NULL AND a.name <> ?1");

    sql_bind(q, "s", f->key);
    while (sql_row(q)) {
        struct package_stored s = stored_read(q);
        if (types_fit(f->type, s.type))
            f->each(&s, f->arg);
    }
    sql_end(q);
}

/* A proxy keeps the tags of images as documents, whose rows have no name. */
static void cached_tags_find(const struct finding *f)
{
    struct sql *q =
        sql_read(f->reader, "SELECT r.id, r.name, r.type, ?1, substr(a.path, length(?2) + 1), a.path "
                            "FROM repository r CROSS JOIN artifact a ON a.repo_id = r.id "
                            "AND a.path BETWEEN ?2 AND ?2 || char(127) WHERE a.doc IS NULL LIMIT ?3");

    sql_bind(q, "ssi", f->key, arena_printf(f->arena, "%s%s", f->key, type_versions(f->type)),
             (int64_t)FOUND_MOST);
    while (sql_row(q)) {
        struct package_stored s = stored_read(q);
        if (types_fit(f->type, s.type) && type_is_proxy(s.type))
            f->each(&s, f->arg);
    }
    sql_end(q);
}

/* Formats store a name as its key, apart from case. The exceptions are GROUP:ARTIFACT, whose key has a dot
 * in the place of the colon, and names with a folder that the key leaves out. */
static void spellings_find(struct finding f, const char *name)
{
    struct arena *a = f.arena;
    const char *type = f.type;

    f.key = package_key(a, type, name);
    const struct meta_format *rules = package_rules(a, type, f.key);
    char *spelling = arena_strdup(a, f.key), *dot = spelling;

    names_find(&f, f.key, f.key);
    if (*type_versions(type))
        cached_tags_find(&f);
    if (!rules->notation)
        path_find(&f);
    else if (rules != type_rules(type))
        names_find(&f, arena_printf(a, "%s/", f.key), arena_printf(a, "%s/\x7f", f.key));
    else if (strcmp(package_key(a, type, arena_printf(a, "folder/%s", f.key)), f.key) == 0)
        folders_find(&f);
    for (unsigned i = 0; i < DOTS_MOST && (dot = strchr(dot, '.')); i++) {
        *dot = ':';
        if (strcmp(package_key(a, type, spelling), f.key) == 0)
            names_find(&f, spelling, spelling);
        *dot++ = '.';
    }
}

void package_find(struct meta_reader *r, struct arena *a, const char *type, const char *name,
                  void (*each)(const struct package_stored *stored, void *arg), void *arg)
{
    spellings_find((struct finding){ r, a, type, .each = each, .arg = arg }, name);
}

void package_find_respelled(struct meta_reader *r, struct arena *a, const char *type, const char *name,
                            void (*each)(const struct package_stored *stored, void *arg), void *arg)
{
    spellings_find((struct finding){ r, a, type, .each = each, .arg = arg, .known_name = name }, name);
}

const char *package_stored_version(struct arena *a, const struct package_stored *stored, const char *key)
{
    const char *type = stored->type;
    struct written file =
        package_rules(a, type, key) != package_rules(a, type, stored->name)
            ? package_stem(a, type, stored->name)
            : package_of_file(a, type, stored->path, (struct written){ stored->name, stored->version });
    const char *path = file_second_name(a, type, stored->path, file.versions);

    if (path && strcmp(path, key) == 0)
        return "";
    return file.name && strcmp(package_key(a, type, file.name), key) == 0 ? file.versions : NULL;
}

struct respelling {
    struct arena *arena;
    int64_t repo_id;
    const char *wanted_name, *wanted_version;
    const char *name, *version; /* the best so far, or NULL */
};

static void on_spelling(const struct package_stored *s, void *arg)
{
    struct respelling *r = arg;

    if (s->repo_id != r->repo_id)
        return;
    if (!r->name || (strcmp(r->name, s->name) != 0 && strcmp(s->name, r->wanted_name) == 0))
        r->name = arena_strdup(r->arena, s->name);
    if (!r->wanted_version || !version_is(type_rules(s->type), s->version, r->wanted_version))
        return;
    if (!r->version || version_is_same(r->arena, s->type, s->version, r->wanted_version))
        r->version = arena_strdup(r->arena, s->version);
}

void package_respell(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                     const char **name, const char **version)
{
    struct respelling found = { a, repo_id, *name, *version, NULL, NULL };

    if (package_rules(a, type, *name) != type_rules(type)) /* a stem stands for many packages */
        return;
    spellings_find((struct finding){ r, a, type, .each = on_spelling, .arg = &found, .repo_id = repo_id },
                   *name);
    *name = found.name ? found.name : *name;
    *version = found.version ? found.version : *version;
}

static void on_named(const struct package_stored *s, void *arg)
{
    struct respelling *r = arg;

    if (s->repo_id != r->repo_id || !package_is_same(r->arena, s->type, s->name, r->wanted_name))
        return;
    r->name = arena_strdup(r->arena, s->name);
    if (version_is_same(r->arena, s->type, s->version, r->wanted_version))
        r->version = arena_strdup(r->arena, s->version);
}

/* An image can have thousands of tags, but each version is one file, whose path follows from the version. */
static unsigned image_version_files(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                    const char *image, const char *version, unsigned limit,
                                    struct package_file_row *ret)
{
    struct sql *q = sql_query(r,
                              FILES(" FROM artifact a ", "a.repo_id = ?1 AND a.path = ?2 AND a.name = ?3 "
                                                         "AND a.version = ?4 AND a.doc IS NOT NULL"),
                              repo_id, image_reference_path(a, image, version), image, version);

    return files_read(q, a, limit, ret);
}

unsigned package_named_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                             const char **name, const char **version, unsigned limit,
                             struct package_file_row *ret)
{
    struct respelling found = { a, repo_id, *name, *version, *name, *version };

    if (is_generic_path(r, repo_id, type, *name))
        return path_files_list(r, a, repo_id, *name, *version, limit, ret);
    if (type_has_parts(type) && *version && **version) {
        *name = package_key(a, type, *name);
        return image_version_files(r, a, repo_id, *name, *version, limit, ret);
    }
    unsigned count = files_list(r, a, repo_id, type, *name, *name, *version, limit, ret);
    if (count > 0)
        return count;
    package_find(r, a, type, *name, on_named, &found);
    *name = found.name;
    *version = found.version;
    return files_list(r, a, repo_id, type, found.wanted_name, *name, *version, limit, ret);
}
