/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the fields of request bodies. Nothing is copied from a body into a record or a manifest without
 * passing one of these functions. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"

enum { TEXT_BYTES_MAX = 1024 };
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* --- single values --- */

void input_allow(struct flow *f, const json_t *object, const char *known_fields)
{
    const char *words = flow_printf(f, " %s ", known_fields), *key;
    const json_t *value;

    json_object_foreach ((json_t *)object, key, value)
        if (strchr(key, ' ') || !strstr(words, flow_printf(f, " %s ", key)))
            flow_error(f, ERR_BAD_REQUEST, "unknown field '%.40s'; valid fields are: %s", key, known_fields);
}

json_t *input_value(struct flow *f, const json_t *object, const char *key, json_type type)
{
    static const char *const descriptions[] = {
        [JSON_OBJECT] = "an object",   [JSON_ARRAY] = "an array",     [JSON_STRING] = "a string",
        [JSON_INTEGER] = "an integer", [JSON_TRUE] = "true or false",
    };
    json_t *value = json_object_get(object, key);

    if (!value || json_is_null(value))
        return NULL;
    if (json_typeof(value) == type || (type == JSON_TRUE && json_is_false(value)))
        return value;
    flow_error(f, ERR_BAD_REQUEST, "'%s' must be %s", key, descriptions[type]);
    return NULL;
}

static bool has_control_characters(const char *text)
{
    for (const unsigned char *c = (const unsigned char *)text; *c; c++)
        if (*c < ' ' || *c == 0x7f)
            return true;
    return false;
}

const char *input_text(struct flow *f, const json_t *object, const char *key, const char *fallback)
{
    const char *text = json_string_value(input_value(f, object, key, JSON_STRING));

    if (!text || !*text)
        text = fallback;
    if (!text)
        flow_error(f, ERR_BAD_REQUEST, "'%s' is required", key);
    else if (strlen(text) > TEXT_BYTES_MAX || has_control_characters(text))
        flow_error(f, ERR_BAD_REQUEST, "'%s' must be one line of at most %d bytes", key, TEXT_BYTES_MAX);
    else
        return text;
    return "";
}

int64_t input_number(struct flow *f, const json_t *object, const char *key, int64_t fallback, int64_t min,
                     int64_t max)
{
    const json_t *value = input_value(f, object, key, JSON_INTEGER);
    int64_t number = value ? json_integer_value(value) : fallback;

    if (!value && fallback == REQUIRED)
        flow_error(f, ERR_BAD_REQUEST, "'%s' is required", key);
    else if (value && (number < min || number > max))
        flow_error(f, ERR_BAD_REQUEST, "'%s' must be between %lld and %lld", key, (long long)min,
                   (long long)max);
    return number;
}

const char *input_name(struct flow *f, const json_t *object)
{
    const char *name = input_text(f, object, "name", NULL);

    if (!name_is_valid(name))
        flow_error(
            f, ERR_BAD_REQUEST,
            "'name' must have at most 40 lowercase letters, digits and dashes, begin with a letter, and "
            "not end with a dash");
    return name;
}

void input_check_identity(struct flow *f)
{
    if (strcmp(input_text(f, f->input, "id", id_of(f)), id_of(f)) != 0 ||
        strcmp(input_text(f, f->input, "name", f->name), f->name) != 0 ||
        strcmp(input_text(f, f->input, "project_id", f->project), f->project) != 0)
        flow_error(f, ERR_BAD_REQUEST, "'id', 'project_id' and 'name' must match %s, and cannot be changed",
                   id_of(f));
}

/* --- sources --- */

const char *input_path(struct flow *f, const json_t *object, const char *key, const char *fallback)
{
    const char *path = input_text(f, object, key, fallback);

    if (*path == '/' || *path == '-' || strstr(flow_printf(f, "/%s/", path), "/../"))
        flow_error(f, ERR_BAD_REQUEST, "'%s' must be a relative path without '..'", key);
    return path;
}

