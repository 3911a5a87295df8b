/* SPDX-License-Identifier: Apache-2.0 */
/* A client whose download was cut for wrong bytes may keep them and ask for the rest. If the next fetch gets
 * the right file, that client would complete a wrong one. So all nodes ignore ranges of the file for a while.
 * The note is a claim, because claims are replicated and expire. No file can have its path. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flying.h"

enum { NO_RANGES_MS = 3600 * 1000 };

static const char *note_path(struct arena *a, const char *path)
{
    return arena_printf(a, "//wrong/%s", path);
}

void wrong_bytes_note(struct worker *w, int64_t repo_id, const char *path)
{
    struct arena a;

    arena_init(&a);
    registry_claim(w, repo_id, note_path(&a, path), "wrong bytes", NO_RANGES_MS, NULL, NULL);
    arena_release(&a);
}

void wrong_bytes_forbid_range(struct http_request *req, int64_t repo_id, const char *path)
{
    if (!http_header(req, "range") ||
        !fetch_claim_node(worker_of(req)->reader, repo_id, note_path(&req->arena, path), clock_wall_ms()))
        return;
    struct http_header *kept = arena_alloc(&req->arena, req->header_count * sizeof *kept);
    unsigned count = 0;
    for (unsigned i = 0; i < req->header_count; i++)
        if (strcmp(req->headers[i].name, "range") != 0)
            kept[count++] = req->headers[i];
    req->headers = kept;
    req->header_count = count;
}
