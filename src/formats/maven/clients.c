/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `maven` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/clients.h"
#include "src/formats/maven/maven.h"

/* Gradle writes GROUP:ARTIFACT:VERSION[:CLASSIFIER], and Maven GROUP:ARTIFACT[:TYPE[:CLASSIFIER]]:VERSION,
 * perhaps with a scope behind it. So the version is the first part that begins like one, or else the last. */
static struct written maven_split(struct arena *a, const char *text)
{
    size_t group = strcspn(text, ":@ ");

    if (text[group] != ':')
        return notation_split(a, text);
    struct written w = notation_split(a, text + group + 1);
    w.name = arena_printf(a, "%.*s:%s", (int)group, text, w.name);
    while (w.versions && isalpha((unsigned char)*w.versions) && strchr(w.versions, ':'))
        w.versions = strchr(w.versions, ':') + 1;
    if (w.versions)
        w.versions = arena_strndup(a, w.versions, strcspn(w.versions, ":@"));
    return w;
}

const struct notation maven_notation = {
    .name_example = "org.example:lib:1.3.0",
    .range_example = "1.2.3, 1.+ or [1.2,1.4.7)",
    .split = maven_split,
    .characters = ".-_+",
    .lowest = "-alpha",
    .intervals = true,
};

/* Replaces a value "${name}" by the property, if the file defines it before. */
static const char *resolved(struct package_contents *c, const char *value)
{
    size_t n = strlen(value);

    if (strncmp(value, "${", 2) != 0 || value[n - 1] != '}')
        return value;
    const char *defined = json_get_text(c->element, value);
    return *defined ? defined : value;
}

#define MANAGED "project/dependencyManagement/dependencies/dependency"
#define RELOCATION "project/distributionManagement/relocation"

/* Ends an element with coordinates, and passes them to `add` if they are needed. */
static void dependency_close(struct package_contents *c, bool is_needed,
                             void (*add)(struct package_contents *c, const char *name, const char *versions))
{
    static const char *const fields[] = { "groupId", "artifactId", "version", "scope" };
    const char *group = resolved(c, json_get_text(c->element, "groupId")),
               *artifact = resolved(c, json_get_text(c->element, "artifactId"));

    if (*group && *artifact && is_needed)
        add(c, arena_printf(&c->arena, "%s:%s", group, artifact),
            resolved(c, json_get_text(c->element, "version")));
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        json_object_del(c->element, fields[i]);
}

static bool has_scope(const struct package_contents *c, const char *scope)
{
    return strcmp(json_get_text(c->element, "scope"), scope) == 0;
}

/* A relocation needs its target, and names only the coordinates that change. */
static void relocation_close(struct package_contents *c)
{
    static const char *const fields[] = { "groupId", "artifactId", "version" };

    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        if (!json_object_get(c->element, fields[i]))
            json_object_set(c->element, fields[i],
                            json_object_get(c->element, arena_printf(&c->arena, "${project.%s}", fields[i])));
    dependency_close(c, c->wants_parents, contents_depend);
}

/* Dependencies of tests do not reach the package's users. */
static void pom_close(void *arg, const char *path, const char *text)
{
    struct package_contents *c = arg;
    const char *name = path_file_name(path);

    if (fnmatch("project/parent/*", path, FNM_PATHNAME) == 0)
        json_object_set_new(c->element, name, json_string(text)); /* and a property, below */
    if (fnmatch("project/dependencies/dependency/*", path, FNM_PATHNAME) == 0 ||
        fnmatch(MANAGED "/*", path, FNM_PATHNAME) == 0 || fnmatch(RELOCATION "/*", path, FNM_PATHNAME) == 0)
        json_object_set_new(c->element, name, json_string(text));
    else if (strcmp(path, "project/dependencies/dependency") == 0)
        dependency_close(c, !has_scope(c, "test"), contents_depend);
    else if (strcmp(path, MANAGED) == 0)
        dependency_close(c, c->wants_parents, has_scope(c, "import") ? contents_depend : contents_manage);
    else if (strcmp(path, "project/parent") == 0)
        dependency_close(c, c->wants_parents, contents_depend);
    else if (strcmp(path, RELOCATION) == 0)
        relocation_close(c);
    else if (fnmatch("project/properties/*", path, FNM_PATHNAME) == 0)
        json_object_set_new(c->element, arena_printf(&c->arena, "${%s}", name), json_string(text));
    else if (strcmp(path, "project/version") == 0 || strcmp(path, "project/groupId") == 0 ||
             strcmp(path, "project/artifactId") == 0 || fnmatch("project/parent/*", path, FNM_PATHNAME) == 0)
        json_object_set_new(c->element, arena_printf(&c->arena, "${project.%s}", name), json_string(text));
    else if (strcmp(path, "project/licenses/license/name") == 0)
        contents_fact(c, "license", text);
    else if (strcmp(path, "project/scm/url") == 0)
        contents_fact(c, "source", text);
    else if (strcmp(path, "project/issueManagement/url") == 0)
        contents_fact(c, "issues", text);
    else if (fnmatch("project/*", path, FNM_PATHNAME) == 0)
        contents_fact(c, name, text);
}

