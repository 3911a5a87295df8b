/* SPDX-License-Identifier: Apache-2.0 */
/* sim.h: a cluster of several nodes in one process, on simulated time.
 * The nodes run the production code of cluster/ and storage/meta. Simulated are: time, random numbers,
 * loops and threads (seams.c), connections (network.c), raft's disk (log_disk.c), and what a machine
 * loses of the replica's file when its power fails (replica_disk.c). One seed decides everything, so a
 * failing seed repeats exactly. See README.md.
 * Threads: one. Times: microseconds. */
#ifndef SIM_H
#define SIM_H

#include <raft.h>
#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>

#include "cluster/internal.h"

/* Group 0 is the cluster. The other Raft groups run only for groups.c. */
enum { FOUNDERS = 3, GROUP_NODES = 5, SIM_GROUPS = 3, SIM_NODES = SIM_GROUPS * GROUP_NODES };
enum { SECOND = 1000000, MS = 1000 };

struct log_disk;

struct timeouts {
    unsigned election_ms, lease_ms;
};

struct machine {
    int id; /* 1 … SIM_NODES */
    int group;
    char dir[256];
    struct log_disk *log, *log_backup;
    int schema;           /* the newest migration that the installed version knows */
    bool wanted;          /* as a member */
    bool needs_adding;    /* it will not join without the operator's command */
    bool member;          /* it may be one still, so the operator keeps it running */
    uint64_t distance_us; /* to the home region, in one direction. Only remote members have one. */
    bool is_split_off;    /* recovered beside a working majority, so the checks ignore it */
    /* its clocks: `boot_us` and the rate belong to the monotonic one */
    uint64_t boot_us;
    double rate;
    int64_t wall_offset_ms;
    /* the process on it */
    bool runs;
    unsigned life; /* changes when a process ends: events of the old one are dropped */
    struct timeouts timeouts;
    struct cluster *cluster;
    struct loop home; /* of its clients */
    struct meta_reader *reader;
    uv_check_t *check;
    uv_prepare_t *prepare;
    uint64_t paused_until_us;     /* SIGSTOP */
    uint64_t writer_stall_us;     /* for the next job of its writer */
    uint64_t writer_delay_us;     /* for every job of its writer */
    uint64_t log_stall_us;        /* for the next write to its log */
    uint64_t log_delay_us;        /* for every write to its log */
    uint64_t reads_fail_until_us; /* those of SQLite */
    uint64_t led_term;            /* the last term in which it became the leader */
    uint64_t starts, ends;
};

struct world {
    uint64_t seed, now_us;
    uint64_t stalls_end_us; /* a write that has stalled takes its full time, even if the disk heals */
    uint64_t random[2];
    struct machine machines[SIM_NODES];
    struct machine *at; /* whose code runs now; NULL: the simulator's own */
    jmp_buf *end;       /* where to go on when this process ends */
    bool is_in_writer;
    bool trace;
    bool quiet; /* nobody begins a new request */
    uint64_t events;
    char violation[1024]; /* "": none so far */
};
extern struct world world;

/* --- world.c: events --- */
/* Runs `run(arg)` after `delay_us`. `on` NULL: outside of all nodes. An event on a machine is dropped
 * when its process has ended, waits while it is paused, and is one turn of the node's loop. */
