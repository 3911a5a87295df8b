/* SPDX-License-Identifier: Apache-2.0 */
/* panterad: reads the configuration, starts the cluster and the workers, waits for signals and shuts
 * down. Under the name `pantera`, the same binary is the command line for operators (src/cli). */
#include <errno.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/api.h"
#include "pantera/auth/access.h"
#include "pantera/auth/directory.h"
#include "pantera/auth/loss.h"
#include "pantera/base/clock.h"
#include "pantera/base/crash.h"
#include "pantera/base/fault.h"
#include "pantera/base/limits.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/log.h"
#include "pantera/base/loopback.h"
#include "pantera/base/resources.h"
#include "pantera/base/stall.h"
#include "pantera/base/work.h"
#include "pantera/client/libs3.h"
#include "pantera/cluster/key.h"
#include "pantera/cluster/survivors.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/config.h"
#include "pantera/format.h"
#include "pantera/http/tls.h"
#include "pantera/jobs.h"
#include "pantera/meta/artifacts/package_owner.h"
#include "pantera/meta/backup.h"
#include "pantera/jobs/backups.h"
#include "pantera/packages/rebuild.h"
#include "pantera/packages/suite.h"
#include "pantera/registry.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/parts.h"
#include "pantera/sandbox.h"
#include "pantera/upstream.h"
#include "pantera/worker/periodic.h"
#include "src/admin_password.h"
#include "src/allow_upstreams.h"
#include "src/cli/cli.h"
#include "src/config_apply.h"
#include "src/home_move.h"
#include "src/key_secret.h"
#include "src/listen_host.h"
#include "src/manual.h"
#include "src/print_key.h"
#include "src/process.h"
#include "src/reset_admin.h"
#include "src/restore_node.h"
#include "src/scaler.h"
#include "src/usage.h"

enum { MOST_WORKERS = 64, LISTENERS = 3, SIGNALS = 3, METRICS_CONNECTIONS = 64 };
enum { READY_POLL_MS = 10, SUPERSEDED_POLL_MS = 250, REFRESH_MS = 10000, SETTLE_MS = 5000 };

struct program;

struct listeners { /* one worker's */
    struct worker worker;
    struct http_listener_options shared; /* for the management requests on the repository port */
    struct http_listener_options options[LISTENERS], dialects[API_DIALECTS_MOST], roots[CONFIG_ROOT_PORTS];
    struct http_listener_options twins[LISTENERS + CONFIG_ROOT_PORTS]; /* the same ports on ::1 */
    struct program *program;
    struct why why;
    enum err err;
};

struct program {
    struct config *config;
    const char *config_file; /* -f, or NULL */
    struct cluster *cluster;
    struct scaler *scaler;         /* or NULL */
    struct key_secret *key_secret; /* or NULL */
    struct tls_context *tls;
    struct listeners *workers[MOST_WORKERS];
    unsigned worker_count;
    unsigned descriptors; /* files and sockets that each worker may open */
    int ports[LISTENERS];
    struct loop loop; /* of the main thread: signals and shutdown */
    uv_signal_t signals[SIGNALS];
    uv_timer_t ready, refresh;
    struct stall_watch stalls;
    _Atomic bool bootstrapping; /* worker 0 sets it, the main thread clears it */
    bool announced, stopping, over;
    bool is_loopback_by_default;
    uint64_t started_us;
    bool recover, replace_keys; /* --recover: prepare the next start, then exit */
    unsigned draining;
    struct proposal transfer;
    struct cluster_peer *peers;
};

/* --- workers --- */

/* The number of client connections per worker. A connection needs up to two descriptors: its
 * socket, and a file or a connection to an upstream. A third of the descriptors stays free for the
 * replica, the log and the store, which must never run out of them. */
static unsigned connections_of(const struct program *p)
{
    unsigned most = p->config->max_connections / p->worker_count, room = p->descriptors / 3;
    most = most < room ? most : room;
    return most > 16 ? most : 16;
}

/* The workers share each port, and the kernel would let another process of this user share it too, which
 * would then get half of the requests. So the first worker tries to have the port alone. */
static enum err listen_port(struct listeners *l, const struct http_listener_options *options, int *ret_port)
{
    if (l->worker.loop.index == 0) {
        int fd = -1;
        enum err e = endpoint_listen(options->host, options->port, ENDPOINT_BIND_ONLY, &fd, &l->why);
        if (e)
            return e;
        close(fd);
    }
    return http_listen(l->worker.http, options, ret_port, &l->why);
}

