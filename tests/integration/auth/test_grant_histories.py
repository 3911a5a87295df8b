# SPDX-License-Identifier: Apache-2.0
"""Access belongs to a repository or an account, and not to its name. Seeded histories reuse a few names, and
after each step real requests must get exactly the access that a model predicts."""
import dataclasses
import json
import random

import pytest

from deletions import Deletions
from job_issuer import job_token, key_set, trust_rule
from pakx_kit import SKILL, bundle
from pantera import Client

STEPS = 60
SEEDS = [*range(4), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(4, 40))]
FILE_REPOSITORY = {"repo": {"type": "file", "storage": "default"}}


def send(client, method, path, value, **headers):
    headers = {name.replace("_", "-"): text for name, text in headers.items()}
    response = client.request(client.node.api_port, method, f"/api/v1{path}", json.dumps(value).encode(),
                              {"Content-Type": "application/json"} | headers)
    assert response.status < 300, response
    return response


@dataclasses.dataclass(eq=False)
class Repository:
    name: str
    deletion: int = 0  # 0: it exists


@dataclasses.dataclass
class Holder:
    """`targets` has repositories, and the names that were granted in advance."""
    client: Client
    targets: set
    is_from_file: bool = False


class GrantHistory:
    """Each step changes the server and the model."""

    def __init__(self, admin, seed):
        self.admin, self.random, self.seed = admin, random.Random(seed), seed
        self.names = [f"{word}{seed}" for word in ("libs", "apps", "tools")]
        self.repositories, self.holders, self.done = [], {}, []
        self.roles = [f"{word}{seed}" for word in ("whole", "typed", "pattern", "file")]
        self.account, self.rule = f"ci{seed}", f"rule{seed}"
        self.job = job_token(f"cluster{seed}")
        admin.put_role("reader", {"*": ["read"]})
        admin.must("PUT", f"/service-accounts/{self.account}", {"roles": ["reader"]})
        for role in self.roles:
            self.put_role(role, [])
            admin.put_user(role, roles=[role])
            self.holders[role] = Holder(admin.login(role), set(), role.startswith("file"))

    def existing(self):
        return {repository.name: repository for repository in self.repositories if not repository.deletion}

    def free_name(self):
        return self.pick(set(self.names) - set(self.existing()))

    def pick(self, items):
        return self.random.choice(sorted(items)) if items else None

    def some(self, names):
        return self.random.sample(sorted(names), self.random.randint(1, min(2, len(names))))

    def targets(self, names):
        return {self.existing().get(name, name) for name in names}

    def retarget(self, old, new, holders=None):
        for holder in self.holders.values() if holders is None else holders:
            holder.targets = {new if target == old else target for target in holder.targets}

    def dormant_namesake(self, name):
        granted = [repository for repository in self.repositories
                   if repository.deletion and repository.name == name
                   and any(repository in holder.targets for holder in self.holders.values())]
        return max(granted, key=lambda repository: repository.deletion, default=None)

    def give_name(self, repository, name):
        repository.name, repository.deletion = name, 0
        self.retarget(name, repository)

    # --- repositories ---

    def create(self):
        if not (name := self.free_name()):
            return None
        revives = self.random.random() < 0.4
        self.admin.must("PUT", f"/repositories/{name}?revive_grants={json.dumps(revives)}", FILE_REPOSITORY)
        self.admin.put(f"/{name}/a/file", b"content")
        earlier = self.dormant_namesake(name)
        self.repositories.append(repository := Repository(name))
        if revives and earlier:
            self.retarget(earlier, repository)
        self.give_name(repository, name)
        return name, revives

    def rename(self):
        if not (name := self.pick(self.existing())) or not (new_name := self.free_name()):
            return None
        self.admin.must("PUT", f"/repositories/{name}/move", {"new_name": new_name})
        self.give_name(self.existing()[name], new_name)
        return name, new_name

    def delete(self):
        if not (name := self.pick(self.existing())):
            return None
        self.admin.must("DELETE", f"/repositories/{name}")
        repository = self.existing()[name]
        repository.deletion = Deletions(self.admin, name).of_repository()
        self.retarget(repository, name, [holder for holder in self.holders.values() if holder.is_from_file])
        return name

    def undo(self):
        deleted = {repository.deletion: repository for repository in self.repositories if repository.deletion}
        if not (deletion := self.pick(deleted)) or not (name := self.free_name()):
            return None
        self.admin.must("POST", f"/deletions/{deletion}/undo", {"name": name})
        self.give_name(deleted[deletion], name)
        return deletion, name

    # --- grants and accounts ---

    @staticmethod
    def permissions(role, names):
        grants = {f"{name}/a/**" if role.startswith("pattern") else name: ["read"] for name in names}
        return {"adapter_basic_permissions": grants} if role.startswith("typed") else grants

    def put_role(self, role, names):
        headers = {"Pantera_Source": "git"} if role.startswith("file") else {}
        send(self.admin, "PUT", f"/roles/{role}", {"permissions": self.permissions(role, names)}, **headers)

    def replace_role(self):
        role, names = self.pick(self.roles), self.some(self.names)
        self.put_role(role, names)
        self.holders[role].targets = self.targets(names)
        return role, names

    def extend_role(self):
        role, name = self.roles[0], self.pick(self.names)
        stored = self.admin.api("GET", f"/roles/{role}")
        permissions = stored.json()["permissions"] | {name: ["read"]}
        send(self.admin, "PUT", f"/roles/{role}", {"permissions": permissions},
             If_Match=stored.headers["etag"])
        self.holders[role].targets |= self.targets([name])
        return name

    def replace_account(self):
        """The new account and the new role have the old names, and nothing else."""
        role = self.pick(self.roles)
        self.admin.must("DELETE", f"/users/{role}")
        self.admin.must("DELETE", f"/roles/{role}")
        self.holders[f"former {role}"] = Holder(self.holders[role].client, set())
        self.put_role(role, [])
        self.admin.put_user(role, roles=[role])
        self.holders[role] = Holder(self.admin.login(role), set(), role.startswith("file"))
        return role

    def make_token(self):
        label, names = self.pick(["first", "second", "third"]), self.some(self.names)
        limits = {name: ["read"] for name in names}
        made = self.admin.must("POST", "/auth/token/generate", {"repositories": limits})
        self.holders[label] = Holder(Client(self.admin.node, token=made["token"]), self.targets(names))
        return label, names

    def trust(self):
        """The job sends its own token as a password."""
        if not self.existing():
            return None
        names = self.some(self.existing())
        limits = {name: ["read"] for name in names}
        rule = trust_rule(f"cluster{self.seed}", self.account, limits, keys=key_set())
        self.admin.must("PUT", f"/trust-rules/{self.rule}", rule)
        job = Client(self.admin.node, user="job", password=self.job)
        self.holders["job"] = Holder(job, self.targets(names))
        return names

    def step(self):
        actions = [self.create, self.rename, self.delete, self.undo, self.replace_role] * 2
        actions += [self.extend_role, self.replace_account, self.make_token, self.trust]
        while (detail := (action := self.random.choice(actions))()) is None:
            pass
        self.done.append((action.__name__, detail))

    def check(self, node):
        """Returns how many requests were allowed."""
        allowed = 0
        for label, holder in self.holders.items():
            for name, repository in self.existing().items():
                response = holder.client.at(node).repo("GET", f"/{name}/a/file")
                expected = (200,) if repository in holder.targets else (401, 403, 404)
                assert response.status in expected, f"{label} reads {name} after {self.done}"
                allowed += response.status == 200
        return allowed


