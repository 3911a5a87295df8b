/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a fetch: verifies the digests, then stores the artifact's row
 * and what upstream said about the file, both in one operation. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/input.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/index/served.h"
#include "src/registry/index/targets.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/quarantine.h"

/* How often the last check of an unchanged document is stored. */
#define REFRESH_MS (24ll * 3600 * 1000)

static json_t *upstream_args(const struct flight *f)
{
    return json_pack("{s:s, s:s?, s:s*, s:s?, s:s?, s:I}", "remote", f->remote_url, "url", f->final_url,
                     "asked", f->asked_url, "etag", f->etag, "last_modified", f->last_modified, "released_ms",
                     (json_int_t)f->released_ms);
}

/* --- before the row is stored --- */

/* The path that a tag's manifest has under its digest; or NULL. */
static const char *path_by_digest(struct flight *f)
{
    char hex[65];

    if (!f->document.digest_folder || !f->stage)
        return NULL;
    hex_encode(stage_digests(f->stage)->sha256, 32, hex);
    return arena_printf(&f->arena, "%s/%s", f->document.digest_folder, hex);
}

static void unstored_keep(struct flight *f)
{
    int64_t now = clock_wall_ms();
    struct upstream_row origin = { .remote = f->remote_url,
                                   .url = f->final_url,
                                   .last_modified = f->last_modified,
                                   .link = f->link,
                                   .accept = f->accept,
                                   .released_ms = f->released_ms,
                                   .checked_ms = now };
    struct artifact_row row = { .size = f->scratched,
                                .created_ms = now,
                                .modified_ms = now,
                                .content_type = f->content_type,
                                .store = f->stage->store_name,
                                .digests = *stage_digests(f->stage),
                                .hidden = f->order.document || f->order.file.hidden };

    if (!row.hidden && f->order.file.package && !f->order.file.in_folder) {
        row.name = f->order.file.package;
        row.version = f->order.file.version ? f->order.file.version : "";
    }
    unstored_put(f->worker->reader, f->repo.id, f->order.file.path, &row, &origin, f->scratch);
    const char *second_path = path_by_digest(f);
    if (second_path && artifact_get(f->worker->reader, &f->arena, f->repo.id, second_path,
                                    &(struct artifact_row){ 0 }) != OK)
        unstored_put(f->worker->reader, f->repo.id, second_path, &row, &origin, f->scratch);
}

/* True if a client that has got these bytes relies on every node having their row. Without it, another node
 * would serve the older index, or would not find the index that verifies the client's next download. */
static bool needs_row_first(struct flight *f, const struct repo *proxy, const unsigned char sha256[32])
{
    struct artifact_row stored;

    if (artifact_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &stored) == OK)
        return memcmp(stored.digests.sha256, sha256, sizeof stored.digests.sha256) != 0;
    const struct meta_format *format = type_rules(proxy->type);
    return (f->order.document || f->order.file.hidden) && format && format->searches_stored_indexes;
}

static bool early_copy_make(struct flight *f, const unsigned char sha256[32])
{
    const struct repo *proxy = flight_repo(f);

    if (!proxy || !flight_stores_in_bucket(f) || needs_row_first(f, proxy, sha256))
        return false;
    f->purge_serial = upstream_purge_serial(f->worker->reader, f->repo.id);
    unstored_keep(f);
    if (f->order.document || f->order.refresh)
        path_note_checked(f->repo.id, f->order.file.path, false);
    return true;
}

struct good_bytes {
    const unsigned char *sha256;
    bool has_early_copy;
};

static void change_good(struct flight *f, void *arg)
{
    const struct good_bytes *bytes = arg;

    f->view.has_early_copy = bytes->has_early_copy;
    f->view.good = f->view.has_sha256 = true;
    memcpy(f->view.sha256, bytes->sha256, 32);
    f->view.memory = f->scratch ? f->scratch->memory : NULL;
    if (view_has_bytes(&f->view))
        f->view.visible = f->view.length = f->scratched;
}

void flight_release(struct flight *f, const unsigned char sha256[32], bool early)
{
    if (f->view.good) /* no lock: only this thread writes it */
        return;
    if (f->scratched && !pending_add(&f->pending, f->scratched, early))
        return;
    struct good_bytes bytes = { sha256, .has_early_copy = early && early_copy_make(f, sha256) };
    flight_changed(f, change_good, &bytes);
}

/* --- verifying and committing --- */

static void on_landed(struct proposal *p)
{
    struct flight *f = container_of(p, struct flight, end);
    struct why why = p->why;

    json_decref(p->result);
    if (f->state != FLIGHT_OVER && p->err) {
        log_warn("registry", "'%s' in '%s' was fetched but cannot be cached: %s", f->order.file.path,
                 f->repo.name, why_text(&why, p->err));
        flight_end(f, p->err, &why);
    } else if (f->state != FLIGHT_OVER) {
        const char *second_path = path_by_digest(f);
        if (second_path)
            unstored_drop(f->repo.id, second_path);
        if (f->stage)
            stage_named(f->stage);
        f->stage = NULL;
        flight_claim_ended(f);
        unstored_drop(f->repo.id, f->order.file.path);
        if (f->order.document || f->order.refresh)
            path_note_checked(f->repo.id, f->order.file.path, false);
        flight_end(f, OK, NULL);
    }
    flight_unref(f);
}

