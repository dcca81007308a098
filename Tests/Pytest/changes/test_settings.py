"""A request or a command changes only the settings that it names."""

import re
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import TANDEM, Node, Sandbox, find_primary, kill, wait_until
from test_advice import apply_file
from test_changes import JSON, send

GIB = 1 << 30
MESSAGE = {"sender": "cron", "recipient": "jobs", "content": "tick"}


@pytest.fixture
def node(sandbox: Sandbox) -> Node:
    [node] = sandbox.cluster(1)
    assert isinstance(node, Node)
    return node


def run(node: Node, line: str) -> str:
    return str(node.sandbox.run(TANDEM, *shlex.split(line), f"--url={node.url}"))


def refusal(node: Node, line: str) -> str:
    status, errors = node.sandbox.attempt(TANDEM, *shlex.split(line), f"--url={node.url}")
    assert status == 1, errors
    return str(errors)


def settings(node: Node, path: str) -> JSON:
    """Omits what is off."""
    return {name: value for name, value in node.get(path).json().items() if value and name not in ("name", "state")}


def test_put_of_the_policy_keeps_omitted_limits(node: Node) -> None:
    node.call("PUT", "/retention", {"maxAge": "7d"})
    assert node.call("PUT", "/retention", {"eraseWithin": "1d"}).json()["maxAge"] == "7d"
    node.call("POST", "/changes", {"changes": [{"method": "PUT", "path": "/retention", "body": {"maxBytes": GIB}}]})
    assert settings(node, "/retention") == {"maxAge": "7d", "maxBytes": GIB, "eraseWithin": "1d"}
    assert node.request("PUT", "/retention", json={}).status_code == 422
    node.call("PUT", "/retention", {"maxAge": None})
    assert settings(node, "/retention") == {"maxBytes": GIB, "eraseWithin": "1d"}


def test_concurrent_changes_of_the_policy_keep_each_other(node: Node) -> None:
    with ThreadPoolExecutor(3) as pool:
        for count in range(1, 11):
            limits = {"maxAge": f"{count}d", "maxMessages": count, "maxBytes": count * GIB}
            list(pool.map(lambda limit: node.call("PUT", "/retention", dict([limit])), limits.items()))
            assert settings(node, "/retention") == limits
        options = ["--max-age=30d", "--max-messages=off", "--max-bytes=1GiB"]
        list(pool.map(lambda option: run(node, f"retention set {option}"), options))
        assert settings(node, "/retention") == {"maxAge": "30d", "maxBytes": GIB}


def test_retention_set_changes_only_its_options(node: Node) -> None:
    run(node, "retention set --max-age 7d")
    assert "for 7d, up to 20GiB" in run(node, "retention set --max-bytes 20GiB --when-full drop")
    run(node, "retention set --max-age off")
    assert settings(node, "/retention") == {"maxBytes": 20 * GIB, "whenFull": "drop"}
    run(node, "retention set --max-bytes off")
    assert settings(node, "/retention") == {"whenFull": "refuse"}


def test_apply_changes_a_policy_whose_default_was_set(node: Node) -> None:
    run(node, "retention set --max-bytes 20GiB --when-full drop")
    run(node, "retention set --unlimited")
    apply_file(node, {"retention": {"maxAge": "7d"}})
    assert settings(node, "/retention") == {"maxAge": "7d", "whenFull": "refuse"}


def test_retention_changes_with_too_few_copies(sandbox: Sandbox) -> None:
    *pair, _ = sandbox.cluster(2, "--min-copies=2", witness=True)
    primary = find_primary(pair)
    primary.send("both are in sync")
    kill(next(node for node in pair if node is not primary).process)
    wait_until("a degraded pair", lambda: primary.status()["degraded"])
    assert "1GiB" in run(primary, "retention set --max-bytes 1GiB")
    assert "bob" in run(primary, "retention rule set r --to bob --max-age 1d")
    policy = {"method": "PUT", "path": "/retention", "body": {"maxAge": "7d"}}
    queue = {"method": "PUT", "path": "/consumers/jobs", "body": {"recipient": "jobs"}}
    for path, changes in ("/changes?copies=2", [policy]), ("/changes", [policy, queue]):
        assert primary.request("POST", path, json={"changes": changes}).status_code == 503


