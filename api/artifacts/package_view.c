/* SPDX-License-Identifier: Apache-2.0 */
/* Shows one package of a repository, in one form for all formats. The metadata has the files of a package,
 * the packages engine what its publisher says (package_about), and the policy which versions are blocked.
 *
 * A package's name can contain slashes, and proxies in front of this server change encoded ones. So the name
 * is the end of the path, and the version a parameter. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/artifacts/artifacts.h"
#include "api/artifacts/package_contents.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/work.h"
#include "pantera/format/inventory.h"
#include "pantera/format/view.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/artifacts/completion.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/packages/model.h"
#include "pantera/packages/package.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/verdict.h"

enum { FILES_MOST = 1000 };
#define OPENED_MOST MIB(16) /* larger files are not unpacked for a page */

static void set_date(json_t *object, const char *name, int64_t ms)
{
    char text[32];

    if (ms > 0)
        json_object_set_new(object, name, json_string(clock_rfc3339(ms, text)));
}

static void set_text(json_t *object, const char *name, const char *text)
{
    if (text && *text)
        json_object_set_new(object, name, json_string(text));
}

static void add_number(json_t *object, const char *name, int64_t n)
{
    json_object_set_new(object, name, json_integer(json_integer_value(json_object_get(object, name)) + n));
}

static void set_refusal(json_t *object, const struct cooldown_verdict *verdict)
{
    if (verdict->allowed)
        return;
    json_t *blocked = json_pack("{s:s}", "reason", verdict->reason);
    set_date(blocked, "until", verdict->until_ms);
    json_object_set_new(object, "blocked", blocked);
}

struct view {
    struct repo_ref asked, member; /* a group, and its member that is being read */
    struct repo_ref *rest, *end;   /* the members after that one */
    struct repo_ref holder;        /* the member that `page` names */
    struct written wanted;         /* as the caller has spelled it */
    json_t *page;                  /* of the members that have been read, or NULL */
    const char *package, *version; /* version NULL: all */
    const struct meta_format *rules;
    struct package_file_row *files;
    unsigned file_count;
    bool has_more;    /* there are older files than `files` */
    bool brief;       /* the caller wants only the summary */
    json_t *images;   /* of a format that has images, or NULL */
    json_t *versions; /* by name */
    json_t *released; /* by version: the time that upstream gives, in ms; the cooldown judges by it */
};

/* The object about a version; NULL: the caller did not ask for it. */
static json_t *version_of(const struct view *v, const char *version)
{
    json_t *item = json_object_get(v->versions, version);

    if (item || (v->version && (json_object_size(v->versions) || !version_is(v->rules, version, v->version))))
        return item;
    item = json_pack("{s:s}", "version", version);
    json_object_set_new(v->versions, version, item);
    return item;
}

/* Files that describe others, such as a wheel's metadata, have the package's name and no version. */
static bool has_versions(const struct view *v)
{
    for (unsigned i = 0; i < v->file_count; i++)
        if (*v->files[i].version)
            return true;
    return false;
}

static void released_set(const struct view *v, const char *version, int64_t ms)
{
    if (ms <= 0)
        return;
    json_object_set_new(v->released, version, json_integer(ms));
    set_date(json_object_get(v->versions, version), "published", ms);
}

/* The time of caching says nothing about the age of a version. */
static void upstream_dates_add(struct http_request *req, const struct repo *member, const struct view *v)
{
    struct upstream_row row;

    for (unsigned i = 0; repository_kind(member) == REPO_PROXY && i < v->file_count; i++)
        if (json_object_get(v->versions, v->files[i].version) &&
            !upstream_row_get(worker_of(req)->reader, &req->arena, member->id, v->files[i].path, &row))
            released_set(v, v->files[i].version, row.released_ms);
}

