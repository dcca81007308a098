"""Several services read the same events. None of them shortens the history, or makes another repeat a job."""

import json
from subprocess import PIPE

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary
from tandem_client import Tandem
from test_changes import JSON, apply, job_queues, names, queue, send, work
from test_defaults import RELEASED, apply_file, stored


def attempt(node: Node, *arguments: str) -> tuple[int, str]:
    return node.sandbox.attempt(TANDEM, *arguments, f"--url={node.url}")


def attempt_file(node: Node, setup: JSON, *options: str) -> tuple[int, str]:
    file = node.sandbox.write("tandem.json", json.dumps({"version": 2} | setup))
    return attempt(node, "apply", "-f", str(file), *options)


def cleanup(node: Node, name: str) -> tuple[str | None, bool]:
    settings = node.get(f"/consumers/{name}").json()
    return settings.get("removeHandled"), settings["keep"]


@pytest.mark.parametrize("selector", [["--to-prefix=billing"], ["--to=parcel"], ["--to=billing", "--to=parcel"]])
def test_the_command_asks_for_the_cleanup_of_a_queue_that_shares_its_messages(node: Node, selector: list[str]) -> None:
    status, errors = attempt(node, "queue", "create", "billing", *selector)
    assert status == 1 and "--remove-handled 1d " in errors and "--remove-handled off " in errors
    node.call("PUT", "/retention", {"maxAge": "90d"})
    assert "--remove-handled 90d " in attempt(node, "queue", "create", "billing", *selector)[1]
    assert names(node) == []
    queue(node, "create", "billing", *selector, "--remove-handled=off")
    repeated = attempt(node, "queue", "create", "billing", *selector)
    assert repeated == (0, "billing already exists, and was not changed.\n")
    assert cleanup(node, "billing") == (None, True)


def test_a_queue_that_is_named_after_its_recipient_has_the_default(node: Node) -> None:
    queue(node, "create", "a", "--to=a", "--match=kind=paid")
    apply_file(node, {"queues": {"b": {"recipient": "b"}, "c": {"recipients": ["c"]}, "d": {"sender": "shop"}}})
    Tandem(node.url).queue("e").create(recipients=["e"])
    assert [cleanup(node, name) for name in "abcde"] == [("1d", True)] * 5


def test_python_asks_for_the_cleanup_only_of_a_new_queue(node: Node) -> None:
    node.call("PUT", "/retention", {"maxAge": "90d"})
    billing = Tandem(node.url).queue("billing")
    with pytest.raises(ValueError, match=r'remove_handled="90d" if others read them'):
        billing.create(recipient_prefix="parcel.")
    assert billing.create(recipient_prefix="parcel.", remove_handled="90d")
    assert not billing.create(recipient_prefix="parcel.")
    assert cleanup(node, "billing") == ("90d", True)


@pytest.mark.parametrize(("age", "keep"), [("90d", True), (None, True), (None, False)])
def test_a_file_needs_the_cleanup_only_of_a_new_queue(node: Node, age: str | None, keep: bool) -> None:
    billing = {"recipientPrefix": "parcel."}
    status, errors = attempt_file(node, {"queues": {"billing": billing}, "retention": {"maxAge": "90d"}})
    assert status == 1 and "removeHandled: 90d " in errors and names(node) == []
    apply_file(node, {"queues": {"billing": billing | {"removeHandled": age, "keep": keep}}})
    assert apply_file(node, {"queues": {"billing": billing}}) == "No changes."
    apply_file(node, {"queues": {"billing": billing | {"attempts": 3}}})
    assert cleanup(node, "billing") == (age, keep)
    exported = json.loads(node.sandbox.run(TANDEM, "export", "--json", f"--url={node.url}"))
    assert exported["queues"]["billing"]["removeHandled"] == age


def test_the_policy_names_the_queues_whose_cleanup_has_another_age(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2)
    primary = find_primary(nodes)
    [backup] = [node for node in nodes if node is not primary]
    ages = {"billing": "1d", "audit": "90d", "ruled": "1h", "plain": None, "legal": "365d", "removed": "1d"}
    for name, age in (ages | {f"jobs{number:02}": "1h" for number in range(21)}).items():
        primary.call("PUT", f"/consumers/{name}", {"recipientPrefix": f"{name}.", "removeHandled": age})
    primary.call("DELETE", "/consumers/removed")
    primary.call("PATCH", "/consumers/jobs00", {"removeHandled": None})
    primary.call("PUT", "/retention/rules/ruled", {"recipientPrefix": "rule", "maxAge": "1d"})
    primary.call("PUT", "/retention/rules/part", {"recipient": "billing.eu", "maxAge": "1d"})
    jobs = ", ".join(f"jobs{number:02} (1h)" for number in range(1, 20))
    expected = [
        "messages are retained for 90d",
        f"these queues remove handled messages sooner: billing (1d), {jobs} and 1 more",
        "these queues keep handled messages longer: legal (365d)",
    ]
    for node, arguments in (backup, ["set", "--max-age=90d"]), (primary, ["show"]):
        assert sandbox.run(TANDEM, "retention", *arguments, f"--url={node.url}").splitlines()[:3] == expected