void at(uint64_t delay_us, struct machine *on, void (*run)(void *arg), void *arg);
/* The same outside of the loop: work of another thread of the process. */
void at_thread(uint64_t delay_us, struct machine *on, void (*run)(void *arg), void *arg);
void run_until(uint64_t now_us);
void run_while(const volatile bool *wait); /* for a thread of the current node that blocks */
uint64_t chance(uint64_t bound);           /* a random number below `bound`, which is above 0 */
uint64_t between(uint64_t least, uint64_t most);
/* Notes that a promise was broken. The seed fails; the first text counts. */
void violated(const char *fmt, ...) PRINTF_LIKE(1, 2);
void trace(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* --- process.c --- */
enum ending { KILLED, POWER_LOST };
void machine_start(struct machine *m);
void machine_stop(struct machine *m); /* SIGTERM: returns when the process has ended */
void machine_end(struct machine *m, enum ending how);
void process_ends(const char *why) __attribute__((noreturn)); /* from inside, and it starts again */
void machine_wipe(struct machine *m);                         /* an empty data folder */
/* Runs `run(arg)` as a thread of the process. False: the process has ended in it. */
bool in_process(struct machine *m, void (*run)(void *arg), void *arg, bool turn);
uint64_t machine_mono_us(const struct machine *m);
struct machine *machine_of(int id);
bool machine_listens(const struct machine *m);
bool machine_serves(struct machine *m);
int machine_read(struct machine *m, const char *setting, int missing); /* a number from its replica */
/* Copies the data folder of a machine whose process has ended, and puts the last copy back. */
void machine_back_up(struct machine *m);
void machine_restore(struct machine *m);

/* --- network.c --- */
void network_begin(void);
void network_cut(int from, int to, bool cut); /* one direction; packets wait for its end */
uint64_t network_cut_for(int from, int to);   /* how long that direction has been cut; 0: it is not */
void network_isolate(const struct machine *m, bool cut); /* from all others, in both directions */
void network_delay(uint64_t least_us, uint64_t most_us);
void network_process_ended(struct machine *m, enum ending how);

/* --- log_disk.c: raft's files --- */
/* The process calls log_disk_turn where libraft's own disk code would run in a turn of the loop. */
void log_disk_turn(struct machine *m);
void log_disk_crash(struct machine *m); /* unfinished writes: some are there, some are not */
struct log_disk *log_disk_copy(const struct log_disk *d);
void log_disk_damage(struct machine *m); /* raft cannot load these files any more */
void log_disk_delay(struct machine *m, uint64_t most_us);

/* --- replica_disk.c: SQLite's files --- */
void replica_disk_begin(void);
void replica_disk_closed(struct machine *m, enum ending how);

/* --- sick_disks.c --- */
uint64_t stall_take(uint64_t *planned_us); /* uses the planned stall up, and returns its length */

/* --- slow_writer.c --- */
void writer_thread_submit(struct work *work);

/* --- sick_disks.c --- */
void sick_disk_strikes(void); /* a fault */
void sick_disk_heals(struct machine *m);
/* Gives the healthy cluster a sick disk, or a pair of faults, and checks how it reacts. */
void sick_disks_check(void);

/* --- timeouts.c --- */
void timeouts_choose(struct machine *m); /* for its next start */

/* --- runs.c --- */
uint64_t runs_find(const struct machine *m, int value); /* the run that wrote it in this replica; 0: none */

/* --- clients.c, checks.c --- */
enum { NAMES = 4, ROOT_NAMES = 1, NOBODY = -1 }; /* the first names never leave group 0; no value */
void clients_name(int name, char ret[32]);
void clients_begin(unsigned count, uint64_t think_us); /* between two requests, at most */
void clients_look(void);                               /* from now on, note on which nodes requests succeed */
/* This function makes single writes and checks their duration. The other clients must have stopped. */
void clients_check_speed(void);
const bool *clients_write(struct machine *m); /* one write; the flag is set when it is acknowledged */
/* Writes through the other members for some time. Returns whether one of these writes was acknowledged. */
bool clients_write_beside(const struct machine *left_out, uint64_t duration_us, uint64_t every_us);
void clients_check_outcomes(void); /* compares what each client was told with the replicas */
bool clients_satisfied(void);      /* a write and a read have succeeded on each running node since then */
void check_note_vote(const struct machine *m, raft_term term, raft_id candidate);
void check_visible(int group, uint64_t index); /* when a write in this entry is acknowledged */
void check_turn(struct machine *m);            /* after each turn of a node */
bool replicas_are_equal(int group);            /* and whole, with the same history and members */
struct machine *replicas_odd_one(void);        /* the founder that differs from two equal ones, or NULL */

#endif
