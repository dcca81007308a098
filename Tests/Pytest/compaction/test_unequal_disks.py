"""Disks of different sizes fill with jobs behind one old message. Once the jobs are handled, writes resume."""

import contextlib
import os
import re
import shutil
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest
from disks import MIB, SCALE, Disk
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_for_http, wait_until
from workload import Client, DiskFull, content, local_messages

Report = Callable[[str], None]
TUNING = ("--segment-size=4MiB", "--election-timeout=1s", "--degrade-after=3s")


def start(sandbox: Sandbox, sizes: list[int], *flags: str, witness: bool = False) -> list[Node]:
    for name, size in zip("abcde", sizes, strict=False):
        sandbox.callback(Disk(sandbox.directory / f"tandem-{name}", size * MIB).unmount)
    nodes: list[Node] = sandbox.cluster(len(sizes), *flags, tuning=TUNING, witness=witness)
    wait_until("the primary", lambda: nodes[0].request("POST", "/leader", json={"to": "a"}).ok)
    nodes[0].call("PUT", "/consumers/jobs", {"recipient": "jobs", "removeHandled": "0s"})
    nodes[0].send("old")
    return nodes


def send_jobs(client: Client) -> bool:
    try:
        client.send("jobs", ["x" * 50_000] * 10)
    except DiskFull:
        return False
    return True


def send_old_messages(client: Client, megabytes: int) -> list[str]:
    """Returns all contents for bob, which compaction must copy before it can free the jobs behind them."""
    contents = [content(number, 50_000) for number in range(20 * megabytes)]
    for first in range(0, len(contents), 10):
        client.send("bob", contents[first : first + 10])
    return ["old", *contents]


def fill(client: Client) -> int:
    batches = 0
    while send_jobs(client):
        batches += 1
    return batches


def drain(nodes: list[Node]) -> None:
    """Only a stall times out, so that a slow machine passes."""

    def work() -> int:
        primary = find_primary(nodes)
        deliveries = primary.request("POST", "/consumers/jobs/lease", json={"max": 10}).json().get("deliveries")
        if deliveries:
            primary.request("POST", "/consumers/jobs/ack", json={"leases": [job["lease"] for job in deliveries]})
        queue = primary.get("/consumers/jobs").json()
        return int(queue["backlog"] + queue["leased"])

    while left := work():
        wait_until(f"fewer than {left} jobs", lambda: work() < left)


def problem(node: Node, name: str) -> str:
    return "".join(found["detail"] for found in node.status()["problems"] if found["name"] == name)


def occupy(sandbox: Sandbox, name: str, leaving: int = 0) -> Path:
    """Grows another program's file on the node's disk."""
    path: Path = sandbox.directory / f"tandem-{name}" / "ballast"
    with path.open("ab") as ballast, contextlib.suppress(OSError):  # The node may take some of the space first.
        os.posix_fallocate(ballast.fileno(), ballast.tell(), shutil.disk_usage(path).free - leaving)
    return path


def free_missing_space(primary: Node, ballast: Path) -> None:
    """Frees exactly as much as /status asks for."""
    found = wait_until("the missing space", lambda: re.search(r"(\d+) MiB on b", str(primary.status()["problems"])))
    os.truncate(ballast, ballast.stat().st_size - int(found[1]) * MIB)


def own_contents(node: Node) -> list[str]:
    return [message["content"] for message in node.pages("/messages?recipient=bob&consistency=stale", "messages")]


def expect_recovery(client: Client, nodes: list[Node], data_nodes: int, old: Sequence[str] = ("old",)) -> None:
    try:
        wait_until("space for writes", lambda: send_jobs(client))
        wait_until("health", lambda: all(node.status()["health"] == "ok" for node in nodes))
    except AssertionError as timeout:
        timeout.add_note(str([(node.status()["problems"], node.status()["storage"]) for node in nodes]))
        raise
    for node in nodes[:data_nodes]:
        assert [message["content"] for message in local_messages(node, "bob")] == list(old)


