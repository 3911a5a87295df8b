/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/xml.c: writes what primary.xml, filelists.xml and other.xml contain about a package, as
 * createrepo_c does. One difference: of the versions of libc.so.6 that a package requires, createrepo_c keeps
 * only the highest; here all stay, which means the same. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

enum { FILES_MOST = 1000000, DEPENDENCIES_MOST = 1000000, CHANGES_MOST = 10 };

/* Tags of a package (RPM reference manual, "RPM Tags"). */
enum {
    LONG_ARCHIVE_SIZE = 271,
    SUMMARY = 1004,
    DESCRIPTION,
    BUILD_TIME,
    SIGNED_ARCHIVE_SIZE = 1007, /* in the header with signatures */
    BUILD_HOST = 1007,
    SIZE = 1009,
    VENDOR = 1011,
    LICENSE = 1014,
    PACKAGER,
    GROUP,
    URL = 1020,
    FILE_MODES = 1030,
    FILE_FLAGS = 1037,
    SOURCE = 1044,
    ARCHIVE_SIZE = 1046,
    CHANGE_TIMES = 1080,
    CHANGE_NAMES,
    CHANGE_TEXTS,
    DIRECTORY_INDEXES = 1116,
    BASE_NAMES,
    DIRECTORY_NAMES,
    LONG_SIZE = 5009
};

/* --- XML --- */

static const char *text_of(const struct rpm_package *p, unsigned tag)
{
    struct rpm_values v = rpm_find(&p->headers.main, tag);
    const char *text = rpm_next(&v);

    return text ? text : "";
}

static uint64_t number_of(const struct rpm_header *h, unsigned tag)
{
    struct rpm_values v = rpm_find(h, tag);

    return rpm_number(&v, 0);
}

/* Old packages have texts in Latin-1, so a byte that is not part of UTF-8 counts as such a character. */
static void text_put(struct buf *b, const char *text)
{
    size_t left = strlen(text);

    if (utf8_valid(text, left)) {
        xml_puts(b, text);
        return;
    }
    while (left && !b->failed) {
        char character[5] = "";
        size_t size = utf8_sequence(text, left);
        if (size)
            memcpy(character, text, size);
        else
            utf8_put(character, (unsigned char)*text);
        xml_puts(b, character);
        text += size ? size : 1;
        left -= size ? size : 1;
    }
}

static void element(struct buf *b, const char *name, const char *text)
{
    (void)buf_printf(b, "<%s>", name);
    text_put(b, text);
    (void)buf_printf(b, "</%s>\n", name);
}

static void attribute(struct buf *b, const char *name, const char *text)
{
    (void)buf_printf(b, " %s=\"", name);
    text_put(b, text);
    (void)buf_puts(b, "\"");
}

static void version(struct buf *b, const struct rpm_package *p)
{
    (void)buf_printf(b, "<version epoch=\"%llu\"", (unsigned long long)p->epoch);
    attribute(b, "ver", p->version);
    attribute(b, "rel", p->release);
    (void)buf_puts(b, "/>\n");
}

/* Begins the package's entry in filelists.xml or other.xml. */
static void begin(struct buf *b, const struct rpm_package *p)
{
    (void)buf_printf(b, "<package pkgid=\"%s\"", p->sha256);
    attribute(b, "name", p->name);
    attribute(b, "arch", p->architecture);
    (void)buf_puts(b, ">\n");
    version(b, p);
}

/* --- files --- */

/* primary.xml contains the files that other packages often depend on. */
static bool is_primary(const char *path)
{
    return strncmp(path, "/etc/", 5) == 0 || strstr(path, "bin/") || strcmp(path, "/usr/lib/sendmail") == 0;
}

static const char *file_type(uint64_t mode, uint64_t flags)
{
    enum { KIND = 0170000, DIRECTORY = 0040000, GHOST = 1 << 6 };

    return (mode & KIND) == DIRECTORY ? " type=\"dir\"" : flags & GHOST ? " type=\"ghost\"" : "";
}

static void file(struct buf *b, const char *type, const char *path)
{
    (void)buf_printf(b, "<file%s>", type);
    text_put(b, path);
    (void)buf_puts(b, "</file>\n");
}

/* Writes all files to `all`, and the important ones also to `primary`; `known` gets the names of those. */
static enum err files(const struct rpm_package *p, struct buf *all, struct buf *primary, json_t *known,
                      struct why *why)
{
    const struct rpm_header *h = &p->headers.main;
    struct rpm_values names = rpm_find(h, BASE_NAMES), folders = rpm_find(h, DIRECTORY_NAMES),
                      indexes = rpm_find(h, DIRECTORY_INDEXES), modes = rpm_find(h, FILE_MODES),
                      flags = rpm_find(h, FILE_FLAGS);
    unsigned count = folders.count;
    enum err e = OK;
    struct buf path;
    struct arena a;

