/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera import`: sources of artifacts, uploads, and output.
 * Everything runs on one thread and loop, except for hashing, which runs on the thread pool. */
#ifndef SRC_CLI_IMPORT_H
#define SRC_CLI_IMPORT_H

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "src/cli/cli.h"

struct import_item {
    char *path;         /* in the repository, below the target folder; malloc'ed */
    char *from;         /* path or URL of the source file; malloc'ed */
    int64_t created_ms; /* -1: not known */
    /* Optional. The strings are borrowed until import_run returns. */
    const char *owner;         /* the publisher */
    const char *content_type;  /* NULL: that of the download */
    const char *sha256, *sha1; /* in hex, as the source lists them; the download must match */
    bool replaces;             /* it must be written even if the same content was imported before */
    bool is_blob;              /* a layer of the image that `path` names, up to its last slash */
};
void import_item_free(struct import_item *item);

/* --- sources: import_dir.c, import_url.c --- */
struct import_source {
    bool remote;
    int64_t files, bytes; /* totals, counted before the import; -1: not known */
    unsigned failed;      /* folders and files that could not be read; each error was printed */
    unsigned skipped;     /* those that cannot be imported at all; import_skip has named each */
    bool stopped;         /* the rest is only counted, so `next` must send no more requests */
    unsigned unlisted;    /* the folders that `next` has left out for that reason */
    /* Gives the next file; false: there is no more. May run the loop. */
    bool (*next)(struct import_source *s, struct import_item *ret);
    void (*close)(struct import_source *s);
};
/* NULL: the source cannot be opened; the error was printed. */
struct import_source *import_dir_open(const char *path);
struct import_source *import_url_open(struct cli *cli, const char *url, const char *authorization);
void import_skip(struct import_source *s, const char *what, const char *reason);

/* --- uploads: import_job.c --- */
enum { IMPORT_JOBS = 32 };
enum import_outcome { IMPORT_CREATED, IMPORT_PRESENT, IMPORT_FAILED };
/* A run that stops early does not open folders, images and repositories only to count their files. */
enum import_unit { IMPORT_FILES, IMPORT_FOLDERS, IMPORT_IMAGES, IMPORT_REPOSITORIES, IMPORT_UNITS };

struct import;
struct export_intake;
struct import_job {
    struct import *im;
    enum { JOB_IDLE, JOB_WAIT, JOB_HASH, JOB_HEAD, JOB_TARGET, JOB_FETCH, JOB_PUT } step;
    struct import_item item;
    struct arena arena; /* of one attempt */
    const char *path;   /* in the repository */
    int fd;             /* the file, or the temporary file with the download; -1: not open */
    int64_t size, sent;
    unsigned char sha256[32];
    bool hashed, has_etag, broken, asked_again, paused;
    unsigned char etag[32]; /* the SHA-256 in the source's ETag */
    char *served_type;      /* the Content-Type of the download, or NULL; malloc'ed */
    unsigned tries;
    uint64_t due_ms; /* in JOB_WAIT: time of the next attempt */
    struct client_request request;
    struct buf answer;
    struct digester *digester;
    struct work work;
};

struct import {
    struct cli *cli;
    const char *repo_url, *repo, *folder, *type, *source_authorization;
    const char *origin; /* where the files come from */
    bool overwrite;     /* also replace files that were published here */
    bool includes_purged;
    struct export_intake *intake; /* of an export (migrate/export_intake.h), or NULL for another source */
    struct import_source *source;
    struct import_item *late; /* files that follow all others (format_clients.imported_last) */
    size_t late_count;
    bool takes_late;
    struct import_job jobs[IMPORT_JOBS];
    unsigned job_count;
    volatile bool wake;                      /* a job has ended or waits */
    bool sign_in;                            /* the token has expired: sign in again */
    int stop;                                /* not 0: start no more jobs, and exit with this code */
    int64_t created, present, failed, bytes; /* bytes: without failed files */
    int64_t skipped;
    int64_t not_tried[IMPORT_UNITS];
    int64_t rate, allowance;            /* bytes per second (0: no limit); bytes left to download */
    int64_t files_before, bytes_before; /* of earlier sources, for the progress bar */
    bool terminal, names_repo;          /* names_repo: the output has the repository before each path */
    uint64_t began_ms, drawn_ms;
};

/* --- the run: import.c --- */
const char *import_repo_url(struct cli *cli); /* the repository port's address */
/* The header with --source-user and PANTERA_SOURCE_PASS, or with PANTERA_SOURCE_TOKEN, or NULL. */
const char *import_source_authorization(struct cli *cli, const char *user);
/* Reads --jobs, --rate and --repo-url. NULL: an option is wrong; the error was printed. */
struct import *import_new(struct cli *cli);
void import_free(struct import *im);
/* Uploads everything that `source` gives to im->repo. The counters add up over several runs. */
void import_run(struct import *im, struct import_source *source);
/* A source for an array of items. Takes their `path` and `from`, but not the array. */
struct import_list {
    struct import_source source;
    struct import_item *items;
    size_t count, at;
};
void import_list_add(struct import_list *list, struct arena *a, struct import_item item, int64_t size);
void import_list_run(struct import *im, struct import_list *list);

/* Writes the headers that make an upload an import from im->origin. */
enum { ORIGIN_HEADERS = 3 };
void import_origin_headers(const struct import *im, struct arena *a, const char *ret[ORIGIN_HEADERS]);
void import_job_start(struct import_job *job, struct import_item *item); /* takes the item's strings */
void import_job_again(struct import_job *job);         /* the next attempt of a job in JOB_WAIT */
void import_job_give_up(struct import_job *job);       /* counts a job in JOB_WAIT as failed */
bool import_job_running(const struct import_job *job); /* a request or a hash is under way */

/* --- output: import_show.c --- */
void import_show(struct import *im, enum import_outcome outcome, const char *path, const char *message);
void import_draw(struct import *im, bool now); /* the progress bar, at most ten times a second */
void import_summary(struct import *im);

#endif
