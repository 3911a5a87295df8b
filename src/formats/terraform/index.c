/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/index.c: the versions of providers and modules, and the archives of a version
 * ("Provider Registry Protocol", "Module Registry Protocol" and "Provider Network Mirror Protocol" in the
 * documentation of OpenTofu). An upstream has them in several documents:
 *
 *     .well-known/terraform.json  → where the lists of versions are
 *     …/versions                  → versions and platforms
 *     …/VERSION/download/OS/ARCH  → digest and URL of one archive
 *
 * Such a URL can expire, so the last document is read again when the archive is fetched. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "pantera/sign.h"
#include "src/formats/common/fields.h"
#include "src/formats/common/semver.h"
#include "src/formats/terraform/terraform.h"

/* Variants begin with the version. */
static bool is_wanted(const char *variant, const char *version)
{
    size_t n = strlen(version);

    return !variant || (strncmp(variant, version, n) == 0 && (!variant[n] || variant[n] == '/'));
}

/* --- upstream's documents --- */

static const struct document_kind discovery = { .name = "terraform-discovery",
                                                .limit = KIB(64),
                                                .compose = document_pass };
static const struct document discovery_document = { .kind = &discovery,
                                                    .path = ".index/terraform.json",
                                                    .url_path = ".well-known/terraform.json" };

static const char *versions_find(const struct document_source *root, const struct document *d,
                                 struct arena *a)
{
    const json_t *json = json_in(a, json_read(root->data, root->size, 0, NULL));
    const char *base = json_get_text(json, terraform_is_module(d->package) ? "modules.v1" : "providers.v1");
    size_t n = strlen(base);

    return n ? arena_printf(a, "%s%s%s/versions", base, base[n - 1] == '/' ? "" : "/",
                            strchr(d->package, '/') + 1)
             : NULL;
}

static const struct document_link versions_link = { &discovery_document, versions_find };
static const struct document_kind download = {
    .name = "terraform-download", .limit = MIB(1), .body_header = "x-terraform-get", .compose = document_pass
};
DOCUMENT_NAMED(download);

/* NULL: the object has no valid list. Clients refuse the whole answer if one version has another type. */
static json_t *protocols_of(const json_t *object)
{
    json_t *protocols = json_object_get(object, "protocols");

    return terraform_protocols_valid(protocols) ? protocols : NULL;
}

/* Adds a release for each archive in a list of versions. */
static enum err list_read(const struct document_source *s, const char *package, const char *variant,
                          struct releases *ret, struct why *why)
{
    static const char *const known[] = { "version", "published_at", "protocols", "platforms", NULL };
    struct arena *a = ret->arena;
    const json_t *root = json_in(a, json_read_foreign(s->data, s->size, 0, NULL));
    const json_t *module = json_array_get(json_object_get(root, "modules"), 0);
    const json_t *list = json_object_get(terraform_is_module(package) ? module : root, "versions");
    json_t *version, *platform;
    size_t i, k;

    if (!json_is_array(list))
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid version list for '%.100s'", s->repo,
                    package);
    json_array_foreach (list, i, version) {
        struct release r = { .version = json_get_text(version, "version"),
                             .released_ms = rfc3339_ms(json_get_text(version, "published_at")),
                             .entry = "{}",
                             .shared = unknown_of_entry(a, version, known) };
        if (terraform_is_module(package))
            r.version = terraform_module_version(a, r.version);
        if (!semver_valid(r.version) || !is_wanted(variant, r.version))
            continue;
        if (terraform_is_module(package))
            releases_add(ret, &r);
        r.entry = json_text(a, json_pack("{s:O*}", "protocols", protocols_of(version)));
        json_array_foreach (json_object_get(version, "platforms"), k, platform) {
            const char *os = json_get_text(platform, "os"), *arch = json_get_text(platform, "arch");
            if (budget_spent())
                break;
            if (!terraform_word_valid(os, strlen(os)) || !terraform_word_valid(arch, strlen(arch)))
                continue;
            r.variant = arena_printf(a, "%s_%s", os, arch);
            releases_add(ret, &r);
        }
    }
    return OK;
}

