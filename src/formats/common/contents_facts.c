/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the summary, keywords, licence and links among the fields of a manifest. Ecosystems use few names for
 * them, so one table serves all formats. Pure. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/format.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/clients.h"

enum { SUMMARY_MAX = 400, LICENSE_MAX = 120, LINK_BYTES_MAX = 1000, FIELD_MAX = 24, LICENSES_MAX = 8 };
enum { KEYWORDS_MAX = 30, KEYWORD_MAX = 50 };

/* Names are in lower case and have only letters. Each stands between blanks. */
static const struct {
    const char *fact, *fields;
} meanings[] = {
    { "summary", " summary description " },
    { "keywords", " keywords tags " },
    { "license", " license licenses licence licenseexpression " },
    { "homepage", " homepage homepageuri home url projecturl website " },
    { "source", " repository source sources sourcecode sourcecodeuri code devurl github gitlab " },
    { "issues", " bugs issues bugtracker bugtrackeruri tracker issuetracker " },
    { "documentation", " documentation documentationuri docs docurl " },
    { "changelog", " changelog changeloguri changes " },
};

static const char *fact_of(const char *field)
{
    char word[FIELD_MAX + 3] = " ";
    size_t n = 1;

    for (; *field && n <= FIELD_MAX; field++)
        if (isalpha((unsigned char)*field))
            word[n++] = (char)tolower((unsigned char)*field);
    word[n] = ' ';
    for (size_t i = 0; i < sizeof meanings / sizeof *meanings; i++)
        if (strstr(meanings[i].fields, word))
            return meanings[i].fact;
    return NULL;
}

/* The first paragraph in one line, cut between characters. */
static const char *one_line(struct arena *a, const char *text, size_t most)
{
    char *line = arena_alloc(a, most + sizeof "…");
    size_t n = 0;

    for (; *text && n < most && strncmp(text, "\n\n", 2) != 0; text++)
        if (!isspace((unsigned char)*text))
            line[n++] = *text;
        else if (n && line[n - 1] != ' ')
            line[n++] = ' ';
    bool is_cut = n == most && *text;
    for (; is_cut && n && (*text & 0xc0) == 0x80; text--)
        n--;
    n -= n && line[n - 1] == ' ';
    memcpy(line + n, is_cut ? "…" : "", is_cut ? sizeof "…" : 1);
    return line;
}

/* An address for browsers, or NULL. Manifests often have the address for git instead. */
static const char *link_of(struct arena *a, const char *text)
{
    const char *link = arena_strndup(a, text, strcspn(text, " \t\r\n"));

    link += strncmp(link, "git+", 4) == 0 ? 4 : 0;
    if (strncmp(link, "git://", 6) == 0)
        link = arena_printf(a, "https%s", link + 3);
    else if (strncmp(link, "ssh://git@", 10) == 0)
        link = arena_printf(a, "https://%s", link + 10);
    if ((strncasecmp(link, "https://", 8) != 0 && strncasecmp(link, "http://", 7) != 0) ||
        strlen(link) > LINK_BYTES_MAX || strstr(link, "${"))
        return NULL;
    const char *page = text_without_suffix(a, link, ".git");
    return page ? page : link;
}

/* Splits a text at its commas, or at its spaces if it has no comma. */
static void keywords_add(struct package_contents *c, const char *text)
{
    const char *separators = strchr(text, ',') ? "," : " ";
    json_t *keywords = json_in(&c->arena, json_array());

    while (*text && json_array_size(keywords) < KEYWORDS_MAX) {
        size_t length = strcspn(text, separators);
        const char *keyword = one_line(&c->arena, arena_strndup(&c->arena, text, length), KEYWORD_MAX);
        if (*keyword && strcmp(keyword, "UNKNOWN") != 0)
            json_array_append_new(keywords, json_text_foreign(keyword, strlen(keyword)));
        text += length + (text[length] != 0);
    }
    if (json_array_size(keywords))
        json_object_set(c->facts, "keywords", keywords);
}

void contents_fact(struct package_contents *c, const char *field, const char *text)
{
    const char *fact = text ? fact_of(field) : NULL;

    if (!fact || json_object_get(c->facts, fact))
        return;
    text += strspn(text, " \t\r\n");
    if (strcmp(fact, "keywords") == 0) {
        keywords_add(c, text);
        return;
    }
    if (strcmp(fact, "summary") == 0)
        text = one_line(&c->arena, text, SUMMARY_MAX);
    else if (strcmp(fact, "license") == 0)
        text = one_line(&c->arena, text, LICENSE_MAX);
    else
        text = link_of(&c->arena, text);
    if (text && *text && strcmp(text, "UNKNOWN") != 0) /* old Python tools write that for a missing value */
        json_object_set_new(c->facts, fact, json_text_foreign(text, strlen(text)));
}

/* "text", or an object such as {"type": "MIT"} or {"type": "git", "url": "…"}. */
static const char *text_in(const json_t *value, bool is_license)
{
    return json_string_value(json_is_object(value) ? json_object_get(value, is_license ? "type" : "url")
                                                   : value);
}

void contents_fact_json(struct package_contents *c, const char *field, const json_t *value)
{
    const char *fact = fact_of(field);
    bool is_license = fact && strcmp(fact, "license") == 0;
    struct strbuf all = strbuf_in(&c->arena);

    if (!json_is_array(value)) {
        contents_fact(c, field, text_in(value, is_license));
        return;
    }
    bool is_keywords = fact && strcmp(fact, "keywords") == 0;
    size_t wanted = is_license ? LICENSES_MAX : 1;
    for (size_t i = 0; fact && i < (is_keywords ? KEYWORDS_MAX : wanted); i++) {
        const char *text = text_in(json_array_get(value, i), is_license);
        if (text)
            strbuf_printf(&all, "%s%s", all.length ? ", " : "", text);
    }
    contents_fact(c, field, all.text);
}

void contents_fact_line(struct package_contents *c, const char *line)
{
    size_t n = strcspn(line, ": \t");

    if (line[n] == ':' && n <= FIELD_MAX)
        contents_fact(c, arena_strndup(&c->arena, line, n), line + n + 1);
}

void contents_facts(struct package_contents *c, const json_t *manifest)
{
    static const char *const groups[] = { NULL, "package", "metadata", "support" };
    const char *field;
    json_t *value;

    contents_fact_json(c, "summary", json_object_get(manifest, "summary")); /* a description is longer */
    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++)
        json_object_foreach (groups[i] ? json_object_get(manifest, groups[i]) : (json_t *)manifest, field,
                             value)
            contents_fact_json(c, field, value);
}

json_t *format_index_facts(struct arena *a, const char *summary, const json_t *document)
{
    struct package_contents c = { .facts = json_in(a, json_object()) };

    arena_init(&c.arena);
    contents_fact(&c, "summary", summary);
    contents_fact_json(&c, "keywords", json_in(a, folded_parse(json_object_get(document, "keywords"))));
    arena_release(&c.arena);
    return c.facts;
}
