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

/* A member's part in supplying one name (name_source.h). */
enum name_standing {
    STANDING_ORDINARY,  /* It supplies the versions that it has. */
    STANDING_INCUMBENT, /* The same, but it supplied the name before the upgrade, so a claimant must share. */
    STANDING_CLAIMANT,  /* If it has the name, the proxies after it become stand-ins. */
    STANDING_STAND_IN,  /* It supplies only a file with the digest that the name's source lists. */
    STANDING_EXCLUDED,
};

struct group_member { /* a hosted repository or a proxy */
    int64_t id;
    const char *name;
    bool proxy;
    bool is_third_party; /* Its packages come from elsewhere (policy/third_party.h). True for every proxy. */
    bool is_private;     /* No stranger can publish there, so its names are ours. */
    bool is_declared_public; /* by `private: false`, which also gives up its recorded names */
    bool is_limited;         /* It has an only_upstream. */
    /* These two are set only in the lists that are made for one name. */
    bool lacks_name; /* Its upstream has said so. */
    enum name_standing standing;
};
/* `config`: {"repo": {...}} of a repository that is no group. */
struct group_member group_member_of(int64_t id, const char *name, const char *type, const json_t *config);

struct former_member { /* a private one that has left */
    int64_t id;
    const char *name;
    bool proxy;
    int64_t newest_peer_id; /* A proxy with a higher id was created to replace it. */
    const char *group_name; /* the one that it has left, which can be an inner group */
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
    bool is_distribution;    /* Its format has suites, and a release and its updates share their names. */
    /* from group_recall */
    int64_t id;
    int64_t *ids; /* its own, and then those of its inner groups, whose records count too */
    unsigned id_count;
    struct former_member *formers;
    unsigned former_count;
    bool has_name_records;
    bool is_adopting; /* Its names from before the upgrade to 0.9.0 are not all recorded yet. */
};

/* `config`: {"repo": {...}} of a group of that type. */
struct group group_resolve(struct meta_reader *r, struct arena *a, const char *type, const json_t *config);
/* The same within an operation. */
struct txn;
struct group group_resolve_in(struct txn *t, const char *type, const json_t *config);
unsigned group_proxy_count(const struct group *g);
bool group_has_private_proxy(const struct group *g);
const struct group_member *group_member_find(const struct group *g, int64_t id);  /* or NULL */
const struct former_member *group_former_find(const struct group *g, int64_t id); /* or NULL */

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
