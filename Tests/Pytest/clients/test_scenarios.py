"""Runs scenarios.yaml with the worker of each language."""

import datetime
import functools
import json
import signal
import threading
import time

import pytest
import requests
import yaml
from concurrent_cases import TABLE_TIMEOUT, run_selected_cases
from harness import TIMEOUT, Sandbox, wait_until
from proxy import Proxy
from tandem_client import JobFailed, Tandem
from tandem_client._values import seconds
from workers import COMMANDS, HERE, processes_in, start_worker

ROWS = yaml.safe_load((HERE / "scenarios.yaml").read_text())


def applies(row, language):
    if "only" in row:
        return language in row["only"]
    return language not in ("asyncio", "processes", "command") or language in row.get("also", [])


CASES = {
    f"{language}: {row['name']}": (language, row) for language in COMMANDS for row in ROWS if applies(row, language)
}


class Scenario:
    def __init__(self, sandbox, url, language, row):
        self.directory = sandbox.directory
        self.url = url
        self.client = Tandem(url)
        self.queue = self.client.queue(self.directory.name.ljust(row.get("name_bytes", 0), "-"))
        self.path = f"/consumers/{self.queue.name}"
        if (settings := row.get("queue", {})) is not None:
            self.queue.create(**settings)
        self.jobs = {name: self.enqueue(name, **job) for name, job in row.get("jobs", {}).items()}
        options = {name: row[name] for name in ("concurrency", "grace", "timeout") if name in row}
        if row.get("proxy"):
            self.proxy = sandbox.enter_context(Proxy(url))
            url = self.proxy.url
        self.start = functools.partial(start_worker, sandbox, language, {"TANDEM_URL": url}, self.queue.name, **options)
        self.worker = self.start()

    def add_workers(self, count):
        for _ in range(count):
            self.start()

    def change(self, settings):
        self.client.request("PATCH", self.path, settings)

    def enqueue(self, name, do=("return",), value=None, number=None, digits=0, **options):
        content = {"name": name, "do": do} | ({"value": value} if value else {})
        if not (number or digits):
            return self.queue.enqueue(content, **options)
        # Python can't write such an integer either.
        message = {"sender": "test", "recipient": self.queue.name, "content": content | {"number": "NUMBER"}}
        body = json.dumps(message).replace('"NUMBER"', str(number or "7" * digits))
        response = requests.post(f"{self.url}/messages", body, headers={"Content-Type": "application/json"})
        return self.queue.job(response.json()["id"])

    def add(self, jobs):
        self.jobs |= {name: self.enqueue(name, **job) for name, job in jobs.items()}

    def output(self, expected):
        """The worker has printed these lines, in any order, and no others."""

        def lines():
            return (self.directory / "output").read_text().splitlines()

        wait_until(expected, lambda: len(lines()) >= len(expected))
        assert sorted(lines()) == sorted(expected)

    def output_in_order(self, expected):
        self.output(expected)
        assert (self.directory / "output").read_text().splitlines() == expected

    def errors(self, text):
        assert text in (self.directory / "errors").read_text()

    def counts(self, expected):
        wait_until(expected, lambda: expected.items() <= self.queue.status().items())

    def results(self, expected):
        assert {name: self.jobs[name].result(TIMEOUT) for name in expected} == expected

    def stored_results(self, count):
        results = list(self.client.messages(recipient_prefix=f"{self.queue.name}.results."))
        assert len(results) == count and all("expires" in result for result in results)

    def failures(self, expected):
        for name, reason in expected.items():
            with pytest.raises(JobFailed, match=reason):
                self.jobs[name].result(TIMEOUT)

    def state(self, name):
        return self.client.request("GET", f"{self.path}/messages/{self.jobs[name].id}")

    def dead_letters(self, expected):
        for name, reason in expected.items():
            assert self.state(name)["state"] == "dead" and reason in self.state(name)["reason"]

    def attempts(self, expected):
        assert {name: self.state(name)["attempt"] for name in expected} == expected

    def details(self, expected):
        for name, text in expected.items():
            assert text in self.state(name)["detail"]

    def names_worker(self, name):
        assert self.state(name)["worker"].endswith(f":{self.worker.pid}")

    def cancel(self, name):
        assert self.client.request("POST", f"{self.path}/cancel", {"ids": [self.jobs[name].id]}) == {"count": 1}

    def redrive(self, name):
        assert self.client.request("POST", f"{self.path}/redrive", {"ids": [self.jobs[name].id]}) == {"count": 1}

    def proxy_responds(self, status):
        """The proxy responds to two requests with a page of its own."""
        self.proxy.pages += [status] * 2
        wait_until("the requests", lambda: not self.proxy.pages or self.worker.poll() is not None)
        assert self.worker.poll() is None

    def extends_together(self, count):
        def sizes():
            return [len(json.loads(body)["leases"]) for path, body in self.proxy.requests if "/extend" in path]

        wait_until(f"one extension of {count} leases", lambda: count in sizes())

    def lease_end(self, name):
        state = self.state(name)
        return datetime.datetime.fromisoformat(state["until"]).timestamp() if state["state"] == "leased" else 0

    def outlasts_lease(self, name):
        """The job is still leased after its present lease would have ended."""
        first = wait_until("a lease", lambda: self.lease_end(name))
        wait_until("an extension", lambda: first < time.time() < self.lease_end(name))

    def leased_for(self, expected):
        """The job's lease has a number of seconds left that is in this range."""
        [(name, (least, most))] = expected.items()
        wait_until(expected, lambda: least < self.lease_end(name) - time.time() <= most, pause=0.25)

    def idles_until_asking_for(self, lease):
        def is_new(request):
            return "/lease" in request[0] and seconds(json.loads(request[1])["for"]) == lease

        self.counts({"leased": 0})
        began, before = time.monotonic(), len(self.proxy.requests)
        wait_until("the new lease", lambda: any(map(is_new, self.proxy.requests)))
        # The first and the last poll lie partly outside the period, and the first after a start does not wait.
        assert len(self.proxy.requests) - before <= time.monotonic() - began + 3

    def stops_as_job_arrives(self, name):
        """The response to a poll that began before SIGTERM has a job."""
        has_arrived = threading.Event()

        def intercept(request):
            if "/lease" in request.path and not has_arrived.is_set():
                self.signal("SIGTERM")
                self.add({name: {}})
                # A worker gives no sign of having noticed the signal. It waits three seconds for the response.
                time.sleep(1)
                has_arrived.set()

        self.proxy.intercept = intercept
        assert has_arrived.wait(TIMEOUT)

    def finish(self, name):
        (self.directory / name).touch()

    def delete(self, name):
        self.client.request("DELETE", f"/messages/{self.jobs[name].id}")

    def signal(self, name):
        self.worker.send_signal(signal.Signals[name])

    def signal_twice(self, name):
        """A launcher such as `uv run` forwards a signal that the worker has also got as a member of its group."""
        self.signal(name)
        # The kernel would merge two signals that arrive together.
        time.sleep(0.05)
        self.signal(name)

    def outlasts_signals(self, seconds):
        """SIGTERM is repeated until it ends the worker, which takes at least this long."""

        def has_ended():
            self.signal("SIGTERM")
            return self.worker.poll() is not None

        began = time.monotonic()
        wait_until("the end of the worker", has_ended)
        assert time.monotonic() - began >= seconds

    def exits(self, status):
        assert self.worker.wait(TIMEOUT) == status
        wait_until("the end of its children", lambda: not processes_in(self.directory))


def run(directory, url, language, row):
    with Sandbox(directory) as sandbox:
        scenario = Scenario(sandbox, url, language, row)
        for step in row["steps"]:
            [(action, argument)] = step.items()
            try:
                getattr(scenario, action)(argument)
            except BaseException as error:
                error.add_note(f"In the step {step}. The worker's errors:\n{(directory / 'errors').read_text()}")
                raise


@pytest.fixture(scope="module")
def runs(request, plain):
    return run_selected_cases(request, lambda directory, case: run(directory, plain.url, *CASES[case]), threads=12)


@TABLE_TIMEOUT
@pytest.mark.parametrize("case", CASES)
def test_scenario(runs, case):
    runs[case].result()
