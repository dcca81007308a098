"""What the chat example's signals cost three nodes, for 1,000 users with ten contacts and a room of ten each."""

import asyncio
import os
import time
from pathlib import Path

import aiohttp
import pytest
from tandem_client import AsyncTandem

USERS = 1000
GROUP = 10
SIGNALS = 500
# Each user is online every 30 s. If a tenth of them type, each of those also sends a signal every 3 s.
SIGNALS_PER_SECOND = USERS / 30


def usage(nodes):
    """The nodes' CPU seconds, and the bytes that they have written to their disks."""
    seconds = written = 0.0
    for node in nodes:
        process = Path(f"/proc/{node.process.pid}")
        seconds += sum(map(int, (process / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")
        written += int((process / "io").read_text().split("\nwrite_bytes: ")[1].split()[0])
    return seconds, written


async def measure(nodes, report):
    arrivals = asyncio.Semaphore(0)

    async def read(stream):
        async for line in stream.content:
            if b"signal" in line:
                arrivals.release()

    connector = aiohttp.TCPConnector(limit=0)
    async with aiohttp.ClientSession(connector=connector) as session, AsyncTandem([n.url for n in nodes]) as tandem:
        readers = []
        for user in range(USERS):
            contacts = [f"online:{(user + step + 1) % USERS}" for step in range(GROUP)]
            names = [f"user:{user}", f"room:{user // GROUP}", *contacts]
            query = [("follow", "true"), *(("recipient", name) for name in names)]
            stream = await session.get(f"{nodes[user % 3].url}/messages", params=query, raise_for_status=True)
            readers.append(asyncio.create_task(read(stream)))
        for kind, lifetime, users_per_name in [("online", 60, 1), ("room", 6, GROUP)]:
            before, began = usage(nodes), time.monotonic()
            async with asyncio.TaskGroup() as sends:
                for user in range(SIGNALS):
                    await asyncio.sleep(began + user / SIGNALS_PER_SECOND - time.monotonic())
                    recipient = f"{kind}:{user // users_per_name}"
                    sends.create_task(tandem.send(f"user:{user}", recipient, {"signal": True}, expires=lifetime))
            for _ in range(SIGNALS * GROUP):
                await arrivals.acquire()
            seconds, written = ((new - old) / SIGNALS / 3 for new, old in zip(usage(nodes), before, strict=True))
            report(f"{kind}: for each signal and node, {1000 * seconds:.2f} ms of CPU time and {written:.0f} B written")
        for reader in readers:
            reader.cancel()


@pytest.mark.skipif(os.environ.get("TANDEM_LONG_TESTS") != "1", reason="a measurement; set TANDEM_LONG_TESTS=1")
def test_every_signal_reaches_its_ten_readers(sandbox, report):
    nodes = sandbox.cluster(3)
    asyncio.run(measure(nodes, report))
