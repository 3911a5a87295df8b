/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/upstream.c: finds and reads the versions of a package at an upstream. Its packages.json,
 * the root, offers them in one of these ways. Composer takes the first that applies:
 *
 *   packages             in the root itself
 *   metadata-url         a file for each package, and another for its development versions
 *   providers-lazy-url   a file for each package
 *   providers-url        the same with a digest in its name, which `providers` gives: in the root, or in the
 *                        files of `provider-includes`
 *   includes             files with many packages, as Satis writes them
 *
 * In the last two cases the package's document is the root, and the other files are its parts. The root is
 * also a part of a package's own file, because it can name a mirror for all archives.
 *
 * The registry calls metadata_find for the package's URL, php_parts for the other files that it must fetch,
 * and then php_parse, which turns each version into a release with the path and URL of its archive. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/span.h"
#include "src/formats/php/php.h"

enum { NESTED_MAX = 32 }; /* files that one included file may name */

/* --- the root. It can contain all packages, so only small values are parsed --- */

static const struct document_kind root_kind = { .name = "php-root",
                                                .limit = PHP_ROOT_LIMIT,
                                                .compose = document_pass };
DOCUMENT_NAMED(root_kind);
const struct document php_upstream_root = { .kind = &root_kind,
                                            .path = ".index/" PHP_ROOT,
                                            .url_path = PHP_ROOT };

static struct span span_of(const struct document_source *s)
{
    struct span all;

    return span_read(s->data, s->size, &all) ? all : (struct span){ 0 };
}

/* NULL: the object has no such member, or it is large. The arena owns the value. */
static json_t *small_member(struct arena *a, struct span object, const char *name)
{
    struct span value = object.at ? span_get(object, name) : object;

    return value.at && value.size <= LIMIT_TARGET ? json_in(a, span_json(value)) : NULL;
}

/* PHP writes the slash of a name as "\/". */
static bool has_inline(struct arena *a, struct span root, const char *package)
{
    struct span packages = root.at ? span_get(root, "packages") : root;

    return packages.at &&
           (span_get(packages, package).at || span_get(packages, text_replace(a, package, "/", "\\/")).at);
}

static const char *metadata_find(const struct document_source *root, const struct document *d,
                                 struct arena *a)
{
    struct span all = span_of(root);
    const char *url = json_string_value(small_member(a, all, "metadata-url"));
    const char *name = arena_printf(a, "%s%s", d->package, url && d->variant ? "~dev" : "");

    url = url ? url : json_string_value(small_member(a, all, "providers-lazy-url"));
    return url && !has_inline(a, all, d->package) ? text_replace(a, url, "%package%", name) : PHP_ROOT;
}

static const char *search_find(const struct document_source *root, const struct document *query,
                               struct arena *a)
{
    const char *url = json_string_value(small_member(a, span_of(root), "search"));

    return url ? arena_printf(a, "%.*s?%s", (int)strcspn(url, "?"), url, query->url_path) : NULL;
}

const struct document_link php_metadata_link = { &php_upstream_root, metadata_find };
const struct document_link php_search_link = { &php_upstream_root, search_find };

/* --- parts --- */

struct listing {
    struct arena *arena;
    const char *root_url, *package, *providers_url; /* providers_url: "" if the root has none */
    const struct document_kind *kind;               /* of the files that name further files */
    struct document *parts;
    unsigned count, room;
};

static unsigned included_parts(const struct document_source *s, const struct document *d, struct arena *a,
                               struct document *ret, unsigned room);

static const struct document_kind included_kind = {
    .name = "php-included", .limit = MIB(64), .compose = document_pass, .parts = included_parts
};
DOCUMENT_NAMED(included_kind);
static const struct document_kind last_kind = { .name = "php-part",
                                                .limit = MIB(64),
                                                .compose = document_pass };
DOCUMENT_NAMED(last_kind);

/* A digest in the path lets all packages share one cached copy, which never needs revalidation. The variant
 * carries three lines to included_parts: the package, the root's URL and its providers-url. */