static enum err listen_dialects(struct listeners *l)
{
    enum err e = OK;
    for (unsigned i = 0; i < API_DIALECTS_MOST && !e; i++) {
        l->dialects[i] = (struct http_listener_options){ .tls = l->program->tls,
                                                         .on_request = api_on_request,
                                                         .on_refused = api_on_refused,
                                                         .on_finished = api_on_finished,
                                                         .context = &l->worker,
                                                         .is_for_management = true };
        if (api_dialect_listener(l->program->config, i, &l->dialects[i]))
            e = listen_port(l, &l->dialects[i], NULL);
    }
    return e;
}

/* These ports are like the repository port. The format docker finds their repository by the number. */
static enum err listen_roots(struct listeners *l)
{
    const char **roots = l->program->config->root_ports;
    enum err e = OK;
    for (unsigned i = 0; roots && roots[i] && !e; i++) {
        l->roots[i] = l->options[0];
        l->roots[i].port = (int)strtol(roots[i], NULL, 10);
        e = listen_port(l, &l->roots[i], NULL);
    }
    return e;
}

static void repository_port_share(struct listeners *l)
{
    l->shared = l->options[1];
    l->shared.port = l->options[0].port;
    l->options[0].management = &l->shared;
    l->options[0].on_request = api_on_shared_request;
}

/* Clients try ::1 first for "localhost", so another user's program there would get their passwords. */
static enum err listen_twins(struct listeners *l)
{
    struct why ignored;
    enum err e = OK;
    int fd = -1;

    if (endpoint_listen("::1", 0, ENDPOINT_BIND_ONLY, &fd, &ignored) != OK) /* this machine has no IPv6 */
        return OK;
    close(fd);
    memcpy(l->twins, l->options, sizeof l->options);
    memcpy(l->twins + LISTENERS, l->roots, sizeof l->roots);
    for (size_t i = 0; i < sizeof l->twins / sizeof *l->twins && l->twins[i].port && !e; i++) {
        l->twins[i].host = "::1";
        e = listen_port(l, &l->twins[i], NULL);
    }
    return e;
}

static enum err listen_all(struct listeners *l)
{
    struct program *p = l->program;
    const struct config *config = p->config;
    static void (*const handlers[LISTENERS])(
        struct http_request *) = { api_on_repository_request, api_on_request, api_on_metrics_request };
    static http_error_form *const forms[LISTENERS] = { api_repository_error, api_error, reply_error_text };
    const char *const proxied[LISTENERS] = {
        config->proxy_protocol ? "meta.http_server.proxy_protocol" : NULL,
        config->api_proxy_protocol ? "meta.http_server.api_proxy_protocol" : NULL
    };
    for (int i = 0; i < LISTENERS; i++) {
        l->options[i] = (struct http_listener_options){ .host = config->host,
                                                        .port = p->ports[i],
                                                        .tls = i < 2 ? p->tls : NULL,
                                                        .proxy_protocol = proxied[i],
                                                        .base_path = i < 2 ? config->base_path : NULL,
                                                        .is_for_management = i == 1,
                                                        .error_form = forms[i],
                                                        .on_request = handlers[i],
                                                        .on_refused = api_on_refused,
                                                        .on_finished = api_on_finished,
                                                        .context = &l->worker,
                                                        .max_connections = i == 2 ? METRICS_CONNECTIONS : 0 };
        enum err e = listen_port(l, &l->options[i], &p->ports[i]);
        if (e)
            return e;
        l->options[i].port = p->ports[i];
    }
    if (l->worker.loop.index == 0) { /* The configuration may have said 0, but addresses need the numbers. */
        p->config->port = p->ports[0];
        p->config->api_port = p->ports[1];
    }
    enum err e = listen_roots(l);
    if (config->single_port) /* after listen_roots has copied the options */
        repository_port_share(l);
    if (!e && p->is_loopback_by_default)
        e = listen_twins(l);
    return e ? e : listen_dialects(l);
}

