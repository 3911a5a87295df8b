# SPDX-License-Identifier: Apache-2.0
"""The agent's chart on a real kubelet: retention keeps what the cluster needs, and a block finds it.

The node runs beside Kubernetes, so that the container runtime can pull from localhost without TLS."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from kubernetes_site import K8S, STATE, call, kubectl, run, wait_until
from pantera import PASSWORD, USER, binary
from tools import ROOT

PORT, NAMESPACE = 5000, "shop"
IMAGE = f"localhost:{PORT}/images/app"


class RegistryBesideKubernetes:
    """A node in the network namespace of Kubernetes, and the commands that talk to it."""

    def __init__(self, folder):
        self.folder, self.url = folder, f"http://10.244.0.1:{PORT}"
        self.env = {"PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": PASSWORD}
        meta = {"home": str(folder / "data"), "host": "0.0.0.0", "port": PORT, "single_port": True}
        meta |= {"api_port": PORT + 1, "metrics": {"port": PORT + 2}}
        meta |= {"agents": {"stale_after": "10s", "offline_after": "20s"}}
        (folder / "pantera.yml").write_text(json.dumps({"meta": meta}))
        (folder / "pantera").symlink_to(os.path.abspath(binary()))
        env = {"PATH": os.environ["PATH"]} | self.env
        command = ["nsenter", "--net=/run/netns/pantera-k8s", binary(), "-f", folder / "pantera.yml"]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=env)
        wait_until("the node", lambda: b"panterad is ready" in (folder / "log").read_bytes())

    def shell(self, text):
        """Returns standard output and standard error."""
        path = f"PATH={self.folder}:$PATH; exec 2>&1; cd {ROOT}"
        return run("bash", "-eo", "pipefail", "-c", f"{path}\n{text}", PANTERA_URL=self.url, **self.env)

    def get(self, path):
        options = ["-sSf", "-u", f"{USER}:{PASSWORD}", "-H", "Last-Event-ID: 0"]
        return json.loads(run("curl", *options, f"{self.url}/api/v1{path}"))

    def push(self, tag):
        layout = f"{STATE}/pause/layout"
        call("umoci", "config", "--image", f"{layout}:1", "--tag", f"app-{tag}", "--config.label", f"v={tag}")
        options = f"-q --dest-tls-verify=false --dest-creds '{USER}:{PASSWORD}'"
        self.shell(f"skopeo --insecure-policy copy {options} oci:{layout}:app-{tag} docker://{IMAGE}:{tag}")

    def tags(self):
        listing = run("curl", "-sSf", "-u", f"{USER}:{PASSWORD}", f"{self.url}/v2/images/app/tags/list")
        return set(json.loads(listing)["tags"])


@pytest.fixture(name="site")
def _site(values_file, tmp_path):
    site = RegistryBesideKubernetes(tmp_path)
    site.shell("pantera retention run")  # now the daily run is not due
    kubectl("create", "namespace", NAMESPACE)
    create_pull_secret(site)
    yield site
    print(kubectl("-n", "pantera-agent", "logs", "deployment/pantera-agent", check=False))
    run("helm", "uninstall", "pantera-agent", "-n", "pantera-agent", check=False)
    kubectl("delete", "namespace", NAMESPACE, "pantera-agent", check=False)
    site.process.terminate()
    site.process.wait()


def manual_commands(page, heading):
    section = Path(ROOT, page).read_text(encoding="utf-8").split(f"## {heading}\n")[1]
    return re.search(r"```sh\n(.*?)```", section, re.DOTALL)[1].rstrip()


def create_pull_secret(site):
    commands = manual_commands("docs/guide/ci.md", "Pull images from Kubernetes")
    site.shell(commands.replace("registry.example", f"localhost:{PORT}") + f" -n {NAMESPACE}")


def pod(tag, **spec):
    container = {"name": "app", "image": f"{IMAGE}:{tag}", "imagePullPolicy": "Always"}
    spec |= {"containers": [container], "imagePullSecrets": [{"name": "pantera"}]}
    return {"template": {"metadata": {"labels": {"tag": tag}}, "spec": spec}}


def suspended_cron_job(tag):
    job = {"spec": pod(tag, restartPolicy="Never")}
    return {"schedule": "0 0 1 * *", "suspend": True, "jobTemplate": job}


def run_report_now():
    kubectl("-n", NAMESPACE, "create", "job", "now", "--from=cronjob/report")
    kubectl("-n", NAMESPACE, "wait", "--for=jsonpath={.status.ready}=1", "job/now", "--timeout=120s")


def start_workloads():
    """A Deployment runs the tag 1, and a suspended CronJob would run the tag 2."""
    web = pod("1") | {"selector": {"matchLabels": {"tag": "1"}}}
    for version, kind, name, spec in (
        ("apps/v1", "Deployment", "web", web),
        ("batch/v1", "CronJob", "report", suspended_cron_job("2")),
    ):
        manifest = json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
        command = [f"{K8S}/cluster", "run", "kubectl", "-n", NAMESPACE, "apply", "-f", "-"]
        subprocess.run(command, input=manifest, text=True, check=True)
    kubectl("-n", NAMESPACE, "rollout", "status", "deployment/web", "--timeout=120s")


def install_agent(site):
    commands = manual_commands("docs/guide/running.md", "Install the agent")
    options = " --set image.pullPolicy=Never --set interval=2s --wait"
    site.shell(commands.replace("https://registry.example", site.url) + options)


def test_retention_keeps_what_runs_and_a_block_finds_it(site):
    site.shell("""pantera repo create images docker --set 'retention=[{"keep_versions": 1}]'""")
    for tag in "1234":
        site.push(tag)
    start_workloads()
    install_agent(site)
    wait_until(
        "the inventory", lambda: site.get("/repositories/images/workloads?package=app")["total"] == 2, 30
    )

    preview = site.shell("pantera retention show images")
    assert "web" in preview and "report" in preview, preview
    site.shell("pantera retention run")
    assert site.tags() == {"1", "2", "4"}
    kubectl("-n", NAMESPACE, "rollout", "restart", "deployment/web")
    kubectl("-n", NAMESPACE, "rollout", "status", "deployment/web", "--timeout=120s")
    run_report_now()

    site.shell("pantera block add docker:app@1 --reason INC-4711")
    wait_until("the event", lambda: "running_image_blocked" in json.dumps(site.get("/events")))
    (found,) = json.loads(site.shell("pantera affected docker:app@1 --json"))["running"]["items"]
    place = [found[key] for key in ("cluster", "namespace", "kind", "workload", "running")]
    assert place == ["prod", NAMESPACE, "Deployment", "web", True]
    site.shell("pantera block remove 1")  # The list of tags leaves out blocked ones.

    kubectl("-n", "pantera-agent", "scale", "deployment/pantera-agent", "--replicas=0")
    wait_until("the pause", lambda: site.get("/agents")["retention_paused"])
    site.push("5")
    assert "prod" in site.shell("pantera retention run || true")
    assert site.tags() == {"1", "2", "4", "5"}
    assert re.search("Not checked.*'prod' is offline", site.shell("pantera affected docker:app@1"))


def test_helm_rolls_a_cron_job_back_after_retention(site, tmp_path):
    """Only Helm's own history still has the earlier image."""
    site.shell("""pantera repo create images docker --set 'retention=[{"keep_versions": 1}]'""")
    for tag in "123":
        site.push(tag)
    chart = tmp_path / "chart"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{apiVersion: v2, name: report, version: 1.0.0}")
    cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"}}
    cron_job["spec"] = suspended_cron_job("{{ .Values.tag }}")
    (chart / "templates/report.yaml").write_text(json.dumps(cron_job))
    install_agent(site)

    def reported_images():
        return [item["image"] for item in site.get("/repositories/images/workloads?package=app")["items"]]

    for tag in "13":
        run("helm", "upgrade", "--install", "report", str(chart), "-n", NAMESPACE, "--set", f"tag={tag}")
        wait_until("the inventory", lambda tag=tag: reported_images() == [f"{IMAGE}:{tag}"], 30)
    assert "needed for rollbacks" in site.shell("pantera retention show images")
    site.shell("pantera retention run")
    assert site.tags() == {"1", "3"}
    run("helm", "rollback", "report", "1", "-n", NAMESPACE)
    run_report_now()
