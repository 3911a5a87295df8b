/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the record of each upstream path, and applies the decisions of decide.h to it. A record is a note in
 * this process, completed from replicated rows. A forgotten note costs one more request to upstream.
 * Threads: any worker. */
#ifndef REGISTRY_PATH_RECORD_H
#define REGISTRY_PATH_RECORD_H

#include "pantera/registry/document.h"
#include "src/registry/internal.h"
#include "src/registry/proxy/decide.h"

struct path_rules path_rules_of(const struct repo *proxy); /* as configured, without a grace period */
struct path_record path_record_read(struct worker *w, const struct repo *proxy, const char *path,
                                    bool has_copy);

/* proxy_plan for the present. It reads rows only if the note does not settle the matter. */
enum plan path_plan(struct worker *w, const struct repo *proxy, const char *path, bool has_copy,
                    const struct path_rules *rules);
/* path_plan for a path without a copy. False: upstream has just answered 404. */
bool path_may_exist(struct worker *w, const struct repo *proxy, const char *path);
/* proxy_settle, and notes the result. For ANSWER_STALE_ABSENCE, *outcome becomes upstream's earlier one. */
enum answer path_settle(const struct repo *proxy, const char *path, const struct path_record *record,
                        const struct path_rules *rules, struct outcome *outcome);

void path_note_checked(int64_t repo_id, const char *path, bool is_stale); /* now */
bool path_is_stale(int64_t repo_id, const char *path);
/* Whether upstream responded to the last check with the whole file, although it had not changed. */
void path_note_resent(int64_t repo_id, const char *path, bool was_resent);
bool path_is_always_resent(int64_t repo_id, const char *path); /* It ignores conditional requests. */
/* Changes with a purge or a new configuration, which ends all notes. Take it before upstream is asked. */
uint64_t path_notes_stamp(int64_t repo_id);
void path_note_absent(int64_t repo_id, const char *path, int64_t absent_ms, uint64_t stamp);
bool path_is_absent(const struct repo *proxy, const char *path); /* by its note alone */

/* A file that the proxy's index lacks. The note applies while the index has this generation. */
void path_note_unlisted(int64_t repo_id, const char *path, uint64_t index_stamp);
bool path_is_unlisted(const struct repo *proxy, const char *path, uint64_t index_stamp);

/* How long upstream's last answer took, if it was late; otherwise 0. */
void path_note_delay(int64_t repo_id, const char *path, uint64_t delay_ms);
uint64_t path_delay_ms(int64_t repo_id, const char *path);

/* What upstream said about the path until that time no longer saves asking it again. */
void path_doubt(int64_t repo_id, const char *path, int64_t until_ms);
/* Applies document_kind.listed_in to `path`, which is that of `d` or of the file that `d` describes.
 * False: the proxy has no such list. */
bool path_doubt_if_listed(struct worker *w, struct arena *a, const struct repo *proxy,
                          const struct document *d, const char *path);
/* Doubts an index for a request that began at that time, at most once in some seconds. False: not now. */
bool index_recheck(int64_t repo_id, const char *path, int64_t request_ms);
/* True if a download should open this index now: once in its lifetime, however that ends, and while that
 * fetch lasts. */
bool index_watch_take_turn(struct worker *w, const struct repo *proxy, const char *path, bool has_copy);

#endif
