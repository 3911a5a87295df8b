# SPDX-License-Identifier: Apache-2.0
"""What people do with charts, and the ways back. Each drill has a namespace, and reads the manual."""
import json
import secrets
from pathlib import Path

import pytest
import yaml

from kubernetes_site import NAME, Load, Operator, chart_of, import_image, kubectl, manual, run, wait_until
from upgrades import PREVIOUS

UPGRADE = "helm upgrade --install registry helm/pantera -f values.yaml --wait"
SCALE = f"kubectl scale statefulset {NAME} --replicas="
RENDERING = "Argo CD and `helm template`"


class DrillOperator(Operator):
    """Remembers a password and a file, which no drill may lose."""

    password = None

    @property
    def address(self):
        return self.shell(f"kubectl get service {NAME} -o jsonpath={{.spec.clusterIP}}")

    def curl(self, port, path, *words):
        """Tries again, because kube-proxy routes a service some time after its pods are ready."""
        return run("curl", "-sSf", "--retry", "20", "--retry-delay", "1", "--retry-connrefused", "-m", "10",
                   f"http://{self.address}:{port}{path}", *words)

    def token(self):
        account = json.dumps({"name": "admin", "pass": self.password})
        return json.loads(self.curl(8086, "/api/v1/auth/token", "-d", account))["token"]

    def stored_password(self):
        secret = self.values.get("admin", {}).get("existingSecret", f"{NAME}-admin")
        return self.shell(f"kubectl get secret {secret} -o " "go-template='{{.data.password|base64decode}}'")

    def generated_secrets(self):
        return self.shell(f"kubectl get secret {NAME}-{{admin,jobs,authority}} -o jsonpath={{..data}}")

    def own_keys(self):
        command = "panterad -f /etc/pantera/pantera.yml --print-cluster-key"
        return self.shell(f"kubectl exec {NAME}-1 -- {command}")

    def saved_keys(self):
        return self.shell(manual("Backups")[0], "cat cluster.key")

    def ask(self, words):
        return json.loads(self.shell(f"kubectl exec {NAME}-1 -- pantera {words} --json", check=False) or "{}")

    def refusal(self, commands):
        """The output of commands whose last one must fail."""
        return self.shell(f"! ( {commands} ) 2>&1")

    def wait_for_pods(self, count, ready="true"):
        command = "kubectl get pods -l apps.kubernetes.io/pod-index -o jsonpath={..ready}"
        wait_until(f"{count} pods", lambda: self.shell(command).split() == [ready] * count)

    def install(self, *commands):
        self.shell(*commands)
        self.wait_for_pods(self.values.get("replicas", 3))
        self.password = self.stored_password()
        self.curl(8080, "/files/kept", "-X", "PUT", "-d", "precious", "-u", f"admin:{self.password}")

    def assert_serves(self, count):
        def members():
            return [(m["role"], m["reachable"]) for m in self.ask("cluster status").get("members", [])]

        self.wait_for_pods(count)
        wait_until(f"{count} voters", lambda: members() == [("voter", True)] * count)
        assert self.stored_password() == self.password
        assert self.curl(8080, "/files/kept", "-u", f"admin:{self.password}") == "precious"

    def assert_whole(self, count):
        """Only a cluster that has proved since its start that it owns the bucket ships its log."""
        self.assert_serves(count)
        wait_until("shipping", lambda: self.ask("backup status").get("state") == "shipping")
        status = self.ask("backup status")
        assert not status["copy"] and [claim["state"] for claim in status["claims"]] == ["owned"]


@pytest.fixture(name="site")
def fixture_site(values_file, tmp_path):
    namespace = f"drill-{secrets.token_hex(3)}"
    values = json.loads(Path(values_file).read_text(encoding="utf-8")) | {"backup": {"period": "1d"}}
    values["storage"]["prefix"] = namespace
    kubectl("create", "namespace", namespace)
    site = DrillOperator(tmp_path, namespace, values)
    yield site
    site.shell("kubectl logs -l apps.kubernetes.io/pod-index --prefix --tail=-1 > nodes.log", check=False)
    kubectl("delete", "namespace", namespace, "--wait=false")


def test_rollbacks_across_a_resize(site):
    site.add_values({"replicas": 1})
    site.install(UPGRADE)
    with Load(site) as load:
        mistake = "--set replicas=3 --set configuration.document=wrong"
        assert "rolled back" in site.refusal(f"{UPGRADE} --atomic {mistake}")
        site.assert_whole(1)
        site.shell(f"{UPGRADE} --set replicas=3")
        site.assert_whole(3)
        site.shell(f"kubectl exec {NAME}-1 -- pantera cluster transfer 3")
        for count in (1, 3):
            site.shell("helm rollback registry --wait")
            site.assert_whole(count)
    assert load.result["failures"] == []


