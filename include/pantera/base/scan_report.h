/* SPDX-License-Identifier: Apache-2.0 */
/* What `pantera scan` adds to a scanner's report, and the server reads from it. */
#ifndef PANTERA_SCAN_REPORT_H
#define PANTERA_SCAN_REPORT_H

/* A property in CycloneDX's `metadata`, and its values: which feeds of the scanner got no new advisories. */
#define SCAN_FROZEN_PROPERTY "pantera:frozen-feeds"
#define SCAN_FROZEN_DISTRIBUTION "distribution"
#define SCAN_FROZEN_ALL "all"

#endif
