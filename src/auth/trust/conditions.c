/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the claims of a job's token with the conditions of a rule. A pattern covers the whole claim, '*'
 * stands for any text, and a missing claim fails.
 *
 * When a rule is saved, conditions_check rejects patterns that can never match, and conditions_owner says
 * whether the rule is limited to one owner or project. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/auth/trust/trust.h"

/* --- claims --- */

/* The names of objects can have dots themselves, so each dot is tried. */
static const json_t *claim_find(const json_t *claims, const char *name)
{
    const json_t *found = json_object_get(claims, name);

    for (const char *dot = name; !found && (dot = strchr(dot, '.')); dot++) {
        const json_t *inner = json_object_getn(claims, name, (size_t)(dot - name));
        if (json_is_object(inner))
            found = claim_find(inner, dot + 1);
    }
    return found;
}

static const char *value_text(struct arena *a, const json_t *value)
{
    if (json_is_integer(value))
        return arena_printf(a, "%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    return json_string_value(value);
}

const char *claim_text(struct arena *a, const json_t *claims, const char *name)
{
    return value_text(a, claim_find(claims, name));
}

json_t *claims_origin(struct arena *a, const json_t *claims)
{
    enum { PLATFORMS = 3 }; /* GitHub, GitLab, Kubernetes */
    static const struct {
        const char *member, *claims[PLATFORMS];
    } sources[] = {
        { "issuer", { "iss" } },
        { "subject", { "sub" } },
        { "repository", { "repository", "project_path" } },
        { "commit", { "sha" } },
        { "ref", { "ref_path", "ref" } },
        { "workflow", { "workflow_ref", "ci_config_ref_uri", "workflow" } },
        { "run", { "run_id", "pipeline_id", "kubernetes.io.pod.name" } },
    };
    json_t *origin = json_in(a, json_object());

    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        const char *text = NULL;
        for (unsigned k = 0; !text && k < PLATFORMS && sources[i].claims[k]; k++)
            text = claim_text(a, claims, sources[i].claims[k]);
        if (text)
            json_object_set_new(origin, sources[i].member, json_text_foreign(text, strnlen(text, 300)));
    }
    return origin;
}

/* --- conditions --- */

/* GitHub and GitLab never give two owners or projects names that differ only in case, and people type either
 * spelling. Claims that contain a branch or an environment stay exact, because those can differ in case. */
static bool ignores_case(const char *claim)
{
    return strcmp(claim, "repository") == 0 || strcmp(claim, "repository_owner") == 0 ||
           strcmp(claim, "project_path") == 0 || strcmp(claim, "namespace_path") == 0;
}

static bool is_same(unsigned char a, unsigned char b, bool any_case)
{
    return any_case ? tolower(a) == tolower(b) : a == b;
}

