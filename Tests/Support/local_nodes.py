"""Starts and stops nodes on loopback, for the pytest suites, the model test and the benchmarks.

The training of deploy/package imports this file in image builds, so it uses only the standard library.
"""

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

TIMEOUT = 60
LOG_TAIL_CHARACTERS = 2000

Result = TypeVar("Result")


class Failure(AssertionError):
    """A program did not do what a test or a measurement needs."""


def reserve_port(owner: contextlib.ExitStack) -> int:
    """The socket stays bound, so the kernel gives the port to no other program. A server can still listen on it."""
    reservation = owner.enter_context(socket.socket())
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return reservation.getsockname()[1]


def member_flags(addresses: Mapping[str, str], witness: str | None = None) -> list[str]:
    """The flags that make these nodes one cluster."""
    return [
        f"--{'witness' if name == witness else 'voter'}={name}=http://{address}" for name, address in addresses.items()
    ]


def clean_environment() -> dict[str, str]:
    """An inherited TANDEM_ variable could point at a real cluster, and an XDG_ variable at the user's files."""
    return {name: value for name, value in os.environ.items() if not name.startswith(("TANDEM_", "XDG_"))}


def start_process(command: Sequence[Any], env: Mapping[str, str] | None = None, **options: Any) -> subprocess.Popen:
    """`env` adds to the clean environment. The other options are those of Popen."""
    return subprocess.Popen(command, env={**clean_environment(), **(env or {})}, **options)


def kill(process: subprocess.Popen) -> None:
    """Also kills the process's group, if it has its own."""
    if process.returncode is None:
        send = os.killpg if os.getpgid(process.pid) == process.pid else os.kill
        send(process.pid, signal.SIGKILL)
        process.wait(TIMEOUT)


def terminate(process: subprocess.Popen, timeout: float = TIMEOUT) -> int:
    """Stops the process gracefully, and returns its exit status."""
    process.terminate()
    return process.wait(timeout)


def wait_until(
    description: str, condition: Callable[[], Result | None], timeout: float = TIMEOUT, pause: float = 0.05
) -> Result:
    deadline = time.monotonic() + timeout
    while not (result := condition()):
        if time.monotonic() >= deadline:
            raise Failure(f"timed out waiting for {description}")
        time.sleep(pause)
    return result


def is_ready(address: str) -> bool:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT)) as connection:
        try:
            connection.request("GET", "/readyz", headers={"Connection": "close"})
            response = connection.getresponse()
            response.read()
        except ConnectionError:
            return False
        return response.status == 200


class Processes(dict[str, subprocess.Popen]):
    """The processes that should be running, by name. Each appends its output to NAME.log in the directory."""

    def __init__(self, directory: Path) -> None:
        super().__init__()
        self.directory = directory

    def start(self, name: str, command: Sequence[object], **options: Any) -> None:
        words = [str(word) for word in command]
        with open(self.directory / f"{name}.log", "ab") as log:
            self[name] = start_process(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)

    def log_tail(self, name: str) -> str:
        text = (self.directory / f"{name}.log").read_text(errors="replace")
        return f"the log of {name} ends with:\n{text[-LOG_TAIL_CHARACTERS:]}"

    def wait_until(
        self, description: str, condition: Callable[[], Result | None], timeout: float, pause: float = 0.05
    ) -> Result:
        """Fails as soon as one of the processes exits."""

        def check() -> Result | None:
            for name, process in self.items():
                if process.poll() is not None:
                    raise Failure(f"{name} exited with status {process.returncode}; {self.log_tail(name)}")
            return condition()

        return wait_until(description, check, timeout, pause)

    def kill_all(self) -> None:
        for process in self.values():
            kill(process)
