/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what users give to several commands: files of JSON, and the lifetime of a token. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/parse/charset.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"
#include "src/cli/cli.h"

enum { DAY = 24 * 3600 * 1000, DAYS_MOST = 36500 };

bool cli_option_days(const struct cli *cli, json_int_t *ret_days)
{
    const char *text = cli_option(cli, "days");
    struct why why;
    int64_t ms;

    if (!text)
        return true;
    if (*text && strlen(text) <= 9 && !text[strspn(text, "0123456789")]) {
        *ret_days = strtoll(text, NULL, 10);
        return true;
    }
    if (typed_duration_check("--days", text, DAY, (int64_t)DAYS_MOST * DAY, &ms, &why)) {
        cli_say("%s. A plain number means days, and 0 means for ever", why.text);
        return false;
    }
    if (ms % DAY)
        cli_say("'--days' must be whole days, such as 30, 2w or 1y");
    *ret_days = ms / DAY;
    return ms % DAY == 0;
}

static bool file_read(const char *path, struct buf *ret)
{
    FILE *file = fopen(path, "re");
    char piece[4096];
    size_t size;

    while (file && (size = fread(piece, 1, sizeof piece, file)) > 0 && !buf_add(ret, piece, size))
        ;
    bool good = file && !ferror(file) && !buf_err(ret);
    if (!good)
        cli_say("%s: %s", path, buf_err(ret) ? "the file is too large" : strerror(errno));
    if (file)
        (void)fclose(file);
    return good;
}

/* Windows PowerShell writes UTF-16 with a byte order mark. Leaves all other texts as they are. */
static void utf16_convert(struct arena *a, char **text, size_t *size)
{
    if (charset_detect(*text, *size) == CHARSET_UTF8)
        return;
    struct strbuf converted = charset_decode_any(a, *text, *size);
    *text = converted.text;
    *size = converted.length;
}

static json_t *object_parse(struct cli *cli, const char *path, char *text, size_t size)
{
    json_error_t at;

    utf16_convert(&cli->arena, &text, &size);
    size_t mark = typed_mark(text, size);
    json_t *value = json_in(&cli->arena, json_loadb(text + mark, size - mark, JSON_REJECT_DUPLICATES, &at));
    if (json_is_object(value))
        return value;
    if (value)
        cli_say("%s: expected a JSON object, like {\"key\": \"value\"}", path);
    else
        cli_say("%s:%d:%d: expected JSON in UTF-8: %s", path, at.line, at.column, at.text);
    return NULL;
}

json_t *cli_file_object(struct cli *cli, const char *path)
{
    char nothing[] = "";
    struct buf content;

    buf_init(&content, MIB(16));
    json_t *object =
        file_read(path, &content)
            ? object_parse(cli, path, content.length ? (char *)content.data : nothing, content.length)
            : NULL;
    buf_free(&content);
    return object;
}
