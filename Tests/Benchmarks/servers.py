"""Clusters of Tandem and of comparable systems on this machine, each in a folder of its own that goes with it."""

import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Support"))
from local_nodes import Failure, Processes, is_ready, member_flags, terminate

START_SECONDS_MAX = 120


def ask(url, body=None, seconds=1.0):
    """The JSON answer of a server; None if there is none."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, body, seconds) as answer:
            return json.load(answer)
    except (urllib.error.URLError, OSError, ValueError):
        return None


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@dataclasses.dataclass(frozen=True)
class Link:
    """The distance between the nodes of a cluster. Its clients are next to the leader."""

    relay: pathlib.Path
    round_trip_ms: float
    # The share by which each delay varies, up and down.
    jitter: float = 0


class Servers:
    """Processes that end, and a folder that goes, with the `with` block."""

    def __init__(self, link: Link | None = None):
        self.link = link
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="tandem-benchmark-"))
        self.processes = Processes(self.folder)
        if link:
            spread = link.round_trip_ms * link.jitter
            (self.folder / "link").symlink_to(f"{link.round_trip_ms - spread},{2 * spread}")

    def peer_port(self, port: int) -> int:
        """The port at which the other nodes reach the node that listens on `port`."""
        return port + 50 if self.link else port

    def start_relay(self, port: int) -> None:
        if self.link:
            self.run(f"relay-{port}", self.link.relay, self.folder, self.peer_port(port), port)

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill_all()
        shutil.rmtree(self.folder, ignore_errors=True)

    def kill_all(self) -> None:
        self.processes.kill_all()

    def run(self, name, *arguments, **options):
        """Starts a process, whose output goes to a file of its name."""
        self.processes.start(name, arguments, **options)

    def wait(self, condition, seconds=START_SECONDS_MAX, pause=0.05):
        """Waits for a condition, and returns what it gives."""
        return self.processes.wait_until(f"{type(self).__name__} ({seconds} s)", condition, seconds, pause)


class Tandem(Servers):
    """A cluster of so many voters."""

    binary: pathlib.Path

    def __init__(self, voters=3, port=14100, link=None):
        super().__init__(link)
        names = "abcdefg"[:voters]
        self.ports = {name: port + place for place, name in enumerate(names)}
        self.addresses = {name: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.urls = {name: f"http://{address}" for name, address in self.addresses.items()}
        self.peer_addresses = {name: f"127.0.0.1:{self.peer_port(port)}" for name, port in self.ports.items()}
        self.members = member_flags(self.peer_addresses) if voters > 1 else []

    def launch(self, name, *flags):
        address = self.addresses[name]
        options = [f"--id={name}", f"--listen={address}", f"--data={self.folder / name}", "--log-level=warning"]
        if self.link:
            timeout = max(150, 10 * self.link.round_trip_ms)
            options += [f"--advertise=http://{self.peer_addresses[name]}", f"--election-timeout={timeout:.0f}ms"]
        self.run(name, self.binary, "serve", *options, *self.members, *flags)

    def is_node_ready(self, name):
        return is_ready(self.addresses[name])

    def status(self, url):
        return ask(url + "/status") or {}

    def start(self):
        for name, url in self.urls.items():
            # The load must never reach a node that this run did not start.
            if is_listening(self.ports[name]):
                raise Failure(f"{url} is in use; stop the program that listens there")
            self.start_relay(self.ports[name])
            self.launch(name)
        self.primary = self.wait(self.find_primary)
        self.url = self.urls[self.primary]
        # The other nodes have begun to follow.
        self.wait(lambda: all(self.status(url).get("leader") for url in self.urls.values()))

    def find_primary(self):
        for name, url in self.urls.items():
            if self.status(url).get("state") == "leader":
                return name
        return None


class Floor(Servers):
    """floor.c, which does only the network and disk work of a write."""

    port = 14700
    url = f"http://127.0.0.1:{port}"

    def __init__(self, program, nodes=3):
        super().__init__()
        self.program = program
        self.ports = range(self.port, self.port + nodes)

    def start(self):
        for name, port in zip("abc", self.ports):
            self.run(name, self.program, port, self.folder / name, *(self.ports[1:] if name == "a" else []))
        self.wait(lambda: all(is_listening(port) for port in self.ports))


class Etcd(Servers):
    def start(self):
        ports = {"n1": (14381, 14384), "n2": (14382, 14385), "n3": (14383, 14386)}
        members = ",".join(f"{name}=http://127.0.0.1:{self.peer_port(peers)}" for name, (_, peers) in ports.items())
        for name, (clients, peers) in ports.items():
            options = {
                "name": name,
                "data-dir": self.folder / name,
                "listen-client-urls": f"http://127.0.0.1:{clients}",
                "advertise-client-urls": f"http://127.0.0.1:{clients}",
                "listen-peer-urls": f"http://127.0.0.1:{peers}",
                "initial-advertise-peer-urls": f"http://127.0.0.1:{self.peer_port(peers)}",
                "initial-cluster": members,
                "log-level": "error",
            }
            self.start_relay(peers)
            self.run(name, "etcd", *[f"--{option}={value}" for option, value in options.items()])
        self.urls = [f"http://127.0.0.1:{clients}" for clients, _ in ports.values()]
        self.url = self.wait(self.find_leader)

    def find_leader(self):
        for url in self.urls:
            status = ask(url + "/v3/maintenance/status", b"{}") or {}
            if status.get("leader") and status["leader"] == status["header"]["member_id"]:
                return url
        return None


class Nats(Servers):
    url = "nats://127.0.0.1:14421"
    numbers: tuple[int, ...] = (1, 2, 3)
    store_bytes = 10**10

    def __init__(self, fsync=False, link=None):
        super().__init__(link)
        self.fsync = fsync

    def start(self):
        # NATS 2.10 sometimes forms its cluster without one of the servers, and stores that membership.
        for _ in range(3):
            self.launch()
            with contextlib.suppress(Failure):
                return self.wait(self.is_ready, seconds=10)
            self.kill_all()
            for number in self.numbers:
                shutil.rmtree(self.folder / str(number), ignore_errors=True)
        self.launch()
        return self.wait(self.is_ready)

    def launch(self) -> None:
        sync = ", sync_interval: always" if self.fsync else ""
        peers = {number: f"127.0.0.1:{self.peer_port(14620 + number)}" for number in self.numbers}
        routes = ", ".join(f"nats://{peer}" for peer in peers.values())
        for number in self.numbers:
            self.start_relay(14620 + number)
            settings = self.folder / f"{number}.conf"
            settings.write_text(
                f"""
                server_name: n{number}
                listen: "127.0.0.1:1442{number}"
                http: "127.0.0.1:1452{number}"
                jetstream {{ store_dir: "{self.folder}/{number}", max_mem: 1G, max_file: {self.store_bytes}{sync} }}
                cluster {{
                  name: benchmark, listen: "127.0.0.1:1462{number}", advertise: "{peers[number]}", routes: [ {routes} ]
                }}
                """
            )
            self.run(f"n{number}", "nats-server", "-c", settings)

    def is_ready(self):
        views = [(ask(f"http://127.0.0.1:1452{number}/jsz") or {}).get("meta_cluster", {}) for number in self.numbers]
        return all(view.get("leader") and view.get("cluster_size") == len(self.numbers) for view in views)

    def leader_port(self) -> int:
        """The clients' port of the server that leads the only stream."""
        [account] = ask("http://127.0.0.1:14521/jsz?streams=true", seconds=10)["account_details"]
        [stream] = account["stream_detail"]
        return 14420 + int(stream["cluster"]["leader"].removeprefix("n"))


