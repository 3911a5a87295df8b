/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that the audit routes of the formats share. A client sends its packages, and gets their
 * advisories: upstream's, and *ours*, which come from this server's advisory sources and blocks.
 *
 *   1. audit_look_up finds ours, for some packages in each turn of the loop.
 *   2. audit_merger keeps them, with the format's function that adds them to an answer. The format then asks
 *      its upstreams.
 *   3. audit_answer, or one of its variants, hands the responses to answer_merge on the pool, which joins
 *      them and adds ours.
 *   4. merged_reply decides whether a missing source gives a warning or an error, and replies.
 *
 * The section "findings" has pure helpers for the formats' merge functions. */
#include "src/formats/common/audit/audit.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"

#define ANSWER_MAX MIB(32)

/* --- looking up --- */

struct lookup_task {
    struct request_task task;
    struct task turn;
    struct audit_lookup *found;
    unsigned at;
    audit_lookup_cb *done;
};

static void lookup_turn(struct task *turn)
{
    struct lookup_task *t = container_of(turn, struct lookup_task, turn);
    const struct repo *repo = task_repo(&t->task);
    struct http_request *req = t->task.req;
    struct audit_lookup *found = t->found;

    if (req && repo) {
        t->at += registry_findings(req, repo, found->names + t->at, found->count - t->at,
                                   found->private + t->at, found->findings);
        if (t->at < found->count) {
            loop_post(&t->task.worker->loop, turn);
            return;
        }
        t->done(req, repo, found);
    } else if (req) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' was deleted", t->task.repo.name);
    }
    task_free(&t->task);
}

void audit_look_up(struct http_request *req, const struct repo *repo, json_t *names, audit_lookup_cb *done)
{
    struct lookup_task *t = task_new(sizeof *t, req, repo);
    struct audit_lookup *found = arena_alloc(&req->arena, sizeof *found);
    size_t room = json_object_size(names) + 1;

    found->names = (const char **)arena_alloc(&req->arena, room * sizeof *found->names);
    found->private = arena_alloc(&req->arena, room * sizeof *found->private);
    found->findings = json_in(&req->arena, json_object());
    for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at))
        found->names[found->count++] = json_object_iter_key(at);
    t->found = found;
    t->done = done;
    t->turn.run = lookup_turn;
    lookup_turn(&t->turn);
}

/* --- answering --- */

struct merger {
    audit_merge_fn *merge;
    json_t *ours;
    json_t *others; /* the answers of further upstreams, as strings of any bytes */
    size_t others_bytes;
    bool has_upstream;       /* the repository is a proxy, or has one as a member */
    bool needs_upstream;     /* our advisories cannot stand in for upstream's */
    bool must_be_complete;   /* the repository wants an error instead of a warning */
    bool is_stale;           /* this server's advisories */
    const char *warning;     /* about their age, or NULL */
    bool is_unchecked;       /* neither they nor upstream's cover the format */
    const char *warning_key; /* the member of the answer that the client prints, or NULL */
};

struct answer_task {
    struct request_task task;
    struct work work;
    struct merger merger;
    const char *upstream;
    size_t upstream_size;
    audit_join_fn *join;
    const char *notice; /* a header, or NULL */
    bool upstream_failed, other_failed;
    json_t *answer;
    enum err err;
    struct why why;
};

void *audit_merger(struct http_request *req, const struct repo *repo, audit_merge_fn *merge, json_t *ours)
{
    const struct repo **proxies = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_PROXY);
    const struct merger merger = { .merge = merge,
                                   .has_upstream = *proxies != NULL,
                                   .ours = json_in(&req->arena, ours),
                                   .others = json_in(&req->arena, json_array()),
                                   .needs_upstream = !registry_has_advisories(req, repo),
                                   .must_be_complete = registry_fails_incomplete_audits(repo),
                                   .is_stale = registry_advisories_are_stale(req, repo),
                                   .warning = registry_advisories_warning(req, repo) };

    return arena_memdup(&req->arena, &merger, sizeof merger);
}

void audit_merger_refuse_stale(void *merger)
{
    struct merger *m = merger;

    m->needs_upstream |= m->is_stale;
}

void audit_merger_warn_in(void *merger, const char *key)
{
    struct merger *m = merger;

    m->warning_key = key;
}

