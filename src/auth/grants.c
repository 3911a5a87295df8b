/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of a user, computed once from the user's roles: a bit for each API permission,
 * and a sorted list of (kind, repository, image) with action bits. Immutable after grants_seal.
 * References are counted without atomics, so all of them must belong to one worker. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

_Static_assert(PERM_COUNT <= 64, "grants keep permissions in 64 bits");

enum kind { ADAPTER, IMAGE, REGISTRY };
struct grant {
    enum kind kind;
    char *repo, *image; /* image is "" unless the kind is IMAGE */
    unsigned actions;
};

struct grants {
    unsigned refs;
    bool everything;
    uint64_t permissions;
    unsigned anywhere; /* ADAPTER actions on "*" */
    struct grant *list;
    size_t count, room;
};

struct grants *grants_new(void)
{
    struct grants *g = calloc(1, sizeof *g);
    check(g != NULL);
    g->refs = 1;
    return g;
}

struct grants *grants_ref(struct grants *g)
{
    g->refs++;
    return g;
}

void grants_unref(struct grants *g)
{
    if (!g || --g->refs)
        return;
    for (size_t i = 0; i < g->count; i++) {
        free(g->list[i].repo);
        free(g->list[i].image);
    }
    free(g->list);
    free(g);
}

static void grant_append(struct grants *g, enum kind kind, const char *repo, const char *image,
                         unsigned actions)
{
    if (!actions)
        return;
    if (kind == ADAPTER && strcmp(repo, "*") == 0)
        g->anywhere |= actions;
    if (g->count == g->room) {
        g->room = g->room ? 2 * g->room : 8;
        g->list = realloc(g->list, g->room * sizeof *g->list);
        check(g->list != NULL);
    }
    g->list[g->count++] = (struct grant){ kind, strdup(repo), strdup(image), actions };
}

static unsigned actions_of(const json_t *words, unsigned (*parse)(const char *))
{
    unsigned bits = 0;
    size_t i;
    const json_t *word;
    json_array_foreach (words, i, word)
        if (json_is_string(word))
            bits |= parse(json_string_value(word));
    return bits;
}

static void map_add(struct grants *g, enum kind kind, const char *image, const json_t *map,
                    unsigned (*parse)(const char *))
{
    const char *repo, *deeper;
    json_t *value, *words;
    json_object_foreach ((json_t *)map, repo, value) {
        if (kind == IMAGE) {
            json_object_foreach (value, deeper, words)
                grant_append(g, kind, repo, deeper, actions_of(words, parse));
        } else {
            grant_append(g, kind, repo, image, actions_of(value, parse));
        }
    }
}

static void domain_add(struct grants *g, const char *domain, const json_t *words)
{
    size_t i;
    const json_t *word;
    json_array_foreach (words, i, word)
        for (unsigned p = PERM_READER + 1; json_is_string(word) && p < PERM_COUNT; p++)
            if (strcmp(permission_domain_of(p), domain) == 0 &&
                (strcmp(json_string_value(word), "*") == 0 ||
                 strcmp(json_string_value(word), permission_action_of(p)) == 0))
                g->permissions |= 1ull << p;
}

static bool has_star(const json_t *words)
{
    size_t i;
    const json_t *word;
    json_array_foreach (words, i, word)
        if (json_is_string(word) && strcmp(json_string_value(word), "*") == 0)
            return true;
    return false;
}

void grants_add(struct grants *g, const char *text)
{
    const char *key;
    json_t *value, *role = json_loads(text, 0, NULL);
    if (!json_is_object(role))
        log_warn("auth", "a role's permissions are not a JSON object; it grants nothing");
    json_object_foreach (role, key, value) {
        const char *domain = permission_domain(key);
        if (strcmp(key, "all_permission") == 0)
            g->everything = true;
        else if (domain)
            domain_add(g, domain, value);
        else if (strcmp(key, "adapter_basic_permissions") == 0)
            map_add(g, ADAPTER, "", value, repo_actions_parse);
        else if (strcmp(key, "docker_repository_permissions") == 0)
            map_add(g, IMAGE, "", value, image_actions_parse);
        else if (strcmp(key, "docker_registry_permissions") == 0)
            map_add(g, REGISTRY, "", value, registry_actions_parse);
        else if (strcmp(key, "*") == 0 && has_star(value))
            g->everything = true;
        else
            grant_append(g, ADAPTER, key, "", actions_of(value, repo_actions_parse));
    }
    json_decref(role);
}

