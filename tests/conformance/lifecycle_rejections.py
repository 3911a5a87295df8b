# SPDX-License-Identifier: Apache-2.0
"""The ways in which a hosted repository rejects a version, as context managers for test_lifecycle.py."""
import contextlib
import itertools

from osv_feeds import CRITICAL, import_records, osv_record
from sboms import cyclonedx

NUMBERS = itertools.count(1)


@contextlib.contextmanager
def block(site, subject):
    added = site.client.must("POST", "/blocks", subject | {"reason": "broken"}, status=(200, 201))
    yield
    site.client.must("DELETE", f"/blocks/{added['id']}", status=(204, 404))  # Tags can share a block.


@contextlib.contextmanager
def settings(site, repo, **keys):
    site.client.must("PATCH", f"/repositories/{repo.name}", {"repo": keys})
    yield
    site.client.must("PATCH", f"/repositories/{repo.name}", {"repo": dict.fromkeys(keys)})


def scan(site, digest, *severities):
    purl = "pkg:deb/debian/openssl@3.0.1-1"
    found = [{"id": "CVE-2099-1", "ratings": [{"severity": severity}], "affects": [{"ref": purl}]}
             for severity in severities]
    report = cyclonedx(purl) | {"vulnerabilities": found}
    site.client.must("PUT", f"/scans/{digest}?vulnerabilities=true", report)


def by_version(site, repo, name):
    if site.kind.name == "deb" and name.version.startswith("v"):  # Blocks accept only valid Debian versions.
        return by_digest(site, repo, name)
    return block(site, site.kind.blocked(*site.uploads.get(name, name)))


def by_digest(site, repo, name):
    return block(site, {"digest": repo.get(name).content})


def by_name_and_digest(site, repo, name):
    return block(site, {"format": "docker", "package": name.package, "versions": repo.get(name).content})


def by_findings(site, repo, name):
    scan(site, repo.get(name).content, "critical")
    return settings(site, repo, pulls={"refuse_from": "high"})


def by_missing_scans(site, repo, name):
    oldest = min((each for each in repo.versions if each.package == name.package),
                 key=lambda each: repo.get(each).published)
    scan(site, repo.get(oldest).content)
    return settings(site, repo, pulls={"refuse_unscanned": True})


def by_advisory(site, repo, name):
    import_records(site.client, osv_record(f"GHSA-{next(NUMBERS)}", name.package, "", versions=[name.version],
                                           severity=CRITICAL))
    return settings(site, repo, third_party=True, advisories={"refuse_from": "high"})


def by_malware_record(site, repo, name):
    import_records(site.client,
                   osv_record(f"MAL-2099-{next(NUMBERS)}", name.package, "", versions=[name.version]))
    return settings(site, repo, third_party=True)


def rejections_for(kind):
    own = {"docker": [by_name_and_digest, by_missing_scans, by_findings],
           "npm": [by_advisory, by_malware_record]}
    return [*own.get(kind.name, ()), by_version, by_digest]
