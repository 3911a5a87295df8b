/* SPDX-License-Identifier: Apache-2.0 */
/* The table of clients and their habits (pantera/http/agent.h). */
#include "pantera/http/agent.h"

#include <stdlib.h>
#include <string.h>

#define VERSION(major, minor, patch) ((major)*1000000LL + (minor)*1000LL + (patch))

static const struct known_agent {
    const char *product; /* as it appears in the User-Agent; the version follows it */
    unsigned habits;
    long long from, before; /* the versions that have these habits; 0 and 0: all */
} known_agents[] = {
    { .product = "Mozilla/", .habits = AGENT_IS_BROWSER },
    { .product = "Wget", .habits = AGENT_SKIPS_RECEIVED_BYTES },
    { .product = "rclone/", .habits = AGENT_COPIES_FOLDERS },

    { .product = "Apache-Maven/", .habits = AGENT_UPLOADS_METADATA_LAST },
    { .product = "Gradle/", .habits = AGENT_UPLOADS_METADATA_LAST | AGENT_READS_HTML_LISTINGS },
    { .product = "Apache Ivy", .habits = AGENT_READS_HTML_LISTINGS },
    { .product = "Coursier/", .habits = AGENT_READS_HTML_LISTINGS },
    { .product = "dput", .habits = AGENT_UPLOADS_DESCRIPTION_FIRST },

    { .product = "docker/", .habits = AGENT_PULLS_WITH_HEAD },
    { .product = "Helm/", .habits = AGENT_PROBES_DIGESTS },
    { .product = "oras", .habits = AGENT_PROBES_DIGESTS }, /* also its library, oras-go */
    { .product = "oras/", .habits = AGENT_READS_WITH_PUSH_TOKEN },
    { .product = "notation/", .habits = AGENT_READS_WITH_PUSH_TOKEN },
    /* The library of crane, ko and cosign. In some builds, only crane itself states a version. */
    { .product = "go-containerregistry", .habits = AGENT_PROBES_DIGESTS | AGENT_PROBES_TAGS },
    { "go-containerregistry/", AGENT_REFUSES_PRIVATE_REALM, VERSION(0, 21, 4), VERSION(0, 21, 6) },
    { "crane/", AGENT_REFUSES_PRIVATE_REALM, VERSION(0, 21, 4), VERSION(0, 21, 6) },
    /* 1.6.20 has this habit and 1.7.24 does not. The remedy also works for the versions between them. */
    { "containerd/", AGENT_KEEPS_EXPIRED_TOKEN, VERSION(1, 0, 0), VERSION(1, 7, 24) },

    { .product = "hf_hub/", .habits = AGENT_READS_HUB_ERRORS | AGENT_RESTARTS_DOWNLOADS },
    { "hf_hub/", AGENT_AVOIDS_LFS, VERSION(2, 0, 0), VERSION(3, 0, 0) },
    { .product = "datasets/", .habits = AGENT_RELIES_ON_LFS },

    { .product = "mamba/", .habits = AGENT_KEEPS_SHARD_LIST }, /* also micromamba */
};

/* Reads "1.2.3" or "v1.2.3-rc1". A missing number counts as 0. */
static long long version_read(const char *text)
{
    long long version = 0;

    text += *text == 'v';
    for (int i = 0; i < 3; i++) {
        size_t digits = strspn(text, "0123456789");
        version = version * 1000 + (digits > 0 && digits <= 3 ? strtol(text, NULL, 10) : 0);
        text += digits + (text[digits] == '.');
    }
    return version;
}

static bool agent_matches(const struct known_agent *known, const char *agent)
{
    const char *found = strstr(agent, known->product);

    if (!found || known->before == 0)
        return found != NULL;
    long long version = version_read(found + strlen(known->product));
    return version >= known->from && version < known->before;
}

bool agent_has(const struct http_request *req, enum agent_habit habit)
{
    const char *agent = http_header(req, "user-agent");

    for (size_t i = 0; agent && i < sizeof known_agents / sizeof *known_agents; i++)
        if ((known_agents[i].habits & habit) && agent_matches(&known_agents[i], agent))
            return true;
    return false;
}
