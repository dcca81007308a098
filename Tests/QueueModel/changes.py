"""The steps that change the set-up with the command, and hold it to what it has announced.

These are promises to users, and not copies of the node's rules:

- A change loses, repeats and exposes the jobs that the command has counted.
- `tandem apply` does none of that without `--force`.
- Neither does it let a group's later job overtake the backlog of an ordered queue.
- A move leaves every stored job in its queue, and a replaced queue stays until it has none.
- A draining queue takes back the jobs that its replacement gives up: see takeovers.py.
- A queue without open jobs accepts one.
- A rule's limits hold for readers without compaction.
"""

import copy
import json
import math
import re
from collections.abc import Callable, Sequence
from itertools import permutations

from driver import FAILED, FILTER_FIELDS, RECIPIENTS
from jobs import JSON, PENDING, Consumer, Message, covers, require, selects
from session import require_within
from takeovers import Takeovers, loss_of

COUNTS = {
    "unprotected": r"could then delete (\d+) messages? to q",
    "undelivered": r"deliver (\d+) unhandled",
    "repeated": r"would repeat (\d+)",
}
# On a slow machine, a count may end early.
LOWER_BOUND = r"(deliver|repeat|delete) at least|could not check"


def is_movable(consumer: Consumer) -> bool:
    return not covers(consumer.settings, FAILED) and "push" not in consumer.settings and not consumer.is_draining


def filter_of(settings: JSON) -> JSON:
    return {
        key: sorted(value) if key == "recipients" else value for key, value in settings.items() if key in FILTER_FIELDS
    }


def with_filter(settings: JSON, fields: JSON) -> JSON:
    return {key: value for key, value in settings.items() if key not in FILTER_FIELDS} | fields