/* The document about one archive. `versions_url`: of the list that names it. */
static struct document download_document(struct arena *a, const char *package, const char *versions_url,
                                         const struct release *r)
{
    const char *platform = r->variant ? text_replace(a, r->variant, "_", "/") : "";

    return (struct document){
        .kind = &download,
        .path =
            arena_printf(a, ".index/%s/%s/%s.json", package, r->version, r->variant ? r->variant : "module"),
        .package = package,
        .url_path = url_resolve(
            a, versions_url, arena_printf(a, "%s/download%s%s", r->version, *platform ? "/" : "", platform)),
    };
}

/* The documents about the archives of the version in d->variant. */
static unsigned list_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    struct releases all;
    struct why why;
    unsigned i = 0;

    releases_init(&all, a);
    if (!s->proxied || list_read(s, d->package, d->variant, &all, &why))
        return 0;
    for (; i < all.count && i < room && !budget_spent(); i++) {
        ret[i] = download_document(a, d->package, s->url, &all.list[i]);
        ret[i].forever = true;
        ret[i].optional = true; /* a platform without archive must not take the others along */
    }
    return i;
}

/* Where a module is: in an object, or the value of the header. */
static struct module_location location_of(struct arena *a, const struct document_source *s)
{
    const json_t *json = json_in(a, json_read_foreign(s->data, s->size, 0, NULL));
    const char *location = json ? json_get_text(json, "location")
                                : json_string_value(json_in(a, json_text_foreign(s->data, s->size)));

    return terraform_location(a, s->url, location);
}

/* Adds what such a document says about its archive. */
static void archive_read(struct release *r, struct arena *a, const char *package,
                         const struct document_source *part)
{
    const json_t *json = json_in(a, json_read_foreign(part->data, part->size, 0, NULL));
    const json_t *more = json_object_get(json_object_get(json, "packages"), r->variant ? r->variant : "");
    const char *sum = json_get_text(json, "shasum");
    struct release_file file = { .path = terraform_file(a, package, r->version, r->variant),
                                 .url = arena_strdup(a, part->url),
                                 .size = json_integer_value(json_object_get(more, "package_size")) };
    json_t *hash, *protocols = protocols_of(json), *h1 = NULL;
    size_t i;

    if (!r->variant) {
        struct module_location module = location_of(a, part);
        file.path = arena_printf(a, "%s%s", file.path, module.url ? module.suffix : "");
        r->entry = json_text(a, json_pack("{s:s, s:s}", "location", module.whole, "folder", module.folder));
        if (module.url)
            release_add_file(r, a, &file);
        return;
    }
    json_array_foreach (json_object_get(more, "hashes"), i, hash)
        if (json_is_string(hash) && strncmp(json_string_value(hash), "h1:", 3) == 0)
            h1 = hash;
    r->entry = json_text(a, json_pack("{s:O*, s:O*}", "protocols", protocols, "h1", h1));
    if (strlen(sum) == 64 && hex_decode(sum, 64, file.digests.sha256)) {
        file.digests.kinds = DIGEST_SHA256;
        release_add_file(r, a, &file);
    }
}

static enum err list_parse(const struct document_source *s, const struct document_request *q,
                           struct releases *ret, struct why *why)
{
    enum err e = list_read(s, q->package, q->variant, ret, why);

    for (unsigned i = 0; !e && i < ret->count && i < s->part_count; i++)
        if (s->parts[i].size)
            archive_read(&ret->list[i], ret->arena, q->package, &s->parts[i]);
    return e;
}

static enum err archive_locate(const struct document_source *index, const struct file_want *want,
                               struct arena *a, struct file_facts *ret, struct why *why)
{
    if (terraform_is_module(want->path)) {
        struct module_location module = location_of(a, index);
        ret->url = module.url;
        ret->digests = module.digests;
    } else {
        ret->url =
            json_get_text(json_in(a, json_read_foreign(index->data, index->size, 0, NULL)), "download_url");
    }
    return ret->url && *ret->url
               ? OK
               : fail(why, ERR_UPSTREAM, "the upstream provides no download URL for '%.150s'", want->path);
}

