/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the POM of a library from a POM that is itself the package: a parent or a bill of materials. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/maven/maven.h"

/* A property could stand for "pom". */
static void on_element_end(void *is_package, const char *path, const char *text)
{
    if (strcmp(path + strcspn(path, "/"), "/packaging") == 0 &&
        (strcmp(text, "pom") == 0 || strchr(text, '$')))
        *(bool *)is_package = true;
}

bool maven_descriptor_is_package(const char *path, const char *data, size_t size)
{
    bool is_package = false;
    const struct xml_reader reader = {
        .on_close = on_element_end, .arg = &is_package, .text_limit = 4 * size + 1, .dialect = XML_LENIENT
    };
    struct why why;

    return text_has_suffix(path, ".pom") && (xml_read(data, size, &reader, &why) != OK || is_package);
}
