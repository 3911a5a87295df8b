/* SPDX-License-Identifier: Apache-2.0 */
/* One request for a document. document.c gathers the members' parts, and gather_end.c answers. */
#ifndef REGISTRY_GATHER_H
#define REGISTRY_GATHER_H

#include "pantera/base/buf.h"
#include "pantera/registry/version_owner.h"
#include "pantera/sign.h"
#include "src/registry/index/compose.h"

/* `c` is borrowed, and can have an error. NULL: there is no result. */
typedef void peek_cb(const struct composed *c, void *arg);

struct gather {
    struct http_request *req; /* NULL: it has ended */
    bool has_proxy, has_rival_proxies;
    struct worker *worker;
    struct arena arena;
    struct document document;
    struct repo_ref repo;
    const char *repo_type, *base;
    registry_fail_cb *failed; /* of registry_document */
    document_cb *done;        /* of registry_document_read */
    peek_cb *peek;            /* of gather_peek */
    void *arg;
    size_t first_step; /* of the request's explanation */
    struct members members;
    bool records_owners;
    struct version_owner recorded; /* for document.ret_owner */
    struct source **sources;
    unsigned count, pending;
    bool may_conceal;
    bool awaits_first_copy; /* document.takes_any_copy, and no member had one */
    bool strict;            /* a group that allows no partial index */
    struct buf left_out;    /* names of members that failed */
    unsigned char key[32];
    struct composed *making; /* set if we make the document */
    struct signer *signer;   /* of a signed document that we make */
    enum err sign_err;
    struct why sign_why;
    struct compose_wait wait;
    struct composed *text, *packed; /* while its pins are checked, and while and after it is compressed */
    ARENA_ROOM(room, 512);
};

/* True if the format gets the whole result, which must then be in memory. */
static inline bool gather_reads_whole(const struct gather *g)
{
    return g->done && !g->document.file;
}

/* Finds the result that a client with the address `base` would get, before any check of its pins. Calls
 * `peek` once, possibly inside the call. The request must last until then. */
void gather_peek(struct http_request *req, const struct repo *repo, const struct document *d,
                 const char *base, peek_cb *peek, void *arg);

/* Each of these frees `g`. */
void gather_repeat(struct gather *g); /* begins again with g->document, for a request that has not ended */
void gather_free(struct gather *g);
void gather_fail(struct gather *g, enum err e, const struct why *why);
/* UPSTREAM, for a report of advisories that lacks those of a member. */
enum err gather_audit_fail(const struct gather *g, struct why *why);
void gather_end(struct gather *g, struct composed *c); /* takes the reference to `c` */

#endif
