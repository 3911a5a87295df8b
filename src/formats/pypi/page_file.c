/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one file of a project's page without building a tree (page_file.h). */
#include "src/formats/pypi/page_file.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"

enum { NAME_BYTES_MAX = 255, SIZE_DIGITS_MAX = 18, DELETE = 127 };

enum key {
    FILENAME,
    URL,
    HASHES,
    REQUIRES_PYTHON,
    SIZE,
    UPLOAD_TIME,
    YANKED,
    CORE_METADATA,
    OLD_METADATA,
    OLD_HTML_METADATA, /* PyPI repeats the metadata under this name */
    PROVENANCE,
    SIGNATURE, /* tells clients to fetch an ".asc" file, which we do not serve */
    VERSION,
    UNKNOWN_KEY,
};

#define KEY(text)                                                                                            \
    {                                                                                                        \
        (text), sizeof(text) - 1                                                                             \
    }
static const struct span key_names[UNKNOWN_KEY] = {
    [FILENAME] = KEY("filename"),
    [URL] = KEY("url"),
    [HASHES] = KEY("hashes"),
    [REQUIRES_PYTHON] = KEY("requires-python"),
    [SIZE] = KEY("size"),
    [UPLOAD_TIME] = KEY("upload-time"),
    [YANKED] = KEY("yanked"),
    [CORE_METADATA] = KEY("core-metadata"),
    [OLD_METADATA] = KEY("dist-info-metadata"),
    [OLD_HTML_METADATA] = KEY("data-dist-info-metadata"),
    [PROVENANCE] = KEY("provenance"),
    [SIGNATURE] = KEY("gpg-sig"),
    [VERSION] = KEY("version"),
};

static enum key key_find(struct span name)
{
    for (enum key key = FILENAME; key < UNKNOWN_KEY; key++)
        if (name.size == key_names[key].size && memcmp(name.at, key_names[key].at, name.size) == 0)
            return key;
    return UNKNOWN_KEY;
}

/* `name` lies between its quotes. */
static struct span key_unescape(struct arena *a, struct span name)
{
    if (!memchr(name.at, '\\', name.size))
        return name;
    const char *text = span_text(a, (struct span){ name.at - 1, name.size + 2 });
    return text ? (struct span){ text, strlen(text) } : name;
}

static bool has_text(struct span value, const char *text)
{
    return memmem(value.at, value.size, text, strlen(text)) != NULL;
}

bool page_field_is_harmless(struct span key, struct span value)
{
    return !has_text(key, "\\") && !has_text(value, "\"url\"") && !has_text(value, "://") &&
           !has_text(value, ":\\/\\/");
}

bool page_file_knows(struct span key)
{
    return key_find(key) != UNKNOWN_KEY;
}

static bool is_path_segment(const char *name)
{
    if (!*name || *name == '.' || strlen(name) > NAME_BYTES_MAX)
        return false;
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < ' ' || *c == DELETE || *c == '/' || *c == '\\')
            return false;
    return true;
}

static bool is_size(struct span value)
{
    for (size_t i = 0; i < value.size; i++)
        if (value.at[i] < '0' || value.at[i] > '9')
            return false;
    return value.size <= SIZE_DIGITS_MAX;
}

static bool is_boolean(struct span value)
{
    return span_is(value, "true") || span_is(value, "false");
}

static struct span value_if(bool is_valid, struct span value)
{
    return is_valid ? value : (struct span){ 0 };
}

static struct span metadata_of(const struct span values[UNKNOWN_KEY])
{
    struct span metadata = values[CORE_METADATA];

    if (!span_object(metadata) && !is_boolean(metadata))
        metadata = values[OLD_METADATA];
    return value_if(span_object(metadata) || span_is(metadata, "true"), metadata);
}

bool page_file_read(struct arena *a, struct span entry, struct page_file *ret)
{
    struct span values[UNKNOWN_KEY + 1] = { 0 }, key, value;

    for (struct span_walk walk = span_walk(entry); span_next(&walk, &key, &value);)
        values[key_find(key_unescape(a, key))] = value;
    const char *name = span_text(a, values[FILENAME]);
    if (!name || !is_path_segment(name))
        return false;
    int64_t released_ms = rfc3339_ms(span_text(a, values[UPLOAD_TIME]));
    *ret = (struct page_file){
        .name = name,
        .released_ms = released_ms,
        .whole = entry,
        .filename = values[FILENAME],
        .url = values[URL],
        .hashes = value_if(span_object(values[HASHES]), values[HASHES]),
        .requires_python = value_if(span_is_string(values[REQUIRES_PYTHON]), values[REQUIRES_PYTHON]),
        .size = value_if(is_size(values[SIZE]), values[SIZE]),
        .upload_time = value_if(released_ms != 0, values[UPLOAD_TIME]),
        .yanked = value_if(is_boolean(values[YANKED]) || span_is_string(values[YANKED]), values[YANKED]),
        .metadata = metadata_of(values),
        .version = values[VERSION],
        .provenance = values[PROVENANCE],
        .has_unknown_keys = values[UNKNOWN_KEY].at != NULL,
    };
    return true;
}

/* Folders can be named after versions, such as "1.0+cpu" and "1!2.0". */
static bool folders_are_plain(struct arena *a, const char *folders)
{
    static const char *const signs[] = { "+", "%2B", "%2b", "!", "%21" };

    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++)
        folders = text_replace(a, folders, signs[i], "_");
    return sub_path_valid(folders);
}

const char *page_file_folders(struct arena *a, const struct page_file *file)
{
    static const char marker[] = "/packages/";
    const char *url = span_text(a, file->url), *from = NULL;

    if (!url)
        return NULL;
    const char *end = memrchr(url, '/', strcspn(url, "?#"));
    for (const char *at = strstr(url, marker); at && at < end; at = strstr(at + 1, marker))
        from = at + strlen(marker) - 1;
    if (!from)
        return NULL;
    if (from != end && !folders_are_plain(a, arena_strndup(a, from, (size_t)(end - from))))
        return NULL;
    return arena_strndup(a, from + 1, (size_t)(end - from));
}
