/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the suspicions of suspicion.h as claims of no node, like the notes of unverified.c. */
#include "src/registry/proxy/suspicion.h"

#include "src/registry/proxy/flying.h"

enum { SUSPICION_MS = 3600 * 1000 };

/* No file can have this path. */
static const char *note_name(struct flight *f)
{
    return arena_printf(&f->arena, "//suspected/%s", f->order.file.path);
}

/* A URL from an index belongs to one remote. */
static bool has_next_remote(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);

    return proxy && !f->facts.url && f->remote + 1 < repo_entry_of(proxy)->rules.remote_count;
}

void suspicion_raise(struct flight *f)
{
    if (has_next_remote(f))
        note_submit(f->worker, f->repo.id, note_name(f), SUSPICION_MS);
}

bool suspicion_applies(struct flight *f)
{
    return has_next_remote(f) && !flight_has_begun(f) && note_exists(f->worker, f->repo.id, note_name(f));
}
