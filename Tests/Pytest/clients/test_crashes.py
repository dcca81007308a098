"""Workers whose jobs share a process start a job alone if it may have crashed that process."""

import pytest
from harness import TIMEOUT, wait_until
from tandem_client import Tandem
from workers import start_worker


@pytest.mark.parametrize(
    ("language", "server"), [("javascript", "plain"), ("javascript", "gateway"), ("swift", "plain")]
)
def test_a_crashing_job_is_the_only_dead_letter(sandbox, request, language, server):
    url = request.getfixturevalue(server).url
    client = Tandem(url)
    queue = client.queue(f"crashes-{language}")
    queue.create(attempts=2, lease=2, backoff=[], dead_to=f"crashed-{language}")
    for number in range(9):
        queue.enqueue({"name": str(number), "do": ["crash" if number == 2 else "return"]})
    workers: list = []

    def supervise():
        if not workers or workers[-1].poll() is not None:
            workers.append(start_worker(sandbox, language, {"TANDEM_URL": url}, queue.name, concurrency=9))
        status = queue.status()
        is_empty = status["unread"] + status["leased"] + status["waiting"] == 0
        return is_empty and [message["content"]["name"] for message in client.messages(recipient=f"crashed-{language}")]

    assert wait_until("the end of all jobs", supervise) == ["2"]


@pytest.mark.parametrize("language", ["javascript", "swift"])
def test_jobs_that_never_end_do_not_hold_up_one_that_must_start_alone(sandbox, plain, client, language):
    queue = client.queue(f"suspects-{language}")
    queue.create(attempts=2, lease=1, backoff=[])
    queue.enqueue_many([{"name": name, "do": ["hang"]} for name in ("suspect", "other")])
    client.request("POST", f"/consumers/{queue.name}/lease", {"max": 1})
    start_worker(sandbox, language, {"TANDEM_URL": plain.url}, queue.name, concurrency=3, grace=0)
    wait_until("the last attempt", lambda: "start suspect 2" in (sandbox.directory / "output").read_text())
    assert queue.enqueue({"name": "later", "do": ["return"], "value": "1"}, result=True).result(TIMEOUT) == "1"
