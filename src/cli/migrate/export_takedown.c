/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the cached files that their upstream has taken down. A proxy keeps them for lock files, but clients
 * no longer choose them. A hosted repository lists every file that it has, so it would offer them again.
 *
 * Where clients find every file in its package's index, that index decides, because some upstreams keep
 * serving a file that they no longer list. Other indexes can be incomplete, as Maven's and Go's are, or
 * describe a whole repository. For those formats, the server asks the upstream for the file. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/export.h"

enum { UNANSWERED_MAX = 5 }; /* Each question to an upstream that is down can take until its timeout. */

static void name_add(struct arena *a, json_t *names, const char *name)
{
    json_object_set_new(names, text_lower(a, name), json_true());
}

static void npm_names(struct arena *a, const char *package, const struct answer *index, json_t *names)
{
    json_t *versions = json_object_get(answer_json(a, index), "versions"), *value;
    const char *version;

    json_object_foreach (versions, version, value)
        name_add(a, names, arena_printf(a, "%s-%s.tgz", path_file_name(package), version));
}

static void pypi_names(struct arena *a, const char *package, const struct answer *index, json_t *names)
{
    const json_t *files = json_object_get(answer_json(a, index), "files"), *file;
    size_t i;

    json_array_foreach (files, i, file)
        name_add(a, names, json_get_text(file, "filename"));
}

static void cargo_names(struct arena *a, const char *package, const struct answer *index, json_t *names)
{
    for (char *rest = arena_strdup(a, index->body), *line; (line = strsep(&rest, "\n"));) {
        const json_t *release = json_in(a, json_read_foreign(line, strlen(line), 0, NULL));
        name_add(a, names, arena_printf(a, "%s-%s.crate", package, json_get_text(release, "vers")));
    }
}

static void gem_names(struct arena *a, const char *package, const struct answer *index, json_t *names)
{
    for (char *rest = arena_strdup(a, index->body), *line; (line = strsep(&rest, "\n"));)
        name_add(a, names, arena_printf(a, "%s-%.*s.gem", package, (int)strcspn(line, " "), line));
}

static const struct complete_index {
    const char *format, *files; /* the patterns of the files that it lists */
    const char *accept;
    void (*names)(struct arena *a, const char *package, const struct answer *index, json_t *names);
} complete_indexes[] = {
    { "npm", "*.tgz", "Accept: application/vnd.npm.install-v1+json", npm_names },
    { "pypi", "*.whl *.tar.gz *.tar.bz2 *.zip", "Accept: application/vnd.pypi.simple.v1+json", pypi_names },
    { "cargo", "*.crate", NULL, cargo_names },
    { "gem", "*.gem", NULL, gem_names },
};

static const struct complete_index *index_of(const struct format *format, const char *path)
{
    for (size_t i = 0; i < sizeof complete_indexes / sizeof *complete_indexes; i++)
        if (strcmp(complete_indexes[i].format, format->name) == 0 &&
            patterns_match(complete_indexes[i].files, path, 0))
            return &complete_indexes[i];
    return NULL;
}

/* The address can be a guess, and any other server also answers 404. */
static bool is_repository_port(struct export_run *x)
{
    const char *url = arena_printf(&x->arena, "%s/.ready", import_repo_url(x->m.cli));

    return ask(x->m.cli, &x->arena, (struct question){ .url = url, .ours = true }).status == 200;
}

/* Returns a new set of the file names in the package's index, or JSON's null if that cannot be read. */
static json_t *names_read(struct export_run *x, const struct complete_index *index, const char *package)
{
    struct arena *a = &x->arena;
    const char *url =
        arena_printf(a, "%s%s", import_repo_url(x->m.cli), format_index(a, index->format, x->repo, package));
    struct answer r =
        ask(x->m.cli, a, (struct question){ .url = url, .ours = true, .header = index->accept });
    json_t *names = json_object();

    if (r.is_stale)
        json_object_set_new(x->stale_indexes, package, json_true());
    if (r.status == 200)
        index->names(a, package, &r, names);
    if (json_object_size(names) || (r.status == 404 && is_repository_port(x)))
        return names;
    json_decref(names);
    return json_null();
}

static bool is_unlisted(struct export_run *x, const struct complete_index *index, const char *package,
                        const char *name)
{
    if (!json_object_get(x->listed_names, package))
        json_object_set_new(x->listed_names, package, names_read(x, index, package));
    const json_t *names = json_object_get(x->listed_names, package);
    if (!json_is_null(names) && !json_object_get(names, text_lower(&x->arena, name)))
        return true;
    x->unchecked += json_is_null(names) || json_object_get(x->stale_indexes, package);
    return false;
}

static bool is_removed(struct export_run *x, const char *path)
{
    struct arena *a = &x->arena;

    if (x->unanswered >= UNANSWERED_MAX) {
        x->unchecked++;
        return false;
    }
    struct answer r = api_ask(x->m.cli, a, "GET",
                              arena_printf(a, "/repositories/%s/artifact?upstream=true&path=%s",
                                           percent_encode(a, x->repo, false), percent_encode(a, path, false)),
                              NULL);
    const char *state = json_get_text(answer_json(a, &r), "upstream");
    bool is_unknown = !*state || strcmp(state, "unknown") == 0;
    x->unchecked += is_unknown;
    x->unanswered = is_unknown ? x->unanswered + 1 : 0;
    return strcmp(state, "removed") == 0;
}

/* Builds read the descriptors of versions that they do not choose. True if the file is one, and does not make
 * its version installable, as a parent POM would. */
static bool is_mere_descriptor(struct export_run *x, const struct format *format, const struct exported *e,
                               const struct file_identity *file)
{
    if (file->kind != FILE_DESCRIPTOR)
        return false;
    if (!format->rules.descriptor_is_package)
        return file->completed_by != NULL;
    struct answer r = ask(x->m.cli, &x->arena, (struct question){ .url = e->url, .ours = true });
    return r.status == 200 && !format->rules.descriptor_is_package(e->stored, r.body, r.size);
}

/* A folder has the normal form of a name, but a crate's index has the spelling of the file's name. */
static const char *package_spelled(struct arena *a, const struct file_identity *file, const char *name)
{
    const char *crate = text_without_suffix(a, name, arena_printf(a, "-%s.crate", file->version));

    return crate ? crate : file->package;
}

const char *takedown_reason(struct export_run *x, const struct exported *e)
{
    enum format_caps kind;
    const struct format *format = format_of_type(x->type, &kind);
    const char *name = path_file_name(e->stored);
    struct file_identity file = { 0 };

    if (!format) /* of a newer server */
        return NULL;
    if (cli_option(x->m.cli, "no-upstream-check")) {
        x->unchecked++;
        return NULL;
    }
    if (format->rules.identify)
        format->rules.identify(&x->arena, e->stored, &file);
    const struct complete_index *index = file.package && file.version ? index_of(format, name) : NULL;
    if (index && is_unlisted(x, index, package_spelled(&x->arena, &file, name), name))
        return "its package's index no longer lists it";
    if (index || !is_removed(x, e->stored))
        return NULL;
    if (is_mere_descriptor(x, format, e, &file))
        return NULL;
    return "the upstream has removed it";
}

void takedown_gaps_say(const struct export_run *x)
{
    if (x->taken_down)
        cli_say("To export what the upstream has removed too, add --no-upstream-check.");
    if (x->unchecked && !cli_option(x->m.cli, "no-upstream-check"))
        cli_say("warning: could not check whether the upstream has removed %lld of the exported files, "
                "because the proxy is offline, or its upstream gave no clear response",
                (long long)x->unchecked);
}