@pytest.mark.parametrize(
    ("sizes", "witness", "copies"),
    [
        pytest.param([128, 64], True, 1, id="witness"),
        pytest.param([64, 128], True, 1, id="witness-small-primary"),
        pytest.param([128, 64], True, 2, id="witness-two-copies"),
        pytest.param([128, 64], False, 1, id="pair"),
        pytest.param([128, 128, 64], False, 1, id="three"),
        pytest.param([128, 96, 64], False, 1, id="three-sizes"),
        pytest.param([128, 128, 64], False, 3, id="three-copies"),
        pytest.param([128, 128, 128, 64, 64], False, 1, id="five"),
    ],
)
def test_writes_resume(sandbox: Sandbox, report: Report, sizes: list[int], witness: bool, copies: int) -> None:
    nodes = start(sandbox, sizes, f"--min-copies={copies}", "--degrade-after=20s", witness=witness)
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    batches = fill(client)
    if witness:
        primary = find_primary(nodes)
        assert not problem(primary, "degraded"), "the witness does not count as free space"
        wait_until("a report", lambda: not send_jobs(client) and problem(find_primary(nodes), "disk-full"))

    drain(nodes)
    drained = time.monotonic()
    expect_recovery(client, nodes, len(sizes))
    report(f"{sizes} MiB: 507 after {batches // 2} MB; healthy {time.monotonic() - drained:.1f} s after the last ack")


def test_a_backup_that_cannot_hold_what_it_missed_keeps_its_copy_until_it_has_space(sandbox: Sandbox) -> None:
    primary, backup, _ = nodes = start(sandbox, [128, 256], witness=True)
    ballast = occupy(sandbox, "b", leaving=48 * MIB)
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    kill(backup.process)
    assert fill(client) * 500_000 > 64 * MIB
    backup.launch()
    wait_for_http(f"{backup.url}/status")
    wait_until("a full backup", lambda: problem(backup, "disk-full"))

    status, errors = sandbox.attempt(TANDEM, "member", "remove", "w", "--url", primary.url)
    assert status != 0 and "b lags" in errors, "without the witness, nothing could commit"

    drain(nodes)
    wait_until("space for writes", lambda: send_jobs(client))
    assert own_contents(backup) == ["old"]

    free_missing_space(primary, ballast)
    expect_recovery(client, nodes, 2)


@pytest.mark.timeout(600)
@pytest.mark.parametrize(("name", "seconds"), [("a", 20), ("b", max(20, 300 * SCALE))])
def test_another_program_keeps_a_disk_full(sandbox: Sandbox, report: Report, name: str, seconds: float) -> None:
    nodes = start(sandbox, [512, 512], witness=True)
    full = nodes["ab".index(name)]
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    old = send_old_messages(client, 12)
    is_over = threading.Event()

    def refill() -> None:
        while not is_over.wait(0.02):
            occupy(sandbox, name)

    ballast = occupy(sandbox, name)
    filler = threading.Thread(target=refill)
    filler.start()
    outcomes: Counter[bool] = Counter()
    try:
        wait_until("a degraded pair", lambda: send_jobs(client) and problem(find_primary(nodes), "degraded"))
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            outcomes[send_jobs(client)] += 1
            drain(nodes)
            time.sleep(0.5)  # Limits the rate, so that the log fits on the other disk.
        assert own_contents(full) == old
    finally:
        is_over.set()
        filler.join()
    assert outcomes[False] == 0

    ballast.unlink()
    expect_recovery(client, nodes, 2, old)
    report(f"{name} was full for {seconds:.0f} s: {outcomes[True]} batches accepted, {len(old)} old messages kept")


def test_a_full_voter_recovers_in_an_idle_cluster(sandbox: Sandbox) -> None:
    primary, _, small = nodes = start(sandbox, [128, 128, 64])
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    old = send_old_messages(client, 6)
    # More jobs would let the primary trim past the end of the small node's log, which always causes a snapshot.
    while not problem(small, "disk-full"):
        assert send_jobs(client)

    drain(nodes)
    wait_until("health", lambda: all(node.status()["health"] == "ok" for node in nodes))

    assert [message["content"] for message in local_messages(small, "bob")] == old
    unfiltered = small.pages("/messages?consistency=stale", "messages")
    assert [message for message in unfiltered if message["recipient"] == "bob"] == list(primary.messages("bob"))
    filtered = small.pages("/messages?sender=alice&consistency=stale", "messages")
    assert [message["content"] for message in filtered] == ["old"]


