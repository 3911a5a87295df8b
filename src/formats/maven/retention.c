/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/retention.c: the POMs without which Maven cannot read
 * another POM: its parent and the BOMs that it imports.
 *
 * A key is "GROUP:ARTIFACT:VERSION". A part that the POM alone does not determine (a range, or a
 * property of its parent) is "*", which keeps every version that it could mean.
 *
 * maven_links gives retention two lists of keys for a POM: those that it *needs*, and, if it can be a parent
 * or a BOM, those that it *offers*. A version stays while a file that stays needs one of its keys. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/parse/charset.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/parse/xml.h"
#include "src/formats/maven/maven.h"

enum { EXPANSIONS_MAX = 16, VALUE_MAX = 512 }; /* properties can refer to each other in a circle */

/* --- reading a POM --- */

struct pom {
    json_t *properties; /* also "project.version" and its relatives */
    json_t *needed;     /* objects with groupId, artifactId and version */
    json_t *element;    /* the children of the <parent> or <dependency> that is open */
    bool serves_others; /* it can be a parent or a BOM */
};

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void element_end(struct pom *pom, bool needed)
{
    if (needed)
        json_array_append(pom->needed, pom->element);
    json_decref(pom->element);
    pom->element = json_object();
}

/* `rest`: the element's path from the end of "dependencyManagement/dependencies/dependency" on. */
static void on_managed(struct pom *pom, const char *rest, const char *text)
{
    pom->serves_others = true;
    if (*rest)
        json_object_set_new(pom->element, rest + 1, json_string(text));
    else
        element_end(pom, strcmp(json_get_text(pom->element, "scope"), "import") == 0);
}

static void on_close(void *arg, const char *path, const char *text)
{
    static const char managed[] = "/dependencyManagement/dependencies/dependency";
    struct pom *pom = arg;
    const char *rest;

    path += strcspn(path, "/");           /* Maven accepts any name for the root of a dependency's POM */
    if ((rest = strstr(path, managed))) { /* also in a profile */
        on_managed(pom, rest + strlen(managed), text);
    } else if ((rest = after(path, "/properties/"))) {
        json_object_set_new(pom->properties, rest, json_string(text));
    } else if ((rest = after(path, "/parent/"))) {
        json_object_set_new(pom->element, rest, json_string(text));
    } else if (strcmp(path, "/parent") == 0) {
        json_object_set(pom->properties, "project.parent.groupId", json_object_get(pom->element, "groupId"));
        json_object_set(pom->properties, "project.parent.version", json_object_get(pom->element, "version"));
        element_end(pom, true);
    } else if (strcmp(path, "/packaging") == 0 && strcmp(text, "pom") == 0) {
        pom->serves_others = true;
    }
}

/* Appends the text with each ${property} replaced. False: the POM does not determine the value. */
static bool expand(const struct pom *pom, const char *text, unsigned *expansions, struct strbuf *ret)
{
    const char *open, *close;

    if (strnlen(text, VALUE_MAX) == VALUE_MAX)
        return false;
    for (; (open = strstr(text, "${")) && (close = strchr(open, '}')); text = close + 1) {
        const char *name = arena_strndup(ret->arena, open + 2, (size_t)(close - open - 2));
        const char *value = json_get_text(pom->properties, name);
        strbuf_add(ret, text, (size_t)(open - text));
        if (!*value || ++*expansions > EXPANSIONS_MAX || !expand(pom, value, expansions, ret))
            return false;
    }
    strbuf_puts(ret, text);
    return true;
}

static const char *expanded(struct arena *a, const struct pom *pom, const char *text)
{
    struct strbuf value = strbuf_in(a);
    unsigned expansions = 0;

    if (!expand(pom, text, &expansions, &value) || !value.length)
        return NULL;
    return strstr(value.text, CHARSET_REPLACEMENT) ? NULL : value.text; /* the encoding has lost a letter */
}

static void key_add(json_t *keys, const char *group, const char *artifact, const char *version)
{
    json_array_append_new(keys, json_sprintf("%s:%s:%s", group, artifact, version));
}

static void need_add(struct arena *a, const struct pom *pom, const json_t *element, json_t *needs)
{
    const char *group = expanded(a, pom, json_get_text(element, "groupId"));
    const char *artifact = expanded(a, pom, json_get_text(element, "artifactId"));
    const char *version = expanded(a, pom, json_get_text(element, "version"));
    bool exact = group && version && !strpbrk(version, "[(");

    key_add(needs, group ? group : "*", artifact ? artifact : "*", exact ? version : "*");
}

static void offers_add(const struct maven_path *p, json_t *offers)
{
    key_add(offers, p->group, p->artifact, p->file_version);
    key_add(offers, p->group, p->artifact, p->version);
    key_add(offers, p->group, p->artifact, "*");
    key_add(offers, p->group, "*", p->version);
    key_add(offers, p->group, "*", "*");
    key_add(offers, "*", p->artifact, "*");
    key_add(offers, "*", "*", "*");
}

enum err maven_links(struct arena *a, const char *path, const char *data, size_t size, json_t *needs,
                     json_t *offers, struct why *why)
{
    struct pom pom = { json_in(a, json_object()), json_in(a, json_array()), json_object(), false };
    const struct xml_reader reader = { NULL, on_close, &pom, 3 * size, XML_LENIENT };
    struct maven_path p;
    json_t *element;
    size_t i;

    maven_path_parse(a, path, &p);
    enum err e = xml_read(data, size, &reader, why);
    json_decref(pom.element);
    if (p.kind != MAVEN_ARTIFACT) /* Maven never asks for this path */
        return OK;
    json_object_set_new(pom.properties, "project.groupId", json_string(p.group));
    json_object_set_new(pom.properties, "project.artifactId", json_string(p.artifact));
    json_object_set_new(pom.properties, "project.version", json_string(p.version));
    json_array_foreach (pom.needed, i, element)
        if (!budget_spent())
            need_add(a, &pom, element, needs);
    if (pom.serves_others || e) /* the unread part might make the POM a parent */
        offers_add(&p, offers);
    return e;
}
