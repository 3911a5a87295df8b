/* SPDX-License-Identifier: Apache-2.0 */
/* A domain is claimed with a ConfigMap in the build namespace. Its name comes from the host name alone, so
 * Kubernetes rejects a second claim, whichever project or node makes it. The domain gets its Ingress when the
 * challenge has passed. */
#include <string.h>
#include <strings.h>

#include "api/hosting/hosting.h"
#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"

#define UNVERIFIED_CLAIM_MS (24LL * 3600 * 1000) /* after this, another service can claim the host */
#define CHALLENGE_PATH "/.well-known/denia-challenge/"
enum { DOMAINS_MAX = 50, HOST_BYTES_MAX = 253, LABEL_BYTES_MAX = 63, ID_BYTES = 12 };

/* --- host names --- */

static bool hostname_is_valid(const char *hostname)
{
    const char *last_dot = strrchr(hostname, '.');

    for (const char *label = hostname;; label++) {
        size_t length = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (!length || length > LABEL_BYTES_MAX || *label == '-' || label[length - 1] == '-')
            return false;
        label += length;
        if (*label != '.') /* An address in any notation has a last label that begins with a digit. */
            return !*label && last_dot && last_dot[1] >= 'a' && strlen(hostname) <= HOST_BYTES_MAX;
    }
}

static bool is_panteras_host(struct flow *f, const char *hostname)
{
    const struct config *config = f->worker->config;
    const char *const urls[] = { config->base_url, config->console_url, f->config->registry_url,
                                 f->config->api_url };
    size_t length = strlen(hostname);

    for (size_t i = 0; config->root_hosts && config->root_hosts[i]; i++) {
        const char *entry = config->root_hosts[i]; /* HOST=REPOSITORY */
        if (strcspn(entry, ":/=") == length && strncasecmp(entry, hostname, length) == 0)
            return true;
    }
    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++)
        if (urls[i] && strcasecmp(url_parts(&f->scratch, urls[i]).host, hostname) == 0)
            return true;
    return false;
}

/* The project to which meta.hosting.domains gives the host, or NULL. The longest domain decides. */
static const char *project_of_host(struct flow *f, const char *hostname)
{
    const char *project = NULL, *dotted = flow_printf(f, "..%s", hostname);
    size_t longest = 0;

    for (const char **entry = f->config->domains; entry && *entry; entry++) {
        const char *domain = strchr(*entry, '=') + 1;
        if (strlen(domain) > longest && text_has_suffix(dotted, flow_printf(f, ".%s", domain))) {
            longest = strlen(domain);
            project = arena_strndup(&f->scratch, *entry, strcspn(*entry, "="));
        }
    }
    return project;
}

static const char *hostname_read(struct flow *f, const json_t *value)
{
    const char *hostname = text_lower(&f->scratch, json_is_string(value) ? json_string_value(value) : "");
    const char *owner = project_of_host(f, hostname);

    if (!hostname_is_valid(hostname))
        flow_error(f, ERR_BAD_REQUEST,
                   "a domain must be a host name such as shop.example.com, without a port or a wildcard");
    else if (is_panteras_host(f, hostname))
        flow_error(f, ERR_CONFLICT, "%.200s is reserved for the Pantera server", hostname);
    else if (owner && strcmp(owner, f->project) != 0)
        flow_error(f, ERR_CONFLICT, "%.200s is reserved for another project", hostname);
    return hostname;
}

static const char *domain_id(struct flow *f, const char *hostname)
{
    unsigned char hash[32];
    char *id = arena_alloc(&f->scratch, 2 * ID_BYTES + 1);

    sha256(hostname, strlen(hostname), hash);
    hex_encode(hash, ID_BYTES, id);
    return id;
}

/* --- claims --- */

static const char *object_name(struct flow *f, const char *id)
{
    return flow_printf(f, "domain-%s", id);
}

static json_t *claim_get(struct flow *f, const char *id)
{
    return id[strspn(id, "0123456789abcdef")]
               ? NULL
               : object_get(f, CONFIG_MAPS, f->config->build_namespace, object_name(f, id));
}

static bool is_of_this_service(struct flow *f, const json_t *claim)
{
    return strcmp(text_at(record_of(f, claim), "service_id"), id_of(f)) == 0;
}

/* Nobody has to prove anything to make a claim, so one that was never verified must not last. */
static bool is_abandoned(struct flow *f, const json_t *claim)
{
    const json_t *domain = record_of(f, claim);

    return claim && !status_is(domain, "verified") && !is_of_this_service(f, claim) &&
           f->now_ms - rfc3339_ms(text_at(domain, "created_at")) > UNVERIFIED_CLAIM_MS;
}

json_t *domains_list(struct flow *f)
{
    const json_t *claims = objects_list(f, CONFIG_MAPS, f->config->build_namespace, selector_of(f, "domain"));
    json_t *records = flow_json(f, json_array());

    for (size_t i = 0; i < json_array_size(claims); i++)
        json_array_append(records, record_of(f, json_array_get(claims, i)));
    return records;
}

