/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/allowed.c: applies blocks and the cooldown to the lines of /versions.
 *
 * Bundler reads /info/NAME again only if the gem's last line has another digest than its copy. So from the
 * first line with a refused version on, all lines of that gem get a digest that no copy has. A line depends
 * only on the lines before it, so the text still grows at its end and clients can continue it.
 *
 * /versions has no dates. For the older lists, from which `gem fetch` chooses without reading /info/NAME, the
 * dates of the gems that changed last come from their indexes, which are parts of the source. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/reach.h"
#include "src/formats/gem/gem.h"

enum { RECENT_LINES = 100, PARTS_VALID_MS = 60 * 1000 };

/* --- dates --- */

/* The gems of the last lines in which the cooldown would refuse a new version, as the keys of an object. */
static json_t *recent_gems(const struct document_source *s, struct arena *a)
{
    json_t *names = json_in(a, json_object());
    const char *end = s->data + s->size;

    for (unsigned lines = 0; s->proxied && s->policy && end > s->data && lines < RECENT_LINES; lines++) {
        const char *before = memrchr(s->data, '\n', (size_t)(end - s->data) - 1);
        const char *line = before ? before + 1 : s->data;
        size_t length = strcspn(line, " \n");
        const char *name = arena_strndup(a, line, length);
        if (line[length] == ' ' && gem_name_valid(name) &&
            !policy_suppose(s->policy, arena_printf(a, "%s 0", name), clock_wall_ms()).allowed)
            json_object_set_new(names, name, json_true());
        end = line;
    }
    return names;
}

unsigned gem_dated_parts(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document *ret, unsigned room)
{
    static const struct document_kind kind = { .name = "gem-dates", .limit = GEM_INFO_MOST, .resumed = true };
    DOCUMENT_NAMED(kind);
    json_t *names = recent_gems(s, a), *unused;
    unsigned count = 0;
    const char *name;

    if (!s->proxied)
        return suite_log_parts(s, d, a, ret, room);
    json_object_foreach (names, name, unused) {
        ret[count] = gem_info_document(a, &kind, name);
        ret[count++].optional = true;
    }
    return count;
}

/* "NAME NUMBER" → milliseconds, from the parts that gem_dated_parts has named. */
static json_t *dates_read(const struct document_source *s, struct arena *a)
{
    json_t *dates = json_in(a, json_object()), *unused;
    json_t *names = s->part_count && !gem_is_classic(s) ? recent_gems(s, a) : NULL;
    struct document_request q = { .arena = a };
    unsigned at = 0;
    struct why why;

    json_object_foreach (names, q.package, unused) {
        struct releases all;
        releases_init(&all, a);
        if (at == s->part_count || gem_info_parse(&s->parts[at++], &q, &all, &why))
            continue;
        for (const struct release *r = all.list; r && r < all.list + all.count; r++)
            json_object_set_new(dates,
                                arena_printf(a, "%s %s", q.package, gem_number(a, r->version, r->variant)),
                                json_integer(r->released_ms));
    }
    return dates;
}

void gem_answer_expire(const struct document_source *sources, unsigned count, struct document_answer *answer)
{
    for (unsigned i = 0; i < count; i++)
        if (sources[i].proxied && sources[i].part_count)
            answer->valid_until_ms = clock_wall_ms() + PARTS_VALID_MS;
}

/* --- lines --- */

struct sieve {
    const struct document_source *source;
    const json_t *dates;
    json_t *changed;    /* the gems that have lost a version so far */
    struct arena arena; /* for one line */
};

static bool is_allowed(struct sieve *s, const char *name, const char *number)
{
    const char *version = arena_strndup(&s->arena, number, strcspn(number, "-"));
    const json_t *date = json_object_size(s->dates)
                             ? json_object_get(s->dates, arena_printf(&s->arena, "%s %s", name, number))
                             : NULL;
    const struct index_entry entry = { name, version, .released_ms = json_integer_value(date) };

    return *number == '-' || index_admit(&ADMISSION_BY_POLICY, s->source, &entry).allowed;
}

/* "NAME NUMBER,NUMBER DIGEST". A line needs a number, so one that loses all gets a removal ("-NUMBER"). */
static void line_sift(struct sieve *s, const char *line, size_t size, struct buf *ret)
{
    char *rest = arena_strndup(&s->arena, line, size), *name = strsep(&rest, " "),
         *numbers = strsep(&rest, " ");
    struct strbuf kept = strbuf_in(&s->arena);
    const char *refused = NULL;
    unsigned char digest[32];
    char hex[33];

    if (rest && strcmp(name, "created_at:") != 0 && !reach_has(s->source->reach, NULL, name))
        return;
    for (char *number; rest && (number = strsep(&numbers, ",")) && !budget_spent();) {
        if (is_allowed(s, name, number))
            strbuf_printf(&kept, "%s%s", kept.length ? "," : "", number);
        else
            refused = number;
    }
    if (refused)
        json_object_set_new_nocheck(s->changed, name, json_true());
    if (!rest || !json_object_get(s->changed, name)) {
        (void)buf_add(ret, line, size);
        return;
    }
    sha256(line, size, digest);
    hex_encode(digest, 16, hex);
    if (refused && !kept.length)
        strbuf_printf(&kept, "-%s", refused);
    (void)buf_printf(ret, "%s %s %s\n", name, kept.text, hex);
}

void gem_lines_allowed(const struct document_source *source, const char *text, struct arena *a,
                       struct buf *ret)
{
    if (!source->policy && !source->reach) {
        (void)buf_puts(ret, text);
        return;
    }
    struct sieve s = { source, dates_read(source, a), .changed = json_in(a, json_object()) };
    for (size_t size; *text && !budget_spent(); text += size) {
        size = strcspn(text, "\n");
        size += text[size] == '\n';
        arena_init(&s.arena);
        line_sift(&s, text, size, ret);
        arena_release(&s.arena);
    }
}
