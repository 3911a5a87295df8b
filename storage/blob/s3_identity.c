/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether a bucket is the one that the metadata describes (pantera/blob/identity.h). One marker or one
 * object is proof enough, as in a folder:
 *
 *     LIST the markers ──none──→ HEAD each sample object ──none──→ LIST again ──none──→ *foreign*
 *
 * The second listing is for a server that misses both markers while the leader replaces one with the next.
 * A request that fails leaves the last result as it is.
 *
 * The test costs requests, so the node remembers its result (health.c), and s3_call.c acts on that. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "s3.h"

enum { EMPTY_LISTINGS_TRUSTED_MS = 1000 };

struct identity_test {
    struct s3_store *store;
    struct blob_identity expected;
    struct blob_list page;
    struct s3_call call;
    unsigned keys_tried;
    bool is_patient, is_second_listing;
    struct why obstacle; /* why the test can no longer prove the bucket foreign; or "" */
    bucket_verified_fn *done;
    void *arg;
};

/* --- the last result --- */

static enum err foreign_fail(const struct s3_store *s, struct why *why)
{
    return fail(why, ERR_STORE_DOWN,
                "the bucket does not contain this storage location's data. Check its server's volume, and "
                "where its address leads. If the data is lost for good, run `pantera storage adopt %s`",
                s->name);
}

bool bucket_is_foreign(struct blob_store *store)
{
    return blob_is_bucket(store) && store->identity_read &&
           blob_health_is_foreign(store->health, s3_of(store)->config);
}

enum err s3_identity_check(struct s3_store *s, struct why *why)
{
    return bucket_is_foreign(&s->base) ? foreign_fail(s, why) : OK;
}

static void result_record(struct s3_store *s, bool is_foreign)
{
    struct why why;

    foreign_fail(s, &why);
    s->identity_passed_ms = is_foreign ? 0 : clock_mono_ms();
    blob_health_bucket_tested(s->base.health, is_foreign ? s->config : NULL);
    blob_health_identified(s->base.health, is_foreign ? why.text : NULL);
}

/* --- the test --- */

static void markers_list(struct identity_test *t, const char *after);
static void key_try(struct identity_test *t);

static void test_end(struct identity_test *t, bool has_passed)
{
    struct why why = t->obstacle;
    enum err e = has_passed ? OK : ERR_AGAIN;

    if (has_passed)
        result_record(t->store, false);
    else if (!*why.text || bucket_is_foreign(&t->store->base))
        result_record(t->store, true);
    if (!has_passed && s3_identity_check(t->store, &why) != OK)
        e = ERR_STORE_DOWN;
    t->done(t->arg, e, &why);
    free(t);
}

static bool page_has_marker(const struct blob_list *page, const struct blob_identity *identity)
{
    for (size_t i = 0; i < page->count; i++)
        if (blob_identity_has_marker(identity, page->entries[i].name))
            return true;
    return false;
}

static void on_key_tried(struct s3_call *c, enum err e, const struct why *why)
{
    struct identity_test *t = container_of(c, struct identity_test, call);

    if (e == ERR_NOT_FOUND) {
        key_try(t);
        return;
    }
    if (e != OK)
        fail(&t->obstacle, e, "%s", why_text(why, e));
    test_end(t, e == OK);
}

static void key_try(struct identity_test *t)
{
    if (t->keys_tried < t->expected.key_count) {
        s3_sample_prepare(&t->call, t->store, "HEAD", t->expected.keys[t->keys_tried++], on_key_tried);
        t->call.last_try = !t->is_patient;
        s3_call_start(&t->call);
    } else if (*t->obstacle.text) {
        test_end(t, false);
    } else {
        t->is_second_listing = true;
        markers_list(t, "");
    }
}

static void on_markers_listed(struct blob_list *page, enum err e, const struct why *why)
{
    struct identity_test *t = container_of(page, struct identity_test, page);
    bool is_found = e == OK && page_has_marker(page, &t->expected);
    char last[sizeof page->after] = "";

    if (e == OK && page->more && page->count)
        memcpy(last, page->entries[page->count - 1].name, sizeof last);
    blob_list_free(page);
    if (e != OK)
        fail(&t->obstacle, e, "%s", why_text(why, e));
    /* Without a listing, objects can only show that the real bucket is back. */
    bool keys_can_decide = e == OK || bucket_is_foreign(&t->store->base);
    if (!is_found && *last)
        markers_list(t, last);
    else if (!is_found && keys_can_decide && !t->is_second_listing)
        key_try(t);
    else
        test_end(t, is_found);
}

static void markers_list(struct identity_test *t, const char *after)
{
    t->page =
        (struct blob_list){ .store = &t->store->base, .folder = MARKER_FOLDER, .on_done = on_markers_listed };
    snprintf(t->page.after, sizeof t->page.after, "%s", after);
    s3_list_for_identity(&t->page, t->is_patient);
}

/* Returns false if the store accepts any bucket. */
static bool expected_read(struct s3_store *s, struct blob_identity *ret)
{
    if (!s->base.identity_read || s->closed)
        return false;
    s->base.identity_read(s->name, ret, s->base.identity_arg);
    return true;
}

void bucket_verify(struct blob_store *store, bool is_patient, bucket_verified_fn *done, void *arg)
{
    struct identity_test *t = calloc(1, sizeof *t);

    check(t != NULL);
    *t = (struct identity_test){ .store = s3_of(store), .is_patient = is_patient, .done = done, .arg = arg };
    if (!expected_read(t->store, &t->expected)) {
        done(arg, OK, &t->obstacle);
        free(t);
        return;
    }
    blob_health_bucket_testing(store->health);
    if (blob_identity_is_blank(&t->expected))
        test_end(t, true);
    else
        markers_list(t, "");
}

/* --- the listings of others --- */

bool s3_listing_raises_doubt(struct s3_store *s, const struct blob_list *page)
{
    struct blob_identity expected;

    if (strcmp(page->folder, MARKER_FOLDER) != 0) /* A small location has many empty folders. */
        return page->count == 0 && clock_mono_ms() >= s->identity_passed_ms + EMPTY_LISTINGS_TRUSTED_MS;
    if (!expected_read(s, &expected))
        return false;
    if (!page_has_marker(page, &expected))
        return true;
    blob_health_bucket_testing(s->base.health);
    result_record(s, false);
    return false;
}
