/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which stored files an index lists although upstream has dropped them (pantera/registry/recall.h).
 *
 * The allowed files are sorted by package and version. Each of upstream's versions is noted at the highest
 * stored version that is not above it, which keeps the nearest one as its successor. So if several dropped
 * versions precede a held one, only the highest is recalled.
 *
 * A stored file's *successor* is the lowest version of upstream that is not below it, and is *held* if it is
 * blocked or in cooldown. The calls come in this order:
 *
 *   1. recall_begin keeps the files that the policy allows, and recall_restart selects those of one index.
 *   2. recall_note gets each of upstream's versions.
 *   3. recall_next gives each selected file its *fate* (fate_of), and returns those that are recalled. The
 *      server reads the fates afterwards (recall_end in served.c). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "src/registry/index/served.h"

struct served_state {
    const struct served_entry *entry;
    enum served_fate *fate;
    const char *package; /* "" unless the index is a catalog */
    const struct meta_format *rules;
    const char *successor; /* NULL: none so far */
    bool successor_is_held;
};

static int versions_compare(const struct served_state *state, const char *a, const char *b)
{
    return state->rules->version_compare ? state->rules->version_compare(a, b) : strcmp(a, b);
}

/* Less than 0: the stored file sorts before this package and version. */
static int position_compare(const struct served_state *stored, const char *package, const char *version)
{
    int order = strcmp(stored->package, package);

    return order ? order : versions_compare(stored, stored->entry->version, version);
}

static int states_compare(const void *left, const void *right)
{
    const struct served_state *a = left, *b = right;
    int order = position_compare(a, b->package, b->entry->version);

    if (!order) /* the newest file first */
        order =
            (a->entry->released_ms < b->entry->released_ms) - (a->entry->released_ms > b->entry->released_ms);
    return order ? order : strcmp(a->entry->path, b->entry->path);
}

static bool entry_is_usable(const struct recall *r, const struct policy_view *policy,
                            const struct served_entry *entry)
{
    const char *question =
        r->kind->catalog ? arena_printf(r->arena, "%s %s", entry->package, entry->version) : entry->version;

    return policy_judge(policy, question, entry->released_ms, &entry->digests).allowed;
}

void recall_begin(const struct document_source *s, const struct document_kind *kind, struct arena *a)
{
    struct recall *r = s->recall;

    if (!r || !s->policy)
        return;
    *r = (struct recall){ .entries = r->entries, .fates = r->fates, .kind = kind, .arena = a };
    r->allowed = arena_alloc(a, r->entries.count * sizeof *r->allowed);
    r->selected = arena_alloc(a, r->entries.count * sizeof(void *));
    for (unsigned i = 0; i < r->entries.count; i++) {
        const struct served_entry *entry = &r->entries.list[i];
        r->fates[i] = SERVED_IGNORED;
        if (entry_is_usable(r, s->policy, entry))
            r->allowed[r->allowed_count++] =
                (struct served_state){ .entry = entry,
                                       .fate = &r->fates[i],
                                       .package = kind->catalog ? entry->package : "",
                                       .rules = package_rules(a, s->policy->type, entry->package) };
    }
    qsort(r->allowed, r->allowed_count, sizeof *r->allowed, states_compare);
    recall_restart(r, NULL, NULL);
}

void recall_restart(struct recall *r, bool (*belongs)(const char *index, const char *text), const char *index)
{
    if (!r)
        return;
    r->selected_count = r->next = 0;
    for (struct served_state *state = r->allowed; state < r->allowed + r->allowed_count; state++) {
        state->successor = NULL;
        if (!belongs || belongs(index, state->entry->text))
            r->selected[r->selected_count++] = state;
    }
}

