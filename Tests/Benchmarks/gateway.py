"""Compares tandem-gateway with NATS clients that publish to the same streams directly."""

import statistics
from collections.abc import Callable, Iterator

import loads
from peers import Peers
from servers import Nats, Tandem, ask

PARTITIONS = 8


class Gateway(Nats):
    """One gateway on five NATS servers."""

    numbers = (1, 2, 3, 4, 5)
    http = "http://127.0.0.1:14400"

    def start(self) -> None:
        super().start()
        options = [f"--listen={self.http.removeprefix('http://')}", f"--nats={self.url}", f"--partitions={PARTITIONS}"]
        self.run("gateway", f"{Tandem.binary}-gateway", *options, "--log-level=warning")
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


def comparison(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    """Yields a table. The senders alternate, each with new servers."""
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
        for name, own in speeds.items():
            speed = Peers.middle(own)
            pairs = zip(own, speeds["NATS clients"], strict=True)
            ratio = statistics.median(one.rate / direct.rate for one, direct in pairs)
            yield (
                f"| {name} | {clients} | {speed.rate:,.0f} | {ratio:.2f} | {speed.median:.2f}, {speed.p99:.1f} "
                f"| {max(shares[name]):.0%} |"
            )
