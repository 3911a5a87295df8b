/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the inline markup of reStructuredText. Markup does not nest, so one pass is enough. A search for an
 * end mark either consumes the text that it has read or is never repeated, which keeps the time linear. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/parse/markdown.h"
#include "src/parse/rst.h"

enum { ALIASES_MAX = 4, ROLE_MAX = 40 };
enum span { SPAN_CODE, SPAN_STRONG, SPAN_EMPHASIS, SPAN_INTERPRETED, SPAN_SUBSTITUTION, SPANS };
static const char *const marks[SPANS] = { "``", "**", "*", "`", "|" };

struct inline_reader {
    struct rst_document *document;
    json_t *parent;
    bool is_replacement;    /* of a substitution, which must not use another one */
    bool never_ends[SPANS]; /* the rest of the text has no such end mark */
};

/* --- the tree --- */

static json_t *counted_string(struct rst_document *d, const char *text, size_t length)
{
    d->text_bytes += length + 1;
    d->over_limit = d->over_limit || d->text_bytes > MARKDOWN_TREE_BYTES;
    return json_text_foreign(text, length);
}

json_t *rst_element(struct rst_document *d, json_t *parent, const char *tag)
{
    json_t *children = json_array();

    d->over_limit = d->over_limit || ++d->element_count > MARKDOWN_ELEMENTS;
    json_array_append_new(parent, json_pack("{s:s, s:o}", "tag", tag, "children", children));
    return children;
}

void rst_text(struct rst_document *d, json_t *parent, const char *text, size_t length)
{
    if (length)
        json_array_append_new(parent, counted_string(d, text, length));
}

static json_t *link_element(struct rst_document *d, json_t *parent, const char *tag, const char *url)
{
    json_t *children = rst_element(d, parent, tag);

    json_object_set_new(json_array_get(parent, json_array_size(parent) - 1), "url",
                        counted_string(d, url, strlen(url)));
    return children;
}

/* --- targets --- */

const char *rst_name(struct rst_document *d, const char *text, size_t length)
{
    char *name = arena_alloc(&d->arena, length + 1);
    size_t n = 0;

    for (size_t i = 0; i < length; i++) {
        if (isspace((unsigned char)text[i]) && n && name[n - 1] != ' ')
            name[n++] = ' ';
        else if (!isspace((unsigned char)text[i]) && text[i] != '`')
            name[n++] = (char)tolower((unsigned char)text[i]);
    }
    if (n && name[n - 1] == ' ')
        name[n - 1] = 0;
    return name;
}

const char *rst_anchor(struct rst_document *d, const char *name)
{
    char *anchor = arena_strdup(&d->arena, name), *end = anchor;

    for (; *name; name++)
        if (!ispunct((unsigned char)*name) || *name == '-' || *name == '_')
            *end++ = (char)(*name == ' ' ? '-' : *name);
    *end = 0;
    return anchor;
}

/* Follows aliases such as "other_". NULL: a target is missing. */
static const char *address_resolve(struct rst_document *d, const char *address)
{
    for (int i = 0; address && i < ALIASES_MAX && text_has_suffix(address, "_") && !strchr(address, '/');
         i++) {
        d->text_bytes += strlen(address);
        address = json_string_at(d->targets, rst_name(d, address, strlen(address) - 1));
    }
    return address;
}

/* The address of a reference that ends in one underscore or, if it is anonymous, in two. */
static const char *reference_address(struct rst_document *d, const char *name, size_t length,
                                     size_t underscores)
{
    if (underscores == 2)
        return address_resolve(d, json_string_value(json_array_get(d->anonymous, d->anonymous_used++)));
    return address_resolve(d, json_string_at(d->targets, rst_name(d, name, length)));
}

/* Returns where the label of a link belongs. Without an address it stays plain text. */
static json_t *link_open(struct rst_document *d, json_t *parent, const char *address)
{
    return address ? link_element(d, parent, "a", address) : parent;
}

