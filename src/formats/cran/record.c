/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the records of DESCRIPTION and PACKAGES, which R calls DCF. R gives up a whole index if it cannot
 * read one record, so such records are rejected at upload, and left out of an upstream's index. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/formats/cran/cran.h"

/* --- fields --- */

static const char *line_after(const char *line)
{
    line = strchrnul(line, '\n');
    return line + (*line != 0);
}

/* A line of blanks ends a record too. */
static bool is_record_end(const char *line)
{
    line += strspn(line, " \t\r");
    return !*line || *line == '\n';
}

bool cran_field_next(const char **at, struct cran_field *ret)
{
    while (**at == '#')
        *at = line_after(*at);
    if (is_record_end(*at))
        return false;
    size_t length = strcspn(*at, ":" CRAN_BLANKS);
    *ret = (struct cran_field){ .begin = *at, .name_length = (*at)[length] == ':' ? length : 0 };
    do
        *at = line_after(*at);
    while (isblank((unsigned char)**at) && !is_record_end(*at));
    ret->end = *at;
    return true;
}

bool cran_field_is(const struct cran_field *f, const char *name)
{
    return f->name_length == strlen(name) && memcmp(f->begin, name, f->name_length) == 0;
}

char *cran_field_value(struct arena *a, const struct cran_field *f)
{
    char *value = arena_alloc(a, (size_t)(f->end - f->begin));
    size_t length = 0;

    for (const char *at = f->begin + f->name_length + 1; at < f->end; at++)
        if (*at != ' ' && !iscntrl((unsigned char)*at))
            value[length++] = *at;
        else if (length && value[length - 1] != ' ')
            value[length++] = ' ';
    if (length && value[length - 1] == ' ')
        value[length - 1] = 0;
    return value;
}

char *cran_record_value(struct arena *a, const char *record, const char *name)
{
    struct cran_field found = { 0 };

    for (struct cran_field f; cran_field_next(&record, &f);)
        if (cran_field_is(&f, name))
            found = f;
    return found.begin ? cran_field_value(a, &found) : NULL;
}

/* --- dependencies: "NAME" or "NAME (OPERATOR VERSION)", between commas --- */

static const char *after_blanks(const char *at)
{
    return at + strspn(at, " ");
}

static size_t operator_length(const char *at)
{
    if (*at && strchr("<>=!", *at) && at[1] == '=')
        return 2;
    return *at == '<' || *at == '>';
}

/* Returns the text after the dependency, or NULL if it has another form. A revision of R, such as "r56550",
 * is allowed in a DESCRIPTION, but R cannot read it in an index. */
static const char *dependency_copy(const char *at, struct strbuf *out)
{
    const char *name = at;

    if (!isalpha((unsigned char)*at))
        return NULL;
    while (isalnum((unsigned char)*at) || *at == '.')
        at++;
    strbuf_add(out, name, (size_t)(at - name));
    at = after_blanks(at);
    if (*at != '(')
        return at;
    const char *sign = after_blanks(at + 1);
    int sign_length = (int)operator_length(sign);
    const char *version = after_blanks(sign + sign_length);
    int version_length = (int)cran_version_length(version);
    at = after_blanks(version + version_length);
    if (!sign_length || !version_length || *at != ')')
        return NULL;
    strbuf_printf(out, " (%.*s %.*s)", sign_length, sign, version_length, version);
    return after_blanks(at + 1);
}

const char *cran_dependencies_canonical(struct arena *a, const char *value)
{
    struct strbuf list = strbuf_in(a);

    for (const char *at = value; *(at += strspn(at, ", "));) {
        if (list.length)
            strbuf_puts(&list, ", ");
        if (!(at = dependency_copy(at, &list)) || (*at && *at != ','))
            return NULL;
    }
    return list.text;
}

/* --- records --- */

const char *cran_record_next(const char **at)
{
    const char *record = *at;

    while (*record && (*record == '#' || is_record_end(record)))
        record = line_after(record);
    if (!*record)
        return NULL;
    *at = record;
    for (struct cran_field f; cran_field_next(at, &f);)
        continue;
    return record;
}

