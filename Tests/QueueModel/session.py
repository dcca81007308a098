"""Connects a node with the model: makes requests, keeps them as a script, and compares the node's figures."""

import json
import math
import time
from collections.abc import Callable
from datetime import datetime
from typing import Any

from jobs import EARLY, JSON, PENDING, Consumer, Job, Message, Violation, covers, require
from model import Model
from node import Node

# All modelled messages have a recipient with this prefix.
PREFIX = "q"
# After this many seconds, `heldBy` includes the consumers that the node has not ruled out yet.
HOLDER_SEARCH = 1
# The checks that may fail until the node has caught up.
TRANSIENT = {"background", "figure", "conservation", "usage", "job", "cleanup", "unread"}
TOTALS = {
    "expired": {"expired", "expiredDead"},
    "expiredDead": {"expiredDead"},
    "deleted": {"deleted"},
    "dropped": {"dropped"},
    "discarded": {"discarded"},
    "skipped": {"skipped"},
    "collapsed": {"collapsed"},
}


def parse_message(fields: JSON) -> Message:
    return Message(
        id=fields["id"],
        recipient=fields["recipient"],
        sender=fields["sender"],
        kind=fields["attributes"]["kind"],
        group=fields.get("group"),
        priority=fields.get("priority", 4),
        timestamp=datetime.fromisoformat(fields["timestamp"]).timestamp(),
        expires=datetime.fromisoformat(fields["expires"]).timestamp() if "expires" in fields else math.inf,
    )


def require_within(bounds: tuple[int, int], figure: int, check: str, what: str) -> None:
    expected = " to ".join(map(str, sorted(set(bounds))))
    require(bounds[0] <= figure <= bounds[1], check, f"{what} is {figure} instead of {expected}")


