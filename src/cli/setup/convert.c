/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera convert`: points the lock files and settings of the project in the current folder at a repository.
 *
 *   cli_convert → file_convert, for each file → text_rewrite → text_check → file_save
 *
 * A file is saved only if no other registry is left in it. Half a conversion could change which of its
 * sources a name comes from. */
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"
#include "src/cli/setup/sources.h"

/* Not in the project, where Git would not ignore the copy of an ignored file with a token. */
#define BACKUPS "~/.config/pantera/backups"

enum { PROJECT_DEPTH = 16 };

struct conversion {
    struct cli *cli;
    const char *repository, *site, *url;
    const json_t *checks;
    struct sources *sources;
    json_t *converted; /* paths */
    json_t *relocks;   /* the commands that the user runs next, as keys */
    json_t *unserved;  /* as in struct rewriting, of all files */
    bool lacks_proxy;  /* of one of them */
    bool has_doubts;   /* A file may need changes that this command cannot make. */
};

struct project_file {
    struct arena *arena;
    const char *path;
    const json_t *notes; /* those whose patterns match the path */
    json_t *unserved, *contested;
    json_t *relocks;
};

static const char *keys_join(struct arena *a, json_t *object)
{
    struct strbuf list = strbuf_in(a);
    const char *key;
    json_t *unused;

    json_object_foreach (object, key, unused)
        strbuf_printf(&list, "%s%.200s", list.length ? ", " : "", key);
    return list.text;
}

/* --- one file --- */

static const char *text_rewrite(const struct conversion *c, const struct project_file *f, const char *old)
{
    const struct rewriting rewriting = { f->arena, c->sources, f->unserved, f->contested };
    int mark_length = (int)typed_mark(old, strlen(old)); /* patterns with ^ must match after it */
    const char *text = old + mark_length;
    const json_t *note, *rule;
    size_t i, k;

    json_array_foreach (f->notes, i, note) {
        if (!json_object_get(note, "rewrite") || !setup_lock_destination(f->arena, old, note, c->site))
            continue;
        json_array_foreach (json_object_get(note, "rewrite"), k, rule)
            text = rewrite_apply(&rewriting, rule, text);
        if (json_string_at(note, "relock"))
            json_object_set_new(f->relocks, json_get_text(note, "relock"), json_true());
    }
    return arena_printf(f->arena, "%.*s%s", mark_length, old, text);
}

/* Adds what the notes find to `registries`, and returns the advice of a note that has no rules, or NULL.
 * `is_checked`: the file's URLs have been checked already, with more care. */
static const char *notes_check(const struct conversion *c, const struct project_file *f, const char *text,
                               bool is_checked, json_t *registries)
{
    const char *advice = NULL;
    const json_t *note;
    size_t i;

    json_array_foreach (f->notes, i, note) {
        const char *destination =
            json_object_get(note, "mark") ? setup_lock_destination(f->arena, text, note, c->site) : NULL;
        if (!destination)
            continue;
        bool has_rules = json_object_get(note, "rewrite") != NULL;
        bool has_url = strcmp(destination, SETUP_OTHER_SOURCES) != 0;
        if (!has_url && !has_rules && !json_object_get(note, "relock")) {
            setup_lock_warn(f->path, destination, note); /* Such a setting may well lead here. */
            continue;
        }
        if (!has_url || !is_checked)
            json_object_set_new_nocheck(registries, destination, json_true());
        if (!has_rules)
            advice = json_get_text(note, "text");
    }
    return advice;
}

static void leftovers_warn(struct conversion *c, const struct project_file *f, const struct leftovers *left)
{
    if (json_object_size(left->direct))
        cli_say_tamed("warning: %s has Git or URL dependencies on %s, which bypass Pantera.", f->path,
                      keys_join(f->arena, left->direct));
    if (json_object_size(left->mirrored))
        cli_say_tamed(
            "warning: %s points to %s. After `pantera setup`, the client asks '%s' instead, so make "
            "sure that it has the packages from there. Without that setup, they bypass Pantera.",
            f->path, keys_join(f->arena, left->mirrored), c->repository);
    if (json_object_size(left->variables))
        cli_say_tamed(
            "warning: %s takes a registry from the variable %s, which cannot be checked. It bypasses "
            "Pantera unless it points to %s.",
            f->path, keys_join(f->arena, left->variables), c->url);
    c->has_doubts |= json_object_size(left->mirrored) || json_object_size(left->variables);
}

static void unserved_report(struct conversion *c, const struct project_file *f)
{
    json_t *unproxied = json_in(f->arena, json_copy(f->unserved)), *advice;
    const char *source;

    json_object_foreach (f->contested, source, advice) {
        cli_say_tamed("%s was not changed, because another proxy of '%s' could supply the packages that it "
                      "takes from %.200s. %s",
                      f->path, c->repository, source, json_string_value(advice));
        json_object_del(unproxied, source);
    }
    if (json_object_size(unproxied))
        cli_say_tamed("%s was not changed, because it points to %s, which '%s' does not proxy.", f->path,
                      keys_join(f->arena, unproxied), c->repository);
    c->lacks_proxy |= json_object_size(unproxied) > 0;
}

/* Reports where the rewritten text still leads. Returns false if that includes another registry. */
static bool text_check(struct conversion *c, const struct project_file *f, const char *text)
{
    struct arena *a = f->arena;
    struct leftovers left = { json_in(a, json_object()), json_in(a, json_object()), json_in(a, json_object()),
                              json_in(a, json_object()) };
    bool is_checked = leftovers_find(a, c->sources, c->checks, f->path, text, &left);
    const char *advice = notes_check(c, f, text, is_checked, left.registries);

    leftovers_warn(c, f, &left);
    if (json_object_size(left.registries) == 0)
        return true;
    json_object_update(c->unserved, f->unserved);
    if (json_object_size(f->unserved))
        unserved_report(c, f);
    else if (advice)
        cli_say_tamed("%s points to %s. Make sure that '%s' has the packages from there. %s", f->path,
                      keys_join(a, left.registries), c->repository, advice);
    else
        cli_say_tamed(
            "%s was not changed, because it points to %s in a form that this command cannot convert. "
            "Make sure that '%s' has the packages from there, and edit the file to use %s.",
            f->path, keys_join(a, left.registries), c->repository, c->url);
    return false;
}

/* Returns the name of the copy, or NULL. */
static const char *backup_make(struct arena *a, const char *path, const char *text)
{
    const char *backups = setup_path_expand(a, BACKUPS);
    char project[PATH_MAX];

    if (*backups != '/' || !getcwd(project, sizeof project)) {
        cli_say_tamed("%s was not changed, because it cannot be backed up to %s. Check that HOME is set.",
                      path, BACKUPS);
        return NULL;
    }
    const char *copy = arena_printf(a, "%s%s/%s", backups, project, path);
    cli_folders_make(a, copy);
    /* In CI containers, the home folder is often the project's. */
    if (!setup_file_write(a, arena_printf(a, "%s/.gitignore", backups), "*\n", false))
        return NULL;
    return setup_file_keep(a, copy, text);
}

static bool file_save(struct conversion *c, const char *path, const char *old, const char *text)
{
    struct cli *cli = c->cli;

    if (cli_option(cli, "dry-run")) {
        cli_tell(cli, "Would convert %s.", path);
    } else {
        const char *copy =
            setup_file_can_change(&cli->arena, path) ? backup_make(&cli->arena, path, old) : NULL;
        if (!copy || !setup_file_write(&cli->arena, path, text, false))
            return false;
        cli_tell(cli, "Converted %s. The original was saved as %s.", path, copy);
    }
    json_array_append_new(c->converted, json_text_foreign(path, strlen(path)));
    return true;
}

/* A file that only has "lock" in its name may be anything. */
static bool is_guessed(const json_t *notes)
{
    return json_array_size(notes) == 1 && json_flag_at(json_array_get(notes, 0), "others");
}

/* Returns false if the file is unreadable, or if it points to another registry. */
static bool file_convert(struct conversion *c, struct arena *a, const char *path, const json_t *notes)
{
    const struct project_file f = {
        a, path, notes, json_in(a, json_object()), json_in(a, json_object()), json_in(a, json_object())
    };
    const char *old = setup_lock_read(a, path);

    if (!old)
        return is_guessed(notes);
    const char *text = text_rewrite(c, &f, old);
    if (!text_check(c, &f, text))
        return false;
    if (strcmp(text, old) == 0)
        return true;
    json_object_update(c->relocks, f.relocks);
    return file_save(c, path, old, text);
}

/* --- the command --- */

static json_t *notes_of_all_clients(struct arena *a, const json_t *answer)
{
    json_t *notes = json_in(a, json_array()), *client, *step;
    size_t i, k;

    json_array_foreach (json_object_get(answer, "clients"), i, client) {
        if (json_object_get(client, "default_source")) /* Its steps can be those of a group. */
            continue;
        json_array_foreach (json_object_get(client, "configure"), k, step)
            if (json_object_get(step, "locks") && !merge_has_item(notes, step))
                json_array_append(notes, step);
    }
    return notes;
}

/* {path: [note]}, with the files that only the check knows. */
static json_t *files_find(struct arena *a, const json_t *notes, const json_t *checks)
{
    const json_t *folders = setup_folders(a, PROJECT_DEPTH);
    json_t *files = setup_locks_find(a, notes, folders);
    const json_t *checked = json_in(a, json_pack("[{s:O}]", "locks", leftovers_patterns(a, checks)));

    json_object_update_missing(files, setup_locks_find(a, checked, folders));
    return files;
}

static bool from_is_valid(struct cli *cli)
{
    const json_t *urls = json_in(&cli->arena, cli_option_list(cli, "from")), *url;
    size_t i;

    json_array_foreach (urls, i, url)
        if (!url_is_web(json_string_value(url))) {
            cli_say("--from needs the URL of a registry, such as https://old.example/repository/libs");
            return false;
        }
    return true;
}

static void unserved_explain(const struct conversion *c)
{
    struct arena *a = &c->cli->arena;
    struct strbuf command = strbuf_in(a);
    json_t *urls = json_in(a, json_array()), *url;
    const char *key;
    size_t i;

    json_array_extend(urls, json_in(a, cli_option_list(c->cli, "from")));
    json_object_foreach (c->unserved, key, url)
        json_array_append(urls, url);
    strbuf_printf(&command, "pantera convert %s", shell_quote(a, c->repository));
    json_array_foreach (urls, i, url)
        strbuf_printf(&command, " --from %s", shell_quote(a, json_string_value(url)));
    if (!c->lacks_proxy) {
        cli_say_tamed("If you have checked that the group gets them from the right proxy, run `%s`",
                      command.text);
        return;
    }
    cli_say_tamed(
        "If '%s' lacks a private package, a public one with the same name could take its place. Add a "
        "proxy of each registry to the group, or import its packages.",
        c->repository);
    cli_say_tamed("If they have been imported or come through a mirror, run `%s`", command.text);
}

int cli_convert(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    int code = CLI_OK;
    const char *key;
    json_t *value;

    if (!from_is_valid(cli))
        return CLI_USAGE;
    const json_t *answer =
        json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", argv[0], "/setup"), NULL, &code));
    if (!answer)
        return code;
    struct conversion c = { .cli = cli,
                            .repository = argv[0],
                            .checks = leftovers_checks(a, answer),
                            .site = setup_site_of(a, answer),
                            .url = json_get_text(answer, "url"),
                            .sources = sources_of(cli, argv[0], answer),
                            .converted = json_in(a, json_array()),
                            .relocks = json_in(a, json_object()),
                            .unserved = json_in(a, json_object()) };
    const json_t *notes = notes_of_all_clients(a, answer);
    if (json_array_size(notes) == 0) {
        cli_say("Cannot convert lock files for '%s'. This command works only with proxies, groups and "
                "third-party repositories whose format uses lock files.",
                argv[0]);
        return CLI_FAILED;
    }
    json_t *files = files_find(a, notes, c.checks);
    json_object_foreach (files, key, value) {
        struct arena file_arena;
        arena_init(&file_arena);
        if (!file_convert(&c, &file_arena, key, value))
            code = CLI_FAILED;
        arena_release(&file_arena);
    }
    if (code == CLI_OK && json_array_size(c.converted) == 0)
        cli_tell(cli, "%s",
                 c.has_doubts ? "No files were converted."
                              : "No files in this folder or its subfolders need to be converted.");
    if (json_object_size(c.unserved))
        unserved_explain(&c);
    json_object_foreach (c.relocks, key, value)
        cli_tell(cli, "Next, update the lock file's checksum: %s", key);
    cli->result =
        json_in(a, json_pack("{s:O, s:o}", "converted", c.converted, "next", setup_keys(c.relocks)));
    return code;
}
