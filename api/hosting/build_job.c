/* SPDX-License-Identifier: Apache-2.0 */
/* The three containers share the folder /build. Users' text reaches their scripts only in environment
 * variables.
 *
 * Buildah runs as an ordinary user, and runs the steps of a Dockerfile in a user namespace. The runtime's
 * default seccomp and AppArmor profiles forbid creating one and mounting in it, so the container "build" runs
 * without them. The other two containers meet the restricted Pod Security Standard. */
#include "api/hosting/build_job.h"

#include <stddef.h>

#include "pantera/base/buf.h"

#define BUILDER_USER 10001 /* as in packaging/builder.Containerfile */
#define TEXT_BYTES_MAX 65536

/* Calls the script's function `attempt` until it succeeds. The retries of Buildah and Skopeo themselves do
 * not cover all errors that a node's crash or an election causes. */
#define RETRY_ATTEMPT                                                                                        \
    "for pause in 2 5 10; do\n"                                                                              \
    "    attempt && exit\n"                                                                                  \
    "    echo \"Trying again in $pause seconds\"\n"                                                          \
    "    sleep $pause\n"                                                                                     \
    "done\n"                                                                                                 \
    "attempt\n"

/* Unpacks the upload into /build/source. The token stays out of curl's arguments. */
static const char download_script[] =
    "printf 'Authorization: Bearer %s\\n' \"$(cat /keys/context-token)\" >/tmp/header\n"
    "curl --fail --silent --show-error --retry 4 --retry-all-errors --header @/tmp/header \\\n"
    "    --output /tmp/context.tar.zst --url \"$CONTEXT_URL\"\n"
    "mkdir /build/source\n"
    "tar --zstd --extract --preserve-permissions --file /tmp/context.tar.zst --directory /build/source\n";

/* Checks the commit out into /build/source. ssh rejects a key without a final newline, so the script adds
 * one. Servers do not hand out abbreviated commits, which therefore need the whole history. */
static const char clone_script[] =
    "if [ -e /keys/ssh-key ]; then (umask 077; cat /keys/ssh-key >/tmp/key; echo >>/tmp/key); fi\n"
    "hosts='-o UserKnownHostsFile=/tmp/known_hosts -o StrictHostKeyChecking=accept-new'\n"
    "if [ -s /keys/known_hosts ]; then\n"
    "    hosts='-o UserKnownHostsFile=/keys/known_hosts -o StrictHostKeyChecking=yes'\n"
    "fi\n"
    "export GIT_SSH_COMMAND=\"ssh -i /tmp/key -o IdentitiesOnly=yes -o BatchMode=yes $hosts\"\n"
    "export GIT_ALLOW_PROTOCOL=https:http:ssh GIT_TERMINAL_PROMPT=0\n"
    "export GIT_DIR=/tmp/git GIT_WORK_TREE=/build/source\n"
    "mkdir /build/source\n"
    "git init --quiet\n"
    "if git fetch --quiet --depth 1 -- \"$REPO_URL\" \"$GIT_REF\"; then\n"
    "    commit=FETCH_HEAD\n"
    "else\n"
    "    case $GIT_REF in *[!0-9a-f]*) exit 1 ;; esac\n"
    "    echo \"Looking for $GIT_REF among all commits\"\n"
    "    git fetch --quiet --tags -- \"$REPO_URL\" '+refs/heads/*:refs/remotes/origin/*'\n"
    "    commit=$GIT_REF\n"
    "fi\n"
    "git checkout --quiet --detach \"$commit\"\n"
    "git log -1 --format='Building commit %H'\n";

/* Builds /build/source into /build/image.tar. Overlay mounts in a user namespace need Linux 5.11; the driver
 * vfs works everywhere, but copies each layer. Docker's format keeps SHELL and HEALTHCHECK, which the OCI
 * format lacks. The label makes Buildah commit a stage that has only FROM, which it could not export
 * otherwise. Only a failed pull of a base image is retried. */
