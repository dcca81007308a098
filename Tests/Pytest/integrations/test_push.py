"""Pushes to an HTTPS receiver with a private CA, through tinyproxy."""

import base64
import http.server
import json
import queue
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from typing import Any

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, wait_until
from secured import Secret
from standardwebhooks import Webhook

SECRET = "whsec_" + base64.b64encode(bytes(range(32))).decode()
TOKEN = "receiver-token"
PROXY_PASSWORD = "proxypassword"


class Receiver(http.server.ThreadingHTTPServer):
    """Responds with the statuses in `script`, then with 200. Like some error pages, it repeats `Authorization`."""

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.origin = f"https://127.0.0.1:{self.server_port}"
        self.script: list[int] = []
        self.received: queue.Queue[tuple[bytes, dict[str, str], float]] = queue.Queue()
        request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        sandbox.run(*request, "-subj", "/CN=Private CA", "-keyout", "ca.key", "-out", "ca.pem")
        leaf = ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE", "-subj", "/CN=in"]
        sandbox.run(*request, *leaf, "-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", "in.key", "-out", "in.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(sandbox.directory / "in.pem", sandbox.directory / "in.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)


class Handler(http.server.BaseHTTPRequestHandler):
    server: Receiver
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        headers = {name.lower(): value for name, value in self.headers.items()}
        self.server.received.put((body, headers, time.monotonic()))
        page = f"you sent {headers['authorization']}".encode()
        self.send_response(self.server.script.pop(0) if self.server.script else 200)
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)


@pytest.fixture
def receiver(sandbox: Sandbox) -> Iterator[Receiver]:
    with Receiver(sandbox) as server:
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@pytest.fixture
def proxy(sandbox: Sandbox, receiver: Receiver) -> str:
    """The address of a proxy that needs a password, and connects only to the receiver's port."""
    port = sandbox.port()
    lines = [f"Port {port}", "Listen 127.0.0.1", f"ConnectPort {receiver.server_port}", 'LogFile "proxy.log"']
    config = sandbox.write("proxy.conf", "\n".join([*lines, f"BasicAuth tandem {PROXY_PASSWORD}", ""]))
    sandbox.daemon("tinyproxy", "-d", "-c", config)

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_until("the proxy", is_listening)
    return f"127.0.0.1:{port}"


def last(name: str, node: Node) -> Any:
    return wait_until(name, lambda: node.get("/consumers/out").json()["push"].get(name))


def test_push_arrives_through_a_proxy_with_its_header_and_reveals_no_secret(
    sandbox: Sandbox, receiver: Receiver, proxy: str, capfd: pytest.CaptureFixture[str]
) -> None:
    secret = Secret(sandbox)
    flags = ["--push-to", receiver.origin, "--push-ca", "ca.pem", "--log-level=debug"]
    nodes = secret.cluster(*flags, "--push-proxy", f"http://tandem:{PROXY_PASSWORD}@{proxy}")
    receiver.script = [401]
    push = {"url": f"{receiver.origin}/in", "secrets": [SECRET], "headers": {"Authorization": f"Bearer {TOKEN}"}}
    settings = {"recipient": "bob", "attempts": 1, "push": push | {"body": "content"}}
    shown = [nodes[0].call("PUT", "/consumers/out", settings).text]
    for content in ['{"n": 1}', '{"n": 2}']:
        path = "/messages?sender=shop&recipient=bob&header=Content-Type"
        assert nodes[1].request("POST", path, data=content, headers={"Content-Type": "application/ld+json"}).ok
        body, headers, _ = receiver.received.get(timeout=TIMEOUT)
        assert body.decode() == content
        assert (headers["authorization"], headers["content-type"]) == (f"Bearer {TOKEN}", "application/ld+json")
        assert "proxy-authorization" not in headers
        Webhook(SECRET).verify(body, headers)
    assert f"CONNECT 127.0.0.1:{receiver.server_port}" in (sandbox.directory / "proxy.log").read_text()

    wait_until("the dead letter", lambda: nodes[0].get("/consumers/out").json()["dead"])
    for node in nodes:
        assert last("lastSuccess", node)["status"] == 200
        failure = last("lastFailure", node)
        assert (failure["status"], failure["response"]) == (401, "you sent " + "*" * len(f"Bearer {TOKEN}"))
        shown += [node.get(path).text for path in ["/consumers", "/consumers/out", "/consumers/out/open", "/metrics"]]
        as_user = node.request("GET", "/consumers/out", auth=("", secret.user_token("bob"))).json()["push"]
        assert as_user["url"] == receiver.origin and "response" not in as_user["lastFailure"]
    everything = "".join([*shown, *capfd.readouterr()])
    assert [text for text in [TOKEN, SECRET[6:], PROXY_PASSWORD] if text in everything] == []


