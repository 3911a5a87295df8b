/* SPDX-License-Identifier: Apache-2.0 */
/* Ships the log while this node leads. Once a second:
 *
 *   find the end of the stored log, or begin a new line (only at first, and after a gap)
 *   → store what the outbox has → order a base if one is due → report to the members and the collector
 *
 * Once a minute, also while idle, it checks that the storage still has the line, its base and its pieces.
 * While the storage rejects writes, it deletes what the period no longer needs, so that room can return.
 *
 * log.h defines lines, pieces, bases and the sync flag. The *outbox* has the log entries that wait to be
 * shipped. Entries that are only *bookkeeping* wait there until a real change or enough bytes have
 * arrived.
 *
 * jobs.c calls shipping_tick, and starts job_ship on a thread if that returns true. The steps of a
 * round are in round_run. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/registry.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"

enum {
    ROUND_MS = 1000,
    PAUSE_STEP_MS = 50,
    REVIEW_EVERY_MS = 60000,
    FOREIGN_LOOK_EVERY_MS = 3000,
    BASE_RETRY_MS_MAX = 15 * 60 * 1000,
    BOOKKEEPING_BYTES_MAX = MIB(1),
    TAIL_PIECES_TRIED = 4,
    NEIGHBOUR_AFTER_MS = 10000, /* allows for different clocks */
};

enum flag_state { FLAG_UNKNOWN, FLAG_SET, FLAG_CLEARED };

struct shipper {
    struct job *job;
    const char *storage;
    struct blob_store *store;
    uint64_t store_generation;
    bool has_line;   /* `shipped` is a place in `line` from which the outbox can continue */
    bool is_foreign; /* Another cluster owns the storage or its log. */
    bool gives_way; /* That is no fault: nobody has asked for this backup, and that cluster has come first. */
    struct line line;
    struct meta_history shipped; /* the last entry that the storage has */
    bool has_shipped;            /* This round has stored the changes that were waiting. */
    enum flag_state flag;        /* of the sync flag in the storage */
    /* The shipper last looked at the storage at this time, and after this job `verify`. */
    uint64_t reviewed_ms;
    int64_t verify_ended_ms;
    uint64_t listed_index; /* The next review lists the pieces after this entry. */
    uint64_t gap_index;    /* Pieces before this entry are missing, so older bases do not count. */

    struct meta_history base; /* The index of the line's newest base is 0 until there is one. */
    bool base_has_flag;       /* A restore from that base will look at the sync flag. */
    int64_t oldest_base_ms;
    unsigned highest_line;     /* A base can outlive the announcement of its line. */
    int64_t base_job_ended_ms; /* The catalog is read again when another job `base` has ended. */
    uint64_t changed_index;    /* This is the last entry that is more than bookkeeping. */
    uint64_t base_retry_ms, base_not_before_ms;
    /* The last attempt to make room was at this time, and under this period. */
    uint64_t pruned_ms;
    int64_t pruned_period_ms;
};

static atomic_bool stopping;

/* False if the thread must end. `is_on` says whether the continuous backup was on when the thread began. */
static bool goes_on(const struct shipper *s, bool is_on)
{
    const struct worker *w = &s->job->worker;

    return !stopping && cluster_is_leader(w->cluster) && shipping_is_on(w) == is_on &&
           strcmp(shipping_storage(w), s->storage) == 0;
}

/* --- finding the place to go on --- */

/* Opens the store again after a change of any storage, because its credentials may be new. */
static enum err store_refresh(struct shipper *s, struct why *why)
{
    uint64_t generation = gen_get(GEN_REPO, 0);

    if (s->store && generation == s->store_generation)
        return OK;
    blob_store_close(s->store);
    s->store = NULL;
    s->store_generation = generation;
    s->reviewed_ms = 0; /* The storage may be another place now. */
    if (shipping_is_on(&s->job->worker))
        backup_location_note(s->job, s->storage);
    return registry_store_open(&s->job->worker, s->storage, &s->store, why);
}

static enum err bases_read(struct shipper *s, struct why *why)
{
    struct catalog c;
    enum err e = catalog_load_bases(s->job, s->store, &c, why);

