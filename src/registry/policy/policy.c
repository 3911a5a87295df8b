/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether to serve a version. Nobody gets blocked ones, wherever they come from
 * (meta/policy/block.h). Those from upstream can also be too new. Rows have the decisions of people. The age
 * is judged by the current configuration, not by old rows, so a new configuration holds at once. Judging is
 * pure; policy_record stores that a version is too new. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/verdict.h"
#include "pantera/reply/explain.h"
#include "pantera/meta/policy/range.h"
#include "src/registry/policy/identity.h"
#include "src/registry/policy/policy_view.h"

unsigned policy_rows_from(const struct policy_view *v, const char *version)
{
    unsigned low = 0, high = v->count;

    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (strcmp(v->rows[middle].version, version) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The rows of a version, *ret_count of them. */
static const struct policy_row *rows_of(const struct policy_view *v, const char *version, unsigned *ret_count)
{
    unsigned from = policy_rows_from(v, version), end = from;

    while (end < v->count && strcmp(v->rows[end].version, version) == 0)
        end++;
    *ret_count = end - from;
    return v->rows ? v->rows + from : NULL;
}

bool policy_has_row(const struct policy_view *v, const char *version)
{
    unsigned count;

    (void)rows_of(v, version, &count);
    return count > 0;
}

bool policy_has_held_back(const struct policy_view *v, const char *version)
{
    unsigned count;
    const struct policy_row *rows = rows_of(v, version, &count);

    for (unsigned i = 0; i < count; i++)
        if (rows[i].by_age)
            return true;
    return false;
}

unsigned policy_blocks_from(const struct policy_block *blocks, unsigned count, const char *key)
{
    unsigned low = 0, high = count;

    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (strcmp(blocks[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct cooldown_verdict block_refusal(const struct policy_block *b)
{
    return (struct cooldown_verdict){ .reason = b->reason,
                                      .until_ms = b->until_ms >= COOLDOWN_FOREVER_MS ? 0 : b->until_ms };
}

/* The first block of a package that is in force for the version. A decision that was made at decided_ms
 * overrules older blocks only. For a source package, `binary` is the version that was built from it. */
static struct cooldown_verdict judge_blocks(const struct policy_view *v, struct arena *a, const char *key,
                                            const char *version, const char *binary, int64_t decided_ms,
                                            int64_t now)
{
    for (unsigned i = policy_blocks_from(v->blocks, v->block_count, key);
         i < v->block_count && strcmp(v->blocks[i].key, key) == 0; i++) {
        const struct policy_block *b = &v->blocks[i];
        const char *compared = binary ? source_version_for(a, b->versions, version, binary) : version;
        if (b->until_ms > now && b->created_ms > decided_ms &&
            range_blocks(package_rules(a, v->type, key), b->versions, compared) &&
            !(b->spared && range_contains(package_rules(a, v->type, key), b->spared, compared)))
            return block_refusal(b);
    }
    return (struct cooldown_verdict){ .allowed = true };
}

/* When somebody allowed the version. 0: nobody did. */
static int64_t decided(const struct policy_view *v, const char *version)
{
    unsigned n;
    const struct policy_row *row = rows_of(v, version, &n);

    return n && row->allowed ? row->released_ms : 0;
}

/* In a view of all packages, a question is "PACKAGE VERSION". */
static struct written question_read(const struct policy_view *v, struct arena *a, const char *question)
{
    const char *space = *v->package ? NULL : strrchr(question, ' ');
    const char *package = space ? arena_strndup(a, question, (size_t)(space - question)) : v->package;

    return (struct written){ package_key(a, v->type, package), space ? space + 1 : question };
}

struct cooldown_verdict policy_block_verdict(const struct policy_view *v, const char *version, int64_t now)
{
    struct cooldown_verdict verdict = { .allowed = true };
    struct arena a;

    if (!v->block_count)
        return verdict;
    arena_init(&a);
    struct written asked = question_read(v, &a, version), stem = package_stem(&a, v->type, asked.name);
    verdict = judge_blocks(v, &a, asked.name, asked.versions, NULL, decided(v, version), now);
    if (verdict.allowed && stem.name)
        verdict = judge_blocks(v, &a, stem.name, stem.versions, NULL, decided(v, version), now);
    arena_release(&a);
    return verdict;
}

/* `source` is a file_facts.source: "NAME VERSION". Returns NULL if it has no such form. */
static const char *source_name(struct arena *a, const char *source)
{
    const char *space = source ? strchr(source, ' ') : NULL;

    return space ? arena_strndup(a, source, (size_t)(space - source)) : NULL;
}

/* The verdict of the blocks of the source package from which a binary's `version` was built. `v` is the view
 * of that source package, or of all packages. */
static struct cooldown_verdict source_verdict(const struct policy_view *v, const char *source,
                                              const char *version, int64_t decided_ms, int64_t now)
{
    struct cooldown_verdict verdict = { .allowed = true };
    struct arena a;

    if (!v->block_count)
        return verdict;
    arena_init(&a);
    const char *name = source_name(&a, source);
    if (name) {
        const char *key = arena_printf(&a, SOURCE_KEY_PREFIX "%s", package_key(&a, v->type, name));
        verdict = judge_blocks(v, &a, key, source + strlen(name) + 1, version, decided_ms, now);
    }
    arena_release(&a);
    return verdict;
}

/* Resolvers read the descriptors of versions that they will not choose. get.c judges the bytes. */
struct cooldown_verdict policy_path_block_verdict(const struct policy_view *v, const char *path,
                                                  const char *version, int64_t now)
{
    struct cooldown_verdict verdict = policy_block_verdict(v, version, now);
    struct arena a;

    arena_init(&a);
    if (!verdict.allowed && path && *version && file_identify(&a, v->type, path).kind == FILE_DESCRIPTOR)
        verdict = (struct cooldown_verdict){ .allowed = true };
    arena_release(&a);
    return verdict;
}

static bool exempt(const struct policy_view *v, const char *version, int64_t now)
{
    bool found = false;
    struct arena a;

    if (!v->exemption_count)
        return false;
    arena_init(&a);
    struct written asked = question_read(v, &a, version);
    for (unsigned i = 0; !found && i < v->exemption_count; i++)
        found = (!v->exemptions[i].until_ms || v->exemptions[i].until_ms > now) &&
                exempted_covers(&a, v->type, &v->exemptions[i].what, asked.name, asked.versions);
    arena_release(&a);
    return found;
}

/* `block`: the row of an earlier block by age, or NULL. `seen_ms`: since when a version without
 * a date is known; 0: it is not. */
static struct cooldown_verdict judge_age(const struct policy_view *v, const char *version,
                                         int64_t released_ms, int64_t seen_ms, const struct policy_row *block,
                                         int64_t now)
{
    bool undated = block && strcmp(block->reason, "UNKNOWN_AGE") == 0;

    if (released_ms <= 0 && block && !undated)
        released_ms = block->released_ms; /* upstream gave the date earlier */
    if (!seen_ms && undated)
        seen_ms = block->released_ms;
    struct cooldown_ruling r = cooldown_rule_judge(&v->rule, released_ms, seen_ms, now);
    if (r.allowed)
        return (struct cooldown_verdict){ .allowed = true };
    if (r.unseen)
        policy_view_note(v, version);
    return (struct cooldown_verdict){
        .reason = r.reason,
        .until_ms = r.until_ms,
        .record = !block || block->until_ms <= now || strcmp(block->reason, r.reason) != 0,
        .since_ms = released_ms > 0 ? released_ms
                    : seen_ms > 0   ? seen_ms
                                    : now,
    };
}

struct cooldown_verdict policy_age_verdict(const struct policy_view *v, const char *version,
                                           int64_t released_ms, int64_t now)
{
    unsigned n;
    int64_t seen_ms = 0, until;
    const struct policy_row *row = rows_of(v, version, &n), *block = NULL;

    for (unsigned i = 0; i < n; i++) {
        if (row[i].allowed)
            return (struct cooldown_verdict){ .allowed = true };
        if (row[i].seen_ms) {
            seen_ms = row[i].seen_ms;
        } else if (row[i].by_age) {
            block = &row[i];
        } else if (row[i].until_ms > now) {
            until = row[i].until_ms >= COOLDOWN_FOREVER_MS ? 0 : row[i].until_ms;
            return (struct cooldown_verdict){ .reason = row[i].reason, .until_ms = until };
        }
    }
    if (exempt(v, version, now))
        return (struct cooldown_verdict){ .allowed = true };
    return judge_age(v, version, released_ms, seen_ms, block, now);
}

static struct cooldown_verdict blocks_verdict(const struct policy_view *v, const char *version,
                                              const struct digest_values *listed, int64_t now)
{
    const struct policy_block *by_digest = policy_digest_block(v, version, listed, now);

    return by_digest ? block_refusal(by_digest) : policy_block_verdict(v, version, now);
}

static struct cooldown_verdict file_verdict(const struct policy_view *v, const char *version,
                                            int64_t released_ms, const struct digest_values *listed,
                                            const char *path, int64_t now)
{
    struct cooldown_verdict verdict = blocks_verdict(v, version, listed, now);

    if (!verdict.allowed)
        return verdict;
    int64_t stored_ms = policy_stored_date(v, version, listed, path);
    return policy_age_verdict(v, version, identity_date(false, released_ms, stored_ms), now);
}

struct cooldown_verdict policy_verdict_of(const struct policy_view *v, const char *version,
                                          int64_t released_ms, const struct digest_values *listed,
                                          int64_t now)
{
    return file_verdict(v, version, released_ms, listed, NULL, now);
}

/* --- for indexes --- */

static _Thread_local struct policy_witness *witness;

void policy_witness_set(struct policy_witness *w)
{
    witness = w;
}

static struct policy_verdict_of verdict_report(struct cooldown_verdict verdict)
{
    if (witness && !verdict.allowed)
        witness->ends_ms = clock_earlier(witness->ends_ms, verdict.until_ms);
    return (struct policy_verdict_of){ verdict.allowed, verdict.reason, verdict.until_ms,
                                       verdict.since_ms != 0 };
}

struct policy_verdict_of policy_judge_source(const struct policy_view *v, const char *version,
                                             const char *source)
{
    return verdict_report(source_verdict(v, source, version, decided(v, version), clock_wall_ms()));
}

struct policy_verdict_of policy_suppose(const struct policy_view *v, const char *version, int64_t released_ms)
{
    struct cooldown_verdict verdict = policy_verdict_of(v, version, released_ms, NULL, clock_wall_ms());

    return (struct policy_verdict_of){ verdict.allowed, verdict.reason, verdict.until_ms,
                                       verdict.since_ms != 0 };
}

bool policy_is_recent(const struct policy_view *v, int64_t released_ms)
{
    enum { RECENT_MS = 24 * 3600 * 1000 };

    return released_ms > 0 &&
           !cooldown_rule_judge(&v->rule, released_ms + RECENT_MS, 0, clock_wall_ms()).allowed;
}

struct policy_verdict_of policy_judge(const struct policy_view *v, const char *version, int64_t released_ms,
                                      const struct digest_values *listed)
{
    return policy_judge_file(v, version, released_ms, listed, NULL);
}

struct policy_verdict_of policy_judge_file(const struct policy_view *v, const char *version,
                                           int64_t released_ms, const struct digest_values *listed,
                                           const char *path)
{
    struct cooldown_verdict verdict = file_verdict(v, version, released_ms, listed, path, clock_wall_ms());
    bool is_entry = released_ms > 0 || listed; /* otherwise the format only asks whether it needs the date */

    if (witness && is_entry && !witness->held.length)
        strbuf_puts(&witness->held, "\n");
    if (witness && is_entry && verdict.since_ms && witness->held.length < HELD_BYTES)
        strbuf_printf(&witness->held, "%lld %lld %.300s\n", (long long)v->repo_id, (long long)released_ms,
                      version);
    return verdict_report(verdict);
}

struct policy_verdict_of policy_known(const struct policy_view *v, const char *version,
                                      const struct digest_values *listed)
{
    struct policy_verdict_of ret = { .allowed = true };
    unsigned n;
    const struct policy_row *row = rows_of(v, version, &n);
    struct cooldown_verdict verdict = blocks_verdict(v, version, listed, clock_wall_ms());
    bool known = false;

    if (!verdict.allowed)
        return verdict_report(verdict);
    for (unsigned i = 0; i < n; i++)
        known = known || (!row[i].seen_ms && !row[i].allowed);
    if (known)
        ret = policy_judge(v, version, 0, listed);
    if (!ret.allowed && strcmp(ret.reason, "UNKNOWN_AGE") == 0)
        ret.allowed = true;
    return ret;
}

void policy_record(struct worker *w, const struct repo *repo, const char *package, const char *version,
                   const struct cooldown_verdict *verdict)
{
    struct proposal *p;

    if (!verdict->record || w->registry->closing)
        return;
    p = calloc(1, sizeof *p);
    check(p != NULL);
    *p = (struct proposal){
        .op = "cooldown.block",
        .home = &w->loop,
        .on_done = proposal_discard,
        .args = json_pack("{s:I, s:s, s:s, s:s, s:I, s:I}", "repo_id", (json_int_t)repo->id, "package",
                          package, "version", version, "reason", verdict->reason, "released_ms",
                          (json_int_t)verdict->since_ms, "until_ms", (json_int_t)verdict->until_ms),
    };
    cluster_propose(w->cluster, p);
}

/* --- messages for users --- */

/* "2d 5h", "5h 12m", "12m"; less than a minute is one. */
static const char *span(int64_t ms, char ret[32])
{
    long long minutes = ms > 60000 ? (long long)((ms + 59999) / 60000) : 1, hours = minutes / 60;

    if (hours >= 24)
        snprintf(ret, 32, hours % 24 ? "%lldd %lldh" : "%lldd", hours / 24, hours % 24);
    else if (hours)
        snprintf(ret, 32, minutes % 60 ? "%lldh %lldm" : "%lldh", hours, minutes % 60);
    else
        snprintf(ret, 32, "%lldm", minutes);
    return ret;
}

/* The message's part about the version's age. */
static void say_age(const struct policy_view *v, const struct cooldown_verdict *verdict, int64_t now,
                    char *ret, size_t size)
{
    char time[32];

    if (!verdict->since_ms)
        *ret = 0;
    else if (strcmp(verdict->reason, "FROZEN") == 0)
        snprintf(ret, size, ", released after the freeze on %.10s", clock_rfc3339(v->rule.frozen_ms, time));
    else if (strcmp(verdict->reason, "UNKNOWN_AGE") == 0)
        snprintf(ret, size, ", release date unknown");
    else if (verdict->since_ms > now)
        snprintf(ret, size, ", released %.10s", clock_rfc3339(verdict->since_ms, time));
    else
        snprintf(ret, size, ", released %s ago", span(now - verdict->since_ms, time));
}

/* The lowest of an advisory's fixes above `version`, or NULL. The others are for other branches. */
static const char *next_fix(const struct meta_format *rules, struct arena *a, const char *fixes,
                            const char *version)
{
    const char *lowest = NULL;

    for (char *rest = arena_strdup(a, fixes); rest;) {
        const char *fix = strsep(&rest, " ");
        if (*fix && rules->version_compare(fix, version) > 0 &&
            (!lowest || rules->version_compare(fix, lowest) < 0))
            lowest = fix;
    }
    return lowest;
}

/* True if `candidate` is the next fix of an advisory that rejects `version`. */
static bool is_fix_of(const struct policy_view *v, struct arena *a, const char *version,
                      const char *candidate)
{
    const struct meta_format *rules = type_rules(v->type);

    for (const struct policy_block *b = v->blocks; b < v->blocks + v->block_count; b++) {
        if (!b->fixes || !range_blocks(rules, b->versions, version))
            continue;
        const char *fix = next_fix(rules, a, b->fixes, version);
        if (fix && version_is(rules, candidate, fix))
            return true;
    }
    return false;
}

/* The message's part about a fix that the user cannot install either; or "". */
static const char *waiting_fix_text(const struct policy_view *v, struct arena *a, const char *version,
                                    int64_t now)
{
    char date[32];

    for (const struct policy_row *row = v->rows; row && row < v->rows + v->count; row++) {
        if (!row->by_age || row->seen_ms || !is_fix_of(v, a, version, row->version))
            continue;
        struct cooldown_verdict verdict = policy_verdict_of(v, row->version, 0, NULL, now);
        if (!verdict.allowed && verdict.since_ms)
            return arena_printf(a, "; the fix %.30s is in cooldown%s%.10s, but can be allowed", row->version,
                                verdict.until_ms ? " until " : "",
                                verdict.until_ms ? clock_rfc3339(verdict.until_ms, date) : "");
    }
    return "";
}

/* Refuses with the words of the block's author. They get the room that the other parts leave, because a
 * shortened name or version would be another one. */
static enum err block_refuse(struct why *why, const struct policy_view *v, const char *package,
                             const char *version, const char *whom, const struct cooldown_verdict *verdict)
{
    char head[180], tail[140], date[32];
    struct arena a;
    int used = snprintf(head, sizeof head, "%.80s%s%.60s is blocked%s%.10s: ", package, *version ? " " : "",
                        version, verdict->until_ms ? " until " : "",
                        verdict->until_ms ? clock_rfc3339(verdict->until_ms, date) : "");

    arena_init(&a);
    used +=
        snprintf(tail, sizeof tail, "%s; ask %.40s", waiting_fix_text(v, &a, version, clock_wall_ms()), whom);
    arena_release(&a);
    int room = (int)sizeof why->text - 1 - used;
    return fail(why, ERR_FORBIDDEN, "%s%.*s%s", head, room > 0 ? room : 0, verdict->reason, tail);
}

enum err policy_refuse(struct why *why, const struct policy_view *v, const char *package, const char *version,
                       const struct cooldown_verdict *verdict)
{
    char age[64], left[32], date[32], until[80] = "";
    int64_t now = clock_wall_ms();
    const char *whom = v->contact ? v->contact : "an administrator";

    if (!verdict->since_ms)
        return block_refuse(why, v, package, version, whom, verdict);
    say_age(v, verdict, now, age, sizeof age);
    if (verdict->until_ms)
        snprintf(until, sizeof until, ", %s left, until %s", span(verdict->until_ms - now, left),
                 clock_rfc3339(verdict->until_ms, date));
    return fail(why, ERR_FORBIDDEN, "%.60s %.48s is blocked (%.16s%s%s); to allow it, ask %.80s", package,
                version, verdict->reason, age, until, whom);
}

/* A reference, or NULL if the download names no source package. */
static struct policy_view *source_view_get(struct registry *r, const struct repo *repo, const char *source)
{
    struct arena a;

    arena_init(&a);
    const char *name = source_name(&a, source);
    struct policy_view *v = name ? policy_view_get(r, repo, name) : NULL;
    arena_release(&a);
    return v;
}

enum err policy_enforce(struct worker *w, const struct repo *repo, const struct policy_download *d,
                        struct why *why, int64_t *ret_until_ms)
{
    struct policy_view *v = policy_view_get(w->registry, repo, d->package);
    struct policy_view *of_source = source_view_get(w->registry, repo, d->source);
    int64_t now = clock_wall_ms();
    struct cooldown_verdict verdict = policy_path_block_verdict(v, d->path, d->version, now);
    enum err e = OK;

    if (verdict.allowed && of_source)
        verdict = source_verdict(of_source, d->source, d->version, decided(v, d->version), now);
    if (verdict.allowed)
        verdict = policy_age_verdict(v, d->version, d->released_ms, now);
    if (!verdict.allowed) {
        if (d->record)
            policy_record(w, repo, d->package, d->version, &verdict);
        *ret_until_ms = verdict.until_ms;
        e = policy_refuse(why, v, d->package, d->version, &verdict);
    }
    policy_view_flush(w, v);
    policy_view_release(of_source);
    policy_view_release(v);
    return e;
}

enum err policy_enforce_epochs(struct worker *w, const struct repo *repo, const char *package,
                               const char *version, struct why *why, int64_t *ret_until_ms)
{
    if (strchr(version, ':'))
        return OK;
    struct policy_view *v = policy_view_get(w->registry, repo, package);
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    for (unsigned i = 0; i < v->block_count && !e; i++)
        for (const char *at = v->blocks[i].versions; !e && *(at += strspn(at, " |<=>"));
             at += strcspn(at, " |")) {
            size_t digits = strspn(at, "0123456789");
            if (!digits || at[digits] != ':')
                continue;
            const char *full = arena_printf(&a, "%.*s:%s", (int)digits, at, version);
            struct cooldown_verdict verdict = policy_block_verdict(v, full, clock_wall_ms());
            if (!verdict.allowed) {
                *ret_until_ms = verdict.until_ms;
                e = policy_refuse(why, v, package, full, &verdict);
            }
        }
    arena_release(&a);
    policy_view_release(v);
    return e;
}

enum err policy_enforce_unnamed(struct worker *w, const struct repo *repo, const char *path,
                                const char *package, const char *version, int64_t modified_ms, bool record,
                                struct why *why, int64_t *ret_until_ms)
{
    struct why reason;
    enum err e = OK;

    if (package && version)
        e = policy_enforce_epochs(w, repo, package, version, &reason, ret_until_ms);
    struct policy_download unnamed = {
        .package = path, .version = "unknown", .released_ms = modified_ms, .record = record
    };
    if (!e && modified_ms > 0)
        e = policy_enforce(w, repo, &unnamed, &reason, ret_until_ms);
    unnamed.released_ms = 0;
    if (!e)
        e = policy_enforce(w, repo, &unnamed, &reason, ret_until_ms);
    return e ? fail(why, e, "this file is not listed in any index: %s", reason.text) : OK;
}

enum err policy_enforce_stored(struct registry *r, const struct repo *repo, const char *path,
                               bool spares_descriptor, struct why *why)
{
    struct warm_entry *entry;
    int64_t until_ms = 0;
    enum err e = OK;

    if (repository_kind(repo) == REPO_GROUP || entry_get(r, repo->id, path, &entry))
        return OK;
    if (repository_kind(repo) == REPO_LOCAL) {
        e = entry_judge(r, repo, entry, why, &until_ms);
        if (e != OK && spares_descriptor && entry_is_blocked_descriptor(r, repo, entry))
            e = OK;
    } else if (entry->row.hidden) {
        e = fail(why, ERR_FORBIDDEN,
                 "'%.150s' is an upstream index, which is only available to package clients", path);
    } else if (entry->row.name && entry->row.version && *entry->row.version) {
        const struct policy_download download = { .path = spares_descriptor ? path : NULL,
                                                  .package = entry->row.name,
                                                  .version = entry->row.version,
                                                  .released_ms = entry->released_ms,
                                                  .record = true };
        e = policy_enforce(r->worker, repo, &download, why, &until_ms);
    }
    warm_release(entry);
    return e ? e : registry_edition_allowed(r, repo, path, why);
}

enum err registry_allowed(struct registry *r, const struct repo *repo, const char *path, struct why *why)
{
    return policy_enforce_stored(r, repo, path, false, why);
}
