"""The model of one reader: what the documentation promises about its messages and gaps. It does no I/O.

- Each matching message arrives once and in order, unless it has expired, was deleted or cleaned up, or a gap covers it.
- A gap excuses only the messages that a limit may have removed, and needs such a message.
- A further gap needs a further loss, a cutover, or a full page since the previous gap.
"""

import math
from dataclasses import dataclass, field, replace
from itertools import pairwise

from jobs import JSON, LATE, Consumer, Message, covers, require, selects
from model import Model
from reader import Delivery, Event, Gap, Jump, Refusal


@dataclass
class Reading:
    model: Model
    source: Consumer | JSON
    # The reader starts after an ID between these two.
    earliest: int
    latest: int
    page_size: int
    # By how many seconds the reader's node may apply a limit later than the primary.
    lag: float
    # For a new stream, which does not resume from an ID: the last ID at its request. 0 for other readers.
    origin: int = 0
    # The model's `shared_gap` at that request.
    shared_gap_at_origin: float = 0
    # The node had read the first page of the stream by this time.
    first_page_at: float = math.inf
    # Copies of the consumer since the reader began. Each but the last has an entry in `ends`.
    versions: list[Consumer] = field(default_factory=list)
    # The last message that was stored while the version applied.
    ends: list[int] = field(default_factory=list)
    received: list[int] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    jumps: list[Jump] = field(default_factory=list)
    is_refused: bool = False
    is_name_reused: bool = False

    @property
    def is_orphaned(self) -> bool:
        return isinstance(self.source, Consumer) and self.source not in self.model.consumers.values()

    def follow_consumer(self, last_id: int) -> None:
        """Called at the start, and after each change of the set-up."""
        if isinstance(self.source, Consumer):
            self.is_name_reused |= self.is_orphaned and self.source.name in self.model.consumers
            if self.versions:
                self.ends.append(last_id)
            self.versions.append(replace(self.source, periods=list(self.source.periods)))

    def verdicts(self, message: Message) -> set[bool]:
        """Whether the message is for the reader. Both values, if that depends on when the node has read it."""
        # Tolerance: after its consumer's removal, a reader may get any message. Its `next` link then applies the filter
        # in its URL, or gets 404.
        if self.is_orphaned:
            return {True, False}
        if message.id <= self.earliest:
            return {False}
        verdicts = {False} if message.id <= self.latest else set()
        if not isinstance(self.source, Consumer):
            return verdicts | {selects(self.source, message)}
        # Tolerance: the reader may or may not get a message between the last job that a takeover left and the first
        # that it took, because the node may have read it before or after the takeover.
        if message in self.source.near_takeover:
            return {True, False}
        # Tolerance: the reader may or may not get a message that was stored before a change of the filter, and that
        # only one of the filters matches. The node may have read it before or after the change.
        outdated = sum(end < message.id for end in self.ends)
        return verdicts | {version.matches(message) for version in self.versions[outdated:]}

    def addresses(self, recipient: str) -> bool:
        if not isinstance(self.source, Consumer):
            return covers(self.source, recipient)
        filters = [each.settings for each in self.versions]
        filters += [settings for each in self.versions for _, settings in each.periods]
        return self.is_orphaned or any(covers(each, recipient) for each in filters)

    def record(self, event: Event) -> None:
        match event:
            case Delivery():
                self.deliver(event)
            case Gap():
                self.report(event)
            case Jump():
                self.jumps.append(event)
            case Refusal(status):
                # Tolerance: the links of a draining consumer get 422 once it stops draining, or a new consumer has its
                # name.
                has_lost_periods = any(old.periods and not new.periods for old, new in pairwise(self.versions))
                is_allowed = self.is_orphaned if status == 404 else has_lost_periods or self.is_name_reused
                require(is_allowed, "status", f"the reader got {status}")
                self.is_refused = True

    def deliver(self, delivery: Delivery) -> None:
        id = delivery.fields["id"]
        last = max(self.received, default=0)
        require(id > last, "sequence", f"message {id} arrives after {last}")
        self.received.append(id)
        message = self.model.messages.get(id)
        if message is None:
            # The copy of a dead letter can expire before the model lists it.
            is_unseen_copy = {"dead", "expires"} <= delivery.fields.keys()
            require(is_unseen_copy, "filter", f"no request explains message {id}")
            return
        require(True in self.verdicts(message), "filter", f"message {id} is not for this reader")
        gone_at = min(message.deleted_at, message.expires + LATE)
        require(delivery.requested_at < gone_at, "return", f"message {id} was deleted or expired before the request")

    def report(self, gap: Gap) -> None:
        if gap.is_reported or gap.is_flagged:
            lost = [m for m in self.model.messages.values() if m.id > gap.after and m.may_be_lost]
            # Tolerance: a gap needs no loss of the reader's own recipients up to the last message that the policy, a
            # rule for a prefix or a removed rule may have removed. The node may know only the rule, and not the
            # recipient.
            is_real = gap.after < self.model.shared_gap or any(self.addresses(m.recipient) for m in lost)
            require(is_real, "gap", f"no limit explains {gap}")
        if gap.is_reported:
            for previous in self.reported_gaps[-1:]:
                require(self.may_follow(previous, gap), "gaps", f"{previous} should have included {gap}")
        self.gaps.append(gap)

    @property
    def reported_gaps(self) -> list[Gap]:
        return [gap for gap in self.gaps if gap.is_reported]

    def may_follow(self, previous: Gap, gap: Gap) -> bool:
        """Whether the node may have been unable to report both gaps as one."""
        between = [m for m in self.model.messages.values() if previous.through < m.id <= gap.through]
        others = [m for m in between if not self.was_gap(m, previous.requested_at)]
        has_further_loss = any(m.may_be_lost and m.id > gap.after for m in others)
        # Tolerance: a gap that may end at a filler needs no further loss, because the model does not follow fillers.
        may_end_at_filler = gap.through not in self.model.messages and gap.after < self.model.shared_gap
        # The node finds hidden messages only as far as it reads for one page.
        has_full_page = sum(True in self.verdicts(m) for m in others) >= self.page_size
        return has_further_loss or may_end_at_filler or has_full_page or self.may_have_cutover(previous.after)

    def was_gap(self, message: Message, time: float) -> bool:
        """Whether the node certainly owed the reader a gap for the message at that time, and has ever since."""
        # Tolerance: a further gap may report a loss that no listing had shown before the previous gap's request (5 s
        # before, in a cluster), because each node applies limits at its own time.
        was_missing = message.is_missing and message.missing_at + self.lag < time
        # Tolerance: it may also report a loss that precedes a new stream, because such a stream may ignore a loss at
        # first, and report it after a reconnect.
        is_owed = message.id > self.origin and self.verdicts(message) == {True}
        return was_missing and is_owed and not (self.is_gone(message) or message.may_be_cleaned)

    def may_have_cutover(self, after: int) -> bool:
        has_later_period = any(last > after for version in self.versions for last, _ in version.periods)
        return has_later_period or any(version.may_have_hidden_period for version in self.versions)

    def may_be_jumped(self, message: Message) -> bool:
        # Tolerance: a reader may miss the jobs before a draining consumer's position, because its links skip the jobs
        # that workers have passed.
        if not any(jump.after < message.id <= jump.through for jump in self.jumps):
            return False
        assert isinstance(self.source, Consumer)
        jobs = [job for job in [*self.source.former, *self.source.jobs.values()] if job.message is message]
        return [job.outcomes for job in jobs] != [{"unread"}]

    def is_gone(self, message: Message) -> bool:
        return self.model.may_have_expired(message) or message.deleted_at <= self.model.ended

    def may_precede_start(self, lost: Message) -> bool:
        """A new stream gets no gap for the messages up to the last loss that the node knew at its first page."""
        # Tolerance: a stream from the oldest message or a time, or with `skip_gaps`, may or may not get such a gap,
        # because it does not resume from an ID. After a policy, this covers any message that precedes the request,
        # because the model does not know which fillers the policy has removed.
        prior = [m for m in self.model.messages.values() if m.may_be_lost_at < self.first_page_at]
        last_loss = max([self.shared_gap_at_origin, *(m.id for m in prior if self.addresses(m.recipient))])
        return lost.id <= min(self.origin, last_loss)

    def may_omit_gap(self, lost: Message) -> bool:
        """The node postpones a hidden message's gap to a later hidden one, which may then leave or return."""
        survivors = [id for id in self.received if id > lost.id]
        if not survivors or not lost.limited_at:
            return False
        hidden = [m for m in self.model.messages.values() if m.id > survivors[0] and m.limited_at]
        return any(
            self.is_gone(m) or m.may_be_cleaned or m.id in survivors or False in self.verdicts(m)
            for m in hidden
            if True in self.verdicts(m)
        )

    def is_excused(self, message: Message) -> bool:
        if self.is_gone(message) or self.may_be_jumped(message):
            return True
        # A message that a rule has hidden can return.
        was_always_visible = message.is_stored and not message.limited_at
        if was_always_visible:
            return False
        # Messages that outlive a lost one come first, so a reported gap can begin after it.
        is_covered = any(message.id <= gap.through and (gap.is_reported or gap.after < message.id) for gap in self.gaps)
        needs_no_other_gap = is_covered or self.may_precede_start(message) or self.may_omit_gap(message)
        return message.may_be_cleaned or (message.may_be_lost and needs_no_other_gap)

    def check_complete(self) -> None:
        """Needs a listing that is newer than the reader's events."""
        absent = [m for m in self.model.messages.values() if m.id not in self.received]
        owed = [m for m in absent if self.verdicts(m) == {True} and not self.is_excused(m)]
        skipped = [m.id for m in owed if m.id < max(self.received, default=0) and not m.may_be_lost]
        require(not skipped, "skip", f"messages {skipped} were skipped")
        require(not owed or self.is_refused, "unread", f"neither {[m.id for m in owed]} nor a gap for them arrive")
