/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `helm` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"

/* helm's commands write ALIAS/CHART, where the alias is the user's own name for a repository. */
static struct written helm_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text);

    if (slashes(w.name) == 1)
        w.name = strchr(w.name, '/') + 1;
    return w;
}

const struct notation helm_notation = { NODE_SEMVER, .name_example = "nginx@1.3.0", .split = helm_split };

static const struct upstream_preset presets[] = {
    { "prometheus-charts", "https://prometheus-community.github.io/helm-charts",
      "Prometheus community charts" },
    { "jetstack-charts", "https://charts.jetstack.io", "cert-manager's charts" },
    { 0 },
};

const struct format_clients helm_clients = {
    .presets = presets,
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = NAME_WITH_VERSION,
    .index_path = "index.yaml",
    .contents = { { "*.tgz", NULL, "Chart.yaml", contents_from_yaml, .key = "dependencies" } },
    .pull = "helm repo update {id}{if_named}\nhelm install {name} {id}/{name} --version {version}",
    .upstream_command = "helm repo list",
    .upstream = { .indexes = { { "index.yaml", { "entries:", "\"entries\"" } } },
                  .surplus = { "/index.yaml" } },
    .nexus = "helm",
    .artifactory = "Helm",
    .apis = { "helm/" },
    .plain_uploads = { ".tgz" },
    .generated = ".* index.yaml",
};
