/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers who still sends API tokens that have expired, were revoked or are suspended. Only genuine tokens
 * get here, so strangers cannot add entries. The process counts in memory, and the periodic operation
 * dashboard.flush stores the counts (pantera/meta/accounts/rejected_token.h). */
#include <pthread.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/rejected_token.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/downloads/record.h"
#include "src/auth/internal.h"

enum { CLIENT_BYTES_MAX = 100 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *pending; /* by token and address; NULL: none */

/* NULL if the token is valid. Then only a short-lived copy of it has expired, as docker's tokens do. */
static const char *token_state(struct auth *a, struct arena *arena, const struct principal *p)
{
    int64_t now_ms = clock_wall_ms();
    bool has_expired = p->expires_ms && p->expires_ms <= now_ms;
    struct token row;

    if (token_get(a->o.reader, arena, p->name, p->token_id, &row, NULL) != OK)
        return has_expired ? "expired" : "revoked";
    if (row.revoked)
        return "revoked";
    if (row.expires_ms && row.expires_ms <= now_ms)
        return "expired";
    if (has_expired)
        return NULL;
    return p->suspended_ms && p->suspended_ms <= now_ms ? "suspended" : "revoked";
}

static void rejection_count(struct auth *a, struct http_request *req, const struct principal *p,
                            const char *state)
{
    const char *address = req->peer && download_addresses_wanted(a->o.reader) ? req->peer : "";
    const char *key = arena_printf(&req->arena, "%s %s", p->token_id, address);
    const char *client = http_header(req, "user-agent");

    if (!client)
        client = "";
    pthread_mutex_lock(&lock);
    if (!pending)
        pending = json_object();
    json_int_t count = json_integer_value(json_object_get(json_object_get(pending, key), "count"));
    if (count > 0 || json_object_size(pending) < REJECTED_TOKENS_PER_FLUSH)
        json_object_set_new(pending, key,
                            json_pack("{s:s, s:s, s:s, s:s, s:o, s:I}", "id", p->token_id, "address", address,
                                      "user", p->name, "state", state, "client",
                                      json_text_foreign(client, strnlen(client, CLIENT_BYTES_MAX)), "count",
                                      count + 1));
    pthread_mutex_unlock(&lock);
}

void token_owner_record(struct http_request *req, const struct principal *p)
{
    req->record.token_owner = p->anonymous ? NULL : arena_strdup(&req->arena, p->name);
    req->record.token_id = arena_strdup_or_null(&req->arena, p->token_id);
}

void token_rejection_record(struct auth *a, struct http_request *req, const struct principal *p,
                            const struct why *why)
{
    bool is_counted = req->record.token_problem != NULL;

    token_owner_record(req, p);
    /* A node that is behind may not know a new token yet. */
    if (req->began_stale || !cluster_current(a->o.cluster))
        return;
    req->record.token_problem = arena_strdup(&req->arena, why->text);
    if (is_counted || p->via != TOKEN_API || !p->token_id)
        return;
    const char *state = token_state(a, &req->arena, p);
    if (state)
        rejection_count(a, req, p, state);
}

json_t *token_rejections_take(void)
{
    json_t *list = json_array(), *entry;
    const char *key;

    pthread_mutex_lock(&lock);
    json_t *taken = pending;
    pending = NULL;
    pthread_mutex_unlock(&lock);
    json_object_foreach (taken, key, entry)
        json_array_append(list, entry);
    json_decref(taken);
    return list;
}
