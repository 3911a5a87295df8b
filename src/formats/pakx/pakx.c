/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pakx/pakx.c: the registry API of pakx below /REPOSITORY/api/v1.
 * Not here: uploads, proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/common/fields.h"
#include "src/formats/pakx/pakx.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "pantera/registry/package_owner.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define API "api/v1/"
#define BUNDLE_BYTES MIB(50)
enum { URL_SECONDS = 300, DESCRIPTION_LIMIT = 1024, SPONSORS_MOST = 5 };

/* --- errors: {"error": "kebab-case"}, and our explanation --- */

static const char *error_word(struct http_request *req, const struct reply_error *e)
{
    if (e->cause == CAUSE_USER_ERASED)
        return "user-deleted";
    switch (e->status) {
    case 400: return "invalid";
    case 409: return "version-exists";
    case 413: return "too-large";
    case 500: return "internal";
    default: break;
    }
    char *word = arena_strdup(&req->arena, err_code(e->err));
    for (char *c = word; *c; c++)
        *c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
    return word;
}

void pakx_error(struct http_request *req, struct reply_error *e)
{
    json_t *body = json_pack("{s:s, s:o}", "error", error_word(req, e), "detail", reply_error_message(e));

    if (e->status == 413)
        json_object_set_new(body, "maxBytes", json_integer(BUNDLE_BYTES));
    reply_error_body(req, e, body);
}

/* --- rate limits: the first row that fits --- */

static const struct limited {
    unsigned methods;
    const char *path; /* what the path after "api/v1/" begins with */
    struct rate rate;
    bool by_user;
} limits[] = {
    { HTTP_M_GET, "health", { "pakx health", 120, 60, RATE_STANDARD }, false },
    { HTTP_M_GET, "packages/", { "pakx package", 120, 60, RATE_STANDARD }, false },
    { HTTP_M_GET, "packages", { "pakx search", 60, 60, RATE_STANDARD }, false },
    { HTTP_M_POST, "packages", { "pakx register", 20, 200, RATE_STANDARD }, true },
    { HTTP_M_GET, "whoami", { "pakx whoami", 120, 60, RATE_STANDARD }, true },
    { HTTP_M_GET, "me/export", { "pakx export", 5, 150, RATE_STANDARD }, true },
    { HTTP_M_POST, "me/delete", { "pakx delete", 3, 24 * 3600, RATE_STANDARD }, true },
    { HTTP_M_GET | HTTP_M_HEAD | HTTP_M_POST | HTTP_M_PUT | HTTP_M_DELETE,
      "",
      { "pakx", 120, 60, RATE_STANDARD },
      true },
    { 0 },
};

/* False: too many requests, and the response has been sent. */
static bool count(struct http_request *req, const char *path)
{
    const struct limited *l = limits;
    struct why why;

    if (strncmp(path, API, strlen(API)) == 0)
        path += strlen(API);
    while (l[1].methods && (!(l->methods & req->method) || strncmp(path, l->path, strlen(l->path)) != 0))
        l++;
    enum err e = auth_rate(req, &l->rate, l->by_user ? req->user : NULL, &why);
    if (e)
        reply_fail(req, e, &why);
    return !e;
}

/* Errors before the repository is known have this form too, whatever exists. */
static void pakx_refused(struct http_request *req, enum err e)
{
    static const char *const paths[] = { "/" API "packages", "/" API "whoami", "/" API "me/",
                                         "/" API "tokens", "/" API "health" };
    static const struct rate strangers = { "pakx strangers", 30, 60, RATE_STANDARD };
    struct why why;

    for (unsigned i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strstr(req->target, paths[i])) {
            req->error_form = pakx_error;
            (void)!auth_rate(req, &strangers, NULL, &why); /* the answer is an error anyway */
            return;
        }
}

/* --- bodies --- */

struct body {
    void (*then)(struct http_request *req, json_t *body);
};