/* The oldest file tells who published a version, and when: files are sorted by date, newest first. */
static void files_add(struct http_request *req, const struct repo *asked, const struct repo *member,
                      const struct view *v)
{
    bool versioned = has_versions(v) || json_array_size(v->images); /* a proxy's layers have no version */
    bool has_allowed_file = false;
    struct stored_policy *policy = stored_policy_on_loop(worker_of(req)->registry, &req->arena, member);

    for (unsigned i = 0; i < v->file_count; i++) {
        const struct package_file_row *f = &v->files[i];
        if (versioned && !*f->version)
            continue;
        json_t *item = version_of(v, f->version), *list = json_object_get(item, "files"), *file;
        set_date(item, "published", f->created_ms);
        set_text(item, "by", f->owner);
        add_number(item, "size", f->size);
        add_number(item, "downloads", f->downloads);
        if (!v->version)
            continue;
        if (f->owner && !json_object_get(item, "origin"))
            json_object_set(item, "origin",
                            trust_origin_of(worker_of(req)->reader, &req->arena, f->owner, v->member.name,
                                            f->path, f->digests.sha256));
        if (!list)
            json_object_set_new(item, "files", list = json_array());
        file = json_pack("{s:s, s:s, s:I, s:o}", "path", f->path, "name", path_file_name(f->path), "size",
                         (json_int_t)f->size, "checksums", artifacts_checksums(&f->digests));
        set_date(file, "published", f->created_ms);
        struct cooldown_verdict verdict = stored_file_verdict(policy, v->package, f);
        set_refusal(file, &verdict);
        bool is_first_allowed = verdict.allowed && !has_allowed_file;
        if (is_first_allowed || !json_array_size(list))
            json_object_set_new(item, "install", artifacts_install(req, asked, f->path, NULL, NULL));
        has_allowed_file |= verdict.allowed;
        json_array_append_new(list, file);
    }
}

/* An incomplete version stays on the page, so that people can find and delete it. */
static void incomplete_mark(struct http_request *req, const struct repo *member, const struct view *v)
{
    json_t *complete = json_in(&req->arena, json_object()); /* by version */
    const char *version;
    json_t *is_complete;

    for (const struct package_file_row *f = v->files; f < v->files + v->file_count; f++)
        if (!json_is_true(json_object_get(complete, f->version)))
            json_object_set_new(
                complete, f->version,
                json_boolean(release_is_complete(worker_of(req)->reader, member->id, member->type, f->path)));
    json_object_foreach (complete, version, is_complete) {
        json_t *item = json_object_get(v->versions, version);
        if (!item || json_is_true(is_complete))
            continue;
        json_object_set_new(item, "incomplete", json_true());
        json_object_set_new(item, VERSION_UNLISTED, json_true());
        if (v->version)
            json_object_set_new(item, "install", json_array());
    }
}

/* The file of a tag is only its manifest, so the size comes from the image. A proxy has no file for a tag. */
static void image_version_add(struct http_request *req, const struct repo *asked, const struct view *v,
                              const json_t *image, const char *version)
{
    json_t *item = version_of(v, version);

    if (!item)
        return;
    json_object_set(item, "digest", json_object_get(image, "digest"));
    json_object_set(item, "size", json_object_get(image, "size"));
    if (!v->version || json_array_size(json_object_get(image, "tags"))) /* else it may be a platform */
        json_object_set(item, "kind", json_object_get(image, "kind"));
    if (!json_object_get(item, "published"))
        json_object_set(item, "published", json_object_get(image, "pushed"));
    if (v->version)
        json_object_set_new(item, "install", artifacts_image_install(req, asked, v->package, version, image));
}

static void images_add(struct http_request *req, const struct repo *asked, const struct view *v)
{
    json_t *image, *tag;
    size_t i, n;

    json_array_foreach (v->images, i, image) {
        json_array_foreach (json_object_get(image, "tags"), n, tag)
            image_version_add(req, asked, v, image, json_string_value(tag));
        image_version_add(req, asked, v, image, json_get_text(image, "digest"));
    }
}

static void releases_show(struct http_request *req, const struct repo *asked, const struct view *v,
                          const struct releases *all)
{
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        json_t *item = version_of(v, r->version);
        if (!item)
            continue;
        json_object_del(item, VERSION_UNLISTED);
        released_set(v, r->version, r->released_ms);
        set_text(item, "state", r->state == RELEASE_LISTED ? NULL : release_state_name(r->state));
        set_text(item, "reason", r->state == RELEASE_LISTED ? NULL : r->reason);
        if (v->version && !json_object_get(item, "install"))
            json_object_set_new(item, "install", artifacts_install(req, asked, NULL, v->package, r->version));
    }
}

/* A version that is blocked, or was, may have no file here. */
static void decided_add(const struct cooldown_row_of *row, void *arg)
{
    json_t *item = version_of(arg, row->version);

    if (item && !json_object_get(item, "published")) {
        set_date(item, "published", row->released_ms);
        json_object_set_new(item, VERSION_UNLISTED, json_true());
    }
}

