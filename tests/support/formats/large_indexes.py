# SPDX-License-Identifier: Apache-2.0
"""Indexes of any size, with entries like those of the public registries. Digests keep them from packing
better than real ones. Every hundredth entry was released an hour ago, the others long before."""

import base64
import hashlib
import json
import time

YOUNG_EVERY = 100


def _digest(number, name="sha256"):
    return hashlib.new(name, str(number).encode()).hexdigest()


def _released(number):
    return int(time.time()) - 3600 if number % YOUNG_EVERY == 0 else 1600000000 + number


def _dependencies(number, count):
    return [f"lib{(number // 40 * 31 + n * 977) % 5000}" for n in range(count)]


def packument(versions, base):
    """About 5 KB for each version of the package "big". The times come last, as at npm."""
    manifests, times = [], []
    for n in range(versions):
        needs = ",".join(f'"@scope/{name}-plugin":"^{n // 40}.1.0"' for name in _dependencies(n, 125))
        signature = base64.b64encode(bytes.fromhex(_digest(n, "sha512") + _digest(n))).decode()
        manifests.append(
            f'"1.0.{n}":{{"name":"big","version":"1.0.{n}","description":"caf\\u00e9 \\ud83d\\ude00",'
            f'"gitHead":"{_digest(n, "sha1")}","dependencies":{{{needs}}},"dist":{{"tarball":'
            f'"{base}/big-1.0.{n}.tgz","signatures":[{{"sig":"{signature}"}}]}}}}'
        )
        times.append(f'"1.0.{n}":"{time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(_released(n)))}"')
    return (
        f'{{"name":"big","dist-tags":{{"latest":"1.0.{versions - 1}"}},"versions":{{{",".join(manifests)}}},'
        f'"time":{{{",".join(times)}}},"readme":"the end"}}'
    ).encode()


def conda_file(number):
    return f"p{number // 40}-1.{number % 40}-0" + (".tar.bz2" if number % 2 else ".conda")


def _record(n):
    needs = ",".join(f'"{name} >=1.{n % 40},<2.0a0"' for name in _dependencies(n, 8))
    return (
        f'"{conda_file(n)}":{{"build":"0","build_number":0,"depends":[{needs}],"license":"BSD-3-Clause",'
        f'"license_family":"BSD","md5":"{_digest(n, "md5")}","name":"p{n // 40}","sha256":"{_digest(n)}",'
        f'"size":{len(str(n))},"subdir":"noarch","timestamp":{_released(n)}000,"version":"1.{n % 40}"}}'
    )


def repodata(records):
    """About 500 bytes for each record. The file of record N has N as its content."""
    old, new = (",".join(map(_record, range(first, records, 2))).encode() for first in (1, 0))
    return b'{"info":{"subdir":"noarch"},"packages":{%s},"packages.conda":{%s},"removed":[]}' % (old, new)


def stanza(n):
    needs = ", ".join(f"{name} (>= 2.{n % 40})" for name in _dependencies(n, 12))
    return (
        f"Package: p{n}\nVersion: 1.{n % 40}-1\nInstalled-Size: {n}\nMaintainer: Team {n % 900} "
        f"<team{n % 900}@lists.example>\nArchitecture: amd64\nDepends: {needs}\nDescription: package number "
        f"{n} of a large suite\nHomepage: https://p{n}.example/\nDescription-md5: {_digest(-n, 'md5')}\n"
        f"Tag: devel::library, role::shared-lib\nSection: libs\nPriority: optional\n"
        f"Filename: pool/main/p/p{n}/p{n}_1.{n % 40}-1_amd64.deb\nSize: {len(str(n))}\n"
        f"MD5sum: {_digest(n, 'md5')}\nSHA256: {_digest(n)}\n\n"
    )


def suite(packed, suffix):
    """The files of the suite "stable" with this compressed Packages."""
    path = f"main/binary-amd64/Packages{suffix}"
    release = (
        "Suite: stable\nCodename: stable\nDate: Sat, 10 Jan 2026 09:00:00 UTC\nArchitectures: amd64\n"
        f"Components: main\nSHA256:\n {hashlib.sha256(packed).hexdigest()} {len(packed)} {path}\n"
    )
    return {"dists/stable/Release": release.encode(), f"dists/stable/{path}": packed}


