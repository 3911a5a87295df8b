# SPDX-License-Identifier: Apache-2.0
"""Follows docs/guide/config-in-git.md. Files, commands and the pipeline's jobs come from that page."""

import pathlib
import re
import subprocess

import pytest
import yaml
from config_site import DIFFERS, SECRET, between, new_site

from command_line import OK, USAGE
from job_issuer import Issuer
from pantera import ROOT

__all__ = ["between", "new_site"]
pytestmark = pytest.mark.long

PAGE = pathlib.Path(ROOT, "docs/guide/config-in-git.md").read_text(encoding="utf-8")
ADOPT, REVIEW, APPLY, SET_UP, EMERGENCY = re.findall(r"```sh\n(.*?)```", PAGE, re.S)
PLAN, CONFLICT = re.findall(r"```text\n(.*?)```", PAGE, re.S)
FILES = dict(re.findall(r"```yaml\n# (\S+)\n(.*?)```", PAGE, re.S))
PIPELINE = yaml.safe_load(FILES[".gitlab-ci.yml"])


def shell(site, script, variables, code=OK):
    env = site.cli.environment(variables | {"PANTERA_URL": site.cli.url})
    result = subprocess.run(
        ["sh", "-ec", script], cwd=site.home.parent, env=env, text=True, capture_output=True, check=False
    )
    assert code in (None, result.returncode), result.stdout + result.stderr
    return result


def test_a_running_server_moves_into_git(new_site, tmp_path):
    site = new_site()
    site.admin.put_user("leaver", roles=["admin"])
    shell(site, ADOPT, site.env)
    document = yaml.safe_load((tmp_path / "registry.yaml").read_text())
    del document["users"]["leaver"]
    (tmp_path / "registry.yaml").write_text(yaml.safe_dump(document))
    assert PLAN in shell(site, REVIEW, site.env, DIFFERS).stdout
    site.admin.put_role("by-hand", {})
    assert shell(site, APPLY, site.env).stdout.endswith("unchanged\nrole by-hand\n")
    assert site.admin.api("GET", "/users/leaver").status == 404


class Runner:
    """Stands in for GitLab: expands a job's matrix, and gives it its token or its environment's secrets."""

    def __init__(self, issuer):
        self.issuer, self.sites, self.secrets = issuer, {}, {}

    def set_up(self, name, site):
        variables = PIPELINE[name]["variables"]
        self.sites[variables["PANTERA_URL"]] = site
        out = shell(site, SET_UP, site.env | variables | {"VENDOR_TOKEN": SECRET}).stdout
        platform, web = re.findall(r"\S{60,}", out)
        self.secrets[f"{name}/platform"] = {"PANTERA_TOKEN": platform, "VENDOR_TOKEN": SECRET}
        self.secrets[f"{name}/web"] = {"PANTERA_TOKEN": web}
        return site

    def run(self, name, code=OK):
        job, results = PIPELINE[name], []
        for row in job["parallel"]["matrix"]:
            for team in row["TEAM"]:
                variables = job.get("variables", {}) | row | {"TEAM": team}
                variables |= self.secrets.get(job.get("environment", "").replace("$TEAM", team), {})
                for variable, claims in job.get("id_tokens", {}).items():
                    variables[variable] = self.issuer.token(project_id="42", **claims)
                site = self.sites[variables["PANTERA_URL"]]
                results.append(shell(site, "\n".join(job["script"]), variables, code))
        return results


def test_two_teams_and_two_environments(new_site, between, tmp_path):
    with Issuer() as issuer:
        for name, text in FILES.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            local = text.replace("https://gitlab.example", issuer.url)
            (tmp_path / name).write_text(local.replace("https://npm.vendor.example", between.url))
        runner = Runner(issuer)
        staging, production = (runner.set_up(name, new_site(name)) for name in ("staging", "production"))

        assert ["2 to create" in job.stdout for job in runner.run("check")] == [False, True, False, True]
        runner.run("staging")
        assert ["web" in site.export()["repositories"] for site in (staging, production)] == [True, False]
        runner.run("production")
        assert all(re.search(r"\n\d+ unchanged\n$", job.stdout) for job in runner.run("check"))
        for site, age in ((staging, "1d"), (production, "7d")):
            assert site.admin.must("GET", "/cooldown/config")["minimum_allowed_age"] == age

        web = tmp_path / "web/registry.yaml"
        web.write_text(FILES["web/registry.yaml"] + "settings: {cooldown: {enabled: false}}\n")
        refused = runner.run("check", None)[1]
        assert refused.returncode != OK and CONFLICT in refused.stderr
        web.write_text(FILES["web/registry.yaml"].replace("quota", "qouta"))
        assert runner.run("check", None)[1].returncode == USAGE
        web.write_text(FILES["web/registry.yaml"])

        assert "the source 'platform'" in shell(production, EMERGENCY, production.env).stderr
        assert [job.returncode == OK for job in runner.run("production", None)] == [True, False]
