/* SPDX-License-Identifier: Apache-2.0 */
/* A job is a CronJob, whose record has the settings, and a Secret with its environment. A job without a
 * schedule is a suspended CronJob. Its runs are the Jobs of that CronJob (runs.c). */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/text.h"

#define LABEL_BLOCKED "pantera/blocked"
#define UNUSED_SCHEDULE "0 0 1 1 *" /* a suspended CronJob needs one too */
enum { RETRIES_MAX = 100, RUNS_KEPT = 10, SCHEDULE_FIELDS = 5 };
/* Without a limit, Kubernetes would catch up on the times that a new schedule has in the past. */
enum { LATE_START_SECONDS = 300 };

/* --- the settings --- */

/* Denia's schedules begin with the second, and number the days of the week from 1 for Sunday. Kubernetes
 * checks the rest. */
static const char *schedule_translate(struct flow *f, const char *schedule)
{
    const char *fields[SCHEDULE_FIELDS + 2];
    char *rest = arena_strdup(&f->scratch, schedule), *field;
    unsigned count = 0;

    while (count < SCHEDULE_FIELDS + 2 && (field = strsep(&rest, " ")))
        if (*field)
            fields[count++] = field;
    if (count == SCHEDULE_FIELDS || (count == 1 && *fields[0] == '@'))
        return schedule;
    if (count < SCHEDULE_FIELDS + 1 || strcmp(fields[0], "0") != 0 || (rest && *rest) ||
        (count > SCHEDULE_FIELDS + 1 && strcmp(fields[SCHEDULE_FIELDS + 1], "*") != 0)) {
        flow_error(f, ERR_BAD_REQUEST,
                   "'schedule' must have five fields, such as \"30 2 * * *\"; Kubernetes does not support "
                   "seconds or years");
        return "";
    }
    if (strpbrk(fields[SCHEDULE_FIELDS], "0123456789"))
        flow_error(f, ERR_BAD_REQUEST,
                   "if 'schedule' has a seconds field, the days of the week must be names, such as Mon-Fri");
    return flow_printf(f, "%s %s %s %s %s", fields[1], fields[2], fields[3], fields[4], fields[5]);
}

static json_t *command_read(struct flow *f)
{
    json_t *command = input_value(f, f->input, "command", JSON_ARRAY);

    for (size_t i = 0; i < json_array_size(command); i++)
        if (!json_is_string(json_array_get(command, i)))
            flow_error(f, ERR_BAD_REQUEST, "'command' must be an array of strings");
    return json_array_size(command) ? command : NULL;
}

static json_t *settings_read(struct flow *f)
{
    json_t *settings = pod_settings_read(f);
    const char *schedule = input_text(f, f->input, "schedule", "");

    /* The last four are read-only, and allowed so that a client can send back what it has received. */
    input_allow(f, f->input,
                POD_FIELDS "command schedule max_retries pinned_image last_enqueued_at created_at blocked");
    if (strcmp(text_at(settings, "source.type"), "external_image") != 0)
        flow_error(f, ERR_BAD_REQUEST,
                   "a job requires a 'source' of type external_image; to run your own code, use an image "
                   "that was built for a service");
    json_object_update_new(
        settings,
        json_pack("{s:O?, s:s?, s:I}", "command", command_read(f), "schedule", *schedule ? schedule : NULL,
                  "max_retries", (json_int_t)input_number(f, f->input, "max_retries", 0, 0, RETRIES_MAX)));
    return settings;
}

/* --- the CronJob --- */

/* Kubernetes would replace $(NAME) by the value of that variable. */
static json_t *command_escape(struct flow *f, const json_t *command)
{
    json_t *escaped = json_array();

    for (size_t i = 0; i < json_array_size(command); i++) {
        const char *word = json_string_value(json_array_get(command, i));
        json_array_append_new(escaped, json_string(text_replace(&f->scratch, word, "$", "$$")));
    }
    return escaped;
}

static json_t *cron_job_object(struct flow *f, const json_t *settings)
{
    const char *schedule = json_string_at(settings, "schedule");
    const char *translated = schedule ? schedule_translate(f, schedule) : UNUSED_SCHEDULE;
    const char *pinned = image_pin(f, image_of_source(f, value_at(settings, "source")));
    struct pod_image image = { pinned, image_user(f, pinned, settings) };

    if (flow_is_stopped(f))
        return NULL;
    json_t *cron_job = object_new(f, CRON_JOBS, f->namespace, f->name, "job");
    json_t *template = pod_template(f, cron_job, image, env_secret_name(f, "job"), settings);
    json_t *container = pod_container(template);

    json_object_set_new(value_at(template, "spec"), "restartPolicy", json_string("Never"));
    /* Pantera does not see scheduled runs begin, so it applies its policy when the kubelet pulls. */
    json_object_set_new(container, "imagePullPolicy", json_string("Always"));
    if (json_is_array(value_at(settings, "command")))
        json_object_set_new(container, "command", command_escape(f, value_at(settings, "command")));
    json_t *job = json_pack("{s:O, s:{s:O, s:O}}", "metadata", value_at(template, "metadata"), "spec",
                            "backoffLimit", value_at(settings, "max_retries"), "template", template);
    json_object_set_new(cron_job, "spec",
                        json_pack("{s:s, s:s, s:b, s:s, s:i, s:i, s:i, s:o}", "schedule", translated,
                                  "timeZone", "Etc/UTC", "suspend", !schedule, "concurrencyPolicy", "Forbid",
                                  "startingDeadlineSeconds", LATE_START_SECONDS, "successfulJobsHistoryLimit",
                                  RUNS_KEPT, "failedJobsHistoryLimit", RUNS_KEPT, "jobTemplate", job));
    record_set(f, cron_job, settings);
    return cron_job;
}

