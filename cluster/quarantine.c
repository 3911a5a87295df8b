/* SPDX-License-Identifier: Apache-2.0 */
/* When a thread crashes, the cluster thread tells all peers what it was doing, and stores that for this
 * node's next start. For a while, no node then runs the same work, whether it is repeated by a follower, a
 * client, or the next leader's periodic work. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/crash.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"

#define QUARANTINE_FILE "quarantine" /* Each line has the three numbers of an entry. */

enum {
    LENGTH_MIN_MS = 60 * 1000,
    LENGTH_MAX_MS = 60 * 60 * 1000,
    REMEMBERED_MS = 24 * 60 * 60 * 1000, /* A later crash counts as the first one. */
    LINE_BYTES = 64,
};

/* --- suspects --- */

static const char *target_of(const json_t *args)
{
    const char *path = json_get_text(args, "path");

    return *path ? path : json_get_text(args, "name");
}

/* A repeated request has new IDs, times and object keys, so the arguments cannot be compared as a whole. The
 * operation alone would be too wide: one bad upload would stop all uploads. */
void operation_suspect(const char *op, const json_t *args, char ret[SUSPECT_BYTES])
{
    const char *user = json_get_text(json_object_get(args, "_audit"), "actor");
    const char *target = target_of(args);
    long long repo_id = json_integer_value(json_object_get(args, "repo_id"));

    if (!*target)
        target = target_of(json_array_get(json_object_get(args, "items"), 0));
    snprintf(ret, SUSPECT_BYTES, "the operation %s (user '%s', repository %lld, target '%s')", op,
             *user ? user : "system", repo_id, target);
}

/* --- entries --- */

static bool entry_is_younger(const struct quarantine_entry *entry, int64_t age_ms)
{
    int64_t now_ms = clock_wall_ms();

    return now_ms >= entry->since_ms && now_ms - entry->since_ms < age_ms;
}

/* All members are 0 if the suspect is not known. */
static struct quarantine_entry entry_get(struct quarantine *q, const char *suspect)
{
    uint64_t hash = hash_text(suspect);
    struct quarantine_entry found = { 0 };

    pthread_mutex_lock(&q->lock);
    for (unsigned i = 0; i < QUARANTINE_ENTRIES; i++)
        if (q->entries[i].suspect_hash == hash)
            found = q->entries[i];
    pthread_mutex_unlock(&q->lock);
    return found;
}

/* Replaces the suspect's own entry, or else the oldest one. */
static void entry_put(struct quarantine *q, const char *suspect, int64_t length_ms)
{
    uint64_t hash = hash_text(suspect);
    struct quarantine_entry *place = q->entries;

    pthread_mutex_lock(&q->lock);
    for (unsigned i = 1; i < QUARANTINE_ENTRIES && place->suspect_hash != hash; i++)
        if (q->entries[i].suspect_hash == hash || q->entries[i].since_ms < place->since_ms)
            place = &q->entries[i];
    *place = (struct quarantine_entry){ hash, clock_wall_ms(), length_ms };
    pthread_mutex_unlock(&q->lock);
}

enum err quarantine_refuses(struct cluster *c, const char *suspect, struct why *why)
{
    struct quarantine_entry entry = entry_get(&c->quarantine, suspect);

    if (!entry_is_younger(&entry, entry.length_ms))
        return OK;
    return fail(why, ERR_INTERNAL,
                "this operation crashed a node, so it is blocked for %lld min. Retrying will not help: "
                "this is a bug in Pantera, so please report it with the server's log",
                (long long)entry.length_ms / 60000);
}

unsigned quarantine_count(struct cluster *c)
{
    struct quarantine *q = &c->quarantine;
    unsigned count = 0;

    pthread_mutex_lock(&q->lock);
    for (unsigned i = 0; i < QUARANTINE_ENTRIES; i++)
        count += entry_is_younger(&q->entries[i], q->entries[i].length_ms);
    pthread_mutex_unlock(&q->lock);
    return count;
}

