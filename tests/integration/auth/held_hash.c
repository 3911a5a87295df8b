/* SPDX-License-Identifier: Apache-2.0 */
/* A library that test_login_race.py preloads to hold one check of a password. If the node's working folder
 * has the file "hold", the next check renames it to "held", and waits until the test deletes it. */
#include <argon2.h>
#include <stdio.h>
#include <unistd.h>

int argon2id_verify(const char *encoded, const void *pwd, const size_t pwdlen)
{
    if (rename("hold", "held") == 0)
        while (access("held", F_OK) == 0)
            usleep(1000);
    return argon2_verify(encoded, pwd, pwdlen, Argon2_id);
}
