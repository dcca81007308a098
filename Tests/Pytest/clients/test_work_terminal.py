"""`tandem work` in the foreground of a terminal."""

import os
import select
import subprocess
from typing import IO

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, wait_until
from tandem_client import Queue
from tandem_client._values import consumer_path

# `sandbox.start` makes a group leader, so setsid has to fork, and then passes on the exit status.
IN_TERMINAL = ["setsid", "--ctty", "--wait"]


def start_worker(sandbox: Sandbox, node: Node, queue: Queue, script: str) -> tuple[subprocess.Popen, IO[bytes]]:
    """Returns the worker and its terminal. Closing the terminal ends the worker."""
    controller, device = os.openpty()
    command = [*IN_TERMINAL, TANDEM, "work", queue.name, "--until-empty", "--", "sh", "-c", script]
    worker = sandbox.start(*command, env={"TANDEM_URL": node.url}, stdin=device, stdout=device, stderr=device)
    os.close(device)
    return worker, sandbox.enter_context(os.fdopen(controller, "r+b", buffering=0))


@pytest.mark.parametrize("script", ["read line </dev/tty", "stty -echo </dev/tty"])
def test_a_command_that_needs_the_terminal_fails(sandbox: Sandbox, plain: Node, queue: Queue, script: str) -> None:
    plain.call("PATCH", consumer_path(queue.name), {"attempts": 1})
    queue.enqueue("job")
    worker, _ = start_worker(sandbox, plain, queue, script)
    assert worker.wait(TIMEOUT) == 0
    assert queue.status()["dead"] == 1
    assert "/dev/tty" in plain.get(consumer_path(queue.name) + "/open").text


def test_a_command_prints_to_the_terminal_and_finishes_after_ctrl_c(
    sandbox: Sandbox, plain: Node, queue: Queue
) -> None:
    queue.enqueue("job")
    # As a pager does, stty changes the settings of the terminal that the output goes to.
    script = "stty -icanon <&1 && echo start && until [ -e finish ]; do sleep 0.02; done"
    worker, terminal = start_worker(sandbox, plain, queue, script)
    screen = bytearray()

    def read_screen() -> bytearray:
        if select.select([terminal], [], [], 0)[0]:
            screen.extend(terminal.read(4096))
        return screen

    wait_until("the command's output", lambda: b"start\r\n" in read_screen())
    terminal.write(b"\x03")
    wait_until("the terminal's echo of the signal", lambda: b"^C" in read_screen())
    sandbox.write("finish", "")
    assert worker.wait(TIMEOUT) == 0
    assert {"unread": 0, "leased": 0, "waiting": 0, "dead": 0}.items() <= queue.status().items()
