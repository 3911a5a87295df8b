/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out the order of `panterad --reset-admin`:
 *
 *     read the file → (create a role) → set the password → remove the second factor → answer in the file
 *
 * All releases have these operations, so a reset also works during an upgrade. The file stays until the end,
 * so an interrupted reset begins again. */
#include "pantera/auth/admin_reset.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/accounts/user.h"

#define CREATED_ROLE "recovered-admin"

struct admin_reset {
    struct work work;
    struct periodic_run *run;
    const char *path;
    json_t *order;
    const char *answer;
    int unlink_errno;
};

/* --- the file, on the pool --- */

/* Other users may be able to create files in the root of a mounted volume. */
static bool is_ours(int fd)
{
    struct stat s;

    return fstat(fd, &s) == 0 && S_ISREG(s.st_mode) && s.st_uid == geteuid() && s.st_nlink == 1 &&
           (s.st_mode & S_IWOTH) == 0;
}

/* An order that is not completely written yet is no JSON, and the next run finds it. */
static void order_read(struct work *work)
{
    struct admin_reset *r = container_of(work, struct admin_reset, work);
    int fd = open(r->path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0)
        return;
    if (is_ours(fd))
        r->order = json_loadfd(fd, JSON_DISABLE_EOF_CHECK, NULL);
    close(fd);
}

/* The file goes first, so that the next command finds its name free. */
static void answer_write(struct work *work)
{
    struct admin_reset *r = container_of(work, struct admin_reset, work);
    int fd = open(r->path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_CLOEXEC);

    if (unlink(r->path) != 0)
        r->unlink_errno = errno;
    if (fd < 0)
        return;
    dprintf(fd, "%s\n", r->answer);
    close(fd);
}

/* --- the steps --- */

static void on_answered(struct work *work)
{
    struct admin_reset *r = container_of(work, struct admin_reset, work);
    struct why why;

    if (r->unlink_errno)
        periodic_fail(r->run,
                      fail(&why, ERR_IO, "cannot delete '%s': %s", r->path, strerror(r->unlink_errno)), &why);
    else
        periodic_done(r->run);
}

static void reset_end(struct periodic_run *run, enum err e)
{
    struct admin_reset *r = run->state;

    if (e == ERR_NOT_LEADER || e == ERR_NOT_CURRENT || e == ERR_OUTCOME_UNKNOWN) {
        periodic_skip(run);
        return;
    }
    r->answer = e == OK ? ADMIN_RESET_DONE : why_text(&run->proposal.why, e);
    log_warn("auth", "a password reset for '%s' was requested with --reset-admin: %s",
             json_get_text(r->order, "name"), r->answer);
    work_submit(&r->work, &run->worker->loop, answer_write, on_answered);
}

/* No user can have the actor's name. */
static void step_propose(struct periodic_run *run, const char *op, json_t *args, periodic_fn *then)
{
    json_t *actor = json_sprintf("panterad --reset-admin on node %d", cluster_node_id(run->worker->cluster));

    json_object_set_new(args, "_audit", json_pack("{s:o}", "actor", actor));
    periodic_try(run, op, args, then);
}

static void on_factor_removed(struct periodic_run *run)
{
    reset_end(run, run->proposal.err == ERR_NOT_FOUND ? OK : run->proposal.err);
}

static void on_password_set(struct periodic_run *run)
{
    const struct admin_reset *r = run->state;

    if (run->proposal.err != OK)
        reset_end(run, run->proposal.err);
    else
        step_propose(run, "mfa.remove", json_pack("{s:s}", "user", json_get_text(r->order, "name")),
                     on_factor_removed);
}

/* A new password also ends the user's sessions and tokens. */
static void password_set(struct periodic_run *run)
{
    const struct admin_reset *r = run->state;
    bool creates = json_flag_at(r->order, "creates");
    json_t *args = json_pack("{s:s, s:s, s:b, s:b, s:b, s:b}", "name", json_get_text(r->order, "name"),
                             "password", json_get_text(r->order, "password"), "update", true, "create",
                             creates, "enabled", true, "must_change", false);

    if (creates)
        json_object_set_new(args, "roles", json_pack("[s]", CREATED_ROLE));
    step_propose(run, "user.put", args, on_password_set);
}

static void on_role_created(struct periodic_run *run)
{
    if (run->proposal.err != OK)
        reset_end(run, run->proposal.err);
    else
        password_set(run);
}

/* An order can wait for weeks on a stopped node, and must not undo a password that was set meanwhile. The
 * version alone does not tell, because the command may have read an old replica. */
static bool order_is_outdated(const struct admin_reset *r)
{
    struct user user;

    if (user_get(r->run->worker->reader, &r->run->arena, json_get_text(r->order, "name"), &user, NULL) != OK)
        return false;
    if (user.password && strcmp(user.password, json_get_text(r->order, "password")) == 0)
        return false; /* this order was interrupted */
    return user.version != json_integer_value(json_object_get(r->order, "version")) &&
           user.epoch_ms > json_integer_value(json_object_get(r->order, "ordered_ms"));
}

static void on_order_read(struct work *work)
{
    struct admin_reset *r = container_of(work, struct admin_reset, work);

    json_in(&r->run->arena, r->order);
    if (!json_string_at(r->order, "password"))
        periodic_done(r->run);
    else if (!cluster_current(r->run->worker->cluster))
        periodic_skip(r->run);
    else if (order_is_outdated(r))
        reset_end(r->run, fail(&r->run->proposal.why, ERR_CONFLICT,
                               "the reset was ignored, because the user's password was changed after the "
                               "reset was requested"));
    else if (json_flag_at(r->order, "creates")) /* The role `admin` may be gone, or may grant less. */
        step_propose(r->run, "role.put",
                     json_pack("{s:s, s:{s:[s]}, s:b, s:b, s:b}", "name", CREATED_ROLE, "permissions", "*",
                               "*", "create", true, "update", true, "enabled", true),
                     on_role_created);
    else
        password_set(r->run);
}

void admin_reset_apply(struct periodic_run *run)
{
    struct admin_reset *r = arena_alloc(&run->arena, sizeof *r);

    run->state = r;
    r->run = run;
    r->path = arena_printf(&run->arena, "%s/" ADMIN_RESET_FILE, run->worker->config->home);
    work_submit(&r->work, &run->worker->loop, order_read, on_order_read);
}
