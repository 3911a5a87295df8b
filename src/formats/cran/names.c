/* SPDX-License-Identifier: Apache-2.0 */
/* Names and versions of R packages ("Writing R Extensions", section 1.1.1), and the paths of a repository
 * ("R Installation and Administration", section 6.6). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/cran/cran.h"

#define DIGITS "0123456789"
#define SEPARATORS ".-"

enum { NAME_BYTES_MAX = 128, VERSION_BYTES_MAX = 64, FOLDER_BYTES_MAX = 200 };

bool cran_name_valid(const char *name)
{
    size_t length = 0;

    while (isalnum((unsigned char)name[length]) || name[length] == '.')
        length++;
    return !name[length] && length >= 2 && length <= NAME_BYTES_MAX && isalpha((unsigned char)*name) &&
           name[length - 1] != '.';
}

/* --- versions --- */

/* R keeps each number in a signed integer of 32 bits. */
size_t cran_version_length(const char *text)
{
    for (const char *at = text; isdigit((unsigned char)*at) && strtoll(at, NULL, 10) <= INT32_MAX; at++) {
        at += strspn(at, DIGITS);
        if (!*at || !strchr(SEPARATORS, *at))
            return (size_t)(at - text);
    }
    return 0;
}

bool cran_version_valid(const char *version)
{
    size_t length = cran_version_length(version);

    return !version[length] && length <= VERSION_BYTES_MAX && strpbrk(version, SEPARATORS);
}

/* A number of a version without its leading zeros. Zero and a missing number are both empty. */
struct number {
    const char *digits;
    size_t length;
};

static struct number number_next(const char **at)
{
    const char *digits = *at + strspn(*at, "0");
    size_t length = strcspn(digits, SEPARATORS);

    *at = digits + length + (digits[length] != 0);
    return (struct number){ digits, length };
}

int cran_version_compare(const char *a, const char *b)
{
    while (*a || *b) {
        struct number x = number_next(&a), y = number_next(&b);
        if (x.length != y.length)
            return x.length < y.length ? -1 : 1;
        int order = memcmp(x.digits, y.digits, x.length);
        if (order)
            return order;
    }
    return 0;
}

/* "1.02-0" becomes "1.2". */
const char *cran_version_key(struct arena *a, const char *version)
{
    struct strbuf key = strbuf_in(a);

    if (!cran_version_valid(version))
        return NULL;
    for (unsigned count = 0; count < 2 || version[strspn(version, "0" SEPARATORS)]; count++) {
        struct number n = number_next(&version);
        strbuf_printf(&key, "%s%s%.*s", count ? "." : "", n.length ? "" : "0", (int)n.length, n.digits);
    }
    return key.text;
}

/* --- paths --- */

static const char *after(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static const char *after_number(const char *text)
{
    return text && isdigit((unsigned char)*text) ? text + strspn(text, DIGITS) : NULL;
}

/* Skips "contrib/4.5/", which can follow the name of a build, such as "big-sur-arm64/". */
static const char *after_binary_folder(const char *text)
{
    const char *version = after(text, "contrib/");

    if (text && !version)
        version = after(strchr(text, '/'), "/contrib/");
    return after(after_number(after(after_number(version), ".")), "/");
}

/* Sets the members that depend on the kind of the folder that begins at `at`. False: none begins there. */
static bool folder_read(const char *at, struct cran_path *ret)
{
    ret->is_binary = after(at, "bin/") != NULL;
    if ((ret->rest = after(at, CRAN_SOURCES "/")))
        ret->suffix = ".tar.gz";
    else if ((ret->rest = after_binary_folder(after(at, "bin/windows/"))))
        ret->suffix = ".zip";
    else if ((ret->rest = after_binary_folder(after(at, "bin/macosx/"))))
        ret->suffix = ".tgz";
    return ret->rest != NULL;
}

static void file_name_read(struct arena *a, struct cran_path *p)
{
    char *version = text_without_suffix(a, path_file_name(p->rest), p->suffix);
    const char *package = strsep(&version, "_");

    if (version && cran_name_valid(package) && cran_version_valid(version)) {
        p->package = package;
        p->version = version;
    }
}

bool cran_path_read(struct arena *a, const char *path, struct cran_path *ret)
{
    const char *at = path;

    *ret = (struct cran_path){ 0 };
    while (at && !folder_read(at, ret))
        at = after(strchr(at, '/'), "/");
    if (!at)
        return false;
    file_name_read(a, ret);
    /* A stored path begins with PACKAGE/VERSION/, which is not part of the folder. */
    const char *stored =
        ret->package ? after(path, arena_printf(a, "%s/%s/", ret->package, ret->version)) : NULL;
    if (stored)
        path = stored;
    ret->folder = arena_strndup(a, path, (size_t)(ret->rest - path) - 1);
    ret->is_nested = at != path;
    return strlen(ret->folder) <= FOLDER_BYTES_MAX && sub_path_valid(arena_printf(a, "/%s", ret->folder));
}

const char *cran_index_path(struct arena *a, const char *folder)
{
    return arena_printf(a, "%s/" CRAN_PACKED_INDEX, folder);
}

const char *cran_file_name(struct arena *a, const struct cran_path *p)
{
    return arena_printf(a, "%s_%s%s", p->package, p->version, p->suffix);
}

const char *cran_client_path(struct arena *a, const struct cran_path *p)
{
    return arena_printf(a, "%s/%s", p->folder, cran_file_name(a, p));
}

const char *cran_stored_path(struct arena *a, const struct cran_path *p)
{
    return arena_printf(a, "%s/%s/%s", p->package, p->version, cran_client_path(a, p));
}
