# SPDX-License-Identifier: Apache-2.0
"""The Helm chart, without a cluster. tests/k8s runs it on a real one."""
import base64
import json
import re
import subprocess

import pytest

from chart_rendering import CHART, S3, fixture_render, fixture_template, run_helm, settings  # noqa: F401
from command_line import Cli
from helm_kit import sdk  # noqa: F401 (fixture)
from pantera import ROOT, Node, figure_of, free_port

AZURE = ["storage.type=azure", "storage.account=acme", "storage.container=artifacts"]
GCS = ["storage.type=gcs", *S3]
ACCOUNT_KEY = base64.b64encode(b"the key of the account acme").decode()


def test_lint(sdk):  # noqa: F811
    report = sdk("out = helm.lint(args[0], helm.parse_set_string(args[1]), strict=True, kube_version='1.34')",
                 CHART, *S3)
    assert report["total_charts_linted"] == 1 and not report["errors"], report


@pytest.mark.long
def test_lint_of_the_program():
    assert "1 chart(s) linted, 0 chart(s) failed" in run_helm(["lint", "--strict"], S3)


@pytest.mark.parametrize("values, message", [
    (["replicas=2", *S3], "replicas"),
    (["storag.bucket=x"], "storag"),
    ([], "storage.bucket"),
    (["backup.period=week", *S3], "period"),
    (["backup.schedule=@daily", "backup.storage=far", *S3], "set backup.to=far"),
    (["backup.storage=far", *S3], "set backup.to=far"),
    (["backup.keep=30", *S3], "keep=30"),
    (["backup.to=s3://far", "backup.continuousStorage=near", *S3], "backup.continuousStorage"),
    (["storage.type=fs"], "ReadWriteMany"),
    (["certificates.source=cert-manager", *S3], "certificates.issuer"),
    (["storage.type=azure", "storage.container=artifacts"], "storage.account"),
    (["storage.type=azure", "storage.account=acme"], "storage.container"),
    (["storage.type=gcs"], "storage.bucket"),
    (["storage.accountKey=x", *S3], "storage.accountKey: the type 's3' does not use"),
    (["storage.client=libs3", *AZURE], "storage.client: the type 'azure' does not use"),
    (["storage.existingSecret=keys", *GCS], "storage.existingSecret: the type 'gcs' does not use"),
    (["storage.accessKeyId=x", *S3], "storage.secretAccessKey")])
def test_wrong_values_are_refused(template, values, message):
    """Before anything is installed, and with the name of the value."""
    text = template(values)
    assert text.startswith("error: ") and message in text


@pytest.mark.parametrize("replicas", [1, 3, 5])
def test_members(render, replicas):
    """Each pod finds itself and the others; a new number of nodes restarts nobody."""
    objects = render(f"replicas={replicas}", *S3)
    peers = settings(objects)["cluster"]["peers"]
    assert [p["id"] for p in peers] == list(range(1, replicas + 1))
    assert peers[0]["address"] == "r-pantera-1.r-pantera-nodes.default.svc:7070"
    template = objects["StatefulSet/r-pantera"]["spec"]["template"]
    assert template == render("replicas=3", *S3)["StatefulSet/r-pantera"]["spec"]["template"]


def test_remote_members(render, template):
    values = ["remote.home[0]=east-1.example:7070", "nodeAddress=west-{id}.example:7070", "replicas=1",
              "networkPolicy.nodesFrom[0].ipBlock.cidr=10.1.0.0/16", *S3]
    assert "CA of the home region" in template(values)
    objects = render(*values, "certificates.source=cert-manager", "certificates.issuer.name=shared")
    cluster = settings(objects)["cluster"]
    assert cluster["remote"] and cluster["peers"] == [{"id": 1, "address": "east-1.example:7070"}]
    assert cluster["advertise"] == "west-${PANTERA_CLUSTER_ID}.example:7070"
    assert objects["StatefulSet/r-pantera"]["spec"]["ordinals"] == {"start": 101}
    assert "pantera-node-101" in objects["Certificate/r-pantera-nodes"]["spec"]["dnsNames"]
    assert "10.1.0.0/16" in str(objects["NetworkPolicy/r-pantera"]) and "SCALE_URL" not in str(objects)


