"""A team that removes, creates, renames, merges and reverts queues in any order, and follows no advice.

Its queues have recipients of their own, and are held to these promises instead of the model:

- No job that was acknowledged or is dead runs again, unless its recipient has had a second reader.
- A queue that is removed and created again has the same jobs as before.
- Queues that are split or merged by hand have at least as many jobs to run as before, unless a creation is refused.
- A recipient's first queue gets all of its jobs after a tap or an audit queue, or its creation is refused.
- No queue gets everybody's messages unless the team asks for that.
- Once the file is applied, each new job runs.
"""

import re
from collections.abc import Iterable

from changes import Changes
from driver import FAILED
from jobs import JSON, PENDING, require

PREFIX = "team."
RECIPIENTS = [PREFIX + letter for letter in "abc"]
NAMES = [*RECIPIENTS, *(PREFIX + letter for letter in "wxyz")]
STEPS = 40
# The refusal of a new name that would skip jobs.
SKIPPING = r"the new queue (\S+) would continue the removed queue (\S+), which had a wider filter"

# Each queue with its recipients.
Layout = dict[str, list[str]]


def settings_for(recipients: list[str]) -> JSON:
    selector: JSON = {"recipient": recipients[0]} if len(recipients) == 1 else {"recipients": recipients}
    return selector | {"removeHandled": "1h", "backoff": []}


def recipients_of(queue: JSON) -> list[str]:
    return list(queue.get("recipients") or [queue["recipient"]])


def has_one_queue_each(queues: Iterable[list[str]]) -> bool:
    return sorted(recipient for recipients in queues for recipient in recipients) == RECIPIENTS


