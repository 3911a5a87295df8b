/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/join.c: reads the repodata of members, for groups and for proxies that leave out packages
 * (struct suite_joint). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/suite_signature.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

static const char *joint_name(struct arena *a, const char *path)
{
    return arena_strndup(a, path, strlen(path) - strlen(RPM_ROOT));
}

/* --- repomd.xml --- */

struct lister {
    struct arena *arena;
    const char *folder; /* above repodata, with a slash at the end, or "" */
    const char *wanted; /* one index; "": all */
    struct suite_parts *parts;
    const char *type, *href, *base, *checksum; /* of the current element `data` */
    struct document *content;                  /* in the place of `parts` */
    unsigned count, room;
    const char *unreadable; /* an index that has no valid digest */
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct lister *l = arg;

    if (strcmp(path, "repomd/data") == 0) {
        l->type = arena_strdup(l->arena, xml_attribute(attributes, "type"));
        l->href = l->base = l->checksum = "";
    } else if (strcmp(path, "repomd/data/location") == 0) {
        l->href = arena_strdup(l->arena, xml_attribute(attributes, "href"));
        l->base = arena_strdup(l->arena, xml_attribute(attributes, "xml:base"));
    }
}

/* The index of ours that has this type's content; NULL: none. */
static const char *index_of_type(const char *type)
{
    static const char *const types[] = { "primary", "filelists", "other", "group", "updateinfo", "modules" };
    static const char *const groups[] = { "group_gz", "group_xz", "group_bz2", "group_zst" };

    for (unsigned i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(type, types[i]) == 0)
            return types[i];
    for (unsigned i = 0; i < sizeof groups / sizeof *groups; i++)
        if (strcmp(type, groups[i]) == 0)
            return "group";
    return NULL;
}

static bool is_listed(const struct suite_parts *parts, const char *index)
{
    for (unsigned i = 0; i < parts->count; i++)
        if (strcmp(parts->list[i].index, index) == 0)
            return true;
    return false;
}

static const char *cached_path(const struct lister *l)
{
    const char *file = path_file_name(l->href);

    if (strncmp(file, l->checksum, strlen(l->checksum)) != 0) /* createrepo_c --simple-md-filenames */
        file = arena_printf(l->arena, "%s-%s", l->checksum, file);
    return arena_printf(l->arena, "%srepodata/%s", l->folder, file);
}

static void part_add(struct lister *l, const char *index)
{
    struct arena *a = l->arena;
    const char *file = path_file_name(l->href), *url = rpm_url_elsewhere(a, l->base, l->href);
    struct suite_part part = { .index = index,
                               .url = url ? url : arena_printf(a, "../%s", l->href),
                               .packed = suite_unpacked_name(a, file) != file };

    if (!*file || !suite_digest_read(l->checksum, strlen(l->checksum), &part.digest)) {
        l->unreadable = index;
        return;
    }
    part.path = cached_path(l);
    l->parts->list[l->parts->count++] = part;
}

static void on_close(void *arg, const char *path, const char *text)
{
    struct lister *l = arg;
    const char *index = strcmp(path, "repomd/data") == 0 ? index_of_type(l->type) : NULL;

    if (strcmp(path, "repomd/data/checksum") == 0)
        l->checksum = arena_strdup(l->arena, text);
    if (index && !is_listed(l->parts, index) && (!*l->wanted || strcmp(index, l->wanted) == 0))
        part_add(l, index);
}

/* The first index must be primary, because only that one has dates. */
static int primary_first(const void *a, const void *b)
{
    const struct suite_part *x = a, *y = b;

    return (strcmp(y->index, "primary") == 0) - (strcmp(x->index, "primary") == 0);
}

static enum err joint_parts(const struct document_source *root, const char *path, const char *wanted,
                            struct arena *a, struct suite_parts *ret, struct why *why)
{
    struct lister l = { .arena = a, .folder = joint_name(a, path), .wanted = wanted, .parts = ret };
    const struct xml_reader reader = { .on_open = on_open, .on_close = on_close, .arg = &l };
    struct why reason;

    ret->count = 0;
    if (xml_read(root->data, root->size, &reader, &reason))
        return fail(why, ERR_UPSTREAM, "repomd.xml is %.200s", reason.text);
    if (l.unreadable || !is_listed(ret, "primary"))
        return fail(why, ERR_UPSTREAM, "repomd.xml has no location or no valid checksum for '%s'",
                    l.unreadable ? l.unreadable : "primary");
    qsort(ret->list, ret->count, sizeof *ret->list, primary_first);
    return OK;
}

static void on_content_close(void *arg, const char *path, const char *text)
{
    struct lister *l = arg;

    if (strcmp(path, "repomd/data/checksum") == 0)
        l->checksum = arena_strdup(l->arena, text);
    else if (strcmp(path, "repomd/data") == 0 && *l->checksum && l->count < l->room)
        l->content[l->count++] =
            (struct document){ .kind = &content_file_kind, .path = cached_path(l), .file = l->type };
}

static unsigned content_list(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document *ret, unsigned room)
{
    struct lister l = { .arena = a, .folder = joint_name(a, d->path), .content = ret, .room = room };
    const struct xml_reader reader = { .on_open = on_open, .on_close = on_content_close, .arg = &l };
    struct why why;

    ret[l.count++] =
        (struct document){ .kind = &content_file_kind,
                           .path = suite_signature_path(a, s, arena_printf(a, "%s.asc", d->path)),
                           .file = "signature" };
    return xml_read(s->data, s->size, &reader, &why) == OK ? l.count : 0;
}

const struct document_kind rpm_content = { .name = "rpm-content", .limit = MIB(4), .parts = content_list };

/* --- repodata without packages --- */

/* With `depth`, a folder exists only from its first upload on: otherwise a mistyped URL would look valid. */
static void empty_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                      void *arg),
                         void *arg)
{
    static const char text[] = "<revision>1</revision>";
    struct registry_stat stat;
    struct why why = { "" };
    struct arena a;

    (void)package;
    arena_init(&a);
    bool empty = !repo->settings->depth && registry_stat(w->registry, &a, repo, path, &stat) == ERR_NOT_FOUND;
    arena_release(&a);
    give(empty ? OK : ERR_NOT_FOUND, &why, text, sizeof text - 1, arg);
}

void rpm_empty_get(struct http_request *req, const struct repo *repo, const char *path)
{
    suite_empty_get(req, repo, &rpm_joint, RPM_ROOT, "primary filelists other", path);
}

/* Only the entry in primary.xml is stored. Clients can install a package that the other indexes lack. */
static bool joint_belongs(const char *index, const char *text)
{
    (void)text;
    return strcmp(index, "primary") == 0;
}

const struct suite_joint rpm_joint = {
    .document = { SUITE_JOINT("rpm-repodata"), .content = &rpm_content },
    .table = { SUITE_TABLE("rpm-table"), .content = &rpm_content },
    .blocks = { SUITE_BLOCKS("rpm-blocks") },
    .empty = { SUITE_EMPTY("rpm-empty"), .source = empty_source },
    .suite = &rpm_suite,
    .signature_suffix = ".asc",
    .name = joint_name,
    .parts = joint_parts,
    .next = rpm_entry_next,
    .strip_provides = rpm_strip_provides,
    .merge = rpm_merge,
    .belongs = joint_belongs,
};
DOCUMENT_NAMED(rpm_joint.blocks);
