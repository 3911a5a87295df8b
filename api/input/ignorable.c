/* SPDX-License-Identifier: Apache-2.0 */
/* Handles input that an earlier release accepted and ignored. Existing programs may still send it, so it gets
 * only a warning. It is refused if ignoring it would delete or grant more than the sender has asked for.
 *
 * The schema check calls input_may_ignore for each such key. Unless the request only reads, an unknown key
 * matters if it looks like a misspelled or misplaced known key, or like a *restraint*: a request for a dry
 * run, or a limit on what the route deletes or grants. The lists below have the words that suggest one. */
#include <ctype.h>
#include <string.h>

#include "api/input/input.h"

/* The words of these lists are in lower case, without '_', '-' and a final 's'. */
#define DRY_RUN_WORDS " dryrun dry isdryrun preview simulate whatif noop validateonly checkonly checkmode "
#define PLACE_WORDS                                                                                          \
    " repository repositorie repo package artifact path prefix pattern only limit exclude except "
#define DELETION_WORDS                                                                                       \
    PLACE_WORDS "folder file version tag digest format match filter include olderthan before keep keepdata " \
                "ifempty empty check "
#define GRANT_WORDS                                                                                          \
    PLACE_WORDS "scope permission role action deny readonly expire expireat expiresat expiresin expiry "     \
                "expiration ttl lifetime day hour until disable disabled locked "
#define SWITCH_WORDS " enabled active deletefile deletedata " /* these limit by being false */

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

/* "allowed_repositories" and "allowedRepositories" are about repositories. */
static const char *last_word(const char *key)
{
    const char *word = key + strlen(key);

    while (word > key && islower((unsigned char)*--word))
        ;
    return word;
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

static bool is_off(const json_t *value)
{
    return json_is_false(value) ||
           (json_is_string(value) && strcasecmp(json_string_value(value), "false") == 0);
}

/* True for a dry run, and for a limit of what the route deletes or grants, also in {"options": {...}}. */
static bool is_restraint(const struct http_request *req, const char *key, const json_t *value)
{
    const char *effect = json_get_text(req->call->description, "effect"), *inner;
    bool deletes = req->method == HTTP_M_DELETE || strcmp(effect, "deletes") == 0;
    const char *limits = deletes ? DELETION_WORDS : GRANT_WORDS;
    json_t *member;

    json_object_foreach ((json_t *)value, inner, member)
        if (!json_is_object(member) && is_restraint(req, inner, member))
            return true;
    if (!is_off(value) && is_listed(DRY_RUN_WORDS, key))
        return true;
    if ((!deletes && !*effect) || is_in_path(req, json_string_value(value)))
        return false;
    return is_off(value) ? is_listed(SWITCH_WORDS, key)
                         : is_listed(limits, key) || is_listed(limits, last_word(key));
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
    bool is_real_run = is_listed(DRY_RUN_WORDS, key) && is_off(value);

    if (json_is_null(value) || is_real_run || json_object_get(elsewhere.object, key))
        return false;
    if (resembles_needed_key(&req->arena, unknown))
        return true;
    if (resembles_needed_key(&req->arena, &elsewhere)) {
        fail(&c->check.why, ERR_BAD_REQUEST, "'%.60s' is not valid in the %s; send '%s' in the %s", key,
             c->is_query ? "query" : "body", schema_key_meant(&req->arena, &elsewhere), other_part);
        return true;
    }
    return is_restraint(req, key, value);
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
    reply_warn(c->req, "%s: %s", is_repeated ? "only the first value is used" : "ignored", check->why.text);
    return true;
}
