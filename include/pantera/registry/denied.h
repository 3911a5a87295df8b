/* SPDX-License-Identifier: Apache-2.0 */
/* A proxy's own `deny_upstream` and `only_upstream`, for requests that are not about one package.
 * registry_file and registry_document apply them to all others, and registry_asks_upstream checks one name.
 * Threads:   registry_* run on the worker's loop. */
#ifndef PANTERA_REGISTRY_DENIED_H
#define PANTERA_REGISTRY_DENIED_H

#include "pantera/registry/document.h"

/* Why a member must not serve a name, from the weakest reason to the strongest. */
enum name_protection {
    NAME_IS_OPEN,
    NAME_IS_HOSTED, /* now or earlier, and not in allow_upstream. It may be a rebuild of a public package. */
    NAME_IS_DENIED, /* by the deny_upstream of the group or the proxy */
};

/* For a name that another package of `source` provides or replaces. A proxy's allowlist does not count: it
 * lists packages, and not their virtual names. The arguments are those of name_rules_allow. Pure. */
enum name_protection name_rules_protection(const char *rules, const struct document_source *source,
                                           const char *name, bool hosted);

/* For a list of names without versions, which index_admit (admit.h) cannot describe.
 * True if a catalog may list `package` from `source`. Otherwise it treats the entry as absent, so that
 * another member can supply the package. `rules` come from registry_name_rules, and end at a line break.
 * `hosted`: a source with `is_own` has the package now. Pure. */
bool name_rules_allow(const char *rules, const struct document_source *source, const char *package,
                      bool hosted);

/* True if `proxy` denies any names, so that its upstream's catalogs cannot pass unchanged. */
bool registry_denies_names(const struct repo *proxy);

/* False if the name is ours, or matches the `deny_upstream` of any proxy that answers for `repo`. */
bool registry_may_reveal_name(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package, package_owns *owns);

/* True if the group `repo` has recorded that the name comes from a private proxy. */
bool registry_name_has_source(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package, package_owns *owns);

/* registry_forward for a search. Fails with NOT_FOUND if `proxy` denies a word of the request's query. */
void registry_forward_search(struct http_request *req, const struct repo *proxy, const char *url_path,
                             registry_fail_cb *failed);

#endif
