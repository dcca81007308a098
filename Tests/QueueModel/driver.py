"""The steps of a run. Each draws from a random generator of its own, so that a failing run can omit steps."""

import time
from collections.abc import Callable
from functools import partial
from random import Random

from jobs import JSON, PENDING, Consumer, Message, covers, require
from session import parse_message
from workers import Workers, ids

RECIPIENTS = ["q.eu", "q.us", "q.us.west"]
# The recipient of moved dead letters, and its consumer. No step changes that consumer or limits that recipient.
FAILED = "q-failed"
# The recipient of messages that only fill the log.
FILLER = "filler"
FILTER_FIELDS = ["recipient", "recipients", "recipientPrefix", "sender", "match"]


class Driver(Workers):
    random: Random
    # The `expires` of every message, in the seeds that give all the same.
    ttl: str | None = None

    def uses(self, feature: str, chance: float) -> bool:
        return self.random.random() < chance and feature in self.features

    def pick(self, condition: Callable[[Consumer], object] = lambda consumer: True) -> list[Consumer]:
        """One of the consumers that meet the condition, or none."""
        candidates = list(filter(condition, self.model.consumers.values()))
        return self.random.sample(candidates, min(1, len(candidates)))

    def pick_pulling(self) -> list[Consumer]:
        return self.pick(lambda each: "push" not in each.settings and each.having("unread", "waiting", "leased"))

    def position(self) -> int:
        return self.random.choice([0, self.last_id, self.random.choice([0, *self.model.messages])])

    def reconfigured(self) -> None:
        """Lists the messages at once, so that a removal under the former settings can't excuse a later one."""
        self.is_counted = False
        self.observe()

    # Messages

    def draft(self, recipients: list[str]) -> JSON:
        choice = self.random.choice
        draft: JSON = {"sender": choice("aab"), "recipient": choice(recipients), "content": ""}
        draft["attributes"] = {"kind": choice("xxyz")}
        if self.uses("groups", 0.75):
            draft["group"] = choice("fgh")
        if self.uses("priorities", 0.3):
            draft["priority"] = choice([0, 9])
        if self.ttl:
            draft["expires"] = self.ttl
        elif self.uses("expiry", 0.25):
            draft["expires"] = choice(["100ms", "500ms", "2s", "1h"])
        return draft

    def send(self) -> None:
        recipients = self.random.choice([RECIPIENTS, [self.random.choice(RECIPIENTS)]])
        self.store([self.draft(recipients) for _ in range(self.random.randint(1, 8))])

    def send_to(self, consumer: Consumer) -> None:
        recipients = [recipient for recipient in [*RECIPIENTS, FAILED] if covers(consumer.settings, recipient)]
        # A changed filter may name only the filler.
        self.store([self.draft(recipients or RECIPIENTS) for _ in range(6)])

    def store(self, drafts: list[JSON]) -> bool:
        response = self.call("POST", "/messages", drafts, also=507)
        batch = [Message(0, each["recipient"], each["sender"], each["attributes"]["kind"]) for each in drafts]
        checks = self.model.overfills_recipient, self.model.overfills_queue
        must_refuse = self.is_counted and any(check(batch, True) for check in checks)
        may_refuse = any(check(batch, False) for check in checks)
        if self.status == 507:
            require(may_refuse, "quota", f"the quota has space, but: {response}")
            return False
        require(not must_refuse, "quota", "a full recipient has accepted messages")
        self.script[-1] += f": {[fields['id'] for fields in response]}"
        for fields in response:
            self.model.accept(parse_message(fields))
        self.last_id = response[-1]["id"]
        return True

    def fill_quota(self) -> None:
        for recipient in RECIPIENTS:
            rule = self.model.rule(recipient) or {}
            if rule.get("whenFull") == "refuse":
                self.eventually(self.check_usage)
                for _ in range(rule["maxMessages"] + 1):
                    if not self.store([self.draft([recipient])]):
                        return

    def schedule(self) -> None:
        draft: JSON = self.draft(RECIPIENTS) | {"deliver": "100ms", "expires": "1h"}
        message = Message(0, draft["recipient"], draft["sender"], draft["attributes"]["kind"])
        # Otherwise the message could be refused, or removed before the model learns its ID.
        has_size_limit = "maxMessages" in (self.model.rule(message.recipient) or {})
        if not has_size_limit and self.pick(lambda consumer: consumer.keeps and consumer.matches(message)):
            self.scheduled.add(self.call("POST", "/messages", draft)["scheduled"])
            self.await_background()

    def delete(self) -> None:
        lasting = [message for message in self.model.stored() if message.expires > time.time() + 600]
        for message in self.random.sample(lasting, min(2, len(lasting))):
            self.call("DELETE", f"/messages/{message.id}", also=404)
            if self.status == 404:
                self.observe()
                require(message.is_hidden or not message.is_stored, "status", f"{message.id} can't be deleted")
            self.model.delete(message)

    # Consumers

    def draw_filter(self) -> JSON:
        choice = self.random.choice
        one: JSON = {"recipient": choice(RECIPIENTS)}
        several: JSON = {"recipients": self.random.sample(RECIPIENTS, 2)}
        prefix: JSON = {"recipientPrefix": choice(["q.", "q.us"])}
        fields = choice([one, several, prefix])
        if self.random.random() < 0.3:
            fields["match"] = {"kind": choice([["x"], ["x", "y"], ["z"]])}
            # A filler never has the attribute, so the consumer has to search past it.
            several["recipients"].append(FILLER)
        if self.random.random() < 0.15:
            fields["sender"] = "a"
        return fields

    def create(self, push_chance: float = 0.35) -> None:
        choice = self.random.choice
        name = f"c{self.random.randrange(1000)}"
        settings = self.draw_filter() | {"attempts": choice([0, 0, 0, 1, 2, 3]), "backoff": choice([[], ["100ms"]])}
        settings["keep"] = not self.uses("withoutKeep", 0.45)
        if settings["keep"] and self.uses("removeHandled", 0.6):
            settings["removeHandled"] = choice(["0s", "0s", "0s", "1h"])
        if self.uses("ordered", 0.5):
            settings["ordered"] = True
        elif self.uses("groups", 0.3):
            settings["maxLeasedPerGroup"] = choice([1, 2])
        if self.random.random() < 0.15:
            settings["maxLeased"] = 3
        if self.uses("delays", 0.2):
            settings["delay"] = "200ms"
        if self.uses("collapse", 0.25):
            settings["collapse"] = True
        if self.uses("rates", 0.2):
            settings[choice(["rate", "ratePerGroup"])] = choice(["4/100ms", "3/200ms"])
        if self.uses("deadTo", 0.4):
            settings["deadTo"] = FAILED
        if self.uses("push", push_chance):
            settings |= {"push": {"url": self.node.receiver.url, "headers": {"A": "b"}}, "paused": True, "lease": "1h"}
            if "maxLeasedPerGroup" not in settings and self.uses("ordered", 0.6):
                settings |= {"ordered": True, "attempts": 0}
        if settings["keep"] and self.uses("queueLimits", 0.2):
            settings["maxMessages"] = choice([6, 15])
        # A consumer with the name of its recipient is stored differently, as a mailbox.
        name = str(choice([name, settings.get("recipient", name)]))
        if len(self.model.consumers) < 6 and name not in self.model.consumers:
            self.define(name, settings, self.position())

    def define(self, name: str, settings: JSON, after: int) -> None:
        self.call("PUT", f"/consumers/{name}", settings | {"after": after})
        self.model.consumers[name] = Consumer(name, settings, after)
        self.model.seek(self.model.consumers[name], after)
        self.reconfigured()

    def tune(self) -> None:
        for consumer in self.pick(lambda each: each.name != FAILED):
            change: JSON = {}
            if self.uses("ordered", 0.4) and "maxLeasedPerGroup" not in consumer.settings:
                change["ordered"] = not consumer.settings.get("ordered")
            if self.uses("removeHandled", 0.4) and consumer.keeps:
                change |= {"removeHandled": self.random.choice(["0s", "1h", None]), "keep": True}
            if self.uses("collapse", 0.2):
                change["collapse"] = not consumer.settings.get("collapse")
            if "push" not in consumer.settings:
                change["paused"] = self.random.random() < 0.2
            self.call("PATCH", f"/consumers/{consumer.name}", change)
            consumer.settings = {key: value for key, value in (consumer.settings | change).items() if value is not None}
            if age := change.get("removeHandled"):
                self.model.change_former_cleanup(consumer, age)
            self.reconfigured()

    def seek(self) -> None:
        for consumer in self.pick():
            started = ids(consumer.having("acked", "leased", "waiting", "dead"))
            after = self.random.choice([self.position(), self.random.choice([1, *started]) - 1])
            if self.seek_to(consumer, after, self.random.choice([None, None, True, False])):
                self.reconfigured()

    def ack_through(self) -> None:
        for consumer in self.pick_pulling():
            last = self.random.choice(ids(consumer.having(*PENDING)))
            self.call("POST", f"/consumers/{consumer.name}/ack", {"through": last})
            for job in consumer.having(*PENDING):
                if job.message.id <= last:
                    job.state = "acked"

    def redrive(self) -> None:
        for consumer in self.pick(lambda each: each.having("dead")):
            group, discard = self.random.choice(consumer.having("dead")).message.group, self.random.random() < 0.4
            selection = {"group": group} if group and self.uses("states", 0.5) else {}
            self.call("POST", f"/consumers/{consumer.name}/redrive", {"discard": discard} | selection)
            for job in consumer.having("dead"):
                if not selection or job.message.group == group:
                    consumer.redrive(job, discard)

    # Workers

    def work(self) -> None:
        endings: list[tuple[str, JSON]] = [("ack", {})] * 4 + [("nack", {}), ("nack", {"dead": True}), ("release", {})]
        if "delays" in self.features:
            endings.append(("nack", {"delay": "200ms"}))
        for consumer in self.pick_pulling():
            self.lease(consumer, self.random.choice([1, 2, 5]))
            for _ in range(2):
                jobs = [job for job in consumer.having("leased") if self.random.random() < 0.6]
                self.settle(consumer, jobs, *self.random.choice(endings))

    def return_result(self) -> None:
        """A job has exactly one result, even if its ack is repeated or the result's recipient is full."""
        for consumer in self.pick_pulling():
            for job in self.lease(consumer, 1):
                if job.doubts or job.message.expires < time.time() + 600 or not consumer.keeps:
                    return
                path = f"/consumers/{consumer.name}/ack"
                body = {"leases": [job.lease], "send": [self.draft(RECIPIENTS)]}
                (result,) = self.call("POST", path, body)
                job.state = "acked"
                self.model.accept(parse_message(result))
                self.last_id = result["id"]
                self.call("POST", path, body, also=409)
                require(self.status == 409, "repeat", f"message {job.message.id} has a second result")

    def crash_worker(self) -> None:
        for consumer in self.pick_pulling():
            most = self.random.choice([1, 3])
            (self.abandon if most == 1 or consumer.having("leased") else self.overrun)(consumer, most)

    def fail_repeatedly(self) -> None:
        for consumer in self.pick_pulling():
            self.send_to(consumer)
            self.lease(consumer, 2)
            self.work_beside(consumer, consumer.having("leased"), self.random.choice([1, 2]))

    def receive(self) -> None:
        if not self.pick(lambda each: "push" in each.settings):
            self.create(push_chance=1)
        for consumer in self.pick(lambda each: "push" in each.settings):
            self.send_to(consumer)
            self.receive_pushes(consumer, self.random, may_fail=self.random.random() < 0.7)

    def search(self) -> None:
        """A worker that has found no match in a long history must not have to read it again."""
        has_long_history = self.last_id > 1000
        if has_long_history:
            return
        for consumer in self.pick(lambda each: covers(each.settings, FILLER) and "push" not in each.settings):
            self.drain(consumer)
            before = self.last_id
            self.add_filler(1000, 0)
            self.add_filler(100, 0)
            self.lease(consumer, 1)
            self.await_position(consumer, before + 100)

    def await_position(self, consumer: Consumer, least: int) -> None:
        def check() -> None:
            after = self.call("GET", f"/consumers/{consumer.name}")["after"]
            require(after >= least, "background", f"{consumer.name} searched to {self.last_id}, but stays at {after}")

        self.eventually(check)

    def drain(self, consumer: Consumer) -> None:
        """With healthy workers, every job must be handled."""
        if "push" not in consumer.settings:
            self.pause(consumer, False)

        def check() -> None:
            if "push" in consumer.settings:
                self.receive_pushes(consumer, self.random, may_fail=False)
            else:
                self.settle(consumer, consumer.having("leased"), "ack")
                while jobs := self.lease(consumer, 100):
                    self.settle(consumer, jobs, "ack")
            self.observe()
            left = consumer.having("unread", "waiting")
            require(not left, "background", f"{consumer.name} does not get {ids(left)}")

        self.eventually(check)

    # Retention

    def set_rule(self) -> None:
        choice = self.random.choice
        scope = choice([*RECIPIENTS, "q.", "q.u"])
        selector = "recipient" if scope in RECIPIENTS else "recipientPrefix"
        others = [rule for rule in self.model.rules if rule.get(selector) != scope]
        rule: JSON = {selector: scope}
        rule["untilHandled"] = self.random.random() < 0.7
        if self.uses("quotas", 0.35):
            rule |= {"maxMessages": choice([4, 10]), "whenFull": "refuse"}
        elif self.uses("limits", 0.5):
            rule |= choice([{"maxMessages": 3}, {"maxMessages": 5, "whenFull": "drop"}, {"maxAge": "1s"}])
        if self.random.random() < 0.1:
            rule["paused"] = True
        if others != self.model.rules and self.random.random() < 0.5:
            self.call("DELETE", f"/retention/rules/{scope}")
            self.model.set_rules(others)
            self.reconfigured()
        else:
            self.put_rule(scope, rule)

    def put_rule(self, scope: str, rule: JSON) -> None:
        self.check_rule(rule, self.call("PUT", f"/retention/rules/{scope}", {"paused": False} | rule))
        self.model.set_rules([*(other for other in self.model.rules if scope not in other.values()), rule])
        self.reconfigured()

    def set_policy(self) -> None:
        policy = {} if self.model.policy else {"maxAge": "1s"}
        self.call("PUT", "/retention", {"maxAge": None} | policy)
        self.model.set_policy(policy, self.last_id)
        self.reconfigured()

    def add_filler(self, count: int, size: int) -> None:
        drafts = [{"sender": "a", "recipient": FILLER, "content": "." * size}] * count
        self.last_id = self.call("POST", "/messages", drafts)[-1]["id"]
        self.script[-1] = f"filler {count} {size}  # through {self.last_id}"

    def compact(self) -> None:
        """Adds garbage to the log until compaction has removed what it must."""
        model = self.model

        def add_garbage() -> None:
            self.add_filler(1, 60000)
            self.call("DELETE", f"/messages/{self.last_id}", also=404)  # The policy may have removed it.

        def check() -> None:
            add_garbage()
            self.observe()
            model.advance(model.began, model.ended)
            listed = [m for m in model.stored() if not (model.may_have_expired(m) or m.is_hidden)]
            overdue = [m.id for m in listed if model.is_finished(m) or model.is_beyond_limit(m, certain=True)]
            require(not overdue, "cleanup", f"messages {overdue} are not removed")

        # The next steps then race with a pass, even if nothing is overdue.
        add_garbage()
        add_garbage()
        self.eventually(check)

    # The node

    def restart(self) -> None:
        gracefully = self.random.random() < 0.3
        self.script.append(f"restart {'TERM' if gracefully else 'KILL'}")
        self.node.stop(gracefully)
        self.recover()

    def recover(self) -> None:
        self.node.start()
        for consumer in self.model.consumers.values():
            consumer.grants.clear()
        for message in self.model.stored():
            message.stays_hidden = False
        self.model.trusts_clock = self.call("GET", "/status")["clock"].get("synchronized", False)
        self.reconfigured()

    def wait(self) -> None:
        """Lets delays end and messages expire."""
        self.script.append("sleep 0.8")
        time.sleep(0.8)

    def audit(self, route: str = "/consumers") -> None:
        self.script.append(f"call GET {route}")
        self.eventually(lambda: self.check_consumers(route))
        if "states" in self.features:
            jobs = [(consumer, job) for consumer in self.model.consumers.values() for job in consumer.jobs.values()]
            for consumer, job in self.random.sample(jobs, min(4, len(jobs))):
                self.eventually(partial(self.check_job, consumer, job))

    def audit_backlogs(self) -> None:
        """Runs once, because the node limits the time that it spends on refreshing this route."""
        self.audit("/backlogs")

    def audit_usage(self) -> None:
        self.eventually(self.check_usage)

    def begin(self) -> None:
        self.node.start()
        self.define(FAILED, {"recipient": FAILED, "keep": True, "attempts": 2, "backoff": []}, 0)

    def finish(self) -> None:
        for consumer in self.model.consumers.values():
            self.drain(consumer)
