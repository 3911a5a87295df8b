/* SPDX-License-Identifier: Apache-2.0 */
/* Finds files through HTML listings, folder by folder: those of Pantera (several pages), nginx, Apache
 * and any other server that links to the children of a folder. Never leaves the given address. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/cli/import/import.h"

enum { DEPTH = 64, TRIES = 8 };
#define LISTING_BYTES MIB(16)

struct url_folder {
    struct url_folder *next;
    char *path; /* decoded, with a slash at the end, or "" */
};

struct url_source {
    struct import_source source;
    struct cli *cli;
    const char *base, *authorization;
    struct url_folder *folders; /* not read yet */
    char **files;               /* decoded paths from the last listing, sorted */
    size_t count, capacity, at;
    struct url_folder *reading;
};

/* --- links --- */

/* Decodes, in place, the HTML entities that occur in links of listings. */
static void unescape(char *text)
{
    static const struct {
        const char *name;
        char is;
    } names[] = { { "&amp;", '&' },  { "&lt;", '<' },   { "&gt;", '>' },
                  { "&quot;", '"' }, { "&#39;", '\'' }, { "&#x27;", '\'' } };
    char *out = text;
    while (*text) {
        size_t i = 0, n = sizeof names / sizeof *names;
        while (i < n && strncasecmp(text, names[i].name, strlen(names[i].name)) != 0)
            i++;
        *out++ = i < n ? names[i].is : *text;
        text += i < n ? strlen(names[i].name) : 1;
    }
    *out = '\0';
}

/* The part of `link` after `folder`, still encoded; NULL: the link leads out of the folder. */
static const char *below(const char *link, const char *folder)
{
    const char *host = strstr(folder, "://"), *path = host ? strchr(host + 3, '/') : NULL;
    size_t whole = strlen(folder), own = path ? strlen(path) : 0;
    if (strncasecmp(link, "http://", 7) == 0 || strncasecmp(link, "https://", 8) == 0)
        return strncmp(link, folder, whole) == 0 ? link + whole : NULL;
    if (*link == '/')
        return path && link[1] != '/' && strncmp(link, path, own) == 0 ? link + own : NULL;
    while (strncmp(link, "./", 2) == 0)
        link += 2;
    size_t segment = strcspn(link, "/:");
    return link[segment] == ':' ? NULL : link; /* "mailto:" */
}

static void link_take(char *link, const char *folder, void *arg,
                      void (*each)(void *arg, const char *name, bool directory))
{
    size_t length;
    unescape(link);
    if (strchr(link, '?')) /* to another page, or sorted differently (Apache) */
        return;
    link[strcspn(link, "#")] = '\0';
    const char *child = below(link, folder);
    size_t n = child ? strcspn(child, "/") : 0;
    bool directory = n && child[n] == '/';
    if (!n || (directory && child[n + 1])) /* deeper files are in their folder's listing */
        return;
    char *name = malloc(n + 1);
    check(name != NULL);
    bool good = percent_decode(child, n, name, &length) && strlen(name) == length && !strchr(name, '/') &&
                strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
    if (good)
        each(arg, name, directory);
    free(name);
}

void import_links(const char *html, const char *folder, void *arg,
                  void (*each)(void *arg, const char *name, bool directory))
{
    while ((html = strcasestr(html, "href"))) {
        html += 4;
        html += strspn(html, " \t\r\n");
        if (*html != '=')
            continue;
        html++;
        html += strspn(html, " \t\r\n");
        const char *end = *html == '"' || *html == '\'' ? strchr(html + 1, *html) : NULL;
        if (!end)
            continue;
        char *link = strndup(html + 1, (size_t)(end - html - 1));
        check(link != NULL);
        link_take(link, folder, arg, each);
        free(link);
        html = end;
    }
}

/* --- a listing --- */

static void on_link(void *arg, const char *name, bool directory)
{
    struct url_source *s = arg;
    char *path = NULL;
    check(asprintf(&path, "%s%s%s", s->reading->path, name, directory ? "/" : "") >= 0);
    if (!directory) {
        if (s->count == s->capacity) {
            s->capacity = s->capacity ? 2 * s->capacity : 256;
            s->files = realloc(s->files, s->capacity * sizeof *s->files);
            check(s->files != NULL);
        }
        s->files[s->count++] = path;
        return;
    }
    unsigned depth = 0;
    for (const char *p = path; *p; p++)
        depth += *p == '/';
    bool known = depth > DEPTH; /* stops at servers whose links form a circle */
    for (struct url_folder *f = s->folders; f && !known; f = f->next)
        known = strcmp(f->path, path) == 0; /* icon and name often have the same link */
    if (known) {
        free(path);
        return;
    }
    struct url_folder *f = calloc(1, sizeof *f);
    check(f != NULL);
    f->path = path;
    f->next = s->folders;
    s->folders = f;
}

struct fetch {
    struct client_request request;
    unsigned pause_ms; /* Retry-After, or 0 */
    struct buf body;
    char *link; /* the response's Link header */
    volatile bool done;
};

static bool on_data(struct client_request *r, const void *data, size_t size)
{
    buf_add(&container_of(r, struct fetch, request)->body, data, size);
    return true;
}

