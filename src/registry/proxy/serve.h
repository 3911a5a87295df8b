/* SPDX-License-Identifier: Apache-2.0 */
/* One download through registry_file. serve.c chooses the member, serve_stored.c answers with a file that the
 * member has stored, and serve_flight.c with one that it fetches. */
#ifndef REGISTRY_SERVE_H
#define REGISTRY_SERVE_H

#include "src/registry/members.h"
#include "src/registry/policy/identity.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unverified.h"

struct chase;
struct serve;

struct question {        /* to the index or the store of the current member */
    struct serve *serve; /* NULL: the request no longer waits */
    void (*resume)(struct serve *s);
};

/* The last attempt to find a member's copy in its index. */
enum comparison {
    COMPARED_WITH_NOTHING,
    COMPARED_WITH_STORED,   /* the index that is here, however old it is */
    COMPARED_WITH_UPSTREAM, /* which gets only SILENCE_MS to answer */
};

struct candidate {    /* what the download has learned about one member */
    bool looked;      /* its stored file was looked for */
    bool withheld;    /* its copy was refused, so its upstream is not asked either */
    bool deferred;    /* it answers only if no other member does: its index lacks the file, or it is slow */
    bool has_copy;    /* it was deferred with a stored file */
    bool refreshed;   /* upstream was asked whether its copy has changed */
    bool twin_sought; /* its other versions were searched for the same bytes */
    bool sized;       /* Upstream was asked for the length, and that did not answer the HEAD. */
    bool has_package; /* by file_facts.presence */
    bool asked;       /* its index has given the rest */
    enum err err;     /* NOT_FOUND: no index names the file */
    const char *why;
    const struct file_facts *facts; /* NULL after an error */
    /* While upstream does not answer, the stored index is read. `listed` then has the file's digests, perhaps
     * of no kind, or is NULL if that index does not show the file. */
    bool listing_is_read;
    const struct digest_values *listed;
    enum comparison comparison;
    bool described_is_known, described_is_hidden; /* whether its index shows file_want.described_path */
};

enum serve_round {
    ROUND_STORED,   /* the path names the bytes, so any stored file saves a fetch */
    ROUND_IN_ORDER, /* each member in turn, with its upstream */
    ROUND_COPIES,   /* the deferred members that have a stored file */
    ROUND_DEFERRED, /* the others, whose upstreams may have the file without listing it */
};

struct resume_check {            /* the state of serve_resume.c */
    struct unverified_note note; /* the one that raises the doubt */
    unsigned member;             /* that has this note */
    unsigned cleared_member;     /* All notes up to this member and key fit the file. */
    const char *cleared_key;
    bool compares, begins_again;
};

struct serve { /* the request's memory */
    struct http_request *req;
    struct worker *worker;
    struct repo_ref repo;
    struct file_want want; /* with named_by_index, serve_identify sets its identity for each member */
    const char *guessed_package, *guessed_version;
    registry_fail_cb *failed;
    struct members members;
    struct candidate *candidates; /* one for each member */
    enum serve_round round;
    unsigned at;
    /* The digests that the group's index shows, if their member has failed. No other bytes may answer. */
    const struct digest_values *promised;
    struct chase *chase;
    struct question *question;
    struct resume_check resume;
    uint64_t index_stamp; /* of the current member's index, from before the question */
    uint64_t shown_stamp; /* the same with its policy, for path_note_shown */
    uv_timer_t *patience; /* or NULL */
    int64_t begun_ms;     /* wall clock */
    bool has_rechecked;   /* the indexes, before a 404 */
    bool lost_once;       /* a copy without object is fetched again only once */
    bool tried_copy;      /* try_copy has run */
    bool unreachable;     /* the current member has the file, but its store fails */
    bool refreshing;      /* the flight asks whether the current member's copy has changed */
    unsigned fetches;     /* flights that have stored the file for this request */
    struct outcome worst; /* of the members so far; the reply if none has the file */
    /* what was sent */
    bool begun, sending, ended;
    bool peeks; /* an explanation, which only asks whether upstream has the file */
    bool sizes; /* The flight only asks for the headers that answer a HEAD. */
    bool
        /* Nothing could prove the bytes wrong, so a range need not wait for the file's end. */
        ends_unverified;
    int64_t offset, end,
        sending_size; /* The reply ends before `end`, which is INT64_MAX for the whole file. */
    uint64_t sent_ms;
};

