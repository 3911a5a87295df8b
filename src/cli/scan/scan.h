/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera scan`. A target is one platform of an image, as an item of GET /scans/due. */
#ifndef SRC_CLI_SCAN_H
#define SRC_CLI_SCAN_H

#include "src/cli/cli.h"

/* --- pull.c: these reads do not count as use of the image --- */

/* Appends a target for each platform of REPOSITORY/IMAGE[:TAG|@DIGEST]. */
enum err scan_targets_resolve(struct cli *cli, const char *name, json_t *targets, struct why *why);
/* Writes the target as an OCI image layout into the new folder `layout`, and verifies each digest. */
enum err scan_pull(struct cli *cli, struct arena *a, const json_t *target, const char *layout,
                   struct why *why);

/* --- scanner.c --- */

struct scan_tool {
    const char *name;
    bool finds_vulnerabilities;
    const char *arguments[4];   /* ended by NULL */
    const char *layout_prefix;  /* of the argument that names the layout */
    const char *timeout_option; /* if the tool has a time limit of its own; or NULL */
};
const struct scan_tool *scan_tool_find(const char *name); /* NULL: unknown */

enum { SCANNER_SIGNALS = 4 };
struct scanner {
    struct cli *cli;
    const struct scan_tool *tool;
    const char *program;
    const json_t *arguments; /* the user's; or NULL */
    int64_t timeout_ms;
    bool is_unusable; /* further images would fail in the same way */

    /* Private. */
    const char *folder; /* of the current image, or NULL */
    pid_t pid;          /* of the running tool and its process group, or 0 */
    uv_signal_t signals[SCANNER_SIGNALS];
};
/* Between these calls, a signal that ends the command first ends the tool and removes the folder. */
void scanner_open(struct scanner *s);
void scanner_close(struct scanner *s);

struct scan_report {
    const char *text;
    size_t size;
};
/* Downloads the target and runs the tool on it. The arena owns the report. */
enum err scanner_run(struct scanner *s, struct arena *a, const json_t *target, struct scan_report *ret,
                     struct why *why);

#endif
