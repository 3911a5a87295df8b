/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera config`: the configuration of a server as one document. README.md has the steps.
 * Ownership: the arena of the command line owns every text and JSON value that these functions return. */
#ifndef SRC_CLI_CONFIG_H
#define SRC_CLI_CONFIG_H

#include "pantera/base/json.h"
#include "pantera/config/yaml.h"
#include "src/cli/cli.h"
#include "src/cli/planned.h"

/* In the order in which they are written: an object refers only to earlier kinds, or to its own. */
enum config_kind_id {
    CONFIG_SETTING,
    CONFIG_STORAGE,
    CONFIG_REPOSITORY,
    CONFIG_OWN_STORAGE,
    CONFIG_BLOCK,
    CONFIG_EXEMPTION,
    CONFIG_PRESET,
    CONFIG_ROLE,
    CONFIG_USER,
    CONFIG_SERVICE_ACCOUNT,
    CONFIG_PROVIDER,
    CONFIG_TRUST_RULE,
    CONFIG_WEBHOOK,
    CONFIG_KINDS
};

struct config_run;
struct config_item;

/* A key whose value names other objects. */
struct config_link {
    const char *key; /* with dots for nested keys */
    enum config_kind_id to;
    bool by_keys;  /* the keys of a mapping are the names, up to a slash */
    bool optional; /* the other object need not exist */
};

struct config_kind {
    const char *name;       /* in the API's marks, and in messages */
    const char *section;    /* in the document */
    const char *collection; /* in the API */
    const char *list_query; /* or NULL */
    const char
        *list_member;     /* of the answer to GET of the collection, unless that is an array or has pages */
    const char *name_key; /* the member of the API's object that the document uses as its key; NULL: "name" */
    const char *wrapper;  /* the API has the value inside this member; or NULL */
    const char *schema;   /* in OpenAPI, if it says more than that of the request; or NULL */
    const char *defaults; /* JSON: what the keys mean that a document leaves out */
    const char *omitted[5];    /* keys of the API that a document does not have */
    const char *unseen_secret; /* the key of a secret that GET leaves out */
    bool paged;
    bool by_id;     /* POST creates it, and its address has a number */
    bool immutable; /* it has neither GET nor PUT, so a change replaces it */
    bool has_secrets;
    struct config_link links[4];
    /* Gives a listed item the keys of the document; or NULL. False: the item is of another kind. */
    bool (*from_api)(json_t *listed);
    /* Only for sections that are lists: a name that is equal for all spellings. NULL: `why` has the
     * reason. */
    const char *(*identify)(struct arena *a, const json_t *value, struct why *why);
    bool (*is_configuration)(const json_t *listed);                 /* NULL: every object is */
    void (*prepare)(struct config_run *run, struct config_item *o); /* adjusts o->wanted; or NULL */
};
extern const struct config_kind config_kinds[CONFIG_KINDS];

struct config_file {
    const char *path;
    struct yaml_file yaml;
};

/* ADOPT and RELEASE only add or remove the mark which says that an object comes from a file. */
enum config_change {
    CONFIG_NONE,
    CONFIG_CREATE,
    CONFIG_UPDATE,
    CONFIG_DELETE,
    CONFIG_ADOPT,
    CONFIG_RELEASE,
    CONFIG_CHANGES
};

struct config_answer {
    int status;
    json_t *body, *warnings;
    const char *etag;
};

/* An object of the document, of the server, or of both. Values have the form of the document. */
struct config_item {
    enum config_kind_id kind;
    const char *name;
    /* in the document; NULL if it is not there */
    const struct config_file *file;
    json_t *written;        /* a node of the file */
    json_t *wanted;         /* with types, secrets and defaults */
    json_t *secrets;        /* the texts that must not be printed */
    bool faulty;            /* it has a mistake */
    bool has_unknown_value; /* offline: a reference has no value here */
    /* on the server; NULL if it is not there */
    json_t *listed, *current;
    const char *id, *etag;
    /* the plan */
    enum config_change change;
    json_t *differences;          /* [{"key", "from"?, "to"?}], without secrets */
    struct config_answer verdict; /* of the last check; its status is 0 without one */
    bool is_given_up;             /* another check would show no further mistake */
    bool ordered;
};

struct config_items {
    struct config_item **items;
    size_t count;
};

/* Who judges the objects. */
enum config_judge {
    CONFIG_PLAN,    /* the server, which sees all of them together */
    CONFIG_PREVIEW, /* the same for a caller who may only read */
    CONFIG_OFFLINE, /* this program */
};

struct config_run {
    struct cli *cli;
    struct arena *arena;
    int failure; /* the exit code after a request has failed; no request follows then */
    enum config_judge judge;
    const char *source;
    const char *file_name; /* of the first path; "" for a folder, whose name another source may have */
    int leftovers;         /* objects that have left the files, but stay in force after --prune */
    bool source_is_named;  /* by the user, not after the file */
    struct config_items objects, steps;
    json_t *positions; /* in `objects`, by "KIND/NAME" */
    json_t *mistakes;  /* [{"file"?, "line"?, "message"}] */
    json_t *marks;     /* by "KIND/NAME OR ID" */
    json_t *caller;    /* the answer of /auth/me */
    json_t *openapi, *schemas;
    int list_status[CONFIG_KINDS]; /* 0: not yet listed */
};

/* --- kinds.c --- */
#define CONFIG_PASSWORD "initial_password"
const char *config_address(struct config_run *run, const struct config_item *o);
const char *config_wrapper(const struct config_item *o);
json_t *config_defaults(struct config_run *run, const struct config_item *o);
json_t *config_body(struct config_run *run, const struct config_item *o, json_t *value); /* for the API */
const char *config_owner_name(struct config_run *run, const struct config_item *own_storage);

/* --- objects.c --- */
void config_items_add(struct arena *a, struct config_items *list, struct config_item *o);
struct config_item *config_find(struct config_run *run, enum config_kind_id kind, const char *name);
struct config_item *config_find_or_add(struct config_run *run, enum config_kind_id kind, const char *name);
const char *config_shown_name(struct config_run *run, const struct config_item *o);
const char *config_title(struct config_run *run, const struct config_item *o); /* "role readers" */
void config_mistake_at(struct config_run *run, const char *path, int line, const char *message);
/* `node` is a part of o->written, or NULL for the whole object. */
void config_mistake(struct config_run *run, struct config_item *o, const json_t *node, const char *fmt, ...)
    PRINTF_LIKE(4, 5);
json_t *config_node_named(json_t *node, const char *text); /* the first with this key or value, or NULL */

/* --- server.c --- */
/* Sets run->failure if there is no answer, or one that says nothing about the request (401, 429, 5xx). */
struct config_answer config_send(struct config_run *run, struct cli_request request, json_t *body);
void config_request_failed(struct config_run *run, const char *path, struct config_answer answer);
json_t *config_get(struct config_run *run, const char *path); /* NULL: run->failure is set */
void config_marks_load(struct config_run *run);
const json_t *config_mark(struct config_run *run, const struct config_item *o);
/* Adds the server's objects of a kind. False: that failed, or it is not `needed` and not allowed. */
bool config_list(struct config_run *run, enum config_kind_id kind, bool needed);
void config_fetch(struct config_run *run, struct config_item *o); /* `current` and `etag`, if it exists */
/* The request that gives the object this value, or that deletes it if `value` is NULL. */
struct cli_request config_request(struct config_run *run, const struct config_item *o, const json_t *value,
                                  bool dry_run);

/* --- schema.c --- */
json_t *config_settings_schemas(struct config_run *run); /* by section */
/* Without references to other schemas. NULL: there is no such section or type of repository. */
json_t *config_schema(struct config_run *run, const struct config_item *o, const json_t *value);
bool config_schema_allows(const json_t *schema, const char *type);
json_t *config_document_schema(struct config_run *run);
/* False: the server's release has other routes for this kind of object. */
bool config_server_manages(struct config_run *run, const struct config_kind *kind);
void config_release_mismatch(struct config_run *run, const char *action); /* ends the command */

/* --- files.c, values.c, secrets.c --- */
void config_read(struct config_run *run, const json_t *paths);
bool config_node_is_null(const struct config_file *file, const json_t *node);
const char *config_unknown_key(struct arena *a, const char *key, json_t *known); /* the message */
void config_understand(struct config_run *run, struct config_item *o);           /* `written` → `wanted` */
bool config_is_secret(const struct config_item *o, const char *key);
bool config_is_secret_address(const struct config_item *o, const char *key, const char *url);
bool config_is_address(const struct config_item *o, const char *key);
bool config_has_reference(const char *text);
/* Replaces ${NAME} and ${file:PATH}. NOT_FOUND: one has no value. */
enum err config_expand(struct config_run *run, struct config_item *o, const char *text, const char **ret,
                       struct why *why);
char *config_without_secrets(struct config_run *run, const struct config_item *o, const char *text);

/* --- order.c, plan.c, guards.c, differences.c --- */
struct config_target {
    struct config_item *object;
    const struct config_link *link;
};
/* The objects that `value` of `o` names, also missing ones. The array ends with an `object` of NULL. */
struct config_target *config_targets(struct config_run *run, const struct config_item *o,
                                     const json_t *value);
struct config_item *config_own_storage(struct config_run *run, const struct config_item *o,
                                       const json_t *value);
void config_order(struct config_run *run); /* fills run->steps */
void config_reorder(struct config_run *run,
                    struct config_items order); /* the other steps keep their places */
void config_plan(struct config_run *run);
void config_guard(struct config_run *run);
void config_differences(struct config_run *run, struct config_item *o);

/* --- judge.c --- */
void config_judge_choose(struct config_run *run, bool accepts_preview);
/* Sets the verdict of each object. Returns those that the server has put in order. */
struct config_items config_judge(struct config_run *run, struct config_items objects);

/* --- ownership.c --- */
bool config_may_mark(const struct config_run *run); /* only administrators set or remove a mark alone */
const char *config_next_source(struct config_run *run, const struct config_item *o);
enum config_change config_mark_change(struct config_run *run, const struct config_item *o);
void config_leavers_plan(struct config_run *run); /* the objects that have left the files */
void config_owners_guard(struct config_run *run);

/* --- export.c, apply.c --- */
json_t *config_export(struct config_run *run);
/* The requests of one step. A `value` of NULL deletes its object. */
struct config_writes {
    struct config_write {
        struct config_item *object;
        json_t *value;
    } items[3];
    size_t count;
};
struct config_writes config_writes_of(struct config_run *run, struct config_item *o);
void config_write(struct config_run *run, struct config_item *o); /* one step; sets run->failure */
void config_warn(struct config_run *run, const struct config_item *o, const json_t *warnings);

#endif
