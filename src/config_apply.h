/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the modules the settings that only they can check. For main.c. */
#ifndef CONFIG_APPLY_H
#define CONFIG_APPLY_H

#include "pantera/config.h"

/* False: a setting is wrong, and the error was printed. */
bool config_apply(const struct config *config);

#endif
