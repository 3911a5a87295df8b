/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which files and tags of an export are imported (export_intake.h). It compares three things:
 *
 *   the list        what the export contains, and what earlier exports did (export_list.h)
 *   the receipts    which export has last delivered each name to this repository (export_receipt.h)
 *   the inventory   what the repository has now, which this file calls *here*
 *
 * The steps:
 *
 *   1. export_intake_begin marks the import as unfinished, verifies the folder's digests, and gives each file
 *      its verdict (enum verdict).
 *   2. The import calls export_intake_file_take for each file, and export_intake_image_sift for each image,
 *      whose tags and manifests get their verdicts only then. It reports each item that has arrived.
 *   3. export_intake_finish writes the receipts of those items, and removes the mark. */
#include "src/cli/migrate/export_intake.h"

#include <string.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/export_list.h"
#include "src/cli/migrate/export_receipt.h"

/* Everything belongs to the command's arena. A key is a key of the list: a path, or IMAGE:TAG. */
struct export_intake {
    struct import *im;
    const char *folder;
    const char *prefix;           /* of paths and image names in the repository; "" or ends in a slash */
    json_t *files, *tags;         /* of the list; 0.7.0 lists no tags */
    int64_t exported_ms;          /* 0: the list is of 0.7.0, and counts as older than any other */
    bool restores;                /* --restore */
    json_t *rejected, *replacing; /* sets of paths */
    json_t *receipts;             /* {KEY: {sha256?, exported_ms}}: those that have been read */
    json_t *awaited;              /* {ITEM: {key, sha256, arrived?}}: these need a new receipt */
    struct inventory here;        /* read when it is first needed */
    bool has_read_inventory, has_images;
    bool is_marked; /* as unfinished */
    const char *receipt_error;
};

/* In a receipt, this says that an export has withdrawn the name. */
#define NO_CONTENT "0000000000000000000000000000000000000000000000000000000000000000"
/* No file has this key. Its receipt has the date of an export whose import has begun but not ended. */
#define UNFINISHED_KEY "/"

enum verdict {
    VERDICT_NEW,
    VERDICT_REPLACES,   /* an older export has delivered this name, or --restore asks for it again */
    VERDICT_DELIVERED,  /* this content has arrived with this export or a newer one */
    VERDICT_SUPERSEDED, /* a newer export has delivered other content, or has withdrawn it */
};

/* --- what the repository has, and has had --- */

static const struct inventory *inventory_of(struct export_intake *in)
{
    struct cli *cli = in->im->cli;

    if (!in->has_read_inventory && !inventory_read(cli, &cli->arena, in->im->repo, &in->here))
        cli_say("warning: could not check which files %s already has", in->im->repo);
    in->has_read_inventory = true;
    return &in->here;
}

static bool path_is_here(struct export_intake *in, const char *path, const char *sha256)
{
    const json_t *file = json_object_get(inventory_of(in)->by_path, path);

    return strcmp(json_get_text(json_object_get(file, "checksums"), "sha256"), sha256) == 0;
}

static bool file_is_here(struct export_intake *in, struct arena *a, const char *path, const char *sha256)
{
    const struct format *format = format_find(in->im->type);

    if (in->has_images)
        path = text_replace(a, path, "/blobs/sha256/", "/_manifests/sha256/");
    if (path_is_here(in, arena_printf(a, "%s%s", in->prefix, path), sha256))
        return true;
    return format && format->import_places && json_object_get(in->here.by_digest, sha256);
}

static const char *receipt_name(const struct export_intake *in, struct arena *a, const char *key)
{
    return arena_printf(a, "%s%s", in->prefix, key);
}

/* Reads the receipts of an array of keys. After an error, no key has one. */
static void receipts_load(struct export_intake *in, const json_t *keys)
{
    struct arena *a = &in->im->cli->arena;
    size_t count = json_array_size(keys);
    struct receipt *list = arena_alloc(a, count * sizeof *list);

    for (size_t i = 0; i < count; i++)
        list[i] = (struct receipt){ .name = receipt_name(in, a, json_string_value(json_array_get(keys, i))) };
    if (!in->receipt_error)
        in->receipt_error = receipts_read(in->im, a, list, count);
    for (size_t i = 0; i < count; i++)
        json_object_set_new(in->receipts, json_string_value(json_array_get(keys, i)),
                            json_pack("{s:s*, s:I}", "sha256", list[i].sha256, "exported_ms",
                                      (json_int_t)list[i].exported_ms));
}

