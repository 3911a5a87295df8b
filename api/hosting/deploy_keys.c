/* SPDX-License-Identifier: Apache-2.0 */
/* SSH keys with which builds clone a project's Git repositories. Each is a Secret in the build namespace,
 * with the keys that build_job.h describes. No response contains one. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/digest.h"
#include "pantera/base/text.h"

enum { KEYS_MAX = 100, HASH_BYTES = 16 };

/* A hash, because joining two names with a dash would be ambiguous. */
static const char *secret_name(struct flow *f, const char *reference)
{
    const char *full = flow_printf(f, "%s/%s", f->project, reference);
    unsigned char hash[32];
    char digits[2 * HASH_BYTES + 1];

    sha256(full, strlen(full), hash);
    hex_encode(hash, HASH_BYTES, digits);
    return flow_printf(f, "deploy-key-%s", digits);
}

json_t *deploy_key_get(struct flow *f, const char *reference)
{
    json_t *secret = object_get(f, SECRETS, f->config->build_namespace, secret_name(f, reference));

    if (!secret)
        flow_error(f, ERR_NOT_FOUND, "deploy key '%.100s' not found in the project", reference);
    return secret;
}

/* OpenSSH rejects a key with CRLF line endings, or without a final newline. */
static const char *private_key_read(struct flow *f)
{
    const char *key = json_string_value(input_value(f, f->input, "private_key", JSON_STRING));

    if (!key || strncmp(key, "-----BEGIN ", strlen("-----BEGIN ")) != 0 || !strstr(key, "PRIVATE KEY-----")) {
        flow_error(f, ERR_BAD_REQUEST,
                   "'private_key' must contain an SSH private key that has no passphrase");
        return "";
    }
    return flow_printf(f, "%s\n", text_replace(&f->scratch, key, "\r\n", "\n"));
}

static void deploy_key_store(struct flow *f)
{
    const char *name = input_text(f, f->input, "name", NULL);
    const char *reference = input_text(f, f->input, "secret_ref", name);
    const char *known_hosts = json_string_value(input_value(f, f->input, "known_hosts", JSON_STRING));
    json_t *secret =
        object_new(f, SECRETS, f->config->build_namespace, secret_name(f, reference), "deploy-key");

    input_allow(f, f->input, "name kind secret_ref private_key known_hosts");
    if (strcmp(input_text(f, f->input, "kind", "SshDeployKey"), "SshDeployKey") != 0)
        flow_error(f, ERR_BAD_REQUEST, "'kind' must be SshDeployKey");
    secret_set(f, secret, "ssh-key", private_key_read(f));
    if (known_hosts && *known_hosts)
        secret_set(f, secret, "known_hosts", known_hosts);

    const json_t *keys = objects_list(f, SECRETS, f->config->build_namespace, selector_of(f, "deploy-key"));
    if (json_array_size(keys) >= KEYS_MAX)
        flow_error(f, ERR_CONFLICT, "the project has reached the limit of %d deploy keys; delete one first",
                   KEYS_MAX);
    object_apply(f, secret);
    flow_reply(f, 200,
               json_pack("{s:s, s:s, s:s, s:s}", "id", reference, "name", name, "kind", "SshDeployKey",
                         "secret_ref", reference));
}

static void deploy_key_delete(struct flow *f)
{
    const char *reference = input_text(f, f->input, "secret_ref", json_string_at(f->input, "name"));

    object_delete(f, SECRETS, f->config->build_namespace,
                  text_at(deploy_key_get(f, reference), "metadata.name"));
    flow_reply(f, 200, json_pack("{s:b, s:s}", "deleted", true, "id", reference));
}

HOSTING_ROUTE(hosting_deploy_keys_post, deploy_key_store, PROJECT_OPERATOR, SUBJECT_PROJECT,
              .action = "deploy_key.put")
HOSTING_ROUTE(hosting_deploy_keys_delete, deploy_key_delete, PROJECT_OPERATOR, SUBJECT_PROJECT,
              .action = "deploy_key.delete")
