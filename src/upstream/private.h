/* SPDX-License-Identifier: Apache-2.0 */
/* src/upstream/private.h: the state of one request, for request.c, signin.c, aws.c and near.c. */
#ifndef UPSTREAM_PRIVATE_H
#define UPSTREAM_PRIVATE_H

#include "internal.h"
#include "pantera/base/loop.h"

/* What to do after the current answer. */
enum step {
    STEP_END,   /* it is the final answer */
    STEP_HOP,   /* a redirect */
    STEP_TOKEN, /* a challenge */
};

struct upstream {
    struct loop *loop;
    struct client *client;
    struct upstream_private *all;
    struct aws_login *aws_logins;
    uv_timer_t sweep; /* runs while requests wait for a place or a probe */
    bool closed;
};

struct upstream_private {
    struct upstream_request *request;
    struct upstream *owner; /* NULL: it was freed, and the request has ended */
    struct upstream_private *next, **prev;
    struct arena arena;
    struct task task; /* the end, if it must come later */
    struct upstream_limits limits;
    struct standing *standing;
    struct place *place;
    struct client_request call;
    struct client_url url;                         /* of this hop */
    const char *origin, *remote_host, *remote_url; /* the remote's */
    /* of the first hop: the remote's, or another server's for a file. Only it gets tokens, and credentials
     * only if it is the remote's. A server that challenges after a redirect takes its place */
    const char *asked_origin;
    const char *host;      /* for messages */
    const char *auth_host; /* a token service's, which may get the credentials; or NULL */
    const char *method;
    const char *const *headers;
    const char *basic, *token; /* `basic`: a header line; `token`: the configured one */
    const char *identity;      /* remote and credentials, for the keys of tokens.c */
    const char *hint;          /* key in tokens.c of the challenge for this path */
    const char *bearer;        /* token from a token service */
    const char *username, *password;
    struct client_url token_url; /* of the current request to a token service */
    struct aws_login *aws_login; /* gives `basic`; or NULL */
    bool uses_aws, waits_for_aws;
    bool dropped_credentials; /* a redirect led away from the server that they are for */
    const char *token_prefix; /* a constant of the format, for `bare` */
    bool bare, other_form;    /* `token` is sent without Bearer; the other form is still to be tried */
    struct challenge challenge;
    struct buf answer;       /* of the token service, or of a refusal */
    struct decoder *decoder; /* of a packed body */
    const char *asked_url;   /* before redirects */
    enum step next_step;
    enum client_near near; /* the next hop must not be nearer; near.c */
    unsigned hops, sign_ins;
    size_t drained;
    uint64_t started_us, waiting_since_ms;
    bool in_submit, posted, waiting, waits_for_probe, calling, asked, canceled, probe, judged, body, enough,
        token_fetched, damaged;
    bool refuses_unknown, concealed;
    bool has_named_quotas; /* The 429 says which of several rate limits is used up. */
    bool passes_pause;     /* It is a download, and only requests to the API are paused. */
    int credentials_status;
    bool led, near_known;          /* the remote named the server of this call; `near` is set */
    bool for_token, refused_token; /* to a token service: this call; the one that near_ask repeats */
    enum upstream_outcome outcome;
    enum err err;
    int64_t retry_after_ms;
    struct why why;
};

/* request.c */
struct request_hooks {
    void (*on_head)(struct client_request *r);
    bool (*on_data)(struct client_request *r, const void *data, size_t size);
    void (*on_done)(struct client_request *r);
};
void request_send(struct upstream_private *p, const char *method, const struct client_url *url,
                  const char *const *headers, const struct request_hooks *hooks);
void request_hop(struct upstream_private *p);
/* True if p->call is a redirect that the settings allow to follow. */
bool request_is_redirected(const struct upstream_private *p);
/* Moves `url` to the target of that redirect. False: the request has ended. */
bool request_follow(struct upstream_private *p, struct client_url *url);
/* `service`, which gives tokens, has answered 429 or 5xx: tells the breaker, and ends the request. */
void request_service_failed(struct upstream_private *p, const char *service, int status, int64_t pause_ms);
void request_failed(struct upstream_private *p);
void request_end(struct upstream_private *p, enum upstream_outcome outcome, enum err e, const char *what);
/* Ends the request if it was canceled. True: it was. */
bool request_canceled(struct upstream_private *p);

/* near.c */
const struct client_guard *near_guard(struct upstream_private *p, const char *origin);
void near_note(struct upstream_private *p); /* after an answer to p->call */
/* After the guard refused a call. True: asks the remote how near it is, then repeats the call. */
bool near_ask(struct upstream_private *p, bool token);

/* aws.c */
bool aws_begin(struct upstream_private *p);  /* as signin_begin */
bool aws_renews(struct upstream_private *p); /* the registry has refused a token: will there be another? */
void aws_logins_free(struct upstream *u);

/* signin.c */
void signin_refused(struct upstream_private *p); /* after a final refusal */
void signin_prepare(struct upstream_private *p); /* identity, hint, Basic: from p->request, at the submit */
/* True: send the request now. False: a token is being fetched, and then the request is sent. */
bool signin_begin(struct upstream_private *p);
bool signin_challenged(struct upstream_private *p); /* does the answer ask for a token? */
void signin_answer(struct upstream_private *p);     /* gets a token and repeats the hop */
void signin_fetch(struct upstream_private *p);      /* asks the challenge's service for a token */
/* signin.c: is the last answer a refusal as in upstream_request.concealed? `accepted`: a token service has
 * accepted the credentials. */
bool signin_conceals(const struct upstream_private *p, bool accepted);

#endif
