/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the generic files that a question means. Pages show a file by its path, by its file name, or as the
 * version "1.0" of "tool" if its path is like "tool/1.0/tool-1.0.zip". Each of these must lead to the
 * package and version under which the file is stored and its downloads are recorded. */
#include <ctype.h>
#include <string.h>

#include "api/affected/affected.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"

enum { NAMESAKES_MAX = 1000, PREFIXES_MAX = 16 };

struct name_search {
    struct affected *affected;
    const char *family;
    struct written asked;
    json_t *subjects;
};

/* True if the text is "tool@1.0" or "tool-1.0.zip", but not if it is "tool-1.0.1.zip". */
static bool names_version(const char *text, struct written file)
{
    size_t name_length = strlen(file.name), version_length = strlen(file.versions);

    if (!version_length || strncmp(text, file.name, name_length) != 0)
        return false;
    const char *rest = text + name_length;
    if ((*rest != '-' && *rest != '@') || strncmp(rest + 1, file.versions, version_length) != 0)
        return false;
    rest += 1 + version_length;
    return !isdigit((unsigned char)rest[*rest == '.']);
}

static bool file_is_meant(const struct name_search *s, struct written file, const char *path)
{
    const char *name = s->asked.name;

    return (strcmp(name, file.name) == 0 || strcmp(name, path_file_name(path)) == 0 ||
            names_version(name, file)) &&
           range_contains(type_rules(s->family), s->asked.versions, file.versions);
}

static void subject_note(struct name_search *s, struct written recorded)
{
    const char *versions = *recorded.versions ? recorded.versions : "*";

    if (strcmp(recorded.name, s->asked.name) == 0)
        versions = s->asked.versions;
    json_object_set_new(s->subjects, arena_printf(s->affected->arena, "%s\n%s", recorded.name, versions),
                        json_pack("{s:s, s:s}", "package", recorded.name, "versions", versions));
}

static struct written file_at(const struct name_search *s, const char *path)
{
    return package_of_file(s->affected->arena, s->family, path, (struct written){ 0 });
}

/* Returns false if the caller may not read the file. */
static bool stored_note(struct name_search *s, int64_t repo_id, const char *path, struct written stored)
{
    struct written file = package_of_file(s->affected->arena, s->family, path, stored);

    if (!job_readable_repo(s->affected->job, repo_id, path, stored.name))
        return false;
    if (file_is_meant(s, file, path))
        subject_note(s, file);
    return true;
}

static void namesakes_note(struct name_search *s, const struct package_stored *stored)
{
    struct affected *f = s->affected;
    const char *name = stored->name;
    struct arena a;

    arena_init(&a);
    struct package_file_row *files = arena_alloc(&a, NAMESAKES_MAX * sizeof *files);
    unsigned count = package_namesakes(f->reader, &a, stored->repo_id, name, NAMESAKES_MAX, files);
    bool is_readable = false;
    for (unsigned i = 0; i < count; i++)
        is_readable |= stored_note(s, stored->repo_id, files[i].path, (struct written){ name, "" });
    arena_release(&a);
    if (!is_readable || count < NAMESAKES_MAX)
        return;
    f->has_skipped_members = true;
    json_t *message = json_sprintf("files named %s in %s, other than the newest %d; ask for them by path",
                                   s->asked.name, stored->repo, NAMESAKES_MAX);
    json_array_append_new(f->unchecked, json_pack("{s:s, s:o}", "kind", "names", "message", message));
}

static void on_stored(const struct package_stored *stored, void *arg)
{
    struct name_search *s = arg;
    bool has_version = stored->version && *stored->version;

    if (!has_version && strcmp(stored->name, s->asked.name) == 0)
        namesakes_note(s, stored);
    else
        (void)stored_note(s, stored->repo_id, stored->path,
                          (struct written){ stored->name, stored->version });
}

/* The history also knows deleted files. Releases before 0.7.0 recorded a proxy's first download by path. */
static void on_downloaded(const struct downloaded_version *v, void *arg)
{
    struct name_search *s = arg;
    const struct affected *f = s->affected;

    if ((f->sees_all_repos || job_readable_repo(f->job, v->repo_id, v->path, v->name)) &&
        file_is_meant(s, file_at(s, v->path), v->path))
        subject_note(s, (struct written){ v->key, v->version });
}

static void files_find(struct name_search *s)
{
    struct affected *f = s->affected;
    struct written as_path = file_at(s, s->asked.name);

    if (*as_path.versions)
        s->asked = as_path;
    const char *name = s->asked.name, *end = name;
    job_repos_sort(f->job);
    package_find(f->reader, f->arena, s->family, name, on_stored, s);
    for (int i = 0; i < PREFIXES_MAX && (end = strpbrk(end, "-@")); i++, end++)
        package_find(f->reader, f->arena, s->family, arena_strndup(f->arena, name, (size_t)(end - name)),
                     on_stored, s);
    if (f->sees_downloads)
        downloaded_files_each(f->reader, s->family, name, on_downloaded, s);
}

json_t *affected_name_resolve(struct affected *f, const char *family, const char *name, const char *versions)
{
    struct name_search s = { f, family, { name, versions }, json_in(f->arena, json_object()) };

    if (type_names_paths(family))
        files_find(&s);
    if (json_object_size(s.subjects) == 0)
        subject_note(&s, s.asked);
    return s.subjects;
}
