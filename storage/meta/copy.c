/* SPDX-License-Identifier: Apache-2.0 */
/* Syncs, copies and checkpoints the replica's file. All of this blocks and has its own connections,
 * so it never runs on a loop. Also opens the connections for reading. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/disk.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/scrub.h"
#include "storage/meta/internal.h"

enum {
    CHECKPOINT_EVERY_MS = 100,
    CHECKPOINT_SKIPS_MOST = 49,
    WRITEBACK_EVERY_MS = 5,
    WAL_PAGES_TOO_MANY = 8000,
    WAL_BYTES_KEPT = 32 << 20,
    WRITER_WAITS_MS = 100, /* at most, while a restart of the WAL waits for a reader */
    FULL_TRIES = 40,
    CATCH_UP_ROUNDS = 6,
    WAL_PAGES_FEW = 300,
    WAL_PAGES_FOR_AN_INSPECTION = 250000,
};

/* What all connections of this process to the replica in one data folder share. */
struct shared {
    struct shared *next;
    pthread_mutex_t lock;
    /* A descriptor of the replica's main file that always stays open. Closing any descriptor of a file
     * releases all locks of the process on it (fcntl(2)), also SQLite's. Another program that opens the
     * replica would then believe that it is unused, and delete its WAL. */
    int fd;
    struct stat at;
    /* Each checkpoint holds `copying`, and there is none while a copy is open: the main file then does
     * not change. */
    pthread_mutex_t copying;
    unsigned copies;
    /* An inspection is one long read, which no checkpoint can pass. It holds this mutex, and ends early if a
     * copy waits for it. */
    pthread_mutex_t inspecting;
    atomic_uint copies_waiting;
    atomic_bool wal_was_held;   /* by a copy or an inspection, so its file may be larger than writes need */
    atomic_bool wal_has_traces; /* of purged rows (erasure.c) */
    char dir[];
};

static struct shared *shared_of(const char *dir)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct shared *all;
    pthread_mutex_lock(&lock);
    struct shared *s = all;
    while (s && strcmp(s->dir, dir) != 0)
        s = s->next;
    if (!s) {
        s = calloc(1, sizeof *s + strlen(dir) + 1);
        check(s != NULL);
        memcpy(s->dir, dir, strlen(dir) + 1);
        pthread_mutex_init(&s->lock, NULL);
        pthread_mutex_init(&s->copying, NULL);
        pthread_mutex_init(&s->inspecting, NULL);
        s->fd = -1;
        s->next = all;
        all = s;
    }
    pthread_mutex_unlock(&lock);
    return s;
}

/* Returns -1 and sets errno if the file cannot be opened. */
static int main_file_open(struct shared *s)
{
    char path[4096];
    struct stat now;
    snprintf(path, sizeof path, "%s/" META_FILE, s->dir);
    pthread_mutex_lock(&s->lock);
    if (stat(path, &now) == 0 && s->fd >= 0 && (now.st_dev != s->at.st_dev || now.st_ino != s->at.st_ino)) {
        close(s->fd); /* the replica was replaced */
        s->fd = -1;
    }
    if (s->fd < 0 && (s->fd = open(path, O_RDONLY | O_CLOEXEC)) >= 0)
        fstat(s->fd, &s->at);
    int fd = s->fd;
    pthread_mutex_unlock(&s->lock);
    return fd;
}

void meta_make_durable(const char *dir)
{
    char wal[4096];
    snprintf(wal, sizeof wal, "%s/" META_FILE "-wal", dir);
    int fd = open(wal, O_RDONLY | O_CLOEXEC); /* may be missing; nobody locks a WAL */
    if (fd >= 0 ? fdatasync(fd) : errno != ENOENT)
        log_fatal("storage", "cannot sync %s: %s", wal, strerror(errno));
    if (fd >= 0)
        close(fd);
    fd = main_file_open(shared_of(dir));
    if (fd < 0 || fdatasync(fd))
        log_fatal("storage", "cannot sync the replica in %s: %s", dir, strerror(errno));
}