class Session:
    def __init__(self, node: Node, features: set[str], patience: float) -> None:
        self.node = node
        self.features = features
        self.patience = patience
        self.model = Model()
        self.script: list[str] = []
        self.status = 0
        self.last_id = 0
        self.scheduled: set[int] = set()
        self.totals: dict[Consumer, JSON] = {}
        # False while the node may be recounting its usage. Until it is done, a quota may accept too much.
        self.is_counted = False

    def call(self, method: str, path: str, body: JSON | list[JSON] | None = None, also: int = 0) -> Any:
        """Makes a request that must succeed or have the status `also`, and advances the model's time."""
        began = time.time()
        self.status, response = self.node.request(method, path, body)
        self.model.advance(began, time.time())
        if method != "GET":
            data = "" if body is None else f" '{json.dumps(body, separators=(',', ':'))}'"
            self.script.append(f"call {method} '{path}'{data}  # {self.status}")
        require(self.status < 300 or self.status == also, "status", f"{method} {path}: {self.status} {response}")
        return response

    def eventually(self, check: Callable[[], object]) -> None:
        """Repeats a check of something that the node does in the background, until it raises no violation."""
        # Tolerance: figures, usage, moves and cleanups may be wrong for `--patience` (75 s by default), because the
        # node updates them in the background.
        deadline = time.monotonic() + self.patience
        pause = 0.02
        while True:
            # A check can take long on a starved machine, and judges what it saw at its start.
            is_last = time.monotonic() > deadline
            try:
                check()
                return
            except Violation as violation:
                if violation.check not in TRANSIENT or is_last:
                    raise
            time.sleep(pause)
            pause = min(2 * pause, 0.5)

    def observe(self) -> None:
        """Lists the messages. Those that the node has stored by itself join the model."""
        began = time.time()
        page: JSON = {"more": True, "next": f"/messages?recipientPrefix={PREFIX}&limit=1000"}
        listed = []
        while page["more"]:
            status, page = self.node.request("GET", page["next"])
            require(status == 200, "status", f"GET /messages: {status} {page}")
            listed += page["messages"]
        for fields in listed:
            if fields["id"] in self.model.messages:
                continue
            self.last_id = max(self.last_id, fields["id"])
            if "dead" in fields:
                self.model.move(fields["dead"]["consumer"], fields["dead"]["id"], parse_message(fields))
            else:
                require(fields.get("scheduled") in self.scheduled, "repeat", f"no request explains {fields}")
                self.scheduled.remove(fields["scheduled"])
                self.model.accept(parse_message(fields))
        self.model.began, self.model.ended = began, time.time()
        self.model.advance(began, self.model.ended)
        self.find_dropped()
        self.model.observe({fields["id"] for fields in listed})

    def find_dropped(self) -> None:
        """A listing can't tell whether a queue has dropped a job beyond a limit, so this asks the queue."""
        for consumer in self.model.consumers.values():
            for job in consumer.having(*PENDING):
                if job.may_be_beyond_limit:
                    status, report = self.node.request("GET", f"/consumers/{consumer.name}/messages/{job.message.id}")
                    has_left = status == 404 or report["state"] == "done"
                    if has_left and job.message.expires > time.time() + EARLY:
                        job.state = "vanished"

    def await_background(self) -> None:
        """Waits for scheduled messages and for moves to `deadTo`, so that the model knows every message."""

        def awaited() -> list[int]:
            moving = [each for each in self.model.consumers.values() if "deadTo" in each.settings]
            return [*self.scheduled, *(job.message.id for each in moving for job in each.having("dead"))]

        def check() -> None:
            self.observe()
            require(not awaited(), "background", f"messages {awaited()} are not moved or not stored when due")

        if awaited():
            self.eventually(check)

    def job_state(self, consumer: Consumer, job: Job) -> JSON:
        path = f"/consumers/{consumer.name}/messages/{job.message.id}"
        return self.call("GET", path, also=0 if consumer.matches(job.message) or job.state in PENDING else 404)

    # True figures

    def check_consumers(self, route: str) -> None:
        page = self.call("GET", route)
        reports = page.get("consumers") or [row | row["consumer"] for row in page.get("backlogs", [])]
        self.observe()
        names = sorted(report["name"] for report in reports)
        require(names == sorted(self.model.consumers), "figure", f"{route} lists {names}")
        for report in reports:
            self.check_consumer(self.model.consumers[report["name"]], report)

    def check_consumer(self, consumer: Consumer, report: JSON) -> None:
        name = consumer.name
        require("backlog" in report, "figure", f"{name} has no backlog")
        figures = {state: {state} for state in sorted(PENDING)} | {"backlog": {"unread", "waiting"}}
        for figure, states in figures.items():
            require_within(consumer.bounds(states), report[figure], "figure", f"{figure} of {name}")
        if "totals" not in self.features:
            return
        totals = dict.fromkeys(TOTALS, 0) | report.get("totals", {})
        moved, lost = totals.pop("moved", 0), totals.pop("movedLost", 0)
        if "outcomes" in self.features:
            require_within(consumer.bounds({"moved"}), moved, "conservation", f"moved of {name}")
            require(lost <= moved, "conservation", f"{name} has lost {lost} of {moved} moved dead letters")
        # A consumer without `keep` has the other totals only from its first lease on.
        complete = TOTALS if consumer.keeps else {total: TOTALS[total] for total in ("dropped", "collapsed")}
        for total, figure in totals.items():
            bounds = consumer.bounds(complete.get(total, set()))[0], consumer.bounds(TOTALS[total])[1]
            require_within(bounds, figure, "conservation", f"{total} of {name}")
            earlier = self.totals.get(consumer, totals)[total]
            require(figure >= earlier, "conservation", f"{total} of {name} fell from {earlier} to {figure}")
        accounted = sum(report[state] for state in PENDING) + sum(totals.values()) - totals["expiredDead"]
        least = consumer.bounds(PENDING.union(*complete.values()))[0]
        bounds = least, consumer.bounds(PENDING.union(*TOTALS.values()))[1]
        require_within(bounds, accounted, "conservation", f"the sum of the pending messages and totals of {name}")
        for word, total in ("dropped", "dropped"), ("expired", "expiredDead"):
            is_right = (word in report.get("attention", [])) == (totals[total] > 0)
            # Tolerance: `attention` need not agree with the totals once a moved dead letter was lost, because the model
            # does not predict which losses the queue then reports.
            require(is_right or lost, "figure", f"{name} has {totals}, and the attention {report.get('attention')}")
        self.totals[consumer] = totals

    def check_job(self, consumer: Consumer, job: Job) -> None:
        report = self.job_state(consumer, job)
        if self.status == 404:
            return
        what = f"message {job.message.id} of {consumer.name}"
        expected = {state if state in PENDING | {"moved"} else "done" for state in job.outcomes}
        if self.model.may_have_expired(job.message):
            # Its lease may still be running.
            expected.add("done")
        require(report["state"] in expected, "job", f"{what} is {report['state']} instead of {job.outcomes}")
        if "outcomes" in self.features and report["state"] == "done":
            allowed = {state.removesuffix("Dead") for state in job.outcomes} | {"unknown"}
            # The node may know why a message has left that never was a job in the model. It must not claim an ack.
            is_vague = report["outcome"] != "acked" and (
                "absent" in allowed or self.model.may_have_expired(job.message)
            )
            require(report["outcome"] in allowed or is_vague, "outcome", f"{what} has {report}, not {job.outcomes}")
        # Tolerance: the attempt of a push consumer's job is not checked, because a refused push may count or not.
        if report["state"] in PENDING - {"unread"} and "push" not in consumer.settings:
            require(report["attempt"] == job.attempt, "job", f"{what} has {report} instead of attempt {job.attempt}")

    def check_usage(self) -> None:
        model = self.model
        rows = {row["recipient"]: row for row in self.call("GET", "/retention/usage")["recipients"]}
        # Tolerance: `heldBy` may name other consumers if the request took a second, because its search has a time
        # limit.
        may_name_others = model.ended - model.began >= HOLDER_SEARCH
        self.observe()
        model.advance(model.began, model.ended)
        for recipient in sorted({message.recipient for message in model.messages.values()}):
            stored = model.stored(recipient)
            possible = [m for m in stored if not model.has_expired(m) and not model.is_finished(m)]
            certain = [m for m in possible if not m.is_at_risk and not model.may_have_expired(m)]
            unhandled = set(filter(model.is_protected, possible))
            expired = sum(map(model.may_have_expired, stored)) + model.unseen_copies[recipient]
            lingering = 0 if model.trusts_clock else expired
            held = {m for m in possible if model.pending(m)} - unhandled
            # The report omits what readers no longer see, unless that takes a trusted clock.
            listed = [m for m in possible if not (m.is_hidden and model.trusts_clock)]
            figures = {
                "messages": (len(certain), len(listed)),
                "unhandledMessages": (len(unhandled.intersection(certain)), len(unhandled)),
            }
            if "totals" in self.features:
                figures["heldMessages"] = (sum(m in held and model.is_cleaned(m, True) for m in certain), len(held))
            for figure, (least, most) in figures.items():
                reported = rows.get(recipient, {}).get(figure, 0)
                require_within((least, most + lingering), reported, "usage", f"{figure} of {recipient}")
            if "states" in self.features:
                holders = [{c.name for m in each for c, _ in model.pending(m)} for each in (certain, stored)]
                named = set(rows.get(recipient, {}).get("heldBy", []))
                is_right = holders[0] <= named and (named <= holders[1] or may_name_others)
                require(is_right, "usage", f"{named} hold {recipient} instead of {holders[0]}")
        self.is_counted = True

    def check_rule(self, rule: JSON, report: JSON) -> None:
        if "states" not in self.features or not rule.get("untilHandled") or "recipient" not in rule:
            return
        is_covered = any(c.keeps and covers(c.settings, rule["recipient"]) for c in self.model.consumers.values())
        expected = "paused" if rule.get("paused") else "active" if is_covered else "no-keep-consumer"
        require(report.get("state") == expected, "rule", f"{report} does not have the state {expected}")
