/* SPDX-License-Identifier: Apache-2.0 */
/* The names by which the server recognizes the requests that `pantera import` sends for an export. */
#ifndef PANTERA_EXPORT_NAMES_H
#define PANTERA_EXPORT_NAMES_H

#define IMPORT_ORIGIN_EXPORT "export" /* X-Pantera-Artifact-Origin */

/* A label without a file in this folder is a receipt (src/cli/migrate/export_receipt.h). Every format accepts
 * it, and neither search nor the audit log shows it. */
#define IMPORT_RECEIPT_FOLDER ".pantera-receipts/"
#define IMPORT_RECEIPT_TYPE "receipt" /* its X-Pantera-Repo-Type */
enum { RECEIPTS_AT_ONCE = 100 };      /* in one request to the API */

#endif
