/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/chart.c: reads Chart.yaml, and names and versions of charts. */
#include "src/formats/helm/chart.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/formats/common/semver.h"

/* --- versions: semver.org 2.0, as leniently as Helm reads them: "1" and "1.0" are 1.0.0,
 * "2023.09.18" is 2023.9.18 (Masterminds/semver, NewVersion) --- */

struct version {
    unsigned long number[3];
    unsigned count;  /* how many numbers the text has */
    const char *pre; /* NULL: none */
};

static const char *number_read(const char *at, unsigned long *ret)
{
    char *end;

    if (!isdigit((unsigned char)*at))
        return NULL;
    *ret = strtoul(at, &end, 10);
    return end - at > 18 ? NULL : end;
}

/* `numbers`: numbers must not have leading zeros, as in a pre-release. */
static bool identifiers_good(const char *at, const char *end, bool numbers)
{
    for (;;) {
        size_t n = 0;
        while (at + n < end && (isalnum((unsigned char)at[n]) || at[n] == '-'))
            n++;
        if (!n || (numbers && n > 1 && *at == '0' && strspn(at, "0123456789") == n))
            return false;
        at += n;
        if (at == end)
            return true;
        if (*at++ != '.')
            return false;
    }
}

static bool version_read(const char *text, struct version *ret)
{
    const char *at = text + (*text == 'v'), *plus;

    *ret = (struct version){ .count = 0 };
    do {
        at = number_read(at, &ret->number[ret->count]);
        if (!at)
            return false;
    } while (++ret->count < 3 && *at == '.' && at++);
    plus = strchr(at, '+');
    if (*at == '-') {
        ret->pre = at + 1;
        at = plus ? plus : at + strlen(at);
        if (!identifiers_good(ret->pre, at, true))
            return false;
    }
    return !*at || (*at == '+' && identifiers_good(at + 1, at + strlen(at), false));
}

bool helm_version_good(const char *version)
{
    struct version v;

    return strlen(version) <= 128 && version_read(version, &v);
}

int helm_version_compare(const char *a, const char *b)
{
    struct version x, y;
    int order;
    bool left = version_read(a, &x), right = version_read(b, &y);

    if (!left || !right)
        return left != right ? left - right : strcmp(a, b);
    for (int i = 0; i < 3; i++)
        if (x.number[i] != y.number[i])
            return x.number[i] < y.number[i] ? -1 : 1;
    order = semver_prerelease_compare(x.pre, y.pre);
    return order ? order : strcmp(a, b);
}

/* --- file names --- */

bool helm_file_read(struct arena *a, const char *path, const char **ret_name, const char **ret_version)
{
    const char *base = path_file_name(path), *end = strstr(base, ".tgz");
    unsigned best = 0;

    while (end && strstr(end + 1, ".tgz"))
        end = strstr(end + 1, ".tgz");
    for (const char *dash = strchr(base, '-'); end && dash && dash < end; dash = strchr(dash + 1, '-')) {
        const char *name = arena_strndup(a, base, (size_t)(dash - base));
        const char *text = arena_strndup(a, dash + 1, (size_t)(end - dash - 1));
        struct version version;
        if (!helm_version_good(text) || !helm_name_good(name) || !version_read(text, &version) ||
            version.count <= best)
            continue;
        best = version.count;
        *ret_name = name;
        *ret_version = text;
    }
    return best > 0;
}

/* --- Chart.yaml --- */

bool helm_name_good(const char *name)
{
    size_t n = strlen(name);

    return n && n <= 100 && isalnum((unsigned char)*name) &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._") == n;
}

const char *helm_chart_path(struct arena *a, const char *name, const char *version)
{
    return arena_printf(a, "charts/%s-%s.tgz", name, version);
}

/* Helm accepts booleans and numbers where it expects text. */
static json_t *as_text(json_t *value)
{
    json_t *ret;
    char *text;

    if (json_is_boolean(value))
        return json_string(json_is_true(value) ? "true" : "false");
    if (!json_is_number(value))
        return json_is_string(value) ? json_incref(value) : NULL;
    text = json_dumps(value, JSON_ENCODE_ANY); /* a JSON index can have numbers */
    ret = json_string(text);
    free(text);
    return ret;
}

/* Helm reads YAML 1.1, which has more words for true. */
static bool is_true(const json_t *value)
{
    static const char *const words[] = { "y", "yes", "on", "true" };
    const char *text = json_string_value(value);

    for (size_t i = 0; text && i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i]) == 0)
            return true;
    return json_is_true(value);
}

/* Drops invalid times, because one would make the whole index unreadable for Helm. */
static json_t *as_time(json_t *value)
{
    const char *text = json_string_value(value);

    return text && rfc3339_ms(text) > 0 ? json_incref(value) : NULL;
}