    if (e == OK) {
        s->base.index = 0;
        s->oldest_base_ms = 0;
    }
    for (const struct backup_entry *b = c.entries; e == OK && b < c.entries + c.count; b++) {
        if (b->line > s->highest_line)
            s->highest_line = b->line;
        if (!b->line || !b->complete)
            continue;
        if (!s->oldest_base_ms)
            s->oldest_base_ms = batch_id_time(b->history.batch_id);
        if (b->line == s->line.number && b->history.index > s->base.index &&
            b->history.index >= s->gap_index) {
            s->base = b->history;
            s->base_has_flag = json_flag_at(b->manifest, "sync_flag");
        }
    }
    catalog_release(&c);
    return e;
}

static void continue_if_possible(struct shipper *s, const struct meta_history *from)
{
    s->has_line = outbox_continues(s->job->worker.cluster, from);
    if (s->has_line)
        s->shipped = *from;
}

static enum err continue_after_piece(struct shipper *s, const struct blob_entry *listed, bool *ret_is_whole,
                                     struct why *why)
{
    struct piece_reader piece;
    struct log_entry entry;
    struct buf bytes;
    char key[96];

    buf_init(&bytes, PIECE_BYTES_MAX);
    enum err e =
        store_read(s->job, s->store, piece_key(&s->line, listed->name, key), listed->size, &bytes, why);
    if (e == OK && piece_open(key, cluster_seal_key(s->job->worker.cluster), &bytes, &piece, why) == OK) {
        while (piece_next(&piece, &entry))
            continue;
        *ret_is_whole = true;
        continue_if_possible(s, &piece.at);
    }
    buf_free(&bytes);
    return err_is_loss(e) || e == ERR_TOO_BIG ? OK : e;
}

/* The last piece may be half written, so this also tries those before it. A whole piece that does not
 * lead to this replica may be a clone's, and a line must not fork. */
static enum err continue_from_index(struct shipper *s, uint64_t index, struct why *why)
{
    struct blob_list pieces;
    bool is_whole = false;
    enum err e = pieces_list(s->job, s->store, &s->line, index, &pieces, why);

    for (size_t back = 1; e == OK && !is_whole && back <= pieces.count && back <= TAIL_PIECES_TRIED; back++)
        e = continue_after_piece(s, &pieces.entries[pieces.count - back], &is_whole, why);
    if (e == OK && !index && !pieces.count && s->base.index)
        continue_if_possible(s, &s->base);
    blob_list_free(&pieces);
    return e;
}

/* A line can have very many pieces, so the listing begins near its end if anything tells where that is. */
static enum err line_continue(struct shipper *s, struct why *why)
{
    struct shipping_report last;
    enum err e = bases_read(s, why);

    outbox_status(s->job->worker.cluster, &last);
    e = e ? e : continue_from_index(s, last.index ? last.index : s->base.index, why);
    if (e == OK && !s->has_line)
        e = continue_from_index(s, 0, why);
    if (!s->changed_index)
        s->changed_index = s->shipped.index;
    return e;
}

static enum err line_begin(struct shipper *s, struct why *why)
{
    struct cluster *cluster = s->job->worker.cluster;
    struct meta_history head;

    if (!cluster_is_leader(cluster) || !cluster_current(cluster) || stopping)
        return fail(why, ERR_NOT_LEADER, "this node is no longer the leader");
    if (line_is_ours(s->job, &s->line))
        log_warn("jobs", "continuous backup: cannot continue the stored log; the backup will have a gap "
                         "until the next base backup");
    if (s->line.number > s->highest_line)
        s->highest_line = s->line.number;
    enum err e = bases_read(s, why);
    s->base.index = 0;
    outbox_head(cluster, &head);
    s->line = (struct line){ .number = s->highest_line + 1,
                             .recoveries = cluster_recoveries(cluster),
                             .after = head.index,
                             .begun_ms = clock_wall_ms() };
    snprintf(s->line.cluster, sizeof s->line.cluster, "%.8s", cluster_name(cluster));
    e = e ? e : line_announce(s->job, s->store, &s->line, why);
    s->has_line = e == OK;
    if (s->has_line)
        s->shipped = head;
    return e;
}

