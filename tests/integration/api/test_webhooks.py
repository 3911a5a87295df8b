# SPDX-License-Identifier: Apache-2.0
"""Webhooks get every event at least once, signed, whatever receivers and leaders do."""
import base64
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest

from browser import use
from command_line import FAILED, Cli
from pantera import Node, figure_of, free_port, wait_until
from tools import script
from upstream import Upstream
from webhook_receiver import Receiver


def is_signed(request, secret):
    headers = request["headers"]
    content = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.{request['body']}"
    mac = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), content.encode(), hashlib.sha256)
    return "v1," + base64.b64encode(mac).decode() in headers["webhook-signature"].split()


class Hook:
    """A webhook for a new repository of the same name."""

    def __init__(self, admin, name, url, **keys):
        self.admin, self.name, self.path = admin, name, f"/webhooks/{name}"
        admin.put_repo(name)
        order = {"url": url, "repositories": [name], "events": ["artifact_published"], **keys}
        self.made = admin.must("PUT", self.path, order, status=(201,))

    def publish(self, *paths):
        for path in paths:
            self.admin.put(f"/{self.name}/{path}", b"1")

    def show(self):
        return self.admin.must("GET", self.path)

    def deliveries(self, state):
        return self.admin.must("GET", f"{self.path}/deliveries?state={state}")["items"]


@pytest.fixture(scope="module", name="admin")
def admin_fixture(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("webhooks"))).start()
    yield node.admin()
    assert node.stop() == 0


@pytest.fixture(name="receiver")
def receiver_fixture():
    with Receiver() as receiver:
        yield receiver


def test_a_receiver_gets_its_events_in_order_and_signed(admin, receiver):
    other = Hook(admin, "other", receiver.url, enabled=False)
    hook = Hook(admin, "libs", receiver.url)
    other.publish("elsewhere")
    hook.publish("a", "b")
    assert admin.repo("DELETE", "/libs/a").status == 204
    admin.must("PUT", "/repositories/libs/move", {"new_name": "renamed"})
    admin.put("/renamed/c", b"1")
    receiver.wait("c")
    assert receiver.paths() == ["a", "b", "c"]
    assert all(is_signed(request, hook.made["secret"]) for request in receiver.requests)
    assert not is_signed(receiver.requests[0], other.made["secret"])
    saved = admin.must("PUT", hook.path, hook.show())
    shown = json.dumps([hook.show(), admin.must("GET", "/audit?size=100"), saved])
    assert hook.made["secret"][6:] not in shown and "renamed" in hook.show()["repositories"]
    admin.must("PUT", other.path, other.show() | {"enabled": True})
    receiver.wait("elsewhere")


def test_chats_get_the_text_of_users_as_text(admin, receiver, tmp_path):
    def message_of(path):
        receiver.taken.clear()
        hook.publish(quote(path))
        wait_until("the message", lambda: receiver.taken)
        return receiver.taken[0]

    hook = Hook(admin, "chats", receiver.url, format="slack")
    message = message_of("<!channel> & *a*")
    assert message["text"] == "Pantera: artifact published"
    assert [block["text"] for block in message["blocks"][1:]] == [
        {"type": "plain_text", "emoji": False, "text": text}
        for text in ("repository: chats", "path: &lt;!channel&gt; &amp; *a*")]
    assert len(message_of("/".join(["&" * 200] * 4))["blocks"][2]["text"]["text"]) <= 3000
    cli = Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}").login()
    tag = admin.api("GET", hook.path).headers["ETag"]
    cli("webhook", "put", "chats", "--format", "teams")
    assert admin.api("GET", hook.path).headers["ETag"] != tag
    (card,) = message_of("[a](b) {{DATE(c)}}")["attachments"]
    assert card["contentType"] == "application/vnd.microsoft.card.adaptive"
    (run,) = card["content"]["body"][2]["inlines"]
    assert (run["type"], run["text"]) == ("TextRun", "path: [a](b) {{ DATE(c)}}")
    cli("webhook", "put", "chats", "--format", "irc", code=FAILED)
    cli("webhook", "put", "chats", "--format", "standard")
    assert message_of("plain")["data"]["path"] == "plain"


