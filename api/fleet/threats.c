/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the images in use that are blocked, malicious, vulnerable or deleted, and compares them with the
 * stored threats (pantera/meta/fleet/threat.h). Each image is evaluated once, however many workloads have it.
 * Threads: a pool thread.
 *
 * threats_scan returns the changes for the operation agent.threats:
 *
 *   1. on_stored_threat prepares an "end" for each stored threat.
 *   2. on_image finds the *places* of an image, which are the repositories that it may come from, and
 *      checks its blocks and contents there. It adds a "hosted" when it first finds the image in a hosted
 *      repository.
 *   3. on_workload cancels the "end" of a threat that still applies, or adds a "raise" for a new one. */
#include <string.h>

#include "api/fleet/fleet.h"
#include "pantera/base/clock.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/meta/fleet/event.h"
#include "pantera/meta/fleet/threat.h"
#include "pantera/registry/offer.h"

enum { WORKLOADS_NAMED = 10 };

enum threat_type { THREAT_BLOCKED, THREAT_MALICIOUS, THREAT_VULNERABLE, THREAT_DELETED, THREAT_TYPES };
static const char *const type_names[THREAT_TYPES] = { THREAT_BLOCKED_NAME, "running_image_malicious",
                                                      "running_image_vulnerable", "running_image_deleted" };

struct threat {
    const char *reason; /* NULL: there is none */
    enum severity severity;
};

struct repo_offers {
    int64_t repo_id;
    struct offers *offers;
};

struct threat_scan {
    struct meta_reader *reader;
    struct arena *arena;
    struct workload_search *search;
    struct findings_cache *findings;
    enum severity least_severity; /* see agent_policy_image_severity */
    struct repo_offers *offers;
    unsigned offers_count;
    json_t *stored; /* {key: the change that ends the threat, or null if it goes on} */
    json_t *raised; /* {key: the change that raises it} */
    json_t *changes;

    struct arena scratch; /* this and the next two: of the current image */
    const struct used_image *image;
    struct threat threats[THREAT_TYPES];
};

static const char *threat_key(struct arena *a, int64_t agent_id, const char *type, const char *reference)
{
    return arena_printf(a, "%lld %s %s", (long long)agent_id, type, reference);
}

/* --- one image --- */

static void threat_note(struct threat_scan *s, enum threat_type type, enum severity severity,
                        const char *reason)
{
    if (reason && !s->threats[type].reason)
        s->threats[type] = (struct threat){ arena_strdup(&s->scratch, reason), severity };
}

static struct offers *offers_of(struct threat_scan *s, const struct image_place *place)
{
    for (unsigned i = 0; i < s->offers_count; i++)
        if (s->offers[i].repo_id == place->repo_id)
            return s->offers[i].offers;
    s->offers = arena_grow(s->arena, s->offers, s->offers_count, sizeof *s->offers);
    s->offers[s->offers_count] = (struct repo_offers){ place->repo_id, offers_new(s->arena, place->repo) };
    return s->offers[s->offers_count++].offers;
}

static void name_blocks_check(struct threat_scan *s, const struct image_place *place, const char *name)
{
    const json_t *unused;
    const char *version;

    json_object_foreach (place->versions, version, unused)
        threat_note(s, THREAT_BLOCKED, SEVERITY_HIGH,
                    offers_image_block(offers_of(s, place), s->reader, place->repo_id, name, version));
}

/* An image that is not stored here may come through the cache of another registry, which can put any folders
 * before its name. As in workload_search_package, a name without a folder stands for the official image. */
static void blocks_check(struct threat_scan *s, const struct image_place *place)
{
    name_blocks_check(s, place, place->name);
    if (place->manifest)
        return;
    for (const char *name = place->name, *slash; (slash = strchr(name, '/')); name = slash + 1)
        if (strchr(slash + 1, '/') || strncmp(name, "library/", strlen("library/")) == 0)
            name_blocks_check(s, place, slash + 1);
}

const char *used_image_block(struct meta_reader *r, struct arena *a, const struct used_image *image)
{
    struct threat_scan s = { .reader = r, .arena = a };
    struct image_origin origin = used_image_locate(workload_search_new(r, a), a, image);

    arena_init(&s.scratch);
    for (unsigned i = 0; i < origin.count; i++)
        blocks_check(&s, &origin.places[i]);
    const char *reason = arena_strdup_or_null(a, s.threats[THREAT_BLOCKED].reason);
    arena_release(&s.scratch);
    return reason;
}

static void finding_check(struct threat_scan *s, const struct component_finding *found, int64_t repo_id)
{
    const struct finding *f = &found->finding;
    bool is_severe = s->least_severity != SEVERITY_UNKNOWN && f->severity >= s->least_severity;
    const char *component = arena_printf(&s->scratch, "%s:%s@%s", f->family, f->package, found->version);

    if (found->block_id)
        threat_note(s, THREAT_VULNERABLE, SEVERITY_HIGH,
                    arena_printf(&s->scratch, "it contains %s, which is blocked: %s", component, f->summary));
    else if (f->is_malware)
        threat_note(s, THREAT_MALICIOUS, SEVERITY_CRITICAL,
                    arena_printf(&s->scratch, "it contains %s, which is malware (%s)", component, f->id));
    else if (is_severe && component_waived_until(s->reader, found, repo_id) <= clock_wall_ms())
        threat_note(s, THREAT_VULNERABLE, f->severity,
                    arena_printf(&s->scratch, "it contains %s, which has %s (%s)", component, f->id,
                                 severity_name(f->severity)));
}

