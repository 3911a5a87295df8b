/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the stored forms of an index (forms.h). */
#include "src/registry/index/forms.h"

#include "pantera/base/gen.h"
#include "src/registry/proxy/path_record.h"

bool form_next(struct arena *a, struct document *form)
{
    struct document next;

    if (!form->kind->instead || !form->kind->instead(form, a, &next))
        return false;
    *form = next;
    return true;
}

/* When the stored form last changed. 0: it is not stored. */
static int64_t changed_ms(struct registry *r, int64_t proxy_id, const struct document *form)
{
    struct warm_entry *entry;

    if (entry_get(r, proxy_id, form->path, &entry) != OK)
        return 0;
    int64_t modified_ms = entry->row.modified_ms;
    warm_release(entry);
    return modified_ms;
}

bool form_find_newer(struct registry *r, struct arena *a, int64_t proxy_id, const struct document *d,
                     struct document *ret)
{
    int64_t newest_ms = d->package || !d->kind->instead ? 0 : changed_ms(r, proxy_id, d);
    bool found = false;

    for (struct document form = *d; newest_ms && form_next(a, &form);) {
        int64_t form_ms = changed_ms(r, proxy_id, &form);
        if (form_ms > newest_ms) {
            newest_ms = form_ms;
            *ret = form;
            found = true;
        }
    }
    return found;
}

void forms_doubt_outdated(struct registry *r, struct arena *a, int64_t proxy_id, const struct document *d)
{
    struct document form = *d, newer;

    do {
        if (form_find_newer(r, a, proxy_id, &form, &newer))
            path_doubt(proxy_id, form.path, changed_ms(r, proxy_id, &newer));
    } while (!d->package && form_next(a, &form));
}

void forms_add_to_trail(struct arena *a, int64_t proxy_id, const struct document *d,
                        struct index_trail *trail)
{
    for (struct document form = *d; !d->package && trail->count < LOCATE_DEPTH && form_next(a, &form);) {
        trail->hashes[trail->count] = gen_artifact_hash(proxy_id, form.path);
        trail->stamps[trail->count] = gen_get(GEN_ARTIFACT, trail->hashes[trail->count]);
        trail->count++;
    }
}
