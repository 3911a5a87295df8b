/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the entries of CycloneDX (JSON, XML), SPDX (JSON of versions 2 and 3, tag-value) and syft's JSON. A
 * document can be inside an in-toto statement, that inside a DSSE envelope, and that in a Sigstore bundle. */
#include "src/formats/common/inventory/sbom.h"

#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/parse/charset.h"

enum { NESTING_MAX = 32, WRAPPERS_MAX = 6 };

/* --- JSON values that can be missing --- */

/* A missing member counts as null. */
static struct span member(struct span object, const char *key)
{
    struct span value = span_get(object, key);

    return value.at ? value : (struct span){ "null", strlen("null") };
}

static const char *member_text(struct sbom *s, struct span object, const char *key)
{
    return span_text(s->arena, span_get(object, key));
}

static bool is_list_or_null(struct span value)
{
    return *value.at == '[' || span_is(value, "null");
}

static bool key_is_among(struct span key, const char *const *names)
{
    while (*names && !span_is(key, *names))
        names++;
    return *names != NULL;
}

/* --- the tool --- */

/* The last one wins, because a tool that adds to a document appends its name. */
static void tool_note(struct sbom *s, const char *name, const char *version)
{
    if (name && version)
        name = arena_printf(s->arena, "%s %s", name, version);
    if (name)
        s->inventory->tool = sbom_excerpt(s, name, INVENTORY_TOOL_MAX);
}

/* SPDX writes "Tool: syft-1.38.0". */
static void creator_read(struct sbom *s, const char *creator)
{
    if (!creator || strncmp(creator, "Tool:", strlen("Tool:")) != 0)
        return;
    char *name = typed_trim(s->arena, creator + strlen("Tool:")), *version = strrchr(name, '-');
    if (version)
        *version++ = 0;
    tool_note(s, name, version);
}

static void tool_read(struct sbom *s, struct span tool)
{
    tool_note(s, member_text(s, tool, "name"), member_text(s, tool, "version"));
}

static void tools_read(struct sbom *s, struct span document, struct span metadata)
{
    struct span creators = member(member(document, "creationInfo"), "creators");
    struct span tools = member(metadata, "tools"), item;

    for (struct span_walk items = span_items(creators); !budget_spent() && span_next_item(&items, &item);)
        creator_read(s, span_text(s->arena, item));
    tool_read(s, member(document, "descriptor")); /* syft's JSON */
    tool_read(s, member(tools, "tool"));          /* XML before CycloneDX 1.5 */
    if (span_object(tools))
        tools = member(tools, "components");
    for (struct span_walk items = span_items(tools); !budget_spent() && span_next_item(&items, &item);)
        tool_read(s, item);
}

/* --- entries in JSON --- */

#define TRIVY_PROPERTY(name) "\"aquasecurity:trivy:" name "\""

static void properties_read(struct sbom *s, struct component *c, struct span list)
{
    const char *epoch = NULL, *version = NULL, *release = NULL;
    struct span property;

    for (struct span_walk items = span_items(list); span_next_item(&items, &property);) {
        struct span name = member(property, "name");
        if (span_is(name, TRIVY_PROPERTY("SrcName")))
            c->source.name = member_text(s, property, "value");
        else if (span_is(name, TRIVY_PROPERTY("SrcEpoch")))
            epoch = member_text(s, property, "value");
        else if (span_is(name, TRIVY_PROPERTY("SrcVersion")))
            version = member_text(s, property, "value");
        else if (span_is(name, TRIVY_PROPERTY("SrcRelease")))
            release = member_text(s, property, "value");
        else if (span_is(name, "\"syft:package:type\""))
            c->is_from_syft = true;
        else if (span_is(name, "\"syft:metadata:-:groupID\""))
            c->states_group = true;
    }
    if (version && epoch && *epoch)
        version = arena_printf(s->arena, "%s:%s", epoch, version);
    if (version && release && *release)
        version = arena_printf(s->arena, "%s-%s", version, release);
    c->source.versions = version;
}

static void identifiers_read(struct sbom *s, struct component *c, struct span list, const char *key)
{
    struct span item;

    for (struct span_walk items = span_items(list); !budget_spent() && span_next_item(&items, &item);)
        component_purl_add(s, c, member_text(s, item, key));
}

