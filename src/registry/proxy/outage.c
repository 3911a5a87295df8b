/* SPDX-License-Identifier: Apache-2.0 */
/* What the followers of a flight get if upstream fails or is silent:
 *
 *     the path has a copy         the error, and they serve the copy
 *     upstream lacked it before   that answer again
 *     upstream was never asked    the error. Going on without this proxy could install a stranger's package.
 *
 * In the first two cases, followers wait only SILENCE_MS, and not at all for a remote that is known to be
 * silent. The flight goes on without them, so a late answer serves later requests. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/http/record.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"

bool err_is_outage(enum err e)
{
    return e == ERR_UPSTREAM || e == ERR_UPSTREAM_TIMEOUT || e == ERR_UPSTREAM_REFUSED ||
           e == ERR_UNAVAILABLE || e == ERR_TOO_MANY;
}

/* --- absences --- */

bool flight_recall_absence(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);

    if (!proxy || f->known || f->order.unreachable)
        return false;
    struct absence absence = absence_recall(f->worker, proxy, f->order.path);
    int64_t age_ms = clock_wall_ms() - absence.checked_ms;
    f->absence = absence.status;
    if (absence.status != ABSENCE_BY_404 || absence.is_doubted || age_ms < 0 || age_ms >= f->ttl_ms ||
        answer_is_doubted(proxy->id, f->order.path, absence.checked_ms))
        return false;
    missing_note(proxy->id, f->order.path, absence.checked_ms, f->ttl_ms, f->missing_stamp);
    return true;
}

/* Mirrors often get an index before its files. The 404 of a listed file is dated back, so every node soon
 * asks again, but still has the answer for an outage. */
static int64_t absence_date_ms(const struct flight *f)
{
    enum { LISTED_TTL_MS = 5000 };
    bool is_listed = !f->known && (f->facts.url || f->facts.digests.kinds || f->facts.package);
    int64_t back_ms = f->ttl_ms - LISTED_TTL_MS;

    if (!is_listed || back_ms < 0 || back_ms > ABSENCE_AGE_MAX_MS / 2)
        return clock_wall_ms();
    return clock_wall_ms() - back_ms;
}

void flight_remember_absence(struct flight *f, enum absence_status status)
{
    const struct repo *proxy = flight_repo(f);

    /* A refusal after a 404 is a failure, such as a firewall's. */
    if (!proxy || (status != ABSENCE_BY_404 && (f->known || f->absence == ABSENCE_BY_404)))
        return;
    f->absence = ABSENCE_NONE; /* The flight has today's answer. */
    if ((f->order.peek && !f->order.sizes) || f->order.unreachable)
        return;
    if (status == ABSENCE_BY_404)
        missing_note(proxy->id, f->order.path, absence_date_ms(f), f->ttl_ms, f->missing_stamp);
    if (f->purge_stamp == gen_get(GEN_PURGE, (uint64_t)proxy->id))
        absence_remember(f->worker, proxy, f->order.path, status, absence_date_ms(f));
    absence_streak_note(proxy->id, true);
}

bool flight_meets_firewall(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);
    const char *type = upstream_header(&f->request, "content-type");

    if (!proxy || !type || !strstr(type, "text/"))
        return false;
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    if (f->remote < rules->remote_count && rules->remotes[f->remote].refuses_unknown)
        return false;
    return f->known || remotes_answer_404(f->worker->reader, proxy->id, rules->remotes_hash);
}

void flight_view_end(const struct flight *f, struct flight_view *v, enum err e, const struct why *why)
{
    v->over = true;
    v->err = e;
    if (why)
        v->why = *why;
    if (f->absence == ABSENCE_NONE || !err_is_outage(e))
        return;
    v->is_stale = true;
    v->until_ms = 0;
    if (f->absence == ABSENCE_BY_401 || f->absence == ABSENCE_BY_403) {
        v->concealed = f->absence == ABSENCE_BY_401 ? CONCEALED_BY_401 : CONCEALED_BY_403;
        v->err = fail(&v->why, ERR_UPSTREAM_REFUSED, "upstream answered %d when it last worked", f->absence);
    } else {
        v->concealed = NOT_CONCEALED;
        v->err = fail(&v->why, ERR_NOT_FOUND, "'%.200s' not found", f->order.path);
    }
}

