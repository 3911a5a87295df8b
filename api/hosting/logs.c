/* SPDX-License-Identifier: Apache-2.0 */
/* The logs of a service, a job's run and a deployment, as lines in the order of their times.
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
    json_t *sources;  /* {name: its logs, oldest first} */
    json_t *problems; /* {pod: a line that says why its log is missing} */
    int first_lines;  /* to read from a source that has no cursor */
    bool only_ended;  /* leave out the containers that are running */
    bool has_more;    /* a source has reached the limit of one poll */
};

static struct reading reading_begin(struct flow *f, int first_lines)
{
    return (struct reading){ f, flow_json(f, json_object()), flow_json(f, json_object()), first_lines };
}

static const char *source_cursor(const struct reading *r, const char *source)
{
    return json_get_text(value_at(r->flow->input, "cursors"), source);
}

/* --- collecting the sources --- */

static void log_read(struct reading *r, const json_t *pod, const char *query, json_t *logs)
{
    const char *name = text_at(pod, "metadata.name"), *problem = NULL;
    json_t *log = pod_log(r->flow, text_at(pod, "metadata.namespace"), name, query, &problem);

    r->has_more |= json_string_length(log) >= POLL_BYTES_MAX;
    json_array_append(logs, log);
    if (problem) {
        const char *line = flow_printf(r->flow, "pantera: cannot read the log of %s: %s", name, problem);
        json_object_set_new(r->problems, name, json_text_foreign(line, strlen(line)));
    }
}

/* A container that has been restarted may have written lines after the cursor. */
static bool has_unread_predecessor(const json_t *pod, const char *cursor)
{
    const json_t *end = value_at(pod_container_status(pod), "lastState.terminated");

    return end && strncmp(text_at(end, "finishedAt"), cursor, strlen("2000-01-01T00:00:00")) >= 0;
}

static void container_read(struct reading *r, const json_t *pod, const char *container)
{
    struct flow *f = r->flow;
    const char *source = flow_printf(f, "%s/%s", text_at(pod, "metadata.name"), container);
    const char *cursor = source_cursor(r, source);
    const char *query = flow_printf(f, "container=%s&timestamps=true&limitBytes=%d&tailLines=%d%s%s",
                                    container, POLL_BYTES_MAX, *cursor ? POLL_LINES_MAX : r->first_lines,
                                    *cursor ? "&sinceTime=" : "", percent_encode(&f->scratch, cursor, false));
    json_t *logs = json_array();

    if (has_unread_predecessor(pod, cursor))
        log_read(r, pod, flow_printf(f, "%s&previous=true", query), logs);
    if (!r->only_ended || !value_at(pod_container_status(pod), "state.running"))
        log_read(r, pod, query, logs);
    json_object_set_new(r->sources, source, logs);
}

static void pods_read(struct reading *r, const json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods) && i < PODS_MAX; i++)
        container_read(r, json_array_get(pods, i), CONTAINER_NAME);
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

/* Returns the last `count` lines, and then the new problems, in the scratch arena. `ret_cursors` may be
 * NULL. */
static json_t *reading_merge(const struct reading *r, size_t count, json_t *ret_cursors)
{
    struct flow *f = r->flow;
    json_t *texts = flow_json(f, json_array()), *logs, *problem;
    struct lines lines = { 0 };
    const char *source;

    if (flow_is_stopped(f))
        return texts;
    json_object_foreach (r->sources, source, logs) {
        const char *cursor = source_cursor(r, source);
        for (size_t i = 0; i < json_array_size(logs); i++)
            cursor = lines_add(&f->scratch, &lines, json_string_value(json_array_get(logs, i)), cursor);
        json_object_set_new(ret_cursors, source, json_string(cursor));
    }
    if (lines.count)
        qsort(lines.items, lines.count, sizeof *lines.items, line_compare);
    for (size_t i = lines.count > count ? lines.count - count : 0; i < lines.count; i++)
        json_array_append_new(texts, json_stringn(lines.items[i].text, lines.items[i].length));
    /* A pod's problem gets a cursor too, so that a stream reports it only once. */
    json_object_foreach (r->problems, source, problem) {
        if (!*source_cursor(r, source))
            json_array_append(texts, problem);
        json_object_set_new(ret_cursors, source, json_string("reported"));
    }
    return texts;
}

static void reading_reply(const struct reading *r, bool is_done)
{
    json_t *cursors = json_object(), *lines = reading_merge(r, SIZE_MAX, cursors);

    if (r->has_more && json_array_size(lines)) /* Without new lines, another poll would get no further. */
        is_done = false;
    flow_reply(r->flow, 200,
               json_pack("{s:O, s:o, s:b}", "lines", lines, "cursors", cursors, "done", is_done));
}

/* --- the readers of streams --- */

void service_log_read(struct flow *f)
{
    struct reading r = reading_begin(f, value_at(f->input, "cursors") ? POLL_LINES_MAX : RECENT_LINES);

    pods_read(&r, service_pods(f));
    reading_reply(&r, false);
}

/* The record is read first: if it says that the deployment has ended, the build's log is complete. */
void deployment_log_read(struct flow *f)
{
    struct reading r = reading_begin(f, POLL_LINES_MAX);
    const json_t *record = record_of(f, deployment_get(f)), *log = value_at(record, "log");
    const json_t *pod = value_at(record, "build") ? json_array_get(build_pods(f), 0) : NULL;

    containers_read(&r, pod, "spec.initContainers");
    containers_read(&r, pod, "spec.containers");
    struct strbuf text = strbuf_in(&f->scratch);
    for (size_t i = 0; i < json_array_size(log); i++)
        strbuf_printf(&text, "%s\n", json_string_value(json_array_get(log, i)));
    json_object_set_new(r.sources, "record", json_pack("[s]", text.text));
    reading_reply(&r, deployment_has_ended(record));
}

/* --- recent lines --- */

const json_t *pod_last_lines(struct flow *f, const json_t *pod, int count)
{
    struct reading r = reading_begin(f, count);

    r.only_ended = true;
    container_read(&r, pod, CONTAINER_NAME);
    return reading_merge(&r, (size_t)count, NULL);
}

static void recent_lines_show(struct flow *f, const json_t *pods)
{
    struct reading r = reading_begin(f, RECENT_LINES);

    r.only_ended = strcmp(text_at(f->input, "previous"), "true") == 0;
    pods_read(&r, pods);
    flow_reply(f, 200, json_incref(reading_merge(&r, RECENT_LINES, NULL)));
}

static void service_lines_show(struct flow *f)
{
    recent_lines_show(f, service_pods(f));
}

static void run_lines_show(struct flow *f)
{
    recent_lines_show(f, run_pods(f));
}

HOSTING_ROUTE(hosting_logs_get, service_lines_show, PROJECT_OPERATOR)
HOSTING_ROUTE(hosting_runs_log, run_lines_show, PROJECT_OPERATOR)
