# SPDX-License-Identifier: Apache-2.0
"""Hosting keeps its records in Kubernetes objects. Today's program must read those that a release has
written, and respond as the release did. Kubernetes is a mock."""
import base64
import contextlib
import json
import re
import time

import pytest

from compat_compare import changed_answers, changed_values
from compat_releases import RELEASES, unaccepted
from compat_tour import HOSTING
from hosting_site import BUILDS, CONTEXT, PRIVATE_KEY, events, hosting_site, secret_values
from pantera import Client
from terminals import Terminal
from upgrades import PREVIOUS, TODAY, replace, wait_state

APPS, HOST = "shop-apps", "www.example.com"
GIT = {"type": "git", "repo_url": "git@git.example.com:shop/app.git", "git_ref": "main", "credential": "ci"}
STORED = ["/services", "/services/:id", "/services/:id/domains", "/services/:id/domains/:domain",
          "/services/:id/deployments", "/services/:id/logs", "/services/:id/metrics",
          "/services/:id/requests", "/services/:id/console/replicas", "/deployments/:id",
          "/jobs?project_id=shop", "/jobs/:id", "/jobs/:id/runs"]
RUN_LOG = "/jobs/:id/runs/:run/logs"
STREAMS = {"GET /services/:id/logs/stream", "GET /deployments/:id/logs/stream",
           "GET /services/:id/console/ws"}

pytestmark = pytest.mark.parametrize("release", [
    pytest.param(release, id=release.version, marks=[] if release is PREVIOUS else pytest.mark.long)
    for release in RELEASES if release.at_least("0.6.0")])


