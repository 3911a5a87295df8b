/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the access keys of an S3 store: in the alias itself, in the environment, by web identity
 * (STS), in the shared file, from the agent of a container (EKS Pod Identity, ECS), or from the instance
 * metadata service (IMDSv2). Keys are fetched without blocking and renewed before they expire.
 * For Azure and Google, the keys are only a `token`, or only the account key as `secret`.
 * Not here: signing (sigv4.h). Threads: one loop. Keys never reach a log or a `why`. */
#ifndef BLOB_CREDENTIALS_H
#define BLOB_CREDENTIALS_H

#include <jansson.h>

#include "pantera/base/loop.h"
#include "pantera/base/release.h"
#include "pantera/client.h"
#include "pantera/blob/sigv4.h"

struct credentials;

struct credentials_wait {
    struct credentials_wait *next;
    void (*on_ready)(struct credentials_wait *w, enum err e, const struct why *why);
};

/* `storage`: the alias's whole configuration. Without "credentials", its type's default applies. No I/O. */
enum err credentials_check(const json_t *storage, struct why *why);
struct credentials *credentials_new(struct loop *loop, struct client *client, const json_t *storage,
                                    const char *region);
void credentials_free(struct credentials *c); /* cancel all waiters first */
/* Switches to another checked `storage`. False: keys are being fetched at the moment, so call it again
 * later. */
bool credentials_replace(struct credentials *c, const json_t *storage);
/* True: `ret` is valid until the loop's next turn. Also starts to renew keys that expire soon.
 * False: there are no valid keys yet, use credentials_wait. */
bool credentials_now(struct credentials *c, struct sigv4_keys *ret);
void credentials_prefetch(struct credentials *c);
/* Calls back exactly once, later, unless it is canceled. ERR_AGAIN: the source may answer a new attempt. */
void credentials_wait(struct credentials *c, struct credentials_wait *w);
void credentials_cancel(struct credentials *c, struct credentials_wait *w);
/* The store has refused the keys as expired: fetch new ones. Keys from the alias stay. */
void credentials_invalidate(struct credentials *c);

/* The host name of a service of AWS in a region. */
char *aws_host(struct arena *a, const char *service, const char *region);

#endif
