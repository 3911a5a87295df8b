/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the cached files that their upstream has taken down. A proxy keeps them for lock files, but clients
 * no longer choose them. A hosted repository lists every file that it has, so it would offer them again.
 *
 * Where clients find every file in its package's index, that index decides, because some upstreams keep
 * serving a file that they no longer list. Other indexes can be incomplete, as Maven's and Go's are, or
 * describe a whole repository. For those formats, the server asks the upstream for the file.
 *
 * Both kinds of request wait for the upstream, so they are sent in rounds of several at a time. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/export.h"

enum { UNANSWERED_MAX = 5 }; /* Each round with an upstream that is down can take until its timeout. */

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

struct candidate {
    struct exported *file;
    struct file_identity identity;
    const struct complete_index *index; /* NULL: the upstream is asked for the file itself */
    const char *package;                /* as `index` spells it */
};

struct round { /* of requests that are sent together */
    struct candidate *candidates[QUESTIONS_AT_ONCE];
    struct question questions[QUESTIONS_AT_ONCE];
    size_t count;
};

/* Returns true if the round is full. */
static bool round_add(struct round *round, struct candidate *c, const char *url, const char *header)
{
    round->candidates[round->count] = c;
    round->questions[round->count++] = (struct question){ .url = url, .ours = true, .header = header };
    return round->count == QUESTIONS_AT_ONCE;
}

/* --- by the package's index --- */

/* Returns a new set of the file names in the package's index, or JSON's null if that cannot be read. */
static json_t *names_read(struct export_run *x, const struct candidate *c, const struct answer *r)
{
    json_t *names = json_object();

    if (r->is_stale)
        json_object_set_new(x->stale_indexes, c->package, json_true());
    if (r->status == 200)
        c->index->names(&x->arena, c->package, r, names);
    if (json_object_size(names) || (r->status == 404 && is_repository_port(x)))
        return names;
    json_decref(names);
    return json_null();
}

static void index_round_run(struct export_run *x, struct round *round)
{
    struct answer answers[QUESTIONS_AT_ONCE];

    ask_together(x->m.cli, &x->arena, round->questions, round->count, answers);
    for (size_t i = 0; i < round->count; i++) {
        const struct candidate *c = round->candidates[i];
        json_object_set_new(x->listed_names, c->package, names_read(x, c, &answers[i]));
    }
    round->count = 0;
    arena_reset(&x->arena);
}

static bool is_unlisted(struct export_run *x, const struct candidate *c)
{
    const json_t *names = json_object_get(x->listed_names, c->package);

    if (!json_is_null(names) &&
        !json_object_get(names, text_lower(&x->arena, path_file_name(c->file->stored))))
        return true;
    x->unchecked += json_is_null(names) || json_object_get(x->stale_indexes, c->package);
    return false;
}

static void unlisted_find(struct export_run *x, struct candidate *list, size_t count)
{
    struct arena *a = &x->arena;
    struct round round = { 0 };

    for (struct candidate *c = list; c < list + count; c++) {
        if (!c->index || json_object_get(x->listed_names, c->package))
            continue;
        json_object_set_new(x->listed_names, c->package, json_null()); /* so that it is requested once */
        const char *url = arena_printf(a, "%s%s", import_repo_url(x->m.cli),
                                       format_index(a, c->index->format, x->repo, c->package));
        if (round_add(&round, c, url, c->index->accept))
            index_round_run(x, &round);
    }
    index_round_run(x, &round);
    for (struct candidate *c = list; c < list + count; c++)
        if (c->index && is_unlisted(x, c))
            c->file->takedown = "its package's index no longer lists it";
}

/* --- by the file itself --- */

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

static void file_round_run(struct export_run *x, const struct format *format, struct round *round)
{
    struct answer answers[QUESTIONS_AT_ONCE];
    size_t unknown = 0;

    ask_together(x->m.cli, &x->arena, round->questions, round->count, answers);
    for (size_t i = 0; i < round->count; i++) {
        const struct candidate *c = round->candidates[i];
        const char *state = json_get_text(answer_json(&x->arena, &answers[i]), "upstream");
        unknown += !*state || strcmp(state, "unknown") == 0;
        if (strcmp(state, "removed") == 0 && !is_mere_descriptor(x, format, c->file, &c->identity))
            c->file->takedown = "the upstream has removed it";
    }
    x->unchecked += (int64_t)unknown;
    x->unanswered = unknown == round->count ? x->unanswered + 1 : 0;
    round->count = 0;
    arena_reset(&x->arena);
}

static void removed_find(struct export_run *x, const struct format *format, struct candidate *list,
                         size_t count)
{
    struct arena *a = &x->arena;
    struct round round = { 0 };

    for (struct candidate *c = list; c < list + count; c++) {
        if (c->index)
            continue;
        if (x->unanswered >= UNANSWERED_MAX) {
            x->unchecked++;
            continue;
        }
        const char *url =
            arena_printf(a, "%s/api/v1/repositories/%s/artifact?upstream=true&path=%s", x->m.cli->url,
                         percent_encode(a, x->repo, false), percent_encode(a, c->file->stored, false));
        if (round_add(&round, c, url, NULL))
            file_round_run(x, format, &round);
    }
    if (round.count > 0)
        file_round_run(x, format, &round);
}

/* --- entrances --- */

/* A folder has the normal form of a name, but a crate's index has the spelling of the file's name. */
static const char *package_spelled(struct arena *a, const struct file_identity *file, const char *name)
{
    const char *crate = text_without_suffix(a, name, arena_printf(a, "-%s.crate", file->version));

    return crate ? crate : file->package;
}

static struct candidate candidate_of(struct arena *a, const struct format *format, struct exported *file)
{
    const char *name = path_file_name(file->stored);
    struct candidate c = { .file = file };

    if (format->rules.identify)
        format->rules.identify(a, file->stored, &c.identity);
    if (c.identity.package && c.identity.version)
        c.index = index_of(format, name);
    if (c.index)
        c.package = package_spelled(a, &c.identity, name);
    return c;
}

void takedowns_find(struct export_run *x, struct exported *const *files, size_t count)
{
    enum format_caps kind;
    const struct format *format = format_of_type(x->type, &kind);
    struct arena a;

    if (!format || count == 0) /* A newer server can have other formats. */
        return;
    if (cli_option(x->m.cli, "no-upstream-check")) {
        x->unchecked += (int64_t)count;
        return;
    }
    arena_init(&a);
    struct candidate *list = arena_alloc(&a, count * sizeof *list);
    for (size_t i = 0; i < count; i++)
        list[i] = candidate_of(&a, format, files[i]);
    unlisted_find(x, list, count);
    removed_find(x, format, list, count);
    arena_release(&a);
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
