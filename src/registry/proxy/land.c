/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a fetch: verifies the digests, then stores the artifact's row
 * and what upstream said about the file, both in one operation. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flying.h"

/* How often the last check of an unchanged document is stored. */
#define REFRESH_MS (24ll * 3600 * 1000)

static json_t *upstream_args(const struct flight *f)
{
    return json_pack("{s:s, s:s?, s:s*, s:s?, s:s?, s:I}", "remote", f->remote_url, "url", f->final_url,
                     "asked", f->asked_url, "etag", f->etag, "last_modified", f->last_modified, "released_ms",
                     (json_int_t)f->released_ms);
}

static void change_good(struct flight *f, void *arg)
{
    (void)arg;
    f->view.good = true;
    memcpy(f->view.sha256, stage_digests(f->stage)->sha256, 32);
    f->view.memory = f->scratch ? f->scratch->memory : NULL;
    if (view_has_bytes(&f->view))
        f->view.visible = f->view.length = f->scratched;
}

/* Lets the clients have the last byte. `early`: the bytes are not durable yet. */
static void land_release(struct flight *f, bool early)
{
    if (f->view.good) /* no lock: only this thread writes it */
        return;
    if (!f->scratched || pending_add(&f->pending, f->scratched, early))
        flight_changed(f, change_good, NULL);
}

static void on_landed(struct proposal *p)
{
    struct flight *f = container_of(p, struct flight, end);
    struct why why = p->why;

    json_decref(p->result);
    if (f->state != FLIGHT_OVER && p->err) {
        log_warn("registry", "'%s' of '%s' was fetched and can't be kept: %s", f->order.path, f->repo.name,
                 why_text(&why, p->err));
        flight_end(f, p->err, &why);
    } else if (f->state != FLIGHT_OVER) {
        if (f->stage)
            stage_named(f->stage);
        f->stage = NULL;
        flight_claim_ended(f);
        if (!f->order.date)
            fresh_note(f->repo.id, f->order.path);
        flight_end(f, OK, NULL);
    }
    flight_unref(f);
}

static void land_propose(struct flight *f, const char *op, json_t *args)
{
    flight_enter(f, FLIGHT_COMMIT);
    if (flight_has_claim(f))
        json_object_set_new(args, "token", json_string(f->token));
    flight_ref(f);
    f->end = (struct proposal){ .op = op, .args = args, .home = &f->worker->loop, .on_done = on_landed };
    cluster_propose(f->worker->cluster, &f->end);
}

static enum err land_compare(struct flight *f, const struct digest_values *got, struct why *why)
{
    enum err e = announced_compare(&f->order.expected, got, why);

    if (!e)
        e = announced_compare(&f->facts.digests, got, why);
    if (!e && f->facts.size > 0 && f->facts.size != f->scratched)
        e = fail(why, ERR_DIGEST_MISMATCH, "the index says %lld bytes, but %lld came",
                 (long long)f->facts.size, (long long)f->scratched);
    return e ? e : announced_compare(&f->announced, got, why);
}

/* The digests differ: drops the bytes and tries the next remote. */
static void land_wrong(struct flight *f, const struct why *why)
{
    struct why text;

    log_warn("registry", "upstream of '%s' gave wrong bytes for '%s': %s", f->repo.name, f->order.path,
             why->text);
    fail(&text, ERR_UPSTREAM, "upstream's bytes are not what they should be: %s", why->text);
    flight_again(f, ERR_UPSTREAM, &text);
}

void flight_land(struct flight *f)
{
    json_t *args = NULL;
    struct why why = { "" };
    struct digest_values digests = *stage_digests(f->stage);
    enum err e = land_compare(f, &digests, &why);

    if (e && resume_not(f))
        return;
    if (e) {
        land_wrong(f, &why);
        return;
    }
    e = digests_judge(f->worker->registry, f->repo.id, &digests, &why);
    if (e) {
        flight_end(f, e, &why);
        return;
    }
    land_release(f, false);
    args = stage_args(f->stage, f->order.path, f->content_type);
    if (!args) {
        flight_end(f, ERR_UPSTREAM, &(struct why){ "upstream's headers are not valid text" });
        return;
    }
    json_object_set_new(args, "repo_id", json_integer(f->repo.id));
    json_object_set_new(args, "upstream", upstream_args(f));
    if (f->order.document || f->order.hidden)
        json_object_set_new(args, "hidden", json_true());
    else if (f->order.package && !f->order.in_folder) {
        json_object_set_new(args, "name", json_string(f->order.package));
        json_object_set_new(args, "version", json_string(f->order.version ? f->order.version : ""));
    }
    land_propose(f, "artifact.cache", args);
}

/* Wrong or blocked bytes are left to flight_land. */
void flight_release_early(struct flight *f)
{
    const struct digest_values *digests = stage_digests(f->stage);
    struct why why;

    if (f->scratched && digests->kinds && !land_compare(f, digests, &why) &&
        !digests_judge(f->worker->registry, f->repo.id, digests, &why))
        land_release(f, true);
}

/* --- without new bytes --- */

void flight_dated(struct flight *f)
{
    json_t *args = json_pack("{s:I, s:s, s:o?}", "repo_id", (json_int_t)f->repo.id, "path", f->order.path,
                             "upstream", upstream_args(f));

    if (args)
        land_propose(f, "upstream.seen", args);
    else
        flight_end(f, ERR_UPSTREAM, &(struct why){ "upstream's headers are not valid text" });
}

void flight_unchanged(struct flight *f)
{
    struct upstream_row row;
    struct proposal *p;

    fresh_note(f->repo.id, f->order.path);
    if (!upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.path, &row) &&
        clock_wall_ms() - row.checked_ms > REFRESH_MS) {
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
            .args = json_pack("{s:I, s:s, s:o}", "repo_id", (json_int_t)f->repo.id, "path", f->order.path,
                              "upstream", upstream_args(f)),
        };
        cluster_propose(f->worker->cluster, p);
    }
    flight_end(f, OK, NULL);
}
