/* SPDX-License-Identifier: Apache-2.0 */
/* Panguard's queries, which count reports by time and by their labels, and the blocklist of IP addresses. */
#include <stdlib.h>
#include <string.h>

#include "api/dialects/panguard/count.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"

#define HOUR_MS ((int64_t)3600 * 1000)
#define DAY_MS (24 * HOUR_MS)
#define FIRST_MONDAY_MS (4 * DAY_MS) /* of 1970 */
enum { PERIOD_DAYS_MAX = 365, USUAL_PERIOD_DAYS = 30, USUAL_TREND_DAYS = 7 };

/* Reads `period`, `type` and `category`. False: the 400 response has been sent. */
static bool filter_read(struct http_request *req, struct threat_filter *ret)
{
    static const char *const types[] = { "package", BLOCK_DIGEST, BLOCK_UPSTREAM, THREAT_IP, NULL };
    const char *period = query_get(&req->arena, req->query, "period");
    int64_t count = USUAL_PERIOD_DAYS, unit_ms = DAY_MS;

    if (period) {
        char *unit;
        count = strtoll(period, &unit, 10);
        unit_ms = strcmp(unit, "h") == 0 ? HOUR_MS : DAY_MS;
        bool has_unit = unit_ms == HOUR_MS || strcmp(unit, "d") == 0;
        if (!has_unit || count < 1 || count > PERIOD_DAYS_MAX * DAY_MS / unit_ms) {
            reply_fail_text(req, ERR_BAD_REQUEST,
                            "'period' must be a number of hours or days from 1h to %dd, such as 7d",
                            PERIOD_DAYS_MAX);
            return false;
        }
    }
    ret->since_ms = clock_wall_ms() - count * unit_ms;
    ret->category = query_get(&req->arena, req->query, "category");
    return count_choice(req, "type", types, &ret->type);
}

static json_t *ratio(json_int_t part, json_int_t whole)
{
    return json_real((double)part / (double)whole);
}

/* --- over time --- */

static json_t *series_answer(const struct count *c)
{
    json_t *rows = count_rows(c, THREAT_SERIES), *series = json_array(), *row;
    size_t i;

    for (int64_t ms = c->filter.since_ms; ms <= c->filter.now_ms; ms += c->filter.split_ms)
        json_array_append_new(
            series, json_pack("{s:o, s:i, s:i}", "timestamp", api_time(ms), "newIocs", 0, "sightings", 0));
    json_array_foreach (rows, i, row) {
        size_t step = (size_t)count_at(row, "step"), last = json_array_size(series) - 1;
        json_t *point =
            json_array_get(series, step < last ? step : last); /* the leader's clock can be ahead */
        for (const char *const *key = (const char *const[]){ "newIocs", "sightings", NULL }; *key; key++)
            json_object_set_new(point, *key, json_integer(count_at(point, *key) + count_at(row, *key)));
    }
    return panguard_ok(count_with_totals(c, "category", json_pack("{s:o}", "series", series)));
}

void panguard_timeseries(struct http_request *req)
{
    static const char *const granularities[] = { "hour", "day", "week", NULL };
    struct count c = { .answer = series_answer, .filter.split_ms = DAY_MS };
    const char *granularity;

    if (!filter_read(req, &c.filter) || !count_choice(req, "granularity", granularities, &granularity))
        return;
    if (granularity && strcmp(granularity, "hour") == 0)
        c.filter.split_ms = HOUR_MS;
    else if (granularity && strcmp(granularity, "week") == 0)
        c.filter.split_ms = 7 * DAY_MS;
    c.filter.since_ms -= (c.filter.since_ms - FIRST_MONDAY_MS) % c.filter.split_ms;
    count_start(req, &c);
}

static const char *direction_of(json_int_t change)
{
    if (change == 0)
        return "stable";
    return change > 0 ? "increasing" : "decreasing";
}

