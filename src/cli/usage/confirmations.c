/* SPDX-License-Identifier: Apache-2.0 */
/* Says what a command has done, if the command has no output of its own. */
#include <stdarg.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "src/cli/usage/usage.h"

enum { LINE_BYTES = 4096 };

/* {1} is the first argument. {1:text} is `text` if that argument is missing. */
static const struct {
    const char *command, *text;
} confirmations[] = {
    { "logout", "Signed out." },
    { "repo edit", "Updated the repository {1}." },
    { "repo delete", "Deleted the repository {1}." },
    { "repo rename", "Renamed the repository {1} to {2}." },
    { "repo clear-cache", "The cache of {1} no longer contains {2:any files}." },
    { "repo offline", "The proxy {1} is now offline." },
    { "repo online", "The proxy {1} is now online." },
    { "preset put", "Saved the preset {1}." },
    { "preset delete", "Deleted the preset {1}." },
    { "file delete", "Deleted {2} from {1}." },
    { "user create", "Created the user {1}." },
    { "user delete", "Deleted the user {1}." },
    { "user enable", "Enabled the user {1}." },
    { "user disable", "Disabled the user {1}." },
    { "user passwd", "Changed the password for {1:your account}, and revoked its API tokens. Run `pantera "
                     "setup` again for each client." },
    { "role put", "Saved the role {1}." },
    { "role grant", "Updated the role {1}." },
    { "role revoke", "Updated the role {1}." },
    { "role delete", "Deleted the role {1}." },
    { "role enable", "Enabled the role {1}." },
    { "role disable", "Disabled the role {1}." },
    { "token rotate-key", "Tokens are now signed with a new key." },
    { "token revoke", "Revoked the token {1}." },
    { "session end", "Signed out of the session {1}." },
    { "mfa disable", "Turned off two-factor authentication for your account." },
    { "mfa reset", "Turned off two-factor authentication for {1}." },
    { "service put", "Saved the service account {1}." },
    { "service revoke", "Revoked the token {2} of {1}." },
    { "service delete", "Deleted the service account {1}." },
    { "trust put", "Saved the trust rule {1}." },
    { "trust delete", "Deleted the trust rule {1}." },
    { "webhook put", "Saved the webhook {1}." },
    { "webhook retry", "Queued the event {2} for redelivery to {1}." },
    { "webhook enable", "Enabled the webhook {1}." },
    { "webhook disable", "Disabled the webhook {1}." },
    { "webhook delete", "Deleted the webhook {1}." },
    { "agent delete", "Deleted the agent {1}." },
    { "provider add", "Added the sign-in provider." },
    { "provider set", "Updated the sign-in provider {1}." },
    { "provider link", "Linked the user {2} to the identity {3}." },
    { "provider unlink", "Unlinked the user {2} from the provider {1}." },
    { "provider enable", "Enabled the sign-in provider {1}." },
    { "provider disable", "Disabled the sign-in provider {1}." },
    { "provider delete", "Deleted the sign-in provider {1}." },
    { "storage put", "Saved the storage location {1}." },
    { "storage delete", "Deleted the storage location {1}." },
    { "storage adopt", "The storage location {1} uses its present folder or bucket. To find and repair lost "
                       "files, run `pantera check --repair`." },
    { "storage allow-deletions", "Deletions in the storage location {1} are allowed for 24 hours." },
    { "settings set", "Updated the settings in {1}." },
    { "cooldown set", "Updated the cooldown rules." },
    { "exception remove", "Removed the exception {1}." },
    { "rate set", "Set the rate limit of {1} to {2} requests per minute." },
    { "rate unset", "Reset the rate limit for {1} to the default." },
    { "backup allow-deletions", "This cluster can delete objects again." },
    { "read-only on", "Turned on read-only mode for {1:all repositories}." },
    { "read-only off", "Turned off read-only mode for {1:the server}." },
    { "block remove", "Deleted block {1}." },
    { "job cancel", "Canceled job {1}." },
    { "cluster add", "Added node {1} at {2}." },
    { "cluster remove", "Removed node {1}." },
    { "cluster resize", "The cluster now consists of nodes 1 to {1}." },
    { "cluster transfer", "Transferred leadership to {1:another node}." },
};

/* With --json, the result says it. */
void cli_done(const struct cli *cli, const char *fmt, ...)
{
    char line[LINE_BYTES];
    va_list arguments;

    if (cli->json || cli_option(cli, "dry-run"))
        return;
    va_start(arguments, fmt);
    (void)vsnprintf(line, sizeof line, fmt, arguments);
    va_end(arguments);
    cli_tame(line);
    (void)fflush(stdout);
    (void)fprintf(stderr, "%s\n", line);
}

static const char *template_fill(struct arena *a, const char *template, const struct arguments *arguments)
{
    struct strbuf text = strbuf_in(a);

    for (const char *open; (open = strchr(template, '{')); template = strchr(open, '}') + 1) {
        int position = open[1] - '1';
        strbuf_add(&text, template, (size_t)(open - template));
        if (position < arguments->count)
            strbuf_printf(&text, "'%s'", arguments->words[position]);
        else
            strbuf_add(&text, open + strlen("{1:"), strcspn(open + strlen("{1:"), "}"));
    }
    strbuf_puts(&text, template);
    return text.text;
}

void command_confirm(struct cli *cli, const struct cli_command *command, const struct arguments *arguments)
{
    for (size_t i = 0; i < sizeof confirmations / sizeof *confirmations; i++)
        if (strcmp(confirmations[i].command, command_name(cli, command)) == 0)
            cli_done(cli, "%s", template_fill(&cli->arena, confirmations[i].text, arguments));
}
