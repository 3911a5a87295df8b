/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a path lies in a copy of this node's data folder (pantera/cluster/folder_copy.h). A
 * folder holds this node's data if its node.json (identity.c) names this cluster and this node. */
#include "pantera/cluster/folder_copy.h"

#include <libgen.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/local_path.h"

static bool holds_this_node(const struct cluster *c, struct arena *a, const char *folder)
{
    const json_t *node = json_in(a, json_load_file(local_path_join(a, folder, "node.json"), 0, NULL));

    return strcmp(json_get_text(node, "cluster_id"), cluster_name(c)) == 0 &&
           json_integer_value(json_object_get(node, "id")) == cluster_node_id(c);
}

/* The nearest such folder at or above `path`, or NULL. */
static const char *data_folder_around(const struct cluster *c, struct arena *a, const char *path)
{
    while (!holds_this_node(c, a, path)) {
        const char *parent = dirname(arena_strdup(a, path));
        if (strcmp(parent, path) == 0)
            return NULL;
        path = parent;
    }
    return path;
}

const char *folder_copy_around(const struct cluster *c, struct arena *a, const char *path)
{
    /* The path as it is written comes first, because a data folder can contain a link to another disk. */
    const char *folder = data_folder_around(c, a, path);

    if (!folder)
        folder = data_folder_around(c, a, local_path_resolve(a, path));
    if (!folder || strcmp(local_path_resolve(a, folder), local_path_resolve(a, cluster_data_dir(c))) == 0)
        return NULL;
    return folder;
}