const char *cran_record_damage(struct arena *a, const char *record)
{
    const char *at = record;

    for (struct cran_field f; cran_field_next(&at, &f);) {
        /* R ends a line at a carriage return too, so it would see a field that we do not. */
        const char *cr = memchr(f.begin, '\r', (size_t)(f.end - f.begin));
        while (cr && cr[1] == '\n')
            cr = memchr(cr + 1, '\r', (size_t)(f.end - cr - 1));
        if (!f.name_length || cr)
            return "a line is neither a field nor an indented continuation";
    }
    const char *package = cran_record_value(a, record, "Package");
    if (!package || !cran_name_valid(package))
        return "Package must have letters, digits and dots, begin with a letter and not end with a dot";
    const char *version = cran_record_value(a, record, "Version");
    if (!version || !cran_version_valid(version))
        return "Version must be two or more numbers below 2^31 between dots or dashes, such as 1.2-3";
    /* R evaluates this field of every entry, to find the packages that fit its own version. */
    const char *depends = cran_record_value(a, record, "Depends");
    if (depends && !cran_dependencies_canonical(a, depends))
        return "Depends must be a list such as 'R (>= 4.1), lib'";
    return NULL;
}

/* --- entries of PACKAGES --- */

static bool is_location(const struct cran_field *f)
{
    return cran_field_is(f, "Path") || cran_field_is(f, "File") || cran_field_is(f, "DownloadURL");
}

/* pak prefers DownloadURL, and R appends Path and File to the folder's URL. NULL: the entry has none. */
static const char *url_of(struct arena *a, const char *record, const struct cran_path *p)
{
    const char *path = cran_record_value(a, record, "Path"), *file = cran_record_value(a, record, "File");
    const char *url = cran_record_value(a, record, "DownloadURL");

    if (url && url_is_web(url))
        return url;
    if (!path && !file)
        return NULL;
    const char *folder = path && *path ? arena_printf(a, "./%s/", path) : "./";
    return text_replace(a, arena_printf(a, "%s%s", folder, file ? file : cran_file_name(a, p)), " ", "%20");
}

static const char *digest_of(struct arena *a, const char *record)
{
    const char *digest = cran_record_value(a, record, "SHA256");

    if (!digest)
        digest = cran_record_value(a, record, "MD5sum");
    return digest ? digest : "";
}

/* "2026-03-22 10:00:00 UTC". It is the date of the source release, even in the entry of a later build. */
static int64_t published_ms(struct arena *a, const char *record)
{
    const char *text = cran_record_value(a, record, "Published");

    if (text && text_has_suffix(text, " UTC"))
        text = text_without_suffix(a, text, " UTC");
    return rfc3339_ms(text);
}

/* Without a location, clients request every file as FOLDER/PACKAGE_VERSION.SUFFIX. No entry can then send
 * them to another server, or to the file of another package. */
static struct strbuf text_of(struct arena *a, const char *record)
{
    struct strbuf text = strbuf_in(a);

    for (struct cran_field f; cran_field_next(&record, &f);) {
        const char *depends =
            cran_field_is(&f, "Depends") ? cran_dependencies_canonical(a, cran_field_value(a, &f)) : NULL;
        if (depends)
            strbuf_printf(&text, "Depends: %s\n", depends);
        else if (!is_location(&f))
            strbuf_add(&text, f.begin, (size_t)(f.end - f.begin));
    }
    strbuf_puts(&text, text_has_suffix(text.text, "\n") ? "\n" : "\n\n");
    return text;
}

static void entry_describe(struct arena *a, const char *record, struct cran_path p, struct suite_entry *ret)
{
    const struct strbuf text = text_of(a, record);

    p.package = cran_record_value(a, record, "Package");
    p.version = cran_record_value(a, record, "Version");
    const struct suite_download file = { .path = cran_stored_path(a, &p),
                                         .url = url_of(a, record, &p),
                                         .digest = digest_of(a, record) };
    *ret = (struct suite_entry){ .package = p.package,
                                 .version = p.version,
                                 .key = arena_printf(a, "%s %s", p.package, cran_version_key(a, p.version)),
                                 .downloads = arena_memdup(a, &file, sizeof file),
                                 .download_count = 1,
                                 .released_ms = p.is_binary ? 0 : published_ms(a, record),
                                 .text = text.text,
                                 .size = text.length };
}

bool cran_entry_next(struct arena *a, const char *folder, const char **at, struct suite_entry *ret)
{
    const char *record = cran_record_next(at);
    struct cran_path p;

    if (!record || !cran_path_read(a, cran_index_path(a, folder), &p))
        return false;
    const char *damage = cran_record_damage(a, record);
    int first_line = (int)strcspn(record, "\r\n");
    if (damage)
        *ret = (struct suite_entry){ .damage = arena_printf(a, "%s: %.*s", damage, first_line, record) };
    else
        entry_describe(a, record, p, ret);
    return true;
}