static void on_body(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct why why = { "" };
    json_t *body = NULL;

    if (!e) {
        budget_begin_on_loop(size);
        body = json_in(&req->arena, json_read(data, size, 0, NULL));
        e = budget_end(OK, "the request body", &why);
    }
    if (e)
        reply_fail(req, e, &why);
    else if (!json_is_object(body))
        reply_fail_text(req, ERR_BAD_REQUEST, "expected a JSON object");
    else
        ((const struct body *)arg)->then(req, body);
}

void pakx_body(struct http_request *req, void (*then)(struct http_request *req, json_t *body))
{
    struct body *b = arena_alloc(&req->arena, sizeof *b);

    b->then = then;
    http_body_collect(req, MIB(1), on_body, b);
}

/* --- the registration of a package --- */

static const struct document_kind registration_kind = { .name = "pakx-registration",
                                                        .limit = KIB(64),
                                                        .compose = document_pass };

static struct document registration(struct arena *a, const char *package)
{
    return (struct document){ .kind = &registration_kind,
                              .path = pakx_ownership.registration_path(a, package),
                              .package = package };
}

struct registering { /* the request's memory */
    struct repo_ref repo;
    const char *package, *version;
    json_t *body; /* of a POST */
    json_t *known;
    /* Runs when the registration is known and the caller may change the package. */
    void (*then)(struct http_request *req, const struct repo *repo, struct registering *r);
    bool mended; /* the registration was lost */
};

static void registered(struct http_request *req, enum err e, const struct why *why)
{
    const struct registering *r = req->context;
    const char *name = strchr(r->package, '/') + 1;

    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, r->known ? 200 : 201,
                   json_pack("{s:s, s:s%, s:s, s:O, s:b}", "id", r->package, "owner", r->package,
                             (size_t)(name - 1 - r->package), "name", name, "kind",
                             json_object_get(r->body, "kind"), "created", r->known == NULL));
}

static enum err registration_write(struct upload *u, const char *data, size_t size, struct buf *ret,
                                   struct why *why)
{
    (void)data, (void)size, (void)why;
    return buf_puts(ret, u->format);
}

static void registration_save(struct http_request *req, const struct repo *repo, struct registering *r)
{
    static const struct package_document document = { "application/json", KIB(64), registration_write };
    static const char *const keys[] = { "description", "sponsors" };
    const json_t *stored = json_object_get(r->known, "kind");

    if (stored && !json_equal(stored, json_object_get(r->body, "kind"))) {
        reply_done(req, 409,
                   json_pack("{s:s, s:O, s:O, s:s}", "error", "kind-mismatch", "stored", stored, "received",
                             json_object_get(r->body, "kind"), "hint", "publish it under another name"));
        return;
    }
    json_t *value = json_pack("{s:O, s:s}", "kind", json_object_get(r->body, "kind"), "publisher", req->user);
    for (unsigned i = 0; i < 2; i++) { /* what the request leaves out stays */
        json_t *sent = json_object_get(r->body, keys[i]), *old = json_object_get(r->known, keys[i]);
        if (sent || old)
            json_object_set(value, keys[i], sent ? sent : old);
    }
    if (json_object_get(r->known, "publisher"))
        json_object_set(value, "publisher", json_object_get(r->known, "publisher"));
    struct upload *u = package_change(req, repo, registered);
    u->package = arena_strdup(&u->arena, r->package);
    u->document = registration(&u->arena, r->package).path;
    u->format = (void *)(uintptr_t)json_text(&u->arena, value);
    package_change_run(u, &document);
}

/* --- publishing --- */

static void publish_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    const struct registering *r = req ? req->context : NULL;

    (void)repo;
    u->format = r && r->known ? json_in(&u->arena, json_deep_copy(r->known)) : NULL;
}

static void registration_to_inspect(struct parcel *p, struct upload *u)
{
    json_t *registration = u->format;

    parcel_json(p, &registration);
    u->format = registration;
}