/* The actions of each kind that only read. */
static const unsigned reading[] = {
    [ADAPTER] = REPO_READ, [IMAGE] = IMAGE_PULL, [REGISTRY] = REGISTRY_BASE | REGISTRY_CATALOG
};

void grants_add_reading(struct grants *g, const char *text)
{
    struct grants *all = grants_new();
    grants_add(all, text);
    if (all->everything)
        grant_append(g, ADAPTER, "*", "", REPO_READ);
    for (size_t i = 0; i < all->count; i++) {
        const struct grant *one = &all->list[i];
        grant_append(g, one->kind, one->repo, one->image, one->actions & reading[one->kind]);
    }
    grants_unref(all);
}

enum err grants_check_reading(const char *text, struct why *why)
{
    struct grants *all = grants_new();
    grants_add(all, text);
    const char *more = all->everything ? "*" : NULL;
    for (unsigned p = PERM_READER + 1; p < PERM_COUNT; p++)
        if (all->permissions >> p & 1)
            more = permission_domain_of(p);
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i].actions & ~reading[all->list[i].kind])
            more = all->list[i].repo;
    enum err e = more ? fail(why, ERR_BAD_REQUEST,
                             "the role '" ROLE_ANONYMOUS "' can only grant 'read' on "
                             "repositories and 'pull' on images; '%.100s' has more",
                             more)
                      : OK;
    grants_unref(all);
    return e;
}

bool grants_empty(const struct grants *g)
{
    return !g->everything && !g->count && !g->permissions;
}

static int grant_compare(const void *left, const void *right)
{
    const struct grant *a = left, *b = right;
    int order = (int)a->kind - (int)b->kind;
    if (!order)
        order = strcmp(a->repo, b->repo);
    return order ? order : strcmp(a->image, b->image);
}

void grants_seal(struct grants *g)
{
    size_t kept = 0;
    if (!g->count)
        return;
    qsort(g->list, g->count, sizeof *g->list, grant_compare);
    for (size_t i = 1; i < g->count; i++) {
        if (grant_compare(&g->list[kept], &g->list[i]) == 0) {
            g->list[kept].actions |= g->list[i].actions;
            free(g->list[i].repo);
            free(g->list[i].image);
        } else {
            g->list[++kept] = g->list[i];
        }
    }
    g->count = kept + 1;
}

static unsigned grant_find(const struct grants *g, enum kind kind, const char *repo, const char *image)
{
    struct grant key = { kind, (char *)repo, (char *)image, 0 };
    const struct grant *found =
        g->count ? bsearch(&key, g->list, g->count, sizeof *g->list, grant_compare) : NULL;
    return found ? found->actions : 0;
}

static bool holds(const struct grants *g, enum kind kind, const char *repo, const char *image,
                  unsigned actions)
{
    unsigned got = grant_find(g, kind, repo, image) | grant_find(g, kind, "*", image) |
                   grant_find(g, kind, repo, "*") | grant_find(g, kind, "*", "*");
    return g->everything || (got & actions) == actions;
}

/* --- checking permissions --- */

static bool has_repositories(const struct principal *p)
{
    const uint64_t about_repositories = 1ull << PERM_REPO_GET | 1ull << PERM_SEARCH_READ;

    return p->grants->everything || p->grants->count || (p->grants->permissions & about_repositories);
}