    if (names.count > FILES_MOST || count > FILES_MOST)
        return fail(why, ERR_TOO_BIG, "a package can have at most %d files", FILES_MOST);
    arena_init(&a);
    buf_init(&path, 2 * all->limit);
    const char **list = arena_alloc(&a, (count + 1) * sizeof *list), *name;
    for (unsigned i = 0; i < count; i++)
        list[i] = rpm_next(&folders);
    for (unsigned i = 0; !all->failed && (name = rpm_next(&names)); i++) {
        uint64_t folder = rpm_number(&indexes, i);
        const char *type = file_type(rpm_number(&modes, i), rpm_number(&flags, i));
        const char *before = folder < count && list[folder] ? list[folder] : "";
        buf_clear(&path);
        if (buf_printf(&path, "%s%s", before, name)) {
            e = fail(why, ERR_TOO_BIG, "a file path in the package is longer than %zu bytes", path.limit);
            break;
        }
        file(all, type, path.data);
        if (is_primary(path.data)) {
            file(primary, type, path.data);
            json_object_set_new_nocheck(known, path.data, json_true());
        }
    }
    buf_free(&path);
    arena_release(&a);
    return e;
}

/* --- dependencies --- */

static const struct relation {
    const char *name;
    unsigned names, flags, versions;
} relations[] = {
    { "provides", 1047, 1112, 1113 },   { "requires", 1049, 1048, 1050 },
    { "conflicts", 1054, 1053, 1055 },  { "obsoletes", 1090, 1114, 1115 },
    { "suggests", 5049, 5051, 5050 },   { "enhances", 5055, 5057, 5056 },
    { "recommends", 5046, 5048, 5047 }, { "supplements", 5052, 5054, 5053 },
};
enum { RELATIONS = sizeof relations / sizeof *relations, PROVIDES = 0, REQUIRES = 1 };

enum { /* flags of a dependency */
       LESS = 1 << 1,
       GREATER = 1 << 2,
       EQUAL = 1 << 3,
       /* needed by a script: POSTTRANS, PREREQ, PRETRANS, SCRIPT_PRE, SCRIPT_POST */
       FOR_SCRIPT = 1 << 5 | 1 << 6 | 1 << 7 | 1 << 9 | 1 << 10
};

static const char *comparison(uint64_t flags)
{
    switch (flags & 15) {
    case LESS: return "LT";
    case GREATER: return "GT";
    case EQUAL: return "EQ";
    case LESS | EQUAL: return "LE";
    case GREATER | EQUAL: return "GE";
    default: return "";
    }
}

/* "[EPOCH:]VERSION[-RELEASE]" */
static void range(struct buf *b, struct arena *a, const char *compared, const char *text)
{
    const char *colon = strchr(text, ':');
    char *release = arena_strdup(a, colon ? colon + 1 : text);

    attribute(b, "flags", compared);
    if (!*text)
        return;
    attribute(b, "epoch", colon && colon > text ? arena_strndup(a, text, (size_t)(colon - text)) : "0");
    const char *ver = strsep(&release, "-");
    if (*ver)
        attribute(b, "ver", ver);
    if (release && *release)
        attribute(b, "rel", release);
}

/* Clients would find these requirements fulfilled by the package itself, or by rpm. */
static bool is_needless(const struct json_t *known, const char *name, const char *key)
{
    return strncmp(name, "rpmlib(", 7) == 0 || json_object_get(known, key) ||
           (*name == '/' && json_object_get(known, name));
}

static bool is_epoch(const char *text)
{
    const char *colon = strchr(text, ':');

    return !colon || strspn(text, "0123456789") == (size_t)(colon - text);
}

static enum err relation(const struct rpm_package *p, const struct relation *r, json_t *known, struct buf *b,
                         struct why *why)
{
    const struct rpm_header *h = &p->headers.main;
    struct rpm_values names = rpm_find(h, r->names), flags = rpm_find(h, r->flags),
                      versions = rpm_find(h, r->versions);
    bool requires = r == &relations[REQUIRES], any = false;
    const char *name;
    struct arena a;

    if (names.count > DEPENDENCIES_MOST)
        return fail(why, ERR_TOO_BIG, "a package can have at most %d entries in '%s'", DEPENDENCIES_MOST,
                    r->name);
    arena_init(&a);
    for (unsigned i = 0; !b->failed && !budget_spent() && (name = rpm_next(&names)); i++) {
        uint64_t bits = rpm_number(&flags, i);
        const char *text = rpm_next(&versions), *compared = comparison(bits), *value = text ? text : "";
        if (!*name || !is_epoch(value))
            continue;
        arena_reset(&a);
        const char *key = arena_printf(&a, "%s %s%s", name, compared, value);
        bool script = requires && bits & FOR_SCRIPT;
        const char *once = arena_printf(&a, "%s %d", key, script);
        if (requires && (is_needless(known, name, key) || json_object_get(known, once)))
            continue;
        if (r == &relations[PROVIDES])
            json_object_set_new_nocheck(known, key, json_true());
        if (requires)
            json_object_set_new_nocheck(known, once, json_true());
        (void)buf_printf(b, "%s<rpm:entry", any ? "" : arena_printf(&a, "<rpm:%s>\n", r->name));
        any = true;
        attribute(b, "name", name);
        if (*compared)
            range(b, &a, compared, value);
        (void)buf_puts(b, script ? " pre=\"1\"/>\n" : "/>\n");
    }
    if (any)
        (void)buf_printf(b, "</rpm:%s>\n", r->name);
    arena_release(&a);
    return OK;
}

