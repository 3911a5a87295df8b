/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the versions that a copied version needs, but that only the source has: a parent POM, or another
 * module of the same build. This is advice, so a package that cannot be read simply needs nothing. */
#include <ctype.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/repositories/format.h"
#include "src/packages/copy/copying.h"

#define OPENED_BYTES_MAX MIB(16)

/* In the arena of the try. */
struct needs_reading {
    struct copying *copying;
    const char *format, *path;
    int fd;
    json_t *needs;
    struct work work;
    void (*done)(struct copying *c);
};

/* The version that a requirement such as "^1.2.0" or "[1.2,2)" begins with. If it names none, because a
 * parent manages it, the modules of one build are assumed to share their version. */
static const char *version_wanted(struct arena *a, const char *requirement, const char *own_version)
{
    const char *number = requirement + strspn(requirement, "^~=>[( ");

    if (!isdigit((unsigned char)number[*number == 'v']))
        return own_version;
    return arena_strndup(a, number, strcspn(number, ",]) |"));
}

/* Returns the package's title, or NULL if the repository lacks that version. */
static const char *version_find(struct copying *c, const struct repo *repo, const char *name,
                                const char *version)
{
    struct package_file_row file;

    if (!package_files(c->task.worker->reader, &c->try_arena, repo->id, repo->type, &name, &version, 1,
                       &file))
        return NULL;
    return package_title(&c->try_arena, repo->type, name, file.path);
}

static void needs_compare(struct copying *c, const json_t *needs)
{
    const struct repo *from = repo_ref_get(c->task.worker->registry, &c->from);
    const struct repo *to = repo_ref_get(c->task.worker->registry, &c->to);
    const json_t *need;
    size_t i;

    if (!from || !to || !c->task.req)
        return;
    c->result.left_behind = json_in(&c->task.req->arena, json_array());
    c->result.managed_left_behind = json_in(&c->task.req->arena, json_array());
    const char *own_title = version_find(c, from, c->order.package, c->plan.order.version);
    json_array_foreach (needs, i, need) {
        const char *name = json_get_text(need, "name");
        const char *version =
            version_wanted(&c->try_arena, json_get_text(need, "versions"), c->plan.order.version);
        const char *title = version_find(c, from, name, version);
        if (!title || version_find(c, to, name, version))
            continue;
        bool is_managed = json_flag_at(need, "is_managed");
        if (is_managed && own_title && strcmp(title, own_title) == 0) /* some BOMs list themselves */
            continue;
        json_t *message =
            json_sprintf("%s %s %s %s %s, which remains in '%s'", c->order.package, c->order.version,
                         is_managed ? "manages" : "depends on", title, version, from->name);
        json_array_append_new(
            is_managed ? c->result.managed_left_behind : c->result.left_behind,
            json_pack("{s:s, s:s, s:o}", "package", title, "version", version, "message", message));
    }
}

/* Pool thread. */
static void needs_read(struct work *work)
{
    struct needs_reading *r = container_of(work, struct needs_reading, work);

    r->needs = r->copying->plan.needs_read(r->format, r->copying->from.name, r->path, r->fd);
    close(r->fd);
}

static void on_needs_read(struct work *work)
{
    struct needs_reading *r = container_of(work, struct needs_reading, work);

    needs_compare(r->copying, r->needs);
    json_decref(r->needs);
    r->done(r->copying);
}

static void on_opened(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct needs_reading *r = arg;

    r->fd = fd;
    if (e)
        r->done(r->copying);
    else
        work_submit_parser(WORK_REWRITES, (struct work_input){ .streamed = (size_t)size }, &r->work,
                           &r->copying->task.worker->loop, needs_read, on_needs_read);
}

void left_behind_find(struct copying *c, const struct repo *from, void (*done)(struct copying *c))
{
    for (unsigned i = 0; c->order.finds_left_behind && !c->order.path && i < c->plan.count; i++) {
        const struct stored_file *file = &step_at(c, i)->file;
        if (!file->path || file->hidden || file->size > (int64_t)OPENED_BYTES_MAX ||
            !c->plan.names_needs(from->format, file->path))
            continue;
        struct needs_reading *r = arena_alloc(&c->try_arena, sizeof *r);
        *r = (struct needs_reading){ .copying = c,
                                     .format = arena_strdup(&c->try_arena, from->format),
                                     .path = file->path,
                                     .done = done };
        registry_fd(c->task.worker, from, file->path, OPENED_BYTES_MAX, on_opened, r);
        return;
    }
    done(c);
}