static struct receipt receipt_of(struct export_intake *in, struct arena *a, const char *key)
{
    if (!json_object_get(in->receipts, key))
        receipts_load(in, json_in(a, json_pack("[s]", key)));
    const json_t *receipt = json_object_get(in->receipts, key);
    return (struct receipt){ .sha256 = json_string_at(receipt, "sha256"),
                             .exported_ms = json_integer_value(json_object_get(receipt, "exported_ms")) };
}

static void receipts_keep(struct export_intake *in, const struct receipt *list, size_t count)
{
    if (!in->receipt_error)
        in->receipt_error = receipts_write(in->im, &in->im->cli->arena, list, count);
}

static void unfinished_set(struct export_intake *in, struct arena *a, int64_t exported_ms)
{
    receipts_keep(in, &(struct receipt){ receipt_name(in, a, UNFINISHED_KEY), NO_CONTENT, exported_ms }, 1);
}

/* Also prepares the new receipt, which is written if `item` arrives. */
static enum verdict verdict_of(struct export_intake *in, struct arena *a, const char *key, const char *item,
                               const char *sha256)
{
    const struct receipt last = receipt_of(in, a, key);
    bool is_same = last.sha256 && strcmp(last.sha256, sha256) == 0;

    if (!is_same && last.exported_ms > in->exported_ms && !in->restores)
        return VERDICT_SUPERSEDED;
    if (!is_same || last.exported_ms < in->exported_ms)
        json_object_set_new(in->awaited, item, json_pack("{s:s, s:s}", "key", key, "sha256", sha256));
    else if (!in->restores)
        return VERDICT_DELIVERED;
    return last.sha256 ? VERDICT_REPLACES : VERDICT_NEW;
}

static void skip(struct export_intake *in, const char *item, enum verdict verdict)
{
    cli_say_tamed("skipped %s: %s", item,
                  verdict == VERDICT_SUPERSEDED
                      ? "a newer export has replaced or withdrawn it"
                      : "it was here before, and has been deleted or replaced since");
    in->im->skipped++;
}

/* --- files --- */

static void file_judge(struct export_intake *in, struct arena *a, const char *path, const json_t *entry)
{
    const char *sha256 = json_get_text(entry, "sha256");

    if (json_flag_at(entry, "left_over") && !in->restores) {
        json_object_set_new(in->rejected, path, json_true());
        cli_say_tamed("skipped %s: it was deleted or blocked before the last export into this folder", path);
        in->im->skipped++;
        return;
    }
    enum verdict verdict = verdict_of(in, a, path, path, sha256);
    if (verdict == VERDICT_REPLACES && !file_is_here(in, a, path, sha256))
        json_object_set_new(in->replacing, path, json_true());
    if (verdict == VERDICT_NEW || verdict == VERDICT_REPLACES)
        return;
    if (verdict == VERDICT_DELIVERED && file_is_here(in, a, path, sha256))
        return; /* The import repairs a file whose bytes were lost. */
    json_object_set_new(in->rejected, path, json_true());
    if (verdict == VERDICT_DELIVERED && json_flag_at(entry, "generated"))
        in->im->present++;
    else
        skip(in, path, verdict);
}

bool export_intake_rejects(const struct export_intake *in, const char *path)
{
    return in && json_object_get(in->rejected, path);
}

bool export_intake_file_take(struct export_intake *in, struct import_item *item)
{
    const json_t *entry = json_object_get(in->files, item->path);
    const json_t *published = json_object_get(entry, "published_ms");

    if (!entry)
        cli_say_tamed("warning: %s is not in the export's list, so it cannot be verified", item->path);
    if (published)
        item->created_ms = json_integer_value(published) > 0 ? json_integer_value(published) : -1;
    item->replaces = json_object_get(in->replacing, item->path) != NULL;
    return !export_intake_rejects(in, item->path);
}

/* --- images --- */

static const char *layout_of(const struct export_intake *in, const struct image *image)
{
    size_t length = strlen(in->prefix);

    return strlen(image->name) > length ? image->name + length : "";
}

