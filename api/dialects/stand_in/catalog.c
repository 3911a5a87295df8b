/* SPDX-License-Identifier: Apache-2.0 */
/* Walks through the files that a caller may read, for the lists and searches of the dialects (catalog.h).
 * A *catalog* is one such search, and a *shelf* is a repository of which the caller may read at least a part.
 *
 *   1. On the loop, catalog_new collects the shelves, and catalog_start hands the search to the pool.
 *   2. There, job_run calls the dialect's `run`, which writes the answer with the help of catalog_walk:
 *      member_walk reads each member's rows, on_row filters them, and item_give passes a file or a folder on,
 *      unless the group takes that path from another member.
 *   3. Back on the loop, job_done calls the dialect's `done`, which sends the answer.
 *
 * A *shallow* walk lists one folder: at the first file of a subfolder, it gives that folder and skips past
 * it. */
#include "api/dialects/stand_in/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "api/dialects/stand_in/stand_in.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/walk.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/search_job.h"
#include "pantera/registry/stored_path.h"

#define ANSWER_BYTES MIB(64)
#define BUDGET_INPUT_BYTES MIB(7) /* gives four seconds and 288 MiB */

/* --- the job --- */

static void shelf_add(struct catalog *c, const struct search_repo *found)
{
    struct registry *registry = worker_of(c->req)->registry;
    const struct repo *repo = registry_repo(registry, found->name);

    if (!repo || repo->id != found->id)
        return;
    struct shelf *s = &c->shelves[c->shelf_count++];
    *s = (struct shelf){ .name = found->name,
                         .type = found->type,
                         .format = arena_strdup(c->arena, repo->format),
                         .reach = found->reach,
                         .offers = offers_new(c->arena, found->name),
                         .is_group = repository_kind(repo) == REPO_GROUP };
    for (const struct repo **m = registry_members(registry, &c->req->arena, repo, REPO_GROUP); *m; m++) {
        s->members = arena_grow(c->arena, s->members, s->member_count, sizeof *s->members);
        s->members[s->member_count++] = (*m)->id;
    }
}

static void answer_release(void *answer)
{
    buf_free(answer);
}

struct catalog *catalog_new(struct http_request *req)
{
    struct search_job *j = search_job_within_reach(req);

    if (!j)
        return NULL;
    struct catalog *c = j->arg = arena_alloc(&j->arena, sizeof *c);
    *c = (struct catalog){ .req = req,
                           .arena = &j->arena,
                           .url = arena_strdup(&j->arena, stand_in_url(req)),
                           .shelves = arena_alloc(&j->arena, (j->repo_count + 1) * sizeof *c->shelves),
                           .job = j };
    buf_init(&c->answer, ANSWER_BYTES);
    arena_on_release(c->arena, answer_release, &c->answer);
    for (unsigned i = 0; i < j->repo_count; i++)
        shelf_add(c, &j->repos[i]);
    return c;
}

void catalog_free(struct catalog *c)
{
    search_job_free(c->job);
}

const struct shelf *catalog_shelf(const struct catalog *c, const char *name)
{
    for (unsigned i = 0; i < c->shelf_count; i++)
        if (strcmp(c->shelves[i].name, name) == 0)
            return &c->shelves[i];
    return NULL;
}

static void job_run(struct search_job *j, struct meta_reader *reader)
{
    struct catalog *c = j->arg;

    c->reader = reader;
    budget_begin(BUDGET_INPUT_BYTES);
    j->err = budget_end(c->run(c, &j->why), "the search", &j->why);
    if (j->err == ERR_TOO_BIG || buf_err(&c->answer))
        j->err = fail(&j->why, ERR_BAD_REQUEST,
                      "this search covers too many files; limit it to a repository and a folder");
}

static void job_done(struct search_job *j)
{
    struct catalog *c = j->arg;

    if (request_current(c->req))
        c->done(c);
    else
        reply_fail(c->req, ERR_NOT_CURRENT, NULL);
}

void catalog_start(struct catalog *c, enum err (*run)(struct catalog *c, struct why *why),
                   void (*done)(struct catalog *c))
{
    c->run = run;
    c->done = done;
    search_job_start(c->job, c->req, job_run, job_done);
}

static void on_sent(struct http_request *req, void *arg)
{
    http_reply_end(req);
}

/* The request takes the bytes, because copying many of them would hold up the loop. */
static void answer_send(struct catalog *c, const char *content_type)
{
    size_t size;
    char *text = buf_detach(&c->answer, &size);

    arena_on_release(&c->req->arena, free, text);
    http_reply_begin(c->req, 200, content_type, (int64_t)size);
    http_reply_write(c->req, text, size, on_sent, NULL);
}

void catalog_send_json(struct catalog *c)
{
    answer_send(c, "application/json");
}

void catalog_send_html(struct catalog *c)
{
    http_set_header(c->req, "Content-Security-Policy", HTTP_POLICY_LINKS);
    answer_send(c, "text/html; charset=utf-8");
}

/* --- walks --- */

