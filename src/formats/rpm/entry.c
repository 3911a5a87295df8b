/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/entry.c: reads the entries of a member's primary.xml, filelists.xml and other.xml. dnf
 * gives up a whole repository if one entry is not well-formed, so each is parsed by itself, and such entries
 * are reported as damaged. */
#include <stdlib.h>
#include <string.h>

#include "pantera/meta/policy/notation.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

#define BLANKS " \t\r\n"

struct fields {
    struct arena *arena;
    const char *name, *architecture, *epoch, *version, *release;
    const char *href, *base, *checksum, *source_rpm;
    long long size, seconds;
    unsigned locations; /* A second one could send dnf to another server. */
};

static const char *attribute(struct fields *f, const char *const *attributes, const char *name)
{
    return arena_strdup(f->arena, xml_attribute(attributes, name));
}

/* In primary.xml name and architecture are elements, elsewhere attributes. */
static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct fields *f = arg;

    f->locations += text_has_suffix(path, "/location");
    if (strcmp(path, "package") == 0) {
        f->name = attribute(f, attributes, "name");
        f->architecture = attribute(f, attributes, "arch");
    } else if (strcmp(path, "package/version") == 0) {
        f->epoch = attribute(f, attributes, "epoch");
        f->version = attribute(f, attributes, "ver");
        f->release = attribute(f, attributes, "rel");
    } else if (strcmp(path, "package/location") == 0) {
        f->href = attribute(f, attributes, "href");
        f->base = attribute(f, attributes, "xml:base");
    } else if (strcmp(path, "package/time") == 0) {
        f->seconds = strtoll(xml_attribute(attributes, "file"), NULL, 10);
    } else if (strcmp(path, "package/size") == 0) {
        f->size = strtoll(xml_attribute(attributes, "package"), NULL, 10);
    }
}

static void on_close(void *arg, const char *path, const char *text)
{
    struct fields *f = arg;

    if (strcmp(path, "package/name") == 0)
        f->name = arena_strdup(f->arena, text);
    else if (strcmp(path, "package/arch") == 0)
        f->architecture = arena_strdup(f->arena, text);
    else if (strcmp(path, "package/checksum") == 0)
        f->checksum = arena_strdup(f->arena, text);
    else if (text_has_suffix(path, "sourcerpm"))
        f->source_rpm = arena_strdup(f->arena, text);
}

/* Finds the next start tag `tag`, such as "<package", before `end` (NULL: the end of the text). */
static const char *tag_find(const char *at, const char *end, const char *tag)
{
    size_t n = strlen(tag);

    while ((at = end ? memmem(at, (size_t)(end - at), tag, n) : strstr(at, tag)) && at[n] &&
           !strchr(BLANKS "/>", at[n]))
        at += n;
    return at;
}

/* --- packages on another server --- */

const char *rpm_url_elsewhere(struct arena *a, const char *base, const char *href)
{
    if (url_is_web(href))
        return href;
    if (!url_is_web(base))
        return NULL;
    return arena_printf(a, "%s%s%s", base, text_has_suffix(base, "/") ? "" : "/",
                        percent_encode(a, href, true));
}

static const char *path_of(struct arena *a, const char *href)
{
    if (url_is_web(href)) { /* without scheme and query */
        href = url_after_scheme(href);
        return arena_strndup(a, href, strcspn(href, "?#"));
    }
    while (*href == '/' || strncmp(href, "./", 2) == 0)
        href++;
    return href;
}

/* Clients must ask us for the file, or they would pass the policy and the cache. */
static void location_replace(struct arena *a, struct suite_entry *e)
{
    const char *end = e->text + e->size, *tag = tag_find(e->text, end, "<location");
    const char *tag_end = tag ? memchr(tag, '>', (size_t)(end - tag)) : NULL;
    struct buf text;

    if (!tag_end)
        return;
    buf_init(&text, 6 * e->size + KIB(1));
    (void)buf_printf(&text, "%.*s<location href=\"", (int)(tag - e->text), e->text);
    xml_puts(&text, e->downloads->path);
    (void)buf_printf(&text, "\"%s%.*s", tag_end[-1] == '/' ? "/" : "", (int)(end - tag_end), tag_end);
    e->text = arena_strndup(a, text.data, text.length);
    e->size = text.length;
    buf_free(&text);
}

/* --- entries --- */

