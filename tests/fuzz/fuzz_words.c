/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: short texts of strangers. The first line is a search and the name of a package. The first two
 * lines are versions, which every format must compare in the same way from both sides. The first line is
 * also read as a block, and the second is judged by it. */
#include <stdlib.h>
#include <string.h>

#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "storage/meta/search/search_match.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const formats[] = {
#define FORMAT(name) #name,
#include "src/formats/formats.def"
#undef FORMAT
};

static void as_search(struct arena *a, const char *text)
{
    static const struct search_repo repos[] = { { 1, "a", "npm", NULL, NULL },
                                                { 2, "b", "maven-proxy", NULL, NULL } };
    struct search_query query = { .repos = repos, .repo_count = 2 };
    struct search_match match;
    struct why why;
    enum err e = search_parse(a, text, &query.root, &why);

    e = e ? e : search_match(a, &query, &match, &why);
    check(e == OK || e == ERR_BAD_REQUEST);
    if (!e)
        check(search_judge(query.root, &(struct search_row){ 1, repos, text, "1.0", text }) <= SEARCH_YES);
}

static void as_block(struct arena *a, const char *format, const char *text, const char *version)
{
    struct written w;

    if (package_read(a, format, text, NULL, &w, NULL))
        return;
    const struct meta_format *rules = package_rules(a, format, w.name);
    check(*w.name && *w.versions);
    range_contains(rules, w.versions, version);
    version_latest_compare(rules, version, text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data, *end = memchr(text, '\n', size);
    char *x = strndup(text, end ? (size_t)(end - text) : size);
    char *y = end ? strndup(end + 1, size - (size_t)(end + 1 - text)) : strdup("");
    struct arena a;

    arena_init(&a);
    meta_set_formats(format_rules);
    as_search(&a, x);
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        const struct meta_format *rules = &format_find(formats[i])->rules;
        as_block(&a, formats[i], x, y);
        if (rules->package_key)
            rules->package_key(&a, x);
        if (!rules->version_compare)
            continue;
        int forth = rules->version_compare(x, y), back = rules->version_compare(y, x);
        check((forth < 0) == (back > 0) && (forth > 0) == (back < 0) && !rules->version_compare(x, x));
    }
    arena_release(&a);
    free(x);
    free(y);
    return 0;
}
