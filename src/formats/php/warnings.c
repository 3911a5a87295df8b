/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/warnings.c: what upstreams warn of: security advisories, and filter lists such as that of
 * malware. An upstream's root says how it offers them, and the metadata of a package has the entries. Pure.
 * Not here: the API for advisories (audit.c).
 *
 *   php_offers              sums up the roots of all upstreams; php.h lists its fields
 *   php_root_add_warnings   announces these offers in our own root
 *   php_summary             passes on an upstream's summary of its filter lists
 *   php_advisories_compose  lists the upstreams' advisories of a package, for an audit
 *   php_metadata_compose    adds the upstreams' entries to the metadata of a package */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/parse/span.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/php/php.h"

#define ADVISORIES "security-advisories"

/* NULL: the source has no such member. The arena owns the value. */
static json_t *member_of(struct arena *a, const struct document_source *s, const char *name)
{
    struct span all;

    if (!s->proxied || !span_read(s->data, s->size, &all))
        return NULL;
    struct span value = span_get(all, name);
    return value.at ? json_in(a, span_json(value)) : NULL;
}

/* --- the root --- */

static void advisories_offer(json_t *offers, struct arena *a, const struct document_source *s)
{
    const json_t *advisories = member_of(a, s, ADVISORIES);
    const char *api = php_text(advisories, "api-url");

    if (!*api) {
        if (json_is_true(json_object_get(advisories, "metadata")))
            json_object_set_new(offers, "metadata", json_true());
        return;
    }
    const char *url = url_resolve(a, s->url ? s->url : "", api);
    json_array_append_new(audit_list_at(offers, "apis"),
                          json_pack("{s:s, s:s}", "url", url, "proxy", s->repo));
}

/* A summary must name the entries of all lists, so it is offered only if one upstream has them all. */
static void lists_offer(json_t *offers, struct arena *a, const struct document_source *s)
{
    const json_t *filter = member_of(a, s, "filter");
    json_t *lists = json_object_get(filter, "lists"), *known = json_object_get(offers, "lists");

    if (!json_is_true(json_object_get(filter, "metadata")) || !json_object_size(lists))
        return;
    json_object_set_new(offers, "summary", json_boolean(!known && *php_text(filter, "summary-url")));
    if (known)
        json_object_update_missing(known, lists);
    else
        json_object_set(offers, "lists", lists);
}

static enum err offers_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    json_t *offers = json_object();

    (void)why;
    for (unsigned i = 0; i < count; i++) {
        advisories_offer(offers, q->arena, &sources[i]);
        lists_offer(offers, q->arena, &sources[i]);
    }
    return document_json(offers, ret, answer);
}

static const struct document_kind offers_kind = {
    .name = "php-offers", .limit = PHP_ROOT_LIMIT, .audience = DOCUMENT_SHARED, .compose = offers_compose
};
const struct document php_offers = { .kind = &offers_kind, .path = ".index/" PHP_ROOT, .url_path = PHP_ROOT };

/* With advisories in the metadata, Composer asks for the metadata of every locked package, also of private
 * ones from other repositories. So the API is preferred: it can leave their names out. */
void php_root_add_warnings(json_t *root, const json_t *offers, const char *base)
{
    json_t *lists = json_object_get(offers, "lists");

    if (!offers || json_array_size(json_object_get(offers, "apis"))) {
        php_root_add_audit(root, base);
    } else if (json_object_get(offers, "metadata")) {
        json_object_set_new(root, ADVISORIES, json_pack("{s:b}", "metadata", true));
        /* Without an API, Composer demands this member. */
        json_object_set_new(root, "available-package-patterns", json_pack("[s]", "*"));
    }
    if (!lists)
        return;
    json_t *filter = json_pack("{s:b, s:O}", "metadata", true, "lists", lists);
    if (json_is_true(json_object_get(offers, "summary")))
        json_object_set_new(filter, "summary-url", json_sprintf("%s/" PHP_SUMMARY_PATH, base));
    json_object_set_new(root, "filter", filter);
}

/* --- the summary of the filter lists --- */

static const char *summary_find(const struct document_source *root, const struct document *d, struct arena *a)
{
    const struct document_source upstreams = { .proxied = true, .data = root->data, .size = root->size };

    (void)d;
    return json_string_value(json_object_get(member_of(a, &upstreams, "filter"), "summary-url"));
}

static const struct document_kind summary_kind = { .name = "php-summary",
                                                   .limit = MIB(64),
                                                   .audience = DOCUMENT_SHARED,
                                                   .compose = document_pass,
                                                   .dated = true };
static const struct document_link summary_link = { &php_upstream_root, summary_find };
const struct document php_summary = { .kind = &summary_kind,
                                      .path = ".index/" PHP_SUMMARY_PATH,
                                      .link = &summary_link };

/* --- the metadata of a package --- */

static void entries_add(json_t *object, const char *name, json_t *entries)
{
    if (!json_is_array(entries))
        return;
    if (!json_object_get(object, name))
        json_object_set_new(object, name, json_array());
    json_array_extend(json_object_get(object, name), entries);
}

/* A lock file can have a version that no index lists any more, so the policy does not matter here. PHP writes
 * an array with gaps as an object. */
enum err php_advisories_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    json_t *all = json_in(q->arena, json_array()), *advisory;
    const char *key;

    for (unsigned i = 0; i < count; i++) {
        json_t *listed = member_of(q->arena, &sources[i], ADVISORIES);
        json_array_extend(all, listed);
        json_object_foreach (listed, key, advisory)
            json_array_append(all, advisory);
    }
    return json_write(ret, all, 0);
}

enum err php_metadata_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    json_t *warnings = json_in(q->arena, json_object()), *lists = json_in(q->arena, json_object()), *entries;
    enum err e = package_compose(q, sources, count, ret, answer, why);
    const char *name;

    for (unsigned i = 0; !e && i < count; i++) {
        json_t *filter = member_of(q->arena, &sources[i], "filter");
        entries_add(warnings, ADVISORIES, member_of(q->arena, &sources[i], ADVISORIES));
        json_object_foreach (filter, name, entries)
            if (!budget_spent())
                entries_add(lists, name, entries);
    }
    if (json_object_size(lists))
        json_object_set(warnings, "filter", lists);
    if (e || !json_object_size(warnings))
        return e;
    /* Joins the two objects as text, because parsing the versions again would double the cost. */
    ret->length--;
    return buf_printf(ret, ",%s", json_text(q->arena, json_incref(warnings)) + 1);
}
