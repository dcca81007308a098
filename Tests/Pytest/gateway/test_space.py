"""The space of partitions and servers, with the manual's configuration and steps."""

import base64
import json
import re
import shlex
import sys

import pytest
from harness import ROOT, Sandbox, kill, recipe, wait_until
from jetstream import ADMIN_PASSWORD, GATEWAY, Gateway, Nats, Queue, documented_accounts
from tandem_client import Tandem
from test_cleanup import handle, start

STORE_BYTES = 16 << 20


def deploy(sandbox: Sandbox, size: int, partitions: int, limits: str = "") -> tuple[Nats, Gateway]:
    servers = Nats(sandbox, size, documented_accounts(limits), store_bytes=STORE_BYTES)
    servers.wait_for_all()
    flags = [*servers.flags(partitions=partitions), f"--server-size={STORE_BYTES}", "--hold=20s"]
    return servers, servers.ready_gateway(*flags)


def send(gateway: Gateway, recipient: str) -> int:
    return gateway.request("POST", f"/messages?sender=a&recipient={recipient}", data="x" * 50_000).status_code


def fill(gateway: Gateway, recipient: str) -> int:
    count = 0
    while (status := send(gateway, recipient)) == 201:
        count += 1
    assert status == 507
    return count


def administer(servers: Nats, heading: str, replacements: dict[str, str]) -> None:
    """Sends the request of the manual's command."""
    subject, body = shlex.split(recipe(heading, replacements, name="gateway"))[-2:]
    servers.retry(subject, json.loads(body), user="admin", password=ADMIN_PASSWORD)


@pytest.mark.ci
def test_a_busy_queue_stops_only_the_senders_of_its_partition(sandbox: Sandbox) -> None:
    _, gateway = deploy(sandbox, 5, 8)
    assert not gateway.status()["warnings"]
    busy, other = Queue([gateway], "busy"), Tandem(gateway.url).queue("other")
    busy.create()
    other.create()
    count = fill(gateway, "busy")
    status = gateway.status()
    [full] = [partition for partition in status["partitions"] if partition["full"]]
    assert full["stream"] in str(status["problems"]) and status["health"] == "warning"
    assert all(remedy in str(status["problems"]) for remedy in ("with expires", "removeHandled", "enlarge NATS"))
    metrics = gateway.get("/metrics").text
    assert f'tandem_partition_full{{stream="{full["stream"]}"}} 1\n' in metrics
    for name in re.findall(r"tandem_partition_\w+", (ROOT / "deploy/monitoring/alerts.yaml").read_text()):
        assert f"\n{name}{{" in metrics

    # Some of these results belong to the full partition.
    jobs = [other.enqueue(number, result=True) for number in range(400)]
    other.work(lambda _: "y" * 20_000, concurrency=4, until_empty=True)
    assert all(len(job.result()) == 20_000 for job in jobs)
    while count:
        count -= len(handle(busy, count))
    assert all(partition["available"] for partition in gateway.status()["partitions"])


@pytest.mark.ci
def test_a_gateway_requires_the_size_of_the_servers(sandbox: Sandbox) -> None:
    flags = [f"--listen=127.0.0.1:{sandbox.port()}", f"--nats=127.0.0.1:{sandbox.port()}", "--partitions=1"]
    status, errors = sandbox.attempt(GATEWAY, *flags)
    assert status == 2 and "--server-size" in errors and "max_file_store" in errors


def test_new_servers_enlarge_the_partitions(sandbox: Sandbox) -> None:
    servers, gateway = deploy(sandbox, 3, 2)
    queue = Queue([gateway], "jobs")
    queue.create()
    count = fill(gateway, "jobs")
    [stream] = [partition["stream"] for partition in gateway.status()["partitions"] if partition["full"]]
    old = list(servers.addresses)
    for number in range(3):
        servers.add(f"new-{number}")

    def has_left(name: str) -> bool:
        replicas = gateway.status()["partitions"][int(stream[-1])].get("replicas", [])
        return len(replicas) == 3 and name not in replicas

    for name in old:
        administer(servers, "Add a server", {"TANDEM_5": stream, "nats-1": name})
        wait_until("the move", lambda name=name: has_left(name))
    gateway.wait_for_leaders()
    added = fill(gateway, "jobs")
    assert added >= 0.9 * count
    count += added
    while count:
        count -= len(handle(queue, count))


