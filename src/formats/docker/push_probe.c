/* SPDX-License-Identifier: Apache-2.0 */
/* Some clients ask with HEAD whether a manifest exists, and give up their push on an error. Without a token's
 * scope, that request looks like a pull. Once upstream has failed, a pull is lost anyway, so the request
 * counts as part of a push. */
#include "src/formats/docker/push_probe.h"

#include "pantera/http/agent.h"
#include "src/formats/common/verbs.h"
#include "src/formats/docker/docker.h"

/* Runtimes must keep seeing upstream's error. */
static bool client_checks_before_push(const struct oci_call *c)
{
    bool is_digest = oci_digest_parse(c->reference, &(struct oci_digest){ 0 });

    return agent_has(c->req, is_digest ? AGENT_PROBES_DIGESTS : AGENT_PROBES_TAGS);
}

bool push_probe_answer(struct oci_call *c, const struct repo *group)
{
    const struct repo *member = format_target(c->req, group, REPO_WRITE);
    struct oci_call hosted = *c;

    if (c->short_image)
        hosted.image = c->short_image;
    if (member == group || !client_checks_before_push(c) || !oci_is_push_probe(&hosted, member))
        return false;
    hosted.short_image = NULL;
    hosted.repo = repo_ref_of(member);
    *c = hosted;
    oci_manifest(c, member);
    return true;
}

/* crane is offered only tokens, and a token comes from one trust rule. A job whose right to read is in
 * another rule can therefore get no better token. */
bool push_probe_answer_unknown(struct oci_call *c, const struct repo *target, enum oci_what what)
{
    if (!agent_has(c->req, AGENT_PROBES_TAGS))
        return false;
    if ((what != OCI_BLOB && what != OCI_MANIFEST) || !oci_is_push_probe(c, target))
        return false;
    oci_fail(c->req, 404, what == OCI_BLOB ? "BLOB_UNKNOWN" : "MANIFEST_UNKNOWN", "this token can only push");
    return true;
}
