/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/repodata.c: the indexes of a folder, and repomd.xml, which names them (createrepo_c(8)).
 * primary.xml and the others have no attribute `packages`: it is before all entries, so that a change of the
 * number would change the digest of everything behind it. dnf, yum and zypper do not need it. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/formats/rpm/rpm.h"

#define XML "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define SPACE "http://linux.duke.edu/metadata/"

static const struct index {
    const char *name, *file;
    const char *before, *after; /* the entries; "": the only entry is the whole file */
} indexes[] = {
    { "primary", "primary.xml", XML "<metadata xmlns=\"" SPACE "common\" xmlns:rpm=\"" SPACE "rpm\">\n",
      "</metadata>\n" },
    { "filelists", "filelists.xml", XML "<filelists xmlns=\"" SPACE "filelists\">\n", "</filelists>\n" },
    { "other", "other.xml", XML "<otherdata xmlns=\"" SPACE "other\">\n", "</otherdata>\n" },
    { "group", "comps.xml", "", "" },
    { "updateinfo", "updateinfo.xml", "", "" },
    { "modules", "modules.yaml", "", "" },
};

static const struct index *index_of(const char *name)
{
    const struct index *x = indexes;

    while (strcmp(x->name, name) != 0)
        x++;
    return x;
}

const char *rpm_index_of(const char *file)
{
    for (unsigned i = 0; i < sizeof indexes / sizeof *indexes; i++)
        if (strcmp(indexes[i].file, file) == 0)
            return indexes[i].name;
    return NULL;
}

static void rpm_frame(const char *name, const char **ret_before, const char **ret_after)
{
    *ret_before = index_of(name)->before;
    *ret_after = index_of(name)->after;
}

static const char *rpm_path(struct arena *a, const char *folder, const char *name, const char *sha256)
{
    return sha256 ? arena_printf(a, "%srepodata/%s-%s.gz", folder, sha256, index_of(name)->file) : NULL;
}

/* The entry is "FOLDER", then a name and a text for each index (inspect.c). */
static void rpm_place(const struct release *r, const char *package, const json_t *config,
                      struct suite_places *ret)
{
    static const char separator[] = { RPM_SEPARATOR, 0 };
    struct arena a;

    (void)package, (void)config;
    arena_init(&a);
    char *rest = arena_strdup(&a, r->entry);
    const char *folder = strsep(&rest, separator), *name;
    while ((name = strsep(&rest, separator)))
        suite_place(ret, folder, name, strsep(&rest, separator));
    for (unsigned i = 0; i < RPM_INDEXES; i++)
        suite_need(ret, folder, indexes[i].name);
    arena_release(&a);
}

static void data(struct buf *b, const struct suite_index *x, int64_t now_s)
{
    char packed[65], plain[65];

    hex_encode(x->packed_sha256, 32, packed);
    hex_encode(x->sha256, 32, plain);
    (void)buf_printf(b,
                     "<data type=\"%s\">\n<checksum type=\"sha256\">%s</checksum>\n"
                     "<open-checksum type=\"sha256\">%s</open-checksum>\n"
                     "<location href=\"repodata/%s-%s.gz\"/>\n<timestamp>%lld</timestamp>\n"
                     "<size>%lld</size>\n<open-size>%lld</open-size>\n</data>\n",
                     x->name, packed, plain, packed, index_of(x->name)->file, (long long)now_s,
                     (long long)x->packed_size, (long long)x->size);
}

/* --- other members --- */

/* The newest revision. It is a time, and must not depend on the node that writes it: the signature is another
 * file. */
static int64_t revision_of(const struct suite *s)
{
    int64_t newest = s->root_count ? 0 : s->now_ms / 1000;

    for (unsigned i = 0; i < s->root_count; i++) {
        const char *at = strstr(s->roots[i].data, "<revision>");
        int64_t revision = at ? strtoll(at + strlen("<revision>"), NULL, 10) : 0;
        newest = revision > newest ? revision : newest;
    }
    return newest;
}

/* Other forms of our indexes would bring back the packages and groups of one member, and deltas would give
 * clients versions that the policy has not judged. */
static bool is_left_out(const char *type)
{
    return text_has_suffix(type, "_db") || text_has_suffix(type, "_zck") || strncmp(type, "group_", 6) == 0 ||
           strncmp(type, "filelists", 9) == 0 || strcmp(type, "prestodelta") == 0 ||
           strcmp(type, "deltainfo") == 0;
}

/* Types of data that are not indexes of ours stay as the first member that has them gives them. */
static void add_others(struct buf *b, const struct suite *s)
{
    json_t *seen = json_object();

    for (unsigned i = 0; i < sizeof indexes / sizeof *indexes; i++)
        json_object_set_new(seen, indexes[i].name, json_true());
    for (unsigned i = 0; i < s->root_count; i++) {
        const char *at = s->roots[i].data, *end;
        for (; (at = strstr(at, "<data type=\"")) && (end = strstr(at, "</data>")); at = end) {
            const char *name = at + strlen("<data type=\"");
            const char *type = arena_strndup(s->arena, name, strcspn(name, "\""));
            if (json_object_get(seen, type) || is_left_out(type))
                continue;
            json_object_set_new(seen, type, json_true());
            (void)buf_printf(b, "%.*s</data>\n", (int)(end - at), at);
        }
    }
    json_decref(seen);
}

static enum err rpm_render(const struct suite *s, struct suite_documents *ret, struct why *why)
{
    const char *path = arena_printf(s->arena, "%s" RPM_ROOT, s->name);
    int64_t revision = revision_of(s);
    struct buf b, signature;

    (void)why;
    buf_init(&b, MIB(1));
    buf_init(&signature, MIB(1));
    (void)buf_printf(&b,
                     XML "<repomd xmlns=\"" SPACE "repo\" xmlns:rpm=\"" SPACE "rpm\">\n"
                         "<revision>%lld</revision>\n",
                     (long long)revision);
    for (unsigned i = 0; i < s->count; i++)
        if (s->indexes[i].entries || *index_of(s->indexes[i].name)->before)
            data(&b, &s->indexes[i], revision);
    add_others(&b, s);
    (void)buf_puts(&b, "</repomd>\n");
    enum err e = signer_detached(s->signer, b.data, b.length, s->now_ms / 1000, true, &signature);
    suite_document(ret, path, "application/xml", b.data, b.length);
    suite_document(ret, arena_printf(s->arena, "%s.asc", path), "application/pgp-signature", signature.data,
                   signature.length);
    buf_free(&signature);
    buf_free(&b);
    return e;
}

const struct suite_kind rpm_suite = {
    .is_signed = true,
    .place = rpm_place,
    .path = rpm_path,
    .frame = rpm_frame,
    .render = rpm_render,
};