/* An SBOM is often attached to the index, and not to the platform that runs. */
static void contents_check(struct threat_scan *s, const struct image_place *place)
{
    struct arena *a = &s->scratch;
    struct contents_holder holder, index;

    if (!place->manifest ||
        !contents_of_file(s->reader, a, place->repo_id, place->type, place->manifest, &holder))
        return;
    if (holder.problem && place->index &&
        contents_of_file(s->reader, a, place->repo_id, place->type, place->index, &index))
        holder = index;
    struct contents_report report = contents_report(s->findings, a, &holder, 1);
    for (unsigned i = 0; i < report.count; i++)
        finding_check(s, report.findings[i], place->repo_id);
}

static void raise_add(struct threat_scan *s, const char *key, int64_t agent_id, enum threat_type type,
                      const struct inventory_entry *entry)
{
    json_t *raise = json_object_get(s->raised, key);

    if (!raise) {
        const char *reason = s->threats[type].reason, *digest = s->image->digest;
        raise =
            json_pack("{s:s, s:I, s:s, s:s, s:s?, s:s, s:o, s:[], s:i}", "do", "raise", "agent_id",
                      (json_int_t)agent_id, "type", type_names[type], "image", s->image->reference, "digest",
                      *digest ? digest : NULL, "severity", severity_name(s->threats[type].severity), "reason",
                      json_text_foreign(reason, strlen(reason)), "workloads", "count", 0);
        json_object_set_new(s->raised, key, raise);
    }
    json_t *count = json_object_get(raise, "count");
    if (json_integer_value(count) < WORKLOADS_NAMED)
        json_array_append_new(json_object_get(raise, "workloads"),
                              json_string(workload_title(&s->scratch, entry)));
    json_integer_set(count, json_integer_value(count) + 1);
}

/* A report rarely comes while a short job runs. */
static bool may_run_unseen(const struct inventory_entry *entry)
{
    return strcmp(entry->kind, "CronJob") == 0 || strcmp(entry->kind, "Job") == 0;
}

/* A template keeps a threat from ending, so that each new pod does not raise it again. */
static void on_workload(int64_t agent_id, const struct inventory_entry *entry, void *scan)
{
    struct threat_scan *s = scan;

    for (enum threat_type type = 0; type < THREAT_TYPES; type++) {
        if (!s->threats[type].reason)
            continue;
        const char *key = threat_key(&s->scratch, agent_id, type_names[type], s->image->reference);
        if (json_object_get(s->stored, key))
            json_object_set_new(s->stored, key, json_null());
        else if (entry->is_running || may_run_unseen(entry))
            raise_add(s, key, agent_id, type, entry);
    }
}

static void on_image(const struct used_image *image, void *scan)
{
    struct threat_scan *s = scan;
    bool has_threat = false;

    arena_reset(&s->scratch);
    memset(s->threats, 0, sizeof s->threats);
    s->image = image;
    struct image_origin origin = used_image_locate(s->search, &s->scratch, image);
    if (origin.is_hosted && !image->was_hosted)
        json_array_append_new(s->changes,
                              json_pack("{s:s, s:I}", "do", "hosted", "image_id", (json_int_t)image->id));
    threat_note(s, THREAT_DELETED, SEVERITY_MEDIUM, origin.deleted);
    for (unsigned i = 0; i < origin.count; i++) {
        blocks_check(s, &origin.places[i]);
        contents_check(s, &origin.places[i]);
    }
    for (enum threat_type type = 0; type < THREAT_TYPES; type++)
        has_threat = has_threat || s->threats[type].reason;
    if (has_threat)
        used_image_workloads(s->reader, image->id, on_workload, s);
}

/* --- all images --- */

static void on_stored_threat(const struct workload_threat *threat, void *scan)
{
    struct threat_scan *s = scan;

    json_object_set_new(s->stored, threat_key(s->arena, threat->agent_id, threat->type, threat->reference),
                        json_pack("{s:s, s:I, s:s, s:s}", "do", "end", "agent_id",
                                  (json_int_t)threat->agent_id, "type", threat->type, "image",
                                  threat->reference));
}

json_t *threats_scan(struct meta_reader *r)
{
    const char *key;
    struct arena a;
    json_t *change;

    arena_init(&a);
    sql_snapshot_begin(r);
    struct threat_scan s = { .reader = r,
                             .arena = &a,
                             .search = workload_search_new(r, &a),
                             .findings = findings_cache_new(r, &a),
                             .least_severity = agent_policy_image_severity(r, &a),
                             .stored = json_in(&a, json_object()),
                             .raised = json_in(&a, json_object()),
                             .changes = json_array() };
    arena_init(&s.scratch);
    workload_threats_each(r, 0, on_stored_threat, &s);
    used_images_each(r, on_image, &s);
    sql_snapshot_end(r);
    json_object_foreach (s.raised, key, change)
        json_array_append(s.changes, change);
    json_object_foreach (s.stored, key, change)
        if (!json_is_null(change))
            json_array_append(s.changes, change);
    arena_release(&s.scratch);
    arena_release(&a);
    return s.changes;
}
