"""`tandem receive --consumer --follow` replays after a seek."""

import subprocess

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox
from proxy import Connection, Proxy
from tandem_client import Tandem


@pytest.mark.parametrize("moment", ["/messages", "/ack"])
def test_no_ack_undoes_a_seek(sandbox: Sandbox, plain: Node, client: Tandem, moment: str) -> None:
    name = f"seeks-{moment[1:]}"
    path = f"/consumers/{name}"
    client.request("PUT", path, {"recipient": name})
    first = client.send("alice", name, "first")["id"]
    client.request("POST", f"{path}/ack", {"through": first})
    last = client.send("alice", name, "second")["id"]
    front = sandbox.enter_context(Proxy(plain.url))
    previous = [""]

    def seek_after_the_read(request: Connection) -> None:
        """Seeks once: as soon as the page has arrived, or just before its ack."""
        is_due = previous[-1].startswith("/messages") if moment == "/messages" else request.path.endswith("/ack")
        previous.append(request.path)
        if is_due:
            front.intercept = lambda _: None
            client.request("POST", f"{path}/seek", {"after": 0})

    front.intercept = seek_after_the_read
    expected = ["first", "second"] if moment == "/messages" else ["second", "first", "second"]
    command = [TANDEM, "receive", "--url", front.url, "--consumer", name, "--follow", f"--limit={len(expected)}"]
    reader = sandbox.start(*command, stdout=subprocess.PIPE)
    assert [line.split()[-1] for line in reader.communicate(timeout=TIMEOUT)[0].splitlines()] == expected
    assert client.request("GET", path)["after"] == last
