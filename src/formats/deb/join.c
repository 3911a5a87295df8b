/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/join.c: chooses the indexes of members, for suites that are written again and for the
 * tables of downloads (struct suite_joint). stanza.c reads their entries. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/settings.h"
#include "src/formats/deb/deb.h"

/* --- paths --- */

const char *deb_dists(const char *path)
{
    if (strncmp(path, DEB_DISTS, strlen(DEB_DISTS)) == 0)
        return path;
    const char *inner = strstr(path, "/" DEB_DISTS);
    return inner ? inner + 1 : NULL;
}

/* The name is the whole folder, because the archive can lie below the top of the repository. */
static const char *joint_name(struct arena *a, const char *path)
{
    return arena_strndup(a, path, (size_t)(path_file_name(path) - path));
}

static const char *joint_base(struct arena *a, const char *path)
{
    const char *dists = deb_dists(path);

    return arena_strndup(a, path, dists ? (size_t)(dists - path) : 0);
}

const char *deb_index_of(struct arena *a, const char *file)
{
    const char *folder = strstr(file, "/binary-"), *end = folder ? strchr(folder + 1, '/') : NULL;

    if (!end || strstr(file, "/debian-installer/"))
        return NULL;
    if (strncmp(end, "/Packages", 9) != 0 && strncmp(end, "/by-hash/", 9) != 0 &&
        strcmp(end, "/Release") != 0)
        return NULL;
    return arena_strndup(a, file, (size_t)(end - file));
}

/* --- Release --- */

bool deb_release_instead(const struct document *d, struct arena *a, struct document *ret)
{
    if (strcmp(path_file_name(d->path), "InRelease") != 0)
        return false;
    *ret = *d;
    ret->path = arena_printf(a, "%sRelease", joint_name(a, d->path));
    return true;
}

/* The higher, the better; 0: we cannot unpack the file. The order is that of apt, so that a proxy and its
 * clients want the same file. */
static unsigned rank(const char *suffix)
{
    static const char *const suffixes[] = { "", ".zst", ".gz", ".bz2", ".xz" };

    for (unsigned i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (strcmp(suffix, suffixes[i]) == 0)
            return i + 1;
    return 0;
}

/* Returns the index to which the uncompressed `file` belongs, or NULL if it is not wanted. `wanted`:
 * architectures, each between blanks; or the name of one uncompressed file. */
static const char *wanted_index(struct arena *a, const char *file, const char *wanted)
{
    if (*wanted != ' ')
        return strcmp(file, wanted) == 0 ? file : NULL;
    const char *index = text_has_suffix(file, "/Packages") ? deb_index_of(a, file) : NULL;
    const char *architecture = index ? strstr(index, "/binary-") + strlen("/binary-") : "";

    return strcmp(architecture, "all") == 0 || strstr(wanted, arena_printf(a, " %s ", architecture)) ? index
                                                                                                     : NULL;
}

/* Ubuntu's Release names architectures whose files are on another server. "all" is not one of those. */
static const char *machine_architecture(const char *index)
{
    const char *folder = strstr(index, "/binary-");

    return folder && strcmp(folder, "/binary-all") != 0 ? folder + strlen("/binary-") : NULL;
}

static const char *component_of(struct arena *a, const char *index)
{
    const char *folder = strstr(index, "/binary-");

    return folder ? arena_strndup(a, index, (size_t)(folder - index)) : NULL;
}

static enum err joint_parts(const struct document_source *root, const char *path, const char *wanted,
                            struct arena *a, struct suite_parts *ret, struct why *why)
{
    const char *folder = joint_name(a, path), *at = deb_release_files(root->data);
    bool by_hash = deb_release_by_hash(root->data), needs_all = deb_release_needs_all(a, root->data);
    unsigned ranks[SUITE_PARTS] = { 0 }, i;
    struct deb_file file;

    ret->count = 0;
    if (!at)
        return fail(why, ERR_UPSTREAM, "'%.150s' does not list any files with checksums", path);
    while (deb_release_next(a, &at, &file)) {
        const char *plain = suite_unpacked_name(a, file.name), *index = wanted_index(a, plain, wanted);
        struct digest_values digest;
        if (!index)
            continue;
        for (i = 0; i < ret->count && strcmp(ret->list[i].index, index) != 0;)
            i++;
        if (i == SUITE_PARTS)
            return fail(why, ERR_UPSTREAM, "'%.150s' lists more than %d indexes", path, SUITE_PARTS);
        if (i == ret->count)
            ret->list[ret->count++].index = index;
        unsigned its_rank = rank(file.name + strlen(plain));
        if (its_rank <= ranks[i] || !suite_digest_read(file.digest, strlen(file.digest), &digest))
            continue;
        const char *hashed = deb_by_hash(a, &file);
        ranks[i] = its_rank;
        ret->list[i] = (struct suite_part){ index,
                                            arena_printf(a, "%s%s", folder, hashed),
                                            percent_encode(a, by_hash ? hashed : file.name, true),
                                            digest,
                                            plain != file.name,
                                            machine_architecture(index),
                                            component_of(a, index) };
        ret->list[i].is_redundant = !needs_all && text_has_suffix(index, "/binary-all");
    }
    for (i = 0; i < ret->count; i++)
        if (!ranks[i])
            return fail(why, ERR_UPSTREAM,
                        "cannot use the index '%.100s': it needs a valid checksum and, if compressed, must "
                        "use gzip, xz, bzip2 or zstd",
                        ret->list[i].index);
    return OK;
}

/* --- a suite without packages --- */

static const char *default_suite(struct arena *a, const struct repo *repo)
{
    return deb_place_of(a, json_object_get(repo->config, "repo"), repo->name, "").suite;
}

bool deb_is_default_suite(struct arena *a, const struct repo *repo, const char *folder)
{
    return repository_kind(repo) == REPO_LOCAL &&
           strcmp(folder, arena_printf(a, DEB_DISTS "%s/", default_suite(a, repo))) == 0;
}

/* The default suite exists before its first package. The date is fixed and old, because apt ignores a suite
 * that is older than the one that it has. */
static void empty_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                      void *arg),
                         void *arg)
{
    struct registry_stat stat;
    struct why why = { "" };
    struct arena a;

    (void)package;
    arena_init(&a);
    const char *text = deb_release_fields(&a, json_object_get(repo->config, "repo"), repo->name,
                                          default_suite(&a, repo), DEB_EMPTY_DATE_MS);
    bool empty = deb_is_default_suite(&a, repo, joint_name(&a, path)) &&
                 registry_stat(w->registry, &a, repo, path, &stat) == ERR_NOT_FOUND;
    give(empty ? OK : ERR_NOT_FOUND, &why, text, strlen(text), arg);
    arena_release(&a);
}

