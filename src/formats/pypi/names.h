/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/names.h: parses names of projects, versions and files by the packaging
 * specifications. Pure; results are in the arena. */
#ifndef PYPI_NAMES_H
#define PYPI_NAMES_H

#include <stdint.h>

#include "pantera/base/arena.h"

enum { PYPI_NAME = 200, PYPI_VERSION = 128 }; /* maximal lengths */

/* PEP 508: letters, digits, '.', '-' and '_'; begins and ends with a letter or digit. */
bool pypi_name_valid(const char *name);
/* PEP 503: lower case, and one '-' for each run of "-_.". */
char *pypi_name_normal(struct arena *a, const char *name);

/* PEP 440. Numbers are stored as text, because they can exceed any integer type. */
struct pypi_version {
    const char *text;             /* the normal form: "1!2.0rc1.post2.dev3+local.4" */
    const char *epoch;            /* "0" by default */
    const char *release;          /* "2.0" */
    const char *pre_kind;         /* "a", "b", "rc" or NULL */
    const char *pre, *post, *dev; /* or NULL */
    const char *local;            /* or NULL */
};
bool pypi_version_parse(struct arena *a, const char *text, struct pypi_version *ret);
/* <0, 0, >0 by the order of PEP 440: "1.0" and "1.0.0" are equal. */
int pypi_version_compare(const struct pypi_version *a, const struct pypi_version *b);

enum pypi_kind { PYPI_OTHER, PYPI_SDIST, PYPI_WHEEL };
struct pypi_file {
    enum pypi_kind kind;
    bool zip; /* a wheel or a zipped sdist */
    struct pypi_version version;
    const char *stem; /* a wheel's "<distribution>-<version>" as spelled */
    const char *tag;  /* a wheel's "py3-none-any"; otherwise "" */
};
/* Looks only at the suffix. */
enum pypi_kind pypi_file_kind(const char *file_name);
/* True for the suffix of a wheel, an sdist or an older kind of distribution. */
bool pypi_file_known(const char *file_name);
/* Parses the name of a project's file (PEP 427, PEP 625, and older conventions). False: it contains
 * no version. */
bool pypi_file_parse(struct arena *a, const char *project, const char *file_name, struct pypi_file *ret);
/* The project of a wheel or an sdist, in normal form; or NULL. Old sdists such as "a-1-2.zip" are ambiguous,
 * and get the shortest name. */
const char *pypi_file_project(struct arena *a, const char *file_name);
/* True if that gives `project`. The file must be one that pypi_file_parse accepts for the project. */
bool pypi_file_tells_project(struct arena *a, const char *file_name, const char *project);
/* The version by which policy judges a file that pypi_file_parse refuses; or "unknown", which its path has
 * in any case. pip also installs "lib-1.0.tar" and "lib-1.0-py3.9.tar.gz". */
const char *pypi_odd_file_version(struct arena *a, const char *project, const char *file_name);

#endif
