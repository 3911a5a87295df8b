# SPDX-License-Identifier: Apache-2.0
"""With the chart's defaults, the bucket and one secret bring a registry back.
The commands are read from the manual."""
import collections
import json
import subprocess
import time
from pathlib import Path

from kubernetes_site import K8S, NAME, Operator, call, kubectl, manual, run, wait_until

NAMESPACE = "lost"
MAY_LOSE_SECONDS = 5
WRITES = 600
WRITER = {"name": "writer", "pass": "The-Writers-Password-1"}


def read_writes(text):
    return [json.loads(line) for line in text.splitlines()]


class BackupOperator(Operator):
    def wait_for_state(self, state):
        command = f"kubectl exec {NAME}-1 -- pantera backup status --json"
        wait_until(state, lambda: json.loads(self.shell(command, check=False) or "{}").get("state") == state)

    @property
    def address(self):
        return self.shell(f"kubectl get service {NAME} -o jsonpath={{.spec.clusterIP}}")

    def api(self, path, body, *options):
        """Tries again, because kube-proxy routes a service some time after its pods are ready."""
        return run("curl", "-sSf", "--retry", "20", "--retry-delay", "1", "--retry-connrefused",
                   f"http://{self.address}:8086/api/v1{path}", "--json", json.dumps(body), *options)

    def token(self, account):
        return json.loads(self.api("/auth/token", account))["token"]

    def add_writer(self):
        """The reset of the first administrator's password revokes that user's tokens."""
        password = self.shell(f"kubectl get secret {NAME}-admin -o "
                              "go-template='{{.data.password|base64decode}}'")
        token = self.token({"name": "admin", "pass": password})
        self.api(f"/users/{WRITER['name']}", {"pass": WRITER["pass"], "roles": ["admin"]},
                 "-X", "PUT", "-H", f"Authorization: Bearer {token}")

    def writes_command(self, mode):
        return ["python3", f"{K8S}/writes.py", mode, self.address, self.token(WRITER)]

    def freeze_under_load(self):
        """Returns the time. A frozen node ships nothing more, whereas a killed one would be restarted."""
        ids = self.shell("kubectl get pods -l apps.kubernetes.io/pod-index "
                         "-o jsonpath={.items[*].status.containerStatuses[0].containerID}")
        containers = ids.replace("containerd://", "").split()
        assert len(containers) == 3
        path = self.folder / "writes"
        command = [f"{K8S}/cluster", "run", *self.writes_command("write")]
        with path.open("w") as out, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out):
            wait_until("enough writes", lambda: path.read_text().count("\n") > WRITES)
            call(f"{K8S}/cluster", "freeze", *containers)
            return time.time()

    def assert_writes_are_back(self, lost_at):
        writes = read_writes((self.folder / "writes").read_text())
        missing = read_writes(self.shell(" ".join(self.writes_command("check")) + " < writes"))
        due = [write for write in writes if write["time"] < lost_at - MAY_LOSE_SECONDS]
        kinds = collections.Counter(write["kind"] for write in due)
        oldest = max((lost_at - write["time"] for write in missing), default=0)
        print(f"\nFIGURE {len(writes)} writes, due: {dict(kinds)}; {len(missing)} are missing, "
              f"the oldest from {oldest:.2f} s before the loss", flush=True)
        assert set(kinds) == {"file", "token", "revocation"}
        assert [write for write in missing if write in due] == []


def test_the_manual_brings_everything_back(values_file, tmp_path):
    """First the namespace is lost. After a rotation of the key, the restored registry loses its volumes."""
    values = json.loads(Path(values_file).read_text(encoding="utf-8"))
    values["storage"]["prefix"] = f"lost-{time.time_ns()}"
    values["configuration"] = {"document": {"repositories": {"builds": {"type": "file"}}}}
    operator = BackupOperator(tmp_path, NAMESPACE, values)
    install, restore, finish = manual("After losing all volumes")
    save_key, = manual("Backups")
    kubectl("create", "namespace", NAMESPACE)
    print(operator.shell("helm install registry helm/pantera -f values.yaml --wait", save_key))
    operator.add_writer()
    operator.wait_for_state("shipping")

    lost_at = operator.freeze_under_load()
    operator.shell(f"kubectl delete statefulset {NAME} --cascade=orphan",
                   "kubectl delete pods --all --grace-period=1")
    kubectl("delete", "namespace", NAMESPACE)
    kubectl("create", "namespace", NAMESPACE)
    print(operator.shell(install, restore, *manual("After losing the password"), finish))
    operator.assert_writes_are_back(lost_at)

    operator.wait_for_state("shipping")
    operator.shell(*manual("Rotating the key"), "rm cluster.key")
    lost_at = operator.freeze_under_load()
    operator.shell("kubectl delete pvc --all --wait=false", "kubectl delete pods --all --grace-period=1")
    operator.wait_for_state("foreign_log")
    print(operator.shell(save_key, restore, finish))
    operator.assert_writes_are_back(lost_at)
    operator.wait_for_state("shipping")
    kubectl("delete", "namespace", NAMESPACE)
