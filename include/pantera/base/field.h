/* SPDX-License-Identifier: Apache-2.0 */
/* Tables for the keys of a JSON object with settings. One walker checks an object against its table,
 * notes which cluster version it needs, and fills a struct.
 * Stored data: filling never fails, because an earlier release may have accepted what is rejected today.
 * Ownership:   a filled struct borrows from the object.
 * Threads:     any. */
#ifndef PANTERA_FIELD_H
#define PANTERA_FIELD_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/base/release.h"

/* The comments begin with the C type that fields_fill writes. */
enum field_type {
    FIELD_TEXT,     /* const char *: any string */
    FIELD_NAME,     /* const char *: a string that is not empty */
    FIELD_WORD,     /* const char *: one of `words`. Never NULL: "" if it is unset and has no default */
    FIELD_TIME,     /* const char *: needs `check` */
    FIELD_STORAGE,  /* const char *: the name of a storage location */
    FIELD_SWITCH,   /* bool */
    FIELD_NUMBER,   /* int64_t: from `least` to `most`; any integer if both are 0 */
    FIELD_BYTES,    /* int64_t: at least 1 */
    FIELD_DURATION, /* int64_t: "10m" in milliseconds, from `least` to `most`, which defaults to ten years */
    FIELD_LIST,     /* const json_t *: strings */
    FIELD_MEMBERS,  /* const json_t *: at least one repository */
    FIELD_OBJECT,   /* const json_t *: any object */
    FIELD_REMOTES,  /* const json_t *: this and the next two need `check`, or a check by the caller */
    FIELD_RULES,
    FIELD_ANY,
    FIELD_TYPES
};

struct field {
    const char *name; /* "quota"; "cache.negative.ttl" is inside two objects. NULL ends a table. */
    enum field_type type;
    unsigned kinds; /* the bits of the kinds of objects that have the key; 0: all */
    bool required;
    const char *formats;  /* that have the key, separated by spaces; NULL: all */
    const char *help;     /* for people; NULL: the key is not offered */
    const char *standard; /* the default, as people would type it; or NULL */
    const char *words;    /* separated by spaces */
    int64_t least, most;
    /* Replaces `words`, `least`, `most` and field_list_check. It runs before the JSON type is checked, so it
     * gets any value. */
    enum err (*check)(const char *key, const json_t *value, struct why *why);
    size_t place; /* FIELD_PLACE, or 0 if the struct has no member for the key */
};
#define FIELD_PLACE(type, member) (offsetof(type, member) + 1)

/* The rows of a table that apply to one object. Of several rows for a key, the last one wins. */
struct fields {
    const struct field *rows;
    unsigned kind;
    const char *format; /* or NULL */
    const char *path;   /* comes before keys in errors, such as "credentials."; or NULL */
    const char *owner;  /* for "unknown key 'x' for OWNER"; or NULL */
};

bool field_applies(const struct fields *table, const struct field *row);
const struct field *fields_find(const struct fields *table, const char *key); /* or NULL */

/* Replaces what people type as `key` of the object ("10GB", "TRUE", "7 days") by the form that is stored. A
 * value that it does not understand stays, for the check to reject it. */
void field_understand(struct arena *a, enum field_type type, json_t *object, const char *key);
void fields_understand(struct arena *a, const struct fields *table, json_t *object);
/* BAD_REQUEST, with the key as its culprit: a key is unknown, missing or has a wrong value. */
enum err fields_check(const struct fields *table, const json_t *object, struct why *why);
/* The usual limits of a FIELD_LIST, for a `check` that only adds to them. */
enum err field_list_check(const char *key, const json_t *list, struct why *why);
/* Reads all rows, whatever they apply to. A key that is missing or unreadable gets its default. If it has
 * none, or is a list, the member keeps its value. */
void fields_fill(const struct field *rows, const json_t *object, void *ret);

#endif
