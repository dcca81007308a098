"""The example application and the Swift libraries, as Tests/Tools/phases/hummingbird has built them."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
import requests
from harness import CLOSE, ROOT, TANDEM, TIMEOUT, find_primary, kill, wait_until
from swift_build import module_options

BUILD = Path(os.environ["TESTED_BUILD"])
MODULES = module_options(BUILD)
SWIFT_TESTING = ["--testing-library", "swift-testing"]


def run(sandbox, *command, **environment):
    process = sandbox.start(*command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    output = process.communicate(timeout=4 * TIMEOUT)[0]
    return process.returncode, output


def run_tests(sandbox, arguments, **environment):
    return run(sandbox, BUILD / "shopPackageTests.xctest", *arguments, TANDEM_BINARY=TANDEM, **environment)


@pytest.mark.parametrize("arguments, summary", [([], "Executed 2 tests"), (SWIFT_TESTING, "with 4 tests")])
def test_swift_tests_pass_without_printing_logs(sandbox, arguments, summary):
    status, output = run_tests(sandbox, arguments)
    assert status == 0 and summary in output, output
    assert "--- node a" not in output


@pytest.mark.parametrize("cause", ["assertion", "error"])
@pytest.mark.parametrize("arguments", [["ShopTests.FailureTests"], [*SWIFT_TESTING, "--filter", "failsOnRequest"]])
def test_a_failed_test_prints_the_logs(sandbox, arguments, cause):
    status, output = run_tests(sandbox, arguments, FAIL_BY=cause)
    assert status == 1 and "--- node a" in output, output


def test_jobs_survive_a_failover_and_restarts(sandbox, report):
    nodes = sandbox.cluster(3)
    nodes[0].call("PUT", "/consumers/orders", {"recipient": "orders", "attempts": 2})
    port = sandbox.port()
    url = f"http://127.0.0.1:{port}/orders"
    environment = {"TANDEM_URL": ",".join(node.url for node in nodes), "PORT": str(port), "GRACE_SECONDS": "1"}
    log = sandbox.write("shop.log", "")
    items: dict[int, str] = {}

    def order(quantity):
        item = f"item {len(items)}"
        response = requests.post(url, json={"item": item, "quantity": quantity}, headers=CLOSE, timeout=TIMEOUT)
        assert response.status_code == 202, response.text
        items[response.json()["id"]] = item
        return response.json()["id"]

    def wait_for_log(pattern, count=1):
        wait_until(pattern, lambda: len(re.findall(pattern, log.read_text())) >= count)

    for start in range(1, 5):
        with log.open("a") as output:
            shop = sandbox.start(BUILD / "Shop", env=environment, stderr=output)
        wait_for_log("Server started", start)
        for _ in range(249):
            order(5)
            if len(items) == 400:
                kill(find_primary(nodes).process)
        # This job outlasts the grace period.
        slow = order(600)
        wait_for_log(rf"job.id={slow} .*Packing")
        if start < 4:
            shop.terminate()
            assert shop.wait(TIMEOUT) == 0
            wait_for_log(rf"job.id={slow} .*Releasing")

    assert len(items) == 1000
    for job, item in items.items():
        response = requests.get(f"{url}/{job}", headers=CLOSE, timeout=TIMEOUT)
        assert response.ok and response.json()["item"] == item, response.text
    attempts = re.findall(r"job.attempt=(\d+).*Packing", log.read_text())
    assert set(attempts) == {"1"}
    report(f"1000 jobs, {len(attempts)} runs, {log.read_text().count('Releasing')} releases")


def test_the_article_compiles_and_wrong_types_do_not(sandbox):
    article = (ROOT / "Sources/Client/TandemClient/TandemClient.docc/GettingStarted.md").read_text()
    program = "".join(re.findall(r"(?ms)^```swift\n(.*?)^```", article))
    mistakes = [
        'try await emails.enqueue(Welcome(user: "17", signedUp: .now))',
        'try await emails.enqueue("not a job")',
        "let number: Int = try await job.result()",
        "worker.register(Welcome.self) { _, _ in 17 }",
    ]
    source = sandbox.write("main.swift", program + "\n".join(mistakes))
    _, output = run(sandbox, "swiftc", "-typecheck", "-swift-version", "6", *MODULES, source)
    lines = source.read_text().splitlines()
    rejected = {lines[int(number) - 1] for number in re.findall(r"main.swift:(\d+):\d+: error", output)}
    assert rejected == set(mistakes), output


def test_the_documentation_builds_without_warnings(sandbox):
    graphs = sandbox.directory / "graphs"
    graphs.mkdir()
    extract = ["swift-symbolgraph-extract", "-module-name", "TandemClient", "-target", BUILD.resolve().parent.name]
    extract += ["-experimental-allowed-reexported-modules=Messaging,TandemAPI", "-emit-extension-block-symbols"]
    status, output = run(sandbox, *extract, "-skip-inherited-docs", *MODULES, "-output-dir", graphs)
    assert status == 0, output
    catalog = ROOT / "Sources/Client/TandemClient/TandemClient.docc"
    options = ["--additional-symbol-graph-dir", graphs, "--output-path", "archive", "--warnings-as-errors"]
    status, output = run(sandbox, "docc", "convert", catalog, *options)
    assert status == 0, output
    assert (sandbox.directory / "archive/data/documentation/tandemclient/tandemworker.json").exists()
    client = json.loads((sandbox.directory / "archive/data/documentation/tandemclient/tandemclient.json").read_text())
    assert "Instance Methods" not in [section["title"] for section in client["topicSections"]], "a method has no topic"