static void part_add(struct listing *l, const struct document_kind *kind, const char *url,
                     const json_t *about)
{
    struct arena *a = l->arena;
    const char *digest = php_text(about, json_object_get(about, "sha256") ? "sha256" : "sha1");
    const char *where = url_resolve(a, l->root_url, text_replace(a, url, "%hash%", digest));
    const char *state = arena_printf(a, "%s %s", where, digest);
    unsigned char sum[32];
    char hex[65];

    if (l->count == l->room)
        return;
    sha256(state, strlen(state), sum);
    hex_encode(sum, sizeof sum, hex);
    l->parts[l->count++] = (struct document){ .kind = kind,
                                              .path = arena_printf(a, ".index/.parts/%s.json", hex),
                                              .url_path = where,
                                              .variant = arena_printf(a, "%s\n%s\n%s", l->package,
                                                                      l->root_url, l->providers_url),
                                              .forever = *digest != 0 };
}

/* `file` is the root or an included file. */
static unsigned parts_list(struct listing *l, const json_t *file)
{
    const json_t *provider = json_object_get(json_object_get(file, "providers"), l->package);
    const char *name;
    json_t *about;

    if (*l->providers_url && provider)
        part_add(l, &last_kind, text_replace(l->arena, l->providers_url, "%package%", l->package), provider);
    json_object_foreach (json_object_get(file, *l->providers_url ? "provider-includes" : "includes"), name,
                         about)
        if (l->count < l->room)
            part_add(l, l->kind, name, about);
    return l->count;
}

static unsigned included_parts(const struct document_source *s, const struct document *d, struct arena *a,
                               struct document *ret, unsigned room)
{
    struct listing l = {
        .arena = a, .kind = &last_kind, .parts = ret, .room = room < NESTED_MAX ? room : NESTED_MAX
    };
    json_t *file = json_read_foreign(s->data, s->size, 0, NULL);
    char *lines = arena_strdup(a, d->variant);

    l.package = strsep(&lines, "\n");
    l.root_url = strsep(&lines, "\n");
    l.providers_url = lines;
    unsigned count = parts_list(&l, file);
    json_decref(file);
    return count;
}

static bool is_including_root(struct span file)
{
    return file.at && !span_get(file, "metadata-url").at && !span_get(file, "providers-lazy-url").at &&
           (span_get(file, "includes").at || span_get(file, "providers-url").at);
}

unsigned php_parts(const struct document_source *s, const struct document *d, struct arena *a,
                   struct document *ret, unsigned room)
{
    if (!s->proxied)
        return 0;
    if (!is_including_root(span_of(s))) {
        *ret = php_upstream_root;
        return 1;
    }
    json_t *root = json_read_foreign(s->data, s->size, 0, NULL);
    struct listing l = { .arena = a,
                         .root_url = s->url ? s->url : "",
                         .package = d->package,
                         .providers_url = php_text(root, "providers-url"),
                         .kind = &included_kind,
                         .parts = ret,
                         .room = room };
    unsigned count = parts_list(&l, root);
    json_decref(root);
    return count;
}

/* --- archives --- */

struct reading {
    struct releases *releases;
    const char *repo, *package;
    const char *mirror; /* the root's preferred mirror of archives, or NULL */
};

/* The preferred one in a list of mirrors; of several, Composer tries the last first. */
static const char *mirror_of(const json_t *mirrors, const char *member)
{
    const char *url = NULL;
    const json_t *mirror;
    size_t i;

    json_array_foreach (mirrors, i, mirror)
        if (json_is_true(json_object_get(mirror, "preferred")) && *php_text(mirror, member) &&
            !budget_spent())
            url = php_text(mirror, member);
    return url;
}

static const char *md5_text(struct arena *a, const char *text)
{
    struct digester *d = digester_new(DIGEST_MD5);
    struct digest_values digests;
    char hex[33];

    digester_update(d, text, strlen(text));
    digester_final(d, &digests);
    digester_free(d);
    hex_encode(digests.md5, sizeof digests.md5, hex);
    return arena_strdup(a, hex);
}

