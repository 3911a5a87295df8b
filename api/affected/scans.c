/* SPDX-License-Identifier: Apache-2.0 */
/* Names the images that need a scan, and stores a scanner's report:
 *
 *     receive the body -> read it in the sandbox -> scan.add, for some items at a time -> scan.store */
#include <string.h>
#include <unistd.h>

#include "api/affected/affected.h"
#include "api/input/body_file.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/format/inventory.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/registry/document.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"

enum { ITEMS_AT_ONCE = 500, IMAGES_SHOWN = 3 };

/* --- which images are due --- */

struct due_search {
    struct search_job *job;
    struct meta_reader *reader;
    const json_t *repos; /* their names; NULL: all */
    const char *image;   /* NULL: all */
    int64_t oldest_ms;
    bool wants_vulnerabilities;
    struct pull_rules pull_rules;
    struct findings_cache *cache;
    json_t *items, *digests;
    json_t *only_listed;    /* as keys: the images that need more than another list of their packages */
    json_t *blocked;        /* as keys: the images that would be due if a scanner could download them */
    struct offers **offers; /* one for each repository of the job */
};

/* An attached SBOM does not grow old, but a scanner's knowledge does. NULL: the part needs no scan. */
static const char *part_due_reason(const struct due_search *s, const struct contents_holder *h,
                                   const struct contents_part *part)
{
    int64_t scanned_ms = 0;

    if (part->unscannable)
        return NULL;
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if ((d->has_vulnerabilities || !s->wants_vulnerabilities) && d->scanned_ms > scanned_ms)
            scanned_ms = d->scanned_ms;
    if (scanned_ms)
        return scanned_ms <= s->oldest_ms ? "the scan is outdated" : NULL;
    if (part->problem)
        return part->problem;
    if (contents_part_lacks_base(h, part))
        return CONTENTS_NO_BASE;
    if (pull_rules_need_scan(s->cache, &s->pull_rules, h, part))
        return "pulls are rejected until the image is scanned";
    return s->wants_vulnerabilities ? "the image has not been scanned for vulnerabilities" : NULL;
}

static void image_name_add(json_t *names, const char *repo, const struct contents_holder *h,
                           const struct contents_part *part)
{
    json_object_set_new(names, arena_printf(h->arena, "%s/%s@%.19s", repo, h->name, part->digest),
                        json_null());
}

static void on_image(const struct contents_holder *h, void *arg)
{
    struct due_search *s = arg;
    const struct search_repo *repo = job_readable_repo(s->job, h->repo_id, h->path, h->name);

    if (!repo || h->is_deleted || (s->repos && !json_has_text(s->repos, repo->name)) ||
        (s->image && strcmp(s->image, h->name) != 0))
        return;
    for (unsigned p = h->part_count > 1 ? 1 : 0; p < h->part_count; p++) {
        const struct contents_part *part = &h->parts[p];
        const char *reason = part_due_reason(s, h, part);
        bool is_available = part->is_stored || type_is_proxy(repo->type);
        if (!reason && !part->unscannable && pull_rules_need_scan(s->cache, &s->pull_rules, h, part))
            image_name_add(s->only_listed, repo->name, h, part);
        if (!reason || !is_available || json_object_get(s->digests, part->digest))
            continue;
        if (offers_image_block(s->offers[repo - s->job->repos], s->reader, repo->id, h->name, part->digest)) {
            image_name_add(s->blocked, repo->name, h, part);
            continue;
        }
        json_object_set_new(s->digests, part->digest, json_null());
        json_array_append_new(s->items,
                              json_pack("{s:s, s:s, s:s, s:s?, s:o, s:s}", "repository", repo->name, "image",
                                        h->name, "digest", part->digest, "platform", part->platform, "tags",
                                        holder_tags_json(s->reader, h), "reason", reason));
    }
}

static void due_find(struct search_job *j, struct meta_reader *r)
{
    struct due_search *s = j->arg;

    s->reader = r;
    s->pull_rules = pull_rules_read(r, &j->arena, NULL);
    s->cache = findings_cache_new(r, &j->arena);
    job_repos_sort(j);
    s->only_listed = json_in(&j->arena, json_object());
    s->blocked = json_in(&j->arena, json_object());
    s->offers = (struct offers **)arena_alloc(&j->arena, (j->repo_count + 1) * sizeof(struct offers *));
    for (unsigned i = 0; i < j->repo_count; i++)
        s->offers[i] = offers_new(&j->arena, j->repos[i].name);
    contents_each_image(r, on_image, s);
}

static void due_answer(struct search_job *j)
{
    const struct due_search *s = j->arg;

    if (json_object_size(s->blocked))
        reply_warn(j->req, "blocked images cannot be scanned: %s",
                   json_keys_text(&j->arena, s->blocked, IMAGES_SHOWN));
    if (json_object_size(s->only_listed))
        reply_warn(j->req, "these images count as unscanned until you run " VULNERABILITY_SCAN_COMMAND ": %s",
                   json_keys_text(&j->arena, s->only_listed, IMAGES_SHOWN));
    reply_json(j->req, 200,
               json_pack("{s:O, s:I}", "items", s->items, "total", (json_int_t)json_array_size(s->items)));
}

static bool has_images(struct http_request *req, const char *name)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);

    return repo && may_part(principal_of(req), name, REPO_READ) && type_has_images(repo->type);
}

static bool wants_vulnerabilities(const struct http_request *req)
{
    return json_flag_at(req->call->query, "vulnerabilities");
}

