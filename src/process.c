/* SPDX-License-Identifier: Apache-2.0 */
/* Settings of the process: file permissions, signals, limits, the lock of the data folder, and
 * messages to the program that supervises it. */
#include "src/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <malloc.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/meta.h"

enum { FOR_OTHERS = 077 };
/* jansson needs about 600 KiB to write the deepest stored value. Only the used part takes memory. */
#define STACK_BYTES MIB(8)

/* Opens missing standard descriptors. Otherwise the next file that is opened could become
 * descriptor 1 and receive the log. */
static void open_standard_descriptors(void)
{
    int fd;
    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd > STDERR_FILENO)
        close(fd);
}

/* Gives every thread the same stack, whatever `ulimit -s` says. The resource limit applies to the main thread
 * and to the sandbox's processes. */
static void stacks_prepare(void)
{
    pthread_attr_t attributes;
    struct rlimit limit;

    check(pthread_attr_init(&attributes) == 0 && pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0 &&
          pthread_setattr_default_np(&attributes) == 0);
    pthread_attr_destroy(&attributes);
    if (getrlimit(RLIMIT_STACK, &limit) == 0 && limit.rlim_cur < STACK_BYTES) {
        limit.rlim_cur = limit.rlim_max < STACK_BYTES ? limit.rlim_max : STACK_BYTES;
        setrlimit(RLIMIT_STACK, &limit);
    }
}

void process_prepare(void)
{
    static const int harmless[] = { SIGHUP,    SIGUSR1, SIGUSR2, SIGPIPE, SIGALRM,
                                    SIGVTALRM, SIGPROF, SIGIO,   SIGPWR,  SIGXFSZ };
    json_prepare();
    stacks_prepare();
    umask(FOR_OTHERS);
    open_standard_descriptors();
    for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
        signal(harmless[i], SIG_IGN);
    for (int number = SIGRTMIN; number <= SIGRTMAX; number++)
        signal(number, SIG_IGN);
}

/* Returns freed memory to the system. By default, glibc keeps large freed blocks, such as argon2's
 * 19 MiB, and gives every thread its own arena. */
static void bound_memory(void)
{
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    mallopt(M_TRIM_THRESHOLD, 1 << 20);
    mallopt(M_ARENA_MAX, 4);
}

void process_limits(bool core_dumps)
{
    static const struct rlimit none = { 0, 0 };
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    if (!core_dumps) { /* needs both calls, because a core_pattern that is a pipe ignores the limit */
        setrlimit(RLIMIT_CORE, &none);
        prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    }
    prctl(PR_SET_NAME, "panterad"); /* a node that has executed itself again would be called "exe" */
    bound_memory();
    setenv("UV_THREADPOOL_SIZE", "8", 0); /* enough that raft's disk writes never wait for DNS lookups */
}

unsigned process_descriptors(void)
{
    enum { MOST = 1 << 20 };
    struct rlimit files;
    return getrlimit(RLIMIT_NOFILE, &files) || files.rlim_cur > MOST ? MOST : (unsigned)files.rlim_cur;
}

/* One datagram to the socket that NOTIFY_SOCKET names, as in sd_notify(3). These lines replace
 * libsystemd, which would bring more libraries along. */
void process_notify(const char *lines)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    size_t length = path ? strlen(path) : 0;
    if (length < 2 || length >= sizeof to.sun_path || (*path != '/' && *path != '@'))
        return;
    memcpy(to.sun_path, path, length);
    if (*path == '@') /* a name in the abstract namespace begins with a null byte */
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || sendto(fd, lines, strlen(lines), MSG_NOSIGNAL, (struct sockaddr *)&to,
                         (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length)) < 0)
        log_warn("main", "cannot notify the supervisor at '%s': %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
}

/* --- the data folder --- */

