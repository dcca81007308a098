"""A queue from `tandem queue create` frees its handled jobs without any rule, and no consumer misses one."""

import json
import subprocess
import time
from collections.abc import Callable

import pytest
from disks import DISK_BYTES, MIB, SCALE, Disk, SmallCluster
from harness import TANDEM, TIMEOUT, Sandbox, find_primary, wait_until
from workload import BATCH_BYTES, JOBS, JOBS_PER_BATCH, UNREAD, Client, Workload

TOTAL_JOB_BYTES = 5 * 10**9
# The jobs of the last ten seconds must fit on the disks.
BYTES_PER_SECOND = 15e6
SECOND = "second"
# After which share of the jobs the primary is killed, and the second consumer pauses for the next 4%, or 200 MB.
FAULTS = (0.15, 0.45, 0.75)
PAUSE = 0.04


class SafeQueue(Workload):
    """The second consumer has default settings, so it has no `keep`."""

    def create_queues(self) -> None:
        self.seen: set[int] = set()
        self.fullest = 0
        self.is_second_paused = False
        for name in (JOBS, UNREAD):
            command = [TANDEM, "queue", "create", name, "--remove-handled", "10s", "--url", self.nodes[0].url]
            subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT)
        self.nodes[0].call("PUT", f"/consumers/{SECOND}", {"recipient": JOBS})

    @property
    def backlog(self) -> int:
        """Producers also wait for the second consumer, which loses jobs by design if its backlog fills the disks."""
        unseen = 0 if self.is_second_paused else len(self.sent) - len(self.seen)
        return max(super().backlog, unseen)

    def set_second_paused(self, is_paused: bool) -> None:
        find_primary(self.nodes).call("PATCH", f"/consumers/{SECOND}", {"paused": is_paused})
        self.is_second_paused = is_paused

    def read(self, client: Client) -> None:
        deliveries = client.post(f"/consumers/{SECOND}/lease?wait=1s", '{"max":64}', (200,))[1]["deliveries"]
        self.seen.update(delivery["message"]["id"] for delivery in deliveries)
        if deliveries:
            leases = [delivery["lease"] for delivery in deliveries]
            client.post(f"/consumers/{SECOND}/ack", json.dumps({"leases": leases}), (204, 409))

    def measure(self, disks: list[Disk]) -> None:
        self.fullest = max(self.fullest, *(disk.used_bytes() for disk in disks))
        time.sleep(0.2)


@pytest.mark.timeout(3600)
def test_both_consumers_get_every_job_through_failovers(sandbox: Sandbox, report: Callable[[str], None]) -> None:
    cluster = SmallCluster(sandbox, "--election-timeout=1s")
    batches = int(TOTAL_JOB_BYTES * SCALE / BATCH_BYTES) + 1
    jobs = batches * JOBS_PER_BATCH
    began = time.monotonic()
    with SafeQueue(cluster.nodes) as workload:
        workload.produce(batches, bytes_per_second=BYTES_PER_SECOND * SCALE)
        workload.work()
        workload.repeat(workload.read)
        workload.repeat(lambda _: workload.measure(cluster.disks))
        for share in FAULTS:
            workload.wait_for_handled(int(share * jobs))
            workload.set_second_paused(True)
            primary = find_primary(cluster.nodes)
            cluster.kill(primary)
            workload.wait_for_handled(int((share + PAUSE / 2) * jobs))
            cluster.start(primary)
            workload.wait_for_handled(int((share + PAUSE) * jobs))
            workload.set_second_paused(False)
        workload.wait_for_handled(jobs)
        wait_until("the second consumer", lambda: len(workload.seen) >= jobs)
        workload.finish()

    report(
        f"{workload.client_bytes / 1e9:.2f} GB in {time.monotonic() - began:.0f} s; {jobs} jobs, of which "
        f"{len(workload.survivors[JOBS])} are dead; fullest disk: {workload.fullest // MIB} of {DISK_BYTES // MIB} MiB"
    )
    workload.verify()
    assert workload.seen == set(workload.sent.values())
    for name in (JOBS, SECOND):
        consumer = cluster.nodes[0].get(f"/consumers/{name}").json()
        assert not consumer["gap"] and not any(consumer.get("totals", {}).values()), consumer
