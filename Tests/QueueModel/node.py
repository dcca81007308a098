"""A real node or cluster on loopback, and a receiver for its pushes."""

import contextlib
import http.client
import http.server
import json
import queue
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from jobs import JSON, Violation, require

sys.path.append(str(Path(__file__).resolve().parents[1] / "Support"))
from local_nodes import Failure, Processes, clean_environment, is_ready, kill, member_flags, reserve_port, terminate

TIMEOUT = 90
# Small segments make compaction run after a few messages. Long timeouts keep a slow machine from causing a 504.
FLAGS = ["--segment-size=64KiB", "--hold=50s", "--request-timeout=60s", "--log-level=warning"]
# An unplanned election would leave the outcome of a request unknown.
CLUSTER_FLAGS = ["--election-timeout=3s", "--min-copies=1"]


class Receiver(http.server.HTTPServer):
    """Responds with the status that `respond` returns for a message's ID. It records both before it responds."""

    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), PushHandler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.respond: Callable[[int], int] = lambda id: 200
        self.pushes: queue.Queue[tuple[int, int, float]] = queue.Queue()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class PushHandler(http.server.BaseHTTPRequestHandler):
    server: Receiver
    timeout = TIMEOUT

    def do_POST(self) -> None:
        id = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["id"]
        status = self.server.respond(id)
        self.server.pushes.put((id, status, time.time()))
        self.send_response_only(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Node(contextlib.ExitStack):
    """One node, or the primary of several."""

    def __init__(self, program: str, size: int, has_witness: bool) -> None:
        super().__init__()
        self.program = program
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tandem-model-")))
        self.receiver = self.enter_context(Receiver())
        self.callback(self.receiver.shutdown)
        self.addresses = {name: f"127.0.0.1:{reserve_port(self)}" for name in "abc"[:size]}
        self.witness = max(self.addresses) if has_witness else None
        self.primary = "a"
        self.connection = http.client.HTTPConnection(self.addresses["a"], timeout=TIMEOUT)
        self.processes = Processes(self.directory)
        self.callback(self.processes.kill_all)

    def start(self) -> None:
        """Starts the nodes that are not running, and connects to the primary."""
        if self.processes:
            # Another node must take over before the stopped one returns.
            self.await_primary()
        members = member_flags(self.addresses, self.witness)
        flags = [*FLAGS, f"--push-to={self.receiver.url}", *(members + CLUSTER_FLAGS if len(members) > 1 else [])]
        for name in self.addresses.keys() - self.processes.keys():
            serve = [self.program, "serve", f"--id={name}", f"--listen={self.addresses[name]}", *flags]
            self.processes.start(name, ["setpriv", "--pdeathsig", "KILL", *serve], cwd=self.directory)
        self.wait_until("every node to be ready", lambda: all(map(is_ready, self.addresses.values())))
        self.connect(self.await_primary())

    def connect(self, name: str) -> None:
        self.connection.close()
        self.connection = http.client.HTTPConnection(self.addresses[name], timeout=TIMEOUT)
        self.callback(self.connection.close)

    def wait_until(self, description: str, condition: Callable[[], object]) -> None:
        try:
            self.processes.wait_until(description, condition, TIMEOUT)
        except Failure as failure:
            raise Violation("start", f"{failure}; {self.log()}") from failure

    def await_primary(self) -> str:
        def has_primary() -> bool:
            self.primary = (self.request("GET", "/status")[1].get("leader") or {}).get("id", "")
            return self.primary in self.processes

        self.wait_until("a primary", has_primary)
        return self.primary

    def await_backup(self) -> None:
        """A degraded pair can't fail over."""
        self.wait_until("the backup to catch up", lambda: not self.request("GET", "/status")[1]["degraded"])

    def stop(self, gracefully: bool) -> None:
        """Stops the primary. If there are other nodes, one of them takes over."""
        if self.witness:
            self.await_backup()
        self.connection.close()
        if gracefully:
            require(terminate(self.processes[self.primary], TIMEOUT) == 0, "exit", self.log())
        kill(self.processes.pop(self.primary))
        if self.processes:
            self.connect(min(self.processes))

    def run(self, arguments: tuple[str, ...], text: str) -> subprocess.CompletedProcess[str]:
        """Runs a command against the last node, which need not be the primary."""
        command = [self.program, *arguments, f"--url=http://{self.addresses[max(self.addresses)]}", "--timeout=60s"]
        return subprocess.run(command, input=text, env=clean_environment(), capture_output=True, text=True, timeout=300)

    def log(self) -> str:
        return "\n".join(map(self.processes.log_tail, self.addresses))

    def request(self, method: str, path: str, body: JSON | list[JSON] | None = None, key: str = "") -> tuple[int, Any]:
        """Repeats the request after a 503, which means that nothing was stored."""
        deadline = time.monotonic() + TIMEOUT
        content = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {})
        while True:
            try:
                self.connection.request(method, path, content, headers)
                response = self.connection.getresponse()
                text = response.read()
            except (OSError, http.client.HTTPException) as error:
                raise Violation("connection", f"{method} {path}: {error!r}; {self.log()}") from error
            if response.status != 503 or time.monotonic() > deadline:
                is_json = "json" in response.getheader("Content-Type", "")
                return response.status, json.loads(text) if is_json else text.decode()
            time.sleep(0.1)
