/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/crate.c: names of crates, checks of uploads, and the index ("The Cargo Book", registry
 * index). Lines from upstream pass unchanged, because checksums in lock files depend on them. */
#include <ctype.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/parse/toml.h"
#include "src/formats/cargo/cargo.h"
#include "src/formats/common/semver.h"

/* --- names --- */

bool crate_name_valid(const char *name)
{
    size_t n = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    return isalpha((unsigned char)*name) && !name[n] && n <= CRATE_NAME_LIMIT;
}

const char *crate_key(struct arena *a, const char *name)
{
    return text_replace(a, text_lower(a, name), "_", "-");
}

/* --- uploads --- */

static const char *string_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static enum err manifest_read(struct upload *u, int fd, json_t **ret, const char **ret_folder,
                              struct why *why)
{
    struct buf text;

    buf_init(&text, MIB(1));
    enum err e = archive_manifest(fd, ARCHIVE_TAR, "Cargo.toml", &u->arena, &text, ret_folder, why);
    if (!e)
        e = toml_to_json(text.data, text.length, ret, why);
    buf_free(&text);
    if (!e)
        json_in(&u->arena, *ret);
    return e;
}

/* The manifest names the crate. Its folder and the request must agree. */
static enum err names_check(const char *name, const char *version, const char *folder, const json_t *sent,
                            struct why *why)
{
    size_t n = strlen(name);

    if (!crate_name_valid(name))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid crate name; start with a letter, and use up to %d letters, "
                    "digits, '-' and '_'",
                    name, CRATE_NAME_LIMIT);
    if (!semver_valid(version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid version (semver 2.0.0)", version);
    if (strncmp(folder, name, n) != 0 || folder[n] != '-' || strcmp(folder + n + 1, version) != 0)
        return fail(why, ERR_BAD_REQUEST, "all files of the crate must be in the folder %.64s-%.64s", name,
                    version);
    const char *sent_name = string_of(sent, "name"), *sent_version = string_of(sent, "vers");
    if (sent &&
        (!sent_name || !sent_version || strcmp(sent_name, name) != 0 || strcmp(sent_version, version) != 0))
        return fail(why, ERR_BAD_REQUEST,
                    "the publish request is for '%.64s %.64s', but the crate is %.64s %.64s",
                    sent_name ? sent_name : "", sent_version ? sent_version : "", name, version);
    return OK;
}

enum err crate_inspect(struct upload *u, int fd, struct why *why)
{
    json_t *sent = NULL, *manifest;
    const char *folder;
    enum err e = u->imported ? OK : upload_json(u, "", &sent, why);

    if (!e)
        e = manifest_read(u, fd, &manifest, &folder, why);
    if (e)
        return e;
    const json_t *package = json_object_get(manifest, "package");
    const char *name = string_of(package, "name"), *version = string_of(package, "version");
    e = names_check(name ? name : "", version ? version : "", folder, sent, why);
    if (e)
        return e;
    json_t *line = json_in(&u->arena, crate_line(u, sent, manifest));
    /* A line that has spent the budget would cost as much again to check and to write. */
    if ((e = budget_check("the upload", why)) || (e = crate_line_check(line, why)))
        return e;
    if (u->imported)
        crate_registries_find(u, fd, line);
    u->package = crate_key(&u->arena, name);
    u->release.version = version;
    u->release.key = semver_key(&u->arena, version);
    u->release.summary = string_of(package, "description");
    u->release.entry = json_text(&u->arena, json_incref(line));
    upload_name(u, arena_printf(&u->arena, "%s-%s.crate", name, version), "application/gzip");
    return OK;
}

enum err crate_amend(struct release *r, struct arena *a, struct why *why)
{
    json_t *line = json_loads(r->entry, 0, NULL);

    if (!line)
        return fail(why, ERR_INTERNAL, "cannot update version %.60s: its entry in the crate index is corrupt",
                    r->version);
    json_object_set_new(line, "yanked", json_boolean(r->state == RELEASE_YANKED));
    r->entry = json_text(a, line);
    return OK;
}

/* --- the index: a JSON object a line, in the order of publication --- */

static void line_parse(struct releases *ret, const char *package, const char *text, size_t size)
{
    struct arena *a = ret->arena;
    json_t *line = json_read(text, size, 0, NULL);
    const char *name = string_of(line, "name"), *version = string_of(line, "vers");
    const char *sum = string_of(line, "cksum"), *time = string_of(line, "pubtime");
    struct release_file file = { .size = -1 };

    if (name && crate_name_valid(name) && strcmp(crate_key(a, name), package) == 0 && version &&
        semver_valid(version) && sum && strlen(sum) == 64 && hex_decode(sum, 64, file.digests.sha256)) {
        struct release r = { .version = arena_strdup(a, version),
                             .key = semver_key(a, version),
                             .released_ms = time ? rfc3339_ms(time) : 0,
                             .entry = arena_strndup(a, text, size) };
        file.digests.kinds = DIGEST_SHA256;
        file.path = arena_printf(a, "%s/%s/%s-%s.crate", package, version, name, version);
        release_add_file(&r, a, &file);
        releases_add(ret, &r);
    }
    json_decref(line);
}

enum err crate_lines_parse(const struct document_source *s, const struct document_request *q,
                           struct releases *ret, struct why *why)
{
    for (size_t at = 0; at < s->size && !budget_spent();) {
        size_t n = strcspn(s->data + at, "\n");
        line_parse(ret, q->package, s->data + at, n);
        at += n + 1;
    }
    releases_date(ret);
    return ret->count ? OK
                      : fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid cargo index for '%.100s'",
                             s->repo, q->package);
}

