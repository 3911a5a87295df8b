/* SPDX-License-Identifier: Apache-2.0 */
/* The full-text index of this node's replica.
 * What:    queries, finding a path in many repositories, figures. Each node builds its own index
 *          (meta_idle).
 * Meaning: "name:" and "version:" match substrings, in any case. A word without a field matches a
 *          substring of path, name or version; if it has only one or two characters, the beginning
 *          of a word of name or version. "repo:" matches the exact name, "type:" the beginning of
 *          the type without -proxy and -group. Only the given repositories are searched.
 * Order:   documents have the same numbers on every node, so a client may get pages from different
 *          nodes.
 * Threads: the reader's. Strings are the arena's.
 * Ops:     search.reindex {by?} → {generation}: every node builds its index anew.
 *          artifact.delete_tree {repo_id, path} → {deleted, more}: deletes `path` and
 *            everything below it. Repeat it while there is more. NOT_FOUND: there was nothing.
 *            registry/indexed_tree.h describes the options keeps_indexes, queue_prefix and queue_suffix. */
#ifndef PANTERA_META_SEARCH_H
#define PANTERA_META_SEARCH_H

#include "pantera/meta.h"
#include "pantera/meta/search/query.h"

enum {
    SEARCH_OFFSET = 10000,  /* largest offset of a page */
    SEARCH_COUNTED = 10000, /* matches are counted up to this number */
    SEARCH_RANKED = 1000,   /* so many recent matches are ranked; the others follow, newest first */
    SEARCH_RECENT = 100000, /* artifacts. If there are more, counting also ends after some milliseconds */
};

struct offers;
struct reach;
struct search_repo {
    int64_t id;
    const char *name, *type;
    const struct reach *reach; /* the caller may read only these packages; NULL: all */
    struct offers *group;      /* of a proxy that is shown as a group, which hides some names; or NULL */
};
/* All repositories, by name. *ret_whole: the index has no documents of deleted repositories. */
void search_repos(struct meta_reader *r, struct arena *a, struct search_repo **ret, unsigned *ret_count,
                  bool *ret_whole);

enum search_sort { SEARCH_BY_RELEVANCE, SEARCH_BY_NAME, SEARCH_BY_VERSION, SEARCH_BY_CREATED };
/* A place in an order other than relevance. It stays valid while artifacts come and go. */
struct search_place {
    const char *key; /* the name or version that is sorted by, else "" */
    int64_t doc;     /* 0: the start */
};
struct search_query {
    const struct search_node *root;
    /* Those that the caller may read. A repository can have several entries if each has a `reach`; a match
     * belongs to the first entry that reaches it. */
    const struct search_repo *repos;
    unsigned repo_count;
    /* Decides about each match in a repository that has a `reach` or a `group`. */
    bool (*within)(struct meta_reader *r, const struct search_repo *repo, const char *path, const char *name);
    bool everything; /* `repos` has all repositories, and ret_whole was true */
    bool facets;     /* compute ret->repo_counts */
    bool labels;     /* also search the labels of imports (meta/artifacts/import_label.h) */
    bool summaries;  /* a word also finds the file that describes a package (meta/search/summary.h) */
    enum search_sort sort;
    bool descending;
    struct search_place after; /* only matches behind it are found and counted */
    int64_t offset, limit;
};
struct search_hit {
    int64_t repo_id, size, created_ms;
    const char *path, *name, *version, *owner; /* owner or NULL */
    const char *package; /* the name that rights apply to; `name` and `version` can be those of a label */
    bool metadata_only;  /* a label without a file */
};
struct search_result {
    struct search_hit *hits;
    unsigned count;
    bool more;                /* there are matches behind the hits */
    struct search_place last; /* of the last hit */
    int64_t total;            /* at most SEARCH_COUNTED + 1 */
    bool exact;               /* false: total is only a lower bound */
    bool has_unread_texts;    /* it has read only some of the matching labels or descriptions */
    int64_t *repo_counts;     /* matches in each of the query's repositories, or NULL */
};
/* BAD_REQUEST: sorting the matches takes more than ten seconds. */
enum err search_run(struct meta_reader *r, struct arena *a, const struct search_query *q,
                    struct search_result *ret, struct why *why);

/* Sets ret_found[i] if repos[i] has an artifact at exactly that path. */
void search_locate(struct meta_reader *r, const char *path, const struct search_repo *repos, unsigned count,
                   bool *ret_found);

struct search_stats {
    int64_t documents, index_bytes, last_ms;
    int64_t generation, wanted; /* of this node's index; of the last search.reindex */
    bool building;
    int64_t built, to_build; /* documents, while building */
};
void search_stats_get(struct meta_reader *r, struct search_stats *ret);

/* Guesses name and version from the path if the format gives none. NAME/VERSION/NAME-VERSION…
 * has both. Otherwise the name is the whole last segment and the version is "", because
 * "tool-1.bin" need not be version 1 of "tool". */
void artifact_name_of(struct arena *a, const char *path, const char **ret_name, const char **ret_version);

#endif
