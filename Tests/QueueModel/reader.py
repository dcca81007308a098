"""A client of `GET /messages` that follows the manual. It runs in a thread, and records what it receives."""

import contextlib
import http.client
import itertools
import json
import math
import queue
import socket
import threading
import time
from dataclasses import dataclass, field
from urllib.parse import parse_qs, urlencode, urlsplit

from jobs import JSON, Violation, require
from node import TIMEOUT

EVENT_STREAM = "text/event-stream"
# A stream without a position must end at once. Until then, it may send padding and `retry`.
EMPTY_STREAM_LINES = 3
# The most messages that a node reads for a stream at a time.
STREAM_PAGE = 1000


@dataclass
class Delivery:
    fields: JSON
    requested_at: float


@dataclass
class Gap:
    after: int
    through: int
    # False for the range of a request that reports no gaps, such as one for the oldest messages.
    is_reported: bool = True
    requested_at: float = field(default=0, repr=False)
    # Whether the first page of a consumer has `gap`. Further pages need not report the rest.
    is_flagged: bool = False


@dataclass
class Refusal:
    """The node no longer accepts the request for a consumer, so the reader has stopped."""

    status: int


@dataclass
class Jump:
    """A request for a consumer starts at its position, which may lie anywhere in this range."""

    after: int
    through: int


Event = Delivery | Gap | Refusal | Jump


