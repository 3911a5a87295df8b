# SPDX-License-Identifier: Apache-2.0
"""What the tests of the dialects nexus and artifactory share."""

BOTH = {"dialects": {"nexus": {"enabled": True}, "artifactory": {"enabled": True}}}


def form(fields, file_name="upload"):
    """The body and the headers of a form. Values that are bytes become files."""
    body = b""
    for name, value in fields.items():
        is_file = isinstance(value, bytes)
        head = f'--edge\r\nContent-Disposition: form-data; name="{name}"'
        head += f'; filename="{file_name}"' if is_file else ""
        body += f"{head}\r\n\r\n".encode() + (value if is_file else value.encode()) + b"\r\n"
    return body + b"--edge--\r\n", {"Content-Type": "multipart/form-data; boundary=edge"}
