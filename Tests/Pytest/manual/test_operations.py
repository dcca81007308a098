"""What an operator relies on to start, check, repair and back up a cluster."""

import os
import re
import socket
import subprocess

import pytest
import requests
from harness import (
    RELAXED,
    ROOT,
    TANDEM,
    TIMEOUT,
    LoggedNode,
    Node,
    Sandbox,
    find_primary,
    kill,
    wait_for_http,
    wait_until,
)
from secured import Secret

GATEWAY = f"{TANDEM}-gateway"
LAST_BACKUP = "tandem_last_backup_timestamp_seconds"


def free_address(sandbox: Sandbox) -> str:
    return f"127.0.0.1:{sandbox.port()}"


def notice(node: Node, name: str) -> str:
    return " ".join(item["detail"] for item in node.status()["notices"] if item["name"] == name)


def service_manager(sandbox: Sandbox, address: str) -> socket.socket:
    manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    sandbox.callback(manager.close)
    manager.bind(re.sub("^@", "\0", address))
    manager.settimeout(TIMEOUT)
    return manager


def test_corrected_id_starts_until_the_node_is_a_member(sandbox: Sandbox) -> None:
    first, second = free_address(sandbox), free_address(sandbox)
    flags = [f"--voter=a={first}", f"--voter=b={second}", *RELAXED]
    twin = Node(sandbox, TANDEM, second, "--id=a", "--data=second", *flags)
    wait_for_http(f"{twin.url}/livez")
    kill(twin.process)
    Node(sandbox, TANDEM, first, "--id=a", *flags)
    corrected = Node(sandbox, TANDEM, second, "--id=b", "--data=second", *flags)
    wait_for_http(f"{corrected.url}/readyz")
    kill(corrected.process)
    status, errors = sandbox.attempt(TANDEM, "serve", "--id=c", "--data=second", f"--listen={second}")
    assert status == 1 and "Use --id b" in errors


def test_each_join_address_is_tried(sandbox: Sandbox, node: Node) -> None:
    own, dead, other_dead = free_address(sandbox), free_address(sandbox), free_address(sandbox)
    waiting = Node(sandbox, TANDEM, own, "--id=b", f"--join={dead}", f"--join={other_dead}", *RELAXED)
    wait_for_http(f"{waiting.url}/livez")
    wait_until("both failures", lambda: all(each in str(waiting.status()["problems"]) for each in (dead, other_dead)))
    kill(waiting.process)
    addresses = f"{own}, {dead}, {node.address}, {other_dead}"
    sandbox.start(TANDEM, "serve", "--id=b", f"--listen={own}", *RELAXED, env={"TANDEM_JOIN": addresses})
    wait_until("a second voter", lambda: [member["kind"] for member in node.status()["members"]] == ["voter"] * 2)


def test_only_repeatable_options_advise_repeating(sandbox: Sandbox) -> None:
    first, second = free_address(sandbox), free_address(sandbox)
    for option, is_repeatable in [("--join", True), ("--advertise", False)]:
        status, errors = sandbox.attempt(TANDEM, "serve", f"{option}={first},{second}")
        assert status == 2 and ("one URL, not a list. For several values, repeat" in errors) == is_repeatable, errors
    restore = [TANDEM, "restore", "--check", "missing", "--advertise", first]
    assert "--advertise accepts one value" in sandbox.attempt(*restore, f"--advertise={second}")[1]
    assert "one value" not in sandbox.attempt(*restore, f"--advertise={first}")[1]


