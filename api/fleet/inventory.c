/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces an agent's inventory with the list that it has sent:
 *
 *     receive the body -> check it, and compare it with the stored list (pool) -> agent.inventory, in steps
 *
 * Nothing is written before the whole report has been checked. */
#include "pantera/meta/fleet/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "pantera/base/buf.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/memory.h"
#include "pantera/base/schema.h"
#include "pantera/base/work.h"
#include "pantera/worker/task.h"

enum { IMAGE_BYTES_MAX = 1024, CHANGES_AT_ONCE = 500 };

struct change {
    struct inventory_entry entry;
    enum { CHANGE_PUT, CHANGE_REMOVE, CHANGE_NONE } kind;
};

struct inventory_upload {
    struct request_task task;
    struct buf body;
    struct body_memory memory;
    struct work work;
    bool is_on_pool;
    const char *agent_key, *data_dir;
    const json_t *schema;
    enum err err;
    struct why why;
    const char *wrong_field; /* or NULL */

    struct agent agent;
    const char *hash;
    struct change *reported; /* sorted, without repetitions */
    unsigned reported_count;
    struct change *changes; /* additions first */
    unsigned change_count, done;
};

static void upload_free(struct inventory_upload *u)
{
    buf_free(&u->body);
    body_memory_release(&u->memory);
    task_free(&u->task);
}

/* --- checking the report; on the pool --- */

static bool is_digest(const char *text, const char *prefix, size_t digits)
{
    size_t start = strlen(prefix);

    return strncmp(text, prefix, start) == 0 && strlen(text) == start + digits &&
           strspn(text + start, "0123456789abcdef") == digits;
}

/* Anyone who can create a pod chooses this text, and must not be able to spoil the cluster's report. */
static const char *image_shorten(struct arena *a, const char *image)
{
    size_t length = strnlen(image, IMAGE_BYTES_MAX);

    while (length > 0 && ((unsigned char)image[length] & 0xc0) == 0x80) /* inside a character */
        length--;
    return arena_strndup(a, image, length);
}

static enum err entry_read(struct arena *a, const json_t *item, size_t i, struct inventory_entry *ret,
                           struct why *why)
{
    const char *digest = json_get_text(item, "digest");

    if (*digest && !is_digest(digest, "sha256:", 64) && !is_digest(digest, "sha512:", 128))
        return fail(
            why, ERR_BAD_REQUEST,
            "'workloads[%zu].digest' must be \"sha256:\" followed by 64 hex digits; omit it if it is unknown",
            i);
    *ret = (struct inventory_entry){ .namespace = arena_strdup(a, json_get_text(item, "namespace")),
                                     .kind = arena_strdup(a, json_get_text(item, "kind")),
                                     .name = arena_strdup(a, json_get_text(item, "name")),
                                     .image = image_shorten(a, json_get_text(item, "image")),
                                     .digest = arena_strdup(a, digest),
                                     .is_running = json_flag_at(item, "running") };
    return OK;
}

/* The dispatcher checks other bodies, but this one is too large for a loop. */
static enum err report_check(struct inventory_upload *u, json_t *report, struct why *why)
{
    struct arena scratch;
    struct schema_check check = { .arena = &scratch };

    if (!json_is_object(report))
        return fail(why, ERR_BAD_REQUEST, "expected a JSON object");
    arena_init(&scratch);
    enum err e = schema_check(&check, u->schema, report);
    if (e != OK) {
        u->wrong_field = arena_strdup(&u->task.arena, check.field);
        fail(why, e, "%s", check.why.text);
    }
    arena_release(&scratch);
    return e;
}

static enum err report_read(struct inventory_upload *u, const json_t *report, struct why *why)
{
    const json_t *workloads = json_object_get(report, "workloads");
    json_int_t count = json_integer_value(json_object_get(report, "count"));
    struct arena *a = &u->task.arena;
    size_t size = json_array_size(workloads);
    enum err e = OK;

    if (count != (json_int_t)size)
        return fail(why, ERR_BAD_REQUEST,
                    "the report is incomplete: 'count' is %lld, but 'workloads' has %zu entries. The stored "
                    "inventory is unchanged",
                    (long long)count, size);
    u->hash = arena_strdup(a, json_get_text(report, "hash"));
    u->reported = arena_alloc(a, (size + 1) * sizeof *u->reported);
    u->reported_count = (unsigned)size;
    for (size_t i = 0; e == OK && i < size; i++)
        e = entry_read(a, json_array_get(workloads, i), i, &u->reported[i].entry, why);
    return e;
}