static sqlite3 *open_plain(const char *dir, int flags)
{
    char path[4096];
    sqlite3 *db;
    snprintf(path, sizeof path, "%s/" META_FILE, dir);
    if (sqlite3_open_v2(path, &db, flags | SQLITE_OPEN_NOMUTEX, NULL) != SQLITE_OK) {
        sqlite3_close(db);
        return NULL;
    }
    sqlite3_busy_timeout(db, 5000);
    return db;
}

/* After a failed write the WAL still has the pages, and the next checkpoint writes them again. After a failed
 * sync, pages of earlier checkpoints may be lost, and only the recovery at a start writes those again. */
static int checkpoint(sqlite3 *db, int mode, int *ret_pages, int *ret_done)
{
    static atomic_bool failing;
    int status = sqlite3_wal_checkpoint_v2(db, NULL, mode, ret_pages, ret_done);
    bool failed = status != SQLITE_OK && status != SQLITE_BUSY && status != SQLITE_LOCKED;
    if (failed && sqlite3_extended_errcode(db) == SQLITE_IOERR_FSYNC)
        log_fatal("storage", "cannot sync the replica: %s", sqlite3_errmsg(db));
    if (!atomic_exchange(&failing, failed) && failed)
        log_error("storage", "cannot checkpoint the database's write-ahead log: %s", sqlite3_errmsg(db));
    return status;
}

/* --- checkpoints that block the writer --- */

/* SQLite's locks have no queue: who waits, polls. A busy writer takes its lock again at once, so a checkpoint
 * would rarely get it. The checkpoint holds this mutex, and the writer passes it before each transaction. */
static pthread_mutex_t turnstile = PTHREAD_MUTEX_INITIALIZER;

void wal_begin(struct connection *c)
{
    pthread_mutex_lock(&turnstile);
    check(!sql_do(&(struct txn){ .connection = c }, "BEGIN IMMEDIATE", ""));
    pthread_mutex_unlock(&turnstile);
}

static int poll_each_ms(void *arg, int tries)
{
    return tries < WRITER_WAITS_MS && sqlite3_sleep(1);
}

/* True: all of the WAL is in the main file. */
static bool checkpoint_blocking(sqlite3 *db, int mode)
{
    int pages = 0, done = -1;
    sqlite3_busy_handler(db, poll_each_ms, NULL);
    pthread_mutex_lock(&turnstile);
    int status = checkpoint(db, mode, &pages, &done);
    pthread_mutex_unlock(&turnstile);
    return status == SQLITE_OK && done == pages;
}

/* --- copies --- */

/* Reads the applied index from the main file alone, without the WAL. */
static bool read_applied(int fd, uint64_t *ret)
{
    char uri[64];
    sqlite3 *db;
    sqlite3_stmt *stmt = NULL;
    snprintf(uri, sizeof uri, "file:/proc/self/fd/%d?immutable=1", fd);
    bool good = sqlite3_open_v2(uri, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI,
                                NULL) == SQLITE_OK &&
                sqlite3_prepare_v2(db, "SELECT value FROM local_state WHERE name = 'applied'", -1, &stmt,
                                   NULL) == SQLITE_OK &&
                sqlite3_step(stmt) == SQLITE_ROW;
    if (good)
        *ret = (uint64_t)sqlite3_column_int64(stmt, 0);
    sqlite3_finalize(stmt);
    sqlite3_close(db);
    return good;
}

/* Moves the whole WAL into the main file, so that this file alone is a consistent replica. A
 * checkpoint that stops at a reader's snapshot leaves newer pages in the WAL, so this tries
 * again. */
static bool checkpoint_all(const char *dir)
{
    sqlite3 *db = open_plain(dir, SQLITE_OPEN_READWRITE);
    bool all = false;
    if (db && sqlite3_exec(db, "SELECT count(*) FROM sqlite_schema", NULL, NULL, NULL) == SQLITE_OK)
        meta_make_durable(dir);                               /* see catch_up */
    for (unsigned i = 0; db && !all && i < FULL_TRIES; i++) { /* not PASSIVE: see checkpointer_step */
        all = checkpoint_blocking(db, SQLITE_CHECKPOINT_FULL);
        if (!all)
            nanosleep(&(struct timespec){ .tv_nsec = 5000000 }, NULL);
    }
    sqlite3_close(db);
    return all;
}

