/* SPDX-License-Identifier: Apache-2.0 */
/* config/config.c: applies defaults, the file and the PANTERA_ variables, in this order, and then
 * checks settings that depend on each other.
 * Not here: how a value or a file is read (value.c, yaml.c). */
#include "pantera/config.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/address.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/limits.h"
#include "pantera/base/loop.h"
#include "pantera/base/loopback.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/config/keys.h"

extern char **environ;

static struct build *build_new(void)
{
    struct build *b = calloc(1, sizeof *b);
    struct why why;
    check(b != NULL);
    arena_init(&b->arena);
    for (unsigned i = 0; i < keys_count(); i++)
        if (keys[i].fallback)
            check(value_set(b, &keys[i], keys[i].fallback, keys[i].path, &why) == OK);
    memset(b->where, 0, sizeof b->where); /* defaults do not count as set: the file may set them */
    return b;
}

static void build_free(struct build *b)
{
    if (!b)
        return;
    json_decref(b->config.storage);
    arena_release(&b->arena);
    free(b);
}

void config_free(struct config *c)
{
    if (c)
        build_free(container_of(c, struct build, config));
}

static const char *where_of(const struct build *b, const char *path)
{
    const struct key *k = key_find(path);
    check(k != NULL);
    return b->where[k - keys];
}

/* The setting `because` requires all settings in `paths`. */
static enum err require(const struct build *b, const char *because, const char *const *paths, struct why *why)
{
    for (; *paths; paths++)
        if (!where_of(b, *paths))
            return fail(why, ERR_BAD_REQUEST, "%s: also requires %s", where_of(b, because), *paths);
    return OK;
}

/* Where `path` was set, for messages. If it has its default: its name. */
static const char *blame(const struct build *b, const char *path)
{
    const char *where = where_of(b, path);
    return where ? where : path;
}

static enum err check_ports(const struct build *b, struct why *why)
{
    const struct config *c = &b->config;
    if (c->port && (c->port == c->api_port || c->port == c->metrics_port))
        return fail(why, ERR_BAD_REQUEST, "%s: port %d is already used by another Pantera listener",
                    blame(b, "meta.port"), c->port);
    if (c->api_port && c->api_port == c->metrics_port)
        return fail(why, ERR_BAD_REQUEST, "%s: port %d is already used by meta.metrics.port",
                    blame(b, "meta.api_port"), c->api_port);
    for (const char **root = c->root_ports; root && *root; root++) {
        long port = strtol(*root, NULL, 10);
        if (port == c->port || port == c->api_port || port == c->metrics_port)
            return fail(why, ERR_BAD_REQUEST, "%s: port %ld is already used by another Pantera listener",
                        blame(b, "meta.docker.ports"), port);
    }
    return OK;
}

/* Also appends the path to a meta.base_url that has none, because addresses must lead through the proxy. */
static enum err check_base_path(struct build *b, struct why *why)
{
    struct config *c = &b->config;
    size_t length = strlen(c->base_path);

    c->base_path = arena_strndup(&b->arena, c->base_path, length - (c->base_path[length - 1] == '/'));
    if (!sub_path_valid(c->base_path))
        return fail(why, ERR_BAD_REQUEST,
                    "%s: expected a path like /pantera, with only letters, digits, '-', '_' and '.'",
                    blame(b, "meta.base_path"));
    const char *first = arena_strndup(&b->arena, c->base_path + 1, strcspn(c->base_path + 1, "/"));
    if (repo_name_reserved(first) || strcmp(first, "console") == 0)
        return fail(why, ERR_BAD_REQUEST, "%s: Pantera reserves the paths under /%s; choose another path",
                    blame(b, "meta.base_path"), first);
    if (c->base_url && !*url_parts(&b->arena, c->base_url).path)
        c->base_url = arena_printf(&b->arena, "%s%s", c->base_url, c->base_path);
    return OK;
}

