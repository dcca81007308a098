"""NATS servers and tandem-gateway processes for one test."""

import asyncio
import contextlib
import itertools
import json
import re
import subprocess
import urllib.parse

import nats
from harness import CLOSE, ROOT, TANDEM, TIMEOUT, Node, kill, recipe, wait_for_http, wait_until

GATEWAY = f"{TANDEM}-gateway"
REPLICAS_MAX = 5
ADMIN_PASSWORD = "admin"
# An option on the command line takes precedence.
AMPLE_SPACE = {"TANDEM_SERVER_SIZE": "100GiB"}


def documented_accounts(limits: str = "") -> str:
    """The manual's accounts. Connections without a password get the gateways' user."""
    settings = recipe(
        "Configure NATS", {"jetstream: enabled": f"jetstream {{ {limits} }}"} if limits else {}, 1, name="gateway"
    )
    passwords = f"GATEWAY_PASSWORD: tandem, ADMIN_PASSWORD: {ADMIN_PASSWORD}, no_auth_user: tandem\n"
    return passwords + settings[settings.index("accounts") : settings.index("cluster")]


def documented_ids_above() -> str:
    [value] = re.findall(r"--ids-above (\d+)", (ROOT / "docs/operate/gateway.md").read_text())
    return f"--ids-above={value}"


class Gateway(Node):
    def launch(self):
        self.process = self.sandbox.start(self.program, *self.flags, env=AMPLE_SPACE)

    def wait_for_leaders(self):
        wait_for_http(f"http://{self.address}/readyz")
        wait_until("healthy partitions", lambda: not self.status()["problems"])


class Nats:
    def __init__(
        self, sandbox, size=3, settings="", host="127.0.0.1", name="nats", launch=True, sync=False, store_bytes=0
    ):
        self.sandbox = sandbox
        self.program = "nats-server"
        self.addresses = {f"{name}-{number}": f"{host}:{sandbox.port()}" for number in range(size)}
        routes = {server: f"127.0.0.1:{sandbox.port()}" for server in self.addresses}
        self.routes = json.dumps([f"nats://{route}" for route in routes.values()])
        self.settings = settings
        self.storage = ", sync_interval: always" if sync else ""
        self.storage += f", max_file_store: {store_bytes}" if store_bytes else ""
        self.processes = {}
        for server, route in routes.items():
            self.write_settings(server, route)
            if launch:
                self.launch(server)

    def write_settings(self, name: str, route: str) -> None:
        cluster = (
            f'cluster {{ name: test, listen: "{route}", routes: {self.routes} }}' if len(self.addresses) > 1 else ""
        )
        own = f'server_name: {name}, listen: "{self.addresses[name]}", jetstream {{ store_dir: {name}{self.storage} }}'
        self.sandbox.write(f"{name}.conf", f"{own}\n{cluster}\n{self.settings}\nserver_tags: [{name}]")

    def add(self, name: str) -> None:
        """Starts another server, and waits until NATS can place a stream on it."""
        self.addresses[name] = f"127.0.0.1:{self.sandbox.port()}"
        self.write_settings(name, f"127.0.0.1:{self.sandbox.port()}")
        self.launch(name)
        self.wait_for(name)

    def wait_for(self, name: str) -> None:
        self.retry(f"$JS.API.STREAM.CREATE.{name}", {"name": name, "placement": {"tags": [name]}})

    def launch(self, name):
        # One thread for each server leaves the processors to the gateways and the test.
        self.processes[name] = self.sandbox.start(self.program, "--config", f"{name}.conf", env={"GOMAXPROCS": "1"})

    def wait_for_all(self):
        """Waits until NATS can place a stream on every server."""
        if len(self.addresses) <= REPLICAS_MAX:
            self.retry("$JS.API.STREAM.CREATE.PROBE", {"name": "PROBE", "num_replicas": len(self.addresses)})
            return
        for name in self.addresses:
            self.wait_for(name)

    def retry(self, subject: str, body: object, **credentials: str) -> None:
        def succeeds():
            with contextlib.suppress(OSError, nats.errors.Error):
                return "error" not in self.reply(subject, body, timeout=3, **credentials)

        wait_until(subject, succeeds)

    def flags(self, prefix="nats://", partitions=4):
        return [*(f"--nats={prefix}{address}" for address in self.addresses.values()), f"--partitions={partitions}"]

    def gateway(self, *flags):
        return Gateway(self.sandbox, GATEWAY, f"127.0.0.1:{self.sandbox.port()}", *(flags or self.flags()))

    def ready_gateway(self, *flags):
        gateway = self.gateway(*flags)
        gateway.wait_for_leaders()
        return gateway

    def gateway_for_move(self, *flags, partitions=4):
        return self.ready_gateway(*self.flags(partitions=partitions), documented_ids_above(), "--hold=20s", *flags)

    def start_gateway(self, *flags):
        listen = f"--listen=127.0.0.1:{self.sandbox.port()}"
        return self.sandbox.start(GATEWAY, listen, *flags, env=AMPLE_SPACE, stderr=subprocess.PIPE)

    def failure(self, *flags, status=1):
        """The output of a gateway that must refuse to run."""
        process = self.start_gateway(*flags)
        error = process.communicate(timeout=TIMEOUT)[1]
        assert process.returncode == status, error
        return error

    def reply(self, subject, body, headers=None, timeout=30, **credentials):
        """Calls NATS as an operator's tool or another application does."""

        async def call():
            async with await nats.connect(list(self.addresses.values()), **credentials) as client:
                data = json.dumps(body).encode() if body else b""
                return json.loads((await client.request(subject, data, timeout=timeout, headers=headers)).data)

        return asyncio.run(call())

    def request(self, subject, body):
        reply = self.reply(subject, body)
        assert "error" not in reply, reply
        return reply

    def configure(self, **settings):
        """Changes the stream of the first partition."""
        config = self.request("$JS.API.STREAM.INFO.TANDEM_0", None)["config"]
        self.retry("$JS.API.STREAM.UPDATE.TANDEM_0", config | settings)

    def restart(self, name):
        kill(self.processes[name])
        self.launch(name)

    @property
    def version(self) -> tuple[int, ...]:
        return tuple(map(int, re.findall(r"\d+", self.sandbox.run(self.program, "--version"))[:3]))


