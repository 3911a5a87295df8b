/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the web console (console/) on the management port. /console/assets/NAME is a file. All other paths
 * below /console are pages, for which the same document decides in the browser what it shows. Needs no
 * credentials and no current node, so people see the console even when the cluster has no majority. */
#include "api/console.h"

#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/text.h"

/* No inline scripts or styles, nothing from other servers. "trusted-types 'none'" also stops our own scripts
 * from turning text into HTML, so a package's readme can't run a script, whatever it contains. */
#define CONSOLE_POLICY                                                                                       \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "          \
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                                          \
    "require-trusted-types-for 'script'; trusted-types 'none'"

#define ASSETS "/console/assets/"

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
    unsigned packed = http_accepts_gzip(req) ? 1 : 0;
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

static void redirect(struct http_request *req, const char *url)
{
    http_set_header(req, "Location", url);
    http_reply(req, 302, NULL, NULL, 0);
}

bool console_serve(struct http_request *req)
{
    const char *path = req->target;
    size_t n = strlen("/console");
    const struct console_file *f;

    if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD)))
        return false;
    if (strcmp(path, "/") == 0 || strcmp(path, "/console") == 0) {
        redirect(req, "/console/");
        return true;
    }
    if (strncmp(path, "/console/", n + 1) != 0)
        return false;
    f = file_find(strncmp(path, ASSETS, strlen(ASSETS)) == 0 ? path + strlen(ASSETS) : "index.html");
    if (f)
        file_send(req, f);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "the console has no file '%.100s'", path + strlen(ASSETS));
    return true;
}

/* Browsers name HTML first; package clients that read HTML pages never ask for "/". */
bool console_redirect(struct http_request *req)
{
    const struct config *c = worker_of(req)->config;
    const char *accept = http_header(req, "accept");

    if (req->method != HTTP_M_GET || !accept || strncmp(accept, "text/html", strlen("text/html")) != 0)
        return false;
    if (c->console_url)
        redirect(req, c->console_url);
    else if (!c->base_url) /* otherwise a proxy is in front, and only the administrator knows the address */
        redirect(req, arena_printf(&req->arena, "%s/console/", api_url_at(req, c->api_port)));
    else
        return false;
    return true;
}