static enum err body_read(struct inventory_upload *u, struct why *why)
{
    enum err e = json_depth_check(u->body.data, u->body.length, "the request body", why);
    json_error_t error;

    if (e != OK)
        return e;
    json_t *report = json_read(u->body.data, u->body.length, JSON_REJECT_DUPLICATES, &error);
    buf_free(&u->body);
    if (!report)
        return fail(why, ERR_BAD_REQUEST, "malformed JSON at line %d, column %d: %s", error.line,
                    error.column, json_error_reason(&error));
    e = report_check(u, report, why);
    if (e == OK)
        e = report_read(u, report, why);
    json_decref(report);
    return e;
}

/* --- comparing it with the stored list; on the pool --- */

static int entry_compare(const void *left, const void *right)
{
    const struct inventory_entry *a = left, *b = right;
    const char *const first[] = { a->name, a->namespace, a->kind, a->image, a->digest };
    const char *const second[] = { b->name, b->namespace, b->kind, b->image, b->digest };
    int order = 0;

    for (size_t i = 0; order == 0 && i < sizeof first / sizeof *first; i++)
        order = strcmp(first[i], second[i]);
    return order;
}

/* An entry that is listed twice is running if either copy is. */
static void reported_sort(struct inventory_upload *u)
{
    unsigned unique = 0;

    qsort(u->reported, u->reported_count, sizeof *u->reported, entry_compare);
    for (unsigned i = 0; i < u->reported_count; i++)
        if (unique > 0 && entry_compare(&u->reported[unique - 1], &u->reported[i]) == 0)
            u->reported[unique - 1].entry.is_running |= u->reported[i].entry.is_running;
        else
            u->reported[unique++] = u->reported[i];
    u->reported_count = unique;
}

static void change_add(struct inventory_upload *u, struct change change)
{
    u->changes = arena_grow(&u->task.arena, u->changes, u->change_count, sizeof *u->changes);
    u->changes[u->change_count++] = change;
}

static void on_stored_entry(const struct inventory_entry *stored, void *upload)
{
    struct inventory_upload *u = upload;
    struct arena *a = &u->task.arena;
    struct change *reported =
        bsearch(stored, u->reported, u->reported_count, sizeof *u->reported, entry_compare);

    if (reported && reported->entry.is_running == stored->is_running)
        reported->kind = CHANGE_NONE;
    if (reported)
        return;
    change_add(u, (struct change){ .entry = { .namespace = arena_strdup(a, stored->namespace),
                                              .kind = arena_strdup(a, stored->kind),
                                              .name = arena_strdup(a, stored->name),
                                              .image = arena_strdup(a, stored->image),
                                              .digest = arena_strdup(a, stored->digest) },
                                   .kind = CHANGE_REMOVE });
}

static int additions_first(const void *left, const void *right)
{
    const struct change *a = left, *b = right;

    return (int)a->kind - (int)b->kind;
}

/* The revision is read before the entries, so the leader notices any change that comes in between. */
static enum err changes_find(struct inventory_upload *u, struct why *why)
{
    struct meta_reader *reader = meta_reader_open(u->data_dir, why);

    if (!reader)
        return ERR_UNAVAILABLE;
    reported_sort(u);
    enum err e = agent_get(reader, &u->task.arena, u->agent_key, &u->agent, why);
    if (e == OK)
        inventory_each(reader, u->agent.id, on_stored_entry, u);
    meta_reader_close(reader);
    for (unsigned i = 0; i < u->reported_count; i++)
        if (u->reported[i].kind == CHANGE_PUT)
            change_add(u, u->reported[i]);
    if (u->changes)
        qsort(u->changes, u->change_count, sizeof *u->changes, additions_first);
    return e;
}

static void upload_compare(struct work *work)
{
    struct inventory_upload *u = container_of(work, struct inventory_upload, work);

    u->err = body_read(u, &u->why);
    if (u->err == OK)
        u->err = changes_find(u, &u->why);
}

/* --- storing the changes --- */

static void step_propose(struct inventory_upload *u);

