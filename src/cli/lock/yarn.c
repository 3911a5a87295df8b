/* SPDX-License-Identifier: Apache-2.0 */
/* Reads yarn.lock. Yarn 1 ("classic") has its own syntax, and later releases ("Berry") write YAML. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/lock/lock.h"

#define NPM "npm:"

/* --- Yarn 1: an unindented line has the requested ranges, and its fields follow ---
 *
 *     "@scope/lib@^1.0.0", "@scope/lib@^1.2.0":
 *       version "1.2.3"
 *       resolved "https://registry.yarnpkg.com/@scope/lib/-/lib-1.2.3.tgz#SHA1" */

struct yarn_block {
    const char *request; /* the first one; NULL: no block has begun */
    const char *version, *resolved;
};

/* Returns NULL if a quote is not closed. */
static const char *word_read(struct arena *a, const char *text)
{
    text += strspn(text, " ");
    if (*text != '"')
        return arena_strndup(a, text, strcspn(text, ", "));
    const char *end = strchr(text + 1, '"');
    return end ? arena_strndup(a, text + 1, (size_t)(end - text - 1)) : NULL;
}

static void block_add(struct lock_file *lock, const struct yarn_block *block)
{
    const char *name, *range;

    if (!block->request)
        return;
    range = lock_npm_split(lock->arena, block->request, &name);
    if (!*block->version)
        lock->incomplete = name;
    if (strncmp(range, NPM, strlen(NPM)) == 0) /* ALIAS@npm:NAME@RANGE */
        range = lock_npm_split(lock->arena, range + strlen(NPM), &name);
    const char *address = strpbrk(range, ":/") ? range : NULL;
    lock_npm_add(lock, name, block->version, block->resolved ? block->resolved : address);
}

/* False: the line is not valid. */
static bool line_read(struct lock_file *lock, struct yarn_block *block, const char *line)
{
    struct arena *a = lock->arena;
    size_t indent = strspn(line, " ");
    const char *text = typed_trim(a, line);

    if (!*text || *text == '#')
        return true;
    if (indent == 0) {
        const char *requests = text_without_suffix(a, text, ":");
        block_add(lock, block);
        *block = (struct yarn_block){ .request = requests ? word_read(a, requests) : NULL, .version = "" };
        return block->request != NULL;
    }
    const char *key = word_read(a, text), *blank = strchr(text, ' ');
    const char *value = blank ? word_read(a, blank) : "";
    if (!block->request || !key || !value || indent % 2 != 0)
        return false;
    if (indent == 2 && strcmp(key, "version") == 0)
        block->version = value;
    else if (indent == 2 && strcmp(key, "resolved") == 0)
        block->resolved = value;
    return true;
}

enum err lock_yarn_classic_read(struct lock_file *lock, const char *text, struct why *why)
{
    struct yarn_block block = { 0 };
    char *rest = arena_strdup(lock->arena, text);

    for (unsigned number = 1; rest; number++)
        if (!line_read(lock, &block, strsep(&rest, "\n")))
            return fail(why, ERR_BAD_REQUEST, "line %u: expected a package or one of its fields", number);
    block_add(lock, &block);
    return OK;
}

/* --- Berry: each entry has `resolution: "NAME@PROTOCOL:REFERENCE"` --- */

static void resolution_add(struct lock_file *lock, const char *resolution, const char *version)
{
    struct arena *a = lock->arena;
    const char *name, *reference = lock_npm_split(a, resolution, &name);

    if (strncmp(reference, "patch:", strlen("patch:")) == 0) /* The original has its own entry. */
        return;
    if (strncmp(reference, NPM, strlen(NPM)) != 0) {
        lock_add(lock, (struct lock_entry){ lock_source_of(reference), "npm", name, version });
        return;
    }
    const char *parameters = strstr(reference, "::");
    reference += strlen(NPM);
    lock_npm_add(lock, name, arena_strndup(a, reference, strcspn(reference, ":")),
                 parameters ? query_get(a, parameters + strlen("::"), "__archiveUrl") : NULL);
}

/* The key has the requests, whose names can be aliases. */
static void names_note(struct lock_file *lock, const char *key, const json_t *entry)
{
    const json_t *range;
    const char *name;

    for (char *rest = arena_strdup(lock->arena, key); rest;) {
        lock_npm_split(lock->arena, typed_trim(lock->arena, strsep(&rest, ",")), &name);
        json_object_set_new(lock->names, name, json_null());
    }
    json_object_foreach (json_object_get(entry, "dependencies"), name, range)
        lock_require(lock, name);
}

enum err lock_yarn_berry_read(struct lock_file *lock, const char *text, struct why *why)
{
    json_t *documents, *entry;
    const char *key;
    enum err e = lock_yaml_read(lock->arena, text, &documents, why);

    if (e != OK)
        return e;
    json_object_foreach (json_array_get(documents, 0), key, entry) {
        if (strcmp(key, "__metadata") == 0)
            continue;
        if (!json_string_at(entry, "resolution") || !json_string_at(entry, "linkType")) /* the last field */
            return fail(why, ERR_BAD_REQUEST, "the entry '%.100s' is incomplete", key);
        resolution_add(lock, json_get_text(entry, "resolution"), json_get_text(entry, "version"));
        names_note(lock, key, entry);
    }
    return lock->count ? OK : fail(why, ERR_BAD_REQUEST, "it has no entry, not even the project's own");
}
