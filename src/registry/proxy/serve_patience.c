/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how long a download waits for a silent upstream if it can do without. */
#include <stdlib.h>

#include "pantera/reply/explain.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"
#include "src/registry/proxy/serve.h"

enum { LOOK_UP_MS = 250 }; /* for reading a stored index, whose digest a later member must match */

/* Whether another member that is still in the running has stored the file, or can fetch it by its digest. */
static bool has_substitute(const struct serve *s)
{
    for (unsigned i = 0; i < s->members.count; i++)
        if (i != s->step.member && s->facts.members[i].obstacle == OBSTACLE_NONE &&
            (s->want.expected.kinds ||
             member_has_file(s->worker->registry, &s->members.list[i], s->want.path)))
            return true;
    return false;
}

/* The fetch goes on without this request, which joins it again if the substitute may not answer. */
static void on_patience_over(uv_timer_t *timer)
{
    struct serve *s = timer->data;

    if (serve_flight_is_answered(s) || !has_substitute(s))
        return;
    explain(s->req, "upstream", serve_member_name(s), EXPLAIN_REFUSED,
            "the upstream of '%.100s' is not responding", serve_member_name(s));
    serve_facts(s)->is_silent = true;
    serve_resume(s);
}

static void patience_start(struct serve *s, const struct repo *proxy, uv_timer_cb on_over)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    bool is_silent = rules->remote_count && remote_is_silent(proxy->id, rules->remotes[0].url);

    if (!s->patience) {
        s->patience = calloc(1, sizeof *s->patience);
        check(s->patience && uv_timer_init(&s->worker->loop.uv, s->patience) == 0);
        s->patience->data = s;
    }
    check(uv_timer_start(s->patience, on_over, is_silent ? LOOK_UP_MS : SILENCE_MS, 0) == 0);
}

void serve_patience_begin(struct serve *s, const struct repo *proxy)
{
    patience_start(s, proxy, on_patience_over);
}

static void on_unanswered(uv_timer_t *timer)
{
    serve_resume(timer->data);
}

void serve_resume_unless_answered(struct serve *s, const struct repo *proxy)
{
    patience_start(s, proxy, on_unanswered);
}

static void on_patience_closed(uv_handle_t *timer)
{
    free(timer);
}

void serve_patience_end(struct serve *s)
{
    if (s->patience)
        uv_close((uv_handle_t *)s->patience, on_patience_closed);
}

void serve_patience_stop(struct serve *s)
{
    if (s->patience)
        uv_timer_stop(s->patience);
}
