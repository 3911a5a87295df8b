/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an item meets the criteria of a query, and which paths can do so at all.
 *
 * The *start* of a condition is a prefix that all matching paths have, so a search reads only that range.
 * It is "" if any path can match, and NULL if nothing in the repository can. */
#include <string.h>

#include "api/dialects/artifactory/aql.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/search/property.h"

/* --- the values of an item --- */

/* `path` is the item's folder, and "." at the root. */
const char *aql_text(const struct aql_item *i, enum aql_field field)
{
    const struct catalog_item *item = i->item;
    const char *name = path_file_name(item->path);

    switch (field) {
    case AQL_REPO: return item->shelf->name;
    case AQL_PATH:
        return name == item->path ? "."
                                  : arena_strndup(item->scratch, item->path, (size_t)(name - 1 - item->path));
    case AQL_NAME: return name;
    case AQL_TYPE: return item->is_folder ? "folder" : "file";
    case AQL_CREATED_BY:
    case AQL_MODIFIED_BY: return item->is_folder ? NULL : item->row->owner;
    default: break;
    }
    enum digest_kind kind = DIGEST_SHA1;

    if (field == AQL_SHA256)
        kind = DIGEST_SHA256;
    else if (field == AQL_ACTUAL_MD5 || field == AQL_ORIGINAL_MD5)
        kind = DIGEST_MD5;
    return item->is_folder ? NULL : digest_text(item->scratch, &item->row->digests, kind);
}

int64_t aql_number(const struct aql_item *i, enum aql_field field)
{
    const struct catalog_item *item = i->item;
    int64_t depth = 1;

    switch (field) {
    case AQL_SIZE: return item->is_folder ? 0 : item->row->size;
    case AQL_CREATED: return item->row->created_ms;
    case AQL_DEPTH:
        for (const char *at = item->path; *at; at++)
            depth += *at == '/';
        return depth;
    default: return item->row->modified_ms;
    }
}

json_t *aql_properties(struct aql_item *i)
{
    const struct catalog_item *item = i->item;

    if (!i->properties && !item->is_folder)
        i->properties =
            json_in(item->scratch, properties_get(i->reader, item->shelf->members[item->member], item->path));
    return i->properties;
}

/* --- criteria --- */

static bool order_fits(enum aql_operator op, int order)
{
    switch (op) {
    case AQL_GT: return order > 0;
    case AQL_GTE: return order >= 0;
    case AQL_LT: return order < 0;
    case AQL_LTE: return order <= 0;
    default: return order == 0;
    }
}

static bool text_fits(const struct aql_node *n, const char *text)
{
    return text &&
           (n->op == AQL_MATCH ? wildcard_matches(n->text, text) : order_fits(n->op, strcmp(text, n->text)));
}

static bool property_fits(const struct aql_node *n, struct aql_item *i)
{
    json_t *values, *value;
    const char *key;
    size_t index;

    json_object_foreach (aql_properties(i), key, values) {
        if (!wildcard_matches(n->key, key))
            continue;
        json_array_foreach (values, index, value)
            if (!budget_spent() && text_fits(n, json_string_value(value)))
                return true;
    }
    return false;
}

/* When the budget is spent, the whole search fails, so the result does not matter. */
bool aql_holds(const struct aql_node *n, struct aql_item *i)
{
    if (n->op == AQL_ALL || n->op == AQL_ANY) {
        for (const struct aql_node *child = n->first; child && !budget_spent(); child = child->next)
            if (aql_holds(child, i) == (n->op == AQL_ANY))
                return n->op == AQL_ANY;
        return n->op == AQL_ALL;
    }
    if (n->field == AQL_PROPERTY)
        return property_fits(n, i) != n->negated;
    if (aql_field_type(n->field) == AQL_TEXT)
        return text_fits(n, aql_text(i, n->field)) != n->negated;
    int64_t number = aql_number(i, n->field);
    return order_fits(n->op, (number > n->number) - (number < n->number)) != n->negated;
}

/* --- the range of paths that a search has to read --- */

static bool is_about(const struct aql_node *n, enum aql_field field)
{
    return (n->op == AQL_EQ || n->op == AQL_MATCH) && !n->negated && n->field == field;
}

/* The text with which every value begins that fits the comparison. */
static const char *literal_of(struct arena *a, const struct aql_node *n)
{
    return n->op == AQL_EQ ? n->text : arena_strndup(a, n->text, strcspn(n->text, "*?"));
}

static const char *path_start(struct arena *a, const struct aql_node *n)
{
    const char *literal = literal_of(a, n);

    if (strcmp(literal, ".") == 0)
        return "";
    return n->op == AQL_EQ ? arena_printf(a, "%s/", literal) : literal;
}

/* The longest start of any child holds for all. An exact folder also continues with the start of the name. */
static const char *all_start(struct arena *a, const struct aql_node *n, const char *repo)
{
    const char *longest = "", *folder = NULL, *name = "";

    for (const struct aql_node *child = n->first; child; child = child->next) {
        const char *start = aql_start(a, child, repo);
        if (!start)
            return NULL;
        if (strlen(start) > strlen(longest))
            longest = start;
        if (is_about(child, AQL_PATH) && child->op == AQL_EQ)
            folder = start;
        if (is_about(child, AQL_NAME))
            name = literal_of(a, child);
    }
    return folder && strlen(folder) + strlen(name) > strlen(longest) ? arena_printf(a, "%s%s", folder, name)
                                                                     : longest;
}

static const char *any_start(struct arena *a, const struct aql_node *n, const char *repo)
{
    char *common = NULL;

    for (const struct aql_node *child = n->first; child; child = child->next) {
        const char *start = aql_start(a, child, repo);
        size_t length = 0;
        if (!start)
            continue;
        common = common ? common : arena_strdup(a, start);
        while (common[length] && common[length] == start[length])
            length++;
        common[length] = '\0';
    }
    return common;
}

const char *aql_start(struct arena *a, const struct aql_node *n, const char *repo)
{
    if (n->op == AQL_ALL)
        return all_start(a, n, repo);
    if (n->op == AQL_ANY)
        return any_start(a, n, repo);
    if (n->field == AQL_REPO)
        return text_fits(n, repo) != n->negated ? "" : NULL;
    return is_about(n, AQL_PATH) ? path_start(a, n) : "";
}

bool aql_names_repo(const struct aql_node *n, const char *repo)
{
    for (const struct aql_node *child = n->first; child; child = child->next)
        if (aql_names_repo(child, repo))
            return true;
    return is_about(n, AQL_REPO) && strcmp(n->text, repo) == 0;
}
