"""More connections than fit into a container's memory. The node reads its limit from a private copy of /sys."""

import collections
import http.client
import os
import socket

import pytest
from harness import TIMEOUT, Node, Sandbox, wait_until

LIMIT = 160 << 20
CLIENTS = 4000
STREAM = b"GET /messages?recipient=bob&follow=true HTTP/1.1\r\nHost: localhost\r\n\r\n"
SEND = b"POST /messages?sender=a&recipient=bob HTTP/1.1\r\nHost: localhost\r\nContent-Length: 16000\r\n\r\n"


class LimitedNode(Node):
    def launch(self) -> None:
        script = (
            "mount -t tmpfs tmpfs /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory;"
            f'echo {LIMIT} | tee /sys/fs/cgroup/memory.max >/sys/fs/cgroup/memory/memory.limit_in_bytes; exec "$@"'
        )
        self.process = self.sandbox.start(
            "unshare", "--mount", "sh", "-ec", script, "sh", self.program, "serve", *self.flags
        )


def finish(client: socket.socket, last_byte: bytes) -> None:
    try:
        client.sendall(last_byte)
    except ConnectionError:
        client.close()


def status(client: socket.socket) -> int:
    """A refused client that is still sending may see a closed connection instead of its 503."""
    if client.fileno() < 0:
        return 503
    try:
        with http.client.HTTPResponse(client) as response:
            response.begin()
            return response.status
    except ConnectionError:
        return 503


@pytest.mark.ci
@pytest.mark.skipif(os.geteuid() != 0, reason="requires root")
@pytest.mark.parametrize(("text", "success"), [(STREAM, 200), (SEND + b"x" * 16000, 201)], ids=["streams", "sends"])
def test_node_refuses_clients_that_exceed_its_memory_limit(sandbox: Sandbox, text: bytes, success: int) -> None:
    [node] = sandbox.cluster(1, node_type=LimitedNode)
    clients = []
    for _ in range(CLIENTS):
        clients.append(sandbox.enter_context(socket.create_connection(node.endpoint, TIMEOUT)))
        clients[-1].sendall(text if success == 200 else text[:-1])
    # The sends are simultaneous, because none is complete before all have begun.
    for client in clients if success == 201 else []:
        finish(client, text[-1:])
    counts = collections.Counter(status(client) for client in clients)
    assert node.peak_bytes() < LIMIT
    assert counts.keys() == {success, 503}
    for client in clients:
        client.close()
    wait_until("free connections", lambda: node.request("GET", "/messages?limit=1").ok)
