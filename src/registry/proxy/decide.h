/* SPDX-License-Identifier: Apache-2.0 */
/* The two decisions that a proxy makes about a path, for files and indexes alike: what to do before upstream
 * is asked, and what to answer afterwards. decisions.md shows both as tables.
 * Not here: reading and updating records (path_record.h).
 * Threads:  any; everything here is pure. */
#ifndef REGISTRY_DECIDE_H
#define REGISTRY_DECIDE_H

#include "pantera/meta/artifacts/absence.h"
#include "src/registry/proxy/outcome.h"

/* What is known about one path. Times are on the wall clock, and 0 means never. */
struct path_record {
    bool has_copy;
    bool is_stale;      /* upstream failed when it was last asked about the copy */
    int64_t checked_ms; /* when that was */
    /* Upstream's last real answer, if that was "not there". With a copy: upstream has removed the path. */
    enum absence_status absence;
    int64_t absent_ms; /* when upstream answered 404, unless that answer is in doubt */
};

static inline bool absence_is_denial(enum absence_status status)
{
    return status == ABSENCE_BY_401 || status == ABSENCE_BY_403;
}

#define TTL_FOREVER INT64_MAX
enum { STALE_PAUSE_MS = 15000 }; /* between two attempts to revalidate a copy while upstream fails */

struct path_rules {
    int64_t ttl_ms;         /* how long a copy is fresh */
    int64_t grace_ms;       /* how long it is then served while it is revalidated in the background */
    int64_t absence_ttl_ms; /* how long a 404 counts without asking again */
    bool keeps_vanished;    /* a copy is served even after upstream has removed the path */
};

/* A time in the future means that the clock was set back, and proves nothing. */
bool time_is_within(int64_t since_ms, int64_t period_ms, int64_t now_ms);

enum plan { PLAN_SERVE, PLAN_SERVE_AND_REFRESH, PLAN_NOT_FOUND, PLAN_ASK };
enum plan proxy_plan(const struct path_record *record, const struct path_rules *rules, int64_t now_ms);

enum answer {
    ANSWER_COPY,
    ANSWER_STALE_COPY,    /* the client is told that upstream could not confirm it */
    ANSWER_STALE_ABSENCE, /* upstream's earlier "not there", with the same remark */
    ANSWER_OUTCOME,       /* the client gets upstream's 404 or error */
};
enum answer proxy_settle(const struct path_record *record, const struct path_rules *rules,
                         const struct outcome *outcome);

#endif
