/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera setup`: writes the configuration files of a package client, with a new token that is only for this
 * repository. The server knows the files (src/formats/common/clients.def). All files are checked before the
 * token is made, so that a failure leaves nothing behind. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/cli.h"
#include "src/cli/setup/merge.h"

enum { FILE_MOST = 4 << 20 };

/* "~/.npmrc" with the home folder. If it is a link, as in many collections of dotfiles, the linked file. */
static const char *path_of(struct cli *cli, const json_t *file)
{
    const char *path = json_get_text(file, "path"), *home = getenv("HOME");
    char *real;

    if (strncmp(path, "~/", 2) == 0)
        path = arena_printf(&cli->arena, "%s%s", home ? home : "", path + 1);
    if (!(real = realpath(path, NULL)))
        return path;
    path = arena_strdup(&cli->arena, real);
    free(real);
    return path;
}

/* The file's content, "" if there is no such file. NULL: it cannot be read; the error was printed. */
static const char *file_read(struct cli *cli, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    char *text;
    ssize_t n;

    if (fd < 0 && errno == ENOENT)
        return "";
    text = fd < 0 ? NULL : arena_alloc(&cli->arena, FILE_MOST + 1);
    n = text ? read(fd, text, FILE_MOST + 1) : -1;
    if (n < 0 || n > FILE_MOST)
        cli_say("%s: %s", path, n < 0 ? strerror(errno) : "too large");
    if (fd >= 0)
        close(fd);
    if (n < 0 || n > FILE_MOST)
        return NULL;
    text[n] = 0;
    return text;
}

/* The new content of a file. NULL: it must not be changed; the reason was printed. */
static const char *merged(struct cli *cli, const json_t *file, const char *path, const char *token)
{
    struct arena *a = &cli->arena;
    const char *old = file_read(cli, path), *how = json_get_text(file, "how"),
               *text = json_get_text(file, "text");
    const char *login = arena_printf(a, "__token__:%s", token), *whole = NULL;

    if (!old)
        return NULL;
    text = text_replace(a, text, "{token}", token);
    text = text_replace(a, text, "{basic}", base64_encode(a, login, strlen(login)));
    if (strcmp(how, "keys") == 0)
        whole = merge_keys(a, old, text);
    else if (strcmp(how, "json") == 0)
        whole = merge_json(a, old, text);
    else if (!*old)
        whole = text;
    if (!whole)
        cli_say("%s exists and is left as it is; `--print` shows what to add to it", path);
    return whole;
}

static bool file_write(struct cli *cli, const char *path, const char *text)
{
    const char *next = arena_printf(&cli->arena, "%s.new", path);
    size_t size = strlen(text);
    bool good;
    int fd;

    cli_folders_make(cli, path);
    (void)unlink(next);
    fd = open(next, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600); /* it has a token */
    good = fd >= 0 && write(fd, text, size) == (ssize_t)size && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    good = good && rename(next, path) == 0;
    if (!good)
        cli_say("%s: %s", path, strerror(errno));
    return good;
}

/* The files of one client. NULL: the repository has no such client; the possible ones were printed. */
static json_t *files_of(struct cli *cli, const char *client, const char *repository, int *ret_exit)
{
    json_t *answer =
        cli_must(cli, "GET", arena_printf(&cli->arena, "/repositories/%s/setup", cli_escape(cli, repository)),
                 NULL, ret_exit);
    json_t *files = json_array(), *file;
    struct strbuf others = strbuf_in(&cli->arena);
    size_t i;

    json_array_foreach (json_object_get(answer, "files"), i, file) {
        const char *name = json_get_text(file, "client");
        if (strcmp(name, client) == 0)
            json_array_append(files, file);
        else if (!strstr(others.text, name))
            strbuf_printf(&others, "%s%s", others.length ? ", " : "", name);
    }
    if (answer && !json_array_size(files)) {
        cli_say("'%s' is a %s repository, and '%s' can't be set up for it%s%s", repository,
                json_get_text(answer, "type"), client, others.length ? "; these can: " : "", others.text);
        *ret_exit = CLI_USAGE;
    }
    json_decref(answer);
    if (json_array_size(files))
        return files;
    json_decref(files);
    return NULL;
}

static json_t *token_make(struct cli *cli, const char *client, const char *repository, int *ret_exit)
{
    const char *days = cli_option(cli, "days");
    char host[256] = "";
    json_t *body;

    (void)gethostname(host, sizeof host - 1);
    body = json_pack("{s:s, s:{s:[s]}}", "label", arena_printf(&cli->arena, "%s on %s", client, host),
                     "repositories", repository, "read");
    if (cli_option(cli, "publish"))
        json_array_append_new(json_object_get(json_object_get(body, "repositories"), repository),
                              json_string("write"));
    if (days)
        json_object_set_new(body, "expiry_days", json_integer(atoll(days)));
    return cli_must(cli, "POST", "/auth/token/generate", body, ret_exit);
}

static int setup_write(struct cli *cli, const json_t *files, const char *client, const char *repository)
{
    const json_t *file;
    json_t *token;
    int code = CLI_OK;
    size_t i;

    json_array_foreach ((json_t *)files, i, file)
        if (!merged(cli, file, path_of(cli, file), "TOKEN"))
            return CLI_FAILED;
    if (!(token = token_make(cli, client, repository, &code)))
        return code;
    json_array_foreach ((json_t *)files, i, file) {
        const char *path = path_of(cli, file), *text = merged(cli, file, path, json_get_text(token, "token"));
        if (!text || !file_write(cli, path, text))
            code = CLI_FAILED;
        else
            printf("wrote %s\n", path);
    }
    printf("The token may %s '%s'%s%s. To end it: pantera token revoke %s\n",
           cli_option(cli, "publish") ? "read and write" : "read", repository,
           *json_get_text(token, "expires_at") ? " until " : "", json_get_text(token, "expires_at"),
           json_get_text(token, "id"));
    json_decref(token);
    return code;
}

int cli_setup(struct cli *cli, int argc, char **argv)
{
    int code = CLI_OK;
    json_t *files = files_of(cli, argv[0], argv[1], &code), *file;
    size_t i;

    if (files && cli_option(cli, "print"))
        json_array_foreach (files, i, file)
            printf("%s# %s\n%s", i ? "\n" : "", json_get_text(file, "path"), json_get_text(file, "text"));
    else if (files)
        code = setup_write(cli, files, argv[0], argv[1]);
    json_decref(files);
    return code;
}