static void field_read(struct sbom *s, struct component *c, struct span key, struct span value)
{
    static const char *const versions[] = { "version", "versionInfo", "software_packageVersion", NULL };
    static const char *const purposes[] = { "primaryPackagePurpose", "software_primaryPurpose", NULL };

    if (span_is(key, "bom-ref"))
        c->reference = span_text(s->arena, value);
    else if (span_is(key, "name"))
        c->name = span_text(s->arena, value);
    else if (span_is(key, "group"))
        c->states_group = true;
    else if (key_is_among(key, versions))
        c->version = span_text(s->arena, value);
    else if (key_is_among(key, purposes) || (span_is(key, "type") && !c->type))
        c->type = span_text(s->arena, value);
    else if (span_is(key, "purl") || span_is(key, "software_packageUrl"))
        component_purl_add(s, c, span_text(s->arena, value));
    else if (span_is(key, "externalRefs"))
        identifiers_read(s, c, value, "referenceLocator");
    else if (span_is(key, "externalIdentifier"))
        identifiers_read(s, c, value, "identifier");
    else if (span_is(key, "sourceInfo") || span_is(key, "software_sourceInfo"))
        component_source_read(s, c, span_text(s->arena, value));
    else if (span_is(key, "properties"))
        properties_read(s, c, value);
}

/* Follows only the lists of contents, because tools and pedigrees have package URLs too. False: too deep. */
/* NOLINTNEXTLINE(misc-no-recursion): NESTING_MAX limits the depth */
static bool entry_read(struct sbom *s, struct span object, bool is_no_package, unsigned depth)
{
    static const char *const lists[] = { "components", "packages", "artifacts", "@graph", NULL };
    struct component c = { .is_no_package = is_no_package };
    struct span key, value, item;

    for (struct span_walk fields = span_walk(object); !budget_spent() && span_next(&fields, &key, &value);) {
        field_read(s, &c, key, value);
        if (!key_is_among(key, lists))
            continue;
        for (struct span_walk items = span_items(value); span_next_item(&items, &item);) {
            bool is_other = span_is(key, "@graph") && !span_is(member(item, "type"), "\"software_Package\"");
            if (depth == NESTING_MAX || !entry_read(s, item, is_other, depth + 1))
                return false;
        }
    }
    component_index(s, &c);
    return true;
}

static bool is_cyclonedx(struct span document)
{
    return span_is(member(document, "bomFormat"), "\"CycloneDX\"") &&
           is_list_or_null(member(document, "components")) &&
           is_list_or_null(member(document, "vulnerabilities"));
}

static enum err json_document_read(struct sbom *s, struct span document, struct why *why)
{
    struct span metadata = member(document, "metadata"),
                vulnerabilities = member(document, "vulnerabilities");
    bool has_vulnerabilities = !span_is(vulnerabilities, "null") && is_cyclonedx(document);

    if (has_vulnerabilities)
        s->references = json_in(s->arena, json_object());
    tools_read(s, document, metadata);
    bool is_read = entry_read(s, document, true, 0);
    /* The subject of a document can be the affected package itself. Alone it is no list of contents. */
    if (is_read && s->inventory->kind == INVENTORY_SBOM)
        is_read = entry_read(s, member(metadata, "component"), true, 0);
    if (!is_read)
        return fail(why, ERR_BAD_REQUEST, "the SBOM's components are nested too deeply");
    return has_vulnerabilities ? vulnerabilities_read(s, vulnerabilities, why) : OK;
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

/* --- tag-value --- */

static void tag_read(struct sbom *s, struct component *c, const char *tag, char *value)
{
    if (strcmp(tag, "PackageName") == 0) {
        component_index(s, c);
        *c = (struct component){ .name = typed_trim(s->arena, value) };
    } else if (strcmp(tag, "PackageVersion") == 0) {
        c->version = typed_trim(s->arena, value);
    } else if (strcmp(tag, "PrimaryPackagePurpose") == 0) {
        c->type = typed_trim(s->arena, value);
    } else if (strcmp(tag, "PackageSourceInfo") == 0) {
        component_source_read(s, c, value);
    } else if (strcmp(tag, "ExternalRef") == 0) {
        char *purl = strstr(value, "pkg:");
        component_purl_add(s, c, strsep(&purl, " \t"));
    } else if (strcmp(tag, "Creator") == 0) {
        creator_read(s, typed_trim(s->arena, value));
    }
}

/* CR, LF and NUL each end a line. */
static void tag_values_read(struct sbom *s, struct span document)
{
    struct strbuf text = charset_decode_text(s->arena, document.at, document.size);
    struct component c = { .is_no_package = true };

    for (size_t at = 0; at < text.length && !budget_spent(); at++) {
        char *value = text.text + at;
        at += strcspn(value, "\r\n");
        text.text[at] = 0;
        const char *tag = strsep(&value, ":");
        if (value)
            tag_read(s, &c, tag + strspn(tag, " \t"), value);
    }
    component_index(s, &c);
}

/* --- choosing the dialect --- */

static struct span margin_skip(struct span text)
{
    size_t margin = typed_mark(text.at, text.size);