void rst_image(struct rst_document *d, json_t *parent, const json_t *image)
{
    const char *alt = json_get_text(image, "alt");

    parent = link_open(d, parent, address_resolve(d, json_string_at(image, "target")));
    rst_text(d, link_element(d, parent, "img", json_get_text(image, "image")), alt, strlen(alt));
}

/* --- spans. Each function returns the position behind what it has read, or NULL if the text is plain. --- */

static bool is_word_byte(char c)
{
    return isalnum((unsigned char)c);
}

static size_t underscores_at(const char *at)
{
    if (at[0] != '_')
        return 0;
    return at[1] == '_' ? 2 : 1;
}

static const char *end_mark_find(struct inline_reader *r, enum span span, const char *content)
{
    const char *mark = marks[span];
    size_t length = strlen(mark);

    if (!*content || isspace((unsigned char)*content) || r->never_ends[span])
        return NULL;
    for (const char *at = content + 1; (at = strchr(at, *mark)); at++)
        if (strncmp(at, mark, length) == 0 && !isspace((unsigned char)at[-1]) && !is_word_byte(at[length]) &&
            at[length] != *mark && (span == SPAN_CODE || at[-1] != '\\'))
            return at;
    r->never_ends[span] = true;
    return NULL;
}

/* `label <address>`_, `name`_, or text with a role, of which `has_role` says that it names code. */
static void interpreted_add(struct inline_reader *r, char *text, size_t underscores, bool has_role)
{
    struct rst_document *d = r->document;
    char *bracket = text_has_suffix(text, ">") ? strrchr(text, '<') : NULL;
    size_t length = bracket ? (size_t)(bracket - text) : strlen(text);
    const char *address = NULL;

    while (length && isspace((unsigned char)text[length - 1]))
        length--;
    if (!underscores) {
        rst_text(d, rst_element(d, r->parent, has_role ? "code" : "em"), text,
                 has_role && length ? length : strlen(text));
        return;
    }
    if (bracket) {
        bracket[strlen(bracket) - 1] = 0;
        address = address_resolve(d, text_replace(&d->arena, bracket + 1, "\n", ""));
        json_object_set_new(d->targets, rst_name(d, text, length), json_string(address));
    } else {
        address = reference_address(d, text, length, underscores);
    }
    if (bracket && !length)
        rst_text(d, link_open(d, r->parent, address), bracket + 1, strlen(bracket + 1));
    else
        rst_text(d, link_open(d, r->parent, address), text, length);
}

static void text_read(struct inline_reader *r, const char *text);

static void substitution_add(struct inline_reader *r, const char *name, size_t underscores)
{
    struct rst_document *d = r->document;
    const json_t *definition = json_object_get(d->substitutions, rst_name(d, name, strlen(name)));
    const char *address = underscores ? reference_address(d, name, strlen(name), underscores) : NULL;
    struct inline_reader inner = { d, link_open(d, r->parent, address), .is_replacement = true };
    const char *written = arena_printf(&d->arena, "|%s|", name);

    if (!definition || r->is_replacement)
        rst_text(d, inner.parent, written, strlen(written));
    else if (json_object_get(definition, "image"))
        rst_image(d, inner.parent, definition);
    else
        text_read(&inner, json_get_text(definition, "replace"));
}

/* The length of ":role:" before a backtick, or 0. */
static size_t role_length(const char *at)
{
    size_t length = 1;

    if (*at != ':')
        return 0;
    while (length < ROLE_MAX && (is_word_byte(at[length]) || at[length] == ':' || at[length] == '-'))
        length++;
    return length > 2 && at[length - 1] == ':' && at[length] == '`' ? length : 0;
}

/* What was found at a position of the text. */
struct markup {
    enum { MARKUP_SPAN, MARKUP_ADDRESS, MARKUP_REFERENCE } kind;
    enum span span;
    const char *content, *content_end, *end;
    size_t underscores;
    bool has_role;
};

