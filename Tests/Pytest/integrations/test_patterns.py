"""The recipes of docs/use/patterns.md. changes/test_event_log.py runs the event log."""

import datetime
import json
import os
import sqlite3
import zoneinfo
from subprocess import PIPE
from typing import Any

import pytest
from harness import ROOT, TANDEM, TIMEOUT, Node, recipe, wait_until
from tandem_client import Tandem


class Shell:
    """Runs the page's commands against one node."""

    def __init__(self, sandbox, node):
        self.sandbox = sandbox
        (sandbox.directory / "tandem").symlink_to(TANDEM)
        (sandbox.directory / "deploy").symlink_to(ROOT / "deploy")
        self.environment = {"TANDEM_URL": node.url, "PATH": f"{sandbox.directory}:{os.environ['PATH']}"}

    def start(self, heading, index, replacements=None):
        script = recipe(heading, replacements or {}, index, name="patterns")
        return self.sandbox.start("sh", "-ec", script, env=self.environment, stdout=PIPE)

    def run(self, *arguments):
        process = self.start(*arguments)
        output = process.communicate(timeout=TIMEOUT)[0]
        assert process.returncode == 0, output
        return output

    def set_handler(self, script):
        self.sandbox.write("handle.sh", f"#!/bin/sh\n{script}\n").chmod(0o755)


@pytest.fixture
def shell(sandbox, node):
    return Shell(sandbox, node)


def test_failing_job_delays_only_its_customer(shell):
    shell.run("Order per customer", 0)
    # Alice's first job fails once, and then can't end before both of Bob's have run.
    shell.set_handler("""
        job="$TANDEM_MESSAGE_GROUP $(cat)"
        if [ "$job" = "alice open" ]; then
            [ "$TANDEM_MESSAGE_ATTEMPT" = 2 ] || exit 1
            until [ -e "bob charge" ]; do sleep 0.05; done
        fi
        echo "$job"
        touch "$job"
    """)
    output = shell.run("Order per customer", 1, {"--jobs": "--until-empty --jobs"})
    assert output.splitlines() == ["bob open", "bob charge", "alice open", "alice charge"]


def test_outbox_enqueues_once_although_its_relay_fails_before_the_delete(node: Node) -> None:
    page: dict[str, Any] = {}
    exec(recipe("A database outbox", {}, 1, name="patterns"), page)
    db = sqlite3.connect(":memory:")
    db.executescript(recipe("A database outbox", {}, name="patterns"))
    db.execute("CREATE TRIGGER crash BEFORE DELETE ON outbox BEGIN SELECT RAISE(ABORT, 'crash'); END")
    with pytest.raises(sqlite3.IntegrityError):
        page["relay"](db, Tandem(node.url))
    assert node.contents("invoices") == ['{"order":17}']

    db.execute("DROP TRIGGER crash")
    db.execute("INSERT INTO outbox (key, recipient, job) VALUES ('shop-order-18', 'invoices', '18')")
    page["relay"](db, Tandem(node.url))
    assert node.contents("invoices") == ['{"order":17}', "18"]
    assert db.execute("SELECT * FROM outbox").fetchall() == []


def test_request_gets_one_reply_even_if_its_job_runs_twice(shell, node):
    shell.start("Request and reply", 0)
    for _ in range(2):
        [reply] = json.loads(shell.run("Request and reply", 1, {"127.0.0.1:12345": node.address}))["messages"]
        assert reply["content"] == "HELLO"
    node.call("POST", "/consumers/shout/seek", {"after": 0})
    handled = {"unread": 0, "leased": 0, "waiting": 0, "dead": 0}
    wait_until("the jobs to run again", lambda: handled.items() <= node.get("/consumers/shout").json().items())
    replies = node.get("/messages?recipientPrefix=alice.replies.").json()["messages"]
    assert [reply["content"] for reply in replies] == ["HELLO", "HELLO"]


def test_nightly_job_is_planned_in_local_time_and_reaches_a_worker(shell, node):
    shell.run("A nightly job", 0)
    planned = datetime.datetime.fromisoformat(node.get("/recurring/nightly-report").json()["next"][0])
    # Once a year, daylight saving skips 02:30.
    assert f"{planned.astimezone(zoneinfo.ZoneInfo('Europe/Berlin')):%H:%M}" in ("02:30", "03:00")

    shell.run("A nightly job", 0, {"--cron '30 2 * * *' --time-zone Europe/Berlin": "--every 1s"})
    shell.set_handler('echo "$(cat) $TANDEM_MESSAGE_DUE"')
    first = shell.start("A nightly job", 1).stdout.readline()
    assert first.split() == ["sales", next(node.messages("reports"))["recurring"]["due"]]


def test_example_worker_handles_its_job(shell):
    worker = shell.start("A worker in your language", 0)
    assert next(line for line in worker.stdout if line.startswith("handled")).endswith(", attempt 1\n")
