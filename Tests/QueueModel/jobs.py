"""The model of one consumer: what the documentation promises about its deliveries.

A *job* is one message as one consumer sees it. The model does not predict which job a lease returns. It is told what
happened, and raises `Violation` if that is not allowed.
"""

import math
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any

JSON = dict[str, Any]

PENDING = {"unread", "leased", "waiting", "dead"}
# What may already have happened to a job. An absent one never existed, or left without being counted.
RACES = {"dropped", "expired", "expiredDead", "absent"}
# Tolerance: an event may be this many seconds early or late, because the node rounds times, and reads its clock once
# for many decisions.
EARLY, LATE = 0.01, 0.25


class Violation(Exception):
    def __init__(self, check: str, detail: str) -> None:
        super().__init__(f"{check}: {detail}")
        self.check = check


def require(condition: object, check: str, detail: str) -> None:
    if not condition:
        raise Violation(check, detail)


def seconds(duration: str) -> float:
    number = duration.rstrip("msh")
    return int(number) * {"ms": 0.001, "s": 1, "h": 3600}[duration.removeprefix(number)]


def covers(selector: JSON, recipient: str) -> bool:
    """Whether a consumer's settings or a rule include the recipient."""
    if "recipientPrefix" in selector:
        return recipient.startswith(selector["recipientPrefix"])
    return recipient in selector.get("recipients", [selector.get("recipient")])


def includes(wide: JSON, narrow: JSON) -> bool:
    """Whether the first filter matches every message that the second one matches."""
    recipients = narrow.get("recipients") or [narrow.get("recipient") or narrow["recipientPrefix"] + "*"]
    has_sender = wide.get("sender") in (None, narrow.get("sender"))
    kinds = narrow.get("match", {}).get("kind", ["*"])
    has_kinds = "match" not in wide or set(kinds) <= set(wide["match"]["kind"])
    return has_sender and has_kinds and all(covers(wide, each) for each in recipients)


def overlaps(left: JSON, right: JSON) -> bool:
    """Whether a message can match both filters. Empty settings match nothing."""
    if not (left and right):
        return False
    names = [name for each in (left, right) for name in each.get("recipients") or [each.get("recipient")] if name]
    names += [each["recipientPrefix"] for each in (left, right) if "recipientPrefix" in each]
    kinds = [set(each["match"]["kind"]) for each in (left, right) if "match" in each]
    shares_kind = len(kinds) < 2 or bool(kinds[0] & kinds[1])
    return shares_kind and any(covers(left, name) and covers(right, name) for name in names)


@dataclass(eq=False)
class Message:
    id: int
    recipient: str
    sender: str
    kind: str
    group: str | None = None
    priority: int = 4
    timestamp: float = 0
    expires: float = math.inf
    is_stored: bool = True
    # Whether retention was allowed to remove it at some time since it was last listed.
    is_at_risk: bool = False
    # Whether it has been beyond the size limit of its current rule. The node may act on that later.
    was_excess: bool = False
    # When a limit of a rule may last have covered it; 0 for never. A lease may then have dropped its jobs.
    limited_at: float = 0
    # Whether the last listing omitted it because of such a limit.
    is_hidden: bool = False
    # When it may last have been within its limits.
    within_limits_at: float = 0
    # Whether it has been certainly beyond a limit ever since a listing omitted it, without a restart or a new rule.
    stays_hidden: bool = False
    # Whether it may be beyond a limit in which it takes no space, because it is handled.
    is_handled_excess: bool = False
    deleted_at: float = math.inf
    # From when on a limit may have hidden or removed it, which is a gap for readers.
    may_be_lost_at: float = math.inf
    # Since when listings show that it is certainly hidden or removed. Valid only while `is_missing`.
    missing_at: float = math.inf
    # Whether a cleanup may ever have hidden or removed it, which is no gap.
    may_be_cleaned: bool = False
    # The `removeHandled` of consumers whose job it was before a change of their filter. It may still apply.
    former_ages: set[str] = field(default_factory=set)
    # Whether its recipient had a queue with `removeHandled` before such a change.
    had_cleaning_queue: bool = False

    @property
    def may_be_lost(self) -> bool:
        return self.may_be_lost_at < math.inf

    @property
    def is_missing(self) -> bool:
        return self.stays_hidden or not self.is_stored


def selects(selector: JSON, message: Message) -> bool:
    has_sender = selector.get("sender", message.sender) == message.sender
    has_kind = "match" not in selector or message.kind in selector["match"]["kind"]
    return covers(selector, message.recipient) and has_sender and has_kind


@dataclass(eq=False)
class Job:
    message: Message
    state: str = "unread"
    # Tolerance: while expiry or a limit races with a request, the job may also be in these states. Either outcome is
    # right, until a listing decides.
    doubts: set[str] = field(default_factory=set)
    attempt: int = 0
    lease: str = ""
    # The earliest and the latest end of a retry's delay.
    due: tuple[float, float] = (0, 0)
    # Whether a limit may have hidden it when a seek replayed it. It then never counts as dropped, even if it returns.
    is_hidden_replay: bool = False

    @property
    def outcomes(self) -> set[str]:
        """The states that the job may be in. A vanished job has left for one of the reasons in `doubts`."""
        return self.doubts | {self.state} - {"vanished"}

    @property
    def may_be_beyond_limit(self) -> bool:
        """Whether a rule may have hidden the job. Only its queue can tell whether it is still pending."""
        return self.message.limited_at > 0 and "dropped" in self.doubts


