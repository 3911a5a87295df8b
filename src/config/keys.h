/* SPDX-License-Identifier: Apache-2.0 */
/* config/keys.h: the rows of config.def as a table, and the configuration under construction.
 * For the files of this folder, and for the manual page (src/manual.c). */
#ifndef CONFIG_KEYS_H
#define CONFIG_KEYS_H

#include "pantera/base/arena.h"
#include "pantera/config.h"

enum kind {
    KIND_TEXT,         /* const char * */
    KIND_SECRET,       /* const char *, never repeated in a message */
    KIND_URL,          /* const char *, http:// or https://, no slash at the end */
    KIND_PATH,         /* const char *, begins with a slash */
    KIND_ADDRESS,      /* const char *, host:port */
    KIND_PORT,         /* int */
    KIND_INT,          /* int */
    KIND_UINT,         /* unsigned */
    KIND_BOOL,         /* bool */
    KIND_DURATION,     /* uint64_t, milliseconds */
    KIND_BYTES,        /* uint64_t */
    KIND_LEVEL,        /* enum log_level */
    KIND_NAMES,        /* const char **, NULL-terminated */
    KIND_NETWORKS,     /* like NAMES; each name is a network (address.h) */
    KIND_DESTINATIONS, /* like NAMES; each is a host or a network (destination.h) */
    KIND_PORT_ROOTS,   /* like NAMES; each is PORT=REPOSITORY */
    KIND_URLS,         /* like NAMES; the code that uses the URLs checks them */
    KIND_HOST_ROOTS,   /* like NAMES; each is HOST=REPOSITORY */
    KIND_PEERS         /* struct config_peer *, and peer_count */
};

enum place { PLACE_FIELD, PLACE_STORAGE, PLACE_ENV };

struct key {
    const char *path; /* "meta.port"; in an ENV row: the variable */
    enum place place;
    enum kind kind;
    size_t offset;        /* of the field */
    const char *fallback; /* the default as text, or NULL */
    long long min, max;
    const char *meaning;
};

extern const struct key keys[];
enum { KEY_COUNT_MAX = 160, PATH_MAX_BYTES = 128 };
unsigned keys_count(void);

/* The documented spelling of a path, in `ret`. A row keeps the first spelling, as storages do. */
const char *key_snake_case(const struct key *k, char ret[PATH_MAX_BYTES]);
const struct key *key_find(const char *path);          /* KEY and STORE rows */
const struct key *key_find_variable(const char *name); /* KEY, STORE and ENV rows */
void key_variable(const struct key *k, char ret[PATH_MAX_BYTES]);
bool key_section(const char *path);        /* some row is below `path` */
const char *key_refused(const char *path); /* why a REFUSED row rejects it, or NULL */
bool key_outside(const char *variable);    /* it matches an OUTSIDE row */
bool key_is_needed_offline(const struct key *k);
/* Other PANTERA_NODE_* variables are free, but ignoring a misspelled hold would make an upgrade final. */
bool key_resembles_hold(const char *variable);
/* Puts the known name that is most like the misspelt `name` into `ret`; "" if none is close. */
void key_suggest(const char *section, const char *name, char ret[PATH_MAX_BYTES]);
void key_suggest_variable(const char *name, char ret[PATH_MAX_BYTES]);

/* A configuration under construction. `where` says for each row where its value was set
 * ("pantera.yml:3: meta.port" or "PANTERA_PORT"); NULL: it has its default. */
struct build {
    struct config config;
    struct arena arena;
    const char *where[KEY_COUNT_MAX];
    bool is_offline; /* for config_load_offline */
};

/* Parses `text` as the row's kind and stores the value. Error messages begin with `where`. */
enum err value_set(struct build *b, const struct key *k, const char *text, const char *where,
                   struct why *why);
/* The same for lists whose items are separate already, as in a file. */
enum err value_set_names(struct build *b, const struct key *k, const char **names, unsigned count,
                         const char *where, struct why *why);
enum err value_set_peers(struct build *b, const struct key *k, const struct config_peer *peers,
                         unsigned count, const char *where, struct why *why);
enum err value_peer(const char *id, const char *address, struct config_peer *ret, const char *where,
                    struct why *why);
/* Describes the values that a row accepts: "a port (0 to 65535)". */
void value_expected(const struct key *k, char *ret, size_t size);
/* Replaces ${NAME} by the environment variable; "$${" stands for "${". */
enum err value_expand(struct arena *a, const char *text, const char *where, const char **ret,
                      struct why *why);

/* Checks meta.hosting, and completes it with its list of projects and its defaults. */
enum err hosting_complete(struct build *b, struct why *why);

enum err yaml_read(struct build *b, const char *name, const char *text, size_t size, struct why *why);

#endif
