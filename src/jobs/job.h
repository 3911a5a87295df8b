/* SPDX-License-Identifier: Apache-2.0 */
/* src/jobs/job.h: what the jobs share. A job is a plain function on its own thread: it may block, and
 * it waits for stores and for the cluster by running the thread's loop. */
#ifndef JOBS_JOB_H
#define JOBS_JOB_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/blob.h"
#include "pantera/worker.h"

struct job {
    struct worker worker; /* without listeners, registry and upstreams */
    struct worker *host;  /* has them; reach it with loop_post */
    int64_t id;
    const char *kind;
    json_t *args;     /* with clear secrets */
    json_t *progress; /* people see it; at the start it is what an earlier attempt reported last */
    struct arena arena;
    /* private */
    char run[33]; /* "": the job has no row to report to */
    uint64_t reported_ms;
    bool lost; /* canceled, or another node runs the job now */
};

static inline bool job_has_row(const struct job *j)
{
    return *j->run != '\0';
}

/* Every kind of job: JOB(name) declares job_<name>. The result's text is shown as the reason of a
 * failure. */
typedef enum err job_fn(struct job *j, struct why *why);
#define JOB(name) job_fn job_##name;
#include "src/jobs/jobs.def"
#undef JOB

/* --- jobs.c --- */
/* Call it between all steps. Reports the progress about once a second. CANCELED: end the job. */
MUST_USE enum err job_step(struct job *j, struct why *why);
/* The same, but always reports: the caller depends on being the only one who runs the job. */
MUST_USE enum err job_confirm(struct job *j, struct why *why);
/* Runs an operation and waits for it. *ret_result may be NULL; otherwise it is the caller's. */
enum err job_propose(struct job *j, const char *op, json_t *args, json_t **ret_result, struct why *why);
/* Waits until the cluster has what the job's reads have found out about objects, or has refused it. */
void job_notes_flush(struct job *j);
void job_pause(struct job *j, unsigned ms);
void job_note(struct job *j, const char *name, int64_t value); /* a number of `progress` */
void job_add(struct job *j, const char *name, int64_t more);
/* Names something that the job has lost or must skip. The job may go on, but it ends as failed, with the
 * first names in its message. Notes in the progress: lost, lost_names. */
void job_lose(struct job *j, const char *fmt, ...) PRINTF_LIKE(2, 3);
int64_t job_lost(const struct job *j); /* how many */
const char *job_losses(struct job *j); /* the message, in the job's arena; NULL: nothing was lost */
/* Reports a problem that does not make the job fail. The list `warnings` of the progress keeps the first
 * texts, each once, and the log has all of them. */
