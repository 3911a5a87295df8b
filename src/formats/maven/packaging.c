/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the POM of a library from a POM that is itself the package: a parent or a bill of materials. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/maven/maven.h"

struct pom_facts {
    bool is_package, is_relocated;
};

static void on_element_end(void *arg, const char *path, const char *text)
{
    struct pom_facts *facts = arg;
    const char *below_root = path + strcspn(path, "/");

    if (strcmp(below_root, "/distributionManagement/relocation") == 0)
        facts->is_relocated = true;
    if (strcmp(below_root, "/packaging") != 0)
        return;
    if (strcmp(text, "pom") == 0 || strchr(text, '$')) /* a property could stand for "pom" */
        facts->is_package = true;
}

static struct pom_facts facts_read(const char *data, size_t size)
{
    struct pom_facts facts = { 0 };
    const struct xml_reader reader = {
        .on_close = on_element_end, .arg = &facts, .text_limit = 4 * size + 1, .dialect = XML_LENIENT
    };
    struct why why;

    if (xml_read(data, size, &reader, &why) != OK)
        facts.is_package = true;
    return facts;
}

bool maven_pom_stands_alone(const char *pom, size_t size)
{
    struct pom_facts facts = facts_read(pom, size);

    return facts.is_package || facts.is_relocated;
}

bool maven_descriptor_is_package(const char *path, const char *data, size_t size)
{
    return text_has_suffix(path, ".pom") && facts_read(data, size).is_package;
}
