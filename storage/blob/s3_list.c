/* SPDX-License-Identifier: Apache-2.0 */
/* Lists a folder of a bucket. A server may send a page without objects and say that more follow, for example
 * after many deletions in a bucket with versions. Callers continue after the last name that they got, so this
 * file follows such pages until it has a name or the list ends.
 *
 * Azure cannot begin after a name, so earlier names are skipped here. To read a long folder from its start
 * only once, the store keeps a bookmark for each page: its first key, and the marker that led to it. A
 * listing begins at the last page whose first key it would skip, so it misses no key that was added since. */
#include <stdlib.h>
#include <string.h>

#include "answer.h"
#include "pantera/base/text.h"
#include "s3.h"

enum { PAGE_OBJECTS = 1000, LIST_BYTES = 4 << 20 }; /* keys have at most 1024 bytes */
enum { BOOKMARKS_MAX = 4096 };

struct s3_list {
    struct s3_call call;
    struct arena arena;
    struct blob_list *list;
    struct page_question page;
    const char *next_marker; /* from the answer, or "" */
    const char *key;         /* of the object whose element is being read, or NULL */
    const char *first_key;   /* of the answer, or NULL */
    int64_t size;
    bool began_at_bookmark;
    bool tests_identity, is_patient;
};

void s3_list_prepare(struct s3_call *c, struct arena *a, const struct page_question *page)
{
    const struct listing_protocol *listing = c->store->protocol->listing;

    c->page = arena_memdup(a, page, sizeof *page);
    c->query = listing->query(a, page);
    c->result = listing->root;
}

static void page_ask(struct s3_list *x, const char *marker);

static void on_element(void *arg, const char *path, const char *text)
{
    struct s3_list *x = arg;
    const struct listing_protocol *listing = x->call.store->protocol->listing;

    if (strcmp(path, "IsTruncated") == 0) {
        x->list->more = strcmp(text, "true") == 0;
    } else if (strcmp(path, listing->marker) == 0) {
        x->next_marker = arena_strdup(&x->arena, text);
    } else if (strcmp(path, listing->key) == 0) {
        x->key = arena_strdup(&x->arena, text);
        if (!x->first_key)
            x->first_key = x->key;
    } else if (strcmp(path, listing->size) == 0) {
        x->size = strtoll(text, NULL, 10);
    } else if (strcmp(path, listing->entry) == 0) {
        bool is_wanted = x->key && (!listing->ignores_after || strcmp(x->key, x->page.after) > 0);
        if (is_wanted && strlen(x->key) > strlen(x->page.prefix))
            blob_list_add(x->list, x->key + strlen(x->page.prefix), x->size);
        x->key = NULL;
    }
}

static void bookmark_add(struct s3_store *s, const char *first_key, const char *marker)
{
    if (json_object_size(s->bookmarks) == BOOKMARKS_MAX)
        json_object_clear(s->bookmarks);
    json_object_set_new(s->bookmarks, first_key, json_string(marker));
}

/* The marker at which the listing can begin, or "". */
static const char *bookmark_find(const struct s3_store *s, const struct page_question *page)
{
    const char *key, *best_key = "", *best_marker = "";
    size_t length = strlen(page->prefix);
    json_t *marker;

    json_object_foreach (s->bookmarks, key, marker) {
        bool is_in_folder = strncmp(key, page->prefix, length) == 0 && !strchr(key + length, '/');
        if (is_in_folder && strcmp(key, page->after) <= 0 && strcmp(key, best_key) > 0) {
            best_key = key;
            best_marker = json_string_value(marker);
        }
    }
    return best_marker;
}

static void on_bucket_verified(void *list, enum err e, const struct why *why)
{
    struct blob_list *l = list;

    if (e == ERR_STORE_DOWN)
        blob_list_free(l);
    l->on_done(l, e == ERR_STORE_DOWN ? e : OK, why);
}

static void on_page(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_list *x = container_of(c, struct s3_list, call);
    bool ignores_after = c->store->protocol->listing->ignores_after;
    struct blob_list *l = x->list;
    struct why text = *why;

    if (x->began_at_bookmark && c->status == 400) { /* Nobody promises that a marker stays valid. */
        json_object_clear(c->store->bookmarks);
        x->began_at_bookmark = false;
        page_ask(x, "");
        return;
    }
    l->more = false;
    x->next_marker = "";
    x->first_key = NULL;
    if (e == OK && !answer_read(&x->arena, &c->answer, on_element, x))
        e = fail(&text, ERR_IO, "the server returned an invalid object list");
    if (ignores_after)
        l->more = *x->next_marker != 0;
    if (e == OK && ignores_after && x->first_key && *x->page.marker)
        bookmark_add(c->store, x->first_key, x->page.marker);
    if (e == OK && l->more && !l->count) {
        if (*x->next_marker && strcmp(x->next_marker, x->page.marker) != 0) {
            page_ask(x, x->next_marker);
            return;
        }
        e = fail(&text, ERR_IO, "the server returned a truncated object list without a continuation token");
    }
    bool has_doubts = e == OK && !x->tests_identity && s3_listing_raises_doubt(c->store, l);
    arena_release(&x->arena);
    free(x);
    if (has_doubts)
        bucket_verify(l->store, true, on_bucket_verified, l);
    else
        l->on_done(l, e, &text);
}

static void page_ask(struct s3_list *x, const char *marker)
{
    x->page.marker = marker;
    s3_call_prepare(&x->call, s3_of(x->list->store), "GET", "", on_page);
    s3_list_prepare(&x->call, &x->arena, &x->page);
    x->call.answer_limit = LIST_BYTES;
    x->call.tests_identity = x->call.optional = x->tests_identity;
    x->call.last_try = !x->is_patient;
    s3_call_start(&x->call);
}

static void list_begin(struct blob_list *l, bool tests_identity, bool is_patient)
{
    struct blob_store *s = l->store;
    struct s3_list *x = calloc(1, sizeof *x);

    check(x != NULL);
    arena_init(&x->arena);
    x->list = l;
    x->tests_identity = tests_identity;
    x->is_patient = is_patient;
    const char *folder = arena_printf(&x->arena, "%s/", s3_full_key(s3_of(s), &x->arena, l->folder));
    x->page =
        (struct page_question){ .prefix = folder,
                                .after = *l->after ? arena_printf(&x->arena, "%s%s", folder, l->after) : "",
                                .limit = PAGE_OBJECTS,
                                .is_folder = true };
    const char *marker = arena_strdup(&x->arena, bookmark_find(s3_of(s), &x->page));
    x->began_at_bookmark = *marker != 0;
    page_ask(x, marker);
}

void s3_list(struct blob_store *s, struct blob_list *l)
{
    list_begin(l, false, true);
}

void s3_list_for_identity(struct blob_list *l, bool is_patient)
{
    list_begin(l, true, is_patient);
}
