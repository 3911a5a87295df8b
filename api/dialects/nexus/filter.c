/* SPDX-License-Identifier: Apache-2.0 */
/* The parameters of Nexus' searches. Scripts delete what they find, so an unknown parameter is refused and
 * never ignored. */
#include <stddef.h>
#include <string.h>

#include "api/dialects/nexus/nexus.h"
#include "pantera/base/text.h"
#include "pantera/format.h"

enum comparison { BY_NAME, BY_FORMAT, BY_DIGEST, BY_WORD, BY_PRERELEASE };

struct nexus_condition {
    const char *parameter;
    enum comparison comparison;
    size_t member;                       /* BY_NAME: of struct foreign_names; BY_DIGEST: the digest_kind */
    const struct format_clients *format; /* only its assets match; NULL: any */
    const char *value;
};

/* Formats add parameters of their own (format_clients.parameters). */
static const struct nexus_condition common[] = {
    { .parameter = "format", .comparison = BY_FORMAT },
    { .parameter = "group", .comparison = BY_NAME, .member = FOREIGN_NAME(group) },
    { .parameter = "name", .comparison = BY_NAME, .member = FOREIGN_NAME(name) },
    { .parameter = "version", .comparison = BY_NAME, .member = FOREIGN_NAME(version) },
    { .parameter = "md5", .comparison = BY_DIGEST, .member = DIGEST_MD5 },
    { .parameter = "sha1", .comparison = BY_DIGEST, .member = DIGEST_SHA1 },
    { .parameter = "sha256", .comparison = BY_DIGEST, .member = DIGEST_SHA256 },
    { .parameter = "sha512", .comparison = BY_DIGEST, .member = DIGEST_SHA512 },
    { .parameter = "q", .comparison = BY_WORD },
    { .parameter = "prerelease", .comparison = BY_PRERELEASE },
};

/* --- reading --- */

static const char *group_of(const struct asset *a)
{
    return a->names.group;
}

static const char *name_of(const struct asset *a)
{
    return a->names.name;
}

static const char *version_of(const struct asset *a)
{
    return a->names.version;
}

static const char *repository_of(const struct asset *a)
{
    return a->item->shelf->name;
}

/* NULL also for an empty value, which forms and generated clients send for "any". */
static const char *value_of(struct arena *a, const char *query, const char *name)
{
    const char *value = query_get(a, query, name);

    return value && *value ? value : NULL;
}

static enum err order_read(struct arena *a, const char *query, struct nexus_filter *f, struct why *why)
{
    static const struct {
        const char *name;
        const char *(*key)(const struct asset *a);
    } orders[] = {
        { "group", group_of }, { "name", name_of }, { "version", version_of }, { "repository", repository_of }
    };
    const char *sort = value_of(a, query, "sort"), *direction = value_of(a, query, "direction");

    for (size_t i = 0; sort && i < sizeof orders / sizeof *orders; i++)
        if (strcmp(sort, orders[i].name) == 0)
            f->sort_key = orders[i].key;
    if (sort && !f->sort_key)
        return fail(why, ERR_BAD_REQUEST, "'sort' must be group, name, version or repository");
    if (direction && strcmp(direction, "asc") != 0 && strcmp(direction, "desc") != 0)
        return fail(why, ERR_BAD_REQUEST, "'direction' must be asc or desc");
    f->by_version = f->sort_key == version_of;
    f->descending = direction ? strcmp(direction, "desc") == 0 : f->by_version;
    return OK;
}

/* False: there is no such parameter. */
static bool condition_find(const char *name, struct nexus_condition *ret)
{
    const struct format_clients *format;

    for (size_t i = 0; i < sizeof common / sizeof *common; i++)
        if (strcmp(name, common[i].parameter) == 0) {
            *ret = common[i];
            return true;
        }
    for (size_t i = 0; format_at(i) && (format = format_at(i)->clients); i++)
        for (size_t n = 0; n < sizeof format->parameters / sizeof *format->parameters; n++)
            if (format->parameters[n].name && strcmp(name, format->parameters[n].name) == 0) {
                *ret = (struct nexus_condition){ name, BY_NAME, format->parameters[n].member, format, NULL };
                return true;
            }
    return false;
}

