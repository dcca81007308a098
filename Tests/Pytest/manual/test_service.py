"""Nodes and gateways as Linux services: the journal, logrotate's signals, and the limit on connections."""

import json
import os
import re
import signal
import socket
import subprocess
from pathlib import Path

import pytest
import requests
from harness import RELAXED, TANDEM, TIMEOUT, LoggedNode, Sandbox, wait_for_http, wait_until

PRIORITIES = {"debug": 7, "info": 6, "notice": 5, "warning": 4}


@pytest.fixture(params=["node", "gateway"])
def command(request: pytest.FixtureRequest, sandbox: Sandbox) -> list[str]:
    if request.param == "node":
        return [TANDEM, "serve", *RELAXED]
    if not os.path.exists(f"{TANDEM}-gateway"):
        pytest.skip("tandem-gateway was not built")
    return [f"{TANDEM}-gateway", f"--nats=127.0.0.1:{sandbox.port()}", "--partitions=1", "--server-size=1GiB"]


def start_logged(
    sandbox: Sandbox, *command: str, is_journal: bool = False, has_output: bool = False
) -> tuple[subprocess.Popen[str], Path]:
    """Sets the variable as systemd does: for the log, or for a parent's standard error."""
    log: Path = sandbox.write("log", "")
    stream = (log if is_journal else sandbox.directory).stat()
    variables = {"JOURNAL_STREAM": f"{stream.st_dev}:{stream.st_ino}"}
    with log.open("a") as file:
        return sandbox.start(*command, stdout=file if has_output else None, stderr=file, env=variables), log


def fill(sandbox: Sandbox, port: int, count: int) -> None:
    for _ in range(count):
        sandbox.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT))


@pytest.mark.parametrize("is_json", [False, True])
def test_lines_in_the_journal_begin_with_their_priority(sandbox: Sandbox, command: list[str], is_json: bool) -> None:
    port = sandbox.port()
    flags = [f"--listen=127.0.0.1:{port}", "--log-level=debug", f"--log-format={'json' if is_json else 'text'}"]
    process, log = start_logged(sandbox, *command, *flags, "--connections-max=1", is_journal=True)
    wait_for_http(f"http://127.0.0.1:{port}/livez")
    fill(sandbox, port, 1)
    assert requests.get(f"http://127.0.0.1:{port}/version", timeout=TIMEOUT).status_code == 503
    process.terminate()
    assert process.wait(TIMEOUT) == 0
    levels = set()
    for line in log.read_text().splitlines():
        prefix, rest = line[:3], line[3:]
        assert re.fullmatch(r"<\d>", prefix), line
        level = json.loads(rest)["level"] if is_json else rest.split()[1]
        assert prefix == f"<{PRIORITIES[level]}>"
        levels.add(level)
    assert levels == set(PRIORITIES)


def test_only_the_journal_gets_a_priority_for_each_line_of_an_exit(sandbox: Sandbox, command: list[str]) -> None:
    def reason(is_journal: bool) -> list[str]:
        process, log = start_logged(sandbox, *command, "--hold=long", is_journal=is_journal)
        assert process.wait(TIMEOUT) == 2
        return log.read_text().splitlines()

    plain = reason(is_journal=False)
    assert len(plain) > 1 and plain[0].startswith("Error: ")
    # The journal drops empty lines.
    assert [line for line in reason(is_journal=True) if line] == [f"<3>{line}" for line in plain]


@pytest.mark.parametrize("output", ["echo own >&2", "printf own >&2", "printf own"])
def test_a_workers_failed_job_is_a_warning_in_the_journal(sandbox: Sandbox, output: str) -> None:
    [node] = sandbox.cluster(1)
    node.call("PUT", "/consumers/jobs", {"recipient": "bob", "attempts": 1})
    node.send("job")
    work = [TANDEM, "work", "jobs", f"--url={node.url}", "--until-empty", "--", "sh", "-c", f"{output}; exit 1"]
    process, log = start_logged(sandbox, *work, is_journal=True, has_output=True)
    process.wait(TIMEOUT)
    # The journal drops empty lines.
    assert re.match(r"own\n+<4>tandem: message ", log.read_text())


