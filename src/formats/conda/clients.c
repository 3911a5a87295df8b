/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of conda, and what their files tell. */
#include "src/formats/common/clients.h"

const struct notation conda_notation = {
    .name_example = "numpy==1.26.4",
    .range_example = "1.2.3, 1.2.* or >=1.2,<1.4.7|2.0",
    .characters = "._+!",
    .signs = { { "=", SIGN_PREFIX }, { "~=", SIGN_PESSIMISTIC } },
    .lowest = "dev",
};

/* name-version-build.conda, or .tar.bz2 */
static void read_conda(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *file = path_file_name(path), *stem = text_without_suffix(a, file, ".conda");

    coordinates_of_stem(a, stem ? stem : text_without_suffix(a, file, ".tar.bz2"), '-', ret);
}

const struct format_clients conda_clients = {
    .names = { .always = NAME_ONE_SEGMENT, .seldom = NAME_WITH_VERSION, .suffixes = { ".conda" } },
    .index_path = "noarch/repodata.json",
    .coordinates = read_conda,
    .contents = { { "*.conda", "info-*", "index.json", contents_from_json, .key = "depends" },
                  { "*.conda", "info-*", "about.json", contents_from_json, .key = "depends" },
                  { "*.tar.bz2", NULL, "index.json", contents_from_json, .key = "depends" },
                  { "*.tar.bz2", NULL, "about.json", contents_from_json, .key = "depends" } },
    .ecosystem = { "conda", "", "/", "" },
};
