/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/join.c: reads the repodata of members, for groups and for proxies that leave out packages
 * (struct suite_joint). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/text.h"
#include "pantera/xml.h"
#include "src/formats/rpm/rpm.h"

static const char *joint_name(struct arena *a, const char *path)
{
    return arena_strndup(a, path, strlen(path) - strlen(RPM_ROOT));
}

/* --- repomd.xml --- */

struct lister {
    struct arena *arena;
    const char *folder; /* above repodata, with a slash at the end, or "" */
    struct suite_part *list;
    unsigned count, room;
    const char *type, *href, *checksum; /* of the current element `data` */
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct lister *l = arg;

    if (strcmp(path, "repomd/data") == 0) {
        l->type = arena_strdup(l->arena, xml_attribute(attributes, "type"));
        l->href = l->checksum = "";
    } else if (strcmp(path, "repomd/data/location") == 0) {
        l->href = arena_strdup(l->arena, xml_attribute(attributes, "href"));
    }
}

static bool is_index(const char *type)
{
    static const char *const types[] = { "primary", "filelists", "other", "group", "updateinfo", "modules" };

    for (unsigned i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(type, types[i]) == 0)
            return true;
    return false;
}

static void on_close(void *arg, const char *path, const char *text)
{
    struct lister *l = arg;
    struct digest_values digest;

    if (strcmp(path, "repomd/data/checksum") == 0)
        l->checksum = arena_strdup(l->arena, text);
    if (strcmp(path, "repomd/data") != 0 || !is_index(l->type) || l->count == l->room ||
        !rpm_digest_read(l->checksum, strlen(l->checksum), &digest))
        return;
    const char *file = path_file_name(l->href);
    if (strncmp(file, l->checksum, strlen(l->checksum)) != 0) /* createrepo_c --simple-md-filenames */
        file = arena_printf(l->arena, "%s-%s", l->checksum, file);
    l->list[l->count++] =
        (struct suite_part){ l->type, arena_printf(l->arena, "%srepodata/%s", l->folder, file),
                             arena_printf(l->arena, "../%s", l->href), digest };
}

/* The first index must be primary, because only that one has dates. */
static int primary_first(const void *a, const void *b)
{
    const struct suite_part *x = a, *y = b;

    return (strcmp(y->index, "primary") == 0) - (strcmp(x->index, "primary") == 0);
}

static unsigned joint_parts(const struct document_source *root, const char *path, const char *wanted,
                            struct arena *a, struct suite_part *ret, unsigned room)
{
    struct lister l = {
        .arena = a, .folder = joint_name(a, path), .list = ret, .room = room, .type = "", .href = ""
    };
    const struct xml_reader reader = { .on_open = on_open, .on_close = on_close, .arg = &l };
    struct why why;

    (void)wanted;
    if (xml_read(root->data, root->size, &reader, &why))
        return 0;
    qsort(ret, l.count, sizeof *ret, primary_first);
    return l.count;
}

/* --- packages --- */

bool rpm_package_of(struct arena *a, const char *path, const char **ret_package, const char **ret_version)
{
    char *name = arena_strdup(a, path_file_name(path)), *dot = strrchr(name, '.');

    if (!dot || strcmp(dot, ".rpm") != 0)
        return false;
    *dot = 0;
    char *architecture = strrchr(name, '.'), *release = strrchr(name, '-');
    if (!architecture || !release || architecture < release || release == name)
        return false;
    *architecture = *release = 0;
    char *version = strrchr(name, '-');
    *release = '-';
    if (!version || version == name)
        return false;
    *version = 0;
    *ret_package = name;
    *ret_version = version + 1;
    return true;
}

/* The text between `before` and the next character of `after`; "": there is none. */
static const char *value_of(struct arena *a, const char *text, const char *before, const char *after)
{
    const char *at = strstr(text, before);

    return at ? arena_strndup(a, at + strlen(before), strcspn(at + strlen(before), after)) : "";
}

/* In primary.xml name and architecture are elements, elsewhere attributes. */
static bool joint_next(struct arena *a, const char *index, const char **at, struct suite_entry *ret)
{
    static const char last[] = "</package>";
    const char *begin = strstr(*at, "<package "), *end = begin ? strstr(begin, last) : NULL;
    bool primary = strcmp(index, "primary") == 0;

    if (!end)
        return false;
    end += strlen(last);
    end += strspn(end, "\r\n");
    const char *text = arena_strndup(a, begin, (size_t)(end - begin)), *version = strstr(text, "<version ");
    const char *name = value_of(a, text, primary ? "<name>" : " name=\"", "<\"");
    const char *architecture = value_of(a, text, primary ? "<arch>" : " arch=\"", "<\"");
    version = version ? arena_printf(a, "%s-%s", value_of(a, version, " ver=\"", "\""),
                                     value_of(a, version, " rel=\"", "\""))
                      : "";
    *ret = (struct suite_entry){ .package = name,
                                 .version = version,
                                 .key = arena_printf(a, "%s %s %s", name, version, architecture),
                                 .text = begin,
                                 .size = (size_t)(end - begin) };
    if (primary) {
        const char *time = strstr(text, "<time ");
        ret->path = value_of(a, text, " href=\"", "\"");
        long long seconds = time ? strtoll(value_of(a, time, " file=\"", "\""), NULL, 10) : 0;
        ret->released_ms = seconds > 0 && seconds <= UINT32_MAX ? seconds * 1000 : 0; /* rpm has 32 bits */
    }
    *at = end;
    return true;
}

/* --- metadata that people write --- */

/* Puts the elements of a second document into the root element of the first. Documents of modules are just
 * joined. */
static void joint_merge(const char *index, const char *text, size_t size, struct buf *ret)
{
    const char *root = strcmp(index, "group") == 0 ? "comps" : "updates", *inner = text;
    size_t n = strlen(root);

    if (strcmp(index, "modules") == 0) {
        (void)buf_printf(ret, "\n%s", strncmp(text, "---", 3) == 0 ? "" : "---\n");
        (void)buf_add(ret, text, size);
        return;
    }
    while ((inner = strchr(inner, '<')) &&
           (strncmp(inner + 1, root, n) != 0 || isalnum((unsigned char)inner[n + 1])))
        inner++;
    inner = inner ? strchr(inner, '>') : NULL;
    size_t end = ret->length;
    while (end > 0 && !(ret->data[end - 1] == '<' && strncmp(ret->data + end, "/", 1) == 0 &&
                        strncmp(ret->data + end + 1, root, n) == 0))
        end--;
    if (!inner || !end || inner[-1] == '/')
        return; /* one of them has no elements */
    ret->length = end - 1;
    (void)buf_puts(ret, inner + 1);
}

const struct suite_joint rpm_joint = {
    .document = { SUITE_JOINT("rpm-repodata") },
    .suite = &rpm_suite,
    .name = joint_name,
    .parts = joint_parts,
    .next = joint_next,
    .merge = joint_merge,
};
