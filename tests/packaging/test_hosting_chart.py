# SPDX-License-Identifier: Apache-2.0
"""The hosting part of the Helm chart, without a cluster. tests/k8s/test_hosting.py runs it on a real one."""

import json

import pytest
import yaml

from chart_rendering import S3, fixture_render, fixture_template, settings
from helm_kit import sdk

__all__ = ["fixture_render", "fixture_template", "sdk"]

HOSTING = [
    *S3,
    "hosting.projects.shop=shop-apps",
    "hosting.projects.blog=blog-apps",
    "hosting.buildNamespace=builds",
    "ingress.host=registry.example",
]


@pytest.fixture(name="find")
def fixture_find(template):
    """find(kind, *values): {namespace: object}. For a Namespace, the key is its name."""

    def find(kind, *values):
        objects = [o for o in yaml.load_all(template([*HOSTING, *values]), yaml.CSafeLoader) if o]
        assert not any(o["kind"].startswith("Cluster") for o in objects)
        key = "name" if kind == "Namespace" else "namespace"
        return {o["metadata"][key]: o for o in objects if o["kind"] == kind and key in o["metadata"]}

    return find


def permissions(role):
    return {(resource, verb) for r in role["rules"] for resource in r["resources"] for verb in r["verbs"]}


def test_each_domain_of_a_project_is_an_entry(render):
    objects = render(*HOSTING, "hosting.domains.shop={a.example,b.example}")
    assert settings(objects)["hosting"]["domains"] == ["shop=a.example", "shop=b.example"]


def test_hosting_is_off_by_default(render):
    objects = render(*S3, "ingress.host=registry.example")
    assert "hosting" not in json.dumps(objects) and "denia" not in json.dumps(objects)
    older = render(*S3, "ingress.host=registry.example", "hosting=null")  # as after --reuse-values
    assert older["StatefulSet/r-pantera"] == objects["StatefulSet/r-pantera"]


@pytest.mark.long
@pytest.mark.parametrize(
    "value, message",
    [
        ("hosting.buildNamespace=", "hosting.buildNamespace"),
        ("hosting.projects.blog=shop-apps", "a namespace of their own"),
        ("hosting.projects.blog=builds", "a namespace of their own"),
        ("hosting.buildNamespace=default", "not that of the release"),
        ("hosting.projects.blog=Blog_Apps", "blog"),
        ("ingress.host=", "hosting.registryUrl"),
    ],
)
def test_wrong_values_are_rejected(template, value, message):
    text = template([*HOSTING, value])
    assert text.startswith("error: ") and message in text


def test_roles_exist_only_in_the_listed_namespaces(find):
    roles = find("Role")
    assert set(roles) == set(find("RoleBinding")) == {"shop-apps", "blog-apps", "builds"}
    assert {verb for resource, verb in permissions(roles["shop-apps"]) if "pods" in resource} == {
        "get",
        "list",
    }
    assert "pods/exec" not in json.dumps(roles)

    roles = find("Role", "hosting.console=true", "hosting.accessLog.namespace=traefik")
    with_exec = {
        namespace for namespace, role in roles.items() if ("pods/exec", "create") in permissions(role)
    }
    assert with_exec == {"shop-apps", "blog-apps"}
    assert permissions(roles["traefik"]) == {(r, v) for r in ("pods", "pods/log") for v in ("get", "list")}


def test_projects_are_fenced_in(find):
    namespaces, policies = find("Namespace"), find("NetworkPolicy")
    levels = {n: o["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] for n, o in namespaces.items()}
    assert levels == {"shop-apps": "restricted", "blog-apps": "restricted", "builds": "privileged"}
    (rule,) = policies["shop-apps"]["spec"]["ingress"]
    (excluded,) = rule["from"][0]["namespaceSelector"]["matchExpressions"]
    assert (excluded["operator"], excluded["values"]) == ("NotIn", ["blog-apps", "builds"])
    assert policies["builds"]["spec"]["ingress"] == []
    quotas = find("ResourceQuota")
    assert set(quotas) == set(namespaces)
    for kept in (*namespaces.values(), *policies.values(), *quotas.values()):
        assert kept["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}
    assert not find("Namespace", "hosting.createNamespaces=false")


@pytest.mark.long
def test_the_nodes_get_a_token_and_answer_the_challenge(render):
    objects = render(*HOSTING, "followScale=false")
    pod = objects["StatefulSet/r-pantera"]["spec"]["template"]["spec"]
    mounts = {mount["mountPath"]: mount["name"] for mount in pod["containers"][0]["volumeMounts"]}
    (volume,) = [
        v for v in pod["volumes"] if v["name"] == mounts[settings(objects)["hosting"]["account_folder"]]
    ]
    assert "serviceAccountToken" in json.dumps(volume)

    (rule,) = objects["Ingress/r-pantera-challenge"]["spec"]["rules"]
    assert "host" not in rule
    assert [path["path"] for path in rule["http"]["paths"]] == ["/.well-known/denia-challenge/"]
    assert "/denia/v1" in json.dumps(objects["Ingress/r-pantera"])
    assert {"port": "denia"} in objects["NetworkPolicy/r-pantera"]["spec"]["ingress"][0]["ports"]
