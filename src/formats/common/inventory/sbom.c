/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the package URLs in CycloneDX (JSON, XML) and SPDX (JSON of versions 2 and 3, tag-value). A document
 * can be inside an in-toto statement, that inside a DSSE envelope, and that inside a Sigstore bundle. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/parse/span.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/inventory/readers.h"

enum { NESTING_MOST = 32, WRAPPERS_MOST = 6 };

/* Only a document with a package URL counts as an SBOM: any other would make an image look clean. */
static void purl_add(struct file_inventory *v, const char *purl)
{
    struct arena *a = v->arena;
    json_t *subject;

    /* An SBOM of an image names that image too. */
    if (!purl || strncmp(purl, "pkg:", 4) != 0 || strncmp(purl, "pkg:oci/", 8) == 0 || budget_spent())
        return;
    v->kind = INVENTORY_SBOM;
    const char *qualifiers = strchrnul(purl, '?'), *at = memrchr(purl, '@', (size_t)(qualifiers - purl));
    if (format_purl_subject(a, purl, &subject, NULL) != OK &&
        (!at || format_purl_subject(a, arena_strndup(a, purl, (size_t)(at - purl)), &subject, NULL) != OK))
        return;
    const char *format = json_get_text(subject, "format"), *package = json_get_text(subject, "package");
    const char *version =
        version_read(a, package_rules(a, format, package), json_get_text(subject, "versions"));
    const char *epoch = *qualifiers ? query_get(a, qualifiers + 1, "epoch") : NULL;
    if (!version || strcmp(version, "*") == 0)
        inventory_item_add(v, format, package, "*", false);
    else if (epoch && !strchr(version, ':'))
        inventory_item_add(v, format, package, arena_printf(a, "%s:%s", epoch, version), true);
    else
        inventory_item_add(v, format, package, version, true);
}

/* --- JSON --- */

static const char *span_text(struct arena *a, struct span value)
{
    return value.at && *value.at == '"' ? json_string_value(json_in(a, span_json(value))) : NULL;
}

static bool key_is_among(struct span key, const char *const *names)
{
    while (*names && !span_is(key, *names))
        names++;
    return *names != NULL;
}

/* Follows only the lists of contents, because tools and pedigrees have package URLs too. False: too deep. */
/* NOLINTNEXTLINE(misc-no-recursion): NESTING_MOST limits the depth */
static bool component_read(struct file_inventory *v, struct span object, unsigned depth)
{
    static const char *const purls[] = { "purl", "referenceLocator", "software_packageUrl", "identifier",
                                         NULL };
    static const char *const lists[] = { "components", "packages",           "externalRefs",
                                         "@graph",     "externalIdentifier", NULL };
    struct span key, value, item;

    for (struct span_walk members = span_walk(object);
         !budget_spent() && span_next(&members, &key, &value);) {
        if (key_is_among(key, purls))
            purl_add(v, span_text(v->arena, value));
        if (!key_is_among(key, lists))
            continue;
        for (struct span_walk items = span_items(value); span_next_item(&items, &item);)
            if (depth == NESTING_MOST || !component_read(v, item, depth + 1))
                return false;
    }
    return true;
}

/* The subject of a CycloneDX document can be the affected package itself. Alone it is no list of contents. */
static bool subject_read(struct file_inventory *v, struct span document)
{
    struct span metadata = span_get(document, "metadata");
    struct span subject = metadata.at ? span_get(metadata, "component") : metadata;

    return v->kind != INVENTORY_SBOM || !subject.at || component_read(v, subject, 0);
}

/* The text inside a wrapper. `at` is NULL if the object is no wrapper. */
static struct span wrapped_text(struct arena *a, struct span object)
{
    static const char *const wrappers[] = { "dsseEnvelope", "payload", "predicate", "Data", NULL };
    struct span key, value;

    for (struct span_walk members = span_walk(object); span_next(&members, &key, &value);) {
        if (!key_is_among(key, wrappers))
            continue;
        const char *text = span_text(a, value);
        if (!text)
            return value;
        size_t size = strlen(text);
        const char *decoded = span_is(key, "payload") ? base64_decode(a, text, size, &size) : NULL;
        return decoded ? (struct span){ decoded, size } : (struct span){ text, strlen(text) };
    }
    return (struct span){ 0 };
}

/* --- XML and tag-value --- */

static void on_xml_element(void *inventory, const char *path, const char *text)
{
    if (strncmp(path, "bom/components/", strlen("bom/components/")) == 0 &&
        text_has_suffix(path, "/components/component/purl"))
        purl_add(inventory, text);
}

static void tag_values_read(struct file_inventory *v, char *text)
{
    for (char *line; (line = contents_line(&text));) {
        char *purl = strncmp(line, "ExternalRef:", strlen("ExternalRef:")) == 0 ? strstr(line, "pkg:") : NULL;
        purl_add(v, strsep(&purl, " \t"));
    }
}

enum err sbom_read(struct file_inventory *v, const char *text, struct why *why)
{
    const char *start = text + typed_mark(text, v->size);
    start += strspn(start, " \t\r\n");
    struct span document = { start, v->size - (size_t)(start - text) }, object;
    unsigned wrappers = 0;

    for (; wrappers < WRAPPERS_MOST && span_read(document.at, document.size, &object); wrappers++) {
        if (!component_read(v, object, 0) || !subject_read(v, object))
            return fail(why, ERR_BAD_REQUEST, "the SBOM's components are nested too deep");
        document = wrapped_text(v->arena, object);
        if (!document.at)
            return OK;
    }
    if (document.size && *document.at == '<') {
        const struct xml_reader reader = {
            .on_close = on_xml_element, .arg = v, .text_limit = MIB(1), .dialect = XML_ANY_ENCODING
        };
        return xml_read(document.at, document.size, &reader, why);
    }
    if (memmem(document.at, document.size, "SPDXVersion:", strlen("SPDXVersion:")))
        tag_values_read(v, arena_strndup(v->arena, document.at, document.size));
    else if (!wrappers) /* an attestation can be about anything */
        return fail(why, ERR_BAD_REQUEST, "the SBOM is neither valid CycloneDX nor valid SPDX");
    return OK;
}
