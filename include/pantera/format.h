/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/format.h: the interface that each package format implements. formats.def lists the
 * formats. A format calls package_*, registry_* and http_*. It uses no SQL, raft, files or sockets. */
#ifndef PANTERA_FORMAT_H
#define PANTERA_FORMAT_H

#include "pantera/auth.h"
#include "pantera/http.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry.h"
#include "pantera/registry/repo_field.h"
#include "pantera/reply.h"

struct account_route;
struct copy_plan;
struct deleted_row;
struct format_clients;
struct restore_way;
struct suite_kind;

enum format_caps { FORMAT_LOCAL = 1, FORMAT_PROXY = 2, FORMAT_GROUP = 4 };

struct format_needs {   /* strings are the arena's */
    const char **paths; /* the parts of the same package that a part needs; they may be missing */
    unsigned count;
    const char **own_paths; /* those of `paths` that go with it: not parts that it only mentions */
    unsigned own_count;
    const char *belongs_to; /* it stays as long as this part does; or NULL */
    const char *list;       /* a hidden file that is deleted with it; or NULL */
};

struct waiting_pins;

typedef void stored_send_fn(struct http_request *req, const struct repo *holder, const char *path);

struct format {
    const char *name;           /* "file" */
    const char *const *aliases; /* for URLs /api/<alias>/<repo>/: "storage"; NULL-terminated */
    unsigned caps;
    /* How this format's clients send API tokens, besides Basic and Bearer: enum key_form, combined
     * with |. */
    unsigned keys;
    /* The form of this format's errors, which reply_fail uses: one of reply.h, or a function of
     * the format. */
    http_error_form *error;
    /* Clients encode slashes in names ("@scope%2Fname"): the handler gets them decoded. For other
     * formats they are refused with 400. */
    bool encoded_slashes;
    struct meta_format rules; /* what the metadata needs to know */
    /* Answers a request for a repository of this format. The principal is authenticated, but the
     * format must check its right on the repository (may_repo). `path` has no leading slash and
     * may end in one. */
    void (*handle)(struct http_request *req, const struct repo *repo, const char *path);
    /* How people, clients and security tools name its packages (format/clients.h). */
    const struct format_clients *clients;
    /* Checks what settings.def cannot express in a new configuration. NULL: nothing. */
    enum err (*check)(const json_t *repo_config, struct why *why);
    bool verifies_upstreams; /* a remote can have a `public_key` */
    /* The routes about accounts and tokens, from the format's routes.def
     * (src/formats/common/account_routes.h). Their requests never reach `handle` or `handle_root`. NULL: the
     * format has none. */
    const struct account_route *account_routes;
    /* Counts a request against the format's rate limits, before `handle` or an account route gets it.
     * `path` is as for `handle`. False: the response has been sent. NULL: the format has no limits. */
    bool (*admit)(struct http_request *req, const char *path);
    /* Removes secrets from req->target before anything else reads or logs it. Called for every request of
     * the repository port. NULL: targets of this format have none. */
    void (*hide_secrets)(struct http_request *req);
    /* A request is about to get the error `e` before its repository is known. If its target has the form of
     * this format, adds the headers that the clients expect. The answer must not depend on the repository, or
     * strangers would learn that it exists. NULL: the clients expect nothing. */
    void (*refused)(struct http_request *req, enum err e);
    /* A path that no repository of this format has, and that its clients ask for without their credentials.
     * They get 404, because 401 would make them ask the user to sign in. NULL: there is no such path. */
    const char *absent_path;
    /* Applies the format's own rules to a file that the management API is about to send. `holder` is `asked`
     * or its member. Replies with the refusal, or calls `allowed`. NULL: the format has no such rules. */
    void (*stored_judge)(struct http_request *req, const struct repo *asked, const struct repo *holder,
                         const char *path, stored_send_fn *allowed);
    /* Deletes the file `path` for the management API, or with `tree` also
     * everything below it, and updates the format's indexes. NULL: package_remove does.
     * Call it through format_remove. */
    void (*remove)(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                   registry_done_cb *done);
    /* For retention, if versions are names of files that share parts (meta_format.versions): what the visible
     * part `path` with these bytes needs. False: the bytes cannot be understood, so the part might need
     * anything. Pure. */
    bool (*needs)(struct arena *a, const char *path, const char *data, size_t size, struct format_needs *ret);
    /* Restores deleted files together with what they need (meta_format.is_its_files), as a restore_fn of
     * registry/restore.h. NULL: their rows are enough. */
    void (*restore)(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                    const struct deleted_row *rows, unsigned count,
                    void (*done)(enum err e, const struct why *why, void *arg), void *arg);
    /* Adds what a version needs besides its visible files to a copy between repositories. NULL: the document
     * of its model is enough. */
    enum err (*copy)(struct copy_plan *plan, struct why *why);
    /* For the management API: sets the status of a package. The caller has checked the permission.
     * `reason` may be NULL. NOT_FOUND, BAD_REQUEST. NULL: the format has nothing like that. */
    void (*set_status)(struct http_request *req, const struct repo *repo, const char *package,
                       const char *status, const char *reason, registry_done_cb *done);
    /* Calls registry_pins_find for a package's index. NULL: clients fall back to an earlier release by
     * themselves if a pin is missing. */
    void (*pins_find)(struct http_request *req, const struct repo *repo, const char *package,
                      void (*done)(struct http_request *req, struct waiting_pins found, void *arg),
                      void *arg);
    /* The indexes that describe a whole hosted repository (suite.h), or NULL. */
    const struct suite_kind *suite;
    /* An import (/.import/) into a repository of this format. `importable` checks the path
     * before any byte is read; BAD_REQUEST. `import` gets the stored bytes with the digests
     * `import_digests`, checks them and updates the format's indexes as for an upload (stage.h,
     * imports). NULL: an import only stores the file under its path (registry_put_as). */
    enum err (*importable)(const struct repo *repo, const char *path, struct why *why);
    void (*import)(struct imported *m);
    unsigned import_digests;
    bool import_places; /* the file's content, not its path, decides where it is stored */
    /* The word by which components (component.h) bind repositories of this format ("oci"), or NULL. */
    const char *component;
    /* The first segment of URLs that belong to this format ("v2"), or NULL. It must be a
     * reserved name (repo_name_reserved). `handle_root` handles requests below that segment, with
     * `base`, the client's path up to and including "/<root>", and `path` after it. */
    const char *root;
    void (*handle_root)(struct http_request *req, const char *base, const char *path);
};

