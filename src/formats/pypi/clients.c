/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of pypi, and what their files tell. */
#include <string.h>

#include "src/formats/common/clients.h"
#include "src/formats/pypi/names.h"

/* PEP 440, and Poetry's two signs. */
const struct notation pypi_notation = {
    .name_example = "requests==2.31.0",
    .range_example = "1.2.3, ~=1.2, ==1.* or >=1.2,<1.4.7",
    .characters = ".-_+!",
    .digit_first = true,
    .optional_v = true,
    .detail_mark = '+',
    .signs = { { "~=", SIGN_PESSIMISTIC }, { "===", SIGN_EQUAL }, { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
    .lowest = ".dev0",
    .less_is_lowest = true,
    .enclosures = "()",
};

/* The text behind `start` if the line begins with it, or NULL. */
static const char *behind(const char *line, const char *start)
{
    return strncasecmp(line, start, strlen(start)) == 0 ? line + strlen(start) : NULL;
}

/* Python's core metadata: a field for each dependency, and the description after the first empty line. */
static void from_metadata(struct package_contents *c, char *text, const char *key)
{
    for (const char *line, *value; (line = contents_line(&text)) && *line;)
        if ((value = behind(line, key)))
            contents_depend_line(c, value);
        else if ((value = behind(line, "Project-URL:")) && strchr(value, ','))
            contents_fact(c, arena_strndup(&c->arena, value, strcspn(value, ",")), strchr(value, ',') + 1);
        else if (behind(line, "Classifier: License ::"))
            contents_fact(c, "license", strrchr(line, ':') + 1);
        else
            contents_fact_line(c, line);
    if (text && *text) {
        buf_clear(&c->readme.text);
        (void)buf_puts(&c->readme.text, text);
    }
}

static const char *normal_name(struct arena *a, const char *name)
{
    return pypi_name_normal(a, name);
}

const struct format_clients pypi_clients = {
    .names = { NAME_ONE_SEGMENT, NAME_WITH_VERSION },
    .index_path = "simple/{name}/",
    .index_name = normal_name,
    .coordinates = coordinates_of_folders,
    .contents = { { "*.tar.gz", NULL, "PKG-INFO", from_metadata, .key = "Requires-Dist:" },
                  { "*.whl", NULL, "METADATA", from_metadata, .key = "Requires-Dist:" } },
    .ecosystem = { "pypi", "PyPI", "/", "" },
};