@pytest.mark.parametrize("election", [False, True])
def test_a_full_voter_installs_a_snapshot_that_has_outgrown_its_reserve(sandbox: Sandbox, election: bool) -> None:
    # With the snapshot and its reserve, a smaller disk would keep reporting disk-filling.
    primary, _, small = nodes = start(sandbox, [184, 184, 88])
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    while not problem(small, "disk-full"):
        assert send_jobs(client)
    kill(small.process)

    queues = ("/consumers/first", "/consumers/second", "/consumers/third")
    for queue in queues:
        primary.call("PUT", queue, {"recipient": "slow", "lease": "1h", "maxLeased": 100_000})
    for _ in range(35):
        client.send("slow", ["x"] * 1000)
        for queue in queues:
            primary.call("POST", f"{queue}/lease", {"max": 1000})
    # Compaction must pass the leases to free these jobs.
    for _ in range(40):
        assert send_jobs(client)
    drain([primary])
    snapshot = sandbox.directory / "tandem-a" / "base"
    wait_until("a large snapshot", lambda: snapshot.exists() and snapshot.stat().st_size > 3.5 * MIB)

    small.launch()
    wait_for_http(f"{small.url}/status")
    if election:
        wait_until("the arrival of the snapshot", lambda: small.status()["lastIndex"] > 35_000)
        wait_until("another primary", lambda: primary.request("POST", "/leader", json={"to": "b"}).ok)
    wait_until("health", lambda: all(node.status()["health"] == "ok" for node in nodes))
    expect_recovery(client, nodes, 3)
    assert len(list(local_messages(small, "slow"))) == 35_000


def test_a_backup_in_sync_without_space_for_compaction_stays_in_sync(sandbox: Sandbox) -> None:
    primary, backup, _ = nodes = start(sandbox, [128, 256], witness=True)
    ballast = occupy(sandbox, "b", leaving=48 * MIB)
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    old = send_old_messages(client, 6)
    # Only a degraded pair writes into the backup's reserve. The log still fits there, but a copy of `old` does not.
    kill(backup.process)
    disk = shutil.disk_usage(sandbox.directory / "tandem-b")
    job_bytes = disk.used + disk.free - ballast.stat().st_size - sum(map(len, old)) - 6 * MIB
    for _ in range(job_bytes // 500_000):
        assert send_jobs(client)
    backup.launch()
    wait_until("a backup in sync", lambda: not problem(primary, "degraded"))
    wait_until("paused compaction", lambda: "no space" in problem(primary, "cleaning-paused"))

    drain(nodes)
    primary.call("POST", "/messages?copies=2", {"sender": "alice", "recipient": "carol", "content": "it still fits"})
    assert own_contents(backup) == old

    free_missing_space(primary, ballast)
    expect_recovery(client, nodes, 2, old)
    response = primary.request("POST", "/messages?sender=alice&recipient=carol&copies=2", data="new")
    assert (response.status_code, response.headers.get("Durability")) == (201, "fsync; copies=2")


def test_a_full_primary_compacts_while_its_backup_is_down(sandbox: Sandbox) -> None:
    primary, backup, _ = nodes = start(sandbox, [64, 64], witness=True)
    client = sandbox.enter_context(contextlib.closing(Client([primary])))
    kill(backup.process)
    fill(client)

    drain([primary])
    wait_until("space for writes", lambda: send_jobs(client))
    wait_until("the warning", lambda: "older messages" in problem(primary, "degraded"))

    backup.restart()
    expect_recovery(client, nodes, 2)


def test_a_backup_gets_no_snapshot_until_its_carries_fit(sandbox: Sandbox) -> None:
    primary, backup, _ = nodes = start(sandbox, [96, 256], witness=True)
    client = sandbox.enter_context(contextlib.closing(Client([primary])))
    old = send_old_messages(client, 16)
    assert backup.contents("bob") == old
    backup.process.terminate()
    assert backup.process.wait(TIMEOUT) == 0
    ballast = occupy(sandbox, "b", leaving=6 * MIB)
    fill(client)
    drain([primary])
    wait_until("compaction", lambda: shutil.disk_usage(sandbox.directory / "tandem-a").used < 48 * MIB)

    backup.launch()
    wait_until("a backup that stays behind", lambda: problem(primary, "member-stalled"))
    assert own_contents(backup) == old

    free_missing_space(primary, ballast)
    expect_recovery(client, nodes, 2, old)


def test_a_learner_with_a_small_disk_catches_up(sandbox: Sandbox) -> None:
    nodes = start(sandbox, [128])
    sandbox.callback(Disk(sandbox.directory / "tandem-l", 64 * MIB).unmount)
    flags = ("--id=l", "--learner", "--join", nodes[0].url, *TUNING)
    nodes.append(Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", *flags))
    wait_for_http(f"{nodes[1].url}/readyz")
    client = sandbox.enter_context(contextlib.closing(Client(nodes)))
    fill(client)
    drain(nodes)
    expect_recovery(client, nodes, 2)
