/* SPDX-License-Identifier: Apache-2.0 */
/* Serializes the cached metadata of a file (a "warm entry", warm.c). The same functions encode and decode, so
 * the two cannot disagree. A record leaves out the digests that the file lacks, and a URL that follows from
 * its path. */
#include "src/registry/read/warm_record.h"

#include <string.h>

struct record_cursor {
    char *at;
    size_t room; /* 0: the record has overflowed */
    bool writes;
};

static inline void bytes_move(struct record_cursor *c, void *member, size_t size)
{
    if (size >= c->room) {
        c->room = 0;
        return;
    }
    if (c->writes)
        memcpy(c->at, member, size);
    else
        memcpy(member, c->at, size);
    c->at += size;
    c->room -= size;
}
#define MEMBER_MOVE(c, member) bytes_move(c, &(member), sizeof(member))

static void text_move(struct record_cursor *c, const char **text)
{
    bool exists = *text != NULL;

    MEMBER_MOVE(c, exists);
    if (exists && !c->writes) {
        *text = c->at;
        c->at += strlen(*text) + 1;
    } else if (*text) {
        bytes_move(c, (char *)*text, strlen(*text) + 1);
    }
}

static void row_move(struct record_cursor *c, struct artifact_row *row)
{
    const char **const texts[] = { &row->content_type, &row->owner, &row->name,
                                   &row->version,      &row->store, &row->key };

    MEMBER_MOVE(c, row->size);
    MEMBER_MOVE(c, row->created_ms);
    MEMBER_MOVE(c, row->modified_ms);
    MEMBER_MOVE(c, row->hidden);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        text_move(c, texts[i]);
    MEMBER_MOVE(c, row->digests.kinds);
    MEMBER_MOVE(c, row->digests.sha256);
    if (row->digests.kinds & DIGEST_SHA1)
        MEMBER_MOVE(c, row->digests.sha1);
    if (row->digests.kinds & DIGEST_MD5)
        MEMBER_MOVE(c, row->digests.md5);
    if (row->digests.kinds & DIGEST_SHA512)
        MEMBER_MOVE(c, row->digests.sha512);
}

static void entry_move(struct record_cursor *c, struct warm_entry *e, bool *has_usual_url)
{
    MEMBER_MOVE(c, e->stamp);
    MEMBER_MOVE(c, e->judged_by);
    MEMBER_MOVE(c, e->allowed_stamp);
    MEMBER_MOVE(c, e->ripe_stamp);
    MEMBER_MOVE(c, e->downloaded);
    MEMBER_MOVE(c, e->modified_ms);
    MEMBER_MOVE(c, e->released_ms);
    MEMBER_MOVE(c, e->checked_ms);
    MEMBER_MOVE(c, e->fresh_until_ms);
    MEMBER_MOVE(c, e->inspected);
    MEMBER_MOVE(c, e->descriptor);
    MEMBER_MOVE(c, e->trail.count);
    if (e->trail.count) {
        MEMBER_MOVE(c, e->trail);
        MEMBER_MOVE(c, e->confirmed_ms);
    }
    row_move(c, &e->row);
    MEMBER_MOVE(c, e->has_tail);
    if (e->has_tail)
        MEMBER_MOVE(c, e->revision);
    text_move(c, &e->link);
    text_move(c, &e->accept);
    text_move(c, &e->remote);
    MEMBER_MOVE(c, *has_usual_url);
    if (!*has_usual_url)
        text_move(c, &e->url);
}

size_t record_write(struct warm_entry *e, char ret[RECORD_MAX])
{
    struct record_cursor c = { .at = ret, .room = RECORD_MAX, .writes = true };
    size_t length = e->remote ? strlen(e->remote) : 0;
    bool has_usual_url = e->remote && e->url && strncmp(e->url, e->remote, length) == 0 &&
                         e->url[length] == '/' && strcmp(e->url + length + 1, e->path) == 0;

    entry_move(&c, e, &has_usual_url);
    return c.room ? (size_t)(c.at - ret) : 0;
}

void record_read(char record[RECORD_MAX], struct arena *a, struct warm_entry *e)
{
    struct record_cursor c = { .at = record, .room = RECORD_MAX };
    bool has_usual_url = false;

    entry_move(&c, e, &has_usual_url);
    if (has_usual_url)
        e->url = arena_printf(a, "%s/%s", e->remote, e->path);
}