def storage_variables(objects):
    """{variable: (secret, key)} of the nodes' storage."""
    variables = objects["StatefulSet/r-pantera"]["spec"]["template"]["spec"]["containers"][0]["env"]
    return {v["name"]: (v["valueFrom"]["secretKeyRef"]["name"], v["valueFrom"]["secretKeyRef"]["key"])
            for v in variables if v["name"].startswith("PANTERA_STORAGE_")}


@pytest.mark.long
def test_s3_names_its_client_only_for_libs3(render):
    assert "client" not in settings(render(*S3))["storage"]
    assert settings(render(*S3, "storage.client=libs3"))["storage"]["client"] == "libs3"


@pytest.mark.long
@pytest.mark.parametrize("values, annotation, labels", [
    (AZURE, "azure.workload.identity/client-id", {"azure.workload.identity/use": "true"}),
    (GCS, "iam.gke.io/gcp-service-account", {})])
def test_workload_identity(render, values, annotation, labels):
    escaped = annotation.replace(".", "\\.")
    objects = render(*values, f"serviceAccount.annotations.{escaped}=identity", "podLabels.team=builds")
    statefulset = objects["StatefulSet/r-pantera"]["spec"]
    expected = statefulset["selector"]["matchLabels"] | labels | {"team": "builds"}
    assert statefulset["template"]["metadata"]["labels"] == expected
    assert objects["ServiceAccount/r-pantera"]["metadata"]["annotations"] == {annotation: "identity"}
    assert storage_variables(objects) == {}


@pytest.mark.long
def test_an_account_key_from_an_existing_secret(render):
    objects = render(*AZURE, "storage.existingSecret=keys")
    assert storage_variables(objects) == {"PANTERA_STORAGE_CREDENTIALS_ACCOUNTKEY": ("keys", "accountKey")}
    assert "Secret/keys" not in objects and "workload" not in json.dumps(objects)


@pytest.mark.parametrize("values, expected", [
    ([*S3, "storage.accessKeyId=id", "storage.secretAccessKey=secret", "storage.pathStyle=true"],
     {"type": "s3", "bucket": "artifacts", "credentials": "basic"}),
    ([*AZURE, f"storage.accountKey={ACCOUNT_KEY}"],
     {"type": "azure", "account": "acme", "container": "artifacts", "credentials": "shared-key"}),
    (AZURE, {"type": "azure", "credentials": "workload-identity"}),
    (GCS, {"type": "gcs", "bucket": "artifacts", "credentials": None})])
def test_a_node_accepts_the_storage(render, make_node, values, expected):
    """With the configuration and the variables that a pod would get. Nothing listens at the endpoint."""
    nowhere = f"127.0.0.1:{free_port()}"
    objects = render(*values, f"storage.endpoint=http://{nowhere}", "storage.prefix=team")
    env = {name: base64.b64decode(objects[f"Secret/{secret}"]["data"][key]).decode()
           for name, (secret, key) in storage_variables(objects).items()}
    env |= {"GCE_METADATA_HOST": nowhere, "AZURE_AUTHORITY_HOST": f"http://{nowhere}"}
    node = make_node({"storage": settings(objects)["storage"]}, env=env)
    stored = node.admin().must("GET", "/storages/default")
    stored["credentials"] = stored.get("credentials", {}).get("type")
    assert stored.items() >= (expected | {"endpoint": f"http://{nowhere}", "prefix": "team"}).items()


@pytest.mark.long
@pytest.mark.parametrize("claim", ["", "artifacts"])
def test_a_folder_is_marked_as_shared(render, claim):
    """Even a single pod is a cluster, which opens no other folder."""
    objects = render("replicas=1", "storage.type=fs", f"storage.existingClaim={claim}")
    assert settings(objects)["storage"]["shared"] is True


@pytest.mark.parametrize("values, request_, planned", [
    ([], "1Gi", "1024MiB"),
    (["resources.requests.memory=2.5Gi"], "2.5Gi", "2560MiB"),
    (["resources.requests.memory=3G"], "3G", "2861MiB"),
    (["resources.requests.memory=2147483648"], "2147483648", "2048MiB"),
    (["resources.requests.memory=64Mi"], "64Mi", "512MiB"),
    (["resources.limits.cpu=2"], "1Gi", "1024MiB"),
    (["resources.limits.memory=4Gi"], "1Gi", None),
    (["resources.limits.memory=512Mi"], "512Mi", None),
    (["settings.memory=3GiB"], "1Gi", "3GiB")])
