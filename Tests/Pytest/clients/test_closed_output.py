"""The reader of a command's output ends, as in `tandem work … | tee log`, or its terminal hangs up."""

import os
import select
import shutil
import signal
import socket
import subprocess
import sys

import pytest
from harness import TANDEM, TIMEOUT, wait_until
from tandem_client._values import consumer_path
from workers import HERE, NODE, PYTHON

JOBS = 30
# The first job prints once more after the reader has ended.
SCRIPT = "echo start; until [ -e closed ]; do sleep 0.02; done; echo end && ! grep -q fail"
PROGRAM = """
import os, sys, time
from tandem_client import Tandem

def handle(job):
    print("start", flush=True)
    while not os.path.exists("closed"):
        time.sleep(0.02)
    print("end", flush=True)
    assert job.content != "fail"

if __name__ == "__main__":
    Tandem().queue(os.environ["QUEUE"]).work(handle, until_empty=True, **{sys.argv[1]: 1})
"""
# XNU's poll watches only the descriptors whose mask has an event.
MAC_POLL = """
import select

class Poll:
    def __init__(self, real=select.poll):
        self.real = real()

    def __getattr__(self, name):
        return getattr(self.real, name)

    def register(self, descriptor, mask):
        if mask:
            self.real.register(descriptor, mask)

select.poll = Poll
"""
COUNT_CHECKS = """
const fs = require("node:fs");
const { fstatSync } = fs;
let count = 0;
fs.fstatSync = (descriptor, options) => ((count += descriptor <= 2), fstatSync(descriptor, options));
require("node:module").syncBuiltinESMExports();
if (require("node:worker_threads").isMainThread) process.on("exit", () => fs.writeFileSync("checks", `${count}`));
"""


def fill(client, queue, attempts):
    client.request("PATCH", consumer_path(queue.name), {"attempts": attempts, "backoff": []})
    for number in range(JOBS):
        queue.enqueue(number)


def command(sandbox, kind, queue):
    if kind == "command":
        return [TANDEM, "work", queue.name, "--until-empty", "--", "sh", "-c", SCRIPT]
    if kind in ["console", "writeSync", "child", "script", "python", "spawn", "spawnSync"]:
        return [shutil.which(NODE), HERE / "javascript/printing-worker.mjs", queue.name, kind]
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


@pytest.mark.parametrize("channel", ["pipe", "socket"])
@pytest.mark.parametrize("kind", ["script", "spawn"])
def test_a_javascript_worker_stops_after_a_script_has_failed_to_print(sandbox, plain, client, queue, kind, channel):
    if kind == "spawn" and sandbox.run(NODE, "--version").startswith("v18."):
        pytest.skip("Node.js 18 has no diagnostics channel for child processes")
    fill(client, queue, attempts=2)
    sandbox.write("closed", "")
    reader, writer = os.pipe() if channel == "pipe" else (end.detach() for end in socket.socketpair())
    os.close(reader)
    arguments = command(sandbox, kind, queue)
    worker = sandbox.start(*arguments, env={"TANDEM_URL": plain.url}, stdout=writer, stderr=subprocess.PIPE)
    os.close(writer)
    assert "reader" in worker.communicate(timeout=TIMEOUT)[1]
    assert worker.returncode == 1
    assert {"unread": JOBS - 1, "leased": 0, "waiting": 1, "dead": 0}.items() <= queue.status().items()


@pytest.mark.parametrize("content", ["fail", "throw"])
def test_a_javascript_worker_adds_nothing_to_its_output_after_other_failures(sandbox, plain, queue, content):
    queue.enqueue(content)
    sandbox.write("closed", "")
    worker = sandbox.start(*command(sandbox, "spawn", queue), env={"TANDEM_URL": plain.url}, stdout=subprocess.PIPE)
    assert worker.communicate(timeout=TIMEOUT)[0] == "start\nend\n"
    assert queue.status()["dead"] == 1


def python_child_environment(plain, has_bash):
    """Without Bash, the worker has no check that writes nothing."""
    return {"TANDEM_URL": plain.url, "PYTHON": sys.executable} | ({} if has_bash else {"PATH": os.devnull})


@pytest.mark.parametrize(("has_bash", "breaks"), [(True, ""), (False, "\n")])
def test_a_failed_child_adds_no_blank_lines(sandbox, plain, client, queue, has_bash, breaks):
    client.request("PATCH", consumer_path(queue.name), {"attempts": 3, "backoff": []})
    queue.enqueue("exit")
    sandbox.write("closed", "")
    pipes = dict.fromkeys(["stdout", "stderr"], subprocess.PIPE)
    environment = python_child_environment(plain, has_bash)
    worker = sandbox.start(*command(sandbox, "writeSync", queue), env=environment, **pipes)
    output, errors = worker.communicate(timeout=TIMEOUT)
    assert output == "start\nend\n" * 3 + breaks
    assert errors.splitlines().count("") == len(breaks)
    assert queue.status()["dead"] == 1


