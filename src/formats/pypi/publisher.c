/* SPDX-License-Identifier: Apache-2.0 */
/* Trusted publishing. Clients ask at the root of the host, so they do not name the repository. */
#include <string.h>

#include "pantera/auth/trust.h"
#include "pantera/base/json.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/pypi/pypi.h"

static void refuse(struct http_request *req, enum err e, const struct why *why)
{
    const char *text = why_text(why, e);

    if (e == ERR_UNAUTHORIZED || e == ERR_FORBIDDEN)
        reply_done(req, 422,
                   json_pack("{s:s, s:[{s:s, s:o}]}", "message", "Token request failed", "errors", "code",
                             "invalid-publisher", "description", json_text_foreign(text, strlen(text))));
    else
        reply_fail(req, e, why);
}

static void audience_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *audience = trust_audience(req, "pypi");
    struct why why;

    if (audience)
        reply_json(req, 200, json_pack("{s:s}", "audience", audience));
    else
        reply_refuse(
            req,
            fail(&why, ERR_NOT_FOUND,
                 "trusted publishing is not set up: no trust rule grants access to a PyPI repository"),
            &why);
}

static void on_minted(struct http_request *req, enum err e, const struct why *why,
                      const struct token_order *token)
{
    if (e)
        refuse(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:b, s:s, s:I}", "success", true, "token", token->token, "expires",
                             (json_int_t)(token->expires_ms / 1000)));
}

static void mint_body(struct http_request *req, const json_t *body)
{
    trust_exchange(req, &(struct trust_asked){ .token = json_get_text(body, "token"), .format = "pypi" },
                   on_minted);
}

static void token_mint(struct http_request *req, const struct repo *repo, const char *const *values)
{
    account_route_body(req, mint_body);
}

static void on_burnt(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        refuse(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "success", true));
}

static void burn_body(struct http_request *req, const json_t *body)
{
    trust_end(req, json_get_text(body, "token"), on_burnt);
}

static void token_burn(struct http_request *req, const struct repo *repo, const char *const *values)
{
    account_route_body(req, burn_body);
}

const struct account_route pypi_account_routes[] = {
#include "src/formats/pypi/routes.def"
    { 0 },
};