/* Fills in the placeholders as Composer does: it replaces a value that does not fit a URL by its MD5. */
static const char *url_fill(const struct reading *in, const struct release *r, const json_t *dist,
                            const char *url)
{
    struct arena *a = in->releases->arena;
    const char *reference = php_text(dist, "reference");

    if (!strchr(url, '%'))
        return url;
    const char *const values[][2] = {
        { "%package%", in->package },
        { "%version%", strchr(r->key, '/') ? md5_text(a, r->key) : r->key },
        { "%reference%",
          reference[strspn(reference, "0123456789abcdef")] ? md5_text(a, reference) : reference },
        { "%type%", php_text(dist, "type") },
        { "%prettyVersion%", r->version },
    };
    for (size_t i = 0; i < sizeof values / sizeof *values && strlen(url) <= LIMIT_TARGET; i++)
        if (strlen(values[i][1]) <= LIMIT_PATH_SEGMENT)
            url = text_replace(a, url, values[i][0], values[i][1]);
    return url;
}

/* The last segment of a URL's path, in letters that need no encoding. */
static const char *url_file_name(struct arena *a, const char *url)
{
    const char *name = path_file_name(arena_strndup(a, url, strcspn(url, "?#")));
    size_t n = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-~");

    return n && !name[n] && n <= LIMIT_PATH_SEGMENT && strspn(name, ".") < n ? name : "file";
}

/* The reference is part of the path, because tags and branches move. Composer does not unpack the types
 * "file" and "gzip" into a folder, but saves them under the name in their URL. */
static const char *dist_path(const struct reading *in, const struct release *r, const json_t *dist)
{
    static const char *const unpacked[] = { "zip", "tar", "xz", "rar", "phar" };
    struct arena *a = in->releases->arena;
    const char *url = php_text(dist, "url"), *type = php_text(dist, "type");
    const char *folder = text_replace(a, r->version, "/", "-"), *reference = php_text(dist, "reference");

    if (!*reference)
        reference = arena_printf(a, "%016llx", (unsigned long long)hash_text(url));
    const char *mark = text_replace(a, arena_printf(a, "%.8s", reference), "/", "-");
    for (size_t i = 0; i < sizeof unpacked / sizeof *unpacked; i++)
        if (strcmp(type, unpacked[i]) == 0)
            return arena_printf(a, "%s/%s/%s-%s-%s.%s", in->package, folder, strchr(in->package, '/') + 1,
                                folder, mark, type);
    return arena_printf(a, "%s/%s/%s-%s/%s", in->package, folder, folder, mark,
                        url_file_name(a, url_fill(in, r, dist, url)));
}

static void dist_read(const struct reading *in, struct release *r, const json_t *dist)
{
    const char *url = php_text(dist, "url"), *sum = php_text(dist, "shasum");
    const char *mirror = in->mirror ? in->mirror : mirror_of(json_object_get(dist, "mirrors"), "url");
    struct release_file file = { .size = -1 };

    if (!*url || strcmp(php_text(dist, "type"), "path") == 0) /* a folder on the client's machine */
        return;
    if (strlen(sum) == 40 && hex_decode(sum, 40, file.digests.sha1))
        file.digests.kinds = DIGEST_SHA1;
    file.url = url_fill(in, r, dist, mirror ? mirror : url);
    file.path = dist_path(in, r, dist);
    release_add_file(r, in->releases->arena, &file);
}

/* --- versions --- */

/* The publisher chooses `time`, so it counts only if the repository does not say when it got the version. */
static int64_t released_ms(const json_t *version)
{
    int64_t published = rfc3339_ms(php_text(version, "published-time"));

    return published ? published : rfc3339_ms(php_text(version, "time"));
}

/* Composer demands a type. Most archives are zips, so that is the best guess. */
static void dist_complete(json_t *version)
{
    json_t *dist = json_object_get(version, "dist");

    if (!*php_text(dist, "url") || *php_text(dist, "type"))
        return;
    dist = json_copy(dist); /* other versions can share it */
    json_object_set_new(dist, "type", json_string("zip"));
    json_object_set_new(version, "dist", dist);
}

/* The release borrows the texts of `version`, which the arena must own. A release without `shared` stands for
 * an entry that php_render must leave out. */