@pytest.mark.parametrize(("limit", "is_advised"), [({"maxAge": "90d"}, False), ({"maxMessages": 1000}, True)])
def test_until_handled_is_not_advised_for_a_history(node: Node, limit: JSON, is_advised: bool) -> None:
    status, errors = attempt_file(node, {"queues": {"parcel": {}}, "rules": {"log": {"recipient": "parcel"} | limit}})
    assert (status, "untilHandled" in errors) == (0, is_advised)


@pytest.mark.parametrize("has_rule", [True, False])
def test_turning_on_until_handled_counts_what_it_removes(node: Node, has_rule: bool) -> None:
    queues = {"billing": {"recipientPrefix": "parcel.", "removeHandled": "90d"}}
    rule = {"recipientPrefix": "parcel.", "maxAge": "90d"}
    apply_file(node, {"queues": queues, "rules": {"log": rule} if has_rule else {}})
    handled = send(node, "parcel.1", 5)
    assert work(node, "billing") == handled
    unhandled = send(node, "parcel.1")
    setup = {"queues": queues, "rules": {"log": rule | {"untilHandled": True}}}
    status, errors = attempt_file(node, setup)
    assert status == 1 and "could then delete 5 messages to parcel.1" in errors
    assert stored(node, "parcel.1") == handled + unhandled
    apply_file(node, setup, "--force")
    setup["rules"] = {"log": rule | {"untilHandled": True, "maxAge": "91d"}}
    assert attempt_file(node, setup) == (0, "")


def fail_in_billing(node: Node, **shipping: object) -> None:
    """Billing moves a placed and a paid order to its dead letters."""
    orders = {"recipient": "orders"}
    apply(node, {"billing": orders | {"deadTo": "failed"}, "shipping": orders | shipping})
    for kind in "placed", "paid":
        send(node, "orders", 1, group=kind, attributes={"kind": kind})
    work(node, "shipping")
    work(node, "billing", "nack", dead=True)
    node.wait_for(2, "failed")


def test_a_redrive_that_another_queue_would_run_is_refused_as_a_whole(node: Node) -> None:
    fail_in_billing(node, match={"kind": ["paid"]})
    copies = stored(node, "failed")
    for ids in copies[:0], copies:
        status, errors = attempt(node, "queue", "redrive", "billing", "--moved", *map(str, ids))
        assert status == 1 and "the queue shipping" in errors and "run a worker on failed" in errors
    command = [TANDEM, "queue", "redrive", "billing", "--moved", f"--url={node.url}"]
    assert node.sandbox.attempt(*command, env={"TANDEM_TO_ALL": "true"})[0] == 1
    assert stored(node, "failed") == copies
    assert queue(node, "redrive", "billing", "--moved", "--group=placed") == "1"
    assert work(node, "shipping") == []
    assert queue(node, "redrive", "billing", "--moved", "--to-all") == "1"
    assert (len(work(node, "billing")), len(work(node, "shipping"))) == (2, 1)


def test_a_discard_is_never_refused(node: Node) -> None:
    fail_in_billing(node)
    assert node.request("POST", "/consumers/billing/redrive", json={"toAll": True}).json()["field"] == "toAll"
    assert queue(node, "redrive", "billing", "--moved", "--discard") == "2"


def test_neither_an_observer_nor_a_successor_stops_a_redrive(node: Node) -> None:
    apply(node, {"old": {"recipient": "x", "deadTo": "failed"}})
    send(node, "x")
    work(node, "old", "nack", dead=True)
    node.wait_for(2, "failed")
    send(node, "x", 1)
    apply(node, {"new": {"recipient": "x", "deadTo": "failed"}}, "--prune")
    node.call("PUT", "/consumers/debug", {})
    assert queue(node, "redrive", "old", "--moved") == "2"
    assert len(work(node, "new")) == 2


WORKER = """
import sys
from tandem_client import Tandem
billing = Tandem(sys.argv[1]).queue("billing")
billing.create(recipient_prefix="parcel.")
billing.work(lambda job: print(job.id), until_empty=True)
"""
UNCHANGED: JSON = {
    "queues": {"billing": {"recipientPrefix": "parcel."}, "mailer": {"recipient": "mail"}, "sms": {}},
    "retention": {"maxAge": "90d"},
}


def test_a_file_and_workers_of_the_last_release_change_nothing_in_a_rolling_upgrade(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3, program=RELEASED)
    first = UNCHANGED | {"queues": job_queues(UNCHANGED["queues"])}
    apply_file(nodes[0], first, program=RELEASED)
    before = sandbox.run(RELEASED, "export", f"--url={nodes[0].url}")
    for node in nodes:
        node.program = TANDEM
        node.stop_and_restart()
        primary = find_primary(nodes)
        for program in RELEASED, TANDEM:
            assert apply_file(node, UNCHANGED, "--prune", program=program) == "No changes."
            sandbox.run(program, "queue", "create", "mailer", "--to=mail", f"--url={node.url}")
        events = send(primary, "parcel.1")
        worker = sandbox.start("python", "-c", WORKER, node.url, stdout=PIPE)
        assert list(map(int, worker.communicate(timeout=TIMEOUT)[0].split())) == events
        assert sandbox.run(TANDEM, "export", f"--url={node.url}") == before