class Redis(Servers):
    """A primary and its replica, both with an fsync for each write."""

    port = 14601

    def start(self):
        for number in (1, 2):
            folder = self.folder / str(number)
            folder.mkdir()
            replica = ["--replicaof", "127.0.0.1", str(self.port)] if number == 2 else []
            options = ["--port", self.port + number - 1, "--dir", folder, "--appendonly", "yes", "--save", ""]
            self.run(f"r{number}", "redis-server", *options, "--appendfsync", "always", *replica)
        self.wait(self.is_ready)

    def is_ready(self):
        command = ["redis-cli", "-p", str(self.port), "info", "replication"]
        return "state=online" in subprocess.run(command, capture_output=True, text=True).stdout


class Nchan(Servers):
    """nginx with the module nchan, which sends what is published to every event stream."""

    port = 14690
    module = "/usr/lib/nginx/modules/ngx_nchan_module.so"

    def start(self):
        settings = self.folder / "nginx.conf"
        settings.write_text(
            f"""
            load_module {self.module}; worker_processes 1; daemon off; pid {self.folder}/pid;
            error_log {self.folder}/errors;
            events {{ worker_connections 20000; }}
            http {{ access_log off; server {{ listen 127.0.0.1:{self.port} backlog=4096;
              location = /publish {{ nchan_publisher; nchan_channel_id m; nchan_message_buffer_length 10000; }}
              location = /subscribe {{
                nchan_subscriber eventsource; nchan_channel_id m; nchan_subscriber_first_message newest; }} }} }}
            """
        )
        self.run("nginx", "nginx", "-c", settings, "-p", self.folder)
        self.wait(lambda: (self.folder / "pid").exists())

    def __exit__(self, *_):
        # Its worker would outlive it otherwise.
        if process := self.processes.get("nginx"):
            terminate(process, 10)
        super().__exit__()


def memory_and_time(process):
    """The memory of a process in bytes, and the processor time it has used in seconds."""
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    ticks = os.sysconf("SC_CLK_TCK")
    return int(fields[21]) * os.sysconf("SC_PAGE_SIZE"), (int(fields[11]) + int(fields[12])) / ticks


def wait_until_idle(servers, seconds=START_SECONDS_MAX):
    """Waits until background work, such as indexing, has ended."""

    def used():
        return sum(memory_and_time(process)[1] for process in servers.processes.values())

    def is_idle():
        before = used()
        time.sleep(0.3)
        return used() - before < 0.05

    servers.wait(is_idle, seconds)