enum err terraform_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why)
{
    if (want->index->kind == &download)
        return archive_locate(index, want, a, ret, why);
    enum err e = package_locate(index, want, a, ret, why);
    if (!e) {
        struct document *d = arena_alloc(a, sizeof *d);
        *d = (struct document){ .kind = &download,
                                .path = arena_printf(a, ".index/%s.json", want->path),
                                .package = want->package,
                                .url_path = ret->url };
        ret->next = d;
    }
    return e;
}

/* --- dates: a list of versions has none, so an archive's Last-Modified counts --- */

static unsigned list_undated(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document_date *ret, unsigned room)
{
    struct undated_files files = { 0 };
    struct releases all;
    struct why why;

    releases_init(&all, a);
    if (list_read(s, d->package, d->variant, &all, &why) != OK || !all.count)
        return 0;
    for (const struct release *r = all.list; r < all.list + all.count; r++)
        if (!r->released_ms)
            undated_add(&files, a, r->version, terraform_file(a, d->package, r->version, r->variant));
    return undated_choose_versions(s, &files, ret, room);
}

static enum err undated_locate(const struct document_source *index, const struct file_want *want,
                               struct arena *a, struct file_facts *ret, struct why *why)
{
    struct releases all;

    if (want->index->kind == &download)
        return archive_locate(index, want, a, ret, why) == OK ? OK : ERR_NOT_FOUND;
    releases_init(&all, a);
    enum err e = list_read(index, want->package, want->version, &all, why);
    for (const struct release *r = all.list; e == OK && r && r < all.list + all.count; r++) {
        if (strcmp(terraform_file(a, want->package, r->version, r->variant), want->path) != 0)
            continue;
        struct document d = download_document(a, want->package, index->url, r);
        ret->next = arena_memdup(a, &d, sizeof d);
        return OK;
    }
    return e == OK ? ERR_NOT_FOUND : e;
}

/* --- answers --- */

/* The platforms of a version become one entry. */
static enum err versions_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                                struct document_answer *answer, struct why *why)
{
    json_t *list = json_array(), *known = json_object();
    char time[32];

    (void)why;
    for (unsigned i = 0; i < all->count && !budget_spent(); i++) {
        const struct release *r = &all->list[i];
        json_t *version = json_object_get(known, r->version);
        if (!version) {
            version = json_pack("{s:s}", "version", r->version);
            if (r->released_ms)
                json_object_set_new(version, "published_at",
                                    json_string(clock_rfc3339(r->released_ms, time)));
            json_object_update_missing(version, r->shared);
            json_object_set(known, r->version, version);
            json_array_append_new(list, version);
        }
        if (!r->variant)
            continue;
        if (!json_object_get(version, "platforms")) {
            const json_t *entry = json_in(q->arena, json_loads(r->entry, 0, NULL));
            json_t *protocols = json_object_get(entry, "protocols");
            json_object_set(version, "protocols", protocols);
            json_object_set_new(version, "platforms", json_array());
        }
        size_t n = strcspn(r->variant, "_");
        json_array_append_new(json_object_get(version, "platforms"),
                              json_pack("{s:s%, s:s}", "os", r->variant, n, "arch", r->variant + n + 1));
    }
    json_decref(known);
    return document_json(terraform_is_module(q->package)
                             ? json_pack("{s:[{s:o}]}", "modules", "versions", list)
                             : json_pack("{s:o}", "versions", list),
                         ret, answer);
}

static enum err mirror_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                              struct document_answer *answer, struct why *why)
{
    json_t *versions = json_object();

    (void)q, (void)why;
    for (unsigned i = 0; i < all->count; i++)
        json_object_set_new(versions, all->list[i].version, json_object());
    return document_json(json_pack("{s:o}", "versions", versions), ret, answer);
}

