/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the keyrings of Linux distributions from this machine (pantera/sign/distributions.h). */
#include "pantera/sign/distributions.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "src/sign/openpgp.h"

#define KEYRING_BYTES_MAX KIB(128)

static json_t *loaded; /* {distribution.keyrings: their text} */

/* apt's keyrings are binary, and those of other clients are text. */
static void keyring_add(struct arena *a, const char *path, struct buf *keys)
{
    FILE *file = fopen(path, "re");

    if (!file)
        return;
    char *data = arena_alloc(a, KEYRING_BYTES_MAX + 1);
    size_t size = fread(data, 1, KEYRING_BYTES_MAX, file);
    (void)fclose(file);
    if (strstr(data, "-----BEGIN "))
        (void)buf_printf(keys, "%s\n", data);
    else if (size > 0)
        openpgp_armor("PUBLIC KEY BLOCK", data, size, keys);
}

static void keyrings_add(struct arena *a, const char *pattern, struct buf *keys)
{
    glob_t found;

    if (glob(pattern, 0, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        keyring_add(a, found.gl_pathv[i], keys);
    globfree(&found);
}

static json_t *keyrings_read(const char *pattern)
{
    const char *configured = getenv("XDG_DATA_DIRS");
    struct arena a;
    struct buf keys;

    arena_init(&a);
    buf_init(&keys, MIB(1));
    char *folders = arena_strdup(&a, configured && *configured ? configured : "/usr/local/share:/usr/share");
    if (*pattern == '/')
        keyrings_add(&a, pattern, &keys);
    else
        for (const char *folder; (folder = strsep(&folders, ":"));)
            keyrings_add(&a, arena_printf(&a, "%s/%s", folder, pattern), &keys);
    json_t *text = json_text_foreign(keys.data ? keys.data : "", keys.length);
    buf_free(&keys);
    arena_release(&a);
    return text;
}

void distributions_load(const struct distribution *list)
{
    if (!loaded)
        loaded = json_object();
    for (; list && list->name; list++)
        json_object_set_new(loaded, list->keyrings, keyrings_read(list->keyrings));
}

const char *distributions_keys(struct arena *a, const struct distribution *list, const char *url)
{
    struct strbuf keys = strbuf_in(a);

    for (; list && list->name; list++)
        if (!url || strcasestr(url, list->name))
            strbuf_puts(&keys, json_get_text(loaded, list->keyrings));
    return keys.text;
}