def test_a_failed_child_costs_one_check_of_both_pipes(sandbox, plain, client, queue):
    client.request("PATCH", consumer_path(queue.name), {"attempts": 3, "backoff": []})
    queue.enqueue("exit")
    sandbox.write("closed", "")
    sandbox.write("bash", f'#!/bin/sh\necho >>checks\nexec {shutil.which("bash")} "$@"\n')
    (sandbox.directory / "bash").chmod(0o755)
    pipes = dict.fromkeys(["stdout", "stderr"], subprocess.PIPE)
    environment = python_child_environment(plain, has_bash=True) | {"PATH": str(sandbox.directory)}
    worker = sandbox.start(*command(sandbox, "writeSync", queue), env=environment, **pipes)
    assert worker.communicate(timeout=TIMEOUT)[0] == "start\nend\n" * 3
    assert (sandbox.directory / "checks").read_text() == "\n" * 3


@pytest.mark.parametrize("has_bash", [True, False])
def test_a_javascript_worker_stops_after_a_child_has_exited_with_1(sandbox, plain, client, queue, has_bash):
    fill(client, queue, attempts=2)
    reader, writer = os.pipe()
    os.close(reader)
    environment = python_child_environment(plain, has_bash)
    worker = sandbox.start(*command(sandbox, "python", queue), env=environment, stdout=writer, stderr=subprocess.PIPE)
    os.close(writer)
    errors = worker.communicate(timeout=TIMEOUT)[1]
    assert "the reader of its output has ended" in errors
    assert worker.returncode == 1
    assert {"leased": 0, "dead": 0}.items() <= queue.status().items()
    if has_bash:
        assert errors.count(", attempt ") == 1


def test_python_stops_with_the_poll_of_a_mac(sandbox, plain, client, queue):
    fill(client, queue, attempts=2)
    sandbox.write("program.py", MAC_POLL + PROGRAM)
    reader, writer = os.pipe()
    os.close(reader)
    environment = {"TANDEM_URL": plain.url, "QUEUE": queue.name}
    worker = sandbox.start(PYTHON, "program.py", "concurrency", env=environment, stdout=writer, stderr=subprocess.PIPE)
    os.close(writer)
    assert "reader" in worker.communicate(timeout=TIMEOUT)[1]
    assert queue.status()["dead"] == 0


def test_javascript_looks_for_terminals_only_at_its_start(sandbox, plain, queue):
    queue.enqueue_many(range(JOBS))
    sandbox.write("closed", "")
    sandbox.write("count.cjs", COUNT_CHECKS)
    node, *arguments = command(sandbox, "writeSync", queue)
    environment = {"TANDEM_URL": plain.url}
    worker = sandbox.start(node, "--require=./count.cjs", *arguments, env=environment, stdout=subprocess.DEVNULL)
    assert worker.wait(TIMEOUT) == 0
    assert 0 < int((sandbox.directory / "checks").read_text()) < JOBS


def run_through_a_logout(sandbox, plain, queue, kind):
    """The terminal hangs up during the first job. As after `exit` in a shell, the worker gets no SIGHUP."""
    terminal, device = os.openpty()
    environment = {"TANDEM_URL": plain.url, "QUEUE": queue.name}
    streams = dict.fromkeys(["stdin", "stdout", "stderr"], device)
    worker = sandbox.start(*command(sandbox, kind, queue), env=environment, **streams)
    os.close(device)
    with open(terminal, "rb") as screen:
        assert select.select([screen], [], [], TIMEOUT)[0]
        assert screen.readline() == b"start\r\n"
    sandbox.write("closed", "")
    return worker.wait(TIMEOUT)


@pytest.mark.parametrize("kind", ["command", "concurrency", "processes", "console", "writeSync", "spawn", "spawnSync"])
def test_a_worker_continues_after_a_logout(sandbox, plain, client, queue, kind):
    client.request("PATCH", consumer_path(queue.name), {"attempts": 2, "backoff": []})
    queue.enqueue_many([*range(4), "fail", *range(JOBS - 5)])
    assert run_through_a_logout(sandbox, plain, queue, kind) == 0
    assert {"unread": 0, "leased": 0, "waiting": 0, "dead": 1}.items() <= queue.status().items()
    dead = client.request("GET", consumer_path(queue.name) + "/open")["open"]
    assert [job["message"]["content"] for job in dead] == ["fail"]


@pytest.mark.parametrize("kind", ["command", "processes", "spawnSync"])
def test_a_logout_costs_the_running_job_no_attempt(sandbox, plain, client, queue, kind):
    client.request("PATCH", consumer_path(queue.name), {"attempts": 2, "backoff": ["1h"]})
    queue.enqueue("print")
    # After a failed attempt, the worker would wait for the backoff.
    assert run_through_a_logout(sandbox, plain, queue, kind) == 0
    assert queue.status()["dead"] == 0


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
