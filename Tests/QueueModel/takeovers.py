"""What a draining queue takes back if another queue is removed or gets another filter by hand.

The model does not predict that. It asks the node, and holds the result to these promises:

- The queue takes back no job that its replacement has run or still gets.
- It takes back the future jobs that its replacement gives up, unless a remaining replacement is split by more than
  whole recipients.
"""

import itertools
from dataclasses import dataclass

from driver import RECIPIENTS, Driver
from jobs import JSON, PENDING, Consumer, Message, covers, overlaps, require, selects
from session import parse_message


@dataclass
class Loss:
    """A queue as it was before a change by hand."""

    consumer: Consumer
    route: JSON
    # The messages that its workers have had.
    started: set[Message]


def loss_of(consumer: Consumer) -> Loss:
    started = {job.message for job in consumer.jobs.values() if job.attempt or job.outcomes == {"acked"}}
    return Loss(consumer, consumer.route, started)


def sample(settings: JSON, recipient: str) -> Message:
    """A future message that the filter matches."""
    return Message(0, recipient, "a", settings.get("match", {"kind": ["x"]})["kind"][0])


class Takeovers(Driver):
    def follow_takeovers(self, loss: Loss) -> list[Consumer]:
        """Returns the queues whose new route is unknown, because a quota has refused the messages that test it."""
        draining = [each for each in self.model.consumers.values() if each.is_draining and each is not loss.consumer]
        concerned = [each for each in draining if overlaps(each.settings, loss.route)]
        last = self.last_id
        routes = {each: self.find_route(each) for each in concerned}
        for consumer, route in routes.items():
            earlier = consumer.route
            self.take_over(consumer, earlier if route is None else route, last, loss)
            if route is not None:
                self.check_route(consumer, earlier, loss)
        return [consumer for consumer, route in routes.items() if route is None]

    def open_taken_jobs(self, consumer: Consumer, loss: Loss) -> None:
        """Asks a queue whose route is unknown which of the lost queue's jobs it has taken back."""
        for job in loss.consumer.having(*PENDING):
            if not consumer.matches(job.message) and self.report(consumer, job.message) == "unread":
                consumer.open_job(job.message, set())

    def report(self, consumer: Consumer, message: Message) -> str | None:
        """The state of the job, or None if the message is not for the queue."""
        report = self.call("GET", f"/consumers/{consumer.name}/messages/{message.id}", also=404)
        return None if self.status == 404 else str(report["state"])

    def receives(self, consumer: Consumer, probe: Message) -> bool | None:
        """Sends a message like this one, and returns whether the queue gets it. None if a quota refuses it."""
        draft: JSON = {"sender": probe.sender, "recipient": probe.recipient, "content": ""}
        response = self.call("POST", "/messages", draft | {"attributes": {"kind": probe.kind}}, also=507)
        if self.status == 507:
            return None
        message = parse_message(response)
        self.model.accept(message)
        self.last_id = message.id
        return self.report(consumer, message) is not None

    def find_route(self, consumer: Consumer) -> JSON | None:
        """The API does not show the route of a draining queue, so this sends a message to each recipient."""
        settings = consumer.settings
        if "draining" not in self.call("GET", f"/consumers/{consumer.name}"):
            return settings
        # A route outlasts a change of the queue's own filter, until a takeover replaces it with a part of the new one.
        kinds = (Message(0, *fields) for fields in itertools.product(RECIPIENTS, "ab", "xyz"))
        former = [each for each in kinds if selects(consumer.route, each) and not selects(settings, each)]
        if former and (has_former := self.receives(consumer, former[0])) is not False:
            return consumer.route if has_former else None
        taken = []
        for recipient in filter(lambda name: covers(settings, name), RECIPIENTS):
            is_taken = self.receives(consumer, sample(settings, recipient))
            if is_taken is None:
                return None
            if is_taken:
                taken.append(recipient)
        conditions = {key: settings[key] for key in ("sender", "match") if key in settings}
        return conditions | {"recipients": taken} if taken else {}

    def take_over(self, consumer: Consumer, route: JSON, last: int, loss: Loss) -> None:
        """Finds the stored message after which the route applies, and opens the jobs that follow it."""
        model = self.model
        if route is not consumer.settings and not route and not consumer.route:
            return
        start = consumer.periods[-2][0]
        gained = [m for m in model.stored() if m.id > start and selects(route, m) and not consumer.matches(m)]
        states = {message: self.report(consumer, message) for message in gained}
        certain = [m for m in gained if not (m.is_at_risk or m.limited_at or model.may_have_expired(m))]
        boundary = max((message.id for message in certain if not states[message]), default=start)
        require(boundary <= max(last, start), "takeover", f"{consumer.name} lacks message {boundary}")
        boundary = max([boundary, *(m.id for m in gained if not states[m] and m.id <= last)])
        # A widened replacement can also take recipients away, but never their stored jobs.
        kept = [m.id for m in model.messages.values() if m.id <= last and consumer.matches(m) and not selects(route, m)]
        boundary = max([boundary, *kept])
        model.take_over(consumer, route, int(boundary))
        first_taken = min((message.id for message in gained if message.id > boundary), default=last + 1)
        consumer.near_takeover |= {message for message in model.stored() if boundary < message.id < first_taken}
        for job in list(consumer.jobs.values()):
            if job.message.id > last and not consumer.matches(job.message):
                del consumer.jobs[job.message.id]
        for message in gained:
            what = f"{consumer.name} reports message {message.id} as {states[message]}"
            is_unread = states[message] == "unread"
            require(is_unread == (message.id > boundary) or message not in certain, "takeover", what)
            is_repeated = is_unread and message in loss.started and loss.consumer in consumer.heirs
            require(not is_repeated, "repeat", f"{what}, but {loss.consumer.name} has run it")
            if message.id > boundary:
                doubts = set() if message in certain else {"absent", "dropped"}
                consumer.open_job(message, doubts)

    def check_route(self, consumer: Consumer, earlier: JSON, loss: Loss) -> None:
        settings = consumer.settings
        present = [each for each in self.model.consumers.values() if overlaps(each.settings, settings)]
        rivals = [each for each in present if each in consumer.possible_heirs]
        has_plain_rivals = all(not {"sender", "match"} & each.settings.keys() for each in rivals)
        can_share = not rivals or (has_plain_rivals and "recipientPrefix" not in settings)
        for recipient in filter(lambda name: covers(settings, name), RECIPIENTS):
            message = sample(settings, recipient)
            is_taken = selects(consumer.route, message)
            sharing = [each.name for each in present if each in consumer.heirs and selects(each.route, message)]
            # An operator who widens a filter by hand asks for two queues.
            is_shared = is_taken and sharing and not selects(earlier, message)
            require(not is_shared, "repeat", f"{consumer.name} and {sharing} both get jobs to {recipient}")
            is_given_up = loss.consumer in consumer.heirs and selects(loss.route, message)
            is_free = can_share and not any(covers(each.settings, recipient) for each in rivals)
            require(is_taken or not (is_given_up and is_free), "takeover", f"{consumer.name} does not get {recipient}")

    def record_heirs(self, earlier: dict[Consumer, JSON]) -> None:
        """Called after a cutover, with the former routes of its queues."""
        for consumer in self.model.consumers.values():
            if not consumer.is_draining:
                continue
            for other, route in earlier.items():
                if other is consumer or not (other.route or route):
                    continue
                consumer.possible_heirs.add(other)
                if overlaps(other.route, consumer.settings) and not overlaps(route, consumer.settings):
                    consumer.heirs.add(other)
