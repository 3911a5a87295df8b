/* SPDX-License-Identifier: Apache-2.0 */
/* Says whether a credential still works. The list of suspects and their containment both ask here. */
#include <string.h>

#include "api/affected/spread.h"
#include "pantera/base/clock.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"

const char *suspect_kind_name(enum suspect_kind kind)
{
    static const char *const names[] = {
        [SUSPECT_TOKEN] = "token", [SUSPECT_ACCOUNT] = "account", [SUSPECT_TRUST_RULE] = "trust_rule"
    };

    return names[kind];
}

/* A token's row is deleted two weeks after it expires. */
static const char *token_state(struct meta_reader *r, struct arena *a, struct credential_name id)
{
    struct token token;

    if (token_get(r, a, id.name, id.token_id, &token, NULL) != OK)
        return "expired";
    if (token.revoked)
        return "revoked";
    return token.expires_ms && token.expires_ms <= clock_wall_ms() ? "expired" : STATE_ACTIVE;
}

const char *credential_state(struct meta_reader *r, struct arena *a, struct credential_name id)
{
    struct trust_rule *rule;
    struct user user;

    if (id.kind == SUSPECT_TOKEN)
        return token_state(r, a, id);
    if (id.kind == SUSPECT_TRUST_RULE)
        return trust_rule_list(r, a, id.name, NULL, &rule) > 0 ? STATE_ACTIVE : "deleted";
    if (user_get(r, a, id.name, &user, NULL) != OK)
        return "deleted";
    return user.enabled ? STATE_ACTIVE : "disabled";
}

bool credential_is_own(struct credential_name id, const char *caller, const char *caller_token_id)
{
    if (id.kind == SUSPECT_TOKEN)
        return caller_token_id && strcmp(id.token_id, caller_token_id) == 0;
    return id.kind == SUSPECT_ACCOUNT && strcmp(id.name, caller) == 0;
}
