/* SPDX-License-Identifier: Apache-2.0 */
/* The token with which scheduled jobs make backups and change the members of the
 * cluster. It comes from the node's environment and belongs to no user, so no change of an account, of the
 * signing keys or of the metadata ends it. Only routes with PERM_MAINTAIN know it. */
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/provider.h"
#include "src/auth/internal.h"

#define MAINTENANCE ":maintenance" /* for the audit log; no user's name begins with a colon */

struct credential *maintenance_credential(struct auth *a, const char *token)
{
    const char *expected = a->o.maintenance_token;
    unsigned char given_hash[32], expected_hash[32];

    if (!expected || !token)
        return NULL;
    /* Hashes have the same length, so the time of the comparison does not tell the token's. */
    sha256(token, strlen(token), given_hash);
    sha256(expected, strlen(expected), expected_hash);
    if (!equal_constant_time(given_hash, expected_hash, sizeof given_hash))
        return NULL;
    struct credential *c = credential_new(MAINTENANCE, PROVIDER_LOCAL, NULL, NULL);
    c->identity = identity_get(a, MAINTENANCE);
    c->principal.grants = c->identity->grants;
    c->principal.via = TOKEN_API;
    return c;
}
