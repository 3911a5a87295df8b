/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of deb, and what their files tell. */
#include <string.h>

#include "src/formats/common/clients.h"

const struct notation deb_notation = {
    .name_example = "curl=7.88.1-10",
    .range_example = "1.2.3-1, 1.2.* or >= 1.2, << 1.4.7",
    .characters = ".-+~:",
    .digit_first = true,
    .epoch_mark = ':',
    .detail_mark = '-',
    .signs = { { "<<", SIGN_LESS }, { ">>", SIGN_MORE } },
    .lowest = "~",
    .enclosures = "()",
};

/* any/folder/name_version_arch.deb */
static void read_deb(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *file = path_file_name(path);
    const char *first = strchr(file, '_'), *second = first ? strchr(first + 1, '_') : NULL;

    if (!second)
        return;
    ret->name = arena_strndup(a, file, (size_t)(first - file));
    ret->version = arena_strndup(a, first + 1, (size_t)(second - first - 1));
}

/* Debian Policy, section 7.1: one field with commas. The first line of Description is the summary. */
static void from_control(struct package_contents *c, char *text, const char *key)
{
    for (char *line; (line = contents_line(&text));) {
        contents_fact_line(c, line);
        line += strncasecmp(line, "Pre-", 4) == 0 ? 4 : 0;
        if (strncasecmp(line, key, strlen(key)) == 0)
            for (line += strlen(key); line;)
                contents_depend_line(c, strsep(&line, ","));
    }
}

const struct format_clients deb_clients = {
    .names = { .always = NAME_ONE_SEGMENT, .seldom = "_[0-9]", .suffixes = { ".deb", ".udeb", ".dsc" } },
    .index_path = "dists/{suite}/InRelease",
    .coordinates = read_deb,
    .contents = { { "*.deb", "control.tar*", "control", from_control, .key = "Depends:" } },
    .ecosystem = { "deb", "", NULL, "" },
};
