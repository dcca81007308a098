"""An import whose batches the cluster refuses for a while."""

import json
import subprocess
import time

from harness import TANDEM, TIMEOUT, Node
from proxy import Connection, Proxy

RETRY_AFTER = 5
LIMITED = {"type": "/problems/rate-limited", "title": "Rate limited", "status": 429, "outcome": "not-accepted"}


def test_the_command_sends_batches_again_after_retry_after(node: Node) -> None:
    with Proxy(node.url) as proxy:

        def refuse_first(_: Connection) -> tuple[int, dict[str, str], bytes] | None:
            headers = {"Content-Type": "application/problem+json", "Retry-After": str(RETRY_AFTER)}
            return (429, headers, json.dumps(LIMITED).encode()) if len(sizes()) == 1 else None

        def sizes() -> list[int]:
            return [body.count(b'"content"') for path, body in proxy.requests if path.startswith("/messages")]

        proxy.intercept = refuse_first
        # The command would wait for a Retry-After that ends before its timeout.
        options = ("--from=a", "--to=b", "--idempotency-key=import", f"--timeout={RETRY_AFTER}s", f"--url={proxy.url}")
        pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
        process = node.sandbox.start(TANDEM, "send", *options, **pipes)
        process.stdin.write("1\n2\n3\n")
        process.stdin.flush()
        node.wait_for(3, "b")
        time.sleep(RETRY_AFTER)
        _, errors = process.communicate("4\n5\n6\n7\n", timeout=TIMEOUT)
        assert process.returncode == 0, errors
        assert sizes()[:2] == [3, 1] and sizes()[-1] == 4, sizes()
    assert errors.count(f"one line at a time for {RETRY_AFTER}s") == 1, errors
    assert node.contents("b") == list("1234567")
