/* SPDX-License-Identifier: Apache-2.0 */
/* Lists who has downloaded the versions that lists.c has found. A summary has one line for each account and
 * version, however many CI jobs the account runs. */
#include <string.h>
#include <sys/param.h>

#include "api/affected/affected.h"
#include "api/affected/spread.h"
#include "api/internal.h"
#include "pantera/base/cache.h"
#include "pantera/base/json.h"

struct summary_line {
    const struct download_label *label;
    struct download_record record; /* It keeps a token, job or address only if all downloaders share it. */
    int64_t downloaders;
};

/* Only the lines up to the end of the requested page are kept, in the order in which they appear. */
struct summary {
    struct cache lines;
    bool has_more;
};

struct listing {
    struct affected *affected;
    struct summary downloads, pulls;
};

const char *affected_version_key(const struct affected *f, int64_t version_id)
{
    return arena_printf(f->arena, "%lld", (long long)version_id);
}

const json_t *affected_asked_version(const struct affected *f, int64_t version_id)
{
    return json_object_get(f->asked_versions, affected_version_key(f, version_id));
}

void affected_downloads_want(struct affected *f, int64_t version_id, struct download_label label)
{
    json_in(f->arena, label.item);
    if (label.list == LIST_DOWNLOADS)
        json_object_set_new(f->asked_versions, affected_version_key(f, version_id),
                            json_boolean(!label.is_ambiguous));
    download_search_add(f->downloads, version_id, arena_memdup(f->arena, &label, sizeof label));
    for (unsigned i = 0; i < label.twin_count; i++)
        download_search_add(f->downloads, label.twin_ids[i], NULL);
}

/* The history has only a client's first and last download, and rounds those times outwards. */
struct download_match download_match(const struct download_record *d, const struct download_label *label)
{
    struct download_match match = { .from_ms = INT64_MAX };
    int64_t first_latest_ms = MIN(d->last_ms, d->first_ms + DOWNLOAD_ROUNDING_MS);

    if (label->period_count == 0)
        return (struct download_match){ true, !label->is_ambiguous, d->first_ms };
    for (const struct content_period *p = label->periods; p < label->periods + label->period_count; p++) {
        if (d->last_ms < p->from_ms || d->first_ms > p->until_ms)
            continue;
        match.is_possible = true;
        match.is_certain |= d->first_ms >= p->certain_from_ms && first_latest_ms <= p->certain_until_ms;
        match.from_ms = MIN(match.from_ms, MAX(d->first_ms, p->from_ms));
    }
    return match;
}

static const char *user_of(const struct download_record *d)
{
    return d->user && *d->user ? d->user : NULL;
}

static json_t *item_new(const struct download_label *label, const struct download_record *d)
{
    json_t *item = json_copy(label->item);
    json_t *job = d->job ? json_read(d->job, strlen(d->job), 0, NULL) : NULL;

    json_object_update_new(item,
                           json_pack("{s:s?, s:b, s:s?, s:s?, s:o?, s:s?, s:o, s:o, s:I}", "user", user_of(d),
                                     "erased", !d->user, "token_id", d->token, "token_label", d->token_label,
                                     "job", job, "address", d->address, "first", api_time(d->first_ms),
                                     "last", api_time(d->last_ms), "count", (json_int_t)d->count));
    return item;
}

/* --- summaries --- */

static const char *text_if_equal(const char *kept, const char *other)
{
    return kept && other && strcmp(kept, other) == 0 ? kept : NULL;
}

static void record_join(struct download_record *sum, const struct download_record *d)
{
    sum->token = text_if_equal(sum->token, d->token);
    sum->token_label = text_if_equal(sum->token_label, d->token_label);
    sum->job = text_if_equal(sum->job, d->job);
    sum->address = text_if_equal(sum->address, d->address);
    sum->first_ms = MIN(sum->first_ms, d->first_ms);
    sum->last_ms = MAX(sum->last_ms, d->last_ms);
    sum->count += d->count;
}

static struct download_record record_copy(struct arena *a, struct download_record d)
{
    d.user = arena_strdup_or_null(a, d.user);
    d.token = arena_strdup_or_null(a, d.token);
    d.token_label = arena_strdup_or_null(a, d.token_label);
    d.job = arena_strdup_or_null(a, d.job);
    d.address = arena_strdup_or_null(a, d.address);
    return d;
}

static void summary_add(const struct affected *f, struct summary *s, const struct download_label *label,
                        const struct download_record *d)
{
    /* The terminating NUL distinguishes anonymous users from erased ones. */
    struct cache_key key = d->user ? cache_key_of((intptr_t)label, d->user, strlen(d->user) + 1)
                                   : cache_key_of((intptr_t)label, "", 0);
    struct summary_line *line = cache_value(cache_peek(&s->lines, key));

    if (line) {
        record_join(&line->record, d);
        line->downloaders++;
    } else if ((int64_t)s->lines.count < (f->page + 1) * f->size) {
        line = cache_value_add(&s->lines, key, sizeof *line);
        *line =
            (struct summary_line){ .label = label, .record = record_copy(f->arena, *d), .downloaders = 1 };
    } else {
        s->has_more = true;
    }
}

static json_t *summary_json(const struct affected *f, const struct summary *s)
{
    json_t *items = json_array();
    int64_t position = 0;

    for (struct cache_entry *entry = s->lines.oldest; entry; entry = entry->newer) {
        if (position++ < f->page * f->size)
            continue;
        const struct summary_line *line = cache_value(entry);
        json_t *item = item_new(line->label, &line->record);
        json_object_set_new(item, "downloaders", json_integer(line->downloaders));
        json_array_append_new(items, item);
    }
    return json_in(f->arena, json_pack("{s:o, s:b}", "items", items, "hasMore", s->has_more));
}

/* --- the lists --- */

static void on_download(const struct download_record *d, void *version_label, void *arg)
{
    const struct download_label *label = version_label;
    struct listing *l = arg;
    struct affected *f = l->affected;

    if (!download_match(d, label).is_possible)
        return;
    if (label->list == LIST_HOSTED) {
        const char *repo = json_string_at(label->item, "repository");
        json_object_set_new(f->gaps.hosted_repos, repo ? repo : "a deleted repository", json_null());
        f->gaps.hosted_downloads++;
        return;
    }
    if (f->spread && label->list == LIST_DOWNLOADS)
        spread_download_add(f->spread, d, label);
    for (unsigned i = 0; i < label->twin_count; i++)
        if (download_search_has(f->downloads, label->twin_ids[i]))
            return;
    if (user_of(d))
        json_object_set_new(f->users[label->list], d->user, json_null());
    if (affected_item_count(f, label->list))
        json_array_append_new(f->items[label->list], item_new(label, d));
    if (f->wants_summaries)
        summary_add(f, label->list == LIST_PULLS ? &l->pulls : &l->downloads, label, d);
}

void affected_downloads_list(struct affected *f)
{
    struct listing l = { .affected = f };

    cache_open(&l.downloads.lines, CACHE_UNLIMITED, NULL);
    cache_open(&l.pulls.lines, CACHE_UNLIMITED, NULL);
    download_search_run(f->downloads, on_download, &l);
    if (f->wants_summaries) {
        f->summaries[LIST_DOWNLOADS] = summary_json(f, &l.downloads);
        f->summaries[LIST_PULLS] = summary_json(f, &l.pulls);
    }
    cache_close(&l.downloads.lines);
    cache_close(&l.pulls.lines);
}