/* Adds what the policy decides now, also about versions that are not cached. */
static void blocks_add(struct http_request *req, const struct repo *member, const struct view *v)
{
    struct stored_policy *policy = stored_policy_on_loop(worker_of(req)->registry, &req->arena, member);
    const char *version;
    json_t *item;

    json_object_foreach (v->versions, version, item) {
        const struct stored_version asked = { .package = v->package,
                                              .version = version,
                                              .released_ms =
                                                  json_integer_value(json_object_get(v->released, version)),
                                              .files = v->files,
                                              .file_count = v->file_count };
        struct version_verdict decided = stored_version_verdict(policy, &asked);
        set_refusal(item, &decided.verdict);
        if (decided.verdict.allowed && decided.blocked_files)
            json_object_set_new(item, "blockedFiles", json_integer(decided.blocked_files));
    }
}

/* A list of versions has only summaries, because findings repeat in many versions. */
static void findings_add(struct http_request *req, const struct repo *member, const struct view *v)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct findings found = findings_of_package(r, a, member->type, package_key(a, member->type, v->package));
    const char *version;
    json_t *item;

    for (unsigned i = 0; i < found.count; i++) {
        const struct finding *f = &found.items[i];
        if (!finding_applies(r, f, member->id, member->type))
            continue;
        json_object_foreach (v->versions, version, item) {
            if (!*version || !finding_covers(a, f, version))
                continue;
            finding_summarize(a, f, version, item);
            if (!v->version)
                continue;
            json_t *shown = finding_json(a, f, version);
            json_object_set_new(shown, "waived", json_boolean(finding_waived_until(r, f, member->id)));
            if (!json_object_get(item, "findings"))
                json_object_set_new(item, "findings", json_array());
            json_array_append_new(json_object_get(item, "findings"), shown);
        }
    }
}

static void contents_note(struct http_request *req, const struct repo *member, const struct view *v)
{
    const char *version;
    json_t *item;

    if (*type_versions(member->type)) {
        json_object_foreach (v->versions, version, item)
            if (*version)
                version_contents_note(item, member->id,
                                      contents_image_path(worker_of(req)->reader, &req->arena, member->id,
                                                          v->package, version));
        return;
    }
    for (unsigned i = 0; repository_kind(member) == REPO_LOCAL && i < v->file_count; i++)
        if (inventory_is_named_like_sbom(v->files[i].path))
            version_contents_note(json_object_get(v->versions, v->files[i].version), member->id,
                                  v->files[i].path);
}

static const char *text_of(const void *item, const char *key)
{
    const char *text = json_string_value(json_object_get(*(json_t *const *)item, key));

    return text ? text : "";
}

static int newest_first(const void *a, const void *b, void *arg)
{
    const struct meta_format *rules = arg;
    int order =
        rules->version_compare ? rules->version_compare(text_of(b, "version"), text_of(a, "version")) : 0;

    return order ? order : strcmp(text_of(b, "published"), text_of(a, "published"));
}

/* The highest versions first, or the newest if versions have no order. */
static json_t *versions_sort(struct arena *a, const struct meta_format *rules, json_t *versions)
{
    const char *name;
    json_t *item, *list = json_array(), **sorted;
    size_t n = 0;

    sorted = arena_alloc(a, (json_object_size(versions) + 1) * sizeof(json_t *));
    json_object_foreach (versions, name, item) {
        json_object_del(item, VERSION_UNLISTED);
        sorted[n++] = item;
    }
    qsort_r(sorted, n, sizeof(json_t *), newest_first, (void *)(uintptr_t)rules);
    for (size_t i = 0; i < n; i++)
        json_array_append(list, sorted[i]);
    return list;
}

static void tags_add(const struct view *v, json_t *tags)
{
    const char *tag;
    json_t *version;

    json_object_foreach (tags, tag, version) {
        json_t *item = json_object_get(v->versions, json_string_value(version));
        if (!json_object_get(item, "tags"))
            json_object_set_new(item, "tags", json_array());
        json_array_append_new(json_object_get(item, "tags"), json_string(tag));
    }
}

static bool has_latest_tag(const json_t *item)
{
    const json_t *tag;
    size_t i;

    json_array_foreach (json_object_get(item, "tags"), i, tag)
        if (strcmp(json_string_value(tag), "latest") == 0)
            return true;
    return false;
}

