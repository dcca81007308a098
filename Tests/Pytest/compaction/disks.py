"""Three nodes, each on a small file system of its own. Requires root."""

import os
import re
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

from harness import TIMEOUT, Node, Sandbox, kill, wait_for_http

MIB = 1 << 20
# COMPACTION_SCALE=0.01 gives a quick trial. Disks and segments shrink less, because a node has fixed reserves.
SCALE = float(os.environ.get("COMPACTION_SCALE", "1"))
SEGMENT_BYTES = max(4, round(64 * SCALE)) * MIB
DISK_BYTES = max(96, round(1024 * SCALE)) * MIB
CARRIED = "tandem_compaction_carried_bytes_total"


def run(*command: str | Path) -> None:
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode == 0, f"{command}: {result.stderr}"


def sizes(paths: Iterator[Path]) -> Iterator[int]:
    for path in paths:
        try:
            yield path.stat().st_size
        except FileNotFoundError:
            continue  # The node has just deleted it.


class Disk:
    """ext4 on a loop device, or tmpfs on a machine without loop devices."""

    kind = os.environ.get("COMPACTION_FILE_SYSTEM") or ("ext4" if Path("/dev/loop-control").exists() else "tmpfs")
    # Held while measuring a disk, which would make it too busy to unmount.
    lock = threading.Lock()

    def __init__(self, path: Path, size: int = DISK_BYTES) -> None:
        assert os.geteuid() == 0, "this test mounts file systems, and requires root"
        assert self.kind in ("ext4", "tmpfs"), "COMPACTION_FILE_SYSTEM must be ext4 or tmpfs"
        self.path = path
        self.size = size
        path.mkdir()
        self.mount()

    def mount(self) -> None:
        if self.kind == "tmpfs":
            return run("mount", "-t", "tmpfs", "-o", f"size={self.size},mode=700", "tmpfs", self.path)
        image = self.path.with_suffix(".img")
        run("mkfs.ext4", "-q", "-m0", "-b4096", image, f"{self.size // MIB}M")
        run("mount", "-o", "loop", image, self.path)
        # The loop device keeps the image until it is unmounted.
        image.unlink()

    def unmount(self) -> None:
        run("umount", self.path)

    def log_bytes(self) -> int:
        """The segment files, including their preallocated part."""
        return sum(sizes(self.path.glob("log/*.log")))

    def used_bytes(self) -> int:
        usage = os.statvfs(self.path)
        return (usage.f_blocks - usage.f_bfree) * usage.f_frsize


class SmallCluster:
    """Also sums the counters of each node's processes, which start at zero after a kill."""

    def __init__(self, sandbox: Sandbox, *flags: str) -> None:
        self.disks: list[Disk] = []
        for name in "abc":
            self.disks.append(Disk(sandbox.directory / f"tandem-{name}"))
            sandbox.callback(self.disks[-1].unmount)
        tuning = (f"--segment-size={SEGMENT_BYTES // MIB}MiB",)
        self.nodes: list[Node] = sandbox.cluster(3, *flags, tuning=tuning)
        self.earlier_carried = 0
        self.earlier_written = 0

    def kill(self, node: Node) -> None:
        self.earlier_carried += int(node.metric(CARRIED))
        self.earlier_written += written_bytes(node)
        kill(node.process)

    def start(self, node: Node) -> None:
        """Does not wait until the node has caught up."""
        node.launch()
        wait_for_http(f"{node.url}/status")

    def replace(self, node: Node, member: Node) -> None:
        """Starts a killed node with an empty disk."""
        disk = self.disks[self.nodes.index(node)]
        with Disk.lock:
            disk.unmount()
            disk.mount()
        flags = node.flags
        node.flags = [flag for flag in flags if not flag.startswith("--voter")] + ["--join", member.url, "--rejoin"]
        self.start(node)
        node.flags = flags

    def carried_bytes(self) -> int:
        return self.earlier_carried + sum(int(node.metric(CARRIED)) for node in self.nodes)

    def written_bytes_per_node(self) -> float:
        return (self.earlier_written + sum(written_bytes(node) for node in self.nodes)) / len(self.nodes)


def written_bytes(node: Node) -> int:
    # tmpfs sends nothing to a device, so only the bytes of the write calls are known.
    field = "write_bytes" if Disk.kind == "ext4" else "wchar"
    return int(re.findall(rf"(?m)^{field}: (\d+)", Path(f"/proc/{node.process.pid}/io").read_text())[0])