def _chart_version(n):
    name, version = f"chart{n // 100}", f"1.{n % 100}.0"
    head = "" if n % 100 else f"  {name}:\n"
    keywords = "".join(f"    - {word}\n" for word in _dependencies(n, 5))
    return (
        f"{head}  - apiVersion: v2\n    name: {name}\n    version: {version}\n    appVersion: 2.{n}.0\n"
        f'    created: "2020-09-13T12:26:40Z"\n    digest: {_digest(n)}\n'
        f"    description: {'A chart that installs a service. ' * 12}\n    keywords:\n{keywords}"
        f"    home: https://charts.example/{name}\n    icon: https://charts.example/{name}/icon.png\n"
        "    maintainers:\n    - name: The chart team\n      email: charts@example.org\n"
        "    dependencies:\n    - name: common\n      repository: https://charts.example\n"
        f"      version: 2.x.x\n    urls:\n    - {name}-{version}.tgz\n"
    )


def helm_index(versions):
    """About 1 KB for each version."""
    return ("apiVersion: v1\nentries:\n" + "".join(map(_chart_version, range(versions)))).encode()


def project_page(name, count, url):
    """A page of the simple API with 20 wheels for each version, and all the fields that PyPI gives them."""
    def entry(n):
        file, digest = f"{name}-1.{n // 20}-cp3{n % 20}-none-any.whl", hashlib.sha256(b"%d" % n).hexdigest()
        return {"filename": file, "url": f"{url}/packages/{digest[:2]}/{digest[2:4]}/{digest[4:]}/{file}",
                "hashes": {"sha256": digest}, "core-metadata": {"sha256": digest}, "provenance": None,
                "data-dist-info-metadata": {"sha256": digest}, "requires-python": ">=3.9", "size": n,
                "upload-time": "2020-01-01T00:00:00.000000Z", "yanked": False}

    return json.dumps({"name": name, "files": list(map(entry, range(count)))}).encode()


def pub_versions(name, count, url):
    """About 2 KB for each version."""

    def entry(n):
        pubspec = {"name": name, "version": f"1.0.{n}", "description": _digest(n, "sha512")}
        pubspec["dependencies"] = {f"{name}_plugin": f"^{n // 40}.1.0" for name in _dependencies(n, 55)}
        published = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(_released(n)))
        archive = {"archive_url": f"{url}/{name}-1.0.{n}.tar.gz", "archive_sha256": _digest(n)}
        return {"version": f"1.0.{n}", "pubspec": pubspec, "published": published, **archive}

    return json.dumps({"name": name, "versions": list(map(entry, range(count)))}).encode()


def galaxy_pages(name, count):
    """The versions of the collection acme.NAME in pages of 100, by their paths at an upstream."""
    folder, pages = f"v3/collections/acme/{name}/versions/", {}
    for first in range(0, count, 100):
        items = []
        for n in range(first, min(first + 100, count)):
            date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(_released(n)))
            item = {"version": f"1.0.{n}", "href": f"/{folder}1.0.{n}/", "requires_ansible": ">=2.15.0"}
            items.append(item | {"created_at": date, "updated_at": date, "marks": []})
        following = f"/{folder}?offset={first + 100}" if first + 100 < count else None
        page = {"meta": {"count": count}, "links": {"next": following}, "data": items}
        pages[folder + (f"?offset={first}" if first else "?limit=100")] = json.dumps(page).encode()
    return pages


def cran_entry(n):
    """About 300 bytes. The file of entry N has N as its content."""
    published = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(_released(n)))
    needs = _dependencies(n * 40, 9)
    return (
        f"Package: p{n}\nVersion: 1.{n % 40}-1\nDepends: R (>= 3.5.0)\nImports: {', '.join(needs[:5])},\n"
        f"        {needs[5]} (>= 1.{n % 40}), stats, utils\nSuggests: {', '.join(needs[6:])}, testthat\n"
        f"License: MIT + file LICENSE\nMD5sum: {_digest(n, 'md5')}\nNeedsCompilation: no\n"
        f"Published: {published}\n\n"
    )


def apk_entry(n):
    """About 400 bytes. Alpine's community repository has some 20,000 entries for each architecture."""
    checksum = base64.b64encode(bytes.fromhex(_digest(n, "sha1"))).decode()
    needs = " ".join(f"so:{name}.so.{n % 9}" for name in _dependencies(n, 6))
    return (
        f"C:Q1{checksum}\nP:p{n}\nV:1.{n % 40}-r0\nA:x86_64\nS:{len(str(n))}\nI:{n * 4096}\n"
        f"T:package number {n} of a large repository\nU:https://p{n // 3}.example/\nL:MIT\no:p{n // 3}\n"
        f"m:Team {n % 900} <team{n % 900}@lists.example>\nt:{_released(n)}\nc:{_digest(-n // 3, 'sha1')}\n"
        f"D:{needs}\np:cmd:p{n}=1.{n % 40}-r0\n\n"
    )
