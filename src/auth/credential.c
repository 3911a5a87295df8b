/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of checked proofs. The key is the hash of a token, or the keyed hash of name and password.
 * It consists of sets of four entries; a new entry replaces the least recently used one of its set. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/token_limit.h"
#include "src/auth/internal.h"

struct credential *credential_new(const char *user, const char *context, const char *token_id,
                                  const char *scope)
{
    size_t u = strlen(user) + 1, c = strlen(context) + 1, t = token_id ? strlen(token_id) + 1 : 0;
    size_t s = scope ? strlen(scope) + 1 : 0;
    struct credential *n = calloc(1, sizeof *n + u + c + t + s);
    check(n != NULL);
    n->refs = 1;
    n->principal.name = memcpy(n->text, user, u);
    n->principal.context = memcpy(n->text + u, context, c);
    if (token_id)
        n->principal.token_id = memcpy(n->text + u + c, token_id, t);
    if (scope)
        n->principal.scope = n->pinned_scope = memcpy(n->text + u + c + t, scope, s);
    return n;
}

void credential_resolve_scope(struct auth *a, struct credential *c)
{
    struct arena arena;

    if (!c->pinned_scope)
        return;
    arena_init(&arena);
    free(c->resolved_scope);
    c->principal.scope = c->resolved_scope = strdup(scope_resolve(a->o.reader, &arena, c->pinned_scope));
    check(c->resolved_scope != NULL);
    arena_release(&arena);
}

void credential_unref(struct credential *c)
{
    if (!c || --c->refs)
        return;
    identity_unref(c->identity);
    free(c->resolved_scope);
    free(c->encoded);
    free(c);
}

/* Hashing the token takes a seventh of a small download's time on a processor without SHA instructions.
 * Clients repeat their tokens, so each worker remembers the hashes of recent ones. The end of the
 * signature selects the slot. */
void credential_key(struct auth *a, const char *token, size_t length, unsigned char ret[32])
{
    enum { SLOT_CHARACTERS = 4 };

    if (length < SLOT_CHARACTERS || length > RECENT_TOKEN_BYTES) {
        sha256(token, length, ret);
        return;
    }
    struct recent_token *r = &a->recent[hash_bytes(token + length - SLOT_CHARACTERS, SLOT_CHARACTERS) %
                                        cache_limit(RECENT_TOKENS)];
    if (r->length != length || !equal_constant_time(r->text, token, length)) {
        r->length = length;
        memcpy(r->text, token, length);
        sha256(token, length, r->key);
    }
    memcpy(ret, r->key, sizeof r->key);
}

static struct credential **set_of(struct auth *a, const unsigned char key[32])
{
    unsigned n;
    memcpy(&n, key, sizeof n);
    return a->credentials[n % cache_limit(CREDENTIAL_SETS)];
}

struct credential *credential_find(struct auth *a, const unsigned char key[32])
{
    struct credential **set = set_of(a, key);
    for (unsigned w = 0; w < CREDENTIAL_WAYS; w++)
        if (set[w] && memcmp(set[w]->key, key, 32) == 0) {
            set[w]->used = ++a->clock;
            return set[w];
        }
    return NULL;
}

void credential_keep(struct auth *a, struct credential *c)
{
    struct credential **set = set_of(a, c->key);
    unsigned victim = 0;
    for (unsigned w = 0; w < cache_ways(CREDENTIAL_WAYS); w++) {
        if (!set[w] || memcmp(set[w]->key, c->key, 32) == 0) {
            victim = w;
            break;
        }
        if (set[w]->used < set[victim]->used)
            victim = w;
    }
    c->used = ++a->clock;
    c->refs++;
    credential_unref(set[victim]);
    set[victim] = c;
}

void credential_drop(struct auth *a, struct credential *c)
{
    struct credential **set = set_of(a, c->key);
    for (unsigned w = 0; w < CREDENTIAL_WAYS; w++)
        if (set[w] == c) {
            set[w] = NULL;
            credential_unref(c);
            return;
        }
}