@pytest.mark.parametrize("seed", SEEDS)
def test_grants_follow_their_repository(bench, seed):
    history, allowed = GrantHistory(bench.admin, seed), 0
    for _ in range(STEPS):
        history.step()
        allowed += history.check(bench.admin.node)
    assert allowed > 0


@pytest.mark.long
def test_every_node_follows_at_once(make_cluster, s3, s3_prefix):
    nodes = make_cluster(storage=s3.storage(s3_prefix)).nodes
    history = GrantHistory(nodes[0].admin(), 1)
    for _ in range(STEPS):
        history.step()
        for node in nodes:
            history.check(node)


class OwnerHistory:
    """Accounts come and go, and try to change pakx packages in every way."""
    PACKAGES = ("ann/tool", "team/tool")

    def __init__(self, bench, seed):
        self.admin, self.random = bench.admin, random.Random(seed)
        self.repo, self.scratch = bench.repository("pakx"), bench.repository("pakx")
        self.accounts, self.owners, self.version, self.done = {}, {}, 0, []
        self.admin.put_role("publisher", {self.repo: ["read", "write"], self.scratch: ["read"]})
        for name in ("ann", "bob"):
            self.replace_account(name)

    def replace_account(self, name):
        self.admin.api("DELETE", f"/users/{name}")
        self.admin.put_user(name, roles=["publisher"])
        self.accounts[name] = self.admin.login(name)

    def publish(self, client, package, repo=None):
        data = bundle(SKILL)
        return client.repo("PUT", f"/{repo or self.repo}/api/v1/packages/{package}/1.0.{self.version}", data,
                           {"Content-Type": "application/gzip"})

    def copy(self, client, package):
        assert self.publish(self.admin, package, self.scratch).status == 201
        return client.api("POST", f"/repositories/{self.scratch}/copy",
                          {"to": self.repo, "package": package, "version": f"1.0.{self.version}"})

    def deprecate(self, client, package):
        assert self.publish(self.admin, package).status == 201
        return client.repo("DELETE", f"/{self.repo}/api/v1/packages/{package}/1.0.{self.version}")

    def change(self, name, package):
        client, self.version = self.accounts[name], self.version + 1
        ways = [self.publish, self.copy, self.deprecate] if package in self.owners else [self.publish]
        way = self.random.choice(ways)
        if package not in self.owners:
            self.owners[package] = {client, self.accounts.get(package.split("/")[0])}
        response = way(client, package)
        expected = (200, 201) if client in self.owners[package] else (403,)
        assert response.status in expected, (way.__name__, response, self.done)

    def delete_and_undo(self):
        self.admin.must("DELETE", f"/repositories/{self.repo}")
        deletions = Deletions(self.admin, self.repo)
        deletions.undo(deletions.of_repository())

    def step(self):
        name, package = self.random.choice(sorted(self.accounts)), self.random.choice(self.PACKAGES)
        self.done.append((chance := self.random.random(), name, package))
        if chance < 0.12:
            self.replace_account(name)
        elif chance < 0.2:
            self.delete_and_undo()
        else:
            self.change(name, package)


@pytest.mark.parametrize("seed", range(3))
def test_packages_stay_with_their_accounts(bench, seed):
    history = OwnerHistory(bench, seed)
    for _ in range(25):
        history.step()
