/* SPDX-License-Identifier: Apache-2.0 */
/* Edits a file that the client runs as a program. Its end is the only place that is outside of every block,
 * and where nothing overrides our settings. So all our lines move there, and keep their order. */
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/setup/merge.h"

#define OUR_LINE_END "# pantera setup\n"

const char *merge_script(const struct merge *m, const char *old)
{
    struct strbuf theirs = strbuf_in(m->arena), ours = strbuf_in(m->arena);

    for (const char *at = old; *at; at = merge_next_line(at)) {
        const char *line = arena_strndup(m->arena, at, (size_t)(merge_next_line(at) - at));
        strbuf_puts(text_has_suffix(line, OUR_LINE_END) ? &ours : &theirs, line);
    }
    const char *renewed = ours.length ? merge_env(m, ours.text) : m->entries;
    return renewed ? arena_printf(m->arena, "%s%s", theirs.text, renewed) : NULL;
}
