/* SPDX-License-Identifier: Apache-2.0 */
/* Explains which versions of a package the policy holds back. Verdicts come from stored_version_verdict,
 * as those of package pages do.
 *
 * The package's index has been requested before, and req->explanation->held lists the versions that it has
 * left out. explain_policy makes an *inquiry* for each member of the repository. That collects the held
 * versions from the index and from the cooldown's rows, and then adds steps to the explanation:
 * version_explain for one version, or package_explain for all. explain_summary.c turns the outcome into a
 * sentence. */
#include "api/repository_port/explain_policy.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/registry/document.h"
#include "pantera/registry/pins.h"
#include "pantera/registry/verdict.h"
#include "pantera/registry/recorded_owner.h"
#include "pantera/reply/explain.h"
#include "pantera/reply/held.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"

enum { STEPS_MAX = 50, FILES_MAX = 1000, LONG_AGO_MS = 1 };

struct inquiry {
    struct http_request *req;
    const struct repo *member;
    struct policy_outcome *outcome;
    const char *name, *version; /* version NULL: all */
    struct {
        const char *version;
        int64_t released_ms; /* The date is 0 if it is unknown, or if the cooldown's row has it. */
    } held[STEPS_MAX];       /* by the index, or by a row of the cooldown */
    unsigned held_count;
    bool has_other_owner;           /* of `version`, as the merge of the index has found */
    struct package_file_row *files; /* of `version` */
    unsigned file_count;
};

struct written explain_package(struct http_request *req, const struct repo *repo, const char *text)
{
    struct arena *a = &req->arena;
    struct written w = package_split(a, repo->type, text), stem = { 0 };
    const struct meta_format *rules = format_rules(repo->type);
    const char *no_version = NULL;

    if (w.versions && package_rules(a, repo->type, w.name) != rules) /* the reference without a user */
        stem = package_split(a, repo->type, arena_printf(a, "%s/%s@", w.name, w.versions));
    w = stem.name ? stem : w;
    w.versions = w.versions ? version_single(a, rules, w.versions) : NULL;
    /* The path of an index can depend on the case in which the package was published. */
    for (const struct repo **m = registry_members(worker_of(req)->registry, a, repo, REPO_GROUP); *m; m++) {
        const char *stored = w.name;
        package_respell(worker_of(req)->reader, a, (*m)->id, (*m)->type, &stored, &no_version);
        if (strcasecmp(stored, w.name) == 0 && strcmp(stored, w.name) != 0)
            return (struct written){ stored, w.versions };
    }
    return w;
}

static void held_add(struct inquiry *q, const char *version, int64_t released_ms)
{
    if (q->held_count == STEPS_MAX ||
        (q->version && !version_is(format_rules(q->member->type), version, q->version)))
        return;
    for (unsigned i = 0; i < q->held_count; i++)
        if (strcmp(q->held[i].version, version) == 0)
            return;
    q->held[q->held_count].version = arena_strdup(&q->req->arena, version);
    q->held[q->held_count++].released_ms = released_ms;
}

static void on_row(const struct cooldown_row_of *row, void *arg)
{
    if (!row->allowed)
        held_add(arg, row->version, 0);
}

/* Reads explanation.held, because nobody has downloaded the versions that the index leaves out. */
static void index_held_add(struct inquiry *q, const char *key)
{
    struct arena *a = &q->req->arena;
    const char *held = q->req->explanation->held;
    char *lines = held ? arena_strdup(a, held) : NULL;

    for (struct held_version h; held_next(&lines, &h);) {
        if (h.repo_id != q->member->id ||
            (h.package && strcmp(package_key(a, q->member->type, h.package), key) != 0))
            continue;
        if (h.released_ms == HELD_BY_OWNER)
            q->has_other_owner |=
                q->version && version_is(format_rules(q->member->type), h.version, q->version);
        else if (repository_kind(q->member) == REPO_PROXY)
            held_add(q, h.version, h.released_ms);
    }
}

static struct stored_policy *member_policy(const struct inquiry *q)
{
    return stored_policy_on_loop(worker_of(q->req)->registry, &q->req->arena, q->member);
}

