"""What 1,000 idle subscriptions cost three nodes. `Tests/Tools/phases/clients PATH_TO_TANDEM --idle` runs this."""

import os
import re
import subprocess
import time
from pathlib import Path

import pytest
from harness import ROOT
from workers import NODE, PYTHON

SUBSCRIPTIONS = 1000
SECONDS = 60
# Each subscription has its own client, as in a tab, and they start over ten seconds.
JAVASCRIPT = """
const [, module, count, options] = process.argv;
const { Tandem } = await import(module);
const urls = process.env.TANDEM_URL.split(",");
for (let user = 0; user < count; user++) {
  const tandem = new Tandem([...urls.slice(user % 3), ...urls.slice(0, user % 3)]);
  await new Promise((onOpen) => tandem.subscribe({ recipient: `user:${user}`, onOpen, ...JSON.parse(options) }).next());
  await new Promise((resolve) => setTimeout(resolve, 10));
}
console.log("online");
"""
ASYNCIO = """
import asyncio, sys, tandem_client

async def main():
    tasks = []
    for user in range(int(sys.argv[1])):
        is_open = asyncio.Event()
        messages = tandem_client.AsyncTandem().subscribe(recipient=f"user:{user}", on_open=is_open.set)
        tasks.append(asyncio.ensure_future(messages.__anext__()))
        await is_open.wait()
        await asyncio.sleep(0.01)
    print("online", flush=True)
    await asyncio.gather(*tasks)

asyncio.run(main())
"""
IN_NODE = [NODE, "--input-type=module", "-e", JAVASCRIPT, ROOT / "Sources/Client/JavaScript/src/node.js"]
PROGRAMS = {
    "none": [*IN_NODE, 0, "{}"],
    "javascript": [*IN_NODE, SUBSCRIPTIONS, "{}"],
    "javascript-60s": [*IN_NODE, SUBSCRIPTIONS, '{"keepAlive": 60}'],
    "asyncio": [PYTHON, "-c", ASYNCIO, SUBSCRIPTIONS],
}


def cpu_seconds(nodes):
    stats = [Path(f"/proc/{node.process.pid}/stat").read_text().split() for node in nodes]
    return sum(int(stat[13]) + int(stat[14]) for stat in stats) / os.sysconf("SC_CLK_TCK")


def client_requests(nodes):
    metrics = "".join(node.get("/metrics").text for node in nodes)
    return sum(map(int, re.findall(r'(?m)^tandem_http_requests_total\{.*path="/(?:livez|messages)".* (\d+)$', metrics)))


@pytest.mark.parametrize("program", PROGRAMS)
def test_idle_subscriptions_make_no_request(sandbox, report, program):
    nodes = sandbox.cluster(3)
    environment = {"TANDEM_URL": ",".join(node.url for node in nodes)}
    subscribers = sandbox.start(*map(str, PROGRAMS[program]), env=environment, stdout=subprocess.PIPE)
    assert subscribers.stdout.readline() == "online\n"
    # The last subscription may still be opening its stream.
    time.sleep(2)
    requests_before, cpu_before = client_requests(nodes), cpu_seconds(nodes)
    time.sleep(SECONDS)
    cpu, requests = cpu_seconds(nodes) - cpu_before, client_requests(nodes) - requests_before
    report(f"{program}: {requests} requests and {cpu:.2f} s of CPU time on all three nodes in {SECONDS} s")
    assert requests == 0
    assert program == "none" or (requests_before >= SUBSCRIPTIONS and subscribers.poll() is None)
