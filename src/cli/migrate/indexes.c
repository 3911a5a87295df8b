/* SPDX-License-Identifier: Apache-2.0 */
/* Asks both servers for the indexes that a format's client reads. The texts differ in order, dates and
 * addresses, so each is reduced to a set of facts, such as "version 1.2" or "tag latest is 1.2". */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

struct index_reader {
    const char *format;
    /* Adds the paths of the indexes that list this file of the old server to the set `paths`. */
    void (*paths)(struct arena *a, const json_t *file, json_t *paths);
    void (*facts)(struct arena *a, const struct answer *index, json_t *facts);
};

static void set_add(json_t *set, const char *text)
{
    json_object_set_new(set, text, json_true());
}

/* Adds "LABEL TEXT" for each text between `start` and the next of the characters `ends`. */
static void between(struct arena *a, const char *text, const char *start, const char *ends, const char *label,
                    json_t *facts)
{
    while ((text = strstr(text, start))) {
        text += strlen(start);
        text += strspn(text, " \"'");
        set_add(facts, arena_printf(a, "%s %.*s", label, (int)strcspn(text, ends), text));
    }
}

/* --- maven --- */

static void maven_paths(struct arena *a, const json_t *file, json_t *paths)
{
    if (text_has_suffix(json_get_text(file, "path"), "/maven-metadata.xml"))
        set_add(paths, json_get_text(file, "path"));
}

static void maven_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    const char *versions = strstr(index->body, "<versions>");

    between(a, versions ? versions : "", "<version>", "<", "version", facts);
    between(a, index->body, "<value>", "<", "snapshot", facts);
    between(a, index->body, "<prefix>", "<", "plugin prefix", facts);
}

/* --- npm --- */

static void npm_paths(struct arena *a, const json_t *file, json_t *paths)
{
    const char *package = npm_package_of(a, json_get_text(file, "path"));

    if (package)
        set_add(paths, package);
}

static void npm_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    json_t *document = answer_json(a, index), *value;
    const char *key;

    json_object_foreach (json_object_get(document, "versions"), key, value) {
        set_add(facts, arena_printf(a, "version %s", key));
        if (*json_get_text(value, "deprecated"))
            set_add(facts, arena_printf(a, "deprecation of %s", key));
    }
    json_object_foreach (json_object_get(document, "dist-tags"), key, value)
        if (json_is_string(value))
            set_add(facts, arena_printf(a, "tag %s at %s", key, json_string_value(value)));
}

/* --- pypi: both servers keep a file in PROJECT/VERSION/ --- */

static void pypi_paths(struct arena *a, const json_t *file, json_t *paths)
{
    const char *path = json_get_text(file, "path");

    if (file_is_generated(migrated_format("pypi"), path))
        return;
    path += strncmp(path, "packages/", 9) == 0 ? 9 : 0;
    const char *project = text_lower(a, arena_strndup(a, path, strcspn(path, "/")));
    set_add(paths,
            arena_printf(a, "simple/%s/", text_replace(a, text_replace(a, project, "_", "-"), ".", "-")));
}

static void pypi_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    for (const char *link = index->body; (link = strstr(link, "<a ")); link++) {
        const char *end = strstr(link, "</a>"), *name = end;
        if (!end)
            return;
        while (name > link && name[-1] != '>')
            name--;
        set_add(facts, arena_printf(a, "file %.*s", (int)(end - name), name));
        if (memmem(link, (size_t)(name - link), "data-yanked", 11))
            set_add(facts, arena_printf(a, "yanking of %.*s", (int)(end - name), name));
    }
}

/* --- deb --- */

const char *stanza_next(const char *stanza)
{
    const char *end = strstr(stanza, "\n\n");

    end = end ? end + strspn(end, "\n") : "";
    return *end ? end : NULL;
}

const char *stanza_field(struct arena *a, const char *stanza, const char *field)
{
    size_t n = strlen(field);

    for (const char *line = stanza; *line && *line != '\n';) {
        size_t length = strcspn(line, "\n");
        if (strncmp(line, field, n) == 0 && strncmp(line + n, ": ", 2) == 0)
            return arena_strndup(a, line + n + 2, length - n - 2);
        line += length + (line[length] == '\n');
    }
    return "";
}

