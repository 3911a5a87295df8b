/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a node tests whether a bucket is the right one (pantera/blob/identity.h). Each listing of the
 * markers is such a test, but after the start only the leader lists them. So a node also tests a bucket
 *
 *   - when the leader has stopped renewing its markers, as it does in a foreign bucket;
 *   - when the node has written to it, because the address may lead elsewhere on this node alone;
 *   - while it is foreign, to notice the return of the real one.
 *
 * An idle node of a healthy cluster sends no request. */
#include "src/registry/owner/bucket_watch.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/registry/owner.h"
#include "src/registry/internal.h"

enum { RENEWAL_SLACK_MS = 2000 };

struct test {
    struct test *next;
    struct registry *registry;
    struct store *store;
};

static struct test *tests; /* under way */
static atomic_uint test_count;

bool bucket_watch_idle(void)
{
    return test_count == 0;
}

static bool is_being_tested(const char *name)
{
    for (const struct test *t = tests; t; t = t->next)
        if (strcmp(t->store->name, name) == 0)
            return true;
    return false;
}

static bool renewal_is_overdue(const struct worker *w, const char *name)
{
    for (enum claim_subject subject = CLAIM_ARTIFACTS; subject <= CLAIM_BACKUPS; subject++) {
        struct storage_claim claim;
        struct marker m;
        if (!storage_claim_get(w->reader, name, subject, &claim) || claim.is_deleted ||
            claim.state == CLAIM_YIELDED || storage_claim_is_dormant(&claim, takeover_get(w->reader)))
            continue;
        if (marker_read(claim.marker, &m) &&
            clock_wall_ms() > m.time_ms + m.interval_s * 1000LL + RENEWAL_SLACK_MS)
            return true;
    }
    return false;
}

/* The store has recorded the result. */
static void on_verified(void *test, enum err e, const struct why *why)
{
    struct test *t = test, **at = &tests;

    while (*at != t)
        at = &(*at)->next;
    *at = t->next;
    store_unref(t->registry, t->store);
    free(t);
    test_count--;
}

void bucket_watch_step(struct worker *w, const char *name)
{
    bool has_doubts = !cluster_is_leader(w->cluster) && renewal_is_overdue(w, name);
    struct store *store;
    struct why why;

    if (!bucket_test_is_due(name, has_doubts) || is_being_tested(name) ||
        store_ref(w->registry, name, &store, &why) != OK)
        return;
    if (!blob_is_bucket(store->blobs)) { /* a deleted folder */
        store_unref(w->registry, store);
        return;
    }
    struct test *t = malloc(sizeof *t);
    check(t != NULL);
    *t = (struct test){ .next = tests, .registry = w->registry, .store = store };
    tests = t;
    test_count++;
    bucket_verify(store->blobs, false, on_verified, t);
}
