"""Runs the JavaScript package's own tests, and what only its worker does about crashes and blocks."""

import pytest
from harness import TANDEM, TIMEOUT, wait_until
from tandem_client import ResultTimeout, Tandem
from workers import HERE, NODE, start_worker


def test_javascript_package(sandbox, plain, secure, gateway):
    Tandem(plain.url).queue("python").create()
    start_worker(sandbox, "python", {"TANDEM_URL": plain.url}, "python")
    environment = {"TANDEM_URL": plain.url, "GATEWAY_URL": gateway.url, "TESTED_TANDEM": TANDEM}
    environment |= {f"SECURE_{name.upper()}": value for name, value in secure.items()}
    files = sorted(HERE.glob("javascript/*.test.mjs"))
    assert files
    assert sandbox.start(NODE, "--test", *files, env=environment).wait(3 * TIMEOUT) == 0


@pytest.mark.parametrize("server", ["plain", "gateway"])
def test_a_crashing_job_is_the_only_dead_letter(sandbox, request, server):
    url = request.getfixturevalue(server).url
    client = Tandem(url)
    queue = client.queue("crashes")
    queue.create(attempts=2, lease=2, backoff=[], dead_to="crashed")
    for number in range(9):
        queue.enqueue({"name": number, "do": ["crash" if number == 2 else "return"]})
    workers: list = []

    def supervise():
        if not workers or workers[-1].poll() is not None:
            workers.append(start_worker(sandbox, "javascript", {"TANDEM_URL": url}, queue.name, concurrency=9))
        status = queue.status()
        is_empty = status["unread"] + status["leased"] + status["waiting"] == 0
        return is_empty and [message["content"]["name"] for message in client.messages(recipient="crashed")]

    assert wait_until("the end of all jobs", supervise) == [2]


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


def test_jobs_that_never_end_do_not_hold_up_one_that_must_start_alone(sandbox, plain, client):
    queue = client.queue("suspects")
    queue.create(attempts=2, lease=1, backoff=[])
    queue.enqueue_many([{"name": name, "do": ["hang"]} for name in ("suspect", "other")])
    client.request("POST", "/consumers/suspects/lease", {"max": 1})
    start_worker(sandbox, "javascript", {"TANDEM_URL": plain.url}, queue.name, concurrency=3, grace=0)
    wait_until("the last attempt", lambda: "start suspect 2" in (sandbox.directory / "output").read_text())
    assert queue.enqueue({"name": "later", "do": ["return"], "value": 1}, result=True).result(TIMEOUT) == 1