static void on_fetched(struct client_request *r)
{
    struct fetch *f = container_of(r, struct fetch, request);
    const char *link = client_header(r, "link");
    f->link = link ? strdup(link) : NULL;
    f->pause_ms = (unsigned)client_pause_ms(r, CLI_PAUSE_MOST_MS);
    f->done = true;
}

/* The URL of the next page, from a Link header like <?after=x&limit=1000>; rel="next" (RFC 8288).
 * Accepts only a query, as Pantera sends it. */
static const char *next_page(struct cli *cli, const struct fetch *f, const char *folder)
{
    const char *link = f->link;
    if (!link || strncmp(link, "<?", 2) != 0 || !strstr(link, "rel=\"next\""))
        return NULL;
    return arena_printf(&cli->arena, "%s%.*s", folder, (int)strcspn(link + 1, ">"), link + 1);
}

/* Gets a listing, with several attempts. Jobs continue while it waits for the response. False: it
 * failed; the error was printed. */
static bool fetch(struct url_source *s, const char *url, struct fetch *f)
{
    const char *headers[] = { "Accept: text/html", s->authorization, NULL };
    struct why why = { "" };
    for (unsigned tries = 0; tries < TRIES; tries++) {
        free(f->link);
        buf_free(&f->body);
        *f = (struct fetch){ .done = false };
        buf_init(&f->body, LISTING_BYTES);
        f->request = (struct client_request){ .method = "GET",
                                              .url = url,
                                              .headers = headers,
                                              .on_data = on_data,
                                              .on_done = on_fetched,
                                              .total_timeout_ms = 60000,
                                              .follow_redirects = false };
        enum err e = client_submit(s->cli->client, &f->request, &why);
        if (!e)
            loop_run_until(&s->cli->loop, &f->done);
        int status = f->request.status;
        if (!e && !f->request.err && status == 200 && !buf_err(&f->body))
            return true;
        if (!e && !f->request.err && status != 503 && status != 429) {
            cli_say("%s: HTTP %d", url, status);
            return false;
        }
        unsigned usual_ms = 200u << tries > 5000 ? 5000 : 200u << tries;
        cli_pause(s->cli, f->pause_ms ? f->pause_ms : usual_ms);
    }
    cli_say("%s: %s", url, why_text(&f->request.why, f->request.err ? f->request.err : ERR_UNAVAILABLE));
    return false;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void files_clear(struct url_source *s)
{
    for (size_t i = s->at; i < s->count; i++)
        free(s->files[i]);
    s->count = s->at = 0;
}

static void folder_read(struct url_source *s)
{
    struct cli *cli = s->cli;
    struct url_folder *folder = s->reading = s->folders;
    s->folders = folder->next;
    const char *url =
        arena_printf(&cli->arena, "%s%s", s->base, percent_encode(&cli->arena, folder->path, true));
    struct fetch f = { .done = false };
    buf_init(&f.body, LISTING_BYTES);
    files_clear(s);
    for (const char *page = url; page; page = next_page(cli, &f, url)) {
        if (!fetch(s, page, &f)) {
            s->source.failed++;
            break;
        }
        import_links(f.body.data ? f.body.data : "", url, s, on_link);
    }
    if (s->count)
        qsort(s->files, s->count, sizeof *s->files, by_text);
    free(f.link);
    buf_free(&f.body);
    free(folder->path);
    free(folder);
}

/* --- the source --- */

static bool url_next(struct import_source *source, struct import_item *ret)
{
    struct url_source *s = container_of(source, struct url_source, source);
    for (;;) {
        while (s->at < s->count) {
            char *path = s->files[s->at++];
            if (s->at < s->count && strcmp(path, s->files[s->at]) == 0) {
                free(path);
                continue;
            }
            struct arena a;
            arena_init(&a);
            ret->path = path;
            ret->created_ms = -1;
            check(asprintf(&ret->from, "%s%s", s->base, percent_encode(&a, path, true)) >= 0);
            arena_release(&a);
            return true;
        }
        for (const struct url_folder *f = s->folders; source->stopped && f; f = f->next)
            source->unlisted++;
        if (!s->folders || source->stopped)
            return false;
        folder_read(s);
    }
}

static void url_close(struct import_source *source)
{
    struct url_source *s = container_of(source, struct url_source, source);
    files_clear(s);
    free(s->files);
    while (s->folders) {
        struct url_folder *f = s->folders;
        s->folders = f->next;
        free(f->path);
        free(f);
    }
    free(s);
}

struct import_source *import_url_open(struct cli *cli, const char *url, const char *authorization)
{
    struct url_source *s = calloc(1, sizeof *s);
    struct url_folder *root = calloc(1, sizeof *root);
    check(s && root);
    size_t n = strlen(url);
    s->source = (struct import_source){
        .remote = true, .files = -1, .bytes = -1, .next = url_next, .close = url_close
    };
    s->cli = cli;
    s->base = n && url[n - 1] == '/' ? url : arena_printf(&cli->arena, "%s/", url);
    s->authorization = authorization;
    root->path = strdup("");
    check(root->path != NULL);
    s->folders = root;
    return &s->source;
}
