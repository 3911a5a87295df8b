/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a query in the Artifactory Query Language (aql.h) by recursive descent. For example:
 *
 *     items.find({"repo": "libs", "name": {"$match": "*.jar"}}).sort({"$desc": ["created"]}).limit(10)
 *
 * After the first error the functions read nothing more, so their callers need not check each step. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/dialects/artifactory/aql.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"

enum { DEPTH_MAX = 32 };
#define DEFAULT_FIELDS ((1u << AQL_DEPTH) - 1) /* those before `depth` */
#define ALL_FIELDS ((1u << AQL_FIELD_COUNT) - 1)
#define DAY_MS (24LL * 3600 * 1000)

static const struct {
    const char *name;
    enum aql_type type;
} fields[] = {
#define FIELD(constant, name, type) { name, AQL_##type },
    AQL_FIELDS(FIELD)
#undef FIELD
        { "a property", AQL_TEXT },
};

const char *aql_field_name(enum aql_field field)
{
    return fields[field].name;
}

enum aql_type aql_field_type(enum aql_field field)
{
    return fields[field].type;
}

struct parser {
    struct arena *arena;
    const char *text, *at;
    int64_t now_ms;
    struct aql_query *query;
    struct why *why;
    bool failed;
    bool asks_any_type, excludes_files;
};

/* --- tokens --- */

static PRINTF_LIKE(2, 3) void refuse(struct parser *p, const char *format, ...)
{
    char reason[200];
    va_list args;

    if (p->failed)
        return;
    va_start(args, format);
    vsnprintf(reason, sizeof reason, format, args);
    va_end(args);
    (void)fail(p->why, ERR_BAD_REQUEST, "AQL, at byte %d: %s", (int)(p->at - p->text), reason);
    p->failed = true;
    p->at = "";
}

static char peek(struct parser *p)
{
    p->at += strspn(p->at, " \t\r\n");
    return *p->at;
}

static bool take(struct parser *p, const char *token)
{
    if (!peek(p) || strncmp(p->at, token, strlen(token)) != 0)
        return false;
    p->at += strlen(token);
    return true;
}

static void expect(struct parser *p, const char *token)
{
    if (!take(p, token))
        refuse(p, "expected %s", token);
}

/* For the loop over a list, whose opening bracket has been read. False: the list has ended with `close`. */
static bool more(struct parser *p, const char *close, bool *is_first)
{
    if (take(p, close))
        return false;
    if (!*is_first && !take(p, ","))
        refuse(p, "expected a comma or %s", close);
    *is_first = false;
    return !p->failed;
}

static const char *string_read(struct parser *p)
{
    size_t length = 1;

    if (peek(p) != '"') {
        refuse(p, "expected a string in double quotes");
        return "";
    }
    while (p->at[length] && p->at[length] != '"')
        length += p->at[length] == '\\' && p->at[length + 1] ? 2 : 1;
    json_t *value =
        p->at[length] ? json_in(p->arena, json_read(p->at, length + 1, JSON_DECODE_ANY, NULL)) : NULL;
    if (!value) {
        refuse(p, "invalid JSON string");
        return "";
    }
    p->at += length + 1;
    return json_string_value(value);
}

/* A string, or a number as its digits. */
static const char *scalar_read(struct parser *p)
{
    size_t length = peek(p) ? strspn(p->at, "-0123456789") : 0;

    if (!length)
        return string_read(p);
    p->at += length;
    return arena_strndup(p->arena, p->at - length, length);
}

static int64_t number_of(struct parser *p, const char *text)
{
    size_t digits = strspn(text, "0123456789");

    if (!digits || digits > 18 || text[digits])
        refuse(p, "expected a non-negative integer, not '%.40s'", text);
    return p->failed ? 0 : strtoll(text, NULL, 10);
}

static enum aql_field field_of(struct parser *p, const char *name)
{
    for (enum aql_field field = 0; field < AQL_FIELD_COUNT; field++)
        if (strcmp(name, fields[field].name) == 0)
            return field;
    refuse(p,
           "unknown field '%.40s'; use repo, path, name, type, size, depth, created, modified, updated, "
           "created_by, modified_by, a checksum or @property",
           name);
    return AQL_NAME;
}

/* --- criteria --- */

