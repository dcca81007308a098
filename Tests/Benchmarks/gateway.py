"""Compares tandem-gateway with clients that use NATS directly."""

import dataclasses
import statistics
import urllib.request
from collections.abc import Callable, Iterator

import loads
import scaleout
from servers import Failure, Nats, Tandem, ask

PARTITIONS = 8
BATCH = 100
BATCH_CLIENTS = 16
# Each batch has one recipient, because it must stay in one partition.
BATCHES = """
local n, content = 0, string.rep("x", 100)
request = function()
  n = n + 1
  local message = '{"sender":"user","recipient":"user' .. n * 7919 %% 10000 .. '","content":"' .. content .. '"}'
  local body = "[" .. string.rep(message, %(batch)d, ",") .. "]"
  return wrk.format("POST", "/messages", { ["Content-Type"] = "application/json", Prefer = "%(prefer)s" }, body)
end
"""


class Gateway(Nats):
    """One gateway on five NATS servers."""

    numbers: tuple[int, ...] = (1, 2, 3, 4, 5)
    http = "http://127.0.0.1:14400"

    def start(self) -> None:
        super().start()
        options = [f"--listen={self.http.removeprefix('http://')}", f"--nats={self.url}", f"--partitions={PARTITIONS}"]
        self.run(
            "gateway", f"{Tandem.binary}-gateway", *options, f"--server-size={self.store_bytes}", "--log-level=warning"
        )
        self.wait(lambda: (ask(f"{self.http}/status") or {}).get("problems") == [])

    def largest_share(self) -> float:
        """The most messages that one server reports, as a share of all messages."""
        reports = [ask(f"http://127.0.0.1:1452{number}/jsz?streams=true") for number in self.numbers]
        stored = [
            {stream["name"]: stream["state"]["messages"] for stream in account.get("stream_detail", [])}
            for report in reports
            for account in report.get("account_details", [])
        ]
        total = sum(max(server.get(f"TANDEM_{number}", 0) for server in stored) for number in range(PARTITIONS))
        return float(max(sum(server.values()) for server in stored) / total)


class SmallGateway(Gateway):
    """One gateway on three NATS servers, so that every server has every message."""

    numbers = (1, 2, 3)

    def create_queue(self) -> None:
        request = urllib.request.Request(f"{self.http}/consumers/jobs", b'{"recipient":"jobs"}', method="PUT")
        if not ask(request, seconds=10):
            raise Failure("the gateway did not create the consumer")


def comparison(programs: loads.Programs, names: list[str], seconds: int, rounds: int) -> Iterator[str]:
    tables = {"send": sending, "batch": batches, "queue": queues, "sync": syncing, "scale": scaling}
    if unknown := set(names) - set(tables):
        raise Failure(f"unknown table {min(unknown)}; choose from {', '.join(tables)}")
    for name in names or tables:
        yield from tables[name](programs, seconds, rounds)
        yield ""


def scaling(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    return scaleout.table(seconds, rounds)


def rows(label: str, speeds: dict[str, list[loads.Speed]]) -> Iterator[str]:
    """Each ratio is to the first entry in the same round."""
    for name, own in speeds.items():
        speed = loads.middle(own)
        pairs = zip(own, next(iter(speeds.values())), strict=True)
        ratio = statistics.median(one.rate / first.rate for one, first in pairs)
        yield f"| {name} | {label} | {speed.rate:,.0f} | {ratio:.2f} | {speed.median:.2f}, {speed.p99:.1f} |"


def drain(programs: loads.Programs, servers: SmallGateway, batch: int, jobs: int) -> loads.Speed:
    servers.create_queue()
    return programs.run("queue", "gateway", servers.http.rsplit(":", 1)[1], loads.WORKERS, batch, jobs)


def queues(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    yield f"| 3 NATS servers, {loads.WORKERS} workers | jobs per lease | jobs/s | ratio | p50, p99 (ms) |"
    yield "|---|---|---|---|---|"
    for batch, jobs in ((1, 2000 * seconds), (100, 10_000 * seconds)):
        speeds: dict[str, list[loads.Speed]] = {"NATS clients": [], "gateway": []}
        for _ in range(rounds):
            with Nats() as direct:
                speeds["NATS clients"].append(programs.drain("nats", direct.url, batch, jobs))
            with SmallGateway() as servers:
                speeds["gateway"].append(drain(programs, servers, batch, jobs))
        yield from rows(str(batch), speeds)


def batches(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    yield f"| 3 NATS servers, {BATCH_CLIENTS} clients, batches of {BATCH} | sync | messages/s | ratio | p50, p99 (ms) |"
    yield "|---|---|---|---|---|"

    def direct() -> loads.Speed:
        speed = programs.run("nats", Gateway.url, BATCH_CLIENTS, seconds, PARTITIONS, BATCH)
        return dataclasses.replace(speed, rate=speed.rate * BATCH)

    def gateway(prefer: str) -> Callable[[], loads.Speed]:
        script = BATCHES % {"batch": BATCH, "prefer": f"return={prefer}"}
        return lambda: loads.http(Gateway.http, script, BATCH_CLIENTS, seconds, BATCH)

    senders = {
        "NATS clients": direct,
        "gateway": gateway("representation"),
        "gateway, `return=minimal`": gateway("minimal"),
    }
    for fsync in (False, True):
        speeds: dict[str, list[loads.Speed]] = {name: [] for name in senders}
        for name in [*senders] * rounds:
            with SmallGateway(fsync=fsync):
                speeds[name].append(senders[name]())
        yield from rows("always" if fsync else "default", speeds)


def syncing(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    yield "| gateway on 3 NATS servers | load | per second | ratio | p50, p99 (ms) |"
    yield "|---|---|---|---|---|"
    modes = {"default": False, "`sync_interval: always`": True}
    sends: dict[str, list[loads.Speed]] = {name: [] for name in modes}
    jobs: dict[str, list[loads.Speed]] = {name: [] for name in modes}
    for name in [*modes] * rounds:
        with SmallGateway(fsync=modes[name]) as servers:
            sends[name].append(loads.tandem(servers.http, 64, seconds))
            jobs[name].append(drain(programs, servers, 1, 1000 * seconds))
    yield from rows("sends, 64 clients", sends)
    yield from rows(f"jobs, {loads.WORKERS} workers", jobs)


def sending(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    """The senders alternate, each with new servers."""
    yield "| 5 NATS servers | clients | messages/s | ratio | latency p50, p99 (ms) | fullest server |"
    yield "|---|---|---|---|---|---|"
    senders: dict[str, Callable[[int], loads.Speed]] = {
        "NATS clients": lambda clients: programs.run("nats", Gateway.url, clients, seconds, PARTITIONS),
        "gateway": lambda clients: loads.tandem(Gateway.http, clients, seconds),
        "gateway, `return=minimal`": lambda clients: loads.tandem(Gateway.http, clients, seconds, minimal=True),
    }
    for clients in (64, 256):
        speeds: dict[str, list[loads.Speed]] = {name: [] for name in senders}
        shares: dict[str, list[float]] = {name: [] for name in senders}
        for name in [*senders] * rounds:
            with Gateway() as servers:
                speeds[name].append(senders[name](clients))
                shares[name].append(servers.largest_share())
        for name, row in zip(senders, rows(str(clients), speeds), strict=True):
            yield f"{row} {max(shares[name]):.0%} |"
