/* SPDX-License-Identifier: Apache-2.0 */
/* An index can be split: it names further documents, which have the rest.
 * The format lists them (pool); then they are read like any other document, several at a time. */
#include "src/registry/index/parts.h"

#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "src/registry/index/readers.h"

enum { AT_ONCE = 6 };
#define UPSTREAM_MOST MIB(512) /* of all parts that are in memory at the same time */

struct parts {
    struct work work;
    struct source *whole;
    struct document documents[DOCUMENT_PARTS];
    struct source *sources[DOCUMENT_PARTS];
    unsigned count, next, flying;
    size_t bytes; /* of the parts that were read */
    bool starting;
    enum err err; /* of the first part that failed */
    struct why why;
    void (*done)(struct source *s);
};

static void parts_next(struct parts *p);

static int64_t absence_lifetime_ms(const struct source *s)
{
    enum { LIFETIME_MIN_MS = 1000 };
    const struct repo *proxy = repo_ref_get(s->worker->registry, &s->repo);
    int64_t ttl_ms = proxy ? path_rules_of(proxy).absence_ttl_ms : 0;

    return ttl_ms > LIFETIME_MIN_MS ? ttl_ms : LIFETIME_MIN_MS;
}

static void parts_end(struct parts *p)
{
    struct source *s = p->whole;
    struct document_source *list = arena_alloc(&s->arena, (p->count + 1) * sizeof *list);

    for (unsigned i = 0; !p->err && i < p->count; i++) {
        list[i] = p->sources[i]->pub;
        list[i].is_absent = p->sources[i]->outcome.err == ERR_NOT_FOUND;
        if (list[i].is_absent && s->pub.proxied) /* A mirror may get the part without a new index. */
            s->until_ms = clock_wall_ms() + absence_lifetime_ms(s);
    }
    if (p->err) {
        s->outcome.err = p->err;
        s->outcome.why = p->why;
    } else {
        s->pub.parts = list;
        s->pub.part_count = p->count;
    }
    p->done(s);
}

static void on_read(struct source *part, void *arg)
{
    struct parts *p = arg;

    if (part->outcome.err && !p->err && !(part->outcome.err == ERR_NOT_FOUND && part->document->optional)) {
        p->err = part->outcome.err == ERR_NOT_FOUND ? ERR_UPSTREAM : part->outcome.err;
        p->why = part->outcome.why;
    }
    p->bytes += source_is_streamed(&part->pub) ? 0 : part->pub.size;
    if (!p->err && part->pub.proxied && p->bytes > UPSTREAM_MOST)
        p->err =
            fail(&p->why, ERR_UPSTREAM, "the upstream index exceeds %zu MiB in total", UPSTREAM_MOST >> 20);
    p->flying--;
    parts_next(p);
}

static void on_opened(struct source *part, void *arg)
{
    struct parts *p = arg;

    p->sources[part->document - p->documents] = part;
    source_read(part, on_read, p);
}

static void parts_next(struct parts *p)
{
    struct source *s = p->whole;
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);

    if (!repo && !p->err)
        p->err = ERR_NOT_FOUND;
    if (p->starting) /* a part was read at once: the loop below goes on */
        return;
    p->starting = true;
    while (!p->err && p->next < p->count && p->flying < AT_ONCE) {
        p->flying++;
        document_inherit_stored_only(&p->documents[p->next], s->document);
        (void)source_open(s->worker, repo, &p->documents[p->next++], s->caller, on_opened, p);
    }
    p->starting = false;
    if (!p->flying)
        parts_end(p);
}

static void list_run(struct work *work)
{
    struct parts *p = container_of(work, struct parts, work);

    p->err = reader_parts(p->whole, p->documents, DOCUMENT_PARTS, &p->count, &p->why);
}

static void on_listed(struct work *work)
{
    parts_next(container_of(work, struct parts, work));
}

void parts_read(struct source *s, void (*done)(struct source *s))
{
    struct parts *p = calloc(1, sizeof *p);

    check(p != NULL);
    p->whole = s;
    p->done = done;
    s->parts = p;
    work_submit_parser(WORK_INDEXES, sources_input(&s->pub, 1), &p->work, &s->worker->loop, list_run,
                       on_listed);
}

void parts_free(struct parts *p)
{
    for (unsigned i = 0; p && i < p->count; i++)
        source_free(p->sources[i]);
    free(p);
}