/* The time that was "30d" or "6 months" ago. */
static int64_t relative_time_of(struct parser *p, const char *text)
{
    static const struct {
        const char *names; /* between blanks */
        int64_t ms;
    } units[] = { { " ms millis milliseconds ", 1 },    { " s second seconds ", 1000 },
                  { " mi minute minutes ", 60000 },     { " h hour hours ", 3600000 },
                  { " d day days ", DAY_MS },           { " w week weeks ", 7 * DAY_MS },
                  { " mo month months ", 30 * DAY_MS }, { " y year years ", 365 * DAY_MS } };
    size_t digits = strspn(text, "0123456789");
    const char *unit = text + digits + strspn(text + digits, " ");

    for (size_t i = 0; i < sizeof units / sizeof *units && digits && digits <= 8 && !strchr(unit, ' '); i++)
        if (strstr(units[i].names, arena_printf(p->arena, " %s ", unit)))
            return p->now_ms - strtoll(text, NULL, 10) * units[i].ms;
    refuse(p, "expected a period like 30d, 4w or 6mo, not '%.40s'", text);
    return 0;
}

/* "2012" and "2012-07" stand for their first day. */
static int64_t time_of(struct parser *p, const char *text)
{
    size_t length = strlen(text);
    int64_t ms = 0;

    if (!clock_parse_rfc3339(arena_printf(p->arena, "%s%s", text,
                                          length == 4   ? "-01-01"
                                          : length == 7 ? "-01"
                                                        : ""),
                             &ms))
        refuse(p, "expected a time like 2026-03-22 or 2026-03-22T10:00:00Z, not '%.40s'", text);
    return ms;
}

static struct aql_node *child_add(struct parser *p, struct aql_node *parent, enum aql_operator op)
{
    struct aql_node *n = arena_alloc(p->arena, sizeof *n);

    *n = (struct aql_node){ .op = op, .next = parent->first };
    return parent->first = n;
}

/* "any" is both types, and the value "*" is any value of a property. */
static void words_apply(struct parser *p, struct aql_node *n)
{
    bool is_any = strcmp(n->text, n->field == AQL_TYPE ? "any" : "*") == 0;
    bool is_name_pattern = n->op == AQL_MATCH && (n->field == AQL_NAME || n->field == AQL_PATH);

    p->excludes_files |= n->negated && (is_name_pattern || n->field == AQL_PROPERTY);
    if (n->field == AQL_TYPE) {
        p->asks_any_type |= is_any;
        p->query->has_folders |= !is_any;
        if (n->op != AQL_EQ || (!is_any && strcmp(n->text, "file") != 0 && strcmp(n->text, "folder") != 0))
            refuse(p, "'type' must equal file, folder or any");
    }
    if (is_any && n->op == AQL_EQ && (n->field == AQL_TYPE || n->field == AQL_PROPERTY)) {
        n->op = AQL_MATCH;
        n->text = "*";
    }
}

static void comparison_read(struct parser *p, struct aql_node *parent, const char *subject, const char *name)
{
    static const struct {
        const char *name;
        enum aql_operator op;
        bool negated, relative;
    } operators[] = { { "$eq", AQL_EQ, false, false },       { "$ne", AQL_EQ, true, false },
                      { "$match", AQL_MATCH, false, false }, { "$nmatch", AQL_MATCH, true, false },
                      { "$gt", AQL_GT, false, false },       { "$gte", AQL_GTE, false, false },
                      { "$lt", AQL_LT, false, false },       { "$lte", AQL_LTE, false, false },
                      { "$before", AQL_LT, false, true },    { "$last", AQL_GTE, false, true } };
    size_t i = 0;

    while (i < sizeof operators / sizeof *operators && strcmp(name, operators[i].name) != 0)
        i++;
    if (i == sizeof operators / sizeof *operators) {
        refuse(
            p,
            "unknown operator '%.40s'; use $eq, $ne, $match, $nmatch, $gt, $gte, $lt, $lte, $before or $last",
            name);
        return;
    }
    struct aql_node *n = child_add(p, parent, operators[i].op);
    n->negated = operators[i].negated;
    n->key = subject + (*subject == '@');
    n->field = *subject == '@' ? AQL_PROPERTY : field_of(p, subject);
    n->text = scalar_read(p);
    enum aql_type type = fields[n->field].type;
    if ((n->op == AQL_MATCH && type != AQL_TEXT) || (operators[i].relative && type != AQL_TIME))
        refuse(p, "%s does not apply to %s", name, fields[n->field].name);
    else if (type == AQL_TIME)
        n->number = operators[i].relative ? relative_time_of(p, n->text) : time_of(p, n->text);
    else if (type == AQL_NUMBER)
        n->number = number_of(p, n->text);
    else
        words_apply(p, n);
}

