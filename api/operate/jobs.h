/* SPDX-License-Identifier: Apache-2.0 */
/* What the routes that start jobs share. */
#ifndef API_OPERATE_JOBS_H
#define API_OPERATE_JOBS_H

#include "api/internal.h"

/* Takes `args`, and responds with the job's id. */
void api_job_start(struct http_request *req, const char *kind, json_t *args);
/* Looks for a global storage location. False: the response has been sent. */
bool api_storage_exists(struct http_request *req, const char *name);

#endif
