/* SPDX-License-Identifier: Apache-2.0 */
/* The journal of `pantera setup`, and `pantera setup --undo`, which reverts its changes, newest first.
 *
 *     {"changes": [{path, syntax, before, after, mode, names, repository, source, host, tokens}]}
 *
 * `before` and `after` are the file's whole text in base64, so the journal has secrets. `mode` is null for a
 * file that did not exist. A command without a known file has `command` instead of a path. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"

#define JOURNAL "~/.config/pantera/undo.json"

static json_t *changes_in(json_t *journal)
{
    if (!json_is_array(json_object_get(journal, "changes")))
        json_object_set_new(journal, "changes", json_array());
    return json_object_get(journal, "changes");
}

static const char *text_get(struct arena *a, const json_t *change, const char *key)
{
    const char *encoded = json_get_text(change, key);
    size_t size = 0;
    const char *bytes = base64_decode(a, encoded, strlen(encoded), &size);

    return bytes ? arena_strndup(a, bytes, size) : "";
}

static void text_set(struct arena *a, json_t *change, const char *key, const char *text)
{
    json_object_set_new(change, key, json_string(base64_encode(a, text, strlen(text))));
}

static bool have_same(const json_t *left, const json_t *right, const char *key)
{
    return json_equal(json_object_get(left, key), json_object_get(right, key));
}

/* --- recording --- */

/* Renewing a token continues the last change of its file, so that the journal does not grow. */
static json_t *change_to_continue(const json_t *changes, const json_t *next)
{
    for (size_t i = json_array_size(changes); i-- > 0;) {
        json_t *last = json_array_get(changes, i);
        if (!have_same(last, next, "path"))
            continue;
        bool continues = have_same(last, next, "names") && have_same(last, next, "repository") &&
                         have_same(last, next, "host") &&
                         json_equal(json_object_get(last, "after"), json_object_get(next, "before"));
        return continues ? last : NULL;
    }
    return NULL;
}

bool setup_journal_add(struct arena *a, const json_t *run, const struct setup_change *c)
{
    json_t *journal = setup_notes_read(a, JOURNAL), *change = json_in(a, json_deep_copy(run));

    if (c->path) {
        json_object_set_new(change, "path", json_text_foreign(c->path, strlen(c->path)));
        json_object_set_new(change, "syntax", json_string(c->syntax));
        json_object_set_new(change, "mode", c->existed ? json_integer(c->mode) : json_null());
        text_set(a, change, "before", c->before);
        text_set(a, change, "after", c->after);
    } else {
        json_object_set_new(change, "command", json_string(c->command));
    }
    json_t *last = change_to_continue(changes_in(journal), change);
    if (last) {
        json_object_set(last, "after", json_object_get(change, "after"));
        json_object_set(last, "source", json_object_get(change, "source"));
        json_array_extend(json_object_get(last, "tokens"), json_object_get(change, "tokens"));
    } else {
        json_array_append(changes_in(journal), change);
    }
    return setup_notes_write(a, JOURNAL, journal);
}

bool setup_journal_has_host(struct arena *a, const char *host)
{
    const json_t *changes = changes_in(setup_notes_read(a, JOURNAL)), *change;
    size_t i;

    json_array_foreach (changes, i, change)
        if (strcmp(json_get_text(change, "host"), host) == 0)
            return true;
    return false;
}

const char *setup_journal_source(struct arena *a, const json_t *run)
{
    const json_t *changes = changes_in(setup_notes_read(a, JOURNAL));

    for (size_t i = json_array_size(changes); i-- > 0;) {
        const json_t *change = json_array_get(changes, i);
        /* Entries of 0.8.0 have no source. */
        const char *source =
            json_string_at(change, json_object_get(change, "source") ? "source" : "repository");
        if (source && have_same(change, run, "names") && have_same(change, run, "host"))
            return source;
    }
    return NULL;
}

/* --- a file that was edited after the set-up --- */

static const char *line_at(struct arena *a, const char *at)
{
    return arena_strndup(a, at, strcspn(at, "\r\n"));
}

static bool has_line(const char *text, const char *line)
{
    for (; *text; text = merge_next_line(text))
        if (strcspn(text, "\r\n") == strlen(line) && strncmp(text, line, strlen(line)) == 0)
            return true;
    return false;
}

static void lines_add_missing(struct strbuf *out, const char *from, const char *in)
{
    for (; *from; from = merge_next_line(from))
        if (!has_line(in, line_at(out->arena, from)))
            strbuf_printf(out, "%s%s", line_at(out->arena, from), strstr(in, "\r\n") ? "\r\n" : "\n");
}

/* Only for files whose lines are independent of each other. Removes the lines that the set-up added, and puts
 * those that it removed in their place. NULL: the user has changed one of the added lines. */
