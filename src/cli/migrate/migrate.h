/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `pantera migrate`. An old server is read into a plan, JSON that the operator can edit:
 *
 *   source            {kind, url, user, auth_host, only: the repositories of --repo}
 *   passwords         the period in which the old server checks first passwords, or null
 *   repositories      [{from, name, copy, files, bytes, images, repo: the configuration}], called entries
 *   roles             {NAME: permissions}; "anonymous" adds to the built-in role
 *   users             [{name, email, roles, enabled}]
 *   service_accounts  [{name, roles, enabled}]
 *   not_carried       [{what, why}]
 *   accepted          [differences that do not count]
 *   as_read           {SUBJECT: what the old server had when the plan was made}; plans of 0.3.0 lack it
 *
 * Nothing else is stored between runs: each run compares the two servers. */
#ifndef SRC_CLI_MIGRATE_H
#define SRC_CLI_MIGRATE_H

#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "src/cli/import/import.h"
#include "src/cli/planned.h"

struct old_server;
struct registry_end;

struct migration {
    struct cli *cli;
    const struct old_server *server;
    const char *url, *authorization; /* of the old server; the URL has no slash at its end */
    json_t *plan;
    int64_t failed; /* errors and differences; each was printed */
    bool rereads;   /* the plan is only compared with an earlier one */
    bool quiet;     /* errors are counted, but not printed */
    json_t
        *image_dates; /* if set, old_server.images adds {IMAGE: {TAG or DIGEST: when it was pushed, in ms}} */
    /* Of verify: */
    int64_t compared, accepted, skipped;
    json_t *skipped_kinds; /* {what was not compared: how many} */
    json_t *listed;        /* {REPOSITORY: {PATH: SHA-1}} of the old server, for groups and proxies */
};

/* Functions that return false or NULL have printed the error. Results belong to the arena. */
struct old_server {
    const char *kind;
    const char *password_path; /* answers 200 to every user's right password; NULL: users are not read */
    bool has_catalog;          /* it lists images by the registry protocol, so `image_names` can stand in */
    bool (*plan)(struct migration *m);
    /* [{path, size, sha256, sha1, created (ms), owner, type, properties}]; only path and size are always
     * there.
     * Of a proxy: its cache. */
    json_t *(*files)(struct migration *m, struct arena *a, const json_t *entry);
    /* {IMAGE: [digests of manifests that may have no tag]} */
    json_t *(*images)(struct migration *m, struct arena *a, const json_t *entry);
    /* Addresses that end in a slash: of the files; of the format's protocol, for images with "/v2/". */
    const char *(*files_url)(struct migration *m, struct arena *a, const json_t *entry);
    const char *(*client_url)(struct migration *m, struct arena *a, const json_t *entry);
};
extern const struct old_server nexus_server, artifactory_server, harbor_server, oci_server;
bool nexus_access_plan(struct migration *m);
void artifactory_access_plan(struct migration *m);

/* export.c: reads the file from its position to its end. False: the file has an error. */
bool file_sha256_read(FILE *file, char ret_hex[65]);

/* --- ask.c --- */
struct question {
    const char *method, *url;           /* method NULL: GET */
    const char *authorization, *header; /* whole lines, or NULL */
    const char *const *more_headers;    /* ends with NULL; or NULL */
    bool ours;                          /* to Pantera, with the session's token */
    bool is_push_probe;                 /* A push will rely on the file, so Pantera must keep it. */
    const struct import *import;        /* the request is part of this import, or NULL */
    int64_t published_ms;               /* of the imported file; 0: unknown */
    const char *body;
    size_t body_size;
    FILE *to; /* takes the body of a 200, or NULL */
};
struct answer {
    int status;       /* 0: there was no answer */
    const char *body; /* never NULL; without an answer it has the reason */
    size_t size;
    const char *type, *link, *challenge, *digest; /* headers, or NULL */
    bool is_stale;                                /* A proxy could not check its copy with the upstream. */
};
/* Tries again after errors that may be temporary. Prints nothing. */
struct answer ask(struct cli *cli, struct arena *a, struct question q);
/* The same for several requests at a time, which must be safe to repeat. The limit is low because they can
 * reach a public registry. */
enum { QUESTIONS_AT_ONCE = 8 };
void ask_together(struct cli *cli, struct arena *a, const struct question *list, size_t count,
                  struct answer *ret);
