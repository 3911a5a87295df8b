/* SPDX-License-Identifier: Apache-2.0 */
/* The usage text of panterad. */
#include "src/usage.h"

#include <string.h>

#include "pantera/config.h"

int usage_print(FILE *to)
{
    (void)fputs("usage: panterad [-f pantera.yml] [--recover [--replace-keys] | --print-cluster-key |\n"
                "                                  --reset-admin [NAME] | --restore]\n"
                "\n"
                "Runs one node in the foreground. Without -f, it reads ./pantera.yml if that exists.\n"
                "PANTERA_* environment variables override the file.\n"
                "\n"
                "  --allow-client-registries  Allow upstream connections to the registries configured in\n"
                "                             this machine's package clients.\n"
                "  --recover                  Run as a single node after permanently losing the other nodes\n"
                "                             (see docs/operate/recovery.md).\n"
                "  --replace-keys             With --recover: also replace the key that signs tokens.\n"
                "  --restore                  Restore a stopped single node's damaged database from its\n"
                "                             continuous backup. The old files are kept.\n"
                "  --print-cluster-key        Print cluster.key, which you need to restore a backup.\n"
                "  --reset-admin [NAME]       Print a new password for an administrator, and remove that\n"
                "                             user's second factor, sessions and tokens.\n"
                "  --new-cluster-key          Print a random key for meta.secrets.key_file.\n"
                "  --manual PAGE              Print the man page pantera.1, panterad.8 or pantera.yml.5.\n"
                "  --version, --help\n"
                "\n"
                "You can use --recover, --print-cluster-key and --reset-admin while the node is running.\n",
                to);
    return to == stderr ? 2 : 0;
}

int usage_refuse(const char *option)
{
    char variable[CONFIG_VARIABLE_BYTES];
    int code = usage_print(stderr);
    if (config_variable_for_option(option, variable))
        (void)fprintf(stderr, "panterad: unknown option %.*s. Set %s, or use pantera.yml\n",
                      (int)strcspn(option, "="), option, variable);
    return code;
}
