/* SPDX-License-Identifier: Apache-2.0 */
/* The registry's rows of the periodic work. api/operate/periodic.def says what each one does. */
#ifndef PANTERA_REGISTRY_UPKEEP_H
#define PANTERA_REGISTRY_UPKEEP_H

#include "pantera/worker/periodic.h"

/* --- sweeps.c --- */
periodic_fn settled_time_advance, repositories_sweep, served_files_adopt, tokens_sweep, imports_sweep,
    audit_log_sweep, upload_sessions_sweep, deleted_files_sweep, download_records_sweep;

/* --- space/report.c and space/relief.c --- */
periodic_fn shortages_report, shortages_relieve;

/* --- garbage.c --- */
periodic_fn garbage_grace_measure, garbage_collect;

/* --- cache_sweep.c --- */
periodic_fn disk_cache_sweep;

/* --- owner/renewal.c --- */
periodic_fn markers_renew;
periodic_fn folders_verify;

/* --- proxy/absences.c --- */
periodic_fn absences_store;

/* --- proxy/cache_quota.c --- */
periodic_fn cache_quotas_enforce;

/* --- read/ledger.c --- */
periodic_fn ledger_store;

/* --- write/keys.c --- */
/* Announces this start of the process once, which frees the keys of earlier starts. Sends abandoned keys. */
periodic_fn upload_keys_return;

#endif