static void worker_setup(struct loop *loop, void *arg)
{
    struct listeners *l = arg;
    struct worker *w = &l->worker;
    const struct config *config = l->program->config;
    struct http_limits limits = { .idle_timeout_ms = (unsigned)config->idle_timeout_ms,
                                  .body_timeout_ms = (unsigned)config->request_timeout_ms,
                                  .max_connections = connections_of(l->program) };
    w->config = config;
    w->descriptors = l->program->descriptors;
    w->cluster = l->program->cluster;
    w->client = client_new(loop);
    w->upstream = upstream_new(loop, w->client);
    w->reader = meta_reader_open(config->home, &l->why);
    if (!w->reader) {
        l->err = ERR_IO;
        return;
    }
    w->auth = auth_new(&(struct auth_options){ .loop = loop,
                                               .cluster = w->cluster,
                                               .reader = w->reader,
                                               .base_url = config->base_url,
                                               .maintenance_token = config->maintenance_token });
    w->registry = registry_new(w);
    if (loop->index == 0)
        download_recorder_start(w);
    w->http = http_server_new(loop, &limits);
    api_worker_start(w);
    l->err = listen_all(l);
}

static void worker_stop(struct loop *loop)
{
    struct worker *w = container_of(loop, struct worker, loop);
    if (loop->index == 0)
        download_recorder_stop();
    api_worker_stop(w);
    http_server_free(w->http);
    registry_free(w->registry);
    auth_free(w->auth);
    client_free(w->client);
    upstream_free(w->upstream);
    meta_reader_close(w->reader);
}

static enum err start_workers(struct program *p, struct why *why)
{
    parts_collector_set(jobs_collect_parts);
    unsigned count = p->config->workers ? (unsigned)p->config->workers : resources_get().cores;
    p->worker_count = count > MOST_WORKERS ? MOST_WORKERS : count;
    p->descriptors = process_descriptors() / p->worker_count;
    for (unsigned i = 0; i < p->worker_count; i++) {
        struct listeners *l = calloc(1, sizeof *l);
        check(l != NULL);
        p->workers[i] = l;
        l->program = p;
        loop_init(&l->worker.loop, "worker", (int)i);
        l->worker.loop.on_stop = worker_stop;
        loop_start(&l->worker.loop, worker_setup, l);
        if (l->err) {
            *why = l->why;
            return l->err;
        }
    }
    return OK;
}

/* --- first start and readiness: the first leader of a new cluster creates the administrator and
 *     the signing key --- */

struct bootstrap_task {
    struct task task;
    struct program *program;
    char *password;
};

static const char *scheme(const struct program *p)
{
    return p->tls ? "https" : "http";
}

static void announce(struct program *p)
{
    char host[300];
    const char *given = p->config->host;
    bool is_local = p->is_loopback_by_default || strcmp(given, "0.0.0.0") == 0 || strcmp(given, "::") == 0;
    const char *shown = is_local ? "localhost" : given;
    snprintf(host, sizeof host, strchr(shown, ':') ? "[%s]" : "%s", shown);
    const char *path = p->config->base_path ? p->config->base_path : "";
    int api_port = p->config->single_port ? p->ports[0] : p->ports[1];
    log_say("console       %s://%s:%d%s/console/\n", scheme(p), host, api_port, path);
    log_say("repositories  %s://%s:%d%s/\n", scheme(p), host, p->ports[0], path);
    log_say("management    %s://%s:%d%s/api/v1\n", scheme(p), host, api_port, path);
    log_say("metrics       http://%s:%d/metrics\n", host, p->ports[2]);
    if (p->is_loopback_by_default)
        log_say("network       Only this machine can connect. For others, turn on TLS (meta.ssl), or set "
                "PANTERA_HOST=:: for plain HTTP.\n");
    else if (!p->tls && !authority_is_loopback(given))
        log_say("network       Other machines can connect, without TLS.\n");
    if (isatty(STDOUT_FILENO) && !log_enabled(LOG_DEBUG))
        log_say("log           Showing warnings only. Redirect the output for full JSON logs.\n");
    if (p->config->upgrade_hold)
        log_say("upgrades      On hold until you run `pantera cluster upgrade finalize`.\n");
    log_say("panterad is ready\n");
    log_event(LOG_INFO, "main", "ready", "port", "i", p->ports[0], "api_port", "i", p->ports[1],
              "metrics_port", "i", p->ports[2], "start_ms", "l",
              (long long)((clock_mono_us() - p->started_us) / 1000), NULL);
    p->announced = true;
    process_notify("READY=1\nSTATUS=ready");
}

