/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the name of a new repository against the rules of its format. */
#include "pantera/base/typed.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"

enum err repo_name_check_for(const char *type, const char *name, struct why *why)
{
    char better[40];
    enum err e = repo_name_check(name, why);
    if (e || type_can_have_name(type, name))
        return e;
    repo_name_suggest(name, better, sizeof better);
    return fail_input(why, name,
                      "a %.40s repository cannot be named '%.60s'; use lowercase letters and digits "
                      "separated by '-', for example '%s'",
                      type, name, type_can_have_name(type, better) ? better : "my-repo");
}
