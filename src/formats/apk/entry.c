/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the entries of APKINDEX: lines "LETTER:VALUE", and an empty line after each entry.
 *
 * One line that apk cannot read makes it reject the whole index, so such an entry is left out. So is one that
 * apk would read differently than we do, because it could then hide a package from the policy. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/apk/apk.h"

struct entry_fields {
    const char *checksum, *name, *version, *architecture, *size, *origin;
};

/* NULL: we only pass this field on. */
static const char **field_of(struct entry_fields *f, char letter)
{
    switch (letter) {
    case 'C': return &f->checksum;
    case 'P': return &f->name;
    case 'V': return &f->version;
    case 'A': return &f->architecture;
    case 'S': return &f->size;
    case 'o': return &f->origin;
    default: return NULL;
    }
}

/* Returns what is wrong with the lines, or NULL. */
static const char *fields_read(struct arena *a, const char *line, const char *end, struct entry_fields *ret)
{
    for (size_t length; line < end && *line != '\n'; line += length + 1) {
        length = strcspn(line, "\n");
        if (length < 2 || line[1] != ':')
            return "a line is not a field";
        const char **field = field_of(ret, *line);
        if (field && *field)
            return "a field is repeated";
        if (field)
            *field = arena_strndup(a, line + 2, length - 2);
    }
    return NULL;
}

/* "Q" stands for base64 and "X" for hexadecimal digits. "1" stands for SHA-1 and "2" for SHA-256. */
static bool is_checksum(struct arena *a, const char *text)
{
    struct digest_values digests;
    size_t size = 0;

    if (strspn(text, "QX") != 1 || (text[1] != '1' && text[1] != '2'))
        return false;
    const char *digits = text + 2;
    if (*text == 'X' && suite_digest_read(digits, strlen(digits), &digests))
        size = strlen(digits) / 2;
    else if (*text == 'Q' && (strpbrk(digits, "-_") || strlen(digits) % 4 ||
                              !base64_decode(a, digits, strlen(digits), &size)))
        return false;
    return size == (text[1] == '1' ? sizeof digests.sha1 : sizeof digests.sha256);
}

static const char *download_read(struct arena *a, const char *place, const struct entry_fields *f,
                                 struct suite_download *ret)
{
    struct apk_path p = { .folder = apk_folder_of(a, place), .architecture = f->architecture };

    if (!f->name || !f->version || !f->checksum)
        return "it lacks a name, a version or a checksum";
    if (!is_checksum(a, f->checksum))
        return "its checksum is not valid";
    if (!p.architecture)
        p.architecture = path_file_name(place);
    p.file = arena_printf(a, "%s-%s.apk", f->name, f->version);
    apk_file_name_read(a, p.file, &p);
    if (!p.package || !apk_is_name(f->name) || !*f->version || !apk_is_architecture(p.architecture))
        return "its name, version or architecture is not valid";
    long long size = f->size ? strtoll(f->size, NULL, 10) : 0;
    *ret =
        (struct suite_download){ .path = apk_stored_path(a, &p), .digest = "", .size = size > 0 ? size : 0 };
    return NULL;
}

bool apk_entry_next(struct arena *a, const char *place, const char **at, struct suite_entry *ret)
{
    const char *begin = *at + strspn(*at, "\n"), *blank = strstr(begin, "\n\n");
    const char *end = blank ? blank + 2 : begin + strlen(begin);
    struct suite_download *download = arena_alloc(a, sizeof *download);
    struct entry_fields f = { 0 };

    *at = end;
    if (begin == end)
        return false;
    const char *damage =
        (size_t)(end - begin) > APK_ENTRY_MAX ? "it is too long" : fields_read(a, begin, end, &f);
    if (!damage && !blank)
        damage = "no empty line follows it";
    if (!damage)
        damage = download_read(a, place, &f, download);
    if (damage) {
        *ret = (struct suite_entry){ .damage = damage };
        return true;
    }
    *ret = (struct suite_entry){ .package = f.name,
                                 .version = f.version,
                                 .key = arena_printf(a, "%s %s", f.name, f.version),
                                 .source = arena_printf(a, "%s %s", f.origin ? f.origin : f.name, f.version),
                                 .downloads = download,
                                 .download_count = 1,
                                 .text = begin,
                                 .size = (size_t)(end - begin) };
    return true;
}

/* --- provided names --- */

/* Adds the line "p:WORD WORD" without its protected words, unless none is left. apk reads each word as
 * [!]NAME[@TAG][OPERATOR VERSION]. Returns whether a word was left out. */
static bool provides_add(struct arena *a, const char *line, const struct suite_names *names,
                         struct strbuf *ret)
{
    bool is_changed = false, is_empty = true;
    size_t length;

    for (const char *word = line + strlen("p:"); *word && *word != '\n';
         word += length + strspn(word + length, " ")) {
        const char *name = word + (*word == '!');
        length = strcspn(word, " \n");
        if (names->protection(names, arena_strndup(a, name, strcspn(name, "@<>=~ \n"))) != NAME_IS_OPEN) {
            is_changed = true;
        } else if (length) {
            strbuf_puts(ret, is_empty ? "p:" : " ");
            strbuf_add(ret, word, length);
            is_empty = false;
        }
    }
    if (!is_empty)
        strbuf_puts(ret, "\n");
    return is_changed;
}

/* apk takes these names from the index, and does not compare them with those in the package. */
const char *apk_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names)
{
    struct strbuf entry = strbuf_in(a);
    bool is_changed = false;

    for (const char *line = text, *next; line < text + size; line = next) {
        next = line + strcspn(line, "\n") + 1;
        if (*line != 'p')
            strbuf_add(&entry, line, (size_t)(next - line));
        else if (provides_add(a, line, names, &entry))
            is_changed = true;
    }
    return is_changed ? entry.text : NULL;
}
