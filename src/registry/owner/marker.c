/* SPDX-License-Identifier: Apache-2.0 */
/* Formats and parses the names of ownership markers: the objects by which a cluster announces that it uses a
 * storage (ADR 0028). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "pantera/registry/owner.h"

static const char subject_letters[] = {
    [CLAIM_ARTIFACTS] = 'a', [CLAIM_BACKUPS] = 'b', [CLAIM_PREDECESSOR] = 'b'
};

enum marker_kind { MARKER_OF_SHIPPER, MARKER_OF_COPY, MARKER_WITHOUT_LOG };

static int marker_kind(const struct marker *m)
{
    if (m->is_of_copy)
        return MARKER_OF_COPY;
    return m->ships_no_log ? MARKER_WITHOUT_LOG : MARKER_OF_SHIPPER;
}

void marker_name_new(const struct marker *m, char ret[MARKER_NAME_SIZE])
{
    int length = snprintf(ret, MARKER_NAME_SIZE, "%012" PRIx64 "-%s-%s-%06" PRIx64 "-%d-%x-%08" PRIx32,
                          (uint64_t)m->time_ms, m->claim, m->cluster, (uint64_t)m->epoch, marker_kind(m),
                          m->interval_s, (uint32_t)random_u64());

    check(length < MARKER_NAME_SIZE);
}

bool marker_read(const char *name, struct marker *ret)
{
    char time[13], epoch[7], kind[2], interval[2];

    if (sscanf(name, "%12[0-9a-f]-%11[0-9a-f]-%8[0-9a-f]-%6[0-9a-f]-%1[0-2]-%1[1-9a-f]-", time, ret->claim,
               ret->cluster, epoch, kind, interval) != 6)
        return false;
    ret->time_ms = strtoll(time, NULL, 16);
    ret->epoch = strtoll(epoch, NULL, 16);
    ret->is_of_copy = strtol(kind, NULL, 16) == MARKER_OF_COPY;
    ret->ships_no_log = strtol(kind, NULL, 16) == MARKER_WITHOUT_LOG;
    ret->interval_s = (unsigned)strtoul(interval, NULL, 16);
    return true;
}

bool marker_follows_save(const struct storage_claim *claim, const char *name)
{
    struct marker m;

    return marker_read(name, &m) && m.time_ms >= claim->alias_updated_ms;
}

enum claim_subject marker_subject(const struct marker *m)
{
    return *m->claim == subject_letters[CLAIM_BACKUPS] ? CLAIM_BACKUPS : CLAIM_ARTIFACTS;
}

/* One renewal may fail, and an election may delay the next one. */
unsigned marker_silence_ms(unsigned interval_s)
{
    return (2 * interval_s + 2) * 1000;
}

/* Every copy of the metadata inherits the time at which a storage was created, also from earlier releases.
 * Unrelated clusters differ in it. */
void claim_id(const struct storage_claim *claim, const char *cluster, char ret[CLAIM_ID_SIZE])
{
    unsigned char digest[32];
    char text[320];

    if (claim->subject == CLAIM_PREDECESSOR)
        cluster = claim->predecessor;
    if (claim->subject == CLAIM_ARTIFACTS)
        snprintf(text, sizeof text, "%" PRId64 " %s", claim->alias_created_ms, claim->store);
    else
        snprintf(text, sizeof text, "%" PRId64 " %.8s %s", claim->alias_created_ms, cluster, claim->store);
    sha256(text, strlen(text), digest);
    ret[0] = subject_letters[claim->subject];
    hex_encode(digest, (CLAIM_ID_SIZE - 2) / 2, ret + 1);
}