static void on_bootstrapped(struct task *task)
{
    struct bootstrap_task *b = container_of(task, struct bootstrap_task, task);
    struct program *p = b->program;
    p->bootstrapping = false;
    if (b->password)
        admin_password_deliver(p->config, b->password);
    free(b->password);
    free(b);
}

static struct program *the_program; /* for callbacks without an argument */

static void bootstrap_done(struct worker *w, enum err e, const char *password)
{
    struct bootstrap_task *b = calloc(1, sizeof *b);
    check(b != NULL);
    b->program = the_program;
    b->password = password ? strdup(password) : NULL;
    b->task.run = on_bootstrapped;
    loop_post(&the_program->loop, &b->task);
}

struct look_task {
    struct task task;
    _Atomic bool busy, bootstrapped;
    _Atomic enum standing standing;
};
static struct look_task look = { .standing = STANDING_UNKNOWN };

static void on_look(struct task *task) /* runs on worker 0, because it reads the replica */
{
    struct listeners *l = the_program->workers[0];
    bool done = cluster_current(the_program->cluster) && auth_bootstrapped(l->worker.reader);
    if (!done && !the_program->bootstrapping && cluster_is_leader(the_program->cluster) &&
        cluster_current(the_program->cluster)) {
        the_program->bootstrapping = true;
        auth_bootstrap(&l->worker, bootstrap_done);
    }
    if (done && !look.bootstrapped) {
        registry_watch_begin(l->worker.registry);
        api_periodic_start(&l->worker);
        storage_settings_check(&l->worker);
        first_password_check(&l->worker);
        look.bootstrapped = true;
    }
    if (done) {
        owner_standing_step(&l->worker);
        look.standing = owner_standing(&l->worker);
    }
    look.busy = false;
}

static void on_ready_poll(uv_timer_t *timer)
{
    struct program *p = container_of(timer, struct program, ready);
    bool serves = look.standing == STANDING_SERVES;
    if (look.standing == STANDING_SUPERSEDED && uv_timer_get_repeat(timer) == READY_POLL_MS) {
        /* systemd would end a node that does not start, and the operator needs it for the takeover. */
        process_notify("READY=1\nSTATUS=superseded; see the log");
        uv_timer_set_repeat(timer, SUPERSEDED_POLL_MS);
    }
    if (serves && !p->bootstrapping && !upgrade_delays_readiness(p->cluster) &&
        cluster_storage_access(p->cluster) == STORAGE_USABLE) {
        uv_timer_stop(timer);
        announce(p);
    } else if (!serves && !look.busy && !p->bootstrapping && !p->stopping) {
        /* The bootstrap waits for all migrations. A look after each would parse the whole schema again. */
        look.busy = true;
        look.task.run = on_look;
        loop_post(&p->workers[0]->worker.loop, &look.task);
    }
}

/* --- shutdown: gives up leadership, drains connections, stops the cluster, then the loops --- */

static void on_downloads_recorded(struct task *task)
{
    the_program->over = true;
}

static void on_worker_drained(struct task *task)
{
    static struct task recorded = { .run = on_downloads_recorded };

    free(task);
    if (--the_program->draining == 0)
        download_recorder_finish(&the_program->loop, &recorded);
}

static void drained(void *arg)
{
    struct task *task = calloc(1, sizeof *task);
    check(task != NULL);
    task->run = on_worker_drained;
    loop_post(&the_program->loop, task);
}

static void on_connections_drained(void *arg)
{
    struct listeners *l = arg;
    download_notes_finish(&l->worker, drained, l);
}

static void drain_worker(struct task *task)
{
    struct listeners *l = *(struct listeners **)(task + 1);
    api_worker_drain(&l->worker);
    http_server_drain(l->worker.http, (unsigned)l->program->config->drain_ms, on_connections_drained, l);
    free(task);
}

static void on_transferred(struct proposal *transfer)
{
    struct program *p = container_of(transfer, struct program, transfer);
    json_decref(transfer->result);
    p->draining = p->worker_count;
    for (unsigned i = 0; i < p->worker_count; i++) {
        struct task *task = calloc(1, sizeof *task + sizeof(void *));
        check(task != NULL);
        *(struct listeners **)(task + 1) = p->workers[i];
        task->run = drain_worker;
        loop_post(&p->workers[i]->worker.loop, task);
    }
}

