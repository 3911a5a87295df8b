/* SPDX-License-Identifier: Apache-2.0 */
/* Completes the arguments of commands with names from the server. The word in a command's usage
 * ("REPOSITORY") tells which list has them, or names the choices itself ("hold|finalize"). */
#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

static const struct list {
    const char *word;
    const char *noun;          /* whose commands call it NAME */
    const char *path, *member; /* member NULL: the response is the array; "items": it has pages */
} lists[] = {
    { "REPOSITORY", "repo", "/repositories", "items" },
    { "USER", "user", "/users", "items" },
    { "ROLE", "role", "/roles", "items" },
    { "STORAGE", "storage", "/storages", NULL },
    { "ACCOUNT", "service", "/service-accounts", "items" },
    { "RULE", "trust", "/trust-rules", "items" },
    { "WEBHOOK", "webhook", "/webhooks", "items" },
    { "AGENT", "agent", "/agents", "items" },
    { "TYPE", "", "/repository-types", "types" },
};

static const struct list *list_of(struct cli *cli, const struct cli_command *c, int position)
{
    char *words = arena_strdup(&cli->arena, strstr(c->words, " | ") ? strstr(c->words, " | ") + 3 : c->words);
    char *word = NULL;
    for (int i = 0; i <= position; i++)
        word = strsep(&words, " ");
    if (!word)
        return NULL;
    word += *word == '[';
    word[strcspn(word, "[]")] = 0;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (strcmp(word, lists[i].word) == 0 ||
            (strcmp(word, "NAME") == 0 && strcmp(c->noun, lists[i].noun) == 0))
            return &lists[i];
    return NULL;
}

int cli_names(struct cli *cli, const struct cli_command *c, int position)
{
    if (position == 0 && islower((unsigned char)*c->words)) {
        for (char *choices = arena_strdup(&cli->arena, c->words); choices;)
            cli_print_line(strsep(&choices, "|"));
        return CLI_OK;
    }
    const struct list *list = list_of(cli, c, position);
    int code = list ? cli_sign_in(cli) : CLI_OK;
    const json_t *item;
    size_t i;
    if (!list || code)
        return code;
    bool paged = list->member && strcmp(list->member, "items") == 0;
    json_t *items = json_in(&cli->arena, paged ? cli_pages(cli, list->path, &code)
                                               : cli_must(cli, "GET", list->path, NULL, &code));
    if (list->member && !paged)
        items = json_object_get(items, list->member);
    json_array_foreach (items, i, item) {
        const char *name = json_string_value(json_is_object(item) ? json_object_get(item, "name") : item);
        cli_print_line(name);
    }
    return code;
}
