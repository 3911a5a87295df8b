/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the requests of each account or address on this node, and enforces their rate limits (callers.c).
 *
 * The table has SETS sets of WAYS entries, and the hash of a caller's name selects the set. Every request
 * passes here, so each set has a lock of its own. A new caller replaces the one in its set that has been
 * idle the longest, so busy callers stay. */
#include "api/operate/caller_table.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"

enum { SETS = 512, WAYS = 8 };
#define MINUTE_US 60e6

struct entry {
    uint64_t id;
    uint64_t used; /* the set's `uses` at the last access; 0: the entry is free */
    int64_t requests, rejected, bytes;
    /* A leaky bucket: each admitted request adds one, and it drains at the limit's rate. */
    double level;
    int64_t per_minute;
    uint64_t drained_us;
    char *name;
};

static struct set {
    pthread_mutex_t lock;
    uint64_t uses;
    struct entry entries[WAYS];
} sets[SETS];
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void sets_init(void)
{
    for (unsigned i = 0; i < SETS; i++)
        check(pthread_mutex_init(&sets[i].lock, NULL) == 0);
}

/* Finds or creates the caller's entry. Unlock *ret_set after using it. */
static struct entry *entry_lock(const char *name, struct set **ret_set)
{
    uint64_t id = hash_text(name);
    struct set *set = *ret_set = &sets[id % SETS];
    struct entry *entry = NULL, *idlest = set->entries;

    pthread_once(&once, sets_init);
    pthread_mutex_lock(&set->lock);
    for (struct entry *e = set->entries; !entry && e < set->entries + WAYS; e++) {
        if (e->used && e->id == id)
            entry = e;
        else if (e->used < idlest->used)
            idlest = e;
    }
    if (!entry) {
        entry = idlest;
        free(entry->name);
        *entry = (struct entry){ .id = id, .name = strdup(name) };
        check(entry->name != NULL);
    }
    entry->used = ++set->uses;
    return entry;
}

void caller_table_add(const struct caller_load *load)
{
    struct set *set;
    struct entry *e = entry_lock(load->name, &set);

    e->requests += load->requests;
    e->rejected += load->rejected;
    e->bytes += load->bytes;
    pthread_mutex_unlock(&set->lock);
}

uint64_t caller_table_admit(const char *name, int64_t per_minute)
{
    struct set *set;
    struct entry *e = entry_lock(name, &set);
    uint64_t now_us = clock_mono_us(), wait_ms = 0;
    double capacity = (double)per_minute;

    e->level -= (double)(now_us - e->drained_us) * capacity / MINUTE_US;
    if (e->level < 0 || e->per_minute != per_minute) /* A new limit starts afresh. */
        e->level = 0;
    e->drained_us = now_us;
    e->per_minute = per_minute;
    double excess = e->level + 1 - capacity;
    if (excess > 0)
        wait_ms = (uint64_t)(excess * MINUTE_US / capacity / 1000) + 1;
    else
        e->level++;
    pthread_mutex_unlock(&set->lock);
    return wait_ms;
}

void caller_table_refund(const char *name)
{
    struct set *set;
    struct entry *e = entry_lock(name, &set);

    e->level = e->level > 1 ? e->level - 1 : 0;
    pthread_mutex_unlock(&set->lock);
}

/* Inserts the entry into `busiest`, which is sorted by requests and has a limited length. */
static void busiest_insert(json_t *busiest, const struct entry *e)
{
    size_t at = json_array_size(busiest);

    while (at > 0 && json_integer_value(json_array_get(json_array_get(busiest, at - 1), 1)) < e->requests)
        at--;
    if (at == CALLER_LOAD_REPORTED)
        return;
    json_array_insert_new(busiest, at,
                          json_pack("[o, I, I, I]", json_text_foreign(e->name, strlen(e->name)),
                                    (json_int_t)e->requests, (json_int_t)e->rejected, (json_int_t)e->bytes));
    json_array_remove(busiest, CALLER_LOAD_REPORTED);
}

json_t *caller_table_take(void)
{
    json_t *busiest = json_array();

    pthread_once(&once, sets_init);
    for (struct set *set = sets; set < sets + SETS; set++) {
        pthread_mutex_lock(&set->lock);
        for (struct entry *e = set->entries; e < set->entries + WAYS; e++) {
            if (!e->requests)
                continue;
            busiest_insert(busiest, e);
            e->requests = e->rejected = e->bytes = 0;
        }
        pthread_mutex_unlock(&set->lock);
    }
    return busiest;
}
