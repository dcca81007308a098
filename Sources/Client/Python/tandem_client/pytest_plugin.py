"""The pytest fixture `tandem`. Installing the package registers it."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from . import Tandem, TandemError
from ._settings import Settings

_START_SECONDS = 30


@pytest.fixture
def tandem(monkeypatch: pytest.MonkeyPatch) -> Iterator[Tandem]:
    """A client of a new, empty node. During the test, every `Tandem()` uses that node, even an existing one."""
    program = shutil.which(os.environ.get("TANDEM_BINARY") or "tandem")
    if not program:
        pytest.fail("The tandem program was not found. Put it on the PATH, or set TANDEM_BINARY.", pytrace=False)
    # These variables could name a real cluster, or configure the node.
    for name in [name for name in os.environ if name.startswith("TANDEM_") and name != "TANDEM_BINARY"]:
        monkeypatch.delenv(name)
    with tempfile.TemporaryDirectory(prefix="tandem-") as directory, socket.socket() as reservation:
        # While this socket is bound, the kernel gives its port to no other program. The node can still listen on it.
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{reservation.getsockname()[1]}"
        log = Path(directory, "log")
        command = [program, "serve", f"--listen={address}", f"--data={directory}/data", "--segment-size=16MiB"]
        with log.open("wb") as output:
            node = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            monkeypatch.setenv("TANDEM_URL", f"http://{address}")
            monkeypatch.setattr(Settings, "of_test", Settings(None, None, None, _START_SECONDS))
            _wait_until_ready(node, log)
            yield Tandem()
        finally:
            node.kill()
            node.wait()


def _wait_until_ready(node: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + _START_SECONDS
    probe = Tandem(timeout=0.5)
    while True:
        try:
            probe.request("GET", "/messages?limit=1")
            return
        except TandemError as error:
            if node.poll() is not None or time.monotonic() > deadline:
                pytest.fail(f"The node did not start: {error}\n{log.read_text()}", pytrace=False)