static void published(struct http_request *req, const struct upload *u)
{
    struct registry *registry = worker_of(req)->registry;
    /* A signature holds for the repository in its URL, which can be a group in front of u->repo. */
    const struct repo *addressed = req->base ? registry_repo(registry, path_file_name(req->base)) : NULL;
    const struct repo *repo = addressed ? addressed : registry_repo(registry, u->repo);
    const char *path = pakx_file(&req->arena, u->package, u->release.version);
    char sum[65];

    if (!repo) {
        reply_fail(req, ERR_NOT_FOUND, NULL);
        return;
    }
    hex_encode(u->digests->sha256, 32, sum);
    reply_done(req, 201,
               json_pack("{s:s++, s:s, s:s, s:I, s:s, s:s}", "id", u->package, "@", u->release.version,
                         "version", u->release.version, "sha256", sum, "sizeBytes", (json_int_t)u->file_size,
                         "tarballKey", path, "tarballUrl",
                         registry_signed_url(req, repo, HTTP_M_GET | HTTP_M_HEAD, path, URL_SECONDS)));
}

const struct publish pakx_publish = {
    .body = PUBLISH_FILE,
    .file_limit = BUNDLE_BYTES,
    .begin = publish_begin,
    .inspect = pakx_inspect,
    .to_inspect = registration_to_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void registration_read(struct http_request *req, const struct repo *repo, struct registering *r);

static void on_mended(struct http_request *req, enum err e, const struct why *why)
{
    struct registering *r = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);

    r->mended = true;
    if (e || !repo)
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
    else
        registration_read(req, repo, r);
}

static void on_known(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    struct registering *r = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);
    struct why refusal;

    if (e == ERR_IO && repo && !r->mended) {
        req->context = r;
        pakx_registration_mend(req, repo, registration(&req->arena, r->package).path, on_mended);
        return;
    }
    if ((e && e != ERR_NOT_FOUND) || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    r->known = e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL));
    req->context = r;
    if (registry_owner_check(req, repo, r->package, &refusal))
        reply_fail(req, ERR_FORBIDDEN, &refusal);
    else
        r->then(req, repo, r);
}

static void publish(struct http_request *req, const struct repo *repo, struct registering *r)
{
    package_publish(req, repo, arena_printf(&req->arena, "%s/%s", r->package, r->version), &pakx_publish);
}

static void registration_read(struct http_request *req, const struct repo *repo, struct registering *r)
{
    struct document d = registration(&req->arena, r->package);

    r->repo = repo_ref_of(repo);
    registry_document_read(req, repo, &d, on_known, r);
}

/* pakx's own registry refuses other types. Clients of ours rely on any type, and the bytes are checked. */
static void content_type_warn(struct http_request *req)
{
    static const char gzip[] = "application/gzip";
    const char *type = http_header(req, "content-type");

    if (!type || strcspn(type, "; \t") != strlen(gzip) || strncasecmp(type, gzip, strlen(gzip)) != 0)
        http_set_header(req, "Warning", "299 - \"the Content-Type of a bundle should be application/gzip\"");
}

static void put(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct registering *r = arena_alloc(&req->arena, sizeof *r);

    if (!pakx_word_valid(values[0]) || !pakx_word_valid(values[1]) || !pakx_word_valid(values[2])) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "owner, name and version can only contain letters, digits, '.', '_', '+' and '-'");
        return;
    }
    *r = (struct registering){ .package = pakx_package(&req->arena, values[0], values[1]),
                               .version = values[2],
                               .then = publish };
    content_type_warn(req);
    registration_read(req, repo, r);
}

