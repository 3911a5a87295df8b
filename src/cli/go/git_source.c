/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a module from git. The go command runs `git archive` in a bare clone of its own, where it turns off
 * export-ignore and export-subst. Other attributes, such as eol and ident, do change the files. So this file
 * runs the same command in a temporary bare repository that borrows the objects of the user's.
 *
 * git_source_open finds the commit and the module's folder (module_find), and writes the archive
 * (archive_make). git_walk later reads the module's files from that archive. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "src/cli/go/sources.h"

#define ARCHIVE_PREFIX "tree/"
#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })
enum { WORDS_MAX = 24, SHA256_DIGITS = 64 };

struct git_source {
    struct go_source source;
    struct arena *arena;
    const char *folder; /* in which git runs */
    const char *commit;
    const char *subfolder; /* of the module in the repository: "" or "tools/" */
    const char *scratch;   /* a temporary folder */
    const char *archive;   /* a file in it */
};

/* --- running git --- */

/* Git prints its own errors. `output` is the path of a new file. */
static bool git_run(const struct git_source *g, const char *const *words, char **environment,
                    const char *output)
{
    const char *arguments[WORDS_MAX] = { "git", "-C", g->folder };
    posix_spawn_file_actions_t files;
    int status = -1;
    pid_t child;

    for (unsigned count = 3; *words; words++) {
        check(count + 1 < WORDS_MAX);
        arguments[count++] = *words;
    }
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, output, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (posix_spawnp(&child, "git", &files, NULL, (char *const *)arguments, environment) == 0)
        (void)waitpid(child, &status, 0);
    posix_spawn_file_actions_destroy(&files);
    return status == 0;
}

/* The output of a command in the user's repository. NULL: it has failed. */
static char *git_output(const struct git_source *g, const char *const *words, size_t *ret_size)
{
    const char *path = arena_printf(g->arena, "%s/output", g->scratch);

    return git_run(g, words, environ, path) ? source_text_read(g->arena, path, ret_size) : NULL;
}

static const char *git_line(const struct git_source *g, const char *const *words)
{
    size_t size;
    char *line = git_output(g, words, &size);

    if (line && size > 0)
        line[size - 1] = 0;
    return line;
}

static const char *object_find(const struct git_source *g, const char *name)
{
    return git_line(g, WORDS("rev-parse", "--quiet", "--verify", name));
}

/* A file of the commit as git stores it, without the effects of attributes. NULL: there is no such file. */
static const char *blob_read(const struct git_source *g, const char *path, size_t *ret_size)
{
    const char *object = object_find(g, arena_printf(g->arena, "%s:%s", g->commit, path));
    const char *blob = object ? git_line(g, WORDS("cat-file", "-t", object)) : NULL;

    if (!blob || strcmp(blob, "blob") != 0)
        return NULL;
    return git_output(g, WORDS("cat-file", "blob", object), ret_size);
}

/* --- finding the module --- */

/* A module's tags begin with its folder, but without the folder of a major version. */
static const char *tag_prefix(struct arena *a, const char *subfolder, const char *major)
{
    const char *parent = major ? text_without_suffix(a, subfolder, arena_printf(a, "%s/", major)) : NULL;

    return parent && (!*parent || text_has_suffix(parent, "/")) ? parent : subfolder;
}

static enum err commit_find(struct git_source *g, const struct go_version_facts *version,
                            const char *revision, struct why *why)
{
    const char *name = revision ? revision : version->commit;
    const char *tag = arena_printf(g->arena, "%s%s", g->subfolder, version->tag);

    if (!name)
        g->commit = object_find(g, arena_printf(g->arena, "refs/tags/%s^{commit}", tag));
    else if (*name != '-')
        g->commit = object_find(g, arena_printf(g->arena, "%s^{commit}", name));
    if (g->commit)
        return OK;
    if (name)
        return fail(why, ERR_NOT_FOUND, "the git repository has no commit '%.150s'", name);
    return fail(
        why, ERR_NOT_FOUND,
        "the git repository has no tag '%.100s'; create or fetch it, or specify a commit with --revision",
        tag);
}

