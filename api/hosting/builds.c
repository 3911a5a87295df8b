/* SPDX-License-Identifier: Apache-2.0 */
/* Starts and watches the build of a deployment. The Job (build_job.c) and the Secret with its credentials
 * have the name of the deployment's ConfigMap, which owns them.
 *
 * These functions are parts of the flow (flow.h) in rollout.c. f->item is the deployment's key, and
 * `build` is that field of its record (deployments.c). A failure that would only repeat itself is
 * ERR_BAD_REQUEST, which makes the deployment fail. */
#include <string.h>

#include "api/hosting/build_job.h"
#include "api/hosting/hosting.h"

#define TOKEN_LIFETIME_MS (BUILD_SECONDS * 1000LL)

void builds_check_enabled(struct flow *f)
{
    if (!f->config->builder_image)
        flow_error(
            f, ERR_NOT_IMPLEMENTED,
            "builds are not enabled; ask an administrator to set meta.hosting.builder_image, or push an "
            "image and deploy that");
}

static const char *image_name(struct flow *f)
{
    return flow_printf(f, "%s/%s", f->project, f->name);
}

const char *built_image(struct flow *f)
{
    return flow_printf(f, "%s:%s", image_name(f), f->item);
}

static json_t *build_object(struct flow *f, enum object_kind kind, const json_t *deployment)
{
    json_t *object =
        object_new(f, kind, f->config->build_namespace, deployment_object_name(f, f->item), "build");

    object_set_label(object, LABEL_DEPLOYMENT, f->item);
    object_set_owner(object, deployment);
    return object;
}

static void credentials_store(struct flow *f, const json_t *deployment, const json_t *build)
{
    json_t *secret = build_object(f, SECRETS, deployment);
    const char *push_token = token_for_push(f, image_name(f), TOKEN_LIFETIME_MS);
    const char *credential = json_string_at(build, "credential");

    secret_set(f, secret, "pull.json", docker_config(f, token_for_pulls(f, TOKEN_LIFETIME_MS)));
    secret_set(f, secret, "push.json", docker_config(f, push_token));
    secret_set(f, secret, "context-token", push_token);
    if (credential)
        json_object_update(value_at(secret, "data"), value_at(deploy_key_get(f, credential), "data"));
    object_apply(f, secret);
}

void build_start(struct flow *f, const json_t *deployment, const json_t *build)
{
    const char *upload = json_string_at(build, "upload_id");
    json_t *job = build_object(f, JOBS, deployment);

    if (!f->config->builder_image)
        flow_error(f, ERR_BAD_REQUEST, "builds are no longer enabled");
    if (object_get(f, JOBS, f->config->build_namespace, text_at(job, "metadata.name")))
        return; /* An earlier attempt has created it. */
    credentials_store(f, deployment, build);
    if (flow_is_stopped(f))
        return;
    struct build_order order = {
        .builder_image = f->config->builder_image,
        .image = flow_printf(f, "%s/%s", registry_host(f), built_image(f)),
        .registry_is_plain_http = strncmp(registry_url(f), "http:", strlen("http:")) == 0,
        .context_url =
            upload ? flow_printf(f, "%s/v1/services/%s/uploads/%s", f->config->api_url, id_of(f), upload)
                   : NULL,
        .repo_url = json_string_at(build, "repo_url"),
        .git_ref = json_string_at(build, "git_ref"),
        .context_path = json_string_at(build, "context_path"),
        .dockerfile_path = json_string_at(build, "dockerfile_path"),
        .secret = text_at(job, "metadata.name"),
        .labels = value_at(job, "metadata.labels"),
    };
    json_object_set_new(job, "spec", build_job_spec(&order));
    object_create(f, job);
}

json_t *build_pods(struct flow *f)
{
    return objects_list(f, PODS, f->config->build_namespace, flow_printf(f, LABEL_DEPLOYMENT "=%s", f->item));
}

bool build_has_succeeded(struct flow *f, const char **ret_obstacle)
{
    const json_t *job = object_get(f, JOBS, f->config->build_namespace, deployment_object_name(f, f->item));
    const json_t *failure = object_condition(job, "Failed");

    if (number_at(job, "status.succeeded") > 0)
        return true;
    if (!job)
        flow_error(f, ERR_BAD_REQUEST, "the Kubernetes Job for this build was deleted");
    else if (strcmp(text_at(failure, "reason"), "DeadlineExceeded") == 0)
        flow_error(f, ERR_BAD_REQUEST, "the build did not finish within %d minutes", BUILD_SECONDS / 60);
    else if (failure)
        flow_error(f, ERR_BAD_REQUEST, "the build failed; see the deployment's log");
    const json_t *pod = json_array_get(build_pods(f), 0);
    bool is_overdue = value_at(job, "status.startTime") && !value_at(job, "status.failed");
    if (pod)
        *ret_obstacle = pod_obstacle(pod);
    else if (is_overdue && !flow_is_stopped(f))
        *ret_obstacle = "the build has no pod yet; other builds may have used up the build namespace's quota";
    return false;
}

/* The Job stays, because its pod has the build's log. */
void build_clean_up(struct flow *f, const json_t *build)
{
    object_delete(f, SECRETS, f->config->build_namespace, deployment_object_name(f, f->item));
    if (json_string_at(build, "upload_id"))
        upload_discard(f, json_string_at(build, "upload_id"));
}

/* The upload stays until it expires, because the newer deployment may be a retry with the same one. */
void build_cancel(struct flow *f)
{
    object_delete(f, JOBS, f->config->build_namespace, deployment_object_name(f, f->item));
    object_delete(f, SECRETS, f->config->build_namespace, deployment_object_name(f, f->item));
}