static void shutdown_begin(void *program)
{
    struct program *p = program;
    process_notify("STOPPING=1\nSTATUS=finishing running requests");
    log_info("main", "shutting down: transferring leadership, then closing connections");
    p->transfer = (struct proposal){ .op = "cluster.transfer",
                                     .args = json_pack("{s:i}", "id", 0),
                                     .home = &p->loop,
                                     .on_done = on_transferred,
                                     .timeout_ms = 2000 };
    if (cluster_is_leader(p->cluster) && !cluster_alone(p->cluster)) {
        cluster_propose(p->cluster, &p->transfer);
    } else {
        json_decref(p->transfer.args);
        on_transferred(&p->transfer);
    }
}

static void on_stop_signal(uv_signal_t *handle, int number)
{
    struct program *p = handle->data;
    if (p->stopping) { /* the second signal: exits at once */
        log_flush(100);
        _exit(130);
    }
    p->stopping = true;
    uv_timer_stop(&p->ready);
    key_secret_stop(p->key_secret);
    if (p->scaler)
        scaler_stop(p->scaler, shutdown_begin, p);
    else
        shutdown_begin(p);
}

static void on_reload_signal(uv_signal_t *handle, int number)
{
    struct why why = { "" };
    const struct program *p = handle->data;
    tls_refresh(true);
    enum err e = log_reopen(&why);
    allow_upstreams_reload(p->config_file);
    if (e)
        log_error("main", "SIGHUP: %s", why_text(&why, e));
    else
        log_info("main", "SIGHUP: reloaded");
}

/* Called before anything starts. A signal that arrives during the start is handled when the loop runs. */
static void watch_signals(struct program *p)
{
    static const struct {
        int number;
        uv_signal_cb run;
    } signals[SIGNALS] = { { SIGTERM, on_stop_signal },
                           { SIGINT, on_stop_signal },
                           { SIGHUP, on_reload_signal } };
    for (int i = 0; i < SIGNALS; i++) {
        uv_signal_init(&p->loop.uv, &p->signals[i]);
        p->signals[i].data = p;
        uv_signal_start(&p->signals[i], signals[i].run, signals[i].number);
    }
}

static void on_refresh(uv_timer_t *timer)
{
    tls_refresh(false);
    sandbox_tidy(false);
}

static void run_until_stopped(struct program *p)
{
    p->key_secret = key_secret_start(&p->loop, p->cluster, p->config);
    p->scaler = scaler_start(&p->loop, p->cluster, p->config);
    uv_timer_init(&p->loop.uv, &p->ready);
    uv_timer_start(&p->ready, on_ready_poll, 0, READY_POLL_MS);
    uv_timer_init(&p->loop.uv, &p->refresh);
    uv_timer_start(&p->refresh, on_refresh, REFRESH_MS, REFRESH_MS);
    stall_watch_start(&p->stalls, &p->loop);
    while (!p->over)
        uv_run(&p->loop.uv, UV_RUN_ONCE);
    stall_watch_stop(&p->stalls);
}

/* Waits for jobs that will still call back to a worker, such as password hashing. False: SETTLE_MS
 * has passed. */
static bool settled(struct program *p)
{
    uint64_t until = clock_mono_ms() + SETTLE_MS;
    while (registry_fetches_end() || !suite_waits_idle() || !periodic_idle() || !jobs_idle() ||
           !owner_idle() || !work_pool_idle() || !cluster_idle(p->cluster) || p->bootstrapping) {
        if (clock_mono_ms() > until)
            return false;
        uv_run(&p->loop.uv, UV_RUN_NOWAIT);
        usleep(1000);
    }
    return true;
}

/* After cluster_retire all data is on disk, so the rest may be skipped if a job does not end. */
static void stop(struct program *p)
{
    periodic_stop();
    jobs_stop_collecting();
    work_queue_close(WORK_DIRECTORY);
    suite_waits_stop();
    for (uint64_t now_us = clock_mono_us(); registry_copies_pending(now_us);)
        usleep(1000); /* keeps the files that proxies have just sent */
    for (uint64_t until_ms = clock_mono_ms() + SETTLE_MS;
         registry_fetches_abandon() && clock_mono_ms() < until_ms;)
        usleep(1000);
    cluster_retire(p->cluster, 3000);
    shipping_stop();
    if (!settled(p)) {
        log_info("main", "shutting down without waiting for unfinished work");
        log_flush(1000);
        _exit(0);
    }
    work_pool_stop(); /* the workers clean up on their own threads */
    sandbox_tidy(true);
    for (unsigned i = 0; i < p->worker_count; i++)
        loop_stop(&p->workers[i]->worker.loop);
    for (unsigned i = 0; i < p->worker_count; i++) {
        loop_join(&p->workers[i]->worker.loop);
        free(p->workers[i]);
    }
    cluster_stop(p->cluster, 0);
    loop_release(&p->loop);
    tls_context_free(p->tls);
    free(p->peers);
    config_free(p->config);
    log_info("main", "stopped");
    log_flush(1000);
}

