/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of a sign-in: asks the userinfo endpoint (OIDC Core §5.3) for claims that the verified
 * id_token lacks, and gives the user's identity to the caller.
 *
 * A failure of the endpoint fails the sign-in if the name or the roles depend on the answer. Otherwise a
 * short outage would name a new user after `sub` for good, or take a user's roles away. */
#include <string.h>

#include "pantera/base/log.h"
#include "src/auth/oidc/oidc_flow.h"

static void finish(struct flow *f, const json_t *userinfo)
{
    const struct claim_sources claims = { .token = f->claims, .userinfo = userinfo };
    struct sso_identity who = claims_identity(&f->arena, &f->provider, &claims);
    if (provider_uses_groups(&f->provider) && !json_array_size(who.groups) &&
        claims_groups_withheld(&f->provider, f->claims))
        log_warn("auth",
                 "provider %s omitted the groups of '%.100s' from the id_token (group overage), so the user "
                 "is treated as having no groups; configure the provider to send only the groups assigned to "
                 "this application",
                 f->provider.type, who.name);
    f->exchanged(f->req, OK, NULL, &who);
    flow_free(f);
}

static void finish_without(struct flow *f, const struct why *why)
{
    log_warn("auth", "provider %s: userinfo failed, so the sign-in uses only the id_token: %s",
             f->provider.type, why->text);
    finish(f, NULL);
}

/* AD FS and Entra refuse access tokens that they have issued for another resource. A retry cannot help. */
static bool refuses_for_good(int status)
{
    return status / 100 == 4 && status != 408 && status != 429;
}

static void on_userinfo(struct flow *f, json_t *body)
{
    struct why why = { "" };
    int status = f->call.status;
    if (status != 200 || !json_is_object(body)) {
        fail(&why, ERR_UPSTREAM, "userinfo at %.120s: status %d%s", f->call.url, status,
             status == 200 ? ", but not a JSON object" : "");
        /* flow_userinfo sets on_no_answer if the sign-in can do without the endpoint. */
        if (f->on_no_answer || refuses_for_good(status))
            finish_without(f, &why);
        else
            flow_fail(f, ERR_UPSTREAM, &why);
    } else if (!json_equal(json_object_get(body, "sub"), json_object_get(f->claims, "sub"))) { /* §5.3.2 */
        flow_fail(
            f,
            fail(&why, ERR_UNAUTHORIZED, "userinfo: the subject does not match the subject of the id_token"),
            &why);
    } else {
        finish(f, body);
    }
}

/* RFC 6749 §A.12. A line break in the token would add a header to the request. */
static bool fits_header(const char *token)
{
    for (const char *c = token; *c; c++)
        if (*c < ' ' || *c > '~')
            return false;
    return *token != 0;
}

void flow_userinfo(struct flow *f, const struct fetched *d)
{
    struct arena *a = &f->arena;
    enum claims_lack lack = claims_lacking(&f->provider, f->claims);
    if (lack == CLAIMS_LACK_NOTHING || !f->provider.userinfo || !d->userinfo_url ||
        !fits_header(f->access_token)) {
        finish(f, NULL);
        return;
    }
    const char **headers = arena_alloc(a, 3 * sizeof *headers);
    headers[0] = "Accept: application/json";
    headers[1] = arena_printf(a, "Authorization: Bearer %s", f->access_token);
    headers[2] = NULL;
    f->on_no_answer = lack == CLAIMS_LACK_ESSENTIAL ? NULL : finish_without;
    flow_call(f, "GET", arena_strdup(a, d->userinfo_url), headers, NULL, on_userinfo);
}
