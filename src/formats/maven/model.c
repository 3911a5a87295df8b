/* SPDX-License-Identifier: Apache-2.0 */
/* How maven repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * maven-metadata.xml is computed from the rows, except for the list of a group's plugins. The jar of each
 * plugin has the same facts in its descriptor. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/clients.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"
#include "src/formats/maven/version.h"

#define DESCRIPTOR "META-INF/maven/plugin.xml"
#define DESCRIPTOR_MAX MIB(16)

static bool plan(struct rebuild *r)
{
    const char *group = rebuild_between(r, ".maven/plugins/", ".xml");

    if (group)
        r->plan = (struct rebuild_plan){ group,
                                         { group },
                                         "prefixes of plugins that have no jar in this repository" };
    return group || r->lost.hidden; /* a checksum that waits for its file is dropped */
}

/* --- a plugin's jar --- */

struct descriptor {
    struct arena *arena;
    struct maven_plugin plugin;
};

static void on_element(void *arg, const char *path, const char *text)
{
    struct descriptor *d = arg;

    if (strcmp(path, "plugin/name") == 0)
        d->plugin.name = arena_strdup(d->arena, text);
    else if (strcmp(path, "plugin/goalPrefix") == 0)
        d->plugin.prefix = arena_strdup(d->arena, text);
    else if (strcmp(path, "plugin/artifactId") == 0)
        d->plugin.artifact_id = arena_strdup(d->arena, text);
}

static enum err jar_inspect(struct upload *u, int fd, struct why *why)
{
    struct descriptor *d = arena_alloc(&u->arena, sizeof *d);
    const struct xml_reader reader = { NULL, on_element, d, MIB(1), XML_LENIENT };
    struct buf text;

    d->arena = &u->arena;
    buf_init(&text, DESCRIPTOR_MAX);
    enum err e = archive_find(fd, ARCHIVE_ZIP, NULL, archive_is_exactly, (char *)DESCRIPTOR, &text, why);
    if (!e)
        e = xml_read(text.data, text.length, &reader, why);
    buf_free(&text);
    if (!e && d->plugin.prefix && d->plugin.artifact_id) {
        u->format = &d->plugin;
        u->document = maven_plugins_path(&u->arena, u->path);
    }
    return e == ERR_NOT_FOUND || e == ERR_BAD_REQUEST ? OK : e; /* most jars are not plugins */
}

static void jar_from_inspect(struct parcel *p, struct upload *u)
{
    if (u->document)
        maven_plugin_parcel(p, upload_format(u, sizeof(struct maven_plugin)));
}

static enum err plugin_add(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    struct maven_metadata m;

    maven_metadata_init(&m, &u->arena);
    enum err e = data ? maven_metadata_read(&m, data, size, why) : OK;
    if (e)
        return e;
    maven_metadata_add_plugin(&m, u->format);
    maven_metadata_finish(&m);
    maven_metadata_render(&m, ret);
    return buf_err(ret);
}

/* Replays the jars at GROUP/ARTIFACT/VERSION/FILE. Deeper ones belong to other groups. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    static const struct package_document plugins = { "text/xml", MAVEN_METADATA_LIMIT, plugin_add };
    static const struct publish jar = { .inspect = jar_inspect,
                                        .from_inspect = jar_from_inspect,
                                        .document = &plugins };
    unsigned slashes = 0;

    for (const char *at = upload->path + strlen(r->plan.package); *at; at++)
        slashes += *at == '/';
    if (slashes != 3 || !text_has_suffix(upload->path, ".jar"))
        return;
    upload->kind = &jar;
    upload->path = r->plan.package;
    rebuild_add(r, upload);
}

/* --- paths --- */

static enum file_kind maven_file_kind(struct arena *a, const struct maven_path *p)
{
    const char *signed_name = text_without_suffix(a, p->name, ".asc"),
               *name = signed_name ? signed_name : p->name;
    bool is_ivy = maven_is_ivy_descriptor(a, name, p->release);

    if (strcmp(name, "maven-metadata.xml") == 0 ||
        (!*p->folder && strcmp(name, "archetype-catalog.xml") == 0))
        return FILE_CHANGING;
    if (p->release && maven_version_is_snapshot(p->release) && !p->timestamp)
        return FILE_CHANGING;
    if (is_ivy || text_has_suffix(name, ".pom") || text_has_suffix(name, ".module"))
        return FILE_DESCRIPTOR;
    return FILE_CODE;
}

/* The folder decides about package and version, whatever the file's name is. */
void identify_maven(struct arena *a, const char *path, struct file_identity *ret)
{
    struct maven_path p;

    maven_path_parse(a, path, &p);
    ret->package = maven_coordinates(a, &p);
    ret->version = p.release;
    ret->folder = ret->package && p.release ? arena_printf(a, "%s/%s", p.home, p.release) : NULL;
    ret->kind = maven_file_kind(a, &p);
    ret->is_replaceable =
        p.release ? maven_version_is_snapshot(p.release) : strcmp(path, "archetype-catalog.xml") == 0;
    ret->release_prefix = ret->folder ? arena_printf(a, "%s/", ret->folder) : NULL;
    if (p.kind != MAVEN_ARTIFACT)
        return;
    if (p.snapshot) /* each build is a release of its own */
        ret->release_prefix = arena_printf(a, "%s/%s-%s", p.folder, p.artifact, p.file_version);
    ret->group = p.group;
    ret->name = p.artifact;
    ret->classifier = p.classifier;
    ret->extension = p.extension;
    ret->is_prerelease = p.snapshot;
    ret->build = p.timestamp ? p.file_version : NULL;
    ret->built_ms = p.timestamp ? maven_timestamp_end_ms(p.timestamp) : 0;
    if (p.timestamp && !p.checksum) /* maven-metadata.xml names the newest of each classifier and extension */
        ret->alias = arena_printf(a, "the newest build of the %s%s%s", p.classifier ? p.classifier : "",
                                  p.classifier ? " " : "", p.extension);
}

const char *variant_maven(struct arena *a, const char *path)
{
    static const char *const signatures[] = { ".asc", ".sigstore", ".sigstore.json" };
    struct maven_path p;

    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++)
        if (text_has_suffix(path, signatures[i]))
            return NULL;
    maven_path_parse(a, path, &p);
    if (!p.release || maven_version_is_snapshot(p.release) || maven_file_kind(a, &p) == FILE_CHANGING)
        return NULL;
    return path; /* 1.0 and 1.0.0 are different coordinates */
}

const struct package_model maven_model = {
    .kind = MODEL_CHECKED_FILES, .linking = ".pom", .links = maven_links, .plan = plan, .uploads = uploads
};
