/* SPDX-License-Identifier: Apache-2.0 */
/* The public keys for `npm audit signatures`. A group serves packages that any of its upstreams has signed,
 * so it lists the keys of them all. */
#include "pantera/base/json.h"
#include "pantera/registry/document.h"
#include "src/formats/npm/npm.h"

/* Of keys with the same ID, the first member's is listed. */
static enum err keys_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    json_t *keys = json_in(q->arena, json_array()), *seen = json_in(q->arena, json_object()), *key;
    size_t i;

    for (const struct document_source *s = sources; s < sources + count; s++) {
        const json_t *document = json_in(q->arena, json_read_foreign(s->data, s->size, 0, NULL));
        if (!json_is_object(document))
            return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid list of signing keys", s->repo);
        json_array_foreach (json_object_get(document, "keys"), i, key) {
            const char *id = json_get_text(key, "keyid");
            if (*id && !json_object_get(seen, id))
                json_array_append(keys, key);
            json_object_set_new(seen, id, json_true());
        }
    }
    return document_json(json_pack("{s:O}", "keys", keys), ret, answer);
}

void npm_keys_get(struct http_request *req, const struct repo *repo)
{
    static const struct document_kind kind = {
        .name = "npm-keys", .limit = MIB(1), .audience = DOCUMENT_SHARED, .compose = keys_compose
    };
    const struct document d = { .kind = &kind,
                                .path = ".npm/-/keys.json",
                                .url_path = "-/npm/v1/keys",
                                .accept = "application/json",
                                .optional = true };

    registry_document(req, repo, &d, npm_missing);
}
