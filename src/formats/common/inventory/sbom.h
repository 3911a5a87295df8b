/* SPDX-License-Identifier: Apache-2.0 */
/* What the readers of the dialects of SBOMs share. The inventory's arena owns all strings. */
#ifndef FORMATS_INVENTORY_SBOM_H
#define FORMATS_INVENTORY_SBOM_H

#include "pantera/meta/policy/notation.h"
#include "pantera/parse/span.h"
#include "src/formats/common/inventory/readers.h"

struct sbom {
    struct file_inventory *inventory;
    struct arena *arena;
    json_t *seen;       /* the indexed packages and findings, as keys */
    json_t *references; /* by bom-ref, for component_find; NULL if no vulnerability needs them */
};

/* An entry of an SBOM. Each string can be NULL. */
struct component {
    const char *reference, *type, *name, *version;
    const char **purls;
    unsigned purl_count;
    struct written source; /* the package that it was built from */
    bool is_no_package;    /* so it needs no package URL */
    bool is_from_syft;
    bool states_group; /* apart from its package URL */
};

/* --- component.c --- */

/* Ignores NULL and other kinds of identifiers. */
void component_purl_add(struct sbom *s, struct component *c, const char *identifier);
/* Reads SPDX's free text about the source, or NULL. */
void component_source_read(struct sbom *s, struct component *c, const char *text);
void component_index(struct sbom *s, const struct component *c);
/* {format, package, version, own_name?, source_version?} for a bom-ref, a BOM-link or a package URL. Any
 * other text becomes the name of a generic package. Borrowed. */
const json_t *component_find(struct sbom *s, const char *reference);
/* The beginning of a text as one line, with at most `most` bytes. */
const char *sbom_excerpt(struct sbom *s, const char *text, size_t most);

/* vulnerabilities.c: reads CycloneDX's list, after the components. */
enum err vulnerabilities_read(struct sbom *s, struct span list, struct why *why);
/* cyclonedx_xml.c: translates the parts that we read into CycloneDX's JSON. Other XML gives "{}". */
enum err cyclonedx_from_xml(struct arena *a, struct span xml, struct span *ret, struct why *why);

#endif
