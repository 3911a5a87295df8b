/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the blocks of reStructuredText into the tree of markdown.h. It covers what readmes use, and rejects
 * nothing: an unknown directive shows its content, and a table with merged cells stays preformatted text.
 * Directives that load or pass through other content, such as `include` and `raw`, are left out.
 *
 * Indentation gives the structure, so a block is a range of lines. Each line is read a few times for each
 * level, and MARKDOWN_DEPTH limits the levels. */
#include "src/parse/rst.h"

#include <ctype.h>
#include <limits.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/parse/markdown.h"

enum { TAB = 8, HEADING_LEVELS = 6, COLUMNS_MAX = 50, UNDERLINE_MIN = 3, ELEMENTS_PER_LEVEL = 2 };

struct line {
    const char *text; /* without white space around it; "": the line is blank */
    size_t indent;
};

struct block_reader {
    struct rst_document document;
    int title_styles[HEADING_LEVELS]; /* in the order of their first use */
    unsigned depth;
};

/* The lines that are left of a block. */
struct lines {
    struct line *at, *end;
};

static void blocks_read(struct block_reader *r, json_t *parent, struct lines lines);

/* --- lines --- */

static struct lines lines_split(struct arena *a, const char *text, size_t size)
{
    char *rest = arena_strndup(a, text, size);
    size_t count = 1;

    for (const char *c = rest; (c = strchr(c, '\n')); c++)
        count++;
    struct lines lines = { .at = arena_alloc(a, count * sizeof *lines.at) };
    for (lines.end = lines.at; rest; lines.end++) {
        char *line = strsep(&rest, "\n"), *end = line + strlen(line);
        while (end > line && isspace((unsigned char)end[-1]))
            *--end = 0;
        for (; *line == ' ' || *line == '\t'; line++)
            lines.end->indent += *line == ' ' ? 1 : TAB - lines.end->indent % TAB;
        lines.end->text = line;
    }
    return lines;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void blanks_skip(struct lines *lines)
{
    while (lines->at < lines->end && !*lines->at->text)
        lines->at++;
}

static size_t least_indent(struct lines lines)
{
    size_t least = SIZE_MAX;

    for (; lines.at < lines.end; lines.at++)
        if (*lines.at->text && lines.at->indent < least)
            least = lines.at->indent;
    return least;
}

/* Takes the next lines that are indented more than `indent`, without the blank ones at their end. */
static struct lines indented_take(struct lines *lines, size_t indent)
{
    struct lines taken = { lines->at, lines->at };

    for (struct line *l = lines->at; l < lines->end && (!*l->text || l->indent > indent); l++)
        if (*l->text)
            taken.end = l + 1;
    lines->at = taken.end;
    return taken;
}

static struct lines until_blank_take(struct lines *lines)
{
    struct lines taken = { lines->at, lines->at };

    while (taken.end < lines->end && *taken.end->text)
        taken.end++;
    lines->at = taken.end;
    return taken;
}

/* Takes a line that begins with a marker of `length` bytes, and the lines that continue it. The marker is
 * removed, and the rest of its line is aligned with the others. */
static struct lines item_take(struct lines *lines, size_t length)
{
    struct line *first = lines->at++;
    struct lines rest = indented_take(lines, first->indent);
    size_t indent = least_indent(rest);

    length += strspn(first->text + length, " \t");
    first->text += length;
    first->indent = indent < first->indent + length ? indent : first->indent + length;
    return (struct lines){ first, rest.end };
}

static const char *lines_join(struct block_reader *r, struct lines lines, const char *separator)
{
    struct strbuf text = strbuf_in(&r->document.arena);

    for (; lines.at < lines.end; lines.at++)
        strbuf_printf(&text, "%s%s", text.length ? separator : "", lines.at->text);
    return text.text;
}

static void preformatted_add(struct block_reader *r, json_t *parent, struct lines lines)
{
    struct strbuf text = strbuf_in(&r->document.arena);
    size_t indent = least_indent(lines);

    for (blanks_skip(&lines); lines.at < lines.end; lines.at++)
        strbuf_printf(&text, "%*s%s\n", *lines.at->text ? (int)(lines.at->indent - indent) : 0, "",
                      lines.at->text);
    if (text.length)
        rst_text(&r->document, rst_element(&r->document, parent, "pre"), text.text, text.length);
}

/* --- titles --- */

/* True for a line that repeats one punctuation character. */
static bool is_rule(const struct line *line)
{
    const char repeated[] = { *line->text, 0 };
    size_t length = strspn(line->text, repeated);

    return ispunct((unsigned char)*repeated) && length >= UNDERLINE_MIN && !line->text[length];
}

/* The line with the text of the title that begins here, or NULL. */
static struct line *title_at(struct lines lines)
{
    struct line *title = lines.at + is_rule(lines.at);

