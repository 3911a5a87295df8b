/* SPDX-License-Identifier: Apache-2.0 */
/* Connects to remotes that were just saved, so that the administrator learns at once which of them
 * fail. Sends nothing: a connection shows whether name, address, port and certificate are good. */
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "pantera/base/log.h"

enum { PROBE_MS = 2000 };

struct probe {
    struct client_request call;
    struct upstream_probes *all;
    char *url;
};

struct upstream_probes {
    struct probe each[UPSTREAM_REMOTES];
    unsigned running;
    json_t *warnings;
    void (*done)(json_t *warnings, void *arg);
    void *arg;
};

static void warn(struct upstream_probes *all, const struct client_request *call, enum err e,
                 const struct why *why)
{
    struct buf text;
    buf_init(&text, 4096);
    if (e == ERR_FORBIDDEN)
        (void)buf_printf(&text, "%.1000s: %s", call->url, client_refusal(call, &(struct why){ "" }));
    else
        (void)buf_printf(&text, "cannot reach %.1000s: %s", call->url, why_text(why, e));
    json_array_append_new(all->warnings, json_string(text.data ? text.data : ""));
    buf_free(&text);
}

static void leave(struct upstream_probes *all)
{
    if (--all->running)
        return;
    all->done(all->warnings, all->arg);
    json_decref(all->warnings);
    for (unsigned i = 0; i < UPSTREAM_REMOTES; i++)
        free(all->each[i].url);
    free(all);
}

static void on_done(struct client_request *call)
{
    struct probe *p = call->arg;
    if (call->err && call->err != ERR_CANCELED)
        warn(p->all, call, call->err, &call->why);
    leave(p->all);
}

void upstream_probe(struct client *client, const json_t *repo, void (*done)(json_t *warnings, void *arg),
                    void *arg)
{
    struct upstream_probes *all = calloc(1, sizeof *all);
    const json_t *remotes = json_object_get(repo, "remotes"), *remote;
    struct why why = { "" };
    size_t i;
    if (!all)
        log_fatal("upstream", "out of memory");
    *all = (struct upstream_probes){ .running = 1, .warnings = json_array(), .done = done, .arg = arg };
    json_array_foreach ((json_t *)remotes, i, remote) {
        const char *url = json_string_value(json_object_get(remote, "url"));
        struct probe *p = &all->each[i];
        if (!url || i == UPSTREAM_REMOTES)
            break;
        p->all = all;
        p->url = strdup(url);
        p->call = (struct client_request){ .method = "HEAD",
                                           .url = p->url,
                                           .connect_only = true,
                                           .guard = client_guard_of(NEAR_NONE),
                                           .on_done = on_done,
                                           .arg = p,
                                           .connect_timeout_ms = PROBE_MS,
                                           .total_timeout_ms = PROBE_MS };
        enum err e = client_submit(client, &p->call, &why);
        if (e)
            warn(all, &p->call, e, &why);
        else
            all->running++;
    }
    leave(all);
}
