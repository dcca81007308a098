"""Cancelling a delayed job, whose outcome the node forgets at its next compaction."""

import pytest
from callers import PROGRAMS, Result, call
from harness import Node, Sandbox, wait_until
from proxy import Connection, Proxy


def read_outcome(node: Node, job: int) -> str:
    return str(node.get(f"/consumers/jobs/messages/{job}").json()["outcome"])


def compact(node: Node, job: int) -> None:
    """Stores and deletes large messages until the node has forgotten how the job ended."""

    def is_forgotten() -> bool:
        filler = node.call("POST", "/messages?sender=shop&recipient=filler", "x" * 500_000).json()["id"]
        node.call("DELETE", f"/messages/{filler}")
        return read_outcome(node, job) == "unknown"

    wait_until("a compaction", is_forgotten)


@pytest.mark.parametrize("library", PROGRAMS)
def test_cancel_returns_true_if_a_compaction_follows_its_deletion(sandbox: Sandbox, library: str) -> None:
    [node] = sandbox.cluster(1, "--segment-size=1MiB")
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": True})
    job = node.call("POST", "/messages?sender=shop&recipient=jobs&deliver=1h", "job").json()["scheduled"]

    def delete_and_compact(request: Connection) -> tuple[int, dict[str, str], bytes] | None:
        if request.command != "DELETE":
            return None
        status = node.request("DELETE", request.path).status_code
        compact(node, job)
        return status, {}, b""

    proxy = sandbox.enter_context(Proxy(node.url))
    proxy.intercept = delete_and_compact
    results = [call(sandbox, library, "cancel", proxy.url, "jobs", JOB=str(job)) for _ in range(2)]
    assert results == [Result("ok", "true\n"), Result("ok", "false\n")]
    assert read_outcome(node, job) == "unknown"