/* A cluster that ran beside this one is a neighbour or the original, and not a lost predecessor whose data is
 * waiting to be restored. */
static bool log_is_neighbours(struct shipper *s)
{
    const struct worker *w = &s->job->worker;
    struct storage_claim claim;
    struct why ignored;
    int64_t marker_ms = 0;

    if (!shipping_is_on(w) || shipping_period_ms(w) > 0)
        return false;
    if (takeover_get(w->reader).is_copy)
        return true;
    return storage_claim_get(w->reader, s->storage, CLAIM_ARTIFACTS, &claim) &&
           last_marker_time(s->job, s->store, s->line.cluster, claim.alias_created_ms, &marker_ms,
                            &ignored) == OK &&
           marker_ms > claim.alias_created_ms + NEIGHBOUR_AFTER_MS;
}

static enum err log_owner_check(struct shipper *s, struct why *why)
{
    enum err e = line_newest(s->job, s->store, &s->line, why);

    s->is_foreign = e == OK && line_refuse_foreign(s->job, s->storage, &s->line, why) != OK;
    s->gives_way = s->is_foreign && log_is_neighbours(s);
    if (s->gives_way && !takeover_get(s->job->worker.reader).is_copy)
        fail(
            why, ERR_CONFLICT,
            "the database has no backup, because cluster %s keeps its own in storage '%.60s'. Choose another "
            "place with `pantera backup setup URL`",
            s->line.cluster, s->storage);
    return s->is_foreign ? ERR_CONFLICT : e;
}

/* A rival may write to the log during a dispute, so the shipper finds its place again afterwards. */
static enum err proof_await(struct shipper *s, struct why *why)
{
    const struct worker *w = &s->job->worker;
    enum err e = owner_check(w, s->storage, CLAIM_ARTIFACTS, why);

    while (e == ERR_AGAIN && goes_on(s, true)) {
        job_pause(s->job, PAUSE_STEP_MS);
        e = owner_check(w, s->storage, CLAIM_ARTIFACTS, why);
    }
    s->is_foreign = e == ERR_CONFLICT;
    if (s->is_foreign)
        s->has_line = false;
    return e;
}

/* The first look keeps a new cluster from claiming the storage of another one's log. */
static enum err line_find(struct shipper *s, struct why *why)
{
    enum err e = log_owner_check(s, why);

    e = e ? e : proof_await(s, why);
    e = e ? e : log_owner_check(s, why);
    if (e == OK && line_is_ours(s->job, &s->line))
        e = line_continue(s, why);
    return e || s->has_line ? e : line_begin(s, why);
}

/* --- a round --- */

/* Stores at most one piece. `is_last`: the shipper is ending, so bookkeeping must not wait either. */
static enum err ship(struct shipper *s, bool is_last, struct why *why)
{
    struct shipment shipment;
    enum err e = OK;

    s->has_line = outbox_lend(s->job->worker.cluster, &s->shipped, PIECE_BYTES, &shipment);
    bool is_due = shipment.urgent_index || is_last || shipment.bytes > BOOKKEEPING_BYTES_MAX ||
                  s->shipped.index <= s->base.index;
    if (shipment.count && is_due)
        e = piece_put(s->job, s->store, &s->line, &shipment, &s->shipped, why);
    if (shipment.urgent_index)
        s->changed_index = shipment.urgent_index;
    shipment_release(&shipment);
    return e;
}

/* Even an idle cluster renews its base daily, because a rule of the bucket may expire old objects.
 * A base of 0.5.0 is renewed at once, because a restore from it cannot tell that shipping has failed. */
static bool base_is_due(const struct shipper *s)
{
    int64_t age_ms =
        llabs(clock_wall_ms() - batch_id_time(s->base.batch_id)); /* The clock may have jumped. */

    if (!s->base.index || !s->base_has_flag || age_ms > BASE_EVERY_MS_MAX)
        return true;
    return age_ms > log_span_ms(&s->job->worker) && s->changed_index > s->base.index;
}

static bool base_job_runs(const struct shipper *s)
{
    struct job_row row;
    struct arena a;

    arena_init(&a);
    bool runs = job_active(s->job->worker.reader, &a, "base", &row) == OK;
    arena_release(&a);
    return runs;
}

