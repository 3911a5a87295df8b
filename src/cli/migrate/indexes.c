/* SPDX-License-Identifier: Apache-2.0 */
/* Asks both servers for the indexes that a format's client reads. The texts differ in order, dates and
 * addresses, so each is reduced to a set of facts, such as "version 1.2" or "tag latest is 1.2". */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

struct index_reader {
    const char *format;
    /* Adds the paths of the indexes that list this file of the old server to the set `paths`. */
    void (*paths)(struct arena *a, const json_t *entry, const char *path, json_t *paths);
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

static void maven_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (text_has_suffix(path, "/maven-metadata.xml"))
        set_add(paths, path);
}

static const char *element_text(struct arena *a, const char *xml, const char *start)
{
    const char *at = strstr(xml, start);

    return at ? arena_strndup(a, at + strlen(start), strcspn(at + strlen(start), "<")) : "";
}

static void maven_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    const char *versions = strstr(index->body, "<versions>");

    between(a, versions ? versions : "", "<version>", "<", "version", facts);
    between(a, index->body, "<release>", "<", "release", facts);
    for (const char *at = index->body, *end;
         (at = strstr(at, "<snapshotVersion>")) && (end = strstr(at, "</snapshotVersion>")); at = end) {
        const char *xml = arena_strndup(a, at, (size_t)(end - at)),
                   *classifier = element_text(a, xml, "<classifier>");
        set_add(facts, arena_printf(a, "snapshot %s%s%s.%s", element_text(a, xml, "<value>"),
                                    *classifier ? "-" : "", classifier, element_text(a, xml, "<extension>")));
    }
    between(a, index->body, "<prefix>", "<", "plugin prefix", facts);
}

/* --- npm --- */

static void npm_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    const char *package = npm_package_of(a, path);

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

/* --- pypi --- */

static void pypi_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    const char *project = file_package(a, entry, path);

    if (project)
        set_add(paths, arena_printf(a, "simple/%s/", project));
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

static void deb_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (patterns_match("dists/*/Packages.gz", path, 0) ||
        patterns_match("dists/*/Release", path, FNM_PATHNAME))
        set_add(paths, path);
}

static void deb_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    if (*stanza_field(a, index->body, "Date")) { /* a Release */
        set_add(facts, arena_printf(a, "Origin '%s'", stanza_field(a, index->body, "Origin")));
        set_add(facts, arena_printf(a, "Label '%s'", stanza_field(a, index->body, "Label")));
    }
    for (const char *stanza = index->body; stanza; stanza = stanza_next(stanza))
        if (*stanza_field(a, stanza, "Package"))
            set_add(facts,
                    arena_printf(a, "%s %s with SHA-256 %s", stanza_field(a, stanza, "Package"),
                                 stanza_field(a, stanza, "Version"), stanza_field(a, stanza, "SHA256")));
}

static void cran_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (text_has_suffix(path, "/PACKAGES.gz"))
        set_add(paths, path);
}

static void cran_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    for (const char *stanza = index->body; stanza; stanza = stanza_next(stanza))
        if (*stanza_field(a, stanza, "Package"))
            set_add(facts, arena_printf(a, "%s %s", stanza_field(a, stanza, "Package"),
                                        stanza_field(a, stanza, "Version")));
}

/* --- helm, go --- */

static void helm_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    set_add(paths, "index.yaml");
}

static void helm_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    between(a, index->body, "digest:", "\r\n\"',", "chart with the digest", facts);
    between(a, index->body, "\"digest\":", "\"", "chart with the digest", facts);
}

static void go_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    const char *end = strstr(path, "/@v/");

    if (end)
        set_add(paths, arena_printf(a, "%.*s/@v/list", (int)(end - path), path));
}

static void go_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    between(a, arena_printf(a, "\n%s", index->body), "\nv", " \r\n", "version", facts);
}

/* --- rpm, conda --- */

static void rpm_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (patterns_match("repodata/repomd.xml */repodata/repomd.xml", path, 0))
        set_add(paths, path);
}

/* The list of packages that a repomd.xml names, or NULL. */
static const char *rpm_primary_path(struct arena *a, const char *path, const char *repomd)
{
    const char *data = strstr(repomd, "type=\"primary\""), *href = data ? strstr(data, "href=\"") : NULL;

    if (!href)
        return NULL;
    href += strlen("href=\"");
    return arena_printf(a, "%.*s%.*s", (int)(strlen(path) - strlen("repodata/repomd.xml")), path,
                        (int)strcspn(href, "\""), href);
}

static void rpm_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    for (const char *at = index->body, *end;
         (at = strstr(at, "<package ")) && (end = strstr(at, "</package>")); at = end) {
        const char *xml = arena_strndup(a, at, (size_t)(end - at)), *release = strstr(xml, " rel=\"");
        release = release ? release + strlen(" rel=\"") : "";
        const char *package =
            arena_printf(a, "%s.%s, release %.*s of", element_text(a, xml, "<name>"),
                         element_text(a, xml, "<arch>"), (int)strcspn(release, "\""), release);
        between(a, element_text(a, xml, "<version"), " ver=", "\"", package, facts);
    }
}