/* --- start --- */

static enum err start_cluster(struct program *p, struct why *why)
{
    const struct config *c = p->config;
    struct cluster_peer *peers = p->peers = calloc(c->peer_count + 1, sizeof *peers);
    check(peers != NULL);
    for (unsigned i = 0; i < c->peer_count; i++)
        peers[i] = (struct cluster_peer){ c->peers[i].id, c->peers[i].address };
    struct cluster_options o = { .data_dir = c->home,
                                 .id = c->node_id,
                                 .listen = c->cluster_listen,
                                 .advertise = c->cluster_advertise,
                                 .peers = peers,
                                 .peer_count = c->peer_count,
                                 .cert_file = c->cluster_cert,
                                 .key_file = c->cluster_key,
                                 .ca_file = c->cluster_ca,
                                 .seal_key_file = c->seal_key_file,
                                 .election_ms = c->election_ms,
                                 .heartbeat_ms = c->heartbeat_ms,
                                 .lease_ms = c->lease_ms,
                                 .lease_renew_ms = c->lease_renew_ms,
                                 .is_remote = c->cluster_remote,
                                 .upgrade_hold = c->upgrade_hold,
                                 .backs_up_before_upgrade = c->backup_automatic };
    if (p->recover)
        return cluster_recover(&o, p->replace_keys, why);
    restore_node_refuse_loss(c);
    bool was_used = home_is_used(c);
    crash_handlers_install();
    enum err e = cluster_start(&o, &p->cluster, why);
    return e == OK ? home_move_follow(c, p->cluster, was_used, why) : e;
}

/* The layers below the formats reach them through these functions, in the server and in the sandbox. */
static void formats_connect(void)
{
    meta_set_formats(format_rules);
    meta_set_presets(format_preset);
    suite_set_kinds(format_suite);
}

static void meta_connect(void)
{
    meta_set_hidden(roles_hidden);
    meta_set_may_delete(roles_may_delete);
    meta_set_rights_lost(grants_are_lost);
    formats_connect();
}

/* Ends a start that has failed while other threads are running. They may be using the state that the
 * libraries' exit handlers would free. The data folder is safe, as it is after any sudden end. */
__attribute__((noreturn)) static void start_abandon(enum err e, const struct why *why)
{
    log_flush(1000);
    fprintf(stderr, "panterad: %s\n", why_text(why, e));
    _exit(1);
}