/* A value, or an object of comparisons that must all hold. */
static void condition_read(struct parser *p, struct aql_node *parent, const char *subject)
{
    if (!take(p, "{")) {
        comparison_read(p, parent, subject, "$eq");
        return;
    }
    struct aql_node *all = child_add(p, parent, AQL_ALL);
    for (bool is_first = true; more(p, "}", &is_first);) {
        const char *name = string_read(p);
        expect(p, ":");
        comparison_read(p, all, subject, name);
    }
    if (!all->first)
        refuse(p, "'%.40s' has no comparison", subject);
    else if (!all->first->next) { /* aql_start looks for plain comparisons */
        all->first->next = all->next;
        *all = *all->first;
    }
}

/* The members of an object become children of `parent`. So in "$or" they are alternatives. */
static void object_read(struct parser *p, struct aql_node *parent, unsigned depth)
{
    if (depth > DEPTH_MAX)
        refuse(p, "$and and $or are nested more than %d levels deep", DEPTH_MAX);
    expect(p, "{");
    for (bool is_first = true; more(p, "}", &is_first);) {
        const char *key = string_read(p);
        expect(p, ":");
        if (strcmp(key, "$and") != 0 && strcmp(key, "$or") != 0) {
            condition_read(p, parent, key);
            continue;
        }
        struct aql_node *n = child_add(p, parent, strcmp(key, "$or") == 0 ? AQL_ANY : AQL_ALL);
        if (!take(p, "["))
            object_read(p, n, depth + 1);
        else
            for (bool is_first_object = true; more(p, "]", &is_first_object);)
                object_read(p, n, depth + 1);
        if (!n->first)
            refuse(p, "%s has no condition", key);
    }
}

/* --- what follows the criteria --- */

/* Naming a field of the item replaces the default ones; naming only properties keeps them. */
static void include_read(struct parser *p)
{
    struct aql_query *q = p->query;
    unsigned named = 0;

    for (bool is_first = true; more(p, ")", &is_first);) {
        const char *name = string_read(p);
        bool all_properties = strcmp(name, "property") == 0 || strcmp(name, "property.*") == 0 ||
                              strcmp(name, "property.key") == 0 || strcmp(name, "property.value") == 0;
        if (all_properties || *name == '@') {
            q->properties = arena_grow(p->arena, q->properties, q->property_count, sizeof *q->properties);
            q->properties[q->property_count++] = all_properties ? "*" : name + 1;
        } else {
            named |= strcmp(name, "*") == 0 ? ALL_FIELDS : 1u << field_of(p, name);
        }
    }
    if (named)
        q->fields = named;
}

static void sort_read(struct parser *p)
{
    struct aql_query *q = p->query;

    expect(p, "{");
    q->descending = take(p, "\"$desc\"");
    if (!q->descending)
        expect(p, "\"$asc\"");
    expect(p, ":");
    expect(p, "[");
    for (bool is_first = true; more(p, "]", &is_first);) {
        if (q->sort_count == AQL_FIELD_COUNT)
            refuse(p, "duplicate field in sort");
        else
            q->sort[q->sort_count++] = field_of(p, string_read(p));
    }
    expect(p, "}");
    expect(p, ")");
}

static int64_t count_read(struct parser *p)
{
    int64_t count = number_of(p, scalar_read(p));

    expect(p, ")");
    return count;
}

enum err aql_parse(struct arena *a, const char *text, int64_t now_ms, struct aql_query *ret, struct why *why)
{
    struct parser parser = { a, text, text, now_ms, ret, why, false, false, false }, *p = &parser;

    *ret = (struct aql_query){ .criteria = arena_alloc(a, sizeof *ret->criteria),
                               .fields = DEFAULT_FIELDS,
                               .limit = -1 };
    ret->criteria->op = AQL_ALL;
    if (!take(p, "items.find("))
        refuse(p, "a query must start with items.find(; other domains are not supported");
    if (peek(p) != ')')
        object_read(p, ret->criteria, 0);
    expect(p, ")");
    if (take(p, ".include("))
        include_read(p);
    if (take(p, ".sort("))
        sort_read(p);
    if (take(p, ".offset("))
        ret->offset = count_read(p);
    if (take(p, ".limit("))
        ret->limit = count_read(p);
    if (peek(p))
        refuse(p, "items.find() can only be followed by .include(), .sort(), .offset() and .limit(), in that "
                  "order");
    /* jf deletes or moves a folder that it finds as a whole, with the files that the query has excluded. */
    ret->has_folders |= p->asks_any_type && !p->excludes_files;
    return p->failed ? ERR_BAD_REQUEST : OK;
}
