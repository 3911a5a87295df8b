/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/form.c: the fields of the upload API, and core metadata, which has the format of
 * mail headers. */
#include "src/formats/pypi/form.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

/* The fields that are kept. Other fields only count towards FORM_BYTES. */
static const struct {
    const char *name, *header; /* header: name in core metadata; NULL: only in forms */
    bool list;
    unsigned limit;
    enum { REFUSED, SHORTENED } beyond; /* no installer needs the fields that only describe a package */
} known[] = {
    { ":action", NULL, false, 64, REFUSED },
    { "protocol_version", NULL, false, 16, REFUSED },
    { "filetype", NULL, false, 64, REFUSED },
    { "pyversion", NULL, false, 64, REFUSED },
    { "md5_digest", NULL, false, 128, REFUSED },
    { "sha256_digest", NULL, false, 128, REFUSED },
    { "blake2_256_digest", NULL, false, 128, REFUSED },
    { "attestations", NULL, false, KIB(256), REFUSED },
    { "metadata_version", "Metadata-Version", false, 16, REFUSED },
    { "name", "Name", false, 256, REFUSED },
    { "version", "Version", false, 256, REFUSED },
    { "summary", "Summary", false, 1024, SHORTENED },
    { "keywords", "Keywords", false, KIB(64), SHORTENED },
    { "home_page", "Home-page", false, 2048, SHORTENED },
    { "author", "Author", false, 1024, SHORTENED },
    { "author_email", "Author-email", false, 2048, SHORTENED },
    { "maintainer", "Maintainer", false, 1024, SHORTENED },
    { "maintainer_email", "Maintainer-email", false, 2048, SHORTENED },
    { "license", "License", false, KIB(64), SHORTENED },
    { "license_expression", "License-Expression", false, 1024, SHORTENED },
    { "requires_python", "Requires-Python", false, 256, REFUSED },
    { "requires_dist", "Requires-Dist", true, 2048, REFUSED },
    { "provides_extra", "Provides-Extra", true, 256, REFUSED },
    { "project_urls", "Project-URL", true, 2048, SHORTENED },
    { "classifiers", "Classifier", true, 512, SHORTENED },
};
enum { KNOWN = sizeof known / sizeof *known };

enum err fields_add(json_t *fields, const char *name, const char *value, size_t size, struct why *why)
{
    json_t *list = json_object_get(fields, name);
    size_t i = 0;

    while (i < KNOWN && strcmp(name, known[i].name) != 0)
        i++;
    if (i == KNOWN)
        return OK;
    if (size > known[i].limit && known[i].beyond == REFUSED)
        return fail(why, ERR_BAD_REQUEST, "'%s' is longer than %u bytes", name, known[i].limit);
    json_t *text = json_text_foreign(value, size < known[i].limit ? size : known[i].limit);
    if (!known[i].list && list && !json_equal(list, text)) { /* ambiguous */
        json_decref(text);
        return fail(why, ERR_BAD_REQUEST, "duplicate field '%s'", name);
    }
    if (!known[i].list)
        json_object_set_new(fields, name, text);
    else if (list)
        json_array_append_new(list, text);
    else
        json_object_set_new(fields, name, json_pack("[o]", text));
    return OK;
}

const char *field_text(const json_t *fields, const char *name)
{
    const char *text = json_string_value(json_object_get(fields, name));

    return text && *text ? text : NULL;
}

/* --- validation --- */

