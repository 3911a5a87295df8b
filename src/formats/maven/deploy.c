/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a release that arrives in several uploads is complete, and so gets listed
 * (pantera/meta/artifacts/completion.h).
 *
 * Maven and Gradle send maven-metadata.xml after the files, so their releases wait for that document. Scripts
 * and other clients may never send it, so their releases are complete as soon as a build could use them.
 *
 *   a file                     maven_file_describe says whether it is usable, and whether more follows
 *   an artifact's metadata     maven_releases_finish completes the open releases that it lists
 *   a snapshot's metadata      maven_build_finish completes the build that it names */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry/completion.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/version.h"

enum { OPEN_DEPLOYS_MAX = 32 };

bool maven_client_sends_metadata(const struct http_request *req)
{
    return req && agent_has(req, AGENT_UPLOADS_METADATA_LAST);
}

/* Completes the release to which a file at `path` belongs. */
static void release_finish(struct upload *u, struct worker *w, const struct repo *repo, const char *path)
{
    if (!registry_release_is_complete(w->registry, repo, path))
        upload_finish(u, file_identify(&u->arena, repo->type, path).release_prefix);
}

/* --- files --- */

static bool is_supplement(const struct maven_path *p)
{
    static const char *const suffixes[] = { ".asc",      ".sig",       ".sigstore", ".sigstore.json",
                                            ".cdx.json", ".spdx.json", ".module",   ".buildinfo" };
    static const char *const classifiers[] = { "sources", "javadoc", "tests", "test-sources" };

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (text_has_suffix(p->name, suffixes[i]))
            return true;
    for (size_t i = 0; p->classifier && i < sizeof classifiers / sizeof *classifiers; i++)
        if (strcmp(p->classifier, classifiers[i]) == 0)
            return true;
    return false;
}

bool maven_is_pom(const struct maven_path *p)
{
    return p->kind == MAVEN_ARTIFACT && !p->checksum && !p->classifier && strcmp(p->extension, "pom") == 0;
}

/* Gradle also publishes Ivy modules, which have no metadata. The descriptor is then the last file, and the
 * group's folder usually has dots. A snapshot without timestamps has no builds that its metadata
 * could finish. */
static bool metadata_follows(struct arena *a, const struct maven_path *p)
{
    if (p->kind != MAVEN_ARTIFACT || strchr(maven_parent(a, p->home), '.'))
        return false;
    return !p->snapshot || p->timestamp;
}

void maven_file_describe(struct upload *u, struct worker *w, const struct repo *repo,
                         const struct maven_deployed_file *file)
{
    const struct maven_path *p = file->path;
    bool is_usable = maven_is_pom(p) ? file->pom_stands_alone : !is_supplement(p);

    u->part = is_usable ? PART_MAIN : PART_SUPPLEMENT;
    u->continues = file->client_sends_metadata && metadata_follows(&u->arena, p);
    if (is_usable && !u->continues) /* also if the file is already stored, and so does not arrive again */
        release_finish(u, w, repo, u->path);
}

/* --- metadata --- */

/* A client adds its own version to the end of the list, and calls it the release. */
static bool is_deployed_version(struct arena *a, const char *metadata, const char *listed,
                                const char *version)
{
    return !strstr(listed + 1, "<version>") ||
           strstr(metadata, arena_printf(a, "<release>%s</release>", version));
}

/* The document can have thousands of versions, so it is searched for the few open ones instead of being
 * parsed. A stale copy can list a version whose deploy broke off, which then must have a usable file. */
void maven_releases_finish(struct upload *u, struct worker *w, const struct repo *repo, const char *folder)
{
    struct incomplete_release open[OPEN_DEPLOYS_MAX];
    unsigned count =
        registry_incomplete_releases(w->registry, &u->arena, repo, folder, OPEN_DEPLOYS_MAX, open);
    const char *metadata = upload_text(u, "");
    const char *versions = count ? strstr(metadata, "<versions>") : NULL;

    for (unsigned i = 0; versions && i < count; i++) {
        const char *version = open[i].version;
        const char *listed = strstr(versions, arena_printf(&u->arena, "<version>%s</version>", version));
        if (listed && (open[i].has_content || is_deployed_version(&u->arena, metadata, listed, version)))
            upload_finish(u, open[i].prefix);
    }
}

void maven_build_finish(struct upload *u, struct worker *w, const struct repo *repo, const char *folder,
                        const char *build)
{
    struct arena *a = &u->arena;
    const char *base = text_without_suffix(a, path_file_name(folder), "SNAPSHOT");

    if (!base)
        return;
    const char *artifact = path_file_name(maven_parent(a, folder));
    release_finish(u, w, repo, arena_printf(a, "%s/%s-%s%s.pom", folder, artifact, base, build));
}