def test_a_test_shows_the_reason_of_the_receiver(admin):
    with contextlib.closing(Upstream()) as chat:
        chat.every = lambda h: h.answer(400, b"no_text")
        hook = Hook(admin, "reasons", chat.url)
        assert admin.must("POST", f"{hook.path}/test")["message"] == "the receiver returned 400: no_text"


def test_a_refused_event_holds_up_no_other_and_comes_again(admin, receiver):
    hook = Hook(admin, "refusing", receiver.url)
    receiver.answer = lambda event: 500 if event["data"]["path"] == "bad" else 200
    hook.publish("bad", "good")
    receiver.wait("good")
    (waiting,) = hook.deliveries("waiting")
    assert (waiting["status"], waiting["message"]) == (500, "the receiver returned 500")
    receiver.answer = lambda event: 200
    receiver.wait("bad")
    assert len({r["headers"]["webhook-id"] for r in receiver.requests if '"bad"' in r["body"]}) == 1
    wait_until("the report", lambda: len(hook.deliveries("delivered")) == 2)
    admin.must("POST", f"{hook.path}/deliveries/{waiting['id']}/retry")
    wait_until("the event again", lambda: receiver.paths().count("bad") == 2)


def test_a_receiver_that_starts_late_misses_nothing(admin):
    port = free_port()
    hook = Hook(admin, "late", f"http://127.0.0.1:{port}/")
    assert "is unreachable" in hook.made["warnings"][0]
    hook.publish("a", "b", "c")
    wait_until("a failure", lambda: hook.show()["failures"])
    assert figure_of(admin, "pantera_webhooks_failing") >= 1
    with Receiver(port) as receiver:
        receiver.wait("c")
        assert receiver.paths() == ["a", "b", "c"]


def test_a_slow_receiver_delays_nobody_else(admin, receiver):
    released = threading.Event()
    with Receiver() as slow:
        slow.answer = lambda event: 200 if released.wait(15) else 500
        hook = Hook(admin, "slow", slow.url)
        admin.must("PUT", "/webhooks/quick", {"url": receiver.url, "repositories": ["slow"]})
        hook.publish("a", "b")
        receiver.wait("a", "b")
        assert slow.taken == [] and hook.show()["failures"] == 0
        released.set()
        slow.wait("a", "b")


@pytest.mark.parametrize(("answer", "problem", "enabled"), [
    ((307, {"Location": "/elsewhere"}), "redirects are not followed", True),
    ((410, {}), "disables the webhook", False),
    ((429, {"Retry-After": "600"}), "returned 429", True),
], ids=["redirect", "gone", "busy"])
def test_answers_have_the_meaning_of_the_specification(admin, receiver, answer, problem, enabled):
    receiver.answer = lambda event: answer
    hook = Hook(admin, f"status-{answer[0]}", receiver.url)
    hook.publish("a")
    (delivery,) = wait_until("a failure", lambda: hook.deliveries("waiting"))
    assert problem in hook.show()["problem"] and hook.show()["enabled"] == enabled
    if "Retry-After" in answer[1]:
        assert delivery["next_attempt"][:16] > delivery["last_attempt"][:16] and len(receiver.requests) == 1


@pytest.mark.parametrize(("order", "advice"), [
    ({"url": "ftp://localhost/"}, "'url'"),
    ({"url": "http://user:password@localhost/"}, "'url'"),
    ({"events": ["push"]}, "unknown event type 'push'"),
    ({"events": ["client_connected"]}, "'events'"),
    ({"events": "artifact_published"}, "'events' must be a list"),
    ({"repositories": ["nowhere"]}, "'repositories'"),
    ({"secret": "short"}, "'secret'"),
    ({"event": []}, "unknown field 'event'"),
])
def test_a_webhook_that_cannot_work_is_refused(admin, order, advice):
    refused = admin.api("PUT", "/webhooks/wrong", {"url": "http://127.0.0.1:1/"} | order)
    assert refused.status == 400 and advice in refused.json()["message"], refused


def test_addresses_follow_the_rules_for_upstreams(make_node, receiver):
    node = make_node()
    hook = Hook(node.admin(), "near", receiver.url)
    node.stop()
    node.config["http_client"] = {"allow_upstreams": ["192.0.2.0/24"]}
    hook.admin = node.start().admin()
    refused = hook.admin.api("PUT", "/webhooks/new", {"url": receiver.url})
    assert refused.status == 400 and b"allow_upstreams" in refused.body, refused
    hook.publish("a")
    assert "allow_upstreams" in wait_until("a failure", lambda: hook.show()["problem"])
    assert receiver.requests == []