/* How many of the selected entries are not above this version. */
static unsigned count_up_to(const struct recall *r, const char *package, const char *version)
{
    unsigned low = 0, high = r->selected_count;

    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        if (position_compare(r->selected[middle], package, version) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* A branch such as dev-main succeeds only itself. */
static bool is_number(const char *version)
{
    return isdigit((unsigned char)version[*version == 'v']);
}

static void successor_offer(struct recall *r, struct served_state *state, const char *version, bool is_held)
{
    bool is_same = position_compare(state, state->package, version) == 0;
    int order = -1;

    if (!is_same && !(is_number(version) && is_number(state->entry->version)))
        return;
    if (state->successor)
        order = versions_compare(state, version, state->successor);
    if (order < 0) {
        state->successor = arena_strdup(r->arena, version);
        state->successor_is_held = is_held;
    } else if (order == 0 && !is_held) {
        state->successor_is_held = false;
    }
}

void recall_note(struct recall *r, const char *package, const char *version, struct policy_verdict_of verdict)
{
    if (!r)
        return;
    package = package ? package : "";
    unsigned end = count_up_to(r, package, version);
    const char *nearest = end ? r->selected[end - 1]->entry->version : "";
    for (unsigned i = end; i > 0 && position_compare(r->selected[i - 1], package, nearest) == 0; i--)
        successor_offer(r, r->selected[i - 1], version, !verdict.allowed);
}

static enum served_fate fate_of(const struct served_state *state)
{
    if (state->successor && state->successor_is_held)
        return SERVED_RECALLED;
    if (state->successor && position_compare(state, state->package, state->successor) == 0)
        return SERVED_LISTED;
    return SERVED_DROPPED;
}

const struct served_entry *recall_next(struct recall *r)
{
    while (r && r->next < r->selected_count) {
        struct served_state *state = r->selected[r->next++];
        enum served_fate fate = fate_of(state);
        if (*state->fate != SERVED_RECALLED) /* by an earlier index of the document */
            *state->fate = fate;
        if (fate == SERVED_RECALLED)
            return state->entry;
    }
    return NULL;
}

static int package_compare(const void *package, const void *state)
{
    return strcmp(package, ((const struct served_state *)state)->package);
}

bool recall_has_package(const struct recall *r, const char *package)
{
    return r && r->allowed_count &&
           bsearch(package, r->allowed, r->allowed_count, sizeof *r->allowed, package_compare);
}

const struct served_entry *recall_find(const struct recall *r, const char *package, const char *version,
                                       const char *path)
{
    for (unsigned i = r ? count_up_to(r, package, version) : 0;
         i > 0 && position_compare(r->selected[i - 1], package, version) == 0; i--)
        if (strcmp(r->selected[i - 1]->entry->path, path) == 0)
            return r->selected[i - 1]->entry;
    return NULL;
}

const char *recall_rebuild_path(struct arena *a, const char *path, const char *entry)
{
    unsigned char digest[32];
    char hex[65];

    sha256(entry, strlen(entry), digest);
    hex_encode(digest, sizeof digest, hex);
    return arena_printf(a, "%s@%.16s", path, hex);
}

/* --- for the sandbox --- */

void recall_parcel(struct parcel *p, struct recall **recall)
{
    if (!parcel_struct(p, recall, sizeof **recall))
        return;
    struct recall *r = *recall;
    parcel_list(p, &r->entries.list, &r->entries.count, sizeof *r->entries.list);
    for (unsigned i = 0; i < r->entries.count; i++) {
        struct served_entry *entry = &r->entries.list[i];
        parcel_text(p, &entry->package);
        parcel_text(p, &entry->version);
        parcel_text(p, &entry->path);
        parcel_text(p, &entry->text);
        PARCEL_NUMBER(p, entry->released_ms);
        parcel_digests(p, &entry->digests);
    }
    if (parcel_arrives(p))
        r->fates = arena_alloc(parcel_arena(p), r->entries.count * sizeof *r->fates);
}

void recall_fates_parcel(struct parcel *p, struct recall *r)
{
    for (unsigned i = 0; r && i < r->entries.count; i++)
        PARCEL_BELOW(p, r->fates[i], SERVED_FATES);
}
