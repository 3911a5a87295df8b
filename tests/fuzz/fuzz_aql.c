/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: queries in AQL. A refusal has a reason, and every item that meets the criteria lies in the
 * range of paths that the search reads. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "api/dialects/artifactory/aql.h"
#include "pantera/base/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void range_check(struct arena *arena, const struct aql_node *criteria)
{
    static const char *const paths[] = { "a", "ab", "a/b", "a/b/c.jar", "ab/c", ".a/b", "a*/?" };
    const struct shelf shelf = { .name = "libs" };
    const struct artifact_row row = { .size = 10, .owner = "ann" };
    struct catalog_item entry = { .shelf = &shelf, .row = &row, .scratch = arena };
    struct aql_item item = { .item = &entry };
    const char *start = aql_start(arena, criteria, shelf.name);

    item.properties = json_in(arena, json_pack("{s:[s, s]}", "team", "red", "blue"));
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        entry.path = paths[i];
        entry.is_folder = i % 2 == 0;
        if (aql_holds(criteria, &item))
            check(start && strncmp(entry.path, start, strlen(start)) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size); /* not in the arena, so that ASan sees its end */
    struct why why = { "" };
    struct aql_query query;
    struct arena arena;

    check(text != NULL);
    arena_init(&arena);
    if (aql_parse(&arena, text, 1800000000000, &query, &why) == OK) {
        check(query.fields && query.offset >= 0 && query.limit >= -1 && query.sort_count <= AQL_FIELD_COUNT);
        range_check(&arena, query.criteria);
    } else {
        check(*why.text);
    }
    arena_release(&arena);
    free(text);
    return 0;
}