enum err meta_copy_open(const char *dir, struct meta_copy *ret, struct why *why)
{
    struct stat st;
    struct shared *of = shared_of(dir);
    struct meta_copy copy = { .fd = -1, .of = of };
    atomic_fetch_add(&of->copies_waiting, 1);
    pthread_mutex_lock(&of->inspecting);
    atomic_fetch_sub(&of->copies_waiting, 1);
    pthread_mutex_lock(&of->copying);
    bool good = (of->copies > 0 || checkpoint_all(dir)) && (copy.fd = main_file_open(of)) >= 0 &&
                fstat(copy.fd, &st) == 0 && read_applied(copy.fd, &copy.applied);
    if (good)
        of->copies++;
    pthread_mutex_unlock(&of->copying);
    pthread_mutex_unlock(&of->inspecting);
    if (!good)
        return fail(why, ERR_IO, "cannot read the database file in '%s'", dir);
    copy.size_bytes = (uint64_t)st.st_size;
    *ret = copy;
    return OK;
}

void meta_copy_close(struct meta_copy *copy)
{
    struct shared *of = copy->of;
    copy->fd = -1;
    pthread_mutex_lock(&of->copying);
    of->copies--;
    of->wal_was_held = true;
    pthread_mutex_unlock(&of->copying);
}

enum err meta_file_save(int fd, uint64_t size_bytes, const char *path, struct why *why)
{
    uint64_t free_bytes, volume_bytes, needed_bytes = size_bytes + 2 * (uint64_t)DISK_RESERVE;
    char partial[4104], wal[4104];
    off_t done = 0;

    snprintf(partial, sizeof partial, "%s.new", path);
    /* A killed process may have left these, and SQLite would apply the WAL to the new file. */
    snprintf(wal, sizeof wal, "%s-wal", path);
    unlink(wal);
    unlink(partial);
    if (disk_home(&free_bytes, &volume_bytes) && free_bytes < needed_bytes)
        return fail(why, ERR_NO_SPACE, "the data folder needs %llu MiB more for a copy of the database",
                    (unsigned long long)((needed_bytes - free_bytes) >> 20) + 1);
    int to = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    while (to >= 0 && (uint64_t)done < size_bytes && sendfile(to, fd, &done, size_bytes - (uint64_t)done) > 0)
        continue;
    bool is_saved = to >= 0 && (uint64_t)done == size_bytes && fsync(to) == 0 && rename(partial, path) == 0;
    enum err e = is_saved ? OK : fail(why, ERR_IO, "cannot write '%.150s': %s", path, strerror(errno));
    if (to >= 0)
        close(to);
    unlink(partial);
    return e;
}

enum err meta_copy_save(const char *dir, const char *path, struct why *why)
{
    struct meta_copy copy;
    enum err e = meta_copy_open(dir, &copy, why);

    if (e != OK)
        return e;
    e = meta_file_save(copy.fd, copy.size_bytes, path, why);
    meta_copy_close(&copy);
    return e;
}

/* --- checkpoints --- */

static atomic_ullong commits;
static atomic_int wal_pages; /* after the last commit */
static _Atomic uint64_t wal_bytes;

uint64_t meta_wal_bytes(void)
{
    return wal_bytes;
}

