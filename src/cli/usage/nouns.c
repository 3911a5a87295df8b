/* SPDX-License-Identifier: Apache-2.0 */
/* The first words of all commands, grouped by task in the order of `pantera help`. */
#include <string.h>

#include "src/cli/usage/usage.h"

/* clang-format off */
static const struct noun_row {
    const char *heading; /* starts a group; such a row has no noun */
    const char *noun;
    const char *purpose; /* NULL: the noun is a command, whose summary is used */
} rows[] = {
#define GROUP(heading) { heading, NULL, NULL }
#define COMMAND(noun) { NULL, noun, NULL }
#define NOUN(noun, purpose) { NULL, noun, purpose }
    GROUP("Get started"),
    COMMAND("login"),
    COMMAND("status"),
    COMMAND("setup"),
    COMMAND("convert"),
    COMMAND("explain"),

    GROUP("Repositories and packages"),
    NOUN("repo", "Create, edit and delete repositories, and restore deleted files"),
    NOUN("package", "List, promote, yank and delete package versions and images"),
    NOUN("file", "Upload, download and manage individual files"),
    COMMAND("search"),
    NOUN("go", "Pack and publish Go modules"),
    NOUN("retention", "Preview and run the cleanup of old versions"),
    NOUN("deletion", "Undo a deletion, or purge its files"),
    NOUN("preset", "Save upstream URLs for new proxies"),

    GROUP("Supply chain security"),
    NOUN("block", "Block packages, files and upstreams"),
    NOUN("cooldown", "Hold back new upstream versions"),
    NOUN("advisory", "Import and look up vulnerability and malware advisories"),
    COMMAND("allow"),
    NOUN("lock", "Check lock files against the policy, and allow what they need"),
    NOUN("exception", "List and remove the exceptions to the policy"),
    NOUN("affected", "Find out who downloaded a version, and what contains it"),
    NOUN("contain", "Stop a worm: revoke infected credentials, and block their releases"),
    NOUN("scan", "Scan container images with syft, Trivy or Grype"),
    NOUN("agent", "Track which images run on your clusters and hosts"),

    GROUP("Your account"),
    COMMAND("whoami"),
    NOUN("token", "Create and revoke API tokens"),
    NOUN("mfa", "Manage two-factor authentication"),
    NOUN("session", "See where you are signed in, and sign out there"),
    COMMAND("logout"),

    GROUP("Users and access"),
    NOUN("user", "Manage users, their roles and their passwords"),
    NOUN("role", "Define sets of permissions"),
    NOUN("service", "Manage service accounts and their tokens, for CI and automation"),
    NOUN("trust", "Let CI jobs sign in without a stored secret"),
    NOUN("provider", "Set up single sign-on and LDAP"),
    NOUN("rate", "Find the busiest accounts, and limit their requests"),
    NOUN("audit", "Find out who changed what"),

    GROUP("Run the server"),
    NOUN("settings", "Show and change server-wide settings"),
    NOUN("config", "Manage the configuration as files in git"),
    NOUN("webhook", "Send events to chats and other servers"),
    NOUN("storage", "Manage the folders and buckets that store files"),
    NOUN("backup", "Create, verify and restore backups"),
    NOUN("check", "Find and repair damaged files"),
    NOUN("read-only", "Pause and resume writes to repositories"),
    NOUN("job", "Follow and cancel background jobs"),
    NOUN("cluster", "Show, add and remove nodes, and finalize upgrades"),

    GROUP("Move data in and out"),
    NOUN("migrate", "Migrate from Nexus, Artifactory, Harbor or a container registry"),
    COMMAND("import"),
    COMMAND("export"),

    GROUP("This program"),
    COMMAND("api"),
    COMMAND("completion"),
    COMMAND("version"),
};
/* clang-format on */

#define ROWS_END (rows + sizeof rows / sizeof *rows)

const char *noun_purpose(const char *noun)
{
    for (const struct noun_row *row = rows; row < ROWS_END; row++)
        if (row->purpose && strcmp(row->noun, noun) == 0)
            return row->purpose;
    const struct cli_command *command = command_find(noun, NULL);
    check(command != NULL);
    return command->summary;
}

void nouns_print(FILE *out)
{
    for (const struct noun_row *row = rows; row < ROWS_END; row++) {
        if (row->heading)
            (void)fprintf(out, "\n%s:\n", row->heading);
        else
            (void)fprintf(out, "  %-11s %s\n", row->noun, noun_purpose(row->noun));
    }
}
