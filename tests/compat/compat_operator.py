# SPDX-License-Identifier: Apache-2.0
"""What scripts and monitoring use: commands and their options, configuration keys, and metrics."""
import json
import pathlib
import re
import subprocess

from compat_compare import lost_members
from pantera import ROOT

# Commands whose exit code and JSON are compared, by the release that introduced them. MOCK is the mock's URL.
# TOKEN is the id of an API token, and DELETION that of a deletion.
COMMAND_LINES = {
    "0.1.0": ["whoami", "repo list", "repo get npm-proxy", "repo get none", "repo create made file",
              "repo move made moved", "repo delete moved", "repo delete moved", "user list", "user get ann",
              "user create made --role readers", "user disable made", "user enable made", "user delete made",
              "role list", "role get readers", "role put made file-hosted=read", "role delete made",
              "token create ci --days 1", "token list", "search imported", "audit --action user.put",
              "audit verify", "cluster status", "nonsense"],
    "0.2.0": ["repo types", "repo types npm-proxy", "repo deleted tidy", "package list npm-hosted",
              "package show npm-hosted @scope/lib", "file list file-hosted", "session list", "mfa status",
              "provider list", "storage list", "settings show", "cooldown show", "cooldown blocked",
              "explain npm-group lib", "backup list backups", "read-only list",
              "block list", "retention show tidy", "retention run", "check --quick", "job list"],
    "0.3.0": ["preset put made npm MOCK", "preset list", "preset delete made",
              "repo create made npm --set write_policy=once", "package copy promoted @scope/lib 1.0.0 made",
              "package move promoted @scope/lib 1.1.0 made --dry-run", "repo delete made",
              "repo create made file", "file copy released team made", "file move made team/a.txt made b.txt",
              "file properties made b.txt team=red", "export made export-made",
              "service put robot --role readers", "service list", "service token robot ci --days 1",
              "service tokens robot", "service revoke robot none",
              "trust put made repository_id=1 --issuer MOCK --audience pantera --account robot --repo made",
              "trust list", "trust get made", "trust delete made", "service delete robot",
              "webhook put made MOCK/hook --repo made", "webhook list", "webhook test made",
              "webhook deliveries ci --state delivered", "webhook retry made none", "webhook secret made",
              "webhook disable made", "webhook enable made", "webhook delete made", "repo delete made",
              "provider test ldap", "user create linked", "provider link oidc linked 99",
              "provider unlink oidc linked", "user delete linked", "migrate plan",
              "migrate verify --repo moved-first", "migrate passwords", "backup verify backups",
              "retention show tidy --kept"],
    "0.4.0": ["version", "advisory import osv.zip", "advisory list npm:risky", "advisory show CVE-2024-1",
              "advisory sources", "advisory matches", "advisory preview npm-proxy refuse_from=high",
              "affected npm:risky@1.0.0", "backup status",
              "user roles ann",
              "config schema", "config diff -f registry.json", "config apply -f registry.json",
              "package delete advised none 1.0.0", "package yank pypi-hosted none 1.0.0"],
    "0.5.0": ["repo offline npm-proxy", "repo online npm-proxy", "package show advised risky 1.0.0",
              "config validate -f registry.json", "config unmanaged", "backup take-over", "job periodic",
              "scan --repository scanned --dry-run"],
    "0.6.0": ["package history tagged app", "package free pinned final 1.1.0",
              "file free pinned-files freed-by-command", "file show file-hosted imported.txt",
              "go pack v1.0.0 module --no-git --output module.zip", "repo create made go",
              "go publish made v1.0.0 module --no-git", "repo show made", "repo delete made",
              "convert npm-group --dry-run", "token show TOKEN", "token downloads TOKEN", "session show none",
              "rate top", "rate set keeper 600", "rate list", "rate show keeper", "rate unset keeper",
              "agent --once --name made --from containers.txt", "agent list", "agent show prod",
              "agent delete made --yes", "preset show office", "service show builder", "webhook show ci",
              "provider show 1", "storage show second", "storage allow-deletions second",
              "block show 1", "backup show backups none"],
    "0.7.0": ["status", "repo create made file", "repo create made-group file-group --member file-hosted",
              "repo edit made --set quota=10GB", "repo edit made --unset quota",
              "repo edit made-group --add-member made", "repo edit made-group --remove-member made",
              "repo edit none --set quota=10GB", "repo delete made-group", "repo delete made",
              "audit --repository audited --package npm:tracked --version 1.0.0",
              "affected npm:risky@1.0.0 --details", "export outgoing second-export --since first-export",
              "package delete audited none 1.0.0 --yes"],
    "0.8.0": ["api /repositories type=npm-proxy", "repo create made file", "file upload made osv.zip --to a/",
              "repo rename made renamed --dry-run", "file delete made a --recursive --yes",
              "repo purge made --dry-run", "retention run made --yes", "repo delete made",
              "repo clear-cache limited theirs --yes", "deletion list", "deletion show DELETION",
              "deletion undo DELETION --dry-run", "deletion purge DELETION --dry-run", "storage usage",
              "storage usage builds", "retention show builds --files", "role put made file-hosted=read",
              "role grant made builds=read", "role revoke made builds=read", "role delete made",
              "cooldown fixes", "allow made 1.0.0 --repo fixing --reason urgent", "exception list",
              "exception show none", "exception remove none"],
}
# What the lines above must say from 0.8.0 on.
RENAMED = {"repo move": "repo rename", "package move": "package promote", "--days": "--expires",
           "--repository": "--repo"}
