"""With `eraseWithin`, removed content and names are in no file of any node, and in no new backup."""

import contextlib
import re
import time
from collections.abc import Callable
from pathlib import Path

from harness import TANDEM, Node, Sandbox, wait_until
from workload import Json, local_messages

ERASE_SECONDS = 60
EXPIRY_SECONDS = 10
MARKER = re.compile(rb"(?:ERASE|KEEP)-[a-z-]+")


def markers(path: Path) -> dict[str, set[str]]:
    """The markers in a file or below a directory, with the files that have them."""
    found: dict[str, set[str]] = {}
    for file in [path, *path.rglob("*")]:
        # A node may delete a file during the search.
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            for marker in MARKER.findall(file.read_bytes()):
                found.setdefault(marker[: marker.rindex(b"-")].decode(), set()).add(str(file))
    return found


def leftovers(path: Path) -> dict[str, set[str]]:
    return {marker: files for marker, files in markers(path).items() if marker.startswith("ERASE")}


class Marked:
    """Sends messages whose names, content, attributes and key all start with a marker.

    The marker ends at the last hyphen, because the next byte in a file may happen to be a letter.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.expected: set[str] = set()
        self.survivors: list[Json] = []

    def name(self, marker: str) -> str:
        self.expected.add(marker)
        return f"{marker}-"

    def send(self, marker: str, recipient: str = "", **fields: str) -> Json:
        message = {
            "sender": self.name(f"{marker}-sender"),
            "recipient": recipient or f"ruled.{self.name(f'{marker}-recipient')}",
            "content": self.name(f"{marker}-content"),
            "attributes": {"note": self.name(f"{marker}-attribute")},
        }
        headers = {"Idempotency-Key": f"{marker}-key-"}
        response = self.node.request("POST", "/messages", json=message | fields, headers=headers)
        assert response.ok, response.text
        stored: Json = response.json()
        if marker.startswith("KEEP") and "id" in stored:
            self.survivors.append(stored)
        return stored

    def set_recurring(self, path: str, marker: str) -> None:
        message = {field: self.name(f"{marker}-{field}") for field in ["sender", "recipient", "content"]}
        self.node.call("PUT", path, {"every": "1h", "message": message})


def send_and_carry(nodes: list[Node], marked: Marked) -> int:
    """Returns the ID of a message whose original entry is gone from every node."""
    marked.send("KEEP-carried")
    carried: int = marked.send("ERASE-carried")["id"]
    trigger = nodes[0].call("POST", "/messages", {"sender": "a", "recipient": "ruled.b", "content": "c"}).json()
    nodes[0].call("DELETE", f"/messages/{trigger['id']}")
    wait_until("a pass", lambda: all(node.status()["storage"]["oldestIndex"] > carried for node in nodes))
    return carried


def test_removed_content_is_in_no_file_after_the_deadline(sandbox: Sandbox, report: Callable[[str], None]) -> None:
    nodes = sandbox.cluster(3, tuning=("--election-timeout=1s",))
    directories = [sandbox.directory / f"tandem-{name}" for name in "abc"]
    node, marked = nodes[0], Marked(nodes[0])
    node.call("PUT", "/retention", {"eraseWithin": f"{ERASE_SECONDS}s"})
    node.call("PUT", "/retention/rules/ruled", {"recipientPrefix": "ruled."})
    node.call("PUT", "/retention/rules/jobs", {"recipient": "ruled.jobs", "untilHandled": True})
    node.call("PUT", "/consumers/jobs", {"recipient": "ruled.jobs", "keep": True})
    carried = send_and_carry(nodes, marked)

    deleted = marked.send("ERASE-deleted")["id"]
    marked.send("ERASE-handled", "ruled.jobs")
    marked.send("KEEP-unhandled", "ruled.jobs")
    marked.send("ERASE-beyond-rule", "ruled.latest")
    marked.send("KEEP-within-rule", "ruled.latest")
    marked.send("ERASE-beyond-policy", marked.name("ERASE-beyond-policy-recipient"))
    marked.send("KEEP-within-policy", "unruled")
    cancelled = marked.send("ERASE-cancelled", deliver="1h")["scheduled"]
    pending = marked.send("KEEP-scheduled", deliver="1h")["scheduled"]
    consumer, rule = f"/consumers/{marked.name('ERASE-consumer')}", f"/retention/rules/{marked.name('ERASE-rule')}"
    node.call("PUT", consumer, {"recipient": marked.name("ERASE-consumer-recipient")})
    node.call("PUT", rule, {"recipient": marked.name("ERASE-rule-recipient")})
    recurring = f"/recurring/{marked.name('ERASE-recurring')}"
    marked.set_recurring(recurring, "ERASE-recurring")
    marked.set_recurring("/recurring/replaced", "ERASE-replaced")
    marked.send("ERASE-expired", expires=f"{EXPIRY_SECONDS}s")
    expiry = time.monotonic() + EXPIRY_SECONDS
    # A search that can't find the markers now would prove nothing later.
    wait_until("every marker on every node", lambda: all(marked.expected <= set(markers(d)) for d in directories))

    for path in [f"/messages/{carried}", f"/messages/{deleted}", f"/scheduled/{cancelled}", consumer, rule, recurring]:
        node.call("DELETE", path)
    marked.set_recurring("/recurring/replaced", "KEEP-recurring")
    lease = node.call("POST", "/consumers/jobs/lease", {"max": 1}).json()["deliveries"][0]["lease"]
    node.call("POST", "/consumers/jobs/ack", {"leases": [lease]})
    node.call("PUT", "/retention/rules/latest", {"recipient": "ruled.latest", "maxMessages": 1})
    node.call("PUT", "/retention", {"maxMessages": 1})
    removed = max(expiry, time.monotonic())

    last_seen = removed
    while (now := time.monotonic()) < removed + ERASE_SECONDS:
        if any(leftovers(directory) for directory in directories):
            last_seen = now
        time.sleep(1)
    backup = sandbox.directory / "new.backup"
    sandbox.run(TANDEM, "backup", "--url", node.url, backup)
    report(
        f"{len(marked.expected)} markers; the last removed one was seen {last_seen - removed:.0f} s after its removal"
    )

    kept = {marker for marker in marked.expected if marker.startswith("KEEP")}
    for path in [*directories, backup]:
        assert leftovers(path) == {}
        assert kept <= set(markers(path))
    for member in nodes:
        assert member.status()["problems"] == []
        for survivor in marked.survivors:
            assert list(local_messages(member, survivor["recipient"])) == [survivor]
    assert [item["scheduled"] for item in node.pages("/scheduled", "scheduled")] == [pending]
