"""Swift's typed jobs with the other languages, with signals, and through a gateway."""

import uuid
from pathlib import Path
from urllib.parse import quote

import pytest
from harness import ROOT, TANDEM, TIMEOUT, wait_until
from tandem_client import Tandem
from workers import NODE, PYTHON

SWIFT = Path(TANDEM).with_name("queue-worker")
PYTHON_WORKER = """
import sys
from tandem_client import Tandem
queue = Tandem(sys.argv[2]).queue(sys.argv[1])
@queue.task
def echo(date, id, number, note=None):
    return {"date": date, "id": id, "number": number, "note": note}
queue.work(queue.tasks)
"""
JAVASCRIPT_WORKER = f"""
import {{ Tandem }} from "{ROOT}/Sources/Client/JavaScript/src/node.js";
await new Tandem({{ url: process.argv[3] }}).queue(process.argv[2]).work(async (job) => {{
  const year = new Date(job.content.kwargs.date).getUTCFullYear();
  return year === 1969 || year > 2024 ? job.content.kwargs : null;
}});
"""


@pytest.mark.parametrize("language", ["python", "javascript"])
def test_values_return_unchanged(sandbox, plain, queue, language):
    if language == "python":
        sandbox.start(PYTHON, sandbox.write("echo.py", PYTHON_WORKER), queue.name, plain.url)
    else:
        sandbox.start(NODE, sandbox.write("echo.mjs", JAVASCRIPT_WORKER), queue.name, plain.url)
    assert sandbox.run(SWIFT, "enqueue", queue.name, plain.url) == "unchanged\nunchanged"


def test_results_arrive_through_a_gateway(sandbox, gateway):
    Tandem(gateway.url).queue("typed").create()
    sandbox.start(SWIFT, "typed", "typed", gateway.url)
    assert sandbox.run(SWIFT, "enqueue", "typed", gateway.url) == "unchanged\nunchanged"


def test_python_enqueues_for_swift(sandbox, plain, queue):
    @queue.task
    def echo(date, id, number, note=None): ...

    sandbox.start(SWIFT, "typed", queue.name, plain.url)
    key = str(uuid.uuid4())
    job = echo.using(result=True).enqueue("2026-11-23T19:36:54.123456+01:00", key, number=2**63 - 1)
    assert job.result() == {"date": "2026-11-23T18:36:54.123456Z", "id": key.upper(), "number": 2**63 - 1}


def test_sigterm_grants_the_grace_period_and_then_releases(sandbox, plain, queue):
    plain.call("PATCH", queue._queue._path, {"attempts": 2})
    jobs = [{"task": "TypedWorker.Hold", "args": [name]} for name in ["quick", "slow"]]
    quick, slow = queue.enqueue_many(jobs, result=True)
    log = sandbox.write("log", "")
    with log.open("a") as output:
        worker = sandbox.start(SWIFT, "typed", queue.name, plain.url, stderr=output)
    wait_until("both jobs", lambda: log.read_text().count("Holding") == 2)
    worker.terminate()
    sandbox.write("quick", "")
    assert worker.wait(TIMEOUT) == 0
    assert quick.result() is None
    queue.work(lambda job: job.attempt, until_empty=True)
    assert slow.result() == 1


def test_sigterm_releases_a_job_that_blocks_every_thread(sandbox, plain, queue):
    plain.call("PATCH", queue._queue._path, {"attempts": 2})
    job = queue.enqueue({"task": "TypedWorker.Block", "args": []}, result=True)
    log = sandbox.write("log", "")
    with log.open("a") as output:
        worker = sandbox.start(SWIFT, "typed", queue.name, plain.url, stderr=output)
    wait_until("the job", lambda: "Blocking" in log.read_text())
    worker.terminate()
    path = "/consumers/" + quote(queue.name, safe="")
    wait_until("the release", lambda: plain.get(path).json()["leased"] == 0)
    queue.work(lambda job: job.attempt, until_empty=True)
    assert job.result() == 1
