"""The help, warnings and errors name the options that a user needs."""

import re

import pytest
import requests
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_until
from secured import Secret
from test_changes import queue


def test_a_set_without_a_setting_says_so(node: Node) -> None:
    def warnings(*options: str) -> str:
        status, errors = node.sandbox.attempt(TANDEM, "queue", "set", "jobs", *options, f"--url={node.url}")
        assert status == 0, errors
        return errors

    queue(node, "create", "jobs")
    assert "names no setting" in warnings() and "--job-timeout" not in warnings()
    assert "--job-timeout" in warnings("--timeout=10m")
    for option in ["--job-timeout=10m", "--paused=false", "--label=a=", "--any=from", "--to=jobs"]:
        assert "names no setting" not in warnings(option, "--timeout=10m")


def test_the_help_has_the_defaults_of_a_new_queue(node: Node) -> None:
    created = queue(node, "create", "jobs")
    text = " ".join(queue(node, "create", "--help").partition("OPTIONS:")[2].split())
    for option in ["lease", "attempts", "backoff", "max-leased"]:
        [default] = re.findall(rf"--{option} <\w+> [^(<]*\(default: (\S+)", text)
        assert re.search(rf"^{option}:? +{default}$", created, re.MULTILINE), created


def test_a_413_names_max_message_only_if_that_is_the_limit(node: Node) -> None:
    message = {"sender": "a", "recipient": "b", "content": "x" * (2**20 + 1)}
    sent = requests.post(f"{node.url}/messages", json=message, timeout=TIMEOUT)
    assert sent.status_code == 413 and "--max-message" in sent.json()["detail"]
    recurring = requests.put(f"{node.url}/recurring/r", json={"every": "1h", "message": message}, timeout=TIMEOUT)
    assert recurring.status_code == 413 and "--max-message" not in recurring.json()["detail"]


@pytest.mark.parametrize("loses_primary", [False, True])
def test_only_a_caller_with_the_scope_status_gets_advice_that_names_nodes(
    sandbox: Sandbox, loses_primary: bool
) -> None:
    secret = Secret(sandbox)
    nodes = sandbox.cluster(2, "--secret", secret.path, "--hold=100ms")
    for node in nodes:
        node.use_tls(secret.ca, secret.admin)
    primary = find_primary(nodes)
    (backup,) = [node for node in nodes if node is not primary]
    lost, survivor = (primary, backup) if loses_primary else (backup, primary)
    sender = secret.token("new", "alice", "--scope", "send:alice", "--to-any")
    send = "/messages?sender=alice&recipient=bob"

    def names_a_node(path: str, **options: object) -> bool:
        response = survivor.request("POST", path, data="hi", **options)
        return bool(re.search(r"127\.0\.0\.1|\b[Nn]ode [ab]\b", response.json().get("detail", "")))

    def assert_others_get_no_names() -> None:
        assert not names_a_node("/hooks/anything", auth=None)
        assert not names_a_node("/hooks/anything", auth=None, headers={"Tandem-Forwarded": "a"})
        assert not names_a_node(send, auth=("", sender))

    assert_others_get_no_names()
    kill(lost.process)
    assert_others_get_no_names()
    wait_until("no primary", lambda: "no-primary" in [each["name"] for each in survivor.status()["problems"]])
    assert_others_get_no_names()
    assert names_a_node(send)
