/* SPDX-License-Identifier: Apache-2.0 */
/* One download through registry_file. serve.c chooses the member, serve_stored.c answers with a file that the
 * member has stored, and serve_flight.c with one that it fetches. */
#ifndef REGISTRY_SERVE_H
#define REGISTRY_SERVE_H

#include "src/registry/policy/identity.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unverified.h"
#include "src/registry/recorded_owner.h"

struct chase;
struct serve;

struct question {        /* to the index or the store of the current member */
    struct serve *serve; /* NULL: the request no longer waits */
    void (*resume)(struct serve *s);
};

enum turn {
    TURN_OPEN,
    TURN_OVER,
    TURN_IF_UNOWNED,   /* Its index lacks the file. It gets the last pass, unless the file has an owner. */
    TURN_AFTER_OTHERS, /* Its upstream is silent, or the version's owner goes first. It gets the last pass. */
};

struct candidate { /* what the download has learned about one member */
    enum turn turn;
    bool looked;      /* its stored file was looked for */
    bool compared;    /* its copy was looked up in the stored index */
    bool refreshed;   /* upstream was asked whether its copy has changed */
    bool twin_sought; /* its other versions were searched for the same bytes */
    bool sized;       /* Upstream was asked for the length, and that did not answer the HEAD. */
    bool is_absent;   /* Its answer to this request was "not there". */
    bool has_package; /* by file_facts.presence */
    bool has_version; /* It owns the accompanied file, or has had the version in cooldown. */
    bool is_unproven; /* Its file must be compared with the owner's digests before the first byte is sent. */
    bool asked;       /* its index has given the rest */
    enum err err;     /* NOT_FOUND: no index names the file */
    const char *why;
    const struct file_facts *facts; /* NULL after an error */
};

enum serve_pass {
    PASS_STORED,   /* Only if the path names the bytes: any stored file saves a fetch. */
    PASS_IN_ORDER, /* each member in turn, with its upstream */
    PASS_LAST,     /* the members that have let the others go first */
};

enum flight_purpose {
    FLIGHT_FOR_BYTES,
    FLIGHT_FOR_SIZE,        /* only the headers that answer a HEAD */
    FLIGHT_FOR_EXPLANATION, /* only whether upstream has the file */
};

/* NOT_BEGUN → OPEN ⇄ WRITING, and OPEN → ENDED. A reply without a body goes straight to ENDED. */
enum reply_state {
    REPLY_NOT_BEGUN,
    REPLY_OPEN,    /* The headers are sent, and we wait for bytes from the flight. */
    REPLY_WRITING, /* We wait for the client to take `sending_size` bytes. */
    REPLY_ENDED,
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
    enum serve_pass pass;
    unsigned at;
    struct version_owner owner; /* among the members so far */
    bool has_record; /* The group has served the file before, so `owner` was known from the start. */
    bool records_owner;
    struct chase *chase;
    struct question *question;
    struct resume_check resume;
    uint64_t index_stamp; /* of the current member's index, from before the question */
    uv_timer_t *patience; /* or NULL */
    int64_t begun_ms;     /* wall clock */
    /* The former want.path, if that now names the copy for the client's Accept (serve_site.c). Or NULL. */
    const char *plain_path;
    bool has_site_headers;
    bool has_rechecked;   /* the indexes, before a 404 */
    bool lost_once;       /* a copy without object is fetched again only once */
    bool tried_copy;      /* try_copy has run */
    bool unreachable;     /* the current member has the file, but its store fails */
    bool refreshing;      /* the flight asks whether the current member's copy has changed */
    unsigned fetches;     /* flights that have stored the file for this request */
    struct outcome worst; /* of the members so far; the reply if none has the file */
    /* what was sent */
    bool is_answered; /* by the current member */
    enum reply_state reply;
    bool peeks; /* an explanation, which only asks whether upstream has the file */
    enum flight_purpose purpose;
    /* Nothing could prove the bytes wrong, so a range need not wait for the file's end. */
    bool ends_unverified;
    int64_t offset, end; /* The reply ends before `end`, which is INT64_MAX for the whole file. */
    int64_t sending_size;
    uint64_t sent_ms;
};

