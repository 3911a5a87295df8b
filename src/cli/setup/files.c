/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, reads, copies and replaces the configuration files of clients. */
#include "src/cli/setup/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

enum { FILE_MAX = 1 << 20, SECRET_MODE = 0600, PUBLIC_MODE = 0644 };

/* --- finding --- */

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

static const char *below_home(struct arena *a, const char *path)
{
    if (strncmp(path, "~/", 2) != 0 || !variable("HOME"))
        return path;
    return arena_printf(a, "%s%s", variable("HOME"), path + 1);
}

const char *setup_path_expand(struct arena *a, const char *path)
{
    static const char config[] = "~/.config/";
    const char *moved = variable("XDG_CONFIG_HOME");

    if (moved && *moved == '/' && strncmp(path, config, strlen(config)) == 0)
        return arena_printf(a, "%s/%s", moved, path + strlen(config));
    return below_home(a, path);
}

/* One of `elsewhere`, as the schema SetupStep describes it. NULL: it does not apply. */
static const char *place_try(struct arena *a, const char *place, const char *file_name)
{
    const char *if_present = text_without_suffix(a, place, "?"), *path = if_present ? if_present : place;
    bool must_exist = if_present || *place != '$';

    if (*path == '$') {
        size_t length = strcspn(path, "/");
        const char *value = variable(arena_strndup(a, path + 1, length - 1));
        if (!value)
            return NULL;
        path = arena_printf(a, "%s%s", value, path + length);
    }
    path = setup_path_expand(a, path);
    if (must_exist && access(path, F_OK) != 0)
        return NULL;
    return text_has_suffix(place, "/") ? arena_printf(a, "%s%s", path, file_name) : path;
}

const char *setup_file_find(struct arena *a, const json_t *step)
{
    const char *usual = json_get_text(step, "path"), *path = NULL;
    const json_t *place;
    size_t i;

    json_array_foreach (json_object_get(step, "elsewhere"), i, place)
        if (!path && json_is_string(place))
            path = place_try(a, json_string_value(place), path_file_name(usual));
    if (!path)
        path = setup_path_expand(a, usual);
    if (*path == '/')
        return path;
    cli_say("invalid configuration file path '%s'; HOME and the package client's environment variables must "
            "contain absolute paths",
            path);
    return NULL;
}

/* --- reading --- */

/* Many collections of dotfiles use links. */
static const char *link_target(struct arena *a, const char *path)
{
    char *real = realpath(path, NULL);

    path = real ? arena_strdup(a, real) : path;
    free(real);
    return path;
}

/* True if the nearest folder that exists above the file accepts new files. */
static bool folder_is_writable(struct arena *a, const char *path)
{
    char *folder = arena_strdup(a, path);

    for (char *slash; (slash = strrchr(folder, '/')) && slash != folder;) {
        *slash = 0;
        if (access(folder, F_OK) == 0)
            return access(folder, W_OK) == 0;
    }
    return access("/", W_OK) == 0;
}

/* NULL: the file can be replaced, or is missing and can be made. */
static const char *obstacle(struct arena *a, const char *path)
{
    struct stat about;
    bool exists = stat(path, &about) == 0;

    if (!exists && errno != ENOENT)
        return strerror(errno);
    if (!exists && lstat(path, &about) == 0)
        return "it is a link to a missing file";
    if (exists && !S_ISREG(about.st_mode))
        return "it is not a regular file";
    if (exists && !(about.st_mode & S_IWUSR))
        return "it is read-only";
    if (!folder_is_writable(a, path) || !folder_is_writable(a, link_target(a, path)))
        return "you do not have permission to write to its folder";
    return NULL;
}

bool setup_file_can_change(struct arena *a, const char *path)
{
    const char *problem = obstacle(a, path);

    if (problem)
        cli_say_tamed("%s was not changed: %s", path, problem);
    return !problem;
}

const char *setup_file_read(struct arena *a, const char *path)
{
    const char *problem = obstacle(a, path);
    FILE *file = problem ? NULL : fopen(path, "re");
    char *text = NULL;

    if (!problem && !file && errno == ENOENT)
        return "";
    if (file) {
        text = arena_alloc(a, FILE_MAX + 1);
        size_t size = fread(text, 1, FILE_MAX, file);
        text[size] = 0;
        if (ferror(file))
            problem = "it cannot be read";
        else if (fgetc(file) != EOF)
            problem = "it is larger than 1 MiB";
        else if (strlen(text) != size)
            problem = "it is not UTF-8 text; it may be UTF-16";
        (void)fclose(file);
    }
    if (text && !problem)
        return text;
    cli_say("%s was not changed: %s", path, problem ? problem : strerror(errno));
    return NULL;
}

/* --- writing --- */

/* Fills and closes a new file, which gets the owner of `like` if that exists: under sudo it is not ours. */
static bool fill(int fd, const char *text, const char *like)
{
    size_t size = strlen(text);
    struct stat about;
    bool good =
        stat(like, &about) != 0 || about.st_uid == geteuid() || fchown(fd, about.st_uid, about.st_gid) == 0;

    good = good && write(fd, text, size) == (ssize_t)size && fsync(fd) == 0;
    return close(fd) == 0 && good;
}

const char *setup_file_keep(struct arena *a, const char *path, const char *text)
{
    const char *copy;
    unsigned number = 0;
    int fd;

    do { /* apt and the other clients that read whole folders skip *.bak */
        copy = arena_printf(a, "%s.pantera-%u.bak", path, ++number);
        fd = open(copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, SECRET_MODE);
    } while (fd < 0 && errno == EEXIST);
    if (fd < 0 || !fill(fd, text, path)) {
        cli_say("%s: %s", copy, strerror(errno));
        return NULL;
    }
    return copy;
}

bool setup_file_write(struct arena *a, const char *path, const char *text, bool secret)
{
    const char *target = link_target(a, path);
    char *next = arena_printf(a, "%s.XXXXXX", target);
    struct stat about;
    mode_t mode = secret ? SECRET_MODE : stat(target, &about) == 0 ? about.st_mode & 0777 : PUBLIC_MODE;
    int fd;

    cli_folders_make(a, target);
    fd = mkstemp(next);
    if (fd >= 0 && fill(fd, text, target) && chmod(next, mode) == 0 && rename(next, target) == 0)
        return true;
    cli_say("%s: %s", path, strerror(errno));
    if (fd >= 0)
        (void)unlink(next);
    return false;
}

/* --- our own notes --- */

json_t *setup_notes_read(struct arena *a, const char *path)
{
    json_t *notes = json_in(a, json_load_file(setup_path_expand(a, path), 0, NULL));

    return json_is_object(notes) ? notes : json_in(a, json_object());
}

bool setup_notes_write(struct arena *a, const char *path, json_t *notes)
{
    const char *expanded = setup_path_expand(a, path);

    if (*expanded == '/')
        return setup_file_write(a, expanded, json_text(a, json_incref(notes)), true);
    cli_say("cannot write %s, because HOME is not set", path);
    return false;
}

json_t *setup_keys(json_t *object)
{
    json_t *keys = json_array(), *unused;
    const char *key;

    json_object_foreach (object, key, unused)
        json_array_append_new(keys, json_string(key));
    return keys;
}
