/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of an upload to a bucket, which s3_put.c and s3_parts.c share. */
#ifndef BLOB_S3_PUT_H
#define BLOB_S3_PUT_H

#include "pantera/base/hashing.h"
#include "pantera/base/memory.h"
#include "pantera/base/spool.h"
#include "s3.h"
#include "s3_keep.h"
#include "staged_file.h"

enum { BUFFERS = 3 };

enum part_state { PART_FREE, PART_FILLING, PART_CLOSED, PART_READY, PART_SENDING };
enum put_state {
    PUT_PLAIN,
    PUT_CREATING,
    PUT_PARTS,
    PUT_SINGLE,
    PUT_COMPLETING,
    PUT_VERIFYING,
    PUT_DONE,
    PUT_ABORTING
};

struct s3_put;
struct part {
    struct s3_call call;
    struct work work;
    enum { HASH_MISSING, HASH_RUNNING, HASH_KNOWN } hash_state; /* tells whether `hash` is ready */
    struct s3_put *put;
    enum part_state state;
    unsigned number; /* from 1 */
    char *data;
    size_t capacity, size, hashed;
    enum memory_share share; /* has `capacity` reserved, unless it is MEMORY_NONE */
    char hash[65];
    char *query;
};

struct s3_put {
    struct task later;
    struct s3_store *store;
    struct blob_put *put; /* NULL: aborted, or on_finished has been called */
    char key[96];
    int64_t expected, total;
    enum put_state state;
    unsigned last_number; /* of the newest part */
    struct part parts[BUFFERS];
    json_t *etags;              /* by part number - 1; null until the part has arrived */
    char *upload_query;         /* "uploadId=...", or NULL */
    struct why rejection;       /* of the write that is being verified */
    struct s3_call control;     /* create, single, complete, verify, abort */
    struct staged_file *staged; /* has the parts if the protocol cannot send them; or NULL */
    struct buf xml;
    char xml_hash[65];
    bool staging;   /* a part is being written to `staged` */
    unsigned calls; /* counts the running S3 calls and the running hashes of parts */
    unsigned sent_count;
    struct part *spooled; /* the newest part, while its beginning is in the file; or NULL */
    struct s3_delay memory_poll;
    bool spooling;          /* spool_work or memory_poll runs, and counts as a call */
    struct kept_copy *copy; /* for this node's cache; or NULL */
    int64_t kept_bytes;
    unsigned kept_count; /* how many parts the cache has got, or does not need */
    enum { KEEPING_NOTHING, KEEPING_PART, KEEPING_END } keeping; /* Either of them counts as a call. */
    /* used by the pool while `spooling` */
    struct work spool_work;
    struct spool spool;
    enum err spool_err;
    /* used by the pool while `hashing` */
    struct hashing whole;
    struct part *hash_part;
    size_t hash_size;
    bool hash_last;
    char whole_hash[65]; /* up to the end of the last digested part */
    /* used by the loop */
    const char *pending;
    size_t pending_size;
    enum err err;
    struct why why;
    bool hashing, later_posted, finishing, digested;
    void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void *arg;
};

/* s3_put.c */
void put_step(struct s3_put *u);
void put_fail_text(struct s3_put *u, enum err e, const char *text);

/* s3_parts.c */
struct part *part_in(struct s3_put *u, enum part_state state); /* the lowest number; or NULL */
struct part *part_to_fill(struct s3_put *u);
void part_unmap(struct part *p);
void take_pending(struct s3_put *u);
bool needs_multipart(const struct s3_put *u);
void spool_step(struct s3_put *u);

#endif