static void on_step(struct http_request *req, json_t *result)
{
    struct inventory_upload *u = req->context;
    unsigned removed = 0;

    u->agent.revision = json_integer_value(json_object_get(result, "revision"));
    u->done += (unsigned)json_integer_value(json_object_get(result, "done"));
    if (u->done < u->change_count) {
        step_propose(u);
        return;
    }
    for (unsigned i = 0; i < u->change_count; i++)
        removed += u->changes[i].kind == CHANGE_REMOVE;
    reply_done(req, 200,
               json_pack("{s:s, s:I, s:I, s:I}", "hash", u->hash, "count", (json_int_t)u->reported_count,
                         "written", (json_int_t)(u->change_count - removed), "removed", (json_int_t)removed));
}

static json_t *change_json(const struct change *change)
{
    const struct inventory_entry *entry = &change->entry;
    json_t *running = change->kind == CHANGE_REMOVE ? json_null() : json_boolean(entry->is_running);

    return json_pack("[s, s, s, s, s, o]", entry->namespace, entry->kind, entry->name, entry->image,
                     entry->digest, running);
}

static void step_propose(struct inventory_upload *u)
{
    json_t *args = agent_report_args(u->task.req, u->agent.uuid), *changes = json_array();
    const struct config *config = worker_of(u->task.req)->config;
    unsigned end = u->done;

    while (end < u->change_count && end - u->done < CHANGES_AT_ONCE)
        json_array_append_new(changes, change_json(&u->changes[end++]));
    json_object_set_new(args, "changes", changes);
    json_object_set_new(args, "revision", json_integer(u->agent.revision));
    json_object_set_new(args, "rollback_window_ms",
                        json_integer((json_int_t)config->agent_rollback_window_ms));
    if (end == u->change_count)
        json_object_set_new(args, "hash", json_string(u->hash));
    api_propose(u->task.req, "agent.inventory", args, on_step);
}

static void on_compared(struct work *work)
{
    struct inventory_upload *u = container_of(work, struct inventory_upload, work);
    struct http_request *req = u->task.req;
    const struct why why = u->why; /* the end of the request frees the upload */

    u->is_on_pool = false;
    if (!req) {
        upload_free(u);
    } else if (u->err != OK) {
        req->call->field = arena_strdup_or_null(&req->arena, u->wrong_field);
        reply_refuse(req, u->err, &why);
    } else {
        step_propose(u);
    }
}

/* --- receiving it --- */

static void on_chunk(struct http_request *req, const void *data, size_t size, enum err e, void *upload)
{
    struct inventory_upload *u = upload;

    if (e == OK && size && body_memory_grow(&u->memory, u->body.length + size, &u->why)) {
        reply_fail(req, ERR_UNAVAILABLE, &u->why);
        return;
    }
    if (e == OK && size)
        e = buf_add(&u->body, data, size);
    if (e != OK) {
        reply_fail_text(req, e, "the inventory is incomplete or exceeds the size limit of %zu bytes",
                        u->body.limit);
    } else if (size == 0) {
        u->is_on_pool = true;
        work_submit_parser(WORK_UPLOADS, (struct work_input){ .parsed = u->body.length }, &u->work,
                           &worker_of(req)->loop, upload_compare, on_compared);
    }
}

static void on_request_end(void *upload)
{
    struct inventory_upload *u = upload;

    if (!u->is_on_pool)
        upload_free(u);
}

void agents_inventory_put(struct http_request *req)
{
    const struct api_route *route = req->route;
    struct worker *w = worker_of(req);
    struct agent agent;
    struct why why = { "" };
    enum err e = agent_rate(req, &why);

    if (e == OK && (agent_get(w->reader, &req->arena, req->params[0], &agent, NULL) != OK ||
                    strcmp(agent.account, principal_of(req)->name) != 0))
        e = fail(&why, ERR_NOT_FOUND, "agent not found in this account; register the agent again");
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    struct inventory_upload *u = req->context = task_begin(sizeof *u, req, on_request_end);
    u->agent_key = arena_strdup(&u->task.arena, agent.uuid);
    u->data_dir = arena_strdup(&u->task.arena, cluster_data_dir(w->cluster));
    u->schema = json_object_get(req->call->description, "own_body");
    buf_init(&u->body, route->body_limit);
    http_body_read(req, (int64_t)route->body_limit, on_chunk, u);
}