/* A base copies the whole replica, so the pause before the next attempt doubles with each failure. */
static enum err base_tend(struct shipper *s, struct why *why)
{
    bool runs = base_job_runs(s);
    struct job_outcome last;

    job_outcome(s->job->worker.reader, "base", &last);
    if (last.ended_ms != s->base_job_ended_ms) {
        enum err e = bases_read(s, why);
        if (e)
            return e;
        s->base_job_ended_ms = last.ended_ms;
        s->base_retry_ms = last.failed ? 2 * s->base_retry_ms + ROUND_MS : 0;
        if (s->base_retry_ms > BASE_RETRY_MS_MAX)
            s->base_retry_ms = BASE_RETRY_MS_MAX;
        s->base_not_before_ms = clock_mono_ms() + s->base_retry_ms;
        if (last.failed)
            s->reviewed_ms = 0;
    }
    enum err e = OK;
    if (!runs && (last.failed || base_is_due(s)) && clock_mono_ms() >= s->base_not_before_ms)
        e = base_order(s->job, s->storage, why);
    if (e == OK && last.failed)
        e = fail(why, ERR_IO, "the last `base` job failed; see `pantera job list` for details");
    return e;
}

/* Gives up the base if the pieces no longer lead from there to the last shipped entry. Each review lists only
 * one page, because shipping waits meanwhile. */
static enum err pieces_review(struct shipper *s, struct why *why)
{
    uint64_t at = s->listed_index > s->base.index ? s->listed_index : s->base.index;
    bool more;
    enum err e = pieces_reach(s->job, s->store, &s->line, &at, &more, why);

    if (e)
        return e;
    s->listed_index = more ? at : 0;
    if (!more && at < s->shipped.index) {
        log_warn("jobs", "continuous backup: parts of the log are missing; creating a new base backup");
        s->gap_index = s->shipped.index;
        s->base.index = 0;
    }
    return OK;
}

/* A rule of the bucket may have deleted the backup, or a successor may have taken it over. */
static enum err line_review(struct shipper *s, struct why *why)
{
    struct job_outcome verified;
    struct line newest;

    job_outcome(s->job->worker.reader, "verify", &verified);
    bool is_stale = clock_mono_ms() - s->reviewed_ms > REVIEW_EVERY_MS;
    if (s->reviewed_ms && !is_stale && verified.ended_ms == s->verify_ended_ms)
        return OK;
    enum err e = line_newest(s->job, s->store, &newest, why);
    e = e ? e : bases_read(s, why);
    if (e)
        return e;
    s->has_line = line_is_ours(s->job, &newest) && newest.number == s->line.number;
    s->reviewed_ms = clock_mono_ms();
    s->flag = FLAG_UNKNOWN;
    s->verify_ended_ms = verified.ended_ms;
    return s->has_line && s->base.index ? pieces_review(s, why) : OK;
}

static enum err flag_change(struct shipper *s, enum flag_state wanted, struct why *why)
{
    if (s->flag == wanted)
        return OK;
    enum err e = sync_flag_set(s->job, s->store, wanted == FLAG_SET, why);
    s->flag = e == OK ? wanted : FLAG_UNKNOWN;
    return e;
}

static enum err round_run(struct shipper *s, struct why *why)
{
    enum err e = store_refresh(s, why);

    s->has_shipped = false;
    if (e == OK && s->has_line)
        e = line_review(s, why);
    if (e == OK && !s->has_line)
        e = line_find(s, why);
    e = e ? e : proof_await(s, why);
    e = e ? e : ship(s, false, why);
    if (e != OK || !s->has_line)
        return e;
    s->has_shipped = true;
    e = flag_change(s, FLAG_SET, why);
    e = e ? e : base_tend(s, why);
    /* A base without a piece looks like a partial copy, so the piece comes before the report. */
    if (e == OK && s->shipped.index <= s->base.index)
        e = ship(s, false, why);
    return e;
}

/* --- while the storage rejects writes --- */

