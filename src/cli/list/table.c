/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the lines of a list. A line with titles, such as "Package;Version", gives the separator and
 * the columns of the lines below it. Any other line is one package with its versions.
 *
 * lines_read sorts each line, and entry.c reads the package in it. A *problem* is a line that cannot be read.
 * An *ambiguity* is a problem that also casts doubt on the other lines, such as a heading "Patched". *Fixes*
 * are the cells with versions that are not affected. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "src/cli/list/list.h"
#include "src/cli/lock/lock.h"

enum { CELLS_MAX = 64, HEADER_LINE_MAX = 10, NO_COLUMN = -1 };
enum column { COLUMN_NAME, COLUMN_VERSIONS, COLUMN_NAMESPACE, COLUMN_FORMAT, COLUMN_TYPE, COLUMNS };

/* In lower case, with letters only. */
static const char *const titles[COLUMNS] = {
    [COLUMN_NAME] =
        " package packages packagename name pkg library module component dependency artifactid purl ",
    [COLUMN_VERSIONS] = " version versions packageversion packageversions versionrange range ",
    [COLUMN_NAMESPACE] = " namespace scope groupid ",
    [COLUMN_FORMAT] = " ecosystem format packagetype packagemanager ",
    [COLUMN_TYPE] = " type registry ", /* these can mean something else, so --format wins */
};

static const char *const adjectives[] = { "affected", "compromised", "malicious", "vulnerable",
                                          "impacted", "infected",    "bad" };

struct row {
    const char *cells[CELLS_MAX];
    int count;
    size_t length; /* in the text; a quoted cell can have several lines */
};

struct header {
    char separator;                /* 0: there is no table */
    int positions[COLUMNS], count; /* the cell of each column, or NO_COLUMN; the number of cells */
    bool has_more_versions;        /* in a column that is not read */
    uint64_t fix_columns;          /* a bit for each column with versions that are not affected */
    bool says_affected;            /* in the title of the versions */
};

/* --- cells --- */

/* Appends a quoted text, and returns its end. A quote that is never closed is an ordinary character. */
static const char *quoted_read(const char *start, struct strbuf *cell)
{
    const char *end = *start == '"' ? strchr(start + 1, '"') : NULL;

    while (end && end[1] == '"')
        end = strchr(end + 2, '"');
    if (!end || !strchr(" \t\n,;|", end[1]))
        return start;
    strbuf_add(cell, start + 1, (size_t)(end - start - 1));
    return end + 1;
}

/* In Markdown, "||" and "\|" belong to a range. */
static bool cell_ends(const char *line, const char *at, char separator)
{
    if (*at == '|' && (at[1] == '|' || (at > line && strchr("|\\", at[-1]))))
        return false;
    return !*at || *at == '\n' || *at == separator;
}

static struct row row_read(struct arena *a, const char *line, char separator)
{
    struct row row = { .count = 0 };
    const char *at = line;

    for (bool has_more = true; has_more;) {
        struct strbuf cell = strbuf_in(a);
        if (row.count == CELLS_MAX - 1)
            separator = '\n';
        for (at = quoted_read(at + strspn(at, " "), &cell); !cell_ends(line, at, separator); at++)
            strbuf_add(&cell, at, 1);
        row.cells[row.count++] = typed_trim(a, cell.text);
        has_more = *at && *at != '\n';
        at += has_more;
    }
    row.length = (size_t)(at - line);
    while (row.count && !*row.cells[row.count - 1])
        row.count--;
    return row;
}

/* --- the header --- */

static enum column column_of(struct arena *a, const char *title)
{
    struct strbuf letters = strbuf_in(a);
    enum column column = 0;

    if (strpbrk(title, "0123456789@"))
        return COLUMNS;
    for (const char *c = text_lower(a, title); *c; c++)
        if (isalpha((unsigned char)*c))
            strbuf_add(&letters, c, 1);
    const char *word = arena_printf(a, " %s ", letters.text);
    for (size_t i = 0; i < sizeof adjectives / sizeof *adjectives; i++)
        word = text_replace(a, word, adjectives[i], "");
    if (letters.length && strcmp(word, "  ") == 0) /* only an adjective */
        return COLUMN_VERSIONS;
    while (column < COLUMNS && !strstr(titles[column], word))
        column++;
    return column;
}

/* "Package" wins over "Name", which can be that of the attack. */
static void header_column_set(struct header *header, enum column column, int position, const char *title)
{
    bool is_taken = header->positions[column] != NO_COLUMN;

    if (is_taken && column == COLUMN_VERSIONS)
        header->has_more_versions = true;
    for (size_t i = 0; column == COLUMN_VERSIONS && i < sizeof adjectives / sizeof *adjectives; i++)
        header->says_affected |= strcasestr(title, adjectives[i]) != NULL;
    if (!is_taken || (column == COLUMN_NAME && strcasestr(title, "package")))
        header->positions[column] = position;
}

