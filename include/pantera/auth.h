/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/auth.h: authentication and permissions.
 * What:    the guard that runs before every handler; passwords (argon2id), tokens (RS256 JWT),
 *          permissions.
 * Not:     HTTP bodies (api/), the protocols of package managers (src/formats).
 * Threads: each worker has its own `struct auth` with its own caches. Password hashing runs on the
 *          pool. Callbacks run on the worker's loop. If the caches have the answer, they run inside
 *          the call.
 * Policy:  every decision uses the replicated state (caches are checked with gen.h) and then
 *          checks the lease. A node that cannot prove that its state is current answers
 *          NOT_CURRENT. */
#ifndef PANTERA_AUTH_H
#define PANTERA_AUTH_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/err.h"
#include "pantera/base/release.h"
#include "pantera/cluster.h"
#include "pantera/http.h"
#include "pantera/meta.h"
#include "pantera/meta/accounts/revocation.h"
#include "pantera/meta/accounts/role.h"

/* The permission that a route requires. permissions.def lists the others. */
enum permission {
    PERM_UNSET = 0, /* a route with it does not compile */
    PERM_PUBLIC,    /* no authentication */
    PERM_SCOPED,    /* any valid principal, even if its token is limited to a scope */
    PERM_NAMED,     /* any user, even with a limited token; not anonymous, not a component's key */
    PERM_ACCOUNT,   /* any user who has signed in, unless the token is limited to a scope */
    PERM_ANYONE,    /* the same, but not with a token that is only for packages */
    PERM_MEMBER,    /* PERM_ANYONE and PERM_READER together */
    PERM_RESCUE,    /* as PERM_ADMIN, by this node's data, although it may be behind the cluster's */
    PERM_MAINTAIN,  /* PERM_ADMIN, or the maintenance token */
    PERM_READER,    /* a user or anonymous with a right on any repository; handlers hide the others */
#define PERM(name, domain, action, text) PERM_##name,
#include "pantera/auth/permissions.def"
#undef PERM
    PERM_COUNT
};

/* Actions on one repository (adapter_basic_permissions). */
enum repo_action {
    REPO_READ = 1,
    REPO_WRITE = 2,
    REPO_DELETE = 4,
    REPO_YANK = REPO_WRITE | REPO_DELETE, /* either is enough; to take a yank back needs REPO_WRITE */
};

struct grants; /* the permissions of all roles of a user; immutable, shared */
struct signed_request;

/* Hexadecimal, in a token without a signature (meta/accounts/token.h). A prefix that ends in '_'
 * can come before
 * them. */
enum { SECRET_DIGITS = 64 };
enum token_type { TOKEN_NONE, TOKEN_ACCESS, TOKEN_REFRESH, TOKEN_API };

struct principal {
    const char *name;     /* user */
    const char *context;  /* the provider that authenticated the user: "local", "okta", ... */
    enum token_type via;  /* TOKEN_NONE: a password */
    const char *token_id; /* jti, or NULL */
    bool must_change_password;
    bool anonymous;       /* not signed in: has only the permissions of the role `anonymous` */
    bool is_for_packages; /* a package client has made the token, so it is not for the management API */
    bool second_factor;   /* the user has one; after auth_login the caller must ask for it */
    int64_t epoch_ms;     /* the user's; tokens contain it, so a new epoch ends older tokens */
    int64_t expires_ms;   /* of a token; 0: never */
    int64_t suspended_ms; /* from then on, the user must sign in with the provider again; 0: never */
    int64_t notice_ms;    /* from then on, responses announce that; 0: never */
    /* The scope that limits the token, or NULL: all that the user may do. A token with a scope is good only
     * for PERM_SCOPED, may_see, may_image, may_catalog, and with the scope "artifacts:libs:read,write" also
     * for may_repo. */
    const char *scope;
    /* With a signed URL: the only request that is allowed. auth_guard passes it to auth_takes_cb, which
     * checks it. Otherwise NULL. */
    const struct signed_request *only;
    const struct grants *grants;
};

struct auth;
struct auth_options {
    struct loop *loop;
    struct cluster *cluster;
    struct meta_reader *reader;
    const char *base_url;          /* meta.base_url or NULL; borrowed until auth_free */
    const char *maintenance_token; /* or NULL; borrowed too */
};
struct auth *auth_new(const struct auth_options *o);
void auth_free(struct auth *a);