class Reader(threading.Thread):
    def __init__(self, addresses: list[str], query: JSON, accept: str, pauses_after: float) -> None:
        """Uses the addresses in turn. After `pauses_after` messages, it disconnects until `resume`."""
        super().__init__(daemon=True)
        self.addresses = itertools.cycle(addresses)
        self.query = query
        self.accept = accept
        self.is_stream = "follow" in query or accept == EVENT_STREAM
        self.page_size = int(query.get("limit", STREAM_PAGE))
        self.wanted = pauses_after
        # When a stream's first message or gap arrived. The node had read its first page by then.
        self.first_line_at = math.inf
        self.position: int | None = None
        self.events: queue.Queue[Event | Exception] = queue.Queue()
        # The requests and their results, for the report of a failure.
        self.trace: list[str] = []
        self.has_begun = threading.Event()
        self.is_resumed = threading.Event()
        self.is_closed = threading.Event()
        self.socket: socket.socket | None = None

    def resume(self) -> None:
        self.wanted = math.inf
        self.is_resumed.set()

    def close(self) -> None:
        self.is_closed.set()
        self.is_resumed.set()
        if self.socket:
            # The thread may have closed it already.
            with contextlib.suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)
        self.join(TIMEOUT)

    def run(self) -> None:
        try:
            address = next(self.addresses)
            while not self.is_closed.is_set():
                try:
                    self.request(address)
                except (ConnectionError, http.client.IncompleteRead) as error:
                    self.trace.append(type(error).__name__)
                    address = next(self.addresses)
                    self.is_closed.wait(0.1)
                if self.has_begun.is_set() and self.wanted <= 0:
                    self.is_resumed.wait()
        except Exception as error:
            # The driver's thread raises it.
            self.events.put(error)
            self.has_begun.set()

    def connect(self, address: str) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(address, timeout=TIMEOUT)

    def request(self, address: str) -> None:
        target = "/messages?" + urlencode(self.query, doseq=True)
        headers = {"Accept": self.accept, "Prefer": "keep-alive=1"}
        if self.is_stream and self.position is not None:
            headers["Last-Event-ID"] = str(self.position)
        with contextlib.closing(self.connect(address)) as connection:
            began = time.time()
            connection.request("GET", target, headers=headers)
            self.socket = connection.sock
            if self.is_closed.is_set():
                return
            response = connection.getresponse()
            line = f"\n#   {address}{target} {response.status}"
            if self.trace[-1:] != [line]:
                self.trace.append(line)
            if response.status == 503:
                self.is_closed.wait(0.5)
            elif response.status in (404, 422) and "consumer" in self.query and self.has_begun.is_set():
                self.events.put(Refusal(response.status))
                self.is_closed.set()
            elif response.status == 200 and self.is_stream:
                self.read_stream(response, began)
                self.is_closed.wait(0.1)
            elif response.status == 200:
                self.read_page(json.load(response), began)
            elif response.status == 410 and not self.is_stream:
                self.pass_gap(json.load(response), began)
            else:
                raise Violation("status", f"GET {target}: {response.status} {response.read()!r}")

    def deliver(self, fields: JSON, began: float) -> None:
        self.trace.append(str(fields["id"]))
        self.events.put(Delivery(fields, began))
        self.position = fields["id"]
        self.wanted -= 1

    def report_gap(self, after: int, through: int, began: float) -> None:
        self.trace.append(f"(gap from {after} through {through})")
        self.events.put(Gap(after, through, requested_at=began))
        self.position = through

    def read_page(self, page: JSON, began: float) -> None:
        query = self.query
        link = parse_qs(urlsplit(page["next"]).query)
        self.query = {name: values if len(values) > 1 else values[0] for name, values in link.items()}
        end = int(self.query["after"])
        # Tolerance: a page from the oldest message or a time, or with `skip_gaps`, reports no gap, because it does not
        # resume from an ID. These events come first, because they explain what the page omits.
        if query.get("after") == "0" or query.keys() & {"since", "skip_gaps"}:
            self.events.put(Gap(int(query.get("after", 0)), end, is_reported=False))
        if "gap" in page:
            require("consumer" in query and page["gap"]["through"] <= end, "gap", f"{query} has got {page['gap']}")
            self.events.put(Gap(0, end, is_reported=False, is_flagged=True))
        if {"consumer", "after"} <= query.keys():
            self.events.put(Jump(int(query["after"]), min((each["id"] for each in page["messages"]), default=end)))
        for fields in page["messages"]:
            self.deliver(fields, began)
        for name in "wait", "limit":
            require(self.query.get(name) == query.get(name), "link", f"{page['next']} has changed {name}")
        self.has_begun.set()
        if not page["more"] and not page["messages"]:
            self.is_closed.wait(0.05 if "wait" in query else 0.25)

    def pass_gap(self, problem: JSON, began: float) -> None:
        after = int(self.query["after"])
        through = problem.get("firstId", 0) - 1
        require(through > after, "resume", f"the 410 does not say where to resume: {problem}")
        if "consumer" in self.query:
            self.events.put(Jump(after, through))
        self.report_gap(after, through, began)
        self.query = self.query | {"after": str(through)}
        self.has_begun.set()

    def read_stream(self, response: http.client.HTTPResponse, began: float) -> None:
        start = response.getheader("Last-Event-ID")
        if start is None:
            lines = list(itertools.islice(response, EMPTY_STREAM_LINES + 1))
            require(len(lines) <= EMPTY_STREAM_LINES, "header", "the stream has no Last-Event-ID")
            return
        self.position = int(start)
        self.trace.append(f"(at {start})")
        self.has_begun.set()
        event: dict[str, str] = {}
        while self.wanted > 0 and (line := response.readline().decode()).endswith("\n"):
            if self.accept != EVENT_STREAM:
                self.read_line(json.loads(line.strip() or "{}"), began)
            elif line != "\n":
                name, _, value = line.partition(":")
                event[name] = value.strip()
            else:
                data = json.loads(event.get("data", "{}"))
                self.read_line({"gap": data} if event.get("event") == "gap" else data, began)
                self.position = int(event.get("id", self.position))
                event = {}

    def read_line(self, line: JSON, began: float) -> None:
        assert self.position is not None
        if line and "position" not in line:
            self.first_line_at = min(self.first_line_at, time.time())
        if "gap" in line:
            self.report_gap(self.position, line["gap"]["through"], began)
        elif "position" in line:
            self.position = line["position"]["through"]
        elif line:
            self.deliver(line, began)


class StalledReader(Reader):
    """Stays connected after its first message, but reads no more until `resume`, so the node's next page must wait."""

    def connect(self, address: str) -> http.client.HTTPConnection:
        connection = super().connect(address)
        connection.sock = socket.socket()
        connection.sock.settimeout(TIMEOUT)
        # With the large segments of loopback, the kernel would buffer megabytes for the node.
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        connection.sock.connect((connection.host, connection.port))
        return connection

    def deliver(self, fields: JSON, began: float) -> None:
        super().deliver(fields, began)
        self.is_resumed.wait()
