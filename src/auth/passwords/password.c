/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes passwords with argon2id (OWASP's m = 19 MiB, t = 2, p = 1). A hash takes 19 MiB and a core
 * for tens of milliseconds. So hashes have a queue of their own, with few threads and a bound. */
#include <argon2.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "src/auth/internal.h"

enum { MEMORY_KIB = 19 * 1024, PASSES = 2, LANES = 1, SALT = 16, HASH = 32 };

enum err password_hash_now(const char *password, char ret_encoded[160])
{
    unsigned char salt[SALT];
    random_bytes(salt, sizeof salt);
    int rc = argon2id_hash_encoded(PASSES, MEMORY_KIB, LANES, password, strlen(password), salt, SALT, HASH,
                                   ret_encoded, 160);
    return rc == ARGON2_OK ? OK : ERR_UNAVAILABLE; /* fails only for lack of memory */
}

/* --- the queue --- */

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
    h->done(h);
}

static void hash_refused(struct task *task)
{
    struct password_hash *h = container_of(task, struct password_hash, work.task);
    h->done(h);
}

void password_hash_start(struct password_hash *h, struct loop *home)
{
    h->err = OK;
    h->matches = false;
    if (!work_queue_full(WORK_PASSWORDS)) {
        work_submit_to(WORK_PASSWORDS, &h->work, home, hash_run, hash_done);
    } else {
        explicit_bzero(h->password, sizeof h->password);
        h->err = ERR_UNAVAILABLE;
        h->work.task.run = hash_refused;
        loop_post(home, &h->work.task);
    }
}