/* A bare digest or a build cache is the latest version only if there is nothing else. */
static bool is_last_resort(const json_t *item)
{
    const char *kind = json_string_at(item, "kind");

    return kind && (strchr(json_get_text(item, "version"), ':') || strcmp(kind, MANIFEST_CACHE) == 0);
}

/* The version that a client gets if it names no version. NULL: all are incomplete. */
static const char *latest_of(const struct meta_format *rules, const json_t *sorted)
{
    struct latest_claim best = { 0 };
    json_t *item;
    size_t i;

    json_array_foreach (sorted, i, item) {
        const char *version = json_get_text(item, "version");
        const struct latest_claim claim = {
            .version = version,
            .is_blocked = json_object_get(item, "blocked") || json_object_get(item, "blockedFiles"),
            .is_yanked = strcmp(json_get_text(item, "state"), release_state_name(RELEASE_YANKED)) == 0 ||
                         is_last_resort(item),
            .is_tagged = has_latest_tag(item) || (rules->versions && strcmp(version, "latest") == 0),
        };
        if (json_object_get(item, "incomplete"))
            continue;
        if (!best.version || latest_claim_compare(rules, &claim, &best) > 0)
            best = claim;
    }
    return best.version;
}

/* What the caller may do with the versions in `member`. Each route checks its permission again. */
static json_t *actions_of(struct http_request *req, const struct repo *member, const struct view *v)
{
    const struct principal *p = principal_of(req);
    const char *path = v->file_count ? v->files->path : NULL;
    json_t *actions = json_array();

    if (package_model(member->type)->can_yank && repository_kind(member) == REPO_LOCAL &&
        reach_has(reach_of(&req->arena, p, member->name, member->type, REPO_YANK), path, v->package))
        json_array_append_new(actions, json_string("yank"));
    if (repository_kind(member) == REPO_LOCAL && may(p, PERM_REPO_REMOVE) &&
        reach_has(reach_of(&req->arena, p, member->name, member->type, REPO_DELETE), path, v->package))
        json_array_append_new(actions, json_string("delete"));
    if (may(p, PERM_COOLDOWN_WRITE) && may_repo_any(p, REPO_READ))
        json_array_append_new(actions, json_string("block"));
    return actions;
}

/* --- one version also has the readme and the dependencies that are in its file --- */

struct opening {
    struct http_request *req; /* NULL: the client has gone */
    struct work work;
    const char *format; /* static */
    struct repo_ref repo;
    json_t *body, *contents;
    bool brief;
    int fd;
    char path[];
};

static void open_run(struct work *work)
{
    struct opening *o = container_of(work, struct opening, work);

    o->contents = format_contents(o->format, o->repo.name, o->path, o->fd);
    close(o->fd);
}

static void open_done(struct work *work)
{
    struct opening *o = container_of(work, struct opening, work);

    if (o->brief)
        json_object_del(o->contents, "readme");
    json_object_update_new(json_array_get(json_object_get(o->body, "versions"), 0), o->contents);
    if (o->req)
        reply_json(o->req, 200, o->body);
    else
        json_decref(o->body);
    tether_free(o);
}

static void on_file(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct opening *o = arg;

    o->fd = fd;
    if (!e && !o->req)
        close(fd);
    if (e || !o->req)
        open_done(&o->work);
    else
        work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = (size_t)size }, &o->work,
                           &worker_of(o->req)->loop, open_run, open_done);
}

/* Takes `body`. */
static void reply_with_contents(struct http_request *req, const struct repo *member, const struct view *v,
                                json_t *body)
{
    bool is_enough = v->brief && json_object_get(body, "summary");

    for (unsigned i = 0; v->version && !is_enough && i < v->file_count; i++) {
        const char *path = v->files[i].path;
        if (!format_has_contents(member->format, path) || v->files[i].size > (int64_t)OPENED_MOST)
            continue;
        struct opening *o = tether_new(sizeof *o + strlen(path) + 1);
        memcpy(o->path, path, strlen(path) + 1);
        o->format = format_find(member->format)->name;
        o->repo = repo_ref_of(member);
        o->body = body;
        o->brief = v->brief;
        tether_tie(o, req, &o->req);
        registry_fd(worker_of(req), member, o->path, OPENED_MOST, on_file, o);
        return;
    }
    reply_json(req, 200, body);
}

