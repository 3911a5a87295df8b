/* SPDX-License-Identifier: Apache-2.0 */
/* What `pantera scan` tells the server, beyond a scanner's own report. */
#ifndef PANTERA_SCAN_REPORT_H
#define PANTERA_SCAN_REPORT_H

/* A property in CycloneDX's `metadata`, and its values: which feeds of the scanner got no new advisories. */
#define SCAN_FROZEN_PROPERTY "pantera:frozen-feeds"
#define SCAN_FROZEN_DISTRIBUTION "distribution"
#define SCAN_FROZEN_ALL "all"

/* Marks a download as a scanner's. It counts only from a user who may store reports. */
#define SCAN_PURPOSE_HEADER "Pantera-Purpose: scan"

/* The command that messages recommend. Without --tool it runs syft, which only lists packages. */
#define VULNERABILITY_SCAN_COMMAND "`pantera scan --tool trivy`"

#endif
