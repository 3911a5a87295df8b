/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/sign.h: signs the indexes of a repository.
 * What:     each repository has an RSA key of its own, made when something is first signed, or
 *           imported. One key makes OpenPGP signatures (apt, dnf, zypper, terraform) and plain RSA
 *           signatures (hex, apk).
 * Rotation: a new key does not end the old one. Until an administrator deletes the old key, every
 *           OpenPGP signature is made by both, so clients accept it whichever of them they know.
 * Not here: verifying the signatures of others (sign/verify.h).
 * Threads:  signer_get on the worker's loop. A `struct signer` never changes; the functions that
 *           sign take milliseconds, so call them on a pool thread. */
#ifndef PANTERA_SIGN_H
#define PANTERA_SIGN_H

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/worker.h"

struct signer; /* the keys of one repository */

/* Gives the keys of a repository. If it has none, makes one: its user id is `name`. Calls `done`
 * once, later, with a signer that the caller must free, or with NULL and an error. */
typedef void signer_cb(struct signer *s, enum err e, const struct why *why, void *arg);
void signer_get(struct worker *w, int64_t repo_id, const char *name, signer_cb *done, void *arg);
void signer_free(struct signer *s); /* NULL is fine */

/* OpenPGP (RFC 4880), with SHA-512. `now_s`: the time of the signature. */
/* Appends `text` and its signatures (§7, "cleartext signature framework"). `text` must end in a
 * line feed. */
enum err signer_clear(const struct signer *s, const char *text, size_t size, int64_t now_s, struct buf *ret);
/* Appends the signatures of `data`, which is not included. */
enum err signer_detached(const struct signer *s, const void *data, size_t size, int64_t now_s, bool armoured,
                         struct buf *ret);
/* Appends the public keys, armoured, the newest first. */
void signer_public(const struct signer *s, struct buf *ret);

/* Lets a job in the sandbox use a signer (or NULL) while the keys stay in the server. signer_parcel gives the
 * helper a signer that asks the server for each signature, and the job's `serve` calls signer_serve. */
struct parcel;
void signer_parcel(struct parcel *p, const struct signer **s);
void signer_serve(struct parcel *p, const struct signer *s);

/* The same as signer_public for one repository, without its private keys. On the loop; check the lease
 * afterwards. NOT_FOUND: it has no key yet; signer_get makes one. */
enum err signer_public_now(struct worker *w, int64_t repo_id, struct buf *ret);

/* The id of the repository's newest key, which makes the plain signatures; "" if it has none yet. On the
 * loop. The text is the arena's. */
const char *signer_newest(struct worker *w, struct arena *a, int64_t repo_id);
/* Appends a plain signature (PKCS #1 v1.5) of the newest key. `hash`: DIGEST_SHA256 or
 * DIGEST_SHA512. */
enum err signer_raw(const struct signer *s, enum digest_kind hash, const void *data, size_t size,
                    struct buf *ret);
/* The newest public key in PEM (SubjectPublicKeyInfo), for clients of plain signatures. */
enum err signer_public_pem(const struct signer *s, struct buf *ret);

/* Makes a new key, or imports one, and calls `done` once, later. `imported`: a private key in PEM,
 * or armoured by `gpg --export-secret-keys`; NULL: make one. `passphrase`: of the imported key, or
 * NULL. Copies its arguments. BAD_REQUEST: not an RSA key that can sign, or a wrong passphrase;
 * CONFLICT: the key exists, or there are SIGNER_KEYS. */
enum { SIGNER_KEYS = 4 };
struct signer_order {
    int64_t repo_id;
    const char *name;
    const char *imported, *passphrase;
    json_t *audit;  /* audit_envelope(req), taken; or NULL */
    const char *by; /* the user, or NULL */
};
typedef void signer_made_cb(const char *fingerprint, enum err e, const struct why *why, void *arg);
void signer_make(struct worker *w, const struct signer_order *o, signer_made_cb *done, void *arg);

#endif
