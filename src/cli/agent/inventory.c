/* SPDX-License-Identifier: Apache-2.0 */
/* The set of workloads and images that an agent has found. Entries are kept as text, because a cluster can
 * have tens of thousands, and a JSON object needs several times as much memory. */
#include <stdlib.h>
#include <string.h>

#include "agent.h"
#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"

void inventory_init(struct inventory *inventory)
{
    *inventory = (struct inventory){ .uses = json_object() };
}

void inventory_release(struct inventory *inventory)
{
    json_decref(inventory->uses);
}

/* Runtimes write "sha256:HEX", "REPOSITORY@sha256:HEX", and either of them after a scheme. */
const char *image_id_digest(const char *image_id)
{
    const char *digest = image_id ? strstr(image_id, "sha256:") : NULL;
    const char *hex = digest ? digest + strlen("sha256:") : "";

    return strlen(hex) == 64 && strspn(hex, "0123456789abcdef") == 64 ? digest : NULL;
}

static json_t *text_json(const char *text)
{
    return json_text_foreign(text, strlen(text));
}

void inventory_add(struct inventory *inventory, const struct image_use *use)
{
    json_t *entry = json_pack("{s:o, s:o, s:o, s:o, s:s*}", "namespace", text_json(use->namespace), "kind",
                              text_json(use->kind), "name", text_json(use->name), "image",
                              text_json(use->image), "digest", image_id_digest(use->image_id));
    char *key = json_dumps(entry, JSON_COMPACT);

    check(key != NULL);
    key[strlen(key) - 1] = '\0'; /* inventory_write adds the last field and the brace */
    if (!json_flag_at(inventory->uses, key))
        json_object_set_new(inventory->uses, key, json_boolean(use->is_running));
    free(key);
    json_decref(entry);
}

static int keys_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Ends with NULL. */
static const char **keys_sorted(struct arena *a, json_t *object)
{
    const char **keys = (const char **)arena_alloc(a, (json_object_size(object) + 1) * sizeof *keys), *key;
    size_t count = 0;
    json_t *value;

    json_object_foreach (object, key, value)
        keys[count++] = key;
    qsort((void *)keys, count, sizeof *keys, keys_compare);
    return keys;
}

enum err inventory_write(const struct inventory *inventory, struct inventory_report *ret, struct why *why)
{
    unsigned char digest[32];
    struct arena a;

    arena_init(&a);
    buf_init(&ret->body, MIB(16));
    ret->count = 0;
    buf_puts(&ret->body, "{\"workloads\":[");
    for (const char **key = keys_sorted(&a, inventory->uses); *key; key++) {
        bool is_running = json_flag_at(inventory->uses, *key);
        /* A template says nothing new if the next entry is the same one with a digest. */
        if (!is_running && key[1] && strncmp(key[0], key[1], strlen(key[0])) == 0)
            continue;
        buf_printf(&ret->body, "%s%s,\"running\":%s}", ret->count ? "," : "", *key,
                   is_running ? "true" : "false");
        ret->count++;
    }
    arena_release(&a);
    sha256(ret->body.data, ret->body.length, digest);
    hex_encode(digest, sizeof digest, ret->hash);
    if (buf_printf(&ret->body, "],\"count\":%zu,\"hash\":\"%s\"}", ret->count, ret->hash) != OK)
        return fail(why, ERR_TOO_BIG, "the inventory has %zu entries and exceeds the limit of 16 MiB",
                    ret->count);
    return buf_err(&ret->body);
}