    if (lines.end - title < 2 || !*title->text || is_rule(title))
        return NULL;
    return is_rule(title + 1) && title[1].indent == lines.at->indent ? title : NULL;
}

static bool title_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    static const char *const tags[HEADING_LEVELS] = { "h1", "h2", "h3", "h4", "h5", "h6" };
    struct line *title = title_at(*lines);
    size_t level = 0;

    if (!title)
        return false;
    int style = *title[1].text + (title > lines->at ? UCHAR_MAX : 0);
    while (level < HEADING_LEVELS - 1 && r->title_styles[level] && r->title_styles[level] != style)
        level++;
    r->title_styles[level] = style;
    rst_inline(&r->document, rst_element(&r->document, parent, tags[level]), title->text);
    lines->at = title + 2;
    return true;
}

static bool transition_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    if (!is_rule(lines->at))
        return false;
    rst_element(&r->document, parent, "hr");
    lines->at++;
    return true;
}

/* --- lists. A marker function returns the length of the marker at the start of a line, or 0. --- */

typedef size_t marker_fn(const char *text);

static size_t if_space_follows(const char *text, size_t length)
{
    return !text[length] || isspace((unsigned char)text[length]) ? length : 0;
}

static size_t bullet_marker(const char *text)
{
    return *text && strchr("-*+", *text) ? if_space_follows(text, 1) : 0;
}

/* "1.", "#.", "1)" or "(1)" */
static size_t number_marker(const char *text)
{
    size_t open = *text == '(', digits = strspn(text + open, "0123456789#");
    char close = text[open + digits];

    return digits && (close == '.' || close == ')') ? if_space_follows(text, open + digits + 1) : 0;
}

/* ":name:" */
static size_t field_marker(const char *text)
{
    size_t name = *text == ':' ? strcspn(text + 1, ":`") : 0;

    return name && text[name + 1] == ':' ? if_space_follows(text, name + 2) : 0;
}

static size_t line_block_marker(const char *text)
{
    return *text == '|' ? if_space_follows(text, 1) : 0;
}

/* The length of the next item's marker. 0: the list has ended. */
static size_t item_next(struct lines *lines, size_t indent, marker_fn *marker)
{
    blanks_skip(lines);
    return lines->at < lines->end && lines->at->indent == indent ? marker(lines->at->text) : 0;
}

static bool list_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    marker_fn *marker = bullet_marker(lines->at->text) ? bullet_marker : number_marker;
    size_t indent = lines->at->indent, length;

    if (!marker(lines->at->text))
        return false;
    json_t *list = rst_element(&r->document, parent, marker == bullet_marker ? "ul" : "ol");
    while (!r->document.over_limit && (length = item_next(lines, indent, marker)))
        blocks_read(r, rst_element(&r->document, list, "li"), item_take(lines, length));
    return true;
}

static bool fields_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    size_t indent = lines->at->indent, length;

    if (!field_marker(lines->at->text))
        return false;
    json_t *list = rst_element(&r->document, parent, "dl");
    while (!r->document.over_limit && (length = item_next(lines, indent, field_marker))) {
        rst_text(&r->document, rst_element(&r->document, list, "dt"), lines->at->text + 1, length - 2);
        blocks_read(r, rst_element(&r->document, list, "dd"), item_take(lines, length));
    }
    return true;
}