static const char *lines_revert(struct arena *a, const char *before, const char *after, const char *now)
{
    struct strbuf added = strbuf_in(a), result = strbuf_in(a);
    bool restored = false;

    lines_add_missing(&added, after, before);
    for (const char *at = added.text; *at; at = merge_next_line(at))
        if (!has_line(now, line_at(a, at)))
            return NULL;
    for (const char *at = now; *at; at = merge_next_line(at)) {
        if (!has_line(added.text, line_at(a, at))) {
            strbuf_add(&result, at, (size_t)(merge_next_line(at) - at));
        } else if (!restored) {
            lines_add_missing(&result, before, after);
            restored = true;
        }
    }
    return result.text;
}

/* --- undoing --- */

static bool file_restore(struct cli *cli, const json_t *change, const char *text, const char *how)
{
    const char *path = json_get_text(change, "path");
    const json_t *mode = json_object_get(change, "mode");
    bool is_original = strcmp(text, text_get(&cli->arena, change, "before")) == 0;

    if (json_is_null(mode) && !*text) {
        if (unlink(path) != 0 && errno != ENOENT) {
            cli_say("%s: %s", path, strerror(errno));
            return false;
        }
        cli_tell(cli, "Removed %s, which setup had created%s.", path, how);
        return true;
    }
    if (!setup_file_write(&cli->arena, path, text, false))
        return false;
    if (is_original && json_is_integer(mode)) /* later edits may have added secrets */
        (void)chmod(path, (mode_t)json_integer_value(mode));
    cli_tell(cli, "Restored %s%s.", path, how);
    return true;
}

static bool change_undo(struct cli *cli, const json_t *change)
{
    struct arena *a = &cli->arena;
    const char *path = json_get_text(change, "path");

    if (!*path) {
        cli_say("warning: the changes made by the following command must be undone manually: %s",
                json_get_text(change, "command"));
        return true;
    }
    const char *before = text_get(a, change, "before"), *after = text_get(a, change, "after");
    const char *now = setup_file_read(a, path);
    if (!now)
        return false;
    if (strcmp(now, before) == 0 || strcmp(now, after) == 0)
        return file_restore(cli, change, before, "");
    const char *syntax = json_get_text(change, "syntax");
    bool has_plain_lines = strcmp(syntax, "env") == 0 || strcmp(syntax, "script") == 0;
    const char *merged = has_plain_lines ? lines_revert(a, before, after, now) : NULL;
    if (merged)
        return file_restore(cli, change, merged, ", and kept your later edits");
    if (!cli_option(cli, "force")) {
        cli_say("%s was edited after setup, so it was not restored. Use --force to restore it anyway and "
                "keep a copy of the edited file.",
                path);
        return false;
    }
    const char *copy = setup_file_keep(a, path, now);
    return copy &&
           file_restore(cli, change, before, arena_printf(a, ". Your edited version was saved as %s", copy));
}

static bool change_is_chosen(struct arena *a, const json_t *change, int argc, char **argv)
{
    if (argc > 0 &&
        !merge_has_item(json_object_get(change, "names"), json_in(a, json_string(text_lower(a, argv[0])))))
        return false;
    return argc < 2 || strcmp(json_get_text(change, "repository"), argv[1]) == 0;
}

int setup_undo(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    json_t *journal = setup_notes_read(a, JOURNAL), *changes = changes_in(journal), *value;
    json_t *restored = json_in(a, json_object()), *failed = json_in(a, json_object());
    json_t *tokens = json_in(a, json_object());
    size_t count = json_array_size(changes), k;
    const char *id;

    for (size_t i = count; i-- > 0;) {
        const json_t *change = json_array_get(changes, i);
        const char *path = json_get_text(change, "path");
        if (!change_is_chosen(a, change, argc, argv) || json_object_get(failed, path))
            continue;
        if (!change_undo(cli, change)) {
            json_object_set_new(failed, path, json_true());
            continue;
        }
        if (*path)
            json_object_set_new(restored, path, json_true());
        json_array_foreach (json_object_get(change, "tokens"), k, value)
            json_object_set_new(tokens, json_string_value(value), json_true());
        setup_scope_forget(a, json_get_text(change, "host"), path, json_get_text(change, "repository"));
        json_array_remove(changes, i);
    }
    if (json_array_size(changes) != count && !setup_notes_write(a, JOURNAL, journal))
        return CLI_FAILED;
    json_object_foreach (tokens, id, value)
        cli_tell(cli, "To revoke a token that is no longer needed: pantera token revoke %s", id);
    if (json_array_size(changes) == count && json_object_size(failed) == 0)
        cli_say("There is nothing to undo. If you ran setup with a release before 0.6.0, each old file was "
                "saved as FILE.pantera-1.bak.");
    cli->result = json_in(
        a, json_pack("{s:o, s:o}", "restored", setup_keys(restored), "token_ids", setup_keys(tokens)));
    return json_object_size(failed) ? CLI_FAILED : CLI_OK;
}
