/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the workloads that a search has found, or those of one agent: pantera/meta/fleet/workload.h. */
#include "pantera/base/json.h"
#include "storage/meta/fleet/internal.h"

const char *workload_title(struct arena *a, const struct inventory_entry *entry)
{
    return arena_printf(a, "%s %s%s%s", entry->kind, entry->namespace, *entry->namespace ? "/" : "",
                        entry->name);
}

#define SELECT_WORKLOADS(running)                                                                            \
    "SELECT i.id, a.uuid, a.hostname, w.namespace, w.kind, w.name, i.reference, i.digest, " running          \
    " AS is_running "

/* Reads SELECT_WORKLOADS, and ends the statement. */
static void page_read(struct sql *q, const json_t *matches, const struct workload_page *page)
{
    enum { IMAGE_ID, UUID, HOSTNAME, NAMESPACE, KIND, NAME, REFERENCE, DIGEST, RUNNING };

    while (sql_row(q)) {
        const json_t *label = json_array_get(json_object_get(matches, sql_str(q, IMAGE_ID, NULL)), 1);
        const struct workload workload = { .agent_uuid = sql_str(q, UUID, NULL),
                                           .hostname = sql_str(q, HOSTNAME, NULL),
                                           .entry = { .namespace = sql_str(q, NAMESPACE, NULL),
                                                      .kind = sql_str(q, KIND, NULL),
                                                      .name = sql_str(q, NAME, NULL),
                                                      .image = sql_str(q, REFERENCE, NULL),
                                                      .digest = sql_str(q, DIGEST, NULL),
                                                      .is_running = sql_int(q, RUNNING) != 0 },
                                           .label = json_is_null(label) ? NULL : label };
        page->each(&workload, page->arg);
    }
    sql_end(q);
}

/* ?1 is {id of the image: it is the same build}. */
#define OF_MATCHES                                                                                           \
    "FROM json_each(?1) m CROSS JOIN workload_image i ON i.id = CAST(m.key AS INTEGER) "                     \
    "CROSS JOIN workload w ON w.image_id = i.id "                                                            \
    "CROSS JOIN agent a ON a.id = w.agent_id AND a.uuid NOT NULL "

static const char *matches_text(const struct workload_search *s)
{
    json_t *flags = json_object(), *match;
    const char *id;

    json_object_foreach (s->matches, id, match)
        json_object_set(flags, id, json_array_get(match, 0));
    return json_text(s->arena, flags);
}

struct workload_totals workload_search_list(struct workload_search *s, const struct workload_page *page)
{
    struct workload_totals totals = { 0 };

    if (json_object_size(s->matches) == 0)
        return totals;
    const char *matches = matches_text(s);
    struct sql *q = sql_query(
        s->reader, "SELECT count(*), sum(w.running AND m.value), count(DISTINCT a.id) " OF_MATCHES, matches);
    if (sql_row(q))
        totals = (struct workload_totals){ sql_int(q, 0), sql_int(q, 1), sql_int(q, 2) };
    sql_end(q);
    q = sql_query(s->reader,
                  SELECT_WORKLOADS("w.running AND m.value") OF_MATCHES
                  "ORDER BY is_running DESC, a.hostname, w.namespace, w.name, w.kind, i.id "
                  "LIMIT ?2 OFFSET ?3",
                  matches, page->limit, page->offset);
    page_read(q, s->matches, page);
    return totals;
}

void search_sample(struct workload_search *s, const struct workload_page *page)
{
    if (json_object_size(s->matches) == 0)
        return;
    struct sql *q = sql_query(s->reader, SELECT_WORKLOADS("w.running AND m.value") OF_MATCHES "LIMIT ?2",
                              matches_text(s), page->limit);
    page_read(q, s->matches, page);
}

struct former_use search_former_use(struct workload_search *s)
{
    struct former_use use = { 0 };

    if (json_object_size(s->matches) == 0)
        return use;
    struct sql *q = sql_query(s->reader,
                              "SELECT f.workload, a.hostname, f.kept_until_ms FROM json_each(?) m "
                              "CROSS JOIN former_use f ON f.image_id = CAST(m.key AS INTEGER) "
                              "CROSS JOIN agent a ON a.id = f.agent_id AND a.uuid NOT NULL "
                              "ORDER BY f.kept_until_ms DESC LIMIT 1",
                              matches_text(s));
    if (sql_row(q))
        use = (struct former_use){ sql_str(q, 0, s->arena), sql_str(q, 1, s->arena), sql_int(q, 2) };
    sql_end(q);
    return use;
}

#define OF_AGENT                                                                                             \
    "FROM agent a CROSS JOIN workload w ON w.agent_id = a.id CROSS JOIN workload_image i "                   \
    "ON i.id = w.image_id WHERE a.id = ?1 "                                                                  \
    "AND instr(lower(w.namespace || '/' || w.name || ' ' || i.reference || ' ' || i.digest), lower(?2)) "

int64_t workloads_of_agent(struct meta_reader *r, int64_t agent_id, const char *text,
                           const struct workload_page *page)
{
    struct sql *q = sql_query(r, "SELECT count(*) " OF_AGENT "AND a.uuid NOT NULL", agent_id, text);

    int64_t total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = sql_query(r,
                  SELECT_WORKLOADS("w.running") OF_AGENT
                  "AND a.uuid NOT NULL ORDER BY w.namespace, w.kind, w.name, w.image_id LIMIT ?3 OFFSET ?4",
                  agent_id, text, page->limit, page->offset);
    page_read(q, NULL, page);
    return total;
}

const char *agent_without_digests(struct meta_reader *r, struct arena *a)
{
    return sql_text(r, a,
                    "SELECT a.hostname FROM workload_image i CROSS JOIN workload w ON w.image_id = i.id "
                    "CROSS JOIN agent a ON a.id = w.agent_id WHERE i.digest = '' "
                    "AND i.pinned_digest = '' AND w.running AND a.uuid NOT NULL LIMIT 1");
}
