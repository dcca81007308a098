"""The shell and Python programs in deploy/examples."""

import json
import socket
from subprocess import PIPE

import pytest
from harness import EXAMPLES, TIMEOUT

SCRIPTS = {"shell": ["bash", EXAMPLES / "messages.sh"], "python": ["python", EXAMPLES / "messages.py"]}


def start(sandbox, script, url, *arguments, **options):
    return sandbox.start(*SCRIPTS[script], *arguments, env={"TANDEM_URL": url}, **options)


@pytest.mark.parametrize("script", SCRIPTS)
def test_follow_survives_a_crash_inside_a_message(sandbox, node, script):
    # More than the socket buffers hold, so the node is still writing when it is killed.
    contents = [f"{number} {'x' * 100_000}" for number in range(80)]
    for content in contents:
        node.send(content)
    follower = start(sandbox, script, node.url, "follow", "bob", "last-id", stdout=PIPE)
    for number, content in enumerate(contents):
        assert json.loads(follower.stdout.readline())["content"] == content
        if number == 5:
            node.restart()


@pytest.mark.parametrize("script", SCRIPTS)
def test_follow_rereads_a_message_that_a_proxy_truncated(sandbox, node, script):
    node.send("hello")
    # Over HTTP/1.0, which nginx uses by default, a truncated stream looks like one that ended normally.
    proxy = sandbox.enter_context(socket.create_server(("127.0.0.1", 0)))
    urls = f"http://127.0.0.1:{proxy.getsockname()[1]},{node.url}"
    follower = start(sandbox, script, urls, "follow", "bob", "last-id", stdout=PIPE)
    connection = sandbox.enter_context(proxy.accept()[0])
    connection.recv(4096)
    connection.sendall(b'HTTP/1.0 200 OK\r\n\r\n{"id":3,"sender":"ali')
    connection.shutdown(socket.SHUT_WR)
    assert json.loads(follower.stdout.readline())["content"] == "hello"


@pytest.mark.parametrize("script", SCRIPTS)
@pytest.mark.parametrize("arguments", [["send", "alice", "b" * 300, "hello"], ["follow", "b" * 300, "last-id"]])
def test_a_rejection_is_explained(sandbox, node, script, arguments):
    process = start(sandbox, script, node.url, *arguments, stderr=PIPE)
    assert "recipient" in process.communicate(timeout=TIMEOUT)[1].partition('"detail"')[2]
    assert process.returncode == 1


@pytest.mark.parametrize("script", SCRIPTS)
def test_follow_fails_if_it_cannot_print_or_save(sandbox, node, script):
    node.send("hello")
    with open("/dev/full", "w") as full:
        assert start(sandbox, script, node.url, "follow", "bob", "last-id", stdout=full).wait(TIMEOUT) != 0
    assert not (sandbox.directory / "last-id").exists()
    assert start(sandbox, script, node.url, "follow", "bob", "missing/last-id").wait(TIMEOUT) != 0


def test_send_stops_retrying(sandbox):
    url = f"http://127.0.0.1:{sandbox.port()}"
    senders = [start(sandbox, script, url, "send", "alice", "bob", "hello", stderr=PIPE) for script in SCRIPTS]
    for sender in senders:
        assert "No node confirmed the message" in sender.communicate(timeout=TIMEOUT)[1]
        assert sender.returncode == 1
