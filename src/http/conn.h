/* SPDX-License-Identifier: Apache-2.0 */
/* The private header of the HTTP server, for this folder and its tests.
 * server.c   listeners, accept, timer, drain, pools      conn.c      a connection's states and its input
 * output.c   segments → socket, TLS, sendfile            exchange.c  a request's beginning and end
 * proxied.c  PROXY protocol: the client of a proxy       forwarded.c the same from HTTP headers
 * parse.c    bytes → head, body pieces (llhttp)          head.c      is this head legal? → request
 * chunked.c  bytes → pieces of a chunked body
 * body.c     request bodies → handlers                   response.c  handlers → segments
 * Rule of lifetimes: only conn.c calls handlers, ends exchanges and closes connections, and
 * conn_run is never entered twice. The public functions only note what the handler asked for and
 * kick the connection. Therefore no memory disappears under a running handler. */
#ifndef PANTERA_HTTP_CONN_H
#define PANTERA_HTTP_CONN_H

#include <llhttp.h>
#include <uv.h>

#include "pantera/base/limits.h"
#include "pantera/http.h"
#include "pantera/http/record.h"
#include "pantera/http/tls.h"

enum {
    RECV_BYTES = 64 << 10, /* one read; also the most that waits unread in memory */
    SEND_BYTES = 64 << 10,
    HEAD_BYTES = 40 << 10,     /* a reply's head: EXTRA_BYTES and the server's own headers */
    EXTRA_BYTES = 16 << 10,    /* headers set by handlers */
    PREPARED_BYTES = 16 << 10, /* head given to http_reply_prepared */
    SMALL_FILE = 8 << 10,      /* read and sent with the head in one call, instead of sendfile */
    DISCARD_BYTES = 256 << 10, /* of an unread body, skipped to keep the connection */
    LINGER_BYTES = 64 << 20,   /* skipped after the last reply, for clients that read last */
    LINGER_MS = 5000,
    RUN_BUDGET = 32, /* steps before other connections run */
    ACCEPT_BATCH = 64,
    ACCEPT_RETRY_MS = 100, /* pause when there are no descriptors left */
    LEAST_RATE = 500,      /* bytes a second, in and out, on average over the body timeout */
    ADDRESSES = 4096,      /* counters of connections by address; some addresses share one */
    SHARE_LEAST = 16,      /* connections that every address is allowed */
    PROXIED_BYTES = 4096,  /* of a PROXY protocol header, which may hold a certificate */
    WARN_MS = 60000,       /* between two warnings of the same kind */
    ROOM_LOOKS = 1024      /* idle connections that idle_one examines */
};

/* --- intrusive list --- */
struct link {
    struct link *prev, *next; /* both NULL: in no list */
};
static inline void list_init(struct link *list)
{
    list->prev = list->next = list;
}
static inline bool list_empty(const struct link *list)
{
    return list->next == list;
}
static inline bool link_used(const struct link *l)
{
    return l->next != NULL;
}
static inline void list_append(struct link *list, struct link *l)
{
    l->prev = list->prev;
    l->next = list;
    list->prev->next = l;
    list->prev = l;
}
static inline void list_remove(struct link *l)
{
    if (!l->next)
        return;
    l->prev->next = l->next;
    l->next->prev = l->prev;
    l->prev = l->next = NULL;
}

/* --- server --- */
/* Each kind has one fixed duration, so its list is ordered by deadline and one timer is enough. */
enum deadline {
    DEADLINE_IDLE,
    DEADLINE_HEAD,
    DEADLINE_BODY,     /* begins again whenever enough bytes have moved */
    DEADLINE_STRANGER, /* a body of a client that did not sign in: never begins again */
    DEADLINE_LINGER,
    DEADLINES,
    DEADLINE_NONE = DEADLINES
};

/* Any client can cause these warnings, so each is logged only once in WARN_MS. */
enum warning { WARN_SHARE, WARN_NO_PROXY, WARN_NO_HEADER, WARNINGS };

struct listener {
    struct listener *next;
    struct http_server *server;
    const struct http_listener_options *options;
    uv_poll_t poll;
    int fd;
    unsigned connections;
    bool waiting; /* not accepting: too many connections or descriptors */
};

struct http_server {
    struct loop *loop;
    struct http_limits limits;
    struct listener *listeners;
    uv_timer_t timer;
    uv_idle_t idle;        /* active only while connections are kicked */
    uint64_t timer_due;    /* 0: not armed */
    uint64_t accept_retry; /* when to listen again; 0: not waiting */
    struct link deadlines[DEADLINES];
    struct link connections, kicked;
    unsigned connection_count;
    uint32_t by_address[ADDRESSES];
    uint64_t warned[WARNINGS]; /* when; 0: never */
    unsigned handles;          /* libuv handles that still use this memory */
    bool draining, freed, drained_told;
    uint64_t drain_deadline;
    void (*on_drained)(void *arg);
    void *drained_arg;
    struct exchange *spare;
    unsigned spare_count, exchange_count; /* the second: in use */
    int64_t date_second;
    char date[48]; /* "Date: ...\r\n" */
    char id_prefix[17];
    uint64_t id_next;
    char recv[RECV_BYTES], send[SEND_BYTES], head[HEAD_BYTES];
};

