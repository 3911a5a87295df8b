/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the parser of a readme in the sandbox, which ends it when its processor time is used up. */
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/parse/markdown.h"
#include "pantera/sandbox.h"

struct reading {
    enum readme_syntax syntax;
    const char *text;
    size_t size;
    struct arena *arena;
    json_t *tree; /* the arena's */
};

static void reading_arguments(struct parcel *p, void *call)
{
    struct reading *r = call;

    r->arena = parcel_arena(p);
    PARCEL_BELOW(p, r->syntax, README_SYNTAXES);
    parcel_bytes(p, &r->text, &r->size);
}

static enum err reading_run(void *call, struct why *why)
{
    struct reading *r = call;

    r->tree = json_in(r->arena, r->syntax == README_RST ? rst_parse(r->text, r->size)
                                                        : markdown_parse(r->text, r->size));
    return r->tree ? OK : ERR_TOO_BIG;
}

static void reading_results(struct parcel *p, void *call, enum err e)
{
    struct reading *r = call;

    parcel_json(p, &r->tree);
    parcel_require(p, e || json_is_array(r->tree));
}

static const struct sandbox_job readme_job = {
    .name = "readme",
    .call_size = sizeof(struct reading),
    .result_most = MIB(64),
    .arguments = reading_arguments,
    .run = reading_run,
    .results = reading_results,
};

enum err markdown_read(enum readme_syntax syntax, const char *text, size_t size, json_t **ret_tree,
                       struct why *why)
{
    struct arena a;
    struct reading r = { .syntax = syntax, .text = text, .size = size, .arena = &a };
    const struct sandbox_order order = { .repo = "",
                                         .file = "the readme",
                                         .arena = &a,
                                         .input_bytes = size,
                                         .content = text,
                                         .content_size = size,
                                         .cpu_ms = MARKDOWN_CPU_MS,
                                         .blame = ERR_BAD_REQUEST };

    if (size > MARKDOWN_TEXT_BYTES)
        return fail(why, ERR_TOO_BIG, "the text is longer than %d MiB", MARKDOWN_TEXT_BYTES >> 20);
    arena_init(&a);
    enum err e = sandbox_run(&readme_job, &r, &order, why);
    if (!e)
        *ret_tree = json_incref(r.tree);
    arena_release(&a);
    if (e != ERR_TOO_BIG)
        return e;
    return fail(why, ERR_TOO_BIG,
                "the text is too complex; the limits are %d elements, %d nesting levels, %d MiB of text and "
                "URLs, and %d ms of CPU time",
                MARKDOWN_ELEMENTS, MARKDOWN_DEPTH, MARKDOWN_TREE_BYTES >> 20, MARKDOWN_CPU_MS);
}
