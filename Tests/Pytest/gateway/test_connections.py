"""The gateway's connection to NATS: its limits, and the renewal of its certificate."""

import contextlib
import shutil
import socket
import time

import pytest
from harness import TIMEOUT, wait_until
from jetstream import AMPLE_SPACE, GATEWAY, Gateway, Nats
from nats_faults import Relay

TLS = "tls { cert_file: nats.pem, key_file: nats.key, timeout: 20 }"


class LoggingGateway(Gateway):
    def launch(self):
        self.log = self.sandbox.directory / "gateway.log"
        with self.log.open("w") as log:
            self.process = self.sandbox.start(self.program, *self.flags, env=AMPLE_SPACE, stderr=log)

    def wait_for_log(self, text):
        wait_until(text, lambda: text in self.log.read_text() or self.process.poll() is not None)
        assert self.process.poll() is None, self.log.read_text()


class LateInfoRelay(Relay):
    """Delays the INFO that follows the handshake and has the account's limits."""

    def forward(self, data, target):
        before, info, rest = data.partition(b"INFO {")
        target.sendall(before)
        if b'"max_payload":65536' in rest:
            time.sleep(0.2)
        target.sendall(info + rest)


def start_gateway(sandbox, *flags):
    return LoggingGateway(sandbox, GATEWAY, f"127.0.0.1:{sandbox.port()}", *flags)


def certify(sandbox, name):
    sandbox.run(
        *f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem".split(),
        *["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"],
    )


@pytest.mark.ci
def test_a_gateway_reconnects_with_a_renewed_certificate(sandbox):
    def copy(source, target):
        shutil.copy(sandbox.directory / source, sandbox.directory / target)

    for name in ("nats", "old", "new"):
        certify(sandbox, name)
    for source, target in [("old.pem", "trusted.pem"), ("old.pem", "client.pem"), ("old.key", "client.key")]:
        copy(source, target)
    servers = Nats(sandbox, settings=TLS.replace("}", ", ca_file: trusted.pem, verify: true }"))
    files = ["--nats-ca=nats.pem", "--nats-cert=client.pem", "--nats-key=client.key"]
    gateway = start_gateway(sandbox, *servers.flags("tls://", partitions=1), *files, "--hold=20s")
    gateway.wait_for_leaders()
    gateway.send("before")
    # NATS no longer accepts the old certificate, as after its expiry.
    copy("new.pem", "trusted.pem")
    for name in servers.addresses:
        servers.restart(name)
    gateway.wait_for_log("--nats-cert")
    copy("new.pem", "client.pem")
    gateway.wait_for_log("can't use --nats-cert and --nats-key")
    copy("new.key", "client.key")
    gateway.wait_for_leaders()
    with gateway.request("GET", "/messages?recipient=bob&follow=true", stream=True) as stream:
        lines = filter(None, stream.iter_lines(1))
        assert b"before" in next(lines)
        gateway.send("after")
        assert b"after" in next(lines)


@pytest.mark.ci
def test_a_message_beyond_the_accounts_max_payload_gets_413(sandbox):
    account = "jetstream: enabled, limits { max_payload: 65536 }, users: [{user: app, password: app}]"
    servers = Nats(sandbox, settings=f"accounts {{ APP {{ {account} }} }}\nno_auth_user: app")
    relay = LateInfoRelay(sandbox, servers.addresses["nats-0"])
    gateway = servers.ready_gateway(f"--nats={relay.address}", "--partitions=1")
    response = gateway.request("POST", "/messages", json={"sender": "a", "recipient": "bob", "content": "x" * 70_000})
    assert response.status_code == 413 and response.json()["limit"] < 65536, response.text
    gateway.send("x" * 60_000)


@pytest.mark.ci
@pytest.mark.parametrize("uses_tls", [False, True])
def test_a_gateway_waits_while_nats_is_at_max_connections(sandbox, uses_tls):
    certify(sandbox, "nats")
    servers = Nats(sandbox, settings="max_connections: 1\n" + (TLS.replace("20", "200") if uses_tls else ""))

    def connect(address):
        host, port = address.split(":")
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection((host, int(port)), TIMEOUT)

    with contextlib.ExitStack() as others:
        for address in servers.addresses.values():
            other = others.enter_context(wait_until("NATS", lambda address=address: connect(address)))
            assert other.recv(4) == b"INFO"
        flags = [*servers.flags("tls://"), "--nats-ca=nats.pem"] if uses_tls else servers.flags()
        gateway = start_gateway(sandbox, *flags)
        gateway.wait_for_log("max_connections")
    gateway.wait_for_leaders()
    gateway.send("hello")