void audit_merger_add(void *merger, const char *data, size_t size)
{
    struct merger *m = merger;

    json_array_append_new(m->others, json_stringn_nocheck(data, size));
    m->others_bytes += size;
}

void audit_merger_add_failure(void *merger)
{
    audit_merger_add(merger, "", 0);
}

static json_t *upstream_parse(const char *data, size_t size)
{
    json_t *answer = NULL;
    struct buf plain;

    if (size < 2 || memcmp(data, "\x1f\x8b", 2) != 0)
        return json_read_foreign(data, size, 0, NULL);
    buf_init(&plain, ANSWER_MAX);
    if (archive_unpack(data, size, &plain, &(struct why){ "" }) == OK)
        answer = json_read_foreign(plain.data, plain.length, 0, NULL);
    buf_free(&plain);
    return answer;
}

/* Some servers send an error with the status 200. Such an object has only texts and numbers. */
static bool answer_is_valid(json_t *answer)
{
    const json_t *value;
    const char *key;

    json_object_foreach (answer, key, value)
        if (json_is_array(value) || json_is_object(value))
            return true;
    return json_is_object(answer) && json_object_size(answer) == 0;
}

/* Appends the entries of `more` that `list` lacks, because mirrors have the same advisories. */
static void list_join(json_t *list, json_t *more)
{
    json_t *seen = json_object(), *all = json_copy(list), *entry;
    size_t i;

    json_array_extend(all, more);
    json_array_clear(list);
    json_array_foreach (all, i, entry) {
        char *text = json_dumps(entry, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
        check(text != NULL);
        if (!json_object_get(seen, text))
            json_array_append(list, entry);
        json_object_set_new(seen, text, json_true());
        free(text);
    }
    json_decref(all);
    json_decref(seen);
}

/* Joins the lists that both objects have at the same place. PHP writes an empty object as an empty list. */
void audit_join_lists(json_t *answer, json_t *more)
{
    const char *key;
    json_t *value;

    json_object_foreach (more, key, value) {
        if (json_is_object(value))
            audit_join_lists(audit_object_at(answer, key), value);
        else if (json_array_size(value))
            list_join(audit_list_at(answer, key), value);
    }
}

static void answers_merge(struct answer_task *t)
{
    struct arena *a = &t->task.arena;
    const json_t *text;
    size_t i;

    if (t->upstream) {
        json_t *first = json_in(a, upstream_parse(t->upstream, t->upstream_size));
        t->upstream_failed = !answer_is_valid(first);
        t->answer = t->upstream_failed ? NULL : first;
    }
    json_array_foreach (t->merger.others, i, text) {
        json_t *other = json_in(a, upstream_parse(json_string_value(text), json_string_length(text)));
        if (!answer_is_valid(other))
            t->other_failed = true;
        else if (t->answer)
            t->join(t->answer, other);
        else
            t->answer = other;
    }
    if (!t->answer) {
        t->upstream_failed |= t->merger.needs_upstream;
        t->answer = json_in(a, json_object());
    }
    t->merger.merge(a, t->answer, t->merger.ours);
}

/* Pool thread. */
static void answer_merge(struct work *work)
{
    struct answer_task *t = container_of(work, struct answer_task, work);

    budget_begin(t->upstream_size + t->merger.others_bytes);
    answers_merge(t);
    t->err = budget_end(OK, "the upstream's audit report", &t->why);
}

/* In the answer itself, it follows earlier warnings and upstream's. */
static void warning_add(struct answer_task *t, const char *text)
{
    const char *key = t->merger.warning_key;

    http_set_header(t->task.req, "Pantera-Warning", text);
    if (!key)
        return;
    const char *earlier = json_get_text(t->answer, key);
    json_object_set_new(t->answer, key, json_sprintf("%s%s%s", earlier, *earlier ? "; " : "", text));
}

/* Composer's report and npm's older one have more than their advisories. A package can have an empty list. */
static bool report_is_clean(json_t *report)
{
    json_t *advisories = json_object_get(report, "advisories"), *entries;
    const char *key;

    json_object_foreach (json_is_object(advisories) ? advisories : report, key, entries)
        if (json_array_size(entries) || json_object_size(entries))
            return false;
    return true;
}

static void merged_reply(struct answer_task *t)
{
    bool some_failed = t->upstream_failed || t->other_failed;
    /* Scripts read only the result, so a warning is not enough if nothing was found. */
    bool would_mislead = some_failed && report_is_clean(t->answer);

    if ((t->upstream_failed || would_mislead) && t->merger.needs_upstream) {
        const char *cause = t->merger.is_stale ? AUDIT_STALE : "no advisory source covers this format";
        if (t->merger.has_upstream)
            reply_fail_text(t->task.req, ERR_UPSTREAM,
                            "the upstream did not respond to the audit request, and %s", cause);
        else
            reply_fail_text(t->task.req, ERR_UPSTREAM,
                            "the packages were not audited, because %s. An administrator can load advisories "
                            "with `pantera advisory import`",
                            cause);
        return;
    }
    if (t->merger.must_be_complete && (some_failed || t->merger.is_unchecked || t->merger.is_stale)) {
        const char *own_gap = t->merger.is_stale ? AUDIT_STALE : AUDIT_UNCHECKED;
        reply_fail_text(t->task.req, ERR_UPSTREAM, "the audit is incomplete: %s",
                        some_failed ? AUDIT_INCOMPLETE : own_gap);
        return;
    }
    if (t->merger.is_unchecked)
        warning_add(t, AUDIT_UNCHECKED);
    if (some_failed && json_array_size(t->merger.others))
        warning_add(t, AUDIT_INCOMPLETE);
    else if (some_failed)
        warning_add(t, "the upstream did not respond; only this server's advisories are shown");
    if (some_failed && t->notice)
        http_set_header(t->task.req, t->notice, "the audit is incomplete: " AUDIT_INCOMPLETE);
    if (t->merger.warning)
        warning_add(t, t->merger.warning);
    reply_json(t->task.req, 200, json_incref(t->answer));
}

static void on_merged(struct work *work)
{
    struct answer_task *t = container_of(work, struct answer_task, work);

    if (t->task.req && t->err)
        reply_fail(t->task.req, t->err == ERR_TOO_BIG ? ERR_UPSTREAM : t->err, &t->why);
    else if (t->task.req)
        merged_reply(t);
    task_free(&t->task);
}

static void answer_submit(struct answer_task *t, const struct merger *merger)
{
    const struct work_input input = { .parsed = t->upstream_size + merger->others_bytes };

    t->merger = *merger;
    json_in(&t->task.arena, json_incref(merger->ours)); /* the request can end before the pool's work */
    json_in(&t->task.arena, json_incref(merger->others));
    work_submit_parser(WORK_REWRITES, input, &t->work, &t->task.worker->loop, answer_merge, on_merged);
}

void audit_answer(struct http_request *req, enum err e, const struct why *why, const char *data, size_t size,
                  void *arg)
{
    struct answer_task *t = task_new(sizeof *t, req, NULL);
    const struct merger *merger = arg;

    t->join = audit_join_lists;
    t->upstream_failed = e != OK && e != ERR_NOT_FOUND;
    if (merger->needs_upstream && (e != OK || !size))
        t->upstream_failed = true;
    if (e == OK && size) {
        t->upstream = arena_memdup(&t->task.arena, data, size);
        t->upstream_size = size;
    }
    answer_submit(t, merger);
}

void audit_answer_joined(struct http_request *req, void *merger, audit_join_fn *join, const char *notice)
{
    struct answer_task *t = task_new(sizeof *t, req, NULL);

    t->join = join;
    t->notice = notice;
    answer_submit(t, merger);
}

void audit_answer_alone(struct http_request *req, void *merger)
{
    struct merger *m = merger;

    m->is_unchecked = m->needs_upstream;
    audit_answer(req, OK, NULL, "{}", strlen("{}"), merger);
}

/* --- findings --- */

const char *finding_level_name(const json_t *finding)
{
    static const char *const names[] = { [LEVEL_LOW] = "low",
                                         [LEVEL_MODERATE] = "moderate",
                                         [LEVEL_HIGH] = "high",
                                         [LEVEL_CRITICAL] = "critical" };

    return names[json_integer_value(json_object_get(finding, "level"))];
}

/* The id, then the aliases, then NULL. */
static const char *finding_id_at(const json_t *finding, size_t position)
{
    if (position == 0)
        return json_get_text(finding, "id");
    return json_string_value(json_array_get(json_object_get(finding, "aliases"), position - 1));
}

const char *finding_cve(const json_t *finding)
{
    for (size_t i = 0; finding_id_at(finding, i); i++)
        if (strncmp(finding_id_at(finding, i), "CVE-", 4) == 0)
            return finding_id_at(finding, i);
    return NULL;
}

static bool entry_has_id(const json_t *entry, const char *id)
{
    const char *const texts[] = { path_file_name(json_get_text(entry, "url")),
                                  path_file_name(json_get_text(entry, "link")), json_get_text(entry, "cve"),
                                  json_get_text(entry, "remoteId"), json_get_text(entry, "advisoryId") };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strcmp(texts[i], id) == 0)
            return true;
    return false;
}

