/* SPDX-License-Identifier: Apache-2.0 */
/* What a flight does for the sake of outages: it remembers upstream's "not there", and it notices silence.
 *
 * Followers that have a copy or an earlier "not there" to fall back on (decide.h) wait only SILENCE_MS, and
 * not at all for a remote that is known to be silent. The flight goes on without them, so a late answer
 * serves later requests. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/http/record.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"

/* --- absences --- */

/* Mirrors often get an index before its files. The 404 of a listed file is dated back, so every node soon
 * asks again, but still has the answer for an outage. */
static int64_t absence_date_ms(const struct flight *f, const struct repo *proxy)
{
    enum { LISTED_TTL_MS = 5000 };
    bool is_listed = !f->record.has_copy && (f->facts.url || f->facts.digests.kinds || f->facts.package);
    int64_t back_ms = path_rules_of(proxy).absence_ttl_ms - LISTED_TTL_MS;

    if (!is_listed || back_ms < 0 || back_ms > ABSENCE_AGE_MAX_MS / 2)
        return clock_wall_ms();
    return clock_wall_ms() - back_ms;
}

void flight_remember_absence(struct flight *f, enum absence_status status)
{
    const struct repo *proxy = flight_repo(f);

    /* A refusal after a 404 is a failure, such as a firewall's. */
    if (!proxy || (status != ABSENCE_BY_404 && (f->record.has_copy || f->record.absence == ABSENCE_BY_404)))
        return;
    if ((f->order.peek && !f->order.sizes) || f->order.unreachable)
        return;
    if (f->accept && !f->record.has_copy) /* It holds for one Accept only (site_absence_note). */
        return;
    if (status == ABSENCE_BY_404)
        path_note_absent(proxy->id, f->order.file.path, absence_date_ms(f, proxy), f->notes_stamp);
    if (f->purge_stamp == gen_get(GEN_PURGE, (uint64_t)proxy->id))
        absence_remember(f->worker, proxy, f->order.file.path, status, absence_date_ms(f, proxy));
    absence_streak_note(proxy->id, true);
}

bool flight_meets_firewall(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);
    const char *type = upstream_header(&f->request, "content-type");
    bool is_challenge = f->request.status == 401 && upstream_header(&f->request, "www-authenticate");

    if (!proxy || !type || !strstr(type, "text/") || (is_challenge && !f->record.has_copy))
        return false;
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    if (f->remote < rules->remote_count && rules->remotes[f->remote].refuses_unknown)
        return false;
    return f->record.has_copy || remotes_answer_404(f->worker->reader, proxy->id, rules->remotes_hash);
}

/* --- lost remotes --- */

/* Every proxy has a remote, but its URL or password may be sealed with a lost key. That is an outage: after
 * a "not found", a group would serve another member's file under the same name. */
void flight_end_without_remotes(struct flight *f)
{
    const struct why why = {
        "the proxy's remotes cannot be decrypted; enter their URLs and credentials again"
    };

    f->remote_url = "";
    remote_failure_note(f, FAILURE_OTHER, why.text);
    flight_end(f, ERR_UPSTREAM, &why);
}

/* --- silence --- */

static bool has_fallback(const struct flight *f)
{
    return f->record.has_copy || f->record.absence != ABSENCE_NONE;
}

static void change_overdue(struct flight *f, void *arg)
{
    f->is_overdue = *(bool *)arg;
    f->view.record = f->record;
}

static void overdue_set(struct flight *f, bool is_overdue)
{
    if (is_overdue == f->is_overdue)
        return;
    /* An index can do without a date, but only gives it up if other requests find the remote silent too. */
    if (!is_overdue || has_fallback(f) || (f->order.date && remote_is_silent(f->repo.id, f->remote_url)))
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

    if (f->document.kind->content)
        path_note_delay(f->repo.id, f->order.file.path, is_late ? delay_ms : 0);
}

void flight_asked(struct flight *f)
{
    uint64_t delay_ms = f->document.kind->content ? path_delay_ms(f->repo.id, f->order.file.path) : 0;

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
    if (has_fallback(f)) {
        remote_silence_note(f->repo.id, f->remote_url, true);
        remote_failure_note(f, FAILURE_TIMEOUT, "the upstream did not respond in time");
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
