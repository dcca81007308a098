"""The Python clients with many waiting calls, cancellations, and a node that hangs."""

import asyncio
import signal
import subprocess
import threading
import time

import pytest
from harness import TIMEOUT, find_primary
from tandem_client import AsyncTandem, JobFailed, Tandem
from tandem_client._health import PROBE_SECONDS
from workers import PYTHON

NO_CONTENT = b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"

WAITERS = """
import asyncio, concurrent.futures, resource, sys, tandem_client
resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
queue = tandem_client.Tandem(timeout=30).queue(sys.argv[1])
jobs = queue.enqueue_many(range(300), delay="1h", result=True)

async def main():
    client = tandem_client.AsyncTandem(timeout=30).queue(queue.name)
    threads = concurrent.futures.ThreadPoolExecutor(len(jobs) + 1)

    def result(job):
        if sys.argv[2] == "asyncio":
            return asyncio.ensure_future(client.job(job.id).result(60))
        return asyncio.wrap_future(threads.submit(job.result, 60))

    waiters = [result(job) for job in jobs]
    quick = result(queue.enqueue("quick", result=True))
    await client.work(lambda job: job.content, until_empty=True)
    assert await quick == "quick" and not any(waiter.done() for waiter in waiters)
    print("done", flush=True)

asyncio.run(main())
"""


@pytest.mark.parametrize("style", ["asyncio", "threads"])
def test_waiting_calls_leave_descriptors_for_sends_and_workers(sandbox, plain, queue, style):
    environment = {"TANDEM_URL": plain.url}
    program = sandbox.start(PYTHON, "-c", WAITERS, queue.name, style, env=environment, stdout=subprocess.PIPE)
    assert program.stdout.readline() == "done\n"


def test_a_handle_cancels_its_job_in_any_state(client):
    queue = client.queue("cancelled")
    queue.create(backoff=["1h"])
    done = queue.enqueue("done")
    queue.work(lambda job: None, until_empty=True)
    jobs = queue.enqueue_many(["waiting", "dead", "leased", "unread"], result=True)
    jobs.append(queue.enqueue("delayed", delay="1h", result=True))
    waiting, dead, _ = client.request("POST", "/consumers/cancelled/lease", {"max": 3})["deliveries"]
    client.request("POST", "/consumers/cancelled/nack", {"leases": [dead["lease"]], "dead": True})
    client.request("POST", "/consumers/cancelled/nack", {"leases": [waiting["lease"]]})
    assert [job.cancel() for job in jobs] == [True] * 5
    assert not any(job.cancel() for job in [done, *jobs])
    assert {"unread": 0, "leased": 0, "waiting": 0, "dead": 0}.items() <= queue.status().items()
    for job in jobs:
        with pytest.raises(JobFailed):
            job.result()


def test_a_handle_cancels_a_job_that_has_moved(client):
    queue = client.queue("cancelled-after-move")
    queue.create(dead_to="cancelled-copies")
    job = queue.enqueue("moved")
    [delivery] = client.request("POST", f"/consumers/{queue.name}/lease", {})["deliveries"]
    client.request("POST", f"/consumers/{queue.name}/nack", {"leases": [delivery["lease"]], "dead": True})
    assert client.request("GET", "/messages?recipient=cancelled-copies&wait=20s")["messages"]
    assert job.cancel()
    assert client.request("POST", f"/consumers/{queue.name}/redrive", {"moved": True})["count"] == 0


def test_a_cancelled_task_stores_nothing(plain, client):
    async def send(tandem):
        task = asyncio.current_task()
        assert task
        task.cancel()
        await tandem.send("alice", "never", "cancelled")

    async def main():
        async with AsyncTandem(plain.url) as tandem:
            for _ in range(20):
                await tandem.send("alice", "never", "kept")
                await asyncio.wait([asyncio.ensure_future(send(tandem))])

    asyncio.run(main())
    assert [each["content"] for each in client.messages(recipient="never")] == ["kept"] * 20


def test_a_response_that_arrives_as_its_probe_times_out_cancels_nothing_later():
    async def main():
        is_probed = asyncio.Event()

        async def slow_node(reader, writer):
            if b"/livez" in await reader.readuntil(b"\r\n\r\n"):
                is_probed.set()
                await reader.read()
            else:
                await is_probed.wait()
                writer.write(NO_CONTENT)
                # Holds the loop, so that the response and the probe's timeout are handled together.
                time.sleep(PROBE_SECONDS + 0.1)  # noqa: ASYNC251
            writer.close()

        async def quick_node(reader, writer):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(NO_CONTENT)
            writer.close()

        servers = [await asyncio.start_server(node, "127.0.0.1", 0) for node in (slow_node, quick_node)]
        async with AsyncTandem([f"127.0.0.1:{each.sockets[0].getsockname()[1]}" for each in servers]) as tandem:
            await tandem.request("GET", "/status")
            # A watcher that is left would cancel this task before it ends.
            await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()}, timeout=TIMEOUT)
        assert asyncio.all_tasks() == {asyncio.current_task()}
        for server in servers:
            server.close()

    asyncio.run(main())


def test_sends_and_subscriptions_leave_a_hung_primary(sandbox):
    nodes = sandbox.cluster(3)
    primary = find_primary(nodes)
    urls = [node.url for node in sorted(nodes, key=lambda node: node is not primary)]
    # Without the probe, each call would wait for the hung node for a third of this time.
    timeout = 9 * TIMEOUT
    client = Tandem(urls, timeout=timeout)
    client.send("alice", "bob", "before")
    subscription = Tandem(urls, timeout=timeout).subscribe(recipient="bob")
    assert next(subscription)["content"] == "before"
    received: list[str] = []

    def use_blocking_clients():
        client.send("alice", "bob", "blocking")
        received.extend(next(subscription)["content"] for _ in range(2))

    async def main():
        async with AsyncTandem(urls, timeout=timeout) as tandem:
            await tandem.send("alice", "other", "opens a connection")
            primary.process.send_signal(signal.SIGSTOP)
            thread.start()
            await asyncio.wait_for(tandem.send("alice", "bob", "asyncio"), TIMEOUT)

    thread = threading.Thread(target=use_blocking_clients, daemon=True)
    asyncio.run(main())
    thread.join(TIMEOUT)
    assert sorted(received) == ["asyncio", "blocking"] and len(list(client.messages(recipient="bob"))) == 3
