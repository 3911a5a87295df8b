/* SPDX-License-Identifier: Apache-2.0 */
/* One download through registry_file. planner.c decides each step, and serve.c is the driver that performs
 * it, with the help of the other serve_*.c files. */
#ifndef REGISTRY_SERVE_H
#define REGISTRY_SERVE_H

#include "src/registry/policy/identity.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/planner.h"
#include "src/registry/proxy/unverified.h"
#include "src/registry/recorded_owner.h"

struct chase;
struct serve;

struct question {        /* to the index or the store of the current member */
    struct serve *serve; /* NULL: the request no longer waits */
};

/* How a step has ended. Unless it is PROGRESS_NOTED, the request may be gone. */
enum progress {
    PROGRESS_NOTED, /* The facts have its result, so the planner can be asked again. */
    PROGRESS_WAITS, /* A callback notes the result and calls serve_resume, maybe before the step returns. */
    PROGRESS_ANSWERED, /* The reply has begun. If the store then fails, serve_resume is called. */
};

/* A member and its stored file, as of now. It lives on the driver's stack, so no wait can outlast it. */
struct look {
    unsigned position;
    const struct repo *member;
    struct warm_entry *entry; /* NULL: it has none */
};

struct member_notes {   /* what the steps need to know about a member, beyond the planner's facts */
    enum err index_err; /* NOT_FOUND: no index names the file */
    const char *index_why;
    const struct file_facts *listed; /* what its index says; NULL after an error */
    const char *package, *version;   /* with named_by_index: the file's identity in this member */
    bool has_package;                /* by file_facts.presence */
    bool had_version;                /* It owns the accompanied file, or has had the version in cooldown. */
    bool is_absent;                  /* Its answer to this request was "not there". */
    bool copy_is_compared;           /* with the stored index, even if that could not be read */
    bool copy_is_revalidated;        /* Upstream was asked whether the copy has changed. */
    bool copy_is_just_fetched;
    bool size_is_not_enough; /* Upstream was asked for the length, and that did not answer the HEAD. */
    bool miss_is_explained;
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
    bool begins_again;
};

struct serve { /* the request's memory */
    struct http_request *req;
    struct worker *worker;
    struct repo_ref repo;
    struct file_want want; /* with named_by_index, serve_as sets its identity for each member */
    const char *guessed_package, *guessed_version;
    registry_fail_cb *failed;
    struct members members;
    struct download_facts facts;
    struct member_notes *notes; /* one for each member */
    struct step step;           /* the one that is being performed; its member is the *current* one */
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
    bool lost_once;   /* a copy without object is fetched again only once */
    bool tried_copy;  /* The copy has been read into the cache, for want.here. */
    unsigned fetches; /* flights that have stored the file for this request */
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
    return member_repo(s->worker->registry, &s->members.list[s->step.member]);
}

static inline const char *serve_member_name(const struct serve *s)
{
    return s->members.list[s->step.member].name;
}

static inline struct member_facts *serve_facts(const struct serve *s)
{
    return &s->facts.members[s->step.member];
}

static inline struct member_notes *serve_notes(const struct serve *s)
{
    return &s->notes[s->step.member];
}

static inline bool serve_is_revalidating(const struct serve *s)
{
    return s->step.action == STEP_REVALIDATE;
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
void resume_compare(struct serve *s, const struct repo *member); /* Then refuses, or calls serve_resume. */

/* --- serve.c --- */
void serve_resume(struct serve *s); /* A wait is over. The request may be gone afterwards. */
struct question *serve_question_new(struct serve *s);
struct serve *serve_question_end(struct question *q); /* NULL: the request no longer waits */
/* These note something about the current member. */
enum progress serve_rule_out(struct serve *s, enum obstacle obstacle);
void serve_note_refusal(struct serve *s, const struct why *why, int64_t until_ms); /* by the policy */
void serve_note_failure(struct serve *s, struct outcome outcome);                  /* of a fetch */
void serve_forget_member(struct serve *s, unsigned position);

/* --- serve_upstream.c --- */
/* `done` gets the struct question, and ends it. */
enum progress serve_question_ask(struct serve *s, const struct repo *proxy, struct file_want *want,
                                 identity_cb *done);
enum progress index_ask(struct serve *s, const struct repo *proxy);
enum progress index_compare(struct serve *s, const struct repo *proxy);
enum progress indexes_doubt(struct serve *s);
void index_failure_note(struct serve *s);
enum progress absence_check(struct serve *s, const struct repo *proxy);
enum progress listed_name_check(struct serve *s);
enum progress version_judge(struct serve *s, const struct repo *proxy);
uint64_t serve_index_stamp(const struct serve *s); /* grows when the stored index changes */
int64_t serve_reported_date(const struct serve *s);
bool serve_as(struct serve *s, const char *package, const char *version);
bool serve_identify(struct serve *s);
bool serve_known_unlisted(const struct serve *s);
void serve_note_unlisted(const struct serve *s);

/* --- serve_owner.c --- */
bool serve_has_recorded_owner(const struct serve *s, const struct repo *repo);
void serve_recall_owner(struct serve *s, const struct repo *repo); /* before the first step */
void serve_answer_begin(struct serve *s);                          /* The current member is about to reply. */
void serve_record_owner(struct serve *s);                          /* when the request ends */
/* Each build of a snapshot has its own owner, so what is known about its version does not count. */
bool serve_wants_build(const struct serve *s, const struct repo *proxy);
enum progress evidence_find(struct serve *s);

/* --- serve_quarantine.c --- */
bool serve_watch_quarantines(struct serve *s, const struct repo *repo); /* True: serve_resume goes on. */
void serve_rule_out_mirrors(struct serve *s); /* After a wait, which may have brought a quarantine. */

/* --- serve_patience.c --- */
void serve_patience_begin(struct serve *s, const struct repo *proxy); /* before its upstream is asked */
/* Calls serve_resume if the present question to that proxy's upstream takes too long. */
void serve_resume_unless_answered(struct serve *s, const struct repo *proxy);
void serve_patience_stop(struct serve *s);
void serve_patience_end(struct serve *s); /* with the request */

/* --- serve_stored.c --- */
enum progress stored_look(struct serve *s, struct look *look);
enum progress stored_name_check(struct serve *s, const struct look *look);
enum progress stored_freshness_check(struct serve *s, const struct look *look);
enum progress stored_judge(struct serve *s, struct look *look); /* It may choose a former edition. */
enum progress stored_send(struct serve *s, const struct look *look);

/* --- serve_site.c --- */
/* `accept`, as in upstream_row, shows that the response is for other clients. */
bool site_is_for_others(const struct serve *s, const char *accept);
bool site_has_variant(const struct serve *s, const struct repo *member);
void site_variant_choose(struct serve *s); /* It forgets what is known about the current member. */
/* After a failure of upstream. True: the copy for another Accept will do, and is wanted from now on. */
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
enum progress twin_link(struct serve *s, const struct repo *proxy);

/* --- serve_flight.c --- */
enum progress serve_join(struct serve *s, const struct repo *proxy);
bool serve_flight_is_answered(const struct serve *s);
void chase_end(struct serve *s);

#endif
