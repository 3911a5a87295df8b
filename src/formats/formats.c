/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/formats.c: the formats that this binary has (formats.def), found by name, type or alias. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "pantera/registry/reach.h"
#include "pantera/meta/policy/notation.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"

#define FORMAT(name) extern const struct format name##_format;
#include "src/formats/formats.def"
#undef FORMAT

static const struct format *const formats[] = {
#define FORMAT(name) &name##_format,
#include "src/formats/formats.def"
#undef FORMAT
};
static const struct {
    const char *suffix;
    enum format_caps cap;
} kinds[] = { { "", FORMAT_LOCAL }, { "-proxy", FORMAT_PROXY }, { "-group", FORMAT_GROUP } };

enum { FORMATS = sizeof formats / sizeof *formats, KINDS = sizeof kinds / sizeof *kinds };

const struct format *format_find(const char *name)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (*formats[i]->name == *name && strcmp(formats[i]->name, name) == 0)
            return formats[i];
    return NULL;
}

const struct format *format_at(size_t i)
{
    return i < FORMATS ? formats[i] : NULL;
}

const struct format_clients *format_clients(const char *format)
{
    static const struct format_clients nothing;
    const struct format *f = format_find(format);

    return f && f->clients ? f->clients : &nothing;
}

const char *format_index(struct arena *a, const char *format, const char *repo, const char *package)
{
    const struct format_clients *c = format_clients(format);
    const char *name = percent_encode(a, c->index_name ? c->index_name(a, package) : package, true);
    const char *path = text_replace(a, c->index_path ? c->index_path : "{name}", "{name}", name);

    repo = percent_encode(a, repo, false);
    path = text_replace(a, path, "{repo}", repo);
    return *path == '/' ? path : arena_printf(a, "/%s/%s", repo, path);
}

const struct suite_kind *format_suite(const char *name)
{
    const struct format *f = format_find(name);

    return f ? f->suite : NULL;
}

const struct format *format_of_type(const char *type, enum format_caps *ret_cap)
{
    for (size_t i = 0; i < FORMATS; i++) {
        if (*formats[i]->name != *type) /* a download asks several times */
            continue;
        size_t n = strlen(formats[i]->name);
        if (strncmp(type, formats[i]->name, n) != 0)
            continue;
        for (size_t k = 0; k < KINDS; k++)
            if (strcmp(type + n, kinds[k].suffix) == 0 && formats[i]->caps & kinds[k].cap) {
                if (ret_cap)
                    *ret_cap = kinds[k].cap;
                return formats[i];
            }
    }
    return NULL;
}

const struct meta_format *format_rules(const char *type)
{
    const struct format *f = format_of_type(type, NULL);

    return f ? &f->rules : NULL;
}

/* Only the host counts: a public registry has many folders, such as those of PyTorch's builds. */
const struct upstream_preset *format_preset(const char *type, const char *url)
{
    const struct format *f = format_of_type(type, NULL);

    for (const struct upstream_preset *p = f ? f->clients->presets : NULL; p && p->name; p++) {
        size_t origin_length = strlen("https://") + strcspn(p->url + strlen("https://"), "/");
        if (strncasecmp(url, p->url, origin_length) == 0 &&
            (!url[origin_length] || url[origin_length] == '/'))
            return p;
    }
    return NULL;
}

const struct format *format_by_root(const char *segment, size_t length)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (formats[i]->root && strlen(formats[i]->root) == length &&
            strncmp(formats[i]->root, segment, length) == 0)
            return formats[i];
    return NULL;
}

const struct format *format_by_alias(const char *alias)
{
    for (size_t i = 0; i < FORMATS; i++)
        for (const char *const *a = formats[i]->aliases; a && *a; a++)
            if (strcmp(*a, alias) == 0)
                return formats[i];
    return NULL;
}

bool format_public_route(struct http_request *req, const char *base, const char *path)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (account_route_public(req, formats[i], base, path))
            return true;
    return false;
}

void format_refused(struct http_request *req, enum err e)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (formats[i]->refused)
            formats[i]->refused(req, e);
}

bool format_path_is_absent(const char *target)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (formats[i]->absent_path && text_has_suffix(target, formats[i]->absent_path))
            return true;
    return false;
}

void format_hide_secrets(struct http_request *req)
{
    for (size_t i = 0; i < FORMATS; i++)
        if (formats[i]->hide_secrets)
            formats[i]->hide_secrets(req);
}

const char *format_types(struct arena *a)
{
    struct strbuf list = strbuf_in(a);

    for (size_t i = 0; i < FORMATS; i++)
        strbuf_printf(&list, "%s%s", i ? ", " : "", formats[i]->name);
    return list.text;
}

void format_each_type(void (*each)(const char *type, void *arg), void *arg)
{
    char type[64];

    for (size_t i = 0; i < FORMATS; i++)
        for (size_t k = 0; k < KINDS; k++)
            if (formats[i]->caps & kinds[k].cap) {
                snprintf(type, sizeof type, "%s%s", formats[i]->name, kinds[k].suffix);
                each(type, arg);
            }
}

void format_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                   registry_done_cb *done)
{
    const struct format *f = format_find(repo->format);

    if (!reach_admits_deletion(req, repo, path, tree, done))
        return;
    if (f && f->remove)
        (f->remove)(req, repo, path, tree, done);
    else
        package_remove(req, repo, path, tree, done);
}

bool format_takes_v_literally(const char *type)
{
    const struct meta_format *rules = type ? format_rules(type) : NULL;

    return rules && rules->version_compare && rules->notation && !rules->notation->optional_v &&
           !rules->notation->digit_first;
}