static void register_body(struct http_request *req, json_t *body)
{
    struct registering *r = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);
    const char *name = json_string_value(json_object_get(body, "name"));
    const char *kind = pakx_kind(json_string_value(json_object_get(body, "kind")));
    const json_t *text = json_object_get(body, "description"), *sponsors = json_object_get(body, "sponsors");
    const char *owner = req->user ? req->user : "";

    if (!name || !pakx_word_valid(name) || !kind || (text && !json_is_null(text) && !json_is_string(text)) ||
        (json_is_string(text) && json_string_length(text) > DESCRIPTION_LIMIT) ||
        (sponsors && (!json_is_array(sponsors) || json_array_size(sponsors) > SPONSORS_MOST))) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "expected {\"name\": string, \"kind\": \"skill\", ..., \"description\"?: at most %d "
                        "bytes, \"sponsors\"?: at most %d}",
                        DESCRIPTION_LIMIT, SPONSORS_MOST);
    } else if (!pakx_word_valid(owner)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "the user name '%.60s' cannot be used as a package owner",
                        owner);
    } else if (!repo) {
        reply_fail(req, ERR_NOT_FOUND, NULL);
    } else {
        json_object_set_new(body, "kind", json_string(kind));
        r->body = body;
        r->package = pakx_package(&req->arena, owner, name);
        registration_read(req, repo, r);
    }
}

static void post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct registering *r = arena_alloc(&req->arena, sizeof *r);

    (void)values;
    *r = (struct registering){ .repo = repo_ref_of(repo), .then = registration_save };
    req->context = r;
    pakx_body(req, register_body);
}

/* --- deprecating --- */

static void deprecated(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "deprecated", 1));
}

static void deprecation_save(struct http_request *req, const struct repo *repo, struct registering *r)
{
    char now[32];

    package_set_state(req, repo,
                      &(struct package_state){ .package = r->package,
                                               .version = r->version,
                                               .state = RELEASE_DEPRECATED,
                                               .reason = clock_rfc3339(clock_wall_ms(), now) },
                      deprecated);
}

static void deprecate(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct registering *r = arena_alloc(&req->arena, sizeof *r);

    *r = (struct registering){ .package = pakx_package(&req->arena, values[0], values[1]),
                               .version = values[2],
                               .then = deprecation_save };
    registration_read(req, repo, r);
}

/* --- the index of a package --- */

static enum err bundle_locate(const struct document_source *index, const struct file_want *want,
                              struct arena *a, struct file_facts *ret, struct why *why);

static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "id",        "kind",     "description", "sponsors",
                                         "createdAt", "versions", NULL };

    json_fields_read(u, s, known);
}

static const struct document_kind bundle_index = {
    PACKAGE_INDEX("pakx-index", MIB(32)), .parse = pakx_parse,          .render = pakx_render,
    .read_fields = fields_read,           PACKAGE_DATES(bundle_locate),
};

static struct document index_document(struct arena *a, const char *package)
{
    return (struct document){ .kind = &bundle_index,
                              .path = arena_printf(a, ".index/%s", package),
                              .package = package,
                              .url_path = arena_printf(a, API "packages/%s", package) };
}

static void on_registration(struct http_request *req, enum err e, const struct why *why, const char *data,
                            size_t size, void *arg)
{
    json_t *known = e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL));

    if (e)
        reply_fail(req, e, why);
    else
        reply_json(req, 200,
                   json_pack("{s:s, s:O?, s:O?, s:[]}", "id", arg, "kind", json_object_get(known, "kind"),
                             "description", json_object_get(known, "description"), "versions"));
}

/* Short-lived URLs, because clients download bundles without credentials. */
static void url_add(struct http_request *req, const struct repo *repo, const char *package, json_t *version)
{
    const char *path =
        pakx_file(&req->arena, package, json_string_value(json_object_get(version, "version")));

    json_object_set_new(
        version, "tarballUrl",
        json_string(registry_signed_url(req, repo, HTTP_M_GET | HTTP_M_HEAD, path, URL_SECONDS)));
}