class Queue:
    """A consumer whose calls go to the gateways in turn."""

    def __init__(self, gateways, name):
        self.gateways = itertools.cycle(gateways)
        self.name = name
        self.dead_to = f"{name}-dead"
        self.path = "/consumers/" + urllib.parse.quote(name, safe="")

    def request(self, method, action, body=None, headers=None):
        return next(self.gateways).request(method, self.path + action, json=body, headers=CLOSE | (headers or {}))

    def post(self, action, **body):
        response = next(self.gateways).call("POST", f"{self.path}/{action}", body)
        return response.json() if response.content else None

    def create(self, **settings):
        response = self.request("PUT", "", {"recipient": self.name} | settings)
        assert response.status_code == 201, response.text

    def show(self):
        return next(self.gateways).get(self.path).json()

    def is_empty(self):
        state = self.request("GET", "").json()
        return state.get("unread") == state.get("leased") == 0

    def send(self, *contents):
        messages = [{"sender": "alice", "recipient": self.name, "content": content} for content in contents]
        return [next(self.gateways).call("POST", "/messages", message).json()["id"] for message in messages]

    def send_many(self, contents: list[str], **fields: object) -> None:
        messages = [{"sender": "alice", "recipient": self.name, "content": content} | fields for content in contents]
        headers = CLOSE | {"Prefer": "return=minimal"}
        response = next(self.gateways).request("POST", "/messages", json=messages, headers=headers)
        assert response.ok, response.text

    def lease(self, wait="0s", **body):
        return self.post(f"lease?wait={wait}", **body)["deliveries"]

    def dead_letters(self):
        return list(next(self.gateways).messages(self.dead_to))