class Project:
    """The project "shop" with one object of each kind. `answers` has the last response of each route."""

    def __init__(self, site, release):
        self.site, self.kubernetes, self.release = site, site.kubernetes, release
        self.ids, self.answers = {"projects": "shop"}, {}

    def path(self, pattern):
        return re.sub(r"([\w-]+)/:\w+", lambda found: f"{found[1]}/{self.ids[found[1]]}", pattern)

    def send(self, method, pattern, body=None, **options):
        response = self.site.ask(method, self.path(pattern), body, **options)
        assert response.status < 300, (method, pattern, response)
        self.answers[f"{method} {pattern.partition('?')[0]}"] = response
        return response

    def create(self, pattern, body):
        created = self.send("POST", pattern, body).json()
        self.ids[pattern.rpartition("/")[2]] = created["id"]
        return created

    def deploy(self, source, **fields):
        return self.create("/deployments", {"service_id": self.ids["services"], "source": source, **fields})

    def fill(self):
        self.create("/services", self.site.service_body(name="web", env=[["COLOR", "green"]]))
        self.kubernetes.write_log(self.site.complete(self.deploy("external_image")), "listening")
        self.site.await_idle()
        self.create("/jobs", self.site.job_body(name="report", schedule="0 3 * * *"))
        self.ids["runs"] = self.send("POST", "/jobs/:id/run").json()["id"]
        self.send("POST", "/projects/:project/credentials/git", {"name": "ci", "private_key": PRIVATE_KEY})
        self.ids["uploads"] = self.send("POST", "/services/:id/uploads", CONTEXT).json()["upload_id"]
        self.fill_domain()
        self.fill_usage()
        if self.release.at_least("0.7.0"):
            self.fill_other_services()
            self.fill_failed_run()

    def fill_other_services(self):
        """A worker and a TCP server, which /services lists."""
        self.site.service(name="worker", internal_port=None, run_as_user=1234)
        self.site.service(name="cache", internal_port=None,
                          endpoints=[{"name": "data", "protocol": "tcp", "internal_port": 6379}])

    def fill_failed_run(self):
        run = self.kubernetes.objects[APPS, "jobs", self.ids["runs"]]
        crash = {"name": "app", "state": {"terminated": {"exitCode": 1, "reason": "Error"}}}
        pod = self.kubernetes.add_pod(run, {"containerStatuses": [crash]})
        self.kubernetes.write_log(pod, "no such table")
        run["status"] = {"failed": 1, "conditions": [{"type": "Failed", "status": "True"}]}

    def fill_domain(self):
        domain = self.create("/services/:id/domains", {"hostname": HOST})
        self.ids["denia-challenge"] = domain["challenge_token"]
        challenge = "/.well-known/denia-challenge/:token"
        proof = self.send("GET", challenge, headers={"Host": HOST}).body
        self.site.web.pages[HOST + self.path(challenge)] = (200, proof)
        assert self.send("POST", "/services/:id/domains/:domain/verify").json()["status"] == "verified"

    def fill_usage(self):
        labels = {"pantera/kind": "service", "pantera/project": "shop", "pantera/name": "web"}
        self.kubernetes.store((APPS, "podmetrics", "web"), {
            "metadata": {"name": "web", "labels": labels},
            "containers": [{"name": "app", "usage": {"cpu": "250m", "memory": "3Mi"}}]})
        request = {"DownstreamContentSize": 12, "DownstreamStatus": 200, "Duration": 34_567_890,
                   "RequestHost": HOST, "RequestMethod": "GET", "RequestPath": "/",
                   "ServiceName": f"{APPS}-web-http@kubernetes",
                   "StartUTC": time.strftime("%FT%TZ", time.gmtime(time.time() + 10))}
        self.kubernetes.write_log(self.kubernetes.add_traefik(), json.dumps(request), container="traefik")

    def look(self):
        seen = {pattern: self.send("GET", pattern).json() for pattern in STORED}
        seen["the deployment's log"] = self.send("GET", "/deployments/:id/logs").body
        if self.release.at_least("0.7.0"):
            seen[RUN_LOG] = self.send("GET", RUN_LOG).json()
        for pattern in ("/services/:id/logs/stream", "/deployments/:id/logs/stream"):
            with self.site.stream(self.path(pattern)) as response:
                seen[pattern] = next(events(response))
        ticket = self.send("POST", "/services/:id/console/tickets", {"replica_index": 0}).json()
        terminal = Terminal(("127.0.0.1", self.site.nodes[0].api_port), ticket["ws_path"])
        terminal.type("exit 7\n")
        seen["the console's exit code"] = terminal.finish()["exit"]["code"]
        assert all(seen.values()), seen
        return seen

    def pull_token(self):
        secret = self.kubernetes.objects[APPS, "secrets", "pantera-pull"]
        login = json.loads(secret_values(secret).popitem()[1])["auths"][self.site.registry]["auth"]
        return base64.b64decode(login).decode().split(":")[1]

    def build_secrets(self, deployment):
        return secret_values(self.site.await_object(BUILDS, "secrets", deployment))

    def use_and_delete(self):
        for pattern in ("/services/:id", "/jobs/:id"):
            self.send("PUT", pattern, self.send("GET", pattern).json())
        self.site.complete(self.deploy("redeploy"))
        token = self.build_secrets(self.deploy("upload", upload_id=self.ids["uploads"]))["context-token"]
        assert self.send("GET", "/services/:id/uploads/:upload", user=f"Bearer {token}").body == CONTEXT
        from_git = self.site.deploy(self.site.service(source=GIT), "git")
        assert self.build_secrets(from_git)["ssh-key"].split() == PRIVATE_KEY.split()
        for pattern in ("/services/:id/domains/:domain", "/services/:id", "/jobs/:id",
                        "/projects/:project/credentials/git?name=ci"):
            self.send("DELETE", pattern)


@contextlib.contextmanager
def filled_project(folder, release, program):
    with contextlib.ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            if program is not TODAY:
                patch.setenv("PANTERA_TEST_BINARY", program)
            site = stack.enter_context(hosting_site(folder, console=True, access_log_namespace="traefik"))
        project = Project(site, release)
        project.fill()
        yield project


def test_the_objects_of_the_release_keep_working(release, tmp_path):
    with filled_project(tmp_path, release, release.program) as project:
        (node,) = project.site.nodes
        assert node.admin().must("GET", "/cluster")["schema"] == release.schema
        before, pull_token = project.look(), project.pull_token()
        replace(node, TODAY)
        wait_state(node.admin(), "done")
        assert unaccepted(release, changed_values(before, project.look())) == []
        if release.at_least("0.7.0"):  # Since then, the pull secret is a stored token.
            assert Client(node, token=pull_token).get("/v2/shop/app/tags/list").json()["tags"] == ["1"]
        project.use_and_delete()


def test_every_route_responds_as_in_the_release(release, tmp_path_factory):
    def answers_of(program):
        with filled_project(tmp_path_factory.mktemp("hosting"), release, program) as project:
            project.look()
            project.use_and_delete()
            return project.answers

    old = answers_of(release.program)
    routes = {f"{route.method} {re.sub('^/denia(/v1)?', '', route.pattern)}" for route in release.routes
              if route.works and re.search(HOSTING, route.pattern)}
    assert set(old) | STREAMS == routes
    assert unaccepted(release, changed_answers(old, answers_of(TODAY))) == []