def test_rotation_names_the_subjects_with_old_tokens(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    worker, listener = (secret.token("new", name, "--scope=receive") for name in ("worker", "listener"))
    # This client sends no request after the switch.
    follow = {"headers": {"Accept": "text/event-stream"}, "auth": ("", listener), "stream": True}
    assert sandbox.enter_context(node.request("GET", "/messages", **follow)).ok

    def rotate(step: str) -> None:
        expected = re.findall(r"[0-9a-f]{16}", secret.run(step))
        wait_until(step, lambda: node.status()["security"]["generations"] == expected)

    rotate("add")
    assert not notice(node, "old-secret-in-use")
    rotate("switch")
    node.use_tls(secret.ca, secret.token("new", "operator", "--scope=admin"))
    assert node.request("GET", "/messages", auth=("", worker)).ok
    wait_until("the stream's subject", lambda: "listener (" in notice(node, "old-secret-in-use"))
    detail = notice(node, "old-secret-in-use")
    assert "worker (" in detail and "operator" not in detail
    assert node.status()["health"] == "ok"
    rotate("drop")
    assert not notice(node, "old-secret-in-use")


def test_check_and_notice_follow_the_loss_and_removal_of_a_node(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    urls = [f"--url={node.url}" for node in nodes]
    primary = find_primary(nodes)
    lost = next(node for node in nodes if node is not primary)
    name = lost.status()["node"]["id"]

    def check(*options: str) -> int:
        return int(sandbox.attempt(TANDEM, "status", *options)[0])

    wait_until("health", lambda: check("--check", *urls) == 0)
    assert not notice(primary, "no-fault-tolerance")
    kill(lost.process)
    assert check("--check", *urls) == 75
    wait_until("the primary's verdict", lambda: check("--check", f"--url={primary.url}") == 75)
    assert check(*urls) == 0
    sandbox.run(TANDEM, "member", "remove", name, *urls)
    wait_until("health", lambda: check("--check", *urls) == 0)
    assert "writes stop if either fails" in notice(primary, "no-fault-tolerance")


def test_former_primary_does_not_log_a_dead_member_as_resolved(sandbox: Sandbox) -> None:
    dead, *living = sandbox.cluster(3, node_type=LoggedNode)
    wait_until("health", lambda: find_primary([dead, *living]).status()["health"] == "ok")
    starts = {node: len(node.log.read_text()) for node in living}

    def log(node: LoggedNode) -> str:
        return node.log.read_text()[starts[node] :]

    kill(dead.process)
    wait_until("the warning", lambda: "member=a problem=member-unreachable" in log(find_primary(living)))
    primary = find_primary(living)
    starts[primary] = len(primary.log.read_text())
    kill(next(node for node in living if node is not primary).process)
    wait_until("the loss of the quorum", lambda: "problem=no-primary" in log(primary))
    assert "problem resolved member=a" not in log(primary)


def test_status_lists_a_dead_node_once_if_it_is_given_as_localhost(sandbox: Sandbox) -> None:
    dead, *living = sandbox.cluster(3)
    kill(dead.process)
    urls = [dead.url.replace("127.0.0.1", "localhost"), *(node.url for node in living)]
    # The exit status does not matter: the others may still be electing a primary.
    command = sandbox.start(TANDEM, "status", *(f"--url={url}" for url in urls), stdout=subprocess.PIPE)
    table = command.communicate(timeout=TIMEOUT)[0].split("\n\n")[0]
    rows = [line.split() for line in table.splitlines()[1:]]
    assert [(row[0], row[-1]) for row in rows] == list(zip("abc", urls, strict=True))


def test_backup_time_survives_a_restart_and_ignores_an_aborted_download(sandbox: Sandbox, node: Node) -> None:
    # More than the sockets can buffer.
    for _ in range(16):
        node.send("x" * 1_000_000)
    with node.request("GET", "/backup", stream=True) as download:
        assert download.ok and download.raw.read(100)
    assert node.metric(LAST_BACKUP) == 0

    def start_download() -> list[requests.Response]:
        response = node.request("GET", "/backup", stream=True)
        return [response] if response.ok else []

    # The node accepts the next backup only once it has finished with the aborted one.
    [download] = wait_until("the next backup", start_download)
    assert node.metric(LAST_BACKUP) == 0
    assert len(download.content) > 16_000_000
    time = node.metric(LAST_BACKUP)
    assert time > 1e9
    wait_until("the file", (sandbox.directory / "tandem-a/last-backup").exists)
    node.restart()
    assert node.metric(LAST_BACKUP) == time


@pytest.mark.parametrize("is_abstract", [False, True])
def test_service_starts_without_a_quorum_but_not_with_a_bad_setting(sandbox: Sandbox, is_abstract: bool) -> None:
    path = f"@tandem-test-{os.getpid()}" if is_abstract else str(sandbox.directory / "n")
    manager = service_manager(sandbox, path)
    own, absent = free_address(sandbox), free_address(sandbox)

    def start(*flags: str) -> subprocess.Popen[str]:
        members = [f"--listen={own}", f"--voter=a={own}", f"--voter=b={absent}"]
        process: subprocess.Popen[str] = sandbox.start(TANDEM, "serve", *members, *flags, env={"NOTIFY_SOCKET": path})
        return process

    start()
    assert manager.recv(100) == b"READY=1\n"
    assert requests.get(f"http://{own}/status", timeout=TIMEOUT).json()["health"] == "unavailable"
    # A bad value, a missing file, a locked directory and a port in use.
    for flags in (["--hold=long"], ["--secret=missing"], [], ["--data=other"]):
        assert start(*flags).wait(TIMEOUT) in (1, 2)
    manager.setblocking(False)
    with pytest.raises(BlockingIOError):
        manager.recv(100)


def test_gateway_service_starts_while_nats_is_down(sandbox: Sandbox) -> None:
    if not os.path.exists(GATEWAY):
        pytest.skip("tandem-gateway was not built")
    path, own = f"@tandem-test-{os.getpid()}", free_address(sandbox)
    manager = service_manager(sandbox, path)
    flags = [f"--listen={own}", f"--nats={free_address(sandbox)}", "--partitions=1", "--server-size=1GiB"]
    sandbox.start(GATEWAY, *flags, env={"NOTIFY_SOCKET": path})
    assert manager.recv(100) == b"READY=1\n"
    assert sandbox.attempt(TANDEM, "status", "--check", f"--url={own}")[0] == 75


def test_units_wait_for_the_notification() -> None:
    node, gateway = ((ROOT / f"deploy/debian/{name}.service").read_text() for name in ("tandem", "tandem-gateway"))
    assert "\nType=notify\n" in node and "\nType=notify\n" in gateway
    assert "\nTimeoutStartSec=infinity\n" in node


def test_a_dead_members_lag_counts_from_the_failover(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    dead = find_primary(nodes)
    name = dead.status()["node"]["id"]
    dead.send(*["old"] * 500)
    kill(dead.process)
    primary = find_primary([node for node in nodes if node is not dead])
    wait_for_http(f"{primary.url}/readyz")
    primary.send(*["new"] * 10)
    (member,) = (member for member in primary.status()["members"] if member["id"] == name)
    assert member["matchIndex"] is None
    assert 10 < member["lagEntries"] < 20
