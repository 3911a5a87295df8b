/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/gem.c: Ruby's gems, by the compact index ("RubyGems.org API" and "Compact Index API" in the
 * guides of RubyGems), with the files that `gem install` and older clients want besides.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/gem/gem.h"

#include <string.h>

#include "pantera/archive.h"
#include "pantera/auth/account.h"
#include "pantera/auth/trust.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/packages/undated.h"
#include "pantera/registry/denied.h"
#include "pantera/reply/warnings.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

enum { FORM_MOST = 1 << 16, NAMES = 8 };
#define API "api/v1/"

/* --- indexes --- */

static enum err info_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    gem_answer_expire(sources, count, answer);
    return package_compose(q, sources, count, ret, answer, why);
}

static const struct document_kind info = {
    .name = "gem-info",
    .limit = GEM_INFO_MOST,
    .resumed = true,
    .hosted = package_hosted,
    .compose = info_compose,
    .find_package = package_find_any,
    .instead = gem_info_instead,
    .parse = gem_info_parse,
    .render = gem_info_render,
    PACKAGE_DATES(gem_locate_undated),
};

static const struct document_kind version_list = {
    .name = "gem-version-list",
    .limit = GEM_INFO_MOST,
    .hosted = package_hosted,
    .compose = info_compose,
    .find_package = package_find_any,
    .instead = gem_info_instead,
    .parse = gem_info_parse,
    .render = gem_version_list_render,
    PACKAGE_DATES(gem_locate_undated),
};

static void gem_document_send(struct http_request *req, const struct repo *repo,
                              const struct document_kind *kind, const char *name)
{
    struct document d = gem_info_document(&req->arena, kind, name);

    if (gem_name_valid(name))
        registry_document(req, repo, &d, reply_fail);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid gem name", name);
}

static void info_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    gem_document_send(req, repo, &info, values[0]);
}

/* Update bots read release dates only from here. */
static void version_list_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *name = text_without_suffix(&req->arena, values[0], ".json");

    if (name)
        gem_document_send(req, repo, &version_list, name);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", values[0]);
}

/* A repository without gems has empty lists. */
static void text_failed(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        http_reply(req, 200, "text/plain; charset=utf-8", "---\n", 4);
    else
        reply_fail(req, e, why);
}

static void specs_failed(struct http_request *req, enum err e, const struct why *why)
{
    struct buf list, packed;

    buf_init(&list, KIB(1));
    buf_init(&packed, KIB(1));
    gem_marshal_list(&list, 0);
    if (e == ERR_NOT_FOUND && !gzip_pack(list.data, list.length, &packed))
        http_reply(req, 200, "application/gzip", arena_memdup(&req->arena, packed.data, packed.length),
                   packed.length);
    else
        reply_fail(req, e, why);
    buf_free(&list);
    buf_free(&packed);
}

/* "versions" and what follows from it. The old lists are very large, so a proxy passes upstream's on unless a
 * policy applies. */
static void list_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    static const struct document_kind pass = { .name = "gem-list",
                                               .limit = GEM_LIST_MOST,
                                               .compose = document_pass };
    static const struct {
        const char *path;
        const struct document_kind *kind;
    } lists[] = { { "versions", &gem_versions },
                  { "names", &gem_names },
                  { "specs.4.8.gz", &gem_specs },
                  { "latest_specs.4.8.gz", &gem_latest_specs },
                  { "prerelease_specs.4.8.gz", &gem_early_specs } };
    enum { LISTS = sizeof lists / sizeof *lists };
    enum repo_kind kind = repository_kind(repo);
    unsigned i = 0;

    while (i < LISTS && strcmp(lists[i].path, *values) != 0)
        i++;
    if (i == LISTS) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", *values);
        return;
    }
    bool specs = strstr(*values, "specs") != NULL;
    bool has_name_rules = kind == REPO_GROUP || registry_denies_names(repo);
    bool passed = specs && !has_name_rules && !req->reach && kind == REPO_PROXY &&
                  !registry_judges(worker_of(req), repo, NULL, NULL);
    const char *path = passed ? lists[i].path : "versions";
    struct document d = { .kind = passed ? &pass : lists[i].kind,
                          .path = arena_printf(&req->arena, ".index/%s", path),
                          .url_path = path };
    if (has_name_rules)
        d.variant = registry_name_rules(worker_of(req)->registry, &req->arena, repo);
    registry_document(req, repo, &d, kind == REPO_PROXY ? reply_fail : specs ? specs_failed : text_failed);
}

/* `gem install` asks whether there is a compact index. */
static void root_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_reply(req, 200, "text/plain; charset=utf-8", "gems\n", 5);
}

/* --- files --- */

