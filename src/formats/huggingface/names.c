/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the names of models, revisions and files, and maps them to stored paths. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "src/formats/huggingface/hub.h"

#define WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."
#define HEX_DIGITS "0123456789abcdef"

/* The longest name, a commit and the longest path together stay below LIMIT_PATH. */
enum { NAME_BYTES_MAX = 96, REVISION_MAX = 200, PATH_BYTES_MAX = 760 };

const char *hub_after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool hub_is_git_id(const char *text)
{
    return strspn(text, HEX_DIGITS) == GIT_ID_LENGTH && !text[GIT_ID_LENGTH];
}

bool hub_is_sha256(const char *text)
{
    return strspn(text, HEX_DIGITS) == SHA256_LENGTH && !text[SHA256_LENGTH];
}

/* A name that looks like a commit would make stored paths ambiguous. */
static bool model_name_valid(const char *name)
{
    size_t length = strspn(name, WORD_CHARACTERS);

    return length > 0 && length <= NAME_BYTES_MAX && !name[length] && !strchr(".-", *name) &&
           !text_has_suffix(name, ".git") && !hub_is_git_id(name);
}

bool hub_model_read(struct arena *a, bool is_dataset, const char *id, struct hub_model *ret)
{
    char *second = text_lower(a, id);
    const char *first = strsep(&second, "/");

    if (!model_name_valid(first) || (second && !model_name_valid(second)))
        return false;
    if (strcmp(first, "api") == 0 || strcmp(first, "datasets") == 0 || strcmp(first, "spaces") == 0)
        return false;
    ret->is_dataset = is_dataset;
    ret->id = arena_strdup(a, id);
    ret->web = arena_printf(a, "%s%s", is_dataset ? HUB_DATASETS : "", id);
    ret->api = arena_printf(a, "api/%s%s", is_dataset ? HUB_DATASETS : "models/", id);
    ret->package = text_lower(a, ret->web);
    return true;
}

enum err hub_model_check_hosted(const struct hub_model *model, struct why *why)
{
    if (strchr(model->id, '/'))
        return OK;
    return fail(why, ERR_BAD_REQUEST, "'%.100s' has no namespace; use NAMESPACE/NAME", model->id);
}

bool hub_path_valid(const char *path)
{
    if (strlen(path) > PATH_BYTES_MAX || !utf8_valid(path, strlen(path)))
        return false;
    for (const char *at = path; *at; at++)
        if (iscntrl((unsigned char)*at) || *at == '\\')
            return false;
    for (const char *segment = path;; segment++) {
        size_t length = strcspn(segment, "/");
        bool is_empty_or_dots = length <= 2 && strspn(segment, ".") == length;
        bool is_git_folder = length == strlen(".git") && strncasecmp(segment, ".git", length) == 0;
        if (is_empty_or_dots || is_git_folder || length > LIMIT_PATH_SEGMENT)
            return false;
        segment += length;
        if (!*segment)
            return true;
    }
}

/* These are the main rules of git-check-ref-format(1). */
bool hub_revision_valid(const char *revision)
{
    return strlen(revision) <= REVISION_MAX && hub_path_valid(revision) && !strpbrk(revision, " ~^:?*[") &&
           !strstr(revision, "..");
}

const char *hub_stored_path(struct arena *a, const char *package, const char *commit, const char *path)
{
    return arena_printf(a, "%s/%s/%s", package, commit, path);
}

bool hub_stored_read(struct arena *a, const char *stored_path, struct hub_stored *ret)
{
    const char *dataset = hub_after(stored_path, HUB_DATASETS), *id = dataset ? dataset : stored_path;

    for (const char *slash = strchr(id, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *commit = slash + 1;
        if (strspn(commit, HEX_DIGITS) != GIT_ID_LENGTH || commit[GIT_ID_LENGTH] != '/')
            continue;
        ret->commit = arena_strndup(a, commit, GIT_ID_LENGTH);
        ret->path = commit + GIT_ID_LENGTH + 1;
        return hub_path_valid(ret->path) &&
               hub_model_read(a, dataset != NULL, arena_strndup(a, id, (size_t)(slash - id)), &ret->model);
    }
    return false;
}
