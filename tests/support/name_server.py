# SPDX-License-Identifier: Apache-2.0
"""A library that answers for names in .test inside a node, so that they never reach a real resolver."""

import subprocess

from pantera import Node

SOURCE = r"""
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **ret)
{
    if (name && strstr(name, ".test")) {
        FILE *log = fopen(FOLDER "/asked", "ae");
        fprintf(log, "%s\n", name);
        fclose(log);
        while (access(FOLDER "/silent", F_OK) == 0)
            usleep(50000);
        if (strstr(name, "unknown"))
            return EAI_NONAME;
        name = "127.0.0.1";
    }
    return ((__typeof__(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))(name, port, hints, ret);
}
"""


class NameServer:
    """Every name is 127.0.0.1, unless it contains "unknown". Lookups hang while the file `silent` exists."""

    def __init__(self, folder):
        self.silent, self.log, library = folder / "silent", folder / "asked", folder / "names.so"
        self.log.touch()
        command = ["cc", "-D_GNU_SOURCE", f'-DFOLDER="{folder}"', "-shared", "-fPIC", "-xc", "-"]
        subprocess.run([*command, "-o", library], input=SOURCE, text=True, check=True)
        self.env = {"LD_PRELOAD": f"{Node.common_env['LD_PRELOAD']} {library}", "no_proxy": "*"}

    def asked(self):
        return self.log.read_text().split()