/* Adds a step if the version is held back. `released_ms` 0: a row of the cooldown has the date. */
static bool refusal_add(const struct inquiry *q, const char *version, int64_t released_ms)
{
    const struct stored_version asked = { .package = q->name,
                                          .version = version,
                                          .released_ms = released_ms,
                                          .files = q->files,
                                          .file_count = q->file_count };
    struct cooldown_verdict verdict = stored_version_verdict(member_policy(q), &asked).verdict;
    char until[32];

    if (!verdict.allowed && !q->outcome->reason) {
        q->outcome->reason = arena_strdup(&q->req->arena, verdict.reason);
        q->outcome->until_ms = verdict.until_ms;
    }
    if (!verdict.allowed)
        explain(q->req, "policy", q->member->name, EXPLAIN_REFUSED, "%s %s is blocked%s%s: %s", q->name,
                version, verdict.until_ms ? " until " : "",
                verdict.until_ms ? clock_rfc3339(verdict.until_ms, until) : "", verdict.reason);
    return !verdict.allowed;
}

/* Adds a step for each blocked file of a version that is otherwise allowed. */
static void file_refusals_add(const struct inquiry *q)
{
    for (const struct package_file_row *f = q->files; f < q->files + q->file_count; f++) {
        struct cooldown_verdict verdict = stored_file_verdict(member_policy(q), q->name, f);
        if (!verdict.allowed && q->outcome->blocked_files++ < STEPS_MAX)
            explain(q->req, "policy", q->member->name, EXPLAIN_REFUSED, "the file %s is blocked: %s",
                    path_file_name(f->path), verdict.reason);
    }
}

/* Whether the cooldown would hold the version back if upstream had released it just now. */
static bool age_matters(const struct inquiry *q, const char *version)
{
    struct cooldown_verdict verdict;

    cooldown_decide(worker_of(q->req)->registry, &q->req->arena, q->member, q->name, version, clock_wall_ms(),
                    &verdict);
    return !verdict.allowed;
}

/* A question must not start the age of a version that this cluster has never seen, so only blocks count
 * for such a version. */
static void version_explain(struct inquiry *q)
{
    struct meta_reader *r = worker_of(q->req)->reader;
    struct arena *a = &q->req->arena;
    struct upstream_row origin = { 0 };

    q->files = arena_alloc(a, FILES_MAX * sizeof *q->files);
    q->file_count =
        package_files(r, a, q->member->id, q->member->type, &q->name, &q->version, FILES_MAX, q->files);
    bool stored = q->file_count > 0;
    const char *version = q->held_count && !stored ? q->held[0].version : q->version;
    if (stored && upstream_row_get(r, a, q->member->id, q->files->path, &origin))
        origin.released_ms = 0;
    if (!stored && q->held_count)
        origin.released_ms = q->held[0].released_ms;
    if (refusal_add(q, version, stored || q->held_count ? origin.released_ms : LONG_AGO_MS)) {
        q->req->explanation->package = q->name;
        q->req->explanation->version = version;
    } else if (!stored && repository_kind(q->member) != REPO_PROXY) {
        explain(q->req, "policy", q->member->name, EXPLAIN_PASSED, "does not have %s %s", q->name, version);
    } else if (stored || q->held_count || !age_matters(q, version)) {
        q->outcome->is_stored |= stored;
        q->outcome->may_be_fetched |= !stored;
        explain(q->req, "policy", q->member->name, EXPLAIN_PASSED, "%s %s is not blocked", q->name, version);
        file_refusals_add(q);
    } else if (q->req->explanation->held_is_whole) {
        q->outcome->may_be_fetched = true;
        explain(q->req, "policy", q->member->name, EXPLAIN_PASSED,
                "%s %s is not blocked; if it is missing from the index, the upstream does not list it",
                q->name, version);
    } else {
        q->outcome->has_unknown_age = true;
        explain(q->req, "policy", q->member->name, EXPLAIN_SKIPPED,
                "no block matches %s %s, but it may be in cooldown; to check, run `pantera explain` with its "
                "download URL",
                q->name, version);
    }
}

static void on_block(const struct block *b, void *arg)
{
    const struct inquiry *q = arg;
    struct arena *a = &q->req->arena;
    struct written stem = package_stem(a, q->member->type, q->name);

    if (b->until_ms <= clock_wall_ms() ||
        !block_applies(b, q->member->id, config_is_third_party(q->member->type, q->member->settings)) ||
        q->req->explanation->count >= STEPS_MAX || block_check(a, b, NULL))
        return;
    if (stem.name && strcmp(stem.name, b->key) == 0 &&
        !range_blocks(package_rules(a, b->kind, b->key), b->versions, stem.versions))
        return;
    explain(q->req, "policy", q->member->name, EXPLAIN_REFUSED, "block %lld applies to %s%s of %s: %s",
            (long long)b->id, strcmp(b->versions, "*") == 0 ? "all versions" : "versions ",
            strcmp(b->versions, "*") == 0 ? "" : b->versions, b->package, b->reason);
}

