/* SPDX-License-Identifier: Apache-2.0 */
/* The logs of a service's pods and of a deployment, as lines in the order of their times.
 *
 * Each container, and a deployment's record, is a source with a cursor: the time of its last line that was
 * read. A reader takes the cursors from the flow's `input`, and replies with {lines, cursors, done}. So a
 * stream (log_stream.c) runs the same reader again and again, and follows pods as they come and go. */
#include <stdlib.h>
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"

enum { RECENT_LINES = 200, POLL_LINES_MAX = 5000, POLL_BYTES_MAX = 1 << 20, PODS_MAX = 20 };

struct line {
    const char *time, *text; /* `time` ends at its space */
    size_t time_length, length, order;
};

struct reading {
    struct flow *flow;
    json_t *sources; /* {name: its log} */
    int first_lines; /* to read from a source that has no cursor */
    bool has_more;   /* a source has reached the limit of one poll */
};

static const char *source_cursor(const struct reading *r, const char *source)
{
    return json_get_text(value_at(r->flow->input, "cursors"), source);
}

/* --- collecting the sources --- */

static void container_read(struct reading *r, const json_t *pod, const char *container)
{
    struct flow *f = r->flow;
    const char *name = text_at(pod, "metadata.name"), *source = flow_printf(f, "%s/%s", name, container);
    const char *cursor = source_cursor(r, source);
    const char *query = flow_printf(f, "container=%s&timestamps=true&limitBytes=%d&tailLines=%d%s%s",
                                    container, POLL_BYTES_MAX, *cursor ? POLL_LINES_MAX : r->first_lines,
                                    *cursor ? "&sinceTime=" : "", percent_encode(&f->scratch, cursor, false));
    json_t *log = pod_log(f, text_at(pod, "metadata.namespace"), name, query);

    r->has_more |= json_string_length(log) >= POLL_BYTES_MAX;
    json_object_set(r->sources, source, log ? log : json_null());
}

static void containers_read(struct reading *r, const json_t *pod, const char *path)
{
    const json_t *containers = value_at(pod, path);

    for (size_t i = 0; i < json_array_size(containers); i++)
        container_read(r, pod, text_at(json_array_get(containers, i), "name"));
}

/* --- merging them --- */

struct lines {
    struct line *items;
    size_t count;
};

static int line_compare(const void *left, const void *right)
{
    const struct line *a = left, *b = right;
    int by_time =
        strncmp(a->time, b->time, a->time_length < b->time_length ? a->time_length : b->time_length);

    return by_time ? by_time : (a->order > b->order) - (a->order < b->order);
}

/* Adds the complete lines that are newer than the cursor, and returns the new cursor. Kubernetes rounds
 * `sinceTime` down to the second, so it repeats some lines. */
static const char *lines_add(struct arena *a, struct lines *lines, const char *log, const char *cursor)
{
    const char *newest = cursor, *end;

    for (const char *at = log; at && (end = strchr(at, '\n')); at = end + 1) {
        size_t time_length = strcspn(at, " \n");
        if (at[time_length] != ' ' || *at < '0' || *at > '9' || strncmp(at, cursor, time_length) <= 0)
            continue;
        const char *text = at + time_length + 1;
        lines->items = arena_grow(a, lines->items, lines->count, sizeof *lines->items);
        lines->items[lines->count] =
            (struct line){ at, text, time_length, (size_t)(end - text), lines->count };
        lines->count++;
        if (strncmp(at, newest, time_length) > 0)
            newest = at;
    }
    return arena_strndup(a, newest, strcspn(newest, " "));
}

static void reading_reply(const struct reading *r, bool is_done)
{
    struct flow *f = r->flow;
    struct lines lines = { 0 };
    const json_t *log;
    const char *source;

    if (flow_is_stopped(f))
        return;
    json_t *texts = json_array(), *cursors = json_object();
    json_object_foreach (r->sources, source, log)
        json_object_set_new(
            cursors, source,
            json_string(lines_add(&f->scratch, &lines, json_string_value(log), source_cursor(r, source))));
    if (lines.count)
        qsort(lines.items, lines.count, sizeof *lines.items, line_compare);
    for (size_t i = 0; i < lines.count; i++)
        json_array_append_new(texts, json_stringn(lines.items[i].text, lines.items[i].length));
    if (r->has_more && lines.count) /* Without new lines, another poll would get no further. */
        is_done = false;
    flow_reply(f, 200, json_pack("{s:o, s:o, s:b}", "lines", texts, "cursors", cursors, "done", is_done));
}

/* --- the readers --- */

void service_log_read(struct flow *f)
{
    bool is_first = !value_at(f->input, "cursors");
    struct reading r = { f, flow_json(f, json_object()), is_first ? RECENT_LINES : POLL_LINES_MAX, false };
    const json_t *pods = service_pods(f);

    for (size_t i = 0; i < json_array_size(pods) && i < PODS_MAX; i++)
        container_read(&r, json_array_get(pods, i), CONTAINER_NAME);
    reading_reply(&r, false);
}

/* The record is read first: if it says that the deployment has ended, the build's log is complete. */
void deployment_log_read(struct flow *f)
{
    struct reading r = { f, flow_json(f, json_object()), POLL_LINES_MAX, false };
    const json_t *record = record_of(f, deployment_get(f)), *log = value_at(record, "log");
    const json_t *pod = value_at(record, "build") ? json_array_get(build_pods(f), 0) : NULL;

    containers_read(&r, pod, "spec.initContainers");
    containers_read(&r, pod, "spec.containers");
    struct strbuf text = strbuf_in(&f->scratch);
    for (size_t i = 0; i < json_array_size(log); i++)
        strbuf_printf(&text, "%s\n", json_string_value(json_array_get(log, i)));
    json_object_set_new(r.sources, "record", json_string(text.text));
    reading_reply(&r, !status_is(record, "Pending") && !status_is(record, "Building") &&
                          !status_is(record, "Starting"));
}

static void recent_lines_show(struct flow *f)
{
    f->input = NULL; /* It has the query, which must not pass for cursors. */
    service_log_read(f);
    const json_t *lines = value_at(f->reply, "lines");
    size_t count = flow_is_stopped(f) ? 0 : json_array_size(lines);
    json_t *recent = json_array();

    for (size_t i = count > RECENT_LINES ? count - RECENT_LINES : 0; i < count; i++)
        json_array_append(recent, json_array_get(lines, i));
    flow_reply(f, 200, recent);
}

HOSTING_ROUTE(hosting_logs_get, recent_lines_show, PROJECT_OPERATOR)
