/* SPDX-License-Identifier: Apache-2.0 */
/* A superseded node may accept credentials that have been revoked since. So it gives out no files and no
 * packages, whoever asks. It keeps only the routes that an operator needs to sign in, to compare the two
 * histories, and to choose one. Those routes check permissions as usual. */
#include "api/operate/superseded.h"

#include "api/handlers.h"
#include "pantera/registry/owner.h"

static void (*const handlers[])(struct http_request *req) = {
    /* signing in */
    auth_token_post, auth_refresh_post, auth_session_delete, auth_me_get, users_password, auth_providers_get,
    auth_redirect_get, auth_callback_post, devices_post, devices_get, devices_put, devices_token_post,
    /* looking */
    health_get, metrics_get, cluster_get, cluster_view_get, periodic_list, backups_continuous_get, audit_get,
    /* choosing; a takeover needs a majority and the disputed locations */
    takeover_post, cluster_recover_post, storage_adoption_post
};

bool route_serves_superseded(const struct api_route *route)
{
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++)
        if (route->handler == handlers[i])
            return true;
    return false;
}

bool superseded_reject(struct http_request *req)
{
    if (owner_standing(worker_of(req)) != STANDING_SUPERSEDED)
        return false;
    reply_fail_text(req, ERR_UNAVAILABLE, "%s", SUPERSEDED_TEXT);
    return true;
}
