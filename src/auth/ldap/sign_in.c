/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a password with the directory:
 *
 *     loop: read the settings → thread: find the entry, bind as it, read the groups → loop: update the user
 *
 * The password of a user who is not linked to the directory is never sent there. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "src/auth/internal.h"
#include "src/auth/ldap/directory.h"

struct attempt {
    struct work work;
    struct account_update update;
    struct arena arena;
    struct auth *auth;
    struct remote_question *question;
    struct directory directory;
    const char *name, *id; /* id: of the linked user with that name, or NULL */
    char *password;
    uint64_t began_ms;
    struct person person;
    enum err err;
    struct why why;
};

/* Reads the user that `name` means, as it was typed or else as the directory would read it. */
static bool user_meant(struct auth *a, struct arena *arena, const char *name, struct user *ret)
{
    char folded[LIMIT_NAME + 1];
    name_fold(name, folded);
    return !user_get(a->o.reader, arena, name, ret, NULL) || !user_get(a->o.reader, arena, folded, ret, NULL);
}

/* A hash of the settings, so that new settings outdate the cached verdicts (../passwords/remote.h). 0: the
 * directory does not check this name's password. */
static uint64_t stamp_of(struct auth *a, const char *name)
{
    struct arena arena;
    struct user user;
    const char *issuer;
    arena_init(&arena);
    uint64_t stamp = directory_stamp(a, &arena, &issuer);
    if (stamp && user_meant(a, &arena, name, &user) &&
        (!user.enabled || !provider_subject_of(a->o.reader, &arena, issuer, user.name)))
        stamp = 0;
    arena_release(&arena);
    return stamp;
}

/* --- on a thread --- */

static enum err talk(struct connection *c, void *arg, struct why *why)
{
    struct attempt *t = arg;
    /* A linked user is found by id, because the name may have changed or passed to another person. */
    enum err e =
        t->id ? person_by_id(c, t->id, NULL, &t->person, why) : person_by_name(c, t->name, &t->person, why);
    if (e == ERR_NOT_FOUND && t->id)
        return fail(why, e, "this user is linked to the directory entry %.100s, which no longer exists",
                    t->id);
    if (e == ERR_NOT_FOUND) /* The filter contains the typed name, which could be a password. */
        return fail(why, e, "no entry in 'user-base' matches this user name");
    if (e || (e = connection_bind(c, t->person.dn, t->password, why)) ||
        !provider_uses_groups(&t->directory.provider))
        return e;
    e = connection_bind_service(c, why); /* users often may not read groups */
    return e ? e : person_groups(c, &t->person, why);
}

static void attempt_run(struct work *work)
{
    struct attempt *t = container_of(work, struct attempt, work);
    struct connection c = { .arena = &t->arena, .directory = &t->directory };
    /* While the servers hang, the queue must not add up their timeouts. */
    if (clock_mono_ms() - t->began_ms > t->directory.timeout_s * 1000ULL)
        t->err = fail(&t->why, ERR_UNAVAILABLE,
                      "the sign-in timed out in the queue, because the LDAP server is responding slowly");
    else
        t->err = directory_visit(&c, talk, t, &t->why);
}

/* --- on the loop --- */

static void attempt_end(struct attempt *t, enum err e, const struct why *why, const char *user)
{
    bool refused = e == ERR_UNAUTHORIZED || e == ERR_NOT_FOUND || e == ERR_CONFLICT || e == ERR_FORBIDDEN ||
                   e == ERR_BAD_REQUEST;
    /* Of the refusals, only a wrong password is remembered, because only that can lock an account. A new
     * colleague can thus sign in as soon as the entry or the group is there. OpenLDAP calls every
     * password of a locked account wrong. */
    bool keep = !e || (e == ERR_UNAUTHORIZED && t->person.account_state != ACCOUNT_LOCKED);
    directory_count(!e ? DIRECTORY_ACCEPTED : refused ? DIRECTORY_REFUSED : DIRECTORY_UNAVAILABLE);
    remote_answer(t->question,
                  &(struct remote_answer){ .err = refused ? ERR_UNAUTHORIZED : e,
                                           .why = why,
                                           .user = user,
                                           .keep_ms = keep ? t->directory.cache_s * 1000ULL : 0 });
    explicit_bzero(t->password, strlen(t->password));
    arena_release(&t->arena);
    free(t);
}

static void on_followed(struct account_update *u, enum err e, const struct why *why, const char *user)
{
    attempt_end(container_of(u, struct attempt, update), e, why, user);
}

static void on_ran(struct work *work)
{
    struct attempt *t = container_of(work, struct attempt, work);
    t->update.done = on_followed;
    if (t->err)
        attempt_end(t, t->err, &t->why, NULL);
    else
        account_follow(t->auth, &t->update, &t->directory, &t->person, true);
}

static void ask(struct auth *a, struct remote_question *q, const char *name, const char *password)
{
    struct attempt *t = malloc(sizeof *t);
    struct user user;
    check(t != NULL);
    *t = (struct attempt){ .auth = a, .question = q, .began_ms = clock_mono_ms() };
    arena_init(&t->arena);
    t->name = arena_strdup(&t->arena, name);
    t->password = arena_strdup(&t->arena, password);
    enum err e = directory_read(a, &t->arena, &t->directory, &t->why);
    if (!e && !utf8_valid(name, strlen(name)))
        e = fail(&t->why, ERR_BAD_REQUEST, "the user name is not valid UTF-8");
    if (!e && user_meant(a, &t->arena, name, &user))
        t->id = provider_subject_of(a->o.reader, &t->arena, t->directory.provider.issuer, user.name);
    if (!e && !work_try_submit(WORK_DIRECTORY, &t->work, a->o.loop, attempt_run, on_ran))
        e = fail(&t->why, ERR_UNAVAILABLE, "too many sign-ins are waiting for the LDAP server");
    if (e)
        attempt_end(t, e, &t->why, NULL);
}

const struct password_source directory_source = { .context = PROVIDER_LDAP, .stamp = stamp_of, .ask = ask };