static void wal_measure(const struct shared *s)
{
    char path[4096];
    struct stat st;
    snprintf(path, sizeof path, "%s/" META_FILE "-wal", s->dir);
    wal_bytes = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

static int on_wal_grown(void *arg, sqlite3 *db, const char *name, int pages)
{
    atomic_store(&wal_pages, pages);
    return SQLITE_OK;
}

void wal_watch(struct connection *c)
{
    sqlite3_wal_hook(c->db, on_wal_grown, NULL); /* replaces SQLite's own checkpoints */
}

void wal_committed(void)
{
    atomic_fetch_add(&commits, 1);
}

void wal_truncate_soon(const char *dir)
{
    shared_of(dir)->wal_has_traces = true;
}

void checkpointer_open(struct checkpointer *c, const char *dir)
{
    *c = (struct checkpointer){ .db = open_plain(dir, SQLITE_OPEN_READWRITE), .shared = shared_of(dir) };
    if (!c->db)
        log_fatal("storage", "cannot open the database replica to run a checkpoint");
    connection_exec(c->db, "PRAGMA wal_autocheckpoint = 0");
    sqlite3_busy_timeout(c->db, WRITER_WAITS_MS);
    /* A connection that has read nothing does not know of the WAL, and its checkpoints do nothing. */
    connection_exec(c->db, "SELECT count(*) FROM sqlite_schema");
}

/* A RESTART blocks the writer while it copies the rest of the WAL and syncs the main file. SQLite syncs that
 * file only in a checkpoint that gets to the end of the WAL, so under load all of the sync would be left for
 * then. This does most of both beforehand; each round has only what was written during the one before. */
static void catch_up(struct checkpointer *c, int pages)
{
    for (int round = 0, before = 0, done; round < CATCH_UP_ROUNDS; round++) {
        unsigned long long seen = atomic_load(&commits);
        meta_make_durable(c->shared->dir);
        if (pages - before < WAL_PAGES_FEW || atomic_load(&commits) < seen + 2) /* for the race below */
            return;
        before = pages;
        checkpoint(c->db, SQLITE_CHECKPOINT_PASSIVE, &pages, &done);
    }
}

/* SQLite before 3.51.3 has a race: if all of the WAL is in the main file when a PASSIVE checkpoint reads
 * the WAL's header, the writer may start the WAL over in this moment. The checkpoint then takes new pages
 * for old ones, and readers see an old state. The writer cannot start over while a page is missing in the
 * main file. So a checkpoint runs only if something was committed after the last one had ended. */
void checkpointer_step(struct checkpointer *c)
{
    int pages = 0, done = 0;
    pthread_mutex_lock(&c->shared->copying);
    wal_measure(c->shared);
    if (c->shared->copies == 0 && atomic_load(&commits) != c->seen) {
        /* PASSIVE never blocks the writer; RESTART waits for readers so that the WAL starts over. */
        checkpoint(c->db, SQLITE_CHECKPOINT_PASSIVE, &pages, &done);
        if (wal_bytes <= WAL_BYTES_KEPT)
            c->shared->wal_was_held = false;
        /* not always: a file that must grow again slows writes */
        bool shrinks = c->shared->wal_was_held || c->shared->wal_has_traces;
        if ((shrinks || pages > WAL_PAGES_TOO_MANY) && pthread_mutex_trylock(&c->shared->inspecting) == 0) {
            catch_up(c, pages);
            if (checkpoint_blocking(c->db, shrinks ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_RESTART))
                c->shared->wal_was_held = c->shared->wal_has_traces = false;
            pthread_mutex_unlock(&c->shared->inspecting);
        }
        c->seen = atomic_load(&commits);
    }
    pthread_mutex_unlock(&c->shared->copying);
}

static struct {
    pthread_t thread;
    int wake; /* eventfd: stop */
    bool running;
    char dir[4000];
} thread;

/* A checkpoint must sync the WAL first. If megabytes were still waiting then, the writes of the log would
 * queue behind them for up to 200 ms. So the kernel is asked to write new pages at once. That promises
 * nothing and consumes no error of the file: durability still comes from the syncs. */
static void wal_start_writeback(void)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/" META_FILE "-wal", thread.dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    close(fd);
}

/* Waits until the next checkpoint may be due; no clock can change this time. False: the thread must end. */
static bool checkpoint_wait(bool is_writer_busy)
{
    struct pollfd wake = { .fd = thread.wake, .events = POLLIN };
    int step_ms = is_writer_busy ? WRITEBACK_EVERY_MS : CHECKPOINT_EVERY_MS;
    for (int waited_ms = 0; waited_ms < CHECKPOINT_EVERY_MS; waited_ms += step_ms) {
        unsigned long long before = atomic_load(&commits);
        if (poll(&wake, 1, step_ms) > 0)
            return false;
        if (atomic_load(&commits) != before)
            wal_start_writeback();
    }
    return true;
}

