/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the web console (console/) beside the management API. /console/assets/NAME is a file. Other paths
 * below /console are pages, for which the same document decides in the browser what it shows. Needs no
 * credentials and no current node, so people see the console even when the cluster has no majority. */
#include "api/console.h"

#include <stdatomic.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/worker/address.h"

/* No inline scripts or styles, nothing from other servers. "trusted-types 'none'" also stops our own scripts
 * from turning text into HTML, so a package's readme can't run a script, whatever it contains. */
#define CONSOLE_POLICY                                                                                       \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "          \
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                                          \
    "require-trusted-types-for 'script'; trusted-types 'none'"

#define ASSETS "/assets/"

static const struct console_file *file_find(const char *name)
{
    for (size_t i = 0; i < console_files_count; i++)
        if (strcmp(console_files[i].name, name) == 0)
            return &console_files[i];
    return NULL;
}

static const char *content_type(const char *name)
{
    static const char *const types[][2] = { { ".html", "text/html; charset=utf-8" },
                                            { ".js", "text/javascript; charset=utf-8" },
                                            { ".css", "text/css; charset=utf-8" },
                                            { ".json", "application/json" },
                                            { ".svg", "image/svg+xml" } };
    const char *suffix = strrchr(name, '.');

    for (size_t i = 0; suffix && i < sizeof types / sizeof *types; i++)
        if (strcmp(suffix, types[i][0]) == 0)
            return types[i][1];
    return "application/octet-stream";
}

/* All browsers accept gzip. Other clients get the file as it is. */
static void file_send(struct http_request *req, const struct console_file *f)
{
    const char *range = NULL;
    unsigned packed = f->bytes[1] && http_accepts_gzip(req) ? 1 : 0;
    const char *etag = arena_printf(&req->arena, "\"%s%s\"", f->digest, packed ? "-gzip" : "");
    int status = http_conditions(req, etag, 0, &range);

    http_set_header(req, "ETag", etag);
    http_set_header(req, "Vary", "Accept-Encoding");
    http_set_header(req, "Content-Security-Policy", CONSOLE_POLICY);
    http_set_header(req, "Referrer-Policy", "no-referrer");
    if (packed && !status)
        http_set_header(req, "Content-Encoding", "gzip");
    if (status)
        http_reply(req, status, NULL, NULL, 0);
    else
        http_reply(req, 200, content_type(f->name), f->bytes[packed], f->sizes[packed]);
}

static bool is_on_shared_port(const struct http_request *req)
{
    const struct config *config = worker_of(req)->config;

    return config->single_port && req->listener->port == config->port;
}

/* Fills the address of the assets into index.html. On a shared port they are below the reserved path, so
 * that a new repository "console" cannot supply the modules that an open page loads later. */
static void page_send(struct http_request *req)
{
    struct arena *a = &req->arena;
    const struct console_file *stored = file_find("index.html");
    const char *assets = arena_printf(a, "%s%s" ASSETS, public_address(req, PUBLIC_THIS_PORT).path,
                                      is_on_shared_port(req) ? CONSOLE_RESERVED_PATH : CONSOLE_PATH);
    const char *text = arena_strndup(a, (const char *)stored->bytes[0], stored->sizes[0]);

    text = text_replace(a, text, CONSOLE_PATH ASSETS, assets);
    struct console_file page = {
        .name = stored->name,
        .digest = arena_printf(a, "%s-%llx", stored->digest, (unsigned long long)hash_text(assets)),
        .bytes = { (const unsigned char *)text },
        .sizes = { strlen(text) },
    };
    file_send(req, &page);
}

static void redirect(struct http_request *req, const char *url)
{
    http_set_header(req, "Location", url);
    http_reply(req, 302, NULL, NULL, 0);
}

/* Sends the client to the console at `root` on the port that it has used. */
static void redirect_on_this_port(struct http_request *req, const char *root)
{
    redirect(req, arena_printf(&req->arena, "%s%s/", public_address(req, PUBLIC_THIS_PORT).path, root));
}

bool console_serve(struct http_request *req)
{
    bool is_reserved = strncmp(req->target, CONSOLE_RESERVED_PATH, strlen(CONSOLE_RESERVED_PATH)) == 0;
    const char *root = is_reserved ? CONSOLE_RESERVED_PATH : CONSOLE_PATH;

    if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD)))
        return false;
    if (strcmp(req->target, "/") == 0 || strcmp(req->target, root) == 0) {
        redirect_on_this_port(req, root);
        return true;
    }
    if (strncmp(req->target, root, strlen(root)) != 0 || req->target[strlen(root)] != '/')
        return false;
    const char *path = req->target + strlen(root);
    if (strncmp(path, ASSETS, strlen(ASSETS)) != 0) {
        page_send(req);
        return true;
    }
    const struct console_file *f = file_find(path + strlen(ASSETS));
    if (f)
        file_send(req, f);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "console file '%.100s' not found", path + strlen(ASSETS));
    return true;
}

/* Browsers name HTML first; package clients that read HTML pages never ask for "/". */
bool is_from_browser(const struct http_request *req)
{
    const char *accept = http_header(req, "accept");

    return accept && strncmp(accept, "text/html", strlen("text/html")) == 0;
}

static void redirect_to_other_port(struct http_request *req)
{
    static atomic_bool has_warned;
    struct public_address management = public_address(req, PUBLIC_MANAGEMENT);

    if (management.source == ADDRESS_GUESSED && !atomic_exchange(&has_warned, true))
        log_warn("console",
                 "a browser connected to %.100s, but this node listens on a different port, so the redirect "
                 "to %.100s may be wrong. Set meta.single_port, or meta.console_url and meta.base_url",
                 req->host, management.url);
    redirect(req, arena_printf(&req->arena, "%s" CONSOLE_PATH "/", management.url));
}

bool console_redirect(struct http_request *req)
{
    const struct config *config = worker_of(req)->config;

    if (req->method != HTTP_M_GET || !is_from_browser(req))
        return false;
    if (req->listener->management && console_name_is_taken(req))
        redirect_on_this_port(req, CONSOLE_RESERVED_PATH);
    else if (config->console_url)
        redirect(req, config->console_url);
    else if (req->listener->management)
        redirect_on_this_port(req, CONSOLE_PATH);
    else if (!config->base_url)
        redirect_to_other_port(req);
    else /* a proxy is in front, and only the administrator knows whether it serves the console */
        return false;
    return true;
}
