# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `nuget`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, each, empty_objects, text
from format_examples.unknown import Unknown, beside, first_beside
from nuget_kit import nupkg
from pypi_kit import form

NUSPEC = (
    f'<license type="expression">MIT</license><projectUrl>{HOME}</projectUrl>'
    '<dependencies><group><dependency id="dep" version="2.1"/></group></dependencies>'
)


def nuget_upload(version, more):
    return "PUT", "/r/package/", *form({}, nupkg("lib", version, more=more), "package.nupkg")


def nuget_index(n):
    items = [{"catalogEntry": {"version": f"1.0.{i}"}, "packageContent": f"/{i}.nupkg"} for i in range(n)]
    service = {"resources": [{"@type": "RegistrationsBaseUrl", "@id": "/reg/"}]}
    files = {"index.json": text(service), "reg/lib/index.json": text({"items": [{"items": items}]})}
    return files, "/r/registrations/lib/index.json"


EXAMPLES = Examples(
    spelling=Spelling(
        "Company.Product",
        "COMPANY.product",
        "3.0.0.1-beta.1",
        "company.PRODUCT@3.00.0.1-BETA.1+b7",
        ("[1.2,2.0)", "1.*"),
    ),
    cost=Inputs(
        upload=lambda v, n: nuget_upload(
            v, f"""<dependencies>{each(n, '<dependency id="d#" version="1"/>')}</dependencies>"""
        ),
        index=nuget_index,
        too_large=lambda: nuget_upload("1.0.0", " " * 4 * MIB),
        index_limit=32,
        dense=empty_objects,
    ),
    sample=Sample("lib", nupkg("lib", "1.0.0", more=NUSPEC), {"dep": "2.1"}, ("license", "homepage")),
    foreign_names="Some.Lib.13.0.1.nupkg Some.Lib.13.0.1 Some.Lib/13.0.1",
    owned_name="{}.Lib",
    team_pattern="TEAM.*",
    listings=("query?q=lib",),
    url_excess="/index.json",
    artifactory_api="nuget",
    unknown=Unknown(beside("listed"), first_beside("items")),
    advisory=("NuGet", "{}"),
    same_versions=(("Acme.Lib", "1.0.0-RC", "acme.lib", "1.00.0.0-rc+7"),),
    upstream_requests=3,
    nexus=("nuget", "lib/1.0.0"),
    artifactory=("NuGet", "lib.1.0.0.nupkg", ".nuGetV3/feed.json"),
)
