/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the folders of the project in the current folder. Every format lists a workspace's members in its own
 * way, but all of them are subfolders. */
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format/setup_table.h"
#include "src/cli/setup/files.h"

static bool is_own_folder(struct arena *a, const json_t *foreign, const char *path)
{
    const json_t *name;
    struct stat about;
    size_t i;

    if (lstat(path, &about) != 0 || !S_ISDIR(about.st_mode))
        return false;
    json_array_foreach (json_object_get(foreign, "names"), i, name)
        if (strcmp(path_file_name(path), json_string_value(name)) == 0)
            return false;
    json_array_foreach (json_object_get(foreign, "contents"), i, name)
        if (lstat(arena_printf(a, "%s/%s", path, json_string_value(name)), &about) == 0)
            return false;
    return true;
}

static const char *pattern_of_folder(struct arena *a, const char *path)
{
    struct strbuf pattern = strbuf_in(a);

    for (; *path; path++)
        strbuf_printf(&pattern, "%s%c", strchr("*?[\\", *path) ? "\\" : "", *path);
    strbuf_puts(&pattern, "/");
    return pattern.text;
}

static void folders_add(struct arena *a, const json_t *foreign, json_t *folders, const char *folder,
                        unsigned depth)
{
    glob_t found;

    json_array_append_new(folders, json_string_nocheck(folder));
    if (depth == 0 || glob(arena_printf(a, "%s*", folder), 0, NULL, &found) != 0)
        return;
    for (char **path = found.gl_pathv; *path; path++)
        if (is_own_folder(a, foreign, *path))
            folders_add(a, foreign, folders, pattern_of_folder(a, *path), depth - 1);
    globfree(&found);
}

json_t *setup_folders(struct arena *a, unsigned depth)
{
    json_t *folders = json_in(a, json_array());

    folders_add(a, json_object_get(setup_table_read(a), "foreign_folders"), folders, "", depth);
    return folders;
}