/* Is the registry of a dependency the one that a proxy has at `url`? cargo writes "sparse+URL/", or the
 * address of a git repository: the public registry has its index at https://index.NAME/ and at
 * https://HOST/…/NAME-index. */
static bool is_registry(const char *registry, const char *url)
{
    const char *theirs = url_after_scheme(registry), *ours = url_after_scheme(url);

    if (!theirs || !ours)
        return false;
    size_t length = strlen(ours) - text_has_suffix(ours, "/");
    if (strncmp(registry, "sparse+", strlen("sparse+")) == 0)
        return strncmp(theirs, ours, length) == 0 && strcmp(theirs + length, "/") == 0;
    if (strncmp(ours, "index.", strlen("index.")) != 0)
        return false;
    const char *name = path_file_name(registry);
    length -= strlen("index.");
    return strncmp(name, ours + strlen("index."), length) == 0 && strcmp(name + length, "-index") == 0;
}

/* In a group, crates come from the group itself if a member has their registry. `upstreams`: the URLs of the
 * group's proxies, one a line. */
static const char *entry_in_group(struct arena *a, const char *entry, const char *upstreams)
{
    json_t *line = json_loads(entry, 0, NULL), *dependency;
    size_t i;

    json_array_foreach (json_object_get(line, "deps"), i, dependency) {
        const char *registry = string_of(dependency, "registry");
        for (const char *at = upstreams; registry && *at; at += strcspn(at, "\n") + 1)
            if (is_registry(registry, arena_strndup(a, at, strcspn(at, "\n")))) {
                json_object_set_new(dependency, "registry", json_null());
                break;
            }
    }
    return line ? json_text(a, line) : entry;
}

enum err crate_lines_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    (void)why;
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        (void)buf_puts(ret,
                       r->hosted && q->variant ? entry_in_group(q->arena, r->entry, q->variant) : r->entry);
        (void)buf_puts(ret, "\n");
    }
    answer->content_type = "text/plain; charset=utf-8";
    return buf_err(ret);
}

/* --- search --- */

json_t *crate_describe(const struct releases *all)
{
    const struct release *best = NULL;

    for (unsigned i = 0; i < all->count; i++)
        if (all->list[i].state == RELEASE_LISTED &&
            (!best || semver_compare(all->list[i].version, best->version) > 0))
            best = &all->list[i];
    const json_t *line = best ? json_in(all->arena, json_loads(best->entry, 0, NULL)) : NULL;
    return line ? json_pack("{s:O, s:s, s:s?}", "name", json_object_get(line, "name"), "max_version",
                            best->version, "description", best->summary)
                : NULL;
}