static bool entry_is_about(const json_t *entry, const json_t *finding)
{
    for (size_t i = 0; finding_id_at(finding, i); i++)
        if (entry_has_id(entry, finding_id_at(finding, i)))
            return true;
    return false;
}

const char *finding_upstream_range(struct arena *a, const json_t *finding, const json_t *entries,
                                   const char *format, const char *range_key)
{
    enum { COMPARED_BYTES_MAX = 2000 }; /* comparisons take quadratic time */
    struct strbuf theirs = strbuf_in(a);
    const json_t *entry;
    const char *range;
    struct why ignored;
    size_t i;

    json_array_foreach (entries, i, entry) {
        if (!entry_is_about(entry, finding) ||
            range_read(a, format_rules(format), json_get_text(entry, range_key), &range, &ignored) != OK)
            continue;
        if (strcmp(range, "*") == 0)
            return "*";
        strbuf_printf(&theirs, "%s%s", theirs.length ? " || " : "", range);
    }
    return theirs.length > 0 && theirs.length <= COMPARED_BYTES_MAX ? theirs.text : NULL;
}

/* Tries the versions that either range names, and a high one for an open end. Versions between "<=1.0" and
 * "<1.1" do not count, because databases write the same end in both ways. */
static bool range_exceeds(struct arena *a, const struct meta_format *rules, const char *ours,
                          const char *theirs)
{
    for (char *rest = arena_printf(a, "%s %s 999999.0.0", ours, theirs); rest;) {
        const char *version = strsep(&rest, " |<=>*");
        if (*version && range_contains(rules, ours, version) && !range_contains(rules, theirs, version))
            return true;
    }
    return false;
}