static void on_index(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    const struct registering *r = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);
    json_t *index = e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL)), *one, *found = NULL;
    size_t i;

    if (e == ERR_NOT_FOUND && !r->version && repo && repository_kind(repo) == REPO_LOCAL) {
        /* A package can be registered and have no version yet. */
        struct document d = registration(&req->arena, r->package);
        registry_document_read(req, repo, &d, on_registration, (void *)(uintptr_t)r->package);
        return;
    }
    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    json_array_foreach (json_object_get(index, "versions"), i, one) {
        if (r->version && strcmp(json_string_value(json_object_get(one, "version")), r->version) != 0)
            continue;
        url_add(req, repo, r->package, one);
        found = one;
    }
    http_set_header(req, "Cache-Control", "no-store");
    if (r->version && !found)
        reply_fail_text(req, ERR_NOT_FOUND, "'%.150s' has no version %.64s", r->package, r->version);
    else
        reply_json(req, 200, json_incref(r->version ? found : index));
}

/* With a version also a deprecated one, because lock files name it. */
static void index_get(struct http_request *req, const struct repo *repo, const char *const *values,
                      const char *version)
{
    struct registering *r = arena_alloc(&req->arena, sizeof *r);

    *r = (struct registering){ .repo = repo_ref_of(repo),
                               .package = pakx_package(&req->arena, values[0], values[1]),
                               .version = version };
    struct document d = index_document(&req->arena, r->package);
    d.variant = version ? "all" : NULL;
    registry_document_read(req, repo, &d, on_index, r);
}

static void package_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    index_get(req, repo, values, NULL);
}

static void version_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    index_get(req, repo, values, values[2]);
}

/* --- files: upstream tells in another document where they are, for a few minutes --- */

static const struct document_kind version_kind = { .name = "pakx-version",
                                                   .limit = KIB(64),
                                                   .compose = document_pass };
DOCUMENT_NAMED(version_kind);

static enum err bundle_locate(const struct document_source *index, const struct file_want *want,
                              struct arena *a, struct file_facts *ret, struct why *why)
{
    if (want->index->kind != &version_kind) {
        struct document *d = arena_alloc(a, sizeof *d);
        const char *path = arena_printf(a, "%s/%s", want->package, want->version);
        enum err e = package_locate(index, want, a, ret, why);
        /* Its own path for each few minutes, because a cached URL would have expired. */
        *d = (struct document){ .kind = &version_kind,
                                .path = arena_printf(a, ".urls/%s.%lld", path,
                                                     (long long)(clock_wall_ms() / (URL_SECONDS * 500))),
                                .url_path = arena_printf(a, API "packages/%s", path) };
        ret->next = d;
        return e;
    }
    const json_t *version = json_in(a, json_read(index->data, index->size, 0, NULL));
    ret->url = json_string_value(json_object_get(version, "tarballUrl"));
    return ret->url ? OK
                    : fail(why, ERR_UPSTREAM, "the upstream provides no download URL for %.100s", want->path);
}

static void file_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    const char *package = pakx_package(a, values[0], values[1]), *path = pakx_file(a, package, values[2]);
    struct document index = index_document(a, package);
    struct file_want want = { .path = path,
                              .package = package,
                              .version = values[2],
                              .content_type = "application/gzip",
                              .index = &index,
                              .locate = bundle_locate };

    if (strcmp(strrchr(path, '/') + 1, values[3]) != 0)
        reply_fail_text(req, ERR_NOT_FOUND, "file not found");
    else
        registry_file(req, repo, &want, reply_fail);
}

/* --- search, health --- */

static void found(struct http_request *req, json_t *packages, int64_t total)
{
    const char *kind = pakx_kind(query_get(&req->arena, req->query, "kind"));
    json_t *list = json_array(), *one;
    size_t i;

    (void)total;
    json_array_foreach (packages, i, one)
        if (!kind || strcmp(json_string_value(json_object_get(one, "kind")), kind) == 0)
            json_array_append(list, one);
    reply_done(req, 200, json_pack("{s:o}", "packages", list));
}

