/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/merge.c: checks and joins the metadata that people write: comps.xml, updateinfo.xml and
 * modules.yaml. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

/* Returns the start tag of the root element, behind the declaration, comments and a document type. */
static const char *root_find(const char *text)
{
    while (*(text = strchrnul(text, '<')) && (text[1] == '?' || text[1] == '!')) {
        const char *end = strstr(text, strncmp(text, "<!--", 4) == 0 ? "-->" : ">");
        text = end ? end : strchr(text, 0);
    }
    return text;
}

struct root {
    const char *name;
    bool found;
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct root *r = arg;

    (void)attributes;
    r->found = r->found || strcmp(path, r->name) == 0;
}

enum err rpm_xml_check(const char *text, const char *root, struct why *why)
{
    struct root r = { root, false };
    const struct xml_reader reader = { .on_open = on_open, .arg = &r, .text_limit = MIB(16) };
    const char *type = memmem(text, (size_t)(root_find(text) - text), "<!DOCTYPE", 9);
    const char *type_end = type ? type + strcspn(type, "[>") : "";
    struct buf rest;

    buf_init(&rest, strlen(text) + 1);
    if (*type_end == '>') { /* xml_read refuses document types */
        (void)buf_printf(&rest, "%.*s%s", (int)(type - text), text, type_end + 1);
        text = rest.data;
    }
    enum err e = xml_read(text, strlen(text), &reader, why);
    if (!e && !r.found)
        e = fail(why, ERR_BAD_REQUEST, "this is not a valid %s.xml: its root element must be <%s>",
                 strcmp(root, "updates") == 0 ? "updateinfo" : root, root);
    buf_free(&rest);
    return e;
}

/* Finds what the root element of a well-formed document contains. False: its tag is empty, as <updates/>. */
static bool content_find(const char *text, size_t size, const char **ret_begin, const char **ret_end)
{
    const char *tag = root_find(text), *begin = strchr(tag, '>'), *end = text + size;
    size_t name = strcspn(tag + 1, " \t\r\n/>");

    if (!begin || begin[-1] == '/')
        return false;
    while (end > begin && !(strncmp(end, "</", 2) == 0 && strncmp(end + 2, tag + 1, name) == 0))
        end--;
    *ret_begin = begin + 1;
    *ret_end = end;
    return end > begin;
}

/* Adds one member's document, `text`, to those that are already in `ret`. The elements of an XML document go
 * into the root element of the first. YAML documents of modules are just joined. */
enum err rpm_merge(const char *index, const char *text, size_t size, struct buf *ret, struct why *why)
{
    const char *begin, *end, *our_begin, *our_end;

    if (!text[strspn(text, " \t\r\n")])
        return OK;
    if (strcmp(index, "modules") == 0) {
        if (ret->length)
            (void)buf_printf(ret, "\n%s", strncmp(text, "---", 3) == 0 ? "" : "---\n");
        (void)buf_add(ret, text, size);
        return OK;
    }
    const char *root = strcmp(index, "group") == 0 ? "comps" : "updates";
    if (rpm_xml_check(text, root, why))
        return ERR_UPSTREAM;
    if (!ret->length || !content_find(ret->data, ret->length, &our_begin, &our_end)) {
        buf_clear(ret);
        (void)buf_add(ret, text, size);
    } else if (content_find(text, size, &begin, &end)) {
        ret->length = (size_t)(our_end - ret->data);
        (void)buf_add(ret, begin, (size_t)(end - begin));
        (void)buf_printf(ret, "</%s>\n", root);
    }
    return OK;
}
