"""Requests that fill libmicrohttpd's buffer for their connection, for nodes and gateways."""

import contextlib
import http.client
import os
import socket
import ssl
from collections.abc import Iterator

from harness import TIMEOUT, Node, wait_until

OVERLONG_LINES = [start + b"0" * 40_000 for start in (b"1;", b"0", b"1\r\na\r\n0;")]


def send_head(node: Node, recipient: str, *fields: str) -> bytes:
    lines = [f"POST /messages?sender=alice&recipient={recipient} HTTP/1.1", f"Host: {node.address}", *fields]
    if node.options:
        lines.append(f"Authorization: Bearer {node.options['auth'][1]}")
    return "\r\n".join([*lines, "Content-Type: text/plain", "", ""]).encode()


@contextlib.contextmanager
def connect(node: Node) -> Iterator[socket.socket]:
    client = socket.create_connection(node.endpoint, TIMEOUT)
    if node.options:
        context = ssl.create_default_context(cafile=node.options["verify"])
        client = context.wrap_socket(client, server_hostname=node.endpoint[0])
    with client:
        yield client


def read_status(client: socket.socket) -> int:
    with http.client.HTTPResponse(client) as response:
        response.begin()
        response.read()
        return response.status


def count_sockets(node: Node) -> int:
    count = 0
    for entry in os.scandir(f"/proc/{node.process.pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            count += os.readlink(entry.path).startswith("socket:")
    return count


def check_overlong_chunk_lines(node: Node) -> None:
    """Half of the clients disconnect, and the others wait for their refusal."""
    idle = count_sockets(node)
    # A send is suspended until it is stored, and the library then stops watching its socket.
    first = send_head(node, "bob", "Content-Length: 1") + b"a"
    chunked = send_head(node, "carol", "Transfer-Encoding: chunked")
    for line in OVERLONG_LINES:
        with connect(node) as client:
            client.sendall(first + chunked + line)
            assert read_status(client) == 201
    with contextlib.ExitStack() as stack:
        # Beside another upload on its loop, the server can't tell which one the library is rejecting.
        paused = [stack.enter_context(connect(node)) for _ in range(4)]
        for client in paused:
            client.sendall(chunked + b"2\r\nab\r\n2")
        clients = [stack.enter_context(connect(node)) for _ in OVERLONG_LINES]
        for client, line in zip(clients, OVERLONG_LINES, strict=True):
            client.sendall(first)
            assert read_status(client) == 201
            client.sendall(chunked + line)
        assert {read_status(client) for client in clients} <= {400, 413}
        for client in paused:
            client.sendall(b"\r\ncd\r\n0\r\n\r\n")
            assert read_status(client) == 201
            client.close()
        wait_until("closed connections", lambda: count_sockets(node) <= idle)
    assert node.contents("carol") == ["abcd"] * len(paused)


def check_large_cookies(node: Node) -> None:
    """Each send is stored and gets 201, or is not stored and gets 431."""
    others = "".join(f"c{number}=v; " for number in range(59))
    statuses = []
    for size in range(13_000, 14_400, 20):
        with connect(node) as client:
            cookies = f"{others}last=".ljust(size, "v")
            client.sendall(send_head(node, "dave", f"Cookie: {cookies}", "Content-Length: 1") + b"a")
            statuses.append(read_status(client))
    assert set(statuses) == {201, 431}
    assert len(node.contents("dave")) == statuses.count(201)