static void *checkpoint_main(void *arg)
{
    struct checkpointer c;
    checkpointer_open(&c, thread.dir);
    unsigned long long before = 0, seen = 0;
    /* Most commits change the same pages, and each checkpoint copies these again. So while the writer is
     * busy, a checkpoint waits until the WAL is long or five seconds have passed. */
    for (int skips = 0; checkpoint_wait(seen != before);) {
        before = seen;
        seen = atomic_load(&commits);
        if (seen != before && atomic_load(&wal_pages) <= WAL_PAGES_TOO_MANY &&
            skips++ < CHECKPOINT_SKIPS_MOST)
            continue;
        skips = 0;
        checkpointer_step(&c);
    }
    sqlite3_close(c.db);
    return NULL;
}

void meta_checkpointer_start(const char *dir)
{
    snprintf(thread.dir, sizeof thread.dir, "%s", dir);
    thread.wake = eventfd(0, EFD_CLOEXEC);
    check(thread.wake >= 0);
    if (pthread_create(&thread.thread, NULL, checkpoint_main, NULL))
        log_fatal("storage", "cannot start the checkpointer");
    thread.running = true;
}

void meta_checkpointer_stop(void)
{
    if (!thread.running)
        return;
    check(eventfd_write(thread.wake, 1) == 0);
    pthread_join(thread.thread, NULL);
    close(thread.wake);
    thread.running = false;
}

/* --- inspections --- */

struct live_inspection {
    struct shared *of;
    bool (*goes_on)(void *arg);
    void *arg;
};

static bool live_inspection_goes_on(void *arg)
{
    const struct live_inspection *i = arg;
    return !atomic_load(&i->of->copies_waiting) && atomic_load(&wal_pages) < WAL_PAGES_FOR_AN_INSPECTION &&
           i->goes_on(i->arg);
}

enum err meta_inspect_replica(const char *dir, bool (*goes_on)(void *arg), void *arg, struct why *why)
{
    struct live_inspection inspection = { .of = shared_of(dir), .goes_on = goes_on, .arg = arg };
    struct meta_reader r = { .connection.db = open_plain(dir, SQLITE_OPEN_READONLY) };
    if (!r.connection.db)
        return fail(why, ERR_CANCELED, "cannot open the replica in '%s'", dir);
    pthread_mutex_lock(&inspection.of->inspecting);
    enum err e = meta_inspect(&r, live_inspection_goes_on, &inspection, why);
    inspection.of->wal_was_held = true;
    pthread_mutex_unlock(&inspection.of->inspecting);
    connection_close(&r.connection);
    return e;
}

/* --- readers --- */

/* A node that is waiting for a new replica can have an empty file in its place. */
static bool is_blank(sqlite3 *db)
{
    struct stat file;

    return stat(sqlite3_db_filename(db, "main"), &file) == 0 && file.st_size == 0;
}

struct meta_reader *meta_reader_open(const char *dir, struct why *why)
{
    struct meta_reader *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->connection.db = open_plain(dir, SQLITE_OPEN_READONLY);
    if (!r->connection.db || is_blank(r->connection.db)) {
        sqlite3_close(r->connection.db);
        free(r);
        fail(why, ERR_IO, "cannot open the replica in '%s'", dir);
        return NULL;
    }
    connection_exec(r->connection.db, "PRAGMA cache_size = -2048");
    connection_exec(r->connection.db, "PRAGMA temp_store = MEMORY"); /* for stand-ins and search_scan.c */
    r->connection.follows_schema = true;
    return r;
}

void meta_reader_close(struct meta_reader *r)
{
    if (!r)
        return;
    connection_close(&r->connection);
    json_decref(r->settings);
    free(r);
}

uint64_t meta_reader_applied(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT value FROM local_state WHERE name = 'applied'");
    uint64_t applied = sql_row(q) ? (uint64_t)sql_int(q, 0) : 0;
    sql_end(q);
    return applied;
}

int meta_reader_schema(struct meta_reader *r)
{
    if (r->schema < meta_schema_known()) { /* only then can it still change */
        struct sql *q = sql_read(r, "SELECT value FROM local_state WHERE name = 'schema'");
        r->schema = sql_row(q) ? (int)sql_int(q, 0) : 0;
        sql_end(q);
    }
    return r->schema;
}
