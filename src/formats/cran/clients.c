/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `cran` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"
#include "src/formats/cran/cran.h"

const struct notation cran_notation = {
    .name_example = "data.table@1.16.2",
    .range_example = "1.2-3, 1.2.* or >= 1.2, < 1.4.7",
    .characters = ".-",
    .digit_first = true,
    .lowest = "",
    .enclosures = "()",
};

/* R itself is listed like a package, but no repository has it. */
static void dependencies_add(struct package_contents *c, char *list)
{
    for (const char *item; (item = strsep(&list, ","));) {
        item += strspn(item, " ");
        if (strcspn(item, " (") != 1 || *item != 'R')
            contents_depend_line(c, item);
    }
}

static void from_description(struct package_contents *c, char *text, const char *key)
{
    static const char *const lists[] = { "Depends", "Imports", "LinkingTo" };
    static const char *const facts[][2] = { { "Title", "summary" },
                                            { "License", "license" },
                                            { "BugReports", "issues" } };
    char *urls = cran_record_value(&c->arena, text, "URL");

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        dependencies_add(c, cran_record_value(&c->arena, text, lists[i]));
    for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
        contents_fact(c, facts[i][1], cran_record_value(&c->arena, text, facts[i][0]));
    contents_fact(c, "homepage", strsep(&urls, ", "));
}

const struct format_clients cran_clients = {
    .name_always = "^[A-Za-z][A-Za-z0-9.]*$",
    .index_path = CRAN_SOURCES "/" CRAN_INDEX,
    .contents = { { "*.tar.gz", NULL, "DESCRIPTION", from_description },
                  { "*.tgz", NULL, "DESCRIPTION", from_description },
                  { "*.zip", NULL, "DESCRIPTION", from_description } },
    .purl = "cran",
    .osv = "CRAN",
    .pull = "Rscript -e \"remotes::install_version('{name}','{version}')\"",
    .upstream_command = "Rscript -e 'cat(getOption(\"repos\"))'",
    .upstream = { .indexes = { { CRAN_SOURCES "/" CRAN_INDEX, { "Package:" } },
                               { CRAN_SOURCES "/" CRAN_PACKED_INDEX } },
                  .surplus = { "/" CRAN_SOURCES, "/bin/windows", "/bin/macosx", "/web/packages" } },
    .nexus = "r",
    .artifactory = "CRAN",
    .apis = { "cran/" },
    .migrates_from = "r",
    .generated = ".* */PACKAGES */PACKAGES.* *.rds",
};
