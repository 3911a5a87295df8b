/* SPDX-License-Identifier: Apache-2.0 */
/* Composes the snapshot of a commit from upstream's tree, or from the history of a hosted model.
 *
 * The source is upstream's description of the commit, and tree_request adds the list of its files as a part.
 * snapshot_compose collects the entries, sorts them, and writes the text that snapshot.h describes. */
#include "src/formats/huggingface/read/snapshot.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"

/* The hub has 1000 items on a page, and a proxy does not learn of the pages beyond its limit. */
enum { ITEMS_MAX = DOCUMENT_PAGES * 1000 };

struct snapshot_builder {
    struct arena *arena;
    const char *commit;
    json_t *facts, *paths; /* `paths` is the set of the entries' paths. */
    struct snapshot_entry *entries;
    unsigned count;
    size_t upstream_items, upstream_files; /* These also count what is left out. */
    bool is_masked;                        /* upstream has hidden a digest */
};

/* Clients expect an id for each entry. Where no git object exists, a digest of the same length stands in. */
static const char *stand_in_id(struct arena *a, const char *text)
{
    char *id = arena_alloc(a, GIT_ID_LENGTH + 1);
    unsigned char digest[32];

    sha256(text, strlen(text), digest);
    hex_encode(digest, GIT_ID_LENGTH / 2, id);
    return id;
}

/* Adds the entry and the folders above it, unless the snapshot has them. */
static void entry_add(struct snapshot_builder *b, struct snapshot_entry entry)
{
    while (!json_object_get(b->paths, entry.path)) {
        if (!entry.git_id)
            entry.git_id = stand_in_id(b->arena, arena_printf(b->arena, "%s/%s", b->commit, entry.path));
        json_object_set_new(b->paths, entry.path, json_true());
        b->entries = arena_grow(b->arena, b->entries, b->count, sizeof entry);
        b->entries[b->count++] = entry;
        const char *slash = strrchr(entry.path, '/');
        if (!slash)
            return;
        const char *folder = arena_strndup(b->arena, entry.path, (size_t)(slash - entry.path));
        entry = (struct snapshot_entry){ .path = folder, .size = SIZE_OF_FOLDER, .sha256 = "" };
    }
}

/* --- hosted --- */

/* Every hosted file is listed as one in LFS, so that clients and proxies learn its SHA-256. */
static enum err hosted_files_add(struct snapshot_builder *b, const struct document_source *s, struct why *why)
{
    struct history h;
    enum err e = history_read(&h, b->arena, s->data, s->size, why);

    if (e != OK)
        return e;
    const struct hub_commit *commit = history_find(&h, b->commit);
    if (!commit)
        return fail(why, ERR_NOT_FOUND, "the commit %.40s was deleted", b->commit);
    for (unsigned i = 0; i < commit->release.file_count; i++) {
        const struct release_file *file = &commit->release.files[i];
        const char *path = history_file_path(commit, file);
        char *hex = arena_alloc(b->arena, SHA256_LENGTH + 1);
        hex_encode(file->digests.sha256, sizeof file->digests.sha256, hex);
        if (path)
            entry_add(b, (struct snapshot_entry){ path, file->size, stand_in_id(b->arena, hex), hex });
    }
    return OK;
}

/* --- upstream --- */

static const struct document_kind upstream_tree_kind = { .name = "huggingface-upstream-tree",
                                                         .limit = MIB(64) };
DOCUMENT_NAMED(upstream_tree_kind);

/* document_kind.parts: returns the number of parts, which is 0 for a hosted model. */
static unsigned tree_request(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document *ret, unsigned room)
{
    const char *commit = path_file_name(d->path);
    const struct hub_model model = { .package = d->package,
                                     .api = text_without_suffix(a, d->url_path,
                                                                arena_printf(a, "/revision/%s", commit)) };

    if (!s->proxied)
        return 0;
    *ret = hub_document(a, &upstream_tree_kind, &model, "tree", commit);
    ret->url_path = arena_printf(a, "%s?recursive=true&expand=false", ret->url_path);
    ret->paged = true;
    ret->forever = d->forever;
    return 1;
}

