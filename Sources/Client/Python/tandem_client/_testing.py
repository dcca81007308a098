"""A node for an application's tests."""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from ._blocking import Tandem
from ._errors import TandemError
from ._settings import Settings

_START_SECONDS = 30


@contextlib.contextmanager
def temporary_node() -> Iterator[None]:
    """Points every `Tandem()` at a new, empty node. Raises a RuntimeError if that does not start."""
    program = shutil.which(os.environ.get("TANDEM_BINARY") or "tandem")
    if not program:
        raise RuntimeError("The tandem program was not found. Put it on the PATH, or set TANDEM_BINARY.")
    with contextlib.ExitStack() as stack:
        # These variables could name a real cluster, or configure the node.
        hidden = [name for name in os.environ if name.startswith("TANDEM_") and name != "TANDEM_BINARY"]
        stack.callback(os.environ.update, {name: os.environ.pop(name) for name in hidden})
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="tandem-"))
        # While this socket is bound, the kernel gives its port to no other program. The node can still listen on it.
        reservation = stack.enter_context(socket.socket())
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{reservation.getsockname()[1]}"
        log = Path(directory, "log")
        command = [program, "serve", f"--listen={address}", f"--data={directory}/data", "--segment-size=16MiB"]
        with log.open("wb") as output:
            node = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        stack.callback(node.wait)
        stack.callback(node.kill)
        stack.callback(os.environ.pop, "TANDEM_URL", None)
        os.environ["TANDEM_URL"] = f"http://{address}"
        stack.callback(setattr, Settings, "of_test", Settings.of_test)
        Settings.of_test = Settings(None, None, None, _START_SECONDS)
        _wait_until_ready(node, log)
        yield


def _wait_until_ready(node: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + _START_SECONDS
    probe = Tandem(timeout=0.5)
    while True:
        try:
            probe.request("GET", "/messages?limit=1")
            return
        except TandemError as error:
            if node.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"The node did not start: {error}\n{log.read_text()}") from None
