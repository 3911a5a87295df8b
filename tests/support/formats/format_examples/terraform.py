# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `terraform`."""

from format_examples import Examples, Sample, Spelling, packed
from format_examples.cost import Inputs, bomb, empty_objects, many_files, text
from format_examples.unknown import Unknown, beside, first_beside
from pakx_kit import bundle

MODULE = {
    "main.tf": 'module "a" {\n  source  = "acme/dep/aws"\n  version = "2.1"\n}\n'
    'module "b" {\n  source = "./b"\n}\n'
    'resource "x" "y" {\n  source = "a file"\n}\n',
    "b/main.tf": 'module "c" {\n  source = "not/at/top"\n}\n',
    "versions.tf": 'terraform {\n  required_version = ">= 1"\n  required_providers {\n'
    '    aws = { source = "hashicorp/aws", version = "~> 5.0" }\n  }\n}\n',
}


def terraform_upload(version, data):
    return "PUT", f"/r/modules/acme/lib/aws/{version}", data, {}


def terraform_index(versions):
    files = {
        ".well-known/terraform.json": text({"providers.v1": "/p/"}),
        "p/a/b/versions": text({"versions": versions}),
    }
    return files, "/r/v1/providers/a/b/versions"


EXAMPLES = Examples(
    spelling=Spelling(
        "modules/Acme/lib/aws",
        "tf.example/acme/LIB/aws",
        "3.0.0-rc.1",
        "acme/lib/aws@v3.0.0-rc.1",
        ("~> 1.2", ">= 1.2, < 2"),
    ),
    cost=Inputs(
        upload=lambda v, n: terraform_upload(v, bundle({"main.tf": "", **many_files(n)})),
        index=lambda n: terraform_index(
            [{"version": f"1.0.{i}", "platforms": [{"os": "linux", "arch": "amd64"}]} for i in range(n)]
        ),
        too_large=lambda: terraform_upload("1.0.0", bomb()),
        index_limit=32,
        dense=empty_objects,
    ),
    sample=Sample(
        "modules/acme/lib/aws", packed(MODULE), {"acme/dep/aws": "2.1", "hashicorp/aws": "~> 5.0"}, ()
    ),
    foreign_names="aws terraform-provider-aws_5.1.0_linux_amd64.zip hashicorp/aws/5.1.0",
    owned_name="modules/{}/lib/aws",
    team_pattern="modules/Team/**",
    url_excess="/.well-known/terraform.json",
    artifactory_api="terraform",
    unknown=Unknown(beside("platforms"), first_beside("versions")),
    same_versions=(("modules/acme/lib/aws", "1.0.0", "modules/Acme/lib/aws", "1.0.0+7"),),
    upstream_requests=5,
)