/* A file without a safe path, a size and a digest is left out. */
static void upstream_file_add(const json_t *item, void *builder)
{
    struct snapshot_builder *b = builder;
    const json_t *lfs = json_object_get(item, "lfs"), *size = json_object_get(item, "size");

    b->upstream_items++;
    if (strcmp(json_get_text(item, "type"), "file") != 0)
        return;
    b->upstream_files++;
    const struct snapshot_entry file = { .path = arena_strdup(b->arena, json_get_text(item, "path")),
                                         .size = json_is_integer(size) ? json_integer_value(size) : -1,
                                         .git_id = arena_strdup(b->arena, json_get_text(item, "oid")),
                                         .sha256 = arena_strdup(b->arena, json_get_text(lfs, "oid")) };
    if (hub_path_valid(file.path) && file.size >= 0 && hub_is_git_id(file.git_id) &&
        (!json_is_object(lfs) || hub_is_sha256(file.sha256)))
        entry_add(b, file);
    else if (*file.sha256 == '*') /* The hub masks a gated model's digests if the token lacks access. */
        b->is_masked = true;
    else
        json_object_set_new(b->facts, SNAPSHOT_UNSERVED, json_string(file.path));
}

static enum err upstream_files_add(struct snapshot_builder *b, const struct document_source *s,
                                   struct why *why)
{
    /* Libraries choose their code by these facts, which the hub takes from the model's own files. */
    static const char *const kept[] = { "author", "pipeline_tag", "library_name",     "tags",
                                        "config", "cardData",     "transformersInfo", "safetensors",
                                        "gguf",   "gated",        "private" };
    json_t *info;
    enum err e = hub_info_read(b->arena, s, b->commit, &info, why);

    if (e == OK)
        e = hub_pages_read(&s->parts[0], upstream_file_add, b, why);
    if (e != OK)
        return e;
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
        json_object_set(b->facts, kept[i], json_object_get(info, kept[i]));
    if (b->is_masked)
        return fail(why, ERR_UPSTREAM,
                    "the upstream hides the file digests, because the token configured for '%.60s' has no "
                    "access to this model",
                    s->repo);
    if (b->upstream_files < json_array_size(json_object_get(info, "siblings")) ||
        b->upstream_items >= ITEMS_MAX)
        return fail(why, ERR_UPSTREAM,
                    "cannot fetch the complete file list from the upstream; it may have reached the limit of "
                    "%d pages",
                    DOCUMENT_PAGES);
    return OK;
}

/* --- the text --- */

static int entries_compare(const void *a, const void *b)
{
    return strcmp(((const struct snapshot_entry *)a)->path, ((const struct snapshot_entry *)b)->path);
}

/* The policy alone knows only the commits through which a blocked file was downloaded. */
static void blocked_file_note(struct snapshot_builder *b, const struct policy_view *policy)
{
    for (unsigned i = 0; policy && i < b->count; i++) {
        struct digest_values digests = digests_of_sha256(b->entries[i].sha256);
        if (!policy_known(policy, b->commit, &digests).allowed) {
            json_object_set_new(b->facts, SNAPSHOT_BLOCKED, json_true());
            return;
        }
    }
}

static enum err snapshot_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct snapshot_builder b = { .arena = q->arena,
                                  .commit = hub_document_revision(q),
                                  .facts = json_in(q->arena, json_object()),
                                  .paths = json_in(q->arena, json_object()) };
    enum err e = sources->proxied ? upstream_files_add(&b, sources, why) : hosted_files_add(&b, sources, why);

    if (e != OK)
        return e;
    blocked_file_note(&b, sources->policy);
    if (b.count)
        qsort(b.entries, b.count, sizeof *b.entries, entries_compare);
    (void)json_write(ret, b.facts, 0);
    (void)buf_puts(ret, "\n");
    for (unsigned i = 0; i < b.count; i++) {
        const struct snapshot_entry *entry = &b.entries[i];
        (void)buf_printf(ret, "%s\t%lld\t%s\t%s\n", entry->path, (long long)entry->size, entry->git_id,
                         entry->sha256);
    }
    return buf_err(ret);
}

const struct document_kind snapshot_kind = { HUB_DOCUMENT("huggingface-snapshot"), .parts = tree_request,
                                             .compose = snapshot_compose };