/* A package can be called "name", so one title alone makes a header only at the top. */
static bool header_read(struct arena *a, const char *line, bool is_first, struct header *ret)
{
    for (const char *separator = "\t|;,"; *separator; separator++) {
        struct row row = row_read(a, line, *separator);
        struct header header = { .separator = *separator, .count = row.count };
        unsigned known = 0;
        for (enum column c = 0; c < COLUMNS; c++)
            header.positions[c] = NO_COLUMN;
        for (int i = 0; i < row.count; i++) {
            enum column c = column_of(a, row.cells[i]);
            if (c < COLUMNS)
                header_column_set(&header, c, i, row.cells[i]);
            known += c < COLUMNS;
            if (text_speaks_of_fixes(a, text_replace(a, row.cells[i], "_", " ")))
                header.fix_columns |= UINT64_C(1) << i;
        }
        bool is_alone = is_first && row.count == 1 && strcspn(line, "\t|;,") >= row.length;
        if (header.positions[COLUMN_NAME] != NO_COLUMN && (known > 1 || is_alone)) {
            *ret = is_alone ? (struct header){ 0 } : header;
            return true;
        }
    }
    return false;
}

/* For a line that is no header: true if it has the title of the packages beside unknown ones, as in
 * "Package | Patched". A package can be called "name", but then it has versions or "*". */
static bool has_unknown_titles(struct arena *a, const char *line)
{
    if (strpbrk(line, "0123456789"))
        return false;
    for (const char *separator = "\t|;,"; *separator; separator++) {
        struct row row = row_read(a, line, *separator);
        unsigned names = 0, others = 0;
        for (int i = 0; i < row.count; i++) {
            if (column_of(a, row.cells[i]) == COLUMN_NAME)
                names++;
            else if (*row.cells[i] && strcmp(row.cells[i], "*") != 0)
                others++;
        }
        if (names && others)
            return true;
    }
    return false;
}

/* The number of the first header's line, or 0. */
static unsigned header_find(struct arena *a, const char *text)
{
    struct header header;

    for (unsigned line = 1; text && line <= HEADER_LINE_MAX; line++) {
        if (header_read(a, text, false, &header))
            return line;
        text = strchr(text, '\n');
        text = text ? text + 1 : NULL;
    }
    return 0;
}

/* --- lines --- */

void package_list_problem(struct package_list *list, unsigned line, const char *message)
{
    char *text = arena_strdup(&list->cli->arena, message);

    cli_tame(text);
    if (!line)
        cli_say("%s: %s", list->path, text);
    else if (!list->is_quiet)
        cli_say("%s, line %u: %s", list->path, line, text);
    list->problems++;
}

static void ambiguity_note(struct package_list *list, unsigned line, const char *message)
{
    package_list_problem(list, line, message);
    list->is_ambiguous = true;
}

static void entry_add(struct package_list *list, unsigned line, const char *format, const char *text,
                      const char *fixes)
{
    struct list_entry entry = { .line = line, .fixes = fixes };
    struct why why;
    enum err e = list_entry_read(&list->cli->arena, format, text, &entry, &why);

    if (e != OK) {
        list->lacks_format = e == ERR_NOT_FOUND;
        list->has_versions |= text_has_version(text);
        package_list_problem(list, line, why.text);
        return;
    }
    list->entries = arena_grow(&list->cli->arena, list->entries, list->count, sizeof entry);
    list->entries[list->count++] = entry;
    list->has_versions |= entry.has_versions;
}

static const char *cell_of(const struct header *header, const struct row *row, enum column column)
{
    int position = header->positions[column];

    return position != NO_COLUMN && position < row->count ? row->cells[position] : "";
}

static const char *fixes_of(struct arena *a, const struct header *header, const struct row *row)
{
    struct strbuf fixes = strbuf_in(a);

    for (int i = 0; i < row->count; i++)
        if (header->fix_columns & UINT64_C(1) << i)
            strbuf_printf(&fixes, "%s,", row->cells[i]);
    return fixes.length ? fixes.text : NULL;
}

/* True if a cell that is not read passes the test. */
static bool other_cell_is(struct arena *a, const struct header *header, const struct row *row,
                          bool (*test)(struct arena *a, const char *cell))
{
    for (int i = 0; i < row->count && i < header->count; i++) {
        bool is_read = false;
        for (enum column c = 0; c < COLUMNS; c++)
            is_read |= header->positions[c] == i;
        if (!is_read && test(a, row->cells[i]))
            return true;
    }
    return false;
}

