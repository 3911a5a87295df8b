/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of a user, computed once from the user's roles: a bit for each API permission,
 * and a sorted list of (kind, repository, pattern) with action bits. Immutable after grants_seal.
 * References are counted without atomics, so all of them must belong to one worker. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/auth/configuration.h"
#include "pantera/auth/loss.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

_Static_assert(PERM_COUNT <= 64, "permissions must fit in a 64-bit mask");

enum kind { ADAPTER, PART, REGISTRY };
struct grant {
    enum kind kind;
    char *repo, *pattern; /* the pattern is "" unless the kind is PART */
    unsigned actions;
};

/* The actions of a PART are those of enum repo_action, and above them those of enum image_action, which only
 * the protocol of container images asks for. */
#define ON_IMAGE(actions) ((unsigned)(actions) << 3)
enum { REPO_ALL = REPO_READ | REPO_WRITE | REPO_DELETE };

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
        free(g->list[i].pattern);
    }
    free(g->list);
    free(g);
}

static void grant_append(struct grants *g, enum kind kind, const char *repo, const char *pattern,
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
    g->list[g->count++] = (struct grant){ kind, strdup(repo), strdup(pattern), actions };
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

unsigned repo_actions_of(const json_t *words)
{
    return actions_of(words, repo_actions_parse);
}

/* `key` is "REPOSITORY" or "REPOSITORY/PATTERN". A node from before patterns reads the second form as a
 * repository that cannot exist. So it grants nothing, and lets nobody pass the role on who lacks it. */
static void repo_add(struct grants *g, const char *key, const json_t *words)
{
    const char *slash = strchr(key, '/');
    char repo[LIMIT_NAME + 1];

    (void)snprintf(repo, sizeof repo, "%.*s", (int)strcspn(key, "/"), key);
    grant_append(g, slash ? PART : ADAPTER, repo, slash ? slash + 1 : "", repo_actions_of(words));
}

/* The name of an image is a pattern without wildcards, and "*" stands for all images. */
static void images_add(struct grants *g, const char *repo, const json_t *images)
{
    const char *image;
    json_t *words;

    json_object_foreach ((json_t *)images, image, words) {
        bool all = strcmp(image, "*") == 0;
        if (all || !strchr(image, '*'))
            grant_append(g, PART, repo, all ? "**" : image, ON_IMAGE(actions_of(words, image_actions_parse)));
    }
}

static void registry_add(struct grants *g, const char *repo, const json_t *words)
{
    grant_append(g, REGISTRY, repo, "", actions_of(words, registry_actions_parse));
}

static void map_add(struct grants *g, const json_t *map,
                    void (*add)(struct grants *g, const char *key, const json_t *value))
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)map, key, value)
        add(g, key, value);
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
        log_warn("auth", "ignoring a role whose stored permissions are not a valid JSON object");
    json_object_foreach (role, key, value) {
        const char *domain = permission_domain(key);
        if (strcmp(key, "all_permission") == 0)
            g->everything = true;
        else if (domain)
            domain_add(g, domain, value);
        else if (strcmp(key, "adapter_basic_permissions") == 0)
            map_add(g, value, repo_add);
        else if (strcmp(key, "docker_repository_permissions") == 0)
            map_add(g, value, images_add);
        else if (strcmp(key, "docker_registry_permissions") == 0)
            map_add(g, value, registry_add);
        else if (strcmp(key, "*") == 0 && has_star(value))
            g->everything = true;
        else
            repo_add(g, key, value);
    }
    json_decref(role);
}

/* The actions of each kind that only read. */
static const unsigned reading[] = { [ADAPTER] = REPO_READ,
                                    [PART] = REPO_READ | ON_IMAGE(IMAGE_PULL),
                                    [REGISTRY] = REGISTRY_BASE | REGISTRY_CATALOG };

void grants_add_reading(struct grants *g, const char *text)
{
    struct grants *all = grants_new();
    grants_add(all, text);
    if (all->everything)
        grant_append(g, ADAPTER, "*", "", REPO_READ);
    for (size_t i = 0; i < all->count; i++) {
        const struct grant *one = &all->list[i];
        grant_append(g, one->kind, one->repo, one->pattern, one->actions & reading[one->kind]);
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
                             "the role '" ROLE_ANONYMOUS "' can only grant 'read' on repositories and 'pull' "
                             "on images; remove the other permissions on '%.100s'",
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
    return order ? order : strcmp(a->pattern, b->pattern);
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
            free(g->list[i].pattern);
        } else {
            g->list[++kept] = g->list[i];
        }
    }
    g->count = kept + 1;
}

/* The actions of a kind without patterns. */
static unsigned grant_find(const struct grants *g, enum kind kind, const char *repo)
{
    struct grant key = { kind, (char *)repo, (char *)"", 0 };
    const struct grant *found =
        g->count ? bsearch(&key, g->list, g->count, sizeof *g->list, grant_compare) : NULL;
    return found ? found->actions : 0;
}