static void room_check(struct flow *f, size_t new_count)
{
    if (json_array_size(domains_list(f)) + new_count > DOMAINS_MAX)
        flow_error(f, ERR_CONFLICT, "a service can have at most %d domains", DOMAINS_MAX);
}

static json_t *claim_create(struct flow *f, const char *hostname)
{
    if (flow_is_stopped(f))
        return NULL;
    const char *id = domain_id(f, hostname);
    json_t *claim = object_new(f, CONFIG_MAPS, f->config->build_namespace, object_name(f, id), "domain");
    json_t *record = flow_json(f, json_pack("{s:s, s:s, s:s, s:s, s:s, s:n, s:n, s:n, s:o}", "id", id,
                                            "service_id", id_of(f), "hostname", hostname, "status", "pending",
                                            "challenge_token", f->random, "verified_at", "last_check_at",
                                            "last_error", "created_at", api_time(f->now_ms)));
    const json_t *earlier = claim_get(f, id);

    record_set(f, claim, record);
    if (is_abandoned(f, earlier)) {
        json_object_set(value_at(claim, "metadata"), "resourceVersion",
                        value_at(earlier, "metadata.resourceVersion"));
        object_replace(f, claim);
    } else {
        object_create(f, claim);
    }
    if (flow_catch(f, ERR_CONFLICT))
        flow_error(f, ERR_CONFLICT, "the domain %.200s is already in use", hostname);
    return record;
}

/* --- the Ingress --- */

static void ingress_apply(struct flow *f, const json_t *service, const json_t *domain)
{
    const char *name = object_name(f, text_at(domain, "id")), *hostname = text_at(domain, "hostname");
    json_t *ingress = object_new(f, INGRESSES, f->namespace, name, "domain");
    json_t *path = json_pack("{s:s, s:s, s:{s:{s:s, s:{s:s}}}}", "path", "/", "pathType", "Prefix", "backend",
                             "service", "name", f->name, "port", "name", service_port_name(f));
    json_t *spec = json_pack("{s:s*, s:[{s:s, s:{s:[o]}}]}", "ingressClassName", f->config->ingress_class,
                             "rules", "host", hostname, "http", "paths", path);

    if (json_flag_at(record_of(f, service), "tls_enabled") && f->config->certificate_issuer) {
        json_object_set_new(spec, "tls", json_pack("[{s:[s], s:s}]", "hosts", hostname, "secretName", name));
        json_object_set_new(
            value_at(ingress, "metadata"), "annotations",
            json_pack("{s:s}", "cert-manager.io/cluster-issuer", f->config->certificate_issuer));
    }
    json_object_set_new(ingress, "spec", spec);
    object_set_owner(ingress, service);
    object_apply(f, ingress);
}

/* --- the field `domains` of a service, which adds domains and never removes one --- */

void domains_check(struct flow *f, const json_t *hostnames)
{
    size_t new_count = 0;

    if (json_array_size(hostnames) > DOMAINS_MAX)
        flow_error(f, ERR_BAD_REQUEST, "a service can have at most %d domains", DOMAINS_MAX);
    for (size_t i = 0; i < json_array_size(hostnames) && !flow_is_stopped(f); i++) {
        const char *hostname = hostname_read(f, json_array_get(hostnames, i));
        const json_t *claim = claim_get(f, domain_id(f, hostname));

        if (!claim || is_abandoned(f, claim))
            new_count++;
        else if (!is_of_this_service(f, claim))
            flow_error(f, ERR_CONFLICT, "the domain %.200s is already in use", hostname);
    }
    room_check(f, new_count);
}

void domains_update(struct flow *f, const json_t *service, const json_t *hostnames)
{
    const json_t *domains = domains_list(f), *domain;
    size_t i;

    for (i = 0; i < json_array_size(hostnames) && !flow_is_stopped(f); i++) {
        const char *hostname = hostname_read(f, json_array_get(hostnames, i));
        if (!is_of_this_service(f, claim_get(f, domain_id(f, hostname))))
            claim_create(f, hostname);
    }
    json_array_foreach (domains, i, domain) /* `tls_enabled` may have changed. */
        if (status_is(domain, "verified"))
            ingress_apply(f, service, domain);
}

/* --- the challenge --- */

/* Returns why the check has failed, or NULL. The response is never quoted, so that the check cannot be used
 * to read from other servers. */
