"""Checks of long runs of combining marks, for nodes and gateways. Comparing one as a string would take minutes."""

import json
from typing import Any
from urllib.parse import quote

import requests
from harness import TIMEOUT, Node

MARKS = "a" + "\u0301\u0323" * 200_000
# This fits into a URL, a header and the attributes of a message.
SHORT_MARKS = MARKS[:1000]
CAUSE = "more than 128 combining marks in a row"
MESSAGE = {"sender": "alice", "recipient": "marks", "content": "hello"}


def encoded(body: object) -> bytes:
    return json.dumps(body, ensure_ascii=False).encode()


def check_refusals(server: Node) -> None:
    fields: list[dict[str, Any]] = [{MARKS: 1}, {"attributes": {MARKS: "x"}}]
    fields += [{name: MARKS} for name in ("contentType", "expires", "deliver", "group")]
    settings = [{MARKS: 1}, {"labels": {MARKS: "x"}}, {"labels": {"x": MARKS}}, {"match": {MARKS: "x"}}]
    calls: list[tuple[str, str, dict[str, Any]]] = [
        *(("POST", "/messages", {"data": encoded(MESSAGE | field)}) for field in fields),
        *(("PUT", "/consumers/marks", {"data": encoded(setting)}) for setting in settings),
        ("POST", "/messages", {"json": [MESSAGE | {MARKS: 1}]}),
        ("POST", "/messages", {"data": encoded({MARKS: 1}), "headers": {"Content-Type": "application/x-ndjson"}}),
        ("POST", "/messages", {"data": {MARKS: "x"}}),
        ("POST", "/messages", {"data": MESSAGE | {"contentType": MARKS}}),
        ("POST", "/messages", {"files": {SHORT_MARKS: (None, "x")}}),
        ("GET", f"/messages?{quote(SHORT_MARKS)}=1", {}),
        ("GET", f"/messages?order={quote(SHORT_MARKS)}", {}),
        ("GET", f"/{quote(SHORT_MARKS)}", {}),
    ]
    for number, (method, path, options) in enumerate(calls):
        response = server.request(method, path, **options)
        assert response.status_code in (400, 422) and CAUSE in response.json()["detail"], (number, response.text)
    # The first request of a connection is checked by other code than the later ones.
    for earlier in (0, 1):
        with requests.Session() as session:
            for _ in range(earlier):
                session.get(f"{server.url}/livez", timeout=TIMEOUT)
            response = session.get(f"{server.url}/messages", headers={"Accept": SHORT_MARKS.encode()}, timeout=TIMEOUT)
            assert response.status_code == 400 and CAUSE in response.text, response.text


def check_contents_and_errors(server: Node) -> None:
    server.call("PUT", "/consumers/marks", {"recipient": "marks"})
    message = MESSAGE | {"content": MARKS, "attributes": {"subject": SHORT_MARKS}}
    sends: list[dict[str, Any]] = [
        {"data": encoded(message)},
        {"data": encoded(message), "headers": {"Content-Type": "application/x-ndjson"}},
        {"data": MESSAGE | {"content": MARKS}},
        {"data": encoded(MESSAGE | {"content": {MARKS: 1}})},
    ]
    for options in sends:
        assert server.request("POST", "/messages", **options).status_code == 201
    stored = list(server.messages("marks"))
    assert [item["content"] for item in stored] == [MARKS] * 3 + [f'{{"{MARKS}":1}}']
    assert [item["attributes"]["subject"] for item in stored[:2]] == [SHORT_MARKS] * 2
    [job] = server.call("POST", "/consumers/marks/lease?wait=10s").json()["deliveries"]
    server.call("POST", "/consumers/marks/nack", {"leases": [job["lease"]], "reason": MARKS, "detail": MARKS})
