/* SPDX-License-Identifier: Apache-2.0 */
/* Reads values as people type them. The configuration file, the API, the CLI and so the console all use
 * these functions, so a value means the same everywhere (docs/guide/values.md).
 * Texts:   spaces and line ends around a value do not count. A NULL text is a bad value.
 * Threads: any. */
#ifndef PANTERA_TYPED_H
#define PANTERA_TYPED_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

enum typed { TYPED_GOOD, TYPED_AMBIGUOUS, TYPED_BAD };

/* --- durations --- */

#define TYPED_DURATION_DOUBT "M can mean months or minutes: write \"6 months\" or \"6 minutes\", for example"
enum { TYPED_DURATION_ROOM = 32 };

/* "7d", "1h30m", "1.5 hours", "1y", "P7D". A month has 30 days and a year 365. For the ambiguous "6M",
 * *ret_ms is six minutes, as releases up to 0.2.0 read it. */
enum typed typed_duration(const char *text, int64_t *ret_ms);
/* Reads the value of `key`, and checks its bounds. BAD_REQUEST says what would be right. */
enum err typed_duration_check(const char *key, const char *text, int64_t least_ms, int64_t most_ms,
                              int64_t *ret_ms, struct why *why);
/* Writes a duration in its largest whole unit: "36h". */
char *typed_duration_text(int64_t ms, char ret_text[TYPED_DURATION_ROOM]);
/* How to store a valid duration: `text` if it is short, like "90m", otherwise typed_duration_text. */
const char *typed_duration_stored(const char *text, char room[TYPED_DURATION_ROOM]);

/* --- sizes --- */

#define TYPED_SIZE_DOUBT                                                                                     \
    "K, M, G and T can mean decimal or binary units: write \"10GB\" or \"10GiB\", for example"

/* "1024", "10GB", "1.5 GiB", "10Gi". "10G" is ambiguous. */
enum typed typed_size(const char *text, int64_t *ret_bytes);

/* --- words --- */

/* true or false, in any case. */
enum typed typed_switch(const char *text, bool *ret_on);
/* A copy without a byte order mark, and without spaces and line ends around it. NULL gives NULL. */
char *typed_trim(struct arena *a, const char *text);
/* The same in lower case, for words of a closed set, such as formats and actions. */
char *typed_word(struct arena *a, const char *text);
/* The number of bytes of the byte order mark with which some editors begin UTF-8: 0 or 3. */
size_t typed_mark(const void *data, size_t size);
/* Refuses the name of a new user, role or storage if it has a space at an end, which nobody sees. */
enum err typed_name_check(const char *name, struct why *why);
/* repo_name.c: checks the name of a new repository, which must be usable in URLs, image names and
 * configuration files. BAD_REQUEST says which names are allowed. Older repositories may have other names
 * (name_valid), and single formats have stricter rules (repo_name_check_for in
 * meta/repositories/repository.h). */
enum err repo_name_check(const char *name, struct why *why);
/* "My Repo" → "my-repo". */
void repo_name_suggest(const char *name, char *ret, size_t room);

#endif
