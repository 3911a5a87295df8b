/* SPDX-License-Identifier: Apache-2.0 */
/* Says where and when clients could download some content, even if the registry no longer has it.
 * Terms:   a *stay* is the time for which one path had that content. A stay that has ended, in whatever way,
 *          is remembered for as long as the download history keeps its downloads.
 * Not:     indexes and layers; the bytes that are stored now (same_content.h).
 * Threads: the pool. Strings are valid until `each` returns. */
#ifndef PANTERA_META_ARTIFACTS_CONTENT_HISTORY_H
#define PANTERA_META_ARTIFACTS_CONTENT_HISTORY_H

#include "pantera/meta.h"

struct content_stay {
    int64_t repo_id;
    const char *type; /* of the repository; NULL: it is long gone, and nobody has downloaded from it */
    const char *path;
    const char *name, *version; /* can be NULL */
    int64_t from_ms, until_ms;  /* The path had the content at most in this period. INT64_MAX: until now. */
    int64_t written_ms;         /* It had it by then at the latest. */
    int64_t predecessor_ms;     /* when other content last left the path before; 0: never */
    bool has_successor;         /* the path had other content afterwards */
    bool is_vague;              /* the path may have had other content during the period too */
};

void content_stays_each(struct meta_reader *r, const unsigned char sha256[32],
                        void (*each)(const struct content_stay *stay, void *arg), void *arg);

struct path_content {
    const char *digest; /* "sha256:HEX" */
    int64_t until_ms;   /* INT64_MAX: until now */
};
struct path_contents {
    struct path_content *list;
    unsigned count;
};
/* The stays of one path, oldest first, in the arena. */
struct path_contents path_contents(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path);
/* True if the path has had more than one content. */
bool path_was_reused(struct meta_reader *r, int64_t repo_id, const char *path);
/* Stays that ended before this time may be unknown, because earlier releases did not record them. */
int64_t content_history_from_ms(struct meta_reader *r);

#endif
