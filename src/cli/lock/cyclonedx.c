/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the package URLs of a CycloneDX SBOM in JSON. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/format.h"
#include "src/cli/lock/lock.h"

/* Returns NULL if the qualifier is missing, or is not text. */
static const char *qualifier_of(struct arena *a, const char *purl, const char *name)
{
    const char *mark = strchr(purl, '?');
    const char *value = mark ? query_get(a, arena_strndup(a, mark + 1, strcspn(mark + 1, "#")), name) : NULL;

    return value && *value && utf8_valid(value, strlen(value)) ? value : NULL;
}

/* A type is the file's extension, except for those that only say how a JAR is built. */
static const char *maven_file_of(struct arena *a, const char *purl, const struct lock_entry *entry)
{
    const char *type = qualifier_of(a, purl, "type"), *classifier = qualifier_of(a, purl, "classifier");
    const char *colon = strchr(entry->package, ':');

    if (!type || strstr(" bundle ejb maven-plugin test-jar ", arena_printf(a, " %s ", type)))
        type = "jar";
    return arena_printf(a, "%s-%s%s%s.%s", colon ? colon + 1 : entry->package, entry->version,
                        classifier ? "-" : "", classifier ? classifier : "", type);
}

static const char *file_of(struct arena *a, const char *purl, const struct lock_entry *entry)
{
    const char *platform = qualifier_of(a, purl, "platform");

    if (strcmp(entry->format, "maven") == 0)
        return maven_file_of(a, purl, entry);
    if (strcmp(entry->format, "gem") == 0 && platform && strcmp(platform, "ruby") != 0)
        return arena_printf(a, "%s-%s-%s.gem", entry->package, entry->version, platform);
    return qualifier_of(a, purl, "file_name");
}

static const char *sha256_of(const json_t *component)
{
    const json_t *hash;
    size_t i;

    json_array_foreach (json_object_get(component, "hashes"), i, hash)
        if (strcmp(json_get_text(hash, "alg"), "SHA-256") == 0)
            return lock_sha256_of(json_get_text(hash, "content"));
    return NULL;
}

/* npm's tools copy the lock file's `resolved` there. Others use it for a project's download page. */
static const char *distribution_of(const json_t *component)
{
    const json_t *reference;
    size_t i;

    json_array_foreach (json_object_get(component, "externalReferences"), i, reference)
        if (strcmp(json_get_text(reference, "type"), "distribution") == 0)
            return json_string_at(reference, "url");
    return NULL;
}

static void version_add(struct lock_file *lock, const json_t *component, const json_t *subject)
{
    struct arena *a = lock->arena;
    const char *purl = json_get_text(component, "purl");
    const char *repository = qualifier_of(a, purl, "repository_url");
    const char *download = qualifier_of(a, purl, "download_url");
    struct lock_entry entry = { .format = json_get_text(subject, "format"),
                                .package = json_get_text(subject, "package"),
                                .version = json_get_text(subject, "versions"),
                                .sha256 = sha256_of(component) };

    if (strcmp(entry.format, "npm") == 0 && !repository) {
        lock_npm_add(lock, entry.package, entry.version, download ? download : distribution_of(component));
        return;
    }
    if (repository && !url_after_scheme(repository))
        repository = arena_printf(a, "https://%s", repository);
    if (repository)
        entry.registry = repository;
    else if (qualifier_of(a, purl, "vcs_url"))
        entry.source = LOCK_GIT;
    else if (download)
        entry.source = lock_source_of(download);
    entry.file = file_of(a, purl, &entry);
    lock_add(lock, entry);
}

/* Files, operating systems and the like have no package URL, and are no packages. */
static void component_add(struct lock_file *lock, const json_t *component)
{
    const char *purl = json_get_text(component, "purl"), *type = json_get_text(component, "type");
    json_t *subject;
    struct why why;

    if (format_purl_subject(lock->arena, purl, &subject, &why) == OK &&
        strcmp(json_get_text(subject, "versions"), "*") != 0)
        version_add(lock, component, subject);
    else if (*purl || strcmp(type, "library") == 0 || strcmp(type, "framework") == 0)
        lock_add(lock, (struct lock_entry){ LOCK_UNSUPPORTED, "", json_get_text(component, "name"),
                                            json_get_text(component, "version") });
}

/* NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the depth */
static void components_add(struct lock_file *lock, const json_t *parent)
{
    const json_t *component;
    size_t i;

    json_array_foreach (json_object_get(parent, "components"), i, component) {
        component_add(lock, component);
        components_add(lock, component);
    }
}

enum err lock_cyclonedx_read(struct lock_file *lock, const char *text, struct why *why)
{
    const json_t *document;
    enum err e = lock_json_read(lock->arena, text, &document, why);

    if (e != OK)
        return e;
    if (strcmp(json_get_text(document, "bomFormat"), "CycloneDX") != 0)
        return fail(why, ERR_BAD_REQUEST, "'bomFormat' is not CycloneDX");
    if (!json_is_array(json_object_get(document, "components")))
        return fail(why, ERR_BAD_REQUEST, "it has no list of 'components'");
    meta_set_formats(format_rules); /* for the spelling of names */
    components_add(lock, document);
    return OK;
}