struct walk {
    struct meta_reader *reader;
    const struct catalog_range *range;
    catalog_item_cb *each;
    void *arg;
    struct catalog_item item;
    char previous[LIMIT_PATH + 1];               /* the last file that was given */
    char skip_to[LIMIT_PATH + sizeof WALK_PAST]; /* a shallow walk continues after it; "": it has ended */
    json_t *folders;                             /* the set of those that a group has given */
    bool stopped;
};

static bool belongs_to_other_member(const struct walk *w)
{
    const struct catalog_item *item = &w->item;
    const struct shelf *shelf = item->shelf;

    if (shelf->member_count == 1)
        return false;
    if (item->is_folder) {
        bool is_given = json_object_get(w->folders, item->path) != NULL;
        json_object_set_new(w->folders, item->path, json_true());
        return is_given;
    }
    return stored_path_holder(shelf->offers, w->reader, item->scratch, item->path) !=
           shelf->members[item->member];
}

static void item_give(struct walk *w, const char *path, bool is_folder)
{
    w->item.path = path;
    w->item.is_folder = is_folder;
    if (!w->stopped && !belongs_to_other_member(w))
        w->stopped = !w->each(&w->item, w->arg);
}

/* Paths are sorted, so a folder is new unless the previous file was in it too. */
static void folders_give(struct walk *w, const char *path)
{
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        size_t length = (size_t)(slash - path);
        if (strncmp(path, w->previous, length + 1) != 0)
            item_give(w, arena_strndup(w->item.scratch, path, length), true);
    }
    *(char *)mempcpy(w->previous, path, strnlen(path, LIMIT_PATH)) = '\0';
}

static bool on_row(const char *path, const struct artifact_row *row, void *arg)
{
    struct walk *w = arg;
    const struct artifact_label label = { path, row->name, row->version, row->hidden };

    if (budget_spent()) {
        w->stopped = true;
        return false;
    }
    if (row->hidden || !reach_has_file(w->item.shelf->reach, &label) ||
        !offers_name(w->item.shelf->offers, w->reader, w->item.shelf->members[w->item.member], &label))
        return true;
    arena_reset(w->item.scratch);
    w->item.row = row;
    const char *slash = w->range->shallow ? strchr(path + strlen(w->range->start), '/') : NULL;
    if (slash) {
        size_t length = (size_t)(slash - path);
        if (length >= LIMIT_PATH) /* no request could name this folder */
            return true;
        item_give(w, arena_strndup(w->item.scratch, path, length), true);
        memcpy(mempcpy(w->skip_to, path, length + 1), WALK_PAST, sizeof WALK_PAST);
        return false;
    }
    if (w->range->folders)
        folders_give(w, path);
    item_give(w, path, false);
    return !w->stopped;
}

static void member_walk(struct walk *w, const char *after)
{
    char resumed[sizeof w->skip_to];

    *w->previous = '\0';
    do {
        *w->skip_to = '\0';
        artifact_walk(w->reader, w->item.shelf->members[w->item.member], w->range->start, after, on_row, w);
        after = memcpy(resumed, w->skip_to, sizeof resumed);
    } while (*after && !w->stopped);
}

bool catalog_walk(struct catalog *c, const struct shelf *shelf, const struct catalog_range *range,
                  catalog_item_cb *each, void *arg)
{
    struct arena scratch;
    struct walk w = {
        c->reader, range, each, arg, .item = { .shelf = shelf, .scratch = &scratch }, .folders = json_object()
    };

    arena_init(&scratch);
    for (w.item.member = range->member; w.item.member < shelf->member_count && !w.stopped; w.item.member++)
        member_walk(&w, range->after && w.item.member == range->member ? range->after : "");
    arena_release(&scratch);
    json_decref(w.folders);
    return !w.stopped;
}

/* --- texts --- */

static const char *next_character(const char *text)
{
    do
        text++;
    while (((unsigned char)*text & 0xc0) == 0x80);
    return text;
}

/* After a mismatch only the last star takes one more character, so the cost is at most the product of the two
 * lengths. */
bool wildcard_matches(const char *pattern, const char *text)
{
    const char *after_star = NULL, *taken = NULL;

    while (*text) {
        if (*pattern == '*') {
            after_star = ++pattern;
            taken = text;
        } else if (*pattern == '?' || *pattern == *text) {
            text = *pattern++ == '?' ? next_character(text) : text + 1;
        } else if (after_star) {
            pattern = after_star;
            text = taken = next_character(taken);
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}

const char *time_text(struct arena *a, int64_t wall_ms, const char *zone)
{
    char seconds[32];

    return arena_printf(a, "%.19s.%03d%s", clock_rfc3339(wall_ms, seconds), (int)(wall_ms % 1000), zone);
}

const char *digest_text(struct arena *a, const struct digest_values *digests, enum digest_kind kind)
{
    char hex[2 * sizeof digests->sha512 + 1];

    if (!(digests->kinds & kind))
        return NULL;
    if (kind == DIGEST_MD5)
        hex_encode(digests->md5, sizeof digests->md5, hex);
    else if (kind == DIGEST_SHA1)
        hex_encode(digests->sha1, sizeof digests->sha1, hex);
    else if (kind == DIGEST_SHA256)
        hex_encode(digests->sha256, sizeof digests->sha256, hex);
    else
        hex_encode(digests->sha512, sizeof digests->sha512, hex);
    return arena_strdup(a, hex);
}
