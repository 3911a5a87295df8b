/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens outlive a person's entry, so the leader looks up every linked user at intervals:
 *
 *     loop: list the links → thread: look them up, a batch at a time → loop: update or disable one by one
 *
 * Nobody is disabled until all have been looked up, and only if the answers are plausible. A new leader
 * simply begins a new pass.
 *
 * The functions are directory_compare → pass_begin → batch_next (repeated) → apply_begin → apply_next
 * (repeated) → pass_end. A *link* ties a user to a directory entry, and the *stamp* is a hash of the
 * settings. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "pantera/auth/directory.h"
#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "src/auth/internal.h"
#include "src/auth/ldap/directory.h"

enum {
    BATCH = 200,
    RETRY_MAX_MS = 30000, /* the longest back-off after a pass that could not compare at all */
    FEW = 5,
    UPDATES_PER_TURN = 50,
    UNANSWERED_MAX = 20,
    REPORT_AFTER_FAILURES = 2
};

struct lookup {
    const char *last_base;
    enum err err; /* the verdict of person_by_id, or a fault of this one entry */
    struct person person;
};

struct pass {
    struct work work;
    struct account_update update;
    struct periodic_run *run;
    struct arena *arena;
    struct auth *auth;
    struct directory directory;
    uint64_t stamp, began_ms;
    struct provider_link *links;                 /* of enabled users */
    struct lookup *lookups;                      /* one for each link */
    json_t *group_texts;                         /* maps each DN to a string with it */
    unsigned count, looked, applied, unanswered; /* links: in total, looked up, applied, given up */
    bool spare_missing; /* So many users are missing that none of them is disabled. */
    bool waits;         /* account_follow calls on_followed later, which must then continue the pass */
    bool is_stuck;      /* a server that works has not answered the search for the next person */
    struct why problem; /* the first one; "": there was none */
    enum err err;
    struct why why;
};

static struct {
    uint64_t term, stamp, due_ms;
} last_success; /* The next pass is due at due_ms, under a new leader, and with new settings. */

static void problem_note(struct pass *p, const char *format, ...) PRINTF_LIKE(2, 3);

static void problem_note(struct pass *p, const char *format, ...)
{
    struct why problem;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem.text, sizeof problem.text, format, arguments);
    va_end(arguments);
    log_warn("auth", "%s", problem.text);
    if (!*p->problem.text)
        p->problem = problem;
}

/* If the report is lost, the next pass repeats it. */
static void on_reported(struct periodic_run *run)
{
    struct pass *p = run->state;
    if (*p->problem.text)
        periodic_fail(run, ERR_UPSTREAM, &p->problem);
    else
        periodic_done(run);
}

/* The arguments of provider.report, by which all nodes learn of a lasting failure. NULL: there is no news. */
static json_t *report_args(struct pass *p)
{
    struct comparison_failure known;
    bool is_known = comparison_failure_get(p->auth->o.reader, p->arena, &known);
    if (!*p->problem.text)
        return is_known ? json_object() : NULL;
    json_t *message = json_in(p->arena, json_text_foreign(p->problem.text, strlen(p->problem.text)));
    if (p->run->failures + 1 < REPORT_AFTER_FAILURES ||
        (is_known && strcmp(known.message, json_string_value(message)) == 0))
        return NULL;
    return json_pack("{s:O}", "message", message);
}

static void pass_end(struct pass *p, enum err e, const struct why *why)
{
    struct periodic_run *run = p->run;
    uint64_t interval_ms = p->directory.sync_s * 1000ULL;
    if (e)
        problem_note(p, "cannot synchronize users with the directory: %s", why_text(why, e));
    directory_count(*p->problem.text ? DIRECTORY_SYNC_FAILED : DIRECTORY_SYNCED);
    if (!*p->problem.text) {
        last_success.term = run->term;
        last_success.stamp = p->stamp;
        last_success.due_ms = p->began_ms + interval_ms;
    }
    run->backoff_max_ms = e && interval_ms > RETRY_MAX_MS ? RETRY_MAX_MS : interval_ms;
    json_t *args = report_args(p);
    if (args && periodic_may_work(run)) {
        periodic_try(run, "provider.report", args, on_reported);
        return;
    }
    json_decref(args);
    on_reported(run);
}

/* --- applying the results --- */

static periodic_fn apply_next, on_proposed;

/* A wrong filter or a wrong clock gives these verdicts too, so apply_begin counts them. */
static bool is_missing(const struct lookup *l)
{
    return l->err == ERR_NOT_FOUND || (l->err == ERR_FORBIDDEN && l->person.account_state == ACCOUNT_EXPIRED);
}

