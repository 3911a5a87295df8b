/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the followers of a flight the facts for their headers, before the bytes are here. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/registry/proxy/flying.h"

struct shown_head {
    int64_t length;
    const struct digest_values *wanted;
};

static void change_head(struct flight *f, void *arg)
{
    const struct shown_head *head = arg;

    f->view.length = head->length;
    f->view.has_digest = head->wanted->kinds != 0;
    f->view.has_sha256 = head->wanted->kinds & DIGEST_SHA256;
    memcpy(f->view.sha256, head->wanted->sha256, sizeof f->view.sha256);
    *f->view.sha1 = '\0';
    if (f->facts.digests.kinds & DIGEST_SHA1 && !f->view.has_sha256) /* An accepted SHA-256 overrules it. */
        hex_encode(f->facts.digests.sha1, sizeof f->facts.digests.sha1, f->view.sha1);
    f->view.content_type = f->content_type;
    f->view.remote_url = f->remote_url;
    f->view.final_url = f->final_url;
    f->view.link = f->link;
    f->view.accept = f->accept;
    f->view.answered = true;
    f->view.modified_ms = 0;
    if (f->last_modified)
        (void)clock_parse_http_date(f->last_modified, &f->view.modified_ms);
}

void flight_show_head(struct flight *f, int64_t length, const struct digest_values *wanted)
{
    flight_changed(f, change_head, &(struct shown_head){ length, wanted });
}
