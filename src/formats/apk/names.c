/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for names (apk-package(5)), and the translation between requested and stored paths (apk.h). */
#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/apk/apk.h"

enum { WORD_MAX = 200 };

static bool is_word(const char *text, const char *signs)
{
    size_t length = 0;

    while (isalnum((unsigned char)text[length]) || (text[length] && strchr(signs, text[length])))
        length++;
    return isalnum((unsigned char)*text) && !text[length] && length <= WORD_MAX;
}

bool apk_is_name(const char *text)
{
    return is_word(text, "._+-");
}

bool apk_is_architecture(const char *text)
{
    return is_word(text, "._-");
}

bool apk_is_known_architecture(const char *text)
{
    static const char *const known[] = { APK_NOARCH, "aarch64", "armel",    "armhf",  "armv7", "loongarch64",
                                         "mips",     "mips64",  "mips64el", "mipsel", "ppc",   "ppc64",
                                         "ppc64le",  "riscv32", "riscv64",  "s390x",  "x86",   "x86_64" };

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(text, known[i]) == 0)
            return true;
    return false;
}

/* The version begins at the last dash that a digit follows. */
void apk_file_name_read(struct arena *a, const char *file, struct apk_path *ret)
{
    char *stem = text_without_suffix(a, file, ".apk"), *dash = NULL;

    for (char *at = stem; at && *at; at++)
        if (*at == '-' && isdigit((unsigned char)at[1]))
            dash = at;
    if (!dash)
        return;
    *dash = '\0';
    if (apk_is_name(stem) && is_word(dash + 1, "._+~-")) {
        ret->package = stem;
        ret->version = dash + 1;
    }
}

const char *apk_folder_of(struct arena *a, const char *place)
{
    return arena_strndup(a, place, (size_t)(path_file_name(place) - place));
}

bool apk_path_read(struct arena *a, const char *path, struct apk_path *ret)
{
    *ret = (struct apk_path){ .file = arena_strdup(a, path_file_name(path)) };
    apk_file_name_read(a, ret->file, ret);
    const char *release = ret->package ? arena_printf(a, "%s/%s/", ret->package, ret->version) : "";
    if (strncmp(path, release, strlen(release)) == 0)
        path += strlen(release);

    const char *slash = strrchr(path, '/');
    if (!slash || *path == '.' || strstr(path, "/."))
        return false;
    const char *place = arena_strndup(a, path, (size_t)(slash - path));
    ret->folder = apk_folder_of(a, place);
    ret->architecture = path_file_name(place);
    return apk_is_architecture(ret->architecture);
}

const char *apk_client_path(struct arena *a, const struct apk_path *p)
{
    return arena_printf(a, "%s%s/%s", p->folder, p->architecture, p->file);
}

const char *apk_stored_path(struct arena *a, const struct apk_path *p)
{
    return arena_printf(a, "%s/%s/%s", p->package, p->version, apk_client_path(a, p));
}
