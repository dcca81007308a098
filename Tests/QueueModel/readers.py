"""The steps that open and drain readers. The other steps run in between, so a read spans what they change.

Readers don't use tokens, `participant`, `before`, `order=desc` or stale reads. The logs are short, so races within one
page need tests of their own.
"""

import math
from datetime import UTC, datetime

from changes import Changes, is_movable
from driver import RECIPIENTS
from jobs import JSON, Consumer, Violation, require
from model import LIMIT_DELAY
from node import TIMEOUT, Node
from reader import EVENT_STREAM, Reader, StalledReader
from reading import Reading
from session import parse_message

FORMS = ["pages", "polls", "streams"]
PLAIN = "application/json"
# A recipient that no queue covers.
QUIET = "quiet"


def query_of(selector: JSON) -> JSON:
    query = {name.removesuffix("s"): value for name, value in selector.items() if name != "match"}
    return query | {"attribute": [f"kind={kind}" for kind in selector.get("match", {}).get("kind", [])]}


class Readers(Changes):
    def __init__(self, node: Node, features: set[str], patience: float) -> None:
        super().__init__(node, features, patience)
        self.readers: dict[Reader, Reading] = {}

    def reconfigured(self) -> None:
        super().reconfigured()
        for reading in self.readers.values():
            reading.follow_consumer(self.last_id)

    # Opening

    def draw_form(self) -> tuple[JSON, str]:
        """The parameters and the media type."""
        choice = self.random.choice
        form = choice([each for each in FORMS if each in self.features] or FORMS)
        if form == "streams":
            lines = {"follow": "true", "positions": choice(["true", "false"])}
            return choice([(lines, "application/x-ndjson"), ({}, EVENT_STREAM)])
        return {"limit": choice(["1", "3", "100"])} | ({"wait": "1s"} if form == "polls" else {}), PLAIN

    def draw_start(self) -> tuple[JSON, int]:
        """The parameter, and the ID after which the messages begin."""
        after = self.position()
        starts = [({"after": str(after)}, after)] * 2 + [({"after": "latest"}, self.last_id)]
        if messages := list(self.model.messages.values()):
            time = self.random.choice(messages).timestamp
            since = datetime.fromtimestamp(time, UTC).isoformat(timespec="milliseconds")
            starts.append(({"since": since}, min(m.id for m in messages if m.timestamp >= time) - 1))
        return self.random.choice(starts)

    def start_reader(
        self, names: list[str], query: JSON, accept: str, pauses_after: float, kind: type[Reader] = Reader
    ) -> Reader:
        reader = kind([self.node.addresses[name] for name in names], query, accept, pauses_after)
        reader.name = f"reader {len(self.script)}"
        self.script.append(f"# Open {reader.name} on {names[0]}: {query} as {accept}; pause after {pauses_after}")
        reader.start()
        self.node.callback(reader.close)
        return reader

    def track(self, reader: Reader, source: Consumer | JSON, after: int) -> Reading:
        lag = LIMIT_DELAY if len(self.node.addresses) > 1 else 0
        reading = self.readers[reader] = Reading(self.model, source, after, after, reader.page_size, lag)
        reading.follow_consumer(self.last_id)
        if reader.is_stream and reader.query.get("after", "0") == "0":
            reading.origin = self.last_id
            reading.shared_gap_at_origin = self.model.shared_gap
        return reading

    def read(self, source: Consumer | JSON, query: JSON, after: int, pauses_after: float | None = None) -> Reader:
        """Opens a reader of any form on any node, and waits for its first response."""
        self.await_background()
        names = self.random.sample(list(self.node.addresses), len(self.node.addresses))
        if self.node.witness and self.random.random() < 0.4:
            names.insert(0, self.node.witness)
        if pauses_after is None:
            pauses_after = self.random.choice([0, 4, math.inf, math.inf])
        form, accept = self.draw_form()
        reader = self.start_reader(names, query | form, accept, pauses_after)
        require(reader.has_begun.wait(TIMEOUT), "unread", f"{reader.name} gets no response: {reader.trace}")
        self.track(reader, source, after)
        return reader

    def read_consumer(self, consumer: Consumer) -> Reader:
        path = f"/consumers/{consumer.name}"
        reader = self.read(consumer, {"consumer": consumer.name}, self.call("GET", path)["after"])
        # The node can advance the position by itself.
        self.readers[reader].latest = self.call("GET", path)["after"]
        return reader

    def open_reader(self) -> None:
        if self.random.random() < 0.4:
            for consumer in self.pick():
                self.read_consumer(consumer)
        else:
            self.await_background()
            selector = self.draw_filter()
            start, after = self.draw_start()
            self.read(selector, query_of(selector) | start, after)

    # Draining

    def check_reader(self, reader: Reader) -> None:
        reading = self.readers[reader]
        events = [reader.events.get() for _ in range(reader.events.qsize())]
        reading.first_page_at = reader.first_line_at
        self.observe()
        for event in events:
            if isinstance(event, Exception):
                raise event
            reading.record(event)
        reading.check_complete()

    def finish_reader(self, reader: Reader) -> None:
        self.script.append(f"# Drain {reader.name}")
        reader.resume()
        try:
            self.eventually(lambda: self.check_reader(reader))
        except Violation:
            self.script[-1] += ", which got:" + " ".join(reader.trace)
            raise
        reader.close()
        del self.readers[reader]

    def drain_reader(self) -> None:
        if self.readers:
            self.finish_reader(self.random.choice(list(self.readers)))

    def drain_readers(self) -> None:
        for reader in list(self.readers):
            self.finish_reader(reader)

    # Sequences that random steps would rarely produce

    def change_under_reader(self) -> None:
        for consumer in self.pick(is_movable):
            self.read_consumer(consumer)
            self.set_filter(consumer, self.draw_filter())
            self.send_to(consumer)

    def overtake_reader(self) -> None:
        """A limit removes messages that a paused reader has not reached."""
        selectors: list[JSON] = [{"recipients": RECIPIENTS}, {"recipientPrefix": "q."}]
        selector = self.random.choice(selectors)
        self.read(selector, query_of(selector) | {"after": str(self.last_id)}, self.last_id, pauses_after=0)
        self.send()
        self.limit_room(beside=RECIPIENTS)

    def resume_among_hidden(self) -> None:
        """Readers resume where the hidden messages of a room alternate with visible ones, and lose nothing more."""
        if "readers" not in self.features:
            return
        # Beside this much live data, compaction does not pay.
        self.add_filler(1, 20000)
        selector = {"recipients": [QUIET, *RECIPIENTS]}
        for _ in range(3):
            self.read(selector, query_of(selector) | {"after": str(self.last_id)}, self.last_id, pauses_after=0)
        limits: list[JSON] = [{"maxMessages": 2}, {"maxAge": "1s"}]
        self.put_rule(QUIET, {"recipient": QUIET} | self.random.choice(limits))
        self.store([self.draft(recipients) | {"expires": "1h"} for recipients in [[QUIET], RECIPIENTS] * 6])

        def check() -> None:
            self.observe()
            shown = [m.id for m in self.model.stored(QUIET)[:-2] if not m.is_missing]
            require(not shown, "cleanup", f"messages {shown} are listed beyond their limit")

        self.eventually(check)
        self.drain_readers()

    def await_removal(self, recipient: str) -> None:
        """Sends a message, which the policy must then remove."""
        self.store([self.draft([recipient]) | {"expires": "1h"}])

        def check() -> None:
            self.observe()
            require(not self.model.stored(recipient), "cleanup", f"the policy does not remove {recipient}'s message")

        self.eventually(check)

    def keep_beside_policy(self) -> None:
        """A rule keeps one recipient's messages from an age policy. No queue may hold a message yet."""
        kept, busy = self.random.sample(RECIPIENTS, 2)
        self.put_rule(kept, {"recipient": kept})
        self.set_policy()
        if {"readers", "streams"} <= self.features:
            self.catch_up_during_compaction(kept, busy)

    def catch_up_during_compaction(self, kept: str, busy: str) -> None:
        """A new stream gets no gap for an earlier loss, although the policy compacts the log between its pages."""
        content = "0" * 50000
        for _ in range(7):
            self.store([self.draft([kept]) | {"content": content, "expires": "1h"}])
            self.script[-1] = self.script[-1].replace(content, f"'$(printf %0{len(content)}d 0)'")
        self.await_removal(QUIET)
        # Under the policy, the room could share the gaps of the busy recipient for a moment after each compaction.
        self.put_rule(QUIET, {"recipient": QUIET})
        selector = {"recipients": [kept, QUIET]}
        reader = self.start_reader([self.node.primary], query_of(selector), EVENT_STREAM, math.inf, StalledReader)
        reading = self.track(reader, selector, 0)
        self.eventually(lambda: require(not reader.events.empty(), "unread", f"{reader.name} gets no message"))
        self.await_removal(busy)
        # A gap would arrive before this message.
        self.store([self.draft([kept]) | {"expires": "1h"}])
        self.finish_reader(reader)
        require(not reading.reported_gaps, "gaps", f"{reader.name} has missed nothing, but got {reading.reported_gaps}")
        for message in self.model.stored(kept):
            self.call("DELETE", f"/messages/{message.id}")
            self.model.delete(message)

    def empty_log(self) -> None:
        """The policy removes every message while readers pause. No queue may hold one yet."""
        selector = {"recipientPrefix": "q."}
        self.send()
        for _ in range(2):
            self.read(selector, selector | {"after": str(self.last_id)}, self.last_id, pauses_after=0)
        self.send()
        self.set_policy()

        def check() -> None:
            first = self.call("GET", "/status")["firstId"]
            require(first is None, "cleanup", f"the policy does not remove message {first}")

        self.eventually(check)
        self.drain_readers()
        self.set_policy()

    def use_one_ttl(self) -> None:
        """Messages then expire in the order of their IDs, as those of a chat or a feed do."""
        self.ttl = self.random.choice(["2s", "5s", "10s"])

    def await_parked(self, count: int) -> None:
        def check() -> None:
            line = f'tandem_http_parked_requests{{loop="streams"}} {count}'
            require(line in self.call("GET", "/metrics").splitlines(), "background", f"the primary never has {line}")

        self.eventually(check)

    def fail_over_under_poll(self) -> None:
        """A witness has relayed a long poll for the latest messages. No other reader may be open."""
        assert self.node.witness and not self.readers
        self.await_parked(0)
        selector = {"recipientPrefix": "q."}
        reader = self.start_reader([self.node.witness], selector | {"after": "latest", "wait": "40s"}, PLAIN, math.inf)
        self.track(reader, selector, self.last_id)
        # A request is also parked while it gets its position. That ends before a later read does.
        self.await_parked(1)
        self.observe()
        self.await_parked(1)
        # A link has whole seconds, so only an older poll can show that its `wait` has shrunk.
        self.wait()
        self.wait()
        draft = self.draft(RECIPIENTS) | {"expires": "1h"}
        self.script.append(f"restart KILL  # and send {draft} during the election")
        self.node.stop(gracefully=False)
        status, fields = self.node.request("POST", "/messages", draft, key="failover")
        require(status == 201, "status", f"POST /messages: {status} {fields}")
        self.model.accept(parse_message(fields))
        self.last_id = fields["id"]
        self.recover()
        self.send()
        self.finish_reader(reader)