const char *deb_architectures_of(struct arena *a, const json_t *config)
{
    const json_t *list = repo_settings_read(config).architectures, *one;
    struct strbuf text = strbuf_in(a);
    size_t i;

    strbuf_puts(&text, " ");
    json_array_foreach ((json_t *)list, i, one)
        strbuf_printf(&text, "%s ", json_string_value(one));
    for (i = 0; !list && deb_architectures[i]; i++)
        strbuf_printf(&text, "%s ", deb_architectures[i]);
    return text.text;
}

bool deb_empty_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *file = deb_dists(path) == path ? strchr(path + strlen(DEB_DISTS), '/') : NULL;
    const char *architectures = deb_architectures_of(a, json_object_get(repo->config, "repo"));

    if (!file)
        return false;
    suite_empty_get(req, repo, &deb_joint, arena_printf(a, "%.*s/InRelease", (int)(file - path), path),
                    arena_printf(a, "%sall", text_replace(a, architectures, " ", " main/binary-")), path);
    return true;
}

/* An entry's key ends with its architecture. */
static bool joint_belongs(const char *index, const char *text)
{
    const char *end = strchrnul(text, '\n'), *blank = memrchr(text, ' ', (size_t)(end - text));
    const char *folder = strstr(index, "/binary-");

    if (!blank || !folder)
        return false;
    const char *wanted = folder + strlen("/binary-");
    size_t length = (size_t)(end - blank) - 1;
    return strncmp(blank, " all\n", strlen(" all\n")) == 0 ||
           (strlen(wanted) == length && memcmp(blank + 1, wanted, length) == 0);
}

const struct suite_joint deb_joint = {
    .document = { SUITE_JOINT("deb-suite"), .undated = suite_joint_undated, .content = &deb_content,
                  .instead = deb_release_instead },
    .table = { SUITE_TABLE("deb-table"), .content = &deb_content },
    .blocks = { SUITE_BLOCKS("deb-blocks") },
    .empty = { SUITE_EMPTY("deb-empty"), .source = empty_source, .instead = deb_release_instead },
    .suite = &deb_suite,
    .signature_suffix = ".gpg",
    .name = joint_name,
    .base = joint_base,
    .parts = joint_parts,
    .next = deb_stanza_next,
    .strip_provides = deb_strip_provides,
    .belongs = joint_belongs,
};
DOCUMENT_NAMED(deb_joint.blocks);