/* The file's name does not say where the gem's name ends, but a hosted repository knows. */
static struct gem_name name_of(struct http_request *req, const struct repo *repo, const char *file,
                               size_t length)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    struct gem_name names[NAMES] = { { "", "" } };
    unsigned count = gem_names_of(a, arena_strndup(a, file, length), names, NAMES);
    struct registry_stat stat;

    for (const struct repo **hosted = registry_members(r, a, repo, REPO_LOCAL); count > 1 && *hosted;
         hosted++)
        for (unsigned i = 0; i < count; i++)
            if (!registry_stat(r, a, *hosted,
                               arena_printf(a, "%s/%s/%s", names[i].name, names[i].version, file), &stat))
                return names[i];
    return names[0];
}

static void file_send(struct http_request *req, const struct repo *repo, const char *folder, const char *file,
                      const char *suffix)
{
    struct arena *a = &req->arena;
    size_t n = strlen(file), tail = strlen(suffix);
    bool good = n > tail && strcmp(file + n - tail, suffix) == 0;
    struct gem_name name = good ? name_of(req, repo, file, n - tail) : (struct gem_name){ "", "" };
    struct document index = gem_info_document(a, &info, name.name);
    struct file_want want = { .path = arena_printf(a, "%s/%s/%s", name.name, name.version, file),
                              .package = name.name,
                              .version = name.version,
                              .hidden = strcmp(suffix, ".gem") != 0,
                              .url_path = arena_printf(a, "%s/%s", folder, percent_encode(a, file, false)),
                              .content_type = "application/octet-stream",
                              .index = &index,
                              .locate = gem_locate };

    want.accompanies = text_without_suffix(a, want.path, "spec.rz"); /* NAME.gem */
    if (gem_name_valid(name.name))
        registry_file(req, repo, &want, reply_fail);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' is not a valid gem file name", file);
}

static void gem_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    file_send(req, repo, "gems", values[0], ".gem");
}

static void spec_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    file_send(req, repo, "quick/Marshal.4.8", values[0], ".gemspec.rz");
}

/* --- changes --- */

static void say(struct http_request *req, const char *text)
{
    reply_text(req, 200, text);
}

static void published(struct http_request *req, const struct upload *u)
{
    const char *number = gem_number(&req->arena, u->release.version, u->release.variant);

    say(req, arena_printf(&req->arena,
                          u->already ? "%s (%s) already exists with the same content; pushing a yanked gem "
                                       "again does not restore it"
                                     : "Successfully registered gem: %s (%s)",
                          u->package, number));
}

const struct publish gem_publish = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(2048),
    .inspect = gem_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    package_publish(req, repo, "", &gem_publish);
}

static void on_yanked(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        say(req,
            req->method == HTTP_M_DELETE ? "Successfully yanked the gem" : "Successfully listed the gem");
}

static void on_yank(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct arena *a = &req->arena;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, arg);
    const char *form = e || !size ? req->query : arena_strndup(a, data, size);
    const char *name = query_get(a, form, "gem_name"), *version = query_get(a, form, "version");
    const char *platform = query_get(a, form, "platform");

    if (e || !repo)
        reply_fail(req, e ? e : ERR_NOT_FOUND, NULL);
    else if (!name || !version || !gem_name_valid(name))
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "expected a form with gem_name, version and optionally platform");
    else
        package_set_state(req, repo,
                          &(struct package_state){ .package = name,
                                                   .version = version,
                                                   .variant = platform && *platform ? platform : GEM_PLATFORM,
                                                   .state = req->method == HTTP_M_DELETE ? RELEASE_YANKED
                                                                                         : RELEASE_LISTED },
                          on_yanked);
}

/* `gem yank` sends a form in the body of a DELETE. */
static void yank(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct repo_ref *ref = arena_alloc(&req->arena, sizeof *ref);

    (void)values;
    *ref = repo_ref_of(repo);
    http_body_collect(req, FORM_MOST, on_yank, ref);
}

static void owners(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    reply_fail_text(
        req, ERR_BAD_REQUEST,
        "gem owners are not supported; roles control who can publish to '%s', so ask an administrator",
        repo->name);
}

/* --- gem signin --- */

static void on_key(struct http_request *req, enum err e, const struct why *why,
                   const struct token_order *token)
{
    if (e && why_cause(why) == CAUSE_SECOND_FACTOR) { /* these words make gem ask for the code */
        reply_fail_text(req, e, "You have enabled multifactor authentication: %s", why->text);
    } else if (e) {
        reply_fail(req, e, why);
    } else {
        http_set_header(req, "Cache-Control", "no-store");
        say(req, token->token);
    }
}

/* The name and password of this request give an API token, which gem keeps and sends later. */
static void on_key_asked(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct arena *a = &req->arena;
    const char *header = http_header(req, "authorization"),
               *label = e ? NULL : query_get(a, arena_strndup(a, data ? data : "", size), "name");
    bool basic = header && strncasecmp(header, "Basic ", 6) == 0;
    char *name = basic ? base64_decode(a, header + 6, strlen(header + 6), &size) : NULL;
    char *colon = name ? strchr(name, ':') : NULL;

    (void)arg;
    if (!colon) {
        reply_fail_text(req, ERR_BAD_REQUEST, "send a user name and password with Basic authentication");
        return;
    }
    *colon = 0;
    account_sign_in(req,
                    &(struct account_sign_in){ .name = name,
                                               .password = colon + 1,
                                               .code = http_header(req, "otp"),
                                               .label = label && *label ? label : "gem signin" },
                    on_key);
}