static void version_read(const struct reading *in, json_t *version)
{
    struct arena *a = in->releases->arena;
    const char *text = php_text(version, "version"), *normal = php_text(version, "version_normalized");
    const char *name = php_text(version, "name");

    if (!*text || budget_spent())
        return;
    struct release r = { .version = text,
                         .key = *normal ? normal : php_version_normal(a, text),
                         .released_ms = released_ms(version),
                         .entry = "" };
    /* Composer believes the name in an entry, so upstream could offer a package that is ours. */
    if (!r.key || (*name && strcasecmp(name, in->package) != 0)) {
        r.key = arena_printf(a, "unreadable %.100s", text);
        releases_add(in->releases, &r);
        return;
    }
    if (releases_find(in->releases, r.key, NULL))
        return;
    r.shared = json_in(a, json_copy(version));
    dist_complete(r.shared);
    dist_read(in, &r, json_object_get(r.shared, "dist"));
    if (!*name)
        json_object_set_new(r.shared, "name", json_string(in->package));
    if (r.file_count)
        json_object_del(r.shared, "source"); /* a clone would bypass this server */
    releases_add(in->releases, &r);
}

/* "Minified": each version has only what differs from the one before it. */
static void versions_expand(const struct reading *in, const json_t *list)
{
    json_t *now = json_object(), *changes, *value;
    const char *key;
    size_t i;

    json_array_foreach ((json_t *)list, i, changes) {
        if (budget_spent())
            break;
        json_object_foreach (changes, key, value)
            if (json_is_string(value) && strcmp(json_string_value(value), "__unset") == 0)
                json_object_del(now, key);
            else
                json_object_set(now, key, value);
        version_read(in, now);
    }
    json_decref(now);
}

static void versions_read(const struct reading *in, const json_t *file)
{
    const char *name, *key;
    json_t *list, *version;
    size_t i;

    json_object_foreach (json_object_get(file, "packages"), name, list) {
        if (strcasecmp(name, in->package) != 0)
            continue;
        json_in(in->releases->arena, json_incref(list));
        if (json_object_get(file, "minified"))
            versions_expand(in, list);
        else
            json_array_foreach (list, i, version)
                version_read(in, version);
        json_object_foreach (list, key, version)
            version_read(in, version);
    }
}

/* Reads a file, and with `included` also its parts. */
static enum err file_read(const struct reading *in, const struct document_source *s, bool included,
                          struct why *why)
{
    json_t *file = json_read_foreign(s->data, s->size, 0, NULL);
    const json_t *named =
        json_object_get(file, json_object_get(file, "provider-includes") ? "provider-includes" : "includes");
    enum err e = OK;

    if (!json_is_object(file))
        e = fail(why, ERR_UPSTREAM, "'%.60s' returned invalid Composer metadata for '%.100s'", in->repo,
                 in->package);
    else if (included && json_object_size(named) > s->part_count)
        e = fail(why, ERR_UPSTREAM,
                 "the metadata of '%.60s' includes too many files, or nests them too deeply", in->repo);
    versions_read(in, file);
    json_decref(file);
    for (unsigned i = 0; !e && included && i < s->part_count; i++)
        e = file_read(in, &s->parts[i], true, why);
    return e;
}

/* The root can be that of another remote of the proxy, whose mirror must not learn of this package. */
static const char *root_mirror(struct arena *a, const struct document_source *root, const char *package_url)
{
    const char *mirror = mirror_of(small_member(a, span_of(root), "mirrors"), "dist-url");

    if (!mirror || !root->url || !package_url ||
        strcmp(url_resolve(a, root->url, "/"), url_resolve(a, package_url, "/")) != 0)
        return NULL;
    return url_resolve(a, root->url, mirror);
}

enum err php_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                   struct why *why)
{
    bool included = is_including_root(span_of(s));
    const struct document_source *root = included || !s->part_count ? s : s->parts;
    struct reading in = { ret, s->repo, q->package, root_mirror(ret->arena, root, s->url) };

    return file_read(&in, s, included, why);
}