static enum err condition_add(struct arena *a, struct nexus_filter *f, const char *name, const char *value,
                              struct why *why)
{
    static const char *const others[] = { "repository", "sort", "direction", "continuationToken", "timeout" };
    struct nexus_condition c;

    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(name, others[i]) == 0)
            return OK;
    if (!condition_find(name, &c))
        return fail(why, ERR_BAD_REQUEST,
                    "unknown search parameter '%.60s'; use repository, format, group, name, version, q, or a "
                    "checksum such as sha1",
                    name);
    if (!*value &&
        !(c.comparison == BY_NAME && c.member == FOREIGN_NAME(classifier))) /* there it means "without" */
        return OK;
    if (c.comparison == BY_PRERELEASE && strcmp(value, "true") != 0 && strcmp(value, "false") != 0)
        return fail(why, ERR_BAD_REQUEST, "'prerelease' must be true or false");
    if (c.comparison == BY_WORD)
        value = arena_printf(a, "*%s*", text_replace(a, value, "\"", ""));
    c.value = c.comparison == BY_NAME ? value : text_lower(a, value);
    f->conditions = arena_grow(a, f->conditions, f->count, sizeof c);
    f->conditions[f->count++] = c;
    return OK;
}

/* If the coordinates of a format tell the folder, the search reads only that one. */
static const char *start_of(struct arena *a, const struct nexus_filter *f)
{
    const struct nexus_condition *group = NULL;
    const char *name = "";

    for (const struct nexus_condition *c = f->conditions; c < f->conditions + f->count; c++) {
        if (c->format && c->format->folder && c->member == FOREIGN_NAME(group))
            group = c;
        if (c->comparison == BY_NAME && c->member == FOREIGN_NAME(name))
            name = c->value;
    }
    const char *start = group ? group->format->folder(a, group->value, name) : "";
    return arena_strndup(a, start, strcspn(start, "*?"));
}

enum err nexus_filter_read(struct arena *a, const char *query, struct nexus_filter *ret, struct why *why)
{
    enum err e = OK;

    *ret = (struct nexus_filter){ .repository = value_of(a, query, "repository") };
    for (char *rest = arena_strdup(a, query), *name; !e && (name = strsep(&rest, "&"));) {
        name[strcspn(name, "=")] = '\0';
        if (*name && rest && query_get(a, rest, name))
            e = fail(why, ERR_BAD_REQUEST, "duplicate parameter '%.60s'", name);
        else if (*name)
            e = condition_add(a, ret, name, value_of(a, query, name) ? value_of(a, query, name) : "", why);
    }
    ret->start = start_of(a, ret);
    return e ? e : order_read(a, query, ret, why);
}

/* --- matching --- */

/* The members of a group are searched by their own names, unless the search names the group. */
bool nexus_filter_admits(const struct nexus_filter *f, const struct shelf *shelf)
{
    if (f->repository && strcmp(f->repository, shelf->name) == 0)
        return true;
    return !shelf->is_group && (!f->repository || wildcard_matches(f->repository, shelf->name));
}

/* The names of raw files begin with a slash only since Nexus has an SQL database, so both forms match. */
static bool text_matches(const char *pattern, const char *text)
{
    return wildcard_matches(pattern, text) || (*text == '/' && wildcard_matches(pattern, text + 1));
}

static bool condition_holds(const struct nexus_condition *c, const struct asset *a)
{
    struct arena *scratch = a->item->scratch;
    const char *text;

    if (c->format && strcmp(c->format->nexus, a->format) != 0)
        return false;
    switch (c->comparison) {
    case BY_NAME: return text_matches(c->value, *(const char *const *)((const char *)&a->names + c->member));
    case BY_FORMAT: return wildcard_matches(c->value, a->format);
    case BY_DIGEST:
        text = digest_text(scratch, &a->item->row->digests, (enum digest_kind)c->member);
        return text && strcmp(text, c->value) == 0;
    case BY_WORD:
        text = arena_printf(scratch, "%s %s %s /%s", a->names.group, a->names.name, a->names.version,
                            a->item->path);
        return wildcard_matches(c->value, text_lower(scratch, text));
    default: return a->names.is_prerelease == (strcmp(c->value, "true") == 0);
    }
}

bool nexus_filter_may_match(const struct nexus_filter *f, const struct asset *a)
{
    for (const struct nexus_condition *c = f->conditions; c < f->conditions + f->count; c++)
        if (c->comparison == BY_NAME && c->member != FOREIGN_NAME(extension) &&
            c->member != FOREIGN_NAME(classifier) && !condition_holds(c, a))
            return false;
    return true;
}

bool nexus_filter_matches(const struct nexus_filter *f, const struct asset *a)
{
    for (unsigned i = 0; i < f->count; i++)
        if (!condition_holds(&f->conditions[i], a))
            return false;
    return true;
}
