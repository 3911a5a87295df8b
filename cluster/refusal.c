/* SPDX-License-Identifier: Apache-2.0 */
/* A node that rejects a peer sends it the reason, and both nodes log it. The reason does not name its sender,
 * so the rejected node logs it only once, even if all members send it. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"

#define REPEAT_US (3600 * 1000000ULL)
enum { STILL_REFUSED_US = 5000000 };

/* Both sides try again several times a second, so the same text is logged only once an hour. Strangers could
 * cause many different texts, so there is a limit of MOST_COMPLAINTS an hour. */
void complain(struct cluster *c, enum log_level level, const char *text)
{
    uint64_t now = clock_mono_us();
    struct complaint *free_one = NULL;
    for (unsigned i = 0; i < MOST_COMPLAINTS; i++) {
        struct complaint *old = &c->complaints[i];
        if (old->until_us <= now)
            free_one = old;
        else if (strcmp(old->text, text) == 0)
            return;
    }
    if (!free_one)
        return;
    free_one->until_us = now + REPEAT_US;
    snprintf(free_one->text, sizeof free_one->text, "%s", text);
    log_write(level, "cluster", "%s", text);
}

bool refuse_peer(struct cluster *c, struct peer *p, enum log_level level, const char *fmt, ...)
{
    va_list arguments;

    va_start(arguments, fmt);
    vsnprintf(p->refusal, sizeof p->refusal, fmt, arguments);
    va_end(arguments);
    complain(c, level, p->refusal);
    return false;
}

void refusal_write(const struct peer *p, struct buf *b)
{
    buf_blob(b, p->refusal, strlen(p->refusal));
}

void refusal_send(struct cluster *c, const struct peer *p)
{
    struct buf b;

    buf_init(&b, COMPLAINT_BYTES);
    refusal_write(p, &b);
    peer_send(c, p->id, FRAME_REFUSAL, &b);
    buf_free(&b);
}

bool refusal_received(struct cluster *c, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    size_t length;
    const char *reason = cursor_blob(&at, &length);

    if (at.bad)
        return false;
    if (length >= REFUSAL_BYTES || !utf8_valid(reason, length))
        return true;
    snprintf(c->refused.text, sizeof c->refused.text, "another node rejects this one: %.*s", (int)length,
             reason);
    c->refused.until_us = clock_mono_us() + STILL_REFUSED_US;
    complain(c, LOG_WARN, c->refused.text);
    return true;
}

const char *refusal_current(const struct cluster *c)
{
    return clock_mono_us() < c->refused.until_us ? c->refused.text : NULL;
}

const char *refusal_between_members(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (*p->refusal && p->up && !p->greeted && c->running && node_is_member(c, p->id, NULL))
            return p->refusal;
    return refusal_current(c);
}
