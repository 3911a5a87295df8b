/* SPDX-License-Identifier: Apache-2.0 */
/* Supports uploads as forms, which give Maven coordinates instead of a path (struct
 * foreign_form in pantera/format/clients.h). */
#include "src/formats/common/clients.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/xml.h"
#include "src/formats/maven/maven.h"

const char *maven_foreign_folder(struct arena *a, const char *group, const char *name)
{
    return arena_printf(a, "%s/%s", text_replace(a, group, ".", "/"), name);
}

/* --- forms --- */

static const char *const coordinates[] = { "groupId", "artifactId", "version" };
enum { COORDINATES = sizeof coordinates / sizeof *coordinates };

/* A project's own coordinate replaces that of its parent, in whichever order they come. */
static void on_element(void *fields, const char *path, const char *text)
{
    const char *name = path_file_name(path);
    bool is_own = strncmp(path, "project/", (size_t)(name - path)) == 0;
    bool is_inherited = strncmp(path, "project/parent/", (size_t)(name - path)) == 0;

    for (unsigned i = 0; i < COORDINATES; i++)
        if (strcmp(name, coordinates[i]) == 0 && (is_own || (is_inherited && !json_object_get(fields, name))))
            json_object_set_new(fields, name, json_string(text));
}

static enum err pom_read(const char *data, size_t size, json_t *ret_fields, struct why *why)
{
    const struct xml_reader reader = { NULL, on_element, ret_fields, 3 * size, XML_LENIENT };

    return xml_read(data, size, &reader, why);
}

static const char *pom_make(struct arena *a, const json_t *fields)
{
    const char *packaging = json_get_text(fields, "packaging");
    struct buf b;

    buf_init(&b, MIB(1));
    (void)buf_puts(&b, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                       "<project xmlns=\"http://maven.apache.org/POM/4.0.0\">\n"
                       "  <modelVersion>4.0.0</modelVersion>\n");
    for (unsigned i = 0; i < COORDINATES; i++) {
        (void)buf_printf(&b, "  <%s>", coordinates[i]);
        xml_puts(&b, json_get_text(fields, coordinates[i]));
        (void)buf_printf(&b, "</%s>\n", coordinates[i]);
    }
    (void)buf_puts(&b, "  <packaging>");
    xml_puts(&b, *packaging ? packaging : "jar");
    (void)buf_puts(&b, "</packaging>\n</project>\n");
    const char *text = arena_strdup(a, b.data);
    buf_free(&b);
    return text;
}

static enum err place(struct arena *a, const json_t *fields, const char *classifier, const char *extension,
                      const char **ret_path, struct why *why)
{
    const char *artifact = json_get_text(fields, "artifactId"), *version = json_get_text(fields, "version");

    for (unsigned i = 0; i < COORDINATES; i++) {
        const char *value = json_get_text(fields, coordinates[i]);
        if (!*value || strpbrk(value, "/$"))
            return fail(why, ERR_BAD_REQUEST,
                        "'%s' is required and cannot contain '/' or a variable; set it in the maven2.%s "
                        "field or in the POM",
                        coordinates[i], coordinates[i]);
    }
    *ret_path = arena_printf(a, "%s/%s/%s-%s%s%s.%s",
                             maven_foreign_folder(a, json_get_text(fields, "groupId"), artifact), version,
                             artifact, version, *classifier ? "-" : "", classifier, extension);
    return OK;
}

static const char *path_warning(struct arena *a, const char *path)
{
    struct maven_path parsed;

    maven_path_parse(a, path, &parsed);
    if (parsed.kind != MAVEN_OTHER || strcmp(parsed.file, "archetype-catalog.xml") == 0)
        return NULL;
    return arena_printf(a,
                        "Maven cannot resolve '%.200s', because it only requests paths such as "
                        "com/acme/driver/1.0/driver-1.0.jar. Upload the file with its coordinates instead.",
                        path);
}

const struct foreign_form maven_foreign_form = { "pom",    "generate-pom", pom_read,
                                                 pom_make, place,          path_warning };