/* True for names that every tool can use in a URL without escapes. */
static bool file_name_good(const char *name)
{
    for (const char *c = name; *c; c++)
        if (!((*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || (*c >= '0' && *c <= '9') ||
              strchr("._+!-", *c)))
            return false;
    return *name && *name != '.' && strlen(name) <= 240;
}

static enum err file_facts(const json_t *fields, struct arena *a, struct upload_facts *u, struct why *why)
{
    const char *type = field_text(fields, "filetype");

    if (!file_name_good(u->file_name))
        return fail(why, ERR_BAD_REQUEST, "Invalid file name '%.100s'", u->file_name);
    if (!pypi_file_parse(a, u->project, u->file_name, &u->file))
        return fail(why, ERR_BAD_REQUEST,
                    "Filename '%.100s' must match project '%.60s': <name>-<version>.tar.gz or "
                    "<name>-<version>-<tags>.whl",
                    u->file_name, u->project);
    if (u->file.kind == PYPI_OTHER)
        return fail(why, ERR_BAD_REQUEST, "Invalid file '%.100s': neither a wheel nor a source distribution",
                    u->file_name);
    if (pypi_version_compare(&u->file.version, &u->version))
        return fail(why, ERR_BAD_REQUEST, "Version in filename '%.100s' should be '%.60s', not '%.60s'",
                    u->file_name, u->version.text, u->file.version.text);
    if (type && strcmp(type, u->file.kind == PYPI_WHEEL ? "bdist_wheel" : "sdist") != 0)
        return fail(why, ERR_BAD_REQUEST,
                    "Invalid value for filetype: '%.40s' does not match the file '%.100s'", type,
                    u->file_name);
    return OK;
}

enum err form_facts(const json_t *fields, struct arena *a, const char *file_name, struct upload_facts *ret,
                    struct why *why)
{
    const char *version = field_text(fields, "version"), *name = field_text(fields, "name");
    const char *python = field_text(fields, "requires_python");
    struct upload_facts u = { .file_name = arena_strdup(a, file_name) };
    enum err e;

    if (!name || !pypi_name_valid(name))
        return fail(why, ERR_BAD_REQUEST, "Invalid value for name: '%.100s'", name ? name : "");
    if (!version || !pypi_version_parse(a, version, &u.version))
        return fail(why, ERR_BAD_REQUEST,
                    "Invalid value for version: '%.100s' is not a valid PEP 440 version",
                    version ? version : "");
    u.name = arena_strdup(a, name);
    u.project = pypi_name_normal(a, name);
    u.requires_python = python ? arena_strdup(a, python) : NULL;
    if ((e = file_facts(fields, a, &u, why)))
        return e;
    u.path = arena_printf(a, "%s/%s/%s", u.project, u.version.text, u.file_name);
    *ret = u;
    return OK;
}

static enum err same_digest(const json_t *fields, const char *field, const void *got, size_t size,
                            struct why *why)
{
    const char *text = field_text(fields, field);
    char hex[65];

    hex_encode(got, size, hex);
    if (text && strcasecmp(text, hex) != 0)
        return fail(why, ERR_BAD_REQUEST, "The digest supplied as %s does not match the uploaded file: %s",
                    field, hex);
    return OK;
}

enum err form_digests(const json_t *fields, const struct digest_values *d, const unsigned char blake2[32],
                      struct why *why)
{
    enum err e;

    if ((e = same_digest(fields, "sha256_digest", d->sha256, 32, why)) ||
        (e = same_digest(fields, "md5_digest", d->md5, 16, why)))
        return e;
    return same_digest(fields, "blake2_256_digest", blake2, 32, why);
}

/* --- core metadata --- */

static const char *name_of_header(const char *header, size_t length)
{
    for (unsigned i = 0; i < KNOWN; i++)
        if (known[i].header && strlen(known[i].header) == length &&
            strncasecmp(header, known[i].header, length) == 0)
            return known[i].name;
    return "";
}

/* Adds the line at `text`, without its blanks, to a value. Returns the next line. */
static const char *line_add(const char *text, const char *end, char *value, size_t *length)
{
    const char *stop = memchr(text, '\n', (size_t)(end - text)), *next = stop ? stop + 1 : end;

    stop = stop ? stop : end;
    while (text < stop && (*text == ' ' || *text == '\t'))
        text++;
    if (stop > text && stop[-1] == '\r')
        stop--;
    memcpy(value + *length, text, (size_t)(stop - text));
    *length += (size_t)(stop - text);
    return next;
}

/* Reads lines "Name: value". A line that begins with a blank continues the previous one. An empty line ends
 * the headers; a description can follow. */
enum err metadata_read(const char *text, size_t size, struct arena *a, json_t *fields, struct why *why)
{
    const char *end = text + size;
    char *value = arena_alloc(a, size + 1);
    enum err e = OK;

    while (!e && text < end && *text != '\n' && *text != '\r') {
        size_t name = strcspn(text, ":\n"), length = 0;
        if (text[name] != ':')
            return fail(why, ERR_BAD_REQUEST, "cannot read the file's metadata");
        const char *next = line_add(text + name + 1, end, value, &length);
        while (next < end && (*next == ' ' || *next == '\t')) {
            value[length++] = '\n';
            next = line_add(next, end, value, &length);
        }
        value[length] = 0;
        e = fields_add(fields, name_of_header(text, name), value, length, why);
        text = next;
    }
    return e;
}

enum err metadata_check(const json_t *metadata, struct arena *a, const struct upload_facts *facts,
                        struct why *why)
{
    const char *name = field_text(metadata, "name"), *text = field_text(metadata, "version");
    struct pypi_version version;

    if (!field_text(metadata, "metadata_version") || !name || !text)
        return fail(why, ERR_BAD_REQUEST, "the file's metadata has no Metadata-Version, Name or Version");
    if (!pypi_name_valid(name) || strcmp(pypi_name_normal(a, name), facts->project) != 0)
        return fail(why, ERR_BAD_REQUEST, "the file's metadata is for project '%.100s', not '%.100s'", name,
                    facts->name);
    if (!pypi_version_parse(a, text, &version) || pypi_version_compare(&version, &facts->version))
        return fail(why, ERR_BAD_REQUEST, "the file's metadata is for version '%.60s', not '%.60s'", text,
                    facts->version.text);
    return OK;
}