static void search(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *query = query_get(&req->arena, req->query, "q");

    (void)values;
    package_search(req, repo,
                   &(struct package_search){
                       .words = package_search_words(&req->arena, query ? query : ""),
                       .limit = query_number(&req->arena, req->query, "limit", 20, 100),
                       .newest_first = !query || !*query,
                       .describe = pakx_describe,
                       .answer = found,
                   });
}

/* Who gets here has passed the check that this node is current. */
static void health(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    reply_json(req, 200,
               json_pack("{s:s, s:I, s:s, s:{s:{s:b, s:i}}}", "status", "ok", "uptimeSec",
                         (json_int_t)(clock_uptime_ms() / 1000), "version", PANTERA_VERSION, "checks", "db",
                         "ok", 1, "latencyMs", 0));
}

/* --- the format --- */

static void pakx_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, API "health", health },
        { READ, REPO_READ, API "packages", search },
        { HTTP_M_POST, REPO_WRITE, API "packages", post },
        { READ, REPO_READ, API "packages/:owner/:name", package_get },
        { READ, REPO_READ, API "packages/:owner/:name/:version", version_get },
        { HTTP_M_PUT, REPO_WRITE, API "packages/:owner/:name/:version", put },
        { HTTP_M_DELETE, REPO_WRITE, API "packages/:owner/:name/:version", deprecate },
        { READ, REPO_READ, ":owner/:name/:version/:file", file_get },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static void pakx_import(struct imported *m)
{
    const struct repo *repo = imported_repo(m);
    struct why refusal;

    if (!repo || !m->req) /* without the request, the caller's rights are not known */
        imported_end(m, ERR_NOT_FOUND, NULL);
    else if (registry_owner_check(m->req, repo, pakx_ownership.package_of(&m->arena, m->path), &refusal))
        imported_end(m, ERR_FORBIDDEN, &refusal);
    else
        package_import(m, &pakx_publish);
}

static const struct account_route account_routes[] = {
#include "src/formats/pakx/routes.def"
    { 0 },
};

const struct notation pakx_notation = { NODE_SEMVER, .name_example = "team/skill@1.3.0" };

/* SKILL.md begins with YAML between two lines "---". The text behind it serves if there is no readme. */
static void from_front_matter(struct package_contents *c, char *text, const char *key)
{
    char *end = strncmp(text, "---", 3) == 0 ? strstr(text, "\n---") : NULL;

    if (!c->readme.text.length)
        (void)buf_puts(&c->readme.text, end ? end + 4 : text);
    if (!end)
        return;
    *end = 0;
    contents_from_yaml(c, text, key);
}

const struct format_clients pakx_clients = {
    .name_always = NAME_TWO_SEGMENTS,
    .name_seldom = NAME_WITH_VERSION,
    .index_path = "api/v1/packages/{name}",
    .contents = { { "*gz", NULL, "SKILL.md", from_front_matter, .key = "dependencies" } },
    .pull = "pakx add skills {name}@{version}\n"
            "pakx install --pakx-base-url \"$(cat ~/.pakx/pantera-{id}.url)\"{if_named}",
    .upstream = { .indexes = { { "api/v1/packages", { "\"packages\"" } } }, .surplus = { "/api/v1" } },
    .nexus = "pakx",
    .artifactory = "Generic",
    .has_other_urls = true,
};

const struct format pakx_format = {
    .name = "pakx",
    .clients = &pakx_clients,
    .rules.identify = identify_release,
    .rules.variant = variant_single,
    .rules.model = &pakx_model,
    .rules.validate = validate_json_format,
    .rules.notation = &pakx_notation,
    .rules.ownership = &pakx_ownership,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .keys =
        KEY_IN_PATH, /* the client installs without credentials, but accepts a path in the registry's URL */
    .rules.version_compare = semver_compare,
    .error = pakx_error,
    .handle = pakx_handle,
    .account_routes = account_routes,
    .admit = count,
    .refused = pakx_refused,
    .import = pakx_import,
};