static bool is_disabled(const struct lookup *l)
{
    return l->err == ERR_FORBIDDEN && l->person.account_state == ACCOUNT_DISABLED;
}

static void propose(struct pass *p, const char *op)
{
    json_t *args = json_pack("{s:s, s:b, s:{s:s}}", "name", p->links[p->applied - 1].user, "enabled", false,
                             "_audit", "actor", "system");
    periodic_try(p->run, op, args, on_proposed);
}

static void on_proposed(struct periodic_run *run)
{
    const struct proposal *proposal = &run->proposal;
    struct pass *p = run->state;
    const char *user = p->links[p->applied - 1].user;
    if (proposal->err == ERR_CONFLICT) { /* the last administrator stays enabled, but loses the tokens */
        problem_note(p,
                     "'%s' is no longer in the directory, but stays enabled because this user is the last "
                     "administrator",
                     user);
        propose(p, "user.revoke");
        return;
    }
    if (proposal->err) {
        problem_note(p, "'%s' is no longer in the directory, but could not be disabled yet: %s", user,
                     why_text(&proposal->why, proposal->err));
    } else if (strcmp(proposal->op, "user.enable") == 0) {
        log_info("auth", "'%s' is no longer in the directory and has been disabled", user);
        directory_count(DIRECTORY_DISABLED);
    }
    apply_next(p->run);
}

static void on_followed(struct account_update *u, enum err e, const struct why *why, const char *user)
{
    struct pass *p = container_of(u, struct pass, update);
    if (e && e != ERR_FORBIDDEN) {
        problem_note(p, "'%s' was not updated from the directory: %s", p->links[p->applied - 1].user,
                     why_text(why, e));
    }
    if (p->waits)
        periodic_continue(p->run, apply_next);
}

/* Gives the loop a turn now and then, even if no user needs a write. */
static void apply_next(struct periodic_run *run)
{
    struct pass *p = run->state;
    struct provider_link link;
    if (directory_stamp(p->auth, p->arena, NULL) != p->stamp) {
        periodic_skip(run);
        return;
    }
    p->waits = false;
    for (unsigned n = 0; n < UPDATES_PER_TURN && p->applied < p->count; n++) {
        const struct provider_link *listed = &p->links[p->applied];
        const struct lookup *l = &p->lookups[p->applied++];
        /* An administrator may have removed or replaced the link since it was listed. */
        if (!provider_link_get(p->auth->o.reader, p->arena, p->directory.provider.issuer, listed->subject,
                               &link) ||
            strcmp(link.user, listed->user) != 0)
            continue;
        if (is_disabled(l) || (is_missing(l) && !p->spare_missing)) {
            propose(p, "user.enable");
            return;
        }
        if (!l->err && (p->waits = account_follow(p->auth, &p->update, &p->directory, &l->person, false)))
            return;
    }
    if (p->applied < p->count)
        periodic_continue(run, apply_next);
    else
        pass_end(p, OK, NULL);
}

/* A wrong filter or a lost right to read looks as if many people had left at once. */
static void apply_begin(struct pass *p)
{
    unsigned missing = 0;
    for (unsigned i = 0; i < p->count; i++)
        missing += is_missing(&p->lookups[i]);
    if (missing > FEW && missing > p->count / 2) {
        problem_note(
            p,
            "%u of %u users are missing or expired in the directory. That is unusually many, so they were "
            "not disabled; check the settings, or manually disable the users who have left",
            missing, p->count);
        p->spare_missing = true;
    }
    p->update.done = on_followed;
    apply_next(p->run);
}

/* --- looking users up --- */

/* Copies what the update needs into the pass. All users share the text of a group. */
static struct person person_keep(struct pass *p, const struct person *found)
{
    json_t *groups = found->groups ? json_in(p->arena, json_array()) : NULL, *group;
    size_t i;
    json_array_foreach (found->groups, i, group) {
        if (!json_object_get(p->group_texts, json_string_value(group)))
            json_object_set(p->group_texts, json_string_value(group), group);
        json_array_append(groups, json_object_get(p->group_texts, json_string_value(group)));
    }
    return (struct person){ .id = arena_strdup(p->arena, found->id),
                            .name = arena_strdup(p->arena, found->name),
                            .email = arena_strdup_or_null(p->arena, found->email),
                            .login_names = json_in(p->arena, json_incref(found->login_names)),
                            .base = arena_strdup(p->arena, found->base),
                            .groups = groups };
}

