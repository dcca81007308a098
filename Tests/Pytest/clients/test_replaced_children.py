"""A Python worker leases no job for a child process that is still importing the application."""

import pytest
from harness import TIMEOUT, wait_until
from worker_command import call

SLOW_IMPORT = """
if os.path.exists("slow"):
    os.makedirs("importing", exist_ok=True)
    while os.path.exists("slow"):
        time.sleep(0.01)

@queue.task
def returns():
    os.mkdir("slow")

@queue.task
def crashes():
    returns()
    os._exit(1)

@queue.task(timeout=0.1)
def hangs():
    returns()
    time.sleep(600)

@queue.task(timeout=0.1)
def computes():
    returns()
    sum(range(10**15))

@queue.task
def hangs_once():
    if not os.path.exists("started"):
        os.mkdir("started")
        current_job().cancelled.wait()
        waits.enqueue()
        hangs()
    return "again"

@queue.task
def waits():
    while os.path.exists("slow"):
        time.sleep(0.01)
"""


@pytest.mark.parametrize(
    "task, options", [("returns", "--max-jobs=1"), ("crashes", ""), ("hangs", ""), ("computes", "")]
)
def test_a_slot_leases_only_once_its_child_is_ready(sandbox, queue, start, task, options):
    call(queue, task)
    following = call(queue, "waits")
    start(SLOW_IMPORT, f"--processes=1 {options}")
    wait_until("the next child", (sandbox.directory / "importing").exists)
    wait_until("the report", lambda: queue.status()["leased"] == 0)
    assert queue.status()["unread"] == 1
    (sandbox.directory / "slow").rmdir()
    following.result(TIMEOUT)


def test_a_retry_gets_the_idle_child_if_the_previous_attempt_still_runs(sandbox, plain, queue, start):
    # With this lease, the worker learns of the cancellation only from the retry.
    plain.call("PATCH", queue._queue._path, {"lease": "1h"})
    job = call(queue, "hangs_once")
    start(SLOW_IMPORT, "--processes=2")
    wait_until("the job", (sandbox.directory / "started").exists)
    for action in ["cancel", "redrive"]:
        plain.call("POST", f"{queue._queue._path}/{action}", {"ids": [job.id]})
    # The other job would keep that child, and the replacement never ends its import.
    assert job.result(TIMEOUT) == "again"