static void key_ask(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_body_collect(req, FORM_MOST, on_key_asked, NULL);
}

/* --- search --- */

static json_t *describe(const struct releases *all)
{
    const struct release *best = NULL;

    for (unsigned i = 0; i < all->count; i++)
        if (all->list[i].state != RELEASE_YANKED &&
            (!best || gem_version_compare(all->list[i].version, best->version) > 0))
            best = &all->list[i];
    return best ? json_pack("{s:s, s:s, s:s?}", "name", all->package, "version", best->version, "info",
                            best->summary)
                : NULL;
}

static void found(struct http_request *req, json_t *gems, int64_t total)
{
    (void)total;
    reply_done(req, 200, json_incref(gems));
}

static void search(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *query = query_get(&req->arena, req->query, "query");

    (void)values;
    if (repository_kind(repo) == REPO_PROXY)
        registry_forward_search(req, repo, arena_printf(&req->arena, API "search.json?%s", req->query),
                                reply_fail);
    else
        package_search(
            req, repo,
            &(struct package_search){ .words = package_search_words(&req->arena, query ? query : ""),
                                      .limit = 30,
                                      .describe = describe,
                                      .answer = found });
}

/* --- the format --- */

static void gem_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, "", root_get },
        { READ, REPO_READ, "info/:name", info_get },
        { READ, REPO_READ, "gems/:file", gem_get },
        { READ, REPO_READ, "quick/Marshal.4.8/:file", spec_get },
        { HTTP_M_POST, REPO_WRITE, API "gems", publish },
        { HTTP_M_DELETE, REPO_YANK, API "gems/yank", yank },
        { HTTP_M_PUT, REPO_WRITE, API "gems/unyank", yank },
        { READ | HTTP_M_POST | HTTP_M_DELETE, REPO_READ, API "gems/:name/owners", owners },
        { READ | HTTP_M_POST | HTTP_M_DELETE, REPO_READ, API "gems/:name/owners.yaml", owners },
        { READ, REPO_READ, API "search.json", search },
        { READ, REPO_READ, API "versions/:file", version_list_get },
        { READ, REPO_READ, ":list", list_get },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static void gem_import(struct imported *m)
{
    package_import(m, &gem_publish);
}

static const char *const gem_aliases[] = { "gems", NULL };

/* --- trusted publishing, as the action rubygems/configure-rubygems-credentials asks for it --- */

static void on_exchanged(struct http_request *req, enum err e, const struct why *why,
                         const struct token_order *token)
{
    char expires[32];

    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 201,
                   json_pack("{s:s, s:s, s:[s], s:s}", "rubygems_api_key", token->token, "name",
                             "trusted publishing", "scopes", "push_rubygem", "expires_at",
                             clock_rfc3339(token->expires_ms, expires)));
}

static void exchange_body(struct http_request *req, const json_t *body)
{
    struct trust_asked asked = { .token = json_get_text(body, "jwt"),
                                 .repository = account_route_repository(req),
                                 .format = "gem" };

    trust_exchange(req, &asked, on_exchanged);
}

static void key_exchange(struct http_request *req, const struct repo *repo, const char *const *values)
{
    account_route_body(req, exchange_body);
}

static const struct account_route account_routes[] = {
#include "src/formats/gem/routes.def"
    { 0 },
};

static json_t *label_from_packed_yaml(struct arena *a, const char *packed, size_t size)
{
    json_t *label = NULL;
    struct buf text;

    buf_init(&text, MIB(16));
    if (archive_unpack(packed, size, &text, &(struct why){ "" }) == OK)
        label = label_from_yaml(a, text.data, text.length);
    buf_free(&text);
    return label;
}

static const struct package_label labels[] = {
    { "*.gem", "metadata.gz", label_from_packed_yaml, "name", "version.version" },
    { 0 },
};

const struct format gem_format = {
    .name = "gem",
    .clients = &gem_clients,
    .rules.identify = identify_gem,
    .rules.variant = variant_gem,
    .rules.model = &gem_model,
    .rules.validate = validate_mixed_format,
    .rules.labels = labels,
    .rules.notation = &gem_notation,
    .rules.version_valid = gem_version_valid,
    .rules.version_key = gem_version_key,
    .rules.version_compare = gem_version_compare,
    .aliases = gem_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .keys = KEY_ALONE,
    .error = reply_error_reason, /* gem shows only the reason phrase of a download's error */
    .handle = gem_handle,
    .account_routes = account_routes,
    .suite = &gem_suite,
    .import = gem_import,
    .import_places = true,
};
