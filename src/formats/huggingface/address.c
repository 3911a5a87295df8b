/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the URL of a request. The shared router cannot, because an ID has one or two segments, and because a
 * revision such as "refs/pr/1" is one segment with encoded slashes.
 *
 *   HUB_API      api/models/ID/VERB/REVISION/PATH, or api/datasets/…
 *   HUB_WEB      [datasets/]ID/resolve/REVISION/PATH
 *   HUB_LFS      [datasets/]ID.git/info/lfs/objects/VERB/PATH
 *   HUB_STORED   [datasets/]ID/COMMIT/PATH
 *   HUB_SERVICE  everything else */
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/huggingface/hub.h"

#define LFS_OBJECTS ".git/info/lfs/objects/"

/* This byte stands for an encoded slash while the path is divided. The server refuses paths that have it. */
#define INNER_SLASH "\n"

/* Returns `path` with INNER_SLASH for each slash that `target` has encoded. */
static char *inner_slashes_mark(struct arena *a, const char *target, const char *path)
{
    const char *marked = text_replace(a, text_replace(a, target, "%2F", INNER_SLASH), "%2f", INNER_SLASH);
    char *decoded = arena_alloc(a, strlen(marked) + 1);
    size_t length;

    if (percent_decode(marked, strlen(marked), decoded, &length) && length >= strlen(path)) {
        char *tail = decoded + length - strlen(path);
        if (strcmp(text_replace(a, tail, INNER_SLASH, "/"), path) == 0)
            return tail;
    }
    return arena_strdup(a, path);
}

static const char *segment_take(struct arena *a, const char **rest)
{
    size_t length = strcspn(*rest, "/");
    const char *segment = arena_strndup(a, *rest, length);

    *rest += length + ((*rest)[length] == '/');
    return text_replace(a, segment, INNER_SLASH, "/");
}

static bool is_verb(const char *word)
{
    static const char *const verbs[] = { "resolve", "revision", "tree",       "paths-info",
                                         "refs",    "commits",  "auth-check", "preupload",
                                         "commit",  "branch",   "tag",        "xet-write-token" };

    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (strcmp(word, verbs[i]) == 0)
            return true;
    return false;
}

/* Reads ID/VERB/REVISION/PATH. In doubt the ID has a namespace, so "acme/tree" is a model. */
static bool model_address_read(struct arena *a, bool is_dataset, const char *rest, struct hub_address *at)
{
    const char *first = segment_take(a, &rest), *second = segment_take(a, &rest), *after_second = rest;
    const char *third = segment_take(a, &rest), *id = first;
    bool needs_no_revision = strcmp(second, "refs") == 0 || strcmp(second, "auth-check") == 0;

    if (!*second || (is_verb(second) && !is_verb(third) && (*third || needs_no_revision))) {
        at->verb = second;
        rest = after_second;
    } else {
        at->verb = third;
        id = arena_printf(a, "%s/%s", first, second);
    }
    at->revision = *rest ? segment_take(a, &rest) : HUB_MAIN;
    at->path = text_replace(a, rest, INNER_SLASH, "/");
    return hub_model_read(a, is_dataset, id, &at->model) && hub_revision_valid(at->revision);
}

static bool api_address_read(struct arena *a, const char *path, struct hub_address *at)
{
    const char *dataset = hub_after(path, "api/" HUB_DATASETS);
    const char *rest = dataset ? dataset : hub_after(path, "api/models/");

    at->area = HUB_API;
    return rest && model_address_read(a, dataset != NULL, rest, at);
}

static bool web_address_read(struct arena *a, const char *path, struct hub_address *at)
{
    const char *dataset = hub_after(path, HUB_DATASETS);

    at->area = HUB_WEB;
    return model_address_read(a, dataset != NULL, dataset ? dataset : path, at) && is_verb(at->verb);
}

static bool lfs_address_read(struct arena *a, const char *path, struct hub_address *at)
{
    const char *dataset = hub_after(path, HUB_DATASETS), *id = dataset ? dataset : path;
    const char *end = strstr(id, LFS_OBJECTS);

    if (!end)
        return false;
    *at = (struct hub_address){ .area = HUB_LFS, .revision = HUB_MAIN, .path = end + strlen(LFS_OBJECTS) };
    at->verb = segment_take(a, &at->path);
    return hub_model_read(a, dataset != NULL, arena_strndup(a, id, (size_t)(end - id)), &at->model);
}

struct hub_address hub_address_read(struct arena *a, const char *target, const char *path)
{
    const char *marked = inner_slashes_mark(a, target, path);
    struct hub_address at;
    struct hub_stored file;

    if (api_address_read(a, marked, &at) || web_address_read(a, marked, &at) ||
        lfs_address_read(a, path, &at))
        return at;
    if (hub_stored_read(a, path, &file))
        return (struct hub_address){ HUB_STORED, file.model, "", file.commit, file.path };
    return (struct hub_address){ .area = HUB_SERVICE, .verb = path, .revision = HUB_MAIN, .path = "" };
}