bool finding_is_within(const json_t *finding, const json_t *entries, const char *format,
                       const char *range_key)
{
    const struct meta_format *rules = format_rules(format);
    const char *ours;
    struct why ignored;
    struct arena a;

    arena_init(&a);
    const char *theirs = finding_upstream_range(&a, finding, entries, format, range_key);
    bool is_within = theirs && strcmp(theirs, "*") == 0;
    if (theirs && !is_within &&
        range_read(&a, rules, json_get_text(finding, "versions"), &ours, &ignored) == OK)
        is_within = !range_exceeds(&a, rules, ours, theirs);
    arena_release(&a);
    return is_within;
}

json_t *audit_list_at(json_t *object, const char *key)
{
    if (!json_is_array(json_object_get(object, key)))
        json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

json_t *audit_object_at(json_t *object, const char *key)
{
    if (!json_is_object(json_object_get(object, key)))
        json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

static struct finding_interval interval_read(char *conditions)
{
    struct finding_interval interval = { .low = "", .high = "" };

    for (const char *condition; (condition = strsep(&conditions, " "));) {
        const char *version = condition + strspn(condition, "<>=*");
        bool is_included = version == condition || strchr(condition, '=');
        if (*version && *condition != '<') {
            interval.low = version;
            interval.has_low = is_included;
        }
        if (*version && *condition != '>') {
            interval.high = version;
            interval.has_high = is_included;
        }
    }
    return interval;
}

unsigned finding_intervals(struct arena *a, const json_t *finding, struct finding_interval **ret)
{
    char *range = arena_strdup(a, json_get_text(finding, "versions"));
    unsigned count = 0;

    *ret = NULL;
    for (char *alternative; (alternative = strsep(&range, "|"));) {
        if (!*alternative)
            continue;
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = interval_read(alternative);
    }
    return count;
}
