/* SPDX-License-Identifier: Apache-2.0 */
/* Receives the form of an upload: its texts into memory, and each of its files into a stage.
 * Ownership: the form belongs to the request, and drops its remaining stages when the request ends. */
#ifndef API_NEXUS_FORM_H
#define API_NEXUS_FORM_H

#include "pantera/packages/multipart.h"
#include "pantera/registry/stage.h"

enum { FORM_FILES = 32, FORM_TEXTS = 256, FORM_TEXT_BYTES = 4096 };

struct form_file {
    const char *field; /* without the format: "asset1" for "raw.asset1" */
    const char *name;  /* as the client calls the file, or "" */
    const char *path;  /* for the caller: its place in the repository */
    struct stage *stage;
};

struct form {
    struct http_request *req;
    struct repo_ref repo;
    json_t *texts; /* by field, without the format */
    struct form_file files[FORM_FILES];
    unsigned file_count;
    /* The rest is for form.c. */
    void (*done)(struct form *f);
    struct multipart parser;
    struct buf text;
    const char *field; /* of the text that is being read; NULL: a file is */
    unsigned finished_count;
    bool paused;
    enum err err;
    struct why why;
};

/* Calls `done` when all files are durable. Answers errors itself. */
void form_receive(struct http_request *req, const struct repo *repo, void (*done)(struct form *f));
/* Adds a file that the server has made. Calls `done` when it is durable. Answers errors itself. */
void form_add(struct form *f, const char *path, const char *text, void (*done)(struct form *f));
/* The repository as it is now. NULL: it was deleted, and the error has been sent. */
const struct repo *form_repo(struct form *f);

#endif
