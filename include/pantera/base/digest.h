/* SPDX-License-Identifier: Apache-2.0 */
/* Digests of streams, HMAC, and encryption of stored secrets ("sealing").
 * Threads: a struct belongs to one thread at a time. */

#ifndef PANTERA_DIGEST_H
#define PANTERA_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

enum digest_kind {
    DIGEST_SHA256 = 1,
    DIGEST_SHA1 = 2,
    DIGEST_MD5 = 4,
    DIGEST_SHA512 = 8,
    DIGEST_SHA224 = 16, /* this and the following verify downloads, and are never stored */
    DIGEST_SHA384 = 32,
    DIGEST_GIT_BLOB = 64, /* git's id of a file: the SHA-1 of "blob SIZE", a NUL and the bytes */
    DIGESTS_STORED = DIGEST_SHA256 | DIGEST_SHA1 | DIGEST_MD5 | DIGEST_SHA512
};

struct digest_values {
    unsigned kinds; /* which of them are set */
    unsigned char sha256[32], sha1[20], md5[16], sha512[64], sha224[28], sha384[48], git_blob[20];
};

/* True if a kind that both have differs. */
bool digests_differ(const struct digest_values *a, const struct digest_values *b);
/* Only SHA-256, or no kind if `hex` is not 64 hexadecimal digits. */
struct digest_values digests_of_sha256(const char *hex);

struct digester;
struct digester *digester_new(unsigned kinds);
/* DIGEST_GIT_BLOB needs this form, because its input begins with the size. An unknown size, -1, counts as
 * 0. */
struct digester *digester_new_sized(unsigned kinds, int64_t size);
void digester_free(struct digester *d); /* NULL is fine */
void digester_update(struct digester *d, const void *data, size_t size);
/* The SHA-256 of the bytes so far; more may follow. The digester must have that kind. */
void digester_sha256_so_far(const struct digester *d, unsigned char ret[32]);
void digester_final(struct digester *d, struct digest_values *ret); /* call it only once */

/* A SHA-256 that can be stored, and continued later by any node: the digest of a long document that
 * only grows at its end then costs only the new bytes. Plain memory, to copy as you like. */
struct sha256_state {
    uint32_t chain[8];
    uint64_t size;          /* bytes so far */
    unsigned char rest[64]; /* the last size % 64 of them */
};
void sha256_begin(struct sha256_state *s);
void sha256_more(struct sha256_state *s, const void *data, size_t size);
void sha256_end(const struct sha256_state *s, unsigned char ret[32]); /* `s` can still be continued */
/* As text, "<base64url of chain and rest>"; the size is the caller's to keep. */
char *sha256_save(const struct sha256_state *s, struct arena *a);
bool sha256_restore(struct sha256_state *s, struct arena *a, const char *text, uint64_t size);
/* The same for MD5, in one step: continues the state `saved`, or begins if that is NULL. Returns the new
 * state as a word without blanks, or NULL if `saved` is damaged. */
const char *md5_continue(struct arena *a, const char *saved, const void *data, size_t size,
                         unsigned char ret[16]);

void sha256(const void *data, size_t size, unsigned char ret[32]);
/* Blocks. IO: the file cannot be read. */
MUST_USE enum err blake2b_256_of_file(int fd, unsigned char ret[32]);
void hmac_sha256(const void *key, size_t key_size, const void *data, size_t size, unsigned char ret[32]);

/* Encrypts with AES-256-GCM and the cluster key. Sealed text: "s1.<key id>.<base64url of nonce,
 * tag, bytes>". `aad` names the table and row. A sealed text that is copied to another row
 * therefore cannot be opened. */
struct seal_key {
    char id[9];
    unsigned char key[32];
    const struct seal_key *next; /* another key that unseal may need; NULL: none */
};
void seal_key_new(struct seal_key *ret);
/* Reads a line of the file cluster.key: the id and 64 hex digits. */
bool seal_key_read(const char *line, struct seal_key *ret);
char *seal(struct arena *a, const struct seal_key *key, const char *aad, const void *data, size_t size);
/* ERR_BAD_REQUEST: not a sealed text; ERR_FORBIDDEN: sealed with another key or `aad`, or
 * changed. */
enum err unseal(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed, void **ret,
                size_t *ret_size, struct why *why);
/* Searches `key` and those behind it. Returns NULL if none has the id. */
const struct seal_key *seal_key_find(const struct seal_key *key, const char *id, size_t id_size);
/* These two serve large data. `head` has SEAL_HEAD_BYTES for the nonce and the tag, and `size` bytes of data
 * follow them. Unsealing returns false if the key, `aad` or a byte differs. */
enum { SEAL_HEAD_BYTES = 28 };
void seal_in_place(const struct seal_key *key, const char *aad, unsigned char *head, size_t size);
bool unseal_in_place(const struct seal_key *key, const char *aad, unsigned char *head, size_t size);

#endif