static void conda_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (text_has_suffix(path, "/repodata.json"))
        set_add(paths, path);
}

static void conda_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    json_t *document = answer_json(a, index), *record;
    const char *name;

    json_object_foreach (json_object_get(document, "packages"), name, record)
        set_add(facts, arena_printf(a, "file %s", name));
    json_object_foreach (json_object_get(document, "packages.conda"), name, record)
        set_add(facts, arena_printf(a, "file %s", name));
}

/* --- apk --- */

static void apk_paths(struct arena *a, const json_t *entry, const char *path, json_t *paths)
{
    if (text_has_suffix(path, "/APKINDEX.tar.gz"))
        set_add(paths, path);
}

/* The body is a tar, so it has NUL bytes. Every entry has its version after its name. */
static void apk_facts(struct arena *a, const struct answer *index, json_t *facts)
{
    const char *package = "", *end = index->body + index->size;

    for (const char *line = index->body; line < end; line += strcspn(line, "\n") + 1) {
        if (strncmp(line, "P:", 2) == 0)
            package = arena_strndup(a, line + 2, strcspn(line + 2, "\n"));
        else if (strncmp(line, "V:", 2) == 0)
            set_add(facts, arena_printf(a, "%s %.*s", package, (int)strcspn(line + 2, "\n"), line + 2));
    }
}

/* --- comparing --- */

static const struct index_reader readers[] = {
    { "maven", maven_paths, maven_facts }, { "gradle", maven_paths, maven_facts },
    { "npm", npm_paths, npm_facts },       { "pypi", pypi_paths, pypi_facts },
    { "deb", deb_paths, deb_facts },       { "helm", helm_paths, helm_facts },
    { "go", go_paths, go_facts },          { "rpm", rpm_paths, rpm_facts },
    { "conda", conda_paths, conda_facts }, { "cran", cran_paths, cran_facts },
    { "apk", apk_paths, apk_facts },
};

static const struct index_reader *reader_of(const json_t *entry)
{
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++)
        if (entry_is(entry, readers[i].format))
            return &readers[i];
    return NULL;
}

static struct answer index_get(struct migration *m, struct arena *a, const json_t *entry, const char *path,
                               client_ask *server)
{
    struct answer r = server(m, a, entry, NULL, path);
    const char *primary =
        entry_is(entry, "rpm") && r.status == 200 ? rpm_primary_path(a, path, r.body) : NULL;

    if (primary)
        return answer_unpacked(a, server(m, a, entry, NULL, primary));
    return text_has_suffix(path, ".gz") ? answer_unpacked(a, r) : r;
}

static void index_verify(struct migration *m, struct arena *a, const struct index_reader *reader,
                         const json_t *entry, const char *path)
{
    json_t *wanted = json_in(a, json_object()), *found = json_in(a, json_object()), *value;
    const char *repo = json_get_text(entry, "name"), *fact;
    struct answer old = index_get(m, a, entry, path, old_client_ask);
    bool is_hosted = entry_kind(entry) == ENTRY_HOSTED;

    if (old.status != 200) {
        if (is_hosted)
            verify_differs(m, "%s/%s: the old server does not serve this index: %s", repo, path,
                           answer_error(a, &old));
        else
            verify_skips(m, "indexes that the group or proxy on the source server does not serve", 1);
        return;
    }
    struct answer ours = index_get(m, a, entry, path, our_client_ask);
    m->compared++;
    reader->facts(a, &old, wanted);
    if (ours.status != 200) {
        if (json_object_size(wanted))
            verify_differs(m, "%s/%s: the index is not served here: %s", repo, path, answer_error(a, &ours));
        return;
    }
    reader->facts(a, &ours, found);
    json_object_foreach (wanted, fact, value)
        if (json_object_del(found, fact) != 0)
            verify_differs(m, "%s/%s: the index here lacks: %s", repo, path, fact);
    /* Upstream may be ahead of the old cache. Our Debian indexes repeat the packages for all
     * architectures. */
    if (is_hosted && !entry_is(entry, "deb"))
        json_object_foreach (found, fact, value)
            verify_differs(m, "%s/%s: only the index here has: %s", repo, path, fact);
}

void indexes_add(struct arena *a, const json_t *entry, const char *path, json_t *indexes)
{
    const struct index_reader *reader = reader_of(entry);

    if (reader)
        reader->paths(a, entry, path, indexes);
}

void indexes_verify(struct migration *m, const json_t *entry, json_t *indexes)
{
    const struct index_reader *reader = reader_of(entry);
    const char *path;
    struct arena a;
    json_t *value;

    if (!reader)
        return;
    arena_init(&a);
    json_object_foreach (indexes, path, value) {
        index_verify(m, &a, reader, entry, path);
        arena_reset(&a);
    }
    arena_release(&a);
}
