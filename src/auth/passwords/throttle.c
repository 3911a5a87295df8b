/* SPDX-License-Identifier: Apache-2.0 */
/* Limits failed sign-ins with token buckets. Each attempt takes a token from all of its buckets
 * before the password is checked, and gives them back if the password is right. So many attempts at
 * the same time cannot exceed the limit.
 *
 *   (user, address)    10 per minute
 *   address            50 per minute. An IPv6 client has at least a /64 network, often a /56 or /48:
 *                      these larger networks have their own buckets, 2 and 4 times the size
 *   user               100 per minute from all addresses; after that, each address has one per minute.
 *                      So guessing from many addresses is slow, but does not lock the user out
 *
 * Clients behind a proxy share an address, so one of them can empty its first two buckets for all. Each user
 * then still has a small reserve there, which login.c uses without telling whether it has:
 *
 *   (user, address)            10 per minute, so a forged X-Forwarded-For gains little
 *   the same, forwarded for    6 at once, then one per minute
 *   the same, password         3 at once, then one in five minutes. A job with an old password stops here
 *
 * The table has a fixed size. If a set is full, it drops its fullest bucket, because that one
 * limits least. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "src/auth/internal.h"

enum { SETS = 4096, WAYS = 4, MINUTE_MS = 60000, PER_PAIR = 10, PER_ADDRESS = 50, PER_USER = 100 };

struct bucket {
    unsigned char key[16]; /* all zero: free */
    float left, capacity;
    uint32_t window_ms; /* in which an empty bucket fills */
    uint64_t at_ms;
};

struct throttle {
    uv_mutex_t lock;
    uint64_t (*now_ms)(void);
    float per_pair, per_address, per_user; /* per minute; per_user 0: no limit */
    unsigned char seed[16]; /* random, so that an attacker cannot choose which bucket is dropped */
    struct bucket buckets[SETS][WAYS];
};

struct throttle *throttle_new_of(uint64_t (*now_ms)(void), unsigned per_pair, unsigned per_address,
                                 unsigned per_user)
{
    struct throttle *t = calloc(1, sizeof *t);
    check(t != NULL);
    check(uv_mutex_init(&t->lock) == 0);
    t->now_ms = now_ms;
    t->per_pair = per_pair;
    t->per_address = per_address;
    t->per_user = per_user;
    random_bytes(t->seed, sizeof t->seed);
    return t;
}

struct throttle *throttle_new(uint64_t (*now_ms)(void))
{
    return throttle_new_of(now_ms, PER_PAIR, PER_ADDRESS, PER_USER);
}

void throttle_free(struct throttle *t)
{
    uv_mutex_destroy(&t->lock);
    free(t);
}

static void refill(struct bucket *b, uint64_t now)
{
    if (now > b->at_ms)
        b->left += (float)(now - b->at_ms) * b->capacity / (float)b->window_ms;
    if (b->left > b->capacity)
        b->left = b->capacity;
    b->at_ms = now;
}

/* Drop `a` rather than `b`: it is fuller, or equally full and smaller. */
static bool matters_less(const struct bucket *a, const struct bucket *b)
{
    float full_a = a->left / a->capacity, full_b = b->left / b->capacity;
    return full_a > full_b || (full_a == full_b && a->capacity < b->capacity);
}

/* --- the buckets of an attempt --- */

enum { SHARES = 6 };

void name_fold(const char *name, char ret[LIMIT_NAME + 1])
{
    size_t n = 0;
    for (; *name && n < LIMIT_NAME; name++)
        if (*name != ' ' || (n && ret[n - 1] != ' '))
            ret[n++] = (char)(*name >= 'A' && *name <= 'Z' ? *name - 'A' + 'a' : *name);
    ret[n - (n && ret[n - 1] == ' ')] = 0;
}

void network_key(const char *address, unsigned bits, char *ret, size_t size)
{
    struct in6_addr six;
    char text[INET6_ADDRSTRLEN];
    if (inet_pton(AF_INET6, address, &six) == 1 && !IN6_IS_ADDR_V4MAPPED(&six)) {
        memset(six.s6_addr + bits / 8, 0, 16 - bits / 8);
        inet_ntop(AF_INET6, &six, text, sizeof text);
        snprintf(ret, size, "%s/%u", text, bits);
    } else {
        snprintf(ret, size, "%.100s", address);
    }
}

