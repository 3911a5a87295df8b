/* SPDX-License-Identifier: Apache-2.0 */
/* What we know about each scanner. A report holds for all copies of an image, so the tool must not filter it:
 * it gets only those of its own settings and variables that cannot hide a finding. */
#include <string.h>

#include "src/cli/scan/scan.h"

static const struct scan_tool tools[] = {
    {
        .name = "syft",
        .arguments = { "scan", "--output=cyclonedx-json", "--config={folder}/" SCAN_SETTINGS,
                       "oci-dir:{folder}/" SCAN_LAYOUT },
        .variable_prefix = "SYFT_",
        .kept_variables = "CACHE_ CHECK_FOR_APP_UPDATE ENRICH LOG_ PARALLELISM REGISTRY_",
        .home_files = { ".syft.yaml", ".config/syft/config.yaml" },
        .kept_settings = { "cache", "check-for-app-update", "enrich", "log", "parallelism", "registry" },
    },
    {
        .name = "grype",
        .finds_vulnerabilities = true,
        .arguments = { "--output=cyclonedx-json", "--output=json={folder}/" SCAN_DETAILS,
                       "--config={folder}/" SCAN_SETTINGS, "oci-dir:{folder}/" SCAN_LAYOUT },
        .variable_prefix = "GRYPE_",
        .kept_variables = "ADD_CPES_IF_NONE CHECK_FOR_APP_UPDATE DB_ EXTERNAL_SOURCES_ LOG_ REGISTRY_",
        .home_files = { ".grype.yaml", ".config/grype/config.yaml" },
        .kept_settings = { "add-cpes-if-none", "check-for-app-update", "db", "external-sources", "log",
                           "registry" },
        .details_add = grype_details_add,
    },
    {
        .name = "trivy",
        .finds_vulnerabilities = true,
        .arguments = { "image", "--format=cyclonedx", "--scanners=vuln", "--config={folder}/" SCAN_SETTINGS,
                       "--ignorefile={folder}/" SCAN_EMPTY_FILE, "--module-dir={folder}/modules",
                       "--exit-on-eol=75", "--input={folder}/" SCAN_LAYOUT },
        .end_of_life_status = 75,
        .timeout_option = "--timeout",
        .details_arguments = { "version", "--format=json", "--config={folder}/" SCAN_SETTINGS },
        .database_option = "--cache-dir",
        .variable_prefix = "TRIVY_",
        .kept_variables = "CACERT CACHE_ CUSTOM_HEADERS DB_REPOSITORY DEBUG DETECTION_PRIORITY "
                          "DISABLE_TELEMETRY INSECURE JAVA_DB_REPOSITORY MAX_IMAGE_SIZE NO_PROGRESS "
                          "OFFLINE_SCAN PARALLEL PASSWORD QUIET REDIS_ REGISTRY_TOKEN SERVER SKIP_DB_UPDATE "
                          "SKIP_JAVA_DB_UPDATE SKIP_UPDATE SKIP_VERSION_CHECK TIMEOUT TOKEN USERNAME",
        .kept_settings = { "cacert", "cache", "db", "debug", "insecure", "quiet", "registry", "server" },
        .details_add = trivy_details_add,
    },
};

const struct scan_tool *scan_tool_find(const char *name)
{
    for (size_t i = 0; i < sizeof tools / sizeof *tools; i++)
        if (strcmp(tools[i].name, name) == 0)
            return &tools[i];
    return NULL;
}

bool scan_tool_may_filter_by(const struct scan_tool *tool, const char *variable)
{
    size_t prefix_length = strlen(tool->variable_prefix);

    if (strncmp(variable, tool->variable_prefix, prefix_length) != 0)
        return false;
    for (const char *kept = tool->kept_variables; *kept; kept += strspn(kept, " ")) {
        size_t length = strcspn(kept, " ");
        if (strncmp(variable + prefix_length, kept, length) == 0)
            return false;
        kept += length;
    }
    return true;
}
