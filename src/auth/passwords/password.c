/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes passwords with argon2id (OWASP's m = 19 MiB, t = 2, p = 1). A hash takes 19 MiB and a core
 * for tens of milliseconds. So at most HASHERS run at once in a process, which keeps the thread
 * pool free for fsync, and at most QUEUE wait; more are refused. */
#include <argon2.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "src/auth/internal.h"

enum { MEMORY_KIB = 19 * 1024, PASSES = 2, LANES = 1, SALT = 16, HASH = 32, HASHERS = 2, QUEUE = 128 };

enum err password_hash_now(const char *password, char ret_encoded[160])
{
    unsigned char salt[SALT];
    random_bytes(salt, sizeof salt);
    int rc = argon2id_hash_encoded(PASSES, MEMORY_KIB, LANES, password, strlen(password), salt, SALT, HASH,
                                   ret_encoded, 160);
    return rc == ARGON2_OK ? OK : ERR_UNAVAILABLE; /* fails only for lack of memory */
}

/* --- the queue --- */

static struct {
    uv_once_t once;
    uv_mutex_t lock;
    unsigned running, waiting;
    struct work *head, **tail;
} queue = { .once = UV_ONCE_INIT };

static void queue_init(void)
{
    check(uv_mutex_init(&queue.lock) == 0);
    queue.tail = &queue.head;
}

static void hash_run(struct work *work)
{
    struct password_hash *h = container_of(work, struct password_hash, work);
    if (h->verify) {
        int rc = argon2id_verify(h->encoded, h->password, strlen(h->password));
        h->matches = rc == ARGON2_OK;
        h->err = rc == ARGON2_MEMORY_ALLOCATION_ERROR ? ERR_UNAVAILABLE : OK;
    } else {
        h->err = password_hash_now(h->password, h->encoded);
    }
    explicit_bzero(h->password, sizeof h->password);
}

static void hash_done(struct work *work)
{
    struct password_hash *h = container_of(work, struct password_hash, work);
    struct work *next;
    uv_mutex_lock(&queue.lock);
    if ((next = queue.head)) {
        queue.head = next->next;
        if (!queue.head)
            queue.tail = &queue.head;
        queue.waiting--;
    } else {
        queue.running--;
    }
    uv_mutex_unlock(&queue.lock);
    if (next)
        work_submit(next, next->home, hash_run, hash_done);
    h->done(h);
}

static void hash_refused(struct task *task)
{
    struct password_hash *h = container_of(task, struct password_hash, work.task);
    h->done(h);
}

void password_hash_start(struct password_hash *h, struct loop *home)
{
    bool refused = false, now = false;
    uv_once(&queue.once, queue_init);
    h->err = OK;
    h->matches = false;
    h->work.home = home;
    uv_mutex_lock(&queue.lock);
    if (queue.running < HASHERS) {
        queue.running++;
        now = true;
    } else if (queue.waiting < QUEUE) {
        queue.waiting++;
        h->work.next = NULL;
        *queue.tail = &h->work;
        queue.tail = &h->work.next;
    } else {
        refused = true;
    }
    uv_mutex_unlock(&queue.lock);
    if (now)
        work_submit(&h->work, home, hash_run, hash_done);
    if (refused) {
        explicit_bzero(h->password, sizeof h->password);
        h->err = ERR_UNAVAILABLE;
        h->work.task.run = hash_refused;
        loop_post(home, &h->work.task);
    }
}