void server_kick(struct http_server *s, struct http_conn *c);
void server_deadline(struct http_server *s, struct http_conn *c, enum deadline kind);
const char *server_date(struct http_server *s);
struct exchange *server_take_exchange(struct http_server *s);
void server_give_exchange(struct http_server *s, struct exchange *ex);
void server_on_conn_closing(struct http_server *s, struct http_conn *c);
bool server_deadline_moves(const struct http_server *s, const struct http_conn *c, enum deadline kind);
void server_unref(struct http_server *s); /* after a handle was closed */
bool server_may_warn(struct http_server *s, enum warning kind);
/* Counts the connection for this client, not for its proxy. False: the client has too many. */
bool server_name_client(struct http_conn *c, const struct sockaddr_storage *client);

/* --- parsing --- */
enum parse_event { PARSE_MORE, PARSE_HEAD, PARSE_BODY, PARSE_END, PARSE_BAD };

struct chunked {
    uint64_t left_bytes;    /* of the current chunk */
    uint32_t ignored_bytes; /* of all chunk extensions and trailers, which are capped */
    uint8_t state, digit_count;
};

struct parser {
    llhttp_t http;
    struct chunked chunked;
    enum parse_event event;
    const char *body;
    size_t body_size;
    uint32_t head_bytes; /* of the head so far, leading empty lines included */
    char head_last;      /* the last of these bytes */
    bool in_body;
};

struct exchange;
void parser_start(struct parser *p);
/* Parses from *at to the next event. PARSE_BAD sets *ret_err and *ret_text. */
enum parse_event parser_feed(struct parser *p, struct exchange *ex, const char **at, const char *end,
                             enum err *ret_err, const char **ret_text);
/* parser_feed for a chunked body. */
enum parse_event chunked_feed(struct parser *p, const char **at, const char *end, enum err *ret_err,
                              const char **ret_text);
/* Checks a complete head and fills the request. */
enum err head_accept(struct exchange *ex, const struct parser *p, const char **ret_text);
bool authority_legal(const char *s, size_t size);
/* --- forwarded.c: peer, host and tls of the client behind a trusted proxy --- */
void forwarded_apply(struct http_request *req);
/* True if the headers say that the last proxy's client is on another machine and has used plain HTTP. Anybody
 * can forge that, so it is only good for a warning. */
bool forwarded_claims_cleartext(struct http_request *req);
bool forwarded_trusts(const struct sockaddr *peer);

/* --- proxied.c: the PROXY protocol header before everything else --- */
enum proxied {
    PROXIED_MORE,     /* the header is not complete */
    PROXIED_CLIENT,   /* the header names the client */
    PROXIED_NAMELESS, /* the header names no client: a health check, or it is unknown */
    PROXIED_BAD,      /* not a PROXY protocol header */
    PROXIED_GONE      /* the connection ended before the first byte, or failed */
};
/* Pure. *ret_size (of the header) is set for CLIENT and NAMELESS, *ret_client for CLIENT. */
enum proxied proxied_parse(const char *data, size_t size, size_t *ret_size,
                           struct sockaddr_storage *ret_client);
/* Reads the header from the socket, and no byte behind it. */
enum proxied proxied_read(struct http_conn *c, struct sockaddr_storage *ret_client);

/* --- an exchange: one request and its reply --- */
struct span {
    const char *at;
    size_t left;
};
enum segment { SEG_INTERIM, SEG_HEAD, SEG_FRAME, SEG_DATA, SEG_TAIL, SEGMENTS };
struct output {
    struct span segments[SEGMENTS]; /* the file comes before SEG_TAIL */
    int file;
    int64_t file_offset, file_left;
    char frame[24];
};

enum framing { FRAMING_LENGTH, FRAMING_CHUNKED, FRAMING_CLOSE, FRAMING_NONE };

struct extra { /* a header set by the handler */
    struct extra *next;
    size_t length;
    char line[];
};
struct hook {
    struct hook *older;
    void (*fn)(void *arg);
    void *arg;
};

