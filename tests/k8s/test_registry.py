# SPDX-License-Identifier: Apache-2.0
"""What operators do to a registry on Kubernetes while builds use it. Each test leaves three healthy nodes."""
import json

from kubernetes_site import (CHART, K8S, NAME, STATE, Load, Registry, call, chart_of, import_image, kubectl,
                             run, wait_until)
from upgrades import PREVIOUS

OLD_CHART = "69b88bb"  # its jobs sign in as the first administrator


def test_helm_test(registry):
    run("helm", "test", "registry", "--timeout", "3m")
    assert registry.voters() == [1, 2, 3]


def test_rolling_upgrade(registry):
    """Every pod is replaced, and no request fails."""
    with Load(registry) as load:
        registry.upgrade("podAnnotations.turn=second")
    assert load.result["failures"] == []


def test_resize(registry):
    """3, 5, 3, 1 and 3 nodes: members follow the pods, and no request fails."""
    with Load(registry) as load:
        for replicas in (5, 3, 1, 3):
            registry.upgrade(f"replicas={replicas}")
            wait_until(f"{replicas} voters", lambda: registry.voters() == list(range(1, replicas + 1)))
    assert load.result["failures"] == []


def test_lost_volume(registry):
    """A node whose volume is gone comes back with an empty one."""
    claim = f"data-{NAME}-2"
    with Load(registry):
        kubectl("delete", "pvc", claim, "--wait=false")
        kubectl("delete", "pod", f"{NAME}-2")
        kubectl("wait", "--for=create", f"pod/{NAME}-2", "--timeout=60s")
        kubectl("wait", "--for=condition=Ready", f"pod/{NAME}-2", "--timeout=180s")
        wait_until("three voters", lambda: registry.voters() == [1, 2, 3])


def test_killed_process(registry):
    """kill -9 of the leader's process: requests under way may fail, but no acknowledged upload is lost."""
    leader = registry.status()["leader"]

    def container():
        return kubectl("get", "pod", f"{NAME}-{leader}", "-o",
                       "jsonpath={.status.containerStatuses[0].containerID}").removeprefix("containerd://")

    before = container()
    with Load(registry):
        call(f"{K8S}/cluster", "kill", before)
        wait_until("a new container", lambda: container() != before)
        wait_until("three voters", lambda: registry.voters(pod=leader % 3 + 1) == [1, 2, 3])


def test_renewed_certificate(registry):
    """An upgrade renews the nodes' certificate. They use it without a restart."""
    def expiry():
        pod = kubectl("get", "pod", f"{NAME}-1", "-o", "jsonpath={.status.podIP}")
        metrics = run("curl", "-sSf", f"http://{pod}:8087/metrics").splitlines()
        return [line for line in metrics if line.startswith("pantera_certificate_") and "tls.crt" in line]

    before = expiry(), kubectl("get", "pods", "-o", "jsonpath={.items[*].metadata.uid}")
    registry.upgrade()
    wait_until("the new certificate", lambda: expiry() != before[0], 180)
    assert kubectl("get", "pods", "-o", "jsonpath={.items[*].metadata.uid}") == before[1]


def one_node(registry, release, chart=CHART, **more):
    """Another installation."""
    with open(registry.values, encoding="utf-8") as f:
        values = {**json.load(f), "replicas": 1, **more}
    values["storage"]["prefix"] = release
    with open(f"{STATE}/{release}.json", "w", encoding="utf-8") as f:
        json.dump(values, f)
    return Registry(f"{STATE}/{release}.json", release, chart)


def api(registry, method, path, body):
    run("curl", "-sSf", "-X", method, f"http://{registry.address}:8086/api/v1{path}", "-d", json.dumps(body),
        "-H", f"Authorization: Bearer {registry.token()}", "-H", "Content-Type: application/json")


def change_password(registry):
    password = kubectl("get", "secret", f"{registry.name}-admin", "-o",
                       "go-template={{.data.password | base64decode}}")
    api(registry, "POST", "/users/admin/password", {"old_pass": password, "new_pass": "Another-Password-2"})


def user_of(registry):
    field = "jsonpath={.spec.securityContext.runAsUser}"
    return int(kubectl("get", "pod", f"{registry.name}-1", "-o", field))