static void land_prepare(struct flight *f, const char *op, json_t *args)
{
    flight_enter(f, FLIGHT_COMMIT);
    if (flight_has_claim(f))
        json_object_set_new(args, "token", json_string(f->token));
    flight_ref(f);
    f->end = (struct proposal){ .op = op, .args = args, .home = &f->worker->loop, .on_done = on_landed };
}

static void land_propose(void *flight)
{
    struct flight *f = flight;

    if (f->state != FLIGHT_OVER) {
        cluster_propose(f->worker->cluster, &f->end);
        return;
    }
    json_decref(f->end.args);
    flight_unref(f);
}

struct digest_values flight_wanted_digests(struct flight *f)
{
    const struct repo *repo = f->order.document ? NULL : flight_repo(f);
    struct digest_values accepted =
        repo ? registry_accepted(repo, f->order.file.path) : (struct digest_values){ 0 };
    const struct digest_values *by_rank[] = { &f->announced, &f->facts.digests, &accepted,
                                              &f->order.file.expected };
    struct digest_values wanted = { 0 };

    for (size_t i = 0; i < sizeof by_rank / sizeof *by_rank; i++) {
        wanted.kinds |= by_rank[i]->kinds;
        if (by_rank[i]->kinds & DIGEST_SHA256)
            memcpy(wanted.sha256, by_rank[i]->sha256, sizeof wanted.sha256);
    }
    return wanted;
}

static enum err land_compare(struct flight *f, const struct digest_values *got, struct why *why)
{
    const struct repo *repo = f->order.document ? NULL : flight_repo(f);
    struct digest_values accepted =
        repo ? registry_accepted(repo, f->order.file.path) : (struct digest_values){ 0 };
    enum err e = announced_compare(&f->order.file.expected, got, why);

    if (!e && accepted.kinds)
        return announced_compare(&accepted, got, why);
    if (!e)
        e = announced_compare(&f->facts.digests, got, why);
    if (!e && f->facts.size > 0 && f->facts.size != f->received)
        e = fail(why, ERR_DIGEST_MISMATCH, "the index lists a size of %lld bytes, but %lld were received",
                 (long long)f->facts.size, (long long)f->received);
    return e ? e : announced_compare(&f->announced, got, why);
}

/* The digests differ: drops the bytes and tries the next remote. */
static void land_wrong(struct flight *f, const struct why *why)
{
    struct why text;

    log_warn("registry", "the upstream of '%s' returned incorrect content for '%s': %s", f->repo.name,
             f->order.file.path, why->text);
    fail(&text, ERR_UPSTREAM, "the upstream file failed verification: %s", why->text);
    flight_again(f, ERR_UPSTREAM, &text);
}

static bool equals_copy(struct flight *f, const struct digest_values *digests)
{
    struct artifact_row stored;

    return artifact_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &stored) == OK &&
           memcmp(stored.digests.sha256, digests->sha256, sizeof digests->sha256) == 0;
}

/* False: the bytes are wrong or blocked, and the flight has gone on without them. */
static bool land_accept(struct flight *f)
{
    struct why why = { "" };
    struct digest_values digests = *stage_digests(f->stage);
    enum err e = land_compare(f, &digests, &why);

    if (e && resume_not(f))
        return false;
    if (e) {
        land_wrong(f, &why);
        return false;
    }
    e = content_judge(f->worker->registry, f->repo.id, &digests, f->remote_url, f->final_url, &why);
    if (!e && f->record.has_copy && flight_repo(f) && flight_repo(f)->settings->offline)
        e = fail(&why, ERR_UNAVAILABLE,
                 "the proxy was switched to offline mode, so the cached file was not replaced");
    if (e) {
        flight_end(f, e, &why);
        return false;
    }
    if (f->order.refresh)
        path_note_resent(f->repo.id, f->order.file.path, equals_copy(f, &digests));
    flight_release(f, digests.sha256, false);
    return true;
}

/* --- without the store --- */

/* Computes the digests that the store would have given. */
struct unstored_job {
    struct scratch_job job;
    unsigned kinds;
    struct digest_values digests;
};

static void unstored_run(struct work *work)
{
    struct unstored_job *u = container_of(work, struct unstored_job, job.work);
    struct scratch_job *j = &u->job;
    const struct scratch *s = j->file;
    struct input in;

    input_init(&in, s->memory, s->fd, j->size);
    input_digest(&in, j->size, u->kinds, &u->digests);
    j->err = input_end(&in, OK, &j->why);
}

static void on_unstored(struct work *work)
{
    struct unstored_job *u = container_of(work, struct unstored_job, job.work);
    struct flight *f = u->job.flight;

    if (f) { /* otherwise it has ended */
        f->job = NULL;
        f->stage->blob.digests = u->digests;
        if (u->job.err) {
            flight_end(f, u->job.err, &u->job.why);
        } else if (land_accept(f)) {
            unstored_keep(f);
            flight_end(f, OK, NULL);
        }
    }
    scratch_unref(u->job.file);
    free(u);
}