static enum err check_cluster(const struct build *b, struct why *why)
{
    static const char *const needed[] = { "meta.cluster.cert", "meta.cluster.key", "meta.cluster.ca",
                                          "meta.cluster.peers", NULL };
    const struct config *c = &b->config;
    bool there = false;
    if (2 * c->heartbeat_ms > c->election_ms)
        return fail(why, ERR_BAD_REQUEST, "%s: expected at most half of meta.cluster.election_ms",
                    blame(b, "meta.cluster.heartbeat_ms"));
    if (2 * c->lease_renew_ms > c->lease_ms)
        return fail(why, ERR_BAD_REQUEST, "%s: expected at most half of meta.cluster.lease_ms",
                    blame(b, "meta.cluster.lease_renew_ms"));
    if (c->scale_url &&
        !(c->cluster_listen && c->scale_account && c->scale_peer && strstr(c->scale_peer, "{id}")))
        return fail(why, ERR_BAD_REQUEST,
                    "PANTERA_NODE_SCALE_URL: requires meta.cluster.listen, PANTERA_NODE_SCALE_ACCOUNT, and a "
                    "PANTERA_NODE_SCALE_PEER that contains {id}");
    if (c->key_secret_url && !c->scale_account)
        return fail(why, ERR_BAD_REQUEST, "PANTERA_NODE_KEY_SECRET_URL: requires PANTERA_NODE_SCALE_ACCOUNT");
    if (!c->cluster_listen) {
        if (c->cluster_remote)
            return fail(why, ERR_BAD_REQUEST, "%s: also requires meta.cluster.listen",
                        where_of(b, "meta.cluster.remote"));
        if (c->peer_count > 1)
            return fail(why, ERR_BAD_REQUEST, "%s: also requires meta.cluster.listen",
                        where_of(b, "meta.cluster.peers"));
        return OK;
    }
    enum err e = require(b, "meta.cluster.listen", needed, why);
    if (e)
        return e;
    for (unsigned i = 0; i < c->peer_count; i++)
        there = there || c->peers[i].id == c->node_id;
    if (!there && !c->cluster_advertise)
        return fail(why, ERR_BAD_REQUEST,
                    "%s: this node (id %d) is not in the list; add it, or set meta.cluster.advertise",
                    where_of(b, "meta.cluster.peers"), c->node_id);
    return OK;
}

static enum err check_storage(const struct build *b, struct why *why)
{
    static const struct {
        const char *type, *required[3];
    } types[] = {
        { "fs", { "meta.storage.path" } },
        { "s3", { "meta.storage.bucket" } },
        { "azure", { "meta.storage.account", "meta.storage.container" } },
        { "gcs", { "meta.storage.bucket" } },
    };
    static const char *const basic[] = { "meta.storage.credentials.access_key_id",
                                         "meta.storage.credentials.secret_access_key", NULL };
    const json_t *o = b->config.storage;
    const char *where = where_of(b, "meta.storage.type");
    const char *type = json_string_value(json_object_get(o, "type"));
    const char *credentials = json_string_value(json_object_get(json_object_get(o, "credentials"), "type"));
    if (!o)
        return OK;
    if (!type)
        return fail(why, ERR_BAD_REQUEST,
                    "meta.storage: meta.storage.type is required: fs, s3, azure or gcs");
    if (credentials && strcmp(credentials, "basic") == 0) {
        enum err e = require(b, "meta.storage.credentials.type", basic, why);
        if (e)
            return e;
    }
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(type, types[i].type) == 0)
            return require(b, "meta.storage.type", types[i].required, why);
    return fail(why, ERR_BAD_REQUEST, "%s: expected fs, s3, azure or gcs, got '%s'", where, type);
}

static enum err check_packyard(const struct build *b, struct why *why)
{
    static const char *const listen[] = { "meta.dialects.packyard.listen", NULL };
    const struct config_dialect *d = &b->config.packyard;
    struct endpoint at;
    if (!d->user)
        return OK;
    enum err e = require(b, "meta.dialects.packyard.user", listen, why);
    if (!e && !(endpoint_parse(d->listen, &at) && authority_is_loopback(at.host)))
        e = fail(why, ERR_BAD_REQUEST,
                 "%s: must be a loopback address, because this listener accepts requests without credentials",
                 where_of(b, "meta.dialects.packyard.listen"));
    return e;
}

static enum err check_dialects(const struct build *b, struct why *why)
{
    const char *const paths[][2] = {
        { b->config.packyard.path, "meta.dialects.packyard.path" },
        { b->config.denia.path, "meta.dialects.denia.path" },
        { b->config.panguard.path, "meta.dialects.panguard.path" },
    };
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strncmp(paths[i][0], "/api", 4) == 0)
            return fail(why, ERR_BAD_REQUEST, "%s: paths under /api are reserved on the API port",
                        blame(b, paths[i][1]));
    return check_packyard(b, why);
}

