/* SPDX-License-Identifier: Apache-2.0 */
/* The usage text of panterad. Both functions return the exit code. */
#ifndef SRC_USAGE_H
#define SRC_USAGE_H

#include <stdio.h>

int usage_print(FILE *to);
/* For an unknown option. Newcomers try settings as options, so it names the variable for one like --port. */
int usage_refuse(const char *option);

#endif
