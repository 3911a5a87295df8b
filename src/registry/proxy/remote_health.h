/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the outcomes of a proxy's requests into the health of its remotes (pantera/base/dependency.h). */
#ifndef REGISTRY_REMOTE_HEALTH_H
#define REGISTRY_REMOTE_HEALTH_H

#include "pantera/base/dependency.h"

struct flight;
struct registry;

/* The flight's request has ended. Records a success, if it was one. */
void remote_answer_note(struct flight *f);
/* The flight's request has failed and will not be repeated. Records that, if the remote is to blame. */
void remote_error_note(struct flight *f);
void remote_failure_note(struct flight *f, enum failure_reason reason, const char *message);
/* Forgets the failures of proxies that have been changed or deleted. */
void remote_health_review(struct registry *r);

/* --- how an upstream behaves at present; shared by the process --- */
enum { SILENCE_MS = 2000 };
void remote_silence_note(int64_t repo_id, const char *url, bool is_silent);
bool remote_is_silent(int64_t repo_id, const char *url);
/* The time until which upstream has asked for a pause (429); wall clock. */
void rate_limit_note(int64_t repo_id, int64_t until_ms);
int64_t rate_limit_until_ms(int64_t repo_id);
/* Counts the paths in a row that upstream has lacked. */
void absence_streak_note(int64_t repo_id, bool is_absent);
bool absence_streak_is_long(int64_t repo_id);

#endif
