/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera export`: export.c chooses the files, export_takedown.c finds those that an upstream
 * has removed, and export_file.c writes the others. */
#ifndef SRC_CLI_MIGRATE_EXPORT_H
#define SRC_CLI_MIGRATE_EXPORT_H

#include "src/cli/migrate/export_list.h"
#include "src/cli/migrate/migrate.h"

struct export_run {
    struct migration m; /* for its count of errors */
    struct arena arena; /* of one file */
    const char *repo, *folder, *url;
    const char *type;
    bool is_cache; /* of a proxy or a group: only what is stored is exported */
    int64_t exported_ms;
    json_t *files, *tags;       /* the list of this export */
    json_t *since, *since_tags; /* the list of an earlier export, or NULL */
    json_t *previous;           /* The files that an earlier run wrote here. No others are ever deleted. */
    int64_t written, present, earlier, withheld, taken_down;
    /* Of export_takedown.c: */
    json_t *listed_names;  /* {PACKAGE: {FILE NAME: true}, or null if the index cannot be read} */
    json_t *stale_indexes; /* the packages whose index the proxy could not check with its upstream */
    int64_t unchecked;     /* files that may have been taken down */
    unsigned unanswered;   /* rounds of requests in a row, in which the upstream gave no clear response */
};

/* One file: from `url`, or else `text`. */
struct exported {
    const char *path;   /* below the folder */
    const char *stored; /* its path in the repository; NULL for a part of an image or an index */
    const char *url, *text;
    const char *sha256;   /* or NULL */
    int64_t time_ms;      /* when it was published; 0: unknown */
    bool is_generated;    /* see export_list.h */
    bool is_needed;       /* also if the earlier export had it */
    const char *takedown; /* why a cached file counts as taken down, or NULL; set by takedowns_find */
    bool is_listed;       /* it was written, now or by an earlier export; set by files_write */
};

/* Sets `previous`. Prints the error and returns false if the folder holds another export. */
bool export_folder_claim(struct export_run *x);
/* Sets `since`, and dates this export after that one. Prints the error and returns false on failure. */
bool export_since_read(struct export_run *x, const char *path);
void tag_export(struct export_run *x, const char *name, const char *sha256); /* "IMAGE:TAG" */
/* Either all files have `stored`, or none has. Of those that have, it leaves out what the policy rejects
 * or the upstream has taken down. */
void files_write(struct export_run *x, struct exported *files, size_t count);
void text_file_write(struct export_run *x, struct exported e);
/* `name` is a file's path, or IMAGE:TAG or IMAGE@DIGEST. */
void export_withhold(struct export_run *x, const char *name, const char *reason);
void export_list_write(struct export_run *x);
const char *text_sha256(struct arena *a, const char *text); /* in hex */

/* Sets `takedown` of each of these cached files. Resets the run's arena. */
void takedowns_find(struct export_run *x, struct exported *const *files, size_t count);
void takedown_gaps_say(const struct export_run *x);

#endif
