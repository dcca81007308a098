"""Unfinished TLS handshakes must not disturb replication at the default election timeout."""

import contextlib
import socket
import ssl

import pytest
from harness import TIMEOUT, find_primary
from secured import Load, Secret


def client_hello(name):
    output = ssl.MemoryBIO()
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), output, server_hostname=name)
    with pytest.raises(ssl.SSLWantReadError):
        client.do_handshake()
    return output.read()


def read_until_closed(connection):
    received = b""
    # A node resets a connection whose bytes it has not read.
    with contextlib.suppress(ConnectionResetError):
        while chunk := connection.recv(4096):
            received += chunk
    return received


@pytest.mark.slow
@pytest.mark.parametrize(("name", "length"), [("localhost", 20), ("localhost", None), ("peer.tandem.invalid", None)])
def test_1000_unfinished_handshakes_per_node_cause_no_election(sandbox, report, name, length):
    secret = Secret(sandbox)
    nodes = secret.cluster(tuning=())
    hello, connections = client_hello(name)[:length], []
    with Load(nodes, secret.ca, secret.admin) as load:
        load.advance()
        term = find_primary(nodes).status()["term"]
        for node in nodes * 1000:
            connections.append(sandbox.enter_context(socket.create_connection(node.endpoint, TIMEOUT)))
        for connection in connections:
            connection.sendall(hello)
        load.advance()
        assert [node.status()["term"] for node in nodes] == [term] * 3
        server_hellos = sum(read_until_closed(connection).startswith(b"\x16") for connection in connections)
        load.advance()
    report(f"{name}, {len(hello)} bytes: {server_hellos} ServerHellos, {load.longest_pause()}")
    assert (server_hellos > 0) == (length is None)
    assert [node.status()["term"] for node in nodes] == [term] * 3
    load.verify()