static void package_explain(struct inquiry *q, const char *key)
{
    struct meta_reader *r = worker_of(q->req)->reader;
    struct arena *a = &q->req->arena;
    bool is_third_party = config_is_third_party(q->member->type, q->member->settings);

    blocks_of_package(r, q->member->type, key, is_third_party, on_block, q);
    blocks_of_binaries(r, q->member->id, q->member->type, key, on_block, q);
    struct advisory_rule rule = advisory_rule_read(q->member->id, q->member->type, q->member->settings);
    struct advisory_refusals refusals = advisory_refusals_of(r, a, &rule, key);
    for (unsigned i = 0; i < refusals.count && i < STEPS_MAX; i++) {
        const struct advisory_refusal *f = &refusals.items[i];
        explain(q->req, "policy", q->member->name, EXPLAIN_REFUSED,
                "the advisory rule blocks versions %s%s%s: %s", f->versions, f->spared ? ", except " : "",
                f->spared ? f->spared : "", f->reason);
    }
    for (unsigned i = 0; i < q->held_count; i++)
        refusal_add(q, q->held[i].version, q->held[i].released_ms);
}

/* Adds a step for each pin that keeps a version out of the index. The version waits for the last of them. */
static void pins_explain(struct http_request *req, const struct repo *repo, struct policy_outcome *outcome)
{
    const struct waiting_pins *pins = req->explanation->pins;
    const char *version = outcome->asked.versions;
    char until[32];

    for (unsigned i = 0; pins && i < pins->count; i++) {
        const struct waiting_pin *pin = &pins->list[i];
        if (version && !version_is(format_rules(repo->type), pin->release, version))
            continue;
        if (!outcome->reason ||
            (outcome->until_ms && (!pin->until_ms || pin->until_ms > outcome->until_ms))) {
            outcome->reason = REASON_PIN;
            outcome->until_ms = pin->until_ms;
        }
        if (req->explanation->count < STEPS_MAX)
            explain(req, "policy", repo->name, EXPLAIN_REFUSED,
                    "%s %s is left out of the index, because it needs %s %s, which is in cooldown%s%s",
                    outcome->asked.name, pin->release, pin->package, pin->version,
                    pin->until_ms ? " until " : "", pin->until_ms ? clock_rfc3339(pin->until_ms, until) : "");
    }
}

struct policy_outcome explain_policy(struct http_request *req, const struct repo *repo, const char *text)
{
    struct worker *w = worker_of(req);
    struct written asked = explain_package(req, repo, text);
    struct policy_outcome outcome = { .asked = asked };
    size_t first_step = req->explanation->count;
    const struct repo *owner =
        asked.versions ? owner_of_version(w->registry, &req->arena, repo, asked.name, asked.versions) : NULL;

    for (const struct repo **m = registry_package_members(w->registry, &req->arena, repo, asked.name); *m;
         m++) {
        struct inquiry q = {
            .req = req, .member = *m, .outcome = &outcome, .name = asked.name, .version = asked.versions
        };
        const char *key = package_key(&req->arena, (*m)->type, asked.name);
        if (!*key)
            break;
        index_held_add(&q, key);
        cooldown_rows(w->reader, (*m)->id, key, on_row, &q);
        if (*m == owner && !q.has_other_owner)
            explain(req, "ownership", owner->name, EXPLAIN_PASSED,
                    "owns %s %s, because the group has already served it from this member", q.name,
                    q.version);
        if (q.has_other_owner)
            explain(req, "ownership", (*m)->name, EXPLAIN_SKIPPED,
                    "also has %s %s, but another member owns that version", q.name, q.version);
        else if (q.version)
            version_explain(&q);
        else
            package_explain(&q, key);
    }
    pins_explain(req, repo, &outcome);
    for (size_t i = first_step; i < req->explanation->count; i++)
        outcome.refusals += req->explanation->steps[i].verdict == EXPLAIN_REFUSED;
    return outcome;
}
