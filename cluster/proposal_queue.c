/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the operations of the leader's next batch.
 *
 * A background operation is one step of long work, and uses a whole budget. It gets a batch of its own, when
 * no other write waits or when the others have had the writer for as long as the last step took. So long work
 * neither starves nor takes more than half of the writer's time from users.
 *
 * A commit that stores files rewrites about twenty pages of the replica, and only a few more for each further
 * file. So when several clients upload at once, the next batch waits for as many operations as were under way
 * at the last commit, but only until GATHER_MS after it. One client alone never waits, and any operation
 * without OP_MAY_GATHER starts the batch at once. */
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/meta/batch.h"
#include "pantera/meta/upgrade.h"

enum { GATHER_MS = 5, GATHER_ENOUGH = 16 };

static void on_gathered(uv_timer_t *timer)
{
    container_of(timer, struct cluster, gathering)->crowd = 0;
}

void proposal_queue_gather(struct cluster *c, unsigned committed)
{
    c->crowd = committed + c->queued;
    if (c->crowd > 1 && !c->stopping)
        uv_timer_start(&c->gathering, on_gathered, GATHER_MS, 0);
}

static bool is_gathering(const struct cluster *c)
{
    if (c->queued >= c->crowd || c->queued >= GATHER_ENOUGH)
        return false;
    for (const struct proposal *p = c->queue; p; p = p->next)
        if (!(p->flags & OP_MAY_GATHER))
            return false;
    return true;
}

void proposal_queue_return(struct cluster *c, struct proposal *p)
{
    p->next = c->queue;
    c->queue = p;
    if (!p->next)
        c->queue_tail = &p->next;
    c->queued++;
}

/* Removes the oldest operations of one kind, and returns their number. */
static unsigned take_kind(struct cluster *c, bool background, unsigned count_max, struct proposal **ret)
{
    struct proposal **link = &c->queue;
    unsigned count = 0;

    while (*link && count < count_max) {
        struct proposal *p = *link;
        bool is_background = p->flags & OP_BACKGROUND;
        if (is_background != background) {
            link = &p->next;
            continue;
        }
        *link = p->next;
        ret[count++] = p;
    }
    if (!*link)
        c->queue_tail = link;
    c->queued -= count;
    return count;
}

static struct proposal *take_at(struct cluster *c, struct proposal **link)
{
    struct proposal *p = *link;

    *link = p->next;
    if (!*link)
        c->queue_tail = link;
    c->queued--;
    return p;
}

/* Below the floor, all other operations wait (floor.c). */
static unsigned take_rewrite(struct cluster *c, struct proposal **ret)
{
    for (struct proposal **link = &c->queue; *link; link = &(*link)->next)
        if (strcmp((*link)->op, REWRITE_OP) == 0) {
            *ret = take_at(c, link);
            return 1;
        }
    return 0;
}

unsigned proposal_queue_take(struct cluster *c, struct proposal *ret[MOST_BATCH_OPS])
{
    if (c->replica.is_below_floor)
        return take_rewrite(c, ret);
    if (is_gathering(c))
        return 0;
    if (clock_mono_us() >= c->background_at_us && take_kind(c, true, 1, ret) > 0)
        return 1;
    unsigned count = take_kind(c, false, MOST_BATCH_OPS, ret);
    return count > 0 ? count : take_kind(c, true, 1, ret);
}

struct proposal *proposal_queue_withdraw(struct cluster *c, uint64_t attempt_id)
{
    for (struct proposal **link = &c->queue; *link; link = &(*link)->next)
        if ((*link)->attempt_id == attempt_id && forward_is_remote(*link))
            return take_at(c, link);
    return NULL;
}
