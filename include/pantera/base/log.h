/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the log to standard output, one JSON object for each line.
 * Threads: any. Lines never mix. After log_start no caller waits for the output.
 * Secrets: never log a password, a token or a key.
 *
 *     log_info("cluster", "became leader of term %llu", term);
 *     log_event(LOG_INFO, "http.access", "method", "s", m, "status", "i", 200, NULL); */
#ifndef PANTERA_LOG_H
#define PANTERA_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR };

void log_init(enum log_level least, int node_id);
void log_set_level(enum log_level least);
bool log_level_parse(const char *text, enum log_level *ret_level);
bool log_enabled(enum log_level level);
void log_write(enum log_level level, const char *logger, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* A line with fields: triples of name, kind and value, then NULL. Kinds: "s" const char * (a
 * NULL field is left out), "i" int, "l" long long, "d" double. */
void log_event(enum log_level level, const char *logger, const char *message, ...);
/* Writes a line that is already JSON and ends in a newline; at most 4096 bytes. */
void log_raw(const char *line, size_t length);
/* Writes text for people to standard error: the addresses and the first password at a start. End
 * it with a newline. */
void log_say(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Starts the thread that writes the lines. If the reader of the output is slow, at most 1 MiB
 * waits; further lines are dropped and counted. Before log_start each caller writes its lines
 * itself. Call it once in a process. */
void log_start(void);
/* Waits until all lines so far are written, but at most `most_ms`. Call it before the process
 * ends. */
void log_flush(unsigned most_ms);
uint64_t log_dropped(void); /* number of dropped lines since the start */
/* For log rotation: if standard output was a file at log_start, opens its path again, and uses
 * the new file for standard error too if both were the same. On failure the log continues in the
 * old file. */
enum err log_reopen(struct why *why);
/* Logs why the process cannot continue, and ends it at once with _exit(70). The supervisor
 * starts it again. */
void log_fatal(const char *logger, const char *fmt, ...) PRINTF_LIKE(2, 3) __attribute__((noreturn));

#define log_debug(logger, ...)                                                                               \
    do {                                                                                                     \
        if (log_enabled(LOG_DEBUG))                                                                          \
            log_write(LOG_DEBUG, logger, __VA_ARGS__);                                                       \
    } while (0)
#define log_info(logger, ...) log_write(LOG_INFO, logger, __VA_ARGS__)
#define log_warn(logger, ...) log_write(LOG_WARN, logger, __VA_ARGS__)
#define log_error(logger, ...) log_write(LOG_ERROR, logger, __VA_ARGS__)

#endif
