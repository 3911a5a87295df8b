/* SPDX-License-Identifier: Apache-2.0 */
/* POST /affected/contain: revokes credentials and blocks releases. It acts on exactly the items of the
 * request, which a person has seen and confirmed, and never searches for more.
 *
 * A release is blocked by its digests, which reach every copy under any name, and no namesake. Each
 * credential and digest is one ordinary operation, with its own entry in the audit log, and can be undone.
 * Credentials come first, so that nothing more can be published. A failed item does not stop the others. */
#include <string.h>

#include "api/affected/spread.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/threat_label.h"

struct containment {
    json_t *credentials, *releases; /* the request's items, which get their outcomes */
    const char *campaign;           /* as it is stored, or NULL */
    size_t position;                /* in both lists, one after the other */
    size_t step;                    /* of that item: a release has one for each digest */
    json_t *item;                   /* whose operation is running */
    const char *outcome;            /* of that operation, if it succeeds */
};

struct operation {
    const char *name, *outcome;
    json_t *args; /* NULL: there is nothing to do */
};

static struct credential_name credential_read(const json_t *item)
{
    struct credential_name id = { SUSPECT_TOKEN, json_get_text(item, "name"),
                                  json_string_at(item, "token_id") };

    while (id.kind < SUSPECT_TRUST_RULE &&
           strcmp(suspect_kind_name(id.kind), json_get_text(item, "kind")) != 0)
        id.kind++;
    return id;
}

/* Only disabling an account stops a stolen password, which may belong to a directory. */
static enum err credential_plan(struct http_request *req, const json_t *item, struct operation *ret,
                                struct why *why)
{
    const struct principal *caller = principal_of(req);
    struct credential_name id = credential_read(item);

    if (strcmp(credential_state(worker_of(req)->reader, &req->arena, id), STATE_ACTIVE) != 0)
        return OK;
    if (credential_is_own(id, caller->name, caller->token_id) && id.kind == SUSPECT_TOKEN)
        return fail(why, ERR_CONFLICT,
                    "you are signed in with this token; when you are done, run `pantera token revoke %s`",
                    id.token_id);
    if (credential_is_own(id, caller->name, caller->token_id))
        return fail(
            why, ERR_CONFLICT,
            "this is your own account; to revoke its password, sessions and tokens, run `pantera user "
            "passwd %.100s` on a clean machine",
            id.name);
    if (id.kind == SUSPECT_TOKEN)
        *ret = (struct operation){ "token.revoke", "revoked",
                                   json_pack("{s:s, s:s, s:s}", "user", id.name, "id", id.token_id, "type",
                                             "api") };
    else if (id.kind == SUSPECT_ACCOUNT)
        *ret = (struct operation){ "user.enable", "disabled",
                                   json_pack("{s:s, s:b}", "name", id.name, "enabled", false) };
    else
        *ret = (struct operation){ "trust.delete", "deleted", json_pack("{s:s}", "name", id.name) };
    return OK;
}

/* An earlier block keeps its reason and its campaigns, and loses its end and its exemptions. */
static void digest_plan(struct http_request *req, const struct containment *c, const char *digest,
                        struct operation *ret)
{
    struct digest_block block = digest_block_get(worker_of(req)->reader, &req->arena, digest);
    const char *reason = block.reason ? block.reason : json_get_text(req->call->body, "reason");

    if (block.is_complete && (!c->campaign || json_has_text(block.campaigns, c->campaign)))
        json_array_append_new(json_object_get(c->item, "blocks"), json_integer(block.id));
    else
        *ret = (struct operation){ "block.add", "blocked",
                                   json_pack("{s:s, s:s, s:s, s:s*}", "digest", digest, "reason", reason,
                                             "by", principal_of(req)->name, "campaign", c->campaign) };
}

static void failure_note(json_t *item, const struct why *why)
{
    json_object_set_new(item, "outcome", json_string("failed"));
    json_object_set_new(item, "message", json_text_foreign(why->text, strlen(why->text)));
}

static void containment_continue(struct http_request *req, struct containment *c);

static void on_proposed(struct http_request *req, enum err e, const struct why *why, json_t *result,
                        void *arg)
{
    struct containment *c = arg;

    /* The cluster takes no writes, or the caller was signed out. Either would fail the other items too. */
    if (e == ERR_UNAUTHORIZED || err_status(e) >= 500) {
        reply_fail(req, e, why);
        return;
    }
    if (e != OK) {
        failure_note(c->item, why);
    } else {
        if (!json_object_get(c->item, "message"))
            json_object_set_new(c->item, "outcome", json_string(c->outcome));
        if (json_object_get(c->item, "blocks"))
            json_array_append(json_object_get(c->item, "blocks"), json_object_get(result, "id"));
    }
    containment_continue(req, c);
}