json_t *cron_job_get(struct flow *f)
{
    json_t *cron_job = object_get(f, CRON_JOBS, f->namespace, f->name);

    if (!object_is_ours(f, cron_job, "job"))
        flow_error(f, ERR_NOT_FOUND, "job '%s' not found", id_of(f));
    return flow_is_stopped(f) ? NULL : cron_job;
}

const char *job_image(const json_t *cron_job)
{
    return text_at(pod_container(value_at(cron_job, "spec.jobTemplate.spec.template")), "image");
}

const char *job_tagged_image(struct flow *f, const json_t *cron_job)
{
    const json_t *source = value_at(record_of(f, cron_job), "source");

    return image_with_tag(f, job_image(cron_job),
                          text_at(source, *text_at(source, "image") ? "image" : "image_ref"));
}

/* The label tells our suspension from one that an operator has made with kubectl. */
void schedule_follow_blocks(struct flow *f, const json_t *cron_job)
{
    bool is_blocked = inventory_block(f, job_tagged_image(f, cron_job)) != NULL;
    bool is_suspended = json_is_true(value_at(cron_job, "spec.suspend"));
    bool is_marked = *object_label(cron_job, LABEL_BLOCKED) != '\0';

    /* There is nothing to do if a blocked job is suspended already, or if an allowed one lacks our label. */
    if (is_blocked ? is_suspended : !is_marked)
        return;
    if (!is_blocked) /* The inventory may be too new to have been compared with the blocks. */
        image_pin(f, job_tagged_image(f, cron_job));
    if (flow_catch(f, ERR_FORBIDDEN) || flow_catch(f, ERR_NOT_FOUND))
        return;
    json_t *changed = flow_json(f, json_deep_copy(cron_job));
    bool has_schedule = json_string_at(record_of(f, cron_job), "schedule") != NULL;

    object_set_label(changed, LABEL_BLOCKED, is_blocked ? "true" : "");
    json_object_set_new(value_at(changed, "spec"), "suspend", json_boolean(is_blocked || !has_schedule));
    object_replace(f, changed);
}

/* --- routes --- */

static json_t *job_describe(struct flow *f, const json_t *cron_job, const json_t *secrets)
{
    json_t *description = json_pack("{s:s, s:s, s:s, s:s, s:O?, s:s}", "id", id_of(f), "project_id",
                                    f->project, "name", f->name, "pinned_image", job_image(cron_job),
                                    "last_enqueued_at", value_at(cron_job, "status.lastScheduleTime"),
                                    "created_at", text_at(cron_job, "metadata.creationTimestamp"));

    json_object_update(description, record_of(f, cron_job));
    json_object_update_new(description,
                           json_pack("{s:s*}", "blocked", inventory_block(f, job_tagged_image(f, cron_job))));
    env_describe(f, description, secrets);
    return description;
}

static void job_show(struct flow *f)
{
    const json_t *cron_job = cron_job_get(f);

    flow_reply(f, 200, job_describe(f, cron_job, env_secrets(f, "job")));
}

static void jobs_show(struct flow *f)
{
    f->name = NULL;
    const json_t *cron_jobs = objects_list(f, CRON_JOBS, f->namespace, selector_of(f, "job")), *cron_job;
    const json_t *secrets = env_secrets(f, "job");
    json_t *all = json_array();
    size_t i;

    json_array_foreach (cron_jobs, i, cron_job) {
        f->name = text_at(cron_job, "metadata.name");
        json_array_append_new(all, job_describe(f, cron_job, secrets));
    }
    flow_reply(f, 200, all);
}

/* The CronJob is written first, because Kubernetes may reject its schedule. */
static void job_store(struct flow *f, int status)
{
    const json_t *settings = settings_read(f);
    json_t *secret = env_secret_read(f, f->input, "job");
    const json_t *object = cron_job_object(f, settings);

    pull_secret_apply(f);
    const json_t *cron_job = object_apply(f, object);
    const json_t *secrets = env_secret_store(f, secret, cron_job);
    runs_cancel_stuck(f, cron_job);
    inventory_refresh(f);
    flow_reply(f, status, job_describe(f, cron_job, secrets));
}

static void job_create(struct flow *f)
{
    f->name = input_name(f, f->input);
    if (object_get(f, CRON_JOBS, f->namespace, f->name))
        flow_error(f, ERR_CONFLICT, "the job '%s' already exists; change it with PUT", id_of(f));
    if (!flow_is_stopped(f))
        job_store(f, 201);
}

static void job_update(struct flow *f)
{
    if (cron_job_get(f))
        job_store(f, 200);
}

static void job_delete(struct flow *f)
{
    cron_job_get(f);
    object_delete(f, CRON_JOBS, f->namespace, f->name);
    flow_reply(f, 200, json_pack("{s:b}", "deleted", true));
}

HOSTING_ROUTE(hosting_jobs_list, jobs_show, PROJECT_VIEWER, SUBJECT_PROJECT, "project_id")
HOSTING_ROUTE(hosting_jobs_get, job_show, PROJECT_VIEWER)
HOSTING_ROUTE(hosting_jobs_post, job_create, PROJECT_OPERATOR, SUBJECT_PROJECT, "project_id", "job.put")
HOSTING_ROUTE(hosting_jobs_put, job_update, PROJECT_OPERATOR, .action = "job.put")
HOSTING_ROUTE(hosting_jobs_delete, job_delete, PROJECT_OPERATOR, .action = "job.delete")
