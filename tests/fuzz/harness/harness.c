/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/harness.c: sends the requests of an input to the formats, and checks what holds for
 * every input (harness.h). */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/config.h"
#include "pantera/meta/repositories/settings.h"
#include "src/auth/internal.h"
#include "tests/fuzz/harness/node.h"

#define REPO "libs"
#define MEMORY_MAX ((int64_t)MIB(256))
#define TICKS_MAX (2 * CLOCKS_PER_SEC)

/* --- memory: the sanitizers report each allocation --- */

typedef void on_malloc_fn(const volatile void *memory, size_t size);
typedef void on_free_fn(const volatile void *memory);

static size_t (*allocated_size)(const volatile void *memory);
static _Thread_local int64_t held_bytes, peak_bytes;

static void on_malloc(const volatile void *memory, size_t size)
{
    held_bytes += (int64_t)size;
    if (held_bytes > peak_bytes)
        peak_bytes = held_bytes;
}

static void on_free(const volatile void *memory)
{
    held_bytes -= (int64_t)allocated_size(memory);
}

/* Looks the functions up at run time, so that the harness also links in a build without a sanitizer. */
static void memory_watch(void)
{
    int (*install)(on_malloc_fn *, on_free_fn *) =
        dlsym(RTLD_DEFAULT, "__sanitizer_install_malloc_and_free_hooks");

    allocated_size = dlsym(RTLD_DEFAULT, "__sanitizer_get_allocated_size");
    if (install && allocated_size)
        check(install(on_malloc, on_free));
    else
        fputs("harness: this build has no sanitizer, so memory is not measured\n", stderr);
}

/* --- pages --- */

static void page_reply(struct http_request *req, bool has_content)
{
    node.outcome.shown += has_content;
    http_reply(req, has_content ? 200 : 404, NULL, NULL, 0);
}

static void contents_show(struct http_request *req, const char *path)
{
    int fd = node_descriptor(node_body()->data, node_body()->size);

    check(format_has_contents(node.repo.format, path));
    json_t *contents = json_in(&req->arena, format_contents(node.repo.format, node.repo.name, path, fd));
    close(fd);
    check(json_text(&req->arena, json_incref(contents)) != NULL);
    page_reply(req, json_object_get(contents, "readme") ||
                        json_array_size(json_object_get(contents, "dependencies")));
}

static void on_about(struct http_request *req, const struct releases *about, void *arg)
{
    for (unsigned i = 0; i < about->count; i++)
        check(about->list[i].version != NULL);
    page_reply(req, about->count > 0);
}

/* --- requests --- */

static struct principal administrator = { .name = "admin", .context = "local" };

static void harness_init(void)
{
    struct grants *grants = grants_new();

    grants_add(grants, "{\"all_permission\": {}}");
    grants_seal(grants);
    administrator.grants = grants;
    meta_set_formats(format_rules);
    json_prepare();
    log_init(LOG_ERROR, 0);
    memory_watch();
}

static void request_handle(struct http_request *req, const struct format *format, const char *path)
{
    size_t root = format->root ? strlen(format->root) : 0;

    if (strcmp(req->method_text, "CONTENTS") == 0) {
        contents_show(req, path);
    } else if (strcmp(req->method_text, "ABOUT") == 0) {
        package_about(req, &node.repo, path, on_about, NULL);
    } else if (*path == '/') {
        check(root && strncmp(path + 1, format->root, root) == 0);
        req->target = path;
        format->handle_root(req, arena_strndup(&req->arena, path, root + 1), path + root + 2);
    } else {
        format->handle(req, &node.repo, path);
    }
}

static void repo_make(struct arena *a, const struct format *format, const char *type)
{
    json_t *config = json_pack("{s:{s:s, s:[{s:s}]}}", "repo", "type", type, "remotes", "url",
                               "https://upstream.example/");

    node.repo = (struct repo){ .id = 1,
                               .name = REPO,
                               .type = type,
                               .format = format->name,
                               .config = json_in(a, config),
                               .settings = repo_settings_of(a, config) };
}

