/* SPDX-License-Identifier: Apache-2.0 */
/* Shows what was verified when, and which objects are known to be missing or damaged. */
#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_objects.h"

enum { PROBLEMS_SHOWN = 20 };

static json_t *time_or_null(int64_t wall_ms)
{
    char text[32];

    return wall_ms ? json_string(clock_rfc3339_ms(wall_ms, text)) : json_null();
}

/* Keys are random, so the folder of the position tells how far the round has got. */
static int round_percent(const char *position)
{
    const char *folder = strchr(position, '/');
    unsigned char number;

    return folder && hex_decode(folder + 1, 2, &number) ? number * 100 / 256 : 0;
}

static json_t *storages_json(struct meta_reader *r, struct arena *a)
{
    json_t *storages = json_array();
    const char **names;
    unsigned count;

    alias_stores(r, a, &names, &count);
    for (unsigned i = 0; i < count; i++) {
        struct scrub_state state = scrub_state_get(r, a, names[i]);
        if (store_has_objects(r, names[i]))
            json_array_append_new(storages, json_pack("{s:s, s:o, s:o, s:i}", "name", names[i], "listed",
                                                      time_or_null(state.listed_ms), "verified",
                                                      time_or_null(state.verified_ms), "round_percent",
                                                      round_percent(state.position)));
    }
    return storages;
}

static json_t *problems_json(struct meta_reader *r, struct arena *a)
{
    json_t *problems = json_array();
    struct bad_object_row bad = { .key = "" };

    while (json_array_size(problems) < PROBLEMS_SHOWN && bad_object_next(r, a, bad.key, &bad)) {
        const char *user = object_user(r, a, bad.key);
        json_array_append_new(problems,
                              json_pack("{s:s, s:s, s:s, s:o, s:b}", "problem", bad.problem, "storage",
                                        bad.store, "path", user ? user : bad.key, "found",
                                        time_or_null(bad.found_ms), "is_needed",
                                        !object_is_spare(r, bad.key) && !object_is_only_cached(r, bad.key)));
    }
    return problems;
}

void check_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct job_outcome scrub;

    job_outcome(r, "scrub", &scrub);
    reply_json(req, 200,
               json_pack("{s:o, s:o, s:I, s:o}", "storages", storages_json(r, &req->arena), "problems",
                         problems_json(r, &req->arena), "problem_count", (json_int_t)bad_object_count(r),
                         "incomplete_scrub", scrub.warnings ? json_integer(scrub.id) : json_null()));
}