void scans_due_get(struct http_request *req)
{
    const json_t *query = req->call->query, *max_age = json_object_get(query, "max_age");
    const char *repo = json_string_at(query, "repository");

    if (repo && !has_images(req, repo)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.100s' is not an image repository that you can read", repo);
        return;
    }
    struct search_job *j = search_job_within_reach(req);
    if (!j)
        return;
    int64_t max_age_s = max_age ? json_integer_value(max_age) : SCAN_MAX_AGE_S;
    const struct due_search s = { .job = j,
                                  .repos = repo ? repository_with_members(req, &j->arena, repo) : NULL,
                                  .image = arena_strdup_or_null(&j->arena, json_string_at(query, "image")),
                                  .oldest_ms = clock_wall_ms() - max_age_s * 1000,
                                  .wants_vulnerabilities = wants_vulnerabilities(req),
                                  .items = json_in(&j->arena, json_array()),
                                  .digests = json_in(&j->arena, json_object()) };
    j->arg = arena_memdup(&j->arena, &s, sizeof s);
    search_job_start(j, req, due_find, due_answer);
}

/* --- storing a report --- */

/* It lasts as long as its request, so that its items count as an upload until they are stored. */
struct scan_upload {
    struct request_task task;
    struct work work;
    bool is_on_pool;
    struct file_inventory inventory;
    json_t *facts;
    size_t stored; /* of the items */
    enum err err;
    struct why why;
};

static void on_scan_stored(struct http_request *req, json_t *result)
{
    const struct scan_upload *upload = req->context;

    json_object_del(upload->facts, "families");
    json_object_set_new(upload->facts, "scanned",
                        api_time(json_integer_value(json_object_get(result, "scanned_ms"))));
    reply_done(req, 200, json_incref(upload->facts));
}

/* `result` is that of the last step, or NULL. The writer's thread gets the arguments, so they are copies. */
static void items_store(struct http_request *req, json_t *result)
{
    struct scan_upload *upload = req->context;
    const json_t *items = upload->inventory.items;
    json_t *args = json_pack("{s:I}", "id", json_integer_value(json_object_get(result, "id")));

    if (result && upload->stored == json_array_size(items)) {
        bool has_vulnerabilities = json_integer_value(json_object_get(upload->facts, "vulnerabilities")) > 0;
        json_object_update_new(args, json_deep_copy(upload->facts));
        json_object_set_new(args, "vulnerabilities",
                            json_boolean(has_vulnerabilities || wants_vulnerabilities(req)));
        api_propose(req, "scan.store", args, on_scan_stored);
        return;
    }
    json_t *next = json_array();
    while (upload->stored < json_array_size(items) && json_array_size(next) < ITEMS_AT_ONCE)
        json_array_append_new(next, json_deep_copy(json_array_get(items, upload->stored++)));
    json_object_set_new(args, "items", next);
    api_propose(req, "scan.add", args, items_store);
}

/* Pool thread. */
static void report_read(struct work *work)
{
    struct scan_upload *s = container_of(work, struct scan_upload, work);
    const struct file_inventory *v = &s->inventory;
    json_t *vulnerabilities = json_in(v->arena, json_object()), *item; /* each alias has an item */
    json_int_t components = 0;
    size_t i;

    s->err = file_inventory_read(&s->inventory, &s->why);
    close(v->fd);
    if (s->err != OK)
        return;
    json_array_foreach (v->items, i, item) {
        if (strcmp(json_string_value(json_array_get(item, 0)), CONTENT_VULNERABILITY) == 0)
            json_object_set_new(vulnerabilities, json_string_value(json_array_get(item, 2)), json_null());
        else
            components++;
    }
    s->facts = json_in(v->arena,
                       json_pack("{s:s, s:I, s:I, s:I, s:s}", "tool", v->tool, "components", components,
                                 "vulnerabilities", (json_int_t)json_object_size(vulnerabilities), "dropped",
                                 (json_int_t)v->dropped, "families", contents_families(v->arena, v->items)));
    if (*v->frozen)
        json_object_set_new(s->facts, "frozen", json_string(v->frozen));
}

static void on_report_read(struct work *work)
{
    struct scan_upload *s = container_of(work, struct scan_upload, work);
    struct http_request *req = s->task.req;

    s->is_on_pool = false;
    if (!req) {
        task_free(&s->task);
    } else if (s->err != OK) {
        reply_fail(req, s->err, &s->why);
    } else {
        json_object_set_new(s->facts, "digest", json_string(req->params[0]));
        items_store(req, NULL);
    }
}

static void on_request_end(void *task)
{
    struct scan_upload *s = task;

    if (!s->is_on_pool)
        task_free(&s->task);
}

static void on_report(struct http_request *req, int fd, size_t size)
{
    struct scan_upload *s = req->context = task_begin(sizeof *s, req, on_request_end);

    s->inventory =
        (struct file_inventory){ .arena = &s->task.arena, .fd = fd, .size = size, .is_scan = true };
    s->is_on_pool = true;
    work_submit_parser(WORK_UPLOADS, (struct work_input){ .parsed = size }, &s->work, &worker_of(req)->loop,
                       report_read, on_report_read);
}

static bool is_digest(const char *text, const char *prefix, size_t digits)
{
    size_t start = strlen(prefix);

    return strncmp(text, prefix, start) == 0 && strlen(text) == start + digits &&
           strspn(text + start, "0123456789abcdef") == digits;
}

void scans_put(struct http_request *req)
{
    if (!may_everywhere(req)) /* the report holds for every copy of the image */
        return;
    if (!is_digest(req->params[0], "sha256:", 64) && !is_digest(req->params[0], "sha512:", 128)) {
        reply_fail_text(req, ERR_NOT_FOUND, "expected a manifest digest: sha256: followed by 64 hex digits");
        return;
    }
    body_file_receive(req, on_report);
}