/* Ways in which the clients of some formats send an API token (KEY). Basic and Bearer always work. */
enum key_form {
    KEY_ALONE = 1,     /* Authorization: KEY */
    KEY_TOKEN = 2,     /* Authorization: Token KEY */
    KEY_IN_HEADER = 4, /* X-API-Key: KEY, also with a product's name as in X-NuGet-ApiKey */
    KEY_IN_PATH = 8,   /* /t/KEY/path: auth_hide_keys */
    KEY_SIGNED = 16,   /* a signed URL. All formats accept it for the request that p->only allows */
};
/* True if the repository that the request names takes tokens in this form, and `p` has a right on
 * it. */
typedef bool auth_takes_cb(struct http_request *req, const struct principal *p, enum key_form form,
                           void *arg);

/* Authenticates a request by its credentials (Basic with password or token, Bearer, or an API token
 * in a form that `takes` accepts; NULL: in no other form) and checks the permission `need`. A
 * token that `takes` refuses counts as not sent, just as an invalid one: so the answer does not
 * tell whether the repository exists. A request without credentials gets the principal `anonymous`
 * if that role grants anything and `need` is PERM_SCOPED or PERM_READER. OK: req->principal is
 * set (NULL for PERM_PUBLIC). Otherwise UNAUTHORIZED; FORBIDDEN, also if a browser added the
 * Basic credentials to a request of another site; TOO_MANY, and Retry-After is already set; or
 * NOT_CURRENT. `takes` gets the same `arg` as `done`. */
typedef void auth_guard_cb(struct http_request *req, enum err e, const struct why *why, void *arg);
void auth_guard(struct auth *a, struct http_request *req, enum permission need, auth_takes_cb *takes,
                auth_guard_cb *done, void *arg);

/* The same for a request that needs no credentials, because of where it came from or what it asks for:
 * it gets the permissions of `name`, a user or the owner of a component's keys (component.h). */
void auth_as(struct auth *a, struct http_request *req, const char *name, enum permission need,
             auth_guard_cb *done, void *arg);

/* Moves credentials from the URL to req->path_key and req->signature, so that nothing can log them or
 * send them upstream. Call it first for every request. "/t/KEY/channel/file" becomes
 * "/channel/file". Some clients only allow letters, digits and '-' in KEY, which a token does not
 * fit, so KEY may also be the token in hexadecimal. A signed URL (auth_sign) has no other query. */
void auth_hide_keys(struct http_request *req);

/* What requests without credentials may do (the role ROLE_ANONYMOUS); NULL: nothing. Valid until control
 * returns to the loop. */
const struct principal *auth_anonymous(struct auth *a);

/* True if a page of this server sent the request, by Sec-Fetch-Site or else by Origin. False if
 * the client is not a browser. */
bool auth_own_page(const struct auth *a, const struct http_request *req);

/* --- the session of the web console: tokens in cookies that scripts cannot read (src/auth/cookie.c) --- */
/* The token in the cookie, or NULL. auth_guard accepts TOKEN_ACCESS from it on the management port, i.e. if
 * `takes` is NULL. For other uses call auth_own_page too. */
const char *auth_cookie(struct http_request *req, enum token_type type);
void auth_cookie_set(struct http_request *req, enum token_type type, const char *token, int64_t seconds);

/* Signs in with a name and a password (POST /auth/token). Attempts are throttled; argon2id runs
 * on the pool. OK: req->principal is set. UNAUTHORIZED "Invalid credentials", TOO_MANY,
 * UNAVAILABLE (too many sign-ins are waiting), NOT_CURRENT. */
void auth_login(struct auth *a, struct http_request *req, const char *name, const char *password,
                auth_guard_cb *done, void *arg);

/* Throttles guesses of other secrets, such as second factors. auth_attempt counts an attempt;
 * TOO_MANY, with Retry-After, if none is left. auth_attempt_right gives the attempt back after a
 * correct guess. req->record.is_reserve_attempt is set if the client's address is over its limit. Whether
 * such an attempt is allowed can depend on whether the account exists, so unless the caller has signed in,
 * answer both TOO_MANY and a wrong guess with auth_attempt_refuse, from sign_in_refuse_later. */
