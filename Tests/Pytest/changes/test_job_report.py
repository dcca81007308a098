"""What `tandem queue job` prints about a job's failures."""

import json
import re

from harness import Node
from test_changes import JSON, queue, send
from test_removed import create
from test_seek import finish


def take(node: Node, worker: str) -> JSON:
    response = node.request("POST", "/consumers/jobs/lease?wait=10s", json={}, headers={"Tandem-Worker": worker})
    [delivery] = response.json()["deliveries"]
    return dict(delivery)


def test_an_earlier_failure_is_labelled_and_a_death_is_dated(node: Node) -> None:
    def rows() -> dict[str, str]:
        return dict(re.findall(r"^(\S.*?)  +(.*)$", queue(node, "job", "jobs", str(id)), re.MULTILINE))

    create(node, "jobs", recipient="jobs", backoff=[], lease="1h")
    [id] = send(node, "jobs", 1)
    finish(node, take(node, "first"), "nack", reason="disk full", detail="line 7")
    assert (rows()["reason"], rows()["worker"]) == ("disk full", "first")

    delivery = take(node, "second")
    running = rows()
    assert (running.get("earlier reason"), running["worker"]) == ("disk full", "second")
    assert not running.keys() & {"reason", "died"}
    assert "\nearlier detail\n  line 7" in queue(node, "job", "jobs", str(id))
    assert "attempt 2, earlier reason: disk full" in queue(node, "jobs", "jobs")

    finish(node, delivery, "nack", reason="gave up", dead=True)
    died = node.get(f"/consumers/jobs/messages/{id}").json()["deadSince"]
    assert (rows()["reason"], rows()["died"]) == ("gave up", died)
    assert json.loads(queue(node, "job", "jobs", str(id), "--json"))["deadSince"] == died
