/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to a new exception the pins that still keep its versions out of the index (pantera/registry/pins.h).
 * They are allowed only on request, because an attacker can put the payload into a pin. */
#include <string.h>

#include "api/policy/exceptions.h"
#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/packages/model.h"
#include "pantera/registry/pins.h"

struct allowed { /* in the request's memory */
    struct http_request *req;
    json_t *exception;
    const struct repo *repo; /* valid until control returns to the loop */
    const char *type;
    struct written subject;
};

static bool has_pins(const struct repo *repo)
{
    const struct format *format = repo ? format_find(repo->format) : NULL;

    return format && format->pins_find;
}

static struct written subject_read(const struct allowed *s, const char *type)
{
    struct written subject = package_split(&s->req->arena, type, json_get_text(s->exception, "subject"));

    if (json_string_at(s->exception, "version"))
        subject.versions = json_get_text(s->exception, "version");
    if (subject.versions &&
        range_read(&s->req->arena, type_rules(type), subject.versions, &subject.versions, NULL) != OK)
        subject.versions = NULL;
    return subject;
}

/* Only a proxy that knows the package is asked, because the name may be private. */
static void proxy_try(const char *name, const char *type, void *arg)
{
    struct allowed *s = arg;
    struct arena *a = &s->req->arena;
    struct registry *r = worker_of(s->req)->registry;
    const struct repo *repo = s->repo ? NULL : registry_repo(r, name);
    struct registry_stat stat;

    if (has_pins(repo) && may_repo(principal_of(s->req), name, REPO_READ) &&
        registry_stat(r, a, repo, package_model(type)->path(a, subject_read(s, type).name), &stat) == OK)
        s->repo = repo;
}

static void on_pins(struct http_request *req, struct waiting_pins found, void *arg)
{
    if (!req)
        return;
    const struct allowed *s = arg;
    json_t *pins = json_object_get(s->exception, "pins"), *seen = json_in(&req->arena, json_object());

    for (const struct waiting_pin *pin = found.list; pin < found.list + found.count; pin++) {
        const char *key = arena_printf(&req->arena, "%s %s", pin->package, pin->version);
        if (json_object_get(seen, key) ||
            (s->subject.versions && !range_contains(type_rules(s->type), s->subject.versions, pin->release)))
            continue;
        json_object_set_new(seen, key, json_true());
        json_array_append_new(pins, json_pack("{s:s, s:s, s:o}", "package", pin->package, "version",
                                              pin->version, "until", api_time(pin->until_ms)));
    }
    reply_done(req, 201, json_incref(s->exception));
}

void exception_reply(struct http_request *req, json_t *exception)
{
    struct allowed *s = arena_alloc(&req->arena, sizeof *s);
    const char *name = json_string_at(exception, "repo");
    /* A configuration document names the kind, and must not wait for upstreams. */
    bool is_for_builds = !json_object_get(req->call->body, "kind") &&
                         strcmp(json_get_text(exception, "kind"), EXCEPTION_ADVISORY) != 0;

    *s = (struct allowed){ .req = req, .exception = json_in(&req->arena, exception) };
    json_object_set_new(exception, "pins", json_null());
    if (is_for_builds && name)
        s->repo = registry_repo(worker_of(req)->registry, name);
    else if (is_for_builds)
        repository_each(worker_of(req)->reader, "-proxy", NULL, proxy_try, s);
    if (!has_pins(s->repo) || strpbrk(subject_read(s, s->repo->type).name, "*?")) {
        reply_done(req, 201, json_incref(exception));
        return;
    }
    json_object_set_new(exception, "pins", json_array());
    s->type = arena_strdup(&req->arena, s->repo->type);
    s->subject = subject_read(s, s->type);
    format_find(s->repo->format)->pins_find(req, s->repo, s->subject.name, on_pins, s);
}
