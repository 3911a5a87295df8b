/* SPDX-License-Identifier: Apache-2.0 */
/* Shares and remembers the verdicts of other servers on passwords, for all workers of the process.
 *
 * Package clients send the password with every request, on many connections. A directory locks an account
 * after a few wrong binds, so one build with an old password must cost it one bind. Verdicts are kept under
 * an HMAC with a random key; the password itself is not kept.
 *
 * A *source* is such a server (remote.h), and a *question* is a name with a password.
 * remote_password_start delivers a remembered verdict, or joins a question that is running, or asks the
 * source. The source then calls remote_answer, which posts the verdict to the loop of each waiting check. */
#include "src/auth/passwords/remote.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "src/auth/internal.h"
#include "src/auth/ldap/directory.h"

static const struct password_source *const sources[] = { &directory_source, &old_server_source };

enum { SETS = 1024, WAYS = 4 };

/* First in `running`, then with its verdict in `answered`. */
struct remote_question {
    struct remote_question *next;
    unsigned char key[32];
    struct auth *auth; /* of the worker that asks the source */
    struct remote_check *waiters;
    struct remote_verdict verdict;
};

static struct {
    pthread_mutex_t lock;
    pthread_once_t once;
    unsigned char secret[32];
    struct remote_question *running, *answered[SETS][WAYS];
} shared = { .lock = PTHREAD_MUTEX_INITIALIZER, .once = PTHREAD_ONCE_INIT };

/* --- sources and proofs --- */

/* The result has no source if none checks the password of `name`. */
static struct remote_proof source_find(struct auth *a, const char *name)
{
    for (size_t i = 0; i < sizeof sources / sizeof(void *); i++) {
        uint64_t stamp = sources[i]->stamp(a, name);
        if (stamp)
            return (struct remote_proof){ .source = sources[i], .stamp = stamp };
    }
    return (struct remote_proof){ 0 };
}

bool remote_password_applies(struct auth *a, const char *name)
{
    return strlen(name) <= LIMIT_NAME && source_find(a, name).source != NULL;
}

bool remote_proof_stands(struct auth *a, const struct remote_proof *proof, const char *user)
{
    struct identity *i = identity_get(a, user);
    bool same = i->exists && i->enabled && i->epoch_ms == proof->epoch_ms;
    identity_unref(i);
    return same && proof->source->stamp(a, user) == proof->stamp;
}

/* --- the table; the caller holds the lock --- */

static struct remote_question **set_of(const unsigned char key[32])
{
    unsigned n;
    memcpy(&n, key, sizeof n);
    return shared.answered[n % cache_limit(SETS)];
}

static const struct remote_question *answered_find(const unsigned char key[32])
{
    struct remote_question **set = set_of(key);
    for (unsigned w = 0; w < WAYS; w++)
        if (set[w] && memcmp(set[w]->key, key, 32) == 0)
            return clock_mono_ms() < set[w]->verdict.proof.until_ms ? set[w] : NULL;
    return NULL;
}

/* Replaces an earlier verdict on the same question, or else the one that ends first. */
static void answered_keep(struct remote_question *q)
{
    struct remote_question **set = set_of(q->key);
    unsigned victim = 0;
    for (unsigned w = 0; w < cache_ways(WAYS); w++) {
        if (!set[w] || memcmp(set[w]->key, q->key, 32) == 0) {
            victim = w;
            break;
        }
        if (set[w]->verdict.proof.until_ms < set[victim]->verdict.proof.until_ms)
            victim = w;
    }
    free(set[victim]);
    set[victim] = q;
}

/* The place in the list that points to the question, or the end of the list. */
static struct remote_question **running_find(const unsigned char key[32])
{
    struct remote_question **at = &shared.running;
    while (*at && memcmp((*at)->key, key, 32) != 0)
        at = &(*at)->next;
    return at;
}

/* --- asking and answering --- */

static void secret_make(void)
{
    random_bytes(shared.secret, sizeof shared.secret);
}

static void question_key(uint64_t stamp, const char *name, const char *password, unsigned char ret[32])
{
    char text[24 + LIMIT_NAME + LIMIT_PASSWORD];
    int n = snprintf(text, sizeof text, "%llx:%s%c%s", (unsigned long long)stamp, name, 0, password);
    check(n > 0 && (size_t)n < sizeof text); /* login_start has checked the lengths */
    pthread_once(&shared.once, secret_make);
    hmac_sha256(shared.secret, sizeof shared.secret, text, (size_t)n, ret);
    explicit_bzero(text, sizeof text);
}

static void on_verdict(struct task *task)
{
    struct remote_check *c = container_of(task, struct remote_check, task);
    c->done(c);
}

static void verdict_deliver(struct remote_check *c, const struct remote_verdict *verdict)
{
    c->verdict = *verdict;
    c->task.run = on_verdict;
    loop_post(c->home, &c->task);
}

void remote_answer(struct remote_question *q, const struct remote_answer *answer)
{
    struct remote_verdict *v = &q->verdict;
    bool keep = answer->keep_ms && (!answer->err || answer->err == ERR_UNAUTHORIZED);
    v->proof.until_ms = clock_mono_ms() + answer->keep_ms;
    if (answer->err) {
        v->err = fail(&v->why, answer->err, "%s", why_text(answer->why, answer->err));
    } else {
        struct identity *i = identity_get(q->auth, answer->user);
        v->proof.epoch_ms = i->epoch_ms;
        identity_unref(i);
        snprintf(v->user, sizeof v->user, "%s", answer->user);
    }
    pthread_mutex_lock(&shared.lock);
    *running_find(q->key) = q->next;
    while (q->waiters) {
        struct remote_check *c = q->waiters;
        q->waiters = c->next;
        verdict_deliver(c, v);
    }
    if (keep)
        answered_keep(q);
    else
        free(q);
    pthread_mutex_unlock(&shared.lock);
}

bool remote_password_start(struct auth *a, struct remote_check *c, const char *name, const char *password)
{
    unsigned char key[32];
    struct remote_proof proof = source_find(a, name);
    struct remote_question *fresh = NULL;
    if (!proof.source)
        return false;
    c->home = a->o.loop;
    question_key(proof.stamp, name, password, key);
    pthread_mutex_lock(&shared.lock);
    const struct remote_question *known = answered_find(key);
    if (known && (known->verdict.err || remote_proof_stands(a, &known->verdict.proof, known->verdict.user))) {
        verdict_deliver(c, &known->verdict);
    } else {
        struct remote_question **at = running_find(key);
        if (!*at) {
            *at = fresh = calloc(1, sizeof *fresh);
            check(fresh != NULL);
            memcpy(fresh->key, key, sizeof key);
            fresh->auth = a;
            fresh->verdict.proof = proof;
        }
        c->next = (*at)->waiters;
        (*at)->waiters = c;
    }
    pthread_mutex_unlock(&shared.lock);
    if (fresh)
        proof.source->ask(a, fresh, name, password);
    return true;
}