class Team:
    def __init__(self, driver: Changes) -> None:
        self.driver = driver
        self.random = driver.random
        self.files: list[Layout] = []
        self.queues: dict[str, JSON] = {}
        # The recipients that each name had when it was last removed.
        self.removed: Layout = {}
        self.with_second_reader: set[str] = set()
        self.handled: dict[int, str] = {}
        # The ID of each recipient's first job.
        self.first_jobs: dict[str, int] = {}
        # The recipients of queues that were created to drain, and started after a stored job. Successors skip it too.
        self.with_late_start: set[str] = set()
        self.groups: list[str | None] = [None, "f", "g"] if self.random.random() < 0.5 else [None]

    def refresh(self) -> None:
        listed = self.driver.call("GET", f"/consumers?prefix={PREFIX}")["consumers"]
        earlier, self.queues = self.queues, {queue["name"]: queue for queue in listed}
        self.removed |= {name: recipients_of(queue) for name, queue in earlier.items() if name not in self.queues}

    def readers(self, recipient: str) -> set[str]:
        """The queues that may get the recipient's new jobs. A draining one can have taken back some recipients."""
        active = [each for each in self.queues.values() if "draining" not in each or len(recipients_of(each)) > 1]
        return {each["name"] for each in active if recipient in recipients_of(each)}

    def has_reader(self, recipient: str) -> bool:
        """Only a probe shows whether a draining queue with one recipient gets new jobs, as a restored one can."""
        if self.readers(recipient):
            return True
        draining = [name for name, queue in self.queues.items() if recipient in recipients_of(queue)]
        return any(self.gets_new_job(name, recipient) for name in draining)

    def gets_new_job(self, name: str, recipient: str) -> bool:
        id = self.driver.call("POST", "/messages", {"sender": "a", "recipient": recipient, "content": ""})["id"]
        report = self.driver.call("GET", f"/consumers/{name}/messages/{id}", also=404)
        self.driver.call("DELETE", f"/messages/{id}", also=404)  # The policy may have removed it.
        return bool(report.get("state") == "unread")

    def send(self) -> set[int]:
        drafts = [
            {"sender": "a", "recipient": recipient, "content": "", "group": self.random.choice(self.groups)}
            for recipient in RECIPIENTS * 2
        ]
        messages = self.driver.call("POST", "/messages", drafts)
        for message in messages:
            self.first_jobs.setdefault(message["recipient"], message["id"])
        return {message["id"] for message in messages}

    def run_jobs(self, name: str, count: int, endings: list[str]) -> bool:
        deliveries = self.driver.call("POST", f"/consumers/{name}/lease", {"max": count})["deliveries"]
        leases: dict[str, list[str]] = {}
        for delivery in deliveries:
            id, ending = delivery["message"]["id"], self.random.choice(endings)
            is_repeat = id in self.handled and delivery["message"]["recipient"] not in self.with_second_reader
            require(not is_repeat, "repeat", f"{name} got message {id}, which {self.handled.get(id)} has handled")
            leases.setdefault(ending, []).append(delivery["lease"])
            if ending != "release":
                self.handled[id] = name
        for ending, held in leases.items():
            body: JSON = {"leases": held} | ({"dead": True} if ending == "nack" else {})
            self.driver.call("POST", f"/consumers/{name}/{ending}", body)
        return bool(deliveries)

    def work(self) -> None:
        for name in self.queues:
            self.run_jobs(name, self.random.choice([1, 3, 20]), ["ack"] * 8 + ["nack", "release"])

    def create(self, name: str, recipients: list[str]) -> bool:
        """Does what a worker does when it starts. Returns False if the queue would skip jobs."""
        if name not in self.queues:
            new = set(recipients) - set(self.removed.get(name, []))
            self.with_second_reader |= set(filter(self.has_reader, new))
        elif "draining" not in self.queues[name]:
            return True
        is_new = name not in self.queues
        response = self.driver.call("PUT", f"/consumers/{name}", settings_for(recipients), also=422 if is_new else 409)
        if self.driver.status == 422:
            self.check_refusal(response["detail"], {name: recipients})
        elif is_new and "draining" in response:
            passed = {recipient for recipient, id in self.first_jobs.items() if id <= response["after"]}
            self.with_late_start |= passed.intersection(recipients)
        return self.driver.status != 422

    def check_refusal(self, error: str, layout: Layout) -> str:
        """Returns the name of the refused queue."""
        refusals = re.findall(SKIPPING, error)
        require(refusals, "status", error)
        [(name, removed)] = refusals
        was_wider = any(set(each.get(removed, [])) - set(layout[name]) for each in self.files)
        # Tolerance: of two readers, a successor replaces only the one that was removed later, and skips older jobs.
        may_skip = self.handled or (self.with_late_start | self.with_second_reader).intersection(layout[name])
        require(was_wider and may_skip, "refusal", f"{name} would skip no job of a wider queue: {error}")
        return str(name)

    def start_worker(self) -> None:
        """Any version that was ever deployed can start."""
        self.create(*self.random.choice(sorted(self.random.choice(self.files).items())))

    def pick(self) -> list[str]:
        return self.random.sample(sorted(self.queues), min(1, len(self.queues)))

    def remove(self) -> None:
        for name in self.pick():
            self.driver.call("DELETE", f"/consumers/{name}")

    def rename_by_hand(self) -> None:
        unused = [name for name in NAMES if name not in self.queues]
        for name in self.pick() if unused else []:
            recipients, new = recipients_of(self.queues[name]), self.random.choice(unused)
            self.driver.call("DELETE", f"/consumers/{name}")
            self.refresh()
            self.create(new, recipients)
            self.files.append(self.files[-1] | {new: recipients})

    def remove_and_restore(self) -> None:
        for name in self.pick():
            before = self.queues[name]
            if self.driver.model.policy or any(self.readers(each) != {name} for each in recipients_of(before)):
                return
            self.driver.call("DELETE", f"/consumers/{name}")
            self.refresh()
            # A draining queue would have taken the jobs over.
            if "draining" in before or any(map(self.readers, recipients_of(before))):
                return
            self.create(name, recipients_of(before))
            after = self.driver.call("GET", f"/consumers/{name}")
            require(all(before[state] == after[state] for state in PENDING), "loss", f"{before} returns as {after}")

    def reuse_name(self) -> None:
        """Removes a queue, uses its name for a while with fewer recipients, and then restores it."""
        for name in self.pick():
            recipients = recipients_of(self.queues[name])
            part = sorted(self.random.sample(recipients, max(1, len(recipients) - 1)))
            self.driver.call("DELETE", f"/consumers/{name}")
            self.refresh()
            if self.create(name, part):
                self.refresh()
                self.run_jobs(name, 1, ["ack", "release"])
                self.driver.call("DELETE", f"/consumers/{name}")
                self.refresh()
                self.create(name, recipients)

    def count_jobs(self) -> int:
        queues = [self.driver.call("GET", f"/consumers/{name}") for name in self.queues]
        return sum(queue[state] for queue in queues for state in PENDING if state != "dead")

    def regroup_by_hand(self) -> None:
        """Removes all queues, and creates others for their recipients."""
        is_draining = any("draining" in queue for queue in self.queues.values())
        is_plain = has_one_queue_each(map(recipients_of, self.queues.values())) and not is_draining
        before = self.count_jobs()
        for name in self.queues:
            self.driver.call("DELETE", f"/consumers/{name}")
        self.files.append(self.draw_layout())
        for name, recipients in self.files[-1].items():
            self.refresh()
            is_plain &= self.create(name, recipients)
        self.refresh()
        if is_plain and not self.with_second_reader and not self.driver.model.policy:
            after = self.count_jobs()
            require(after >= before, "loss", f"{self.files[-1]} has {after} of {before} jobs")

    def draw_layout(self) -> Layout:
        names = self.random.sample(NAMES, self.random.randint(1, 3))
        if self.files and self.random.random() < 0.5:
            names[0] = self.random.choice(sorted(self.files[-1]))
        layout: Layout = {}
        for recipient in RECIPIENTS:
            layout.setdefault(self.random.choice(names), []).append(recipient)
        return layout

    def apply(self, layout: Layout, *options: str) -> None:
        queues = {name: settings_for(recipients) for name, recipients in layout.items()}
        file = {"queues": queues, "removed": {"queues": [name for name in NAMES if name not in layout]}}
        while True:
            status, _, errors = self.driver.command("apply", "-f", "-", *options, file=file, may_fail=True)
            if status == 0 or "--force" not in options:
                break
            name = self.check_refusal(errors, layout)
            self.driver.call("PUT", f"/consumers/{name}", queues[name] | {"after": 1})
            self.with_second_reader |= set(layout[name])
        self.files.append(layout)

    def change(self) -> None:
        """Renames, merges and splits queues, or reverts to an earlier file. A refusal is ignored or overridden."""
        earlier = [each for each in self.files if has_one_queue_each(each.values())]
        layout = self.random.choice([self.draw_layout(), self.random.choice(earlier)])
        self.apply(layout, *self.random.choice([[], ["--force"]]))

    def finish(self) -> None:
        self.apply(self.draw_layout(), "--force")
        self.refresh()
        sent = self.send()
        for name in self.queues:
            while self.run_jobs(name, 100, ["ack"]):
                pass
        require(sent <= self.handled.keys(), "loss", f"no queue has run {sorted(sent - self.handled.keys())}")
        for name in self.queues:
            self.driver.call("DELETE", f"/consumers/{name}")