/* After a mismatch, the last star takes one more byte. */
static bool pattern_fits(const char *pattern, const char *text, bool any_case)
{
    const char *star = NULL, *resume = text;

    while (*text) {
        if (*pattern == '*') {
            star = pattern++;
            resume = text;
        } else if (is_same((unsigned char)*pattern, (unsigned char)*text, any_case)) {
            pattern++;
            text++;
        } else if (star) {
            pattern = star + 1;
            text = ++resume;
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}

static bool any_fits(const json_t *patterns, const char *text, bool any_case)
{
    const json_t *pattern;
    size_t i;

    json_array_foreach (patterns, i, pattern)
        if (text && pattern_fits(json_string_value(pattern), text, any_case))
            return true;
    return false;
}

/* Of a list, such as GitLab's groups_direct, one item must fit. */
static bool claim_fits(struct arena *a, const json_t *patterns, const json_t *value, bool any_case)
{
    const json_t *item;
    size_t i;

    json_array_foreach (value, i, item)
        if (any_fits(patterns, value_text(a, item), any_case))
            return true;
    return any_fits(patterns, value_text(a, value), any_case);
}

/* On GitHub this event runs a workflow with the repository's identity for a stranger's pull request. */
static bool is_for_strangers(struct arena *a, const json_t *conditions, const json_t *claims)
{
    const char *event = claim_text(a, claims, "event_name");

    return event && strcmp(event, "pull_request_target") == 0 && !json_object_get(conditions, "event_name");
}

unsigned conditions_failing(struct arena *a, const json_t *conditions, const json_t *claims, struct why *why)
{
    unsigned failing = 0;
    const char *name;
    json_t *patterns;

    json_object_foreach ((json_t *)conditions, name, patterns) {
        const json_t *value = claim_find(claims, name);
        const char *text = value_text(a, value);
        if (claim_fits(a, patterns, value, ignores_case(name)) || failing++)
            continue;
        if (text)
            fail(why, ERR_UNAUTHORIZED, "the claim '%.40s' is '%.60s', but must be %.60s", name, text,
                 json_text(a, json_incref(patterns)));
        else if (json_is_array(value))
            fail(why, ERR_UNAUTHORIZED, "the claim '%.40s' does not contain any of %.100s", name,
                 json_text(a, json_incref(patterns)));
        else
            fail(why, ERR_UNAUTHORIZED, "the claim '%.60s' is missing", name);
    }
    if (is_for_strangers(a, conditions, claims) && !failing++)
        fail(why, ERR_UNAUTHORIZED,
             "the claim 'event_name' is 'pull_request_target', which the rule must allow explicitly");
    return failing;
}

/* --- can a pattern ever fit? Otherwise the mistake shows only when a release fails --- */

#define GITHUB "https://token.actions.githubusercontent.com"
#define GITLAB "https://gitlab.com"

static bool fits_number(const char *pattern)
{
    return !pattern[strspn(pattern, "0123456789*")];
}

static bool fits_owner(const char *pattern)
{
    return !strpbrk(pattern, "/:@");
}

static bool fits_project(const char *pattern)
{
    return strpbrk(pattern, "/*") && !strpbrk(pattern, ":@") && !pattern_fits("*.git", pattern, false);
}

static bool fits_ref(const char *pattern)
{
    size_t fixed = strcspn(pattern, "*");

    return strncmp(pattern, "refs/", pattern[fixed] && fixed < 5 ? fixed : 5) == 0;
}

/* Other issuers may use the same names for other things. NULL: only GitLab has the claim, on any host. */
static const struct claim_form {
    const char *issuer, *claim;
    bool (*fits)(const char *pattern);
    const char *example;
} claim_forms[] = {
    { GITHUB, "repository_id", fits_number, "4711" },
    { GITHUB, "repository_owner_id", fits_number, "4711" },
    { GITHUB, "repository_owner", fits_owner, "acme" },
    { GITHUB, "repository", fits_project, "acme/app" },
    { GITHUB, "ref", fits_ref, "refs/heads/main" },
    { GITLAB, "project_id", fits_number, "4711" },
    { GITLAB, "namespace_id", fits_number, "4711" },
    { NULL, "project_path", fits_project, "acme/app" },
};

enum err conditions_check(const char *issuer, const json_t *conditions, struct why *why)
{
    for (size_t k = 0; k < sizeof claim_forms / sizeof *claim_forms; k++) {
        const struct claim_form *form = &claim_forms[k];
        const json_t *pattern;
        size_t i;
        if (form->issuer && strcmp(issuer, form->issuer) != 0)
            continue;
        json_array_foreach (json_object_get(conditions, form->claim), i, pattern)
            if (!form->fits(json_string_value(pattern)))
                return fail_input(why, CULPRIT("claims.%s", form->claim),
                                  "'claims': '%s' can never match '%.100s'; expected a value like %s",
                                  form->claim, json_string_value(pattern), form->example);
    }
    return OK;
}

/* --- does a rule name an owner? Everybody on a public platform has the same issuer --- */

/* A pattern of `claim` names an owner if it has no star, or if it begins with `prefix`, a name and `end`. */
static const struct owner_claim {
    const char *claim, *prefix;
    char end;
    enum owner_named kind;
} owner_claims[] = {
    { "repository_id", NULL, 0, OWNER_BY_ID },
    { "repository_owner_id", NULL, 0, OWNER_BY_ID },
    { "project_id", NULL, 0, OWNER_BY_ID },
    { "namespace_id", NULL, 0, OWNER_BY_ID },
    { "oidc.circleci.com/project-id", NULL, 0, OWNER_BY_ID },
    { "repositoryUuid", NULL, 0, OWNER_BY_ID },
    { "workspaceUuid", NULL, 0, OWNER_BY_ID },
    { "kubernetes.io.serviceaccount.uid", NULL, 0, OWNER_BY_ID },
    { "kubernetes.io.namespace", NULL, 0, OWNER_BY_ID }, /* only the cluster's operators give it away */
    { "sub", "system:serviceaccount:", ':', OWNER_BY_ID },
    { "sub", "repo:", '/', OWNER_BY_NAME },
    { "sub", "project_path:", '/', OWNER_BY_NAME },
    { "sub", NULL, 0, OWNER_BY_NAME },
    { "repository", "", '/', OWNER_BY_NAME },
    { "repository_owner", NULL, 0, OWNER_BY_NAME },
    { "workflow_ref", "", '/', OWNER_BY_NAME },
    { "project_path", "", '/', OWNER_BY_NAME },
    { "namespace_path", "", '/', OWNER_BY_NAME },
    { "organization_slug", NULL, 0, OWNER_BY_NAME },
};

static bool names_owner(const struct owner_claim *o, const char *pattern)
{
    if (!o->prefix)
        return !strchr(pattern, '*');
    if (strncmp(pattern, o->prefix, strlen(o->prefix)) != 0)
        return false;
    const char *owner = pattern + strlen(o->prefix);
    size_t length = strcspn(owner, (const char[]){ o->end, '*', '\0' });
    return length > 0 && owner[length] != '*';
}

static enum owner_named owner_in(const char *claim, const char *pattern)
{
    for (size_t i = 0; i < sizeof owner_claims / sizeof *owner_claims; i++)
        if (strcmp(owner_claims[i].claim, claim) == 0 && names_owner(&owner_claims[i], pattern))
            return owner_claims[i].kind;
    return OWNER_MISSING;
}

/* All conditions must hold, so the best one counts. One pattern suffices, so of those the worst counts. */
enum owner_named conditions_owner(const json_t *conditions)
{
    enum owner_named best = OWNER_MISSING;
    const char *claim;
    json_t *patterns, *pattern;
    size_t i;

    json_object_foreach ((json_t *)conditions, claim, patterns) {
        enum owner_named worst = OWNER_BY_ID;
        json_array_foreach (patterns, i, pattern) {
            enum owner_named named = owner_in(claim, json_string_value(pattern));
            worst = named < worst ? named : worst;
        }
        best = worst > best ? worst : best;
    }
    return best;
}
