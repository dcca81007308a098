"""A replay and a new filter that arrive together act as if one had followed the other."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import Node
from test_changes import JSON, send, work
from test_removed import create

ROUNDS = 10
NARROWER: JSON = {"match": {"kind": ["x"]}}


def narrow(node: Node, path: str, route: str) -> int:
    if route == "changes":
        changes = [{"method": "PATCH", "path": path, "body": NARROWER}]
        return int(node.request("POST", "/changes", json={"changes": changes}).status_code)
    return int(node.request("PATCH", path + ("?skip=true" if route == "skip" else ""), json=NARROWER).status_code)


def replay(node: Node, path: str) -> int:
    return int(node.request("POST", f"{path}/seek", json={"after": 0, "skip": False}).status_code)


@pytest.mark.parametrize("route", ["patch", "skip", "changes"])
def test_a_dead_letter_stays_or_is_counted(node: Node, route: str) -> None:
    with ThreadPoolExecutor(2) as pool:
        for number in range(ROUNDS):
            name = f"jobs-{number}"
            path = f"/consumers/{name}"
            create(node, name, recipient=name, removeHandled="1d")
            assert send(node, name, 1, attributes={"kind": "z"}) == work(node, name, "nack", dead=True)
            requests = [pool.submit(narrow, node, path, route), pool.submit(replay, node, path)]
            statuses = tuple(request.result() for request in requests)
            report = node.get(path).json()
            if_replay_is_first = ((422, 204), 0, 1, 0) if route == "patch" else ((200, 204), 0, 0, 1)
            # After POST /changes, the messages that the queue has passed keep their filter.
            if_filter_is_first = ((200, 204), 0, 1, 0) if route == "changes" else ((200, 422), 1, 0, 0)
            result = (statuses, report["dead"], report["unread"], report["totals"]["skipped"])
            assert result in (if_replay_is_first, if_filter_is_first)
