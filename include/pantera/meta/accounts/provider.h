/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of sign-in providers, of unfinished sign-ins, and of linked
 * identities.
 * Not:     OpenID Connect (sso.h), the rules for configurations (sso.h: provider_config_check).
 * Threads: the reader's. Strings are the arena's.
 * Ops:     provider.create {type, priority, enabled, config} → {id}
 *          provider.config {id, config}: a masked secret keeps its old value, but not if the issuer
 *            changes.
 *          provider.enable {id, enabled}
 *          provider.delete {id}
 *          sso.begin {state, provider (id), callback, nonce, verifier, expires_ms}
 *          sso.take {state} → {provider (type), id, callback, nonce, verifier}: also deletes the
 *            state. NOT_FOUND: unknown, used or expired.
 *          sso.sign_in {provider (type), issuer, subject, name?, email?, roles?, groups?} → {name,
 *            created, skipped: [unknown roles]}. Without `roles` or `groups` the user's stay as
 *            they are. Without `name` it creates no user. CONFLICT: another user has the name.
 *            With `external_id`, the person has just signed in over OpenID Connect.
 *          sso.link {name, provider, issuer, subject}
 *          sso.unlink {name, provider} */
#ifndef PANTERA_META_PROVIDER_H
#define PANTERA_META_PROVIDER_H

#include "pantera/meta.h"

#define PROVIDER_LOCAL "local"
#define PROVIDER_LDAP "ldap"
enum { PROVIDERS = 16, SSO_STATES = 10000, SSO_STATE_MS = 600000 };

struct provider_row {
    int64_t id, priority;
    const char *type, *config; /* config: JSON, secrets sealed */
    bool enabled;
};

/* `local` first, then by priority. */
void provider_list(struct meta_reader *r, struct arena *a, struct provider_row **ret, unsigned *ret_count);
enum err provider_get(struct meta_reader *r, struct arena *a, const char *type, struct provider_row *ret,
                      struct why *why);
enum err provider_get_id(struct meta_reader *r, struct arena *a, int64_t id, struct provider_row *ret,
                         struct why *why);
/* The user's groups as the providers gave them at the last sign-in: an array, a new reference. */
json_t *provider_groups_of_user(struct meta_reader *r, const char *user);
/* The type of an enabled provider to which the user is linked: `preferred` if that is one. NULL: none. */
const char *provider_admitting(struct meta_reader *r, struct arena *a, const char *user,
                               const char *preferred);

/* When a user must sign in with a provider again, because of its `reauthenticate-after`. */
#define REAUTHENTICATE_NEVER "never"
struct sign_in_deadline {
    int64_t due_ms;    /* 0: never */
    int64_t notice_ms; /* when the warnings begin */
};
struct sign_in_deadline sign_in_deadline_of(struct meta_reader *r, const char *user);
/* The names of the enabled users whose tokens depend on a provider. It reads every user, so call it on the
 * pool. The arena owns the array. */
json_t *provider_dependent_users(struct meta_reader *r, struct arena *a);

/* An identity of an issuer and its user. */
struct provider_link {
    const char *subject, *user;
    const char *groups; /* a JSON array, or NULL */
};
bool provider_link_get(struct meta_reader *r, struct arena *a, const char *issuer, const char *subject,
                       struct provider_link *ret);
/* The links of all enabled users to `issuer`, without their groups. Returns their number. */
unsigned provider_links(struct meta_reader *r, struct arena *a, const char *issuer,
                        struct provider_link **ret);
/* NULL: the user is not linked to `issuer`. */
const char *provider_subject_of(struct meta_reader *r, struct arena *a, const char *issuer, const char *user);

const char *provider_aad(struct arena *a, int64_t id); /* for seal and unseal of its secrets */
/* The issuer in a provider's configuration, without a slash at the end, or NULL. */
const char *provider_issuer(struct arena *a, const char *type, const json_t *config);

#endif
