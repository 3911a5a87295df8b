/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of gem, and what their files tell. */
#include "src/formats/common/clients.h"

const struct notation gem_notation = {
    .name_example = "rack@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2, < 1.4.7",
    .characters = ".",
    .digit_first = true,
    .optional_v = true,
    .signs = { { "~>", SIGN_PESSIMISTIC } },
    .lowest = ".A",
    .enclosures = "()",
};

static void read_gem(struct arena *a, const char *path, struct coordinates *ret)
{
    coordinates_of_stem(a, text_without_suffix(a, path_file_name(path), ".gem"), 0, ret);
}

const struct format_clients gem_clients = {
    .index_path = "info/{name}",
    .coordinates = read_gem,
    .contents = { { "*.gem", "data.tar.gz", "", NULL, NULL } },
    .ecosystem = { "gem", "RubyGems", "/", "" },
};
