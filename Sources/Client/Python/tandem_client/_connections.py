"""Blocking HTTP. It uses only sockets, so it works in any thread, after a fork, and under gevent."""

from __future__ import annotations

import atexit
import collections
import contextlib
import functools
import http.client
import os
import selectors
import ssl
import time
from urllib.parse import urlsplit

from ._transport import IDLE_SECONDS, NoResponse, NotConnected, Request, Response

_IDLE_MAX = 100
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)
_Pool = collections.deque[tuple[http.client.HTTPConnection, float]]


class Connections:
    """A `Network` whose coroutines block instead of suspending. Like the `tandem` command, it uses no proxy.

    It has no lock, which a forked process could inherit in its locked state. A deque's operations are atomic.
    """

    def __init__(self) -> None:
        self._idle: dict[tuple[int, str, ssl.SSLContext | None], _Pool] = {}

    def __reduce__(self) -> str:
        """A client that is sent to another process uses the connections of that process."""
        return "shared_connections"

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def exchange(self, request: Request) -> Response:
        deadline = time.monotonic() + request.limit
        pool = self._idle.setdefault((os.getpid(), request.node, request.tls), collections.deque())
        connection = _reuse(pool) or _connect(request)
        try:
            response = _exchange(connection, request, deadline)
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            # A NAT that has forgotten this connection has forgotten the idle ones too.
            self.close()
            raise NoResponse(str(error)) from error
        except BaseException:
            connection.close()
            raise
        if connection.sock and len(pool) < _IDLE_MAX:
            pool.append((connection, time.monotonic()))
        else:
            connection.close()
        return response

    def close(self) -> None:
        """Closes the idle connections. That sends nothing on those that a parent process still uses."""
        for pool in list(self._idle.values()):
            with contextlib.suppress(IndexError):
                while True:
                    pool.pop()[0].close()


shared_connections = Connections()
atexit.register(shared_connections.close)


def _reuse(pool: _Pool) -> http.client.HTTPConnection | None:
    while True:
        try:
            connection, last_use = pool.pop()
        except IndexError:
            return None
        with _Selector() as selector:
            selector.register(connection.sock, selectors.EVENT_READ)
            is_closed_by_peer = selector.select(0)
        if not is_closed_by_peer and time.monotonic() - last_use < IDLE_SECONDS:
            return connection
        connection.close()


@functools.cache
def _system_trust() -> ssl.SSLContext:
    return ssl.create_default_context()


def _connect(request: Request) -> http.client.HTTPConnection:
    url = urlsplit(request.node)
    connection: http.client.HTTPConnection
    if url.scheme == "https":
        trust = request.tls or _system_trust()
        connection = http.client.HTTPSConnection(url.netloc, timeout=request.connect_limit, context=trust)
    else:
        connection = http.client.HTTPConnection(url.netloc, timeout=request.connect_limit)
    try:
        connection.connect()
    except OSError as error:
        connection.close()
        raise NotConnected(error) from error
    return connection


def _exchange(connection: http.client.HTTPConnection, request: Request, deadline: float) -> Response:
    socket = connection.sock

    def limit_next_wait() -> None:
        left = deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError("timed out")
        socket.settimeout(left)

    limit_next_wait()
    # A server that rejects a large body closes the connection early, but its response can still be read.
    with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
        connection.request(request.method, request.path, request.body, request.headers)
    limit_next_wait()
    with connection.getresponse() as response:
        chunks = []
        while response.length != 0 and not response.isclosed():
            limit_next_wait()
            chunks.append(response.read1(1 << 16))
        if response.length:
            raise ConnectionError("the connection ended in the middle of the response")
        headers = {name.lower(): value for name, value in response.getheaders()}
        return Response(response.status, headers, b"".join(chunks))
