/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pakx/device.c: `pakx login` on a device without a browser (RFC 8628; pantera/auth/account.h).
 * The client shows a URL and a code. A person opens the URL, signs in, and allows the device. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/pakx/pakx.h"

static const struct rate device_rate = { "pakx device", 60, 60, RATE_STANDARD };

/* --- the client's requests --- */

static void begun(struct http_request *req, enum err e, const struct why *why, const struct device_code *made)
{
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    const char *page = arena_printf(&req->arena, "%s/device", registry_base(req, NULL));
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 200,
               json_pack("{s:s, s:s, s:s, s:s++, s:i, s:i}", "device_code", made->secret, "user_code",
                         made->code, "verification_uri", page, "verification_uri_complete", page,
                         "?user_code=", made->code, "expires_in", DEVICE_SECONDS, "interval",
                         DEVICE_INTERVAL));
}

static void begin(struct http_request *req, json_t *body)
{
    const char *host = json_string_value(json_object_get(body, "clientHostname"));
    const char *os = json_string_value(json_object_get(body, "clientOs"));

    account_device_begin(req, DEVICE_TOKEN,
                         arena_printf(&req->arena, "%.70s (%.70s)", host ? host : "a device", os ? os : "?"),
                         begun);
}

static void asked(struct http_request *req, enum err e, const struct why *why,
                  const struct token_order *token)
{
    const char *status = e == ERR_FORBIDDEN   ? "denied"
                         : e == ERR_NOT_FOUND ? "expired"
                         : token              ? "success"
                                              : "pending";

    http_set_header(req, "Cache-Control", "no-store");
    if (e && e != ERR_AGAIN && e != ERR_FORBIDDEN && e != ERR_NOT_FOUND)
        reply_fail(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:s, s:s*}", "status", status, "token", token ? token->token : NULL));
}

static void entered(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        asked(req, e, why, NULL);
    else
        account_secret(req, PAKX_TOKEN, "pakx login", DAYS_LONGEST, asked);
}

static void poll(struct http_request *req, json_t *body)
{
    const char *secret = json_string_value(json_object_get(body, "device_code"));

    if (!secret)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"device_code\": string}");
    else
        account_device_ask(req, DEVICE_TOKEN, secret, entered);
}

static void read_within_rate(struct http_request *req, void (*then)(struct http_request *req, json_t *body))
{
    struct why why;
    enum err e = auth_rate(req, &device_rate, NULL, &why);

    if (e)
        reply_fail(req, e, &why);
    else
        pakx_body(req, then);
}

void pakx_device_begin(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    read_within_rate(req, begin);
}

void pakx_device_poll(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    read_within_rate(req, poll);
}

/* --- the person's page --- */

/* No scripts, and the form leads only to this server. */
#define POLICY                                                                                               \
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors "   \
    "'none'"

static const char *escaped(struct http_request *req, const char *text)
{
    struct arena *a = &req->arena;

    text = text_replace(a, text, "&", "&amp;");
    text = text_replace(a, text, "<", "&lt;");
    return text_replace(a, text, "\"", "&quot;");
}

static void page(struct http_request *req, const char *text, const char *form)
{
    const char *html =
        arena_printf(&req->arena,
                     "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Sign in a "
                     "device</title><style>body{font:1.1em sans-serif;max-width:32em;margin:4em "
                     "auto}button,input{font:inherit;padding:.4em 1em}</style><p>%s</p>%s</html>",
                     text, form);

    http_set_header(req, "Content-Security-Policy", POLICY);
    http_set_header(req, "Cache-Control", "no-store");
    http_reply(req, 200, "text/html; charset=utf-8", html, strlen(html));
}

void pakx_device_page(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *code = query_get(&req->arena, req->query, "user_code"), *client;
    struct why why;

    (void)repo, (void)values;
    if (!code)
        page(req, "Enter the code shown on your device.",
             "<form><input name=\"user_code\" autofocus> <button>Continue</button></form>");
    else if (account_device_client(req, DEVICE_TOKEN, code, &client, &why))
        page(req, why.text, "<form><button>Try again</button></form>");
    else
        page(req,
             arena_printf(&req->arena,
                          "Authorize the device at <b>%s</b> with the code <b>%s</b>? It will get a token "
                          "with all permissions of <b>%s</b> on packages. Allow this only if you "
                          "just ran pakx login on that device.",
                          escaped(req, client), escaped(req, code), escaped(req, req->user)),
             arena_printf(&req->arena,
                          "<form method=\"post\"><input type=\"hidden\" name=\"user_code\" value=\"%s\">"
                          "<button name=\"answer\" value=\"allow\">Allow</button> "
                          "<button name=\"answer\" value=\"deny\">Deny</button></form>",
                          escaped(req, code)));
}

static void answered(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        page(req, "Done. You can close this page.", "");
}

static void on_form(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    const char *code = e ? NULL : query_get(&req->arena, data, "user_code");
    const char *answer = e ? NULL : query_get(&req->arena, data, "answer");

    (void)size, (void)arg;
    if (e)
        reply_fail(req, e, NULL);
    else if (!code || !answer)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected user_code=...&answer=allow or deny");
    else
        account_device_answer(req, DEVICE_TOKEN, code, strcmp(answer, "allow") == 0, answered);
}

/* A page of another site can't send this form with the browser's credentials: auth_guard refuses that. */
void pakx_device_answer(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_body_collect(req, KIB(4), on_form, NULL);
}
