/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera api`: sends any request to the management API, with the user's credentials. */
#include <errno.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "src/cli/cli.h"

#define API_PREFIX "api/v1/"

/* NULL: the error was printed. */
static const char *method_read(struct cli *cli)
{
    static const char *const methods[] = { "GET", "POST", "PUT", "PATCH", "DELETE" };
    const char *typed = cli_option(cli, "method");

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (!typed || strcasecmp(typed, methods[i]) == 0)
            return methods[i];
    cli_say("--method must be GET, POST, PUT, PATCH or DELETE");
    return NULL;
}

/* Accepts a path as the API reference shows it, or without its beginning. */
static const char *path_read(struct arena *a, const char *typed)
{
    typed += *typed == '/';
    if (strncmp(typed, API_PREFIX, strlen(API_PREFIX)) == 0)
        typed += strlen(API_PREFIX);
    return arena_printf(a, "/%s", typed);
}

/* False: the error was printed. */
static bool query_add(struct cli *cli, struct cli_request *request, int count, char **assignments)
{
    struct strbuf path = strbuf_in(&cli->arena);

    strbuf_puts(&path, request->path);
    for (int i = 0; i < count; i++) {
        char *value = arena_strdup(&cli->arena, assignments[i]);
        const char *key = strsep(&value, "=");
        if (!value) {
            cli_say("'%s' is not in KEY=VALUE format", key);
            return false;
        }
        strbuf_printf(&path, "%c%s=%s", strchr(path.text, '?') ? '&' : '?', cli_escape(cli, key),
                      cli_escape(cli, value));
    }
    request->path = path.text;
    return true;
}

/* False: the error was printed. */
static bool headers_add(struct cli *cli, struct cli_request *request)
{
    json_t *headers = json_in(&cli->arena, cli_option_list(cli, "header")), *header;
    size_t i;

    json_array_foreach (headers, i, header) {
        const char *text = json_string_value(header);
        if (i == CLI_HEADERS || !strchr(text, ':') || strpbrk(text, "\r\n")) {
            cli_say("--header must look like 'If-Match: \"7\"', and can be given %d times", CLI_HEADERS);
            return false;
        }
        request->headers[i] = text;
    }
    return true;
}

/* The arguments are the fields of the body, unless there is no body or it comes from a file. */
static bool content_add(struct cli *cli, struct cli_request *request, int count, char **assignments)
{
    const char *file = cli_option(cli, "file");
    bool is_read = strcmp(request->method, "GET") == 0;

    if (file && is_read) {
        cli_say("--file needs a --method, such as PUT");
        return false;
    }
    if (file && !(request->from = strcmp(file, "-") == 0 ? stdin : fopen(file, "re"))) {
        cli_say("%s: %s", file, strerror(errno));
        return false;
    }
    if (file || is_read || count == 0)
        return query_add(cli, request, count, assignments);
    json_t *fields = cli_values_read(cli, count, assignments);
    request->text = fields ? json_text(&cli->arena, json_incref(fields)) : NULL;
    return fields != NULL;
}

int cli_api(struct cli *cli, int argc, char **argv)
{
    struct cli_request request = { .method = method_read(cli), .path = path_read(&cli->arena, argv[0]) };

    if (url_after_scheme(argv[0])) {
        cli_say("give only the path, such as /api/v1/repositories. To choose the server, use --url");
        return CLI_USAGE;
    }
    if (!request.method || !headers_add(cli, &request))
        return CLI_USAGE;
    int code = content_add(cli, &request, argc - 1, argv + 1) ? CLI_OK : CLI_USAGE;
    /* A script gets the response byte for byte, since it can be a file of any size. */
    request.to = strcmp(request.method, "GET") == 0 && !cli->json ? stdout : NULL;
    json_t *response = code == CLI_OK ? json_in(&cli->arena, cli_send(cli, &request)) : NULL;
    if (request.from)
        (void)fclose(request.from);
    if (code != CLI_OK || (code = cli_report(cli, &request, response)) != CLI_OK)
        return code;
    if (response)
        cli_print_json(response);
    else if (!request.to)
        cli_done(cli, "The server returned %d, without a body.", request.status);
    else if (cli_at_terminal(cli))
        putchar('\n');
    return CLI_OK;
}
