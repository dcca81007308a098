"""The tokens under test, and the data of the two nodes, which differs only in what such a token must not learn."""

import itertools
import string
from dataclasses import dataclass

from twins import SECRET, lease_of

PREFIX = "shop-"
USER = "shop-ann"
OTHER_USER = "shop-bob"
JOBS = "shop-jobs"
FAILED_JOBS = "shop-failed"
# This queue had the jobs of another recipient before it got the observer's.
CHANGED_QUEUE = "shop-changed"
# A rule hides all but the latest messages of this recipient.
CODES = "shop-codes"
# A service outside the prefix. It exchanges messages with the names above, so its own name is no secret.
SUPPORT = "bank-support"
KEPT_BY_RULE = 2
FATES = ["dead", "waiting", "leased", "acked", "dead and deleted", "leased and deleted"]


@dataclass
class Observer:
    """A token, and what the documentation lets it read."""

    name: str
    scopes: list[str]
    recipients: list[str]
    senders: list[str]
    # The recipients whose workers' errors it may read.
    received: list[str]
    prefix: str | None = None
    # Whether it gets the messages to its recipients only while they are unfinished jobs.
    only_works: bool = False

    def may_read(self, recipient, sender=None):
        if self.prefix:
            return any(name and name.startswith(self.prefix) for name in (recipient, sender))
        return recipient in self.recipients or sender in self.senders

    def may_read_errors(self, recipient: str) -> bool:
        return self.may_read(recipient) if self.prefix else recipient in self.received


OBSERVERS = {
    "chat user": Observer(
        USER,
        [f"post:{USER}", f"sent:{USER}", f"receive:{USER}", f"sent:{CODES}", f"read:{CODES}", f"read:{JOBS}"],
        recipients=[USER, CODES, JOBS],
        senders=[USER, CODES],
        received=[USER],
    ),
    "worker": Observer(
        JOBS,
        [f"send:{JOBS}", f"sent:{JOBS}", f"receive:{JOBS}", f"receive:{CODES}"],
        recipients=[JOBS, CODES],
        senders=[JOBS],
        received=[JOBS, CODES],
    ),
    "work and append": Observer(
        JOBS,
        [f"append:{JOBS}", f"work:{JOBS}", f"work:{CODES}", f"work:{CHANGED_QUEUE}"],
        recipients=[JOBS, CODES],
        senders=[],
        received=[JOBS, CODES],
        only_works=True,
    ),
    "tenant": Observer(USER, ["send", "receive", "revoke"], recipients=[], senders=[], received=[], prefix=PREFIX),
}


def secret_words(random):
    """A word for each node. The first letters differ, so that a guess of any prefix is right on only one node."""
    initials = random.sample(string.ascii_lowercase, 2)
    return [initial + "".join(random.choices(string.ascii_lowercase, k=7)) for initial in initials]