/* The current member. NULL: it was deleted. */
static inline const struct repo *serve_member(const struct serve *s)
{
    return member_repo(s->worker->registry, &s->members.list[s->at]);
}

static inline struct served_file serve_file(const struct serve *s)
{
    return (struct served_file){ s->want.path, s->want.package, s->want.version };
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
identity_cb serve_on_index_answer;                    /* notes the answer in the current member's candidate */
void serve_waiting_end(struct serve *s);              /* leaves the flight or the question */
struct serve *serve_question_end(struct question *q); /* NULL: the request no longer waits */
/* `done` gets the struct question, and ends it. */
void serve_question_ask(struct serve *s, const struct repo *proxy, struct file_want *want, identity_cb *done,
                        void (*resume)(struct serve *s));
uint64_t serve_index_stamp(const struct serve *s); /* grows when the stored index changes */
int64_t serve_reported_date(const struct serve *s);
bool serve_as(struct serve *s, const char *package, const char *version);
bool serve_identify(struct serve *s);
bool serve_defer(struct serve *s);
bool serve_has_rivals(const struct serve *s);
bool serve_known_unlisted(const struct serve *s);
void serve_note_unlisted(const struct serve *s);

/* --- serve_owner.c --- */
void serve_recall_owner(struct serve *s, const struct repo *repo); /* before the first member's turn */
void serve_record_owner(struct serve *s);                          /* when the request ends */
/* Each build of a snapshot has its own owner, so what is known about its version does not count. */
bool serve_wants_build(const struct serve *s, const struct repo *proxy);
/* The current member has the file, with these digests (or NULL). Returns whether it may supply it. */
bool serve_claim(struct serve *s, const struct digest_values *digests);
/* The current member has given no file. Finds out whether it owns the version anyway, and then calls
 * serve_members. */
void serve_pass_over(struct serve *s, enum turn turn);

/* --- serve_patience.c --- */
void serve_patience_begin(struct serve *s, const struct repo *proxy); /* before its upstream is asked */
void serve_patience_stop(struct serve *s);
void serve_patience_end(struct serve *s); /* with the request */

/* --- serve_stored.c --- */
bool serve_stored(struct serve *s, const struct repo *member); /* true: it answers, or goes on later */
void serve_landed(struct serve *s);                            /* a flight has stored the file */

/* --- serve_site.c --- */
/* `accept`, as in upstream_row, shows that the response is for other clients. */
bool site_is_for_others(const struct serve *s, const char *accept);
bool site_has_variant(const struct serve *s, const struct repo *member);
void site_variant_choose(struct serve *s); /* The current member's turn must then start over. */
/* After a failure of upstream. True: the copy for another Accept will do, and the turn must start over. */
bool site_variant_give_up(struct serve *s, const struct repo *proxy);
void site_absence_note(const struct serve *s, const struct repo *proxy); /* a 404 for this Accept alone */
/* True: the reply is a redirect, because upstream's led to `final_url`, which is the path as a folder. */
bool site_folder_redirect(struct serve *s, const char *final_url);
void site_headers_set(struct serve *s, const char *link, const char *accept);

/* --- serve_edition.c --- */
/* Replaces *entry, the proxy's copy, by a former edition if the policy demands that. False: the proxy has
 * none to send, and any refusal is noted. */
bool edition_choose(struct serve *s, const struct repo *proxy, struct warm_entry **entry);
/* Whether the cooldown allows the file that is arriving, whatever its bytes turn out to be. */
bool edition_is_surely_allowed(const struct serve *s, const struct flight_view *v);
bool edition_may_be_blocked(const struct serve *s); /* A block names one content of the path. */

/* --- serve_twin.c --- */
bool serve_twin(struct serve *s, const struct repo *proxy); /* true: the download goes on later */

/* --- serve_flight.c --- */
void serve_join(struct serve *s, const struct repo *proxy);
bool serve_flight_is_answered(const struct serve *s);
void chase_end(struct serve *s);

#endif
