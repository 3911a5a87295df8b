/* SPDX-License-Identifier: Apache-2.0 */
/* The terms `property:KEY` and `property:KEY=VALUE` of a query. The full-text index does not hold properties,
 * so these terms are taken out of the query and filter its matches. */
#include <string.h>

#include "pantera/base/text.h"
#include "storage/meta/search/search_match.h"
#include "storage/meta/sql.h"

enum { TEXT_TERMS = 1, PROPERTY_TERMS = 2 };

static unsigned terms_of(const struct search_node *n)
{
    if (n->kind == SEARCH_TERM)
        return n->field == SEARCH_PROPERTY ? PROPERTY_TERMS : TEXT_TERMS;
    return terms_of(n->a) | (n->b ? terms_of(n->b) : 0);
}

static void join(struct arena *a, const struct search_node **all, const struct search_node *n)
{
    struct search_node both = { .kind = SEARCH_AND, .text = "", .a = *all, .b = n };

    *all = *all ? arena_memdup(a, &both, sizeof both) : n;
}

/* Splits the query at its outermost ANDs into p->filter, which gets the property terms, and *rest. Returns
 * false if an OR or a NOT mixes both kinds. */
static bool divide(struct search_properties *p, const struct search_node *n, const struct search_node **rest)
{
    if (n->kind == SEARCH_AND)
        return divide(p, n->a, rest) && divide(p, n->b, rest);
    unsigned terms = terms_of(n);
    join(p->arena, terms == PROPERTY_TERMS ? &p->filter : rest, n);
    if (terms == PROPERTY_TERMS && n->kind == SEARCH_TERM && !p->required)
        p->required = n;
    return terms != (PROPERTY_TERMS | TEXT_TERMS);
}

enum err search_properties_take(struct meta_reader *r, struct arena *a, const struct search_node **root,
                                struct search_properties *ret, struct why *why)
{
    const struct search_node *rest = NULL;

    *ret = (struct search_properties){ .arena = a };
    if (!(terms_of(*root) & PROPERTY_TERMS))
        return OK;
    if (!divide(ret, *root, &rest))
        return fail(why, ERR_BAD_REQUEST,
                    "property filters can only be combined with other terms using AND, "
                    "as in: lib (property:os=linux OR property:os=mac)");
    *root = rest ? rest : search_also(a, NULL, SEARCH_TYPE, ""); /* every type begins with "" */
    return OK;
}

void search_property_bind(const struct search_properties *p, const struct search_node *term, struct sql *q,
                          int64_t doc)
{
    size_t n = strcspn(term->text, "=");
    const char *value = term->text[n] ? text_replace(p->arena, term->text + n + 1, "[", "[[]") : "*";

    sql_with(q, doc, arena_strndup(p->arena, term->text, n), value);
}

static bool holds(struct meta_reader *r, const struct search_properties *p, const struct search_node *n,
                  int64_t doc)
{
    switch (n->kind) {
    case SEARCH_AND: return holds(r, p, n->a, doc) && holds(r, p, n->b, doc);
    case SEARCH_OR: return holds(r, p, n->a, doc) || holds(r, p, n->b, doc);
    case SEARCH_NOT: return !holds(r, p, n->a, doc);
    case SEARCH_TERM: break;
    }
    struct sql *q = sql_read(r, "SELECT 1 FROM artifact CROSS JOIN property USING (repo_id, path) "
                                "WHERE doc = ?1 AND key = ?2 AND +value GLOB ?3");
    search_property_bind(p, n, q, doc);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

bool search_properties_hold(struct meta_reader *r, const struct search_properties *p, int64_t doc)
{
    struct search_properties row = *p;
    struct arena a;

    if (!p->filter)
        return true;
    arena_init(row.arena = &a);
    bool found = holds(r, &row, p->filter, doc);
    arena_release(&a);
    return found;
}
