"""Nodes that answer heartbeats, but are slow or make no progress."""

import os
import time
from collections.abc import Callable

import pytest
from harness import Sandbox, find_primary, kill, wait_until
from secured import Load
from slow_links import Network

IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"
# The short run shares its machine with other tests, which can pause a node for longer than the default timeout.
TIMEOUTS = [] if IS_LONG else ["--election-timeout=1s"]
WRITE = "/messages?sender=alice&recipient=large"
Report = Callable[[str], None]


@pytest.mark.parametrize("names", ["abc", "abw", "abcde"] if IS_LONG else ["abc", "abw"])
def test_writes_resume_if_the_large_packets_of_the_primary_vanish(sandbox: Sandbox, report: Report, names: str) -> None:
    network = Network(sandbox, names, *TIMEOUTS)
    primary, backup, *_ = network.start()
    network.link("a", names, packet_bytes=1400)
    start = time.monotonic()
    keyed = {"data": "x" * 3000, "headers": {"Idempotency-Key": "large"}}
    wait_until("a write", lambda: backup.request("POST", WRITE, **keyed).ok)
    report(f"{names}: writes resumed after {time.monotonic() - start:.1f} s")
    assert len(find_primary(network.nodes).contents("large")) == 1
    assert ("degraded" if "w" in names else "replication-blocked") in primary.problems()
    # Even without its contents, a batch of this size needs several packets.
    batch = {"json": [{"sender": "a", "recipient": "b", "content": "x"}] * 100, "headers": {"Idempotency-Key": "batch"}}
    wait_until("a batch", lambda: backup.request("POST", "/messages", **batch).ok)


@pytest.mark.parametrize("names", ["abc", "abcde"] if IS_LONG else ["abc"])
def test_a_primary_with_a_slow_disk_transfers_leadership(sandbox: Sandbox, report: Report, names: str) -> None:
    network = Network(sandbox, names, *TIMEOUTS)
    primary, backup, *_ = network.start()
    with Load([backup], network.secret.ca, network.secret.admin) as load:
        # The backups must be four times as fast, also on a busy machine.
        primary.delay(250 if IS_LONG else 600)
        start = time.monotonic()
        wait_until("the transfer", lambda: primary.status()["state"] == "follower")
        load.advance()
        report(f"{names}: a write took {load.durations[-1] * 1000:.0f} ms after {time.monotonic() - start:.1f} s")
    assert find_primary(network.nodes) is not primary
    load.verify()


def test_a_backup_far_behind_on_a_slow_link_rejoins_under_load(sandbox: Sandbox, report: Report) -> None:
    network = Network(sandbox, "abw", *TIMEOUTS)
    primary, backup, _ = network.start()
    kill(backup.process)
    for _ in range(150 if IS_LONG else 10):
        primary.call("POST", "/messages", [{"sender": "alice", "recipient": "large", "content": "x" * 1000}] * 100)
    network.move_away("b", round_trip=10, bytes_per_second=2_000_000)
    # With several writers, the backup is never up to date by chance.
    with Load([primary] * 4, network.secret.ca, network.secret.admin) as load:
        backup.launch()
        wait_until("the backup", lambda: primary.request("POST", WRITE + "&copies=2", data="probe").ok)
        load.advance()
    report(f"while the backup caught up: {load.longest_pause()}")
    load.verify()


@pytest.mark.parametrize("slow_part", ["disks", "links"] if IS_LONG else ["disks"])
def test_equally_slow_nodes_keep_their_primary(sandbox: Sandbox, report: Report, slow_part: str) -> None:
    network = Network(sandbox, "abc", "--retain-bytes=64MiB", *TIMEOUTS)
    primary = network.start()[0]
    if slow_part == "links":
        network.link("abc", "abc", round_trip=10, bytes_per_second=2_000_000)
    else:
        for node in network.nodes:
            node.delay(250)
    term = primary.status()["term"]
    end = time.monotonic() + (300 if IS_LONG else 7)
    while time.monotonic() < end:
        primary.send("x" * (1_000_000 if slow_part == "links" else 100))
    status = primary.status()
    report(f"slow {slow_part}: {status['lastIndex']} entries, {status['term'] - term} elections")
    assert status["term"] == term
