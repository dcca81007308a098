"""Follows the set-up pages, and the advice that Tandem gives after a newcomer's mistakes."""

import os
import re
import shutil
from pathlib import Path
from subprocess import PIPE

import pytest
from harness import RELAXED, ROOT, TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, recipe, wait_for_http, wait_until
from secured import Secret


def advice(node: Node) -> str:
    return " ".join(problem["detail"] for problem in node.status()["problems"])


def start_pair(sandbox: Sandbox, *flags: str) -> tuple[Node, Node, Node]:
    """The primary, the backup and the witness."""
    *voters, witness = sandbox.cluster(2, *flags, witness=True)
    primary = find_primary(voters)
    voters.remove(primary)
    return primary, voters[0], witness


def test_help_groups_the_subcommands_and_the_man_page_has_them_all(sandbox: Sandbox) -> None:
    text = sandbox.run(TANDEM, "--help")
    assert re.findall(r"(?m)^(.*)SUBCOMMANDS:", text)[:3] == ["MESSAGE ", "CLUSTER ", "QUEUE "]
    [function] = re.findall(r"(?ms)^manual\(\) \{.*?^\}", (ROOT / "deploy/package").read_text())
    # The whole page would start the program about 80 times, so only name the sections.
    function = function.replace('manual "$@"', "echo section")
    page = sandbox.run("bash", "-ec", f"binary=$0\n{function}\nmanual", TANDEM)
    assert re.findall(r"(?m)^section (\w+)$", page) == re.findall(r"(?m)^  ([a-z]+)", text)


def test_unknown_path_lists_routes_that_exist(node: Node) -> None:
    for path in ["/queues", "/healthz", "/message"]:
        response = node.request("GET", path)
        assert response.status_code == 404
        routes = re.findall(r"/[a-z.]+", response.json()["detail"])[1:]
        assert {"/messages", "/status", "/health", "/readyz", "/consumers"} <= set(routes)
        assert all(node.request("GET", route).ok for route in routes)


@pytest.mark.parametrize(
    ("command", "meant"),
    [
        ("start", "serve"),
        ("statsu", "status"),
        ("serve --port 1", "--listen"),
        ("serve --role backup", "--voter"),
        ("send --sender a", "--from"),
        ("receive --recipient=b", "--to"),
        ("status --port 1", "--url"),
    ],
)
def test_unknown_word_names_the_right_one(sandbox: Sandbox, command: str, meant: str) -> None:
    status, errors = sandbox.attempt(TANDEM, *command.split())
    assert status == 2 and f"Did you mean '{meant}'?" in errors


def test_message_to_an_internal_route_names_the_public_one(node: Node) -> None:
    message = {"sender": "alice", "recipient": "bob", "content": "hello"}
    for encoding, status in [("json", 400), ("data", 415)]:
        response = node.request("POST", "/replicate", **{encoding: message})
        assert response.status_code == status and "POST /messages" in response.json()["detail"]


def test_the_doctor_names_the_node_that_a_stale_backup_needs(sandbox: Sandbox) -> None:
    primary, backup, witness = start_pair(sandbox)
    current = primary.status()["node"]["id"]
    kill(backup.process)
    wait_until("a degraded pair", lambda: primary.status()["degraded"])
    primary.send("latest")
    kill(primary.process)
    backup.launch()
    wait_for_http(f"{backup.url}/livez")
    wait_until("the advice", lambda: all("run tandem doctor" in advice(node) for node in (backup, witness)))
    assert "run tandem doctor" in sandbox.attempt(backup.program, "status", "--url", backup.url)[1]

    def diagnosis() -> str:
        doctor = sandbox.start(backup.program, "doctor", "--url", backup.url, stdout=PIPE)
        return str(doctor.communicate(timeout=TIMEOUT)[0])

    wait_until("the step", lambda: f"Next: start {current} " in diagnosis())
    primary.restart()
    assert backup.contents("bob") == ["latest"]


