/* SPDX-License-Identifier: Apache-2.0 */
/* The security advisories of a package, from the upstreams. `dart pub get` asks for them if the list of
 * versions has the field "advisoriesUpdated", which a proxy passes on. */
#include "pantera/base/json.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/pub/pub.h"

/* NULL: the source has no list of advisories. The arena owns the result. */
static json_t *advisories_parse(struct arena *a, const struct document_source *s)
{
    json_t *root = json_in(a, json_read_foreign(s->data, s->size, 0, NULL));

    return json_is_array(json_object_get(root, "advisories")) ? root : NULL;
}

static enum err advisories_compose(const struct document_request *q, const struct document_source *sources,
                                   unsigned count, struct buf *ret, struct document_answer *answer,
                                   struct why *why)
{
    json_t *joined = NULL;

    for (unsigned i = 0; i < count; i++) {
        json_t *root = advisories_parse(q->arena, &sources[i]);
        if (!root)
            return fail(why, ERR_UPSTREAM, "'%.60s' returned invalid advisories for '%.100s'",
                        sources[i].repo, q->package);
        if (joined)
            audit_join_lists(joined, root);
        else
            joined = root;
    }
    enum err e = document_json(json_incref(joined), ret, answer);
    answer->content_type = PUB_JSON;
    return e;
}

static bool advisories_are_empty(const char *data, size_t size)
{
    json_t *root = json_read(data, size, 0, NULL);
    bool is_empty = json_array_size(json_object_get(root, "advisories")) == 0;

    json_decref(root);
    return is_empty;
}

static const struct document_kind advisories_kind = {
    .name = "pub-advisories",
    .limit = MIB(8),
    .audit_is_clean = advisories_are_empty,
    .compose = advisories_compose,
};

struct document pub_advisories_document(struct arena *a, const char *package)
{
    return (struct document){ .kind = &advisories_kind,
                              .path = arena_printf(a, ".index/%s/advisories.json", package),
                              .package = package,
                              .url_path = arena_printf(a, "api/packages/%s/advisories", package),
                              .accept = PUB_JSON,
                              .optional = true };
}
