"""Millions of mailboxes, schedules, dead letters and messages. Speed and memory are reported, not asserted."""

import hashlib
import json
import os
import random
import re
import statistics
import subprocess
import time
from datetime import datetime
from pathlib import Path

import pytest
from harness import TANDEM, Node, kill, wait_for_http, wait_until, write_latencies

MILLION = int(os.environ.get("SCALE_COUNT", "1000000"))
CREATE = """
local number = 0
request = function()
    number = number %% %d + 1
    local name = "user-" .. number .. "@example.com"
    local headers = {["Content-Type"] = "application/json"}
    return wrk.format("PUT", "/consumers/" .. name, headers, '{"recipient":"' .. name .. '"}')
end
"""


def start(sandbox, name, *flags):
    address = f"127.0.0.1:{sandbox.port()}"
    flags += ("--segment-size=16MiB", f"--push-to=http://{address}")
    node = Node(sandbox, TANDEM, address, "--id", name, "--data", name, *flags)
    node.directory = sandbox.directory / name
    wait_for_http(f"{node.url}/readyz")
    return node


def grow(node):
    nodes = [node] + [start(node.sandbox, node.directory.name + suffix, "--join", node.url) for suffix in "23"]
    wait_until("three voters", lambda: node.get("/members").text.count('"voter"') == 3)
    return nodes


def megabytes(process, field="VmRSS"):
    found = re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) * 1024 // 10**6 if found else 0


def consumer_count(node):
    return node.status()["consumers"]["count"]