/* A category without earlier reports has no percentage, and counts as emerging. */
static json_t *trends_answer(const struct count *c)
{
    json_t *rows = count_rows(c, THREAT_TRENDS), *trends = json_array(), *emerging = json_array(), *row;
    json_int_t days = (c->filter.split_ms - c->filter.since_ms) / DAY_MS;
    size_t i;

    json_array_foreach (rows, i, row) {
        const char *category = json_get_text(row, "category");
        json_int_t current = count_at(row, "current"), previous = count_at(row, "previous");
        json_int_t change = current - previous;
        if (!previous)
            json_array_append_new(emerging, json_pack("{s:s, s:I}", "category", category, "count", current));
        if (llabs(change) * 100 < c->least_change * previous)
            continue;
        json_array_append_new(trends,
                              json_pack("{s:s, s:s, s:o, s:o, s:o}", "category", category, "direction",
                                        direction_of(change), "changePercent",
                                        previous ? ratio(change * 100, previous) : json_null(), "currentRate",
                                        ratio(current, days), "previousRate", ratio(previous, days)));
    }
    return panguard_ok(count_with_totals(
        c, "category", json_pack("{s:o, s:o}", "trends", trends, "emergingThreats", emerging)));
}

void panguard_trends(struct http_request *req)
{
    struct count c = { .answer = trends_answer };
    int64_t days = USUAL_TREND_DAYS;

    if (!panguard_number(req, "periodDays", 1, &days) ||
        !panguard_number(req, "minChange", 0, &c.least_change))
        return;
    if (days > PERIOD_DAYS_MAX) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'periodDays' must be at most %d", PERIOD_DAYS_MAX);
        return;
    }
    c.filter.split_ms = clock_wall_ms() - days * DAY_MS;
    c.filter.since_ms = c.filter.split_ms - days * DAY_MS;
    count_start(req, &c);
}

/* --- by label. Reporters give codes, and Pantera has no tables of their names. --- */

static json_t *geo_answer(const struct count *c)
{
    json_t *rows = count_rows(c, THREAT_COUNTRIES), *countries = json_array(), *row;
    json_int_t total = 0;
    size_t i;

    json_array_foreach (rows, i, row)
        total += count_at(row, "count");
    json_array_foreach (rows, i, row) {
        if ((int64_t)i == c->page.limit)
            break;
        json_object_set_new(row, "name", json_null());
        json_object_set_new(row, "percentage", ratio(count_at(row, "count") * 100, total));
        json_array_append(countries, row);
    }
    return panguard_ok(
        count_with_totals(c, "country", json_pack("{s:o, s:I}", "countries", countries, "total", total)));
}

void panguard_geo(struct http_request *req)
{
    struct count c = { .answer = geo_answer, .page.limit = INT32_MAX };

    if (filter_read(req, &c.filter) && panguard_number(req, "limit", 1, &c.page.limit))
        count_start(req, &c);
}

static json_t *heatmap_answer(const struct count *c)
{
    json_t *rows = count_rows(c, THREAT_MITRE_IDS), *techniques = json_array(), *tactics = json_array(), *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        bool is_tactic = strncmp(json_get_text(row, "id"), "TA", 2) == 0;
        json_object_set_new(row, "name", json_null());
        json_array_append(is_tactic ? tactics : techniques, row);
    }
    json_int_t highest = count_at(json_array_get(techniques, 0), "count");
    json_array_foreach (techniques, i, row) {
        json_object_set_new(row, "tactic", json_null());
        json_object_set_new(row, "intensity", ratio(count_at(row, "count"), highest));
    }
    return panguard_ok(count_with_totals(
        c, "mitreIds", json_pack("{s:o, s:o}", "techniques", techniques, "tactics", tactics)));
}

void panguard_mitre_heatmap(struct http_request *req)
{
    struct count c = { .answer = heatmap_answer };

    if (filter_read(req, &c.filter))
        count_start(req, &c);
}

/* --- addresses --- */

static json_t *blocklist_answer(const struct count *c)
{
    json_t *rows = count_rows(c, THREAT_ADDRESSES), *row;
    struct strbuf text = strbuf_in(c->arena);
    size_t i;

    strbuf_printf(&text, "# IP addresses that an administrator has marked as malicious: %zu\n",
                  json_array_size(rows));
    json_array_foreach (rows, i, row)
        strbuf_printf(&text, "%s\n", json_get_text(row, "address"));
    return json_string(text.text);
}

void panguard_feed_addresses(struct http_request *req)
{
    struct count c = { .answer = blocklist_answer,
                       .filter.category = query_get(&req->arena, req->query, "category") };

    if (!panguard_number(req, "minReputation", 0, &c.filter.least_risk))
        return;
    if (c.filter.least_risk > 100)
        reply_fail_text(req, ERR_BAD_REQUEST, "'minReputation' must be a risk score from 0 to 100");
    else
        count_start(req, &c);
}