/* The format whose `root` is the first segment of a path, or NULL. */
const struct format *format_by_root(const char *segment, size_t length);
const struct format *format_find(const char *name); /* NULL: unknown */
const struct format *format_at(size_t i);           /* in the order of formats.def; NULL after the last one */
const struct suite_kind *format_suite(const char *name);                        /* for suite_set_kinds */
const struct meta_format *format_rules(const char *type);                       /* for meta_set_formats */
const struct upstream_preset *format_preset(const char *type, const char *url); /* for meta_set_presets */
/* By a repository's type: "file-proxy" gives file and FORMAT_PROXY. NULL: unknown, or the format
 * has no such repositories. */
const struct format *format_of_type(const char *type, enum format_caps *ret_cap);
const struct format *format_by_alias(const char *alias);
/* Answers the request if any format has a PUBLIC account route for `path`, the part after a repository's
 * name. `base` is the part of the target before `path`. False: there is no such route. */
bool format_public_route(struct http_request *req, const char *base, const char *path);
/* Returns false unless `path` is an account route of the format. *ret_allowed then says whether the caller
 * has the route's permission. */
bool format_route_check(struct http_request *req, const struct format *format, const char *path,
                        bool *ret_allowed);
/* Answers an authenticated request: with one of the format's account routes if the caller has its
 * permission, otherwise with `handle`. */
void format_serve(struct http_request *req, const struct format *format, const struct repo *repo,
                  const char *path);
/* The same for a path below the format's root, with `handle_root`. */
void format_serve_root(struct http_request *req, const struct format *format, const char *base,
                       const char *path);
void format_refused(struct http_request *req, enum err e); /* calls each format's refused */
bool format_path_is_absent(const char *target);            /* ends with the absent_path of a format */
void format_hide_secrets(struct http_request *req);        /* the same for hide_secrets */
const char *format_types(struct arena *a);                 /* "docker, file, ..." */
void format_each_type(void (*each)(const char *type, void *arg),
                      void *arg); /* "docker", "docker-proxy", ... */
/* Deletes a file, or with `tree` also everything below it, with its entries in the format's indexes. The
 * caller has checked the permission. */
void format_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                   registry_done_cb *done);

