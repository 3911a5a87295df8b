/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the releases of a changed package for the next sets. If releases were only appended to its list
 * (ADR 0030), it reads only those, so that a publish does not cost more as the package gets older.
 *
 * For this, state.json has "indexed": {PACKAGE: the revision of its list that the sets contain}, with the
 * most recent package last. Forgetting a package is harmless: its whole list is read once. */
#include "pantera/base/json.h"
#include "src/packages/suite/suite_build.h"

enum { REMEMBERED_MAX = 256 };
#define INDEXED "indexed"

static struct suite_file *list_of(struct suite_make *m, const char *package)
{
    return suite_file_at(m, releases_path(&m->arena, package));
}

bool suite_releases_ready(struct suite_make *m)
{
    bool are_ready = true;

    for (unsigned i = 0; i < m->row_count; i++) {
        struct suite_file *list = list_of(m, m->rows[i].package);
        if (list->state != FILE_WANTED)
            continue;
        are_ready = false;
        list->since =
            json_string_value(json_object_get(json_object_get(m->state, INDEXED), m->rows[i].package));
    }
    return are_ready;
}

static void revision_remember(struct suite_make *m, const char *package, const struct suite_file *list)
{
    json_t *indexed = json_object_get(m->state, INDEXED);

    json_object_del(indexed, package);
    if (!list->has_tail || m->kind->gather) /* a gathered file is named by the digest of all releases */
        return;
    if (!indexed)
        json_object_set_new(m->state, INDEXED, indexed = json_object());
    json_object_set_new(indexed, package, json_string(list->sha256));
    if (json_object_size(indexed) > REMEMBERED_MAX)
        json_object_del(indexed, json_object_iter_key(json_object_iter(indexed)));
}

enum err suite_releases_read(struct suite_make *m, const char *package, struct releases *ret,
                             bool *ret_is_addition, struct why *why)
{
    const struct suite_file *list = list_of(m, package);

    revision_remember(m, package, list);
    *ret_is_addition = list->is_addition;
    releases_init(ret, &m->arena);
    return releases_read(ret, list->data.data, list->data.length, why);
}
