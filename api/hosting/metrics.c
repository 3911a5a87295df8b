/* SPDX-License-Identifier: Apache-2.0 */
/* A service's current use of CPU and memory, from Kubernetes' metrics API. */
#include <stdlib.h>
#include <string.h>

#include "api/hosting/hosting.h"

/* The value of a Kubernetes quantity such as "1534n" or "12Mi". 0: it is malformed. */
static double quantity_value(const char *quantity)
{
    static const struct {
        const char *suffix;
        double factor;
    } units[] = {
        { "", 1 },    { "n", 1e-9 }, { "u", 1e-6 },    { "m", 1e-3 },    { "k", 1e3 },     { "M", 1e6 },
        { "G", 1e9 }, { "T", 1e12 }, { "Ki", 0x1p10 }, { "Mi", 0x1p20 }, { "Gi", 0x1p30 }, { "Ti", 0x1p40 },
    };
    const double plausible_max = 1e15;
    char *suffix = NULL;
    double number = strtod(quantity, &suffix);

    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        double value = number * units[i].factor;

        if (strcmp(suffix, units[i].suffix) == 0 && value > 0 && value < plausible_max)
            return value;
    }
    return 0;
}

/* Denia returns one entry for the whole service, and none if nothing runs. */
static void metrics_show(struct flow *f)
{
    if (!service_get(f))
        return;

    const json_t *pods = objects_list(f, POD_METRICS, f->namespace, selector_of(f, "service"));
    const json_t *pod = NULL, *container = NULL;
    double cores = 0, memory_bytes = 0;
    size_t i = 0, j = 0;

    if (flow_catch(f, ERR_NOT_FOUND))
        flow_error(
            f, ERR_NOT_IMPLEMENTED,
            "the Kubernetes cluster has no metrics API; ask an administrator to install metrics-server");
    json_array_foreach (pods, i, pod) {
        json_array_foreach (value_at(pod, "containers"), j, container) {
            cores += quantity_value(text_at(container, "usage.cpu"));
            memory_bytes += quantity_value(text_at(container, "usage.memory"));
        }
    }
    if (json_array_size(pods) == 0) {
        flow_reply(f, 200, json_array());
        return;
    }
    flow_reply(f, 200,
               json_pack("[{s:s, s:I, s:I, s:i}]", "service_name", f->name, "cpu_usage_usec_per_second",
                         (json_int_t)(cores * 1e6), "memory_current_bytes", (json_int_t)memory_bytes,
                         "replicas", (int)json_array_size(pods)));
}

HOSTING_ROUTE(hosting_metrics_get, metrics_show, .need = PROJECT_VIEWER)
