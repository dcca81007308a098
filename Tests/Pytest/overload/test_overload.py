"""Overloads three nodes with stalled readers and large writes."""

import collections
import concurrent.futures
import contextlib
import socket

import pytest
import requests
from harness import find_primary, wait_until

CONTENT = "x" * (1 << 20)
BATCH_SIZE = 5


def send_batch(node, sender):
    message = f'{{"sender":"{sender}","recipient":"all","content":"{CONTENT}"}}'
    body = f"[{','.join([message] * BATCH_SIZE)}]".encode()
    headers = {"Content-Type": "application/json"}
    with node.request("POST", "/messages", data=body, headers=headers, stream=True) as response:
        # On a busy machine, this thread can pause for so long that the node disconnects it as a stalled reader.
        with contextlib.suppress(requests.exceptions.ChunkedEncodingError):
            assert response.content
        return response.status_code


def stalled_reader(node, path):
    reader = socket.socket()
    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    reader.connect(node.endpoint)
    reader.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    return reader


@pytest.mark.parametrize(
    ("budget", "megabytes_max", "target", "path"),
    [
        pytest.param("128MiB", 300, "primary", "/messages?follow=true", marks=pytest.mark.ci),
        ("128MiB", 300, "all", "/messages"),
        ("512MiB", 700, "primary", "/messages?follow=true"),
    ],
)
def test_guarantees_hold_under_overload(sandbox, report, budget, megabytes_max, target, path):
    nodes = sandbox.cluster(3, f"--max-memory={budget}", "--log-level=warning", tuning=())
    primary = find_primary(nodes)
    targets = nodes if target == "all" else [primary]
    term = primary.status()["term"]
    statuses = {f"first-{number}": send_batch(nodes[0], f"first-{number}") for number in range(4)}
    unready = 0
    with contextlib.ExitStack() as readers, concurrent.futures.ThreadPoolExecutor(50) as pool:
        for number in range(1000):
            readers.enter_context(stalled_reader(targets[number % len(targets)], path))
        writes = {f"w{n}": pool.submit(send_batch, targets[n % len(targets)], f"w{n}") for n in range(150)}
        while concurrent.futures.wait(writes.values(), timeout=0.1).not_done:
            unready += sum(not node.request("GET", "/readyz").ok for node in nodes)
        statuses |= {sender: write.result() for sender, write in writes.items()}
    backup = next(node for node in nodes if node is not primary)
    wait_until("the end of the stalled reads", lambda: backup.request("GET", "/messages").ok)
    stored = collections.Counter(each["sender"] for each in backup.messages("all") if each["content"] == CONTENT)
    counts, peaks = collections.Counter(statuses.values()), [node.peak_bytes() // 1_000_000 for node in nodes]
    report(f"responses: {dict(counts)}; peak resident MB: {peaks}")
    allowed = {201: [BATCH_SIZE], 503: [0], 504: [0, BATCH_SIZE]}
    assert [sender for sender, status in statuses.items() if stored[sender] not in allowed.get(status, [])] == []
    assert [node.status()["term"] for node in nodes] == [term] * 3
    assert unready == 0
    assert counts[201] > 4
    assert max(peaks) < megabytes_max
