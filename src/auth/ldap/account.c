/* SPDX-License-Identifier: Apache-2.0 */
/* Updates a user from the person's LDAP entry, by the same operation as a sign-in with OpenID Connect.
 * Lookups are far more frequent than changes, so nothing is written if the user is up to date. */
#include <string.h>

#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/json.h"
#include "src/auth/internal.h"
#include "src/auth/ldap/directory.h"

struct sso_identity person_identity(struct arena *a, const struct directory *d, const struct person *person)
{
    char *name = arena_alloc(a, LIMIT_NAME + 1);
    name_fold(person->name, name);
    return (struct sso_identity){ .issuer = d->provider.issuer,
                                  .subject = person->id,
                                  .name = name,
                                  .email = person->email,
                                  .groups = provider_uses_groups(&d->provider) ? person->groups : NULL };
}

/* An object with a member for each text of the array, so that json_equal ignores order and repetition. */
static json_t *set_of(struct arena *a, const json_t *texts)
{
    json_t *set = json_in(a, json_object());
    const json_t *text;
    size_t i;
    json_array_foreach (texts, i, text)
        json_object_set_new(set, json_string_value(text), json_true());
    return set;
}

static bool roles_agree(struct meta_reader *r, struct arena *a, const char *user, const json_t *roles)
{
    json_t *wanted = set_of(a, roles), *value;
    const char *name;
    struct role role;
    unsigned count;
    for (const char **held = user_roles(r, a, user, &count); *held; held++)
        if (json_object_del(wanted, *held) != 0)
            return false;
    json_object_foreach (wanted, name, value) /* the operation skips roles that do not exist */
        if (role_get(r, a, name, &role, NULL) == OK)
            return false;
    return true;
}

/* The linked user if sso.sign_in with these arguments would succeed and change nothing, otherwise NULL. */
static const char *user_in_step(struct meta_reader *r, struct arena *a, const struct sso_identity *who,
                                const json_t *args)
{
    struct provider_link link;
    struct user user;
    if (!provider_link_get(r, a, who->issuer, who->subject, &link) ||
        user_get(r, a, link.user, &user, NULL) || !user.enabled ||
        (who->email && (!user.email || strcmp(who->email, user.email) != 0)))
        return NULL;
    const json_t *state = link_state_get(r, a, user.name, PROVIDER_LDAP);
    if (state && !json_equal(state, json_object_get(args, "state")))
        return NULL;
    if (!who->groups)
        return user.name;
    const json_t *stored = link.groups ? json_in(a, json_loads(link.groups, 0, NULL)) : NULL;
    bool same = json_equal(set_of(a, stored), set_of(a, who->groups)) &&
                roles_agree(r, a, user.name, json_object_get(args, "roles"));
    return same ? user.name : NULL;
}

static void on_updated(struct proposal *p)
{
    struct account_update *u = container_of(p, struct account_update, proposal);
    json_t *result = p->result;
    sso_skipped_warn(PROVIDER_LDAP, result);
    if (u->refusal)
        u->done(u, u->refusal, &u->why, NULL);
    else
        u->done(u, p->err, &p->why, json_get_text(result, "name"));
    json_decref(result);
}

bool account_follow(struct auth *a, struct account_update *u, const struct directory *d,
                    const struct person *person, bool may_create)
{
    struct arena arena;
    struct provider_link link;
    json_t *args = NULL;
    arena_init(&arena);
    struct sso_identity who = person_identity(&arena, d, person);
    u->refusal = sso_sign_in_args(&d->provider, &who, &args, &u->why);
    json_t *state = json_object_get(args, "state");
    json_object_set_new(state, "base", json_string(person->base));
    json_object_set_new(state, "names", json_deep_copy(person->login_names));
    const char *user = args ? user_in_step(a->o.reader, &arena, &who, args) : NULL;
    /* A refused person without a user has no roles to lose. */
    bool write = args && !user &&
                 (!u->refusal || provider_link_get(a->o.reader, &arena, who.issuer, who.subject, &link));
    if (write) {
        if (!may_create)
            json_object_del(args, "name");
        json_object_set_new(args, "_audit", json_pack("{s:s}", "actor", "system"));
        u->proposal =
            (struct proposal){ .op = "sso.sign_in", .args = args, .home = a->o.loop, .on_done = on_updated };
        cluster_propose(a->o.cluster, &u->proposal);
    } else {
        json_decref(args);
        u->done(u, u->refusal, &u->why, user);
    }
    arena_release(&arena);
    return write;
}
