/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords that another server checks, for every way of sending a password.
 *
 * login.c calls remote_password_start when it has no matching hash. remote.c then asks a source, lets equal
 * checks of all workers share one request, and remembers the verdict for as long as the source says. So a
 * source only has to talk to its server and to name the user.
 *
 * To add a source: write a `struct password_source` and add it to `sources` in remote.c. */
#ifndef AUTH_REMOTE_H
#define AUTH_REMOTE_H

#include "pantera/auth/directory.h"
#include "pantera/base/limits.h"

struct remote_question;

struct password_source {
    const char *context; /* of the principal, and the method in the audit log */
    /* 0: the source does not check the password of `name`, which is a user or a name that somebody typed.
     * Otherwise a number that changes with the source's settings; a change ends all remembered verdicts. */
    uint64_t (*stamp)(struct auth *a, const char *name);
    /* Must not block. Ends in remote_answer on the same loop, perhaps inside the call. */
    void (*ask)(struct auth *a, struct remote_question *q, const char *name, const char *password);
    /* Before it answers OK, the source has stored the password's hash. login.c then checks that hash. */
    bool stores_hash;
};
extern const struct password_source old_server_source;

struct remote_answer {
    enum err err; /* UNAUTHORIZED: refused. Another error: there is no verdict */
    const struct why *why;
    const char *user; /* with OK: the user, who exists by now */
    uint64_t keep_ms; /* how long to remember OK or UNAUTHORIZED */
};
void remote_answer(struct remote_question *q, const struct remote_answer *answer);

/* --- for login.c and guard.c --- */

/* A source has accepted a password. */
struct remote_proof {
    const struct password_source *source; /* NULL: there is no such proof */
    uint64_t stamp, until_ms;             /* until_ms: by clock_mono_ms */
    int64_t epoch_ms;                     /* the user's; revoking the user ends the proof */
};
/* False if the user or the source's settings have changed in a way that ends the proof. Ignores its age. */
bool remote_proof_stands(struct auth *a, const struct remote_proof *proof, const char *user);

struct remote_verdict {
    enum err err;
    struct why why; /* for the log only */
    char user[LIMIT_NAME + 1];
    struct remote_proof proof; /* has the source after an error too */
};
struct remote_check {
    struct task task;
    struct remote_check *next;
    struct loop *home;
    struct remote_verdict verdict;
    void (*done)(struct remote_check *check);
};
/* False: no source checks this name's password. Otherwise calls check->done once, later, on a's loop. */
bool remote_password_start(struct auth *a, struct remote_check *check, const char *name,
                           const char *password);

/* --- throttle.c: a name as directories compare it: in lower case, without outer and repeated spaces --- */
void name_fold(const char *name, char ret[LIMIT_NAME + 1]);

#endif