def test_wiped_backup_of_a_pair_follows_its_advice(sandbox: Sandbox) -> None:
    primary, backup, _ = start_pair(sandbox)
    name = backup.status()["node"]["id"]
    primary.send("kept")
    kill(backup.process)
    shutil.rmtree(sandbox.directory / f"tandem-{name}")
    backup.launch()
    wait_for_http(f"{backup.url}/livez")
    pattern = r"replace (.+?) with (--join \S+ --rejoin)"
    old, new = wait_until("the advice", lambda: re.search(pattern, advice(backup))).groups()
    backup.flags = [flag for flag in backup.flags if flag.split("=")[0] not in old.split()] + new.split()
    backup.restart()
    wait_until("two voters", lambda: [member["kind"] for member in primary.status()["members"]].count("voter") == 2)
    assert backup.contents("bob") == ["kept"]


@pytest.mark.parametrize("needs_two_copies", [True, False])
def test_documented_pair_loses_its_primary(sandbox: Sandbox, needs_two_copies: bool) -> None:
    addresses = {f"10.0.0.{number}:12345": f"127.0.0.1:{sandbox.port()}" for number in (1, 2, 3)}
    settings = re.findall(r"TANDEM_(\w+)=(.+)", recipe("Set up two nodes and a witness", addresses, 0, "deployment"))
    flags = [f"--{name.lower().replace('_', '-')}={value}" for name, values in settings for value in values.split(",")]
    if not needs_two_copies:
        flags[flags.index("--min-copies=2")] = "--min-copies=1"
    members = zip("abw", addresses.values(), strict=True)
    nodes = [Node(sandbox, TANDEM, address, f"--id={name}", *flags, *RELAXED) for name, address in members]
    for node in nodes:
        wait_for_http(f"{node.url}/readyz")
    primary = find_primary(nodes)
    wait_until("two copies", lambda: primary.status()["health"] == "ok")
    primary.call("POST", "/messages?sender=alice&recipient=bob&copies=2", 1)
    kill(primary.process)
    survivor = find_primary([node for node in nodes if node is not primary])
    assert survivor.contents("bob") == ["1"]
    response = survivor.request("POST", "/messages?sender=alice&recipient=bob", data="2")
    expected = (503, None) if needs_two_copies else (201, "fsync; copies=1")
    assert (response.status_code, response.headers.get("Durability")) == expected
    survivor.expect_probes(health=503 if needs_two_copies else 200, strict=503, ready=200)


def test_only_a_strict_monitor_fails_while_one_of_three_nodes_is_down(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    for node in nodes:
        node.expect_probes(health=200, strict=200, ready=200)
    kill(nodes[2].process)
    for node in nodes[:2]:
        node.expect_probes(health=200, strict=503, ready=200)
    kill(nodes[1].process)
    nodes[0].expect_probes(health=503, strict=503, ready=503)


def test_pages_on_set_up_and_tokens_work_in_one_shell(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    nodes = secret.cluster()
    sandbox.write("admin.token", secret.admin)
    [last_step] = re.findall(r"(?s)export TANDEM_URL=.*?(?=```)", (ROOT / "docs/operate/operating.md").read_text())
    on_a_node = recipe("Set up three nodes", {"sudo ": "", "/etc/tandem/": ""}, name="operating")
    unused = f"127.0.0.1:{sandbox.port()}"
    as_bob = recipe("Authentication and TLS", {"localhost:12345": unused}, 1, "authentication")
    # The last command needs the operator's token, which Bob's must not have replaced.
    script = "\n".join([on_a_node, last_step, as_bob, "tandem member list"])
    script = re.sub(r"10\.0\.0\.(\d):12345", lambda match: nodes[int(match[1]) - 1].address, script)
    path = f"{Path(TANDEM).parent}:{os.environ['PATH']}"
    shell = sandbox.start("bash", "-ec", script, env={"PATH": path}, stdout=PIPE)
    output = shell.communicate(timeout=TIMEOUT)[0]
    assert shell.returncode == 0 and '"sender":"bob"' in output, output
