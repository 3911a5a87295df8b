/* SPDX-License-Identifier: Apache-2.0 */
/* Declares what all parts of the format share: names, the state of a request, and errors.
 * Words:   The hub calls a model or a data set a repository. Here both are a "model", because a repository
 *          holds many of them. A model is a package, and each of its commits is a version.
 * Storage: Hosted and cached files are at PACKAGE/COMMIT/PATH.
 * Threads: Functions with a request or a call run on the loop. The others are pure. */
#ifndef HUGGINGFACE_HUB_H
#define HUGGINGFACE_HUB_H

#include "pantera/format.h"

#define HUB_MAIN "main"
#define HUB_FIRST_TITLE "initial commit" /* The commit that creates a model has this title. */
#define HUB_DATASETS "datasets/"
#define HUB_FILE_TYPE "application/octet-stream"
enum { GIT_ID_LENGTH = 40, SHA256_LENGTH = 64 }; /* These count hexadecimal digits. */

/* --- names.c --- */

struct hub_model {
    bool is_dataset;
    const char *id;      /* Clients write this: "Acme/Reviews". */
    const char *web;     /* URLs of files begin with this: "datasets/Acme/Reviews". */
    const char *api;     /* URLs of the API begin with this: "api/datasets/Acme/Reviews". */
    const char *package; /* This is `web` in lower case, because the hub ignores the case of names. */
};
/* Returns false if `id` is neither NAMESPACE/NAME nor NAME. */
bool hub_model_read(struct arena *a, bool is_dataset, const char *id, struct hub_model *ret);
/* Returns BAD_REQUEST if a hosted repository cannot have a model of this name. */
enum err hub_model_check_hosted(const struct hub_model *model, struct why *why);

struct hub_stored {
    struct hub_model model;
    const char *commit, *path;
};
bool hub_stored_read(struct arena *a, const char *stored_path, struct hub_stored *ret);
const char *hub_stored_path(struct arena *a, const char *package, const char *commit, const char *path);

bool hub_is_git_id(const char *text);
bool hub_is_sha256(const char *text);
bool hub_revision_valid(const char *revision);
bool hub_path_valid(const char *path); /* The path is that of a file or folder within a commit. */
/* Returns the rest of `text` if it begins with `prefix`, otherwise NULL. */
const char *hub_after(const char *text, const char *prefix);

/* --- address.c --- */

struct hub_address {
    enum hub_area { HUB_SERVICE, HUB_API, HUB_WEB, HUB_LFS, HUB_STORED } area;
    struct hub_model model; /* A service has none. */
    const char *verb;       /* This is "tree", "resolve", "batch", the whole path of a service, or "". */
    const char *revision;   /* The default is HUB_MAIN. */
    const char *path;       /* This is the rest of the URL, or "". */
};
/* `target` is the URL's path as the client has sent it, and `path` is its decoded part in the repository. */
struct hub_address hub_address_read(struct arena *a, const char *target, const char *path);

/* --- call.c --- */

/* A call is the state of one request. It lives in the request's memory, and req->context points to it. */
struct hub_call {
    struct http_request *req;
    struct arena *arena;
    struct hub_address at;
    struct repo_ref asked;  /* The URL names this repository. */
    struct repo_ref member; /* This one answers: the same, or a member of the group once that is chosen. */
    const char *body;       /* This is set if the route asks for the body. */
    const json_t *json;     /* This is the body, if the route asks for JSON. */
    /* These belong to write/first_commit.c. */
    const char *foreign_head;
    void (*resume)(struct hub_call *call, const struct repo *repo);
};
typedef void hub_handler(struct hub_call *call, const struct repo *repo);

/* Returns the repository that answers. If that was deleted, it replies with an error and returns NULL. */
const struct repo *hub_member(struct hub_call *call);
bool hub_query_flag(const struct hub_call *call, const char *name);

http_error_form hub_error;
/* Clients choose their exception by `code`: "RepoNotFound", "RevisionNotFound" or "EntryNotFound". */
void hub_fail(struct http_request *req, const char *code, enum err e, const struct why *why);
/* Answers a failed download. A refusal also stops clients that have a copy of their own. */
registry_fail_cb hub_fail_download;
/* Newer clients print the text, once for each topic. */
void hub_warn(struct http_request *req, const char *topic, const char *text);

/* --- refused.c --- */

/* Returns the patterns in `refuse_files` of the member, and of the groups through which the call reaches
 * it. */
json_t *refused_patterns(struct hub_call *call);
json_t *refused_patterns_of(const struct repo *repo); /* The list is borrowed, and may be NULL. */
/* Returns FORBIDDEN if a pattern fits the file. `why` may be NULL. */
enum err refused_check(const json_t *patterns, const char *path, struct why *why);
enum err refused_check_config(const json_t *config, struct why *why);

#endif
