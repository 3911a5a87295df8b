/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the URL of a document that each remote names in a root document of its own, such as NuGet's service
 * index. The remotes are read one after the other. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/registry/index/source.h"

static enum err link_find(struct source *s, const struct source *root, const char **ret_url, struct why *why)
{
    const struct document_link *link = s->document->link;

    if (root->outcome.err) {
        *why = root->outcome.why;
        return root->outcome.err;
    }
    if (root->pub.data[strspn(root->pub.data, " \t\r\n\xef\xbb\xbf")] != '{')
        return fail(why, ERR_UPSTREAM, "'%.100s' from '%.60s' is not valid JSON", link->root->path,
                    s->repo.name);
    const char *url = link->find(&root->pub, s->document, &s->arena);
    if (!url)
        return fail(why, ERR_NOT_FOUND, "'%.100s' from '%.60s' has no URL for '%.80s'", link->root->path,
                    s->repo.name, s->document->path);
    *ret_url = arena_strdup(&s->arena, url_resolve(&s->arena, root->pub.url ? root->pub.url : "", url));
    return OK;
}

static void on_root_read(struct source *root, void *arg)
{
    struct source *s = arg;
    struct remote_urls *urls = s->urls;
    struct why why = { "" };
    enum err e = link_find(s, root, &urls->list[urls->count++], &why);

    outcome_merge(&urls->missing, outcome_of(e, &why));
    source_free(root);
    source_links_find(s);
}

static void on_root_opened(struct source *root, void *arg)
{
    source_read(root, on_root_read, arg);
}

void source_links_find(struct source *s)
{
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);
    const struct repo_rules *rules = repo ? &repo_entry_of(repo)->rules : NULL;

    if (rules && s->urls->count < rules->remote_count)
        (void)source_open_at(s->worker, repo, s->document->link->root, rules->remotes[s->urls->count].url,
                             false, s->caller, on_root_opened, s);
    else
        source_ask_linked(s);
}

bool source_is_read_for_link(const struct source *s)
{
    return s->done == on_root_read;
}