def test_kubectl_scale(site):
    site.install(UPGRADE)
    with Load(site) as load:
        site.shell(manual("Change the number of nodes")[0])
        site.assert_whole(5)
        for count in (1, 3):
            site.shell(f"{SCALE}{count}")
            site.assert_whole(count)
    assert load.result["failures"] == []
    for way_back in (f"{SCALE}3", f"{UPGRADE} --force-conflicts"):
        site.shell(f"{SCALE}0")
        site.wait_for_pods(0)
        assert "replicas=3 first" in site.refusal(f"{UPGRADE} --set replicas=1")
        site.shell(way_back)
        site.assert_whole(3)


def test_uninstall_and_install(site):
    uninstall, delete_the_rest = manual("Uninstall")
    kubectl("delete", "namespace", site.namespace)
    site.install(f"{UPGRADE} --create-namespace")
    assert "immutable" not in site.shell("helm get manifest registry")
    before, keys = site.generated_secrets(), site.own_keys()
    site.shell(uninstall)
    assert site.saved_keys() == keys
    assert "replicas=3 first" in site.refusal(f"{UPGRADE} --set replicas=1")
    site.shell(UPGRADE)
    site.assert_whole(3)
    assert site.generated_secrets() == before
    site.shell(uninstall, delete_the_rest)
    assert NAME not in site.shell("kubectl get all,pvc,secret,configmap,role,rolebinding,serviceaccount")


def test_rendering_again_and_again(site):
    make_secrets, apply = manual(RENDERING)
    site.add_values(yaml.safe_load(manual(RENDERING, "yaml")[0]))
    site.install(make_secrets, apply)
    version = f"kubectl get secret {NAME}-cluster-key -o jsonpath={{..resourceVersion}}"
    site.assert_whole(3)
    assert site.saved_keys() == site.own_keys()
    before = site.shell(version)
    for turn, count in enumerate((3, 1, 3)):
        document = {"repositories": {f"turn-{turn}": {"type": "file"}}}
        site.add_values({"replicas": count, "configuration": {"document": document}})
        site.shell(apply, f"kubectl wait --for=condition=complete job/{NAME}-apply --timeout=2m")
        site.assert_whole(count)
        assert f"turn-{turn}" in site.ask("config export")["repositories"]
    assert site.shell(version) == before


def test_rendering_cannot_replace_generated_secrets(site):
    apply = manual(RENDERING)[1]
    site.install(apply)
    before = site.generated_secrets()
    said = site.refusal(apply)
    assert "field is immutable" in said and f"secret/{NAME}-cluster-key unchanged" in said
    assert site.saved_keys() == site.own_keys()
    site.add_values({"admin": {"existingSecret": f"{NAME}-admin"}, "jobs": {"existingSecret": f"{NAME}-jobs"},
                     "certificates": {"source": "existing", "existingSecret": f"{NAME}-nodes"}})
    site.shell(apply)
    site.assert_whole(3)
    assert site.generated_secrets() == before


def test_subchart(site):
    site.add_values({"replicas": 1})
    parent = site.folder / "parent"
    parent.mkdir()
    dependency, = manual("As a subchart", "yaml")
    (parent / "Chart.yaml").write_text(f"apiVersion: v2\nname: parent\nversion: 1.0.0\n{dependency}")
    (parent / "values.yaml").write_text(yaml.safe_dump({"pantera": site.values, "global": {"team": "a"}}))
    enable = "helm upgrade --install registry ./parent --wait --set pantera.enabled="
    site.install("helm dependency build --skip-refresh parent", f"{enable}true")
    site.shell(f"{enable}false")
    site.wait_for_pods(0)
    site.shell(f"{enable}true")
    site.assert_whole(1)


