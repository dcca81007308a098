"""Compares three nodes that use plain HTTP with three that use TLS and tokens."""

import contextlib
import http.client
import json
import ssl
import statistics
import subprocess
import time

import loads
from servers import Failure, Tandem

FAILOVERS_PER_ROUND = 3
TIMEOUT = 10


class Plain(Tandem):
    label = "plain"
    token = ""

    def connect(self, url):
        return http.client.HTTPConnection(url.removeprefix("http://"), timeout=TIMEOUT)

    def call(self, connection, method, path, body=None):
        connection.request(method, path, body, {"Authorization": f"Bearer {self.token}"} if self.token else {})
        response = connection.getresponse()
        return response.status, json.load(response)

    def status(self, url):
        try:
            with contextlib.closing(self.connect(url)) as connection:
                return self.call(connection, "GET", "/status")[1]
        except ConnectionError:
            return {}

    def write(self, connection, copies):
        deadline = time.monotonic() + TIMEOUT
        while True:
            status, body = self.call(connection, "POST", f"/messages?sender=a&recipient=b&copies={copies}", b"x")
            if status == 201:
                return
            if status < 500 or time.monotonic() > deadline:
                raise Failure(f"a write failed: {body}")

    def failover(self):
        """The milliseconds from SIGKILL of the primary until a backup's client has its next write acknowledged."""
        primary = self.wait(self.find_primary)
        backup = next(url for name, url in self.urls.items() if name != primary)
        with contextlib.closing(self.connect(backup)) as connection:
            self.write(connection, copies=3)
            start = time.monotonic()
            self.processes[primary].kill()
            self.write(connection, copies=2)
            elapsed = time.monotonic() - start
        self.processes[primary].wait(TIMEOUT)
        self.launch(primary)
        self.wait(lambda: self.status(self.urls[primary]).get("leader"))
        # Measure a cluster in its steady state, not one with a node that is still starting.
        time.sleep(1)
        return elapsed * 1000


class Secured(Plain):
    label = "TLS and tokens"

    def start(self):
        self.secret = self.folder / "secret"
        command = [str(self.binary), "secret", "new", str(self.secret)]
        result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
        if result.returncode:
            raise Failure(result.stderr)
        self.token = result.stdout.strip()
        self.context = ssl.create_default_context(cafile=f"{self.secret}.ca.pem")
        self.urls = {name: url.replace("http:", "https:") for name, url in self.urls.items()}
        super().start()

    def launch(self, name, *flags):
        super().launch(name, f"--secret={self.secret}", *flags)

    def connect(self, url):
        return http.client.HTTPSConnection(url.removeprefix("https://"), timeout=TIMEOUT, context=self.context)


def comparison(seconds, rounds):
    """Yields a table. The modes alternate, so that other load on the machine affects both."""
    speeds: dict[type[Plain], list[loads.Speed]] = {Plain: [], Secured: []}
    failovers: dict[type[Plain], list[float]] = {Plain: [], Secured: []}
    for mode in [Plain, Secured] * rounds:
        with mode() as cluster:
            speeds[mode].append(loads.tandem(cluster.url, 64, seconds, token=cluster.token))
            failovers[mode] += [cluster.failover() for _ in range(FAILOVERS_PER_ROUND)]
    yield "| 3 nodes, 64 clients | messages/s | ratio | latency p50, p99 (ms) | failover p50, max (ms) |"
    yield "|---|---|---|---|---|"
    for mode, times in failovers.items():
        speed = loads.middle(speeds[mode])
        ratio = loads.spread(own.rate / plain.rate for own, plain in zip(speeds[mode], speeds[Plain], strict=True))
        yield (
            f"| {mode.label} | {speed.rate:,.0f} | {ratio} | {speed.median:.2f}, {speed.p99:.1f} "
            f"| {statistics.median(times):.0f}, {max(times):.0f} |"
        )