static const char build_script[] =
    "if [ \"$REGISTRY_TLS\" = false ]; then\n"
    "    mkdir -p /tmp/.config/containers/registries.conf.d\n"
    "    printf '[[registry]]\\nlocation = \"%s\"\\ninsecure = true\\n' \"${IMAGE%%/*}\" \\\n"
    "        >/tmp/.config/containers/registries.conf.d/pantera.conf\n"
    "fi\n"
    "export XDG_RUNTIME_DIR=/tmp/run\n"
    "mkdir -m 700 /tmp/run\n"
    "storage='--runroot /tmp/run --root /tmp/overlay --storage-driver overlay'\n"
    "buildah $storage images >/dev/null 2>&1 || storage='--runroot /tmp/run --root /tmp/vfs --storage-driver "
    "vfs'\n"
    "context=/build/source/$CONTEXT_PATH\n"
    "attempt() {\n"
    "    { buildah $storage build --isolation chroot --format docker --authfile /keys/pull.json \\\n"
    "        --label io.pantera.builder=buildah \\\n"
    "        --file \"$context/$DOCKERFILE_PATH\" --tag docker-archive:/build/image.tar \"$context\" \\\n"
    "        2>&1 && touch /tmp/built; } | tee /tmp/log\n"
    "    [ -e /tmp/built ] && return\n"
    "    grep -q '^Error: creating build container' /tmp/log || exit 1\n"
    "    return 1\n"
    "}\n" RETRY_ATTEMPT;

static const char push_script[] =
    "attempt() {\n"
    "    skopeo copy --tmpdir /tmp --dest-authfile /keys/push.json --dest-tls-verify=\"$REGISTRY_TLS\" \\\n"
    "        docker-archive:/build/image.tar \"docker://$IMAGE\"\n"
    "}\n" RETRY_ATTEMPT;

/* Kubernetes expands $(NAME) in commands and variables, and reads $$ as a single dollar sign. */
static json_t *without_expansion(const char *text)
{
    struct buf escaped;
    buf_init(&escaped, TEXT_BYTES_MAX);
    for (const char *at = text; *at; at++) {
        if (*at == '$')
            buf_puts(&escaped, "$");
        buf_add(&escaped, at, 1);
    }
    json_t *result = NULL;
    if (buf_err(&escaped) == OK)
        result = json_stringn(escaped.length ? escaped.data : "", escaped.length);
    buf_free(&escaped);
    return result;
}

static json_t *variable(const char *name, const char *value)
{
    return json_pack("{s:s, s:o}", "name", name, "value", without_expansion(value));
}

static const char *text_or(const char *text, const char *fallback)
{
    return text && *text ? text : fallback;
}

static json_t *restricted_security(void)
{
    return json_pack("{s:b, s:b, s:{s:[s]}}", "readOnlyRootFilesystem", true, "allowPrivilegeEscalation",
                     false, "capabilities", "drop", "ALL");
}

/* The process starts without capabilities. Only newuidmap and newgidmap gain these two, from their files. */
static json_t *buildah_security(void)
{
    return json_pack("{s:b, s:b, s:{s:[s], s:[s,s]}, s:{s:s}, s:{s:s}}", "readOnlyRootFilesystem", true,
                     "allowPrivilegeEscalation", true, "capabilities", "drop", "ALL", "add", "SETUID",
                     "SETGID", "seccompProfile", "type", "Unconfined", "appArmorProfile", "type",
                     "Unconfined");
}

/* The containers run one at a time, so each may use the whole allowance. */
static json_t *resources(void)
{
    return json_pack("{s:{s:s, s:s, s:s}, s:{s:s, s:s, s:s}}", "requests", "cpu", "100m", "memory", "256Mi",
                     "ephemeral-storage", "1Gi", "limits", "cpu", "2", "memory", "4Gi", "ephemeral-storage",
                     "20Gi");
}

struct build_step {
    const char *name;
    const char *script;
    const char *keys[3]; /* of the Secret; they appear in /keys */
    bool keys_are_optional;
    json_t *env;      /* taken */
    json_t *security; /* taken */
};

static json_t *keys_volume(const struct build_order *order, const struct build_step *step)
{
    json_t *items = json_array();
    for (const char *const *key = step->keys; *key; key++)
        json_array_append_new(items, json_pack("{s:s, s:s}", "key", *key, "path", *key));
    return json_pack("{s:s+, s:{s:s, s:o, s:b}}", "name", step->name, "-keys", "secret", "secretName",
                     order->secret, "items", items, "optional", step->keys_are_optional);
}