def test_a_workers_exit_is_an_error_in_the_journal_after_an_unfinished_line(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    node.call("PUT", "/consumers/jobs", {"recipient": "bob"})
    node.send("job")
    work = [TANDEM, "work", "jobs", f"--url={node.url}", "--", "sh", "-c", "printf own >&2"]
    process, log = start_logged(sandbox, *work, is_journal=True)
    wait_until("the ack", lambda: log.read_text() and node.get("/consumers/jobs").json()["leased"] == 0)
    node.call("DELETE", "/consumers/jobs")
    assert process.wait(TIMEOUT) != 0
    assert re.match(r"own\n+<3>tandem: ", log.read_text())


def test_serve_does_not_create_the_doctors_placeholder(sandbox: Sandbox) -> None:
    address = f"127.0.0.1:{sandbox.port()}"
    serve = [TANDEM, "serve", f"--listen={address}", *RELAXED]
    status, errors = sandbox.attempt(*serve, "--data", "DIR", env={"TANDEM_DATA": "usual"})
    assert (status, "placeholder from tandem doctor" in errors) == (2, True), errors
    assert not (sandbox.directory / "DIR").exists()
    # The second start finds the directory that the first has created.
    for directory in ("./DIR", "DIR"):
        process = sandbox.start(*serve, "--data", directory)
        wait_for_http(f"http://{address}/health")
        process.terminate()
        assert process.wait(TIMEOUT) == 0


def test_the_signals_of_logrotate_are_ignored(sandbox: Sandbox, command: list[str]) -> None:
    address = f"127.0.0.1:{sandbox.port()}"
    process = sandbox.start(*command, f"--listen={address}")
    wait_for_http(f"http://{address}/livez")
    for number in (signal.SIGUSR1, signal.SIGUSR2):
        process.send_signal(number)
        assert requests.get(f"http://{address}/livez", timeout=TIMEOUT).ok
    process.terminate()
    assert process.wait(TIMEOUT) == 0


def test_a_node_whose_streams_hold_all_connections_warns(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--connections-max=4", node_type=LoggedNode)
    refusals = 'tandem_http_refusals_total{reason="too_many_connections"}'
    node.expect_probes(health=200, strict=200, ready=200)
    assert node.metric(refusals) == 0
    streams = [sandbox.enter_context(node.request("GET", "/messages?follow=true", stream=True)) for _ in range(8)]
    assert streams[-1].status_code == 503
    node.expect_probes(health=200, strict=503, ready=200)
    status = node.status()
    [problem] = status["problems"]
    assert (status["health"], problem["name"]) == ("warning", "connections-full")
    assert "--connections-max" in problem["detail"] and "ulimit -n" in problem["detail"]
    assert node.metric('tandem_problem{name="connections-full"}') == 1
    assert node.metric(refusals) > 1
    assert node.log.read_text().count(problem["detail"]) == 1


def test_nodes_and_gateways_report_refused_connections(sandbox: Sandbox, command: list[str]) -> None:
    port = sandbox.port()
    url = f"http://127.0.0.1:{port}"
    _, log = start_logged(sandbox, *command, f"--listen=127.0.0.1:{port}", "--connections-max=2")
    wait_for_http(f"{url}/livez")
    fill(sandbox, port, 2)
    assert requests.get(f"{url}/version", timeout=TIMEOUT).status_code == 503
    assert "--connections-max" in str(requests.get(f"{url}/status", timeout=TIMEOUT).json()["problems"])
    assert "problem=connections-full" in log.read_text()


def test_one_address_at_its_own_limit_causes_no_warning(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--connections-per-address=4")

    def is_at_limit() -> bool:
        fill(sandbox, node.endpoint[1], 1)
        try:
            return not node.request("GET", "/version").ok
        except requests.ConnectionError:
            return True

    with requests.Session() as monitor:
        wait_until("good health", lambda: monitor.get(f"{node.url}/health?strict", timeout=TIMEOUT).ok)
        wait_until("the address's limit", is_at_limit)
        assert monitor.get(f"{node.url}/health?strict", timeout=TIMEOUT).ok
