/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/stanza.c: reads the entries of an upstream's Packages and Sources (Debian wiki,
 * "DebianRepository/Format"). apt gives up a whole index if one stanza is malformed, so such stanzas are
 * reported as damaged and stay out of our indexes. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/deb/deb.h"

#define BLANKS " \t\r\n"

/* --- relations between packages (Debian Policy §7.1) --- */

bool deb_is_relation_field(const char *name, size_t length)
{
    static const char *const names[] = { "Depends",   "Pre-Depends", "Recommends", "Suggests", "Enhances",
                                         "Conflicts", "Breaks",      "Replaces",   "Provides" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (length == strlen(names[i]) && strncasecmp(name, names[i], length) == 0)
            return true;
    return false;
}

/* Skips "NAME" or "NAME (OPERATOR VERSION)". NULL: the text has another form. */
static const char *relation_skip(const char *at)
{
    size_t name = strcspn(at, BLANKS "(),|");

    if (!name)
        return NULL;
    at += name + strspn(at + name, BLANKS);
    if (*at != '(')
        return at;
    at += 1 + strspn(at + 1, BLANKS "<=>");
    size_t version = strcspn(at, BLANKS "(),|");
    at += version + strspn(at + version, BLANKS);
    return version && *at == ')' ? at + 1 + strspn(at + 1, BLANKS) : NULL;
}

bool deb_relations_valid(const char *value)
{
    for (const char *at = value; *(at += strspn(at, BLANKS)); at += *at != 0)
        if (!(at = relation_skip(at)) || (*at && *at != ',' && *at != '|'))
            return false;
    return true;
}

/* --- fields --- */

/* Digests and lists of digests are in the order of preference. */
enum field {
    PACKAGE,
    VERSION,
    SOURCE,
    ARCHITECTURE,
    FILENAME,
    DIRECTORY,
    SIZE,
    SHA256,
    SHA512,
    SHA1,
    MD5,
    LIST_SHA256,
    LIST_SHA512,
    LIST_MD5,
    FIELDS
};

static const char *const field_names[FIELDS] = {
    "Package", "Version", "Source", "Architecture", "Filename",         "Directory",        "Size",
    "SHA256",  "SHA512",  "SHA1",   "MD5sum",       "Checksums-Sha256", "Checksums-Sha512", "Files",
};

struct stanza {
    char *values[FIELDS]; /* NULL: the field is missing */
    const char *damage;
};

static bool is_stanza_end(const char *line)
{
    return !*line || line[strspn(line, "\r")] == '\n';
}

/* Returns the line after a field and its indented lines. */
static const char *field_end(const char *line)
{
    do {
        line = strchrnul(line, '\n');
        line += *line != 0;
    } while (*line == ' ' || *line == '\t');
    return line;
}

static char *value_copy(struct arena *a, const char *value, const char *end)
{
    value += strspn(value, " \t");
    while (end > value && isspace((unsigned char)end[-1]))
        end--;
    return arena_strndup(a, value, (size_t)(end - value));
}

static void field_read(struct arena *a, const char *line, const char *end, struct stanza *s)
{
    size_t n = strcspn(line, ":" BLANKS);

    if (!n || line[n] != ':') {
        s->damage = "a line is neither a field nor a continuation line";
        return;
    }
    if (deb_is_relation_field(line, n) && !deb_relations_valid(value_copy(a, line + n + 1, end)))
        s->damage = "a dependency field, such as Depends, is malformed";
    for (unsigned i = 0; i < FIELDS; i++) {
        if (strncasecmp(line, field_names[i], n) != 0 || field_names[i][n])
            continue;
        if (s->values[i])
            s->damage = "duplicate field";
        s->values[i] = value_copy(a, line + n + 1, end);
    }
}

static bool is_token(const char *value)
{
    size_t n = 0;

    while (value && isgraph((unsigned char)value[n]))
        n++;
    return n && !value[n] && n <= LIMIT_PATH_SEGMENT;
}

static const char *first_of(const struct stanza *s, enum field from, enum field to)
{
    for (unsigned i = from; i <= to; i++)
        if (s->values[i])
            return s->values[i];
    return "";
}

/* --- files --- */

static const char *path_clean(const char *path)
{
    while (*path == '/' || strncmp(path, "./", 2) == 0)
        path++;
    return path;
}

static void download_add(struct arena *a, struct suite_entry *e, const struct suite_download *file)
{
    e->downloads = arena_grow(a, e->downloads, e->download_count, sizeof *file);
    e->downloads[e->download_count++] = *file;
}

/* All revisions of a version share its original archives, so those have the version without a revision. */
static void sources_add(struct arena *a, const struct stanza *s, struct suite_entry *e)
{
    const char *at = first_of(s, LIST_SHA256, LIST_MD5), *revision = strrchr(e->version, '-');
    const char *original = revision ? arena_strndup(a, e->version, (size_t)(revision - e->version)) : NULL;
    struct deb_file file;

    for (at += strspn(at, "\r\n"); deb_release_next(a, &at, &file);)
        download_add(
            a, e,
            &(struct suite_download){
                .path = path_clean(arena_printf(a, "%s/%s", s->values[DIRECTORY], file.name)),
                .version = strstr(file.name, ".orig.") || strstr(file.name, ".orig-") ? original : NULL,
                .digest = file.digest,
                .size = file.size });
}

/* Debian Policy §5.6.1: the field is "NAME" or "NAME (VERSION)", and what it leaves out is the binary's. */
const char *deb_source_package(struct arena *a, const char *field, const char *package, const char *version)
{
    if (!field || !*field)
        return arena_printf(a, "%s %s", package, version);
    const char *parenthesis = strchr(field, '(');
    if (parenthesis)
        version = parenthesis + 1 + strspn(parenthesis + 1, BLANKS);
    return arena_printf(a, "%.*s %.*s", (int)strcspn(field, BLANKS "("), field,
                        (int)strcspn(version, BLANKS ")"), version);
}

static void entry_describe(struct arena *a, const struct stanza *s, struct suite_entry *e)
{
    e->package = s->values[PACKAGE];
    e->version = s->values[VERSION];
    e->key = arena_printf(a, "%s %s %s", e->package, e->version, first_of(s, ARCHITECTURE, ARCHITECTURE));
    e->source = deb_source_package(a, s->values[SOURCE], e->package, e->version);
    if (s->values[FILENAME])
        download_add(a, e,
                     &(struct suite_download){ .path = path_clean(s->values[FILENAME]),
                                               .digest = first_of(s, SHA256, MD5),
                                               .size = strtoll(first_of(s, SIZE, SIZE), NULL, 10) });
    else if (s->values[DIRECTORY])
        sources_add(a, s, e);
}

bool deb_stanza_next(struct arena *a, const char *index, const char **at, struct suite_entry *ret)
{
    const char *begin = *at + strspn(*at, "\r\n"), *line = begin;
    struct stanza s = { 0 };

    (void)index;
    if (!*begin)
        return false;
    for (const char *end; !is_stanza_end(line); line = end)
        field_read(a, line, end = field_end(line), &s);
    *at = line;
    *ret = (struct suite_entry){ .text = begin, .size = (size_t)(line - begin) + 1 };
    if (!s.damage && (!is_token(s.values[PACKAGE]) || !is_token(s.values[VERSION])))
        s.damage = "Package or Version is missing or malformed";
    if (!s.damage)
        entry_describe(a, &s, ret);
    if (!ret->download_count) {
        *ret = (struct suite_entry){ .damage = arena_printf(
                                         a, "%s: %.60s", s.damage ? s.damage : "no file is listed",
                                         arena_strndup(a, begin, strcspn(begin, "\r\n"))) };
    } else if (*line != '\n') { /* the next member's first stanza must not continue this one */
        ret->text = arena_printf(a, "%.*s%s", (int)(line - begin), begin, line[-1] == '\n' ? "\n" : "\n\n");
        ret->size = strlen(ret->text);
    }
    return true;
}

/* --- provided names --- */

/* Debian has renamed hundreds of libraries, such as libssl3 to libssl3t64. Each is still the real package of
 * its old name, which we may host for an older suite. */
static bool was_renamed_from(struct arena *a, const char *text, const char *name)
{
    struct stanza s = { 0 };

    for (const char *line = text, *end; !s.values[PACKAGE] && !is_stanza_end(line); line = end)
        field_read(a, line, end = field_end(line), &s);
    return s.values[PACKAGE] && strcmp(s.values[PACKAGE], arena_printf(a, "%st64", name)) == 0;
}

static bool may_provide(struct arena *a, const char *text, const char *name, const struct suite_names *names)
{
    return names->may_provide(names, name) ||
           (names->protection(names, name) == NAME_IS_HOSTED && was_renamed_from(a, text, name));
}

/* Returns the field Provides of the stanza `text` without its protected names, or "" if none is left. NULL:
 * it has none. */
static const char *provides_strip(struct arena *a, const char *text, char *value,
                                  const struct suite_names *names)
{
    struct strbuf field = strbuf_in(a);
    bool is_changed = false;

    for (const char *item; (item = strsep(&value, ",|"));) {
        item += strspn(item, BLANKS);
        if (!*item)
            continue;
        if (!may_provide(a, text, arena_strndup(a, item, strcspn(item, BLANKS "(:")), names))
            is_changed = true;
        else
            strbuf_printf(&field, "%s%s",
                          field.length ? ", " : "Provides: ", value_copy(a, item, item + strlen(item)));
    }
    if (field.length)
        strbuf_puts(&field, "\n");
    return is_changed ? field.text : NULL;
}

/* Replaces stays. It never makes apt choose a package, and apt compares it with the installed package's. */
const char *deb_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names)
{
    static const char name[] = "Provides:";
    const char *kept = text; /* the text from here on is not in `stanza` yet */
    struct strbuf stanza = strbuf_in(a);

    for (const char *line = text, *end; !is_stanza_end(line); line = end) {
        end = field_end(line);
        if (strncasecmp(line, name, strlen(name)) != 0)
            continue;
        const char *field = provides_strip(a, text, value_copy(a, line + strlen(name), end), names);
        if (!field)
            continue;
        strbuf_add(&stanza, kept, (size_t)(line - kept));
        strbuf_puts(&stanza, field);
        kept = end;
    }
    if (kept == text)
        return NULL;
    strbuf_add(&stanza, kept, (size_t)(text + size - kept));
    return stanza.text;
}