static bool is_version_cell(struct arena *a, const char *cell)
{
    return text_has_version(cell);
}

static bool is_fixed_status(struct arena *a, const char *cell)
{
    return !text_has_version(cell) && strlen(cell) <= strlen("not affected") && text_speaks_of_fixes(a, cell);
}

/* Why the row must not be read as a package with its affected versions, or NULL. */
static const char *row_ambiguity(struct arena *a, const struct header *header, const struct row *row)
{
    bool names_versions = header->positions[COLUMN_VERSIONS] != NO_COLUMN ||
                          text_has_version(cell_of(header, row, COLUMN_NAME));

    if (!names_versions && other_cell_is(a, header, row, is_version_cell))
        return "cannot tell which versions are affected; list the versions or a version range in a column "
               "named Version";
    if (!header->says_affected && !header->fix_columns && other_cell_is(a, header, row, is_fixed_status))
        return "this row may describe a fixed version; remove the row, or the column that marks it as fixed";
    return NULL;
}

static void row_add(struct package_list *list, unsigned line, const struct header *header,
                    const struct row *row)
{
    const char *format = cell_of(header, row, COLUMN_FORMAT), *scope = cell_of(header, row, COLUMN_NAMESPACE);
    const char *name = cell_of(header, row, COLUMN_NAME);
    struct strbuf text = strbuf_in(&list->cli->arena);

    if (!*format)
        format = list->format ? list->format : cell_of(header, row, COLUMN_TYPE);
    if (!*name) {
        package_list_problem(list, line, "missing package name");
        return;
    }
    const char *ambiguity = row_ambiguity(&list->cli->arena, header, row);
    if (ambiguity) {
        ambiguity_note(list, line, ambiguity);
        return;
    }
    bool may_overflow = header->positions[COLUMN_VERSIONS] == header->count - 1 && !header->fix_columns;
    if (row->count > header->count && !may_overflow) {
        package_list_problem(
            list, line,
            "this row has more cells than the header; if a cell lists several versions, put it in quotes");
        return;
    }
    bool is_group = strchr(scope, '.') && !strpbrk(scope, "@/");
    if (*scope && !strpbrk(name, "/:"))
        strbuf_printf(&text, "%s%c", scope, is_group ? ':' : '/');
    strbuf_printf(&text, "%s %s", name, cell_of(header, row, COLUMN_VERSIONS));
    for (int i = header->count; i < row->count; i++)
        strbuf_printf(&text, ",%s", row->cells[i]);
    entry_add(list, line, *format ? format : NULL, text.text, fixes_of(&list->cli->arena, header, row));
}

/* Empty rows, rules, comments, fences, and Excel's line that names the separator. */
static bool line_says_nothing(const char *line)
{
    const char *start = line + strspn(line, " \t,;|\"-:=");

    return !*start || *start == '#' || strncmp(start, "//", 2) == 0 || strncmp(start, "```", 3) == 0 ||
           strncmp(start, "sep=", 4) == 0;
}

/* "#1,pad,1.0.0" is a numbered row, and no comment. */
static bool line_is_numbered_row(const struct header *header, const char *line)
{
    const char *start = line + strspn(line, " \t,;|\"");

    return header->separator && strchr(line, header->separator) && *start == '#' &&
           isdigit((unsigned char)start[1]);
}

/* A line with a version may be a package, so the command must not succeed without it. */
static void heading_skip(struct package_list *list, unsigned number, const char *line)
{
    const char *message = "skipped because it comes before the header row";

    if (fnmatch("*[0-9].[0-9]*", line, 0) == 0)
        package_list_problem(list, number, message);
    else if (!list->is_quiet)
        cli_say("%s, line %u: %s", list->path, number, message);
}

static void lines_read(struct package_list *list, const char *text)
{
    struct arena *a = &list->cli->arena;
    unsigned number = 1, first_header = header_find(a, text);
    struct header header = { 0 };

    while (*text && !list->lacks_format) {
        size_t length = strcspn(text, "\n");
        const char *line = arena_strndup(a, text, length);
        bool is_silent = line_says_nothing(line) && !line_is_numbered_row(&header, line);
        bool is_row = !is_silent && header.separator && strchr(line, header.separator);
        const char *ambiguity =
            is_row ? NULL : list_line_ambiguity(a, line, is_silent || number < first_header);
        if (header_read(a, line, !list->count && !list->problems, &header)) {
            if (header.has_more_versions)
                ambiguity_note(list, number,
                               "several columns contain versions; merge them, or rename all but one");
        } else if (ambiguity) {
            ambiguity_note(list, number, ambiguity);
        } else if (is_silent) {
            /* It names no package. */
        } else if (number < first_header && !strchr(line, '@')) {
            heading_skip(list, number, line);
        } else if (has_unknown_titles(a, line)) {
            ambiguity_note(list, number,
                           "cannot tell which column lists the affected versions; name it Version");
        } else if (is_row) {
            struct row row = row_read(a, text, header.separator);
            length = row.length;
            row_add(list, number, &header, &row);
        } else if (header.fix_columns) {
            package_list_problem(list, number, "this line does not match the columns of the table");
        } else {
            entry_add(list, number, list->format, line, NULL);
        }
        for (const char *end = text + length; *text && text <= end; text++)
            number += *text == '\n';
    }
}

