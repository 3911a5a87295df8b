/* SPDX-License-Identifier: Apache-2.0 */
/* Masks the addresses of an object for readers, and finds the stored addresses for masks that come back. */
#include "api/config/addresses.h"

#include <string.h>

#include "api/config/plan.h"
#include "pantera/base/json.h"
#include "pantera/base/url_mask.h"

bool may_see_remote_addresses(struct http_request *req, const char *repository)
{
    return may(req->principal, PERM_REPO_UPDATE) && may_read_object(req, "repository", repository);
}

void addresses_mask(struct arena *a, json_t *items)
{
    json_t *item;
    size_t i;

    json_array_foreach (items, i, item)
        json_object_set_new(item, "url", json_string(url_mask(a, json_get_text(item, "url"))));
}

static size_t address_count(const json_t *items, const char *url)
{
    const json_t *item;
    size_t count = 0, i;

    json_array_foreach (items, i, item)
        count += strcmp(json_get_text(item, "url"), url) == 0;
    return count;
}

/* The stored addresses with this mask that `items` do not have in full. */
static json_t *mask_candidates(struct arena *a, const char *mask, const json_t *items, const json_t *stored)
{
    json_t *candidates = json_in(a, json_array()), *item;
    size_t i;

    json_array_foreach (stored, i, item) {
        const char *url = json_get_text(item, "url");
        if (strcmp(url_mask(a, url), mask) == 0 && !address_count(items, url))
            json_array_append_new(candidates, json_string(url));
    }
    return candidates;
}

/* Addresses of one host share a mask. They keep their order, but if a mask is gone, nothing tells which. */
enum err addresses_unmask(struct arena *a, json_t *items, const json_t *stored, struct why *why)
{
    json_t *item;
    size_t i;

    json_array_foreach (items, i, item) {
        const char *url = json_get_text(item, "url");
        if (!url_is_masked(a, url))
            continue;
        json_t *candidates = mask_candidates(a, url, items, stored);
        if (json_array_size(candidates) != address_count(items, url))
            return fail_input(why, "url",
                              "cannot match the masked 'url' %.100s to a single saved URL; send the full URL",
                              url);
        json_object_set(item, "url", json_array_get(candidates, 0));
    }
    return OK;
}
