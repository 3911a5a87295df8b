/* SPDX-License-Identifier: Apache-2.0 */
/* A repository's configuration as a struct, with one member for each SETTING of settings.def.
 * Ownership: the struct borrows from the JSON that it was read from.
 * Threads:   any, also in the sandbox. */
#ifndef PANTERA_META_REPOSITORIES_SETTINGS_H
#define PANTERA_META_REPOSITORIES_SETTINGS_H

#include "pantera/base/field.h"

enum { IN_LOCAL = 1, IN_PROXY = 2, IN_GROUP = 4, IN_ALL = 7 }; /* the repositories that have a key */
#define KEEP_DELETED_DEFAULT "7d"
#define KEEP_DELETED_MAX_MS (366LL * 24 * 3600 * 1000)

typedef const char *setting_TEXT, *setting_NAME, *setting_WORD;
typedef bool setting_SWITCH;
typedef int64_t setting_NUMBER, setting_BYTES, setting_DURATION;
typedef const json_t *setting_LIST, *setting_MEMBERS, *setting_OBJECT, *setting_REMOTES, *setting_RULES;

/* A setting that is unset and has no default is 0, NULL, or "" for a word. Only index_grace_ms is then -1. */
struct repo_settings { /* NOLINT(clang-analyzer-optin.performance.Padding): in the order of the table */
#define SETTING(member, key, type, ...) setting_##type member;
#define KEY(...)
#include "pantera/meta/repositories/settings.def"
};
extern const struct field repo_fields[];

/* `keys` is {"type": ...}, or NULL for the defaults. */
struct repo_settings repo_settings_read(const json_t *keys);
/* The same for {"repo": keys}, in the arena. */
const struct repo_settings *repo_settings_of(struct arena *a, const json_t *config);
/* For an operation, which sees changes earlier in its batch. An unknown id gives the defaults. */
struct txn;
const struct repo_settings *repo_settings_get(struct txn *t, int64_t repo_id);

#endif