/* All buckets of an attempt, in the order of USER, TURN, OTHERS. Spellings that a directory takes for one
 * name share their buckets. */
static unsigned shares_of(const struct throttle *t, const char *typed, const char *address,
                          struct share ret[SHARES])
{
    char client[INET6_ADDRSTRLEN + 100], user[LIMIT_NAME + 1];
    unsigned n = 0;
    name_fold(typed, user);
    for (unsigned i = 0; i < SHARES; i++)
        ret[i].window_ms = MINUTE_MS;
    network_key(address, 64, client, sizeof client);
    snprintf(ret[n].key, sizeof ret->key, "user %.500s", user);
    ret[n++].capacity = t->per_user;
    snprintf(ret[n].key, sizeof ret->key, "turn %s %.500s", client, user);
    ret[n++].capacity = 1;
    snprintf(ret[n].key, sizeof ret->key, "pair %s %.500s", client, user);
    ret[n++].capacity = t->per_pair;
    snprintf(ret[n].key, sizeof ret->key, "from %s", client);
    ret[n++].capacity = t->per_address;
    for (unsigned bits = 56; bits >= 48 && strchr(client, ':'); bits -= 8) {
        char network[sizeof client];
        network_key(address, bits, network, sizeof network);
        snprintf(ret[n].key, sizeof ret->key, "from %s", network);
        ret[n].capacity = t->per_address * (bits == 56 ? 2 : 4);
        n++;
    }
    return n;
}

/* Finds or makes the bucket. Valid until the next call, which may drop it. */
static struct bucket *bucket_of(struct throttle *t, const struct share *share, uint64_t now)
{
    unsigned char text[16 + sizeof share->key], key[32];
    unsigned set, victim = 0;
    size_t size = strlen(share->key);
    memcpy(text, t->seed, 16);
    memcpy(text + 16, share->key, size);
    sha256(text, 16 + size, key);
    key[0] |= 1;
    memcpy(&set, key + 16, sizeof set);
    struct bucket *b = t->buckets[set % SETS];
    for (unsigned w = 0; w < WAYS; w++) {
        if (memcmp(b[w].key, key, 16) == 0) {
            refill(&b[w], now);
            return &b[w];
        }
        if (b[victim].key[0] && (!b[w].key[0] || matters_less(&b[w], &b[victim])))
            victim = w;
    }
    memcpy(b[victim].key, key, 16);
    b[victim].left = b[victim].capacity = share->capacity;
    b[victim].window_ms = share->window_ms;
    b[victim].at_ms = now;
    return &b[victim];
}

static uint64_t wait_of(struct throttle *t, const struct share *share, uint64_t now)
{
    const struct bucket *b = bucket_of(t, share, now);
    return b->left >= 1 ? 0 : (uint64_t)((1 - b->left) * (float)b->window_ms / b->capacity) + 1;
}

static void add(struct throttle *t, const struct share *share, float amount, uint64_t now)
{
    struct bucket *b = bucket_of(t, share, now);
    b->left += amount;
    if (b->left > share->capacity)
        b->left = share->capacity;
    if (b->left < 0)
        b->left = 0;
}

uint64_t throttle_take_share(struct throttle *t, const struct share *share, float *ret_left)
{
    uv_mutex_lock(&t->lock);
    uint64_t now = t->now_ms(), wait = wait_of(t, share, now);
    if (!wait)
        add(t, share, -1, now);
    *ret_left = bucket_of(t, share, now)->left;
    uv_mutex_unlock(&t->lock);
    return wait;
}

enum { USER, TURN, OTHERS }; /* places in the array of shares_of; TURN counts only while USER is empty */