@dataclass(eq=False)
class Consumer:
    name: str
    settings: JSON
    start: int
    jobs: dict[int, Job] = field(default_factory=dict)
    # Jobs that a seek or a new filter has replaced. They still count in the totals.
    former: list[Job] = field(default_factory=list)
    has_workers: bool = False
    # The last message before the latest change of the filter.
    changed_after: int = 0
    # The messages of its earlier filters, to which a new `removeHandled` also applies.
    formerly_cleaned: set[Message] = field(default_factory=set)
    # The last message before each cutover, and the settings until then. Empty settings match nothing.
    periods: list[tuple[float, JSON]] = field(default_factory=list)
    # How many of the periods had ended when it began to drain.
    own_periods: int = 0
    # After a backward seek, the node may have kept a period to remember which draining queue this one has replaced.
    may_have_hidden_period: bool = False
    # The messages between the last job that a takeover left out and the first that it took.
    near_takeover: set[Message] = field(default_factory=set)
    # The queues that have certainly, and those that have possibly, replaced it since it began to drain.
    heirs: set["Consumer"] = field(default_factory=set, repr=False)
    possible_heirs: set["Consumer"] = field(default_factory=set, repr=False)
    # The group of each lease that counts towards the rates, and the earliest and the latest time of its grant.
    grants: list[tuple[str | None, float, float]] = field(default_factory=list)

    @property
    def keeps(self) -> bool:
        return bool(self.settings.get("keep"))

    @property
    def is_draining(self) -> bool:
        return bool(self.periods) and self.periods[-1][0] == math.inf

    @property
    def route(self) -> JSON:
        """The filter for new messages."""
        return self.periods[-1][1] if self.is_draining else self.settings

    def matches(self, message: Message) -> bool:
        # A message that is not stored yet has the ID 0.
        id = message.id or math.inf
        return selects(next((earlier for last, earlier in self.periods if id <= last), self.settings), message)

    def rewind(self, position: int, target: int) -> None:
        """A backward seek applies the current filter to the periods that the consumer has finished."""
        handled = min((job.message.id - 1 for job in self.having("leased", "waiting", "dead")), default=position)

        def is_finished(period: tuple[float, JSON]) -> bool:
            last, earlier = period
            if not earlier:
                return last < math.inf
            return last < position and (last < handled or includes(self.settings, earlier))

        passed = list(takewhile(is_finished, self.periods[: self.own_periods] if self.is_draining else self.periods))
        if passed and target <= passed[-1][0] and target < position:
            pending = self.periods[len(passed) :]
            self.periods = [(passed[-1][0], self.settings), *pending] if pending else []
            self.own_periods -= len(passed) - 1

    def having(self, *states: str) -> list[Job]:
        return [job for job in self.jobs.values() if job.state in states]

    def may_have_got(self, message: Message) -> bool:
        return message.id in self.jobs and self.jobs[message.id].outcomes != {"absent"}

    def open_job(self, message: Message, doubts: set[str]) -> Job:
        if message.id in self.jobs:
            self.former.append(self.jobs[message.id])
        self.jobs[message.id] = Job(message, doubts=doubts)
        return self.jobs[message.id]

    def due(self, job: Job) -> tuple[float, float]:
        if job.state == "waiting" or "delay" not in self.settings:
            return job.due
        end = job.message.timestamp + seconds(self.settings["delay"])
        return end - EARLY, end + LATE

    def rivals(self, job: Job) -> list[Job]:
        """The other jobs among which `collapse` chooses the latest."""
        return self.collapsing_with(job, "unread") if job.state == "unread" else []

    def collapsing_with(self, job: Job, *states: str) -> list[Job]:
        """With `collapse`, the other jobs of the group that are in these states."""
        if not self.settings.get("collapse") or job.message.group is None:
            return []
        return [o for o in self.having(*states) if o is not job and o.message.group == job.message.group]

    def predecessors(self, job: Job) -> list[Job]:
        """The jobs that must be delivered or finished before this one."""
        if self.settings.get("collapse") and job.message.group is not None:
            is_ordered_retry = self.settings.get("ordered") and job.state == "waiting"
            retries = self.collapsing_with(job, "waiting") if is_ordered_retry else []
            return self.collapsing_with(job, "leased") + [o for o in retries if o.message.id < job.message.id]
        group = [other for other in self.having("unread", "waiting", "leased") if other is not job]
        group = [other for other in group if other.message.group == job.message.group]
        if self.settings.get("ordered"):
            place = (job.state == "unread", job.message.id)
            return [o for o in group if o.state == "leased" or (o.state == "unread", o.message.id) < place]
        if "push" in self.settings:
            # Parallel requests arrive in any order.
            return []
        lane = [other for other in group if other.state == job.state == "unread"]
        return [o for o in lane if o.message.priority == job.message.priority and o.message.id < job.message.id]

    def has_free_lease(self, job: Job, leased: list[Job]) -> bool:
        in_group = sum(other.message.group == job.message.group for other in leased)
        group_limit = self.settings.get("maxLeasedPerGroup", math.inf)
        return len(leased) < self.settings.get("maxLeased", 1000) and in_group < group_limit

    def is_within_rates(self, job: Job, now: float, certain: bool) -> bool:
        """Whether the rates certainly or possibly allow a lease of the job."""
        for name in {"rate", "ratePerGroup"} & self.settings.keys():
            count, period = self.settings[name].split("/")
            grants = [grant for grant in self.grants if name == "rate" or grant[0] == job.message.group]
            starts = [latest + LATE if certain else earliest - EARLY for _, earliest, latest in grants]
            if sum(now < start + seconds(period) for start in starts) >= int(count):
                return False
        return True

    def eligible(self, now: float) -> list[Job]:
        """The jobs that a lease could certainly return."""
        if self.settings.get("paused"):
            return []
        leased = self.having("leased")
        due = [job for job in self.having("unread", "waiting") if not job.doubts and self.due(job)[1] <= now]
        latest = [j for j in due if all(o.message.id < j.message.id for o in self.collapsing_with(j, "unread"))]
        allowed = [job for job in latest if self.has_free_lease(job, leased) and self.is_within_rates(job, now, True)]
        return [job for job in allowed if not self.predecessors(job)]

    def urgency(self, job: Job) -> int:
        """The highest priority at which the job may be leased. Messages that wait for it or yield to it lend theirs."""
        lenders = self.having("unread") if self.settings.get("ordered") else self.rivals(job)
        lenders += self.collapsing_with(job, "waiting")
        return max(o.message.priority for o in [job, *lenders] if o.message.group == job.message.group)

    def deliver(self, id: int, began: float, now: float) -> Job:
        """Records a lease that was granted at some time between `began` and `now`."""
        what = f"{self.name} got message {id}"
        require(id in self.jobs, "filter", f"{what}, which is not for it")
        job = self.jobs[id]
        require(job.state in ("unread", "waiting"), "repeat", f"{what}, which is {job.state}")
        require(not self.settings.get("paused"), "pause", f"{what} while it is paused")
        rivals = self.rivals(job)
        require(any(self.due(each)[0] <= now for each in [job, *rivals]), "delay", f"{what} before it is due")
        require(self.is_within_rates(job, now, certain=False), "rate", f"{what} beyond its rate")
        self.grants.append((job.message.group, began, now))
        for other in rivals:
            is_replaced = other.message.id < id
            require(is_replaced or other.doubts, "collapse", f"{what} instead of {other.message.id}")
            # The lease does not reach a later job that a limit hides. It stays unread until the queue drops it.
            if is_replaced:
                other.state = "collapsed"
            elif not other.may_be_beyond_limit:
                other.state = "vanished"
        self.replace_retries(job, began)
        for other in self.predecessors(job):
            require(other.doubts, "order", f"{what} while {other.message.id} is {other.state}")
            other.state = "vanished"
        leased = [other for other in self.having("leased") if not other.doubts]
        require(self.has_free_lease(job, leased), "limit", f"{what} beyond its limit of leases")
        job.state = "leased"
        job.attempt += 1
        job.doubts -= {"expired", "expiredDead"}
        return job

    def replace_retries(self, job: Job, began: float) -> None:
        """With `collapse`, a newer message replaces a retry, so that the retry neither runs nor holds it up."""
        id = job.message.id
        if job.state == "unread":
            for retry in self.collapsing_with(job, "waiting"):
                if retry.message.id < id:
                    retry.state = "collapsed"
            return
        unread = self.collapsing_with(job, "unread")
        newer = [o.message.id for o in unread if o.message.id > id and self.due(o)[1] <= began]
        require(not newer or any(o.doubts for o in unread), "collapse", f"{self.name} retried {id} instead of {newer}")

    def fail(self, job: Job, span: tuple[float, float], delay: float | None = None, is_fatal: bool = False) -> None:
        """Counts an attempt that failed at some time within `span`."""
        is_last = 0 < self.settings["attempts"] <= job.attempt
        job.state = "dead" if is_fatal or is_last else "waiting"
        if delay is None:
            delay = sum(map(seconds, self.settings["backoff"][: job.attempt][-1:]))
        job.due = (span[0] + delay - EARLY, span[1] + 1.2 * delay + LATE) if delay else (0, 0)

    def release(self, job: Job) -> None:
        job.state = "waiting"
        job.attempt -= 1
        job.due = (0, 0)

    def redrive(self, job: Job, discard: bool) -> None:
        job.state = "discarded" if discard else "waiting"
        job.attempt = 0
        job.due = (0, 0)

    def bounds(self, states: set[str]) -> tuple[int, int]:
        """How many jobs are certainly, and how many are possibly, in one of these states."""
        outcomes = [job.outcomes for job in [*self.jobs.values(), *self.former]]
        return sum(each <= states for each in outcomes), sum(bool(each & states) for each in outcomes)
