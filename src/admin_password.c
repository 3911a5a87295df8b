/* SPDX-License-Identifier: Apache-2.0 */
/* The first password of the administrator (admin_password.h). */
#include "src/admin_password.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/arena.h"
#include "pantera/base/log.h"

static const char *file_path(struct arena *a, const struct config *config)
{
    return arena_printf(a, "%s/admin-password", config->home);
}

void admin_password_discard(const struct config *config)
{
    struct arena a;

    arena_init(&a);
    (void)unlink(file_path(&a, config));
    arena_release(&a);
}

/* False: see errno. */
static bool file_write(const char *path, const char *password)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    bool is_written = dprintf(fd, "%s\n", password) > 0 && fsync(fd) == 0;
    return close(fd) == 0 && is_written;
}

void admin_password_deliver(const struct config *config, const char *password)
{
    const char *user = config->user_name ? config->user_name : "admin";
    struct arena a;

    arena_init(&a);
    const char *path = file_path(&a, config);
    admin_password_discard(config);
    /* The image has no program that prints a file. */
    const char *advice = config->is_in_container ? "or run `panterad --reset-admin` in this container"
                                                 : "delete the file after you have signed in";
    if (isatty(STDERR_FILENO) && !config->is_in_container)
        log_say("admin password: %s   (user %s; shown this once)\n", password, user);
    else if (file_write(path, password))
        log_say("admin password is in %s   (user %s; %s)\n", path, user, advice);
    else
        log_error("main",
                  "cannot write the password of '%s' to %s: %s. Run `panterad --reset-admin` for a new one",
                  user, path, strerror(errno));
    arena_release(&a);
}
