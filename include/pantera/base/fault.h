/* SPDX-License-Identifier: Apache-2.0 */
/* Named places in the code where a test can cause an error.
 * Tests set faults with fault_set or with PANTERA_FAULTS="blob.fsync=EIO:2,...", which makes the
 * second call fail (":2+": the second and all later calls). Without faults, a place costs one load.
 *
 *     if (fault("blob.fsync")) ... */
#ifndef PANTERA_FAULT_H
#define PANTERA_FAULT_H

#include <stdbool.h>

extern bool faults_armed;
void fault_init(void); /* reads PANTERA_FAULTS */
void fault_set(const char *name, int errno_value, int nth, bool sticky);
void fault_clear(void);
int fault_check(const char *name); /* an errno, or 0 */
#define fault(name)                                                                                          \
    (__builtin_expect(__atomic_load_n(&faults_armed, __ATOMIC_RELAXED), 0) ? fault_check(name) : 0)

#endif
