/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of ownership.c as one line of text, for catalogs, which are merged in the sandbox. Each rule is a
 * letter, a text and a tab. They come in this order:
 *
 *   pPROXY PATTERN   deny_upstream of one proxy
 *   oPROXY PATTERN   only_upstream of that proxy, before the next proxy's rules
 *   dPATTERN         deny_upstream of the group
 *   aPATTERN         allow_upstream of the group
 *   hNAME            a hosted member used to have the package */
#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/registry/denied.h"
#include "src/registry/index/name_owners.h"
#include "src/registry/members.h"

static void add(struct buf *b, char kind, const char *text)
{
    (void)buf_printf(b, "%c%s\t", kind, text);
}

static void add_name(const char *name, void *arg)
{
    add(arg, 'h', name);
}

static void proxy_rules_add(struct buf *b, const struct repo *proxy)
{
    const struct group_texts *denied = &registry_group(proxy)->denied, *only = &registry_group(proxy)->only;

    for (unsigned i = 0; i < denied->count; i++)
        (void)buf_printf(b, "p%s %s\t", proxy->name, denied->list[i]);
    for (unsigned i = 0; i < only->count; i++)
        (void)buf_printf(b, "o%s %s\t", proxy->name, only->list[i]);
}

static void group_rules_add(struct buf *b, struct registry *r, const struct group *group)
{
    for (unsigned i = 0; i < group->denied.count; i++)
        add(b, 'd', group->denied.list[i]);
    for (unsigned i = 0; i < group->allowed.count; i++)
        add(b, 'a', group->allowed.list[i]);
    for (unsigned i = 0; i < group->member_count; i++)
        if (!group->members[i].is_third_party)
            artifact_retired_each(r->worker->reader, group->members[i].id, add_name, b);
}

const char *registry_name_rules(struct registry *r, struct arena *a, const struct repo *repo)
{
    const char *text;
    struct buf b;

    buf_init(&b, MIB(64));
    for (const struct repo **proxy = registry_members(r, a, repo, REPO_PROXY); *proxy; proxy++)
        proxy_rules_add(&b, *proxy);
    if (repository_kind(repo) == REPO_GROUP)
        group_rules_add(&b, r, registry_group(repo));
    text = buf_err(&b) ? "d*\t" /* too many to list: all are ours */
                       : arena_strndup(a, b.data ? b.data : "", b.length);
    buf_free(&b);
    return text;
}

static enum name_protection group_protection(const char *rules, const char *package, bool hosted)
{
    size_t length = strlen(package), n;
    char pattern[LIMIT_PATH + 1];
    bool allowed = false;

    for (; *rules && *rules != '\n'; rules += n + 1) {
        n = strcspn(rules, "\t\n");
        if (*rules == 'p' || *rules == 'o')
            continue;
        if (*rules == 'h') {
            hosted = hosted || (n - 1 == length && memcmp(rules + 1, package, length) == 0);
            continue;
        }
        memcpy(pattern, rules + 1, n - 1); /* rules.c limits patterns to LIMIT_PATH bytes */
        pattern[n - 1] = 0;
        if (*rules == 'd' && group_pattern_denies(pattern, package))
            return NAME_IS_DENIED;
        allowed = allowed || (*rules == 'a' && !fnmatch(pattern, package, 0));
    }
    return hosted && !allowed ? NAME_IS_HOSTED : NAME_IS_OPEN;
}

static bool proxy_denies(const char *rules, const struct document_source *source, const char *package,
                         bool with_allowlist)
{
    char pattern[LIMIT_PATH + 1];
    size_t name_length = strlen(source->repo);
    bool is_limited = false;

    for (const char *end; *rules == 'p' || *rules == 'o'; rules = end + 1) {
        const char *proxy = rules + 1;
        end = strchr(rules, '\t');
        if (strncmp(proxy, source->repo, name_length) != 0 || proxy[name_length] != ' ')
            continue;
        if (*rules == 'o' && !with_allowlist)
            continue;
        const char *text = proxy + name_length + 1;
        is_limited = *rules == 'o';
        if (is_limited && isalnum((unsigned char)*text) && *text != *package)
            continue; /* Allowlists are long, and this runs for each entry of a catalog. */
        snprintf(pattern, sizeof pattern, "%.*s", (int)(end - text), text);
        if (is_limited && group_pattern_includes(pattern, package))
            return false;
        if (!is_limited && group_pattern_denies(pattern, package))
            return true;
    }
    return is_limited;
}

/* The name of a private proxy or a former member is protected like a hosted one. */
static enum name_protection protection_from(const char *rules, const struct document_source *source,
                                            const char *name, bool hosted)
{
    enum name_protection protection = group_protection(rules, name, hosted);

    if (protection != NAME_IS_OPEN || !source->name_owners)
        return protection;
    bool is_allowed_upstream = group_protection(rules, name, true) == NAME_IS_OPEN;
    return is_allowed_upstream || name_owners_allow(source, name) ? NAME_IS_OPEN : NAME_IS_HOSTED;
}

bool name_rules_allow(const char *rules, const struct document_source *source, const char *package,
                      bool hosted)
{
    if (source->is_own)
        return true;
    return !proxy_denies(rules, source, package, true) &&
           protection_from(rules, source, package, hosted) == NAME_IS_OPEN;
}

enum name_protection name_rules_protection(const char *rules, const struct document_source *source,
                                           const char *name, bool hosted)
{
    if (source->is_own)
        return NAME_IS_OPEN;
    if (proxy_denies(rules, source, name, false))
        return NAME_IS_DENIED;
    return protection_from(rules, source, name, hosted);
}