class Changes(Takeovers):
    def command(self, *arguments: str, file: JSON | None = None, may_fail: bool = False) -> tuple[int, str, str]:
        text = json.dumps(file) if file else ""
        result = self.node.run(arguments, text)
        piped = f"echo '{text}' | " if file else ""
        self.script.append(f"{piped}tandem {' '.join(arguments)}  # {result.returncode}")
        require(result.returncode in (0, may_fail), "status", f"tandem {arguments}: {result.stderr}")
        return result.returncode, result.stdout, result.stderr

    def export(self) -> JSON:
        return json.loads(self.command("export", "--json")[1])

    def apply(self, edit: Callable[[JSON], None], breaks_order: bool) -> str:
        """Applies a change to the queues of the file, by force if it is refused. Returns the warnings."""
        before = self.export()
        file = copy.deepcopy(before)
        edit(file["queues"])
        arguments = ["apply", "-f", "-", "--prune"]
        status, _, warnings = self.command(*arguments, file=file, may_fail=True)
        is_harmful = any(re.search(pattern, warnings) for pattern in COUNTS.values())
        if status == 0:
            require(not is_harmful and not breaks_order, "preview", f"apply has needed no --force: {warnings}")
            return warnings
        require("--force" in warnings and self.export() == before, "preview", f"apply has failed: {warnings}")
        return self.command(*arguments, "--force", file=file)[2]

    def verify(self, change: Callable[[], str], follow: Callable[[], None]) -> None:
        """Makes a change, lets the model follow it, and compares what has happened with the command's warnings."""
        model = self.model
        before = [(each, job, job.state) for each in model.consumers.values() for job in each.jobs.values()]
        matched = {job for each, job, _ in before if each.matches(job.message)}
        warnings = change()
        # A request brings the model's time up to date.
        self.call("GET", "/readyz")
        racing = {m for m in model.messages.values() if m.is_at_risk or not m.is_stored}
        racing |= {job.message for _, job, _ in before if job.doubts}
        protected = set(filter(model.is_protected, model.stored())) - racing
        follow()
        # Following makes requests, during which more messages can expire.
        racing |= set(filter(model.may_have_expired, model.messages.values()))
        # A limit may remove these at once, so the model can't tell whether a queue without `keep` took them over.
        racing |= {m for m in model.stored() if model.is_beyond_limit(m, certain=False)}
        pending = {job for each in model.consumers.values() for job in each.having(*PENDING)}
        gained = pending - {job for _, job, _ in before}
        taken = {job.message for job in gained}
        dropped = [(each, job.message) for each, job, state in before if state in PENDING and job not in pending]
        lost = [(each, message) for each, message in dropped if message not in taken | racing]
        exposed = {message for each, message in lost if each.keeps and model.is_finished(message)}
        unkept = {m for m in protected if not model.is_protected(m) and not model.may_have_expired(m)}
        exposed |= {m for m in unkept if model.is_beyond_limit(m, certain=True)}
        handed_on = {
            job.message
            for each, job, state in before
            if state == "acked" and job in matched and not (each.name in model.consumers and each.matches(job.message))
        }
        bounds = {
            "unprotected": (len(exposed), len(model.messages)),
            "undelivered": (len(lost), len(lost) + sum(message in racing for _, message in dropped)),
            "repeated": (len((taken & handed_on) - racing), len(gained) + len(racing)),
        }
        for kind, pattern in COUNTS.items():
            announced = sum(map(int, re.findall(pattern, warnings)))
            # Tolerance: a count may be too low if the command says "at least", because its search has a time limit.
            allowed = (0, bounds[kind][1]) if re.search(LOWER_BOUND, warnings) else bounds[kind]
            require_within(allowed, announced, kind, f"the number that the command has announced as {kind}")
        self.reconfigured()

    def remove(self) -> None:
        for consumer in self.pick(lambda each: each.name != FAILED):
            self.remove_queue(consumer)

    def end_cleanup(self, consumer: Consumer) -> None:
        """Keeps the node from remembering the queue after its removal. removals.py tests the queues that it does."""
        # Tolerance: figures and order are never checked for a queue that continues a removed one. Only removals.py has
        # such queues, and it checks for repeated and lost jobs.
        if "removeHandled" in consumer.settings:
            self.call("PATCH", f"/consumers/{consumer.name}", {"removeHandled": None, "keep": True})
            consumer.settings = {key: value for key, value in consumer.settings.items() if key != "removeHandled"}
            self.reconfigured()

    def remove_queue(self, consumer: Consumer) -> None:
        self.end_cleanup(consumer)
        self.await_background()
        loss = loss_of(consumer)
        unknown: list[Consumer] = []

        def follow() -> None:
            del self.model.consumers[consumer.name]
            unknown.extend(self.follow_takeovers(loss))
            for each in unknown:
                self.open_taken_jobs(each, loss)

        self.verify(lambda: self.command("queue", "remove", consumer.name)[2], follow)
        self.discard(unknown)

    def discard(self, consumers: list[Consumer]) -> None:
        """Removes the draining queues that the model can't follow. The others go first, because they could resume."""
        if not consumers:
            return
        draining = [each for each in self.model.consumers.values() if each.is_draining]
        for each in draining:
            self.call("PATCH", f"/consumers/{each.name}", {"removeHandled": None})
            self.call("DELETE", f"/consumers/{each.name}")
            del self.model.consumers[each.name]
        self.reconfigured()

    def change_filter(self) -> None:
        for consumer in self.pick(lambda each: each.name != FAILED):
            self.set_filter(consumer, self.draw_filter())

    def set_filter(self, consumer: Consumer, fields: JSON) -> None:
        if consumer.may_have_hidden_period:
            # The model can't tell to which of the replayed messages the new filter would apply.
            return
        settings = with_filter(consumer.settings, fields)
        if any(selects(settings, message) != consumer.matches(message) for message in consumer.near_takeover):
            # The model can't tell whether the takeover began before or after such a message.
            return
        self.await_background()
        loss = loss_of(consumer)
        self.call("PATCH", f"/consumers/{consumer.name}?skip=true", {"sender": None, "match": None} | fields)
        for job in self.model.change_filter(consumer, settings):
            if self.job_state(consumer, job)["state"] != "unread":
                job.doubts |= {job.state} - PENDING
                job.state = "absent"
        unknown = self.follow_takeovers(loss)
        self.model.doubt_heirs(consumer)
        consumer.heirs.clear()
        self.reconfigured()
        self.discard(unknown)

    def cut_over(self, routes: dict[str, JSON | None]) -> None:
        """Applies a file in which these queues have new settings, or are missing."""
        model = self.model
        for each in model.consumers.values():
            if each.is_draining and each.name not in routes:
                self.end_cleanup(each)
        self.await_background()
        # With this entry in between, a position is past the cutover exactly if it is past the last message.
        self.call("PATCH", f"/consumers/{FAILED}", {"labels": {"step": str(len(self.script))}})

        def edit(queues: JSON) -> None:
            for name, settings in routes.items():
                queues.pop(name, None)
                if settings:
                    given = {k: v for k, v in settings.items() if k != "paused"}
                    queues[name] = {"removeHandled": None, "keep": None} | given

        def follow() -> None:
            earlier = {name: model.consumers[name].route for name in routes.keys() & model.consumers.keys()}
            # The file lacks the draining queues, so --prune ends their takeovers.
            for each in model.consumers.values():
                if each.is_draining and each.route and each.name not in routes:
                    model.cut_over(each, None, self.last_id)
            for name, settings in routes.items():
                if name in model.consumers:
                    model.cut_over(model.consumers[name], settings, self.last_id)
                elif settings:
                    model.consumers[name] = Consumer(name, settings | {"paused": False}, self.last_id)
                    model.consumers[name].periods = [(self.last_id, {})]
            self.record_heirs({model.consumers[name]: earlier.get(name, {}) for name in routes})
            listed = {each["name"]: each for each in self.call("GET", "/consumers")["consumers"]}
            for each in list(model.consumers.values()):
                if each.name in listed:
                    require(("draining" in listed[each.name]) == each.is_draining, "drain", f"{listed[each.name]}")
                else:
                    require(each.is_draining and not each.bounds(PENDING)[0], "drain", f"{each.name} was removed")
                    del model.consumers[each.name]

        self.verify(lambda: self.apply(edit, self.breaks_order(routes)), follow)

    def breaks_order(self, routes: dict[str, JSON | None]) -> bool:
        """Whether a new queue certainly replaces one with `ordered` or `collapse` that has jobs to run."""
        consumers = self.model.consumers
        replaced = [consumers[name] for name, settings in routes.items() if settings is None]
        ordered = [each for each in replaced if each.settings.get("ordered") or each.settings.get("collapse")]
        jobs = [job for each in ordered for job in each.having("unread", "waiting", "leased")]
        lasts = any(not job.doubts and not job.message.is_at_risk and job.message.expires == math.inf for job in jobs)
        return lasts and not routes.keys() <= consumers.keys()

    def new_name(self) -> str:
        return f"r{self.random.randrange(10**6)}"

    def move(self) -> None:
        """Two queues exchange their filters."""
        candidates = permutations(filter(is_movable, self.model.consumers.values()), 2)
        if pairs := [(a, b) for a, b in candidates if filter_of(a.settings) != filter_of(b.settings)]:
            pair = permutations(self.random.choice(pairs))
            self.cut_over({a.name: with_filter(a.settings, filter_of(b.settings)) for a, b in pair})

    def rename(self) -> None:
        """Sometimes rolls back to the old name, while the new queue has jobs too."""
        for old in self.pick(is_movable):
            name = self.new_name()
            self.cut_over({old.name: None, name: old.settings})
            if self.random.random() < 0.4:
                self.send_to(old)
                self.cut_over({name: None, old.name: old.settings})

    def replace_by_hand(self) -> None:
        """Renames or splits a queue, works on the replacements, and then removes or narrows them one by one."""
        for old in self.pick(is_movable):
            parts = [old.settings]
            if "recipients" in old.settings and self.random.random() < 0.6:
                conditions = {key: value for key, value in filter_of(old.settings).items() if key != "recipients"}
                parts = [
                    with_filter(old.settings, conditions | {"recipient": name}) for name in old.settings["recipients"]
                ]
            elif "match" not in old.settings and self.random.random() < 0.3:
                parts = [old.settings | {"match": {"kind": kinds}} for kinds in (["x"], ["y", "z"])]
            routes: dict[str, JSON | None] = {self.new_name(): part for part in parts}
            self.cut_over({old.name: None} | routes)
            for name in self.random.sample(list(routes), self.random.randint(1, len(routes))):
                self.send_to(old)
                self.give_up(self.model.consumers[name])

    def give_up(self, consumer: Consumer) -> None:
        if self.random.random() < 0.5:
            self.settle(consumer, self.lease(consumer, self.random.choice([1, 2, 5])), "ack")
        if self.random.random() < 0.6:
            self.remove_queue(consumer)
        else:
            self.set_filter(consumer, {"recipient": self.random.choice(RECIPIENTS)})

    def split(self) -> None:
        """Divides a queue by an attribute. Sometimes merges the parts again, while both have jobs."""
        for old in self.pick(lambda each: is_movable(each) and "match" not in each.settings):
            whole, name = old.settings, self.new_name()
            self.cut_over({old.name: whole | {"match": {"kind": ["x"]}}, name: whole | {"match": {"kind": ["y", "z"]}}})
            if self.random.random() < 0.5:
                self.send_to(old)
                self.cut_over({old.name: whole, name: None})

    def lower_rate(self) -> None:
        """The period is long, so that no doubt about the time excuses a lease."""
        name = self.random.choice(["rate", "ratePerGroup"])
        for consumer in self.pick(lambda each: not {"push", "rate", "ratePerGroup"} & each.settings.keys()):
            consumer.grants.clear()
            for rate in "2/1h", "1/1h", "3/1h":
                self.send_to(consumer)
                self.call("PATCH", f"/consumers/{consumer.name}", {name: rate})
                consumer.settings[name] = rate
                while jobs := self.lease(consumer, 3):
                    self.settle(consumer, jobs, "ack")
            self.call("PATCH", f"/consumers/{consumer.name}", {name: None})
            del consumer.settings[name]

    def cover_dead_letters(self) -> None:
        """Adds a queue whose prefix includes the recipient of dead letters."""
        if "covering" in self.model.consumers:
            return
        settings = {"recipientPrefix": "q-", "keep": True, "removeHandled": "1h", "attempts": 0, "backoff": []}
        warnings = self.command("apply", "-f", "-", "--dry-run", file={"queues": {"covering": settings}})[2]
        is_due = any("deadTo" in each.settings for each in self.model.consumers.values())
        require((f"covers {FAILED}" in warnings) == is_due, "preview", f"the notice about deadTo is wrong: {warnings}")
        self.define("covering", settings, self.last_id)

    def reject_under_quota(self) -> None:
        """Sends a queue more messages than its quota allows, which its filter all rejects."""
        if "picky" in self.model.consumers:
            return
        recipient = self.random.choice(RECIPIENTS)
        settings: JSON = {"recipient": recipient, "match": {"kind": ["x"]}, "attempts": 0, "backoff": []}
        self.define("picky", settings | {"keep": True, "removeHandled": "1h"}, 0)
        self.put_rule(recipient, {"recipient": recipient, "untilHandled": True, "maxMessages": 4, "whenFull": "refuse"})
        self.eventually(self.check_usage)
        for kind in "wwwwwx":
            is_empty = not any(map(self.model.is_protected, self.model.stored(recipient)))
            is_stored = self.store([self.draft([recipient]) | {"attributes": {"kind": kind}}])
            has_full_queue = self.model.overfills_queue([Message(0, recipient, "a", kind)], certain=False)
            require(is_stored or has_full_queue or not is_empty, "quota", f"the empty {recipient} refuses a job")

    def await_limits(self) -> None:
        model = self.model

        def check() -> None:
            self.observe()
            listed = [m for m in model.stored() if not (m.is_hidden or model.may_have_expired(m))]
            ruled = [m for m in listed if model.rule(m.recipient) and not model.is_finished(m, certain=False)]
            overdue = [m.id for m in ruled if model.is_beyond_limit(m, certain=True)]
            require(not overdue, "cleanup", f"messages {overdue} are listed beyond their limit")

        self.eventually(check)

    def limit_room(self, beside: Sequence[str] = ()) -> None:
        """Exceeds a limit beside so much live data that compaction does not pay.

        The room's messages alternate with those of the other recipients in `beside`.
        """
        recipient = self.random.choice(RECIPIENTS)
        limits: list[JSON] = [{"maxMessages": 2}, {"maxMessages": 3, "whenFull": "drop"}, {"maxAge": "1s"}]
        self.add_filler(1, 20000)
        self.put_rule(recipient, {"recipient": recipient} | self.random.choice(limits))
        others = [each for each in beside if each != recipient]
        turns = [[recipient], others] if others else [[recipient]]
        self.store([self.draft(recipients) for recipients in turns * 5])
        self.await_limits()