def test_a_node_plans_with_the_memory_of_its_pod(render, values, request_, planned):
    """A node finds a limit by itself, but not a request."""
    objects = render(*values, *S3)
    node = objects["StatefulSet/r-pantera"]["spec"]["template"]["spec"]["containers"][0]
    assert str(node["resources"]["requests"]["memory"]) == request_
    assert settings(objects).get("memory") == planned


def test_a_node_accepts_the_planned_memory(render, make_node):
    node = make_node({"memory": settings(render(*S3))["memory"]})
    assert figure_of(node.admin(), "pantera_memory_limit_bytes") == 1 << 30


def test_only_a_cluster_takes_further_pods(render):
    assert "advertise" not in settings(render("replicas=1", *S3))["cluster"]
    assert settings(render(*S3))["cluster"]["advertise"].startswith("r-pantera-${PANTERA_CLUSTER_ID}.")


def test_nodes_may_only_read_their_number_and_save_their_key(render):
    objects = render(*S3, "serviceAccount.name=mine", "enabled=true")
    assert objects["Role/r-pantera-scale"]["rules"] == [{
        "apiGroups": ["apps"], "resources": ["statefulsets/scale"], "resourceNames": ["r-pantera"],
        "verbs": ["get"]}, {
        "apiGroups": [""], "resources": ["secrets"], "resourceNames": ["r-pantera-cluster-key"],
        "verbs": ["get", "patch"]}]
    assert [subject["name"] for subject in objects["RoleBinding/r-pantera-scale"]["subjects"]] == ["mine"]
    without_role = json.dumps(render(*S3, "followScale=false"))
    assert not re.search("-scale|_SCALE_|serviceAccountToken|cluster-key", without_role)


