/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the server's `rewrite` rules to a text; src/formats/common/setup.toml describes them. Only the
 * matched addresses change, so versions, checksums, layout and line ends stay. */
#include <regex.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url_source.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/sources.h"

enum { GROUPS = 2 }; /* the match, and the part that \1 keeps */

static bool is_in_comment(const char *text, const char *at)
{
    while (at > text && at[-1] != '\n')
        at--;
    at += strspn(at, " \t");
    return *at == '#' || *at == ';';
}

static void replacement_add(struct strbuf *out, const char *with, const char *text, regmatch_t kept)
{
    const char *reference = strstr(with, "\\1");

    if (!reference) {
        strbuf_puts(out, with);
        return;
    }
    strbuf_add(out, with, (size_t)(reference - with));
    if (kept.rm_so >= 0)
        strbuf_add(out, text + kept.rm_so, (size_t)(kept.rm_eo - kept.rm_so));
    strbuf_puts(out, reference + strlen("\\1"));
}

static const char *without_tail(struct arena *a, const json_t *rule, const char *url)
{
    const char *tail = json_string_at(rule, "tail");
    regmatch_t match;
    regex_t pattern;

    if (!tail || regcomp(&pattern, tail, REG_EXTENDED) != 0)
        return url;
    if (regexec(&pattern, url, 1, &match, 0) == 0)
        url = arena_strndup(a, url, (size_t)match.rm_so);
    regfree(&pattern);
    return url;
}

/* The package that a match is for, a pattern for an npm scope, or NULL if the rule cannot tell. */
static const char *package_of(struct arena *a, const json_t *rule, const char *matched)
{
    const char *expression = json_string_at(rule, "package"), *name = NULL;
    regmatch_t match[GROUPS];
    regex_t pattern;

    if (!expression || regcomp(&pattern, expression, REG_EXTENDED) != 0)
        return NULL;
    matched = text_replace(a, text_replace(a, setup_lock_simplify(a, matched), "%2F", "/"), "%40", "@");
    if (regexec(&pattern, matched, GROUPS, match, 0) == 0 && match[1].rm_so >= 0)
        name = arena_strndup(a, matched + match[1].rm_so, (size_t)(match[1].rm_eo - match[1].rm_so));
    regfree(&pattern);
    return name && *name == '@' && !strchr(name, '/') ? arena_printf(a, "%s/*", name) : name;
}

/* True if the repository serves each registry that the replacement would remove. */
static bool match_is_served(const struct rewriting *r, const json_t *rule, const char *text,
                            const regmatch_t *match)
{
    struct arena *a = r->arena;
    regmatch_t kept = match[1].rm_so >= 0 ? match[1] : (regmatch_t){ match->rm_eo, match->rm_eo };
    const char *removed = arena_printf(a, "%.*s %.*s", (int)(kept.rm_so - match->rm_so), text + match->rm_so,
                                       (int)(match->rm_eo - kept.rm_eo), text + kept.rm_eo);
    const char *matched = arena_strndup(a, text + match->rm_so, (size_t)(match->rm_eo - match->rm_so));
    const char *package = package_of(a, rule, matched), *advice = NULL;
    bool is_served = true;

    removed = setup_lock_simplify(a, removed);
    for (const char *at = removed, *url; (url = source_url_next(a, removed, &at));) {
        url = without_tail(a, rule, url);
        if (json_object_get(r->contested, url_source(a, url)))
            return false; /* The file stays as it is, so its other packages need no requests. */
        if (source_is_served(r->sources, url, package, &advice))
            continue;
        is_served = false;
        if (source_is_here(r->sources, url))
            continue;
        if (advice)
            json_object_set_new_nocheck(r->contested, url_source(a, url), json_string(advice));
        json_object_set_new_nocheck(r->unserved, url_source(a, url), json_string_nocheck(url));
    }
    return is_served;
}

static const char *matches_replace(const struct rewriting *r, const json_t *rule, const regex_t *find,
                                   const char *text)
{
    const regoff_t length = (regoff_t)strlen(text);
    struct strbuf out = strbuf_in(r->arena);
    regoff_t done = 0;

    for (;;) {
        regmatch_t match[GROUPS] = { { .rm_so = done, .rm_eo = length } };
        if (regexec(find, text, GROUPS, match, REG_STARTEND) != 0 || match->rm_eo == match->rm_so)
            break;
        strbuf_add(&out, text + done, (size_t)(match->rm_so - done));
        if (is_in_comment(text, text + match->rm_so) || !match_is_served(r, rule, text, match))
            strbuf_add(&out, text + match->rm_so, (size_t)(match->rm_eo - match->rm_so));
        else
            replacement_add(&out, json_get_text(rule, "with"), text, match[1]);
        done = match->rm_eo;
    }
    strbuf_puts(&out, text + done);
    return out.text;
}

/* A rule with an invalid pattern changes nothing, which the check afterwards reports. */
const char *rewrite_apply(const struct rewriting *r, const json_t *rule, const char *text)
{
    struct arena *a = r->arena;
    const char *missing = json_string_at(rule, "unless"), *with = json_get_text(rule, "with");
    regex_t pattern;

    if (regcomp(&pattern, missing ? missing : json_get_text(rule, "find"), REG_EXTENDED | REG_NEWLINE) != 0)
        return text;
    if (!missing)
        text = matches_replace(r, rule, &pattern, text);
    else if (regexec(&pattern, text, 0, NULL, 0) != 0)
        text =
            arena_printf(a, "%s%s", text, strstr(text, "\r\n") ? text_replace(a, with, "\n", "\r\n") : with);
    regfree(&pattern);
    return text;
}
