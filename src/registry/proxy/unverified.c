/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the notes of unverified.h. They reuse the rows by which nodes claim a fetch, without an owning node,
 * because those rows are replicated, outlast restarts and expire. A note's key is "//unverified/FILE <tab>
 * SIZE <tab> SHA-256", which no file can have as its path. */
#include "src/registry/proxy/unverified.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/input.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/write/staging.h"

#define KEY_PREFIX "//unverified/%s\t"
#define NOTE_TOKEN "unverified"

static void prefix_digest_run(struct work *work)
{
    struct prefix_digest *d = container_of(work, struct prefix_digest, work);
    struct digest_values digests;
    struct input in;
    struct why why;

    input_init(&in, NULL, d->fd, (size_t)d->size);
    input_digest(&in, (size_t)d->size, DIGEST_SHA256, &digests);
    if (input_end(&in, OK, &why) == OK)
        hex_encode(digests.sha256, sizeof digests.sha256, d->sha256);
}

void prefix_digest_submit(struct prefix_digest *d, struct worker *w, void (*done)(struct work *work))
{
    work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = (size_t)d->size }, &d->work, &w->loop,
                       prefix_digest_run, done);
}

const char *unverified_file_name(struct arena *a, const char *path, const struct digest_values *expected)
{
    char hex[65];

    if (!(expected->kinds & DIGEST_SHA256))
        return path;
    hex_encode(expected->sha256, sizeof expected->sha256, hex);
    return arena_strdup(a, hex);
}

/* --- writing --- */

struct note_write {
    struct prefix_digest prefix;
    struct proposal proposal;
    struct worker *worker;
    int64_t repo_id;
    const char *file_name;
    void (*done)(void *arg);
    void *arg;
};

static void on_written(struct proposal *p)
{
    struct note_write *n = container_of(p, struct note_write, proposal);

    if (p->err != OK)
        log_warn("registry",
                 "cannot mark a download of '%s' as unverified, so clients may resume a corrupt download: %s",
                 n->file_name, why_text(&p->why, p->err));
    json_decref(p->result);
    n->done(n->arg);
    free(n);
}

static void on_digested(struct work *work)
{
    struct note_write *n = container_of(work, struct note_write, prefix.work);
    struct arena a;

    arena_init(&a);
    const char *key =
        arena_printf(&a, KEY_PREFIX "%lld\t%s", n->file_name, (long long)n->prefix.size, n->prefix.sha256);
    json_t *args = note_args(n->repo_id, key, NOTE_TOKEN, NOTE_LIFE_MS);
    arena_release(&a);
    n->proposal = (struct proposal){
        .op = "fetch.claim", .args = args, .home = &n->worker->loop, .on_done = on_written
    };
    cluster_propose(n->worker->cluster, &n->proposal);
}

void unverified_note_write(struct worker *w, int64_t repo_id, const char *file_name, int fd, int64_t size,
                           void (*done)(void *arg), void *arg)
{
    struct note_write *n = malloc(sizeof *n);

    check(n != NULL);
    *n = (struct note_write){ .prefix = { .fd = fd, .size = size },
                              .worker = w,
                              .repo_id = repo_id,
                              .file_name = file_name,
                              .done = done,
                              .arg = arg };
    prefix_digest_submit(&n->prefix, w, on_digested);
}

/* --- reading and deleting --- */

bool unverified_note_find(struct worker *w, struct arena *a, int64_t repo_id, const char *file_name,
                          const char *after, int64_t age_max_ms, struct unverified_note *ret)
{
    const char *prefix = arena_printf(a, KEY_PREFIX, file_name);
    const char *key =
        fetch_claim_next(w->reader, a, repo_id, prefix, after, clock_wall_ms() + NOTE_LIFE_MS - age_max_ms);

    if (!key)
        return false;
    *ret = (struct unverified_note){ .repo_id = repo_id,
                                     .key = key,
                                     .size = strtoll(key + strlen(prefix), NULL, 10),
                                     .sha256 = strrchr(key, '\t') + 1 };
    return true;
}

void unverified_note_delete(struct worker *w, const struct unverified_note *note)
{
    registry_release(w, note->repo_id, note->key, NOTE_TOKEN);
}