static bool reference_is_here(struct export_intake *in, const struct image *image, const char *reference,
                              const char *digest)
{
    return path_is_here(in, image_stored_path(image, reference), digest + strlen("sha256:"));
}

static bool manifest_is_wanted(struct export_intake *in, const struct image *image, const char *digest)
{
    const char *key = layout_blob_path(image->arena, layout_of(in, image), digest);
    const char *item = arena_printf(image->arena, "%s@%s", image->name, digest);

    if (json_flag_at(json_object_get(in->files, key), "repeated"))
        return false;
    if (verdict_of(in, image->arena, key, item, digest + strlen("sha256:")) != VERDICT_DELIVERED ||
        reference_is_here(in, image, digest, digest))
        return true;
    skip(in, item, VERDICT_DELIVERED);
    return false;
}

/* The history of a tag also knows the imports of 0.7.0, which have left no receipts. */
static bool tag_has_left(struct export_intake *in, const struct image *image, const char *tag,
                         const char *digest)
{
    struct arena *a = image->arena;
    const char *url = arena_printf(a, "/repositories/%s/tag-history?package=%s&tag=%s", in->im->repo,
                                   percent_encode(a, image->name, false), percent_encode(a, tag, false));
    struct answer r = api_ask(in->im->cli, a, "GET", url, NULL);
    const json_t *changes = json_object_get(answer_json(a, &r), "items"), *change;
    size_t i;

    json_array_foreach (changes, i, change)
        if (strcmp(json_get_text(change, "from"), digest) == 0)
            return true;
    return false;
}

static bool image_was_in_undated_export(const struct export_intake *in, const struct image *image,
                                        const char *digest)
{
    const json_t *entry =
        json_object_get(in->files, layout_blob_path(image->arena, layout_of(in, image), digest));

    return json_flag_at(entry, "repeated") && !json_object_get(entry, "export");
}

static bool tag_is_wanted(struct export_intake *in, const struct image *image, const char *tag,
                          const char *digest)
{
    const char *key = arena_printf(image->arena, "%s:%s", layout_of(in, image), tag);
    const char *item = arena_printf(image->arena, "%s:%s", image->name, tag);

    if (json_flag_at(json_object_get(in->tags, key), "earlier"))
        return false;
    enum verdict verdict = verdict_of(in, image->arena, key, item, digest + strlen("sha256:"));
    bool lacks_order = in->exported_ms
                           ? verdict == VERDICT_NEW && image_was_in_undated_export(in, image, digest)
                           : verdict != VERDICT_SUPERSEDED;
    if (lacks_order && !in->restores && tag_has_left(in, image, tag, digest))
        verdict = VERDICT_DELIVERED;
    if (verdict == VERDICT_NEW || verdict == VERDICT_REPLACES || reference_is_here(in, image, tag, digest))
        return true;
    skip(in, item, verdict);
    return false;
}

/* A new tag does not bring back a deleted image. An image that never arrived is imported with it. */
static bool image_was_deleted(struct export_intake *in, const struct image *image, const char *digest)
{
    const char *key = layout_blob_path(image->arena, layout_of(in, image), digest);

    if (in->restores || reference_is_here(in, image, digest, digest))
        return false;
    return image_was_in_undated_export(in, image, digest) || receipt_of(in, image->arena, key).sha256;
}

void export_intake_image_sift(struct export_intake *in, struct image *image)
{
    json_t *wanted = json_in(image->arena, json_object()), *value;
    const char *key;
    void *next;

    json_object_foreach (image->manifests, key, value)
        if (manifest_is_wanted(in, image, key))
            json_object_set_new(wanted, key, json_true());
    json_object_foreach_safe (image->tags, next, key, value) {
        const char *digest = json_string_value(value);
        bool is_wanted = tag_is_wanted(in, image, key, digest);
        if (is_wanted && !json_object_get(wanted, digest) && image_was_deleted(in, image, digest)) {
            cli_say_tamed("skipped %s:%s: its image was in an earlier export, but is no longer in %s",
                          image->name, key, in->im->repo);
            in->im->skipped++;
            is_wanted = false;
        }
        if (!is_wanted)
            json_object_del(image->tags, key);
    }
    image_trim(image, wanted);
}