static enum err check_mail(const struct build *b, struct why *why)
{
    static const char *const from[] = { "meta.mail.from", NULL };
    const char *url = b->config.mail_url;
    if (url && strncmp(url, "smtp://", 7) != 0 && strncmp(url, "smtps://", 8) != 0)
        return fail(why, ERR_BAD_REQUEST, "%s: expected smtp://HOST or smtps://HOST",
                    blame(b, "meta.mail.url"));
    bool signs_in = b->config.mail_user || b->config.mail_password || (url && strchr(url, '@'));
    if (url && !b->config.mail_tls && (signs_in || strncmp(url, "smtp://", 7) != 0))
        return fail(
            why, ERR_BAD_REQUEST,
            "%s: can be false only for an smtp:// server without credentials, because passwords are never "
            "sent unencrypted",
            blame(b, "meta.mail.tls"));
    return url ? require(b, "meta.mail.url", from, why) : OK;
}

/* Checks settings that depend on each other. */
static enum err check_together(struct build *b, struct why *why)
{
    static const char *const ssl[] = { "meta.ssl.cert", "meta.ssl.key", NULL };
    static const char *const public_key[] = { "meta.jwt.public_key_path", NULL };
    static const char *const private_key[] = { "meta.jwt.private_key_path", NULL };
    static const char *const proxies[] = { "meta.http_server.trusted_proxies", NULL };
    enum err e = check_ports(b, why);
    b->config.host_is_set = where_of(b, "meta.host") != NULL;
    b->config.single_port_is_set = where_of(b, "meta.single_port") != NULL;
    if (!e && b->config.base_path)
        e = check_base_path(b, why);
    if (!e && b->config.ssl)
        e = require(b, "meta.ssl.enabled", ssl, why);
    if (!e && b->config.jwt_private_key_path)
        e = require(b, "meta.jwt.private_key_path", public_key, why);
    if (!e && b->config.jwt_public_key_path)
        e = require(b, "meta.jwt.public_key_path", private_key, why);
    if (!e && b->config.proxy_protocol)
        e = require(b, "meta.http_server.proxy_protocol", proxies, why);
    if (!e && b->config.api_proxy_protocol)
        e = require(b, "meta.http_server.api_proxy_protocol", proxies, why);
    if (!e)
        e = check_storage(b, why);
    if (!e)
        e = check_dialects(b, why);
    if (!e)
        e = check_mail(b, why);
    if (!e)
        e = hosting_complete(b, why);
    return e ? e : check_cluster(b, why);
}

/* Reads the whole file into the arena. If an `optional` file does not exist, *ret_text is NULL. */
static enum err read_file(struct build *b, const char *name, bool optional, const char **ret_text,
                          size_t *ret_size, struct why *why)
{
    FILE *f = fopen(name, "re");
    if (!f && optional && errno == ENOENT) {
        *ret_text = NULL;
        return OK;
    }
    if (!f)
        return fail(why, ERR_BAD_REQUEST, "%.100s: %s", name, strerror(errno));
    size_t limit = MIB(1);
    char *text = arena_alloc(&b->arena, limit + 1);
    size_t n = fread(text, 1, limit + 1, f);
    enum err e = ferror(f)   ? fail(why, ERR_BAD_REQUEST, "%.100s: %s", name, strerror(errno))
                 : n > limit ? fail(why, ERR_BAD_REQUEST, "%.100s: larger than 1 MiB", name)
                             : OK;
    fclose(f);
    *ret_text = text;
    *ret_size = n;
    return e;
}

/* NAME_FILE=/path reads the secret variable NAME from a file, because /proc shows variables.
 * NULL: `name` is not such a variable. */
static const struct key *key_of_secret_file(struct build *b, const char *name, const char **ret_variable)
{
    size_t n = strlen(name), suffix = strlen("_FILE");
    if (n <= suffix || strcmp(name + n - suffix, "_FILE") != 0)
        return NULL;
    *ret_variable = arena_strndup(&b->arena, name, n - suffix);
    const struct key *k = key_find_variable(*ret_variable);
    return k && k->kind == KIND_SECRET ? k : NULL;
}

static enum err read_secret(struct build *b, const struct key *k, const char *variable, const char *file,
                            const char *where, struct why *why)
{
    const char *text = NULL, *value = getenv(variable);
    size_t size = 0;
    if (value && *value)
        return fail(why, ERR_BAD_REQUEST, "%s: %s is also set; set only one of them", where, variable);
    enum err e = read_file(b, file, false, &text, &size, why);
    if (e) {
        struct why cause = *why;
        return fail(why, e, "%s: %s", where, cause.text);
    }
    return value_set(b, k, arena_strndup(&b->arena, text, size), where, why);
}

