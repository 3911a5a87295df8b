/* SPDX-License-Identifier: Apache-2.0 */
/* /old-server: the registry that checks the first password of users who have moved in, and until when. */
#include "pantera/auth/old_server.h"

#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"
#include "pantera/client.h"
#include "pantera/meta/setting.h"

enum { PAGE = 1000 };

static json_t *awaited_users(struct http_request *req)
{
    json_t *names = json_array();
    struct user_query query = { .limit = PAGE };
    struct user *users;
    unsigned count = PAGE;
    int64_t total;

    for (; count == PAGE; query.offset += PAGE) {
        user_list(worker_of(req)->reader, &req->arena, &query, &users, &count, &total);
        for (unsigned i = 0; i < count; i++)
            if (users[i].enabled && old_server_awaits(&users[i]))
                json_array_append_new(names, json_string(users[i].name));
    }
    return names;
}

void old_server_get(struct http_request *req)
{
    const json_t *setting = json_in(&req->arena, setting_get(worker_of(req)->reader, OLD_SERVER_SETTING));
    int64_t until_ms = json_integer_value(json_object_get(setting, "until_ms"));
    char until[32];

    reply_json(req, 200,
               json_pack("{s:O?, s:s?, s:b, s:o}", "url", json_object_get(setting, "url"), "until",
                         until_ms ? clock_rfc3339(until_ms, until) : NULL, "active",
                         until_ms > clock_wall_ms(), "waiting", awaited_users(req)));
}

static void period_save(struct http_request *req, json_t *patch)
{
    api_propose(req, "setting.merge",
                json_pack("{s:s, s:o, s:s}", "name", OLD_SERVER_SETTING, "patch", patch, "by",
                          principal_of(req)->name),
                api_done_204);
}

/* GET shows when the period ends, but not its length. Sending that response back must not restart it. */
static void period_keep(struct http_request *req)
{
    const json_t *setting = json_in(&req->arena, setting_get(worker_of(req)->reader, OLD_SERVER_SETTING));

    if (strcmp(json_get_text(setting, "url"), json_get_text(req->call->body, "url")) == 0)
        reply_done(req, 204, NULL);
    else
        reply_fail_input(req, "period", "'period' is required to set a new 'url'");
}

void old_server_put(struct http_request *req)
{
    json_t *body = req->call->body;
    struct why why = { "" };
    struct client_url url;
    int64_t period_ms;

    if (!json_object_get(body, "period"))
        period_keep(req);
    else if (client_url(&req->arena, NULL, json_get_text(body, "url"), &url, &why))
        reply_fail_input(req, "url", "'url' must be an http or https URL without a user name");
    else if (typed_duration_check("period", json_get_text(body, "period"), 1000, LIMIT_OLD_SERVER_MS,
                                  &period_ms, &why))
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else
        period_save(req, json_pack("{s:s, s:I}", "url", url.text, "until_ms",
                                   (json_int_t)clock_wall_ms() + (json_int_t)period_ms));
}

void old_server_delete(struct http_request *req)
{
    period_save(req, json_pack("{s:I}", "until_ms", (json_int_t)clock_wall_ms()));
}
