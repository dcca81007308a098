"""Tandem beside comparable systems: the same work, in turn.

Each system runs only while it is measured, except the RabbitMQ and PostgreSQL clusters, and the servers of the search
by attribute. They are slow to start, and stay idle in between.
"""

import concurrent.futures
import contextlib
import dataclasses
import functools
import pathlib
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator

import attributes
import data
import loads
import recipients
import search
from postgres import Postgres
from rabbit import Rabbit
from security import Plain, Secured
from servers import Etcd, Failure, Floor, Link, Nats, Nchan, Redis, Tandem, wait_until_idle

STREAMS = 1000
# Streams are open, and the first events through them, before the load begins.
STREAMS_SECONDS = 3
HANDSHAKE_SECONDS = 1
GROUPS = 10_000
WARM_UP_SECONDS = 1

Load = Callable[[], loads.Speed]


class Peers:
    def __init__(self, programs, seconds, baseline=None):
        self.programs = programs
        self.baseline = baseline
        self.seconds = seconds
        self.running = contextlib.ExitStack()
        by_attribute = attributes.AttributeSearch(self.running)
        # Each workload has one load for Tandem, and one for each peer.
        self.workloads = {
            "1 client": (lambda: self.tandem(1), {"etcd": lambda: self.etcd(1), "NATS": lambda: self.nats(1)}),
            "64 clients": (lambda: self.tandem(64), self.durable_senders(64) | self.all_peers(64)),
            "JSON of 2 kB": self.json_senders(64, data.order(lines=21)),
            "JSON of 100 kB": self.json_senders(16, data.order(lines=1050)),
            "TLS and tokens": (lambda: self.connected(Secured), {"plain HTTP": lambda: self.connected(Plain)}),
            "256 clients": (lambda: self.tandem(256), self.all_peers(256)),
            "pair, 256 clients": (lambda: self.tandem(256, voters=2), {"Redis": self.redis}),
            "conditional sends, 64 writers": (
                lambda: self.tandem_writers("conditional"),
                {"plain sends": lambda: self.tandem_writers("plain"), "NATS with fsync": self.nats_writers},
            ),
            "batches of 100": (lambda: self.tandem(4, batch=100), {"NATS": lambda: self.nats(0)}),
            "work queue, one job": (lambda: self.tandem_queue(1), self.queues(1)),
            "work queue, 100 jobs": (lambda: self.tandem_queue(100), self.queues(100)),
            f"work queue, 100 jobs in {GROUPS} groups": (
                lambda: self.tandem_queue(100, GROUPS),
                {"no groups": lambda: self.tandem_queue(100)},
            ),
            f"work queue, 100 jobs in {GROUPS} random groups": (
                lambda: self.tandem_queue(100, GROUPS, is_random=True),
                {"no groups": lambda: self.tandem_queue(100)},
            ),
            "latest 10": (self.tandem_pages, {"PostgreSQL": self.postgres_pages}),
            "a word in 2,000,000 messages": (search.in_tandem, {"PostgreSQL": search.in_postgres}),
            f"an attribute in {attributes.COUNT:,} messages": (
                by_attribute.in_tandem,
                {"PostgreSQL scan": by_attribute.by_scan, "PostgreSQL GIN": by_attribute.by_gin},
            ),
            "batches with 3 attributes": (
                attributes.tandem_sends,
                {
                    "PostgreSQL": lambda: by_attribute.inserts(has_gin=False),
                    "PostgreSQL GIN": lambda: by_attribute.inserts(has_gin=True),
                },
            ),
            "recipients, 2,000 with 200 reports": recipients.workload(2000, 200, seconds),
            "recipients, 2,000 with 2,000 reports": recipients.workload(2000, 2000, seconds),
            "recipients, 100,000 with 3 reports": recipients.workload(100_000, 3, seconds),
            "1000 event streams": (self.tandem_streams, {"nchan": self.nchan_streams}),
            "10 ms apart, 1 sender": self.distant_senders(1),
            "10 ms apart, 8 senders": self.distant_senders(8),
            "10 ms apart, 64 senders": self.distant_senders(64),
            "10 ms apart with TLS and jitter, 64 senders": (
                lambda: self.with_jitter(64),
                {"1 sender": lambda: self.with_jitter(1)},
            ),
            "100 ms apart, 64 senders of batches": (
                lambda: self.tandem(64, batch=100, link=self.link(100)),
                {"no distance": lambda: self.tandem(64, batch=100)},
            ),
        }

    def link(self, round_trip_ms: float, jitter: float = 0) -> Link:
        return Link(self.programs.compiled("relay"), round_trip_ms, jitter)

    def distant_senders(self, clients: int) -> tuple[Load, dict[str, Load]]:
        peers: dict[str, Load] = {
            "etcd": lambda: self.etcd(clients, self.link(10)),
            "NATS with fsync": lambda: self.nats(clients, fsync=True, link=self.link(10)),
        }
        return lambda: self.tandem(clients, link=self.link(10)), peers

    def json_senders(self, clients: int, content: str) -> tuple[Load, dict[str, Load]]:
        peers: dict[str, Load] = {
            "RabbitMQ": lambda: self.programs.run("rabbit", self.rabbit.port, clients, self.seconds, content=content),
            "NATS with fsync": lambda: self.nats(clients, fsync=True, content=content),
        }
        return lambda: self.tandem(clients, content=content), peers

    def with_jitter(self, clients: int) -> loads.Speed:
        return self.tandem(clients, link=self.link(10, jitter=0.2), mode=Secured)

    def warmed_up(self, load: Callable[[int], loads.Speed]) -> loads.Speed:
        """Discards a first run, during which a new cluster fills its caches and opens its connections."""
        load(WARM_UP_SECONDS)
        return load(self.seconds)

    def all_peers(self, clients: int) -> dict[str, Load]:
        return {
            "etcd": lambda: self.etcd(clients),
            "NATS": lambda: self.nats(clients),
            "floor": lambda: self.floor(clients),
        }

    def durable_senders(self, clients: int) -> dict[str, Load]:
        return {
            "RabbitMQ": lambda: self.programs.run("rabbit", self.rabbit.port, clients, self.seconds),
            "PostgreSQL": lambda: self.postgres.send(clients, self.seconds),
            "NATS with fsync": lambda: self.nats(clients, fsync=True),
        }

    def queues(self, batch: int) -> dict[str, Load]:
        jobs = self.backlog(batch)
        return {
            "RabbitMQ": lambda: self.programs.run("rabbit", self.rabbit.port, loads.WORKERS, batch, jobs),
            "PostgreSQL": lambda: self.postgres.drain(loads.WORKERS, batch, jobs // 2),
            # It syncs each message of the backlog separately, so filling a larger one would take minutes.
            "NATS with fsync": lambda: self.nats_queue("nats", batch, self.seconds * 2000, fsync=True),
            "NATS": lambda: self.nats_queue("nats", batch, jobs),
            "NATS pipelined": lambda: self.nats_queue("nats-pipelined", batch, jobs),
        }

    def backlog(self, batch: int) -> int:
        """A number of jobs that takes very roughly the requested time."""
        return self.seconds * (4_000 if batch == 1 else 50_000)

    @functools.cached_property
    def rabbit(self) -> Rabbit:
        return self.running.enter_context(Rabbit())

    @functools.cached_property
    def postgres(self) -> Postgres:
        return self.running.enter_context(Postgres())

    def postgres_pages(self):
        with Postgres(standbys=0, port=14551) as server:
            return server.pages(64, self.seconds)

    def tandem(self, clients, voters=3, batch=1, link=None, mode=Plain, content=""):
        with mode(voters, link=link) as cluster:
            # Over a link, this would take longer than the measurement.
            if not link:
                data.grow_log(cluster.url)
                wait_until_idle(cluster)
            term = cluster.status(cluster.url)["term"]

            def load(seconds):
                # This write waits for those that the warm-up left in flight.
                with contextlib.closing(cluster.connect(cluster.url)) as connection:
                    cluster.write(connection, copies=voters)
                if content:
                    return loads.http(cluster.url, loads.TANDEM_JSON % content, clients, seconds)
                return loads.tandem(cluster.url, clients, seconds, batch=batch, token=cluster.token)

            speed = self.warmed_up(load)
            if link and cluster.status(cluster.url)["term"] != term:
                raise Failure("the distant nodes held an election during the measurement")
            return speed

    def connected(self, mode):
        """Takes the rate from the primary's log once all 64 clients are connected, so that handshakes don't count."""
        with mode() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:

            def progress(after):
                time.sleep(after)
                return cluster.status(cluster.url)["commitIndex"], time.monotonic()

            seconds = self.seconds + 2 * HANDSHAKE_SECONDS
            load = pool.submit(loads.tandem, cluster.url, 64, seconds, token=cluster.token)
            first, start = progress(HANDSHAKE_SECONDS)
            last, end = progress(self.seconds)
            return dataclasses.replace(load.result(), rate=(last - first) / (end - start))

    def with_baseline(self, load: Load) -> loads.Speed:
        current, Tandem.binary = Tandem.binary, self.baseline
        try:
            return load()
        finally:
            Tandem.binary = current

    def floor(self, clients):
        with Floor(self.programs.compiled("floor")) as cluster:
            return self.warmed_up(lambda seconds: loads.tandem(cluster.url, clients, seconds))

    def etcd(self, clients, link=None):
        with Etcd(link) as cluster:
            return self.warmed_up(lambda seconds: loads.http(cluster.url, loads.ETCD, clients, seconds))

    def nats(self, clients, fsync=False, link=None, content=""):
        with Nats(fsync, link) as cluster:
            return self.warmed_up(functools.partial(self.programs.run, "nats", cluster.url, clients, content=content))

    def writers(self, protocol: str, port: int) -> loads.Speed:
        return self.warmed_up(functools.partial(self.programs.run, "writers", protocol, port, 64))

    def tandem_writers(self, protocol: str) -> loads.Speed:
        with Tandem() as cluster:
            data.grow_log(cluster.url)
            wait_until_idle(cluster)
            return self.writers(protocol, cluster.ports[cluster.primary])

    def nats_writers(self) -> loads.Speed:
        with Nats(fsync=True) as cluster:
            # This brief load creates the stream.
            self.programs.run("nats", cluster.url, 1, 0.1)
            return self.writers("nats", cluster.leader_port())

    def tandem_queue(self, batch, groups=0, is_random=False):
        with Tandem() as cluster:
            create = [Tandem.binary, "queue", "create", "jobs", "--max-leased=100000", f"--url={cluster.url}"]
            subprocess.run(create, check=True, stdout=subprocess.DEVNULL)
            data.store_jobs(cluster.url, self.backlog(batch), groups, is_random=is_random)
            wait_until_idle(cluster)
            return self.programs.drain("tandem", cluster.url, batch, self.backlog(batch))

    def nats_queue(self, protocol, batch, jobs, fsync=False):
        with Nats(fsync) as cluster:
            return self.programs.drain(protocol, cluster.url, batch, jobs)

    def tandem_pages(self):
        with Tandem() as cluster:
            data.store_pages(cluster.url)
            wait_until_idle(cluster)
            return loads.reads(cluster.url, data.LATEST_PAGE, 0, data.READERS - 1, 64, self.seconds)

    def redis(self):
        with Redis() as pair:
            return self.warmed_up(lambda seconds: self.programs.run("redis", pair.port, 256, seconds))

    def tandem_streams(self):
        with Tandem(1) as node:
            port = node.url.rsplit(":", 1)[1]
            return self.streams(port, "/messages?after=latest", lambda: loads.tandem(node.url, 1, self.seconds))

    def nchan_streams(self):
        with Nchan() as server:
            url = f"http://127.0.0.1:{server.port}/publish"
            return self.streams(server.port, "/subscribe", lambda: loads.http(url, loads.NCHAN, 1, self.seconds))

    def streams(self, port, path, send):
        """Events a second of all streams together."""
        clients = self.programs.begin("streams", port, path, STREAMS, self.seconds + 2 * STREAMS_SECONDS)
        time.sleep(STREAMS_SECONDS)
        send()
        return self.programs.result(clients)

    @staticmethod
    def lacking(peer):
        """The Debian packages that this peer needs and that are not installed."""
        needed = {
            "floor": {"gcc": "cc"},
            "etcd": {"etcd-server": "etcd"},
            "NATS": {"nats-server": "nats-server", "libnats-dev": "/usr/include/nats/nats.h"},
            "RabbitMQ": {"rabbitmq-server": "rabbitmq-server", "librabbitmq-dev": "/usr/include/amqp.h"},
            "PostgreSQL": {"postgresql": "initdb"},
            "Redis": {"redis-server": "redis-server", "libhiredis-dev": "/usr/include/hiredis/hiredis.h"},
            "nchan": {"nginx": "nginx", "libnginx-mod-nchan": Nchan.module},
        }.get(peer.split()[0], {})
        return [name for name, file in needed.items() if not shutil.which(file) and not pathlib.Path(file).exists()]

    def table(self, wanted, rounds):
        """Yields the table line by line."""
        yield "| workload, peer | Tandem, per s | peer, per s | ratio | Tandem p50, p99 (ms) | peer p50, p99 (ms) |"
        yield "|---|---|---|---|---|---|"
        with self.running:
            yield from self.rows(wanted, rounds)

    def rows(self, wanted, rounds):
        for workload, (ours, peers) in self.workloads.items():
            selected = {}
            earlier = {"baseline": functools.partial(self.with_baseline, ours)} if self.baseline else {}
            for peer, load in (peers | earlier).items():
                row = f"{workload}, {peer}"
                if wanted and not any(re.search(pattern, row) for pattern in wanted):
                    continue
                if missing := self.lacking(peer):
                    yield f"| {row} | left out: apt-get install {' '.join(missing)} | | | | |"
                else:
                    selected[row] = load
            if selected:
                yield from self.compare(ours, selected, rounds)

    def compare(self, ours: Load, rows: dict[str, Load], rounds: int) -> Iterator[str]:
        """Runs Tandem once per round, so that all rows of a workload share one figure for it."""
        results = [[load() for load in (ours, *rows.values())] for _ in range(rounds)]
        own, *others = zip(*results, strict=True)
        for row, other in zip(rows, others, strict=True):
            ratio = loads.spread(one.rate / two.rate for one, two in zip(own, other, strict=True))
            speeds = [loads.middle(own), loads.middle(other)]
            rates = f"{loads.rates(own)} | {loads.rates(other)}"
            times = " | ".join(f"{speed.median:.2f}, {speed.p99:.1f}" if speed.p99 else "" for speed in speeds)
            yield f"| {row} | {rates} | {ratio} | {times} |"
