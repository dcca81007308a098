"""The reader of a command's output ends, as in `tandem work … | tee log`."""

import os
import signal
import subprocess

import pytest
from harness import TANDEM, TIMEOUT, wait_until
from tandem_client._values import consumer_path
from workers import HERE, NODE, PYTHON

JOBS = 30
# The first job prints once more after the reader has ended.
SCRIPT = "echo start; until [ -e closed ]; do sleep 0.02; done; echo end"
PROGRAM = """
import os, sys, time
from tandem_client import Tandem

def handle(job):
    print("start", flush=True)
    while not os.path.exists("closed"):
        time.sleep(0.02)
    print("end", flush=True)

if __name__ == "__main__":
    Tandem().queue(os.environ["QUEUE"]).work(handle, until_empty=True, **{sys.argv[1]: 1})
"""


def fill(client, queue, attempts):
    client.request("PATCH", consumer_path(queue.name), {"attempts": attempts, "backoff": []})
    for number in range(JOBS):
        queue.enqueue(number)


def command(sandbox, kind, queue):
    if kind == "command":
        return [TANDEM, "work", queue.name, "--until-empty", "--", "sh", "-c", SCRIPT]
    if kind in ["console", "writeSync", "child"]:
        return [NODE, HERE / "javascript/printing-worker.mjs", queue.name, kind]
    sandbox.write("program.py", PROGRAM)
    return [PYTHON, "program.py", kind]


@pytest.mark.parametrize("attempts", [1, 2])
@pytest.mark.parametrize("errors", [subprocess.PIPE, subprocess.STDOUT], ids=["output", "both"])
@pytest.mark.parametrize("kind", ["command", "concurrency", "processes", "writeSync", "child"])
def test_a_worker_stops_and_keeps_its_jobs(sandbox, plain, client, queue, kind, errors, attempts):
    fill(client, queue, attempts)
    environment = {"TANDEM_URL": plain.url, "QUEUE": queue.name}
    worker = sandbox.start(*command(sandbox, kind, queue), env=environment, stdout=subprocess.PIPE, stderr=errors)
    assert worker.stdout.readline() == "start\n"
    worker.stdout.close()
    sandbox.write("closed", "")
    assert worker.wait(TIMEOUT) > 0
    assert not worker.stderr or "reader" in worker.stderr.read()
    # A job with one attempt must not start twice.
    dead = int(attempts == 1)
    expected = {"unread": JOBS - 1, "leased": 0, "waiting": 1 - dead, "dead": dead}
    assert expected.items() <= queue.status().items()


@pytest.mark.parametrize("errors", [subprocess.PIPE, subprocess.STDOUT], ids=["output", "both"])
def test_a_javascript_handler_finishes_if_only_its_log_fails(sandbox, plain, client, queue, errors):
    fill(client, queue, attempts=1)
    arguments = command(sandbox, "console", queue)
    worker = sandbox.start(*arguments, env={"TANDEM_URL": plain.url}, stdout=subprocess.PIPE, stderr=errors)
    assert worker.stdout.readline() == "start\n"
    worker.stdout.close()
    sandbox.write("closed", "")
    assert worker.wait(TIMEOUT) == 1
    assert not worker.stderr or "reader" in worker.stderr.read()
    assert {"unread": JOBS - 1, "leased": 0, "waiting": 0, "dead": 0}.items() <= queue.status().items()


def test_a_javascript_worker_stops_if_its_log_is_on_a_full_disk(sandbox, plain, client, queue):
    fill(client, queue, attempts=1)
    sandbox.write("closed", "")
    arguments = command(sandbox, "console", queue)
    with open("/dev/full", "w") as output:
        worker = sandbox.start(*arguments, env={"TANDEM_URL": plain.url}, stdout=output, stderr=subprocess.PIPE)
    assert worker.wait(TIMEOUT) == 1
    assert "ENOSPC" in worker.stderr.read()
    assert {"unread": JOBS - 1, "leased": 0, "waiting": 0, "dead": 0}.items() <= queue.status().items()


def test_the_command_starts_no_job_after_the_reader_has_ended(sandbox, plain, client, queue):
    fill(client, queue, attempts=1)
    sandbox.write("closed", "")
    reader, writer = os.pipe()
    os.close(reader)
    worker = sandbox.start(*command(sandbox, "command", queue), env={"TANDEM_URL": plain.url}, stdout=writer)
    os.close(writer)
    assert worker.wait(TIMEOUT) == 1
    assert {"unread": JOBS - 1, "leased": 0, "waiting": 1, "dead": 0}.items() <= queue.status().items()


def test_send_says_how_far_it_got(sandbox, plain, queue):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    arguments = ["send", "--from", "shop", "--to", queue.name]
    sender = sandbox.start(TANDEM, *arguments, env={"TANDEM_URL": plain.url}, **pipes)
    print("first", file=sender.stdin, flush=True)
    assert sender.stdout.readline().strip().isdecimal()
    sender.stdout.close()
    print("second", file=sender.stdin, flush=True)
    assert sender.wait(TIMEOUT) == -signal.SIGPIPE
    assert sender.stderr.read() == "Sent: lines 1 to 2.\n"
    wait_until("both messages", lambda: queue.status()["unread"] == 2)
