/* SPDX-License-Identifier: Apache-2.0 */
/* A disk that changes what it has stored: rows and pages of a replica, or the log. One node is damaged at a
 * time. The changed columns are not those that clients read, so their checks hold throughout. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "storage/meta/internal.h"
#include "tests/simulation/scenario.h"

enum { PAGE = 4096 };

/* Closing the connection moves the WAL into the file. */
static void replica_execute(const char *path, const char *sql)
{
    sqlite3 *db;
    check(sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, NULL) == SQLITE_OK);
    check(sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK && sqlite3_close(db) == SQLITE_OK);
}

static void damage_file(const char *path)
{
    static const char zeros[PAGE];
    replica_execute(path, "SELECT count(*) FROM setting");
    int fd = open(path, O_RDWR | O_CLOEXEC);
    check(fd >= 0);
    off_t offset = (off_t)chance((uint64_t)lseek(fd, 0, SEEK_END) / PAGE) * PAGE;
    bool shortens = chance(3) == 0;
    trace("its replica %s at byte %lld", shortens ? "ends" : "has zeros", (long long)offset);
    check(shortens ? ftruncate(fd, offset) == 0 : pwrite(fd, zeros, PAGE, offset) == PAGE);
    close(fd);
}

void bad_disk_changes_rows(struct machine *m)
{
    static const char *const changes[] = {
        "UPDATE setting SET updated_ms = updated_ms + 1", /* the next write of such a row notices */
        "UPDATE setting SET updated_ms = updated_ms + 1 WHERE name = 'simulated.0'",
        "UPDATE setting SET updated_by = hex(randomblob(4))", /* only a comparison notices these */
        "INSERT INTO counter (name, value) VALUES (hex(randomblob(4)), 1)",
    };
    const char *change = changes[chance(sizeof changes / sizeof *changes)];
    char path[512];
    snprintf(path, sizeof path, "%s/" META_FILE, m->dir);
    trace("%s", change);
    replica_execute(path, change);
}

/* A leader keeps running and leading, because its own writes are the danger. */
static void damage_leader(void *arg)
{
    struct meta *meta = world.at->cluster->writer.meta;
    if (!meta_batch_open(meta))
        connection_exec(meta->connection.db, "UPDATE setting SET updated_ms = updated_ms + 1");
}

void bad_disk_strikes(void)
{
    char path[512];
    struct machine *m = scenario_any();
    if (!operator_all_have_all() || !operator_copies_are_confirmed() ||
        meta_is_below_floor(m->cluster->writer.meta) || !replicas_are_equal(m->group))
        return;
    trace("the disk of node %d is bad", m->id);
    if (m->cluster->leader && chance(3)) {
        in_process(m, damage_leader, NULL, false);
        return;
    }
    snprintf(path, sizeof path, "%s/" META_FILE, m->dir);
    machine_end(m, KILLED);
    switch (chance(4)) {
    case 0: log_disk_damage(m); break;
    case 1: damage_file(path); break;
    default: bad_disk_changes_rows(m);
    }
    machine_start(m);
}

void bad_disk_fails_reads(uint64_t most_us)
{
    bool hits_all = chance(2);
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++) {
        if (!m->wanted || (!hits_all && chance(2)))
            continue;
        uint64_t us = between(MS, most_us);
        trace("node %d cannot read its replica for %llu ms", m->id, (unsigned long long)us / MS);
        m->reads_fail_until_us = world.now_us + us;
    }
}