/* Returns the step's container, and adds the two volumes that only this container mounts to `volumes`. */
static json_t *step_container(const struct build_order *order, const struct build_step *step, json_t *volumes)
{
    json_array_append_new(volumes, keys_volume(order, step));
    json_array_append_new(volumes, json_pack("{s:s+, s:{}}", "name", step->name, "-tmp", "emptyDir"));
    json_t *mounts = json_pack("[{s:s, s:s}, {s:s+, s:s}, {s:s+, s:s, s:b}]", "name", "work", "mountPath",
                               "/build", "name", step->name, "-tmp", "mountPath", "/tmp", "name", step->name,
                               "-keys", "mountPath", "/keys", "readOnly", true);
    json_array_append_new(step->env, variable("TMPDIR", "/tmp"));
    /* Buildah sometimes ignores TMPDIR. */
    json_array_append_new(mounts,
                          json_pack("{s:s+, s:s}", "name", step->name, "-tmp", "mountPath", "/var/tmp"));
    return json_pack("{s:s, s:s, s:[s,s,o], s:o, s:o, s:o, s:o, s:s}", "name", step->name, "image",
                     order->builder_image, "command", "/bin/sh", "-euc", without_expansion(step->script),
                     "env", step->env, "volumeMounts", mounts, "securityContext", step->security, "resources",
                     resources(), "terminationMessagePolicy", "FallbackToLogsOnError");
}

static json_t *fetch_container(const struct build_order *order, json_t *volumes)
{
    struct build_step step = { .name = "fetch", .security = restricted_security() };
    if (order->context_url) {
        step.script = download_script;
        step.keys[0] = "context-token";
        step.env = json_pack("[o]", variable("CONTEXT_URL", order->context_url));
    } else {
        step.script = clone_script;
        step.keys[0] = "ssh-key";
        step.keys[1] = "known_hosts";
        step.keys_are_optional = true;
        step.env = json_pack("[o,o]", variable("REPO_URL", order->repo_url),
                             variable("GIT_REF", text_or(order->git_ref, "HEAD")));
    }
    return step_container(order, &step, volumes);
}

static json_t *registry_tls_variable(const struct build_order *order)
{
    return variable("REGISTRY_TLS", order->registry_is_plain_http ? "false" : "true");
}

static json_t *build_container(const struct build_order *order, json_t *volumes)
{
    struct build_step step = { .name = "build", .script = build_script, .keys = { "pull.json" } };
    step.security = buildah_security();
    step.env = json_pack("[o,o,o,o]", variable("IMAGE", order->image), registry_tls_variable(order),
                         variable("CONTEXT_PATH", text_or(order->context_path, ".")),
                         variable("DOCKERFILE_PATH", text_or(order->dockerfile_path, "Dockerfile")));
    return step_container(order, &step, volumes);
}

static json_t *push_container(const struct build_order *order, json_t *volumes)
{
    struct build_step step = { .name = "push", .script = push_script, .keys = { "push.json" } };
    step.security = restricted_security();
    step.env = json_pack("[o,o]", variable("IMAGE", order->image), registry_tls_variable(order));
    return step_container(order, &step, volumes);
}

json_t *build_job_spec(const struct build_order *order)
{
    json_t *volumes = json_pack("[{s:s, s:{}}]", "name", "work", "emptyDir");
    json_t *fetch = fetch_container(order, volumes);
    json_t *build = build_container(order, volumes);
    json_t *push = push_container(order, volumes);
    json_t *security = json_pack("{s:b, s:i, s:i, s:{s:s}}", "runAsNonRoot", true, "runAsUser", BUILDER_USER,
                                 "runAsGroup", BUILDER_USER, "seccompProfile", "type", "RuntimeDefault");
    json_t *pod =
        json_pack("{s:s, s:b, s:b, s:o, s:[o,o], s:[o], s:o}", "restartPolicy", "Never",
                  "automountServiceAccountToken", false, "enableServiceLinks", false, "securityContext",
                  security, "initContainers", fetch, build, "containers", push, "volumes", volumes);
    return json_pack("{s:i, s:i, s:{s:{s:O*}, s:o}}", "backoffLimit", 0, "activeDeadlineSeconds",
                     BUILD_SECONDS, "template", "metadata", "labels", order->labels, "spec", pod);
}
