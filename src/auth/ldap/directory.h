/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this folder share. The names begin with directory_, because ldap_ belongs to libldap. */
#ifndef AUTH_LDAP_DIRECTORY_H
#define AUTH_LDAP_DIRECTORY_H

#include "src/auth/passwords/remote.h"

enum { DIRECTORY_LIST = 16 }; /* servers, bases or attributes in one setting */

/* --- syntax.c: pure functions; results are the arena's --- */
struct directory_server {
    const char *url, *host, *port;
    bool ldaps;
};
bool server_parse(struct arena *a, const char *url, struct directory_server *ret);
/* The spelling by which DNs are compared: RFC 4514, in lower case. NULL: not a DN. */
const char *dn_normalise(struct arena *a, const char *dn);
bool attribute_valid(const char *name);
bool filter_valid(const char *filter); /* RFC 4515 */
/* "(attribute=value)" with the value escaped. */
const char *filter_equal(struct arena *a, const char *attribute, const void *value, size_t size);
/* Active Directory stores a GUID in 16 bytes, and its tools show them as text in another order. */
const char *guid_format(struct arena *a, const unsigned char bytes[16]);
bool guid_parse(const char *text, unsigned char ret[16]);

/* --- settings.c --- */
struct texts {
    unsigned count;
    const char *items[DIRECTORY_LIST];
};
struct directory {
    struct provider provider;
    struct directory_server servers[DIRECTORY_LIST];
    unsigned server_count, timeout_s, cache_s, sync_s;
    const char *cert_file, *key_file, *bind_dn, *bind_password; /* each may be NULL */
    struct texts user_bases, login_attributes;
    const char *user_filter, *name_attribute, *id_attribute, *email_attribute;
    const char *groups_attribute;                             /* used if there is no group_base */
    const char *group_base, *group_filter, *member_attribute; /* group_base may be NULL */
    bool start_tls, active_directory, member_is_name, nested;
};
/* The part of provider_config_check that follows the check of the members' types. */
enum err directory_config_check(const json_t *config, struct why *why);
/* Copies all that it needs of `p` into the arena. */
void directory_of(struct arena *a, const struct provider *p, struct directory *ret);
/* The enabled provider `ldap` from the replica. NOT_FOUND: there is none. */
enum err directory_read(struct auth *auth, struct arena *a, struct directory *ret, struct why *why);
/* Changes with the settings. 0: there is no enabled provider `ldap`. `ret_issuer` may be NULL. */
uint64_t directory_stamp(struct auth *auth, struct arena *a, const char **ret_issuer);

/* --- connection.c: blocks --- */
struct connection {
    struct arena *arena;
    const struct directory *directory;
    json_t *steps; /* of a test; NULL: none are recorded */
    struct ldap *handle;
    const struct directory_server *server;
    struct why base_problem; /* why the search in a user-base has failed; "": none has */
};
/* Connects, binds as the service account and calls `talk`. After UNAVAILABLE it tries the next server. */
typedef enum err directory_talk(struct connection *c, void *arg, struct why *why);
enum err directory_visit(struct connection *c, directory_talk *talk, void *arg, struct why *why);
/* Records a step of a test, with `why` if it has failed, and returns `e`. */
enum err step_note(struct connection *c, const char *step, enum err e, const struct why *why,
                   const char *success);
/* UNAUTHORIZED: the server refuses the password. FORBIDDEN: it refuses the account, for example a locked
 * one. */
enum err connection_bind(struct connection *c, const char *dn, const char *password, struct why *why);
enum err connection_bind_service(struct connection *c, struct why *why);

struct entry; /* valid during the callback */
struct search {
    const char *base, *filter;
    const char *const *attributes; /* ends with NULL */
    bool base_only;                /* reads one entry, which may be missing */
    unsigned most;                 /* stops after so many entries; 0: reads all, in pages */
    enum err (*on_entry)(struct connection *c, const struct entry *entry, void *arg, struct why *why);
    void *arg;
    bool *ret_no_base; /* may be NULL; tells whether the error is that the server has no such base */
};
enum err connection_search(struct connection *c, const struct search *s, struct why *why);
const char *entry_dn(const struct entry *entry);
struct entry_value {
    const char *bytes; /* followed by NUL; the arena's */
    size_t size;
};
unsigned entry_values(const struct entry *entry, const char *attribute, struct entry_value **ret);
/* True if the server has sent only a range of the attribute's values, as Active Directory does with many. */
bool entry_is_cut(const struct entry *entry, const char *attribute);

/* --- account_state.c: what an entry says about its account; from good to bad --- */
enum account_state {
    ACCOUNT_ACTIVE,
    ACCOUNT_LOCKED, /* by wrong passwords, which anybody can send; so tokens stay */
    ACCOUNT_EXPIRED,
    ACCOUNT_DISABLED,
};
enum { STATE_ATTRIBUTES = 8 };
void account_state_attributes(const char *ret[STATE_ATTRIBUTES]);
/* *ret_attribute gets the attribute that decides, unless the account is active. */
enum account_state account_state_of(const struct entry *entry, const char **ret_attribute);

/* --- people.c: blocks --- */
struct person {
    const char *dn, *id, *name, *email; /* name: as in the entry; email may be NULL */
    json_t *groups;                     /* the arena's; normalised DNs. NULL: not read */
    json_t *member_names;               /* all values of username-attribute */
    json_t *login_names;                /* those and the values of login-attributes, folded */
    const char *base;                   /* the narrowest user-base that has the entry */
    enum account_state account_state;
};
/* Both functions give the verdict on a person for sign-ins, comparisons and tests. NOT_FOUND: the entry is
 * gone. FORBIDDEN: the account is disabled or has expired. CONFLICT: several entries match. Other errors say
 * nothing about the person. `last_base`: the person's base at the last look, or NULL. */
enum err person_by_name(struct connection *c, const char *typed, struct person *ret, struct why *why);
enum err person_by_id(struct connection *c, const char *id, const char *last_base, struct person *ret,
                      struct why *why);
/* Completes person->groups; the connection must be bound as the service account. */
enum err person_groups(struct connection *c, struct person *person, struct why *why);
/* OK if the service account sees at least one user with a name and an id. Otherwise UPSTREAM. */
enum err people_visible(struct connection *c, struct why *why);

/* --- account.c --- */
struct sso_identity person_identity(struct arena *a, const struct directory *d, const struct person *person);
struct account_update {
    struct proposal proposal;
    enum err refusal; /* of sso_admit */
    struct why why;
    void (*done)(struct account_update *u, enum err e, const struct why *why, const char *user);
};
/* Creates or updates the user of `person`, and writes nothing if the replica agrees already. FORBIDDEN: the
 * person may not sign in. True: `done` runs later. False: it has run. */
bool account_follow(struct auth *a, struct account_update *u, const struct directory *d,
                    const struct person *person, bool may_create);

/* --- sign_in.c --- */
extern const struct password_source directory_source;

/* --- metrics.c: any thread --- */
enum directory_event {
    DIRECTORY_ACCEPTED,
    DIRECTORY_REFUSED,
    DIRECTORY_UNAVAILABLE,
    DIRECTORY_SERVER_FAILED,
    DIRECTORY_SYNCED,
    DIRECTORY_SYNC_FAILED,
    DIRECTORY_DISABLED,
    DIRECTORY_EVENTS
};
void directory_count(enum directory_event event);

#endif
