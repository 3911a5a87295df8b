/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a group into the repositories that answer for it. Saving, downloads, indexes and searches all use
 * this one result, which has no limit of size or depth.
 * Threads:   the reader's.
 * Ownership: everything belongs to the arena. */
#ifndef PANTERA_META_GROUP_H
#define PANTERA_META_GROUP_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct group_member { /* a hosted repository or a proxy */
    int64_t id;
    const char *name;
    bool proxy;
    bool is_third_party; /* Its names are not ours (policy/third_party.h). True for every proxy. */
};

struct group_texts {
    const char **list;
    unsigned count;
};

struct group {
    struct group_member *members; /* each once, in the order in which they answer */
    unsigned member_count;
    /* Every name below the group, each once and as listed. Also inner groups, and names that do not exist. */
    struct group_texts names;
    /* Patterns of packages, as package_key spells them. Inner groups add to `denied` only. */
    struct group_texts denied, allowed;
    struct group_texts only; /* of a proxy; empty: it has no such limit */
};

/* `config`: {"repo": {...}} of a group of that type. */
struct group group_resolve(struct meta_reader *r, struct arena *a, const char *type, const json_t *config);
/* The same within an operation. */
struct txn;
struct group group_resolve_in(struct txn *t, const char *type, const json_t *config);
unsigned group_proxy_count(const struct group *g);

/* Whether a package is ours, so that the group's proxies must not answer for it. */
enum name_rule {
    NAME_OURS,           /* deny_upstream has it */
    NAME_OPEN,           /* allow_upstream has it */
    NAME_OURS_IF_HOSTED, /* neither has it */
};
enum name_rule group_name_rule(const struct group *g, const char *key);
bool group_pattern_denies(const char *pattern, const char *key);
/* For a proxy's only_upstream. */
bool group_pattern_includes(const char *pattern, const char *key);
bool proxy_limit_includes(const struct group *proxy, const char *key); /* true without a limit */

#endif
