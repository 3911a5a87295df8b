/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and searches of the dialects: walks through the files that a caller may read.
 * What:      a catalog is a search job (registry/search_job.h) that knows the members of groups and the
 *            caller's rights on names. It never shows a hidden file, a file beyond those rights, or a
 *            proxy's file under a name that the group owns.
 * Threads:   `run` and catalog_walk run on the thread pool, and may only use the catalog's arena. The other
 *            functions run on the worker's loop.
 * Limits:    `run` has a budget (budget.h) of about four seconds of processor time, and its answer has at
 *            most 64 MiB. Beyond that the request fails with 400; an answer is never cut short.
 *
 *     struct catalog *c = catalog_new(req);
 *     if (c)
 *         catalog_start(c, find_and_write_the_answer, catalog_send_json); */
#ifndef API_CATALOG_H
#define API_CATALOG_H

#include "pantera/base/buf.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/registry.h"
#include "pantera/registry/offer.h"

/* A repository of which the caller may read at least a part. */
struct shelf {
    const char *name, *type, *format;
    const struct reach *reach;
    struct offers *offers;
    bool is_group;
    int64_t *members; /* the ids of the repositories that have its files: its own, or those of its members */
    unsigned member_count;
};

struct catalog {
    struct http_request *req;   /* not for `run` */
    struct arena *arena;        /* ends after `done` */
    struct meta_reader *reader; /* only for `run` */
    const char *url;            /* stand_in_url */
    struct shelf *shelves;      /* by name */
    unsigned shelf_count;
    struct buf answer;
    void *arg;
    /* The rest is for catalog.c. */
    struct search_job *job;
    enum err (*run)(struct catalog *c, struct why *why);
    void (*done)(struct catalog *c);
};

struct catalog *catalog_new(struct http_request *req); /* NULL: the error response has been sent */
void catalog_free(struct catalog *c);                  /* one that has not been started */
const struct shelf *catalog_shelf(const struct catalog *c, const char *name); /* or NULL; any thread */
/* Sends the error of `run`, or calls `done`, which must reply. Then frees the catalog. */
void catalog_start(struct catalog *c, enum err (*run)(struct catalog *c, struct why *why),
                   void (*done)(struct catalog *c));
/* Values of `done` that send `answer`. */
void catalog_send_json(struct catalog *c);
void catalog_send_html(struct catalog *c);

struct catalog_item {
    const struct shelf *shelf;
    unsigned member; /* the index in shelf->members */
    const char *path;
    bool is_folder;
    const struct artifact_row *row; /* of a folder: that of its first file */
    struct arena *scratch;          /* ends with the call, like the other texts */
};
struct catalog_range {
    const char *start; /* only paths that begin with this text */
    unsigned member;   /* with `after`: continues behind this item of an earlier walk */
    const char *after; /* or NULL */
    bool folders;      /* also gives each folder that leads to a file, before its contents */
    bool shallow;      /* `start` is "" or ends with a slash: gives only the children of that folder */
};
/* Gives the items of each member in the order of their paths; a path that an earlier member has is left out.
 * False: `each` has returned false, or the budget is spent. */
typedef bool catalog_item_cb(const struct catalog_item *item, void *arg);
bool catalog_walk(struct catalog *c, const struct shelf *shelf, const struct catalog_range *range,
                  catalog_item_cb *each, void *arg);

/* --- texts; any thread --- */

/* In `pattern`, '*' stands for any text, also with slashes, and '?' for one character. */
bool wildcard_matches(const char *pattern, const char *text);
/* "2026-12-26T10:38:21.756", followed by `zone`, the system's spelling of UTC. */
const char *time_text(struct arena *a, int64_t wall_ms, const char *zone);
/* The digest in hexadecimal digits; NULL: it is not known. */
const char *digest_text(struct arena *a, const struct digest_values *digests, enum digest_kind kind);

#endif