/* Makes the characters of web pages and of other systems plain. */
static const char *text_tidy(struct arena *a, const char *text)
{
    static const char *const pairs[][2] = {
        { "\r\n", "\n" },   { "\r", "\n" },    { "\u00a0", " " },   { "\u200b", "" },    { "\ufeff", "" },
        { "\x1a", "" },     { "\u2011", "-" }, { "\u2013", " - " }, { "\u2014", " - " }, { "\u2264", "<=" },
        { "\u2265", ">=" }, { "<br>", " " },   { "\u2010", "-" },   { "\u2212", "-" },   { "\u00ad", "" },
    };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        text = text_replace(a, text, pairs[i][0], pairs[i][1]);
    return text;
}

bool package_list_options_fit(const struct cli *cli, int argc)
{
    bool fits = cli_option(cli, "from") ? argc == 0 && !cli_option(cli, "versions")
                                        : argc == 1 && !cli_option(cli, "format");

    if (!fits)
        cli_say("specify either FORMAT:PACKAGE (optionally with --versions) or --from FILE (optionally with "
                "--format)");
    return fits;
}

/* Entries without a version in a registry are problems, because the command cannot say anything about
 * them. */
static int lock_entries_add(struct package_list *list, const char *text)
{
    struct lock_file lock;

    if (!lock_file_parse(list->cli, list->path, text, &lock))
        return CLI_USAGE;
    struct arena *a = &list->cli->arena;
    for (const struct lock_entry *e = lock.entries; e < lock.entries + lock.count; e++) {
        if (e->source == LOCK_LOCAL)
            continue;
        if (e->source != LOCK_REGISTRY) {
            package_list_problem(
                list, 0, arena_printf(a, "%s was not checked: %s", e->package, lock_source_text(e->source)));
            continue;
        }
        list->entries = arena_grow(a, list->entries, list->count, sizeof *list->entries);
        list->entries[list->count++] =
            (struct list_entry){ .package = format_purl(a, e->format, e->package, e->version),
                                 .has_versions = true };
    }
    if (!list->count)
        cli_say("%s contains no packages from a registry", list->path);
    return list->count ? CLI_OK : CLI_USAGE;
}

int package_list_read(struct cli *cli, enum list_input input, struct package_list *ret)
{
    const char *text;
    struct why why;

    *ret = (struct package_list){ cli, cli_option(cli, "from"), .format = cli_option(cli, "format") };
    if (cli_file_text(cli, ret->path, &text, &why) != OK) {
        cli_say("%s: %s", ret->path, why.text);
        return CLI_USAGE;
    }
    if (!utf8_valid(text, strlen(text))) {
        cli_say("%s is not valid UTF-8. Save it as UTF-8 (in Excel, choose \"CSV UTF-8\")", ret->path);
        return CLI_USAGE;
    }
    if (lock_file_is_known(ret->path, text)) {
        if (input == LISTS_AND_LOCK_FILES)
            return lock_entries_add(ret, text);
        cli_say("%s is a lock file or an SBOM, which lists good versions too. To check it, run `pantera lock "
                "check`",
                ret->path);
        return CLI_USAGE;
    }
    ret->is_quiet = lock_file_is_named_like_one(ret->path); /* Some of them are plain lists. */
    lines_read(ret, text_tidy(&cli->arena, text));
    if (ret->is_quiet && ret->problems) {
        cli_say("%s looks like a lock file that --from cannot read. List one FORMAT:PACKAGE@VERSION per "
                "line, or use CSV with the headers Package and Version",
                ret->path);
        return CLI_USAGE;
    }
    ret->is_quiet = false;
    if (ret->lacks_format)
        return CLI_USAGE;
    if (!ret->count && ret->is_ambiguous)
        return CLI_FAILED;
    if (!ret->count)
        cli_say("%s contains no packages; list one per line, or use CSV with the headers Package and Version",
                ret->path);
    return ret->count ? CLI_OK : CLI_USAGE;
}