def test_a_replaced_server_no_longer_counts(sandbox: Sandbox) -> None:
    servers, gateway = deploy(sandbox, 3, 1, "max_file: 6MB")
    assert {send(gateway, "jobs") for _ in range(29)} == {201}

    def counted_copies() -> int:
        return int(servers.reply("$JS.API.INFO", None)["storage"]) // (29 * 50_000)

    wait_until("all usage", lambda: counted_copies() == 3)
    kill(servers.processes["nats-2"])
    del servers.addresses["nats-2"]
    servers.add("nats-4")
    administer(servers, "Replace a server", {})
    wait_until("the new replica", lambda: "nats-4" in gateway.status()["partitions"][0].get("replicas", []))
    wait_until("its copy", lambda: gateway.status()["partitions"][0].get("lagging") == [])
    wait_until("its usage", lambda: counted_copies() >= 3)
    assert counted_copies() == 3
    wait_until("a send", lambda: send(gateway, "other") == 201)
    assert len(gateway.contents("jobs")) == 29


@pytest.mark.parametrize(
    "limits", [pytest.param("", marks=pytest.mark.ci), "max_file: 40MB"], ids=["server", "account"]
)
def test_results_that_do_not_fit_let_other_queues_drain(sandbox: Sandbox, limits: str) -> None:
    servers, gateway = deploy(sandbox, 3, 1, limits)
    client = Tandem(gateway.url)
    large, small, other = client.queue("large"), client.queue("small"), Queue([gateway], "other")
    large.create()
    small.create()
    other.create(lease="1h")
    large_jobs = [large.enqueue(number, result=True) for number in range(400)]
    small_jobs = [small.enqueue(number, result=True) for number in range(20)]
    other.send("x" * 30_000, "second")
    oldest, second = (other.lease(wait="20s")[0] for _ in range(2))
    fill(gateway, "ballast")
    script = f"""import logging, tandem_client
logging.basicConfig(filename="refusals", level=logging.WARNING)
tandem_client.Tandem("{gateway.url}").queue("large").work(lambda job: [job.attempt, "y" * 20_000])"""
    refusals = sandbox.write("refusals", "")
    sandbox.start(sys.executable, "-c", script)
    wait_until("a refused result", lambda: "Can't report jobs" in refusals.read_text())
    assert "want a result are waiting" in str(gateway.status()["problems"])

    client.send("other", f"other.results.{second['message']['id']}", {"value": 1}, expires="1d")
    other.post("nack", leases=[oldest["lease"]], dead=True)
    small.work(lambda job: job.content, until_empty=True)
    assert [job.result() for job in small_jobs] == list(range(20))

    # The waiting worker needs only space. It has lost no result and no attempt.
    ballast = base64.urlsafe_b64encode(b"ballast").decode().rstrip("=")
    servers.request("$JS.API.STREAM.PURGE.TANDEM_0", {"filter": f"tandem.0.{ballast}"})
    assert all(job.result(timeout=90) == [1, "y" * 20_000] for job in large_jobs)


def test_jobs_that_wait_for_space_are_reported_and_resume(sandbox: Sandbox) -> None:
    servers, gateway = start(sandbox, documented_accounts("max_file: 6MB"))
    wait_until("the short key window", lambda: gateway.status()["partitions"][0].get("keyWindowSeconds") == 1)
    queue = Tandem(gateway.url).queue("jobs")
    queue.create()
    queue.enqueue_many(range(20), result=5)
    fill(gateway, "ballast")
    problems = []

    def run(_: object) -> str:
        problems.extend(gateway.status()["problems"])
        return "y" * 20_000

    queue.work(run, until_empty=True)
    assert "want a result are waiting" in str(problems) and queue.status()["dead"] == 0


@pytest.mark.parametrize("count, fields", [(1, {}), (3, {}), (1, {"deliver": "1s"})])
def test_expired_messages_free_their_space(sandbox: Sandbox, count: int, fields: dict[str, str]) -> None:
    servers, gateway = start(sandbox)
    wait_until("the short key window", lambda: gateway.status()["partitions"][0].get("keyWindowSeconds") == 1)
    queue = Queue([gateway], "jobs")
    queue.create(lease="1h")
    queue.send_many(["x" * 50_000] * count, expires="3s", **fields)
    [job] = queue.lease(wait="20s")
    queue.send_many(["kept"], expires="3650d")
    wait_until("the removal", lambda: servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["state"]["bytes"] < 1000)
    queue.post("nack", leases=[job["lease"]], dead=True)
    assert handle(queue, 5) == ["kept"] and not queue.show()["gap"]
    wait_until("an empty queue", queue.is_empty)