static const char *mod_read(const struct git_source *g, const char *subfolder)
{
    size_t size;

    return blob_read(g, arena_printf(g->arena, "%sgo.mod", subfolder), &size);
}

static enum err module_find(struct git_source *g, const char *version, const char *revision, struct why *why)
{
    struct arena *a = g->arena;
    const char *here = git_line(g, WORDS("rev-parse", "--show-prefix"));
    struct go_version_facts facts;

    if (!here)
        return fail(
            why, ERR_BAD_REQUEST,
            "git is not installed, or cannot read '%.100s'; to pack the folder as it is, add --no-git",
            g->folder);
    g->source.version = path_file_name(version);
    enum err e = go_version_facts(a, g->source.version, &facts, why);
    if (e != OK)
        return e;
    /* Without a slash, `version` is not a whole tag, so the working folder gives the tag's prefix. */
    if (g->source.version == version)
        g->subfolder = tag_prefix(a, here, facts.major);
    else
        g->subfolder = arena_strndup(a, version, (size_t)(g->source.version - version));
    e = commit_find(g, &facts, revision, why);
    if (e != OK)
        return e;
    const char *major_folder = facts.major ? arena_printf(a, "%s%s/", g->subfolder, facts.major) : NULL;
    g->source.mod = major_folder ? mod_read(g, major_folder) : NULL;
    if (g->source.mod)
        g->subfolder = major_folder;
    else
        g->source.mod = mod_read(g, g->subfolder);
    if (!g->source.mod && *g->subfolder)
        return fail(why, ERR_BAD_REQUEST, "commit %.12s has no file '%.150sgo.mod'", g->commit, g->subfolder);
    return OK;
}

/* --- the archive --- */

/* Leaves out the user's configuration, because its filters, such as Git LFS, would change the files. */
static char **clean_environment(struct arena *a, const char *last)
{
    const char *const added[] = { "GIT_CONFIG_NOSYSTEM=1", "GIT_ATTR_NOSYSTEM=1", "HOME=/dev/null", last };
    size_t count = 0, kept = 0;

    while (environ[count])
        count++;
    char **list = arena_alloc(a, (count + 1) * sizeof *list + sizeof added);
    for (char **variable = environ; *variable; variable++)
        if (strncmp(*variable, "GIT_", 4) != 0 && strncmp(*variable, "HOME=", 5) != 0 &&
            strncmp(*variable, "XDG_CONFIG_HOME=", 16) != 0)
            list[kept++] = *variable;
    memcpy((void *)(list + kept), (const void *)added, sizeof added);
    return list;
}

static bool bare_repository_make(const struct git_source *g, const char *path)
{
    check(g->commit != NULL);
    const char *format = strlen(g->commit) == SHA256_DIGITS ? "--object-format=sha256" : NULL;

    if (!git_run(g, WORDS("init", "--quiet", "--bare", "--template=", path, format),
                 clean_environment(g->arena, NULL), "/dev/null") ||
        mkdir(arena_printf(g->arena, "%s/info", path), 0700) != 0)
        return false;
    FILE *attributes = fopen(arena_printf(g->arena, "%s/info/attributes", path), "we");
    if (!attributes)
        return false;
    bool is_written = fputs("* -export-subst -export-ignore\n", attributes) >= 0;
    return fclose(attributes) == 0 && is_written;
}

static enum err archive_make(struct git_source *g, struct why *why)
{
    struct arena *a = g->arena;
    const char *bare = arena_printf(a, "%s/git", g->scratch);
    const char *objects = git_line(g, WORDS("rev-parse", "--git-path", "objects"));
    const char *prefix = "--prefix=" ARCHIVE_PREFIX;

