/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera go pack` and `pantera go publish`. Both print the module's lines for go.sum. */
#include <errno.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"
#include "src/cli/go/sources.h"

struct module_zip {
    struct go_source *source;
    struct go_packed packed;
    FILE *file; /* temporary; the arena closes it */
};

static void file_close(void *file)
{
    fclose(file);
}

/* NULL: the error was printed. */
static FILE *temporary_file(struct cli *cli)
{
    FILE *file = tmpfile();

    if (file)
        arena_on_release(&cli->arena, file_close, file);
    else
        cli_say("cannot create a temporary file: %s", strerror(errno));
    return file;
}

/* The words are VERSION [FOLDER]. Returns the exit code. */
static int module_pack(struct cli *cli, int argc, char **argv, const char *output, struct module_zip *ret)
{
    const char *folder = argc > 1 ? argv[1] : ".", *revision = cli_option(cli, "revision");
    bool uses_git = !cli_option(cli, "no-git");
    struct why why = { "" };

    if (revision && !uses_git) {
        cli_say("--revision refers to a git commit, so it cannot be combined with --no-git");
        return CLI_USAGE;
    }
    ret->file = temporary_file(cli);
    if (!ret->file)
        return CLI_FAILED;
    enum err e = uses_git ? git_source_open(&cli->arena, folder, argv[0], revision, &ret->source, &why)
                          : folder_source_open(&cli->arena, folder, argv[0], output, &ret->source, &why);
    if (e == OK) {
        ret->source->module = cli_option(cli, "module");
        e = go_pack(&cli->arena, ret->source, fileno(ret->file), &ret->packed, &why);
    }
    if (e == OK)
        return fseek(ret->file, 0, SEEK_SET) == 0 ? CLI_OK : CLI_FAILED;
    cli_tame(why.text);
    cli_say("%s", why.text);
    return e == ERR_NOT_FOUND ? CLI_NOT_FOUND : CLI_FAILED;
}

static void checksums_print(struct cli *cli, const struct module_zip *zip)
{
    const struct go_packed *p = &zip->packed;
    const char *version = zip->source->version;

    cli->result =
        json_in(&cli->arena, json_pack("{s:s, s:s, s:s+, s:s, s:s}", "module", p->module, "version", version,
                                       "path", p->stem, ".zip", "sum", p->sum, "go_mod_sum", p->mod_sum));
    if (!cli->json)
        printf("%s %s %s\n%s %s/go.mod %s\n", p->module, version, p->sum, p->module, version, p->mod_sum);
}

static bool file_save(FILE *from, const char *path)
{
    FILE *to = fopen(path, "we");
    char piece[KIB(64)];

    if (!to)
        return false;
    while (!feof(from) && !ferror(from) && !ferror(to))
        (void)fwrite(piece, 1, fread(piece, 1, sizeof piece, from), to);
    bool is_whole = !ferror(from) && !ferror(to);
    return fclose(to) == 0 && is_whole;
}

int cli_go_pack(struct cli *cli, int argc, char **argv)
{
    const char *output = cli_option(cli, "output") ? cli_option(cli, "output") : "module.zip";
    struct module_zip zip;
    int code = module_pack(cli, argc, argv, output, &zip);

    if (code != CLI_OK)
        return code;
    if (!file_save(zip.file, output)) {
        cli_say("%s: %s", output, strerror(errno));
        return CLI_FAILED;
    }
    if (zip.packed.has_converted_mod)
        cli_say("warning: a .gitattributes rule modifies go.mod, so its checksum will be wrong if you upload "
                "this zip file yourself; use `pantera go publish` instead");
    checksums_print(cli, &zip);
    return CLI_OK;
}

static int upload(struct cli *cli, const char *repository, const char *stem, const char *suffix, FILE *file)
{
    const char *rest = arena_printf(&cli->arena, "/artifact?path=%s%s", cli_escape(cli, stem), suffix);

    return cli_transfer(cli, (struct cli_request){ .method = "PUT",
                                                   .path = cli_path(cli, "repositories", repository, rest),
                                                   .from = file });
}

/* The go command hashes go.mod as git stores it. The zip file has the converted one. */
static int mod_upload(struct cli *cli, const char *repository, const struct module_zip *zip)
{
    FILE *file = temporary_file(cli);

    if (!file || fputs(zip->source->mod, file) < 0 || fseek(file, 0, SEEK_SET) != 0)
        return CLI_FAILED;
    return upload(cli, repository, zip->packed.stem, ".mod", file);
}

int cli_go_publish(struct cli *cli, int argc, char **argv)
{
    struct module_zip zip;
    int code = module_pack(cli, argc - 1, argv + 1, NULL, &zip);

    if (code == CLI_OK && zip.packed.has_converted_mod)
        code = mod_upload(cli, argv[0], &zip);
    if (code == CLI_OK)
        code = upload(cli, argv[0], zip.packed.stem, ".zip", zip.file);
    if (code == CLI_OK)
        checksums_print(cli, &zip);
    return code;
}
