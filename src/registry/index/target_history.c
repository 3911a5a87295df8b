/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and extends the history of moving names, and keeps it small. */
#include "src/registry/index/target_history.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"

enum { TARGETS_MAX = 40 };  /* of one name */
enum { SPARE_TARGETS = 4 }; /* that have left the cooldown, in case the newest is blocked or removed */
#define HISTORY_MAX_BYTES KIB(128)

static json_t *history_parse(struct arena *a, const char *history)
{
    return history ? json_in(a, json_read(history, strlen(history), 0, NULL)) : NULL;
}

/* The position of `version`, or the length of the list. */
static size_t list_find(const json_t *list, const char *version)
{
    size_t at = 0;

    while (at < json_array_size(list) &&
           strcmp(json_get_text(json_array_get(list, at), "version"), version) != 0)
        at++;
    return at;
}

struct targets former_targets(struct arena *a, const char *history, const char *name, const char *current)
{
    const json_t *list = json_object_get(history_parse(a, history), name);
    size_t count = list_find(list, current);
    struct targets former = { .list = arena_alloc(a, (count + 1) * sizeof *former.list) };

    for (size_t i = count; i-- > 0;) {
        const json_t *item = json_array_get(list, i);
        former.list[former.count++] = (struct target){
            .name = name,
            .version = json_get_text(item, "version"),
            .date_ms = json_integer_value(json_object_get(item, "date_ms")),
            .entry = json_string_at(item, "entry"),
            .seen_ms = json_integer_value(json_object_get(item, "seen_ms")),
        };
    }
    return former;
}

static int64_t noted_ms(const json_t *list, size_t at)
{
    return json_integer_value(json_object_get(json_array_get(list, at), "noted_ms"));
}

/* If the list has the target already, upstream has rolled back from the targets that follow it. */
static void list_add(json_t *list, const struct target *target, int64_t now_ms)
{
    size_t at = list_find(list, target->version);
    json_int_t first_noted_ms = at < json_array_size(list) ? noted_ms(list, at) : now_ms;

    while (json_array_size(list) > at)
        json_array_remove(list, at);
    json_array_append_new(list, json_pack("{s:s, s:I, s:I, s:I, s:s*}", "version", target->version, "seen_ms",
                                          (json_int_t)target->seen_ms, "noted_ms", first_noted_ms, "date_ms",
                                          (json_int_t)target->date_ms, "entry", target->entry));
}

/* Always dropping the oldest target would leave a name that moves every hour without an allowed one. So
 * unless there are enough allowed targets, this chooses the one whose loss leaves the shortest gap. */
static size_t list_least_needed(const json_t *list, const struct cooldown_rule *rule, int64_t now_ms)
{
    int64_t shortest_ms = INT64_MAX;
    size_t chosen = 0;

    if (cooldown_rule_judge(rule, noted_ms(list, SPARE_TARGETS), 0, now_ms).allowed)
        return 0;
    for (size_t i = SPARE_TARGETS + 1; i + 1 < json_array_size(list); i++) {
        int64_t gap_ms = noted_ms(list, i + 1) - noted_ms(list, i - 1);
        if (gap_ms <= shortest_ms) {
            shortest_ms = gap_ms;
            chosen = i;
        }
    }
    return chosen;
}

const char *target_history_add(struct arena *a, const char *history, struct targets added,
                               const struct cooldown_rule *rule, int64_t now_ms)
{
    const json_t *before = history_parse(a, history);
    json_t *after = json_in(a, json_object()), *list;
    const char *name;

    for (const struct target *target = added.list; target < added.list + added.count; target++) {
        list = json_array();
        json_array_extend(list, json_object_get(before, target->name));
        list_add(list, target, now_ms);
        json_object_set_new(after, target->name, list);
    }
    for (size_t room = TARGETS_MAX; added.count && room; room /= 2) {
        json_object_foreach (after, name, list)
            while (json_array_size(list) > room)
                json_array_remove(list, list_least_needed(list, rule, now_ms));
        if (json_dumpb(after, NULL, 0, JSON_COMPACT) <= HISTORY_MAX_BYTES)
            return json_text(a, json_incref(after));
    }
    return NULL;
}
