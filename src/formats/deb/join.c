/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/join.c: reads the indexes of members, for suites that are written again (struct
 * suite_joint): those of groups, and of proxies that leave out packages. */
#include <string.h>

#include "pantera/text.h"
#include "src/formats/deb/deb.h"

#define FOLDER "dists/"

static const char *joint_name(struct arena *a, const char *path)
{
    const char *name = path + strlen(FOLDER);

    return arena_strndup(a, name, (size_t)(strrchr(name, '/') - name));
}

/* --- Release --- */

const char *deb_index_of(struct arena *a, const char *file)
{
    const char *slash = strchr(file, '/'), *end = slash ? strchr(slash + 1, '/') : NULL;

    return end && strncmp(slash, "/binary-", 8) == 0 ? arena_strndup(a, file, (size_t)(end - file)) : NULL;
}

/* The higher, the better; 0: no packed index. */
static unsigned rank(const char *file)
{
    static const char *const best[] = { "bz2", "zst", "xz", "gz" };
    const char *name = strrchr(file, '/');

    for (unsigned i = 0; i < sizeof best / sizeof *best; i++)
        if (strncmp(name, "/Packages.", 10) == 0 && strcmp(name + 10, best[i]) == 0)
            return i + 1;
    return 0;
}

static bool is_wanted(struct arena *a, const char *index, const char *wanted)
{
    const char *architecture = strchr(index, '/') + strlen("/binary-");

    return strcmp(architecture, "all") == 0 || strstr(wanted, arena_printf(a, " %s ", architecture));
}

/* `wanted`: architectures, each between blanks. */
static unsigned joint_parts(const struct document_source *root, const char *path, const char *wanted,
                            struct arena *a, struct suite_part *ret, unsigned room)
{
    int folder = (int)(strrchr(path, '/') + 1 - path);
    bool by_hash = strstr(root->data, "\nAcquire-By-Hash: yes") != NULL;
    struct deb_file file;
    unsigned n = 0, i;

    for (const char *at = root->data; deb_release_next(a, &at, &file);) {
        const char *index = deb_index_of(a, file.name);
        struct digest_values digest = { .kinds = DIGEST_SHA256 };
        if (!index || !rank(file.name) || !is_wanted(a, index, wanted) || strlen(file.sha256) != 64 ||
            !hex_decode(file.sha256, 64, digest.sha256))
            continue;
        for (i = 0; i < n && strcmp(ret[i].index, index) != 0; i++)
            ;
        if (i == room || (i < n && rank(file.name) <= rank(ret[i].url)))
            continue;
        n += i == n;
        const char *hashed = arena_printf(a, "%s/by-hash/SHA256/%s", index, file.sha256);
        /* `url` keeps the name until all files are compared. */
        ret[i] =
            (struct suite_part){ index, arena_printf(a, "%.*s%s", folder, path, hashed), file.name, digest };
    }
    for (i = 0; i < n && by_hash; i++)
        ret[i].url = ret[i].path + folder;
    return n;
}

/* --- Packages --- */

/* Returns the end of the version in a file name, or NULL if the file belongs to no package. `rest` begins at
 * the name's first '_'. dpkg-source(1), "Source package formats", lists the files of a source package. */
static const char *version_end(const char *rest)
{
    static const char *const source[] = {
        ".orig.tar.", ".orig-", ".debian.tar.", ".tar.", ".diff.gz", ".dsc"
    };
    const char *end = NULL;

    if (text_has_suffix(rest, ".deb") || text_has_suffix(rest, ".udeb") || text_has_suffix(rest, ".ddeb"))
        return strrchr(rest + 1, '_');
    for (size_t i = 0; i < sizeof source / sizeof *source && !end; i++)
        end = strstr(rest, source[i]);
    return end;
}

bool deb_package_of(struct arena *a, const char *path, const char **ret_package, const char **ret_version)
{
    const char *file = path_file_name(path), *version = strchr(file, '_');
    const char *end = version ? version_end(version) : NULL;

    if (!end)
        return false;
    char *text = arena_strndup(a, version + 1, (size_t)(end - version) - 1);
    char *escaped = strstr(text, "%3a"); /* some tools keep the epoch */
    if (escaped) {
        *escaped = ':';
        memmove(escaped + 1, escaped + 3, strlen(escaped + 3) + 1);
    }
    *ret_package = arena_strndup(a, file, (size_t)(version - file));
    *ret_version = text;
    return true;
}

static const char *field(struct arena *a, const char *line, const char *name)
{
    size_t n = strlen(name);

    if (strncmp(line, name, n) != 0)
        return NULL;
    line += n + strspn(line + n, " ");
    return arena_strndup(a, line, strcspn(line, "\r\n"));
}

/* Stanzas end with an empty line. A package whose file has an unusual name is known by its fields. */
static bool joint_next(struct arena *a, const char *index, const char **at, struct suite_entry *ret)
{
    const char *package = "", *version = "", *architecture = "", *path = "", *value, *line;

    (void)index;
    *at += strspn(*at, "\r\n");
    for (line = *at; *line && *line != '\n' && *line != '\r';
         line += strcspn(line, "\n"), line += *line != 0) {
        if ((value = field(a, line, "Package:")))
            package = value;
        else if ((value = field(a, line, "Version:")))
            version = value;
        else if ((value = field(a, line, "Architecture:")))
            architecture = value;
        else if ((value = field(a, line, "Filename:")))
            path = value;
    }
    if (line == *at)
        return false;
    line += strspn(line, "\r\n");
    *ret = (struct suite_entry){ .package = package,
                                 .version = version,
                                 .key = arena_printf(a, "%s %s %s", package, version, architecture),
                                 .path = path,
                                 .text = *at,
                                 .size = (size_t)(line - *at) };
    (void)deb_package_of(a, path, &ret->package, &ret->version);
    *at = line;
    return true;
}

const struct suite_joint deb_joint = {
    .document = { SUITE_JOINT("deb-suite"), .undated = suite_joint_undated },
    .suite = &deb_suite,
    .name = joint_name,
    .parts = joint_parts,
    .next = joint_next,
    .compare = deb_version_compare,
};