def test_any_user_id_and_the_jobs_credential(registry):
    """As in OpenShift: a user that the image does not know, in the group 0. Resizing goes on after the
    first administrator's password has changed."""
    context = {"runAsUser": 1000730000, "runAsGroup": 0, "fsGroup": None}
    other = one_node(registry, "any", podSecurityContext=context)
    run("helm", "test", "any", "--timeout", "3m")
    assert user_of(other) == 1000730000
    change_password(other)
    other.upgrade("replicas=3", "test.roundTrip=false")
    run("helm", "test", "any", "--timeout", "3m")
    other.uninstall()


def test_upgrade_from_an_older_chart(registry):
    """With --reuse-values, and although the password has changed: the pods keep their user, and the jobs get
    their token."""
    image = kubectl("get", "pod", f"{NAME}-1", "-o", "jsonpath={.spec.containers[0].image}")
    other = one_node(registry, "older", chart_of(OLD_CHART),
                     image={"pullPolicy": "Never", "tag": image.rpartition(":")[2]})
    change_password(other)
    other.chart = CHART
    other.upgrade("test.roundTrip=false")
    assert user_of(other) == 10001
    run("helm", "test", "older", "--timeout", "3m")
    other.uninstall()


def test_hold_rollback_and_finalize(registry):
    """From the chart and the image of the last release, with --reuse-values. No request fails."""
    import_image(PANTERA_TEST_BINARY=PREVIOUS.program)
    with open(registry.values, encoding="utf-8") as f:
        values = json.load(f)
    values["storage"]["prefix"] = "held"
    with open(f"{STATE}/held.json", "w", encoding="utf-8") as f:
        json.dump(values, f)
    other = Registry(f"{STATE}/held.json", "held", chart_of(PREVIOUS.commit))
    other.chart = CHART

    def upgrade_with_hold():
        other.upgrade("upgrade.hold=true")
        wait_until("only the hold is left", lambda: other.status()["upgrade"]["state"] == "held")
        assert other.status()["schema"] == PREVIOUS.schema

    with Load(other) as load:
        upgrade_with_hold()
        run("helm", "rollback", other.release, "--wait", "--timeout", "5m")
        for pod in (1, 2, 3):
            assert PREVIOUS.version in kubectl("exec", f"{other.name}-{pod}", "--", "panterad", "--version")
        upgrade_with_hold()
        other.pantera("cluster", "upgrade", "finalize")
        wait_until("the new schema", lambda: all(other.status(pod)["schema"] > PREVIOUS.schema
                                                 for pod in (1, 2, 3)))
    assert load.result["failures"] == []
    other.uninstall()


def test_one_install_gives_repositories_and_roles(registry, tmp_path):
    """Without --wait, so the job waits for the nodes itself. An upgrade prunes, and a mistake fails it."""
    def helm(command, document, **options):
        values = {"storage": {"prefix": "declared"},
                  "configuration": {"document": document, "prune": True, "secrets": ["passwords"]}}
        (tmp_path / "values.json").write_text(json.dumps(values))
        run("helm", command, "declared", CHART, "-f", registry.values, "-f", f"{tmp_path}/values.json",
            **options)
        kubectl("rollout", "status", "statefulset/declared-pantera", "--timeout=180s")
        exported = kubectl("exec", "declared-pantera-2", "--", "pantera", "config", "export", "--json")
        found = json.loads(exported)
        del found["repositories"]["files"]  # the first start makes it
        return found

    kubectl("create", "secret", "generic", "passwords", "--from-literal=DORA=Walnut-Tree-81")
    repositories = {"all": {"type": "npm-group", "members": ["own"]},
                    "own": {"type": "npm", "storage": "default", "quota": 10_000_000_000}}
    document = {"repositories": repositories, "roles": {"team": {"permissions": {"own": ["read"]}}},
                "users": {"dora": {"roles": ["team"], "initial_password": "${DORA}"}}}
    found = helm("install", document)
    assert found["repositories"] == repositories and found["roles"]["team"] == document["roles"]["team"]
    assert found["users"]["dora"]["roles"] == ["team"]
    del repositories["all"]
    assert helm("upgrade", document)["repositories"] == repositories
    assert "dora" in helm("upgrade", {"user": {}}, check=False)["users"]
    assert json.loads(run("helm", "status", "declared", "-o", "json"))["info"]["status"] == "failed"
    assert "document.yaml:1: unknown key 'user'" in kubectl("logs", "job/declared-pantera-apply")
    run("helm", "uninstall", "declared", "--wait")
