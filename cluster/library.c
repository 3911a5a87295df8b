/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the libraft that was loaded is the one that the program was built for. The guard (guard.h)
 * corrects the defects of exactly that version and reads its structures. Several versions share one soname,
 * so the dynamic linker notices nothing. */
#include <dlfcn.h>
#include <raft.h>
#include <raft/uv.h>

#include "pantera/cluster.h"

#ifdef RAFT_VERSION_NUMBER

/* raft.h declares this function, but the shared library of 0.22.1 does not export it. */
#pragma weak raft_version_number

/* Refuses a library that lacks functions of 0.22.1. Versions with the same functions look alike. */
static enum err library_functions_check(struct why *why)
{
    static const char *const names[] = { "raft_step", "raft_set_capacity_threshold",
                                         "raft_set_max_inflight_entries", "raft_uv_set_disk_retry" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!dlsym(RTLD_DEFAULT, names[i]))
            return fail(why, ERR_UNAVAILABLE,
                        "this program requires libraft 0.22.1, but a different version is installed, which "
                        "could cause data loss. Install the required version, or use the portable archive");
    return OK;
}

enum err cluster_check_library(struct why *why)
{
    if (!raft_version_number)
        return library_functions_check(why);
    int found = raft_version_number();

    if (found == RAFT_VERSION_NUMBER)
        return OK;
    return fail(why, ERR_UNAVAILABLE,
                "this program requires libraft %d.%d.%d, but %d.%d.%d is installed, which could cause data "
                "loss. Install the required version, or use the portable archive",
                RAFT_VERSION_MAJOR, RAFT_VERSION_MINOR, RAFT_VERSION_RELEASE, found / 10000,
                found / 100 % 100, found % 100);
}

#else

/* Version 0.15.0 added the method async_work. */
static bool is_before_0_15(void)
{
    struct raft_uv_transport transport = { 0 };
    struct raft_io io = { 0 };
    uv_loop_t unused_loop = { 0 };

    if (raft_uv_init(&io, &unused_loop, ".", &transport))
        return true;
    bool older = io.async_work == NULL;
    raft_uv_close(&io);
    return older;
}

/* These versions cannot tell their number. Version 0.16.0 added raft_heap_get. */
enum err cluster_check_library(struct why *why)
{
    const char *found = dlsym(RTLD_DEFAULT, "raft_heap_get") ? "a newer"
                        : is_before_0_15()                   ? "an older"
                                                             : NULL;

    if (!found)
        return OK;
    return fail(why, ERR_UNAVAILABLE,
                "this program requires libraft 0.15.0, but %s version is installed, which could cause data "
                "loss. Install the required version, or use the portable archive",
                found);
}

#endif
