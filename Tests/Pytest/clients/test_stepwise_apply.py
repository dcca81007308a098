"""`tandem apply` makes one request for each change if the cluster refuses the size of the atomic list."""

import json

import pytest
from harness import TANDEM, Sandbox
from proxy import Connection, Proxy

TOO_LARGE = {"type": "about:blank", "title": "The body is too large", "status": 413}


@pytest.mark.parametrize(
    ("queues", "options", "skipped"),
    [(["jobs"], [], 0), (["jobs"], ["--force"], 1), (["jobs", "sms"], [], 1)],
    ids=["refused", "forced", "split"],
)
def test_it_skips_jobs_only_if_it_is_forced_or_a_new_queue_gets_them(
    sandbox: Sandbox, queues: list[str], options: list[str], skipped: int
) -> None:
    (node,) = sandbox.cluster(1)
    node.call("PUT", "/consumers/jobs", {"recipients": ["jobs", "sms"], "removeHandled": "1d"})
    node.call("POST", "/messages", {"sender": "shop", "recipient": "sms", "content": "job"})
    file = sandbox.write("tandem.json", json.dumps({"version": 2, "queues": {name: {} for name in queues}}))

    def refuse_atomic_list(request: Connection) -> tuple[int, dict[str, str], bytes] | None:
        if b'"atomic":true' not in request.server.requests[-1][1]:
            return None
        return 413, {"Content-Type": "application/problem+json"}, json.dumps(TOO_LARGE).encode()

    with Proxy(node.url) as proxy:
        proxy.intercept = refuse_atomic_list
        status, errors = sandbox.attempt(TANDEM, "apply", "-f", file, *options, f"--url={proxy.url}")
        assert status == (0 if skipped else 1), errors
        assert "/changes" not in [path for path, _ in proxy.requests]
    assert node.get("/consumers/jobs").json()["totals"]["skipped"] == skipped
    if "sms" in queues:
        assert node.get("/consumers/sms").json()["unread"] == 1
