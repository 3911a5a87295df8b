/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: what strangers send to a Python package index: forms, metadata, pages, names. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "src/formats/pypi/form.h"
#include "pantera/base/json.h"
#include "src/formats/pypi/page.h"
#include "pantera/packages/multipart.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct form {
    json_t *fields;
    char name[MULTIPART_NAME + 1]; /* of the current field */
    struct buf value;
};

static enum err on_begin(const struct multipart_part *part, void *arg, struct why *why)
{
    struct form *f = arg;

    check(strlen(part->name) <= MULTIPART_NAME && strlen(part->file_name) <= MULTIPART_NAME);
    strcpy(f->name, part->name);
    buf_clear(&f->value);
    return OK;
}

static enum err on_data(const void *data, size_t size, void *arg, struct why *why)
{
    struct form *f = arg;

    return buf_add(&f->value, data, size);
}

static enum err on_end(void *arg, struct why *why)
{
    struct form *f = arg;

    return fields_add(f->fields, f->name, f->value.length ? f->value.data : "", f->value.length, why);
}

/* Cut into two at each place that the first byte says: the same must come of it. */
static void form_of(const char *data, size_t size, size_t cut)
{
    static const struct multipart_calls calls = { on_begin, on_data, on_end };
    struct form f[2];
    enum err e[2];

    for (unsigned i = 0; i < 2; i++) {
        struct multipart m;
        struct why why = { "" };
        size_t at = i && cut < size ? cut : size;
        f[i].fields = json_object();
        buf_init(&f[i].value, FORM_BYTES);
        e[i] = multipart_init(&m, "multipart/form-data; boundary=b", &calls, &f[i], &why);
        if (!e[i])
            e[i] = multipart_feed(&m, data, at, &why);
        if (!e[i])
            e[i] = multipart_feed(&m, data + at, size - at, &why);
        if (!e[i])
            e[i] = multipart_finish(&m, &why);
        multipart_free(&m);
    }
    check(e[0] == e[1] && (e[0] || json_equal(f[0].fields, f[1].fields)));
    for (unsigned i = 0; i < 2; i++) {
        json_decref(f[i].fields);
        buf_free(&f[i].value);
    }
}

static void page_of(const char *data, size_t size, bool html)
{
    struct page_source s = { .data = data, .size = size, .content_type = html ? "text/html" : NULL };
    struct page_request q = { .base = "b", .project = "lib", .variant = html ? "json" : "html" };
    struct why why = { "" };
    struct arena a;
    struct buf out;

    arena_init(&a);
    buf_init(&out, PAGE_BYTES);
    q.arena = &a;
    if (!page_compose(&q, &s, 1, &out, &why) && html) {
        json_t *page = json_loadb(out.data, out.length, 0, NULL);
        check(page);
        json_decref(page);
    }
    buf_free(&out);
    arena_release(&a);
}

static void names_of(const char *data, size_t size)
{
    struct pypi_version v, again;
    struct pypi_file f;
    struct why why = { "" };
    struct arena a;

    arena_init(&a);
    char *text = arena_strndup(&a, data, size);
    if (pypi_version_parse(&a, text, &v)) {
        check(pypi_version_parse(&a, v.text, &again) && strcmp(v.text, again.text) == 0);
        check(pypi_version_compare(&v, &again) == 0);
    }
    if (pypi_file_parse(&a, "lib", text, &f))
        check(f.version.text && !strchr(f.version.text, '/'));
    (void)metadata_read(text, size, &a, json_in(&a, json_object()), &why);
    arena_release(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data + 2;

    if (size < 2)
        return 0;
    switch (data[0] % 4) {
    case 0: form_of(text, size - 2, data[1]); break;
    case 1: page_of(text, size - 2, true); break;
    case 2: page_of(text, size - 2, false); break;
    default: names_of(text, size - 2);
    }
    return 0;
}