/* --- changelog --- */

/* The newest entries, the oldest of them first. Equal times would leave the order to the client, so the newer
 * one of two gets a later time. */
static void changes(const struct rpm_package *p, struct buf *b)
{
    const struct rpm_header *h = &p->headers.main;
    struct rpm_values times = rpm_find(h, CHANGE_TIMES), names = rpm_find(h, CHANGE_NAMES),
                      texts = rpm_find(h, CHANGE_TEXTS);
    const char *name[CHANGES_MOST], *text[CHANGES_MOST];
    uint64_t time[CHANGES_MOST];
    unsigned n = 0;

    while (n < CHANGES_MOST && (name[n] = rpm_next(&names)) && (text[n] = rpm_next(&texts))) {
        time[n] = rpm_number(&times, n);
        for (unsigned i = n; i > 0 && time[i - 1] == time[i]; i--)
            time[i - 1]++;
        n++;
    }
    while (n-- > 0) {
        size_t length = strlen(name[n]);
        while (length > 1 && name[n][length - 1] == ' ')
            length--;
        char *author = strndup(name[n], length);
        check(author != NULL);
        (void)buf_puts(b, "<changelog");
        attribute(b, "author", author);
        (void)buf_printf(b, " date=\"%llu\">", (unsigned long long)time[n]);
        text_put(b, text[n]);
        (void)buf_puts(b, "</changelog>\n");
        free(author);
    }
}

/* --- a package --- */

static void primary_begin(const struct rpm_package *p, struct buf *b)
{
    const struct rpm_header *h = &p->headers.main, *s = &p->headers.signature;
    uint64_t installed = number_of(h, LONG_SIZE), archive = number_of(s, LONG_ARCHIVE_SIZE);

    (void)buf_puts(b, "<package type=\"rpm\">\n");
    element(b, "name", p->name);
    element(b, "arch", p->architecture);
    version(b, p);
    (void)buf_printf(b, "<checksum type=\"sha256\" pkgid=\"YES\">%s</checksum>\n", p->sha256);
    element(b, "summary", text_of(p, SUMMARY));
    element(b, "description", text_of(p, DESCRIPTION));
    element(b, "packager", text_of(p, PACKAGER));
    element(b, "url", text_of(p, URL));
    (void)buf_printf(b, "<time file=\"%lld\" build=\"%llu\"/>\n", (long long)p->added_s,
                     (unsigned long long)number_of(h, BUILD_TIME));
    installed = installed ? installed : number_of(h, SIZE);
    archive = archive ? archive : number_of(s, SIGNED_ARCHIVE_SIZE);
    archive = archive ? archive : number_of(h, ARCHIVE_SIZE);
    (void)buf_printf(b, "<size package=\"%lld\" installed=\"%llu\" archive=\"%llu\"/>\n<location",
                     (long long)p->size, (unsigned long long)installed, (unsigned long long)archive);
    attribute(b, "href", p->path);
    (void)buf_puts(b, "/>\n<format>\n");
    element(b, "rpm:license", text_of(p, LICENSE));
    element(b, "rpm:vendor", text_of(p, VENDOR));
    element(b, "rpm:group", text_of(p, GROUP));
    element(b, "rpm:buildhost", text_of(p, BUILD_HOST));
    element(b, "rpm:sourcerpm", text_of(p, SOURCE));
    (void)buf_printf(b, "<rpm:header-range start=\"%zu\" end=\"%zu\"/>\n", p->headers.begin, p->headers.end);
}

enum err rpm_describe(struct arena *a, const struct rpm_package *p, struct buf ret[RPM_INDEXES],
                      struct why *why)
{
    json_t *known = json_in(a, json_object()); /* important files, provided names, requirements so far */
    struct buf important;

    buf_init(&important, ret[RPM_PRIMARY].limit);
    begin(&ret[RPM_FILELISTS], p);
    enum err e = files(p, &ret[RPM_FILELISTS], &important, known, why);
    (void)buf_puts(&ret[RPM_FILELISTS], "</package>\n");
    primary_begin(p, &ret[RPM_PRIMARY]);
    for (unsigned i = 0; i < RELATIONS && !e; i++)
        e = relation(p, &relations[i], known, &ret[RPM_PRIMARY], why);
    (void)buf_add(&ret[RPM_PRIMARY], important.data, important.length);
    (void)buf_puts(&ret[RPM_PRIMARY], "</format>\n</package>\n");
    begin(&ret[RPM_OTHER], p);
    changes(p, &ret[RPM_OTHER]);
    (void)buf_puts(&ret[RPM_OTHER], "</package>\n");
    buf_free(&important);
    for (unsigned i = 0; i < RPM_INDEXES && !e; i++)
        if (buf_err(&ret[i]))
            e = fail(why, ERR_TOO_BIG, "the package has too many files or dependencies");
    return e;
}