/* The page of one member, with unsorted versions; NULL: it has none. */
static json_t *page_make(struct http_request *req, const struct repo *asked, const struct repo *member,
                         struct view *v, const struct releases *about)
{
    struct arena *a = &req->arena;

    v->versions = json_in(a, json_object());
    v->released = json_in(a, json_object());
    files_add(req, asked, member, v);
    images_add(req, asked, v);
    if (v->images)
        package_images_describe(req, member, v->package, v->version ? NULL : v->images, v->versions);
    upstream_dates_add(req, member, v);
    cooldown_rows(worker_of(req)->reader, member->id, package_key(a, member->type, v->package), decided_add,
                  v);
    releases_show(req, asked, v, about);
    incomplete_mark(req, member, v);
    tags_add(v, about->tags);
    blocks_add(req, member, v);
    findings_add(req, member, v);
    if (!v->brief)
        contents_note(req, member, v);
    page_versions_yield(req, asked, member, v->package, v->versions);
    if (!json_object_size(v->versions))
        return NULL;
    const char *holder = may_see(principal_of(req), member->name) ? member->name : asked->name;
    json_t *page =
        json_in(a, json_pack("{s:s, s:s, s:s, s:O, s:b, s:o, s:O*}", "name", v->package, "type", asked->type,
                             "repository", holder, "versions", v->versions, "hasMore", v->has_more, "actions",
                             actions_of(req, member, v), "images", v->images));
    set_text(page, "title",
             v->file_count ? package_title(a, member->type, v->package, v->files->path) : v->package);
    set_text(page, "summary", about->summary);
    set_text(page, "readme", v->version ? NULL : about->readme);
    return page;
}

/* Of a page that has one version. */
static bool is_page_of_owner(const json_t *page)
{
    return page_version_is_owned(json_object_iter_value(json_object_iter(json_object_get(page, "versions"))));
}

static bool member_knows(struct http_request *req, const struct repo *member, struct view *v);
static bool member_next(struct http_request *req, struct view *v);

/* The address of a private feed can hold its key. Other sources are plain names. */
static void finding_sources_mask(struct arena *a, json_t *page)
{
    json_t *version, *finding;
    size_t i, k;

    json_array_foreach (json_object_get(page, "versions"), i, version) {
        json_array_foreach (json_object_get(version, "findings"), k, finding) {
            const char *source = json_get_text(finding, "source");
            if (strstr(source, "://"))
                json_object_set_new(finding, "source", json_string(url_mask(a, source)));
        }
    }
}

static void on_contents_added(struct http_request *req, void *arg)
{
    const struct view *v = arg;
    const struct repo *member = repo_ref_get(worker_of(req)->registry, &v->holder);

    if (!may(principal_of(req), PERM_COOLDOWN_READ))
        finding_sources_mask(&req->arena, v->page);
    if (json_flag_at(v->page, "hasMore"))
        api_incomplete(req, "it covers only the newest %d stored files; %s", FILES_MOST,
                       v->version ? "browse the repository's files to see the others"
                                  : "specify a version to see an older one");
    if (member)
        reply_with_contents(req, member, v, json_incref(v->page));
    else
        artifacts_missing(req, v->package);
}

static void on_about(struct http_request *req, const struct releases *about, void *arg)
{
    struct view *v = arg;
    struct registry *r = worker_of(req)->registry;
    const struct repo *asked = repo_ref_get(r, &v->asked), *member = repo_ref_get(r, &v->member);

    if (!asked || !member) {
        artifacts_missing(req, v->package);
        return;
    }
    json_t *page = page_make(req, asked, member, v, about);
    bool is_owner = v->version && page && is_page_of_owner(page);
    if (page && (!v->page || is_owner)) {
        v->page = page;
        v->holder = v->member;
    } else if (page && !v->version) {
        package_page_merge(v->page, page);
    }
    bool is_complete = v->version ? is_owner : v->page && v->brief;
    if (!is_complete && member_next(req, v))
        return;
    member = v->page ? repo_ref_get(r, &v->holder) : NULL;
    if (!member) {
        artifacts_missing(req, v->package);
        return;
    }
    if (v->version && !is_owner) /* the view has moved on to the files of later members */
        (void)member_knows(req, member, v);
    json_t *sorted = versions_sort(&req->arena, v->rules, json_object_get(v->page, "versions"));
    json_object_set_new(v->page, "versions", sorted);
    if (!v->version && *type_versions(asked->type))
        package_parts_separate(v->page);
    if (!v->version)
        set_text(v->page, "latest", latest_of(v->rules, json_object_get(v->page, "versions")));
    package_page_contents_add(req, asked->name, v->page, v->version != NULL, on_contents_added, v);
}

