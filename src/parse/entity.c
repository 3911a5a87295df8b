/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the entities of HTML in md4c's table. */
#include "src/parse/entity.h"

#include <md4c-html.h>
#include <string.h>

static void on_entity_html(const MD_CHAR *text, MD_SIZE size, void *arg)
{
    (void)buf_add(arg, text, size);
}

/* md4c has the table of entities only in its HTML renderer, which answers "<p>CHARACTER</p>\n". */
void entity_add(struct buf *to, const char *entity, size_t size)
{
    static const char *const escapes[][2] = {
        { "&amp;", "&" }, { "&lt;", "<" }, { "&gt;", ">" }, { "&quot;", "\"" }, { "&#x27;", "'" }
    };
    const size_t before = strlen("<p>"), after = strlen("</p>\n");
    struct buf html;
    buf_init(&html, 128);
    if (md_html(entity, (MD_SIZE)size, on_entity_html, &html, 0, 0) == 0 && html.length > before + after) {
        html.data[html.length - after] = '\0';
        const char *character = html.data + before;
        for (size_t i = 0; i < sizeof escapes / sizeof *escapes; i++) {
            if (strncmp(character, escapes[i][0], strlen(escapes[i][0])) == 0) {
                (void)buf_puts(to, escapes[i][1]);
                character += strlen(escapes[i][0]);
                break;
            }
        }
        (void)buf_puts(to, character);
    }
    buf_free(&html);
}