/* A term with its indented definition directly below it. */
static bool definition_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    const struct line *term = lines->at;

    if (lines->end - term < 2 || !*term[1].text || term[1].indent <= term->indent ||
        text_has_suffix(term->text, "::"))
        return false;
    json_t *list = rst_element(&r->document, parent, "dl");
    rst_inline(&r->document, rst_element(&r->document, list, "dt"), lines->at++->text);
    blocks_read(r, rst_element(&r->document, list, "dd"), indented_take(lines, term->indent));
    return true;
}

static bool line_block_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    if (!line_block_marker(lines->at->text))
        return false;
    json_t *paragraph = rst_element(&r->document, parent, "p");
    while (!r->document.over_limit && lines->at < lines->end && line_block_marker(lines->at->text)) {
        if (json_array_size(paragraph))
            rst_element(&r->document, paragraph, "br");
        rst_inline(&r->document, paragraph, lines_join(r, item_take(lines, 1), "\n"));
    }
    return true;
}

/* --- tables --- */

struct table {
    size_t starts[COLUMNS_MAX + 1]; /* of the columns, in characters; in a grid, of their left borders */
    size_t columns, indent;
    bool is_grid;
};

static bool is_border(const struct table *t, const struct line *line)
{
    return *line->text == (t->is_grid ? '+' : '=') &&
           !line->text[strspn(line->text, t->is_grid ? "+-=" : "= ")];
}

/* False: the line is no top border of a table. */
static bool table_begin(const struct line *top, struct table *ret)
{
    *ret = (struct table){ .is_grid = *top->text == '+', .indent = top->indent };
    if (!is_border(ret, top))
        return false;
    for (const char *c = top->text; *c && ret->columns < COLUMNS_MAX; c++)
        if (ret->is_grid ? *c == '+' && c[1] == '-' : *c == '=' && (c == top->text || c[-1] == ' '))
            ret->starts[ret->columns++] = (size_t)(c - top->text);
    ret->starts[ret->columns] = ret->is_grid ? strlen(top->text) - 1 : SIZE_MAX;
    return ret->columns >= (ret->is_grid ? 1 : 2);
}

/* The text of a line from a column's start on. */
static const char *column_at(const struct table *t, const struct line *line, size_t column)
{
    const char *text = line->text;

    for (size_t at = line->indent - t->indent; *text && at < t->starts[column]; at++)
        for (text++; (*text & 0xc0) == 0x80;)
            text++;
    return text;
}

static bool has_merged_cells(const struct table *t, struct lines rows)
{
    for (; t->is_grid && rows.at < rows.end; rows.at++)
        for (size_t column = 0; column <= t->columns; column++)
            if (*column_at(t, rows.at, column) != (is_border(t, rows.at) ? '+' : '|'))
                return true;
    return false;
}

static void row_add(struct block_reader *r, const struct table *t, json_t *section, struct lines row,
                    bool is_head)
{
    json_t *cells = rst_element(&r->document, section, "tr");

    for (size_t column = 0; column < t->columns; column++) {
        struct strbuf text = strbuf_in(&r->document.arena);
        for (const struct line *line = row.at; line < row.end; line++) {
            const char *from = column_at(t, line, column) + t->is_grid, *to = column_at(t, line, column + 1);
            strbuf_add(&text, from, to > from ? (size_t)(to - from) : 0);
            strbuf_puts(&text, "\n");
        }
        for (size_t i = 0; i < text.length; i++) /* a cell is one paragraph, whatever its indentation */
            if (text.text[i] == '\n')
                text.text[i] = ' ';
        blocks_read(r, rst_element(&r->document, cells, is_head ? "th" : "td"),
                    lines_split(&r->document.arena, text.text, text.length));
    }
}

/* A row of a grid ends at a border. In a simple table, text in the first column begins a new one. */
static struct lines row_take(const struct table *t, struct lines *rows)
{
    struct lines row = { rows->at, rows->at + 1 };

