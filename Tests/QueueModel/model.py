"""The model of a node: its messages, its consumers and what retention may remove. It does no I/O.

Expiry and compaction race with requests. If one of them may have come first, a job records that outcome in `doubts`,
until a listing of the messages decides.
"""

import collections
import math
from collections.abc import Collection

from jobs import EARLY, JSON, LATE, PENDING, RACES, Consumer, Job, Message, covers, require, seconds, selects

# For how many seconds compaction leaves an expired message.
EXPIRED_GRACE = 60
# How many seconds old the cutoff of a size limit can be.
CUTOFF_AGE = 1
# Within how many seconds readers see that a limit has begun or ceased to cover a message.
LIMIT_DELAY = 5
# The outcomes of the jobs that a seek back replays.
HANDLED = {"acked", "moved", "collapsed", "skipped", "discarded"}


class Model:
    def __init__(self) -> None:
        self.messages: dict[int, Message] = {}
        self.consumers: dict[str, Consumer] = {}
        self.rules: list[JSON] = []
        self.policy: JSON = {}
        # Up to this ID, a reader may get a gap for the messages of other recipients.
        self.shared_gap: float = 0
        # The copies in `deadTo`, by the ID of their original.
        self.copies: dict[int, list[Message]] = collections.defaultdict(list)
        # For each `deadTo`, how many copies it may have that expired before they were listed.
        self.unseen_copies: collections.Counter[str] = collections.Counter()
        # After a restart on a machine whose clock is not synchronized, retention ignores age and expiry.
        self.trusts_clock = True
        # The latest request was processed at some time between these two.
        self.began = self.ended = 0.0
        # The model knows what may have happened up to this time.
        self.advanced_to = 0.0

    def stored(self, recipient: str | None = None) -> list[Message]:
        return [m for m in self.messages.values() if m.is_stored and recipient in (None, m.recipient)]

    def pending(self, message: Message) -> list[tuple[Consumer, Job]]:
        consumers = self.consumers.values()
        return [(each, job) for each in consumers if (job := each.jobs.get(message.id)) and job.state in PENDING]

    def may_have_expired(self, message: Message) -> bool:
        return message.expires <= self.ended + EARLY

    def has_expired(self, message: Message) -> bool:
        return message.expires < self.began - LATE

    # Requests

    def accept(self, message: Message) -> None:
        self.messages[message.id] = message
        for consumer in self.consumers.values():
            if consumer.matches(message):
                consumer.open_job(message, set())

    def delete(self, message: Message) -> None:
        message.is_stored = False
        message.deleted_at = self.ended
        for _, job in self.pending(message):
            job.state = "deleted"
        for copy in self.copies_of(message):
            self.delete(copy)

    def copies_of(self, message: Message) -> list[Message]:
        return [copy for copy in self.copies[message.id] if copy.is_stored]

    def skip(self, consumer: Consumer, last: int) -> None:
        for job in consumer.having(*PENDING):
            if job.message.id <= last:
                job.state = "skipped"
        for job in consumer.having("moved"):
            # A seek beyond all that the queue has read forgets the moves.
            job.doubts.add("acked")

    def seek(self, consumer: Consumer, after: int, kept: Collection[Job] = ()) -> None:
        """`kept` are the unhandled jobs that a seek back leaves as they are."""
        self.doubt_heirs(consumer)
        # A seek back may stop after the messages that a limit hides. Their jobs then keep their outcomes.
        limited = [m.id for m in self.stored() if consumer.matches(m) and m.limited_at > self.began - LIMIT_DELAY]
        for job in consumer.having(*PENDING):
            if job in kept:
                continue
            if job.state != "unread" and after < job.message.id <= max(limited, default=0):
                job.doubts.add("skipped")
            job.state = "skipped" if job.message.id <= after else "absent"
        for job in consumer.having("moved"):
            # A seek also forgets the moves.
            job.doubts.add("acked")
        for job in consumer.having("acked"):
            if job.message.id > after and not job.message.is_stored:
                # The seek takes back the ack, so the queue may report why it can't deliver the message again.
                job.doubts.add("absent")
        for message in self.stored():
            if message.id > after and consumer.matches(message):
                # Tolerance: after a backward seek, the node may or may not deliver a message that is hidden or removed,
                # so the job may have either state and outcome.
                may_be_gone = message.is_at_risk or self.may_have_expired(message)
                doubts = {"absent"} if may_be_gone else set()
                if message.id in limited:
                    earlier = consumer.jobs[message.id].outcomes if message.id in consumer.jobs else set()
                    doubts |= {"absent", "dropped"} | (earlier & {"acked", "moved"})
                if kept and message.id in consumer.jobs:
                    # Such a seek does not forget the moves, which show once the job's outcome is unknown.
                    doubts |= consumer.jobs[message.id].outcomes & {"moved"}
                was_handled = message.id in consumer.jobs and bool(consumer.jobs[message.id].outcomes & HANDLED)
                consumer.open_job(message, doubts)
                consumer.jobs[message.id].is_hidden_replay = was_handled and message.id in limited
            elif message.id > after and message.id in consumer.jobs and consumer.jobs[message.id] not in kept:
                # It was handled under a former filter, and is delivered again if a later filter matches it.
                consumer.former.append(consumer.jobs.pop(message.id))

    def change_filter(self, consumer: Consumer, settings: JSON) -> list[Job]:
        """Returns the jobs of stored messages that only the new filter matches. The node may deliver them or not."""
        unmatched = [message for message in self.stored() if not consumer.matches(message)]
        excluded = [job.message for job in consumer.having("skipped") if not consumer.matches(job.message)]
        for message in self.stored():
            if "removeHandled" not in settings:
                break
            message.had_cleaning_queue |= covers(consumer.settings, message.recipient)
            if consumer.may_have_got(message):
                message.former_ages.add(settings["removeHandled"])
                consumer.formerly_cleaned.add(message)
        consumer.settings = settings
        consumer.changed_after = max(self.messages, default=0)
        for job in consumer.having("unread"):
            if not consumer.matches(job.message):
                job.state = "skipped"
        for message in excluded:
            if not message.is_stored and consumer.matches(message):
                # It would be a job again, so the queue may report why it can't deliver the message.
                consumer.open_job(message, set()).state = "absent"
        taken = {job.message for job in consumer.having("acked", "moved", "discarded", *PENDING)}
        # Tolerance: the node may or may not deliver a newly matched message, so its job may also be absent.
        return [consumer.open_job(m, {"absent"}) for m in unmatched if consumer.matches(m) and m not in taken]

    def cut_over(self, consumer: Consumer, settings: JSON | None, last: int) -> None:
        """Changes the filter for the messages after `last`. Without settings, the consumer drains."""
        was_draining = consumer.is_draining
        consumer.may_have_hidden_period = False
        consumer.periods = [*(each for each in consumer.periods if each[0] < math.inf), (last, consumer.route)]
        self.change_filter(consumer, settings or consumer.settings)
        if not was_draining:
            consumer.own_periods, consumer.heirs, consumer.possible_heirs = len(consumer.periods), set(), set()
        if settings is None:
            consumer.periods.append((math.inf, {}))

    def take_over(self, consumer: Consumer, route: JSON, last: int) -> None:
        """Gives a draining consumer this route after `last`. With its whole filter, it no longer drains."""
        consumer.periods[-1] = (last, consumer.route)
        if route is consumer.settings:
            consumer.changed_after = max(consumer.changed_after, last)
        else:
            consumer.periods.append((math.inf, route))

    def doubt_heirs(self, consumer: Consumer) -> None:
        """After a backward seek or another filter, the node may not know which queues this one has replaced."""
        for each in self.consumers.values():
            each.heirs.discard(consumer)

    def change_former_cleanup(self, consumer: Consumer, age: str) -> None:
        for message in consumer.formerly_cleaned:
            message.former_ages.add(age)

    # Retention

    def rule(self, recipient: str) -> JSON | None:
        return next((rule for rule in self.rules if covers(rule, recipient)), None)

    def set_policy(self, policy: JSON, last: int) -> None:
        self.policy = policy
        self.shared_gap = math.inf if policy else last

    def set_rules(self, rules: list[JSON]) -> None:
        if len(rules) < len(self.rules):
            # The rule around a removed one inherits its gap.
            self.shared_gap = max([self.shared_gap, *(m.id for m in self.messages.values() if m.may_be_lost)])
        before = {message: self.rule(message.recipient) for message in self.stored()}
        # An exact name overrides every prefix, and a longer prefix a shorter one.
        self.rules = sorted(rules, key=lambda rule: ("recipient" not in rule, -len(rule.get("recipientPrefix", ""))))
        for message, rule in before.items():
            limit = (self.rule(message.recipient) or {}).get("maxMessages", math.inf)
            message.was_excess &= limit <= (rule or {}).get("maxMessages", 0)
            if rule != self.rule(message.recipient):
                message.within_limits_at = self.ended
                message.stays_hidden = False

    def cleaning_queues(self, message: Message, certain: bool) -> list[Consumer]:
        """The queues with `removeHandled` that certainly or possibly had the recipient when the message was stored."""
        queues = [each for each in self.consumers.values() if "removeHandled" in each.settings]
        queues = [each for each in queues if covers(each.settings, message.recipient)]
        if not certain:
            return queues
        # Tolerance: a cleanup need not remove a message next to a takeover, because the API does not show whether the
        # takeover began before or after it.
        active = [each for each in queues if not each.is_draining and message not in each.near_takeover]
        return [each for each in active if message.id > max(each.start, each.changed_after)]

    def removal_ages(self, message: Message, certain: bool) -> set[str]:
        """The values of `removeHandled` that certainly or possibly apply. A cleanup covers only its queue's jobs."""
        ages = set() if certain else set(message.former_ages)
        for each in self.cleaning_queues(message, certain):
            is_job = selects(each.settings, message) if certain else each.may_have_got(message)
            if is_job and message.id > each.start:
                ages.add(each.settings["removeHandled"])
        return ages

    def is_cleaned(self, message: Message, certain: bool) -> bool:
        """Whether the message is certainly or possibly removed once no consumer needs it."""
        rule = self.rule(message.recipient)
        if rule is None:
            return "0s" in self.removal_ages(message, certain) and self.removal_ages(message, not certain) <= {"0s"}
        is_claimed = any(each.keeps and each.matches(message) for each in self.consumers.values())
        return bool(rule.get("untilHandled")) and not rule.get("paused") and is_claimed

    def is_rejected(self, message: Message, certain: bool) -> bool:
        """Whether the message is no job of the queue whose quota covers it, and therefore takes none of the quota."""
        rule = self.rule(message.recipient) or {}
        is_quota = rule.get("whenFull") == "refuse" and rule.get("untilHandled") and not rule.get("paused")
        has_queue = self.cleaning_queues(message, certain) or (message.had_cleaning_queue and not certain)
        return bool(is_quota and not self.is_cleaned(message, certain) and has_queue)

    def is_finished(self, message: Message, certain: bool = True) -> bool:
        return not self.pending(message) and self.is_cleaned(message, certain)

    def is_protected(self, message: Message) -> bool:
        return any(consumer.keeps for consumer, _ in self.pending(message))

    def is_beyond_limit(self, message: Message, certain: bool, counted: list[Message] | None = None) -> bool:
        """Whether a limit certainly or possibly removes the message, although a consumer may not have handled it."""
        rule = self.rule(message.recipient)
        limits = rule or (self.policy if self.policy and not self.removal_ages(message, not certain) else {})
        if not limits or limits.get("paused"):
            return False
        is_excess = message.was_excess
        if certain and is_excess:
            counted = self.counted(message.recipient, certain) if counted is None else counted
            newer = [m for m in counted if m.id > message.id]
            is_excess = len(newer) >= limits.get("maxMessages", math.inf)
        if self.is_protected(message):
            return is_excess and limits.get("whenFull") == "drop"
        now = self.ended + EARLY if not certain else self.began - LATE if self.trusts_clock else 0
        is_old = "maxAge" in limits and message.timestamp + seconds(limits["maxAge"]) <= now
        # A quota removes only rejected messages, and what consumers without `keep` hold.
        yields = self.is_cleaned(message, certain) or self.is_rejected(message, certain)
        return is_old or (is_excess and (limits.get("whenFull") != "refuse" or yields))

    def counted(self, recipient: str, certain: bool) -> list[Message]:
        """The messages that certainly or possibly count towards the size limit of the recipient's rule."""
        kept = [m for m in self.stored(recipient) if self.is_protected(m) or not self.is_cleaned(m, certain)]
        kept = [m for m in kept if self.is_protected(m) or not self.is_rejected(m, not certain)]
        return [m for m in kept if not (self.may_have_expired(m) or m.is_hidden if certain else self.has_expired(m))]

    def lasting(self, recipient: str) -> list[Message]:
        """The messages that keep the older ones hidden.

        Compaction may remove any message that was once beyond the limit, and need not begin with the oldest one.
        """
        return [m for m in self.counted(recipient, certain=True) if not self.is_beyond_limit(m, certain=False)]

    def overfills_recipient(self, batch: list[Message], certain: bool) -> bool:
        """Whether the batch certainly or possibly exceeds the quota of a rule."""
        for recipient, count in collections.Counter(message.recipient for message in batch).items():
            rule = self.rule(recipient) or {}
            is_quota = rule.get("whenFull") == "refuse" and not rule.get("paused")
            if is_quota and len(self.counted(recipient, certain)) + count > rule["maxMessages"]:
                return True
        return False

    def overfills_queue(self, batch: list[Message], certain: bool) -> bool:
        """The same for a queue's `maxMessages`, which counts only its own unhandled jobs."""
        for each in self.consumers.values():
            count = sum(map(each.matches, batch))
            jobs = [job for job in each.having(*PENDING) if not (job.doubts or self.may_have_expired(job.message))]
            unhandled = len(jobs) if certain else sum(map(self.may_fill_queue, [*each.jobs.values(), *each.former]))
            if count and unhandled + count > each.settings.get("maxMessages", math.inf):
                return True
        return False

    def may_fill_queue(self, job: Job) -> bool:
        # Tolerance: a quota rounds an expiry up by as much as 128 ms, while lookups and leases use the exact time. So a
        # job that they have just shown to be expired may still count.
        has_just_expired = job.outcomes & {"expired", "expiredDead"} and not self.has_expired(job.message)
        return bool(job.outcomes & PENDING or has_just_expired)

    # Time and compaction

    def advance(self, began: float, ended: float) -> None:
        """Records what may have happened by itself until a request ended, and what must have before it began."""
        self.began, self.ended = began, ended
        stored = self.stored()
        for recipient in {message.recipient for message in stored}:
            if limit := (self.rule(recipient) or {}).get("maxMessages"):
                for id in sorted(message.id for message in stored if message.recipient == recipient)[:-limit]:
                    self.messages[id].was_excess = True
        # Counting again for each message would take most of the model's time.
        counted = {name: self.lasting(name) for name in {m.recipient for m in stored if m.was_excess}}
        for message in stored:
            is_droppable = self.is_beyond_limit(message, certain=False)
            is_finished = self.is_finished(message, certain=False)
            message.is_at_risk = message.is_at_risk or is_droppable or is_finished
            if is_droppable and (rule := self.rule(message.recipient)):
                message.limited_at = ended
                if "recipientPrefix" in rule:
                    self.shared_gap = max(self.shared_gap, message.id)
            is_cleaned = is_droppable and self.is_cleaned(message, certain=False)
            if is_droppable and not message.may_be_lost:
                message.may_be_lost_at = self.advanced_to
            message.may_be_cleaned |= is_finished or (is_cleaned and not self.is_protected(message))
            # Without its `keep` consumer, a handled message counts towards the size limit, which then applies anew.
            counts_again = message.is_handled_excess and not is_cleaned
            message.is_handled_excess = is_cleaned and message.was_excess and not self.is_protected(message)
            is_beyond = is_droppable and self.is_beyond_limit(message, True, counted.get(message.recipient))
            if counts_again or not is_beyond:
                message.within_limits_at = ended
                message.stays_hidden = False
            if is_droppable:
                for consumer, job in self.pending(message):
                    is_counted = (consumer.keeps or consumer.has_workers) and not job.is_hidden_replay
                    job.doubts |= {"dropped"} if is_counted else {"dropped", "absent"}
            if self.may_have_expired(message):
                for consumer, job in self.pending(message):
                    self.expire(consumer, job)
        self.advanced_to = began

    def expire(self, consumer: Consumer, job: Job) -> None:
        outcome = "expiredDead" if job.state == "dead" else "expired"
        if job.state == "leased":
            # Its worker may still acknowledge it, unless compaction has removed the message.
            if self.policy or job.message.expires + EXPIRED_GRACE <= self.ended:
                job.doubts.add(outcome)
        elif not self.has_expired(job.message):
            job.doubts.add(outcome)
        else:
            if job.state == "dead" and "deadTo" in consumer.settings:
                # It may have been moved, and its copy has expired unseen.
                job.doubts.add("moved")
                self.unseen_copies[consumer.settings["deadTo"]] += 1
                for each in self.consumers.values():
                    if covers(each.settings, consumer.settings["deadTo"]):
                        each.former.append(Job(job.message, "expired", {"absent"}))
            job.state = outcome

    def move(self, name: str, id: int, copy: Message) -> None:
        job = self.consumers[name].jobs[id]
        require(job.state == "dead", "move", f"{name} moved message {id}, which is {job.state}")
        job.state = "moved"
        job.doubts.clear()
        self.copies[id].append(copy)
        self.accept(copy)

    def observe(self, listed: set[int]) -> None:
        """Compares the stored messages with a listing, which resolves the doubts about them."""
        self.advance(self.began, self.ended)
        for id in listed:
            message = self.messages[id]
            require(message.is_stored and not self.has_expired(message), "return", f"message {id} is listed again")
            require(not message.stays_hidden, "return", f"message {id} is listed again beyond its limit")
            message.is_at_risk = message.is_hidden = False
        for message in self.stored():
            if message.id in listed or self.may_have_expired(message):
                continue
            names = [consumer.name for consumer, _ in self.pending(message)]
            need = f"{' and '.join(names)} had not handled it" if names else "nothing allows that"
            require(message.is_at_risk, "loss", f"message {message.id} was removed, but {need}")
            if not message.is_missing:
                message.missing_at = self.ended
            message.is_hidden = message.limited_at > self.began - LIMIT_DELAY
            if message.is_hidden:
                has_rule = self.rule(message.recipient) is not None
                message.stays_hidden = has_rule and message.within_limits_at < self.began - CUTOFF_AGE
                continue
            message.is_stored = False
            for _, job in self.pending(message):
                job.state = "vanished"
        for consumer in self.consumers.values():
            for job in [*consumer.jobs.values(), *consumer.former]:
                if job.message.id in listed:
                    may_be_dropped = job.message.limited_at > 0 and job.state not in PENDING
                    job.doubts -= RACES - {"dropped", "absent"} if may_be_dropped else RACES
                require(job.outcomes, "order", f"{consumer.name} has passed over message {job.message.id}")
