/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/search.c: npm search. The search index finds packages of hosted repositories,
 * also of those in a group. A proxy forwards the request to its upstream. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/package.h"
#include "pantera/parse/folded.h"
#include "pantera/registry/denied.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/npm.h"

enum { PAGE = 20, PAGE_MOST = 50, WORDS = 8 };

static json_t *people(const json_t *list)
{
    json_t *ret = json_array(), *one;
    size_t i;

    json_array_foreach ((json_t *)list, i, one) {
        const char *name = json_string_value(json_object_get(one, "name"));
        if (name)
            json_array_append_new(ret, json_pack("{s:s}", "username", name));
    }
    return ret;
}

/* A result in the format of npm's registry. The scores are constant, because popularity is unknown
 * here. */
static json_t *describe(const struct releases *all)
{
    const char *name = all->package;
    const json_t *doc = all->document;
    static const char *const keys[] = { "description", "keywords", "author", "license" };
    const char *latest = json_string_value(json_object_get(all->tags, "latest"));
    const json_t *version = json_object_get(json_object_get(doc, "versions"), latest ? latest : "");
    const char *date = json_string_value(json_object_get(json_object_get(doc, "time"), latest ? latest : ""));
    const char *user =
        folded_get_text(all->arena, json_in(all->arena, folded_get(version, "_npmUser")), "name");
    json_t *maintainers = json_in(all->arena, folded_parse(json_object_get(doc, "maintainers")));
    json_t *p;

    if (!version)
        return NULL;
    p = json_pack("{s:s, s:s, s:{}, s:o, s:s, s:{s:s}}", "name", name, "version", latest, "links",
                  "maintainers", people(maintainers), "date", date ? date : "", "publisher", "username",
                  user);
    for (unsigned i = 0; i < sizeof keys / sizeof *keys; i++)
        if (json_object_get(doc, keys[i]))
            json_object_set_new(p, keys[i], folded_parse(json_object_get(doc, keys[i])));
    if (*name == '@')
        json_object_set_new(p, "scope", json_stringn(name + 1, strcspn(name + 1, "/")));
    return json_pack("{s:o, s:{s:f, s:{s:f, s:f, s:f}}, s:f}", "package", p, "score", "final", 1.0, "detail",
                     "quality", 1.0, "popularity", 1.0, "maintenance", 1.0, "searchScore", 1.0);
}

static void answer(struct http_request *req, json_t *objects, int64_t total)
{
    char now[32];

    reply_done(req, 200,
               json_pack("{s:O, s:I, s:s}", "objects", objects, "total", (json_int_t)total, "time",
                         npm_time_text(clock_wall_ms(), now)));
}

/* The search words in `text`. "scope:x" becomes the prefix "@x/"; npm's other qualifiers
 * ("keywords:…", "not:…") are ignored. */
static const char **words_of(struct http_request *req)
{
    const char *text = query_get(&req->arena, req->query, "text");
    const char **words = arena_alloc(&req->arena, (WORDS + 1) * sizeof *words);
    unsigned n = 0;

    for (text = text ? text : ""; *text && n < WORDS; text += strspn(text, " ")) {
        size_t length = strcspn(text, " ");
        const char *word = arena_strndup(&req->arena, text, length);
        text += length;
        if (strncmp(word, "scope:", 6) == 0)
            words[n++] = arena_printf(&req->arena, "@%s/", word + 6);
        else if (length && !strchr(word, ':'))
            words[n++] = word;
    }
    return words;
}

void npm_search(struct http_request *req, const struct repo *repo)
{
    if (repository_kind(repo) == REPO_PROXY) {
        registry_forward_search(req, repo, arena_printf(&req->arena, "-/v1/search?%s", req->query),
                                reply_fail);
        return;
    }
    package_search(
        req, repo,
        &(struct package_search){ .words = words_of(req),
                                  .offset = query_number(&req->arena, req->query, "from", 0, 10000),
                                  .limit = query_number(&req->arena, req->query, "size", PAGE, PAGE_MOST),
                                  .describe = describe,
                                  .answer = answer });
}
