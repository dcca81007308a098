"""A single node whose CPU time and I/O are measured."""

import ctypes
import dataclasses
import pathlib
import re
import time
from collections.abc import Callable
from typing import Any

import data
from servers import Failure, Tandem, is_listening, memory_and_time, terminate

LONG_SECONDS_MAX = 3600


@dataclasses.dataclass(frozen=True)
class Cost:
    """Elapsed and CPU time, and the bytes of read and write calls, including those that the page cache serves."""

    seconds: float
    cpu_seconds: float = 0
    read: float = 0
    written: float = 0

    def __sub__(self, other: "Cost") -> "Cost":
        pairs = zip(dataclasses.astuple(self), dataclasses.astuple(other), strict=True)
        return Cost(*(own - others for own, others in pairs))

    def __truediv__(self, count: float) -> "Cost":
        return Cost(*(value / count for value in dataclasses.astuple(self)))


class MeteredNode(Tandem):
    def __init__(self, port: int, size: int) -> None:
        """`size` is the amount of data to store, in the unit of the measurement."""
        super().__init__(voters=1, port=port)
        self.port = port
        self.size = size
        self.last_id = 0

    def call(self, method: str, path: str, body: object = None) -> Any:
        with data.Client(self.url) as client:
            return client.call(method, path, body)

    def counters(self) -> Cost:
        """The totals since the process started, with the monotonic clock."""
        pid = self.processes["a"].pid
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
            raise Failure(f"can't read the CPU time of process {pid}")
        io = dict(line.split(": ") for line in pathlib.Path(f"/proc/{pid}/io").read_text().splitlines())
        return Cost(time.monotonic(), time.clock_gettime(clock.value), int(io["rchar"]), int(io["wchar"]))

    def cost(self, work: Callable[[], object]) -> Cost:
        before = self.counters()
        work()
        return self.counters() - before

    def memory(self) -> int:
        return int(memory_and_time(self.processes["a"])[0])

    def metric(self, name: str) -> float:
        with data.Client(self.url) as client:
            found = re.search(rf"^{name} (\S+)$", client.request("GET", "/metrics").decode(), re.MULTILINE)
        if not found:
            raise Failure(f"the node has no metric {name}")
        return float(found.group(1))

    def restart(self) -> Cost:
        """Stops the node cleanly, and returns the cost of starting it."""
        terminate(self.processes["a"], LONG_SECONDS_MAX)
        return self.resume()

    def reboot(self) -> Cost:
        """Like `restart`, but as after a power cut. The page cache stays warm."""
        self.kill_all()
        return self.resume()

    def resume(self) -> Cost:
        if is_listening(self.port):
            raise Failure(f"{self.url} is in use; stop the program that listens there")
        start = Cost(time.monotonic())
        self.launch("a")
        self.wait(self.is_ready, LONG_SECONDS_MAX, pause=0.02)
        return self.counters() - start

    def is_ready(self) -> bool:
        """Whether the node reports that it is ready, and serves a list that needs the message index."""
        try:
            with data.Client(self.url) as client:
                client.request("GET", "/readyz")
                client.request("GET", data.LATEST_PAGE % 0)
        except (Failure, OSError):
            return False
        return True
