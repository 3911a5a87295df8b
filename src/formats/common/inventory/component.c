/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an entry of an SBOM into items of the index, one for each name by which people ask for it.
 *
 * component_index adds a package under the name in each of its package URLs, and also under its longer name
 * with the subpath, its Maven artifact in any group, and its source package, where those apply. A package
 * without a usable URL gets the type "generic", and counts in `dropped`. component_find later resolves the
 * references of vulnerabilities to these entries. */
#include <string.h>
#include <strings.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/formats/common/inventory/sbom.h"
#include "src/formats/common/purl.h"

static bool word_is_among(const char *word, const char *const *words)
{
    for (; word && *words; words++)
        if (strcasecmp(word, *words) == 0)
            return true;
    return false;
}

static bool version_is_given(const char *version)
{
    static const char *const placeholders[] = { "", "unknown", "noassertion", "none", NULL };

    return version && !word_is_among(version, placeholders);
}

const char *sbom_excerpt(struct sbom *s, const char *text, size_t most)
{
    size_t length = strnlen(text, most);

    while (!utf8_valid(text, length))
        length--;
    char *line = arena_strndup(s->arena, text, length);
    for (char *at = line; *at; at++)
        if ((unsigned char)*at < ' ')
            *at = ' ';
    return line;
}

void component_purl_add(struct sbom *s, struct component *c, const char *identifier)
{
    identifier = typed_trim(s->arena, identifier);
    if (!identifier || strncasecmp(identifier, "pkg:", 4) != 0)
        return;
    if (strncasecmp(identifier, "pkg:oci/", 8) == 0) { /* An SBOM of an image names that image too. */
        c->is_no_package = true;
        return;
    }
    c->purls = (const char **)arena_grow(s->arena, (void *)c->purls, c->purl_count, sizeof *c->purls);
    c->purls[c->purl_count++] = identifier;
}

void component_source_read(struct sbom *s, struct component *c, const char *text)
{
    static const char trivy_prefix[] = "built package from: ";
    const char *found = text ? strstr(text, trivy_prefix) : NULL;

    if (!found)
        return;
    char *rest = arena_strdup(s->arena, found + strlen(trivy_prefix));
    c->source.name = strsep(&rest, " <");
    c->source.versions = strsep(&rest, " <");
}

/* Without a valid version, the package can have any. False: the name is unusable. */
static bool package_index(struct sbom *s, const char *type, const char *name, const char *version)
{
    const char *exact = NULL;

    if (!name || !*name)
        return false;
    if (version_is_given(version))
        exact = version_read(s->arena, package_rules(s->arena, type, name), version);
    const char *versions = exact ? exact : "*";
    const char *key = arena_printf(s->arena, "%s %s %s", type, versions, name);
    if (json_object_get(s->seen, key))
        return true;
    if (!inventory_item_add(s->inventory, type, name, versions, exact != NULL))
        return false;
    json_object_set_new(s->seen, key, json_null());
    return true;
}

/* Reads a package URL, and fills its gaps from the rest of the entry. */
static bool purl_complete(struct sbom *s, const struct component *c, const char *text, struct purl *ret)
{
    if (purl_read(s->arena, text, ret, NULL) != OK)
        return false;
    if (!version_is_given(ret->version))
        ret->version = typed_trim(s->arena, c->version);
    if (ret->epoch && version_is_given(ret->version) && !strchr(ret->version, ':'))
        ret->version = arena_printf(s->arena, "%s:%s", ret->epoch, ret->version);
    if (c->source.name)
        ret->source = c->source;
    purl_respell(s->arena, ret);
    if (!version_is_given(ret->source.versions))
        ret->source.versions = ret->version;

    if (ret->longer_name && c->name && strcasecmp(c->name, ret->longer_name) == 0)
        ret->name = ret->longer_name;
    if (c->name && strcasecmp(c->name, ret->name) == 0)
        ret->longer_name = NULL;
    return true;
}

static json_t *package_describe(struct sbom *s, const struct purl *p, const char *own_name)
{
    const char *version = NULL;

    if (p->version)
        version = version_read(s->arena, package_rules(s->arena, p->type, p->name), p->version);
    return json_pack("{s:s, s:s, s:s*, s:s*, s:s*}", "format", type_family(s->arena, p->type), "package",
                     p->name, "version", version ? version : p->version, "own_name", own_name,
                     "source_version", p->source.versions);
}

/* The jars of Gradle and sbt do not say their group, so syft takes a word of the manifest, or repeats the
 * artifact. Returns ":ARTIFACT", which stands for that artifact in any group. NULL: the name is no guess. */
static const char *name_without_guessed_group(const struct component *c, const char *name)
{
    const char *colon = name ? strchr(name, ':') : NULL;

    if (!colon || c->states_group)
        return NULL;
    size_t length = (size_t)(colon - name);
    bool repeats_artifact = strlen(colon + 1) == length && strncmp(name, colon + 1, length) == 0;
    return c->is_from_syft || repeats_artifact ? colon : NULL;
}

static bool names_index(struct sbom *s, const struct component *c, const struct purl *p)
{
    if (!package_index(s, p->type, p->name, p->version))
        return false;
    package_index(s, p->type, p->longer_name, p->version);
    package_index(s, p->type, name_without_guessed_group(c, p->name), p->version);
    package_index(s, p->type, p->source.name, p->source.versions);
    if (s->references && c->reference)
        json_object_set_new(s->references, c->reference, package_describe(s, p, c->name));
    return true;
}

static bool is_package(const struct component *c)
{
    static const char *const others[] = { "file",
                                          "operating-system",
                                          "operating_system",
                                          "operatingSystem",
                                          "container",
                                          "device",
                                          "data",
                                          "cryptographic-asset",
                                          NULL };
    /* Trivy has such entries for the lock files, programs and folders in which it has found packages. */
    static const char *const places[] = { "application", "source", NULL };

    if (c->is_no_package || word_is_among(c->type, others))
        return false;
    return c->version || c->purl_count || !word_is_among(c->type, places);
}

void component_index(struct sbom *s, const struct component *c)
{
    bool is_indexed = false;
    struct purl p;

    for (unsigned i = 0; i < c->purl_count && !budget_spent(); i++)
        if (purl_complete(s, c, c->purls[i], &p) && names_index(s, c, &p))
            is_indexed = true;
    /* Only a document with a package URL counts as an SBOM: any other would make an image look clean. */
    if (is_indexed) {
        s->inventory->kind = INVENTORY_SBOM;
    } else if (is_package(c)) {
        s->inventory->dropped++;
        names_index(s, c, &(struct purl){ .type = PURL_GENERIC, .name = c->name, .version = c->version });
    }
}

const json_t *component_find(struct sbom *s, const char *reference)
{
    const json_t *found = json_object_get(s->references, reference);
    const char *fragment = strchr(reference, '#');
    struct purl p;

    /* urn:cdx:SERIAL/VERSION#BOM-REF. Only some tools encode the fragment. */
    if (!found && fragment && strncmp(reference, "urn:cdx:", strlen("urn:cdx:")) == 0) {
        reference = fragment + 1;
        found = json_object_get(s->references, reference);
        const char *decoded = purl_decode(s->arena, reference);
        if (!found && decoded) {
            reference = decoded;
            found = json_object_get(s->references, reference);
        }
    }
    if (found)
        return found;
    if (!purl_complete(s, &(struct component){ 0 }, reference, &p))
        p = (struct purl){ .type = PURL_GENERIC, .name = reference };
    return json_in(s->arena, package_describe(s, &p, NULL));
}
