/* SPDX-License-Identifier: Apache-2.0 */
/* Service accounts, trust rules, and the tokens that jobs have got by them.
 * What:    a service account is a row of `user` with the provider PROVIDER_SERVICE, and never has a password.
 *          A job's token is a row of `token` with an origin. It ends when its rule is changed or deleted.
 * Not:     what a rule's configuration means (src/auth/trust).
 * Ops:     trust.put {name, account, config} → {created}
 *          trust.delete {name}
 *          trust.exchange {rule, version, user, id, epoch_ms, expires_ms, scope, origin}. UNAUTHORIZED: the
 *            rule or the account has changed, or the token with this id is revoked
 *          trust.end {user, id}: a job gives its token back
 * Threads: the reader's. Results are the arena's. */
#ifndef PANTERA_META_TRUST_H
#define PANTERA_META_TRUST_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

#define PROVIDER_SERVICE "service"

struct trust_rule {
    const char *name, *account;
    int64_t version, created_ms;
    json_t *config;
};

/* The rules with this name and this issuer, by name; NULL: any. Returns their number. */
unsigned trust_rule_list(struct meta_reader *r, struct arena *a, const char *name, const char *issuer,
                         struct trust_rule **ret);
/* The origin of the job that has published these bytes as `account`, from the audit log; or NULL. */
json_t *trust_origin_of(struct meta_reader *r, struct arena *a, const char *account, const char *repo,
                        const char *path, const unsigned char sha256[32]);

#endif
