/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera contain`: revokes the credentials that have downloaded malware, and blocks their releases.
 *
 * It works in *rounds*. Each asks what is affected, shows what is left to do, and sends exactly that to the
 * server. A worm keeps publishing while a person reads the plan, so the command ends only after a round that
 * finds nothing new. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/threat_label.h"
#include "src/cli/affected.h"

enum { ITEMS_PER_REQUEST = 200, ROUNDS_MAX = 10 };
/* A node reports a new download after about a second, and the cluster then has to commit the report. The
 * answer cannot show when that is over, because the period that it covers stands still on an idle node. */
enum { REPORTS_WAIT_S = 3 };

struct containment {
    struct cli *cli;
    const char *campaign; /* as the server stores it, or NULL */
    json_t *planned;      /* as keys: no item is tried twice */
    json_t *report;       /* {credentials, releases}: the items of all rounds, with their outcomes */
    unsigned failures;
};

struct plan {
    json_t *credentials, *releases; /* items of the answer */
    unsigned left_out;              /* by --only-certain */
};

static json_t *items_of(const json_t *answer, const char *list)
{
    return json_object_get(json_object_get(answer, list), "items");
}

/* --- the plan --- */

/* The fields by which the server knows an item. */
static json_t *item_name(const json_t *item)
{
    if (json_object_get(item, "kind"))
        return json_pack("{s:s, s:s, s:s*}", "kind", json_get_text(item, "kind"), "name",
                         json_get_text(item, "name"), "token_id", json_string_at(item, "token_id"));
    return json_pack("{s:O}", "digests", json_object_get(item, "digests"));
}

static const char *item_text(struct cli *cli, const json_t *item)
{
    const char *token_id = json_string_at(item, "token_id"), *version = json_string_at(item, "version");
    const char *repository = json_string_at(item, "repository");

    if (token_id)
        return arena_printf(&cli->arena, "%s (%s)", credential_text(cli, item), token_id);
    if (json_object_get(item, "kind"))
        return credential_text(cli, item);
    return arena_printf(&cli->arena, "%s%s%s in %s", json_get_text(item, "package"), version ? " " : "",
                        version ? version : "", repository ? repository : "a deleted repository");
}

static void plan_add(struct containment *c, struct plan *plan, json_t *list, json_t *item)
{
    struct arena *a = &c->cli->arena;
    const char *key = arena_printf(a, "%s %s", item_text(c->cli, item), json_text(a, item_name(item)));

    if (cli_option(c->cli, "only-certain") && strcmp(json_get_text(item, "certainty"), "certainly") != 0) {
        plan->left_out++;
    } else if (!json_object_get(c->planned, key)) {
        json_object_set_new(c->planned, key, json_null());
        json_array_append(list, item);
    }
}

static struct plan plan_make(struct containment *c, const json_t *answer)
{
    struct plan plan = { .credentials = json_in(&c->cli->arena, json_array()),
                         .releases = json_in(&c->cli->arena, json_array()) };
    json_t *item;
    size_t i;

    json_array_foreach (items_of(answer, "credentials"), i, item)
        if (strcmp(json_get_text(item, "state"), "active") == 0)
            plan_add(c, &plan, plan.credentials, item);
    json_array_foreach (items_of(answer, "published"), i, item)
        if (!json_flag_at(item, "blocked") ||
            (c->campaign && !json_has_text(json_object_get(item, "campaigns"), c->campaign)))
            plan_add(c, &plan, plan.releases, item);
    return plan;
}

static bool has_gap(const json_t *answer, const char *kind)
{
    const json_t *gap;
    size_t i;

    json_array_foreach (json_object_get(answer, "unchecked"), i, gap)
        if (strcmp(json_get_text(gap, "kind"), kind) == 0)
            return true;
    return false;
}

static void plan_print(struct cli *cli, const struct plan *plan)
{
    if (json_array_size(plan->credentials) > 0) {
        printf("Credentials to revoke: %zu (an account is disabled, and a trust rule is deleted)\n",
               json_array_size(plan->credentials));
        credentials_print(cli, plan->credentials);
        putchar('\n');
    }
    if (json_array_size(plan->releases) > 0) {
        printf("Releases to block: %zu (each block covers the same bytes in every repository, proxies "
               "included)\n",
               json_array_size(plan->releases));
        releases_print(cli, plan->releases);
        putchar('\n');
    }
    (void)fflush(stdout);
}

/* --- carrying it out --- */

/* "block 3" or "blocks 3, 4". */
static const char *blocks_text(struct cli *cli, const json_t *ids)
{
    struct strbuf text = strbuf_in(&cli->arena);
    const json_t *id;
    size_t i;

    strbuf_printf(&text, "block%s", json_array_size(ids) == 1 ? "" : "s");
    json_array_foreach (ids, i, id)
        strbuf_printf(&text, "%s %lld", i > 0 ? "," : "", (long long)json_integer_value(id));
    return text.text;
}

static void outcome_tell(struct containment *c, const json_t *item)
{
    const char *outcome = json_get_text(item, "outcome"), *text = item_text(c->cli, item);

    if (strcmp(outcome, "failed") == 0) {
        c->failures++;
        cli_say_tamed("%s was not contained: %s", text, json_get_text(item, "message"));
    } else if (json_object_get(item, "blocks")) {
        cli_tell(c->cli, "%s: %s (%s)", outcome, text, blocks_text(c->cli, json_object_get(item, "blocks")));
    } else {
        cli_tell(c->cli, "%s: %s", outcome, text);
    }
}

/* Sends `items` as the list `list` of the request, and adds the outcome to each. */
static int items_contain(struct containment *c, const char *list, const json_t *items)
{
    struct cli *cli = c->cli;
    int code = CLI_OK;

    for (size_t first = 0; first < json_array_size(items); first += ITEMS_PER_REQUEST) {
        json_t *names = json_array(), *result;
        size_t i;

        for (i = first; i < json_array_size(items) && i < first + ITEMS_PER_REQUEST; i++)
            json_array_append_new(names, item_name(json_array_get(items, i)));
        json_t *body = json_pack("{s:s, s:s*, s:o}", "reason", cli_option(cli, "reason"), "campaign",
                                 cli_option(cli, "campaign"), list, names);
        const json_t *response =
            json_in(&cli->arena, cli_must(cli, "POST", "/affected/contain", body, &code));
        if (!response) {
            cli_say("the containment is not finished; run the command again to continue");
            return code;
        }
        json_array_foreach (json_object_get(response, list), i, result) {
            json_t *item = json_array_get(items, first + i);
            json_object_update(item, result);
            json_object_del(item, "state"); /* These describe the time before. */
            json_object_del(item, "blocked");
            json_object_del(item, "campaigns");
            json_array_append(json_object_get(c->report, list), item);
            outcome_tell(c, item);
        }
    }
    return CLI_OK;
}

/* A tag can stand for the wrong image, and people must learn that before they revoke its clients' tokens.
 * False: the plan is too doubtful to be carried out. */
static bool tags_review(struct cli *cli, const json_t *answer)
{
    const json_t *gap;
    size_t i;

    json_array_foreach (json_object_get(answer, "unchecked"), i, gap) {
        const char *kind = json_get_text(gap, "kind");
        if (strcmp(kind, "rollback") == 0 || strcmp(kind, "other_images") == 0)
            cli_say_tamed("warning: this plan leaves out %s", json_get_text(gap, "message"));
    }
    if (!has_gap(answer, "rollback") || cli_option(cli, "only-certain"))
        return true;
    cli_say("nothing was changed, because a tag was rolled back before it was blocked; pass the bad image's "
            "digest, or add --only-certain to leave out that tag's clients");
    return false;
}

static int plan_run(struct containment *c, const struct plan *plan)
{
    if (!cli_confirm(c->cli, "Revoked tokens cannot be restored. You can remove the blocks again.", "yes"))
        return CLI_FAILED;
    int code = items_contain(c, "credentials", plan->credentials);
    return code == CLI_OK ? items_contain(c, "releases", plan->releases) : code;
}

/* --- the command --- */

/* True if downloads are missing from a time at which the worm was spreading. Without a known download, that
 * can be any time. Times in RFC 3339 compare as text. */
static bool has_history_gap(const json_t *answer)
{
    const char *first = "";
    const json_t *item;
    size_t i;

    json_array_foreach (items_of(answer, "credentials"), i, item)
        if (i == 0 || strcmp(json_get_text(item, "since"), first) < 0)
            first = json_get_text(item, "since");
    json_array_foreach (json_get_nested(answer, "downloads.complete.gaps"), i, item)
        if (!json_string_at(item, "until") || strcmp(json_get_text(item, "until"), first) >= 0)
            return true;
    return false;
}

/* Returns why a worm may still be at large after the plan has been carried out, or NULL. */
static const char *shortfall_of(const json_t *answer)
{
    static const char *const kinds[] = { "credentials", "audit",  "spread",   "uploads",
                                         "downloads",   "hosted", "rollback", "index_only" };

    if (strcmp(json_get_text(answer, "verdict"), "none_found") == 0)
        return "this registry has no record of what you asked for; check the name and the version";
    for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
        if (has_gap(answer, kinds[k]))
            return "not everything could be followed; handle what was not checked by hand";
    if (has_history_gap(answer))
        return "the download history has a gap; bring back any node that is down, or search its access log";
    return NULL;
}

/* Tells what is left for a person to do. */
static void rest_print(struct containment *c, const json_t *answer, const struct plan *plan)
{
    const json_t *changes = items_of(answer, "changes"), *gap;
    struct cli *cli = c->cli;
    size_t i;

    if (cli->json) {
        json_object_update_new(c->report, json_pack("{s:O, s:O, s:i}", "changes", changes, "unchecked",
                                                    json_object_get(answer, "unchecked"), "left_out",
                                                    (int)plan->left_out));
        cli_print_json(c->report);
        return;
    }
    if (json_object_size(c->planned) == 0 && !shortfall_of(answer))
        puts("There is nothing to revoke or block.");
    if (plan->left_out > 0)
        printf("Left out, because they are only possibly exposed: %u\n", plan->left_out);
    if (json_array_size(changes) > 0) {
        printf("\nOther changes by these credentials, which this command does not undo: %zu\n",
               json_array_size(changes));
        changes_print(cli, changes);
    }
    json_array_foreach (json_object_get(answer, "unchecked"), i, gap)
        cli_print_line(arena_printf(&cli->arena, "Not checked: %s", json_get_text(gap, "message")));
    if (json_array_size(items_of(answer, "credentials")) > 0)
        puts("Not checked: other credentials on the same machines");
}

static bool options_fit(struct cli *cli, int argc)
{
    bool can_ask = cli_at_terminal(cli) && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);

    if (!package_list_options_fit(cli, argc))
        return false;
    if (cli_option(cli, "dry-run"))
        return true;
    if (!cli_option(cli, "reason") || !*cli_option(cli, "reason")) {
        cli_say("--reason is required; clients see it when a download is blocked");
        return false;
    }
    if (!cli_option(cli, "yes") && !can_ask) {
        cli_say("this command needs a confirmation; review its plan with --dry-run, and then add --yes");
        return false;
    }
    return true;
}

static int rounds_run(struct containment *c, const char *word, struct package_list *list)
{
    struct cli *cli = c->cli;
    bool is_dry_run = cli_option(cli, "dry-run") != NULL;
    int code = CLI_FAILED;

    for (int round = 0; round < ROUNDS_MAX; round++) {
        const json_t *answer = affected_ask(cli, word, list, &code);
        if (!answer)
            return code;
        if (!items_of(answer, "credentials")) {
            cli_say("only administrators can see and contain what the downloaders did");
            return CLI_FAILED;
        }
        struct plan plan = plan_make(c, answer);
        if (!cli->json)
            plan_print(cli, &plan);
        if (is_dry_run) {
            json_object_set(c->report, "credentials", plan.credentials);
            json_object_set(c->report, "releases", plan.releases);
        }
        if (is_dry_run || json_array_size(plan.credentials) + json_array_size(plan.releases) == 0) {
            rest_print(c, answer, &plan);
            const char *shortfall = shortfall_of(answer);
            if (shortfall)
                cli_say("the containment is incomplete: %s", shortfall);
            return c->failures > 0 || shortfall ? CLI_FAILED : CLI_OK;
        }
        if (round == 0 && !tags_review(cli, answer))
            return CLI_FAILED;
        if ((code = plan_run(c, &plan)) != CLI_OK)
            return code;
        list->is_quiet = true;
    }
    cli_say("more credentials or releases keep appearing; block the malware, and run the command again");
    return CLI_FAILED;
}

int cli_contain(struct cli *cli, int argc, char **argv)
{
    struct containment c = { .cli = cli,
                             .planned = json_in(&cli->arena, json_object()),
                             .report =
                                 json_in(&cli->arena, json_pack("{s:[], s:[]}", "credentials", "releases")) };
    struct package_list list = { 0 };
    struct why why;

    if (!options_fit(cli, argc))
        return CLI_USAGE;
    if (campaign_name_read(&cli->arena, cli_option(cli, "campaign"), &c.campaign, &why) != OK) {
        cli_say("%s", why.text);
        return CLI_FAILED;
    }
    int code = argc ? CLI_OK : package_list_read(cli, LISTS_ONLY, &list);
    if (code != CLI_OK)
        return code;
    if (list.is_ambiguous) {
        cli_say("nothing was changed, because the list is ambiguous; fix those lines first");
        return CLI_FAILED;
    }
    sleep(REPORTS_WAIT_S);
    code = rounds_run(&c, argc ? argv[0] : NULL, &list);
    return code == CLI_OK && list.problems > 0 ? CLI_FAILED : code;
}
