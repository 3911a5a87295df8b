/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera scan`. A target is one platform of an image, as an item of GET /scans/due. */
#ifndef SRC_CLI_SCAN_H
#define SRC_CLI_SCAN_H

#include "pantera/base/scan_report.h"
#include "src/cli/cli.h"

/* --- pull.c: these reads do not count as use of the image --- */

/* Appends a target for each platform of REPOSITORY/IMAGE[:TAG|@DIGEST]. */
enum err scan_targets_resolve(struct cli *cli, const char *name, json_t *targets, struct why *why);
/* Writes the target as an OCI image layout into the new folder `layout`, and verifies each digest. */
enum err scan_pull(struct cli *cli, struct arena *a, const json_t *target, const char *layout,
                   struct why *why);

/* --- tools.c --- */

/* Names in the temporary folder, for which "{folder}" stands in a tool's arguments. */
#define SCAN_LAYOUT "image"
#define SCAN_SETTINGS "settings.yaml"
#define SCAN_EMPTY_FILE "empty"
#define SCAN_DETAILS "details.json"

enum { SCAN_ARGUMENTS_MAX = 10, SCAN_NAMES_MAX = 10 };
struct scan_tool {
    const char *name;
    bool finds_vulnerabilities;
    const char *arguments[SCAN_ARGUMENTS_MAX]; /* ended by NULL */
    const char *timeout_option;                /* if the tool has a time limit of its own; or NULL */
    int end_of_life_status; /* the exit status after a complete scan of an unsupported release; or 0 */
    const char *variable_prefix;
    const char *kept_variables;                /* how their names go on after the prefix, between blanks */
    const char *home_files[SCAN_NAMES_MAX];    /* where it looks for its settings; ended by NULL */
    const char *kept_settings[SCAN_NAMES_MAX]; /* top-level keys; ended by NULL */
    /* Reads SCAN_DETAILS, which the scan writes or a second call with `details_arguments` prints. Or NULL. */
    void (*details_add)(struct arena *a, json_t *report, const json_t *details);
    const char *details_arguments[SCAN_ARGUMENTS_MAX];
    const char *database_option; /* the second call needs it too, if the user has given it */
};
const struct scan_tool *scan_tool_find(const char *name); /* NULL: unknown */
/* True if the tool must not get this entry of the environment. */
bool scan_tool_may_filter_by(const struct scan_tool *tool, const char *variable);

/* --- settings.c --- */

/* Returns the text of SCAN_SETTINGS, which the arena owns: the kept settings of the user's own file. Removes
 * the variable that names that file from the environment. */
const char *scan_settings_take(struct cli *cli, const struct scan_tool *tool);

/* --- details.c: `report` is a CycloneDX document --- */

void grype_details_add(struct arena *a, json_t *report, const json_t *details);
void trivy_details_add(struct arena *a, json_t *report, const json_t *details);
/* `feeds`: SCAN_FROZEN_DISTRIBUTION or SCAN_FROZEN_ALL. */
void report_mark_frozen(json_t *report, const char *feeds);

/* --- scanner.c --- */

enum { SCANNER_SIGNALS = 4 };
struct scanner {
    struct cli *cli;
    const struct scan_tool *tool;
    const char *program;
    const json_t *arguments; /* the user's; or NULL */
    int64_t timeout_ms;
    bool is_unusable; /* further images would fail in the same way */

    /* Private. */
    const char *settings;    /* the text of SCAN_SETTINGS */
    const char *folder;      /* of the current image, or NULL */
    const char *tool_folder; /* the same, as the tool's arguments name it */
    pid_t pid;               /* of the running tool and its process group, or 0 */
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
