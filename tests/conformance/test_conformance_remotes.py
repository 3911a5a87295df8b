# SPDX-License-Identifier: Apache-2.0
"""The test of an upstream and the quick start, in every format. A hosted repository is the upstream."""
import pytest

from drivers import FORMATS

DEFAULT_CONDITION = "one node"
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


def upstream(place, kind):
    hosted = place.repository(kind)
    assert kind.publish(place.admin, hosted, kind.packages[0], "1.0.0").status < 300
    return hosted, f"http://127.0.0.1:{place.nodes[0].port}{kind.upstream(hosted)}"


@every_format
def test_the_test_finds_an_index_and_names_a_wrong_token(place, kind):
    _, url = upstream(place, kind)

    def test(address, token=place.api_token):
        body = {"type": f"{kind.name}-proxy", "remotes": [{"url": address, "token": token}]}
        return place.admin.must("POST", "/remotes/test", body)["remotes"][0]

    expected = "ok" if kind.is_recognizable else "unverified"
    too_long, too_short = url + kind.examples.url_excess, url.removesuffix(kind.examples.url_omission)
    for typed in {url, f" {url}/", too_long, too_short}:
        result = test(typed)
        assert (result["status"], result["url"]) == (expected, url), (typed, result)
    refused = test(url, token="wrong")
    assert (refused["status"], refused["problem"]) == ("failed", "refused"), refused
    elsewhere = url.replace("/r", "/missing-r") if "/r" in url else f"{url}/missing"
    assert test(elsewhere)["problem"] == "not_found"


@every_format
def test_one_address_installs_and_publishes(place, kind):
    (hosted, url), package = upstream(place, kind), kind.packages[0]
    body = {"format": kind.name, "remotes": [{"url": url, "token": place.api_token}]}
    if kind.name in ("apk", "deb", "rpm"):
        key = "key.rsa.pub" if kind.name == "apk" else "key.asc"
        body["remotes"][0]["public_key"] = place.admin.repo("GET", f"/{hosted}/{key}").body.decode()
    made = place.admin.must("POST", "/quickstart", body)
    assert made["created"] == [made["hosted"], made["proxy"], made["group"]]
    assert kind.download(place.admin, made["group"], kind.proxied(hosted, package), "1.0.0").status == 200
    assert kind.publish(place.admin, made["group"], package, "1.1.0").status < 300
    assert kind.versions(place.admin, made["hosted"], package) == {"1.1.0"}
    assert place.admin.must("POST", "/quickstart", {"format": kind.name})["created"] == []