    while (margin < text.size && text.at[margin] && strchr(" \t\r\n", text.at[margin]))
        margin++;
    return (struct span){ text.at + margin, text.size - margin };
}

/* Turns UTF-16, which Windows PowerShell writes, into UTF-8, and XML into JSON. */
static enum err document_convert(struct arena *a, struct span *document, struct why *why)
{
    enum charset charset = charset_of_xml(document->at, document->size);

    if (charset != CHARSET_UTF8) {
        struct strbuf text = charset_decode(a, charset, document->at, document->size);
        /* XML's declaration would name the former encoding. */
        const char *declaration_end = strncmp(text.text, "<?xml", 5) == 0 ? strstr(text.text, "?>") : NULL;
        size_t skipped = declaration_end ? (size_t)(declaration_end + 2 - text.text) : 0;
        *document = (struct span){ text.text + skipped, text.length - skipped };
    }
    *document = margin_skip(*document);
    if (document->size && *document->at == '<')
        return cyclonedx_from_xml(a, *document, document, why);
    return OK;
}

static const char *frozen_feeds_read(struct span document)
{
    struct span properties = member(member(document, "metadata"), "properties"), property;
    const char *frozen = "";

    for (struct span_walk items = span_items(properties); span_next_item(&items, &property);) {
        if (!span_is(member(property, "name"), "\"" SCAN_FROZEN_PROPERTY "\""))
            continue;
        if (!span_is(member(property, "value"), "\"" SCAN_FROZEN_DISTRIBUTION "\""))
            return SCAN_FROZEN_ALL;
        frozen = SCAN_FROZEN_DISTRIBUTION;
    }
    return frozen;
}

static enum err scan_read(struct sbom *s, struct span document, struct why *why)
{
    enum err e = document_convert(s->arena, &document, why);

    if (e != OK)
        return e;
    if (!span_read(document.at, document.size, &document) || !is_cyclonedx(document))
        return fail(why, ERR_BAD_REQUEST, "the report is not a complete CycloneDX document in JSON or XML");
    s->inventory->kind = INVENTORY_SBOM; /* also if the scanner has found nothing */
    s->inventory->frozen = frozen_feeds_read(document);
    return json_document_read(s, document, why);
}

enum err sbom_read(struct file_inventory *v, const char *text, struct why *why)
{
    struct sbom s = { .inventory = v, .arena = v->arena, .seen = json_in(v->arena, json_object()) };
    struct span document = { text, v->size }, object;
    unsigned wrappers = 0;

    if (v->is_scan)
        return scan_read(&s, document, why);
    for (; wrappers < WRAPPERS_MAX; wrappers++) {
        enum err e = document_convert(v->arena, &document, why);
        if (e != OK)
            return e;
        if (!span_read(document.at, document.size, &object))
            break;
        e = json_document_read(&s, object, why);
        document = wrapped_text(v->arena, object);
        if (e != OK || !document.at)
            return e;
    }
    if (memmem(document.at, document.size, "SPDXVersion:", strlen("SPDXVersion:")))
        tag_values_read(&s, document);
    else if (!wrappers) /* an attestation can be about anything */
        return fail(why, ERR_BAD_REQUEST, "the SBOM is neither valid CycloneDX nor valid SPDX");
    return OK;
}
