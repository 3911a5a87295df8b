/* SPDX-License-Identifier: Apache-2.0 */
/* Commands for all packages that fit a pattern, at one version. `argv` is REPOSITORY PATTERN VERSION. */
#ifndef CLI_RELEASE_H
#define CLI_RELEASE_H

#include "src/cli/cli.h"

bool release_is_pattern(const char *package);
/* `order`: the body of POST /repositories/NAME/copy, which is sent once for each package. */
int release_promote(struct cli *cli, char **argv, const json_t *order);
int release_delete(struct cli *cli, char **argv);

struct stored_version {
    const char *package, *version; /* as the repository spells them; version NULL: nothing is similar */
    bool is_named;                 /* false: it only resembles what was asked for */
};
/* Asks the package's page, which needs read permission. With `is_optional`, any response is a success. */
int release_look_up(struct cli *cli, const char *repository, const char *package, const char *version,
                    bool is_optional, struct stored_version *ret);

/* files.c: all pages of a repository's packages. NULL: the error was printed. */
json_t *cli_packages_fetch(struct cli *cli, const char *repository, const char *prefix, int *ret_exit);

#endif