static const char *challenge_check(struct flow *f, const json_t *domain)
{
    const char *token = text_at(domain, "challenge_token");
    const char *place = flow_printf(f, "%s" CHALLENGE_PATH "%s", text_at(domain, "hostname"), token);
    const char *url = flow_printf(f, "http://%s", place);
    const json_t *response = fetch_challenge(f, url);

    /* Many ingress controllers redirect everything to HTTPS. Other targets would prove nothing. */
    if (number_at(response, "status") / 100 == 3) {
        url = flow_printf(f, "https://%s", place);
        response = fetch_challenge(f, url);
    }
    const char *unreachable = flow_catch(f, ERR_UPSTREAM), *body = text_at(response, "body");

    if (unreachable)
        return flow_printf(f, "could not fetch %s: %s", url, unreachable);
    if (number_at(response, "status") == 404 && !project_of_host(f, text_at(domain, "hostname")))
        return flow_printf(f,
                           "%s returned 404; serve the verification token at that URL, or ask an "
                           "administrator to add the domain to meta.hosting.domains",
                           url);
    if (number_at(response, "status") != 200)
        return flow_printf(f, "%s returned %d", url, (int)number_at(response, "status"));
    if (strcspn(body, "\r\n") != strlen(token) || strncmp(body, token, strlen(token)) != 0)
        return flow_printf(f, "%s did not return the challenge token", url);
    return NULL;
}

/* A request that arrives here shows only that the host leads to this cluster, which is also true of other
 * teams' hosts. So Pantera answers only for the hosts that the operator has given to the project. */
static void challenge_find(struct flow *f)
{
    const char *hostname = text_at(f->input, "host");

    f->project = project_of_host(f, hostname);
    const json_t *claim = f->project ? claim_get(f, domain_id(f, hostname)) : NULL;
    if (!claim || !object_is_ours(f, claim, "domain") ||
        strcmp(text_at(record_of(f, claim), "challenge_token"), f->item) != 0)
        flow_error(f, ERR_NOT_FOUND, "domain verification challenge not found for this host");
}

static void challenge_respond(struct flow *f)
{
    if (f->req && f->err == OK)
        http_reply(f->req, 200, "text/plain", f->item, strlen(f->item));
    else if (f->req) /* The caller has not signed in, and must not see Kubernetes' messages. */
        reply_fail(f->req, f->err == ERR_NOT_FOUND ? f->err : ERR_UNAVAILABLE, NULL);
}

void hosting_challenge_get(struct http_request *req)
{
    if (!hosting_is_on(req))
        return;
    struct flow *f = flow_create(worker_of(req), req);
    const char *host = text_lower(&f->arena, arena_strndup(&f->arena, req->host, strcspn(req->host, ":")));

    f->input = json_in(&f->arena, json_pack("{s:s}", "host", host));
    f->item = arena_strdup(&f->arena, req->params[0]);
    flow_run(f, challenge_find, challenge_respond);
}

/* --- routes --- */

static json_t *own_claim_get(struct flow *f)
{
    service_get(f);
    json_t *claim = claim_get(f, f->item);

    if (!is_of_this_service(f, claim))
        flow_error(f, ERR_NOT_FOUND, "domain not found for this service");
    return claim;
}

static void domains_show(struct flow *f)
{
    service_get(f);
    flow_reply(f, 200, json_incref(domains_list(f)));
}

static void domain_show(struct flow *f)
{
    flow_reply(f, 200, json_incref(record_of(f, own_claim_get(f))));
}

static void domain_add(struct flow *f)
{
    service_get(f);
    input_allow(f, f->input, "hostname");
    const char *hostname = hostname_read(f, value_at(f->input, "hostname"));
    room_check(f, 1);
    flow_reply(f, 201, json_incref(claim_create(f, hostname)));
}

static void domain_verify(struct flow *f)
{
    json_t *claim = flow_json(f, json_deep_copy(own_claim_get(f))), *domain = record_of(f, claim);

    if (flow_is_stopped(f))
        return;
    if (!status_is(domain, "verified")) {
        const char *error = challenge_check(f, domain);
        json_object_update_new(domain,
                               json_pack("{s:s, s:o, s:o, s:o?}", "status", error ? "failed" : "verified",
                                         "last_check_at", api_time(f->now_ms), "verified_at",
                                         api_time(error ? 0 : f->now_ms), "last_error",
                                         error ? json_text_foreign(error, strlen(error)) : NULL));
        record_set(f, claim, domain);
        object_replace(f, claim);
    }
    if (status_is(domain, "verified"))
        ingress_apply(f, service_get(f), domain);
    flow_reply(f, 200, json_incref(domain));
}

static void domain_delete(struct flow *f)
{
    const char *name = text_at(own_claim_get(f), "metadata.name");

    object_delete(f, INGRESSES, f->namespace, name);
    object_delete(f, CONFIG_MAPS, f->config->build_namespace, name);
    flow_reply(f, 204, NULL);
}

HOSTING_ROUTE(hosting_domains_list, domains_show, PROJECT_VIEWER)
HOSTING_ROUTE(hosting_domains_get, domain_show, PROJECT_VIEWER)
HOSTING_ROUTE(hosting_domains_post, domain_add, PROJECT_OPERATOR, .action = "domain.add")
HOSTING_ROUTE(hosting_domains_verify, domain_verify, PROJECT_OPERATOR, .action = "domain.verify")
HOSTING_ROUTE(hosting_domains_delete, domain_delete, PROJECT_OPERATOR, .action = "domain.delete")
