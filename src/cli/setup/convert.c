/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera convert`: points the lock files and settings of the project in the current folder at a repository.
 * The rules come with the server's set-up notes; src/formats/common/setup.toml describes the key `rewrite`.
 * Only the matched addresses change, so versions, checksums, layout and line ends stay. */
#include <regex.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"

enum { GROUPS = 2 }; /* the match, and the part that \1 keeps */

struct conversion {
    struct cli *cli;
    const char *site;
    json_t *converted; /* paths */
    json_t *relocks;   /* the commands that the user runs next, as keys */
};

/* --- rules --- */

static bool is_in_comment(const char *text, const char *at)
{
    while (at > text && at[-1] != '\n')
        at--;
    at += strspn(at, " \t");
    return *at == '#' || *at == ';';
}

static void replacement_add(struct strbuf *out, const char *with, const char *text, regmatch_t kept)
{
    const char *reference = strstr(with, "\\1");

    if (!reference) {
        strbuf_puts(out, with);
        return;
    }
    strbuf_add(out, with, (size_t)(reference - with));
    if (kept.rm_so >= 0)
        strbuf_add(out, text + kept.rm_so, (size_t)(kept.rm_eo - kept.rm_so));
    strbuf_puts(out, reference + strlen("\\1"));
}

static const char *matches_replace(struct arena *a, const char *text, const regex_t *find, const char *with)
{
    const regoff_t length = (regoff_t)strlen(text);
    struct strbuf out = strbuf_in(a);
    regoff_t done = 0;

    for (;;) {
        regmatch_t match[GROUPS] = { { .rm_so = done, .rm_eo = length } };
        if (regexec(find, text, GROUPS, match, REG_STARTEND) != 0 || match->rm_eo == match->rm_so)
            break;
        strbuf_add(&out, text + done, (size_t)(match->rm_so - done));
        if (is_in_comment(text, text + match->rm_so))
            strbuf_add(&out, text + match->rm_so, (size_t)(match->rm_eo - match->rm_so));
        else
            replacement_add(&out, with, text, match[1]);
        done = match->rm_eo;
    }
    strbuf_puts(&out, text + done);
    return out.text;
}

/* A rule with an invalid pattern changes nothing, which the check afterwards reports. */
static const char *rule_apply(struct arena *a, const json_t *rule, const char *text)
{
    const char *missing = json_string_at(rule, "unless"), *with = json_get_text(rule, "with");
    regex_t pattern;

    if (regcomp(&pattern, missing ? missing : json_get_text(rule, "find"), REG_EXTENDED | REG_NEWLINE) != 0)
        return text;
    if (!missing)
        text = matches_replace(a, text, &pattern, with);
    else if (regexec(&pattern, text, 0, NULL, 0) != 0)
        text =
            arena_printf(a, "%s%s", text, strstr(text, "\r\n") ? text_replace(a, with, "\n", "\r\n") : with);
    regfree(&pattern);
    return text;
}

/* --- files --- */

static bool file_save(struct conversion *c, const char *path, const char *old, const char *text)
{
    struct cli *cli = c->cli;

    if (cli_option(cli, "dry-run")) {
        cli_tell(cli, "Would convert %s.", path);
    } else {
        const char *copy =
            setup_file_can_change(&cli->arena, path) ? setup_file_keep(&cli->arena, path, old) : NULL;
        if (!copy || !setup_file_write(&cli->arena, path, text, false))
            return false;
        cli_tell(cli, "Converted %s. The original was saved as %s.", path, copy);
    }
    json_array_append_new(c->converted, json_text_foreign(path, strlen(path)));
    return true;
}

/* Some kinds of files, such as uv.lock, have no rules, because only their own client can update them. */
static bool is_convertible(const json_t *notes)
{
    const json_t *note;
    size_t i;

    json_array_foreach (notes, i, note)
        if (json_object_get(note, "rewrite"))
            return true;
    return false;
}

/* `notes` are those whose patterns match the path. Returns false if the file is unreadable, or if it is of a
 * convertible kind and still points elsewhere. */
static bool file_convert(struct conversion *c, struct arena *a, const char *path, const json_t *notes)
{
    const char *old = setup_lock_read(a, path);
    const json_t *note, *rule;
    bool is_complete = true;
    size_t i, k;

    if (!old) /* A file that only has "lock" in its name may be anything. */
        return json_flag_at(json_array_get(notes, 0), "others");
    int mark_length = (int)typed_mark(old, strlen(old)); /* patterns with ^ must match after it */
    const char *text = old + mark_length;
    json_array_foreach (notes, i, note) {
        if (!setup_lock_destination(a, old, note, c->site))
            continue;
        json_array_foreach (json_object_get(note, "rewrite"), k, rule)
            text = rule_apply(a, rule, text);
        if (json_string_at(note, "relock"))
            json_object_set_new(c->relocks, json_get_text(note, "relock"), json_true());
    }
    text = arena_printf(a, "%.*s%s", mark_length, old, text);
    if (strcmp(text, old) != 0 && !file_save(c, path, old, text))
        return false;
    json_array_foreach (notes, i, note) {
        const char *destination = setup_lock_destination(a, text, note, c->site);
        if (!destination)
            continue;
        is_complete = false;
        if (json_object_get(note, "rewrite"))
            cli_say_tamed(
                "%s still points to %.100s, in a form that this command cannot convert. Edit it manually.",
                path, destination);
        else
            setup_lock_warn(path, destination, note);
    }
    return is_complete || !is_convertible(notes);
}

/* --- the command --- */

static json_t *notes_of_all_clients(struct arena *a, const json_t *answer)
{
    json_t *notes = json_in(a, json_array()), *client, *step;
    size_t i, k;

    json_array_foreach (json_object_get(answer, "clients"), i, client)
        json_array_foreach (json_object_get(client, "configure"), k, step)
            if (json_object_get(step, "locks") && !merge_has_item(notes, step))
                json_array_append(notes, step);
    return notes;
}

int cli_convert(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    int code = CLI_OK;
    const json_t *answer =
        json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", argv[0], "/setup"), NULL, &code));
    const char *key;
    json_t *value;

    if (!answer)
        return code;
    struct conversion c = { .cli = cli,
                            .site = setup_site_of(a, answer),
                            .converted = json_in(a, json_array()),
                            .relocks = json_in(a, json_object()) };
    const json_t *notes = notes_of_all_clients(a, answer);
    if (json_array_size(notes) == 0) {
        cli_say("Cannot convert lock files for '%s'. This command works only with proxies, groups and "
                "third-party repositories whose format uses lock files.",
                argv[0]);
        return CLI_FAILED;
    }
    json_t *files = setup_locks_find(a, notes);
    json_object_foreach (files, key, value) {
        struct arena file_arena;
        arena_init(&file_arena);
        if (!file_convert(&c, &file_arena, key, value))
            code = CLI_FAILED;
        arena_release(&file_arena);
    }
    if (code == CLI_OK && json_array_size(c.converted) == 0)
        cli_tell(
            cli,
            "No files in this folder were converted. For a project in a subfolder, run the command there.");
    json_object_foreach (c.relocks, key, value)
        cli_tell(cli, "Next, update the lock file's checksum: %s", key);
    cli->result =
        json_in(a, json_pack("{s:O, s:o}", "converted", c.converted, "next", setup_keys(c.relocks)));
    return code;
}
