/* SPDX-License-Identifier: Apache-2.0 */
/* The part of Artifactory's query language that jf and clean-up scripts send:
 *
 *     items.find(CRITERIA).include(FIELD, ...).sort({"$asc": [FIELD, ...]}).offset(N).limit(N)
 *
 * CRITERIA looks like JSON, but its keys repeat, and all of them must hold. People delete what a query finds,
 * so the parser refuses everything that it does not understand.
 * Threads: pure functions. */
#ifndef API_AQL_H
#define API_AQL_H

#include "api/dialects/stand_in/catalog.h"

/* FIELD(constant, name, type) */
#define AQL_FIELDS(FIELD)                                                                                    \
    FIELD(REPO, "repo", TEXT)                                                                                \
    FIELD(PATH, "path", TEXT)                                                                                \
    FIELD(NAME, "name", TEXT)                                                                                \
    FIELD(TYPE, "type", TEXT)                                                                                \
    FIELD(SIZE, "size", NUMBER)                                                                              \
    FIELD(CREATED, "created", TIME)                                                                          \
    FIELD(CREATED_BY, "created_by", TEXT)                                                                    \
    FIELD(MODIFIED, "modified", TIME)                                                                        \
    FIELD(MODIFIED_BY, "modified_by", TEXT)                                                                  \
    FIELD(UPDATED, "updated", TIME)                                                                          \
    FIELD(DEPTH, "depth", NUMBER)                                                                            \
    FIELD(ACTUAL_MD5, "actual_md5", TEXT)                                                                    \
    FIELD(ACTUAL_SHA1, "actual_sha1", TEXT)                                                                  \
    FIELD(ORIGINAL_MD5, "original_md5", TEXT)                                                                \
    FIELD(ORIGINAL_SHA1, "original_sha1", TEXT)                                                              \
    FIELD(SHA256, "sha256", TEXT)

enum aql_field {
#define FIELD(constant, name, type) AQL_##constant,
    AQL_FIELDS(FIELD)
#undef FIELD
        AQL_FIELD_COUNT,
    AQL_PROPERTY = AQL_FIELD_COUNT
};
enum aql_type { AQL_TEXT, AQL_NUMBER, AQL_TIME };
const char *aql_field_name(enum aql_field field);
enum aql_type aql_field_type(enum aql_field field);

enum aql_operator { AQL_ALL, AQL_ANY, AQL_EQ, AQL_MATCH, AQL_GT, AQL_GTE, AQL_LT, AQL_LTE };

struct aql_node {
    enum aql_operator op;
    struct aql_node *first, *next; /* the children of ALL and ANY; the next child of the same node */
    bool negated;                  /* $ne and $nmatch: also true if the item has no such value */
    enum aql_field field;
    const char *key; /* of a property; can have wildcards */
    const char *text;
    int64_t number; /* a time is in milliseconds since 1970 */
};

struct aql_query {
    struct aql_node *criteria;
    bool has_folders;        /* only a query that has a condition about `type` finds folders */
    unsigned fields;         /* of the results: bits by enum aql_field */
    const char **properties; /* patterns of the keys that results show */
    unsigned property_count;
    enum aql_field sort[AQL_FIELD_COUNT];
    unsigned sort_count;
    bool descending;
    int64_t offset, limit; /* limit -1: none */
};

/* --- aql_parse.c: BAD_REQUEST says what is wrong and where. The result belongs to the arena --- */
enum err aql_parse(struct arena *a, const char *text, int64_t now_ms, struct aql_query *ret, struct why *why);

/* --- aql_match.c --- */

struct aql_item { /* fill in the first two members */
    const struct catalog_item *item;
    struct meta_reader *reader;
    json_t *properties; /* read when they are first needed; the item's scratch arena owns them */
};
const char *aql_text(const struct aql_item *i, enum aql_field field); /* NULL: the item has no such value */
int64_t aql_number(const struct aql_item *i, enum aql_field field);
json_t *aql_properties(struct aql_item *i);
bool aql_holds(const struct aql_node *n, struct aql_item *i);
/* The text with which the paths of all matches in a repository begin. NULL: it has no matches. */
const char *aql_start(struct arena *a, const struct aql_node *n, const char *repo);
/* True if a condition asks for exactly this repository. */
bool aql_names_repo(const struct aql_node *n, const char *repo);

#endif
