/* SPDX-License-Identifier: Apache-2.0 */
/* src/upstream/internal.h: shared by the files of this folder only. */
#ifndef UPSTREAM_INTERNAL_H
#define UPSTREAM_INTERNAL_H

#include "pantera/upstream.h"

/* --- challenge.c: WWW-Authenticate, answers of token services; pure --- */
struct challenge {
    const char *realm, *service, *scope; /* service, scope: "" if missing */
};
/* The first Bearer challenge with a realm in the value of one WWW-Authenticate header. */
bool challenge_parse(struct arena *a, const char *value, struct challenge *ret);
/* Text that can stand in a header's value: visible ASCII. */
bool header_text(const char *s);
enum { TOKEN_TEXT_MOST = 64 << 10 }; /* of a whole answer */
/* Parses {"token" or "access_token", "expires_in"}. False: there is no usable token. */
bool token_answer_parse(struct arena *a, const char *json, size_t size, const char **ret_token,
                        int64_t *ret_life_ms);
/* Retry-After, RFC 9110 §10.2.3, within bounds; 0: missing or malformed. */
int64_t retry_after_parse(const char *value, int64_t wall_ms);
/* The same for RateLimit, such as `"api";r=0;t=120`: the longest `t` of the quotas that are used up. */
int64_t rate_limit_parse(const char *value);

/* --- freshness.c: pure --- */
struct caching_headers {
    const char *cache_control, *expires, *date, *age; /* each may be NULL */
};
/* The time that is left of the response's lifetime, or LIFETIME_UNKNOWN. */
int64_t lifetime_parse(const struct caching_headers *h, int64_t now_ms);
bool vary_has_accept(const char *vary); /* NULL is fine */

/* --- breaker.c: pure --- */
enum breaker_state { BREAKER_CLOSED, BREAKER_HALF_OPEN, BREAKER_OPEN };
struct breaker {
    enum breaker_state state;
    unsigned failures; /* in a row */
    unsigned opened;   /* times in a row */
    uint64_t until_ms; /* OPEN */
    bool probing;      /* HALF_OPEN: a request probes the remote */
    bool told;         /* the remote asked for the pause (429) */
    char why[160];
};
/* May a request be sent now? *ret_probe: it probes the remote, so its outcome must be reported.
 * False with *ret_left_ms 0: another request probes the remote; ask again when that has ended. */
bool breaker_ask(struct breaker *b, uint64_t now_ms, bool *ret_probe, int64_t *ret_left_ms);
void breaker_good(struct breaker *b);
/* `wait_ms`: what the remote asked for, or 0. `random`: any number, for the jitter. */
void breaker_bad(struct breaker *b, uint64_t now_ms, int64_t wait_ms, bool told, uint64_t random,
                 const char *why);
void breaker_gave_up(struct breaker *b); /* the probe ended without a result */

/* --- standing.c: breaker and statistics of a remote, for the whole process --- */
enum result { /* for metrics; continues enum upstream_outcome */
              RESULT_CANCELED = UPSTREAM_BLOCKED + 1,
              RESULT_NOT_ASKED, /* refused by the breaker or the queue: nothing was sent */
              RESULTS
};
struct standing;
struct standing *standing_get(const char *remote); /* until standing_put */
void standing_put(struct standing *s);
bool standing_ask(struct standing *s, bool *ret_probe, int64_t *ret_left_ms, bool *ret_told, struct why *why);
void standing_good(struct standing *s);
enum pause { PAUSE_AFTER_FAILURE, PAUSE_TOLD, PAUSE_TOLD_FOR_API };
void standing_bad(struct standing *s, int64_t wait_ms, enum pause pause, const char *why);
bool standing_pauses_only_api(struct standing *s);
void standing_gave_up(struct standing *s);
void standing_sent(struct standing *s);                                   /* counts an HTTP request */
void standing_count(struct standing *s, enum result result, uint64_t us); /* counts the result */

/* --- places.c: limits running and queued requests per destination, for the whole process --- */
struct place;
enum place_answer {
    PLACE_NOW,
    PLACE_LATER,
    PLACE_FULL,       /* the queue is full of other callers' requests */
    PLACE_OVER_SHARE, /* the queue is full, and no caller has more requests than this one */
};
/* LATER: `decided` is called on `home`, unless place_leave comes first. It gets NOW, or the reason why the
 * request had to leave the queue. */
typedef void place_decided_cb(void *arg, enum place_answer answer);
enum place_answer place_take(const char *destination, uint64_t caller, struct loop *home,
                             place_decided_cb *decided, void *arg, struct place **ret);
void place_share(struct place *p, uint64_t caller); /* see upstream_share */
void place_leave(struct place *p);                  /* leaves the queue, or gives the place to the next */
void places_retry(void);                            /* the limits may have grown */

/* --- tokens.c: tokens and their services until they expire, for the whole process; bounded --- */
bool tokens_get(struct arena *a, const char *key, const char **ret_value);
void tokens_put(const char *key, const char *value, int64_t life_ms);
void tokens_drop(const char *key);

/* --- decode.c: Content-Encoding --- */
enum coding { CODING_NONE, CODING_GZIP, CODING_DEFLATE, CODING_UNKNOWN };
enum coding coding_parse(const char *value); /* of one header, or of several joined by commas */
/* Is the requested file itself packed, by its name or type? Some servers repeat that as
 * Content-Encoding, and then the file must not be unpacked. */
bool coding_is_the_files(const char *url, const char *content_type);
struct decoder;
struct decoder *decoder_new(enum coding coding); /* GZIP, DEFLATE */
void decoder_free(struct decoder *d);            /* NULL is fine */
/* PAUSED: `give` returned false; push the same bytes again, with or without more behind them. BAD:
 * the bytes are damaged, or not in this encoding. */
enum decoded { DECODED_ALL, DECODED_PAUSED, DECODED_BAD };
enum decoded decoder_push(struct decoder *d, const void *data, size_t size,
                          bool (*give)(void *arg, const void *data, size_t size), void *arg);
bool decoder_begun(const struct decoder *d);
bool decoder_whole(const struct decoder *d);

/* --- shared.c --- */
struct upstream_limits limits_now(void);

#endif