def create_mailboxes(node, count):
    script = node.sandbox.write("create.lua", CREATE % count)
    wrk = node.sandbox.start("wrk", "-t1", "-c256", "-d20m", "-s", script, node.url)
    for tenth in range(1, 11):
        wait_until("the mailboxes", lambda tenth=tenth: consumer_count(node) >= count * tenth // 10)
    kill(wrk)


def force_snapshots(nodes):
    """Writes until each node has trimmed its log, which also saves a checkpoint."""

    def version(node):
        base = node.directory / "base"
        return base.exists() and base.stat().st_mtime_ns

    def write():
        nodes[0].send(*["x" * 10_000] * 100)
        return all(version(node) != old for node, old in zip(nodes, before, strict=True))

    before = [version(node) for node in nodes]
    nodes[0].call("PUT", "/retention", {"maxMessages": 1000})
    wait_until("a snapshot", write)
    nodes[0].sandbox.run(TANDEM, "retention", "set", "--url", nodes[0].url, "--unlimited")


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("count", [MILLION // 10, MILLION])
def test_cluster_serves_many_mailboxes(sandbox, report, count):
    empty, full = start(sandbox, "empty"), start(sandbox, "full")
    create_mailboxes(full, count)
    report(f"{count} mailboxes: {megabytes(full.process)} MB, against {megabytes(empty.process)} MB without")
    began = time.monotonic()
    full.restart()
    full.get(f"/consumers/user-{count}@example.com")
    report(f"restart after SIGKILL: {time.monotonic() - began:.2f} s, {megabytes(full.process)} MB")

    for primary, expected in [(empty, 0), (full, count)]:
        term = primary.status()["term"]
        force_snapshots([primary])
        nodes = grow(primary)
        force_snapshots(nodes)
        assert [consumer_count(node) for node in nodes] == [expected] * 3
        report(
            f"snapshots of {expected} mailboxes: {primary.status()['term'] - term} elections, "
            f"{[megabytes(node.process) for node in nodes]} MB, "
            f"peak {[megabytes(node.process, 'VmHWM') for node in nodes]} MB"
        )

    def rate(node):
        output = sandbox.run(TANDEM, "bench", "--url", node.url, "--duration", "3s", "--json")
        return json.loads(output)["messagesPerSecond"]

    report(f"messages/s without and with mailboxes: {[(rate(empty), rate(full)) for _ in range(4)]}")


def schedule_reminders(node, count):
    """Each has its own recipient, and is due at a random time within a year."""
    generator = random.Random(1)
    for first in range(0, count, 1000):
        batch = [
            {
                "sender": "shop",
                "recipient": f"user-{number}@example.com",
                "content": f"{number:0100}",
                "deliver": f"{generator.randrange(86400, 364 * 86400)}s",
            }
            for number in range(first, min(first + 1000, count))
        ]
        response = node.request("POST", "/messages", json=batch, headers={"Idempotency-Key": f"reminders-{first}"})
        assert response.status_code == 202, response.text


def lease(node, name, wait="0s"):
    return node.call("POST", f"/consumers/{name}/lease?wait={wait}", {"max": 1000}).json()["deliveries"]


def make_dead_letters(node, count):
    node.call("PUT", "/consumers/failing", {"recipient": "bob", "keep": True})
    for first in range(0, count, 1000):
        node.send(*[f"{number:0100}" for number in range(first, min(first + 1000, count))])
        leases = [item["lease"] for item in lease(node, "failing")]
        node.call("POST", "/consumers/failing/nack", {"leases": leases, "dead": True, "reason": "no such photo"})


def lateness_of_a_new_job(node):
    """Schedules and handles a job of another queue. Returns how many milliseconds late it was sent."""
    node.call("PUT", "/consumers/other", {"recipient": "other"})
    job = {"sender": "shop", "recipient": "other", "content": "soon", "deliver": "3s"}
    scheduled = node.call("POST", "/messages", job).json()
    [delivery] = lease(node, "other", wait="20s")
    assert delivery["message"]["scheduled"] == scheduled["scheduled"]
    node.call("POST", "/consumers/other/ack", {"leases": [delivery["lease"]]})
    late = datetime.fromisoformat(delivery["message"]["timestamp"]) - datetime.fromisoformat(scheduled["due"])
    assert late.total_seconds() >= 0
    return round(1000 * late.total_seconds())


@pytest.mark.timeout(1800)
def test_cluster_holds_many_schedules_and_dead_letters(sandbox, report):
    node = start(sandbox, "full")
    empty = megabytes(node.process)
    schedule_reminders(node, 5 * MILLION)
    make_dead_letters(node, MILLION)
    report(
        f"{5 * MILLION} schedules and {MILLION} dead letters: {megabytes(node.process)} MB, "
        f"peak {megabytes(node.process, 'VmHWM')} MB, against {empty} MB without; "
        f"the state has {node.status()['consumers']['stateBytes'] // 10**6} MB"
    )
    began = time.monotonic()
    node.restart()
    assert node.get("/consumers/failing").json()["dead"] == MILLION
    report(f"restart after SIGKILL: {time.monotonic() - began:.2f} s")
    wait_until("all schedules", lambda: node.status()["consumers"]["scheduled"] == 5 * MILLION)
    report(f"a new schedule is {lateness_of_a_new_job(node)} ms late")

    [first] = node.get("/scheduled?limit=1").json()["scheduled"]
    assert first["message"]["recipient"] == "user-0@example.com"
    node.call("DELETE", f"/scheduled/{first['scheduled']}")
    assert node.get("/scheduled?limit=1").json()["scheduled"][0]["message"]["recipient"] == "user-1@example.com"

    [oldest] = node.get("/consumers/failing/open?state=dead&limit=1").json()["open"]
    node.send("new")
    node.call("POST", "/consumers/failing/redrive", {"ids": [oldest["message"]["id"]]})
    assert [item["message"]["content"] for item in lease(node, "failing")] == ["0" * 100, "new"]
    assert not {"state-filling", "state-full", "consumer-stuck"} & {item["name"] for item in node.status()["problems"]}
    report(f"after the restart: {megabytes(node.process)} MB, peak {megabytes(node.process, 'VmHWM')} MB")


def digest(node):
    """The number and the hash of bob's messages, with all their fields."""
    count, result = 0, hashlib.sha256()
    for message in node.messages("bob"):
        count += 1
        result.update(repr(message).encode())
    return count, result.hexdigest()


def consumer_state(node):
    paths = ["/consumers?prefix=user&limit=1000", "/consumers/jobs", "/consumers/jobs/open", "/scheduled"]
    # A backlog's age grows with time.
    return [re.sub(r'"backlogAgeSeconds":\d+', "", node.get(path).text) for path in paths]


def populate(node):
    create_mailboxes(node, 1000)
    force_snapshots([node])
    for first in range(0, MILLION, 1000):
        node.send(*[f"{number:0100}" for number in range(first, first + 1000)])
    node.call("PUT", "/consumers/jobs", {"recipient": "bob", "lease": "1h"})
    leases = [item["lease"] for item in node.call("POST", "/consumers/jobs/lease", {"max": 9}).json()["deliveries"]]
    node.call("POST", "/consumers/jobs/ack", {"leases": leases[:3]})
    node.call("POST", "/consumers/jobs/nack", {"leases": leases[3:6], "dead": True})
    node.call("POST", "/messages", {"sender": "alice", "recipient": "bob", "content": "later", "deliver": "1h"})
    node.call("DELETE", f"/messages/{node.get('/messages?order=desc&limit=1').json()['messages'][0]['id']}")
    push = {"url": f"{node.url}/unused", "secrets": ["whsec_" + "A" * 32]}
    node.call("PUT", "/consumers/hook", {"recipient": "unused", "push": push})
    return leases[6:]


def back_up_under_load(node, report):
    load = node.sandbox.start(TANDEM, "bench", "--url", node.url, "--clients", "16", "--duration", "4m")
    end = time.monotonic() + 5
    usual = write_latencies(node, lambda: time.monotonic() < end)
    backup = node.sandbox.start(TANDEM, "backup", "--url", node.url, "saved", stdout=subprocess.PIPE)
    memory = []

    def is_running():
        memory.append(megabytes(backup, "VmHWM"))
        return backup.poll() is None

    during = write_latencies(node, is_running)
    kill(load)
    assert backup.returncode == 0
    report(f"{backup.stdout.read().strip()} {time.monotonic() - end:.1f} s, {max(memory)} MB")
    p99 = [round(statistics.quantiles(times, n=100)[98], 1) for times in (usual, during)]
    report(f"write p99 before and during the backup: {p99} ms")


def test_backup_succeeds_under_load(sandbox, report):
    old = grow(start(sandbox, "old"))
    leases = populate(old[0])
    messages, consumers = digest(old[0]), consumer_state(old[0])
    assert messages[0] >= MILLION
    back_up_under_load(old[0], report)
    for node in old:
        kill(node.process)

    began = time.monotonic()
    output = sandbox.run(TANDEM, "restore", "saved", "--id", "new", "--data", "new", "--advertise", old[0].url)
    report(f"{output}\nrestore: {time.monotonic() - began:.1f} s")
    new = grow(start(sandbox, "new"))
    kill(new[0].process)
    wait_for_http(f"{new[2].url}/messages?recipient=unused")
    assert digest(new[2]) == messages
    assert consumer_state(new[2]) == consumers
    assert new[2].get("/consumers/hook").json()["paused"]
    new[2].call("POST", "/consumers/jobs/ack", {"leases": leases})


def test_a_node_refuses_an_interrupted_restore(sandbox):
    restore = sandbox.start(TANDEM, "restore", "-", "--data", "data", stdin=subprocess.PIPE)
    wait_until("the restore to start", (sandbox.directory / "data/restore-incomplete").exists)
    kill(restore)
    node = sandbox.start(TANDEM, "serve", "--data=data", f"--listen=127.0.0.1:{sandbox.port()}", stderr=subprocess.PIPE)
    assert "has not finished" in node.communicate(timeout=60)[1]
