/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera export`: export.c chooses the files, and export_file.c writes them. */
#ifndef SRC_CLI_MIGRATE_EXPORT_H
#define SRC_CLI_MIGRATE_EXPORT_H

#include "src/cli/migrate/export_list.h"
#include "src/cli/migrate/migrate.h"

struct export_run {
    struct migration m; /* for its count of errors */
    struct arena arena; /* of one file */
    const char *repo, *folder, *url;
    bool is_cache;    /* of a proxy or a group: only what is stored and what the policy allows is exported */
    json_t *files;    /* the list of this export */
    json_t *since;    /* the list of an earlier export, or NULL */
    json_t *previous; /* The files that an earlier run wrote here. No others are ever deleted. */
    int64_t written, present, earlier, withheld;
};

/* One file: from `url`, or else `text`. */
struct exported {
    const char *path; /* below the folder */
    const char *url, *text;
    const char *sha256; /* or NULL */
    int64_t time_ms;    /* when it was published; 0: unknown */
    bool is_generated;  /* see export_list.h */
    bool is_needed;     /* also if the earlier export had it */
};

/* Sets `previous`. Prints the error and returns false if the folder holds another export. */
bool export_folder_claim(struct export_run *x);
void file_export(struct export_run *x, struct exported e);
void export_withhold(struct export_run *x, const char *name, const char *reason);
void export_list_write(struct export_run *x);
const char *text_sha256(struct arena *a, const char *text); /* in hex */

#endif
