/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's cache of users: the user's row and the permissions of all roles. All credentials of a
 * user share the entry. It is valid until one of its two generations changes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/meta/accounts/link_state.h"
#include "pantera/auth/project.h"
#include "pantera/base/cache.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/mfa.h"
#include "pantera/meta/accounts/project.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

bool identity_stands(const struct identity *i)
{
    return i->user_stamp == gen_get(GEN_USER, hash_text(i->name)) &&
           i->policy_stamp == gen_get(GEN_POLICY, 0) && (!i->account || identity_stands(i->account));
}

void identity_unref(struct identity *i)
{
    if (!i || --i->refs)
        return;
    identity_unref(i->account);
    grants_unref(i->grants);
    free(i->name);
    free(i->password);
    free(i->provider);
    json_decref(i->login_names);
    free(i);
}

static char *copy(const char *text)
{
    char *s = text ? strdup(text) : NULL;
    check(s || !text);
    return s;
}

static void anonymous_read(struct auth *a, struct arena *arena, struct identity *i)
{
    struct role role;
    i->anonymous = true;
    if (role_get_anonymous(a->o.reader, arena, &role))
        grants_add_reading(i->grants, role.permissions);
    components_grant_public(a->o.reader, i->grants);
    i->exists = i->enabled = !grants_empty(i->grants);
}

static struct identity *identity_read(struct auth *a, const char *name);

static bool is_enabled_service(const struct identity *i)
{
    return i->enabled && i->provider && strcmp(i->provider, PROVIDER_SERVICE) == 0;
}

static void shared_images_grant(struct auth *a, struct arena *arena, const char *project, struct identity *i)
{
    struct role anonymous, *roles = &anonymous;
    unsigned count;

    i->account = identity_read(a, arena_printf(arena, PROJECT_ACCOUNT "%s", project));
    if (is_enabled_service(i->account))
        role_list_of_user(a->o.reader, arena, i->account->name, PROVIDER_SERVICE, &roles, &count);
    else
        count = role_get_anonymous(a->o.reader, arena, &anonymous);
    for (unsigned n = 0; n < count; n++)
        grants_add_reading(i->grants, roles[n].permissions);
}

/* A project can push to its own repository and pull from its registries. Each token's scope narrows this. */
static void project_read(struct auth *a, struct arena *arena, const char *project, struct identity *i)
{
    json_t *repositories = json_pack("{s:[s, s]}", project, "read", "write");
    unsigned count;
    const char **registries = project_repositories(a->o.reader, arena, project, &count);

    for (unsigned n = 0; n < count; n++)
        json_object_set_new(repositories, registries[n], json_pack("[s]", "read"));
    grants_add(i->grants, json_text(arena, json_pack("{s:o}", "adapter_basic_permissions", repositories)));
    shared_images_grant(a, arena, project, i);
    i->exists = i->enabled = true;
}

static json_t *login_names_read(struct auth *a, struct arena *arena, const struct user *user)
{
    char folded[LIMIT_NAME + 1];
    const json_t *state = link_state_get(a->o.reader, arena, user->name, PROVIDER_LDAP);
    if (!state && strcmp(user->provider, PROVIDER_LDAP) != 0)
        return NULL;
    name_fold(user->name, folded);
    json_t *names = json_pack("[s]", folded);
    json_array_extend(names, json_object_get(state, "names"));
    return names;
}

static struct identity *identity_read(struct auth *a, const char *name)
{
    struct arena arena;
    struct user user;
    struct identity *i = calloc(1, sizeof *i);
    check(i != NULL);
    /* Takes the generations before reading. If the data changes in between, the entry counts as
     * outdated, although it may be new; the opposite would be wrong. */
    i->user_stamp = gen_get(GEN_USER, hash_text(name));
    i->policy_stamp = gen_get(GEN_POLICY, 0);
    i->refs = 1;
    i->name = copy(name);
    i->grants = grants_new();
    arena_init(&arena);
    if (strcmp(name, ANONYMOUS) == 0) {
        anonymous_read(a, &arena, i);
    } else if (strncmp(name, COMPONENT_OWNER, strlen(COMPONENT_OWNER)) == 0) {
        i->exists = i->enabled = component_grant(a->o.reader, name + strlen(COMPONENT_OWNER), i->grants);
    } else if (strncmp(name, PROJECT_OWNER, strlen(PROJECT_OWNER)) == 0) {
        project_read(a, &arena, name + strlen(PROJECT_OWNER), i);
    } else if (user_get(a->o.reader, &arena, name, &user, NULL) == OK) {
        struct role *roles = NULL;
        unsigned count = 0;
        i->exists = true;
        i->enabled = user.enabled;
        i->must_change = user.must_change;
        i->second_factor = mfa_required(a->o.reader, name);
        i->epoch_ms = user.epoch_ms;
        i->sign_in = sign_in_deadline_of(a->o.reader, name);
        i->password = copy(user.password);
        i->provider = copy(user.provider);
        i->login_names = login_names_read(a, &arena, &user);
        role_list_of_user(a->o.reader, &arena, name, user.provider, &roles, &count);
        for (unsigned n = 0; n < count; n++)
            (strcmp(roles[n].name, ROLE_ANONYMOUS) != 0 ? grants_add : grants_add_reading)(
                i->grants, roles[n].permissions);
    }
    grants_seal(i->grants);
    arena_release(&arena);
    return i;
}

struct identity *identity_get(struct auth *a, const char *name)
{
    struct identity **set = a->identities[hash_text(name) % cache_limit(IDENTITY_SETS)];
    unsigned ways = cache_ways(IDENTITY_WAYS);
    unsigned victim = (unsigned)(++a->clock % ways);
    for (unsigned w = 0; w < ways; w++) {
        if (!set[w]) {
            victim = w;
            continue;
        }
        if (strcmp(set[w]->name, name) != 0)
            continue;
        if (identity_stands(set[w])) {
            set[w]->refs++;
            return set[w];
        }
        victim = w;
        break;
    }
    identity_unref(set[victim]);
    set[victim] = identity_read(a, name);
    set[victim]->refs++;
    return set[victim];
}

static void identity_release(void *identity)
{
    identity_unref(identity);
}

enum err service_principal(struct http_request *req, const char *name, struct principal *ret, struct why *why)
{
    struct identity *i = identity_get(worker_of(req)->auth, name);
    http_on_end(req, identity_release, i);
    if (!is_enabled_service(i))
        return fail(why, ERR_NOT_FOUND, "the service account '%.100s' is disabled or does not exist", name);
    *ret = (struct principal){
        .name = i->name, .context = PROVIDER_SERVICE, .epoch_ms = i->epoch_ms, .grants = i->grants
    };
    return OK;
}

bool project_may_pull(struct auth *a, const char *project, const char *repo, const char *image)
{
    char name[sizeof PROJECT_OWNER + LIMIT_NAME];

    (void)snprintf(name, sizeof name, PROJECT_OWNER "%s", project);
    struct identity *i = identity_get(a, name);
    bool may = may_image(&(struct principal){ .name = name, .grants = i->grants }, repo, image, IMAGE_PULL);
    identity_unref(i);
    return may;
}