@pytest.mark.parametrize(
    ("flags", "password", "reason"),
    [(["--push-ca", "ca.pem"], "wrongpassword", "40"), ([], PROXY_PASSWORD, "--push-ca")],
)
def test_refusing_proxy_or_unknown_ca_holds_the_consumer_without_using_an_attempt(
    sandbox: Sandbox,
    receiver: Receiver,
    proxy: str,
    capfd: pytest.CaptureFixture[str],
    flags: list[str],
    password: str,
    reason: str,
) -> None:
    node = sandbox.cluster(
        1, "--push-to", receiver.origin, "--push-proxy", f"http://tandem:{password}@{proxy}", *flags
    )[0]
    push = {"url": receiver.origin, "headers": {"Authorization": TOKEN}}
    node.call("PUT", "/consumers/out", {"attempts": 1, "push": push})
    node.send("hello")
    assert reason in last("lastFailure", node)["reason"]
    wait_until("a retry", lambda: node.metric('tandem_push_attempts_total{result="failure"}') >= 2)
    assert receiver.received.empty() and node.get("/consumers/out").json()["dead"] == 0
    everything = "".join([node.get("/consumers/out/open").text, *capfd.readouterr()])
    assert password not in everything and TOKEN not in everything


def test_command_sets_basic_authentication_and_a_rate(sandbox: Sandbox, receiver: Receiver) -> None:
    node = sandbox.cluster(1, "--push-to", receiver.origin, "--push-ca", "ca.pem")[0]
    command = [TANDEM, "consumer", "set", "out", "--to", "bob", "--url", node.url, "--push"]
    shown = sandbox.run(*command, receiver.origin.replace("//", "//ann:s3cr%40t@"), "--push-rate", "5")
    shown += sandbox.run(*command, f"{receiver.origin}/moved")
    shown += sandbox.run(*command[:-1], "--push-header", "X-Env: prod")
    start = time.monotonic()
    node.send(*map(str, range(16)))
    received = [receiver.received.get(timeout=TIMEOUT) for _ in range(16)]
    assert sorted(int(json.loads(body)["content"]) for body, _, _ in received) == list(range(16))
    for index, (_, headers, arrival) in enumerate(received):
        assert headers["authorization"] == "Basic " + base64.b64encode(b"ann:s3cr@t").decode()
        assert headers["x-env"] == "prod" and "webhook-signature" not in headers
        assert arrival - start >= index // 5
    shown += sandbox.run(TANDEM, "consumer", "show", "out", "--url", node.url)
    assert "last-success" in shown and "s3cr" not in shown
    missing = sandbox.start(TANDEM, "consumer", "set", "new", "--push-rate=5", "--url", node.url)
    assert missing.wait(TIMEOUT) == 2 and node.request("GET", "/consumers/new").status_code == 404


def test_receiver_that_is_down_behind_cloudflare_costs_no_attempt(sandbox: Sandbox, receiver: Receiver) -> None:
    node = sandbox.cluster(1, "--push-to", receiver.origin, "--push-ca", "ca.pem")[0]
    receiver.script = [521, 522]
    push = {"url": receiver.origin, "headers": {"Authorization": TOKEN}}
    node.call("PUT", "/consumers/out", {"attempts": 1, "push": push})
    node.send("hello")
    assert last("lastSuccess", node)["status"] == 200
    assert node.get("/consumers/out").json()["dead"] == 0