/* Shell commands to install or download the artifact at `path`, from format_clients.pull, with all values
 * filled in and quoted. Returns the number of lines, at least one. `path` NULL: no file of the release is
 * here yet, so only its name and version are known; then there may be no line. */
enum { PULL_LINES = 8 };
struct pull_place {
    const char *url;            /* of the repository port, without a slash at the end */
    const char *host;           /* the "host:port" of `url` */
    const char *name, *version; /* only without a path */
    const json_t *image;        /* what format_images says about the version, or NULL */
    bool upstream;              /* the repository is a proxy or a group */
    bool own;             /* the package, or for a set-up some packages, come from a hosted repository */
    const char *known_as; /* the repository's setting `repository`; NULL: clients know it by its name */
};
unsigned format_pull(struct arena *a, const char *format, const struct pull_place *place, const char *repo,
                     const char *path, const char *ret[PULL_LINES]);

/* The clients of a repository's format with their steps to configure, install and publish, from setup.toml:
 * a new array, as the schema SetupClient describes it. {token} and {basic} are left for the caller, who alone
 * has the token. */
struct setup_repo {
    const struct repo *repo;
    const struct repo *hosted; /* itself, the member that takes uploads, the first hosted one, or NULL */
    bool has_proxy;
    const char *no_uploads; /* the note that replaces the steps to publish, or NULL */
};
/* The format of a client, by any of the client's names in setup.toml; NULL: there is no such client. */
const char *format_of_client(struct arena *a, const char *name);
enum err format_setup(struct arena *a, const struct pull_place *place, const struct setup_repo *r,
                      json_t **ret, struct why *why);

/* The URL path, encoded, of the document that tells this format's clients which versions of a package there
 * are. `package` as people write it: "@scope/lib", "org.example:lib". */
const char *format_index(struct arena *a, const char *format, const char *repo, const char *package);

/* --- what a package's file tells people (contents.c) --- */
bool format_has_contents(const char *format, const char *path); /* by the file's name */
/* A new object {readme?, dependencies?: [{name, versions}]}; empty if the file cannot be read. NULL: the
 * node cannot read it now, but another try can succeed. Blocks, so call it on a pool thread. */
json_t *format_contents(const char *format, const char *repo, const char *path, int fd);
/* The same for only the array of dependencies, with those that a page leaves out, such as a parent POM. NULL:
 * the file cannot be read. */
json_t *format_needs_read(const char *format, const char *repo, const char *path, int fd);
/* The "summary" and "keywords" of format_contents, from a package's index. Both arguments can be NULL. The
 * arena owns the result. */
json_t *format_index_facts(struct arena *a, const char *summary, const json_t *document);

/* --- how security tools name packages (ecosystem.c). A subject is {format, package, versions}, as the
 *     operation block.add takes it. --- */
/* The subject of a package URL, "pkg:npm/%40scope/lib@1.0.0"; the arena's. BAD_REQUEST. */
enum err format_purl_subject(struct arena *a, const char *purl, json_t **ret, struct why *why);
/* Returns a package's URL. It includes the version if the plain range `versions` is a single one. */
const char *format_purl(struct arena *a, const char *format, const char *package, const char *versions);
/* The subject that a person names: a package URL, "FORMAT:PACKAGE" if `format` is NULL, or a package of
 * `format`. Formats also go by the names that security tools use. Only a package URL with a version gives
 * `versions`. The result is the arena's. BAD_REQUEST. */
enum err format_written_subject(struct arena *a, const char *format, const char *package, json_t **ret,
                                struct why *why);
/* True if a block of such a `package`, with `versions` (or NULL) as people write them, would include
 * `version`. Text that cannot be read includes nothing. */
bool format_written_includes(struct arena *a, const char *package, const char *versions, const char *version);
/* name_form.c: BAD_REQUEST, with an example, if this name from package_split is that of a file, or has a
 * form that the format's names never have. Unless `is_literal`, also if it seems to contain a version or a
 * host. */
enum err format_name_check(const char *format, const char *name, bool is_literal, struct why *why);
/* The subjects of one entry of an OSV record's `affected`: a new array. An entry without any gives an
 * empty object, or one with only "unknown_ecosystem". block.feed counts both as invalid. */
json_t *format_osv_subjects(struct arena *a, const json_t *affected);
bool format_osv_is_malware(const json_t *record);

#endif
