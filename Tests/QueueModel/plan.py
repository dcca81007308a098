"""Chooses the features and the steps of a seed."""

from collections.abc import Callable
from random import Random

from changes import Changes
from defaults import keep_jobs_by_default
from driver import Driver
from readers import FORMS, Readers
from removals import change_queues_freely
from reuse import restore_reused_names

# What messages, consumers and rules may use, besides the steps.
OPTIONS = "groups priorities expiry delays withoutKeep ordered deadTo push removeHandled limits quotas".split()
OPTIONS += ["collapse", "rates", "queueLimits"]
# The reported figures that every seed checks, unless `--without` names them.
FIGURES = ["totals", "states", "outcomes"]

Step = Callable[[Readers], None]

# A step that precedes the queues in the seeds that end in these digits, and the features that would undo it.
OPENINGS: dict[Step, tuple[set[int], set[str]]] = {
    Readers.resume_among_hidden: ({1, 5}, set()),
    Readers.keep_beside_policy: ({2, 6}, {"set_policy"}),
    Readers.use_one_ttl: ({4, 8}, {"schedule"}),
}
# The steps that follow the random ones, and have queues of their own.
ENDINGS: list[Step] = [keep_jobs_by_default, change_queues_freely, restore_reused_names]
# Every run has these steps, with these weights.
BASIC_STEPS: dict[Step, int] = {Driver.send: 14, Driver.work: 16, Driver.create: 3, Driver.audit: 6, Driver.compact: 3}
# A run has only some of these, so that rare combinations get more steps.
OPTIONAL_STEPS: dict[Step, int] = {
    Driver.fill_quota: 1,
    Driver.schedule: 1,
    Driver.delete: 3,
    Changes.remove: 1,
    Changes.move: 2,
    Changes.rename: 1,
    Changes.split: 1,
    Changes.replace_by_hand: 2,
    Changes.cover_dead_letters: 1,
    Changes.reject_under_quota: 1,
    Changes.limit_room: 1,
    Driver.return_result: 2,
    Changes.lower_rate: 1,
    Driver.tune: 2,
    Changes.change_filter: 3,
    Driver.seek: 2,
    Driver.ack_through: 1,
    Driver.redrive: 3,
    Driver.crash_worker: 2,
    Driver.fail_repeatedly: 3,
    Driver.receive: 4,
    Driver.search: 1,
    Driver.set_rule: 4,
    Driver.set_policy: 1,
    Driver.restart: 2,
    Driver.wait: 2,
    Driver.audit_usage: 2,
}
FEATURES = OPTIONS + [step.__name__ for step in OPTIONAL_STEPS]
# These come in addition, so that readers take no steps from the queues.
READER_STEPS: dict[Step, int] = {
    Readers.open_reader: 9,
    Readers.drain_reader: 4,
    Readers.change_under_reader: 1,
    Readers.overtake_reader: 1,
}


def add_readers(steps: list[Step], features: set[str], random: Random) -> None:
    for step in random.choices(list(READER_STEPS), list(READER_STEPS.values()), k=15):
        steps.insert(random.randrange(3, len(steps)), step)
    steps.append(Readers.drain_readers)
    if {"witness", "polls"} <= features:
        steps.insert(0, Readers.fail_over_under_poll)
    if "set_policy" in features and random.random() < 0.5:
        steps.insert(0, Readers.empty_log)


def plan(seed: int, without: set[str]) -> tuple[set[str], list[Step]]:
    """The features and the steps of a seed."""
    random = Random(seed)
    features = {feature for feature in FEATURES if random.random() < 0.7}.union(FIGURES, FORMS, ["readers"]) - without
    openings = [step for step, (digits, _) in OPENINGS.items() if seed % 10 in digits and step.__name__ not in without]
    for step in openings:
        features -= OPENINGS[step][1]
    weights = BASIC_STEPS | {step: weight for step, weight in OPTIONAL_STEPS.items() if step.__name__ in features}
    steps = [Driver.create] * 3 + random.choices(list(weights), list(weights.values()), k=60)
    # Of ten seeds, one has three voters, and two have a pair with a witness. There, a restart is a failover.
    has_witness = seed % 10 in (3, 7) and "witness" not in without
    if (seed % 10 == 0 or has_witness) and "failover" not in without:
        features |= {"failover", "witness"} if has_witness else {"failover"}
        steps.insert(random.randrange(20, 50), Driver.restart)
    if "readers" in features:
        add_readers(steps, features, random)
    # The log can't become empty once an opening has added a rule.
    start = steps.count(Readers.empty_log)
    steps[start:start] = openings
    steps += [step for step in ENDINGS if step.__name__ not in without]
    audits = [Driver.audit, Driver.audit_usage] if "audit_usage" not in without else [Driver.audit]
    return features, [*steps, Driver.compact, *audits, Driver.audit_backlogs, Driver.finish, Driver.compact, *audits]
