/* SPDX-License-Identifier: Apache-2.0 */
/* Appends files to a project's document (pantera/registry/tail.h). The key is the version. An entry is the
 * document with only the files of one version, and the last of them is the new one. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/json_tail.h"
#include "src/formats/pypi/project.h"

static enum err project_excerpt(const char *data, size_t size, struct tail_excerpt *x, struct why *why)
{
    json_t *project = project_parse(data, size), *file;
    struct arena a;
    size_t i;

    if (!json_is_array(json_object_get(project, "files"))) {
        json_decref(project);
        return fail(why, ERR_INTERNAL, "the stored project metadata is damaged");
    }
    json_t *kept = json_array();
    arena_init(&a);
    json_array_foreach (json_object_get(project, "files"), i, file) {
        const char *version = folded_get_text(&a, file, "version");
        tail_excerpt_add_key(x, version);
        if (strcmp(version, x->key) == 0)
            json_array_append(kept, file);
    }
    arena_release(&a);
    json_object_set_new(project, "files", kept);
    json_object_del(project, "releases"); /* an upload replaces the facts about its version */
    (void)folded_write(&x->text, project, 0);
    json_decref(project);
    return OK;
}

const struct tail_format project_tail = { .excerpt = project_excerpt, .key_bytes = KIB(2) };

static struct span last_item(struct span array)
{
    struct span last = { 0 }, item;

    for (struct span_walk walk = span_items(array); span_next_item(&walk, &item);)
        last = item;
    return last;
}

static void files_put(struct buf *out, struct span base_files, const struct json_tail *tail)
{
    (void)buf_puts(out, "[");
    json_put_contents(out, base_files);
    for (unsigned i = 0; i < tail->count; i++)
        json_put_item(out, last_item(span_get(tail->entries[i], "files")));
    (void)buf_puts(out, "]");
}

/* The upload that has opened the tail has also made sure that the base has `releases`. */
static void project_merge(const struct json_tail *tail, struct buf *out)
{
    struct span key, value;

    (void)buf_puts(out, "{");
    for (struct span_walk walk = span_walk(tail->base); span_next(&walk, &key, &value);) {
        json_put_key(out, key);
        if (span_is(key, "files"))
            files_put(out, value, tail);
        else if (span_is(key, "releases"))
            json_tail_put_members(out, value, tail, "releases");
        else
            (void)buf_add(out, value.at, value.size);
    }
    (void)buf_puts(out, "}");
}

enum err project_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret)
{
    struct json_tail tail;
    struct arena a;

    arena_init(&a);
    enum err e = json_tail_read(&a, base, entries, &tail);
    if (e == OK)
        project_merge(&tail, ret);
    arena_release(&a);
    return e;
}
