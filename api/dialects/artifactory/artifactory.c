/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of Artifactory. */
#include <stddef.h>

#include "api/dialects/stand_in/stand_in.h"

static const char *const roots[] = { "artifactory/", NULL };

/* "artifactory/KEY/..." or "artifactory/api/FORMAT/KEY/...". */
static const char *artifactory_address(const char *path)
{
    static const char *const formats[] = { "cargo/",    "composer/", "conan/", "conda/",    "docker/",
                                           "gems/",     "go/",       "helm/",  "hex/",      "npm/",
                                           "nuget/v3/", "nuget/",    "pypi/",  "terraform/" };
    const char *own = after_start(path, roots[0]), *api = after_start(own, "api/"), *rest = NULL;

    if (!api)
        return own;
    for (size_t i = 0; i < sizeof formats / sizeof *formats && !rest; i++)
        rest = after_start(api, formats[i]);
    return rest;
}

const struct stand_in stand_in_artifactory = {
    .name = "artifactory",
    .enabled = offsetof(struct config, artifactory),
    .roots = roots,
    .address = artifactory_address,
    .serve = layout_serve,
};
