"""Three nodes with full disks recover by the runbook, without more space."""

import contextlib
import json
import time

import pytest
from disks import DISK_BYTES, MIB, Disk, SmallCluster
from harness import TANDEM, Sandbox, wait_until
from test_disk_use import PATIENT, Report
from workload import AUDIT, Client, DiskFull, content, identify, local_messages

FAILING_SECONDS = 60
RULE = {"recipient": "jobs", "untilHandled": True}


class Queue:
    def __init__(self, client: Client, job_bytes: int) -> None:
        self.client = client
        self.job_bytes = job_bytes
        self.unhandled: set[int] = set()
        self.refusals = 0

    def send(self) -> bool:
        """Returns False if the disks are full."""
        count = min(1000, 400_000 // self.job_bytes)
        try:
            stored = self.client.send("jobs", [content(number, self.job_bytes) for number in range(count)])
        except DiskFull:
            return False
        self.unhandled.update(message["id"] for message in stored)
        return True

    def work(self, action: str, **fields: str) -> list[int]:
        """Leases jobs, and settles them with `action`. Returns their IDs."""
        try:
            deliveries = self.client.post("/consumers/jobs/lease?wait=1s", '{"max":1000}', (200,))[1]["deliveries"]
            if not deliveries:
                return []
            body = json.dumps({"leases": [delivery["lease"] for delivery in deliveries]} | fields)
            status = self.client.post(f"/consumers/jobs/{action}", body, (204, 409))[0]
        except DiskFull:
            self.refusals += 1
            return []
        return [delivery["message"]["id"] for delivery in deliveries] if status == 204 else []


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("has_rule", [True, False], ids=["earlier_rule", "no_rule"])
@pytest.mark.parametrize("job_bytes", [100, 4000])
def test_full_disks_recover_after_workers_have_failed(
    sandbox: Sandbox, report: Report, job_bytes: int, has_rule: bool
) -> None:
    cluster = SmallCluster(sandbox, PATIENT)
    node = cluster.nodes[0]
    client = sandbox.enter_context(contextlib.closing(Client(cluster.nodes)))
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": True, "attempts": 0, "backoff": []})
    if has_rule:
        node.call("PUT", "/retention/rules/jobs", RULE)
    batch = [content(number, 20_000) for number in range(20)]
    old = [identify(message) for _ in range(DISK_BYTES // 2 // 400_000) for message in client.send(AUDIT, batch)]
    queue = Queue(client, job_bytes)
    while queue.send():
        pass
    jobs, full = len(queue.unhandled), [disk.used_bytes() // MIB for disk in cluster.disks]
    assert jobs > 0

    failures = 0
    end = time.monotonic() + FAILING_SECONDS
    while time.monotonic() < end:
        failures += len(queue.work("nack", reason="x" * 256))

    began = time.monotonic()
    node.call("PUT", "/retention/rules/jobs", RULE)
    while queue.unhandled:
        queue.unhandled.difference_update(wait_until("an acknowledged job", lambda: queue.work("ack")))
    drained = time.monotonic()
    try:
        while len(queue.unhandled) < jobs // 2:
            wait_until("space for writes", queue.send)
    except AssertionError as timeout:
        timeout.add_note(f"{len(queue.unhandled)} of {jobs} jobs; {[member.status() for member in cluster.nodes]}")
        raise
    report(
        f"{jobs} jobs of {job_bytes} bytes, {'an earlier' if has_rule else 'no'} rule: 507 with {full} of "
        f"{DISK_BYTES // MIB} MiB used; {failures} failed attempts; drained in {drained - began:.0f} s; half as many "
        f"stored again in {time.monotonic() - drained:.0f} s; workers got 507 {queue.refusals} times; "
        f"{cluster.carried_bytes() // MIB} MiB carried"
    )
    for member in cluster.nodes:
        assert [identify(message) for message in local_messages(member, AUDIT)] == old


def test_scheduled_messages_that_fill_the_disk_are_shown_and_can_be_cancelled(sandbox: Sandbox) -> None:
    sandbox.callback(Disk(sandbox.directory / "tandem-a", 64 * MIB).unmount)
    (node,) = sandbox.cluster(1, tuning=("--segment-size=4MiB",))

    def schedule() -> int:
        response = node.request("POST", "/messages?sender=a&recipient=later&deliver=1d", data="x" * 200_000)
        return int(response.status_code)

    count = 0
    while (status := schedule()) == 202:
        count += 1
    assert status == 507
    wait_until("the count", lambda: node.request("GET", "/retention/usage").json().get("scheduledMessages") == count)
    (usage,) = node.get("/retention/usage").json()["recipients"]
    assert usage["recipient"] == "later" and usage["scheduledBytes"] >= count * 200_000

    remedy = sandbox.run(TANDEM, "retention", "usage", "--url", node.url).split("run tandem ")[1]
    sandbox.run(TANDEM, *remedy.replace("RECIPIENT", "later").split(), "--url", node.url)
    wait_until("space for writes", lambda: schedule() == 202)