static bool is_part_of(const struct grant *one, const char *repo)
{
    return one->kind == PART && (strcmp(one->repo, repo) == 0 || strcmp(one->repo, "*") == 0);
}

/* Adds what rights on packages allow in the protocol of container images. */
static unsigned with_image_actions(unsigned actions)
{
    return actions | ON_IMAGE((actions & REPO_READ ? IMAGE_PULL : 0) |
                              (actions & REPO_WRITE ? IMAGE_PUSH | IMAGE_OVERWRITE : 0) |
                              (actions & REPO_DELETE ? IMAGE_DELETE : 0));
}

/* The actions that the whole repository and the patterns that fit `subject` allow together. */
static unsigned part_actions(const struct grants *g, const char *repo, const char *subject,
                             bool (*fits)(const char *pattern, const char *subject))
{
    unsigned actions = g->everything ? REPO_ALL : g->anywhere | grant_find(g, ADAPTER, repo);

    for (size_t i = 0; actions != REPO_ALL && i < g->count; i++)
        if (is_part_of(&g->list[i], repo) && fits(g->list[i].pattern, subject))
            actions |= g->list[i].actions;
    return with_image_actions(actions);
}

static bool holds(const struct grants *g, enum kind kind, const char *repo, const char *pattern,
                  unsigned actions)
{
    unsigned got = kind == PART ? part_actions(g, repo, pattern, pattern_covers)
                                : grant_find(g, kind, repo) | grant_find(g, kind, "*");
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
    if (need == PERM_ACCOUNT)
        return is_user;
    if (p->is_for_packages)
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
    return p && !p->scope && !p->is_for_packages && p->grants->everything;
}

bool may_read_configuration(const struct principal *p)
{
    struct principal unlimited = *p;

    if (p->scope && scope_covers(p->scope, "artifacts", SCOPE_CONFIGURATION, "read"))
        unlimited.scope = NULL;
    return may(&unlimited, PERM_CONFIG_READ);
}

struct principal *principal_for_preview(struct arena *a, const struct principal *p)
{
    static const struct grants all = { .refs = 1, .everything = true };
    struct principal *copy = arena_memdup(a, p, sizeof *p);

    copy->scope = NULL;
    copy->grants = &all;
    return copy;
}

static bool repo_granted(const struct grants *g, const char *repo, enum repo_action action)
{
    return g->everything || (g->anywhere & action) || (grant_find(g, ADAPTER, repo) & action);
}

/* The part of `action` that the token's limits allow. A role must grant that very part. */
static enum repo_action actions_in_scope(const struct principal *p, const char *repo, enum repo_action action)
{
    static const char *const words[] = {
        [REPO_READ] = "read", [REPO_WRITE] = "write", [REPO_DELETE] = "delete"
    };

    for (unsigned one = REPO_READ; p->scope && one <= REPO_DELETE; one <<= 1)
        if (action & one && !scope_covers(p->scope, "artifacts", repo, words[one]))
            action &= ~one;
    return action;
}

bool may_repo(const struct principal *p, const char *repo, enum repo_action action)
{
    action = p ? actions_in_scope(p, repo, action) : 0;
    return action && repo_granted(p->grants, repo, action);
}

bool may_part(const struct principal *p, const char *repo, enum repo_action action)
{
    action = p ? actions_in_scope(p, repo, action) : 0;
    if (!action)
        return false;
    const struct grants *g = p->grants;
    bool some = repo_granted(g, repo, action);
    for (size_t i = 0; !some && i < g->count; i++)
        some = is_part_of(&g->list[i], repo) && (g->list[i].actions & action);
    return some;
}

const char **may_patterns(struct arena *a, const struct principal *p, const char *repo,
                          enum repo_action action)
{
    action = p ? actions_in_scope(p, repo, action) : 0;
    size_t count = action ? p->grants->count : 0, n = 0;
    const char **patterns = arena_alloc(a, (count + 1) * sizeof *patterns);

    for (size_t i = 0; i < count; i++)
        if (is_part_of(&p->grants->list[i], repo) && (p->grants->list[i].actions & action))
            patterns[n++] = arena_strdup(a, p->grants->list[i].pattern);
    patterns[n] = NULL;
    return patterns;
}