static int run_server(const char *config_file, bool recover, bool replace_keys, bool allows_registries)
{
    static struct program p;
    struct why why = { "" };
    the_program = &p;
    p.started_us = clock_mono_us();
    p.config_file = config_file;
    p.recover = recover;
    p.replace_keys = replace_keys;
    process_prepare();
    enum err e = (recover ? config_load_offline : config_load)(config_file, &p.config, &why);
    if (e) {
        fprintf(stderr, "panterad: %s\n", why_text(&why, e));
        return 2;
    }
    if (allows_registries && !recover)
        allow_upstreams_detect(p.config);
    if (!config_apply(p.config))
        return 2;
    bool recovers_running = recover && process_runs_in(p.config->home);
    e = cluster_check_library(&why);
    if (!e && !recovers_running)
        e = process_claim(p.config->home, &why);
    if (!e && !p.config->single_port_is_set)
        e = process_single_port(p.config->home, p.config->single_port_if_new, &p.config->single_port, &why);
    if (e) {
        fprintf(stderr, "panterad: %s\n", why.text);
        return 1;
    }
    process_limits(p.config->core_dumps);
    log_init(p.config->log_level, p.config->cluster_listen ? p.config->node_id : 0);
    const char *invalid_proxy = client_proxies_prepare();
    log_start();
    if (invalid_proxy)
        log_warn("main",
                 "%s is not a valid proxy URL, so requests that need it will fail. Use the form "
                 "http://HOST:PORT, with USER:PASSWORD@ before the host if the proxy needs them",
                 invalid_proxy);
    if (!p.config->ssl && (p.config->ssl_cert || p.config->ssl_key))
        log_warn("main", "serving plain HTTP: meta.ssl.cert and meta.ssl.key need meta.ssl.enabled: true");
    fault_init();
    sandbox_enable();
    work_pool_start(0);
    loop_init(&p.loop, "main", -1);
    watch_signals(&p);
    p.ports[0] = p.config->port;
    p.ports[1] = p.config->api_port;
    p.ports[2] = p.config->metrics_port;
    if (p.config->ssl)
        e = tls_context_new(true, p.config->ssl_cert, p.config->ssl_key, NULL, &p.tls, &why);
    if (!e && p.tls)
        e = tls_context_watch(p.tls, "http", NULL, &why);
    restore_node_advertise(p.config, config_file);
    meta_connect();
    cluster_set_survivor_check(owner_rule_out_survivors);
    registry_set_rebuild(package_rebuild, package_relist);
    if (!e)
        e = start_cluster(&p, &why);
    if (e)
        start_abandon(e, &why);
    if (recovers_running) {
        fprintf(stderr, "recovery requested: the running node will restart as a single-node cluster, unless "
                        "it has reconnected to a leader\n");
        return 0;
    }
    if (recover) {
        fprintf(stderr,
                "recovery prepared: start this node now, then start the others with empty data folders\n");
        return 0;
    }
    api_init();
    owner_start_check();
    p.is_loopback_by_default = listen_host_narrow(p.config);
    e = start_workers(&p, &why);
    if (e)
        start_abandon(e, &why);
    /* `systemctl start` must not wait for other nodes, which may be started after this one. */
    if (p.config->cluster_listen)
        process_notify("READY=1\nSTATUS=started; waiting for the other nodes");
    run_until_stopped(&p);
    stop(&p);
    return 0;
}

/* The scripts in packaging/ read both lines. */
static int print_version(void)
{
    printf("panterad %s (%s)\n", PANTERA_VERSION, panterad_commit);
    if (libs3_is_built_in())
        puts("libs3: included, so this program is licensed under GPL-3.0");
    else
        puts("libs3: not included, so this program is licensed under Apache-2.0");
    return 0;
}

int main(int argc, char **argv)
{
    const char *config_file = NULL, *admin = NULL;
    bool recover = false, replace_keys = false, prints_key = false, resets_admin = false;
    bool allows_registries = false, restores = false;
    if (strcmp(basename(argv[0]), "pantera") == 0)
        return cli_main(argc, argv, panterad_commit);
    if (strcmp(argv[0], SANDBOX_PROGRAM) == 0) {
        formats_connect();
        sandbox_main();
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--version") == 0)
            return print_version();
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
            return usage_print(stdout);
        if (strcmp(argv[i], "--new-cluster-key") == 0)
            return print_new_cluster_key();
        if (strcmp(argv[i], "--manual") == 0 && i + 1 < argc)
            return manual_print(argv[i + 1]) ? 0 : usage_print(stderr);
        if ((strcmp(argv[i], "-f") == 0 || strcmp(argv[i], "--config-file") == 0) && i + 1 < argc)
            config_file = argv[++i];
        else if (strcmp(argv[i], "--allow-client-registries") == 0)
            allows_registries = true;
        else if (strcmp(argv[i], "--recover") == 0)
            recover = true;
        else if (strcmp(argv[i], "--restore") == 0)
            restores = true;
        else if (strcmp(argv[i], "--replace-keys") == 0)
            replace_keys = true;
        else if (strcmp(argv[i], "--print-cluster-key") == 0)
            prints_key = true;
        else if (strcmp(argv[i], "--reset-admin") == 0)
            resets_admin = true;
        else if (resets_admin && !admin && argv[i][0] != '-')
            admin = argv[i];
        else
            return usage_refuse(argv[i]);
    }
    if ((replace_keys && !recover) || prints_key + recover + resets_admin + restores > 1)
        return usage_print(stderr);
    if (resets_admin)
        return reset_admin(config_file, admin);
    if (restores) {
        meta_connect();
        _exit(restore_node(config_file));
    }
    directory_prepare();
    return prints_key ? print_cluster_key(config_file)
                      : run_server(config_file, recover, replace_keys, allows_registries);
}