/* Git also knows local paths and transports that run commands. */
static bool git_url_is_valid(const char *url)
{
    static const char *const schemes[] = { "https://", "http://", "ssh://" };
    size_t user = strspn(url, ALPHANUMERIC "._");

    if (url[strspn(url, ALPHANUMERIC "-._~:/@%+")])
        return false;
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        if (strncmp(url, schemes[i], strlen(schemes[i])) == 0)
            return strspn(url + strlen(schemes[i]), ALPHANUMERIC) > 0;
    return user && url[user] == '@' && strspn(url + user + 1, ALPHANUMERIC) && strchr(url, ':');
}

void git_source_check(struct flow *f, const char *repo_url, const char *git_ref)
{
    const char *credentials;

    url_without_credentials(&f->scratch, repo_url, &credentials);
    if (!git_url_is_valid(repo_url))
        flow_error(f, ERR_BAD_REQUEST, "'repo_url' must look like https://HOST/PATH or git@HOST:PATH");
    else if (credentials && url_is_web(repo_url))
        flow_error(f, ERR_BAD_REQUEST,
                   "'repo_url' must not contain credentials, because project viewers can see the URL; use "
                   "SSH with a deploy key");
    if (*git_ref == '-' || *git_ref == '+' || git_ref[strspn(git_ref, ALPHANUMERIC "-._/+@")])
        flow_error(f, ERR_BAD_REQUEST, "'git_ref' must be a branch, a tag or a commit");
}

static json_t *git_source_read(struct flow *f, const json_t *source)
{
    const char *repo_url = input_text(f, source, "repo_url", NULL);
    const char *git_ref = input_text(f, source, "git_ref", NULL);
    const char *credential = input_text(f, source, "credential", "");

    input_allow(f, source, "type repo_url git_ref dockerfile_path context_path credential");
    git_source_check(f, repo_url, git_ref);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s?}", "type", "git", "repo_url", repo_url, "git_ref",
                     git_ref, "dockerfile_path", input_path(f, source, "dockerfile_path", "Dockerfile"),
                     "context_path", input_path(f, source, "context_path", "."), "credential",
                     *credential ? credential : NULL);
}

static json_t *image_source_read(struct flow *f, const json_t *source)
{
    const char *registry = input_text(f, source, "registry_id", "");
    const char *reference = input_text(f, source, "image_ref", "");
    const char *image = input_text(f, source, "image", "");

    input_allow(f, source, "type image registry_id image_ref credential");
    if (input_value(f, source, "credential", JSON_STRING))
        flow_error(
            f, ERR_BAD_REQUEST,
            "'credential' is not supported for images; add a registry to the project and set 'registry_id'");
    if (*image ? *registry || *reference : !*registry || !*reference)
        flow_error(f, ERR_BAD_REQUEST, "'source' requires either 'image', or 'registry_id' and 'image_ref'");
    return json_pack("{s:s, s:s, s:n, s:s?, s:s?}", "type", "external_image", "image", image, "credential",
                     "registry_id", *registry ? registry : NULL, "image_ref", *reference ? reference : NULL);
}

json_t *input_source(struct flow *f, const json_t *object)
{
    const json_t *source = input_value(f, object, "source", JSON_OBJECT);
    const char *type = text_at(source, "type");

    if (strcmp(type, "git") == 0)
        return flow_json(f, git_source_read(f, source));
    if (strcmp(type, "external_image") == 0) {
        json_t *read = flow_json(f, image_source_read(f, source));
        image_of_source(f, read);
        return read;
    }
    if (strcmp(type, "upload") != 0)
        flow_error(f, ERR_BAD_REQUEST, "'source' requires a 'type': external_image, git or upload");
    input_allow(f, source, "type");
    return flow_json(f, json_pack("{s:s}", "type", "upload"));
}
