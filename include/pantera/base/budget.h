/* SPDX-License-Identifier: Apache-2.0 */
/* Limits the memory and the processor time for reading an upload or an upstream's answer.
 * What:      a budget belongs to the calling thread and grows with the size of the input. Arenas and JSON
 *            values count against it by themselves. Parsers, and loops over the entries of foreign
 *            documents, ask budget_spent and stop early; budget_end then refuses their incomplete result.
 *            If the thread has a claim (claim.h), budget_spent extends it, and may wait for that.
 * Not here:  buffers, which have limits of their own (buf.h); limits of archives (archive.h).
 * Threads:   any. Begin and end a budget in the same function.
 * Limits:    memory: 64 MiB and 32 times the input, at most 768 MiB or half of the node's memory. Processor
 *            time: half a second, and half a second per MiB, at most 30 s for one file. docs/guide/limits.md
 *            repeats these numbers.
 *
 *     budget_begin(size);
 *     while (!budget_spent() && next_entry(...))
 *         ...
 *     e = budget_end(e, "the index", why); */
#ifndef PANTERA_BUDGET_H
#define PANTERA_BUDGET_H

#include <stddef.h>

#include "pantera/base/err.h"

/* If the thread already has a budget, the work becomes a part of that one and adds nothing to it. So a parser
 * can begin a budget without knowing who calls it. */
void budget_begin(size_t input_bytes);
/* The same for a request's body on an event loop. It claims its memory without waiting. */
void budget_begin_on_loop(size_t input_bytes);
/* The same on a thread that has no claim and may block, such as that of a retention run. */
void budget_begin_waiting(size_t input_bytes);
/* The same for a parser that reports every failure as invalid input. Unless its caller has a budget, it goes
 * on when the node has no memory, because a stored document must not look damaged then. */
void budget_begin_for_json(size_t input_bytes);
/* Returns `e`, or an error if budget_spent has stopped any of the work: TOO_BIG, or UNAVAILABLE if the node
 * has no memory for it now. `what` names the input in `why`. */
MUST_USE enum err budget_end(enum err e, const char *what, struct why *why);
/* Adds memory and time for a further file of the input. */
void budget_add_input(size_t bytes);
/* Adds time for the text that a compressed file has turned into. It adds no memory, because a sender could
 * then get hundreds of MiB for a few KiB. */
void budget_add_unpacked(size_t bytes);

/* True: stop the work. Cheap enough for every entry. False if the thread has no budget. */
bool budget_spent(void);
/* The same as an error. */
MUST_USE enum err budget_check(const char *what, struct why *why);

/* True if half of the memory or of the time is used. Optional work stops then, and budget_end refuses nothing
 * for that. It makes a system call. */
bool budget_half_spent(void);

/* The processor time that the thread's budget allows so far; 0: there is no budget. Safe in a signal
 * handler. */
unsigned budget_time_ms(void);

/* What arenas and JSON values have taken since the thread's budget began. */
size_t budget_memory_used(void);

/* For allocators: `bytes` were allocated, or freed. */
void budget_take(size_t bytes);
void budget_return(size_t bytes);
/* For buffers: one has grown to `bytes`. The largest counts for the claim, but not for the budget. */
void budget_note_buffer(size_t bytes);
/* For allocators: the system has no memory. True: the budget is spent, so its work will fail. False: the
 * thread has no budget. */
bool budget_out_of_memory(void);

#endif