def test_commands(admin, receiver, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}").login()
    admin.put_repo("typed")
    old = cli("webhook", "put", "cli", receiver.url, "--event", "ARTIFACT_PUBLISHED, block_added").strip()
    assert cli("webhook", "put", "cli", "--repo", "typed") == ""
    (row,) = (row for row in cli.json("webhook", "list") if row["name"] == "cli")
    assert (row["events"], row["repositories"]) == (["artifact_published", "block_added"], ["typed"])
    new = cli("webhook", "secret", "cli").strip()
    cli("webhook", "test", "cli")
    assert is_signed(receiver.requests[-1], old) and is_signed(receiver.requests[-1], new)
    newest = cli("webhook", "secret", "cli", "--overlap", "0s").strip()
    cli("webhook", "disable", "cli")
    admin.put("/typed/a", b"1")
    cli("webhook", "enable", "cli")
    (delivery,) = wait_until("a delivery", lambda: cli.json("webhook", "deliveries", "cli"))
    assert is_signed(receiver.requests[-1], newest) and not is_signed(receiver.requests[-1], new)
    cli("webhook", "retry", "cli", str(delivery["id"]))
    wait_until("the event again", lambda: receiver.paths().count("a") == 2)
    receiver.answer = lambda event: 404
    cli("webhook", "test", "cli", code=FAILED)
    cli("webhook", "delete", "cli")
    assert admin.api("GET", "/webhooks/cli").status == 404


VERIFY = """import json, sys
from standardwebhooks import Webhook
hook = Webhook(sys.argv[1])
print(json.dumps([hook.verify(r["body"], r["headers"])["data"]["path"] for r in json.load(sys.stdin)]))"""


@pytest.mark.long
def test_no_event_is_missing_when_leaders_are_killed(cluster, receiver):
    """The library of Standard Webhooks verifies each request. The cluster's key changes on the way."""
    python = os.path.join(script("python-clients", "webhooks"), "python")
    admin = cluster.node(1).admin()
    hook = Hook(admin, "files", receiver.url)
    admin.must("POST", "/cluster/rotate-key")
    paths = [f"f{n}" for n in range(1000)]

    def publish(path):
        def attempt():
            for node in cluster.nodes:
                client = admin.at(node)
                with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(client):
                    if client.repo("PUT", f"/files/{path}", b"1").status < 300:
                        return True
            return False
        wait_until("an upload", attempt, 120)

    with ThreadPoolExecutor(4) as pool:
        uploads = pool.map(publish, paths)
        for count in (200, 600):
            wait_until("deliveries", lambda count=count: len(receiver.taken) >= count, 120, 0.001)
            leader = cluster.leader()
            leader.kill()
            leader.start()
        list(uploads)
    receiver.wait(*paths)
    verified = subprocess.check_output([python, "-c", VERIFY, hook.made["secret"]], text=True,
                                       input=json.dumps(receiver.requests))
    assert set(json.loads(verified)) == set(paths)


@pytest.mark.long
def test_the_console(admin, receiver, tmp_path):
    hook = Hook(admin, "shown", receiver.url)
    hook.publish("a")
    wait_until("a delivery", lambda: hook.deliveries("delivered"))
    use("webhooks", [admin.node], tmp_path, webhook="shown", receiver=receiver.url)
    assert receiver.paths().count("a") == 2 and receiver.taken[-1]["type"] == "ping"


def test_a_deleted_repository_leaves_its_name_to_no_other(admin, receiver):
    admin.put_repo("marker")
    admin.put_repo("private")
    hook = Hook(admin, "shared", receiver.url, repositories=["shared", "marker"], enabled=False)
    hook.publish("last")
    admin.must("DELETE", "/repositories/shared")
    admin.must("PUT", hook.path, hook.show())
    admin.put("/private/earlier", b"1")
    admin.must("PUT", "/repositories/private/move", {"new_name": "shared"})
    hook.publish("later")
    admin.must("DELETE", "/repositories/shared")
    admin.put("/marker/end", b"1")
    admin.must("PUT", hook.path, hook.show() | {"enabled": True})
    receiver.wait("end")
    assert receiver.paths() == ["last", "end"]
