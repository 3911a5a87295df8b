/* SPDX-License-Identifier: Apache-2.0 */
/* The connection test of an LDAP provider. It runs the steps of a real sign-in against each configured server
 * and reports the result of each step, so that an administrator sees which setting is wrong. */
#include <string.h>

#include "pantera/meta/accounts/user.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/work.h"
#include "pantera/worker/task.h"
#include "src/auth/ldap/directory.h"

struct trial {
    struct request_task task;
    struct work work;
    struct directory directory;
    const char *name, *password; /* each may be NULL */
    struct person person;        /* has an id if the name was found */
    json_t *steps;
    bool ok;
    directory_tested_cb *done;
};

static const char *list_text(struct arena *a, const json_t *texts, const char *if_empty)
{
    struct strbuf list = strbuf_in(a);
    const json_t *text;
    size_t i;
    json_array_foreach (texts, i, text)
        strbuf_printf(&list, "%s%s", i ? "; " : "", json_string_value(text));
    return list.length ? list.text : if_empty;
}

static enum err roles_try(struct connection *c, const struct person *person, struct why *why)
{
    struct sso_identity who = person_identity(c->arena, c->directory, person);
    json_t *roles = NULL;
    enum err e = sso_admit(&c->directory->provider, &who, &roles, why);
    const char *none = who.groups ? "no role" : "roles are assigned by administrators";
    return step_note(c, "roles", e, why, list_text(c->arena, json_in(c->arena, roles), none));
}

static enum err server_test(struct connection *c, void *arg, struct why *why)
{
    struct trial *t = arg;
    struct person person;
    enum err e = step_note(c, "users", people_visible(c, why), why, "users can be found by name and by id");
    if (!e && *c->base_problem.text) {
        step_note(c, "users", ERR_UPSTREAM, &c->base_problem, NULL);
        t->ok = false;
    }
    if (e || !t->name)
        return e;
    if ((e = person_by_name(c, t->name, &person, why)))
        return step_note(c, "user", e, why, NULL);
    t->person = person;
    step_note(c, "user", OK, NULL,
              arena_printf(c->arena, "%s; name %s; id %s; mail %s", person.dn, person.name, person.id,
                           person.email ? person.email : "unknown"));
    e = person_groups(c, &person, why);
    if (step_note(c, "groups", e, why, list_text(c->arena, person.groups, "no group")) ||
        (e = roles_try(c, &person, why)) || !t->password)
        return e;
    return step_note(c, "password", connection_bind(c, person.dn, t->password, why), why, "accepted");
}

/* Tries every server on its own, because a sign-in would hide a broken spare one. */
static void trial_run(struct work *work)
{
    struct trial *t = container_of(work, struct trial, work);
    struct directory one = t->directory;
    struct connection c = { .arena = &t->task.arena, .directory = &one, .steps = t->steps };
    struct why why = { "" };
    one.server_count = 1;
    t->ok = true;
    for (unsigned i = 0; i < t->directory.server_count; i++) {
        one.servers[0] = t->directory.servers[i];
        enum err e = directory_visit(&c, server_test, t, &why);
        t->ok = t->ok && !e;
        if (e == ERR_UNAUTHORIZED) /* more binds with a wrong password could lock the account */
            t->password = NULL;
    }
}

/* The directory may accept a person whose user here is disabled, or whose name belongs to somebody else. */
static enum err user_check(struct trial *t, struct why *why)
{
    struct meta_reader *r = t->task.worker->reader;
    struct sso_identity who = person_identity(&t->task.arena, &t->directory, &t->person);
    struct provider_link link;
    struct user user;
    bool is_linked = provider_link_get(r, &t->task.arena, who.issuer, who.subject, &link);
    if (user_get(r, &t->task.arena, is_linked ? link.user : who.name, &user, NULL) != OK)
        return OK;
    if (!is_linked)
        return fail(why, ERR_CONFLICT,
                    "the user '%.100s' already exists and is not linked to this entry; link them if they are "
                    "the same person, or delete that user",
                    user.name);
    return user.enabled ? OK
                        : fail(why, ERR_FORBIDDEN, "the user '%.100s' is disabled in Pantera", user.name);
}

static void trial_end(struct work *work)
{
    struct trial *t = container_of(work, struct trial, work);
    struct why why;
    if (t->task.req && t->person.id && user_check(t, &why) != OK) {
        step_note(&(struct connection){ .steps = t->steps }, "user", ERR_FORBIDDEN, &why, NULL);
        t->ok = false;
    }
    if (t->task.req)
        t->done(t->task.req, t->ok, t->steps);
    task_free(&t->task);
}

void directory_test(struct http_request *req, const struct provider *p, const char *name,
                    const char *password, directory_tested_cb *done)
{
    struct trial *t = task_begin(sizeof *t, req, NULL);
    directory_of(&t->task.arena, p, &t->directory);
    t->name = arena_strdup_or_null(&t->task.arena, name);
    t->password = arena_strdup_or_null(&t->task.arena, password);
    t->steps = json_in(&t->task.arena, json_array());
    t->done = done;
    if (work_try_submit(WORK_DIRECTORY, &t->work, &worker_of(req)->loop, trial_run, trial_end))
        return;
    step_note(&(struct connection){ .steps = t->steps }, "connect", ERR_UNAVAILABLE,
              &(struct why){ "too many sign-ins are waiting for the LDAP server" }, NULL);
    trial_end(&t->work);
}
