"""NATS servers that can lose their files or their routes."""

import contextlib
import json
import resource
import socket
import threading
from collections.abc import Iterator

import nats
from harness import Sandbox, wait_until
from jetstream import Gateway, Nats

STREAM = "TANDEM_0"


class Relay:
    """Forwards the connections to one address, while `is_open` is set."""

    def __init__(self, sandbox: Sandbox, target: str) -> None:
        self.target = target
        self.is_open = threading.Event()
        self.is_open.set()
        self.reply_bytes = 0
        self.listener = sandbox.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        sandbox.callback(self.listener.shutdown, socket.SHUT_RDWR)
        sandbox.callback(self.is_open.set)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        host, port = self.target.split(":")
        with contextlib.suppress(OSError), client, socket.create_connection((host, int(port))) as server:
            threading.Thread(target=self.copy, args=(client, server, False), daemon=True).start()
            self.copy(server, client, True)

    def copy(self, source: socket.socket, target: socket.socket, is_reply: bool) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                self.is_open.wait()
                self.reply_bytes += len(data) if is_reply else 0
                self.forward(data, target)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def forward(self, data: bytes, target: socket.socket) -> None:
        target.sendall(data)


class SplittableNats(Nats):
    """Each server reaches each other one through a relay of its own."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.listeners: dict[str, str] = {}
        super().__init__(sandbox, launch=False)
        self.relays = {
            (source, target): Relay(sandbox, address)
            for source in self.listeners
            for target, address in self.listeners.items()
            if source != target
        }
        for name, address in self.listeners.items():
            routes = [f"nats://{relay.address}" for (source, _), relay in self.relays.items() if source == name]
            # Nothing listens on the advertised port, so that the servers find no way around the relays.
            hidden = f'no_advertise: true, advertise: "127.0.0.1:{sandbox.port()}"'
            own = f'server_name: {name}, listen: "{self.addresses[name]}", jetstream {{ store_dir: {name} }}'
            cluster = f'cluster {{ name: test, listen: "{address}", routes: {json.dumps(routes)}, {hidden} }}'
            sandbox.write(f"{name}.conf", f"{own}\n{cluster}")
            self.launch(name)

    def write_settings(self, name: str, route: str) -> None:
        self.listeners[name] = route

    def gateway_beside(self, name: str, *flags: str) -> Gateway:
        gateway: Gateway = self.ready_gateway(f"--nats={self.addresses[name]}", "--partitions=1", *flags)
        return gateway

    @contextlib.contextmanager
    def isolated(self, name: str) -> Iterator[None]:
        relays = [relay for ends, relay in self.relays.items() if name in ends]
        for relay in relays:
            relay.is_open.clear()
        yield
        for relay in relays:
            relay.is_open.set()


def leader_of(gateway: Gateway) -> str:
    return str(wait_until("a leader", lambda: gateway.status()["partitions"][0].get("leader")))


def begin_next_file(gateway: Gateway) -> None:
    """Fills the stream's file of 8 MiB. NATS then drops it from memory, unless it was read in the last ten seconds."""
    for number in range(10):
        path = "/messages?sender=alice&recipient=filler"
        headers = {"Content-Type": "text/plain", "Prefer": "return=minimal", "Idempotency-Key": f"filler-{number}"}
        wait_until("a send", lambda p=path, h=headers: gateway.request("POST", p, data="x" * 900_000, headers=h).ok)


def wait_for_elections(servers: Nats) -> None:
    """Waits until the cluster and each stream have a leader. After a restart, sends and reads can succeed earlier."""

    def have_ended() -> bool:
        try:
            # Only the cluster's leader replies, and it asks the leader of each stream.
            reply = servers.reply("$JS.API.STREAM.LIST", None, timeout=1)
        except (nats.errors.TimeoutError, nats.errors.NoRespondersError):
            return False
        if "error" in reply or reply.get("missing"):
            return False
        return all(stream["cluster"].get("leader") for stream in reply["streams"])

    wait_until("the elections of NATS", have_ended)


@contextlib.contextmanager
def out_of_files(servers: Nats, *names: str) -> Iterator[None]:
    """The named servers keep their connections and their open files, but can't open others."""
    # A server that can't store its vote leaves that Raft group until its next start.
    wait_for_elections(servers)
    with contextlib.ExitStack() as restoration:
        for name in names:
            pid = servers.processes[name].pid
            limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
            resource.prlimit(pid, resource.RLIMIT_NOFILE, (0, limits[1]))
            restoration.callback(resource.prlimit, pid, resource.RLIMIT_NOFILE, limits)
        yield