    while (row.end < rows->end && !is_border(t, row.end) &&
           (t->is_grid || !*row.end->text || row.end->indent >= t->indent + t->starts[1]))
        row.end++;
    rows->at = row.end;
    return row;
}

/* A table ends with a border that a blank line follows. */
static struct lines table_take(const struct table *t, struct lines *lines)
{
    struct lines rows = { lines->at, lines->at + 1 };

    while (rows.end < lines->end && (*rows.end->text || (!t->is_grid && !is_border(t, rows.end - 1))))
        rows.end++;
    lines->at = rows.end;
    return rows;
}

static bool table_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    struct table t;

    if (!table_begin(lines->at, &t))
        return false;
    struct lines rows = table_take(&t, lines);
    if (has_merged_cells(&t, rows)) {
        preformatted_add(r, parent, rows);
        return true;
    }
    const struct line *head_end = rows.at;
    for (const struct line *line = rows.at + 1; line + 1 < rows.end && head_end == rows.at; line++)
        if (is_border(&t, line) && strchr(line->text, '='))
            head_end = line;
    json_t *table = rst_element(&r->document, parent, "table");
    json_t *head = rst_element(&r->document, table, "thead"),
           *body = rst_element(&r->document, table, "tbody");
    while (rows.at < rows.end && !r->document.over_limit) {
        bool is_head = rows.at < head_end;
        if (!*rows.at->text || is_border(&t, rows.at) || !rows.at->text[strspn(rows.at->text, "- ")])
            rows.at++;
        else
            row_add(r, &t, is_head ? head : body, row_take(&t, &rows), is_head);
    }
    return true;
}

/* --- directives: ".. name:: argument", then options, then content --- */

struct directive {
    const char *name, *argument;
    json_t *options;
    struct lines content;
};

/* `text` begins with the directive's name, and `body` has the lines below. False: it is a comment. */
static bool directive_parse(struct block_reader *r, const char *text, struct lines body,
                            struct directive *ret)
{
    struct arena *a = &r->document.arena;
    size_t length = strcspn(text, ": ");
    const char *colons = text + length + strspn(text + length, " ");

    if (!length || !starts_with(colons, "::"))
        return false;
    *ret = (struct directive){ text_lower(a, arena_strndup(a, text, length)),
                               colons + 2 + strspn(colons + 2, " "), json_in(a, json_object()), body };
    while (ret->content.at < body.end && (length = field_marker(ret->content.at->text))) {
        const char *option = ret->content.at++->text, *value = option + length + strspn(option + length, " ");
        if (!*value && ret->content.at < body.end && !field_marker(ret->content.at->text))
            value = ret->content.at++->text;
        json_object_set_new(ret->options, arena_strndup(a, option + 1, length - 2), json_string(value));
    }
    return true;
}

static bool is_among(struct block_reader *r, const char *name, const char *names)
{
    return strstr(names, arena_printf(&r->document.arena, " %s ", name)) != NULL;
}

/* The kind of GitHub's alert that an admonition becomes, or NULL. */
static const char *alert_of(struct block_reader *r, const char *name)
{
    static const char *const alerts[][2] = { { "[!NOTE]", " note seealso admonition " },
                                             { "[!TIP]", " tip hint " },
                                             { "[!IMPORTANT]", " important attention " },
                                             { "[!WARNING]", " warning " },
                                             { "[!CAUTION]", " caution danger error " } };

    for (size_t i = 0; i < sizeof alerts / sizeof *alerts; i++)
        if (is_among(r, name, alerts[i][1]))
            return alerts[i][0];
    return NULL;
}

/* Images that follow each other share a paragraph, because they are usually badges. */
static json_t *image_paragraph(struct block_reader *r, json_t *parent)
{
    json_t *last = json_array_get(parent, json_array_size(parent) - 1);
    json_t *children = json_object_get(last, "children");
    const json_t *end = json_array_get(children, json_array_size(children) - 1);

    if (strcmp(json_get_text(last, "tag"), "p") == 0 && json_is_string(end) &&
        strcmp(json_string_value(end), "\n") == 0)
        return children;
    return rst_element(&r->document, parent, "p");
}

