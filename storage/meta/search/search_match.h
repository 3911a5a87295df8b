/* SPDX-License-Identifier: Apache-2.0 */
/* The three steps of a search. search.c tells what a query matches,
 * search_scan.c reads the matches from an index, and search_run.c orders and counts them. */
#ifndef STORAGE_META_SEARCH_MATCH_H
#define STORAGE_META_SEARCH_MATCH_H

#include "pantera/meta/search/search.h"

/* --- search.c --- */

struct search_match {
    const char *exact; /* the FTS5 expression; NULL: nothing can match */
    const char *wide;  /* the same, but it may also match in other repositories than the caller's */
    const char *names; /* The name of every match fits this FTS5 expression. With NULL, any name can match. */
    const char *summaries; /* the expression for the index of summaries; NULL: none can match */
    const char *first;     /* the first term that can rank results, or "" */
};
/* Error: BAD_REQUEST. */
enum err search_match(struct arena *a, const struct search_query *q, struct search_match *ret,
                      struct why *why);

struct search_row {
    int64_t doc;
    const struct search_repo *repo; /* one of the query's */
    const char *name, *version;
    const char *path; /* NULL if the row comes from the full-text index */
};
/* Ordered so that AND is the minimum and OR the maximum. MAYBE: only the full-text index can tell, for
 * example because it folds the case of all Unicode letters. */
enum search_verdict { SEARCH_NO, SEARCH_MAYBE, SEARCH_YES };
enum search_verdict search_judge(const struct search_node *n, const struct search_row *row);

/* --- search_property.c --- */

struct search_properties {
    struct arena *arena;
    const struct search_node *filter;   /* the query's terms about properties, or NULL */
    const struct search_node *required; /* one of these terms that every match fulfils, or NULL */
};
/* Moves the terms about properties from *root to `ret`. BAD_REQUEST, UNAVAILABLE. */
enum err search_properties_take(struct meta_reader *r, struct arena *a, const struct search_node **root,
                                struct search_properties *ret, struct why *why);
bool search_properties_hold(struct meta_reader *r, const struct search_properties *p, int64_t doc);
/* Binds `doc` to ?1, the term's key to ?2, and a GLOB pattern of its value to ?3. */
struct sql;
void search_property_bind(const struct search_properties *p, const struct search_node *term, struct sql *q,
                          int64_t doc);

/* --- search_scan.c; all within one snapshot --- */

struct search_source {
    struct meta_reader *reader;
    const struct search_query *query;
    struct search_match match;
    struct search_properties properties;
    /* set by search_source_open */
    int active;                       /* which of the two full-text indexes answers */
    int64_t indexed;                  /* the active index has the documents up to this number */
    const struct search_repo **by_id; /* the query's repositories */
    int64_t recent;                   /* documents with a higher number are recent (SEARCH_RECENT) */
    /* If few names fit match.names, this JSON array has their ids in local_search_name. Else it is NULL. */
    const char *name_ids;
    bool few_artifacts; /* These names have so few artifacts that a scan can sort them. */
};
void search_source_open(struct search_source *s, struct arena *a);

struct search_scan {
    const struct search_source *source;
    struct sql *rows; /* NULL: ended */
    bool descending, wide;
    bool waiting; /* `rows` are the documents that wait for the full-text index */
    bool whole;   /* `rows` come from an index of names, which has the waiting documents too. */
    int64_t read, matches;
    struct search_row row; /* the last one read; its texts last until the next step */
};
/* Reads the full-text index and the documents that wait for it, in their order, behind `after` (0: from
 * the start). */
void search_scan_documents(struct search_scan *ret, const struct search_source *s, bool descending,
                           int64_t after);
/* Reads all artifacts in the order of their names, behind `after`. False: the schema cannot do that yet. */
bool search_scan_names(struct search_scan *ret, const struct search_source *s, bool descending,
                       struct search_place after);
/* This function works like search_scan_names, but it skips the names that cannot match if it knows them. */
bool search_scan_matching_names(struct search_scan *ret, const struct search_source *s, bool descending,
                                struct search_place after);
/* Reads one row. True: it is a match. */
bool search_scan_step(struct search_scan *scan);
/* Reads the labels of imports that match, as search_scan_documents reads files. */
void search_scan_labels(struct search_scan *ret, const struct search_source *s, bool descending,
                        int64_t after);
/* The same for the files that describe a package whose summary matches. */
void search_scan_summaries(struct search_scan *ret, const struct search_source *s, bool descending,
                           int64_t after);
/* Reads one label or summary. True: it is a match that the scans of files do not have. */
bool search_scan_label_step(struct search_scan *scan);
void search_scan_end(struct search_scan *scan);

#endif
