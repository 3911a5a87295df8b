/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of rpm, and what their files tell. */
#include "src/formats/common/clients.h"

const struct notation rpm_notation = {
    .name_example = "curl@7.76.1-26.el9",
    .range_example = "1.2.3-1.el9, 1.2.* or >= 1.2, < 1.4.7",
    .characters = ".-_+~^:",
    .epoch_mark = ':',
    .lowest = "~",
    .enclosures = "()",
};

/* name-version-release.architecture.rpm */
static void read_rpm(struct arena *a, const char *path, struct coordinates *ret)
{
    coordinates_of_stem(a, text_without_suffix(a, path_file_name(path), ".rpm"), '.', ret);
}

const struct format_clients rpm_clients = {
    .index_path = "repodata/repomd.xml",
    .coordinates = read_rpm,
    .ecosystem = { "rpm", "", NULL, "" },
};