/* How many of the `remaining` requests go into the next call. */
static inline size_t round_size(size_t remaining)
{
    return remaining < QUESTIONS_AT_ONCE ? remaining : QUESTIONS_AT_ONCE;
}
json_t *answer_json(struct arena *a, const struct answer *r);      /* NULL unless it is a 200 with JSON */
const char *answer_error(struct arena *a, const struct answer *r); /* "HTTP 403: the server's message" */
struct answer answer_unpacked(struct arena *a, struct answer r);   /* a 200 without its compression */
/* GETs JSON from a path of the old server. old_try prints nothing. */
json_t *old_get(struct migration *m, struct arena *a, const char *path);
json_t *old_try(struct migration *m, struct arena *a, const char *path);
/* A request to our management API. Takes `body`. */
struct answer api_ask(struct cli *cli, struct arena *a, const char *method, const char *path, json_t *body);
json_t *api_get(struct cli *cli, struct arena *a, const char *path); /* prints the error */
/* Prints an error, and counts it. */
void migration_fail(struct migration *m, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* --- plan.c --- */
enum entry_kind { ENTRY_HOSTED, ENTRY_PROXY, ENTRY_GROUP };
enum { MAY_READ = 1, MAY_WRITE = 2, MAY_DELETE = 4 };
const char *entry_type(const json_t *entry); /* such as "npm-proxy" */
bool entry_is(const json_t *entry, const char *format);
enum entry_kind entry_kind(const json_t *entry);
const struct format *entry_format(const json_t *entry); /* NULL: no other server has it */
bool entry_is_closed(const json_t *entry);              /* it is copied, and then takes no more files */
bool entry_chosen(const struct migration *m, const char *name);  /* by --repo */
json_t *plan_entry(const struct migration *m, const char *from); /* NULL: the plan does not have it */
/* The entries that serve the files of a group, at any depth. Of another entry: itself. */
json_t *entry_leaves(const struct migration *m, struct arena *a, json_t *entry);
/* The repository was here before the plan, which therefore lists its settings as not carried over. */
bool entry_keeps_settings(const struct migration *m, const json_t *entry);
/* Notes that something is not carried over. `kind` and `name` are like "role" and "ci". */
void plan_leave(struct migration *m, const char *kind, const char *name, const char *fmt, ...)
    PRINTF_LIKE(4, 5);
/* The same for a reason that is not in the old server's settings, so `as_read` does not get it. */
void plan_note(struct migration *m, const char *kind, const char *name, const char *why);
/* Lists each field of `old` that is set, unless one of the patterns `known` matches FIELD or FIELD=VALUE. */
void plan_fields(struct migration *m, const char *kind, const char *name, const json_t *old,
                 const char *known);
/* Adds an entry and returns its configuration. NULL: it is not chosen, or cannot be carried over. */
json_t *plan_repository(struct migration *m, const char *from, const char *foreign_format,
                        enum entry_kind kind);
/* `has_password`: the old server signs in there. The times are in seconds; 0 or less: our default. */
void plan_upstream(struct migration *m, const char *from, const char *url, bool has_password, int64_t index_s,
                   int64_t missing_s);
void plan_offline(struct migration *m, const char *from); /* The proxy may not ask its upstream. */
/* Old servers keep the address of a PyPI without the folder of its index. */
const char *pypi_index_url(struct arena *a, const char *url, const char *folder);
/* The same for any format whose upstreams have a usual end (upstream_layout.expects_end). */
const char *plan_index_url(struct arena *a, const json_t *entry, const char *url);
/* Renames the groups' members and drops what no group here can have. Call it after the last
 * plan_repository. */
void plan_groups_finish(struct migration *m);
/* Grants MAY_* on an entry. `path`: NULL, or a pattern of paths. False: the format has no rights by path. */
bool plan_grant(struct migration *m, const char *role, const json_t *entry, const char *path,
                unsigned actions);
void plan_grant_everything(struct migration *m, const char *role);
/* Our name for a role. It begins with the server's kind, so that it never means one of our built-in roles. */
const char *plan_role_name(struct migration *m, const char *foreign);
/* `list`: "users" or "service_accounts". Takes `roles`, and drops those that grant nothing. */
void plan_account(struct migration *m, const char *list, const char *name, const char *email, json_t *roles,
                  bool enabled);
bool account_is_moved(const struct migration *m, const json_t *account); /* it has a role of plan_role_name */
/* Sets m->plan from the old server's settings and accounts. Takes `source`. */
bool plan_translate(struct migration *m, json_t *source);

/* --- plan_content.c --- */
/* Counts the files of each entry, and notes what they need and which stay behind. */
bool plan_content(struct migration *m);

/* --- plan_check.c --- */
/* What is wrong with the form of an edited plan and what would be right, or NULL. */
const char *plan_mistake(const struct migration *m, struct arena *a);

/* --- plan_here.c --- */
/* Prints and counts the mistakes that this server shows without a change. Also prints differences. */
void plan_check_here(struct migration *m);

/* --- differences.c: `found` is the server's answer. Each gives a message, or NULL if nothing differs --- */
const char *entry_type_clash(struct arena *a, const json_t *entry, const json_t *found);
const char *entry_difference(struct arena *a, const json_t *entry, const json_t *found);
const char *role_difference(struct arena *a, const char *name, json_t *planned, const json_t *found);
const char *account_difference(struct arena *a, const char *collection, const json_t *account,
                               const json_t *found);
void difference_say(const char *text); /* as a notice, which is not counted; NULL: nothing */

/* --- files.c --- */
const struct format *migrated_format(const char *name); /* by our name or a foreign one; NULL: unknown */
bool patterns_match(const char *patterns, const char *text, int flags); /* shell patterns between spaces */
/* What becomes of an old server's files. */
struct sorted_files {
    json_t *copied;    /* [file] */
    json_t *generated; /* [file]: indexes and checksums, which we make ourselves */
    json_t *left;      /* {PATH: why it cannot be copied} */
};
struct sorted_files files_sort(struct arena *a, const json_t *entry, const json_t *files);
const char *file_import_path(struct arena *a, const json_t *entry, const char *path);
/* The name that a group protects from upstream, as allow_upstream spells it. NULL: the path does not tell. */
const char *file_package(struct arena *a, const json_t *entry, const char *path);
const char *npm_package_of(struct arena *a, const char *path); /* of a tarball; NULL: it is another file */
/* The files of a repository here. */
struct inventory {
    json_t *by_path;   /* {PATH: {size, created, modified, checksums, origin, undated, properties, ...}} */
    json_t *by_digest; /* {SHA-256 or SHA-1: [PATH]} */
    json_t *folders;   /* their paths */
};
bool inventory_read(struct cli *cli, struct arena *a, const char *repo, struct inventory *ret);
/* The same for a proxy or a group, including the tags and manifests that are cached. */
bool inventory_read_cache(struct cli *cli, struct arena *a, const char *repo, struct inventory *ret);
/* The path here of an old server's file, if the bytes are equal. Otherwise NULL. */
const char *inventory_find(const struct inventory *here, const json_t *entry, const json_t *file);
json_t *inventory_images(struct arena *a, const struct inventory *here); /* {IMAGE: {DIGEST: its file}} */
/* The suites and components of a Debian package as folders "dists/SUITE/COMPONENT". */
json_t *deb_places(struct arena *a, const json_t *entry, const json_t *file);
bool property_is_generated(const char *key);

/* --- the steps --- */
/* create.c. False: the repository is not there as planned, so nothing may be copied into it. */
bool entry_create(struct migration *m, const json_t *entry);
void groups_create(struct migration *m);
json_t *account_body(const char *collection, const json_t *account); /* a new reference */
void accounts_create(struct migration *m);
int passwords_period_set(struct cli *cli, const char *url, const char *period);
void entry_copy(struct migration *m, struct import *im, const json_t *entry); /* copy.c */
struct registry_end old_registry(struct migration *m, struct arena *a, const json_t *entry);

/* --- verdicts.c --- */
bool difference_is_accepted(const struct migration *m, const char *text);
/* Prints and counts a difference, unless the plan accepts it. */
void verify_differs(struct migration *m, const char *fmt, ...) PRINTF_LIKE(2, 3);
void verify_skips(struct migration *m, const char *what, size_t count);
void verify_summary(const struct migration *m);

/* --- verify.c, verify_files.c, verify_clients.c, verify_source.c --- */
void entry_verify(struct migration *m, json_t *entry);
void accounts_verify(struct migration *m);
void files_verify(struct migration *m, struct arena *a, const json_t *entry);
/* Asks for a path as a client of the entry does. */
typedef struct answer client_ask(struct migration *m, struct arena *a, const json_t *entry,
                                 const char *method, const char *path);
client_ask old_client_ask, our_client_ask;
void listed_remember(struct migration *m, const json_t *entry,
                     const json_t *files); /* if a group needs them */
void visitors_verify(struct migration *m, struct arena *a, const json_t *entry, const char *path);
void served_verify(struct migration *m, struct arena *a, json_t *entry); /* of a group or a proxy */
void source_verify(struct migration *m);

/* --- indexes.c --- */
/* Adds the indexes that list this path of the old server, or that it is, to the set `indexes`. */
void indexes_add(struct arena *a, const json_t *entry, const char *path, json_t *indexes);
void indexes_verify(struct migration *m, const json_t *entry, json_t *indexes);
/* The value of a field in the stanza that begins at `stanza`, in a Debian index; "" if it is missing. */
const char *stanza_field(struct arena *a, const char *stanza, const char *field);
const char *stanza_next(const char *stanza); /* NULL after the last one */

#endif