/* --- silence --- */

static void change_overdue(struct flight *f, void *arg)
{
    struct why why;

    f->overdue = (struct flight_view){ .fd = -1, .length = -1 };
    if (!*(bool *)arg)
        return;
    fail(&why, ERR_UPSTREAM_TIMEOUT, "the upstream of '%.100s' does not answer", f->repo.name);
    flight_view_end(f, &f->overdue, ERR_UPSTREAM_TIMEOUT, &why);
}

static void overdue_set(struct flight *f, bool is_overdue)
{
    if (is_overdue != f->overdue.over && (!is_overdue || f->known || f->absence != ABSENCE_NONE))
        flight_changed(f, change_overdue, &is_overdue);
}

/* If a tag was answered late, its next check gets more time. Otherwise clients of a slow upstream would get
 * the earlier copy each time, and nobody would ever fetch the new content. */
void flight_note_delay(struct flight *f)
{
    enum { DELAY_MAX_MS = 8000 };
    uint64_t delay_ms = clock_mono_ms() - f->asked_ms;
    bool is_good = f->request.outcome == UPSTREAM_OK || f->request.outcome == UPSTREAM_NOT_MODIFIED;
    bool is_late = is_good && delay_ms > SILENCE_MS && delay_ms <= DELAY_MAX_MS;

    if (f->order.keeps_earlier)
        path_delay_note(f->repo.id, f->order.path, is_late ? delay_ms : 0);
}

void flight_asked(struct flight *f)
{
    uint64_t delay_ms = f->order.keeps_earlier ? path_delay_ms(f->repo.id, f->order.path) : 0;

    f->asked_ms = clock_mono_ms();
    f->silent_at_ms = f->asked_ms + SILENCE_MS + delay_ms;
    if (!delay_ms && remote_is_silent(f->repo.id, f->remote_url))
        overdue_set(f, true);
}

void flight_heard(struct flight *f)
{
    f->silent_at_ms = clock_mono_ms() + SILENCE_MS;
    overdue_set(f, false);
}

void flight_silence_check(struct flight *f, uint64_t now_ms)
{
    bool waits = f->ask == ASK_HEAD || f->ask == ASK_ACCEPTED || f->ask == ASK_BODY;

    if (!waits || now_ms < f->silent_at_ms)
        return;
    f->silent_at_ms = now_ms + SILENCE_MS;
    /* The first fetch of a file may be slow for reasons of its own, such as a scan or another host. */
    if (f->known || f->absence != ABSENCE_NONE) {
        remote_silence_note(f->repo.id, f->remote_url, true);
        remote_failure_note(f, FAILURE_TIMEOUT, "upstream does not answer in time");
    }
    overdue_set(f, true);
}

/* --- answers --- */

void stale_answer_mark(struct http_request *req, const struct repo *proxy)
{
    if (!proxy || req->explanation)
        return;
    record_member(req, proxy->name, "stale");
    http_set_header(req, "X-Pantera-Stale", proxy->name);
    figure_add(proxy, FIGURE_STALE_ANSWERS, 1);
}

void rate_limit_pass_on(struct http_request *req, const struct repo *repo, enum err e)
{
    enum { OVER_SHARE_PAUSE_S = 5 };
    const struct group *group = repo && e == ERR_UNAVAILABLE ? registry_group(repo) : NULL;

    if (e == ERR_TOO_MANY)
        req->upstream_pause_s = OVER_SHARE_PAUSE_S;
    for (unsigned i = 0; group && i < group->member_count; i++) {
        int64_t left_ms = rate_limit_until_ms(group->members[i].id) - clock_wall_ms();
        if (left_ms > req->upstream_pause_s * 1000LL)
            req->upstream_pause_s = (unsigned)((left_ms + 999) / 1000);
    }
}
