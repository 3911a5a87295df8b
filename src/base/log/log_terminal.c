/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the JSON lines of the log into lines for a person at a terminal:
 *
 *     14:03:07 warn  upstream: connection refused  remote=mirror
 *
 * It runs on the thread that writes the log, so callers pay nothing for it. */
#include "src/base/log/log_terminal.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"

/* Texts come from clients and upstreams, and control characters in them could command the terminal. */
static void text_print(FILE *out, const char *text)
{
    for (const unsigned char *c = (const unsigned char *)text; *c; c++) {
        bool wide_control = c[0] == 0xc2 && c[1] >= 0x80 && c[1] <= 0x9f;
        c += wide_control;
        (void)fputc(wide_control || *c < ' ' || *c == 0x7f ? '?' : *c, out);
    }
}

static bool is_in_head(const char *name)
{
    return *name == '@' || strncmp(name, "log.", 4) == 0 || strcmp(name, "message") == 0;
}

static void line_print(FILE *out, json_t *line)
{
    time_t when = rfc3339_ms(json_get_text(line, "@timestamp")) / 1000;
    struct tm local = { 0 };
    const char *name;
    json_t *value;

    (void)localtime_r(&when, &local);
    (void)fprintf(out, "%02d:%02d:%02d %-5s %s: ", local.tm_hour, local.tm_min, local.tm_sec,
                  json_get_text(line, "log.level"), json_get_text(line, "log.logger"));
    text_print(out, json_get_text(line, "message"));
    json_object_foreach (line, name, value) {
        if (is_in_head(name))
            continue;
        (void)fprintf(out, "  %s=", name);
        if (json_is_string(value))
            text_print(out, json_string_value(value));
        else
            (void)json_dumpf(value, out,
                             JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII | JSON_REAL_PRECISION(6));
    }
    (void)fputc('\n', out);
}

/* The steps of the start and each request would push the addresses and the first password out of sight. */
static bool is_shown(const json_t *line)
{
    return log_enabled(LOG_DEBUG) || strcmp(json_get_text(line, "log.level"), "info") != 0;
}

char *log_for_terminal(const char *lines, size_t length, size_t *ret_length)
{
    char *text = NULL;
    FILE *out = open_memstream(&text, ret_length);

    check(out != NULL);
    for (const char *end; (end = memchr(lines, '\n', length)); lines = end + 1) {
        json_t *line = json_loadb(lines, (size_t)(end - lines), 0, NULL);
        if (!line)
            (void)fwrite(lines, 1, (size_t)(end - lines) + 1, out);
        else if (is_shown(line))
            line_print(out, line);
        json_decref(line);
        length -= (size_t)(end - lines) + 1;
    }
    check(fclose(out) == 0);
    return text;
}