enum err auth_attempt(struct http_request *req, const char *name, struct why *why);
void auth_attempt_right(struct http_request *req, const char *name);
enum err auth_attempt_refuse(struct http_request *req, struct why *why); /* always TOO_MANY */
/* Calls `refuse` later, at a time that does not tell who has checked the password. */
void sign_in_refuse_later(struct http_request *req, void (*refuse)(struct http_request *req, void *arg),
                          void *arg);
/* Returns what to record of a name that somebody has typed: the name of its account, or else UNKNOWN_USER,
 * because it could be a password. The text is in the arena. */
#define UNKNOWN_USER "(unknown user)"
const char *typed_name_for_log(struct auth *a, struct arena *arena, const char *typed);

/* How often clients may ask: `requests` at once; used up, they come back within `seconds`. */
struct rate {
    const char *name; /* rates with the same name share their counters */
    unsigned requests, seconds;
    enum {
        RATE_STANDARD, /* RateLimit-Limit, -Remaining, and -Reset in seconds from now */
        RATE_LEGACY,   /* X-RateLimit-Limit, -Remaining, and -Reset in milliseconds since 1970 */
        RATE_SILENT,   /* none, for a second limit on the same request */
    } headers;
};
/* A caller is the party that a request's load is attributed to: an account, or the network of an anonymous
 * client. The name of an anonymous caller is ANONYMOUS_CALLER followed by that network, which no account's
 * name can be. */
#define ANONYMOUS_CALLER ":anonymous "
enum { CALLER_NAME_BYTES = 256 };
const char *auth_caller_name(const struct http_request *req, char buffer[CALLER_NAME_BYTES]);
uint64_t auth_caller_id(const struct http_request *req); /* a hash of that name */

/* Counts a request of `who` (a user; NULL: the client's address) on this node. Sets the rate's headers for
 * the response, whatever it will be. TOO_MANY: none is left; Retry-After is set too. */
MUST_USE enum err auth_rate(struct http_request *req, const struct rate *rate, const char *who,
                            struct why *why);

/* --- signed URLs, for clients that send no credentials --- */
struct signed_request { /* the one request that a signature allows */
    int64_t repo_id;
    unsigned methods; /* enum http_method, combined with | */
    const char *path; /* in the repository, decoded */
    const char *repo; /* its name; only auth_sign needs it */
};
/* A signature that allows `what` for at most `seconds`, with the permissions that req->principal has
 * at that time. Every node accepts it. It ends early if the user is disabled or revoked, or if the
 * token of this request ends. If that token does not allow `what`, the signature is "" and opens
 * nothing. Never log it. registry_signed_url makes a URL of it. */
const char *auth_sign(struct auth *a, struct http_request *req, const struct signed_request *what,
                      int64_t seconds);
/* The name of the query parameter that has the signature. */
#define SIGNATURE_PARAMETER "pantera-signature"
/* Checks a signature that is not in SIGNATURE_PARAMETER, which auth_guard would check. OK:
 * req->principal is set. The caller must respect its `only`, and check the lease afterwards.
 * Otherwise UNAUTHORIZED. */
enum err auth_signed(struct auth *a, struct http_request *req, const char *signature, struct why *why);

/* Checks signature, type, expiry and user of a refresh token for /auth/refresh. The operation
 * token.refresh then checks on the leader whether the token was used before. OK: *ret lives as
 * long as the request. */
enum err auth_check_refresh(struct auth *a, struct http_request *req, const char *token,
                            const struct principal **ret, struct why *why);

/* Makes a key pair for tokens. `done` gets what the operation signing_key.replace wants, and owns it. */
void auth_key_make(struct http_request *req,
                   void (*done)(struct http_request *req, enum err e, const struct why *why, json_t *key,
                                void *arg),
                   void *arg);
/* Makes tokens from the credential `p`, signs them on the pool, then calls `done` on the loop, but not if the
 * request has ended. The tokens never allow more than `p` (src/auth/tokens/derive.c):
 *   TOKEN_ACCESS alone   if `p` is a token, a copy of it: revoked with it, with at most its scope and expiry
 *   with TOKEN_REFRESH   a session; its access token ends with it (token_session)
 *   TOKEN_API            an API token
 * Tokens that are made outside of the management API are only for packages, and so are their copies.
 * Sessions and API tokens need a row (token.add), and a person who has signed in: otherwise FORBIDDEN.
 * UNAVAILABLE: there is no signing key yet. `done` may run inside the call. */