/* `lines` begins with the directive's own line. */
static void directive_add(struct block_reader *r, json_t *parent, struct directive *d, struct lines lines)
{
    const char *alert = alert_of(r, d->name);

    if (is_among(r, d->name, " code code-block sourcecode math parsed-literal doctest csv-table ")) {
        preformatted_add(r, parent, d->content);
    } else if (is_among(r, d->name, " image figure ")) {
        json_t *paragraph = image_paragraph(r, parent);
        json_object_set_new(d->options, "image", json_string(d->argument));
        rst_image(&r->document, paragraph, d->options);
        rst_text(&r->document, paragraph, "\n", 1);
        if (strcmp(d->name, "figure") == 0)
            blocks_read(r, parent, d->content);
    } else if (alert) {
        json_t *quote = rst_element(&r->document, parent, "blockquote");
        rst_text(&r->document, rst_element(&r->document, quote, "p"), alert, strlen(alert));
        lines.at->text = d->argument;
        blocks_read(r, quote, lines);
    } else if (!is_among(r, d->name, " raw include contents toctree meta ")) {
        blocks_read(r, parent, d->content);
    }
}

static size_t explicit_marker(const char *text)
{
    return starts_with(text, "..") || starts_with(text, "__") ? if_space_follows(text, 2) : 0;
}

/* Directives and footnotes. Comments show nothing, and definitions_read has the targets and substitutions. */
static bool explicit_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    struct rst_document *d = &r->document;
    struct directive directive;

    if (!explicit_marker(lines->at->text))
        return false;
    struct lines block = item_take(lines, 2);
    const char *text = block.at->text;
    if (*text == '[') {
        blocks_read(r, parent, block);
    } else if (*text == '_' && text[1] && text_has_suffix(text, ":") && block.end == block.at + 1) {
        const char *anchor = rst_anchor(d, rst_name(d, text + 1, strlen(text) - 2));
        rst_element(d, parent, "anchor");
        json_object_set_new(json_array_get(parent, json_array_size(parent) - 1), "name", json_string(anchor));
    } else if (*text != '|' && *text != '_' &&
               directive_parse(r, text, (struct lines){ block.at + 1, block.end }, &directive)) {
        directive_add(r, parent, &directive, block);
    }
    return true;
}

/* --- definitions, which a text may use before they appear --- */

static void anchor_define(struct rst_document *d, const char *name)
{
    if (!json_object_get(d->targets, name))
        json_object_set_new(d->targets, name,
                            json_string(arena_printf(&d->arena, "#%s", rst_anchor(d, name))));
}

/* `text` is "_name: address". */
static void target_define(struct block_reader *r, const char *text, struct lines body)
{
    struct rst_document *d = &r->document;
    const char *quote_end = text[1] == '`' ? strchr(text + 2, '`') : NULL;
    const char *colon = strchr(quote_end ? quote_end : text, ':');

    if (!colon)
        return;
    const char *name = rst_name(d, text + 1, (size_t)(colon - text - 1));
    const char *address =
        arena_printf(&d->arena, "%s%s", colon + 1 + strspn(colon + 1, " \t"), lines_join(r, body, ""));
    if (strcmp(name, "_") == 0)
        json_array_append_new(d->anonymous, json_string(address));
    else if (*address)
        json_object_set_new(d->targets, name, json_string(address));
    else
        anchor_define(d, name);
}

/* `text` is "|name| directive:: argument". */
static void substitution_define(struct block_reader *r, const char *text, struct lines body)
{
    struct rst_document *d = &r->document;
    const char *bar = strchr(text + 1, '|');
    struct directive directive;

    if (!bar || !directive_parse(r, bar + 1 + strspn(bar + 1, " "), body, &directive))
        return;
    const char *name = rst_name(d, text + 1, (size_t)(bar - text - 1));
    if (strcmp(directive.name, "image") == 0) {
        json_object_set_new(directive.options, "image", json_string(directive.argument));
        if (!json_object_get(directive.options, "alt"))
            json_object_set_new(directive.options, "alt", json_stringn(text + 1, (size_t)(bar - text - 1)));
    } else if (strcmp(directive.name, "replace") == 0) {
        const char *more = lines_join(r, directive.content, " ");
        json_object_set_new(directive.options, "replace",
                            json_sprintf("%s%s%s", directive.argument, *more ? " " : "", more));
    }
    json_object_set(d->substitutions, name, directive.options);
}

