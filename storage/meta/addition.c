/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a write uses something that the previous release lacks (ADR 0020). It runs before the
 * operation has validated its arguments, so they may have any shape. */
#include "pantera/meta/addition.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

static const struct addition additions[] = {
#define ADDED(op, member, value) { op, member, value },
#include "storage/meta/additions.def"
#undef ADDED
    { 0 }
};

static bool pattern_matches(const char *pattern, const char *text)
{
    return text && fnmatch(pattern, text, 0) == 0;
}

/* True if `path` leads from `from` to something that matches the pattern `value`. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the arguments, whose nesting is limited */
static bool path_leads_to(const json_t *from, const char *path, const char *value)
{
    if (!from || json_is_null(from))
        return false;
    if (!*path && !value)
        return true;
    for (size_t i = 0; i < json_array_size(from); i++)
        if (path_leads_to(json_array_get(from, i), path, value))
            return true;
    if (!*path)
        return pattern_matches(value, json_string_value(from));

    size_t length = strcspn(path, ".");
    const char *rest = path[length] ? path + length + 1 : "";
    return path_leads_to(json_object_getn(from, path, length), rest, value);
}

/* NOLINTNEXTLINE(misc-no-recursion): as above */
static bool member_occurs(const struct addition *addition, const json_t *within)
{
    const char *key;
    const json_t *child;
    size_t i;

    if (json_is_object(within) && path_leads_to(within, addition->member, addition->value))
        return true;
    json_array_foreach (within, i, child)
        if (member_occurs(addition, child))
            return true;
    json_object_foreach ((json_t *)within, key, child)
        if (member_occurs(addition, child))
            return true;
    return false;
}

bool addition_is_used(const struct addition *addition, const char *op, const json_t *args)
{
    return pattern_matches(addition->op, op) && (!addition->member || member_occurs(addition, args));
}

const struct addition *addition_find(const char *op, const json_t *args)
{
    for (const struct addition *addition = additions; addition->op; addition++)
        if (addition_is_used(addition, op, args))
            return addition;
    return NULL;
}

const char *addition_text(const struct addition *addition, char ret[ADDITION_TEXT_BYTES])
{
    if (!addition->member) {
        snprintf(ret, ADDITION_TEXT_BYTES, "the operation '%s'", addition->op);
        return ret;
    }
    const char *dot = strrchr(addition->member, '.');
    const char *key = dot ? dot + 1 : addition->member;
    if (addition->value)
        snprintf(ret, ADDITION_TEXT_BYTES, "'%s' as '%s'", addition->value, key);
    else
        snprintf(ret, ADDITION_TEXT_BYTES, "the key '%s'", key);
    return ret;
}

bool meta_op_available(struct meta_reader *r, const char *op)
{
    return meta_reader_schema(r) >= meta_schema_known() || !addition_find(op, NULL);
}

bool meta_job_available(struct meta_reader *r, const char *kind)
{
    if (meta_reader_schema(r) >= meta_schema_known())
        return true;
    json_t *args = json_pack("{s:s}", "kind", kind);
    bool is_new = addition_find("job.start", args) != NULL;
    json_decref(args);
    return !is_new;
}