    g->archive = arena_printf(a, "%s/tree.zip", g->scratch);
    if (objects && bare_repository_make(g, bare) &&
        git_run(g,
                WORDS("--git-dir", bare, "--literal-pathspecs", "-c", "core.autocrlf=input", "-c",
                      "core.eol=lf", "archive", "--format=zip", "-0", prefix, g->commit, "--",
                      *g->subfolder ? g->subfolder : NULL),
                clean_environment(a, arena_printf(a, "GIT_OBJECT_DIRECTORY=%s", objects)), g->archive))
        return OK;
    return fail(why, ERR_IO, "git cannot export commit %.12s; in a partial clone, check it out first",
                g->commit);
}

/* --- walking --- */

struct git_walk {
    const struct archive_visit *visit;
    const char *prefix;
    struct archive_member member; /* the current one, without the prefix */
    bool has_license;
};

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct git_walk *w = arg;

    if (strncmp(m->path, w->prefix, strlen(w->prefix)) != 0)
        return ARCHIVE_SKIP;
    w->member = *m;
    w->member.path += strlen(w->prefix);
    w->has_license = w->has_license || strcmp(w->member.path, "LICENSE") == 0;
    return w->visit->member(&w->member, w->visit->arg);
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct git_walk *w = arg;

    return w->visit->data(&w->member, data, size, w->visit->arg, why);
}

static enum err root_license_visit(const struct git_source *g, const struct archive_visit *visit,
                                   struct why *why)
{
    size_t size = 0;
    const char *text = blob_read(g, "LICENSE", &size);
    struct archive_member m = { .path = "LICENSE", .file = true, .plain = true, .size = (int64_t)size };

    if (!text || visit->member(&m, visit->arg) != ARCHIVE_READ)
        return OK;
    enum err e = visit->data(&m, text, size, visit->arg, why);
    return e != OK ? e : visit->data(&m, NULL, 0, visit->arg, why);
}

static enum err git_walk(const struct go_source *source, const struct archive_visit *visit, struct why *why)
{
    /* Only the files that belong to the module count for Go's limits. */
    static const struct archive_limits limits = { .members = INT32_MAX,
                                                  .unpacked_bytes = INT64_MAX / 2,
                                                  .any_time = true };
    const struct git_source *g = (const struct git_source *)source;
    struct git_walk w = { visit, arena_printf(g->arena, ARCHIVE_PREFIX "%s", g->subfolder) };
    int fd = open(g->archive, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return fail(why, ERR_IO, "%.150s: %s", g->archive, strerror(errno));
    enum err e =
        archive_walk(fd, ARCHIVE_ZIP, &limits, &(struct archive_visit){ on_member, on_data, &w }, why);
    close(fd);
    if (e == OK && *g->subfolder && !w.has_license)
        e = root_license_visit(g, visit, why);
    return e;
}

/* --- entrance --- */

static int entry_remove(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    return remove(path);
}

static void scratch_remove(void *path)
{
    (void)nftw(path, entry_remove, 8, FTW_DEPTH | FTW_PHYS);
}

enum err git_source_open(struct arena *a, const char *folder, const char *version, const char *revision,
                         struct go_source **ret, struct why *why)
{
    struct git_source *g = arena_alloc(a, sizeof *g);
    const char *temporary = getenv("TMPDIR");
    char *scratch = arena_printf(a, "%s/pantera-XXXXXX", temporary && *temporary == '/' ? temporary : "/tmp");

    if (!mkdtemp(scratch))
        return fail(why, ERR_IO, "%.150s: %s", scratch, strerror(errno));
    arena_on_release(a, scratch_remove, scratch);
    *g = (struct git_source){ .source.walk = git_walk, .arena = a, .folder = folder, .scratch = scratch };
    *ret = &g->source;
    enum err e = module_find(g, version, revision, why);
    return e != OK ? e : archive_make(g, why);
}