static enum err unknown_variable(const char *name, struct why *why)
{
    char near[PATH_MAX_BYTES];
    bool service = strstr(name, "_SERVICE_") || strstr(name, "_TCP");
    key_suggest_variable(name, near);
    if (near[0])
        return fail(why, ERR_BAD_REQUEST, "%.80s: unknown variable; did you mean '%s'?", name, near);
    /* Kubernetes gives pods PANTERA_* variables if there is a service called pantera. */
    return fail(why, ERR_BAD_REQUEST, "%.80s: unknown variable%s", name,
                service ? "; is enableServiceLinks on?" : "");
}

/* Applies one "NAME=value" of the environment if it begins with PANTERA_. Ignores empty values. */
static enum err read_variable(struct build *b, const char *entry, struct why *why)
{
    const char *equals = strchr(entry, '=');
    if (!equals || strncmp(entry, "PANTERA_", 8) != 0 || !equals[1])
        return OK;
    const char *name = arena_strndup(&b->arena, entry, (size_t)(equals - entry));
    const struct key *k = key_find_variable(name);
    const char *variable = NULL;
    if (!k)
        k = key_of_secret_file(b, name, &variable);
    if (k && b->is_offline && !key_is_needed_offline(k))
        return OK;
    if (k && variable)
        return read_secret(b, k, variable, equals + 1, name, why);
    if (k)
        return value_set(b, k, equals + 1, name, why);
    if (key_outside(name) && !key_resembles_hold(name))
        return OK;
    return unknown_variable(name, why);
}

static enum err finish(struct build *b, struct config **ret, struct why *why)
{
    static const char *loopback[] = { "127.0.0.0/8", "::1/128", NULL };
    enum err e = check_together(b, why);
    if (e) {
        build_free(b);
        return e;
    }
    struct config *c = &b->config;
    if (!c->cache_dir)
        c->cache_dir = arena_printf(&b->arena, "%s/cache", c->home);
    if (!c->global_prefixes)
        c->global_prefixes = arena_alloc(&b->arena, sizeof *c->global_prefixes);
    c->has_empty_allow_list = c->allow_upstreams && !*c->allow_upstreams;
    if (!c->allow_upstreams)
        c->allow_upstreams = authority_is_loopback(c->host) ? loopback : loopback + 2;
    const char *storage = where_of(b, "meta.storage.type");
    c->http_ca_where = where_of(b, "meta.http_client.ca_file");
    c->storage_where = storage ? storage : "meta.storage";
    *ret = c;
    return OK;
}

enum err config_parse(const char *name, const char *text, size_t size, struct config **ret, struct why *why)
{
    struct build *b = build_new();
    enum err e = size > MIB(1) ? fail(why, ERR_BAD_REQUEST, "%.80s: larger than 1 MiB", name)
                               : yaml_read(b, name, text, size, why);
    if (e) {
        build_free(b);
        return e;
    }
    b->config.file = arena_strdup(&b->arena, name);
    return finish(b, ret, why);
}

static enum err load(const char *file, bool is_offline, struct config **ret, struct why *why)
{
    struct build *b = build_new();
    b->is_offline = is_offline;
    const char *name = file ? file : "pantera.yml", *text = NULL;
    size_t size = 0;
    enum err e = read_file(b, name, !file, &text, &size, why);
    if (!e && text) {
        b->config.file = arena_strdup(&b->arena, name);
        e = yaml_read(b, name, text, size, why);
    }
    for (char **entry = environ; !e && *entry; entry++)
        e = read_variable(b, *entry, why);
    if (e) {
        build_free(b);
        return e;
    }
    return finish(b, ret, why);
}

enum err config_load(const char *file, struct config **ret, struct why *why)
{
    return load(file, false, ret, why);
}

enum err config_load_offline(const char *file, struct config **ret, struct why *why)
{
    return load(file, true, ret, why);
}

bool config_variable_for_option(const char *option, char ret[CONFIG_VARIABLE_BYTES])
{
    const char *name = option + strspn(option, "-");
    char wanted[PATH_MAX_BYTES];
    snprintf(wanted, sizeof wanted, "PANTERA_%.*s", (int)strcspn(name, "="), name);
    for (char *c = wanted; *c; c++)
        *c = *c == '-' || *c == '.' ? '_' : (char)toupper((unsigned char)*c);
    if (key_find_variable(wanted))
        snprintf(ret, CONFIG_VARIABLE_BYTES, "%s", wanted);
    else
        key_suggest_variable(wanted, ret);
    return *option == '-' && *ret;
}