static bool is_token(const char *text)
{
    return *text && !text[strcspn(text, BLANKS "/")] && strlen(text) <= LIMIT_PATH_SEGMENT;
}

/* The file's name is NAME-VERSION-RELEASE.src.rpm. It has no epoch, and a subpackage can have its own. */
const char *rpm_source_package(struct arena *a, const char *source_rpm, const char *name, const char *version)
{
    char *stem = text_without_suffix(a, source_rpm, ".src.rpm");

    if (!stem)
        stem = text_without_suffix(a, source_rpm, ".nosrc.rpm");
    const char *release = stem ? strrchr(stem, '-') : NULL;
    const char *dash = release ? memrchr(stem, '-', (size_t)(release - stem)) : NULL;
    if (!dash)
        return arena_printf(a, "%s %s", name, version);
    const char *source = arena_strndup(a, stem, (size_t)(dash - stem));
    if (strcmp(source, name) != 0)
        return arena_printf(a, "%s " SOURCE_ANY_EPOCH "%s", source, dash + 1);
    int epoch_length = strchr(version, ':') ? (int)strcspn(version, ":") + 1 : 0;
    return arena_printf(a, "%s %.*s%s", source, epoch_length, version, dash + 1);
}

static void entry_describe(const struct fields *f, struct suite_entry *e)
{
    struct arena *a = f->arena;
    const char *epoch = f->epoch + strspn(f->epoch, "0");

    e->package = f->name;
    e->version = arena_printf(a, "%s%s%s%s%s", epoch, *epoch ? ":" : "", f->version, *f->release ? "-" : "",
                              f->release);
    e->key = arena_printf(a, "%s %s %s", e->package, e->version, f->architecture);
    if (!*f->href)
        return;
    e->source = rpm_source_package(a, f->source_rpm, e->package, e->version);
    struct suite_download file = { .path = path_of(a, f->href),
                                   .url = rpm_url_elsewhere(a, f->base, f->href),
                                   .digest = f->checksum,
                                   .size = f->size };
    e->downloads = arena_memdup(a, &file, sizeof file);
    e->download_count = 1;
    e->released_ms = f->seconds > 0 && f->seconds <= UINT32_MAX ? f->seconds * 1000 : 0; /* rpm has 32 bits */
    if (file.url)
        location_replace(a, e);
}

/* Returns the next start or end tag of a package, outside of CDATA; or the end of the text. */
static const char *package_tag_next(const char *at)
{
    for (; *(at = strchrnul(at, '<')); at++) {
        const char *name = at + 1 + (at[1] == '/');
        if (strncmp(name, "package", 7) == 0 && strchr(BLANKS ">", name[7]))
            break;
        const char *cdata_end = strncmp(at, "<![CDATA[", 9) == 0 ? strstr(at, "]]>") : NULL;
        at = cdata_end ? cdata_end : at;
    }
    return at;
}

bool rpm_entry_next(struct arena *a, const char *index, const char **at, struct suite_entry *ret)
{
    const char *begin = tag_find(*at, NULL, "<package");
    struct fields f = { a, "", "", "", "", "", "", "", "", "", 0, 0, 0 };
    const struct xml_reader reader = {
        .on_open = on_open, .on_close = on_close, .arg = &f, .text_limit = MIB(16)
    };
    struct why why;

    if (!begin)
        return false;
    const char *end = package_tag_next(begin + 1);
    if (strncmp(end, "</", 2) == 0) { /* otherwise the end tag is missing, and the next entry begins here */
        end = strchrnul(end, '>');
        end += *end ? 1 + strspn(end + 1, "\r\n") : 0;
    }
    *at = end;
    *ret = (struct suite_entry){ .text = begin, .size = (size_t)(end - begin) };
    if (xml_read(ret->text, ret->size, &reader, &why))
        *ret = (struct suite_entry){ .damage = arena_printf(a, "'%.60s' is %s", f.name, why.text) };
    else if (!is_token(f.name) || !is_token(f.version) || (*f.release && !is_token(f.release)) ||
             f.epoch[strspn(f.epoch, "0123456789")] || f.locations > 1 ||
             (strcmp(index, "primary") == 0 && !*f.href))
        *ret = (struct suite_entry){
            .damage =
                arena_printf(a, "package '%.60s' has a missing or invalid name, version or location", f.name)
        };
    else
        entry_describe(&f, ret);
    return true;
}