static bool span_find(struct inline_reader *r, const char *at, struct markup *ret)
{
    size_t role = role_length(at);

    for (enum span span = 0; span < SPANS; span++) {
        size_t length = strlen(marks[span]);
        if (strncmp(at + role, marks[span], length) != 0)
            continue;
        const char *end = end_mark_find(r, span, at + role + length);
        if (!end)
            return false;
        size_t underscores = span >= SPAN_INTERPRETED ? underscores_at(end + length) : 0;
        *ret = (struct markup){ MARKUP_SPAN, span,    at + role + length, end, end + length + underscores,
                                underscores, role > 0 };
        return true;
    }
    return false;
}

static bool address_find(const char *at, struct markup *ret)
{
    if (!url_is_web(at))
        return false;
    const char *end = at + strcspn(at, " \n<>\"`");
    while (strchr(".,;!?)]'", end[-1]))
        end--;
    *ret = (struct markup){ .kind = MARKUP_ADDRESS, .content = at, .content_end = end, .end = end };
    return true;
}

/* A word is letters and digits, with single dots, hyphens or underscores between them. */
static const char *word_end(const char *at)
{
    while (is_word_byte(*at) || (*at && strchr(".-_", *at) && is_word_byte(at[1])))
        at++;
    return at;
}

/* A word with a final underscore, such as Python_. */
static bool reference_find(const struct rst_document *d, const char *at, struct markup *ret)
{
    const char *end = is_word_byte(*at) ? word_end(at) : at;
    size_t underscores = end > at ? underscores_at(end) : 0;

    *ret = (struct markup){ .kind = MARKUP_REFERENCE,
                            .content = at,
                            .content_end = end,
                            .end = end + underscores,
                            .underscores = underscores };
    return underscores == 1 || (underscores == 2 && d->anonymous_used < json_array_size(d->anonymous));
}

static void markup_add(struct inline_reader *r, const struct markup *m)
{
    static const char *const tags[SPANS] = { "code", "strong", "em" };
    struct rst_document *d = r->document;
    size_t length = (size_t)(m->content_end - m->content);
    char *content = arena_strndup(&d->arena, m->content, length);

    if (m->kind == MARKUP_ADDRESS) {
        rst_text(d, link_open(d, r->parent, content), content, length);
    } else if (m->kind == MARKUP_REFERENCE) {
        const char *address = reference_address(d, content, length, m->underscores);
        rst_text(d, link_open(d, r->parent, address), m->content, address ? length : length + m->underscores);
    } else if (m->span == SPAN_INTERPRETED) {
        interpreted_add(r, content, m->underscores, m->has_role);
    } else if (m->span == SPAN_SUBSTITUTION) {
        substitution_add(r, content, m->underscores);
    } else {
        rst_text(d, rst_element(d, r->parent, tags[m->span]), content, length);
    }
}

static void text_read(struct inline_reader *r, const char *text)
{
    struct rst_document *d = r->document;
    const char *plain = text, *at = text;
    struct markup markup;

    while (*at && !d->over_limit) {
        bool may_begin = at == plain || !is_word_byte(at[-1]);
        if (*at == '\\' && at[1]) {
            rst_text(d, r->parent, plain, (size_t)(at - plain));
            plain = at + (isspace((unsigned char)at[1]) ? 2 : 1);
            at += 2;
        } else if (may_begin && (span_find(r, at, &markup) || address_find(at, &markup) ||
                                 reference_find(d, at, &markup))) {
            rst_text(d, r->parent, plain, (size_t)(at - plain));
            markup_add(r, &markup);
            plain = at = markup.end;
        } else {
            at = is_word_byte(*at) ? word_end(at) : at + 1;
        }
    }
    rst_text(d, r->parent, plain, (size_t)(at - plain));
}

void rst_inline(struct rst_document *d, json_t *parent, const char *text)
{
    text_read(&(struct inline_reader){ .document = d, .parent = parent }, text);
}
