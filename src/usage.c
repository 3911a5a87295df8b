/* SPDX-License-Identifier: Apache-2.0 */
/* The usage text of panterad. */
#include "src/usage.h"

#include <string.h>

#include "pantera/config.h"

int usage_print(FILE *to)
{
    (void)fputs(
        "usage: panterad [-f pantera.yml] [--recover [--replace-keys] | --print-cluster-key |\n"
        "                                  --reset-admin [NAME]]\n"
        "  Runs one node in the foreground. Without -f: ./pantera.yml, else defaults and PANTERA_*.\n"
        "  --allow-client-registries: allows this machine's package clients' registries as upstreams.\n"
        "  --recover: the other members of the cluster are lost for good; this node, which may run,\n"
        "  goes on alone (docs/operate/recovery.md). --replace-keys: with a new key for tokens.\n"
        "  --print-cluster-key: prints the file cluster.key, which a restore needs; the node may run.\n"
        "  --reset-admin: prints a new password for an administrator, and removes that user's second\n"
        "  factor, sessions and tokens; the node may run.\n"
        "  --new-cluster-key: prints a random key, as a line for meta.secrets.key_file.\n"
        "  --manual PAGE: prints pantera.1, panterad.8 or pantera.yml.5 for man(1). --version, --help\n",
        to);
    return to == stderr ? 2 : 0;
}

int usage_refuse(const char *option)
{
    char variable[CONFIG_VARIABLE_BYTES];
    int code = usage_print(stderr);
    if (config_variable_for_option(option, variable))
        (void)fprintf(stderr, "panterad: there is no option %.*s. Set %s, or use pantera.yml\n",
                      (int)strcspn(option, "="), option, variable);
    return code;
}
