# SPDX-License-Identifier: Apache-2.0
"""Starts moto for scripts/s3-server, and corrects two ways in which it differs from S3."""
import io
import threading

from moto.moto_server.werkzeug_app import DomainDispatcherApplication
from moto.server import main
from werkzeug.wrappers import Request

dispatch = DomainDispatcherApplication.__call__
state_lock = threading.Lock()


def url_with_raw_query(request):
    """moto checks a signature against werkzeug's URL, which has "/" where the client signed "%2F", and so
    refuses to list a prefix with a slash. This URL keeps the client's query."""
    query = request.query_string.decode()
    return f"{request.base_url}?{query}" if query else request.base_url


def dispatch_one_at_a_time(application, environ, start_response):
    """moto's threads share its objects without a lock, so a listing fails if another request changes the
    bucket meanwhile. The body is read first, so that a slow client holds nobody up."""
    environ["wsgi.input"] = io.BytesIO(Request(environ).get_data())
    with state_lock:
        return dispatch(application, environ, start_response)


Request.url = property(url_with_raw_query)
DomainDispatcherApplication.__call__ = dispatch_one_at_a_time
main()