def follow_another_reader(driver: Changes) -> None:
    """Removes a tap that had no worker, or an audit queue that had one, and creates a recipient's first queue."""
    name, is_tap = "first.jobs", driver.random.random() < 0.5
    stored = driver.call("POST", "/messages", [{"sender": "a", "recipient": name, "content": ""}] * 3)
    reader: JSON = {"recipientPrefix": "first.", "removeHandled": "1h", "after": "latest" if is_tap else 0}
    driver.call("PUT", "/consumers/first.reader", reader)
    if not is_tap:
        driver.call("POST", "/consumers/first.reader/ack", {"through": stored[-1]["id"]})
    driver.call("DELETE", "/consumers/first.reader")
    driver.call("PUT", f"/consumers/{name}", settings_for([name]), also=422)
    require((driver.status == 422) != is_tap, "refusal", f"{name} gets {driver.status} after {reader}")
    driver.call("PUT", f"/consumers/{name}", settings_for([name]) | {"after": 1})
    require(driver.call("GET", f"/consumers/{name}")["unread"] == len(stored), "loss", f"{reader} hides jobs")
    driver.call("DELETE", f"/consumers/{name}")


def omit_the_filter(driver: Changes, queue: str) -> None:
    statuses = [driver.command("queue", "set", "unknown", "--attempts=5", may_fail=True)[0]]
    statuses.append(driver.command("apply", "-f", "-", file={"queues": {"unknown": {}}}, may_fail=True)[0])
    driver.call("PATCH", f"/consumers/{queue}", dict.fromkeys(["recipient", "recipients", "recipientPrefix"]), also=422)
    require([*statuses, driver.status] == [1, 1, 422], "filter", "a queue gets everybody's messages")


def change_queues_freely(driver: Changes) -> None:
    # A policy could remove the jobs while they have no queue.
    if not driver.model.policy:
        follow_another_reader(driver)
    omit_the_filter(driver, FAILED)
    team = Team(driver)
    team.apply(team.draw_layout())
    weights = {team.send: 5, team.work: 6, team.start_worker: 5, team.remove: 3, team.change: 3}
    weights |= {team.rename_by_hand: 2, team.remove_and_restore: 1, team.regroup_by_hand: 1, team.reuse_name: 1}
    for step in driver.random.choices(list(weights), list(weights.values()), k=STEPS):
        team.refresh()
        step()
    if driver.uses("restart", 0.3):
        driver.restart()
    team.finish()
