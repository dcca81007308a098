"""Overloads three nodes with stalled readers and large writes, and checks that the guarantees hold.

Needs an optimized build: overload.py PATH_TO_TANDEM
"""

import argparse
import collections
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import resource
import socket
import subprocess
import sys
import tempfile
import time
from typing import Any

CONTENT = "x" * (1 << 20)
BATCH_SIZE = 5


def call(port: int, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read()


def get(port: int, path: str) -> Any:
    """Retries while the node works through the reads of the stalled clients."""
    for _ in range(12):
        status, body = call(port, path)
        if status == 200:
            return json.loads(body)
    sys.exit(f"GET {path}: {status} {body!r}")


def is_ready(port: int) -> bool:
    try:
        return call(port, "/readyz")[0] == 200
    except ConnectionRefusedError:
        return False


def send_batch(port: int, sender: str) -> int:
    message = f'{{"sender":"{sender}","recipient":"all","content":"{CONTENT}"}}'
    return call(port, "/messages", f"[{','.join([message] * BATCH_SIZE)}]".encode())[0]


def stalled_reader(port: int, path: str) -> socket.socket:
    reader = socket.socket()
    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    reader.connect(("127.0.0.1", port))
    reader.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    return reader


def start_cluster(stack: contextlib.ExitStack, tandem: str, flags: list[str]) -> dict[int, int]:
    """Returns the process id for each port."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    with contextlib.ExitStack() as sockets:
        ports = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(3)]
    command = [tandem, "serve", "--log-level=warning", *flags]
    command += [f"--voter=n{port}=http://127.0.0.1:{port}" for port in ports]
    processes = {}
    for port in ports:
        own = [f"--id=n{port}", f"--listen=127.0.0.1:{port}", f"--data={directory}/{port}"]
        process = stack.enter_context(subprocess.Popen(command + own, stdout=subprocess.DEVNULL))
        stack.callback(process.kill)
        processes[port] = process.pid
    deadline = time.monotonic() + 30
    while not all(map(is_ready, ports)):
        if time.monotonic() > deadline:
            sys.exit("The cluster did not become ready.")
        time.sleep(0.05)
    return processes


def stored_by_sender(port: int) -> collections.Counter[str]:
    stored: collections.Counter[str] = collections.Counter()
    page: Any = {"next": "/messages", "more": True}
    while page["more"]:
        page = get(port, page["next"])
        stored.update(message["sender"] for message in page["messages"] if message["content"] == CONTENT)
    return stored


def peak_megabytes(pid: int) -> int:
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) * 1024 // 1_000_000


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tandem")
    parser.add_argument("--max-memory", default="128MiB")
    parser.add_argument("--resident-max", type=int, default=300, help="in MB")
    parser.add_argument("--read", default="/messages?follow=true", help="what the stalled readers request")
    parser.add_argument("--spread", action="store_true", help="use all nodes instead of the primary alone")
    options = parser.parse_args()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with contextlib.ExitStack() as stack:
        processes = start_cluster(stack, options.tandem, [f"--max-memory={options.max_memory}"])
        ports = list(processes)
        targets = [port for port in ports if options.spread or b"tandem_primary 1" in call(port, "/metrics")[1]]
        term = get(ports[0], "/status")["term"]
        statuses = {f"first-{number}": send_batch(ports[0], f"first-{number}") for number in range(4)}
        unready = 0
        with contextlib.ExitStack() as readers, concurrent.futures.ThreadPoolExecutor(50) as pool:
            for number in range(1000):
                readers.enter_context(stalled_reader(targets[number % len(targets)], options.read))
            writes = {f"w{n}": pool.submit(send_batch, targets[n % len(targets)], f"w{n}") for n in range(150)}
            while concurrent.futures.wait(writes.values(), timeout=0.1).not_done:
                unready += sum(not is_ready(port) for port in ports)
            statuses |= {sender: write.result() for sender, write in writes.items()}
        allowed = {201: [BATCH_SIZE], 503: [0], 504: [0, BATCH_SIZE]}
        stored = stored_by_sender(next((port for port in ports if port not in targets), ports[0]))
        wrong = [sender for sender, status in statuses.items() if stored[sender] not in allowed.get(status, [])]
        elections = max(get(port, "/status")["term"] for port in ports) - term
        peaks = [peak_megabytes(pid) for pid in processes.values()]
    counts = collections.Counter(statuses.values())
    print(f"responses: {dict(counts)}; batches that contradict their response: {wrong}")
    print(f"peak resident MB: {peaks}; elections: {elections}; failed readiness checks: {unready}")
    return not (wrong or elections or unready) and counts[201] > 4 and max(peaks) < options.resident_max


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
