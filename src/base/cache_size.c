/* SPDX-License-Identifier: Apache-2.0 */
/* Scales the limits of the caches in memory. */
#include "pantera/base/cache_size.h"

#include "pantera/base/err.h"

static unsigned configured_percent = 100;

void cache_size_configure(unsigned percent)
{
    check(percent <= 100); /* the tables have no room for more */
    configured_percent = percent;
}

uint64_t cache_limit(uint64_t full)
{
    uint64_t limit = full * configured_percent / 100;

    return limit > 0 ? limit : 1;
}

unsigned cache_ways(unsigned ways)
{
    return configured_percent > 0 ? ways : 1;
}