/* Plans the next step, and moves past it. */
static struct operation step_plan(struct http_request *req, struct containment *c)
{
    size_t credential_count = json_array_size(c->credentials);
    struct operation operation = { 0 };
    struct why why;

    if (c->position < credential_count) {
        c->item = json_array_get(c->credentials, c->position++);
        if (credential_plan(req, c->item, &operation, &why) != OK)
            failure_note(c->item, &why);
        return operation;
    }
    c->item = json_array_get(c->releases, c->position - credential_count);
    const json_t *digests = json_object_get(c->item, "digests");
    if (c->step == 0)
        json_object_set_new(c->item, "blocks", json_array());
    digest_plan(req, c, json_string_value(json_array_get(digests, c->step++)), &operation);
    if (c->step == json_array_size(digests)) {
        c->position++;
        c->step = 0;
    }
    return operation;
}

static void containment_continue(struct http_request *req, struct containment *c)
{
    while (c->position < json_array_size(c->credentials) + json_array_size(c->releases)) {
        struct operation operation = step_plan(req, c);

        if (operation.args) {
            c->outcome = operation.outcome;
            auth_propose(req, operation.name, operation.args, on_proposed, c);
            return;
        }
        if (!json_object_get(c->item, "outcome"))
            json_object_set_new(c->item, "outcome", json_string("unchanged"));
    }
    /* "unchanged" comes from the replica, so the response needs the lease. */
    reply_json(req, 200, json_pack("{s:O, s:O}", "credentials", c->credentials, "releases", c->releases));
}

static bool has_valid_digests(const json_t *release)
{
    const json_t *digests = json_object_get(release, "digests"), *digest;
    unsigned char sha256[32];
    size_t i;

    json_array_foreach (digests, i, digest)
        if (!json_is_string(digest) || !digest_decode(json_string_value(digest), sha256))
            return false;
    return json_array_size(digests) > 0;
}

/* A mistake in the request must be found before the first credential is revoked. */
static enum err request_check(struct http_request *req, const char **ret_campaign, struct why *why)
{
    const json_t *body = req->call->body, *item;
    size_t i;

    if (strpbrk(json_get_text(body, "reason"), "\r\n") || strlen(json_get_text(body, "reason")) > 500)
        return fail_input(why, "reason", "'reason' must be one line of at most 500 bytes");
    json_array_foreach (json_object_get(body, "credentials"), i, item) {
        struct credential_name id = credential_read(item);
        if ((id.kind == SUSPECT_TOKEN) != (id.token_id != NULL))
            return fail_input(why, "token_id", "'token_id' is required for a token, and only for a token");
    }
    json_array_foreach (json_object_get(body, "releases"), i, item)
        if (!has_valid_digests(item))
            return fail_input(why, "digests",
                              "'digests' must list SHA-256 digests, such as \"sha256:9f86d0...\"");
    return campaign_name_read(&req->arena, json_string_at(body, "campaign"), ret_campaign, why);
}

/* False: the error response has been sent. auth_propose checks the permissions for each credential. */
static bool may_block(struct http_request *req)
{
    struct why why;

    if (may(principal_of(req), PERM_COOLDOWN_WRITE))
        return may_everywhere(req);
    reply_refuse(req, refusal(principal_of(req), PERM_COOLDOWN_WRITE, &why), &why);
    return false;
}

static json_t *items_copy(struct http_request *req, const char *key)
{
    const json_t *items = json_object_get(req->call->body, key);

    return json_in(&req->arena, json_is_array(items) ? json_deep_copy(items) : json_array());
}

void affected_contain(struct http_request *req)
{
    struct why why;
    const char *campaign = NULL;
    enum err e = request_check(req, &campaign, &why);

    if (e != OK) {
        reply_fail(req, e, &why);
        return;
    }
    if (json_array_size(json_object_get(req->call->body, "releases")) > 0 && !may_block(req))
        return;
    const struct containment c = { .credentials = items_copy(req, "credentials"),
                                   .releases = items_copy(req, "releases"),
                                   .campaign = campaign };
    containment_continue(req, arena_memdup(&req->arena, &c, sizeof c));
}