bool may(const struct principal *p, enum permission need)
{
    if (need == PERM_PUBLIC)
        return true;
    if (!p || need == PERM_UNSET)
        return false;
    if (need == PERM_SCOPED)
        return true;
    bool is_user = *p->name != ':'; /* not a request without credentials, and not a component's key */
    if (need == PERM_NAMED)
        return is_user && !p->only;
    if (p->scope || p->only)
        return false;
    if (need == PERM_READER)
        return (is_user || p->anonymous) && has_repositories(p);
    if (!is_user)
        return false;
    if (need == PERM_MEMBER)
        return has_repositories(p);
    return need == PERM_ANYONE || p->grants->everything || (p->grants->permissions >> need & 1);
}

bool may_everything(const struct principal *p)
{
    return p && !p->scope && p->grants->everything;
}

static bool repo_granted(const struct grants *g, const char *repo, enum repo_action action)
{
    return g->everything || (g->anywhere & action) || (grant_find(g, ADAPTER, repo, "") & action);
}

static bool repo_in_scope(const struct principal *p, const char *repo, enum repo_action action)
{
    return !p->scope || scope_covers(p->scope, "artifacts", repo,
                                     action == REPO_READ    ? "read"
                                     : action == REPO_WRITE ? "write"
                                                            : "delete");
}

bool may_repo(const struct principal *p, const char *repo, enum repo_action action)
{
    return p && repo_in_scope(p, repo, action) && repo_granted(p->grants, repo, action);
}

/* The scope of a token has no word for overwriting: it counts as a push. */
static bool in_scope(const struct principal *p, const char *repo, const char *image, enum image_action action)
{
    char name[2 * LIMIT_NAME];
    size_t size = p->scope ? (size_t)snprintf(name, sizeof name, "%s/%s", repo, image) : 0;

    return !p->scope || (size < sizeof name && scope_covers(p->scope, "repository", name,
                                                            action == IMAGE_PULL     ? "pull"
                                                            : action == IMAGE_DELETE ? "delete"
                                                                                     : "push"));
}

bool may_image(const struct principal *p, const char *repo, const char *image, enum image_action action)
{
    enum repo_action wide = action == IMAGE_PULL     ? REPO_READ
                            : action == IMAGE_DELETE ? REPO_DELETE
                                                     : REPO_WRITE;

    if (!p || !(in_scope(p, repo, image, action) || repo_in_scope(p, repo, wide)))
        return false;
    return repo_granted(p->grants, repo, wide) ||
           (action != IMAGE_DELETE && holds(p->grants, IMAGE, repo, image, action));
}

bool may_see(const struct principal *p, const char *repo)
{
    const struct grants *g = p ? p->grants : NULL;

    if (p && repo && scope_hides(p, repo))
        return false;
    if (!g || g->everything)
        return g != NULL;
    for (size_t i = 0; i < g->count; i++)
        if (!repo || strcmp(g->list[i].repo, repo) == 0 || strcmp(g->list[i].repo, "*") == 0)
            return true;
    return false;
}

bool grants_name_images(const struct grants *g, const char *repo)
{
    for (size_t i = 0; i < g->count; i++)
        if (g->list[i].kind == IMAGE &&
            (strcmp(g->list[i].repo, repo) == 0 || strcmp(g->list[i].repo, "*") == 0))
            return true;
    return false;
}

bool may_catalog(const struct principal *p, const char *repo)
{
    if (!p || (p->scope && !scope_covers(p->scope, "registry", "catalog", "*")))
        return false;
    return !repo || repo_granted(p->grants, repo, REPO_READ) ||
           holds(p->grants, REGISTRY, repo, "", REGISTRY_CATALOG);
}

bool may_repo_any(const struct principal *p, enum repo_action action)
{
    return p && !p->scope && (p->grants->everything || (p->grants->anywhere & action));
}

json_t *grants_describe(const struct principal *p)
{
    json_t *all = json_object();
    for (unsigned q = PERM_READER + 1; q < PERM_COUNT; q++) {
        json_t *actions = json_object_get(all, permission_domain_of(q));
        if (!actions) {
            actions = json_array();
            json_object_set_new(all, permission_domain_of(q), actions);
        }
        if (may(p, (enum permission)q))
            json_array_append_new(actions, json_string(permission_action_of(q)));
    }
    json_object_set_new(all, "can_delete_artifacts", json_boolean(may_repo_any(p, REPO_DELETE)));
    return all;
}

