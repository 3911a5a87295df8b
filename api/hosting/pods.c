/* SPDX-License-Identifier: Apache-2.0 */
/* The one template for all pods that run a user's image. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/limits.h"

enum {
    CPU_MILLIS_DEFAULT = 500,
    MEMORY_MIB_DEFAULT = 512,
    /* Most images name no user, or name one in words, which Kubernetes cannot check. This is the user of
     * distroless images, and group 0 can write where images are built for an arbitrary user. */
    USER_ID_DEFAULT = 65532,
    GROUP_ID = 0,
};

static json_t *resources_of(struct flow *f, const json_t *limits)
{
    bool is_set = json_is_object(limits);
    long long cpu = is_set ? number_at(limits, "cpu_millis") : CPU_MILLIS_DEFAULT;
    long long memory = is_set ? number_at(limits, "memory_bytes") : (long long)MIB(MEMORY_MIB_DEFAULT);

    return json_pack("{s:{s:s, s:s, s:s}, s:{s:s}}", "limits", "cpu", flow_printf(f, "%lldm", cpu), "memory",
                     flow_printf(f, "%lld", memory), "ephemeral-storage", "1Gi", "requests",
                     "ephemeral-storage", "50Mi");
}

json_t *pod_template(struct flow *f, const json_t *owner, const char *image, const char *env_secret,
                     const json_t *settings)
{
    const json_t *limits = value_at(settings, "resource_limits");
    json_int_t user = number_at(settings, "run_as_user");
    json_t *container =
        json_pack("{s:s, s:s, s:[{s:{s:s}}], s:o, s:{s:b, s:{s:[s]}}}", "name", CONTAINER_NAME, "image",
                  image, "envFrom", "secretRef", "name", env_secret, "resources", resources_of(f, limits),
                  "securityContext", "allowPrivilegeEscalation", false, "capabilities", "drop", "ALL");
    /* The sysctl lets an unprivileged user listen on port 80. */
    json_t *security =
        json_pack("{s:b, s:I, s:i, s:{s:s}, s:[{s:s, s:s}]}", "runAsNonRoot", true, "runAsUser",
                  user ? user : USER_ID_DEFAULT, "runAsGroup", GROUP_ID, "seccompProfile", "type",
                  "RuntimeDefault", "sysctls", "name", "net.ipv4.ip_unprivileged_port_start", "value", "0");
    json_t *spec = json_pack("{s:[o], s:o, s:b, s:b, s:[{s:s}]}", "containers", container, "securityContext",
                             security, "automountServiceAccountToken", false, "enableServiceLinks", false,
                             "imagePullSecrets", "name", PULL_SECRET);

    return flow_json(f, json_pack("{s:{s:o}, s:o}", "metadata", "labels",
                                  json_deep_copy(value_at(owner, "metadata.labels")), "spec", spec));
}

json_t *pod_container(const json_t *pod_or_template)
{
    return json_array_get(value_at(pod_or_template, "spec.containers"), 0);
}

/* The kubelet alternates between the error of a pull and "Back-off pulling image IMAGE: ErrImagePull: ERROR".
 * Both become the same text, so that a deployment's log has it once. */
static const char *without_back_off(const char *message)
{
    static const char marker[] = ": ErrImagePull: ";
    const char *found = strstr(message, marker);

    return found ? found + strlen(marker) : message;
}

const char *pod_obstacle(const json_t *pod)
{
    static const char *const lists[] = { "status.initContainerStatuses", "status.containerStatuses" };

    for (size_t list = 0; list < sizeof lists / sizeof *lists; list++) {
        const json_t *statuses = value_at(pod, lists[list]), *status;
        size_t i;
        json_array_foreach (statuses, i, status)
            if (*text_at(status, "state.waiting.message"))
                return without_back_off(text_at(status, "state.waiting.message"));
    }
    return json_string_at(object_condition(pod, "PodScheduled"), "message");
}

const json_t *pod_container_status(const json_t *pod)
{
    const json_t *statuses = value_at(pod, "status.containerStatuses"), *status;
    size_t i;

    json_array_foreach (statuses, i, status) /* a service mesh may have added containers */
        if (strcmp(text_at(status, "name"), CONTAINER_NAME) == 0)
            return status;
    return NULL;
}
