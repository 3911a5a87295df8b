/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what users give to several commands: files of JSON, times, keys, and answers to questions. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"
#include "pantera/parse/charset.h"
#include "src/cli/cli.h"

enum { DAY = 24 * 3600 * 1000, DAYS_MAX = 36500 };

const char *cli_list_edit(const struct cli *cli, json_t *list, const char *add, const char *remove)
{
    for (const struct cli_option *o = cli->options; o < cli->options + cli->option_count; o++) {
        size_t at = 0, count = json_array_size(list);
        while (at < count && strcmp(json_string_value(json_array_get(list, at)), o->value) != 0)
            at++;
        if (strcmp(o->name, add) == 0 && at == count)
            json_array_append_new(list, json_string(o->value));
        if (strcmp(o->name, remove) == 0 && json_array_remove(list, at) != 0)
            return o->value;
    }
    return NULL;
}

bool cli_option_days(struct cli *cli, json_int_t *ret_days)
{
    const char *text = cli_option(cli, "expires");
    struct why why;
    int64_t ms;

    if (!text)
        return true;
    if (strcmp(text, "never") == 0 || (strlen(text) <= 9 && !text[strspn(text, "0123456789")])) {
        *ret_days = strtoll(text, NULL, 10); /* 0 for "never" */
        return true;
    }
    if (cli_time_parse(&cli->arena, text, &ms)) {
        *ret_days = (ms - clock_wall_ms()) / DAY; /* never longer than asked */
        if (*ret_days < 1)
            cli_say("--expires must be at least one day from now");
        return *ret_days >= 1;
    }
    if (typed_duration_check("--expires", text, DAY, (int64_t)DAYS_MAX * DAY, &ms, &why)) {
        cli_say("%s. You can also give a number of days, a date, or never", why.text);
        return false;
    }
    if (ms % DAY)
        cli_say("'--expires' must be a whole number of days, such as 30d, 2w or 1y");
    *ret_days = ms / DAY;
    return ms % DAY == 0;
}

bool cli_time_parse(struct arena *a, const char *text, int64_t *ret_ms)
{
    enum { DATE_END = sizeof "2026-01-31" - 1, MINUTES_END = sizeof "2026-01-31T12:00" - 1 };

    if (strlen(text) >= MINUTES_END && strchr("Tt ", text[DATE_END])) {
        const char *rest = text + MINUTES_END;
        text = arena_printf(a, "%.*sT%.5s%s%s%s", DATE_END, text, text + DATE_END + 1,
                            *rest == ':' ? "" : ":00", rest, strpbrk(rest, "Zz+-") ? "" : "Z");
    }
    if (!clock_parse_rfc3339(text, ret_ms))
        return false;
    *ret_ms += rfc3339_ms(text) % 1000;
    return true;
}

bool cli_option_time(struct cli *cli, const char *name, int64_t *ret_ms)
{
    const char *text = typed_trim(&cli->arena, cli_option(cli, name));
    int64_t ms;

    if (!text || !*text)
        return true;
    if (!text[strspn(text, "0123456789")]) { /* milliseconds since 1970 */
        *ret_ms = strtoll(text, NULL, 10);
        return true;
    }
    enum typed duration = typed_duration(text, &ms);
    if (duration == TYPED_AMBIGUOUS) {
        cli_say("--%s: " TYPED_DURATION_DOUBT, name);
        return false;
    }
    if (duration == TYPED_GOOD) {
        ms = clock_wall_ms() - ms;
    } else if (!cli_time_parse(&cli->arena, text, &ms)) {
        cli_say("--%s must be a time such as 2026-01-31 or 2026-01-31T12:00:00+01:00, or a duration such as "
                "24h (24 hours ago)",
                name);
        return false;
    }
    *ret_ms = ms > 0 ? ms : 1; /* the API reads 0 as no limit */
    return true;
}

void cli_key_note(struct cli *cli, json_t *seen, const char *assignment)
{
    const char *key = arena_strndup(&cli->arena, assignment, strcspn(assignment, "="));

    if (json_object_get(seen, key) && strcmp(json_get_text(seen, key), assignment) != 0)
        cli_say(
            "warning: '%s' was given twice, so only the last value is used; write a list as [\"a\",\"b\"]",
            key);
    json_object_set_new(seen, key, json_string(assignment));
}

bool cli_confirm(struct cli *cli, const char *warning, const char *name)
{
    char line[LIMIT_NAME + 2];

    if (cli_option(cli, "yes") || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return true;
    (void)fprintf(stderr, "%s\nType '%s' to continue: ", warning, name);
    if (fgets(line, sizeof line, stdin) && strcmp(typed_trim(&cli->arena, line), name) == 0)
        return true;
    cli_say("nothing was changed");
    return false;
}

bool cli_ask(struct cli *cli, const char *question, bool suggested)
{
    char line[32];

    if (!cli_at_terminal(cli) || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return false;
    (void)fprintf(stderr, "%s [%s] ", question, suggested ? "Y/n" : "y/N");
    if (!fgets(line, sizeof line, stdin))
        return false;
    const char *answer = typed_trim(&cli->arena, line);
    return *answer ? strchr("yY", *answer) != NULL : suggested;
}

bool cli_confirm_deletions(struct cli *cli, const char *warning)
{
    return !cli_at_terminal(cli) || cli_confirm(cli, warning, "yes");
}

static bool file_read(const char *path, struct buf *ret, struct why *why)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    char piece[4096];
    size_t size;

    while (file && (size = fread(piece, 1, sizeof piece, file)) > 0 && !buf_add(ret, piece, size))
        ;
    bool good = file && !ferror(file) && !buf_err(ret);
    if (!good)
        fail(why, ERR_IO, "%s", buf_err(ret) ? "the file is too large" : strerror(errno));
    if (file && file != stdin)
        (void)fclose(file);
    return good;
}

enum err cli_file_text(struct cli *cli, const char *path, const char **ret, struct why *why)
{
    struct buf content;

    buf_init(&content, MIB(16));
    bool was_read = file_read(path, &content, why);
    struct strbuf text = strbuf_in(&cli->arena);
    const char *data = content.length ? content.data : "";
    size_t mark = typed_mark(data, content.length);
    if (charset_of_text(data, content.length) == CHARSET_UTF8)
        strbuf_add(&text, data + mark, content.length - mark);
    else /* Windows PowerShell writes UTF-16 */
        text = charset_decode_text(&cli->arena, data, content.length);
    buf_free(&content);
    *ret = text.text;
    if (strlen(text.text) != text.length)
        return fail(why, ERR_BAD_REQUEST, "expected text, but found a NUL character");
    return was_read ? OK : ERR_IO;
}

json_t *cli_file_object(struct cli *cli, const char *path)
{
    const char *text;
    json_error_t at;
    struct why why;

    if (cli_file_text(cli, path, &text, &why) != OK) {
        cli_say("%s: %s", path, why.text);
        return NULL;
    }
    json_t *value = json_in(&cli->arena, json_loads(text, JSON_REJECT_DUPLICATES, &at));
    if (json_is_object(value))
        return value;
    if (value)
        cli_say("%s: expected a JSON object, like {\"key\": \"value\"}", path);
    else
        cli_say("%s:%d:%d: expected JSON in UTF-8: %s", path, at.line, at.column, json_error_reason(&at));
    return NULL;
}
