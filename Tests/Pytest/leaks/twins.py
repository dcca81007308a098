"""Two secured nodes that get the same requests, and a form of their responses that can be compared."""

import contextlib
import http.client
import json
import re
import ssl
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote, urlencode

from harness import TIMEOUT, wait_until

# In a request, each node gets its own word in place of this one.
SECRET = "SECRET"
# Rates depend on time, and a busy machine must not cause a 504.
FLAGS = ("--rate=0", "--rate-per-issuer=0", "--streams-per-subject=0", "--request-timeout=50s", "--segment-size=16MiB")
TIMES = re.compile(
    r"""\d{4}-\d\d-\d\dT\d\d(:|%3A)\d\d(:|%3A)[\d.]+Z
    | \b[0-9a-f]{15,16}\b  # A hybrid logical clock, also in an ETag or a lease.
    | (?<=Seconds":)\s*\d+
    | (?<="rates":)\{[^}]*\}  # Counts for each five seconds of the wall clock.
    """,
    re.VERBOSE,
)
# The length follows from the body, and varies with the digits of its times.
TIMED_HEADERS = {"Date", "Content-Length"}


def lease_of(job):
    """Stands for the job's latest lease, which contains a time and so differs between the nodes."""
    return f"LEASE-{job}"


@dataclass
class Request:
    method: str
    route: str
    """The path as openapi.yaml has it."""
    arguments: dict[str, Any] = field(default_factory=dict)
    query: dict[str, Any] = field(default_factory=dict)
    body: Any = None
    headers: dict[str, str] = field(default_factory=dict)

    @property
    def target(self):
        path = self.route.format_map({name: quote(str(value), safe="") for name, value in self.arguments.items()})
        return f"{path}?{urlencode(self.query, doseq=True)}" if self.query else path

    def __str__(self):
        details = [json.dumps(part) for part in (self.headers, self.body) if part]
        return " ".join([self.method, self.target, *details])


@dataclass
class Response:
    """A response without its times and its node's address."""

    status: int
    headers: dict[str, str]
    body: str

    def __str__(self):
        return f"{self.status} {self.body!r} {self.headers}"

    def json(self):
        return json.loads(self.body)


class Twin:
    def __init__(self, sandbox, secret, name, word):
        self.sandbox = sandbox
        self.word = word
        self.node = sandbox.cluster(1, "--secret", secret.path, "--data", name, tuning=FLAGS)[0]
        self.node.use_tls(secret.ca, secret.admin)
        self.tls = ssl.create_default_context(cafile=secret.ca)
        self.leases: dict[str, str] = {}

    def connect(self):
        connection = http.client.HTTPSConnection(self.node.address, timeout=TIMEOUT, context=self.tls)
        return self.sandbox.enter_context(contextlib.closing(connection))

    def send(self, connection, request, token):
        headers = {"Authorization": f"Bearer {token}"} | request.headers
        if "access_token" in request.query:
            del headers["Authorization"]
        body = None
        if isinstance(request.body, str):
            headers["Content-Type"] = "text/plain"
            body = self.substitute(request.body)
        elif request.body is not None:
            headers["Content-Type"] = "application/json"
            body = self.substitute(json.dumps(request.body))
        connection.request(request.method, self.substitute(request.target), body, headers)

    def substitute(self, text):
        text = text.replace(SECRET, self.word)
        return re.sub(r"LEASE-(\d+)", lambda match: self.leases.get(match[1], f"{match[1]}-1"), text)

    def receive(self, connection):
        response = connection.getresponse()
        body = response.read().decode()
        for lease, job in re.findall(r'"lease":"((\d+)-[0-9a-f]+)"', body):
            self.leases[job] = lease
        return self.comparable(response, body)

    def comparable(self, response, body):
        def mask(text):
            return TIMES.sub("0", text).replace(self.node.address, "ADDRESS")

        headers = {name: mask(value) for name, value in response.getheaders() if name not in TIMED_HEADERS}
        return Response(response.status, headers, mask(body))

    def last_index(self):
        return self.node.status()["lastIndex"]


class Twins:
    def __init__(self, sandbox, secret, words):
        self.admin = secret.admin
        self.both = [Twin(sandbox, secret, name, word) for name, word in zip(["left", "right"], words, strict=True)]
        self.connections = {twin: twin.connect() for twin in self.both}
        self.prevent_compaction()

    def prevent_compaction(self):
        """Makes each log begin with a large live message.

        A node compacts a start of its log that is largely garbage. It chooses the time, and uses IDs for that.
        """
        self.administer("POST", "/messages?sender=ballast&recipient=ballast", "removed by the policy")
        ballast = self.administer("POST", "/messages?sender=ballast&recipient=ballast", "x" * 1_000_000).json()["id"]
        self.administer("PUT", "/retention", {"maxMessages": 1})
        self.wait_for("the policy", "/status", lambda status: status.json()["firstId"] == ballast)
        self.administer("PUT", "/retention", {"maxMessages": None})

    def ask(self, request, token):
        """Returns the response of each node."""
        for twin, connection in self.connections.items():
            twin.send(connection, request, token)
        return [twin.receive(connection) for twin, connection in self.connections.items()]

    def administer(self, method, path, body=None):
        """Makes a change that must succeed, and returns the first node's response."""
        responses = self.ask(Request(method, path, body=body), self.admin)
        assert all(response.status < 300 for response in responses), f"{method} {path}: {responses}"
        return responses[0]

    def wait_for(self, description, path, condition):
        """Waits until the condition holds for the administrator's response from each node."""
        wait_until(description, lambda: all(map(condition, self.ask(Request("GET", path), self.admin))))

    def compact(self):
        """Has both nodes rewrite their whole logs, by means of an erasure."""
        end = max(twin.last_index() for twin in self.both)
        self.administer("PUT", "/retention", {"eraseWithin": "1m"})
        self.wait_for("the erasure", "/status", lambda status: status.json()["storage"]["oldestIndex"] > end)
        self.administer("PUT", "/retention", {"eraseWithin": None})


class Streams:
    """The same stream from both nodes."""

    def __init__(self, twins, request, token):
        self.request = request
        self.connections = {twin: twin.connect() for twin in twins.both}
        for twin, connection in self.connections.items():
            twin.send(connection, request, token)
        self.responses = {twin: connection.getresponse() for twin, connection in self.connections.items()}

    def read_through(self, content):
        """Returns what each node sends up to the message with this content, or until it ends the response."""
        results = []
        for twin, response in self.responses.items():
            text = ""
            while content not in text and (line := response.readline()):
                text += line.decode()
            self.connections[twin].close()
            results.append(twin.comparable(response, without_timed_lines(text)))
        return results


def without_timed_lines(stream):
    """Drops the keep-alives and positions, which a timer sends. The header Last-Event-ID has the first position."""
    return re.sub(r'(?m)^(id: .*\n\n|\{"position":.*\n|:? *\n)', "", stream)
