/* SPDX-License-Identifier: Apache-2.0 */
/* Machines, and the panterad processes on them: how they start, and the ways in which they end. A
 * process that ends leaves its memory behind; each seed has an operating system process of its own. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/log.h"
#include "pantera/meta/setting.h"
#include "tests/simulation/sim.h"

enum { RESTART_LEAST = 50 * MS, RESTART_MOST = 1500 * MS, STOP_GRACE_MS = 5000 };

struct machine *machine_of(int id)
{
    return id >= 1 && id <= SIM_NODES ? &world.machines[id - 1] : NULL;
}

uint64_t machine_mono_us(const struct machine *m)
{
    return (uint64_t)((double)(world.now_us - m->boot_us) * m->rate) + SECOND;
}

bool machine_listens(const struct machine *m)
{
    return m->runs && m->cluster && m->paused_until_us <= world.now_us;
}

bool machine_serves(struct machine *m)
{
    world.at = m; /* its clock counts */
    bool is_current = m->cluster && cluster_current(m->cluster);
    world.at = NULL;
    return is_current;
}

int machine_read(struct machine *m, const char *setting, int missing)
{
    struct why why;
    if (!m->reader)
        m->reader = meta_reader_open(m->dir, &why);
    if (!m->reader)
        log_fatal("simulation", "%s", why.text);
    json_t *value = setting_get(m->reader, setting);
    int number = value ? (int)json_integer_value(value) : missing;
    json_decref(value);
    return number;
}

/* --- running code of a process --- */

struct call {
    struct machine *outer;
    jmp_buf *outer_end;
    jmp_buf end;
    bool alive;
};

static void turn_ends(struct machine *m)
{
    if (m->check && m->check->check_cb)
        m->check->check_cb(m->check);
    log_disk_turn(m);
    if (m->prepare && m->prepare->prepare_cb)
        m->prepare->prepare_cb(m->prepare);
}

bool in_process(struct machine *m, void (*run)(void *arg), void *arg, bool turn)
{
    struct call *call = calloc(1, sizeof *call); /* not on the stack: longjmp may spoil locals */
    check(call != NULL);
    call->outer = world.at;
    call->outer_end = world.end;
    world.at = m;
    world.end = &call->end;
    if (setjmp(call->end) == 0) {
        run(arg);
        if (turn)
            turn_ends(m);
        if (turn && m->cluster)
            check_turn(m);
        call->alive = true;
    }
    bool alive = call->alive;
    world.at = call->outer;
    world.end = call->outer_end;
    free(call);
    return alive;
}

/* --- starting --- */

static void start(void *arg)
{
    struct machine *m = arg;
    static const struct cluster_peer peers[SIM_GROUPS][FOUNDERS] = {
        { { 1, "node-1:1" }, { 2, "node-2:1" }, { 3, "node-3:1" } },
        { { 6, "node-6:1" }, { 7, "node-7:1" }, { 8, "node-8:1" } },
        { { 11, "node-11:1" }, { 12, "node-12:1" }, { 13, "node-13:1" } },
    };
    char address[32];
    snprintf(address, sizeof address, "node-%d:1", m->id);
    struct cluster_options o = { .data_dir = m->dir,
                                 .id = m->id,
                                 .listen = address,
                                 .advertise = strdup(address),
                                 .peers = peers[m->group],
                                 .peer_count = FOUNDERS,
                                 .is_remote = m->distance_us > 0,
                                 .election_ms = m->timeouts.election_ms,
                                 .lease_ms = m->timeouts.lease_ms,
                                 .cert_file = "",
                                 .key_file = "",
                                 .ca_file = "" };
    struct why why;
    loop_init(&m->home, "clients", 0);
    if (cluster_start(&o, &m->cluster, &why))
        violated("node %d does not start: %s", m->id, why.text);
}

static void start_again(void *arg)
{
    machine_start(arg);
}

void machine_start(struct machine *m)
{
    if (m->runs)
        return;
    m->runs = true;
    m->starts++;
    m->cluster = NULL;
    m->check = NULL;
    m->prepare = NULL;
    m->reader = NULL;
    trace("node %d starts", m->id);
    timeouts_choose(m);
    in_process(m, start, m, true);
}

/* --- ending --- */

static void forget(struct machine *m, enum ending how)
{
    m->runs = false;
    m->life++;
    m->ends++;
    m->paused_until_us = 0;
    m->cluster = NULL;
    network_process_ended(m, how);
    replica_disk_closed(m, how);
    log_disk_crash(m);
}

void machine_end(struct machine *m, enum ending how)
{
    if (!m->runs)
        return;
    trace("node %d %s", m->id, how == KILLED ? "is killed" : "loses its power");
    forget(m, how);
}

void process_ends(const char *why)
{
    struct machine *m = world.at;
    check(m != NULL);
    trace("ends itself: %s", why);
    jmp_buf *end = world.end;
    world.is_in_writer = false;
    forget(m, KILLED);
    at(between(RESTART_LEAST, RESTART_MOST), NULL, start_again, m);
    longjmp(*end, 1);
}

static void stop(void *arg)
{
    struct machine *m = arg;
    meta_reader_close(m->reader);
    m->reader = NULL;
    struct cluster *c = m->cluster;
    cluster_retire(c, STOP_GRACE_MS);
    cluster_stop(c, STOP_GRACE_MS); /* the loop still runs while this waits for the writer */
    m->cluster = NULL;
}

void machine_stop(struct machine *m)
{
    if (!m->runs || !m->cluster)
        return;
    trace("node %d is asked to stop", m->id);
    if (in_process(m, stop, m, false))
        forget(m, KILLED);
}

static void empty(const char *dir)
{
    char path[600];
    DIR *d = opendir(dir);
    for (struct dirent *e; d && (e = readdir(d));) {
        snprintf(path, sizeof path, "%s/%s", dir, e->d_name);
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 && unlink(path)) {
            empty(path);
            rmdir(path);
        }
    }
    if (d)
        closedir(d);
}

void machine_wipe(struct machine *m)
{
    check(!m->runs);
    trace("node %d loses its data folder", m->id);
    empty(m->dir);
}

static void copy_folder(const char *from, const char *to)
{
    char source[600], target[600];
    DIR *d = opendir(from);
    check(d != NULL);
    mkdir(to, 0700);
    empty(to);
    for (struct dirent *e; (e = readdir(d));) {
        snprintf(source, sizeof source, "%.300s/%s", from, e->d_name);
        snprintf(target, sizeof target, "%.300s/%s", to, e->d_name);
        if (e->d_type == DT_DIR && e->d_name[0] != '.')
            copy_folder(source, target);
        if (e->d_type != DT_REG)
            continue;
        int in = open(source, O_RDONLY | O_CLOEXEC), out = open(target, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        check(sendfile(out, in, NULL, 1 << 30) >= 0 && close(in) == 0 && close(out) == 0);
    }
    closedir(d);
}

void machine_back_up(struct machine *m)
{
    char backup[300];
    snprintf(backup, sizeof backup, "%s-backup", m->dir);
    trace("the data folder of node %d is copied", m->id);
    copy_folder(m->dir, backup);
    m->log_backup = log_disk_copy(m->log);
}

void machine_restore(struct machine *m)
{
    char backup[300];
    snprintf(backup, sizeof backup, "%s-backup", m->dir);
    trace("node %d gets the old copy of its data folder", m->id);
    copy_folder(backup, m->dir);
    m->log = log_disk_copy(m->log_backup);
}