/* Usually each new base prunes the old ones, but a full storage has no room for a new base. */
static void room_make(struct shipper *s)
{
    int64_t period_ms = shipping_period_ms(&s->job->worker);
    struct why why = { "" };

    if (period_ms == s->pruned_period_ms && clock_mono_ms() - s->pruned_ms < REVIEW_EVERY_MS)
        return;
    s->pruned_ms = clock_mono_ms();
    s->pruned_period_ms = period_ms;
    if (bases_prune(s->job, s->store, s->storage, &why) == OK)
        (void)bases_read(s, &why);
}

static void failure_handle(struct shipper *s, enum err e)
{
    struct shipping_report now;
    struct why ignored;

    if (!s->store || s->is_foreign)
        return;
    outbox_status(s->job->worker.cluster, &now);
    if (!s->has_shipped && now.unsafe_since_ms)
        (void)flag_change(s, FLAG_CLEARED, &ignored);
    if (e == ERR_NO_SPACE || e == ERR_IO) /* The storage answers, or a base has failed. */
        room_make(s);
}

/* --- reporting --- */

static enum shipping_state state_of(const struct shipper *s, enum err e)
{
    if (s->is_foreign)
        return s->gives_way ? SHIPPING_OFF : SHIPPING_FOREIGN_LOG;
    if (e)
        return SHIPPING_FAILING;
    return s->has_line && s->base.index ? SHIPPING_WORKS : SHIPPING_STARTING;
}

/* Returns a time up to which the storage can restore the changes, or GC_KEEP_ALL if none is known. */
static int64_t restorable_until_ms(const struct shipper *s)
{
    bool has_whole_line = s->has_line && s->base.index && s->shipped.index > s->base.index;
    struct shipping_report now;

    outbox_status(s->job->worker.cluster, &now);
    if (now.state == SHIPPING_WORKS || (now.state == SHIPPING_FAILING && has_whole_line))
        return now.unsafe_since_ms ? now.unsafe_since_ms : GC_KEEP_NOTHING;
    /* The end of the stored log is unknown, but no stored state is older than the oldest base. */
    if (now.state == SHIPPING_FAILING && s->oldest_base_ms)
        return s->oldest_base_ms;
    return GC_KEEP_ALL;
}

/* The newest state in the storage needs the objects that later entries have freed, however old it is. Without
 * a period, only the grace period protects them, so that no purge is delayed. */
static void collector_tell(const struct shipper *s)
{
    int64_t begin_ms = period_begin_ms(&s->job->worker), until_ms = restorable_until_ms(s);

    if (shipping_period_ms(&s->job->worker))
        registry_gc_keep_since(until_ms < begin_ms ? until_ms : begin_ms);
    else
        registry_gc_keep_since(GC_KEEP_NOTHING);
}

static void report(const struct shipper *s, enum err e, const struct why *why)
{
    const struct worker *w = &s->job->worker;
    int64_t period_ms = shipping_period_ms(w), begin_ms = clock_wall_ms() - period_ms;
    struct shipping_report last, now = { .state = state_of(s, e) };

    outbox_status(w->cluster, &last);
    now.index = s->has_line ? s->shipped.index : last.index;
    if (shipping_is_on(w) && !s->gives_way && (!s->has_line || !s->base.index))
        now.unsafe_since_ms = last.unsafe_since_ms ? last.unsafe_since_ms : clock_wall_ms();
    if (s->oldest_base_ms && period_ms)
        now.earliest_ms = s->oldest_base_ms > begin_ms ? s->oldest_base_ms : begin_ms;
    if (e == ERR_NO_SPACE && period_ms)
        fail(&now.problem, e,
             "the storage is full. Deleted files use space until the backup period ends, so shorten the "
             "period, or end it with `pantera settings set backup period=0`: %s",
             why_text(why, e));
    else if (e)
        fail(&now.problem, e, "%s", why_text(why, e));
    if (e && now.state != last.state)
        log_error("jobs", "continuous backup: %s", now.problem.text);
    outbox_report(w->cluster, &now);
    collector_tell(s);
}

/* --- the thread --- */

static void pause_until(const struct shipper *s, bool is_on, uint64_t until_ms)
{
    while (goes_on(s, is_on) && clock_mono_ms() < until_ms)
        job_pause(s->job, PAUSE_STEP_MS);
}