def test_a_single_node_with_tls(site):
    """`kubectl scale` cannot harm it, and the command in its pod does not need the service."""
    site.add_values({"replicas": 1, "storage": {"type": "fs"}, "tls": {"existingSecret": "web"}})
    site.shell("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=web -keyout tls.key -out tls.crt "
               f"-addext subjectAltName=DNS:{NAME}.{site.namespace}.svc",
               "kubectl create secret generic web --from-file=tls.key,tls.crt,ca.crt=tls.crt",
               UPGRADE, f"{SCALE}3", f"kubectl delete service {NAME}")
    wait_until("the refusal", lambda: "not in the list" in site.shell(f"kubectl logs {NAME}-2", check=False))
    status = site.ask("cluster status --ca /etc/pantera/tls/ca.crt")
    assert status["current"] and [m["id"] for m in status["members"] if m["role"] == "voter"] == [1]
    address = site.shell(f"kubectl get pod {NAME}-1 -o jsonpath={{.status.podIP}}")
    run("curl", "-sSfk", "-X", "PUT", "-d", "precious", "-u", f"admin:{site.stored_password()}",
        f"https://{address}:8080/files/kept")


def test_two_lost_volumes(site):
    status, recover = manual("After losing most volumes")
    site.install(UPGRADE)
    site.assert_whole(3)
    site.shell(f"kubectl delete pvc data-{NAME}-{{1,2}} --wait=false",
               f"kubectl delete pod {NAME}-{{1,2}} --grace-period=1")
    started = "kubectl get pods -o jsonpath={..started}"
    wait_until("the empty pods", lambda: site.shell(started) == "true true true")
    site.wait_for_pods(3, ready="false")
    assert "as seen by node 3" in site.refusal(status)
    site.shell(recover)
    site.assert_whole(3)


def test_lost_password(site):
    site.install(UPGRADE)
    site.shell(f"kubectl delete secret {NAME}-admin", UPGRADE, *manual("After losing the password"))
    assert "401" in site.refusal(f"curl -sSf -u admin:{site.password} {site.address}:8080/files/kept")
    site.password = site.stored_password()
    site.shell(UPGRADE, "helm test registry")
    site.assert_whole(3)


def test_the_chart_of_the_last_release(site):
    """Its values keep working. A rollback to its revision, which has no hook, also shrinks the cluster."""
    import_image(PANTERA_TEST_BINARY=PREVIOUS.program)
    old_chart = chart_of(PREVIOUS.commit)
    site.add_values({"replicas": 1})
    site.install(UPGRADE.replace("helm/pantera", old_chart))
    before = site.generated_secrets()
    site.shell(f"{UPGRADE} --reuse-values --set upgrade.hold=true")
    site.shell(f"{UPGRADE} --reuse-values --set replicas=3")
    site.assert_serves(3)
    site.shell("helm rollback registry 1 --wait")
    site.assert_serves(1)
    site.shell(UPGRADE.replace("-f", f"-f {old_chart}/values.yaml -f"), manual("Uninstall")[0], UPGRADE,
               f"kubectl exec {NAME}-1 -- pantera cluster upgrade finalize")
    site.assert_whole(1)
    assert site.generated_secrets() == before


def test_an_upgraded_cluster_keeps_its_key_and_survives_its_volumes(site):
    """The last release's chart, with its defaults, leaves the key on the volumes."""
    import_image(PANTERA_TEST_BINARY=PREVIOUS.program)
    site.add_values({"backup": {}})
    site.install(UPGRADE.replace("helm/pantera", chart_of(PREVIOUS.commit)))
    keys = site.own_keys()
    assert "backup.to=backups" in site.refusal(f"{UPGRADE} --reuse-values --set backup.schedule=@daily")
    site.shell(f"{UPGRADE} --reuse-values")
    site.assert_whole(3)
    assert site.own_keys() == site.saved_keys() == keys

    site.shell("kubectl delete pvc --all --wait=false", "kubectl delete pods --all --grace-period=1")
    wait_until("the empty registry", lambda: site.ask("backup status").get("state") == "foreign_log")
    site.shell(manual("Backups")[0], *manual("After losing all volumes")[1:])
    site.assert_whole(3)


def test_one_value_gives_rehearsed_backups(site):
    """The test's server has one bucket, so they are not good."""
    bucket = site.values["storage"]["bucket"]
    site.add_values({"replicas": 1, "backup": {"to": f"s3://{bucket}/{site.namespace}-backups"}})
    site.install(UPGRADE)
    wait_until("the rehearsal", lambda: site.ask("backup status")["full_backups"]["last_rehearsal"])
    status = site.ask("backup status")
    assert (status["storage"], status["full_backups"]["state"]) == ("backups", "exposed")


def test_an_own_key(site):
    site.add_values({"replicas": 1, "clusterKey": {"existingSecret": "pantera-keys"}})
    site.install(*manual("Providing your own key"), UPGRADE)
    assert site.own_keys() == (site.folder / "cluster.key").read_text()
    assert "cluster-key" not in site.shell("kubectl get secrets")