static void deb_paths(struct arena *a, const json_t *file, json_t *paths)
{
    const char *path = json_get_text(file, "path");

    if (strncmp(path, "dists/", 6) == 0 && text_has_suffix(path, "/Packages.gz"))
        set_add(paths, path);
}

static void deb_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    for (const char *stanza = index->body; stanza; stanza = stanza_next(stanza))
        if (*stanza_field(a, stanza, "Package"))
            set_add(facts,
                    arena_printf(a, "%s %s with SHA-256 %s", stanza_field(a, stanza, "Package"),
                                 stanza_field(a, stanza, "Version"), stanza_field(a, stanza, "SHA256")));
}

/* --- helm, go --- */

static void helm_paths(struct arena *a, const json_t *file, json_t *paths)
{
    set_add(paths, "index.yaml");
}

static void helm_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    between(a, index->body, "digest:", "\r\n\"',", "chart with the digest", facts);
    between(a, index->body, "\"digest\":", "\"", "chart with the digest", facts);
}

static void go_paths(struct arena *a, const json_t *file, json_t *paths)
{
    const char *path = json_get_text(file, "path"), *end = strstr(path, "/@v/");

    if (end)
        set_add(paths, arena_printf(a, "%.*s/@v/list", (int)(end - path), path));
}

static void go_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    between(a, arena_printf(a, "\n%s", index->body), "\nv", " \r\n", "version", facts);
}

/* --- comparing --- */

static const struct index_reader readers[] = {
    { "maven", maven_paths, maven_facts }, { "gradle", maven_paths, maven_facts },
    { "npm", npm_paths, npm_facts },       { "pypi", pypi_paths, pypi_facts },
    { "deb", deb_paths, deb_facts },       { "helm", helm_paths, helm_facts },
    { "go", go_paths, go_facts },
};

static void index_verify(struct migration *m, struct arena *a, const struct index_reader *reader,
                         const json_t *entry, const char *path)
{
    const char *repo = json_get_text(entry, "name"), *encoded = percent_encode(a, path, true), *fact;
    const char *old_url = arena_printf(a, "%s%s", m->server->client_url(m, a, entry), encoded);
    const char *our_url =
        arena_printf(a, "%s/%s/%s", import_repo_url(m->cli), percent_encode(a, repo, false), encoded);
    struct answer old =
        ask(m->cli, a, (struct question){ .url = old_url, .authorization = m->authorization });
    struct answer ours = ask(m->cli, a, (struct question){ .url = our_url, .ours = true });
    json_t *wanted = json_in(a, json_object()), *found = json_in(a, json_object()), *value;

    if (text_has_suffix(path, ".gz")) {
        old = answer_unpacked(a, old);
        ours = answer_unpacked(a, ours);
    }
    if (old.status != 200) {
        migration_fail(m, "%s: %s", old_url, answer_error(a, &old));
        return;
    }
    reader->facts(a, &old, wanted);
    if (ours.status != 200 && json_object_size(wanted)) {
        migration_fail(m, "%s/%s: the index is not served here: %s", repo, path, answer_error(a, &ours));
        return;
    }
    reader->facts(a, &ours, found);
    json_object_foreach (wanted, fact, value)
        if (!json_object_get(found, fact))
            migration_fail(m, "%s/%s: the index here lacks: %s", repo, path, fact);
}

int64_t indexes_verify(struct migration *m, const json_t *entry, const json_t *files)
{
    const struct index_reader *reader = NULL;
    json_t *paths = json_object(), *value;
    const char *path;
    struct arena a;
    size_t i;

    for (i = 0; i < sizeof readers / sizeof *readers; i++)
        reader = entry_is(entry, readers[i].format) ? &readers[i] : reader;
    arena_init(&a);
    for (i = 0; reader && i < json_array_size(files); i++) {
        reader->paths(&a, json_array_get(files, i), paths);
        arena_reset(&a);
    }
    json_object_foreach (paths, path, value) {
        index_verify(m, &a, reader, entry, path);
        arena_reset(&a);
    }
    int64_t count = (int64_t)json_object_size(paths);
    json_decref(paths);
    arena_release(&a);
    return count;
}