struct token_order {
    enum token_type type;
    int64_t lifetime_ms;           /* 0: permanent */
    const char *scope;             /* NULL: all that `p` may do */
    const char *prefix;            /* of an API token that is a random text; NULL: a signed token */
    bool is_for_packages;          /* in and out */
    char id[SECRET_DIGITS + 1];    /* out */
    int64_t issued_ms, expires_ms; /* out; expires_ms 0: permanent */
    const char *token;             /* out: the request's arena */
};
enum { TOKEN_ORDERS = 2 };
void auth_issue(struct auth *a, struct http_request *req, const struct principal *p,
                const struct token_order *orders, unsigned count,
                void (*done)(struct http_request *req, enum err e, const struct why *why,
                             struct token_order *orders, void *arg),
                void *arg);

/* The id of the valid token in the request's Basic or Bearer credentials, or NULL. For counting requests
 * before auth_guard has run; it allows nothing. */
const char *auth_token_id(struct auth *a, struct http_request *req);

/* The uses of expired, revoked and suspended API tokens on this node since the last call, as the argument
 * `rejected_tokens` of dashboard.flush. A new reference. Any thread. */
json_t *token_rejections_take(void);
/* The warning for a caller whose tokens will soon be suspended, or NULL. */
const char *suspension_notice(struct http_request *req);

/* UNAUTHORIZED if the request's credential has been revoked since auth_guard. The leader checks that for
 * every operation, so only a request that has waited and then causes other effects needs this. */
enum err auth_recheck(const struct http_request *req, struct why *why);

bool may(const struct principal *p, enum permission need);
bool may_repo(const struct principal *p, const char *repo, enum repo_action action);
/* Actions on one image of a docker repository. They are allowed by may_repo (write includes push
 * and overwrite) or by docker_repository_permissions. */
enum image_action { IMAGE_PULL = 1, IMAGE_PUSH = 2, IMAGE_OVERWRITE = 4, IMAGE_DELETE = 8 };
bool may_image(const struct principal *p, const char *repo, const char *image, enum image_action action);
/* The token is limited to repositories; otherwise a scope is about images. */
bool scope_names_repositories(const struct principal *p);
/* may_see: the principal may know that the repository exists (NULL: any repository), because it
 * has some right on the repository or on one of its images. A token that is limited to
 * repositories sees only those; a scope of images does not matter.
 * may_catalog: the principal may list the names of its images. `repo` NULL: does the token's
 * scope include the catalog? */
bool may_see(const struct principal *p, const char *repo);
bool may_catalog(const struct principal *p, const char *repo);
bool may_repo_any(const struct principal *p, enum repo_action action); /* on "*" */
bool may_everything(const struct principal *p);                        /* an administrator */
/* The account has the scan permission and cannot publish anywhere, whatever the scope of its token. */
bool principal_is_scanner(const struct principal *p);
/* The object "permissions" in the answer of /auth/me; a new reference. */
json_t *grants_describe(const struct principal *p);
/* The principal's rights on repositories and images, by name; a new reference:
 * {"maven": ["read", "write"], "*": ["read"], "images/app": ["pull"]}. */
json_t *grants_repositories(const struct principal *p);

/* The error for a principal that lacks a permission; its text names the permission. Every port
 * and format uses it, so that all answer alike. UNAUTHORIZED: not signed in; otherwise
 * FORBIDDEN. */
enum err refusal(const struct principal *p, enum permission need, struct why *why);
/* The same for a repository. NOT_FOUND if it does not exist (`exists`), and also if the
 * principal has no right on it at all, because the answer must not tell whether it exists. */
enum err refusal_repo(const struct principal *p, const char *repo, bool exists, enum repo_action action,
                      struct why *why);
/* A user can only grant permissions that the user has. `text`: a role's canonical JSON.
 * FORBIDDEN names the first permission that `p` lacks. */
