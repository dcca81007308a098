"""Disk use follows the live data. Speed and write amplification are reported, not asserted."""

import contextlib
import itertools
import multiprocessing
import os
import statistics
import time
from collections.abc import Callable
from multiprocessing.connection import Connection

import pytest
from disks import CARRIED, DISK_BYTES, MIB, SCALE, SEGMENT_BYTES, Disk, SmallCluster
from harness import ROOT, TIMEOUT, Node, Sandbox, find_primary, wait_until, write_latencies
from plot import Sample, write_csv, write_svg
from workload import AUDIT, AUDIT_BYTES, BATCH_BYTES, JOBS_PER_BATCH, KEY_STUB_BYTES, Client, DiskFull, Workload

OUTPUT = ROOT / ".build-test/test-output/compaction"
TOTAL_JOB_BYTES = 10**10
TOTAL_AUDIT_BYTES = 2 * 10**8
# After which share of the jobs a node is killed. It stays down for the next 2%, or 200 MB.
FAULTS = [(0.15, "backup"), (0.3, "primary"), (0.45, "backup"), (0.6, "replace"), (0.8, "primary")]
DOWNTIME = 0.02
# For the tests that are not about elections.
PATIENT = "--election-timeout=1s"
# The default of a node. A machine that is busy with other work needs more.
ELECTION_TIMEOUT = os.environ.get("COMPACTION_ELECTION_TIMEOUT", "500ms")

Report = Callable[[str], None]


def bound(workload: Workload) -> int:
    return 2 * workload.live_bytes + 4 * SEGMENT_BYTES + KEY_STUB_BYTES * workload.keys


class Timeline:
    """Samples the disks five times a second."""

    def __init__(self, cluster: SmallCluster, workload: Workload) -> None:
        self.disks = cluster.disks
        self.workload = workload
        self.began = time.monotonic()
        self.samples: list[Sample] = []
        self.events: list[tuple[float, str]] = []
        workload.repeat(self.sample)

    def sample(self, _: Client) -> None:
        with Disk.lock:
            logs = [disk.log_bytes() for disk in self.disks]
            used = [disk.used_bytes() for disk in self.disks]
        load = self.workload
        self.samples.append(
            Sample(time.monotonic() - self.began, load.client_bytes, load.live_bytes, bound(load), logs, used)
        )
        time.sleep(0.2)

    def mark(self, event: str) -> None:
        self.events.append((time.monotonic() - self.began, event))

    def save(self) -> None:
        OUTPUT.mkdir(parents=True, exist_ok=True)
        write_csv(self.samples, OUTPUT / "disk-use.csv")
        write_svg(self.samples, self.events, DISK_BYTES, OUTPUT / "disk-use.svg")


def term(nodes: list[Node]) -> int:
    """The term of a primary that has committed an entry."""
    primary = find_primary(nodes)
    try:
        wait_until("a ready primary", lambda: primary.request("GET", "/readyz").ok)
    except AssertionError as timeout:
        timeout.add_note(primary.request("GET", "/readyz").text)
        raise
    return int(primary.status()["term"])


def inject_faults(cluster: SmallCluster, workload: Workload, timeline: Timeline, jobs: int) -> int:
    """Returns by how much the term rose, apart from the election that follows each kill of a primary."""
    unexplained = -term(cluster.nodes)
    for number, (share, fault) in enumerate(FAULTS):
        workload.wait_for_handled(int(share * jobs))
        primary = find_primary(cluster.nodes)
        backups = [node for node in cluster.nodes if node is not primary]
        victim = primary if fault == "primary" else backups[number % 2]
        name = "abc"[cluster.nodes.index(victim)]
        timeline.mark(f"replace {name}" if fault == "replace" else f"kill {fault} {name}")
        before = term(cluster.nodes)
        cluster.kill(victim)
        if victim is primary:
            unexplained -= term(backups) - before
        workload.wait_for_handled(int((share + DOWNTIME) * jobs))
        if fault == "replace":
            cluster.replace(victim, primary)
            wait_until("three voters", lambda: cluster.nodes[0].get("/members").text.count('"voter"') == 3)
        else:
            cluster.start(victim)
    workload.wait_for_handled(jobs)
    return unexplained + term(cluster.nodes)


