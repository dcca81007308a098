"""One backup's disk is full, while the other nodes have space."""

import os
from collections.abc import Callable

from disks import MIB, SCALE, SEGMENT_BYTES, Disk, sizes
from garbage import handle_jobs
from harness import RELAXED, Sandbox, wait_for_http, wait_until


def test_the_healthy_nodes_keep_compacting(sandbox: Sandbox, report: Callable[[str], None]) -> None:
    # Only a primary with plenty of space waits for its backups, so the other disks must be large.
    full = Disk(sandbox.directory / "tandem-c")
    sandbox.callback(full.unmount)
    tuning = () if SCALE == 1 else (*RELAXED, f"--segment-size={SEGMENT_BYTES // MIB}MiB")
    primary, _, backup = sandbox.cluster(3, tuning=tuning)
    wait_until("the primary", lambda: primary.request("POST", "/leader", json={"to": "a"}).ok)

    def largest_log() -> int:
        return max(sum(sizes(sandbox.directory.glob(f"tandem-{name}/log/*.log"))) for name in "ab")

    space = os.statvfs(full.path)
    with (full.path / "ballast").open("wb") as ballast:
        os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - MIB)

    survivors = [f"survivor {number}" for number in range(8 * SEGMENT_BYTES // MIB)]
    for survivor in survivors:
        primary.send(survivor)
        handle_jobs(primary, megabytes=1)
    wait_until("compaction", lambda: largest_log() <= 4 * SEGMENT_BYTES)
    report(f"after {len(survivors)} MB of jobs, the healthy logs have {largest_log() // MIB} MiB")

    (full.path / "ballast").unlink()
    wait_for_http(f"{backup.url}/readyz")
    assert backup.contents("bob") == survivors
