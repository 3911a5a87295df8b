/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `pypi` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/parse/charset.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"
#include "src/formats/pypi/names.h"

/* PEP 440, and Poetry's two signs. */
const struct notation pypi_notation = {
    .name_example = "requests==2.31.0",
    .range_example = "1.2.3, ~=1.2, ==1.* or >=1.2,<1.4.7",
    .characters = ".-_+!",
    .digit_first = true,
    .optional_v = true,
    .detail_mark = '+',
    .signs = { { "~=", SIGN_PESSIMISTIC }, { "===", SIGN_EQUAL }, { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
    .lowest = ".dev0",
    .less_is_lowest = true,
    .enclosures = "()",
};

/* The text behind `start` if the line begins with it, or NULL. */
static const char *behind(const char *line, const char *start)
{
    return strncasecmp(line, start, strlen(start)) == 0 ? line + strlen(start) : NULL;
}

/* The field goes on in lines that begin with eight blanks, or with seven and a bar. */
static const char *description_unfold(struct arena *a, const char *first, char **text)
{
    enum { INDENT = 8 };
    struct strbuf all = strbuf_in(a);

    strbuf_puts(&all, first + strspn(first, " \t"));
    while (*text && (**text == ' ' || **text == '\t')) {
        const char *line = contents_line(text);
        size_t blanks = strspn(line, " \t");
        bool is_full = blanks >= INDENT || (blanks == INDENT - 1 && line[blanks] == '|');
        strbuf_printf(&all, "\n%s", line + (is_full ? INDENT : blanks));
    }
    return all.text;
}

/* A description without a type is reStructuredText by the specification, but many old ones are Markdown. */
static bool description_is_rst(const char *type, const char *description)
{
    if (strcasestr(type, "text/"))
        return strcasestr(type, "text/x-rst") != NULL;
    return *description != '#' && !strstr(description, "\n## ") && !strstr(description, "\n```") &&
           !strstr(description, "](http");
}

/* Python's core metadata: a field for each dependency, and the description after the first empty line. Before
 * version 2.1 the description is a field. */
static void from_metadata(struct package_contents *c, char *text, const char *key)
{
    const char *description = "", *type = "";

    text = charset_decode_text(&c->arena, text, strlen(text)).text;
    for (const char *line, *value; (line = contents_line(&text)) && *line;)
        if ((value = behind(line, "Description:")))
            description = description_unfold(&c->arena, value, &text);
        else if ((value = behind(line, "Description-Content-Type:")))
            type = value;
        else if ((value = behind(line, key)))
            contents_depend_line(c, value);
        else if ((value = behind(line, "Project-URL:")) && strchr(value, ','))
            contents_fact(c, arena_strndup(&c->arena, value, strcspn(value, ",")), strchr(value, ',') + 1);
        else if (behind(line, "Classifier: License ::"))
            contents_fact(c, "license", strrchr(line, ':') + 1);
        else
            contents_fact_line(c, line);
    contents_fact(c, "description", description);
    if (text && text[strspn(text, " \t\r\n")])
        description = text;
    if (*description && strcmp(description, "UNKNOWN") != 0) {
        buf_clear(&c->readme.text);
        (void)buf_puts(&c->readme.text, description);
        c->readme_is_rst = description_is_rst(type, description);
    }
}

static const char *normal_name(struct arena *a, const char *name)
{
    return pypi_name_normal(a, name);
}

/* "packages/PROJECT/VERSION/FILE" of Nexus, or "packages/[packages/]ab/cd/HASH/FILE" of a remote repository
 * in Artifactory. There the file's name must tell: NAME-VERSION-TAGS.whl, or NAME-VERSION.tar.gz. */
static const char *pypi_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *values[FORMAT_PATH_VALUES], *file = path_file_name(path);

    if (format_path_fits(a, "packages/:project/:version/:file", path, values))
        return arena_printf(a, "%s/%s/%s", pypi_name_normal(a, values[0]), values[1], file);
    char *name = arena_strdup(a, file), *end = strstr(name, ".tar.");
    char *version = strstr(name, ".whl") ? strchr(name, '-') : strrchr(name, '-');
    if (!version || !format_path_fits(a, "packages/...", path, values) || slashes(path) < 4)
        return path;
    *version++ = '\0';
    if (strchr(version, '-'))
        end = strchr(version, '-');
    else if (!end)
        end = strrchr(version, '.');
    if (end)
        *end = '\0';
    return arena_printf(a, "%s/%s/%s", pypi_name_normal(a, name), version, file);
}

static const struct upstream_preset presets[] = {
    { "pytorch-cpu", "https://download.pytorch.org/whl/cpu", "PyTorch for CPUs", .test_path = "torch/",
      .test_mark = ".whl" },
    { 0 },
};

static const char *download_path(struct arena *a, const char *stored)
{
    const char *values[FORMAT_PATH_VALUES];
    struct pypi_file file;

    if (!format_path_fits(a, ".pypi/metadata/:project/:file", stored, values))
        return stored;
    const char *version = pypi_file_parse(a, values[0], values[1], &file) ? file.version.text : "unknown";
    return arena_printf(a, "%s/%s/%s.metadata", values[0], version, values[1]);
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    const char *project = pypi_name_normal(a, package);
    struct pypi_file parsed;

    if (!file)
        return arena_printf(a, "pypi/%s/%s/json", project, version);
    return arena_printf(a, "%s/%s/%s", project,
                        pypi_file_parse(a, project, file, &parsed) ? parsed.version.text : "unknown", file);
}

const struct format_clients pypi_clients = {
    .presets = presets,
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = NAME_WITH_VERSION,
    .suffixes = { ".whl", ".egg" },
    .index_path = "simple/{name}/",
    .index_name = normal_name,
    .contents = { { "*.tar.gz", NULL, "PKG-INFO", from_metadata, .key = "Requires-Dist:" },
                  { "*.whl", NULL, "METADATA", from_metadata, .key = "Requires-Dist:" } },
    .purl = "pypi",
    .osv = "PyPI",
    .starts_with_cooldown = true,
    .purl_separator = "/",
    .pull = "pip install {name}=={version} --index-url {repo_url}/simple/",
    .upstream_command = "COLUMNS=999 pip download --help | grep -e '--index-url <'",
    .quick_upstream_command = "COLUMNS=999 pip download --help | grep -e '--index-url <' && "
                              "pip config list | sed -n 's/\\\\n/ /g; /extra-index-url/p'",
    .upstream = { .indexes = { { "pip/", { ".whl", ".tar.gz" } },
                               { "", { "pypi:repository-version", "\"projects\"", "/\">" } } },
                  .usual_end = "/simple",
                  .expects_end = true,
                  .may_lack_indexes = true },
    .nexus = "pypi",
    .artifactory = "Pypi",
    .apis = { "pypi/" },
    .foreign_path = pypi_foreign_path,
    .plain_uploads = { ".whl", ".tar.gz", ".zip" },
    .generated = ".* simple simple/* *.metadata",
    .download_path = download_path,
    .version_path = version_path,
};