@pytest.mark.timeout(3600)
def test_log_size_tracks_live_data_despite_kills_and_a_replaced_node(sandbox: Sandbox, report: Report) -> None:
    cluster = SmallCluster(sandbox, f"--election-timeout={ELECTION_TIMEOUT}")
    batches = int(TOTAL_JOB_BYTES * SCALE / BATCH_BYTES) + 1
    audit_per_batch = TOTAL_AUDIT_BYTES * BATCH_BYTES // (TOTAL_JOB_BYTES * AUDIT_BYTES) + 1
    with Workload(cluster.nodes) as workload:
        timeline = Timeline(cluster, workload)
        sandbox.callback(timeline.save)
        workload.produce(batches, audit_per_batch)
        workload.work()
        elections = inject_faults(cluster, workload, timeline, batches * JOBS_PER_BATCH)
        workload.finish()

    samples, sent = timeline.samples, workload.client_bytes
    worst = max(samples, key=lambda sample: max(sample.log_bytes) / sample.bound_bytes)
    counts = {recipient: len(survivors) for recipient, survivors in workload.survivors.items()}
    report(
        f"{sent / 1e9:.2f} GB in {samples[-1].seconds:.0f} s on {DISK_BYTES // MIB} MiB of {Disk.kind}; "
        f"survivors: {workload.survivor_bytes / 1e6:.0f} MB, {counts}; unexplained elections: {elections}\n"
        f"largest log: {max(max(sample.log_bytes) for sample in samples) // MIB} MiB; "
        f"fullest disk: {max(max(sample.used_bytes) for sample in samples) // MIB} MiB; closest to the bound: "
        f"{max(worst.log_bytes) // MIB} of {worst.bound_bytes // MIB} MiB after {worst.seconds:.0f} s\n"
        f"bytes written per client byte: {1 + cluster.carried_bytes() / sent:.2f} with the carried bytes, "
        f"{cluster.written_bytes_per_node() / sent:.2f} by the I/O counters\nsamples and plot: {OUTPUT}"
    )
    workload.verify()
    assert elections == 0
    assert max(worst.log_bytes) <= worst.bound_bytes


def probe(primary: Node, seconds: float, results: Connection) -> None:
    """Sends the latencies of single writes, split by whether the cleaner carried messages in their 100 ms."""
    latencies: dict[bool, list[float]] = {False: [], True: []}
    end = time.monotonic() + seconds
    carried = primary.metric(CARRIED)
    while (began := time.monotonic()) < end:
        times = write_latencies(primary, lambda: time.monotonic() < began + 0.1)
        previous, carried = carried, primary.metric(CARRIED)
        latencies[carried > previous] += times
    results.send(latencies)


def test_write_latency_is_reported_with_the_cleaner_running_and_idle(sandbox: Sandbox, report: Report) -> None:
    cluster = SmallCluster(sandbox, PATIENT)
    seconds, bytes_per_second = max(20, 60 * SCALE), max(1.5e6, 15e6 * SCALE)
    batches = int(seconds * bytes_per_second / BATCH_BYTES)
    with Workload(cluster.nodes) as workload, contextlib.closing(Client(cluster.nodes)) as client:
        workload.send_audit_trail(client, int(TOTAL_AUDIT_BYTES * SCALE))
        # In this process, the probe would also measure its wait for the interpreter lock.
        results, sender = multiprocessing.Pipe(duplex=False)
        process = multiprocessing.get_context("fork").Process(
            target=probe, args=(find_primary(cluster.nodes), seconds, sender)
        )
        process.start()
        sandbox.callback(process.kill)
        sender.close()
        workload.produce(batches, bytes_per_second=bytes_per_second)
        workload.work()
        workload.wait_for_handled(batches * JOBS_PER_BATCH)
        workload.finish()
    assert results.poll(TIMEOUT)
    latencies: dict[bool, list[float]] = results.recv()

    lines = [f"single writes beside {bytes_per_second / 1e6:.1f} MB/s of jobs, on {Disk.kind}:"]
    for is_running, state in [(False, "idle"), (True, "running")]:
        times = latencies[is_running]
        assert len(times) > 1, f"the cleaner was never {state}"
        percentiles = statistics.quantiles(times, n=100, method="inclusive")
        lines.append(f"cleaner {state}: p50 {percentiles[49]:.1f} ms, p99 {percentiles[98]:.1f} ms of {len(times)}")
    report("\n".join(lines))
    workload.verify()


def test_full_disk_recovers_once_jobs_are_handled_despite_old_live_messages(sandbox: Sandbox, report: Report) -> None:
    cluster = SmallCluster(sandbox, PATIENT)
    with Workload(cluster.nodes) as workload, contextlib.closing(Client(cluster.nodes)) as client:
        workload.send_audit_trail(client, DISK_BYTES // 5)
        with pytest.raises(DiskFull, match="disk-full"):
            for batch in itertools.count():
                workload.send_jobs(client, batch)
        full = [disk.used_bytes() // MIB for disk in cluster.disks]
        assert max(full) * MIB > DISK_BYTES // 2

        began = time.monotonic()
        workload.work()
        workload.wait_for_handled(len(workload.sent))
        workload.finish()
        handled = time.monotonic()
        wait_until("smaller logs", lambda: max(disk.log_bytes() for disk in cluster.disks) <= bound(workload))

        def accepts_writes() -> bool:
            try:
                workload.send_survivors(client, AUDIT, 1000)
            except DiskFull:
                return False
            return True

        wait_until("space for writes", accepts_writes)
    report(
        f"507 with {full} of {DISK_BYTES // MIB} MiB used; jobs handled in {handled - began:.1f} s; "
        f"{time.monotonic() - handled:.1f} s later, {[disk.used_bytes() // MIB for disk in cluster.disks]} MiB used"
    )
    workload.verify()