static void on_images(struct http_request *req, json_t *images, void *arg)
{
    struct view *v = arg;
    const struct repo *member = repo_ref_get(worker_of(req)->registry, &v->member);

    v->images = json_in(&req->arena, json_incref(images));
    if (!member || (v->brief && repository_kind(member) == REPO_PROXY)) /* upstream's index can be huge */
        on_about(req, &(struct releases){ 0 }, v);
    else
        package_about(req, member, v->package, on_about, v);
}

static void note_any(const struct cooldown_row_of *row, void *arg)
{
    (void)row;
    *(bool *)arg = true;
}

static void files_sift(const struct reach *reach, struct view *v)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < v->file_count; i++)
        if (reach_has(reach, v->files[i].path, v->package))
            v->files[kept++] = v->files[i];
    v->file_count = kept;
}

/* True if the member has files of the package, or has blocked it. Gives the view the member's spelling of the
 * name and the version. */
static bool member_knows(struct http_request *req, const struct repo *member, struct view *v)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    const char *name = v->wanted.name, *any_version = NULL;
    bool is_proxy = repository_kind(member) == REPO_PROXY, known = false;

    v->package = v->wanted.name;
    v->version = v->wanted.versions;
    v->file_count =
        package_files(r, a, member->id, member->type, &v->package, &v->version, FILES_MOST + 1, v->files);
    v->has_more = v->file_count > FILES_MOST;
    v->file_count -= v->has_more;
    if (!v->file_count && is_proxy) { /* a proxy's index also has versions that are not cached */
        known = v->version && package_files(r, a, member->id, member->type, &name, &any_version, 1, v->files);
        cooldown_rows(r, member->id, package_key(a, member->type, v->package), note_any, &known);
    }
    if (req->reach) {
        files_sift(req->reach, v);
        known = known && reach_has(req->reach, NULL, v->package);
    }
    return v->file_count || known;
}

/* The view moves on to the next group member that has the package, and on_about gets that member's data
 * later. Returns false if no remaining member has the package. */
static bool member_next(struct http_request *req, struct view *v)
{
    while (v->rest < v->end) {
        const struct repo *member = repo_ref_get(worker_of(req)->registry, v->rest++);
        /* A proxy without files of the package may have its index, and then answers before later members. */
        if (member && (member_knows(req, member, v) ||
                       (repository_kind(member) == REPO_PROXY && reach_has(req->reach, NULL, v->package)))) {
            v->member = repo_ref_of(member);
            format_images(req, member, v->package, v->version, on_images, v);
            return true;
        }
    }
    return false;
}

static bool members_begin(struct http_request *req, const struct repo *repo, struct written wanted,
                          struct view *v)
{
    const struct repo **members =
        registry_package_members(worker_of(req)->registry, &req->arena, repo, wanted.name);
    size_t count = 0;

    for (v->rest = NULL; members[count]; count++) {
        v->rest = arena_grow(&req->arena, v->rest, count, sizeof *v->rest);
        v->rest[count] = repo_ref_of(members[count]);
    }
    v->wanted = wanted;
    while (count && !member_knows(req, members[count - 1], v))
        count--;
    if (!count)
        return false;
    v->end = v->rest + count;
    return member_next(req, v);
}

void packages_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    struct view *v = arena_alloc(&req->arena, sizeof *v);
    const char *brief = query_get(&req->arena, req->query, "brief");

    if (!repo)
        return;
    const char *version = query_get(&req->arena, req->query, "version");
    struct written typed = package_split(&req->arena, repo->type, req->rest);
    if (version)
        typed.versions = version;
    else if (typed.versions) /* a range shows all versions */
        typed.versions = version_single(&req->arena, format_rules(repo->type), typed.versions);
    v->rules = format_rules(repo->type);
    v->asked = repo_ref_of(repo);
    v->brief = brief && strcmp(brief, "true") == 0;
    v->files = arena_alloc(&req->arena, (FILES_MOST + 1) * sizeof *v->files);
    if (!members_begin(req, repo, (struct written){ req->rest, version }, v) &&
        !members_begin(req, repo, typed, v))
        artifacts_missing(req, req->rest);
}
