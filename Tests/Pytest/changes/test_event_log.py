"""Follows the guide to an event log in docs/use/patterns.md, on a secured cluster whose clocks then move ahead."""

import contextlib
import json
import os
import sqlite3
from subprocess import PIPE

from clocks import TravellingNode
from harness import TANDEM, TIMEOUT, Sandbox, find_primary, kill, recipe, wait_for_http
from secured import Secret
from test_changes import JSON, send, work
from test_defaults import compact

GUIDE = "An event log for several services"


class Services:
    """The operator and the services of the guide."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        secret = Secret(sandbox)
        self.nodes = secret.cluster(tuning=("--segment-size=1MiB", "--election-timeout=1s"), node_type=TravellingNode)
        (sandbox.directory / "tandem").symlink_to(TANDEM)
        sandbox.write("handle.sh", '#!/bin/sh\necho "$(cat)"\n').chmod(0o755)
        self.environment = {
            "PATH": f"{sandbox.directory}:{os.environ['PATH']}",
            "TANDEM_URL": ",".join(node.url for node in self.nodes),
            "TANDEM_CA": secret.ca,
        }
        self.operator = {"TANDEM_TOKEN": secret.admin}

    def run(self, *command: str, env: dict[str, str] | None = None) -> str:
        process = self.sandbox.start(*command, env=self.environment | (env or {}), stdout=PIPE)
        output = process.communicate(timeout=TIMEOUT)[0]
        assert process.returncode == 0, output
        return str(output)

    def step(self, index: int, replacements: dict[str, str] | None = None, env: dict[str, str] | None = None) -> str:
        return self.run("sh", "-ec", recipe(GUIDE, replacements or {}, index, name="patterns"), env=env)

    def upload(self) -> list[int]:
        return [event["id"] for event in json.loads(self.step(2, {"127.0.0.1:12345": self.nodes[0].address}))]

    def bill(self) -> list[tuple[int, str]]:
        program = recipe(GUIDE, {"work(bill)": "work(bill, until_empty=True)"}, 4, name="patterns")
        self.run("python", "-c", program, env={"TANDEM_TOKEN_FILE": "billing.token"})
        with contextlib.closing(sqlite3.connect(self.sandbox.directory / "billing.db")) as db:
            return db.execute("SELECT * FROM charges").fetchall()

    def is_allowed(self, service: str, method: str, path: str, body: JSON | None) -> bool:
        token = (self.sandbox.directory / f"{service}.token").read_text().strip()
        response = self.nodes[0].request(method, path, json=body, auth=("", token))
        assert response.ok or response.status_code in (403, 404), response.text
        return bool(response.ok)

    def move_a_week_ahead(self) -> None:
        """A running node does not delete by a clock that has jumped, so the cluster stops for the week."""
        for node in self.nodes:
            kill(node.process)
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            wait_for_http(f"http://{node.address}/readyz")


def test_the_history_outlasts_its_readers_and_each_token_does_only_its_job(sandbox: Sandbox) -> None:
    services = Services(sandbox)
    assert "sooner" not in services.step(0, env=services.operator)
    services.step(1)
    events = services.upload()
    assert len(events) == 2 and services.upload() == events
    assert services.step(3, {"work sms": "work sms --until-empty"}).splitlines() == ["left", "delivered"]
    assert services.bill() == [(events[1], "parcel.4")]

    # The cleanup of an ordinary queue shows that the week has had its effect.
    services.run("tandem", "queue", "create", "jobs", env=services.operator)
    jobs = send(services.nodes[0], "jobs")
    assert work(services.nodes[0], "jobs") == jobs
    services.move_a_week_ahead()
    primary = find_primary(services.nodes)
    compact(primary, jobs[-1])

    services.step(5, env=services.operator)
    assert work(primary, "analytics") == events
    assert primary.get("/consumers/billing").json()["unread"] == 1
    assert services.bill() == [(events[1], "parcel.4")]

    calls: list[tuple[str | None, str, str, JSON | None]] = [
        ("depot", "POST", "/messages", {"sender": "depot", "recipient": "parcel.1", "content": "scanned"}),
        ("billing", "POST", "/consumers/billing/lease", {}),
        ("sms", "POST", "/consumers/sms/lease", {}),
        (None, "POST", "/messages", {"sender": "depot", "recipient": "jobs", "content": ""}),
        (None, "GET", "/messages?recipientPrefix=parcel.", None),
        (None, "DELETE", f"/messages/{events[1]}", None),
        (None, "POST", "/consumers/billing/ack", {"through": events[1]}),
        (None, "POST", "/consumers/billing/seek", {"after": "latest"}),
        (None, "DELETE", "/consumers/billing", None),
    ]
    for owner, method, path, body in calls:
        allowed = [name for name in ("depot", "billing", "sms") if services.is_allowed(name, method, path, body)]
        assert allowed == ([owner] if owner else []), (method, path)
    for node in services.nodes:
        stored = [event["id"] for event in node.pages("/messages?recipientPrefix=parcel.", "messages")]
        assert stored[:-1] == events
