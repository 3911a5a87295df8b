/* SPDX-License-Identifier: Apache-2.0 */
/* Writes an event as a message of Slack or Teams. Users choose names and paths, so these appear only in
 * elements without markup, where they cannot become mentions or links. */
#include <string.h>

#include "api/webhooks/webhooks.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"

enum { LINE_BYTES = 500 }; /* Slack takes 3,000 characters, and escaping can make five of one */

static json_t *line_make(struct arena *a, const char *label, const char *value)
{
    char *line = arena_printf(a, "%s: %s", label, value);
    size_t length = strnlen(line, LINE_BYTES);

    while (!utf8_valid(line, length))
        length--;
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)line[i] < ' ')
            line[i] = ' ';
    return json_sprintf("%.*s%s", (int)length, line, line[length] ? "..." : "");
}

/* Empty for false, null and objects. */
static const char *value_text(struct arena *a, const json_t *value)
{
    struct strbuf list = strbuf_in(a);
    const json_t *item;
    size_t i;

    if (json_is_string(value))
        return json_string_value(value);
    if (json_is_true(value))
        return "yes";
    if (json_is_integer(value))
        return arena_printf(a, "%lld", (long long)json_integer_value(value));
    json_array_foreach (value, i, item)
        if (json_string_length(item))
            strbuf_printf(&list, "%s%s", list.length ? ", " : "", json_string_value(item));
    return list.text;
}

/* The title, and a line for each value in the event's data. */
static json_t *lines_make(struct arena *a, const json_t *event)
{
    json_t *lines = json_in(a, json_array()), *value;
    const char *key;
    bool is_image = json_get_nested(event, "data.kind") && json_get_nested(event, "data.digest");

    json_array_append_new(lines,
                          line_make(a, "Pantera", text_replace(a, json_get_text(event, "type"), "_", " ")));
    json_object_foreach (json_object_get(event, "data"), key, value) {
        const char *text = value_text(a, value);
        if (*text && !(is_image && strcmp(key, "path") == 0))
            json_array_append_new(lines, line_make(a, key, text));
    }
    return lines;
}

/* Slack reads markup in "text", which notifications show, so it has only the title. */
static json_t *slack_message(struct arena *a, const json_t *lines)
{
    json_t *blocks = json_array(), *line;
    size_t i;

    json_array_foreach (lines, i, line) {
        const char *text = text_replace(a, json_string_value(line), "&", "&amp;");
        text = text_replace(a, text_replace(a, text, "<", "&lt;"), ">", "&gt;");
        json_array_append_new(blocks, json_pack("{s:s, s:{s:s, s:s, s:b}}", "type", i ? "section" : "header",
                                                "text", "type", "plain_text", "text", text, "emoji", false));
    }
    return json_pack("{s:O, s:o, s:b, s:b}", "text", json_array_get(lines, 0), "blocks", blocks,
                     "unfurl_links", false, "unfurl_media", false);
}

/* An Adaptive Card. A TextRun has no Markdown, but it has two functions for dates. */
static json_t *teams_message(struct arena *a, const json_t *lines)
{
    json_t *body = json_array(), *line;
    size_t i;

    json_array_foreach (lines, i, line) {
        const char *text = text_replace(a, json_string_value(line), "{{DATE", "{{ DATE");
        text = text_replace(a, text, "{{TIME", "{{ TIME");
        json_array_append_new(body,
                              json_pack("{s:s, s:[{s:s, s:s, s:s}]}", "type", "RichTextBlock", "inlines",
                                        "type", "TextRun", "text", text, "weight", i ? "default" : "bolder"));
    }
    json_t *card = json_pack("{s:s, s:s, s:o}", "type", "AdaptiveCard", "version", "1.2", "body", body);
    return json_pack("{s:s, s:[{s:s, s:o}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "content", card);
}

static bool takes_type(const struct webhook *hook, const char *type)
{
    return !json_array_size(hook->events) || json_has_text(hook->events, type);
}

/* A push has events for each layer, platform and attestation, and two for its tag. A chat needs only one. */
bool webhook_message_is_wanted(const struct webhook *hook, const json_t *event)
{
    const json_t *data = json_object_get(event, "data");
    const char *type = json_get_text(event, "type"), *kind = json_string_at(data, "kind");
    bool is_about_files =
        strncmp(type, "artifact_", strlen("artifact_")) == 0 || strcmp(type, "version_published") == 0;

    if (!is_about_files || strcmp(hook->format, WEBHOOK_STANDARD) == 0)
        return true;
    if (!kind)
        return !strstr(json_get_text(data, "path"), "/_blobs/sha");
    if (strcmp(type, "version_published") == 0)
        return !takes_type(hook, "artifact_published");
    if (strcmp(kind, MANIFEST_ATTACHMENT) == 0)
        return false;
    return strcmp(type, "artifact_deleted") == 0 || !strchr(json_get_text(data, "version"), ':');
}

const char *webhook_message(struct arena *a, const char *format, const json_t *event)
{
    if (strcmp(format, "slack") == 0)
        return json_text(a, slack_message(a, lines_make(a, event)));
    if (strcmp(format, "teams") == 0)
        return json_text(a, teams_message(a, lines_make(a, event)));
    return json_text(a, json_deep_copy(event));
}
