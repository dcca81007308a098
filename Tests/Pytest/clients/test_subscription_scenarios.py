"""Runs subscriptions.yaml with the subscriber of each language."""

import signal
import time
from pathlib import Path

import pytest
import yaml
from concurrent_cases import TABLE_TIMEOUT, run_selected_cases
from harness import RELAXED, TANDEM, TIMEOUT, Node, Sandbox, kill, wait_for_http, wait_until
from link import Link
from outages import CutOffBackup
from tandem_client import Tandem
from workers import HERE, NODE, PYTHON

COMMANDS: dict[str, list[str | Path]] = {
    "swift": [Path(TANDEM).with_name("queue-worker"), "subscribe"],
    "python": [PYTHON, HERE / "subscriber.py"],
    "asyncio": [PYTHON, HERE / "subscriber.py", "--asyncio"],
    "javascript": [NODE, HERE / "javascript/subscriber.mjs"],
}
ROWS = yaml.safe_load((HERE / "subscriptions.yaml").read_text())
CASES = {
    f"{language}: {row['name']}": (language, row)
    for row in ROWS
    for language in COMMANDS
    if language in row.get("only", COMMANDS)
}
STATES = ("online", "offline")


class Scenario:
    def __init__(self, sandbox, shared, secret, language, row):
        self.sandbox = sandbox
        self.secret = secret
        self.language = language
        self.recipient = sandbox.directory.name
        kind = row.get("node", "plain")
        if kind == "backup":
            self.backup = CutOffBackup(sandbox)
            self.node = self.backup.node
        else:
            self.node = sandbox.cluster(1)[0] if kind == "own" else shared[kind]
        self.client = Tandem(self.node.url, token=secret.admin if kind == "secured" else None, timeout=TIMEOUT)
        self.links = [Link(sandbox.port(), self.node.endpoint) for _ in range(row.get("links", 1))]
        for link in self.links:
            vars(link).update(row.get("link", {}))
            sandbox.callback(link.cut)
        self.output = sandbox.write("output", "")
        self.errors = sandbox.write("errors", "")
        self.ids = {}
        self.expected = []

    # The subscriber

    def start(self, after=0, timeout=2, keep_alive=None):
        self.started_at = time.monotonic()
        arguments = [self.recipient, after, timeout, *([keep_alive] if keep_alive else [])]
        environment = {"TANDEM_URL": ",".join(link.url for link in self.links)}
        with self.output.open("a") as output, self.errors.open("a") as errors:
            command = [*COMMANDS[self.language], *map(str, arguments)]
            self.subscriber = self.sandbox.start(*command, env=environment, stdout=output, stderr=errors)

    def signal(self, name):
        self.subscriber.send_signal(signal.Signals[name])

    def pause(self, seconds):
        """The duration of a fault."""
        time.sleep(seconds)

    def lines(self):
        return self.output.read_text().split("\n")[:-1]

    def states(self):
        return [line for line in self.lines() if line in STATES]

    def wait(self, description, condition, timeout=TIMEOUT):
        wait_until(description, lambda: self.subscriber.poll() is not None or condition(), timeout)
        assert self.subscriber.poll() is None or condition(), f"the subscriber has exited before {description}"

    def expect(self, *lines):
        """Apart from states and token failures, it has printed exactly what the steps have expected so far."""

        def events():
            return [line for line in self.lines() if line not in (*STATES, "token failed")]

        self.expected += lines
        self.wait(lines, lambda: len(events()) >= len(self.expected))
        assert events()[: len(self.expected)] == self.expected
        return events()[len(self.expected) :]

    def receives(self, contents):
        assert not self.expect(*(f"message {content}" for content in contents))

    def gap_through(self, content):
        self.expect(f"gap {self.ids[content]}")

    def rejected(self, name):
        assert not self.expect(f"rejected {name}")
        assert self.subscriber.wait(TIMEOUT) == 1

    def cancel(self):
        self.signal("SIGTERM")
        assert not self.expect("cancelled")
        assert self.subscriber.wait(TIMEOUT) == 0

    def state(self, state):
        self.state_within(state, TIMEOUT)

    def state_within(self, state, seconds):
        self.wait(state, lambda: self.states()[-1:] == [state], seconds)

    def stays_online(self, seconds):
        self.state("online")
        before = self.states()
        time.sleep(seconds)
        assert self.states() == before

    def token_failures(self, count):
        self.wait("the failures", lambda: self.lines().count("token failed") >= count)

    def token_failures_take(self, count, seconds):
        """Counts from the last check that found no failure, which leaves out the subscriber's startup."""
        checks = [self.started_at]

        def has_failed():
            checks.append(time.monotonic())
            return "token failed" in self.lines()

        wait_until("the first failure", has_failed)
        self.token_failures(count)
        assert time.monotonic() - checks[-2] >= seconds

    # The links

    def select(self, which):
        streaming = [link for link in self.links if link.streams]
        return {"all": self.links, "first": self.links[:1], "streaming": streaming}[which]

    def cut(self, which):
        for link in self.select(which):
            link.cut()

    def silence(self, which):
        for link in self.select(which):
            link.silence()

    def restore(self, which):
        for link in self.select(which):
            link.restore()

    def requested(self, which):
        self.wait("a request", lambda: all(link.requests for link in self.select(which)))

    def streams(self):
        """The subscriber is online, and a stream has sent its position."""
        self.state("online")
        self.wait("a stream", lambda: self.select("streaming"))

    def idles(self, seconds, has_keep_alives=None):
        self.streams()
        before = [list(link.requests) for link in self.links]
        self.stays_online(seconds)
        assert [link.requests for link in self.links] == before
        assert has_keep_alives in (None, any(link.keep_alives for link in self.links))

    # The cluster

    def send(self, contents):
        for content in contents:
            self.ids[content] = self.client.send("test", self.recipient, content)["id"]

    def token(self, kind):
        text = "fail" if kind == "fail" else self.secret.user_token(self.recipient)
        self.sandbox.write("token.new", text).rename(self.sandbox.directory / "token")

    def revoke(self):
        self.client.request("POST", "/revocations", {"issuer": "shop", "subject": self.recipient})

    def keep_only(self, content):
        self.client.request("PUT", "/retention/rules/gap", {"recipient": self.recipient, "maxMessages": 1})
        wait_until("the removal", lambda: self.node.contents(self.recipient) == [content])

    def miss_deletion(self, content: str) -> None:
        self.backup.miss_deletion(self.ids[content])

    def majority(self, is_running: bool) -> None:
        if is_running:
            self.backup.regain_majority()
        else:
            self.backup.lose_majority()

    def back_up(self):
        self.sandbox.run(TANDEM, "backup", "--url", self.node.url, "tandem.backup")

    def restore_backup(self):
        kill(self.node.process)
        self.sandbox.run(TANDEM, "restore", "tandem.backup", "--id=a", "--data=restored")
        self.node = Node(self.sandbox, TANDEM, self.node.address, "--id=a", "--data=restored", *RELAXED)
        wait_for_http(f"{self.node.url}/readyz")
        self.client = Tandem(self.node.url, timeout=TIMEOUT)


def run(directory, shared, secret, language, row):
    with Sandbox(directory) as sandbox:
        scenario = Scenario(sandbox, shared, secret, language, row)
        for step in row["steps"]:
            [(action, argument)] = step.items()
            method = getattr(scenario, action)
            try:
                method(**argument) if isinstance(argument, dict) else method(argument)
            except BaseException as error:
                error.add_note(f"In the step {step}, after {scenario.lines()}. Errors:\n{scenario.errors.read_text()}")
                raise


@pytest.fixture(scope="module")
def runs(request, servers, plain, secret):
    # With --proxy, tokens need no TLS, so the links can read the requests.
    [secured] = servers.cluster(1, "--data=secured", "--secret", secret.path, "--proxy=127.0.0.1")
    shared = {"plain": plain, "secured": secured}
    return run_selected_cases(request, lambda directory, case: run(directory, shared, secret, *CASES[case]), threads=16)


@TABLE_TIMEOUT
@pytest.mark.parametrize("case", CASES)
def test_subscription_scenario(runs, case):
    runs[case].result()