SETTING = re.compile(r'^(?:KEY|STORE|ENV)\("([^"]+)",\s*(\w+),(?:\s*[a-z][\w.]*,)?(?:\s*(?:NULL|"([^"]*)"),)?'
                     r"\s*(\d+),\s*(\d+),", re.M)


def hidden_aliases(site, listed):
    """The help of the commands that work, but that `pantera help` does not list."""
    table = pathlib.Path(ROOT, "src/cli/commands.def").read_text(encoding="utf-8")
    rows = re.findall(r'^HIDDEN_ALIAS\("([^"]+)", "([^"]+)"', table, re.M)
    names = {" ".join(row) for row in rows}
    answers = {name: site.cli(f"help {name} --json") for name in names - {row["name"] for row in listed}}
    return [json.loads(answer.stdout)["commands"][0] | {"name": name}
            for name, answer in answers.items() if answer.returncode == 0]


def offered_options(site):
    """A line for each command and for each of its options, from `pantera help` and `panterad --help`."""
    found, command = set(), "pantera"
    text = site.cli("help --json").stdout
    if text.startswith("{"):  # releases up to 0.3.0 print only text
        described, text = json.loads(text), ""
        found = {f"pantera --{option['name']}" for option in described["options"]}
        for row in described["commands"] + hidden_aliases(site, described["commands"]):
            name = f"pantera {row['name']}"
            found |= {name, *(f"{name} --{o['name']}" + " VALUE" * bool(o["value"]) for o in row["options"])}
    without_examples = re.sub(r"\n\n.*(?=\noptions (?:of|for) all)", "", text, flags=re.S)
    for line in without_examples.splitlines():
        if row := re.match(r"  (pantera(?: completion|(?: [a-z][a-z-]*(?= |$))+))", line):
            command = row[1]
            found.add(command)
        elif not line.startswith(" "):
            command = "pantera"  # the options of all commands follow
        found |= {f"{command} {option}" for option in re.findall(r"--[a-z_-]+(?: VALUE)?", line)}
    usage = subprocess.run([site.program, "--help"], capture_output=True, text=True, check=True).stdout
    return found | {f"panterad {option}" for option in re.findall(r"(?<![\w-])--?[a-z][a-z-]*", usage)}


def run_commands(site, mock_url):
    values = {"MOCK": mock_url, "TOKEN": site.kept.get("traced token"), "DELETION": site.kept.get("deletion")}

    def run(line):
        if site.is_todays or site.release.at_least("0.8.0"):
            line = re.sub(rf"({'|'.join(RENAMED)})\b", lambda found: RENAMED[found[0]], line)
        return site.cli(re.sub("|".join(values), lambda found: values[found[0]], line))

    return {f"pantera {line} --json (#{number})": run(f"{line} --json")
            for version, lines in COMMAND_LINES.items() if site.release.at_least(version)
            for number, line in enumerate(lines)}


def changed_commands(old, new):
    """`old` and `new`: the results of run_commands."""
    found = []
    for name, was in old.items():
        now = new[name]
        if was.returncode != now.returncode:
            found.append(f"{name}: exit code was {was.returncode}, is {now.returncode}: {now.stderr}")
        elif was.stdout:
            found += [
                f"{name}: {line}" for line in lost_members(json.loads(was.stdout), json.loads(now.stdout))
            ]
    return found


def settings(table):
    """(kind, default, least, most) of each key and variable in the text of config.def, which panterad's
    parser is made from."""
    found = {name: (kind, default, int(least), int(most))
             for name, kind, default, least, most in SETTING.findall(table)}
    assert len(found) == len(re.findall(r"^(?:KEY|STORE|ENV)\(", table, re.M)), "config.def has a new layout"
    return found


# The second kind accepts every value of the first.
WIDER_KINDS = {"NETWORKS": "DESTINATIONS"}


def changed_settings(old, new):
    """A setting must stay, and must accept all values that it accepted."""
    found = []
    for name, (kind, _, least, most) in old.items():
        if name not in new:
            found.append(f"setting {name} is gone")
        elif new[name][0] not in (kind, WIDER_KINDS.get(kind)) or new[name][2] > least or new[name][3] < most:
            found.append(f"setting {name} was {old[name]}, is {new[name]}")
    return found


def spelled_out(table):
    """A configuration that sets each key of `table` to its default, if it has one."""
    config = {}
    for name, (_, default, _, _) in table.items():
        if default:
            *sections, key = name.split(".")[1:]
            section = config
            for part in sections:
                section = section.setdefault(part, {})
            section[key] = default
    return config


def offered_metrics(site):
    """A line for each metric with its type, for each series, and for each label of a series."""
    text = site.unrecorded().request(site.node.metrics_port, "GET", "/metrics").body.decode()
    found = {f"metric {name} of type {kind}" for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M)}
    for name, labels in re.findall(r"^(\w+)(.*)", text, re.M):
        found.add(f"metric {name}")
        found |= {f"label {label} of metric {name}" for label in re.findall(r'(\w+)="', labels)}
    return found
