"""Runs the JavaScript package's own tests, and what only its worker does about blocks."""

import pytest
from harness import TANDEM, TIMEOUT, recipe, wait_until
from tandem_client import ResultTimeout, Tandem
from workers import HERE, NODE, start_worker


def test_javascript_package(sandbox, plain, secure, secret, gateway):
    Tandem(plain.url).queue("python").create()
    start_worker(sandbox, "python", {"TANDEM_URL": plain.url}, "python")
    environment = {"TANDEM_URL": plain.url, "GATEWAY_URL": gateway.url, "TESTED_TANDEM": TANDEM}
    environment |= {f"SECURE_{name.upper()}": value for name, value in secure.items()}
    environment["READ_TOKEN"] = secret.token("new", "shop/app", "--scope", "read:shop/news")
    environment["CHAT_KEY"] = secret.token("key", "chat")
    files = sorted(HERE.glob("javascript/*.test.mjs"))
    assert files
    assert sandbox.start(NODE, "--test", *files, env=environment).wait(3 * TIMEOUT) == 0


def test_a_job_that_arrives_while_the_event_loop_is_blocked_runs_once(sandbox, plain, client):
    queue = client.queue("blocked")
    queue.create(attempts=1, lease=2)
    jobs = [queue.enqueue({"name": "a", "do": ["block"]}, result=True)]
    start_worker(sandbox, "javascript", {"TANDEM_URL": plain.url}, queue.name, concurrency=2)
    wait_until("the block", lambda: queue.status()["leased"])
    jobs.append(queue.enqueue({"name": "b", "do": ["return"]}, result=True, delay=0.3))
    # The block also outlasts the timeout of the lease request.
    with pytest.raises(ResultTimeout):
        jobs[1].result(8)
    (sandbox.directory / "a").touch()
    assert [job.result(TIMEOUT) for job in jobs] == [None, None]


def test_the_documented_worker_exits_although_its_handler_still_runs(sandbox, plain, queue):
    sandbox.example("worker.mjs")
    replacements = {
        "`sent to ${job.content.to}`": "new Promise(() => setInterval(() => process.emit('SIGTERM'), 50))",
        "concurrency: 8": "grace: 0",
        "emails": queue.name,
    }
    program = sandbox.write("app.mjs", recipe("JavaScript", replacements, index=2, name="clients"))
    queue.enqueue(1)
    assert sandbox.start(NODE, program, env={"TANDEM_URL": plain.url}).wait(TIMEOUT) == 0
    assert queue.status()["dead"] == 1
