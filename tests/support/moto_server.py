# SPDX-License-Identifier: Apache-2.0
"""Starts moto for scripts/s3-server. moto checks a signature against werkzeug's URL, which has "/" where the
client signed "%2F", and so refuses to list a prefix with a slash. Here the URL keeps the client's query."""
from moto.server import main
from werkzeug.wrappers import Request


def url_with_raw_query(request):
    query = request.query_string.decode()
    return f"{request.base_url}?{query}" if query else request.base_url


Request.url = property(url_with_raw_query)
main()
