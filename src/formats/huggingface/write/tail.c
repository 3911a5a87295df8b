/* SPDX-License-Identifier: Apache-2.0 */
/* Appends commits to a model's history (pantera/registry/tail.h). The key is the commit's id. A commit needs
 * its parent, so an excerpt has the head of every branch. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/huggingface/write/write.h"

/* A pull request may start at any commit, and its number depends on all others. */
const char *commit_tail_key(struct upload *u)
{
    const struct commit_draft *draft = u->format;

    return draft->opens_pull_request || hub_after(draft->revision, REF_PULL) ? NULL : u->release.version;
}

static void commits_keep_heads(struct history *h, struct tail_excerpt *x)
{
    json_t *heads = json_in(h->arena, json_object()), *id;
    const char *ref;
    unsigned kept = 0;

    json_object_foreach (h->refs, ref, id)
        if (hub_after(ref, REF_BRANCH))
            json_object_set(heads, json_string_value(id), id);
    for (unsigned i = 0; i < h->count; i++) {
        const char *version = h->commits[i]->release.version;
        tail_excerpt_add_key(x, version);
        if (json_object_get(heads, version) || strcmp(version, x->key) == 0)
            h->commits[kept++] = h->commits[i];
    }
    h->count = kept;
}

static enum err history_excerpt(const char *data, size_t size, struct tail_excerpt *x, struct why *why)
{
    struct history h;
    struct arena a;

    arena_init(&a);
    enum err e = history_read(&h, &a, data, size, why);
    if (e == OK) {
        commits_keep_heads(&h, x);
        e = history_write(&h, &x->text);
    }
    arena_release(&a);
    return e;
}

const struct tail_format history_tail = { .excerpt = history_excerpt, .key_bytes = KIB(1) };