/* Names of images have no capitals, so a pattern means the same with them. */
static bool image_matches(const char *pattern, const char *image)
{
    char lower[PATTERN_BYTES + 1];
    size_t n = 0;

    for (; pattern[n] && n < PATTERN_BYTES; n++)
        lower[n] = (char)tolower((unsigned char)pattern[n]);
    lower[n] = 0;
    return !pattern[n] && pattern_matches(lower, image);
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

    if (!p || !(in_scope(p, repo, image, action) || actions_in_scope(p, repo, wide)))
        return false;
    return repo_granted(p->grants, repo, wide) ||
           (part_actions(p->grants, repo, image, image_matches) & ON_IMAGE(action));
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
        if (is_part_of(&g->list[i], repo) && (g->list[i].actions & ~(unsigned)REPO_ALL))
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

bool principal_is_scanner(const struct principal *p)
{
    const unsigned publishing = REPO_WRITE | ON_IMAGE(IMAGE_PUSH | IMAGE_OVERWRITE);
    const struct grants *g = p ? p->grants : NULL;

    if (!g || g->everything || !(g->permissions >> PERM_SCAN_WRITE & 1) || g->anywhere & publishing)
        return false;
    for (size_t i = 0; i < g->count; i++)
        if (g->list[i].kind != REGISTRY && g->list[i].actions & publishing)
            return false;
    return true;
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
        { PART, REPO_READ, "read" },
        { PART, REPO_WRITE, "write" },
        { PART, REPO_DELETE, "delete" },
        { ADAPTER, REPO_READ, "read" },
        { ADAPTER, REPO_WRITE, "write" },
        { ADAPTER, REPO_DELETE, "delete" },
        { PART, ON_IMAGE(IMAGE_PULL), "pull" },
        { PART, ON_IMAGE(IMAGE_PUSH), "push" },
        { PART, ON_IMAGE(IMAGE_OVERWRITE), "overwrite" },
        { REGISTRY, REGISTRY_BASE, "base" },
        { REGISTRY, REGISTRY_CATALOG, "catalog" },
    };
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (words[i].kind == g->kind && words[i].action & g->actions)
            json_array_append_new(to, json_string(words[i].word));
}

json_t *grants_repositories(const struct principal *p)
{
    const struct grants *g = p->grants;
    json_t *all = json_object();
    char name[2 * LIMIT_NAME + PATTERN_BYTES];

    if (g->everything)
        json_object_set_new(all, "*", json_pack("[s, s, s]", "read", "write", "delete"));
    for (size_t i = 0; !g->everything && i < g->count; i++) {
        const struct grant *one = &g->list[i];
        bool all_images = !(one->actions & REPO_ALL) && strcmp(one->pattern, "**") == 0;
        snprintf(name, sizeof name, "%s%s%s", one->repo, *one->pattern ? "/" : "",
                 all_images ? "*" : one->pattern);
        json_t *words = json_object_get(all, name);
        if (!words)
            json_object_set_new(all, name, words = json_array());
        words_add(words, one);
    }
    return all;
}

static const char *lacking(const struct grants *have, const struct grants *want, const char **ret_pattern)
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
        if (holds(have, w->kind, w->repo, w->pattern, w->actions))
            continue;
        *ret_pattern = w->actions & REPO_ALL ? w->pattern : "";
        return w->repo;
    }
    return NULL;
}

static struct grants *grants_of_roles(const json_t *roles)
{
    struct grants *g = grants_new();
    const json_t *permissions;
    size_t i;

    json_array_foreach (roles, i, permissions) {
        json_t *canonical = NULL;
        bool is_valid = role_permissions_parse(permissions, &canonical, NULL) == OK;
        char *text = json_dumps(is_valid ? canonical : permissions, JSON_ENCODE_ANY);
        check(text != NULL);
        grants_add(g, text);
        free(text);
        json_decref(canonical);
    }
    grants_seal(g);
    return g;
}

bool grants_are_lost(const json_t *before, const json_t *after)
{
    struct grants *had = grants_of_roles(before), *has = grants_of_roles(after);
    const char *pattern;
    bool lost = lacking(has, had, &pattern) != NULL;

    grants_unref(had);
    grants_unref(has);
    return lost;
}

enum err grants_cover(const struct principal *p, const char *text, struct why *why)
{
    struct grants *want = grants_new();
    enum err e = OK;
    grants_add(want, text);
    grants_seal(want);
    const char *pattern = "", *what = lacking(p->grants, want, &pattern);
    if (what)
        e = fail(why, ERR_FORBIDDEN, "you cannot grant permissions you lack: '%.100s%s%.100s'", what,
                 *pattern ? "/" : "", pattern);
    grants_unref(want);
    return e;
}

enum err grants_cover_rename(const struct principal *p, const char *name, const char *new_name,
                             struct why *why)
{
    const struct grants *g = p->grants;
    for (size_t i = 0; i < g->count; i++) {
        const struct grant *one = &g->list[i];
        if (strcmp(one->repo, new_name) != 0 || holds(g, one->kind, name, one->pattern, one->actions))
            continue;
        /* Rights on the whole repository include those on its catalog. */
        bool only_reads = !(one->actions & ~reading[one->kind]);
        if (one->kind != REGISTRY || !repo_granted(g, name, only_reads ? REPO_READ : REPO_WRITE))
            return fail(why, ERR_FORBIDDEN,
                        "your roles grant more permissions on '%.90s' than on '%.90s'; choose another name",
                        new_name, name);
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