/* --- the file --- */

void quarantine_open(struct cluster *c)
{
    struct quarantine *q = &c->quarantine;
    char path[4096], line[LINE_BYTES];

    check(pthread_mutex_init(&q->lock, NULL) == 0);
    folder_path(c->options, QUARANTINE_FILE, path);
    FILE *file = fopen(path, "re");
    if (!file)
        return;
    for (unsigned i = 0; i < QUARANTINE_ENTRIES && fgets(line, sizeof line, file); i++) {
        struct quarantine_entry entry;
        char *rest = line;
        entry.suspect_hash = strtoull(rest, &rest, 10);
        entry.since_ms = strtoll(rest, &rest, 10);
        entry.length_ms = strtoll(rest, &rest, 10);
        if (entry.since_ms > 0 && entry.length_ms > 0 && entry.length_ms <= LENGTH_MAX_MS)
            q->entries[i] = entry;
    }
    (void)fclose(file);
}

/* Only this thread changes the entries, so it reads them without the lock. */
static void file_write(struct cluster *c)
{
    char text[QUARANTINE_ENTRIES * LINE_BYTES];
    size_t length = 0;

    for (unsigned i = 0; i < QUARANTINE_ENTRIES; i++) {
        const struct quarantine_entry *entry = &c->quarantine.entries[i];
        length += (size_t)snprintf(text + length, LINE_BYTES, "%" PRIu64 " %" PRId64 " %" PRId64 "\n",
                                   entry->suspect_hash, entry->since_ms, entry->length_ms);
    }
    if (!folder_write(c->options, QUARANTINE_FILE, text))
        log_warn("cluster", "cannot write '%s/" QUARANTINE_FILE "'", c->options->data_dir);
}

/* --- FRAME_CRASHED: u32 the quarantine's length in ms, the suspect as a blob --- */

static void crash_log(int id, const char *suspect, int64_t length_ms)
{
    log_error("cluster", "node %d crashed in %s, which is now blocked for %lld min; please report this bug",
              id, suspect, (long long)length_ms / 60000);
}

static void peers_tell(struct cluster *c, const char *suspect, int64_t length_ms)
{
    struct buf b;

    buf_init(&b, SUSPECT_BYTES + 16);
    buf_u32(&b, (uint32_t)length_ms);
    buf_blob(&b, suspect, strlen(suspect));
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        peer_send(c, c->peers[i].id, FRAME_CRASHED, &b);
    link_flush_all(c);
    buf_free(&b);
}

bool quarantine_told(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    char suspect[SUSPECT_BYTES];
    size_t text_size;
    int64_t length_ms = cursor_u32(&at);
    const char *text = cursor_blob(&at, &text_size);

    if (at.bad)
        return false;
    snprintf(suspect, sizeof suspect, "%.*s", (int)text_size, text);
    entry_put(&c->quarantine, suspect, length_ms);
    crash_log(from, suspect, length_ms);
    return true;
}

/* A rare crash should cost little, and one that always happens should become rare. */
static int64_t next_length_ms(struct quarantine *q, const char *suspect)
{
    struct quarantine_entry last = entry_get(q, suspect);

    if (!entry_is_younger(&last, REMEMBERED_MS))
        return LENGTH_MIN_MS;
    return last.length_ms < LENGTH_MAX_MS / 2 ? 2 * last.length_ms : LENGTH_MAX_MS;
}

/* The peers come first, because any later step may hang on a lock that the crashed thread holds. */
void quarantine_step(struct cluster *c)
{
    struct quarantine *q = &c->quarantine;
    const char *suspect = crash_suspect();

    if (!suspect || q->has_told_crash)
        return;
    q->has_told_crash = true;
    int64_t length_ms = next_length_ms(q, suspect);
    peers_tell(c, suspect, length_ms);
    entry_put(q, suspect, length_ms);
    file_write(c);
    crash_log(c->options->id, suspect, length_ms);
    batch_crashed(c, suspect);
    crash_release();
}
