/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which packages a stored file names (pantera/format/inventory.h). file_inventory_read runs
 * inventory_run in the sandbox, which chooses one of three readers:
 *
 *   a package              dependencies_read, below, turns its declared dependencies into plain ranges
 *   an image's manifest    image_links_read (docker/image/links.c)
 *   an SBOM, or a scan     sbom_read (sbom.c)
 *
 * inventory_arguments carries the input into the sandbox. inventory_results carries the result back, and
 * checks it, because the server does not trust the sandbox. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/sandbox.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/inventory/readers.h"

#define DOCUMENT_MAX MIB(64)
enum { ITEMS_MAX = 100000, LINKS_MAX = 1000, TEXT_MAX = 600 };

bool inventory_is_named_like_sbom(const char *path)
{
    static const char *const patterns[] = { "*cyclonedx.json", "*cyclonedx.xml", "*[.-]cdx.json",
                                            "*[.-]cdx.xml",    "*spdx.json",     "*.spdx",
                                            "*sbom.json",      "*sbom.xml",      "bom.json",
                                            "bom.xml",         "*[.-]syft.json" };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], path_file_name(path), FNM_CASEFOLD) == 0)
            return true;
    return false;
}

bool inventory_wanted(struct arena *a, const char *type, const char *path)
{
    const char *format = arena_strndup(a, type, type_format_length(type));

    if (!format_find(format) || type_is_proxy(type))
        return false;
    if (format_has_images(format))
        return !strstr(path, type_versions(type)) || file_identify(a, type, path).belongs_to;
    return inventory_is_named_like_sbom(path) || format_has_contents(format, path);
}

bool inventory_item_add(struct file_inventory *v, const char *format, const char *package,
                        const char *versions, bool exact)
{
    const char *key = package_key(v->arena, format, package);

    if (strlen(versions) > TEXT_MAX) {
        versions = "*";
        exact = false;
    }
    if (strlen(key) > TEXT_MAX)
        return false;
    json_t *item = json_pack("[s, s, s, b]", type_family(v->arena, format), key, versions, exact);
    return json_array_append_new(v->items, item) == 0;
}

/* --- declared dependencies --- */

/* Removes what stands around a requirement: "[extra] (>=1); marker", or "v1.0.0 // comment". */
static const char *requirement_alone(struct arena *a, const struct notation *notation, const char *declared)
{
    char *text = arena_strndup(a, declared, strcspn(declared, ";")), *comment = strstr(text, " //");

    if (comment)
        *comment = 0;
    if (notation->intervals || (notation->enclosures && *notation->enclosures == '['))
        return text;
    if (*text == '[' && strchr(text, ']'))
        text = strchr(text, ']') + 1;
    text += strspn(text, " (");
    text[strcspn(text, ")")] = 0;
    return text;
}

/* A requirement that is no range, such as a tag, a URL or a property, can give any version. */
static const char *requirement_range(struct arena *a, const struct meta_format *rules, const char *declared)
{
    const struct notation *notation = rules->notation;
    const char *range;

    if (!notation)
        return "*";
    const char *text = requirement_alone(a, notation, declared);
    if (notation->declared_sign && isalnum((unsigned char)*text) && !strchr(text, '*'))
        text = arena_printf(a, "%s%s", notation->declared_sign, text);
    return *text && range_read(a, rules, text, &range, NULL) == OK ? range : "*";
}

static enum err dependencies_read(struct file_inventory *v, struct why *why)
{
    const json_t *declared = contents_declared(v), *pair;
    const char *alias = arena_printf(v->arena, "%s:", v->format); /* FORMAT:NAME@RANGE */
    size_t i;

    if (!declared)
        return fail(why, ERR_BAD_REQUEST, "cannot list dependencies: the package has no readable manifest");
    v->kind = INVENTORY_PACKAGE;
    json_array_foreach (declared, i, pair) {
        struct written w = { json_string_value(json_array_get(pair, 0)),
                             json_string_value(json_array_get(pair, 1)) };
        if (budget_spent())
            break;
        if (strncmp(w.versions, alias, strlen(alias)) == 0)
            w = package_split(v->arena, v->format, w.versions + strlen(alias));
        const struct meta_format *rules = package_rules(v->arena, v->format, w.name);
        inventory_item_add(v, v->format, w.name,
                           w.versions ? requirement_range(v->arena, rules, w.versions) : "*", false);
    }
    return OK;
}

/* --- in the sandbox --- */