/* The fields that Helm knows, and their types. */
enum kind { TEXT, TEXTS, TEXTS_BY_NAME, TRUTH, TIME, ANY, OBJECTS };
struct field {
    const char *name;
    enum kind kind;
    const struct field *of; /* OBJECTS: their fields */
};
static const struct field person[] = {
    { "name", TEXT, NULL }, { "email", TEXT, NULL }, { "url", TEXT, NULL }, { NULL, ANY, NULL }
};
static const struct field dependency[] = {
    { "name", TEXT, NULL },         { "version", TEXT, NULL }, { "repository", TEXT, NULL },
    { "condition", TEXT, NULL },    { "tags", TEXTS, NULL },   { "enabled", TRUTH, NULL },
    { "import-values", ANY, NULL }, { "alias", TEXT, NULL },   { NULL, ANY, NULL },
};
static const struct field chart[] = {
    { "name", TEXT, NULL },
    { "home", TEXT, NULL },
    { "sources", TEXTS, NULL },
    { "version", TEXT, NULL },
    { "description", TEXT, NULL },
    { "keywords", TEXTS, NULL },
    { "maintainers", OBJECTS, person },
    { "icon", TEXT, NULL },
    { "apiVersion", TEXT, NULL },
    { "condition", TEXT, NULL },
    { "tags", TEXT, NULL },
    { "appVersion", TEXT, NULL },
    { "deprecated", TRUTH, NULL },
    { "annotations", TEXTS_BY_NAME, NULL },
    { "kubeVersion", TEXT, NULL },
    { "dependencies", OBJECTS, dependency },
    { "type", TEXT, NULL },
    { NULL, ANY, NULL },
};
static const struct field of_index[] = {
    /* additional fields of index entries */
    { "urls", TEXTS, NULL },  { "created", TIME, NULL }, { "removed", TRUTH, NULL },
    { "digest", TEXT, NULL }, { NULL, ANY, NULL },
};

static json_t *texts_of_list(json_t *value)
{
    json_t *list = json_array(), *item;
    size_t i;

    json_array_foreach (value, i, item) {
        json_t *text = as_text(item);
        if (text)
            json_array_append_new(list, text);
    }
    return list;
}

static json_t *texts_of_map(json_t *value)
{
    json_t *map = json_object(), *item;
    const char *name;

    json_object_foreach (value, name, item) {
        json_t *text = as_text(item);
        if (text)
            json_object_set_new(map, name, text);
    }
    return map;
}

static void fields_read(json_t *ret, const json_t *object, const struct field *fields);

static json_t *objects_of(json_t *value, const struct field *fields)
{
    json_t *list = json_array(), *item;
    size_t i;

    json_array_foreach (value, i, item)
        if (json_is_object(item)) {
            json_t *object = json_object();
            fields_read(object, item, fields);
            json_array_append_new(list, object);
        }
    return list;
}

static json_t *field_of(json_t *value, const struct field *f)
{
    switch (f->kind) {
    case TEXT: return as_text(value);
    case TEXTS: return json_is_array(value) ? texts_of_list(value) : NULL;
    case TEXTS_BY_NAME: return json_is_object(value) ? texts_of_map(value) : NULL;
    case TRUTH: return is_true(value) ? json_true() : NULL;
    case TIME: return as_time(value);
    case OBJECTS: return json_is_array(value) ? objects_of(value, f->of) : NULL;
    default: return json_incref(value);
    }
}

/* Copies only known fields of the right type, because one wrong field would make the whole index
 * unreadable for Helm. */
static void fields_read(json_t *ret, const json_t *object, const struct field *fields)
{
    for (const struct field *f = fields; f->name; f++) {
        json_t *value = json_object_get(object, f->name), *field = value ? field_of(value, f) : NULL;
        if (field)
            json_object_set_new(ret, f->name, field);
    }
}

json_t *helm_entry_read(const json_t *theirs)
{
    json_t *entry = json_object();

    fields_read(entry, theirs, chart);
    fields_read(entry, theirs, of_index);
    return entry;
}

static enum err chart_check(const json_t *entry, struct why *why)
{
    const char *name = json_string_value(json_object_get(entry, "name"));
    const char *version = json_string_value(json_object_get(entry, "version"));

    if (!name || !helm_name_good(name))
        return fail(why, ERR_BAD_REQUEST, "Chart.yaml: '%.100s' is not a valid chart name", name ? name : "");
    if (!version || !helm_version_good(version))
        return fail(why, ERR_BAD_REQUEST, "Chart.yaml: '%.100s' is not a semantic version",
                    version ? version : "");
    if (!json_object_get(entry, "apiVersion"))
        return fail(why, ERR_BAD_REQUEST, "Chart.yaml: apiVersion is missing");
    return OK;
}

enum err helm_chart_read(const char *text, size_t size, json_t **ret, struct why *why)
{
    json_t *all = NULL, *entry;
    enum err e = yaml_to_json(text, size, &all, why);

    if (e)
        return e;
    entry = json_object();
    fields_read(entry, all, chart);
    json_decref(all);
    if ((e = chart_check(entry, why)))
        json_decref(entry);
    else
        *ret = entry;
    return e;
}

/* --- provenance: "files:" and then "  lib-1.0.0.tgz: sha256:…" in a clear-signed text --- */

const char *helm_prov_file(struct arena *a, const char *text, size_t size, const char **ret_sha256)
{
    const char *copy = arena_strndup(a, text, size), *at = strstr(copy, "\nfiles:"), *colon;
    size_t n;

    if (!at)
        return NULL;
    at += strlen("\nfiles:");
    at += strspn(at, " \r\n\t");
    n = strcspn(at, ":\r\n");
    colon = at + n;
    if (*colon != ':' || !n || memchr(at, '/', n))
        return NULL;
    colon += 1 + strspn(colon + 1, " ");
    if (strncmp(colon, "sha256:", 7) != 0 || strspn(colon + 7, "0123456789abcdef") != 64)
        return NULL;
    *ret_sha256 = arena_strndup(a, colon + 7, 64);
    return arena_strndup(a, at, n);
}