static enum http_method method_of(const char *text)
{
    return strcmp(text, "PUT") == 0 ? HTTP_M_PUT : strcmp(text, "POST") == 0 ? HTTP_M_POST : HTTP_M_GET;
}

static void answer_check(const char *line)
{
    if (node.status >= 300 && !*node.outcome.refusal)
        snprintf(node.outcome.refusal, sizeof node.outcome.refusal, "%.120s: %d %s", line, node.status,
                 node.why.text);
    if (node.answers != 1 || node.status == 500)
        fprintf(stderr, "%s: %u answers, the last one %d %s\n", line, node.answers, node.status,
                node.why.text);
    check(node.answers == 1 && node.status != 500);
}

/* `line`: "TYPE METHOD PATH[?QUERY] [ACCEPT]" */
static void request_run(const char *line)
{
    static struct config config;
    static struct worker worker = { .config = &config };
    static const struct http_listener_options listener = { .context = &worker };
    char *accept = arena_strdup(&node.arena, line);
    const char *type = strsep(&accept, " "), *method = strsep(&accept, " ");
    char *query = strsep(&accept, " ");
    const char *path = strsep(&query, "?"), *content_type = node_body()->content_type;
    const struct format *format = format_of_type(type, NULL);
    struct http_header headers[] = { { "accept", accept ? accept : "*/*" },
                                     { "content-type", content_type } };

    check(format && path);
    struct http_request req = { .method = method_of(method),
                                .method_text = method,
                                .target = arena_printf(&node.arena, "/" REPO "/%s", path),
                                .query = query ? query : "",
                                .host = "pantera.example",
                                .headers = headers,
                                .header_count = content_type ? 2 : 1,
                                .content_length = (int64_t)node_body()->size,
                                .has_body = node_body()->size > 0,
                                .peer = "",
                                .listener = &listener,
                                .base = "/" REPO,
                                .principal = &administrator,
                                .user = administrator.name,
                                .error_form = format->error };
    if (!node.outcome.format)
        node.outcome.format = format->name;
    node.answers = 0;
    arena_init(&req.arena);
    repo_make(&node.arena, format, type);
    request_handle(&req, format, path);
    arena_release(&req.arena);
    answer_check(line);
}

/* --- inputs --- */

/* After a deletion, these requests can be refused, so they do not count for the outcome. */
static void reads_repeat(char *lines)
{
    const struct harness_outcome outcome = node.outcome;

    while (lines) {
        const char *line = strsep(&lines, "\n");
        if (strstr(line, " GET ") || strstr(line, " ABOUT "))
            request_run(line);
    }
    node.outcome = outcome;
}

size_t harness_head_size(const uint8_t *data, size_t size)
{
    const uint8_t *end = size ? memmem(data, size, "\n\n", 2) : NULL;

    return end ? (size_t)(end - data) + 2 : 0;
}

struct harness_outcome harness_run(const uint8_t *data, size_t size)
{
    size_t head = harness_head_size(data, size);

    if (!head)
        return (struct harness_outcome){ 0 };
    if (!administrator.grants)
        harness_init();
    node = (struct node){ 0 };
    arena_init(&node.arena);
    node.files = pack_outline(&node.arena, (const char *)data + head, size - head);
    held_bytes = peak_bytes = 0;
    clock_t start = clock();
    for (char *lines = arena_strndup(&node.arena, (const char *)data, head - 2); lines;)
        request_run(strsep(&lines, "\n"));
    hosted_remove_all();
    if (node.outcome.removed > 0)
        reads_repeat(arena_strndup(&node.arena, (const char *)data, head - 2));
    check(clock() - start <= TICKS_MAX);
    check(peak_bytes <= MEMORY_MAX);
    arena_release(&node.arena);
    return node.outcome;
}
