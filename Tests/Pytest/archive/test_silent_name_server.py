"""The archive's libcurl must not wait for a name server that never responds. The suite has a network of its own."""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import TANDEM, TIMEOUT, Sandbox, terminate

ADDRESS = "127.0.0.53"


@pytest.fixture
def name_server() -> Iterator[socket.socket]:
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((ADDRESS, 53))
        server.settimeout(TIMEOUT)
        yield server


@pytest.fixture
def program(sandbox: Sandbox) -> Path:
    """Runs Tandem with a resolver that waits 150 s, which is longer than the tests do."""
    resolver = sandbox.write("resolv.conf", f"nameserver {ADDRESS}\noptions timeout:30 attempts:5\n")
    sources = sandbox.write("nsswitch.conf", "hosts: files dns\n")
    mounts = "".join(f"mount --bind {path} /etc/{path.name}\n" for path in (resolver, sources))
    script = sandbox.write("tandem", f'#!/usr/bin/env -S unshare --mount sh -e\n{mounts}exec {TANDEM} "$@"\n')
    script.chmod(0o755)
    return script


def test_a_command_keeps_its_timeout(sandbox: Sandbox, name_server: socket.socket, program: Path) -> None:
    status, errors = sandbox.attempt(program, "status", "--url=http://silent.test:12345", "--timeout=1s")
    assert status != 0, errors
    assert b"silent" in name_server.recv(512)


def test_a_node_stops_during_a_lookup(sandbox: Sandbox, name_server: socket.socket, program: Path) -> None:
    origin = "http://silent.test"
    [node] = sandbox.cluster(1, f"--push-to={origin}", program=program)
    node.call("PUT", "/consumers/hook", {"recipient": "bob", "push": {"url": origin, "headers": {"X-Key": "test"}}})
    node.send("hello")
    assert b"silent" in name_server.recv(512)
    assert terminate(node.process) == 0