static json_t *archive_json(const struct release *r)
{
    json_t *archive = json_loads(r->entry, 0, NULL), *h1 = json_object_get(archive, "h1");
    const struct release_file *file = r->files;
    char sum[65];

    if (!archive || !r->file_count)
        return archive;
    hex_encode(file->digests.sha256, 32, sum);
    json_t *hashes = json_pack("[o]", json_sprintf("zh:%s", sum));
    if (h1)
        json_array_append(hashes, h1);
    json_object_set_new(archive, "hashes", hashes);
    json_object_set_new(archive, "shasum", json_string(sum));
    json_object_set_new(archive, "size", json_integer(file->size));
    json_object_set_new(archive, "path", json_string(file->path));
    return archive;
}

static enum err archives_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                                struct document_answer *answer, struct why *why)
{
    json_t *archives = json_object(), *result = json_pack("{s:o}", "archives", archives);
    struct buf key;

    for (unsigned i = 0; i < all->count && !budget_spent(); i++) {
        const struct release *r = &all->list[i];
        if (is_wanted(q->variant, r->version) && (!r->variant || r->file_count))
            json_object_set_new(archives, r->variant ? r->variant : "", archive_json(r));
    }
    if (q->signer) {
        buf_init(&key, MIB(1));
        signer_public(q->signer, &key);
        json_object_set_new(result, "key", json_stringn(key.data, key.length));
        buf_free(&key);
    }
    if (json_object_size(archives))
        return document_json(result, ret, answer);
    json_decref(result);
    return fail(why, ERR_NOT_FOUND, "%.150s has no version %.60s", q->package, q->variant);
}

/* SHA256SUMS, or its signature. Only for the platforms that the client was told: another one can be published
 * between its requests for the two. */
static enum err sums_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    size_t end = strcspn(q->variant, "/");
    const char *version = arena_strndup(q->arena, q->variant, end);
    struct strbuf sums = strbuf_in(q->arena);
    char sum[65];

    for (const char *at = q->variant + end; *at; at += strcspn(at, ",")) {
        at++;
        const char *platform = arena_strndup(q->arena, at, strcspn(at, ","));
        const struct release *r = releases_find(all, version, platform);
        if (!r || !r->file_count)
            return fail(why, ERR_NOT_FOUND, "%.150s %.60s has no archive for %.60s", q->package, version,
                        platform);
        hex_encode(r->files->digests.sha256, 32, sum);
        strbuf_printf(&sums, "%s  %s\n", sum, strrchr(r->files->path, '/') + 1);
    }
    answer->content_type = q->signer ? "application/pgp-signature" : "text/plain; charset=utf-8";
    return q->signer ? signer_detached(q->signer, sums.text, sums.length, clock_wall_ms() / 1000, false, ret)
                     : buf_puts(ret, sums.text);
}

static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "versions", "modules", NULL };

    json_fields_read(u, s, known);
}

#define INDEX(name)                                                                                          \
    PACKAGE_INDEX("terraform-" name, MIB(32)), .undated = list_undated, .locate_undated = undated_locate
const struct document_kind terraform_versions = {
    INDEX("versions"),
    .parse = list_parse,
    .render = versions_render,
    .read_fields = fields_read,
};
const struct document_kind terraform_mirror_versions = { INDEX("mirror"), .parse = list_parse,
                                                         .render = mirror_render };
const struct document_kind terraform_archives = { INDEX("archives"), .parts = list_parts, .parse = list_parse,
                                                  .render = archives_render };
const struct document_kind terraform_signed_archives = { INDEX("signed"), .parts = list_parts,
                                                         .is_signed = true, .parse = list_parse,
                                                         .render = archives_render };
const struct document_kind terraform_sums = { INDEX("sums"), .parts = list_parts, .parse = list_parse,
                                              .render = sums_render };
const struct document_kind terraform_signature = { INDEX("signature"), .parts = list_parts, .is_signed = true,
                                                   .parse = list_parse, .render = sums_render };

struct document terraform_document(struct arena *a, const struct document_kind *kind, const char *package,
                                   const char *variant)
{
    struct document d = { .kind = &terraform_versions,
                          .path = arena_printf(a, ".index/%s/versions.json", package),
                          .package = package,
                          .link = &versions_link };

    if (variant)
        d.version_list = arena_memdup(a, &d, sizeof d);
    d.kind = kind;
    d.variant = variant;
    return d;
}
