"""What a worker does when a request is refused for the time being."""

import contextlib
import json
from collections.abc import Callable, Iterator

import pytest
from harness import TIMEOUT, Node, Sandbox, wait_until
from proxy import Proxy
from tandem_client import Queue, Tandem
from tandem_client._values import consumer_path
from workers import start_worker

Response = tuple[int, dict[str, str], bytes]
Refuse = Callable[[Response], Proxy]
PROBLEM = {"type": "/problems/rate-limited", "title": "Rate limited", "status": 429, "detail": "Finish some."}
NODE_LIMIT = (429, {"Retry-After": "60", "Content-Type": "application/problem+json"}, json.dumps(PROBLEM).encode())
PROXY_LIMIT = (429, {"Retry-After": "3600"}, b"")
OUTAGE = (503, {"Retry-After": "60"}, b"")


@pytest.fixture
def refuse_leases(plain: Node) -> Iterator[Refuse]:
    with contextlib.ExitStack() as proxies:

        def start(response: Response) -> Proxy:
            proxy: Proxy = proxies.enter_context(Proxy(plain.url))
            proxy.intercept = lambda request: response if "/lease" in request.path else None
            return proxy

        yield start


def count_leases(proxy: Proxy) -> int:
    return sum("/lease" in path for path, _ in proxy.requests)


@pytest.mark.parametrize("language", ["python", "javascript", "swift", "command"])
def test_a_worker_waits_after_429_until_it_is_stopped(
    sandbox: Sandbox, queue: Queue, refuse_leases: Refuse, language: str
) -> None:
    limits = [refuse_leases(NODE_LIMIT), refuse_leases(PROXY_LIMIT)]
    workers = [start_worker(sandbox, language, {"TANDEM_URL": proxy.url}, queue.name) for proxy in limits]
    wait_until("the first requests", lambda: all(map(count_leases, limits)))
    # This worker asks every second, as the others must not.
    outage = refuse_leases(OUTAGE)
    start_worker(sandbox, language, {"TANDEM_URL": outage.url}, queue.name)
    wait_until("the retries after 503", lambda: count_leases(outage) >= 3)
    assert [count_leases(proxy) for proxy in limits] == [1, 1]
    for worker in workers:
        worker.terminate()
    assert [worker.wait(TIMEOUT) for worker in workers] == [0, 0]


def test_the_wait_has_a_limit(queue: Queue, refuse_leases: Refuse, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tandem_client._worker.RATE_LIMIT_SECONDS_MAX", 0.1)
    job = queue.enqueue("job", result=True)
    proxy = refuse_leases(PROXY_LIMIT)
    refuse = proxy.intercept
    proxy.intercept = lambda request: refuse(request) if count_leases(proxy) == 1 else None
    Tandem(proxy.url).queue(queue.name).work(lambda job: job.attempt, until_empty=True)
    assert job.result() == 1


def test_a_result_that_a_firewall_refuses_gets_another_attempt(plain: Node, client: Tandem, queue: Queue) -> None:
    client.request("PATCH", consumer_path(queue.name), {"attempts": 2, "backoff": []})
    job = queue.enqueue(["<script>", "harmless"], result=True)
    with Proxy(plain.url) as proxy:
        proxy.forbidden = b"<script>"
        worker = Tandem(proxy.url, timeout=4).queue(queue.name)
        worker.work(lambda job: job.content[job.attempt - 1], until_empty=True)
    assert job.result() == "harmless"
