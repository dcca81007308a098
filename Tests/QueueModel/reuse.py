"""Restores removed queues whose names were reused. Each must get its unhandled jobs back, and no others."""

from changes import Changes
from jobs import JSON, require
from removals import settings_for


class Scenario:
    """Queues and recipients whose names have a prefix of their own. Each letter of a string is a recipient."""

    def __init__(self, driver: Changes, prefix: str) -> None:
        self.driver = driver
        self.prefix = prefix

    def settings(self, recipients: str) -> JSON:
        return settings_for([self.prefix + letter for letter in recipients])

    def create(self, name: str, recipients: str) -> None:
        self.driver.call("PUT", f"/consumers/{self.prefix}{name}", self.settings(recipients))

    def remove(self, *names: str) -> None:
        for name in names:
            self.driver.call("DELETE", f"/consumers/{self.prefix}{name}")

    def apply(self, layout: dict[str, str], removed: str = "") -> None:
        file: JSON = {"queues": {self.prefix + name: self.settings(recipients) for name, recipients in layout.items()}}
        if removed:
            file["removed"] = {"queues": [self.prefix + name for name in removed]}
        self.driver.command("apply", "-f", "-", "--force", file=file)

    def send(self, recipient: str, group: str | None = None) -> int:
        draft = {"sender": "a", "recipient": self.prefix + recipient, "content": "", "group": group}
        return int(self.driver.call("POST", "/messages", draft)["id"])

    def run_jobs(self, name: str, count: int = 100, ending: str = "ack") -> list[int]:
        path = f"/consumers/{self.prefix}{name}"
        deliveries = self.driver.call("POST", f"{path}/lease", {"max": count})["deliveries"]
        if deliveries:
            self.driver.call("POST", f"{path}/{ending}", {"leases": [each["lease"] for each in deliveries]})
        return sorted(each["message"]["id"] for each in deliveries)

    def require_jobs(self, name: str, expected: list[int]) -> None:
        ids = self.run_jobs(name)
        check = "loss" if set(expected) - set(ids) else "repeat"
        require(ids == expected, check, f"{self.prefix}{name} gets {ids} instead of {expected}")


def restore_after_a_file_reused_the_name(driver: Changes) -> None:
    scenario = Scenario(driver, "filed.")
    scenario.create("y", "abc")
    unhandled = scenario.send("a")
    scenario.apply({"b": "abc"}, removed="y")
    scenario.create("a", "abc")
    scenario.remove("y", "b")
    scenario.apply({"a": "a", "y": "bc"})
    scenario.remove("y")
    scenario.create("y", "abc")
    scenario.require_jobs("y", [unhandled])
    scenario.remove("y", "a")


def restore_beside_the_replacement(driver: Changes) -> None:
    scenario = Scenario(driver, "renamed.")
    scenario.create("y", "ab")
    scenario.require_jobs("y", [scenario.send("a")])
    unhandled = [scenario.send(recipient) for recipient in "ab"]
    scenario.apply({"z": "ab"}, removed="y")
    scenario.require_jobs("z", [scenario.send("a")])
    scenario.remove("y")
    scenario.create("y", "b")
    scenario.remove("y")
    scenario.create("y", "ab")
    new = [scenario.send(recipient) for recipient in "ab"]
    scenario.require_jobs("y", unhandled)
    scenario.require_jobs("z", new)
    scenario.remove("y", "z")


def restore_after_a_second_reader_had_the_name(driver: Changes) -> None:
    scenario = Scenario(driver, "second.")
    scenario.create("y", "ab")
    unhandled = scenario.send("b")
    scenario.apply({"z": "ab"}, removed="y")
    scenario.remove("y")
    scenario.apply({"y": "b"})
    scenario.remove("y")
    scenario.create("y", "ab")
    scenario.require_jobs("y", [unhandled])
    scenario.remove("y", "z")


def restore_after_a_widened_queue(driver: Changes) -> None:
    """A queue that gets a wider filter takes over no job before its own position."""
    scenario = Scenario(driver, "widened.")
    scenario.create("y", "a")
    unhandled = scenario.send("a")
    scenario.remove("y")
    scenario.create("y", "b")
    scenario.require_jobs("y", [scenario.send("b")])
    driver.call("PATCH", "/consumers/widened.y", scenario.settings("ab") | {"recipient": None})
    scenario.remove("y")
    scenario.create("y", "a")
    scenario.require_jobs("y", [unhandled])
    scenario.remove("y")


def widen_again_beside_a_second_reader(driver: Changes) -> None:
    """Here, the narrower queue must be restored: only it knows which of its jobs are handled."""
    scenario = Scenario(driver, "narrowed.")
    scenario.create("z", "ab")
    scenario.create("y", "ab")
    unhandled = scenario.send("a")
    scenario.remove("y")
    scenario.create("y", "b")
    scenario.require_jobs("y", [scenario.send("b")])
    later = scenario.send("b")
    scenario.remove("y")
    scenario.create("y", "ab")
    scenario.require_jobs("y", [unhandled, later])
    scenario.remove("y", "z")


def take_over_a_job_that_is_open_and_unread(driver: Changes) -> None:
    """A removed reader has a job open. The draining one has passed its ID, but only in another group."""
    scenario = Scenario(driver, "twice.")
    scenario.create("x", "a")
    scenario.create("y", "a")
    jobs = [scenario.send("a", group) for group in (None, None, "g")]
    scenario.apply({"z": "a"}, removed="xy")
    scenario.run_jobs("x", ending="release")
    passed = scenario.run_jobs("y", count=2)
    require(passed == [jobs[0], jobs[2]], "order", f"the groups of {jobs} don't take turns: {passed}")
    scenario.remove("x", "z")
    ids = scenario.run_jobs("y")
    require(ids.count(jobs[1]) == 1, "repeat", f"one lease has {ids}")
    scenario.remove("y")


def restore_reused_names(driver: Changes) -> None:
    # A policy could remove the jobs while they have no queue.
    if not driver.model.policy:
        restore_after_a_file_reused_the_name(driver)
        restore_beside_the_replacement(driver)
        restore_after_a_second_reader_had_the_name(driver)
        restore_after_a_widened_queue(driver)
        widen_again_beside_a_second_reader(driver)
        take_over_a_job_that_is_open_and_unread(driver)
