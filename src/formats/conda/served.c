/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the *entry* that a proxy stores with a downloaded file, so that the file can stay listed after
 * upstream has dropped it (pantera/registry/recall.h). An entry is the name of the file's map (conda_maps), a
 * blank, and its record in JSON.
 *
 * Entries have this form for repodata.json and for shards alike, so most of this file translates a shard's
 * MessagePack into JSON. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

enum { DEPTH_MAX = 4, DIGEST_BYTES_MAX = 64 };
enum { UINT8_HEAD = 0xcc, UINT64_HEAD = 0xcf }; /* A zero can be written in any width. */

/* Reads one value as JSON, and turns bytes into hexadecimal digits. NULL: records have no use for such a
 * value. */
/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static json_t *value_read(struct cursor *c, unsigned depth)
{
    unsigned char head = cursor_left(c) ? *c->at : 0;
    char hex[2 * DIGEST_BYTES_MAX + 1];

    if (depth > DEPTH_MAX) {
        msgpack_skip(c);
        return NULL;
    }
    struct msgpack_item item = msgpack_next(c);
    if (item.type == MSGPACK_TEXT)
        return json_stringn(item.data, item.size);
    if (item.type == MSGPACK_BYTES && item.size <= DIGEST_BYTES_MAX) {
        hex_encode(item.data, item.size, hex);
        return json_string(hex);
    }
    if (head == MSGPACK_FALSE || head == MSGPACK_TRUE)
        return json_boolean(head == MSGPACK_TRUE);
    if (item.type != MSGPACK_ARRAY && item.type != MSGPACK_MAP)
        return item.number || head == 0 || (head >= UINT8_HEAD && head <= UINT64_HEAD)
                   ? json_integer(item.number)
                   : NULL;

    json_t *all = item.type == MSGPACK_MAP ? json_object() : json_array();
    for (uint32_t i = 0; i < item.size && !c->bad; i++) {
        json_t *key = item.type == MSGPACK_MAP ? value_read(c, depth + 1) : NULL;
        json_t *value = value_read(c, depth + 1);
        if (item.type == MSGPACK_MAP)
            json_object_set(all, json_string_value(key), value);
        else
            json_array_append(all, value);
        json_decref(key);
        json_decref(value);
    }
    return all;
}

json_t *conda_json_of(struct cursor *c)
{
    return value_read(c, 0);
}

const char *conda_entry_of_shard(struct arena *a, const char *map, struct cursor record)
{
    json_t *json = value_read(&record, 0);

    return json ? arena_printf(a, "%s %s", map, json_text(a, json)) : NULL;
}

bool conda_entry_belongs(const char *map, const char *entry)
{
    return strncmp(entry, map, strlen(map)) == 0 && entry[strlen(map)] == ' ';
}

const char *conda_shard_list_path(struct arena *a, const char *shard_path)
{
    const char *folder = text_without_suffix(a, conda_folder_of(a, shard_path), "/shard");

    return conda_document(a, NULL, folder ? folder : "", CONDA_SHARDS, CONDA_SHARD_LIST).path;
}