/* The entry that moves the log or turns it off tells a restore that the cluster ran on. The shipper sees that
 * setting before a majority has confirmed the entry, so it waits for the entry. */
static enum err ship_last(struct shipper *s, struct why *why)
{
    enum { CONFIRMATION_WAIT_MS = 5000 };
    const struct worker *w = &s->job->worker;
    uint64_t until_ms = clock_mono_ms() + CONFIRMATION_WAIT_MS;
    struct meta_history seen;

    meta_reader_history(w->reader, &seen);
    enum err e = ship(s, true, why);
    while (e == OK && s->has_line && s->shipped.index < seen.index) {
        if (stopping || !cluster_is_leader(w->cluster) || clock_mono_ms() > until_ms)
            break;
        job_pause(s->job, PAUSE_STEP_MS);
        e = ship(s, true, why);
    }
    return e;
}

static void ship_while_leading(struct shipper *s, struct why *why)
{
    struct shipping_report last;
    enum err e = OK;

    outbox_status(s->job->worker.cluster, &last);
    if (last.state == SHIPPING_OFF) /* The lag must grow even if the storage never answers. */
        report(s, OK, why);
    while (goes_on(s, true)) {
        bool had_line = s->has_line;
        uint64_t begun_ms = clock_mono_ms();
        e = round_run(s, why);
        if (goes_on(s, true))
            report(s, e, why);
        if (e != OK && goes_on(s, true))
            failure_handle(s, e);
        pause_until(s, true,
                    (had_line ? begun_ms : clock_mono_ms()) +
                        (s->is_foreign ? FOREIGN_LOOK_EVERY_MS : ROUND_MS));
    }
    if (e == OK && s->has_line && (e = ship_last(s, why)) != OK)
        log_warn(
            "jobs",
            "continuous backup: cannot upload the last log entries; the next leader will upload them: %s",
            why->text);
    /* The backup was turned off or moved, and the stored log lacks the entry that says so. */
    if (e != OK && !stopping && cluster_is_leader(s->job->worker.cluster) && s->store && !s->is_foreign)
        (void)flag_change(s, FLAG_CLEARED, why);
}

/* The first cluster may have had the setting in its metadata, so a new one looks for a log without it too. */
static void warn_while_foreign(struct shipper *s, struct why *why)
{
    while (goes_on(s, false) && store_refresh(s, why) == OK && log_owner_check(s, why) != OK &&
           s->is_foreign) {
        report(s, ERR_CONFLICT, why);
        pause_until(s, false, clock_mono_ms() + FOREIGN_LOOK_EVERY_MS);
    }
}

enum err job_ship(struct job *j, struct why *why)
{
    struct shipper s = { .job = j, .storage = arena_strdup(&j->arena, shipping_storage(&j->worker)) };

    if (shipping_is_on(&j->worker))
        ship_while_leading(&s, why);
    else
        warn_while_foreign(&s, why);
    /* The last report must not pass for the state of another storage. */
    if (cluster_is_leader(j->worker.cluster) && strcmp(shipping_storage(&j->worker), s.storage) != 0)
        outbox_report(j->worker.cluster, &(struct shipping_report){ .state = SHIPPING_OFF });
    blob_store_close(s.store);
    return OK;
}

bool shipping_tick(struct worker *w, bool runs)
{
    static bool has_looked;
    bool is_on = shipping_is_on(w);
    struct shipping_report now = { .state = SHIPPING_OFF }, last;
    struct why used;

    outbox_want(w->cluster, is_on || runs); /* An ending shipper still needs its last entries. */
    if (runs)
        return false;
    registry_gc_keep_since(shipping_period_ms(w) ? GC_KEEP_ALL : GC_KEEP_NOTHING);
    if (stopping || !cluster_is_leader(w->cluster))
        return false;
    if (is_on)
        return true;
    outbox_status(w->cluster, &last);
    outbox_report(w->cluster, &now);
    /* Although the backup is off, an unused cluster runs job_ship once, to warn about a foreign log. */
    bool looks = last.state == SHIPPING_FOREIGN_LOG || (!has_looked && meta_unused(w->reader, &used) == OK);
    has_looked = true;
    return looks;
}

void shipping_stop(void)
{
    stopping = true;
}