def test_no_rendering_touches_the_saved_key(render):
    objects = render(*S3)
    secret = objects["Secret/r-pantera-cluster-key"]
    assert set(secret) == {"apiVersion", "kind", "metadata"}
    assert secret["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}
    assert variables_of(objects)["PANTERA_NODE_KEY_SECRET_URL"].endswith(
        "/namespaces/default/secrets/r-pantera-cluster-key")
    assert "r-pantera-cluster-key" not in json.dumps(render(*S3, "clusterKey.existingSecret=keys"))


def test_nothing_random_can_be_replaced(render):
    first, second = render(*S3), render(*S3)
    changed = {name for name in first if first[name] != second[name]}
    assert changed == {name for name in first if first[name].get("immutable")}
    for name in changed - {"Secret/r-pantera-nodes"}:
        assert first[name]["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}


def test_the_command_in_a_pod_asks_its_own_node(render):
    urls = [v["value"] for pod in pods(render(*S3)) for v in pod["containers"][0]["env"]
            if v["name"] == "PANTERA_URL"]
    assert urls == ["http://127.0.0.1:8086", "http://r-pantera.default.svc:8086"]


def test_every_option(render):
    """All optional objects at once; existing secrets replace all generated ones."""
    objects = render(
        *S3, "storage.existingSecret=keys", "admin.existingSecret=boss", "certificates.source=existing",
        "certificates.existingSecret=nodes", "tls.existingSecret=tls", "ingress.host=a.example",
        "httpRoute.host=b.example", "httpRoute.parentRefs[0].name=gate", "monitoring.serviceMonitor=true",
        "monitoring.prometheusRule=true", "monitoring.dashboard=true",
        "clusterKey.existingSecret=keys", "settings.http_server.drain_timeout=5s",
        "trustedProxies[0]=10.0.0.0/8")
    kinds = {name.split("/")[0] for name in objects}
    assert {"Ingress", "HTTPRoute", "ServiceMonitor", "PrometheusRule", "NetworkPolicy",
            "PodDisruptionBudget"} <= kinds
    assert "Secret" not in kinds
    server = settings(objects)["http_server"]
    assert server == {"drain_timeout": "5s", "trusted_proxies": ["10.0.0.0/8"]}
    paths = objects["Ingress/r-pantera"]["spec"]["rules"][0]["http"]["paths"]
    assert [p["path"] for p in paths if p["backend"]["service"]["port"]["name"] == "api"] == [
        "/api/v1", "/console"]


def test_monitoring_uses_metrics_that_exist(tmp_path):
    """Nodes show every metric of the alerts and of the dashboard, named as Prometheus wants."""
    files = [f"{CHART}/files/{name}" for name in ("alerts.yaml", "dashboard.json")]
    subprocess.run(["promtool", "check", "rules", files[0]], check=True, capture_output=True)
    used = set()
    for name in files:
        with open(name, encoding="utf-8") as f:
            used |= set(re.findall(r"\b(?:pantera|process)_\w+", f.read()))
    certs = f"{tmp_path}/certs"
    subprocess.run([f"{ROOT}/scripts/certs", certs, "1"], check=True)
    node = Node(f"{tmp_path}/node")
    address = f"127.0.0.1:{node.peer_port}"
    node.config["cluster"] = {
        "id": 1, "listen": address, "peers": [{"id": 1, "address": address}],
        "cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key", "ca": f"{certs}/ca.pem"}
    node.start()
    try:
        text = node.admin().request(node.metrics_port, "GET", "/metrics").body.decode()
    finally:
        node.stop()
    subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
    shown = set()
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M):
        shown |= {f"{name}_bucket", f"{name}_sum", f"{name}_count"} if kind == "histogram" else {name}
    assert used and used - shown == set()


def test_dashboard_is_complete():
    with open(f"{CHART}/files/dashboard.json", encoding="utf-8") as f:
        panels = json.load(f)["panels"]
    assert len({p["id"] for p in panels}) == len(panels) and all(p["targets"] for p in panels)


def pods(objects):
    """The specifications of the pods of the nodes and the test."""
    return (objects["StatefulSet/r-pantera"]["spec"]["template"]["spec"],
            objects["Pod/r-pantera-test"]["spec"])


def variables_of(objects):
    return {variable["name"]: variable.get("value") for variable in pods(objects)[0]["containers"][0]["env"]}


def containers(pod):
    return pod.get("initContainers", []) + pod["containers"]


def secrets_in(pod):
    """{variable: the secret that fills it}"""
    return {variable["name"]: variable["valueFrom"]["secretKeyRef"]["name"]
            for container in containers(pod) for variable in container["env"]
            if "secretKeyRef" in variable.get("valueFrom", {})}


OWN_SECRETS = ["admin.existingSecret=boss", "certificates.source=existing", "certificates.existingSecret=n"]


def test_no_fixed_user(render):
    """OpenShift refuses a pod that names a user or a group outside the project's range."""
    assert {pod["securityContext"]["runAsUser"] for pod in pods(render(*S3))} == {10001}
    free = pods(render(*S3, *(f"podSecurityContext.{key}=null"
                                  for key in ("runAsUser", "runAsGroup", "fsGroup"))))
    for pod in free:
        assert set(pod["securityContext"]) == {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"}
        assert all(c["securityContext"]["readOnlyRootFilesystem"] for c in containers(pod))
    assert [v["secret"]["defaultMode"] for v in free[0]["volumes"] if "secret" in v] == [0o444]
    assert [pod["securityContext"] for pod in pods(render(*S3, "podSecurityContext=null"))] == [{}] * 2


def test_values_of_an_older_chart(render):
    """--reuse-values leaves the newer values out. The pods must keep their user, or lose their files."""
    newer = ["fullnameOverride", "affinity", "podSecurityContext", "securityContext", "jobs", "test",
             "image.digest", "httpRoute.timeouts", "httpRoute.backendAuthority", "clusterKey",
             "backup.to", "backup.period", "backup.continuousStorage", "followScale", "storage.client",
             "storage.account", "storage.container", "storage.accountKey", "hosting"]
    former = ["backup.schedule=", "backup.storage=backups", "backup.keep=14"]
    old, new = pods(render(*S3, *former, *(f"{key}=null" for key in newer))), pods(render(*S3))
    assert old[0] == new[0] and secrets_in(old[1]) == secrets_in(new[1])


@pytest.mark.parametrize("value, holds", [("upgrade.hold=true", True), ("upgrade.hold=false", False),
                                          ("upgrade=null", False)])
def test_upgrade_hold(render, value, holds):
    """After --reuse-values from 0.3.0, `upgrade` is missing."""
    variables = pods(render(value, *S3))[0]["containers"][0]["env"]
    assert ({"name": "PANTERA_NODE_UPGRADE_HOLD", "value": "true"} in variables) == holds


@pytest.mark.parametrize("value, variable", [
    ("to=s3://far/away", "TO"), ("period=7d", "PERIOD"), ("continuousStorage=far", "STORAGE")])
def test_backups(render, value, variable):
    plain, objects = render(*S3), render(*S3, f"backup.{value}")
    assert settings(objects) == settings(plain)
    assert variables_of(objects) == variables_of(plain) | {f"PANTERA_BACKUP_{variable}": value.split("=")[1]}
    assert not [name for name in variables_of(plain) if name.startswith("PANTERA_BACKUP")]


def test_an_own_cluster_key(render):
    objects = render(*S3, "clusterKey.existingSecret=keys")
    pod = pods(objects)[0]
    container, = pod["containers"]
    assert variables_of(objects)["PANTERA_SECRETS_KEY_FILE"] == "/etc/pantera/keys/cluster.key"
    assert {"name": "cluster-key", "mountPath": "/etc/pantera/keys"} in container["volumeMounts"]
    assert [v["secret"]["secretName"] for v in pod["volumes"] if v["name"] == "cluster-key"] == ["keys"]


def test_placement(render):
    """Jobs run where the nodes do, unless they have values of their own."""
    common = [*S3, "nodeSelector.pool=registry", "tolerations[0].key=dedicated",
              "affinity.nodeAffinity.x=1", "affinity.podAntiAffinity.y=2", "jobs.resources.limits.memory=1Gi"]
    nodes, *jobs = pods(render(*common))
    assert set(nodes["affinity"]) == {"nodeAffinity", "podAntiAffinity"}
    for job in jobs:
        assert (job["nodeSelector"], job["tolerations"]) == ({"pool": "registry"}, [{"key": "dedicated"}])
        assert job["affinity"] == {"nodeAffinity": {"x": 1}}
        assert all(c["resources"]["limits"] == {"memory": "1Gi"} for c in containers(job))
    nodes, job = pods(render(*common, "jobs.nodeSelector.pool=batch", "jobs.tolerations[0].key=spot",
                             "jobs.affinity.podAffinity.z=3"))
    assert (job["nodeSelector"], job["tolerations"]) == ({"pool": "batch"}, [{"key": "spot"}])
    assert job["affinity"] == {"podAffinity": {"z": 3}} and nodes["nodeSelector"] == {"pool": "registry"}


def test_digest_and_name(render, template):
    digest = "sha256:" + "a" * 64
    images = {c["image"] for pod in pods(render(*S3, f"image.digest={digest}")) for c in containers(pod)}
    assert images == {f"localhost/pantera@{digest}"}
    objects = render(*S3, "fullnameOverride=depot")
    assert all(name.split("/")[1].startswith("depot") for name in objects)
    assert "r-pantera" not in json.dumps(objects)
    for wrong in ("image.digest=abc", "fullnameOverride=Not_A_Name"):
        text = template([*S3, wrong])
        assert text.startswith("error: ") and wrong.split("=")[0].split(".")[-1] in text


def test_single_port_is_opt_in(render):
    routes = [*S3, "ingress.host=a.example", "httpRoute.host=b.example", "httpRoute.parentRefs[0].name=gate"]
    assert "single_port" not in settings(render(*routes))
    objects = render(*routes, "singlePort=true")
    assert settings(objects)["single_port"] is True
    (path,) = objects["Ingress/r-pantera"]["spec"]["rules"][0]["http"]["paths"]
    (rule,) = objects["HTTPRoute/r-pantera"]["spec"]["rules"]
    assert path["backend"]["service"]["port"]["name"] == "repositories"
    assert rule["backendRefs"][0]["port"] == 8080


def test_routes(render):
    """No gateway cuts a long transfer, and proxies learn that the pods speak TLS."""
    routes = [*S3, "ingress.host=a.example", "httpRoute.host=b.example", "httpRoute.parentRefs[0].name=gate",
              "httpRoute.backendAuthority=ca"]
    protocol = "nginx.ingress.kubernetes.io/backend-protocol"
    plain, secure = render(*routes), render(*routes, "tls.existingSecret=tls", "httpRoute.timeouts=null")
    assert [r["timeouts"] for r in plain["HTTPRoute/r-pantera"]["spec"]["rules"]] == [{"request": "0s"}] * 2
    assert not any("timeouts" in rule for rule in secure["HTTPRoute/r-pantera"]["spec"]["rules"])
    assert protocol not in plain["Ingress/r-pantera"]["metadata"]["annotations"]
    assert secure["Ingress/r-pantera"]["metadata"]["annotations"][protocol] == "HTTPS"
    for objects, expected in ((plain, None), (secure, "https")):
        ports = objects["Service/r-pantera"]["spec"]["ports"]
        assert {port.get("appProtocol") for port in ports} == {expected}
    assert "BackendTLSPolicy/r-pantera" not in plain
    assert secure["BackendTLSPolicy/r-pantera"]["spec"]["validation"]["hostname"] == "r-pantera.default.svc"


@pytest.mark.parametrize("values, secret", [
    ([], "r-pantera-jobs"), (["admin.existingSecret=boss"], "r-pantera-jobs"),
    ([*OWN_SECRETS, "jobs.existingSecret=mine"], "mine")])
def test_jobs_have_their_own_credential(render, values, secret):
    objects = render(*S3, "test.roundTrip=false", *values)
    nodes, *jobs = pods(objects)
    assert secrets_in(nodes)["PANTERA_NODE_MAINTENANCE_TOKEN"] == secret
    assert [secrets_in(job) for job in jobs] == [{"PANTERA_TOKEN": secret}]
    assert ("Secret/r-pantera-jobs" in objects) == (secret != "mine")


def test_a_rendered_release_gets_no_random_token(render):
    """Argo CD would replace it at each sync, while the nodes keep the old one."""
    assert render(*S3, *OWN_SECRETS) == render(*S3, *OWN_SECRETS)
    assert set(secrets_in(pods(render(*S3, *OWN_SECRETS))[1]).values()) == {"boss"}


def test_the_job_applies_the_document(render, make_node, tmp_path):
    """Its command line runs here against a node."""
    assert "Job/r-pantera-apply" not in render(*S3)
    objects = render(*S3, "configuration.prune=true", "configuration.document.repositories.libs.type=maven",
                     "configuration.document.repositories.libs.quota=10000000000",
                     "configuration.adopt=true", "configuration.takeOver=true")
    job = objects["Job/r-pantera-apply"]
    assert job["metadata"]["annotations"]["helm.sh/hook"] == "post-install,post-upgrade,post-rollback"
    container, = job["spec"]["template"]["spec"]["containers"]
    assert "--prune" in container["command"] and "PANTERA_USER_PASS" in [e["name"] for e in container["env"]]
    assert {"--adopt", "--take-over"} < set(container["command"])
    folder = tmp_path / "mounted"
    folder.mkdir()
    for name, data in objects["Secret/r-pantera-document"]["data"].items():
        (folder / name).write_bytes(base64.b64decode(data))
    node = make_node()
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    mount = container["volumeMounts"][0]["mountPath"]
    cli(*[str(folder) if word == mount else word for word in container["command"][1:]])
    assert node.admin().must("GET", "/repositories/libs")["repo"]["quota"] == 10_000_000_000


def test_the_document_as_a_text_with_secrets(render):
    objects = render(*S3, "configuration.document=source: 1.10", "configuration.secrets={one,two}",
                     "configuration.existingSecret=applier", "tls.existingSecret=web")
    assert base64.b64decode(objects["Secret/r-pantera-document"]["data"]["document.yaml"]) == b"source: 1.10"
    pod = objects["Job/r-pantera-apply"]["spec"]["template"]["spec"]
    container, = pod["containers"]
    assert "--prune" not in container["command"]
    assert [source["secretRef"]["name"] for source in container["envFrom"]] == ["one", "two"]
    assert container["env"][-1]["valueFrom"]["secretKeyRef"] == {"name": "applier", "key": "token"}
    assert [volume["secret"]["secretName"] for volume in pod["volumes"]] == ["web", "r-pantera-document"]
    assert [mount["name"] for mount in container["volumeMounts"]] == ["tls", "document"]


def test_the_scanner_gets_only_its_own_token_and_the_authority(render, template):
    values = [*S3, "scan.schedule=@daily", "scan.image=scanner:1", "tls.existingSecret=tls"]
    assert "scan.existingSecret" in template(values)
    job = render(*values, "scan.existingSecret=scanner", "scan.arguments={--older-than,1d}")
    pod = job["CronJob/r-pantera-scan"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    assert container["image"] == "scanner:1"
    assert container["command"][1:-1] == ["scan", "--tool", "syft", "--older-than", "1d", "--ca"]
    assert [entry["name"] for entry in container["env"]] == ["PANTERA_URL", "PANTERA_TOKEN", "HOME", "TMPDIR"]
    assert pod["volumes"] == [
        {"name": "tls", "secret": {"secretName": "tls", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"name": "scan", "emptyDir": {}},
    ]