class World:
    """Fills both nodes with the same steps, so that their IDs agree."""

    def __init__(self, twins, observer, random):
        self.twins = twins
        self.observer = observer
        self.random = random
        # Metadata: names, attributes and groups. Within one application, a gap shows that a named recipient has lost a
        # message, for example. So only a tenant's nodes differ in them, and only outside its prefix.
        self.outside_word = SECRET if observer.prefix else "public"
        self.outsider = f"bank-{self.outside_word}"
        self.outside_codes = f"{self.outsider}-codes"
        self.schedules: list[int] = []
        self.jobs: dict[str, list[int]] = {}
        self.hidden: list[int] = []
        self.kept: list[int] = []
        self.expired: list[int] = []

    def fill(self):
        # These are older than every queue.
        self.add_conversations(is_secret=self.observer.only_works)
        # The rules come early, because they take seconds to hide a message, and the other steps use that time.
        for recipient in (CODES, self.outside_codes):
            self.add_hidden_messages(recipient)
        steps = [
            lambda: self.add_queue(USER),
            lambda: self.add_queue(JOBS, deadTo=FAILED_JOBS),
            # Metadata: `dead` names its queue, so the queue that moves a tenant's messages has no secret name.
            lambda: self.add_queue(SUPPORT, deadTo="bank-failed"),
            lambda: self.add_queue(self.outsider, keep=True),
            self.add_changed_queue,
            self.add_conversations,
            self.add_removed_messages,
            self.add_schedules,
            self.add_setup,
        ]
        self.random.shuffle(steps)
        for step in steps:
            step()
        for message in self.hidden + self.expired:
            self.twins.wait_for(f"message {message} to go", f"/messages/{message}", lambda got: got.status != 200)

    def draft(self, sender, recipient, *, is_secret=False):
        is_readable = self.observer.may_read(recipient, sender)
        word = "public" if is_readable and not is_secret else SECRET
        # Metadata: filters, job lookups, previews, totals and /groups can reveal the sender, attributes and group of
        # the token's own hidden, removed or scheduled messages. So only the content of those differs.
        label = "public" if is_readable else self.outside_word
        content = self.random.choice([f"your code is {word}", {"code": word}])
        envelope = {"sender": sender, "recipient": recipient, "attributes": {"kind": label}, "group": label}
        return envelope | {"content": content}

    def send(self, drafts):
        return [message["id"] for message in self.twins.administer("POST", "/messages", drafts).json()]

    def pairs(self):
        """Senders and recipients. An outsider that wrote to a tenant would tell it its name."""
        pairs = [*itertools.permutations([USER, OTHER_USER, JOBS, SUPPORT], 2)]
        pairs += [(self.outsider, SUPPORT), (SUPPORT, self.outsider)]
        self.random.shuffle(pairs)
        return pairs

    def add_conversations(self, *, is_secret=False):
        self.send([self.draft(*pair, is_secret=is_secret) for pair in self.pairs()])

    def add_removed_messages(self):
        for message in self.send([self.draft(*pair, is_secret=True) for pair in self.pairs()]):
            self.twins.administer("DELETE", f"/messages/{message}")
        self.expired = self.send([self.draft(*pair, is_secret=True) | {"expires": "1ms"} for pair in self.pairs()])

    def add_hidden_messages(self, recipient):
        self.add_queue(recipient, is_hidden=True)
        self.hidden += self.jobs[recipient]
        self.kept += self.send([self.draft(SUPPORT, recipient) for _ in range(KEPT_BY_RULE)])
        rule = {"recipient": recipient, "maxMessages": KEPT_BY_RULE}
        self.twins.administer("PUT", f"/retention/rules/{recipient}", rule)

    def add_changed_queue(self):
        """Leaves a handled and an unread job. A queue's users may read the open jobs of its earlier filter."""
        path = f"/consumers/{CHANGED_QUEUE}"
        former = f"{self.outsider}-former"
        self.twins.administer("PUT", path, {"recipient": former, "lease": "1h", "backoff": ["1h"]})
        self.jobs[CHANGED_QUEUE] = self.send([self.draft(SUPPORT, former), self.draft(SUPPORT, former)])
        self.twins.administer("POST", f"{path}/lease", {"max": 1})
        self.twins.administer("POST", f"{path}/ack", {"leases": [lease_of(self.jobs[CHANGED_QUEUE][0])]})
        self.twins.administer("PATCH", path, {"recipient": self.observer.name})

    def add_queue(self, name, is_hidden=False, **settings):
        """Adds a queue with jobs in every state. No lease or backoff ends during the test."""
        path = f"/consumers/{name}"
        settings |= {"recipient": name, "after": "latest", "lease": "1h", "backoff": ["1h"]}
        self.twins.administer("PUT", path, settings)
        senders = [SUPPORT] if name.startswith(self.outsider) else [USER, JOBS]
        plan = list(itertools.product(FATES, senders))
        self.random.shuffle(plan)
        secret_fates = [fate for fate in FATES if is_hidden or "deleted" in fate]
        secret_fates += ["acked"] if self.observer.only_works else []
        jobs = self.send([self.draft(sender, name, is_secret=fate in secret_fates) for fate, sender in plan])
        self.twins.administer("POST", f"{path}/lease", {"max": len(jobs)})
        for job, (fate, _) in zip(jobs, plan, strict=True):
            # An error may quote its job.
            is_gone = is_hidden or "deleted" in fate
            error = "public" if self.observer.may_read_errors(name) and not is_gone else SECRET
            self.settle(path, job, fate, {"reason": f"failed at {error}", "detail": f"trace of {error}"})
            # The copy of a dead letter must get its ID before the next step does.
            if "dead" in fate and "deadTo" in settings:
                self.twins.wait_for("the move", f"{path}/messages/{job}", lambda got: got.json()["state"] == "moved")
            if "deleted" in fate:
                self.twins.administer("DELETE", f"/messages/{job}")
        self.jobs[name] = jobs + self.send([self.draft(sender, name, is_secret=is_hidden) for sender in senders])

    def settle(self, path, job, fate, failure):
        leases = {"leases": [lease_of(job)]}
        if fate == "acked":
            self.twins.administer("POST", f"{path}/ack", leases)
        if fate == "waiting" or "dead" in fate:
            self.twins.administer("POST", f"{path}/nack", leases | failure | {"dead": "dead" in fate})

    def add_schedules(self):
        for sender, recipient in self.pairs():
            # A scope for one recipient does not cover the messages that are scheduled for it.
            is_unreadable = not self.observer.prefix and sender not in self.observer.senders
            for is_cancelled in (False, True):
                draft = self.draft(sender, recipient, is_secret=is_unreadable or is_cancelled) | {"deliver": "1d"}
                schedule = self.twins.administer("POST", "/messages", draft).json()["scheduled"]
                self.schedules.append(schedule)
                if is_cancelled:
                    self.twins.administer("DELETE", f"/scheduled/{schedule}")

    def add_setup(self):
        for name in (self.observer.name, self.outsider):
            recurring = {"every": "30d", "message": self.draft(name, name)}
            self.twins.administer("PUT", f"/recurring/{name}", recurring)
            hook = {"recipient": name, "provider": "github", "secrets": [SECRET]}
            self.twins.administer("PUT", f"/hooks/{name}", hook)
        # A queue with a name inside the prefix, which a tenant may not see because of its recipient.
        self.twins.administer("PUT", f"/consumers/{PREFIX}{self.outside_word}", {"recipient": self.outsider})
        self.twins.administer("POST", "/revocations", {"issuer": "bank", "subject": self.outsider})
