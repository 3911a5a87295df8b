/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a file's own name and version with the requested ones (pantera/registry/label.h). */
#include "pantera/registry/label.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"

#define LABEL_BYTES_MAX MIB(4)
enum { ANY_ARCHIVE = ARCHIVE_TAR | ARCHIVE_ZIP };

const struct package_label *label_find(const struct meta_format *format, const char *path)
{
    for (const struct package_label *label = format->labels; label && label->file; label++)
        if (fnmatch(label->file, path, 0) == 0)
            return label;
    return NULL;
}

/* --- reading --- */

static bool member_matches(const char *path, void *pattern)
{
    return fnmatch(*(const char **)pattern, path, FNM_PATHNAME | FNM_CASEFOLD) == 0;
}

static enum archive_step first_path_add(const struct archive_member *m, void *text)
{
    (void)buf_puts(text, m->path);
    return ARCHIVE_STOP;
}

static enum err text_find(const struct package_label *label, int fd, struct buf *ret)
{
    const char *member = label->member, *inner = label->inner;
    struct why why;

    if (!member)
        return archive_walk(fd, ANY_ARCHIVE, NULL, &(struct archive_visit){ first_path_add, NULL, ret },
                            &why);
    if (!inner)
        return archive_find(fd, ANY_ARCHIVE, NULL, member_matches, (void *)&member, ret, &why);
    return archive_find_inside(fd, &(struct archive_place){ ANY_ARCHIVE, member_matches, (void *)&inner },
                               &(struct archive_place){ ARCHIVE_TAR, member_matches, (void *)&member }, ret,
                               &why);
}

/* Returns a new descriptor, or -1. A small response is only in memory, but archives are read from files. */
static int memory_file_of(const struct document_source *body)
{
    int fd = memfd_create("package", MFD_CLOEXEC);
    if (fd >= 0 && write(fd, body->data, body->size) != (ssize_t)body->size) {
        close(fd);
        return -1;
    }
    return fd;
}

static const json_t *label_read(const struct package_label *label, const struct response *r)
{
    int fd = r->body.in_file ? r->body.fd : memory_file_of(&r->body);
    json_t *fields = NULL;
    struct buf text;

    if (fd < 0)
        return NULL;
    buf_init(&text, LABEL_BYTES_MAX);
    if (text_find(label, fd, &text) == OK && text.length > 0)
        fields = json_in(r->arena, label->read(r->arena, text.data, text.length));
    buf_free(&text);
    if (!r->body.in_file)
        close(fd);
    return fields;
}

/* --- comparing --- */

/* Indexes normalize names, so only letters and digits count, in any case. */
static bool is_same_name(const char *a, const char *b)
{
    for (;; a++, b++) {
        while (*a && !isalnum((unsigned char)*a))
            a++;
        while (*b && !isalnum((unsigned char)*b))
            b++;
        if (!*a || tolower((unsigned char)*a) != tolower((unsigned char)*b))
            return !*a && !*b;
    }
}

/* Builders add a suffix such as "+cpu" to a file's name, and indexes drop one such as "+commit". */
static const char *version_bare(struct arena *a, const char *version)
{
    version += strspn(version, "=vV");
    return arena_strndup(a, version, strcspn(version, "+"));
}

/* A placeholder such as "$version$" or "latest" names no version, so it contradicts none. */
static bool versions_differ(const struct meta_format *format, struct arena *a, const char *x, const char *y)
{
    x = version_bare(a, x);
    y = version_bare(a, y);
    return isdigit((unsigned char)*x) && isdigit((unsigned char)*y) && format->version_compare(x, y) != 0;
}

enum err label_check(const struct meta_format *format, const struct response *r, struct why *why)
{
    const struct package_label *label = label_find(format, r->path);
    const json_t *fields = label_read(label, r);
    const char *name = json_string_value(json_get_nested(fields, label->name_key));
    const char *version = json_string_value(json_get_nested(fields, label->version_key));

    if (name && *name && !is_same_name(name, r->wanted_package))
        return fail(why, ERR_UPSTREAM, "it contains the package '%.60s'", name);
    if (version && versions_differ(format, r->arena, version, r->wanted_version))
        return fail(why, ERR_UPSTREAM, "it contains version %.60s", version);
    return OK;
}
