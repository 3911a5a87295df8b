/* SPDX-License-Identifier: Apache-2.0 */
/* Lists a folder of the `s3` store with ListObjectsV2. A server may send a page without objects and say that
 * more follow, for example after many deletions in a bucket with versions. Callers continue after the last
 * name that they got, so this file follows such pages until it has a name or the list ends. */
#include <stdlib.h>
#include <string.h>

#include "answer.h"
#include "pantera/base/text.h"
#include "s3.h"

enum { LIST_BYTES = 4 << 20 }; /* 1000 objects, with keys of at most 1024 bytes */

struct s3_list {
    struct s3_call call;
    struct arena arena;
    struct blob_list *list;
    const char *folder;     /* with the store's prefix, and a slash at the end */
    const char *token;      /* the page that was asked for; "": the first one */
    const char *next_token; /* from the answer, or NULL */
    const char *key;        /* of the object whose element is being read, or NULL */
    int64_t size;
};

static void page_ask(struct s3_list *x, const char *token);

static void on_element(void *arg, const char *path, const char *text)
{
    struct s3_list *x = arg;

    if (strcmp(path, "IsTruncated") == 0) {
        x->list->more = strcmp(text, "true") == 0;
    } else if (strcmp(path, "NextContinuationToken") == 0) {
        x->next_token = arena_strdup(&x->arena, text);
    } else if (strcmp(path, "Contents/Key") == 0) {
        x->key = arena_strdup(&x->arena, text);
    } else if (strcmp(path, "Contents/Size") == 0) {
        x->size = strtoll(text, NULL, 10);
    } else if (strcmp(path, "Contents") == 0) {
        if (x->key && strlen(x->key) > strlen(x->folder))
            blob_list_add(x->list, x->key + strlen(x->folder), x->size);
        x->key = NULL;
    }
}

static void on_page(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_list *x = container_of(c, struct s3_list, call);
    struct blob_list *l = x->list;
    struct why text = *why;

    l->more = false;
    x->next_token = NULL;
    if (e == OK && !answer_read(&x->arena, &c->answer, on_element, x))
        e = fail(&text, ERR_IO, "the server's list of objects is not readable");
    if (e == OK && l->more && !l->count) {
        if (x->next_token && *x->next_token && strcmp(x->next_token, x->token) != 0) {
            page_ask(x, x->next_token);
            return;
        }
        e = fail(&text, ERR_IO, "the server says that its list of objects goes on, but not where");
    }
    arena_release(&x->arena);
    free(x);
    l->on_done(l, e, &text);
}

static void page_ask(struct s3_list *x, const char *token)
{
    struct arena *a = &x->arena;
    const char *after =
        x->list->after[0] && !*token ? arena_printf(a, "%s%s", x->folder, x->list->after) : "";

    x->token = token;
    s3_call_prepare(&x->call, s3_of(x->list->store), "GET", "", on_page);
    x->call.answer_limit = LIST_BYTES;
    x->call.result = "List";
    x->call.query = arena_printf(a, "%s%s%sdelimiter=%%2F&list-type=2&max-keys=1000&prefix=%s%s%s",
                                 *token ? "continuation-token=" : "", percent_encode(a, token, false),
                                 *token ? "&" : "", percent_encode(a, x->folder, false),
                                 *after ? "&start-after=" : "", percent_encode(a, after, false));
    s3_call_start(&x->call);
}

void s3_list(struct blob_store *s, struct blob_list *l)
{
    struct s3_list *x = calloc(1, sizeof *x);

    check(x != NULL);
    arena_init(&x->arena);
    x->list = l;
    x->folder = arena_printf(&x->arena, "%s/", s3_full_key(s3_of(s), &x->arena, l->folder));
    page_ask(x, "");
}
