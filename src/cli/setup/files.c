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

static const char *below_home(struct cli *cli, const char *path)
{
    if (strncmp(path, "~/", 2) != 0 || !variable("HOME"))
        return path;
    return arena_printf(&cli->arena, "%s%s", variable("HOME"), path + 1);
}

const char *setup_path_expand(struct cli *cli, const char *path)
{
    static const char config[] = "~/.config/";
    const char *moved = variable("XDG_CONFIG_HOME");

    if (moved && *moved == '/' && strncmp(path, config, strlen(config)) == 0)
        return arena_printf(&cli->arena, "%s/%s", moved, path + strlen(config));
    return below_home(cli, path);
}

/* One of `elsewhere`, as the schema SetupStep describes it. NULL: it does not apply. */
static const char *place_try(struct cli *cli, const char *place, const char *file_name)
{
    struct arena *a = &cli->arena;
    const char *if_present = text_without_suffix(a, place, "?"), *path = if_present ? if_present : place;
    bool must_exist = if_present || *place != '$';

    if (*path == '$') {
        size_t length = strcspn(path, "/");
        const char *value = variable(arena_strndup(a, path + 1, length - 1));
        if (!value)
            return NULL;
        path = arena_printf(a, "%s%s", value, path + length);
    }
    path = setup_path_expand(cli, path);
    if (must_exist && access(path, F_OK) != 0)
        return NULL;
    return text_has_suffix(place, "/") ? arena_printf(a, "%s%s", path, file_name) : path;
}

const char *setup_file_find(struct cli *cli, const json_t *step)
{
    const char *usual = json_get_text(step, "path"), *path = NULL;
    const json_t *place;
    size_t i;

    json_array_foreach (json_object_get(step, "elsewhere"), i, place)
        if (!path && json_is_string(place))
            path = place_try(cli, json_string_value(place), path_file_name(usual));
    if (!path)
        path = setup_path_expand(cli, usual);
    if (*path == '/')
        return path;
    cli_say("the client's file would be '%s'; HOME and the client's variables must be absolute paths", path);
    return NULL;
}

/* --- reading --- */

/* Many collections of dotfiles use links. */
static const char *link_target(struct cli *cli, const char *path)
{
    char *real = realpath(path, NULL);

    path = real ? arena_strdup(&cli->arena, real) : path;
    free(real);
    return path;
}

/* True if the nearest folder that exists above the file accepts new files. */
static bool folder_is_writable(struct cli *cli, const char *path)
{
    char *folder = arena_strdup(&cli->arena, path);

    for (char *slash; (slash = strrchr(folder, '/')) && slash != folder;) {
        *slash = 0;
        if (access(folder, F_OK) == 0)
            return access(folder, W_OK) == 0;
    }
    return access("/", W_OK) == 0;
}

/* NULL: the file can be replaced, or is missing and can be made. */
static const char *obstacle(struct cli *cli, const char *path)
{
    struct stat about;
    bool exists = stat(path, &about) == 0;

    if (!exists && errno != ENOENT)
        return strerror(errno);
    if (!exists && lstat(path, &about) == 0)
        return "it is a link to a missing file";
    if (exists && !S_ISREG(about.st_mode))
        return "it is not a regular file";
    if (exists && about.st_size > FILE_MAX)
        return "it is larger than 1 MiB";
    if (exists && !(about.st_mode & S_IWUSR))
        return "it is read-only";
    if (!folder_is_writable(cli, path) || !folder_is_writable(cli, link_target(cli, path)))
        return "you are not allowed to write in its folder";
    return NULL;
}

const char *setup_file_read(struct cli *cli, const char *path)
{
    const char *problem = obstacle(cli, path);
    FILE *file = problem ? NULL : fopen(path, "re");
    char *text = NULL;

    if (!problem && !file && errno == ENOENT)
        return "";
    if (file) {
        text = arena_alloc(&cli->arena, FILE_MAX + 1);
        size_t size = fread(text, 1, FILE_MAX, file);
        text[size] = 0;
        if (ferror(file))
            problem = "it cannot be read";
        else if (strlen(text) != size)
            problem = "it is not a text in UTF-8; it may be UTF-16";
        (void)fclose(file);
    }
    if (text && !problem)
        return text;
    cli_say("%s is left as it is: %s", path, problem ? problem : strerror(errno));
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

bool setup_file_keep(struct cli *cli, const char *path, const char *text)
{
    const char *copy;
    unsigned number = 0;
    int fd;

    do { /* apt and the other clients that read whole folders skip *.bak */
        copy = arena_printf(&cli->arena, "%s.pantera-%u.bak", path, ++number);
        fd = open(copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, SECRET_MODE);
    } while (fd < 0 && errno == EEXIST);
    if (fd < 0 || !fill(fd, text, path)) {
        cli_say("%s: %s", copy, strerror(errno));
        return false;
    }
    printf("kept the old file as %s\n", copy);
    return true;
}

bool setup_file_write(struct cli *cli, const char *path, const char *text, bool secret)
{
    const char *target = link_target(cli, path);
    char *next = arena_printf(&cli->arena, "%s.XXXXXX", target);
    struct stat about;
    mode_t mode = secret ? SECRET_MODE : stat(target, &about) == 0 ? about.st_mode & 0777 : PUBLIC_MODE;
    int fd;

    cli_folders_make(cli, target);
    fd = mkstemp(next);
    if (fd >= 0 && fill(fd, text, target) && chmod(next, mode) == 0 && rename(next, target) == 0)
        return true;
    cli_say("%s: %s", path, strerror(errno));
    if (fd >= 0)
        (void)unlink(next);
    return false;
}