enum err grants_cover(const struct principal *p, const char *text, struct why *why);
/* Roles name repositories, so a new name brings other rights. FORBIDDEN if `p` would gain one. */
enum err grants_cover_rename(const struct principal *p, const char *name, const char *new_name,
                             struct why *why);

/* BAD_REQUEST if a role grants more than reading, which is not allowed for ROLE_ANONYMOUS. */
enum err grants_check_reading(const char *text, struct why *why);
/* The function for meta_set_hidden: the first of `repos` that these roles do not allow to read,
 * or NULL. */
const char *roles_hidden(const char *const *roles, unsigned role_count, const char *const *repos,
                         unsigned count);

/* Validates the permissions that a client sends for a role, in either accepted form
 * (src/auth/permissions.c). *ret_canonical: a new reference. ERR_BAD_REQUEST names the mistake. */
enum err role_permissions_parse(const json_t *in, json_t **ret_canonical, struct why *why);

/* BAD_REQUEST names all reasons why a new password is refused: fewer than `least` characters,
 * the user name, a well-known password, a pattern. PASSWORD_LEAST applies until the setting
 * password.min_length is known. */
enum { PASSWORD_LEAST = 8 };
enum err password_policy(const char *user, const char *password, unsigned least, struct why *why);
/* Hashes or verifies a password with argon2id on the pool. Calls `done` on the loop, later. */
struct password_hash {
    struct work work;
    char password[1025]; /* wiped when done */
    char encoded[160];   /* in for verify, out for hash */
    bool verify, matches;
    enum err err;
    void (*done)(struct password_hash *h);
    void *arg;
};
void password_hash_start(struct password_hash *h, struct loop *home);
enum err password_hash_now(const char *password, char ret_encoded[160]); /* blocks: pool thread */

/* --- the audit log (auth/audit.c) --- */
/* The member "_audit" of an operation's arguments: {"actor", "address", "request_id", "token_id"} of the
 * request, and its "credential", which the leader checks (revocation.h). A new reference. */
json_t *audit_envelope(const struct http_request *req);
/* Records an event that is not an operation, and does not wait for the result. Takes `args`, the
 * arguments of audit.note. */
void audit_note(struct cluster *c, struct loop *home, json_t *args);
/* Records an attempt to sign in. If there are too many in a minute, the log has only their
 * number. */
struct sign_in {
    const char *name, *address;
    const char *method;  /* "password", "second factor", a provider's type */
    const char *refused; /* the reason; NULL: the sign-in succeeded */
};
uint64_t audit_failed_sign_ins(void); /* since the start of the process */
void audit_sign_in(struct cluster *c, struct loop *home, const struct sign_in *s);
/* The same for a refused sign-in, with the address of the request. */
void audit_refused(struct http_request *req, struct cluster *c, struct loop *home, const char *name,
                   const char *method, const char *why);
void audit_tick(struct cluster *c, struct loop *home); /* about once a second on every node */

/* Proposes an operation for the user of a request, who is named in the audit log. Takes `args`. Calls
 * `done` once, but not if the request has ended; the operation happens even then. `result` is
 * borrowed; NULL on failure. If account_change_check refuses the operation, `done` runs inside the call. */
typedef void auth_proposed_cb(struct http_request *req, enum err e, const struct why *why, json_t *result,
                              void *arg);
void auth_propose(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done, void *arg);

/* The first start of a cluster: one proposal makes the administrator, the roles admin and
 * reader, the signing key and the storage alias `default`. Call it on the loop of worker 0, on
 * the leader, while the replica has no signing key. */
struct auth_founding {
    struct loop *loop;
    struct cluster *cluster;
    const char *user_name, *user_pass;              /* NULL: "admin"; a random password */
    bool without_admin;                             /* the operation system.admin makes one later */
    const char *private_key_path, *public_key_path; /* PEM files; NULL: a new key pair */
    const json_t *storage;                          /* of the alias `default` */
    const char *const *prefixes;                    /* NULL-terminated, or NULL */
    /* `generated_password`: the admin's new password if `user_pass` was NULL; otherwise NULL. */
    void (*done)(enum err e, const char *generated_password, void *arg);
    void *arg;
};
void auth_found(const struct auth_founding *f); /* borrows what it points to until `done` */
bool auth_bootstrapped(struct meta_reader *r);  /* the replica has a signing key */

#endif
