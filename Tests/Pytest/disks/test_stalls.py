"""What clients and operators see while a node's disk is slow or hangs."""

import json
from concurrent.futures import ThreadPoolExecutor, wait

from harness import find_primary, kill, wait_for_http, wait_until
from slow_disks import HANG, SlowDiskNode

# Longer than a test waits for a response, so that only the node's reaction to its disk can end a request.
PATIENT = "--request-timeout=100s"
WRITE = "/messages?sender=alice&recipient=bob"


def start(sandbox, size):
    """Returns the nodes, with the primary first."""
    nodes = sandbox.cluster(size, PATIENT, node_type=SlowDiskNode)
    primary = find_primary(nodes)
    return sorted(nodes, key=lambda node: node is not primary)


def subscribe(node):
    lines = node.request("GET", "/messages?recipient=bob&follow=true&after=0", stream=True).iter_lines()
    return (json.loads(line)["content"] for line in lines if line)


def test_a_backup_with_a_hung_disk_is_reported_and_sends_its_clients_to_the_primary(sandbox):
    primary, backup, _ = start(sandbox, 3)
    primary.send("before")
    stream = subscribe(backup)
    assert next(stream) == "before"

    backup.delay(HANG)
    backup.send("during")
    # This read waits until the node notices the stall. The node then forwards it or ends it, whichever comes first.
    waiting = backup.request("GET", "/messages?recipient=bob")
    if waiting.status_code != 504:
        assert [message["content"] for message in waiting.json()["messages"]] == ["before", "during"]
    assert backup.contents("bob") == ["before", "during"]
    assert not backup.is_ready()
    assert list(stream) == []
    resumed = subscribe(backup)
    assert [next(resumed), next(resumed)] == ["before", "during"]

    assert f"node {backup.name} " in wait_until("its report", lambda: backup.problems().get("disk-stalled"))
    assert f"Node {backup.name} " in wait_until("a report", lambda: primary.problems().get("member-stalled"))
    assert backup.metric('tandem_problem{name="disk-stalled"}') == 1
    assert primary.metric(f'tandem_member_stalled{{member="{backup.name}"}}') == 1

    backup.delay(0)
    wait_until("recovery", lambda: backup.is_ready() and not backup.problems() and not primary.problems())


def test_a_replaced_primary_ends_every_kind_of_pending_write(sandbox):
    primary, backup, _ = start(sandbox, 3)
    primary.call("PUT", "/consumers/jobs", {"recipient": "bob"})
    primary.delay(HANG)
    keyed = {"data": "once", "headers": {"Idempotency-Key": "key"}}
    with ThreadPoolExecutor() as pool:
        pending = [
            pool.submit(primary.request, "POST", WRITE, **keyed),
            pool.submit(backup.request, "POST", WRITE, data="forwarded"),
            pool.submit(primary.request, "PATCH", "/consumers/jobs", json={"attempts": 2}),
            pool.submit(primary.request, "PUT", "/retention", json={"maxMessages": 1000}),
        ]
    assert [request.result().status_code for request in pending] == [504] * 4
    assert primary.request("POST", WRITE, **keyed).status_code == 201
    assert primary.contents("bob").count("once") == 1


def test_a_slow_disk_is_named_and_a_pause_of_all_disks_ends_no_request(sandbox):
    primary, backup = nodes = start(sandbox, 2)
    backup.delay(250)
    for _ in range(10):
        primary.send("slow")
    assert f"disk of node {backup.name} " in wait_until("a report", lambda: backup.problems().get("disk-slow"))
    wait_until("a warning", lambda: f"the disk of {backup.name} is slow" in primary.status()["summary"])
    for _ in range(4):
        primary.send("reported")
    assert not primary.problems()

    for node in nodes:
        node.delay(HANG)
    with ThreadPoolExecutor() as pool:
        write = pool.submit(backup.send, "paused")
        wait_until("both reports", lambda: all("disk-stalled" in node.problems() for node in nodes))
        assert primary.is_ready() and backup.is_ready()
        for node in nodes:
            node.delay(0)
    write.result()


def test_steady_writes_commit_although_each_sync_outlasts_the_timeout_of_an_append(sandbox):
    primary, backup = start(sandbox, 2)
    backup.delay(2500)
    with ThreadPoolExecutor(64) as pool:
        writes = [pool.submit(primary.send, "first")]
        while len(writes) < 40 and not (len(writes) > 4 and writes[4].done()):
            writes.append(pool.submit(primary.send, "next"))
            wait(writes[-1:], timeout=0.5)
        backup.delay(0)
    for write in writes:
        write.result()
    assert len(writes) < 40, "the fifth write was not committed until the writes stopped"


def test_a_restarted_node_is_ready_only_with_its_idempotency_keys(sandbox):
    (node,) = start(sandbox, 1)
    keyed = {"data": "once", "headers": {"Idempotency-Key": "key"}}
    stored = node.request("POST", WRITE, **keyed).json()
    node.process.terminate()
    node.process.wait()
    node.delay(HANG, "reads-chores")
    node.launch()
    wait_for_http(f"{node.url}/messages")
    assert not node.is_ready()
    node.delay(0, "reads-chores")
    wait_until("readiness", node.is_ready)
    assert node.request("POST", WRITE, **keyed).json() == stored


def test_a_node_that_blocks_in_a_read_ends_its_requests(sandbox):
    primary, backup = start(sandbox, 2)
    # More entries than one turn applies, so that the replica's own thread reads some of them.
    for _ in range(7):
        primary.send(*["replayed"] * 1000)
    kill(primary.process)
    kill(backup.process)
    # Without a checkpoint, the node reads its entries from the disk as soon as it has a quorum again.
    for checkpoint in sandbox.directory.rglob("checkpoint"):
        checkpoint.unlink()
    primary.launch()
    wait_for_http(f"{primary.url}/livez")
    wait_until("the start", lambda: "no-primary" in primary.problems())
    primary.delay(HANG, "reads-replica")
    backup.launch()
    wait_until("a report", lambda: "disk-stalled" in primary.problems())
    assert not primary.is_ready()
    assert primary.request("POST", WRITE, data="blocked").status_code == 504
