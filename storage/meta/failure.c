/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the process after an error of SQLite. Tells a damaged replica, which a copy can replace, from a full
 * disk or a defect of the program, which a copy would not cure. */
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/crash.h"
#include "pantera/base/disk.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/scrub.h"
#include "storage/meta/internal.h"

static void (*_Atomic damage_handler)(const char *dir);
static const char *(*damage_advice)(void);
static _Thread_local bool expects_fit;

/* Another program can fill the volume between two measurements, and SQLite cannot repeat a failed COMMIT. */
static ssize_t pwrite_with_reserve(int fd, const void *data, size_t size, off_t offset)
{
    ssize_t written = pwrite(fd, data, size, offset);

    if (written >= 0 || errno != ENOSPC)
        return written;
    disk_home_is_full();
    return pwrite(fd, data, size, offset);
}

static void pwrite_replace(void)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find("unix");

    /* SQLite's build decides which of the two it calls. */
    vfs->xSetSystemCall(vfs, "pwrite", (sqlite3_syscall_ptr)pwrite_with_reserve);
    vfs->xSetSystemCall(vfs, "pwrite64", (sqlite3_syscall_ptr)pwrite_with_reserve);
}

void connections_use_reserve(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, pwrite_replace);
}

void meta_on_damage(void (*handler)(const char *dir))
{
    atomic_store(&damage_handler, handler);
}

void meta_set_damage_advice(const char *(*advice)(void))
{
    damage_advice = advice;
}

const char *meta_damage_advice(void)
{
    return damage_advice ? damage_advice()
                         : "If no other member has an intact copy, see docs/operate/recovery.md";
}

void connection_expect_fit(bool on)
{
    expects_fit = on;
}

bool connection_is_damaged(sqlite3 *db)
{
    int code = sqlite3_extended_errcode(db), primary = code & 0xff;

    if (primary == SQLITE_CORRUPT || primary == SQLITE_NOTADB || code == SQLITE_IOERR_READ ||
        code == SQLITE_IOERR_SHORT_READ || code == SQLITE_IOERR_CORRUPTFS)
        return true;
    return expects_fit && primary == SQLITE_ERROR;
}

/* Another node would not have such an error. */
static bool connection_has_local_error(sqlite3 *db)
{
    int primary = sqlite3_errcode(db) & 0xff;

    return connection_is_damaged(db) || primary == SQLITE_IOERR || primary == SQLITE_FULL ||
           primary == SQLITE_CANTOPEN || primary == SQLITE_READONLY || primary == SQLITE_BUSY;
}

void connection_die(sqlite3 *db, const char *what)
{
    void (*handler)(const char *dir) = atomic_load(&damage_handler);
    const char *path = db ? sqlite3_db_filename(db, "main") : NULL;
    char dir[4096];

    if (connection_has_local_error(db))
        crash_watch(NULL);
    if (!connection_is_damaged(db) || !path || !text_has_suffix(path, "/" META_FILE))
        log_fatal("storage", "%s: %s (%d)", what, sqlite3_errmsg(db), sqlite3_extended_errcode(db));
    if (!handler)
        log_fatal("storage", "'%s' is damaged (%s). %s. The failed step was: %s", path, sqlite3_errmsg(db),
                  meta_damage_advice(), what);
    log_error("storage", "'%s' is damaged. %s: %s", path, sqlite3_errmsg(db), what);
    snprintf(dir, sizeof dir, "%.*s", (int)(strlen(path) - strlen("/" META_FILE)), path);
    handler(dir);
    __builtin_unreachable();
}