static enum err person_look_up(struct connection *c, struct pass *p, const char *id, struct lookup *l,
                               struct why *why)
{
    struct person found;
    enum err e = person_by_id(c, id, l->last_base, &found, why);
    if (!e && provider_uses_groups(&p->directory.provider))
        e = person_groups(c, &found, why);
    if (!e)
        l->person = person_keep(p, &found);
    l->person.account_state = found.account_state;
    arena_reset(c->arena);
    return e;
}

static enum err talk(struct connection *c, void *arg, struct why *why)
{
    struct pass *p = arg;
    enum err e = people_visible(c, why);
    if (!e && *c->base_problem.text)
        problem_note(p, "cannot read one of the 'user-base' entries: %s", c->base_problem.text);
    for (unsigned n = 0; !e && n < BATCH && p->looked < p->count; n++) {
        struct lookup *l = &p->lookups[p->looked];
        l->err = person_look_up(c, p, p->links[p->looked].subject, l, why);
        p->is_stuck = l->err == ERR_UNAVAILABLE;
        if (p->is_stuck)
            return l->err;
        if (l->err && !is_missing(l) && !is_disabled(l)) /* one bad entry must not protect the others */
            problem_note(p, "cannot read '%s' from the directory: %s", p->links[p->looked].user, why->text);
        p->looked++;
    }
    return e;
}

static void batch_run(struct work *work)
{
    struct pass *p = container_of(work, struct pass, work);
    struct arena scratch;
    struct connection c = { .arena = &scratch, .directory = &p->directory };
    arena_init(&scratch);
    p->is_stuck = false;
    p->err = directory_visit(&c, talk, p, &p->why);
    if (p->err && p->is_stuck && p->unanswered++ < UNANSWERED_MAX) {
        problem_note(p, "the LDAP server did not respond to the search for user '%s': %s",
                     p->links[p->looked++].user, p->why.text);
        p->err = OK;
    }
    arena_release(&scratch);
}

static void last_bases_read(struct pass *p)
{
    struct arena scratch;
    arena_init(&scratch);
    for (unsigned i = p->looked; i < p->count && i < p->looked + BATCH; i++) {
        const json_t *state = link_state_get(p->auth->o.reader, &scratch, p->links[i].user, PROVIDER_LDAP);
        p->lookups[i].last_base = arena_strdup(p->arena, json_get_text(state, "base"));
    }
    arena_release(&scratch);
}

static periodic_fn batch_next;

static void on_batch_done(struct work *work)
{
    periodic_continue(container_of(work, struct pass, work)->run, batch_next);
}

static void batch_next(struct periodic_run *run)
{
    struct pass *p = run->state;
    last_bases_read(p);
    if (p->err)
        pass_end(p, p->err, &p->why);
    else if (p->looked == p->count)
        apply_begin(p);
    else if (!work_try_submit(WORK_DIRECTORY, &p->work, p->auth->o.loop, batch_run, on_batch_done))
        pass_end(p, fail(&p->why, ERR_UNAVAILABLE, "too many sign-ins are waiting for the LDAP server"),
                 &p->why);
}

static void pass_begin(struct periodic_run *run, uint64_t stamp)
{
    struct auth *a = run->worker->auth;
    struct pass *p = arena_alloc(&run->arena, sizeof *p);
    *p = (struct pass){
        .run = run, .arena = &run->arena, .auth = a, .stamp = stamp, .began_ms = clock_mono_ms()
    };
    run->state = p;
    p->group_texts = json_in(p->arena, json_object());
    p->directory.sync_s = RETRY_MAX_MS / 1000; /* in case the settings cannot be read */
    if (!(p->err = directory_read(a, p->arena, &p->directory, &p->why))) {
        p->count = provider_links(a->o.reader, p->arena, p->directory.provider.issuer, &p->links);
        p->lookups = arena_alloc(p->arena, (p->count + 1) * sizeof *p->lookups);
    }
    batch_next(run);
}

void directory_compare(struct periodic_run *run)
{
    uint64_t stamp = directory_stamp(run->worker->auth, &run->arena, NULL);
    bool is_recent = run->term == last_success.term && stamp == last_success.stamp &&
                     clock_mono_ms() < last_success.due_ms;
    if (!stamp) /* There is no directory. */
        periodic_done(run);
    else if (is_recent && !run->failures)
        periodic_skip(run);
    else
        pass_begin(run, stamp);
}