static void from_xml(struct package_contents *c, char *text, const char *key)
{
    const struct xml_reader reader = { NULL, pom_close, c, CONTENTS_TEXT_MOST, XML_LENIENT };

    c->element = json_in(&c->arena, json_object());
    (void)xml_read(text, c->manifest.text.length, &reader, NULL);
}

/* "org.example:lib_2.13" is org/example/lib_2.13. */
static const char *folders(struct arena *a, const char *name)
{
    char *path = arena_strdup(a, name), *colon = strchr(path, ':');

    for (char *c = path; colon && c <= colon; c++)
        if (*c == '.' || *c == ':')
            *c = '/';
    return path;
}

#define MAVEN_VALUE(expression) "mvn -q help:evaluate -DforceStdout -Dexpression='" expression "'"
#define MAVEN_COMMAND                                                                                        \
    MAVEN_VALUE("settings.mirrors[0].url") " && echo && " MAVEN_VALUE("project.repositories[0].url")
/* The addresses in the user's settings, without those in comments. */
#define MAVEN_SETTINGS_COMMAND                                                                               \
    "tr -d '\\r\\n' <\"$HOME/.m2/settings.xml\" | sed 's/<!--/\\n&/g; s/-->/&\\n/g' | grep -v '^<!--' | "    \
    "grep -o '<url>[^<]*'"
static const struct upstream_preset presets[] = {
    { "google-maven", "https://dl.google.com/dl/android/maven2", "Google's Maven repository",
      .test_path = "master-index.xml", .test_mark = "<metadata" },
    { "gradle-plugins", "https://plugins.gradle.org/m2", "Gradle Plugin Portal",
      .test_path = "com/gradle/plugin-publish/com.gradle.plugin-publish.gradle.plugin/maven-metadata.xml",
      .test_mark = "<metadata" },
    { "jitpack", "https://jitpack.io", "JitPack" },
    { "clojars", "https://repo.clojars.org", "Clojars", .test_path = "ring/ring/maven-metadata.xml",
      .test_mark = "<metadata" },
    { 0 },
};

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    const char *folder = folders(a, package);

    if (!file)
        file = arena_printf(a, "%s-%s.jar", path_file_name(folder), version);
    return arena_printf(a, "%s/%s/%s", folder, version, file);
}

#define MAVEN_CLIENTS                                                                                        \
    .has_folder_readers = true, .name_always = "^[^/]+[.:][^/]+$",                                           \
    .name_seldom = ":[0-9]+\\.[0-9]|" NAME_WITH_VERSION, .suffixes = { ".jar", ".war", ".aar", ".pom" },     \
    .index_path = "{name}/maven-metadata.xml", .index_name = folders, .version_path = version_path,          \
    .contents = { { "*.pom", NULL, NULL, from_xml, .key = NULL } }, .purl = "maven", .osv = "Maven",         \
    .purl_separator = ":", .presets = presets,                                                               \
    .pull = "mvn dependency:get -Dartifact={group}:{name}:{version} "                                        \
            "-DremoteRepositories={id}::default::{repo_url}",                                                \
    .upstream_command = MAVEN_COMMAND, .quick_upstream_command = MAVEN_SETTINGS_COMMAND,                     \
    .upstream = { .indexes = { { "junit/junit/maven-metadata.xml", { "<metadata" } },                        \
                               { "archetype-catalog.xml", { "<archetype-catalog" } } },                      \
                  .usual_end = "/maven2",                                                                    \
                  .may_lack_indexes = true },                                                                \
    .generated = ".* *.md5 *.sha1 *.sha256 *.sha512 maven-metadata.xml */maven-metadata.xml"

const struct format_clients maven_clients = {
    MAVEN_CLIENTS,
    .nexus = "maven2",
    .artifactory = "Maven",
    .form = &maven_foreign_form,
    .folder = maven_foreign_folder,
    .parameters = { { "maven.groupId", FOREIGN_NAME(group) },
                    { "maven.artifactId", FOREIGN_NAME(name) },
                    { "maven.baseVersion", FOREIGN_NAME(base_version) },
                    { "maven.extension", FOREIGN_NAME(extension) },
                    { "maven.classifier", FOREIGN_NAME(classifier) } },
    .migrates_from = "maven2",
};
const struct format_clients gradle_clients = { MAVEN_CLIENTS, .nexus = "maven2", .artifactory = "Gradle",
                                               .form = &maven_foreign_form };
