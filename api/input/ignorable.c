/* SPDX-License-Identifier: Apache-2.0 */
/* Decides about input that a release has ignored. Programs may send it, so it gets only a warning, unless the
 * request would then delete or grant more than its sender has asked for. */
#include <ctype.h>
#include <string.h>

#include "api/input/input.h"

/* The words of these lists are in lower case, without '_', '-' and a final 's'. */
#define DRY_RUN_WORDS " dryrun dry isdryrun preview simulate whatif noop validateonly checkonly checkmode "
#define LIMIT_WORDS                                                                                          \
    " repository repositorie repo path prefix folder file package artifact version tag digest format"        \
    " pattern match filter only include exclude except olderthan before keep ifempty scope permission role"  \
    " action readonly expire expireat expiresat expiresin expiresinday expiry expiration ttl lifetime day"   \
    " until disable disabled locked "
#define SWITCH_WORDS " enabled active " /* these limit by being false */

static bool is_listed(const char *words, const char *key)
{
    char word[32] = " ";
    size_t n = 1;

    for (; *key && n < sizeof word - 2; key++)
        if (isalnum((unsigned char)*key))
            word[n++] = (char)tolower((unsigned char)*key);
    word[word[n - 1] == 's' ? n - 1 : n] = ' ';
    return strstr(words, word) != NULL;
}

/* RFC 7240, section 4.4. */
static bool is_strict(const struct http_request *req)
{
    for (const struct http_header *h = req->headers; h < req->headers + req->header_count; h++)
        if (strcasecmp(h->name, "prefer") == 0 &&
            (strcasestr(h->value, "handling=strict") || strcasestr(h->value, "handling=\"strict\"")))
            return true;
    return false;
}

static bool is_in_path(const struct http_request *req, const char *text)
{
    for (size_t i = 0; text && i < sizeof req->params / sizeof *req->params; i++)
        if (req->params[i] && strcmp(req->params[i], text) == 0)
            return true;
    return false;
}

static bool resembles_needed_key(struct arena *a, const struct schema_member *unknown)
{
    const char *meant = schema_key_meant(a, unknown);

    return meant && !json_flag_at(json_object_get(unknown->properties, meant), "x-harmless");
}

/* True if the request must not run without the unknown member. May improve the message. */
static bool unknown_matters(struct input_check *c, const struct schema_member *unknown)
{
    struct http_request *req = c->req;
    const char *key = unknown->key, *other_part = c->is_query ? "body" : "query";
    const json_t *value = json_object_get(unknown->object, key);
    const struct schema_member elsewhere = {
        .object = c->is_query ? req->call->body : req->call->query,
        .properties = json_object_get(json_object_get(req->call->description, other_part), "properties"),
        .key = key,
    };
    bool is_off = json_is_false(value) || strcasecmp(json_get_text(unknown->object, key), "false") == 0;
    bool is_dry_run = is_listed(DRY_RUN_WORDS, key);

    if (json_is_null(value) || (is_dry_run && is_off) || json_object_get(elsewhere.object, key))
        return false;
    if (resembles_needed_key(&req->arena, unknown))
        return true;
    if (resembles_needed_key(&req->arena, &elsewhere)) {
        fail(&c->check.why, ERR_BAD_REQUEST, "'%.60s' is not a key of the %s; send '%s' in the %s", key,
             c->is_query ? "query" : "body", schema_key_meant(&req->arena, &elsewhere), other_part);
        return true;
    }
    bool is_dangerous = req->method == HTTP_M_DELETE || json_flag_at(req->call->description, "dangerous");
    bool is_limit = is_listed(is_off ? SWITCH_WORDS : LIMIT_WORDS, key);
    return is_dry_run || (is_dangerous && is_limit && !is_in_path(req, json_string_value(value)));
}

bool input_may_ignore(struct schema_check *check, const struct schema_member *member)
{
    struct input_check *c = container_of(check, struct input_check, check);
    bool is_known = json_object_get(member->properties, member->key) != NULL;
    bool only_reads = c->req->method == HTTP_M_GET || c->req->method == HTTP_M_HEAD;
    bool is_repeated = c->is_query && is_known && json_is_array(json_object_get(member->object, member->key));

    if (is_repeated)
        fail(&check->why, ERR_BAD_REQUEST, "'%.60s' is given more than once", member->key);
    if ((!is_known && !only_reads && unknown_matters(c, member)) || is_strict(c->req))
        return false;
    reply_warn(c->req, "%s: %s", is_repeated ? "only the first value counts" : "ignored", check->why.text);
    return true;
}