static void land_unstored(struct flight *f)
{
    struct unstored_job *u = calloc(1, sizeof *u);

    check(u != NULL);
    u->job = (struct scratch_job){ .flight = f, .file = f->scratch, .size = (size_t)f->scratched };
    u->kinds = f->stage->kinds;
    f->scratch->refs++;
    f->job = &u->job;
    work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = u->job.size }, &u->job.work,
                       &f->worker->loop, unstored_run, on_unstored);
}

/* --- with new bytes --- */

void flight_land(struct flight *f)
{
    if (flight_is_unstored(f) || (f->validation.result == ERR_UNAVAILABLE && f->scratch)) {
        land_unstored(f);
        return;
    }
    if (!land_accept(f))
        return;
    json_t *args = stage_args(f->stage, f->order.file.path, f->content_type);
    if (!args) {
        flight_end(f, ERR_UPSTREAM, &(struct why){ "the upstream response headers are not valid UTF-8" });
        return;
    }
    json_object_set_new(args, "repo_id", json_integer(f->repo.id));
    json_object_set_new(args, "upstream", upstream_args(f));
    if (f->order.file.change == FILE_MAY_CHANGE)
        json_object_set_new(args, "lifetime_ms", json_integer(f->lifetime_ms));
    if (f->order.file.is_passed_on && flight_repo(f))
        json_object_set_new(args, "site",
                            json_pack("{s:s, s:s*, s:s*}", "type", flight_repo(f)->type, "link", f->link,
                                      "accept", f->accept));
    if (f->view.has_early_copy)
        json_object_set_new(args, "purge_serial", json_integer(f->purge_serial));
    if (f->document.kind->content)
        json_object_set_new(args, "keeps_earlier", json_true());
    if (f->document.digest_folder)
        json_object_set_new(args, "digest_folder", json_string(f->document.digest_folder));
    if (f->order.document || f->order.file.hidden)
        json_object_set_new(args, "hidden", json_true());
    else if (f->order.file.package && !f->order.file.in_folder) {
        json_object_set_new(args, "name", json_string(f->order.file.package));
        json_object_set_new(args, "version", json_string(f->order.file.version ? f->order.file.version : ""));
        (void)served_entry_attach(&f->facts, args);
        (void)source_package_attach(&f->facts, args);
    }
    quarantine_attach(f, args);
    land_prepare(f, "artifact.cache", args);
    /* If upstream tells when the document changed, its names moved no later. */
    int64_t checked_ms = clock_earlier(f->record.checked_ms, f->released_ms);
    if (f->document.kind->targets && flight_repo(f))
        targets_note(f->worker, flight_repo(f), &f->document, checked_ms, args, land_propose, f);
    else
        land_propose(f);
}

/* Wrong or blocked bytes are left to flight_land. */
void flight_release_early(struct flight *f)
{
    const struct digest_values *digests = stage_digests(f->stage);
    struct why why;

    if (f->scratched && digests->kinds && !land_compare(f, digests, &why) &&
        !content_judge(f->worker->registry, f->repo.id, digests, f->remote_url, f->final_url, &why))
        flight_release(f, digests->sha256, true);
}

/* --- without new bytes --- */

void flight_dated(struct flight *f)
{
    json_t *args = json_pack("{s:I, s:s, s:o?}", "repo_id", (json_int_t)f->repo.id, "path",
                             f->order.file.path, "upstream", upstream_args(f));

    if (!args) {
        flight_end(f, ERR_UPSTREAM, &(struct why){ "the upstream response headers are not valid UTF-8" });
        return;
    }
    land_prepare(f, "upstream.seen", args);
    land_propose(f);
}

void flight_unchanged(struct flight *f)
{
    struct upstream_row row;
    struct proposal *p;
    const struct repo *proxy = flight_repo(f);
    bool is_back = proxy && absence_recall(f->worker, proxy, f->order.file.path).status != ABSENCE_NONE;

    path_note_checked(f->repo.id, f->order.file.path, false);
    path_note_resent(f->repo.id, f->order.file.path, false);
    if (!upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &row) &&
        (is_back || row.outdated_ms > row.checked_ms || clock_wall_ms() - row.checked_ms > REFRESH_MS)) {
        p = calloc(1, sizeof *p);
        check(p != NULL);
        f->etag = row.etag;
        f->last_modified = row.last_modified;
        f->final_url = row.url;
        f->released_ms = row.released_ms;
        *p = (struct proposal){
            .op = "upstream.seen",
            .home = &f->worker->loop,
            .on_done = proposal_discard,
            .args = json_pack("{s:I, s:s, s:o, s:s*}", "repo_id", (json_int_t)f->repo.id, "path",
                              f->order.file.path, "upstream", upstream_args(f), "digest_folder",
                              f->document.digest_folder),
        };
        cluster_propose(f->worker->cluster, p);
    }
    flight_end(f, OK, NULL);
}