static void definitions_read(struct block_reader *r, struct lines lines)
{
    while (lines.at < lines.end) {
        const struct line *title = title_at(lines), *line = lines.at++;
        if (title)
            anchor_define(&r->document, rst_name(&r->document, title->text, strlen(title->text)));
        if (!explicit_marker(line->text))
            continue;
        const char *text = line->text + 2 + strspn(line->text + 2, " ");
        if (*line->text == '_')
            json_array_append_new(r->document.anonymous, json_string(text));
        else if (*text == '_')
            target_define(r, text, indented_take(&lines, line->indent));
        else if (*text == '|')
            substitution_define(r, text, indented_take(&lines, line->indent));
    }
}

/* --- blocks --- */

static bool doctest_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    if (!starts_with(lines->at->text, ">>> "))
        return false;
    preformatted_add(r, parent, until_blank_take(lines));
    return true;
}

/* A paragraph that ends in "::" announces preformatted text. */
static bool paragraph_read(struct block_reader *r, json_t *parent, struct lines *lines)
{
    struct lines paragraph = { lines->at, lines->at + 1 };
    size_t indent = lines->at->indent;

    while (paragraph.end < lines->end && *paragraph.end->text && paragraph.end->indent == indent)
        paragraph.end++;
    lines->at = paragraph.end;
    const char *text = lines_join(r, paragraph, "\n");
    size_t length = strlen(text);
    bool has_literal = text_has_suffix(text, "::");
    if (has_literal)
        length -= length == 2 || isspace((unsigned char)text[length - 3]) ? 2 : 1;
    if (length)
        rst_inline(&r->document, rst_element(&r->document, parent, "p"),
                   arena_strndup(&r->document.arena, text, length));
    if (has_literal)
        preformatted_add(r, parent, indented_take(lines, indent));
    return true;
}

static void blocks_read(struct block_reader *r, json_t *parent, struct lines lines)
{
    /* Each one returns false if the next block is not of its kind. The last one takes everything. */
    static bool (*const readers[])(struct block_reader * r, json_t * parent, struct lines * lines) = {
        explicit_read, table_read,      title_read,   transition_read, list_read,
        fields_read,   line_block_read, doctest_read, definition_read, paragraph_read,
    };
    size_t indent = least_indent(lines);

    r->depth += ELEMENTS_PER_LEVEL;
    r->document.over_limit = r->document.over_limit || r->depth > MARKDOWN_DEPTH;
    for (blanks_skip(&lines); lines.at < lines.end && !r->document.over_limit; blanks_skip(&lines)) {
        if (lines.at->indent > indent)
            blocks_read(r, rst_element(&r->document, parent, "blockquote"), indented_take(&lines, indent));
        else
            for (size_t i = 0; !readers[i](r, parent, &lines);)
                i++;
    }
    r->depth -= ELEMENTS_PER_LEVEL;
}

json_t *rst_parse(const char *text, size_t size)
{
    static const char byte_order_mark[] = "\xef\xbb\xbf";
    size_t skip = size >= 3 && memcmp(text, byte_order_mark, 3) == 0 ? 3 : 0;
    struct block_reader r = { 0 };
    struct rst_document *d = &r.document;
    json_t *tree = json_array();

    arena_init(&d->arena);
    d->targets = json_in(&d->arena, json_object());
    d->anonymous = json_in(&d->arena, json_array());
    d->substitutions = json_in(&d->arena, json_object());
    struct lines lines = lines_split(&d->arena, text + skip, size - skip);
    definitions_read(&r, lines);
    blocks_read(&r, tree, lines);
    arena_release(&d->arena);
    if (!d->over_limit)
        return tree;
    json_decref(tree);
    return NULL;
}
