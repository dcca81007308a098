"""Previews beside a million unread jobs."""

import os
import re
import statistics
import time

JOBS = int(os.environ.get("SCALE_COUNT", "1000000"))
QUEUE = {"recipient": "jobs", "removeHandled": "1d"}
REMOVE = {"method": "DELETE", "path": "/consumers/jobs"}
QUOTA = {"recipient": "jobs", "untilHandled": True, "whenFull": "refuse", "maxMessages": JOBS // 2}
# The changes, and whether they lose the jobs.
CASES = {
    "remove": ([REMOVE], True),
    "new filter": ([{"method": "PATCH", "path": "/consumers/jobs", "body": {"match": {"kind": "typo"}}}], True),
    "rename": ([{"method": "PUT", "path": "/consumers/new", "body": QUEUE}, REMOVE], False),
    "new quota": ([{"method": "PUT", "path": "/retention/rules/jobs", "body": QUOTA}], False),
    "new policy": ([{"method": "PUT", "path": "/retention", "body": {"maxAge": "7d", "maxBytes": "20GiB"}}], False),
}


def slow_turns(node):
    return int(re.findall(r"^tandem_\w*slow_turns_total\S* (\d+)", node.get("/metrics").text, re.MULTILINE)[0])


def test_preview_is_conclusive_without_reading_every_job(node, report):
    node.call("PUT", "/consumers/jobs", QUEUE)
    for _ in range(JOBS // 1000):
        node.call("POST", "/messages", [{"sender": "shop", "recipient": "jobs", "content": "." * 100}] * 1000)
    before = slow_turns(node)
    for name, (changes, loses) in CASES.items():
        times = []
        for _ in range(3):
            began = time.monotonic()
            preview = node.call("POST", "/preview?wait=30s", {"changes": changes}).json()
            times.append(time.monotonic() - began)
            if preview["isLowerBound"]:
                assert loses
                assert 0 < preview["undelivered"] <= JOBS
            else:
                assert preview["undelivered"] == (JOBS if loses else 0)
        report(f"{name}: {statistics.median(times):.2f} s, {preview['undelivered']} of {JOBS} jobs undelivered")
    report(f"slow turns: {slow_turns(node) - before}")
    assert node.get("/consumers/jobs").json()["after"] == 0
