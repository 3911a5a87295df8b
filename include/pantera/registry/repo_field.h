/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that the configuration of a repository can have.
 * What:    one table checks new configurations (repository_check) and describes the keys to people
 *          (GET /api/v1/repository-types), so the two cannot differ.
 * To add a key for all formats: a row in src/registry/fields.c; for one format: a row in `format.fields`. */
#ifndef PANTERA_REPO_FIELD_H
#define PANTERA_REPO_FIELD_H

#include <jansson.h>
#include <stdbool.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/base/release.h"

enum field_type {
    FIELD_TEXT,     /* a string */
    FIELD_WORD,     /* one of `words` */
    FIELD_SWITCH,   /* true or false */
    FIELD_NUMBER,   /* 0 to `most` */
    FIELD_BYTES,    /* at least 1 */
    FIELD_DURATION, /* "10m", "PT10M" */
    FIELD_TIME,     /* an RFC 3339 time or date, or null */
    FIELD_LIST,     /* of strings */
    FIELD_MEMBERS,  /* of repositories, at least one */
    FIELD_STORAGE,  /* the name of a storage alias */
    FIELD_REMOTES,  /* upstream.h */
    FIELD_OBJECT,   /* any object; the format checks its content */
    FIELD_RULES,    /* meta/artifacts/retention.h; forms show it like an object */
    FIELD_TYPES
};
extern const char *const field_type_names[FIELD_TYPES];

enum { IN_LOCAL = 1, IN_PROXY = 2, IN_GROUP = 4, IN_ALL = 7 }; /* repositories that have a key */

struct repo_field {
    const char *name; /* "quota"; "cache.negative.ttl" is a member of an object */
    enum field_type type;
    unsigned kinds;       /* IN_LOCAL, ... combined with | */
    const char *help;     /* for people; NULL: accepted, but not described, because it has no effect */
    const char *standard; /* what applies without the key; NULL: nothing */
    const char *words;    /* of FIELD_WORD, separated by spaces */
    int64_t most;         /* of FIELD_NUMBER */
    bool required;
    int since; /* a mark of base/releases.def */
};

/* Replaces what people type as `key` of the object ("10GB", "TRUE", "7 days") by the form that is stored. A
 * value that it does not understand stays, for the check to refuse it. */
void field_understand(struct arena *a, enum field_type type, json_t *object, const char *key);
/* The same for all keys of the configuration `repo`. `more`: as below. */
void repository_understand(struct arena *a, json_t *repo, const struct repo_field *more);
/* BAD_REQUEST: the configuration `repo` has a key that neither the table for all formats nor `more` has for
 * its type, lacks a required one, or has a wrong value. `more`: the keys of its format; ends with a row
 * without a name; or NULL. */
enum err repository_check(const json_t *repo, const struct repo_field *more, struct why *why);
/* Notes the marks of the keys that `repo` has, with those of its remotes and retention rules. */
void repository_needs(const json_t *repo, const struct repo_field *more, struct version_need *need);
/* Calls `each` for the keys that a repository of this type can have, in the order in which people fill them
 * in. A row without help is not for forms, and can repeat the key of another row. */
void repository_fields(const char *type, const struct repo_field *more,
                       void (*each)(const struct repo_field *f, void *arg), void *arg);

#endif