void job_warn(struct job *j, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Warns that a spare object (object_is_spare) is lost. These warnings fill only half of the list. */
void job_lose_spare(struct job *j, struct meta_reader *metadata, const char *key);

/* True for the errors of a transfer whose source is missing or damaged. */
static inline bool err_is_loss(enum err e)
{
    return e == ERR_NOT_FOUND || e == ERR_DIGEST_MISMATCH;
}

/* True if a read failed because the bucket has moved the object to an archive. Downloads must treat that like
 * a store that is down, so only the cause tells them apart. The object is intact, so never drop it. */
static inline bool err_is_archived(enum err e, const struct why *why)
{
    return e == ERR_STORE_DOWN && why_cause(why) == CAUSE_ARCHIVED;
}

/* --- transfer.c: moves the bytes of one object --- */
struct transfer {
    /* in: where from: a store, or a descriptor of a file that begins at 0 */
    struct blob_store *from;
    char from_key[96];
    int from_fd;
    /* where to: a store, a descriptor, or nowhere (both unset), to read and compare only */
    struct blob_store *to;
    char to_key[96];
    int to_fd;
    int64_t size;
    const unsigned char *expected; /* SHA-256; NULL: any. DIGEST_MISMATCH */
    void (*on_done)(struct transfer *t, enum err e, const struct why *why);
    void *arg;
    /* out */
    unsigned char sha256[32];
    /* private */
    struct loop *loop;
    struct task task;
    struct blob_get get;
    struct blob_put put;
    struct digester *digester;
    struct checksums checksums;
    char *piece;
    int64_t done;
    int fd; /* read from it; -1: pieces come from `get` */
    bool putting, getting;
    enum err err;
    struct why why;
};
#define TRANSFER_INIT                                                                                        \
    {                                                                                                        \
        .from_fd = -1, .to_fd = -1                                                                           \
    }
void transfer_start(struct transfer *t, struct loop *loop);                /* on_done comes later, once */
enum err transfer_run(struct job *j, struct transfer *t, struct why *why); /* waits */

/* Several transfers at a time. Each archived source becomes a warning of the job. */
enum { TRANSFERS = 16, SMALL_TRANSFERS = 64 };
struct transfers {
    struct job *job;
    /* Called for each transfer that has ended. An error that it returns ends all of them. */
    enum err (*ended)(struct transfers *all, const struct transfer *t, enum err e, struct why *why);
    void *arg;
    bool is_next_small; /* It needs little memory, so it can be one of SMALL_TRANSFERS. */
    /* private */
    struct slot {
        struct transfer transfer;
        struct transfers *all;
        unsigned char expected[32];
        bool busy;
    } slots[SMALL_TRANSFERS];
    volatile bool moved;
    enum err err;
    struct why why;
};
/* Starts a transfer like `t`, when one of the slots is free. Returns the first error so far. */
MUST_USE enum err transfers_add(struct transfers *all, const struct transfer *t, struct why *why);
/* Waits for the rest. Call it always, also after an error. */
MUST_USE enum err transfers_end(struct transfers *all, struct why *why);

/* --- files.c: small steps with objects of a store; all of them wait --- */
/* All objects of a folder; free it with blob_list_free. */
enum err store_list(struct job *j, struct blob_store *s, const char *folder, struct blob_list *ret,
                    struct why *why);
enum err store_list_after(struct job *j, struct blob_store *s, const char *folder, const char *name,
                          struct blob_list *ret, struct why *why);
int64_t listed_size(const struct blob_list *folder, const char *name); /* -1: it is not listed */
/* Lists one page of the objects after `name`. */
enum err store_list_page(struct job *j, struct blob_store *s, const char *folder, const char *name,
                         struct blob_list *ret, struct why *why);
enum err store_delete(struct job *j, struct blob_store *s, const char *key, struct why *why);
/* Deletes the objects of a folder for which `wanted` returns false, several at a time. */
enum err store_sift(struct job *j, struct blob_store *s, const char *folder,
                    bool (*wanted)(const char *name, void *arg), void *arg, struct why *why);
enum err store_write(struct job *j, struct blob_store *s, const char *key, const void *data, size_t size,
                     struct why *why);
/* The same, but may use half of a volume's reserve, so that the log gets the revocations on a full disk. */
enum err store_write_urgent(struct job *j, struct blob_store *s, const char *key, const void *data,
                            size_t size, struct why *why);
/* Writes an empty object, and tries to delete it again. */
enum err store_write_test(struct job *j, struct blob_store *s, struct why *why);
enum err store_put_json(struct job *j, struct blob_store *s, const char *key, const json_t *value,
                        struct why *why);
enum err store_get_json(struct job *j, struct blob_store *s, const char *key, int64_t size, json_t **ret,
                        struct why *why);
/* Reads a whole object. TOO_BIG: over the buffer's limit. */
enum err store_read(struct job *j, struct blob_store *s, const char *key, int64_t size, struct buf *ret,
                    struct why *why);
/* A file of this node's data folder that vanishes when it is closed. -1: `why` says the reason. */
int scratch_file(struct job *j, struct why *why);
int memory_file(struct why *why); /* This file is like a scratch file, but in memory. */

/* --- preview.c --- */
bool previews_idle(void); /* any thread */

/* --- collector.c --- */
bool collector_idle(void); /* any thread */

#endif
