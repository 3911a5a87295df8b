/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the new undated versions that verdicts come across, and stores when they were first seen. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "src/registry/policy/policy_view.h"

enum { UNSEEN_MOST = 1000, QUIET_MS = 5000 };

/* Has a lock, because `compose` adds versions on the pool while the worker sends them. */
struct policy_unseen {
    uv_mutex_t lock;
    char **versions;
    unsigned count;
    uint64_t quiet_until_ms;
};

struct policy_unseen *policy_unseen_new(void)
{
    struct policy_unseen *u = calloc(1, sizeof *u);

    check(u && uv_mutex_init(&u->lock) == 0);
    return u;
}

void policy_unseen_free(struct policy_unseen *u)
{
    if (!u)
        return;
    while (u->count)
        free(u->versions[--u->count]);
    free(u->versions);
    uv_mutex_destroy(&u->lock);
    free(u);
}

void policy_view_note(const struct policy_view *v, const char *version)
{
    struct policy_unseen *u = v->unseen;

    if (!u)
        return;
    uv_mutex_lock(&u->lock);
    if (u->count < UNSEEN_MOST && clock_mono_ms() >= u->quiet_until_ms) {
        u->versions = realloc(u->versions, (u->count + 1) * sizeof *u->versions);
        check(u->versions != NULL);
        u->versions[u->count] = strdup(version);
        check(u->versions[u->count] != NULL);
        u->count++;
    }
    uv_mutex_unlock(&u->lock);
}

void policy_view_flush(struct worker *w, const struct policy_view *v)
{
    struct policy_unseen *u = v ? v->unseen : NULL;
    json_t *versions = NULL;
    struct proposal *p;

    if (!u || w->registry->closing)
        return;
    uv_mutex_lock(&u->lock);
    if (u->count) {
        versions = json_array();
        u->quiet_until_ms = clock_mono_ms() + QUIET_MS; /* time for the proposal to succeed */
    }
    while (u->count) {
        json_array_append_new(versions, json_string(u->versions[--u->count]));
        free(u->versions[u->count]);
    }
    uv_mutex_unlock(&u->lock);
    if (!versions)
        return;
    p = calloc(1, sizeof *p);
    check(p != NULL);
    *p = (struct proposal){
        .op = "cooldown.seen",
        .home = &w->loop,
        .on_done = proposal_discard,
        .args = json_pack("{s:I, s:s, s:o}", "repo_id", (json_int_t)v->repo_id, "package", v->package,
                          "versions", versions),
    };
    cluster_propose(w->cluster, p);
}

void policy_notes_parcel(struct parcel *p, const struct policy_view *v)
{
    unsigned count = parcel_arrives(p) ? 0 : v->unseen->count;

    PARCEL_BELOW(p, count, UNSEEN_MOST + 1);
    for (unsigned i = 0; i < count && i < UNSEEN_MOST; i++) {
        const char *version = parcel_arrives(p) ? NULL : v->unseen->versions[i];
        parcel_text(p, &version);
        if (parcel_arrives(p) && *version)
            policy_view_note(v, version);
    }
}