/* The current member. NULL: it was deleted. */
static inline const struct repo *serve_member(const struct serve *s)
{
    return member_repo(s->worker->registry, &s->members.list[s->at]);
}

/* Does want->here answer for a file of that size (-1: not known yet)? */
static inline bool wants_here(const struct file_want *want, int64_t size)
{
    return want->here && (!want->here_most || size <= want->here_most);
}

/* --- serve_resume.c --- */
bool resume_is_in_doubt(struct serve *s); /* The request may continue bytes that were never verified. */
bool resume_begin_again(struct serve *s); /* Ignores the range. False: that is not safe with this client. */
void resume_compare(struct serve *s, const struct repo *member); /* Then refuses, or calls serve_members. */

/* --- serve.c --- */
void serve_members(struct serve *s); /* goes on with the current member */
/* The current member gave no file: goes on with the next one. */
void serve_next(struct serve *s, struct outcome outcome);
void serve_note_refusal(struct serve *s, const struct why *why, int64_t until_ms); /* by the policy */
void serve_fail(struct serve *s);
void serve_ask_index(struct serve *s, void (*resume)(struct serve *s));
identity_cb serve_on_index_answer;       /* notes the answer in the current member's candidate */
void serve_waiting_end(struct serve *s); /* leaves the flight or the question */
/* `done` gets the struct question, and frees it. */
void serve_question_ask(struct serve *s, const struct repo *proxy, struct file_want *want, identity_cb *done,
                        void (*resume)(struct serve *s));
uint64_t serve_index_stamp(const struct serve *s); /* grows when the stored index changes */
int64_t serve_reported_date(const struct serve *s);
bool serve_as(struct serve *s, const char *package, const char *version);
bool serve_identify(struct serve *s);
bool serve_defer(struct serve *s, bool has_copy);
bool serve_follows_deferred_copy(const struct serve *s);
bool serve_has_rivals(const struct serve *s);
bool serve_known_unlisted(const struct serve *s);
void serve_note_unlisted(const struct serve *s);

/* --- serve_patience.c --- */
void serve_patience_begin(struct serve *s, const struct repo *proxy); /* before its upstream is asked */
void serve_patience_end(struct serve *s);                             /* with the request */
/* Looks the current member's copy up, and then goes on with that member. */
void serve_compare_copy(struct serve *s, const struct repo *proxy, enum comparison with);

/* --- serve_shown.c --- */
enum turn {
    TURN_NOW,
    TURN_LATER,    /* the current member is deferred */
    TURN_IS_ASKED, /* the download goes on later */
};
/* Defers the current member if the group's index leaves its entry out. */
enum turn serve_turn(struct serve *s, const struct repo *proxy, bool has_copy);
/* The verdict that an index gives on the entry with these facts. */
bool serve_entry_is_allowed(const struct serve *s, const struct repo *proxy, const char *version,
                            const struct file_facts *facts);
/* True if the group's index certainly leaves this entry of the current member out. */
bool serve_entry_is_hidden(const struct serve *s, const char *version, const struct file_facts *facts);

/* --- serve_stored.c --- */
bool serve_stored(struct serve *s, const struct repo *member); /* true: it answers, or goes on later */
void serve_landed(struct serve *s);                            /* a flight has stored the file */

/* --- serve_twin.c --- */
bool serve_twin(struct serve *s, const struct repo *proxy); /* true: the download goes on later */

/* --- serve_flight.c --- */
void serve_join(struct serve *s, const struct repo *proxy);
bool serve_flight_is_answered(const struct serve *s);
void chase_end(struct serve *s);

#endif
