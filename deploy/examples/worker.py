#!/usr/bin/env python3
"""A queue worker that needs only the standard library:

worker.py CONSUMER [BATCH]   leases up to BATCH jobs at a time (default 1), until SIGTERM or Ctrl-C

Replace `handle` with your own code. TANDEM_URL is a comma-separated list of node URLs. A secured cluster needs https
URLs, TANDEM_TOKEN and TANDEM_CA.
"""

import http.client
import itertools
import json
import os
import signal
import ssl
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

JSON = dict[str, Any]

NODES: list[str] = os.environ.get("TANDEM_URL", "http://127.0.0.1:12345,http://127.0.0.1:12346").split(",")
TOKEN: str = os.environ.get("TANDEM_TOKEN", "").strip()
# A short lease that is extended: the jobs of a crashed worker return soon, and a job may still take hours.
LEASE_SECONDS: int = 10
WAIT_SECONDS: int = 3


def handle(delivery: JSON) -> None:
    """Sleeps for as many seconds as the message says. It can run twice for a message; raise to retry later."""
    message = delivery["message"]
    time.sleep(float(message["content"]))
    print(f"handled {message['id']}, attempt {delivery['attempt']}", flush=True)


class Rejected(Exception):
    """The cluster rejected a request, so repeating it would not help."""

    def __init__(self, problem: JSON) -> None:
        super().__init__(problem.get("detail", problem))
        self.problem = problem


class Queue:
    """A consumer on whichever node responds."""

    def __init__(self, consumer: str) -> None:
        self.path = "/consumers/" + urllib.parse.quote(consumer, safe="")
        self.connections = itertools.cycle([self.connect(node) for node in NODES])
        self.connection = next(self.connections)

    @staticmethod
    def connect(node: str) -> http.client.HTTPConnection:
        url = urllib.parse.urlsplit(node)
        if url.scheme != "https":
            return http.client.HTTPConnection(url.netloc, timeout=WAIT_SECONDS + 2)
        context = ssl.create_default_context(cafile=os.environ.get("TANDEM_CA"))
        return http.client.HTTPSConnection(url.netloc, timeout=WAIT_SECONDS + 2, context=context)

    def post(self, action: str, body: JSON) -> JSON:
        """Tries the nodes in turn until one decides. Every request of a worker is safe to repeat."""
        headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {TOKEN}"} if TOKEN else {})
        failures = 0
        while True:
            try:
                self.connection.request("POST", f"{self.path}/{action}", json.dumps(body).encode(), headers)
                response = self.connection.getresponse()
                text = response.read()
                if response.status < 300:
                    return dict(json.loads(text or "{}"))
                if 400 <= response.status < 500 and response.status not in (408, 421, 429):
                    raise Rejected(json.loads(text))
                reason = f"status {response.status}"
            except ssl.SSLCertVerificationError as error:
                raise Rejected({"detail": f"Set TANDEM_CA to the cluster's CA file. {error}"}) from error
            except (OSError, http.client.HTTPException, json.JSONDecodeError) as error:
                reason = repr(error)
            self.connection.close()
            self.connection = next(self.connections)
            failures += 1
            if failures % len(NODES) == 0:
                print(f"No node is available; retrying: {reason}", file=sys.stderr)
                time.sleep(1)

    def update(self, action: str, leases: list[str], fields: JSON) -> JSON:
        """Acks, nacks or extends leases. Removes the lost ones from the list, because they fail the whole request."""
        while leases:
            try:
                return self.post(action, {"leases": leases} | fields)
            except Rejected as error:
                if error.problem.get("field") == "next":  # Version 0.2.0 can't lease in an ack.
                    fields = {}
                elif lost := error.problem.get("leases"):
                    print(f"Lost the leases {lost}; their jobs may run again", file=sys.stderr)
                    leases[:] = [lease for lease in leases if lease not in lost]
                else:
                    raise
        return {}


def run_jobs(queue: Queue, deliveries: list[JSON], handler: Callable[[JSON], None]) -> list[str]:
    """Extends the leases while the jobs run, and nacks the failed ones. Returns the leases to acknowledge."""
    held = [delivery["lease"] for delivery in deliveries]
    failures: dict[str, str] = {}
    finished = threading.Event()

    def extend() -> None:
        while not finished.wait(LEASE_SECONDS / 3):
            queue.update("extend", held, {"for": f"{LEASE_SECONDS}s"})

    extender = threading.Thread(target=extend, daemon=True)
    extender.start()
    for delivery in deliveries:
        try:
            if delivery["lease"] in held:
                handler(delivery)
        except Exception as error:
            failures[delivery["lease"]] = repr(error)[:200]
    finished.set()
    extender.join()
    for lease, reason in failures.items():
        queue.update("nack", [lease], {"reason": reason})
    return [lease for lease in held if lease not in failures]


def work(consumer: str, batch: int, handler: Callable[[JSON], None]) -> None:
    queue = Queue(consumer)
    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    request = {"max": batch, "for": f"{LEASE_SECONDS}s"}
    while not stopping.is_set():
        deliveries = queue.post(f"lease?wait={WAIT_SECONDS}s", request)["deliveries"]
        while deliveries:
            handled = run_jobs(queue, deliveries, handler)
            # One request acknowledges these jobs and leases the next ones.
            fields = {} if stopping.is_set() else {"next": request}
            deliveries = queue.update("ack", handled, fields).get("deliveries")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3) or not all(word.isdecimal() for word in sys.argv[2:]):
        sys.exit(__doc__)
    try:
        work(sys.argv[1], int(sys.argv[2]) if sys.argv[2:] else 1, handle)
    except Rejected as rejection:
        sys.exit(f"The cluster rejected the worker: {rejection}")
