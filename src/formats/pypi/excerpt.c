/* SPDX-License-Identifier: Apache-2.0 */
/* Makes and reads excerpts. One consists of the <base> of an HTML page, a NUL, and a page in JSON.
 * It is cached by the page's digest, and two remotes can have the same page, so its links stay relative. */
#include "src/formats/pypi/excerpt.h"

#include <string.h>

#include "src/formats/pypi/page.h"

struct selection {
    struct buf *text;
    const char *separator;
};

static bool file_copy(const struct page_file *file, void *arg)
{
    struct selection *s = arg;

    (void)buf_puts(s->text, s->separator);
    s->separator = ",";
    return buf_add(s->text, file->whole.at, file->whole.size) == OK;
}

/* The variant is the beginning of the names. */
static enum err excerpt_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    struct page_text page;
    enum err e = page_open(&page, sources->data, sources->size, sources->content_type, NULL, why);

    if (e != OK)
        return e;
    (void)buf_puts(ret, page.base ? page.base : "");
    (void)buf_add(ret, "", 1);
    (void)buf_puts(ret, "{\"files\":[");
    page_each_with_prefix(&page, q->variant, file_copy, &(struct selection){ ret, "" });
    page_close(&page);
    return buf_puts(ret, "]}");
}

static const struct document_kind excerpt_kind = {
    .name = "pypi-excerpt",
    .limit = PAGE_BYTES,
    .compose = excerpt_compose,
};

/* A wheel's name begins with "PROJECT-VERSION-". Any other beginning only gives a less useful excerpt. */
static const char *name_prefix(struct arena *a, const char *file_name)
{
    const char *first = strchr(file_name, '-'), *second = first ? strchr(first + 1, '-') : NULL;

    return arena_strndup(a, file_name, second ? (size_t)(second + 1 - file_name) : strlen(file_name));
}

struct document excerpt_document(struct arena *a, const struct document *page, const char *file_name)
{
    struct document excerpt = *page;

    excerpt.kind = &excerpt_kind;
    excerpt.variant = name_prefix(a, file_name);
    excerpt.composed = true;
    excerpt.version_list = page;
    return excerpt;
}

struct document_source excerpt_as_page(struct arena *a, const struct document_source *excerpt)
{
    const char *base = excerpt->data, *url = excerpt->url ? excerpt->url : "";
    size_t start = strnlen(base, excerpt->size) + 1;

    if (start > excerpt->size)
        return (struct document_source){ .data = "" };
    return (struct document_source){ .data = excerpt->data + start,
                                     .size = excerpt->size - start,
                                     .url = *base ? url_resolve(a, url, base) : url };
}
