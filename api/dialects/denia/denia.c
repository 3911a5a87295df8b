/* SPDX-License-Identifier: Apache-2.0 */
/* Denia's table and errors ({"error": text}), the bootstrap, and what it tells about this machine. */
#include "api/dialects/denia/denia.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"

static const struct api_route routes[] = {
#define ROUTE(method, pattern, permission, handler, limit, summary)                                          \
    { HTTP_M_##method, pattern, PERM_##permission, handler, limit, summary, #handler },
#include "api/dialects/denia/routes.def"
#undef ROUTE
};

const struct dialect dialect_denia = {
    .name = "denia",
    .routes = routes,
    .count = sizeof routes / sizeof *routes,
    .error = reply_error_json,
    .rate = { "denia", 300, 60, RATE_STANDARD },
    .place = offsetof(struct config, denia),
};

void denia_healthz(struct http_request *req)
{
    reply_done(req, 200, json_pack("{s:s}", "status", "ok"));
}

/* --- the first administrator --- */

/* Compares digests, because comparing the texts would take longer the more of them is right. */
static bool is_bootstrap_token(struct http_request *req)
{
    const char *sent = http_header(req, "authorization"), *token = worker_of(req)->config->bootstrap_token;
    unsigned char a[32], b[32];
    if (!sent || !token || strncasecmp(sent, "Bearer ", 7) != 0)
        return false;
    sha256(sent + 7, strlen(sent + 7), a);
    sha256(token, strlen(token), b);
    return memcmp(a, b, sizeof a) == 0;
}

static void bootstrapped(struct http_request *req, json_t *result)
{
    char created[32];
    const char *name = req->context;
    reply_done(req, 201,
               json_pack("{s:s, s:s, s:s}", "id", name, "username", name, "created_at",
                         clock_rfc3339(clock_wall_ms(), created)));
}

static void bootstrap_hashed(struct http_request *req, const struct password_hash *hash, void *arg)
{
    if (hash->err)
        reply_fail_text(req, ERR_UNAVAILABLE, PASSWORDS_WAIT);
    else
        api_propose(req, "system.admin",
                    json_pack("{s:s, s:s}", "admin", req->context, "password", hash->encoded), bootstrapped);
}

static void bootstrap(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "username", &bad), *password = api_string(body, "password", &bad);
    struct why why = { "" };
    enum err e = bad || !name || !password
                     ? fail(&why, ERR_BAD_REQUEST, "expected {\"username\": text, \"password\": text}")
                     : password_check(req, name, password, &why);
    req->context = (void *)(uintptr_t)name;
    if (e)
        reply_fail(req, e, &why);
    else
        password_hash_for(req, password, NULL, bootstrap_hashed, NULL);
}

/* The leader decides who is first: several nodes may be asked at the same time. */
void denia_bootstrap(struct http_request *req)
{
    if (is_bootstrap_token(req))
        api_body(req, bootstrap);
    else if (http_header(req, "authorization"))
        reply_fail_text(req, ERR_FORBIDDEN, "this request requires the token from PANTERA_BOOTSTRAP_TOKEN");
    else
        reply_fail(req, ERR_UNAUTHORIZED, NULL);
}

/* --- this machine; /proc is in memory, so reading it does not block --- */

static void cpu_add(json_t *node)
{
    static const char *const names[] = { "user_jiffies", "nice_jiffies", "system_jiffies", "idle_jiffies",
                                         "iowait_jiffies" };
    unsigned long long v[5];
    FILE *f = fopen("/proc/stat", "re");
    if (f && fscanf(f, "cpu %llu %llu %llu %llu %llu", &v[0], &v[1], &v[2], &v[3], &v[4]) == 5) {
        json_t *cpu = json_object();
        for (unsigned i = 0; i < 5; i++)
            json_object_set_new(cpu, names[i], json_integer((json_int_t)v[i]));
        json_object_set_new(node, "cpu", cpu);
    }
    if (f)
        fclose(f);
}

static void memory_add(json_t *node)
{
    char line[128];
    unsigned long long kib;
    FILE *f = fopen("/proc/meminfo", "re");
    while (f && fgets(line, sizeof line, f)) {
        if (sscanf(line, "MemTotal: %llu", &kib) == 1)
            json_object_set_new(node, "memory_total_bytes", json_integer((json_int_t)kib << 10));
        else if (sscanf(line, "MemAvailable: %llu", &kib) == 1)
            json_object_set_new(node, "memory_available_bytes", json_integer((json_int_t)kib << 10));
    }
    if (f)
        fclose(f);
}

static void load_add(json_t *node)
{
    static const char *const names[] = { "load_1m", "load_5m", "load_15m" };
    double load[3];
    for (int i = 0; getloadavg(load, 3) == 3 && i < 3; i++)
        json_object_set_new(node, names[i], json_real(load[i]));
}

void denia_node(struct http_request *req)
{
    const struct config *c = worker_of(req)->config;
    char now[32];
    struct statvfs disk;
    json_t *node = json_pack("{s:i, s:s, s:s?, s:s}", "id", cluster_node_id(worker_of(req)->cluster),
                             "version", PANTERA_VERSION, "control_domain", c->base_url, "recorded_at",
                             clock_rfc3339(clock_wall_ms(), now));
    cpu_add(node);
    memory_add(node);
    load_add(node);
    if (statvfs(c->home, &disk) == 0) {
        json_object_set_new(node, "disk_total_bytes",
                            json_integer((json_int_t)(disk.f_blocks * disk.f_frsize)));
        json_object_set_new(node, "disk_available_bytes",
                            json_integer((json_int_t)(disk.f_bavail * disk.f_frsize)));
    }
    reply_done(req, 200, node);
}
