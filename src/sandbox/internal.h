/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the sandbox share. */
#ifndef SANDBOX_INTERNAL_H
#define SANDBOX_INTERNAL_H

#include <sys/types.h>

#include "pantera/base/limits.h"
#include "pantera/base/sanitizers.h"
#include "pantera/sandbox.h"

struct scrape;

/* --- parcel_socket.c --- */

enum { PARCEL_BUFFER = 32 << 10, PARCEL_DESCRIPTORS = 4 };
enum parcel_state {
    PARCEL_GOOD,
    PARCEL_CLOSED,
    PARCEL_LATE,
    PARCEL_INVALID,
    PARCEL_NO_DESCRIPTOR,
    PARCEL_NO_MEMORY
};

struct parcel {
    int socket;
    bool in_server; /* the other side is not trusted */
    bool arrives;
    enum parcel_state state;
    struct arena *arena;
    size_t room;          /* bytes of memory that received data may still take */
    size_t received;      /* and those that it has taken */
    size_t helper_bytes;  /* in the server: what the helper last said that it uses */
    uint64_t deadline_ms; /* by clock_mono_ms; 0: none */
    int output_fd;        /* of parcel_output_file; or -1 */
    int descriptors[PARCEL_DESCRIPTORS];
    unsigned descriptor_count;
    size_t at, end;
    char buffer[PARCEL_BUFFER];
};

/* Begins an exchange on p->socket. The server sends first. */
void parcel_begin(struct parcel *p, struct arena *a, size_t room, unsigned most_ms);
/* Passes a descriptor with all its rights. The receiver's arena closes it. */
void parcel_descriptor(struct parcel *p, int *fd);
/* Counts memory for received data. False: there is no room, and the parcel is refused. */
bool parcel_spend(struct parcel *p, size_t bytes);
/* In the server: extends the thread's claim to the helper's memory and the received data. */
bool parcel_cover(struct parcel *p);

/* --- between server and starter (starter.c) --- */

enum starter_request { STARTER_FORK, STARTER_END, STARTER_REQUESTS };
/* Differs between builds, whose addresses parcel_address must not mix. */
uint64_t program_fingerprint(void);

/* --- between server and helper (helper.c) --- */

struct job_head {
    const struct sandbox_job *job;
    int64_t wall_ms;
    unsigned cpu_ms, fault;
    size_t memory_bytes; /* the helper asks before it uses more */
};
void job_head_parcel(struct parcel *p, struct job_head *h);
/* Each is followed by the helper's memory use. */
enum helper_message { HELPER_ASKS, HELPER_NEEDS_MEMORY, HELPER_DONE, HELPER_MESSAGES };
enum {
    EXIT_NO_MEMORY = 70 /* log_fatal's */,
    EXIT_NO_TIME = 71,
    EXIT_NOT_CONFINED = 72,
    EXIT_SYSTEM_CALL = 73
};
_Noreturn void helper_main(bool large, uint64_t memory_bytes);

/* --- confine.c --- */

bool confine_is_possible(void); /* the kernel has seccomp filters */
bool confine_prepare(void);     /* in the starter, once */
/* In a helper. `memory_bytes` is the most that it may allocate; 0: the node has no limit. */
bool confine(bool large, uint64_t memory_bytes);

/* --- pool.c --- */

enum { HELPERS_IDLE_MAX = 8 };

struct helper {
    pid_t pid;
    int notes;  /* reads its standard output and error */
    bool large; /* has more memory, and runs only one job */
    bool used;
    uint64_t idle_since_ms;
    size_t idle_bytes; /* its part of the node's total */
    char *repo;
    struct parcel parcel;
};
/* An idle helper of the repository, or a new one. NULL: `why` has the reason. */
struct helper *helper_take(const char *repo, bool large, struct why *why);
void helper_return(struct helper *h);
/* Kills the helper unless it has ended, and frees it. Returns its status as waitpid does, or -1. */
int helper_end(struct helper *h);
void helper_notes_log(struct helper *h);
void pool_metrics(struct scrape *s);

/* --- failures.c --- */

enum failure {
    FAILURE_CRASH,
    FAILURE_TIME,
    FAILURE_MEMORY,
    FAILURE_SYSTEM_CALL,
    FAILURE_RESULT,
    FAILURE_KILLED, /* from outside, so the input may be good */
    FAILURES
};
/* Logs, counts and remembers a failure. Returns the error for the request. */
enum err failure_report(const struct sandbox_job *job, const struct sandbox_order *o, enum failure failure,
                        struct why *why);
/* The same error again if this input has failed recently; otherwise OK. */
enum err failure_recall(const struct sandbox_job *job, const struct sandbox_order *o, struct why *why);
void failures_metrics(struct scrape *s);

/* --- faults.c --- */

unsigned fault_choose(const struct sandbox_job *job, const char *repo); /* in the server; 0: none */
void fault_commit(unsigned fault);                                      /* in the helper */

#endif
