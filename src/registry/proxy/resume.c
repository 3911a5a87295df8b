/* SPDX-License-Identifier: Apache-2.0 */
/* Of a document that grows (document_kind.resumed), fetches only what was added.
 *
 * The request has a Range that begins with the last byte of the cached copy, so it is never empty. If
 * upstream answers 206, the cached bytes come first, and the digest of the whole says whether upstream has
 * only added something. If it has not, the whole document is fetched. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/registry/proxy/flying.h"

#define RESUME_FROM KIB(16) /* a smaller document is fetched whole */

static void on_cached(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct flight *f = arg;

    (void)e, (void)why, (void)digests;
    if (f->state != FLIGHT_OVER && size >= RESUME_FROM) {
        f->before = (char *)(uintptr_t)data;
        f->before_size = size;
    } else {
        free((char *)(uintptr_t)data);
    }
    if (f->state != FLIGHT_OVER)
        flight_next(f);
    flight_unref(f);
}

void flight_resume(struct flight *f)
{
    const struct repo *repo = flight_repo(f);

    if (!repo) {
        flight_next(f);
        return;
    }
    flight_ref(f);
    registry_load_keep(f->worker, repo, f->order.file.path, f->document.kind->limit, on_cached, f);
}

/* Reads the digest of the whole. Older servers have it as ETag. */
enum err resume_head(struct flight *f, int64_t *ret_length, struct why *why)
{
    struct digest_values *d = &f->announced;
    const char *etag = f->etag ? f->etag : "";

    if (!f->before)
        return fail(why, ERR_UPSTREAM, "the upstream sent a range that was not requested");
    if (announced_list(&f->arena, upstream_header(&f->request, "repr-digest"), "Repr-Digest", d, why))
        d->kinds = 0;
    if (!d->kinds && strlen(etag) == 34 && hex_decode(etag + 1, 32, d->md5))
        d->kinds = DIGEST_MD5;
    if (!d->kinds) { /* without a digest nobody knows whether the parts fit: none fits this one */
        d->kinds = DIGEST_SHA256;
        memset(d->sha256, 0, sizeof d->sha256);
    }
    *ret_length = f->request.length < 0 ? -1 : f->request.length + (int64_t)f->before_size - 1;
    return OK;
}

bool resume_write(struct flight *f, void (*on_room)(struct stage *s, void *arg))
{
    return stage_write(f->stage, f->before, f->before_size - 1, on_room, f);
}

bool resume_not(struct flight *f)
{
    if (!f->before)
        return false;
    free(f->before);
    f->before = NULL;
    flight_restart(f);
    return true;
}
