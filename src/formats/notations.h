/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/notations.h: how the users of each format write names and ranges (pantera/meta_notation.h). */
#ifndef FORMATS_NOTATIONS_H
#define FORMATS_NOTATIONS_H

#include "pantera/arena.h"

struct notation;

extern const struct notation cargo_notation, conan_notation, conda_notation, deb_notation, docker_notation,
    gem_notation, go_notation, helm_notation, hexpm_notation, maven_notation, npm_notation, nuget_notation,
    pakx_notation, php_notation, pypi_notation, rpm_notation, terraform_notation;

/* The package_key of formats whose names differ only in case for the same package. */
const char *lower_case_key(struct arena *a, const char *package);

#endif