def test_rule_set_changes_only_its_options(node: Node) -> None:
    run(node, "retention rule set r --to bob --until-handled --max-messages 50 --when-full refuse --paused")
    assert "refuse" in run(node, "retention rule set r --to bob --max-messages 20")
    kept = {"recipient": "bob", "paused": True}
    quota = {"untilHandled": True, "maxMessages": 20, "whenFull": "refuse"}
    assert settings(node, "/retention/rules/r") == kept | quota
    run(node, "retention rule set r --no-until-handled --when-full off")
    assert settings(node, "/retention/rules/r") == kept | {"maxMessages": 20}
    run(node, "retention rule set r --when-full drop")
    run(node, "retention rule set r --max-messages off --max-age 1d")
    assert settings(node, "/retention/rules/r") == kept | {"maxAge": "1d"}


def test_rule_set_without_a_setting_says_how_to_lift_the_limits(node: Node) -> None:
    def set_rule(*options: str) -> str:
        status, errors = node.sandbox.attempt(TANDEM, "retention", "rule", "set", "r", *options, f"--url={node.url}")
        assert status == 0
        return str(errors)

    node.call("PUT", "/consumers/bob", {"recipient": "bob", "keep": True})
    assert set_rule("--to=bob") == ""
    assert set_rule("--max-age=30d", "--max-bytes=1GiB", "--when-full=refuse", "--until-handled") == ""
    kept, remedy = set_rule("--to=bob").split(", add ")
    assert "--max-age 30d --max-bytes 1GiB --until-handled" in kept
    assert set_rule(*remedy.split()) == ""
    assert settings(node, "/retention/rules/r") == {"recipient": "bob"}


@pytest.mark.parametrize("path", ["/retention", "/retention/rules/r"])
def test_the_command_that_apply_prints_makes_the_whole_change(node: Node, path: str) -> None:
    is_rule = path != "/retention"
    old = {"maxAge": "7d", "maxBytes": GIB, "whenFull": "drop"}
    node.call("PUT", path, old | ({"recipient": "bob", "untilHandled": True} if is_rule else {}))
    send(node, "bob", 10)
    new = {"maxMessages": 1}
    file: JSON = {"rules": {"r": new | {"recipient": "bob"}}} if is_rule else {"retention": new}
    [command] = re.findall("apply again: tandem (.*)", apply_file(node, file, status=1))
    run(node, command)
    assert settings(node, path) == new | ({"recipient": "bob"} if is_rule else {"whenFull": "refuse"})


@pytest.mark.parametrize(
    ("path", "body", "flags"),
    [
        ("/consumers/jobs", {"recipient": "jobs"}, ["paused", "keep"]),
        ("/retention/rules/r", {"recipient": "jobs"}, ["paused"]),
        ("/recurring/tick", {"every": "1d", "message": MESSAGE}, ["paused"]),
    ],
)
def test_put_turns_off_a_pause_or_keep_only_if_it_says_so(node: Node, path: str, body: JSON, flags: list[str]) -> None:
    node.call("PUT", path, body | dict.fromkeys(flags, True))
    node.call("POST", "/changes", {"changes": [{"method": "PUT", "path": path, "body": body}]})
    cases: list[tuple[JSON, bool]] = [({}, True), (dict.fromkeys(flags), True), (dict.fromkeys(flags, False), False)]
    for given, expected in cases:
        stored = node.call("PUT", path, body | given).json()
        assert [stored[flag] for flag in flags] == [expected] * len(flags), given


def test_hook_set_refuses_to_reset_the_sender(node: Node) -> None:
    line = "hook set in --provider github --to deploys --hook-secret s"
    for options in "", "", "--from ci":
        run(node, f"{line} {options}")
    assert "add --from ci." in refusal(node, line)
    assert node.get("/hooks/in").json()["sender"] == "ci"
    run(node, f"{line} --from in")


def test_recurring_set_refuses_to_reset_the_time_zone(node: Node) -> None:
    line = "recurring set tick --from cron --to jobs tick"
    for options in "", "", "--time-zone Europe/Berlin":
        run(node, f"{line} --cron @daily {options}")
    assert "add --time-zone Europe/Berlin." in refusal(node, f"{line} --cron @hourly")
    assert node.get("/recurring/tick").json()["timeZone"] == "Europe/Berlin"
    run(node, f"{line} --every 1h")
