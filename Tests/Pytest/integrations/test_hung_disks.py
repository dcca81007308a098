"""Senders, workers, subscribers and the console behind the documented proxies, while each node's disk hangs in turn."""

import asyncio
import contextlib
import itertools
import os
import signal
import time

import httpx
import pytest
from harness import TIMEOUT, launch_chromium, wait_until
from playwright.sync_api import expect, sync_playwright
from slow_disks import HANG, SlowDiskNode
from slow_links import Network
from tandem_client import AsyncTandem
from test_proxies import HOST, start_proxy

HANG_SECONDS = 60 if os.environ.get("TANDEM_LONG_TESTS") == "1" else 20
PAUSE_SECONDS_MAX = 15
# A proxy takes the nodes in turn, so each kind of client is likely to meet the hung one.
CLIENTS_OF_EACH_KIND = 3


class Clients:
    def __init__(self, tandem):
        self.tandem = tandem
        self.queue = tandem.queue("jobs")
        self.is_sending = True
        self.sent = []
        self.handled = set()
        self.streams: list[list[int]] = [[] for _ in range(CLIENTS_OF_EACH_KIND)]
        self.last_progress = {}
        self.longest_pause = {}

    def record_progress(self, kind, number):
        now = time.monotonic()
        pause = now - self.last_progress.get((kind, number), now)
        self.last_progress[kind, number] = now
        self.longest_pause[kind] = max(self.longest_pause.get(kind, 0), round(pause, 1))

    async def send(self, number):
        while self.is_sending:
            self.sent.append((await self.queue.enqueue("job")).id)
            self.record_progress("sender", number)
            await asyncio.sleep(0.2)

    async def work(self, number):
        async def handle(job):
            self.handled.add(job.id)
            self.record_progress("worker", number)

        await self.queue.work(handle)

    async def subscribe(self, number):
        async for message in self.tandem.subscribe(recipient="jobs", after=0):
            self.streams[number].append(message["id"])
            self.record_progress("subscriber", number)

    def have_every_job(self):
        return all(len(ids) >= len(self.sent) for ids in [self.handled, *self.streams])

    async def run_during(self, faults):
        await self.queue.create(attempts=1, lease="10s")
        numbers = range(CLIENTS_OF_EACH_KIND)
        async with asyncio.TaskGroup() as group:
            roles = itertools.product([self.subscribe, self.work], numbers)
            receivers = [group.create_task(role(number)) for role, number in roles]
            senders = [group.create_task(self.send(number)) for number in numbers]
            await asyncio.to_thread(faults)
            # A client that never resumed has paused until now.
            for kind, number in self.last_progress:
                self.record_progress(kind, number)
            self.is_sending = False
            await asyncio.gather(*senders)
            await asyncio.to_thread(wait_until, "every job", self.have_every_job)
            for receiver in receivers:
                receiver.cancel()


@contextlib.contextmanager
def open_console(url):
    with sync_playwright() as playwright, launch_chromium(playwright) as browser:
        page = browser.new_page(reduced_motion="reduce")
        page.goto(f"{url}/#cluster")
        yield page


def hang_each_disk(nodes, inspect=lambda node: None):
    # The first node is the primary. Its turn comes last, so that the other two hang while they follow it.
    for node in nodes[::-1]:
        wait_until("a healthy cluster", lambda: all(each.is_ready() and not each.problems() for each in nodes))
        end = time.monotonic() + HANG_SECONDS
        node.delay(HANG)
        wait_until("the node's report", lambda node=node: "disk-stalled" in node.problems(), timeout=10)
        time.sleep(max(0, end - time.monotonic()))
        inspect(node)
        node.delay(0)


def expect_clients_to_continue(faults, report, urls, **options):
    async def run():
        async with AsyncTandem(urls, **options) as tandem:
            clients = Clients(tandem)
            await clients.run_during(faults)
            return clients, (await clients.queue.status())["dead"]

    clients, dead = asyncio.run(run())
    report(f"{len(clients.sent)} jobs; the longest pauses in seconds: {clients.longest_pause}")
    assert dead == 0
    assert clients.handled == set(clients.sent)
    assert clients.streams == [sorted(clients.sent)] * CLIENTS_OF_EACH_KIND
    assert max(clients.longest_pause.values()) < PAUSE_SECONDS_MAX


@pytest.mark.slow
@pytest.mark.parametrize("name", ["nginx", "HAProxy"])
def test_clients_continue_while_each_disk_hangs(sandbox, report, name):
    nodes = sandbox.cluster(3, "--host", HOST, node_type=SlowDiskNode)
    url = str(start_proxy(name, sandbox, nodes).base_url)

    def faults():
        with open_console(url) as page:

            def inspect(node):
                expect(page.locator(f'.node.bad[data-key="{node.name}"]')).to_be_visible(timeout=TIMEOUT * 1000)
                page.screenshot(path=sandbox.directory / f"{node.name}.png", full_page=True)

            hang_each_disk(nodes, inspect)

    expect_clients_to_continue(faults, lambda text: report(f"{name}: {text}"), url)


@pytest.mark.slow
def test_a_pair_with_a_witness_and_tls_survives_hung_disks_with_default_timeouts(sandbox, report):
    network = Network(sandbox, "abw")
    nodes = network.start()
    credentials = {"ca": network.secret.ca, "token": network.secret.admin}
    expect_clients_to_continue(lambda: hang_each_disk(nodes), report, [node.url for node in nodes], **credentials)


def test_haproxy_avoids_a_stalled_node_and_closes_the_requests_of_a_frozen_one(sandbox):
    nodes = sandbox.cluster(3, "--host", HOST, node_type=SlowDiskNode)
    proxy = start_proxy("HAProxy", sandbox, nodes)

    def nodes_in_use():
        return {proxy.get("/status").json()["node"]["id"] for _ in range(6)}

    nodes[2].delay(HANG)
    nodes[0].send("hello")
    wait_until("the proxy to avoid the node", lambda: nodes_in_use() == {"a", "b"})
    nodes[2].delay(0)
    wait_until("the proxy to use it again", lambda: nodes_in_use() == {"a", "b", "c"})

    with proxy.stream("GET", "/messages?follow=true", timeout=PAUSE_SECONDS_MAX) as stream:
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        with pytest.raises((httpx.RemoteProtocolError, httpx.ReadError)):
            stream.read()
