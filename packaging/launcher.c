/* SPDX-License-Identifier: Apache-2.0 */
/* bin/panterad of the portable archive: starts the real program with the archive's own dynamic linker and
 * libraries. A program names its dynamic linker by an absolute path, so it cannot do that by itself. This
 * launcher is linked statically, and needs neither a C library nor a shell on the machine. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "pantera/base/portable.h"

/* The folder above bin/. Without /proc, the kernel still tells by which path the launcher was started. */
static char *archive_folder(void)
{
    char *path = realpath("/proc/self/exe", NULL);

    if (!path) /* NOLINTNEXTLINE(performance-no-int-to-ptr): getauxval returns pointers as numbers */
        path = realpath((const char *)getauxval(AT_EXECFN), NULL);
    for (int i = 0; i < 2 && path; i++) {
        char *slash = strrchr(path, '/');
        if (slash)
            *slash = 0;
    }
    return path;
}

static char *path_in(const char *folder, const char *name)
{
    char *path;

    if (asprintf(&path, "%s/%s", folder, name) < 0)
        abort();
    return path;
}

int main(int argc, char **argv)
{
    char *folder = archive_folder();

    if (!folder || argc < 1 || strpbrk(folder, ":;$")) { /* the dynamic linker gives these a meaning */
        fputs("panterad: unpack the archive into a folder whose path does not contain ':', ';' or '$'\n",
              stderr);
        return 127;
    }
    /* The dynamic linker is called panterad, because `ps` and `top` show the name of the file that runs. */
    char *front[] = { path_in(folder, "lib/panterad"),
                      "--inhibit-cache",
                      "--library-path",
                      path_in(folder, "lib"),
                      "--argv0",
                      argv[0],
                      path_in(folder, "libexec/panterad") };
    size_t count = sizeof front / sizeof *front;
    char **arguments = calloc(count + (size_t)argc, sizeof *arguments);

    if (!arguments)
        abort();
    memcpy(arguments, front, sizeof front);
    memcpy(arguments + count, argv + 1, (size_t)argc * sizeof *argv);
    if (setenv(PORTABLE_VARIABLE, folder, 1) == 0)
        execv(arguments[0], arguments);
    fprintf(stderr, "panterad: cannot start %s: %s\n", arguments[0], strerror(errno));
    free(arguments);
    return 127;
}
