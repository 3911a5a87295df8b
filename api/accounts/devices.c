/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera login --browser`: the flow of RFC 8628, with the bodies and errors of this API. The person signs
 * in to the console in any way, also with a provider, and allows the device there. */
#include "api/internal.h"

/* RFC 8628 §5.1: codes are short, so guesses must be limited. False: the 429 response has been sent. */
static bool within_rate(struct http_request *req)
{
    static const struct rate rate = { "devices", 60, 600, RATE_SILENT };
    struct why why;
    enum err e = auth_rate(req, &rate, req->user, &why);
    if (e)
        reply_fail(req, e, &why);
    return !e;
}

/* --- the device --- */

static void begun(struct http_request *req, enum err e, const struct why *why, const struct device_code *made)
{
    http_set_header(req, "Cache-Control", "no-store");
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:s, s:s, s:i}", "device_code", made->secret, "user_code", made->code,
                             "expires_in", DEVICE_SECONDS));
}

void devices_post(struct http_request *req)
{
    if (within_rate(req))
        account_device_begin(req, DEVICE_SESSION, json_get_text(req->call->body, "client"), begun);
}

static void asked(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_AGAIN)
        reply_done(req, 202, NULL);
    else if (e)
        reply_fail(req, e, why);
    else
        session_begin(req, req->principal, NULL);
}

void devices_token_post(struct http_request *req)
{
    account_device_ask(req, DEVICE_SESSION, json_get_text(req->call->body, "device_code"), asked);
}

/* --- the person --- */

void devices_get(struct http_request *req)
{
    const char *client;
    struct why why;
    if (!within_rate(req))
        return;
    enum err e = account_device_client(req, DEVICE_SESSION, req->params[0], &client, &why);
    if (e)
        reply_refuse(req, e, &why);
    else
        reply_json(req, 200, json_pack("{s:s}", "client", client));
}

void devices_put(struct http_request *req)
{
    if (within_rate(req))
        account_device_answer(req, DEVICE_SESSION, req->params[0], json_flag_at(req->call->body, "allow"),
                              reply_changed);
}