struct exchange {
    struct http_request req; /* first, because exchange_of casts */
    struct http_waits waits;
    struct exchange *next_spare;
    struct http_conn *conn;
    struct hook *hooks;
    /* request */
    bool http10, client_keeps, expects_continue, refused;
    bool upgraded; /* http_upgrade: all further input is the body */
    /* body */
    bool body_done, body_told, limit_hit;
    enum err body_err;
    unsigned paused;
    int64_t body_limit;
    http_chunk_cb *reader;
    void *reader_arg;
    /* reply */
    bool begun, ended, final_chunk, writing, sent_due, replied, closes, gave_up, own_policy;
    const char *lifetime; /* the handler's Cache-Control, or NULL */
    enum framing framing;
    int64_t length, given;
    uint64_t head_size;
    void (*on_sent)(struct http_request *req, void *arg);
    void *on_sent_arg;
    struct extra *extras, **extras_tail;
    size_t extras_size;
    /* a rehearsal (http_rehearse); `kept_tail` and `kept_size`: the headers that were set before it */
    bool rehearsed;
    http_instead_cb *instead;
    void *instead_arg;
    struct extra **kept_tail;
    size_t kept_size;
    struct checkpoint *checkpoint; /* restart.c; NULL: none */
    bool is_restarting;
    struct output out;
    /* head: names, values and target as NUL-terminated pieces of text; see parse.c */
    bool in_value;
    uint32_t text_size, target_size, field_count;
    /* the members below are not cleared for a new request */
    struct http_header headers[LIMIT_HEADER_COUNT + 1];
    char text[LIMIT_HEADERS + 64];
};

static inline struct exchange *exchange_of(const struct http_request *req)
{
    return (struct exchange *)req;
}
struct exchange *exchange_new(struct http_conn *c);
void exchange_dispatch(struct exchange *ex);
void exchange_refuse(struct exchange *ex, enum err e, const char *text);
void exchange_finish(struct exchange *ex); /* calls on_finished, runs hooks, frees */
void exchange_run_hooks(struct exchange *ex, const struct hook *kept); /* those that are newer than `kept` */
void exchange_restart(struct exchange *ex);

/* --- connection --- */
enum conn_state {
    CONN_PROXIED, /* a PROXY protocol header must come first */
    CONN_HANDSHAKE,
    CONN_HEAD,     /* between requests (ex NULL), or within a head */
    CONN_EXCHANGE, /* a handler works on the request */
    CONN_DISCARD,  /* the reply is sent; skips the rest of the request's body */
    CONN_LINGER,   /* our side is closed; skips input for a while */
    CONN_CLOSED    /* freed when libuv has closed the handle */
};

struct http_conn {
    struct http_server *server;
    const struct http_listener_options *listener;
    struct listener *from; /* that accepted it, or NULL; freed when the server drains */
    struct exchange *ex;
    struct tls *tls;
    uv_poll_t poll;
    struct link all, kick, due_link;
    uint64_t due;
    int fd;
    enum conn_state state;
    enum deadline deadline;
    int armed; /* uv_poll's events */
    bool running;
    bool readable;   /* the socket may have bytes */
    bool blocked;    /* the socket takes no more bytes now */
    bool want_write; /* TLS must write before it can read */
    bool eof, broken, reset, input_dead, progress;
    bool nameless;      /* the proxy did not name the client: ignore HTTP headers that do */
    uint32_t swallowed; /* bytes skipped in DISCARD and LINGER */
    uint32_t moved;     /* bytes of bodies since the deadline was set */
    uint16_t address;   /* index in by_address */
    char *pending;      /* unread input kept between runs, or NULL */
    const char *in, *in_end;
    struct parser parser;
    char peer[46];
};

/* Takes the connected, non-blocking descriptor. For accept, and for socket pairs in tests. */
struct http_conn *http_conn_adopt(struct http_server *s, const struct http_listener_options *options, int fd);
void conn_run(struct http_conn *c);
void conn_kick(struct http_conn *c); /* run soon, unless running */
void conn_on_timeout(struct http_conn *c);
void conn_break(struct http_conn *c); /* the peer is gone, or must be disconnected */
bool conn_is_idle(const struct http_conn *c);

/* --- output.c --- */
bool output_pending(const struct exchange *ex);
void output_flush(struct exchange *ex);

/* --- body.c --- */
bool body_wanted(const struct exchange *ex);
bool body_tell(struct exchange *ex); /* reports the end or an error if it is due; true: it did */
void body_give(struct exchange *ex, const char *data, size_t size);

/* --- response.c: a step of the reply after output made progress --- */
void reply_advance(struct exchange *ex);

/* --- names.c --- */
const char *status_reason(int status);
bool is_token_char(unsigned char c);
bool is_token(const char *s);
bool is_field_value(const char *s); /* no control characters but tab */

/* --- record.c --- */
/* Finds a reason for an error that was sent without reply_fail. `body` may be NULL. */
void record_error_reply(struct http_request *req, const void *body, int64_t size);
void record_finish(struct exchange *ex);

#endif