uint64_t throttle_take(struct throttle *t, const char *user, const char *address)
{
    struct share shares[SHARES];
    uint64_t wait = 0;
    unsigned count = shares_of(t, user, address, shares);
    uv_mutex_lock(&t->lock);
    uint64_t now = t->now_ms();
    bool crowded = t->per_user > 0 && wait_of(t, &shares[USER], now);
    for (unsigned i = crowded ? TURN : OTHERS; i < count; i++) {
        uint64_t longer = wait_of(t, &shares[i], now);
        wait = longer > wait ? longer : wait;
    }
    for (unsigned i = 0; i < count && !wait; i++)
        if (i >= OTHERS || (t->per_user > 0 && (i == TURN) == crowded))
            add(t, &shares[i], -1, now);
    uv_mutex_unlock(&t->lock);
    return wait;
}

void throttle_give_back(struct throttle *t, const char *user, const char *address)
{
    struct share shares[SHARES];
    unsigned count = shares_of(t, user, address, shares);
    uv_mutex_lock(&t->lock);
    uint64_t now = t->now_ms();
    for (unsigned i = t->per_user > 0 ? 0 : OTHERS; i < count; i++)
        add(t, &shares[i], 1, now);
    uv_mutex_unlock(&t->lock);
}

/* --- the reserve --- */

enum { RESERVE_SHARES = 4, RESERVE_PER_CLIENT = 6, RESERVE_PER_GUESS = 3, GUESS_INTERVAL_MS = 5 * MINUTE_MS };

static unsigned reserve_shares_of(const struct throttle *t, const struct attempt_origin *origin,
                                  struct share ret[RESERVE_SHARES])
{
    char network[INET6_ADDRSTRLEN + 100], user[LIMIT_NAME + 1];

    name_fold(origin->user, user);
    network_key(origin->address, 48, network, sizeof network);
    ret[0] = (struct share){ .capacity = t->per_user, .window_ms = MINUTE_MS };
    snprintf(ret[0].key, sizeof ret->key, "user %.500s", user);
    ret[1] = (struct share){ .capacity = t->per_pair, .window_ms = MINUTE_MS };
    snprintf(ret[1].key, sizeof ret->key, "reserve %s %.500s", network, user);
    ret[2] = (struct share){ .capacity = RESERVE_PER_CLIENT, .window_ms = RESERVE_PER_CLIENT * MINUTE_MS };
    snprintf(ret[2].key, sizeof ret->key, "client %s %.100s %.500s", network, origin->forwarded_for, user);
    if (!origin->guess)
        return RESERVE_SHARES - 1;
    ret[3] =
        (struct share){ .capacity = RESERVE_PER_GUESS, .window_ms = RESERVE_PER_GUESS * GUESS_INTERVAL_MS };
    snprintf(ret[3].key, sizeof ret->key, "guess %s %.100s %.500s", network, origin->guess, user);
    return RESERVE_SHARES;
}

bool throttle_take_reserve(struct throttle *t, const struct attempt_origin *origin)
{
    struct share shares[RESERVE_SHARES];
    unsigned count = reserve_shares_of(t, origin, shares);
    bool is_allowed = true;

    uv_mutex_lock(&t->lock);
    uint64_t now = t->now_ms();
    for (unsigned i = 0; i < count && is_allowed; i++)
        is_allowed = wait_of(t, &shares[i], now) == 0;
    for (unsigned i = 0; i < count && is_allowed; i++)
        add(t, &shares[i], -1, now);
    uv_mutex_unlock(&t->lock);
    return is_allowed;
}

void throttle_give_back_reserve(struct throttle *t, const struct attempt_origin *origin)
{
    struct share shares[RESERVE_SHARES];
    unsigned count = reserve_shares_of(t, origin, shares);

    uv_mutex_lock(&t->lock);
    uint64_t now = t->now_ms();
    for (unsigned i = 0; i < count; i++)
        add(t, &shares[i], 1, now);
    uv_mutex_unlock(&t->lock);
}

static uv_once_t once = UV_ONCE_INIT;
static struct throttle *shared;

static void shared_make(void)
{
    shared = throttle_new(clock_mono_ms);
}

struct throttle *throttle_shared(void)
{
    uv_once(&once, shared_make);
    return shared;
}