static DIR *list(int home)
{
    int copy = openat(home, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return copy >= 0 ? fdopendir(copy) : NULL; /* closedir closes the copy */
}

static struct dirent *next_entry(DIR *dir)
{
    struct dirent *e;
    do
        e = readdir(dir);
    while (e && (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0));
    return e;
}

/* The folder is empty, or a node has used it before. */
static bool is_data_folder(int home)
{
    DIR *dir = list(home);
    bool empty = dir != NULL, used = false;
    for (struct dirent *e; dir && (e = next_entry(dir));) {
        used = used || strcmp(e->d_name, "lock") == 0;
        empty = empty && strcmp(e->d_name, "lost+found") == 0;
    }
    if (dir)
        closedir(dir);
    return empty || used;
}

/* Removes other users' access to our files in a folder that belongs to another user, such as the
 * root of a mounted volume. */
static void close_our_files(int home)
{
    DIR *dir = list(home);
    struct stat s;
    for (struct dirent *e; dir && (e = next_entry(dir));)
        if (fstatat(home, e->d_name, &s, AT_SYMLINK_NOFOLLOW) == 0 && s.st_uid == geteuid() &&
            (S_ISREG(s.st_mode) || S_ISDIR(s.st_mode)) && (s.st_mode & FOR_OTHERS) &&
            fchmodat(home, e->d_name, s.st_mode & 0700, 0))
            log_warn("main", "other users can read '%s' in the data folder: %s", e->d_name, strerror(errno));
    if (dir)
        closedir(dir);
}

static enum err keep_others_out(int home, const char *path, struct why *why)
{
    struct stat s;
    if (fstat(home, &s))
        return fail(why, ERR_IO, "cannot access the data folder '%.150s': %s", path, strerror(errno));
    if ((s.st_mode & FOR_OTHERS) == 0)
        return OK;
    if (!is_data_folder(home))
        return fail(why, ERR_BAD_REQUEST,
                    "other users can read '%.120s' (mode %03o), which also contains unrelated files; give "
                    "meta.home its own folder, or run chmod 700",
                    path, (unsigned)s.st_mode & 0777);
    if (fchmod(home, s.st_mode & 07777 & ~FOR_OTHERS))
        close_our_files(home);
    else
        log_warn("main",
                 "the data folder '%s' was readable by other users (mode %03o); access is now restricted to "
                 "this user",
                 path, (unsigned)s.st_mode & 0777);
    return OK;
}

enum err process_claim(const char *home, struct why *why)
{
    if (mkdir(home, 0700) && errno != EEXIST)
        return fail(why, ERR_IO, "cannot create the data folder '%.150s': %s", home, strerror(errno));
    int dir = open(home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return fail(why, ERR_IO, "cannot open the data folder '%.150s': %s", home, strerror(errno));
    enum err e = keep_others_out(dir, home, why);
    int lock = e ? -1 : openat(dir, "lock", O_WRONLY | O_CREAT | O_CLOEXEC, 0600); /* held for ever */
    close(dir);
    if (e || (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0))
        return e;
    e = fail(why, ERR_IO, "the data folder '%.150s' is in use or cannot be locked: %s", home,
             strerror(errno));
    if (lock >= 0)
        close(lock);
    return e;
}

bool process_become(uid_t user, gid_t group)
{
    const struct passwd *account = getpwuid(user);
    int status = account ? initgroups(account->pw_name, group) : setgroups(0, NULL);

    return status == 0 && setgid(group) == 0 && setuid(user) == 0;
}

bool process_runs_in(const char *home)
{
    char path[4096];

    snprintf(path, sizeof path, "%s/lock", home);
    int lock = open(path, O_RDONLY | O_CLOEXEC);
    if (lock < 0)
        return false;
    bool is_held = flock(lock, LOCK_SH | LOCK_NB) != 0;
    close(lock);
    return is_held;
}

#define SINGLE_PORT_FILE "single-port"

static bool folder_contains(const char *home, const char *name)
{
    char path[4096];

    snprintf(path, sizeof path, "%s/%s", home, name);
    return access(path, F_OK) == 0;
}

enum err process_single_port(const char *home, bool if_new, bool *ret, struct why *why)
{
    char path[4096];

    *ret = folder_contains(home, SINGLE_PORT_FILE);
    if (*ret || !if_new || folder_contains(home, "node.json") || folder_contains(home, META_FILE))
        return OK;
    snprintf(path, sizeof path, "%s/" SINGLE_PORT_FILE, home);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(why, ERR_IO, "cannot create '%.150s': %s", path, strerror(errno));
    close(fd);
    *ret = true;
    return OK;
}