bool export_intake_has_layer(struct export_intake *in, const struct image *image, const char *digest)
{
    struct arena *a = image->arena;
    const char *path = layout_blob_path(a, layout_of(in, image), digest);
    const json_t *entry = json_object_get(in->files, path);

    if (!json_flag_at(entry, "earlier") ||
        access(layout_blob_path(a, image->from->folder, digest), F_OK) == 0)
        return true;
    cli_say_tamed(
        "%s: this layer is in %s, but not in %s. Import that export if you have skipped it, or copy "
        "this file from it into %s. Then repeat this import",
        path, export_list_origin(a, entry), in->im->repo, in->folder);
    in->im->failed++;
    return false;
}

/* --- before and after the import --- */

static const char *file_problem(const char *path, const json_t *entry)
{
    if (access(path, F_OK) != 0)
        return json_flag_at(entry, "earlier") || json_flag_at(entry, "left_over")
                   ? NULL
                   : "it is missing from the export";
    return file_has_sha256(path, json_get_text(entry, "sha256"))
               ? NULL
               : "it is damaged: its SHA-256 digest has changed since the export";
}

static void files_verify_digests(struct export_intake *in, struct arena *a)
{
    const char *path;
    json_t *entry;

    json_object_foreach (in->files, path, entry) {
        const char *problem = file_problem(arena_printf(a, "%s/%s", in->folder, path), entry);
        arena_reset(a);
        if (!problem)
            continue;
        in->im->failed++;
        import_show(in->im, IMPORT_FAILED, path, problem);
        json_object_set_new(in->rejected, path, json_true());
    }
    if (json_object_size(in->rejected))
        cli_say("Copy these files again, and repeat the import. If you changed them on purpose, delete "
                "%s/" EXPORT_LIST_NAME,
                in->folder);
}

/* The export that has the file or tag may arrive after the one that withdraws it. */
static void withdrawal_note(struct export_intake *in, struct arena *a, const char *key, const json_t *entry,
                            bool is_here)
{
    if (is_here) {
        cli_say_tamed(
            "warning: %s is still in %s, but is no longer exported (%s); block or delete it here too", key,
            in->im->repo, json_get_text(entry, "reason"));
        return;
    }
    const struct receipt last = receipt_of(in, a, key);
    if (!last.sha256 || (last.exported_ms < in->exported_ms && strcmp(last.sha256, NO_CONTENT) != 0))
        json_object_set_new(in->awaited, key,
                            json_pack("{s:s, s:s, s:b}", "key", key, "sha256", NO_CONTENT, "arrived", true));
}

static void earlier_file_check(struct export_intake *in, struct arena *a, const char *path,
                               const json_t *entry)
{
    bool is_here = file_is_here(in, a, path, json_get_text(entry, "sha256"));

    if (json_flag_at(entry, "withdrawn"))
        withdrawal_note(in, a, path, entry, is_here);
    if (is_here || json_flag_at(entry, "withdrawn") || receipt_of(in, a, path).sha256)
        return;
    cli_say_tamed(
        "warning: %s was in %s, but is not in %s; import that export too, unless you have deleted the "
        "file on purpose",
        path, export_list_origin(a, entry), in->im->repo);
}

/* The verdicts will need these receipts, and reading them together saves a round trip for each. */
static void receipts_preload(struct export_intake *in)
{
    json_t *keys = json_array(), *entry;
    const char *key;

    json_object_foreach (in->files, key, entry) {
        bool is_layer = in->has_images && json_flag_at(entry, "generated");
        if (!is_layer && !json_flag_at(entry, "earlier"))
            json_array_append_new(keys, json_string(key));
    }
    json_object_foreach (in->tags, key, entry)
        if (!json_flag_at(entry, "earlier"))
            json_array_append_new(keys, json_string(key));
    receipts_load(in, keys);
    json_decref(keys);
}