static enum err document_read(struct file_inventory *v, struct why *why)
{
    if (v->size > DOCUMENT_MAX)
        return fail(why, ERR_TOO_BIG, "cannot analyze the file: it is larger than 64 MiB");
    char *text = arena_alloc(v->arena, v->size + 1);
    if (pread(v->fd, text, v->size, 0) != (ssize_t)v->size)
        return fail(why, ERR_IO, "cannot analyze the file: the stored copy is incomplete");
    struct file_identity identity = { 0 };
    if (format_has_images(v->format))
        format_rules(v->format)->identify(v->arena, v->path, &identity);
    return identity.version ? image_links_read(v, text, why) : sbom_read(v, text, why);
}

static void inventory_arguments(struct parcel *p, void *call)
{
    struct file_inventory *v = call;

    if (parcel_arrives(p))
        v->arena = parcel_arena(p);
    parcel_text(p, &v->format);
    parcel_text(p, &v->path);
    parcel_line(p, &v->content_type);
    PARCEL_NUMBER(p, v->size);
    parcel_bool(p, &v->is_scan);
    parcel_file(p, &v->fd);
}

static enum err inventory_run(void *call, struct why *why)
{
    struct file_inventory *v = call;
    bool is_document = v->is_scan || format_has_images(v->format) || inventory_is_named_like_sbom(v->path);

    v->items = json_in(v->arena, json_array());
    v->links = json_in(v->arena, json_array());
    v->platforms = json_in(v->arena, json_object());
    v->blobs = json_in(v->arena, json_object());
    v->foreign_layers = json_in(v->arena, json_array());
    v->doubtful_layers = json_in(v->arena, json_array());
    v->tool = v->frozen = "";
    budget_begin(v->size);
    enum err e = is_document ? document_read(v, why) : dependencies_read(v, why);
    if (e == OK && (json_array_size(v->items) > ITEMS_MAX || json_array_size(v->links) > LINKS_MAX))
        e = fail(
            why, ERR_TOO_BIG,
            "the file lists too many items; the limits are %d packages and findings, and %d linked files",
            ITEMS_MAX, LINKS_MAX);
    return budget_end(e, "the file", why);
}

/* Each tuple is `texts` short strings and a flag. */
static bool tuples_valid(const json_t *tuples, size_t most, size_t texts, size_t text_max)
{
    const json_t *tuple;
    size_t i;

    json_array_foreach (tuples, i, tuple) {
        if (json_array_size(tuple) != texts + 1 || !json_is_boolean(json_array_get(tuple, texts)))
            return false;
        for (size_t k = 0; k < texts; k++)
            if (!json_is_string(json_array_get(tuple, k)) ||
                json_string_length(json_array_get(tuple, k)) > text_max)
                return false;
    }
    return json_is_array(tuples) && json_array_size(tuples) <= most;
}

static void inventory_results(struct parcel *p, void *call, enum err e)
{
    struct file_inventory *v = call;

    if (e)
        return;
    PARCEL_BELOW(p, v->kind, INVENTORY_KINDS);
    parcel_line(p, &v->manifest_kind);
    PARCEL_NUMBER(p, v->dropped);
    parcel_text(p, &v->tool);
    parcel_text(p, &v->frozen);
    parcel_text_or_null(p, &v->source);
    parcel_json(p, &v->items);
    parcel_json(p, &v->links);
    parcel_json(p, &v->platforms);
    parcel_json(p, &v->blobs);
    parcel_json(p, &v->foreign_layers);
    parcel_json(p, &v->doubtful_layers);
    parcel_require(p, json_is_object(v->platforms) && json_object_size(v->platforms) <= LINKS_MAX);
    parcel_require(p, json_is_object(v->blobs) && json_object_size(v->blobs) <= INVENTORY_BLOBS_MAX);
    parcel_require(p, strlen(v->tool) <= INVENTORY_TOOL_MAX && utf8_valid(v->tool, strlen(v->tool)));
    parcel_require(p, strlen(v->frozen) <= INVENTORY_TOOL_MAX && utf8_valid(v->frozen, strlen(v->frozen)));
    parcel_require(p, tuples_valid(v->items, ITEMS_MAX, 3, INVENTORY_DESCRIPTION_MAX));
    parcel_require(p, tuples_valid(v->links, LINKS_MAX, 2, TEXT_MAX));
}

static const struct sandbox_job inventory_job = {
    .name = "inventory",
    .call_size = sizeof(struct file_inventory),
    .result_most = MIB(128),
    .arguments = inventory_arguments,
    .run = inventory_run,
    .results = inventory_results,
};

enum err file_inventory_read(struct file_inventory *v, struct why *why)
{
    if (v->is_scan)
        v->format = v->repo = v->path = "";
    const struct sandbox_order order = { .repo = v->repo,
                                         .file = v->path,
                                         .arena = v->arena,
                                         .share = v->is_scan ? MEMORY_UPLOADS : MEMORY_NONE,
                                         .input_bytes = v->size,
                                         .blame = ERR_BAD_REQUEST };

    return sandbox_run(&inventory_job, v, &order, why);
}
