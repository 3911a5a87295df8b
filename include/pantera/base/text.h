/* SPDX-License-Identifier: Apache-2.0 */
/* Strings, encodings, and the rules for paths and names. Any thread. */
#ifndef PANTERA_TEXT_H
#define PANTERA_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

void hex_encode(const void *data, size_t size, char *ret);   /* lower case, NUL-terminated */
bool hex_decode(const char *text, size_t length, void *ret); /* length / 2 bytes */
/* Standard alphabet with padding; base64url: RFC 4648 §5 without padding. The result is the
 * arena's. */
char *base64_encode(struct arena *a, const void *data, size_t size);
char *base64url_encode(struct arena *a, const void *data, size_t size);
/* Accepts both alphabets, with or without padding. NULL if the padding is wrong or unused bits
 * are not zero. The result is NUL-terminated. */
void *base64_decode(struct arena *a, const char *text, size_t length, size_t *ret_size);
int base64_digit(char c); /* its value in either alphabet; -1 for any other character */
/* Compares secrets: the time depends only on `size`. */
bool equal_constant_time(const void *a, const void *b, size_t size);
bool utf8_valid(const char *s, size_t length);    /* no overlong forms, no surrogates */
size_t utf8_sequence(const char *s, size_t left); /* bytes of the character at `s`; 0: not well-formed */
/* Writes up to four bytes and returns their number. Returns 0 for a surrogate, or beyond Unicode. */
size_t utf8_put(char *to, uint32_t character);

char *text_lower(struct arena *a, const char *s); /* only ASCII letters change */
/* Returns true if `s` ends with `suffix` and is longer than it. */
bool text_has_suffix(const char *s, const char *suffix);
/* Returns a copy of `s` without the suffix, or NULL if text_has_suffix is false. The arena owns the copy. */
char *text_without_suffix(struct arena *a, const char *s, const char *suffix);
/* Replaces each `from` by `to`, which is not searched again. */
const char *text_replace(struct arena *a, const char *s, const char *from, const char *to);
/* `word`, in single quotes if it has characters that a shell might interpret. */
const char *shell_quote(struct arena *a, const char *word);
/* The number of typing errors between two words: a byte more, less or different, or two bytes swapped. '-'
 * and '_' count as the same. Texts that are longer than any word are far from everything. */
unsigned text_distance(const char *a, const char *b);

/* Percent-decodes once. False on a broken escape. `ret` has room for `length` + 1. */
bool percent_decode(const char *s, size_t length, char *ret, size_t *ret_length);
char *percent_encode(struct arena *a, const char *s, bool keep_slash); /* RFC 3986 unreserved */

/* Decodes the path of a request. All code uses the result, so that no two layers read a path
 * differently. Refuses control bytes, backslashes, invalid UTF-8, encoded slashes, empty, "."
 * and ".." segments, and paths that are too long: ERR_BAD_REQUEST, and `why` has the reason. The
 * result begins with '/' and keeps one trailing slash. */
enum err path_normalise(struct arena *a, const char *raw, size_t length, char **ret_path, struct why *why);
/* The same, but an encoded slash becomes a slash. A proxy in front of this server may take it for a
 * part of a name, and check permissions by path. So the caller must refuse it unless the protocol
 * needs it: path_has_encoded_slash, which also finds backslashes. */
enum err path_decode(struct arena *a, const char *raw, size_t length, char **ret_path, struct why *why);
bool path_has_encoded_slash(const char *raw, size_t length);
#define PATH_ENCODED_SLASH "the path contains an encoded slash"
/* Returns the last segment of a path: "c" for "a/b/c" and for "c". The result points into `path`. */
const char *path_file_name(const char *path);
/* The decoded value of `name` in a query string; NULL if it is absent or cannot be decoded. The
 * result is the arena's. */
char *query_get(struct arena *a, const char *query, const char *name);
/* The value as a number of at most `most`; without a value: `otherwise`. */
unsigned query_number(struct arena *a, const char *query, const char *name, unsigned otherwise,
                      unsigned most);
/* ERR_BAD_REQUEST if a value cannot be decoded. Without this check a wrong filter would count as
 * no filter. */
enum err query_check(struct arena *a, const char *query, struct why *why);
/* A name of a user, role, repository or alias: 1 to LIMIT_NAME bytes of valid UTF-8, no control
 * bytes, none of / \ % ? # : and not "." or "..". */
bool name_valid(const char *name);
/* Names that repositories cannot have, because the server uses them in URLs: "api", "v2", ...
 * and everything that begins with a dot. */
bool repo_name_reserved(const char *name);
/* "/a/b": segments of letters, digits, '-', '_' and '.' that do not begin with a dot. Such a path needs no
 * escaping in URLs, HTML, headers or shells. */
bool sub_path_valid(const char *path);
/* FNV-1a, for hash tables. Not safe against chosen input. */
uint64_t hash_bytes(const void *data, size_t size);
uint64_t hash_text(const char *s);

#endif
