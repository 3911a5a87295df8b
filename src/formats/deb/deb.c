/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/deb.c: repositories for apt.
 * Not here: uploads (src/packages/publish/publish.c), writing and serving of indexes
 * (src/packages/suite). */
#include "src/formats/deb/deb.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/http/agent.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/reply.h"
#include "pantera/sign/distributions.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define KEY_FILE "key.asc"

/* --- places --- */

bool deb_word(const char *s)
{
    size_t n = 0;

    while (isalnum((unsigned char)s[n]) || (n && s[n] && strchr("._+-", s[n])))
        n++;
    return n && !s[n] && n <= 100;
}

const struct publish *deb_upload_kind(const char *name)
{
    static const struct {
        const char *pattern;
        const struct publish *kind;
    } kinds[] = {
        { "*.deb", &deb_binary },
        { "*.[du]deb", &deb_binary },
        { "*.dsc", &deb_source },
        { "*.changes", &deb_changes },
        { "*.buildinfo", &deb_buildinfo },
        { "*_*.tar.*", &deb_source_archive },
        { "*_*.diff.gz", &deb_source_archive },
        { "Contents-?*", &deb_list },
        { "Translation-?*", &deb_list },
    };

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (fnmatch(kinds[i].pattern, name, 0) == 0)
            return kinds[i].kind;
    return NULL;
}

/* The name of a file is no component, even if it lacks its suffix: NAME_VERSION_ARCHITECTURE. */
static bool is_folder(const char *word)
{
    return deb_word(word) && !deb_upload_kind(word) && fnmatch("*_[0-9]*_*", word, 0) != 0;
}

struct deb_place deb_place_of(struct arena *a, const json_t *config, const char *repo, const char *path)
{
    const char *suite = repo_settings_read(config).suite;
    const char *words[3] = { "", "", "" }, *component;
    char *rest = arena_strdup(a, path);

    for (unsigned i = 0; i < 3 && rest; i++)
        words[i] = strsep(&rest, "/");
    if (strcmp(words[0], "dists") == 0 && deb_word(words[1])) {
        suite = words[1];
        component = words[2];
    } else {
        component = words[strcmp(words[0], "pool") == 0];
    }
    return (struct deb_place){ suite ? suite : repo, is_folder(component) ? component : "main" };
}

/* --- requests --- */

static void deb_get(struct http_request *req, const struct repo *repo, const char *path)
{
    bool remote = repository_kind(repo) != REPO_LOCAL;

    if (strcmp(path, KEY_FILE) == 0 && (!remote || suite_signs(repo))) {
        suite_key_get(req, repo, SUITE_KEY_OPENPGP);
        return;
    }
    if (remote) {
        deb_remote_get(req, repo, path);
        return;
    }
    struct registry_stat stat;
    bool index = deb_dists(path) == path;
    if (index && registry_stat(worker_of(req)->registry, &req->arena, repo, path, &stat) == ERR_NOT_FOUND &&
        deb_empty_get(req, repo, path))
        return;
    if (index && strstr(path, "/by-hash/"))
        http_set_header(req, "Cache-Control", "max-age=31536000, immutable");
    if (!suite_get(req, repo, path, reply_fail))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* A binary package needs no file name: `curl -T FILE URL/COMPONENT` sends none. */
static const struct publish *kind_of(const char *path)
{
    const struct publish *kind = deb_upload_kind(path_file_name(path));

    return kind ? kind : &deb_binary;
}

/* `?suite=` and `?component=` are as good as a path. */
static void deb_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *suite = query_get(a, req->query, "suite"), *component = query_get(a, req->query, "component");
    struct deb_place place = deb_place_of(a, json_object_get(repo->config, "repo"), repo->name, path);

    if ((suite && !deb_word(suite)) || (component && !is_folder(component))) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "'suite' and 'component' can only contain letters, digits, '.', '_', '+' and '-'");
        return;
    }
    const char *target = arena_printf(a, "dists/%s/%s/%s", suite ? suite : place.suite,
                                      component ? component : place.component, path_file_name(path));
    const struct publish *kind = kind_of(path);
    if (kind == &deb_changes)
        deb_changes_put(req, repo, target);
    else if (kind == &deb_source && agent_has(req, AGENT_UPLOADS_DESCRIPTION_FIRST))
        package_publish(req, repo, target, &deb_source_early);
    else
        package_publish(req, repo, target, kind);
}

static void deb_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    package_remove(req, repo, path, false, reply_changed);
}

/* --- the format --- */

static void deb_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, deb_get },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, deb_put },
        { HTTP_M_DELETE, REPO_DELETE, deb_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static enum err deb_check(const json_t *config, struct why *why)
{
    const json_t *suite = json_object_get(config, "suite"), *list = json_object_get(config, "architectures"),
                 *one;
    enum err e = OK;
    size_t i;

    if (strpbrk(json_get_text(config, "origin"), "\r\n") || strpbrk(json_get_text(config, "label"), "\r\n"))
        return fail_input(why, "origin", "'origin' and 'label' must each be a single line");
    if (suite && !deb_word(json_string_value(suite)))
        e = fail_input(why, "suite", "'suite' can only contain letters, digits, '.', '_', '+' and '-'");
    json_array_foreach ((json_t *)list, i, one)
        if (!e && !deb_word(json_string_value(one)))
            e = fail_input(why, "architectures",
                           "'architectures' must be a list such as [\"amd64\", \"arm64\"]");
    return e;
}

static void deb_import(struct imported *m)
{
    package_import(m, kind_of(m->path));
}

static const char *const aliases[] = { "debian", NULL };

static enum err deb_validate(const struct response *r, struct why *why)
{
    bool is_blank = r->body.size == 0 || (r->body.size == 1 && *r->text == '\n');
    const char *name = path_file_name(r->path);
    /* A list can be empty even under a compressed name, and so can the Release of a flat repository. */
    bool may_be_blank = deb_is_index(name) ||
                        (!r->copy_has_bytes && strcmp(name, "Release") == 0 && !strstr(r->path, "dists/"));

    if (is_blank && may_be_blank)
        return strcasestr(r->body.content_type, "text/html") ? response_reject(r, "it is empty", why) : OK;
    return r->body.kind && r->body.kind->content ? validate_text(r, why) : validate_mixed_format(r, why);
}

static const struct distribution distributions[] = {
    { "debian", "keyrings/debian-archive-keyring.gpg" },
    { "ubuntu", "keyrings/ubuntu-archive-keyring.gpg" },
    { 0 },
};

const struct format deb_format = {
    .name = "deb",
    .clients = &deb_clients,
    .rules.identify = identify_deb,
    .rules.variant = variant_deb,
    .rules.model = &deb_model,
    .rules.validate = deb_validate,
    .rules.signs_again = true,
    .rules.distributions = distributions,
    .rules.searches_stored_indexes = true,
    .rules.notation = &deb_notation,
    .rules.package_key = lower_case_key,
    .rules.whole_indexes = true,
    .component = "deb",
    .rules.version_compare = deb_version_compare,
    .error = reply_error_reason, /* apt shows only the reason phrase */
    .aliases = aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = deb_handle,
    .check = deb_check,
    .verifies_upstreams = true,
    .suite = &deb_suite,
    .import = deb_import,
    .import_digests = DIGEST_MD5,
    .import_places = true,
};
