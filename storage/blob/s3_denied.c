/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out what "403 AccessDenied" means for a download. S3 gives that answer if we may not read the object,
 * and also if the object is missing and we lack s3:ListBucket. The difference matters: a proxy drops its
 * copy of a missing object, and must not drop all its copies because somebody has broken a policy.
 *
 *   LIST the key ──allowed──> missing unless it is listed
 *        └──denied──> PUT a small object ──> GET it ──> DELETE it: missing if that one was readable */
#include <stdlib.h>
#include <string.h>

#include "answer.h"
#include "pantera/base/text.h"
#include "s3.h"

struct inquiry {
    struct s3_call call;
    struct s3_call *denied;
    struct arena arena;
    char sample[S3_SAMPLE_KEY_BYTES];
    bool missing;
    void (*done)(struct s3_call *denied, bool missing);
};

static void inquiry_end(struct inquiry *x)
{
    x->done(x->denied, x->missing);
    arena_release(&x->arena);
    free(x);
}

static void on_deleted(struct s3_call *c, enum err e, const struct why *why)
{
    inquiry_end(container_of(c, struct inquiry, call));
}

static void on_read(struct s3_call *c, enum err e, const struct why *why)
{
    struct inquiry *x = container_of(c, struct inquiry, call);

    x->missing = e == OK;
    s3_sample_prepare(c, c->store, "DELETE", x->sample, on_deleted);
    s3_call_start(c);
}

static void on_written(struct s3_call *c, enum err e, const struct why *why)
{
    struct inquiry *x = container_of(c, struct inquiry, call);

    if (e) {
        inquiry_end(x);
        return;
    }
    s3_sample_prepare(c, c->store, "GET", x->sample, on_read);
    s3_call_start(c);
}

static void on_listed(struct s3_call *c, enum err e, const struct why *why)
{
    struct inquiry *x = container_of(c, struct inquiry, call);

    if (e && c->denied) {
        s3_sample_key(x->sample);
        s3_sample_prepare(c, c->store, "PUT", x->sample, on_written);
        s3_call_start(c);
        return;
    }
    if (!e) { /* the key itself comes before all longer ones that begin with it */
        const char *first = answer_text(&x->arena, &c->answer, "Key");
        const char *more = answer_text(&x->arena, &c->answer, "IsTruncated");
        x->missing = first ? strcmp(first, s3_full_key(c->store, &x->arena, x->denied->key)) != 0
                           : !more || strcmp(more, "true") != 0;
    }
    inquiry_end(x);
}

void s3_denied_inquire(struct s3_call *denied, void (*done)(struct s3_call *denied, bool missing))
{
    struct inquiry *x = calloc(1, sizeof *x);

    check(x != NULL);
    arena_init(&x->arena);
    x->denied = denied;
    x->done = done;
    const char *key = s3_full_key(denied->store, &x->arena, denied->key);
    s3_sample_prepare(&x->call, denied->store, "GET", "", on_listed);
    s3_list_prepare(&x->call, &x->arena, &(struct page_question){ key, "", "", .limit = 1 });
    s3_call_start(&x->call);
}
