/* SPDX-License-Identifier: Apache-2.0 */
/* Some files have one token for all repositories of a host, so a new token must also cover the
 * repositories that were set up before. The notes say which those are, and have no secrets:
 *
 *     {HOST: {PATH OF THE CLIENT'S FILE: {REPOSITORY: SCOPE}}} */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/setup/files.h"

#define NOTES "~/.config/pantera/setup.json"

static void scope_add(json_t *scope, json_t *more)
{
    const char *repository;
    json_t *actions;

    /* The longer list has the shorter one: "read", or "read" and "write". */
    json_object_foreach (more, repository, actions)
        if (json_array_size(actions) > json_array_size(json_object_get(scope, repository)))
            json_object_set(scope, repository, actions);
}

void setup_scope_widen(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                       json_t *scope)
{
    const json_t *files = json_object_get(setup_notes_read(&cli->arena, NOTES), host);
    json_t *unused, *earlier;
    const char *path, *other;

    json_object_foreach ((json_t *)paths, path, unused)
        json_object_foreach (json_object_get(files, path), other, earlier)
            if (strcmp(other, repository) != 0)
                scope_add(scope, earlier);
}

bool setup_scope_is_known(struct cli *cli, const char *host, const char *path)
{
    return json_object_get(json_object_get(setup_notes_read(&cli->arena, NOTES), host), path) != NULL;
}

static json_t *object_in(json_t *parent, const char *key)
{
    if (!json_is_object(json_object_get(parent, key)))
        json_object_set_new(parent, key, json_object());
    return json_object_get(parent, key);
}

bool setup_scope_remember(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                          const json_t *scope)
{
    json_t *notes = setup_notes_read(&cli->arena, NOTES), *unused;
    const char *path;

    if (!json_object_size(paths))
        return true;
    json_object_foreach ((json_t *)paths, path, unused)
        json_object_set_new(object_in(object_in(notes, host), path), repository, json_deep_copy(scope));
    return setup_notes_write(&cli->arena, NOTES, notes);
}

void setup_scope_forget(struct arena *a, const char *host, const char *path, const char *repository)
{
    json_t *notes = setup_notes_read(a, NOTES);

    if (json_object_del(json_object_get(json_object_get(notes, host), path), repository) == 0)
        (void)setup_notes_write(a, NOTES, notes);
}