static void words_add(json_t *to, const struct grant *g)
{
    static const struct {
        enum kind kind;
        unsigned action;
        const char *word;
    } words[] = {
        { ADAPTER, REPO_READ, "read" },      { ADAPTER, REPO_WRITE, "write" },
        { ADAPTER, REPO_DELETE, "delete" },  { IMAGE, IMAGE_PULL, "pull" },
        { IMAGE, IMAGE_PUSH, "push" },       { IMAGE, IMAGE_OVERWRITE, "overwrite" },
        { REGISTRY, REGISTRY_BASE, "base" }, { REGISTRY, REGISTRY_CATALOG, "catalog" },
    };
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (words[i].kind == g->kind && words[i].action & g->actions)
            json_array_append_new(to, json_string(words[i].word));
}

json_t *grants_repositories(const struct principal *p)
{
    const struct grants *g = p->grants;
    json_t *all = json_object();
    char name[2 * LIMIT_NAME + 2];

    if (g->everything)
        json_object_set_new(all, "*", json_pack("[s, s, s]", "read", "write", "delete"));
    for (size_t i = 0; !g->everything && i < g->count; i++) {
        const struct grant *one = &g->list[i];
        snprintf(name, sizeof name, "%s%s%s", one->repo, *one->image ? "/" : "", one->image);
        json_t *words = json_object_get(all, name);
        if (!words)
            json_object_set_new(all, name, words = json_array());
        words_add(words, one);
    }
    return all;
}

static const char *lacking(const struct grants *have, const struct grants *want)
{
    if (want->everything && !have->everything)
        return "all_permission";
    if (have->everything)
        return NULL;
    for (unsigned p = PERM_READER + 1; p < PERM_COUNT; p++)
        if (want->permissions & ~have->permissions & 1ull << p)
            return permission_domain_of(p);
    for (size_t i = 0; i < want->count; i++) {
        const struct grant *w = &want->list[i];
        if (!holds(have, w->kind, w->repo, w->image, w->actions))
            return w->repo;
    }
    return NULL;
}

enum err grants_cover(const struct principal *p, const char *text, struct why *why)
{
    struct grants *want = grants_new();
    enum err e = OK;
    grants_add(want, text);
    grants_seal(want);
    const char *what = lacking(p->grants, want);
    if (what)
        e = fail(why, ERR_FORBIDDEN, "you can't grant what you don't hold: '%.100s'", what);
    grants_unref(want);
    return e;
}

enum err grants_cover_rename(const struct principal *p, const char *name, const char *new_name,
                             struct why *why)
{
    const struct grants *g = p->grants;
    for (size_t i = 0; i < g->count; i++) {
        const struct grant *one = &g->list[i];
        if (strcmp(one->repo, new_name) != 0 || holds(g, one->kind, name, one->image, one->actions))
            continue;
        /* Rights on the whole repository include those on its images. */
        bool only_reads = !(one->actions & ~reading[one->kind]);
        if (one->kind == ADAPTER || !repo_granted(g, name, only_reads ? REPO_READ : REPO_WRITE))
            return fail(why, ERR_FORBIDDEN,
                        "your roles allow more on '%.100s' than on '%.100s': choose another name", new_name,
                        name);
    }
    return OK;
}

const char *roles_hidden(const char *const *roles, unsigned role_count, const char *const *repos,
                         unsigned count)
{
    struct grants *g = grants_new();
    const char *hidden = NULL;

    for (unsigned i = 0; i < role_count; i++)
        grants_add(g, roles[i]);
    grants_seal(g);
    for (unsigned i = 0; i < count && !hidden; i++)
        if (!repo_granted(g, repos[i], REPO_READ))
            hidden = repos[i];
    grants_unref(g);
    return hidden;
}
