/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether an object really has the unexpected size that a download has reported. A gateway or its
 * cache can get the length of a response wrong, and a damaged object gets replaced or dropped. So the
 * bucket's listing must confirm the size. */
#include <stdlib.h>
#include <string.h>

#include "answer.h"
#include "s3.h"

struct confirmation {
    struct s3_call call;
    struct s3_call *download;
    struct arena arena;
    const char *key;
    bool is_same_key, is_same_size; /* of the entry that is being read */
    bool is_confirmed;
    void (*done)(struct s3_call *download, bool is_confirmed);
};

static void on_element(void *arg, const char *path, const char *text)
{
    struct confirmation *x = arg;
    const struct listing_protocol *listing = x->call.store->protocol->listing;

    if (strcmp(path, listing->key) == 0) {
        x->is_same_key = strcmp(text, x->key) == 0;
    } else if (strcmp(path, listing->size) == 0) {
        x->is_same_size = *text && strtoll(text, NULL, 10) == x->download->reported_size;
    } else if (strcmp(path, listing->entry) == 0) {
        x->is_confirmed |= x->is_same_key && x->is_same_size;
        x->is_same_key = x->is_same_size = false;
    }
}

static void on_listed(struct s3_call *c, enum err e, const struct why *why)
{
    struct confirmation *x = container_of(c, struct confirmation, call);
    bool is_read = e == OK && answer_read(&x->arena, &c->answer, on_element, x);

    x->done(x->download, is_read && x->is_confirmed);
    arena_release(&x->arena);
    free(x);
}

void s3_size_confirm(struct s3_call *download, void (*done)(struct s3_call *download, bool is_confirmed))
{
    struct confirmation *x = calloc(1, sizeof *x);

    check(x != NULL);
    arena_init(&x->arena);
    x->download = download;
    x->done = done;
    x->key = s3_full_key(download->store, &x->arena, download->key);
    s3_sample_prepare(&x->call, download->store, "GET", "", on_listed);
    s3_list_prepare(&x->call, &x->arena, &(struct page_question){ x->key, "", "", .limit = 1 });
    s3_call_start(&x->call);
}