/* Images are judged later, when their layouts have been read. */
static void entries_judge(struct export_intake *in, struct arena *a)
{
    const char *key;
    json_t *entry;

    json_object_foreach (in->files, key, entry) {
        bool is_earlier = json_flag_at(entry, "earlier") || json_flag_at(entry, "repeated");
        if (is_earlier && !json_flag_at(entry, "generated"))
            earlier_file_check(in, a, key, entry);
        bool is_in_folder = access(arena_printf(a, "%s/%s", in->folder, key), F_OK) == 0;
        if (!in->has_images && is_in_folder && !export_intake_rejects(in, key))
            file_judge(in, a, key, entry);
        arena_reset(a);
    }
    json_object_foreach (in->tags, key, entry) {
        const char *path = arena_printf(a, "%s%s", in->prefix, text_replace(a, key, ":", "/_tags/"));
        if (json_flag_at(entry, "withdrawn"))
            withdrawal_note(in, a, key, entry, path_is_here(in, path, json_get_text(entry, "sha256")));
        arena_reset(a);
    }
}

/* Receipts are written at the end, so an import that was interrupted has left files without them. */
static void unfinished_mark(struct export_intake *in, struct arena *a)
{
    if (receipt_of(in, a, UNFINISHED_KEY).exported_ms > in->exported_ms) {
        cli_say("warning: the import of a newer export has not finished, so this one may replace its files "
                "and tags; repeat that import afterwards");
        return;
    }
    unfinished_set(in, a, in->exported_ms);
    in->is_marked = true;
}

bool export_intake_begin(struct import *im, const char *folder)
{
    struct arena *a = &im->cli->arena, scratch;

    if (!export_list_exists(a, folder)) {
        cli_say_tamed("note: %s has no " EXPORT_LIST_NAME ", so nothing is verified against an export",
                      folder);
        return true;
    }
    const json_t *list = export_list_read(im->cli, folder);
    if (!list)
        return false;
    im->intake = arena_alloc(a, sizeof *im->intake);
    *im->intake =
        (struct export_intake){ .im = im,
                                .folder = folder,
                                .has_images = strcmp(im->type, "docker") == 0,
                                .prefix = *im->folder ? arena_printf(a, "%s/", im->folder) : "",
                                .files = json_object_get(list, "files"),
                                .tags = json_object_get(list, "tags"),
                                .exported_ms = json_integer_value(json_object_get(list, "exported_ms")),
                                .restores = cli_option(im->cli, "restore") || im->overwrite,
                                .rejected = json_in(a, json_object()),
                                .replacing = json_in(a, json_object()),
                                .receipts = json_in(a, json_object()),
                                .awaited = json_in(a, json_object()) };
    if (!im->intake->exported_ms)
        cli_say("note: exports of Pantera 0.7.0 have no date, so import them in order and before newer ones");
    arena_init(&scratch);
    unfinished_mark(im->intake, &scratch);
    files_verify_digests(im->intake, &scratch);
    receipts_preload(im->intake);
    const char *error = im->intake->receipt_error;
    bool is_server_too_old = error && strstr(error, "no such endpoint");
    if (is_server_too_old)
        cli_say("this server is older than the command, which therefore cannot keep the exports in order; "
                "import with the `pantera` of the server's release");
    else
        entries_judge(im->intake, &scratch);
    arena_release(&scratch);
    return !is_server_too_old;
}

void export_intake_note_arrival(struct export_intake *in, const char *item)
{
    if (in)
        json_object_set_new(json_object_get(in->awaited, item), "arrived", json_true());
}

void export_intake_finish(struct export_intake *in)
{
    const char *item;
    json_t *awaited;
    struct arena a;

    arena_init(&a);
    struct receipt *list = arena_alloc(&a, json_object_size(in->awaited) * sizeof *list);
    size_t count = 0;
    json_object_foreach (in->awaited, item, awaited)
        if (json_flag_at(awaited, "arrived"))
            list[count++] = (struct receipt){ receipt_name(in, &a, json_get_text(awaited, "key")),
                                              json_get_text(awaited, "sha256"), in->exported_ms };
    receipts_keep(in, list, count);
    if (in->is_marked)
        unfinished_set(in, &a, 0);
    if (in->receipt_error)
        cli_say_tamed(
            "warning: could not check or record the order of the exports (%s). An older or repeated "
            "export can therefore undo deletions and move tags back",
            in->receipt_error);
    if (in->im->skipped)
        cli_say("To import the skipped files and tags anyway, add --restore.");
    arena_release(&a);
}
