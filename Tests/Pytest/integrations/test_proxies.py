"""The documented reverse proxies in front of three nodes."""

import collections
import signal
import ssl
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import httpx
import jwt
import pytest
from harness import TIMEOUT, find_primary, kill, recipe, wait_for_http, wait_until
from secured import Secret

PROXIES = ["nginx", "HAProxy", "Caddy"]
HOST = "tandem.example.com"


@pytest.fixture
def nodes(sandbox):
    return sandbox.cluster(3, "--host", HOST)


def issue_certificate(sandbox):
    """Returns the path of a CA, and leaves the proxy's certificate and key next to it."""
    ca = sandbox.directory / "proxy-ca.pem"
    if ca.exists():
        return ca
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    authority = ["-subj", "/CN=Proxy CA", "-addext", "keyUsage=keyCertSign"]
    sandbox.run(*new, *authority, "-keyout", "proxy-ca.key", "-out", "proxy-ca.pem")
    names = ["-subj", "/CN=proxy", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    signer = ["-CA", "proxy-ca.pem", "-CAkey", "proxy-ca.key"]
    sandbox.run(*new, *names, *signer, "-keyout", "privkey.pem", "-out", "fullchain.pem")
    return ca


def start_proxy(name, sandbox, nodes, tls=False):
    """A client of the proxy. Only the recipe for nginx has TLS."""
    port = sandbox.port()
    changes = {f"10.0.0.{number}:12345": node.address for number, node in enumerate(nodes, 1)}
    trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if name == "nginx":
        trust.load_verify_locations(issue_certificate(sandbox))
        changes |= {":8443" if tls else ":8443 ssl http2": f":{port}", "/etc/ssl/tandem": str(sandbox.directory)}
    else:
        changes[":8080"] = f":{port}"
    block = recipe(name, changes)
    if name == "nginx":
        sandbox.nginx(block)
    elif name == "HAProxy":
        sandbox.daemon("haproxy", "-db", "-n", "100", "-f", sandbox.write("haproxy.cfg", block))
    else:
        config = sandbox.write("Caddyfile", "{\nadmin off\nauto_https off\n}\n" + block)
        sandbox.daemon("caddy", "run", "--adapter", "caddyfile", "--config", config)
    url, headers = f"{'https' if tls else 'http'}://127.0.0.1:{port}", {"Host": f"{HOST}:{port}"}
    proxy = sandbox.enter_context(httpx.Client(base_url=url, headers=headers, verify=trust, timeout=TIMEOUT + 30))
    wait_until(name, lambda: responds(proxy, "/readyz"))
    return proxy


def responds(proxy, path, timeout=TIMEOUT):
    try:
        return proxy.get(path, timeout=timeout).is_success
    except httpx.TransportError:
        return False


def send(proxy, content, **headers):
    headers["Content-Type"] = "text/plain"
    return proxy.post("/messages?sender=alice&recipient=bob", content=content, headers=headers).status_code


@pytest.mark.parametrize("name", PROXIES)
def test_requests_and_streams_work_through_proxies(sandbox, nodes, name):
    proxy = start_proxy(name, sandbox, nodes, tls=name == "nginx")
    assert send(proxy, "own page", Origin=f"{proxy.base_url.scheme}://{proxy.headers['Host']}") == 201
    assert send(proxy, "foreign page", Origin="http://foreign.test") == 403
    largest = {"sender": "alice", "recipient": "carol", "content": "\x01" * 2**20}
    assert proxy.post("/messages", json=largest).status_code == 201
    for form, query, accept in [("SSE", "", "text/event-stream"), ("NDJSON", "&follow=true", "*/*")]:
        with proxy.stream("GET", f"/messages?recipient=bob{query}", headers={"Accept": accept}) as stream:
            lines = stream.iter_lines()
            assert any("own page" in line for line in lines)
            assert send(proxy, f"live {form}") == 201
            assert any(f"live {form}" in line for line in lines)


@pytest.mark.parametrize("name", PROXIES)
def test_proxies_keep_serving_after_a_failover(sandbox, nodes, name):
    proxy = start_proxy(name, sandbox, nodes)
    kill(nodes[0].process)
    for node in nodes[1:]:
        wait_for_http(f"{node.url}/messages")

    def send_six():
        return [send(proxy, str(number), **{"Idempotency-Key": f"key-{number}"}) for number in range(6)] == [201] * 6

    # A health check may have failed during the election.
    wait_until("six successful writes in a row", send_six)
    assert sorted(nodes[1].contents("bob")) == list("012345")


# With more clients and rounds, nginx's retries also meet a node at the moment when it stops.
@pytest.mark.slow
@pytest.mark.parametrize(("names", "clients", "rounds"), [(PROXIES, 2, 1), (["nginx"], 16, 3)], ids=["all", "nginx"])
def test_proxies_hide_a_rolling_restart(sandbox, nodes, report, names, clients, rounds):
    proxies = {name: start_proxy(name, sandbox, nodes, tls=name == "nginx") for name in names}
    is_over = threading.Event()

    def use(name):
        outcomes: collections.Counter = collections.Counter()
        while not is_over.is_set():
            # A write without a key shows whether a proxy repeats it.
            draft = {"sender": "alice", "recipient": name, "content": uuid.uuid4().hex}
            for response in [proxies[name].post("/messages", json=draft), proxies[name].get("/messages?limit=1")]:
                outcomes[name, response.status_code if response.is_success else response.text] += 1
        return outcomes

    with ThreadPoolExecutor(len(names) * clients) as pool:
        users = [pool.submit(use, name) for name in names * clients]
        try:
            for node in nodes * rounds:
                node.stop_and_restart()
                # The manual asks for this pause, which is the interval of the health checks.
                time.sleep(1)
        finally:
            is_over.set()
    outcomes: collections.Counter = sum((user.result() for user in users), collections.Counter())
    report(dict(outcomes))
    for name in names:
        assert {outcome for proxy, outcome in outcomes if proxy == name} == {200, 201}, outcomes
        stored = nodes[0].contents(name)
        assert len(set(stored)) == len(stored) == outcomes[name, 201]


def test_only_nginx_keeps_using_a_frozen_node(sandbox, nodes, report):
    proxies = {name: start_proxy(name, sandbox, nodes) for name in PROXIES}
    primary = find_primary(nodes)
    next(node for node in nodes if node is not primary).process.send_signal(signal.SIGSTOP)
    began = time.monotonic()

    def wait_for_avoidance(name):
        wait_until(f"{name} to avoid the node", lambda: all(responds(proxies[name], "/livez", 1) for _ in range(6)))
        return f"{name} avoids a frozen node after {time.monotonic() - began:.1f} s"

    with ThreadPoolExecutor() as pool:
        report("\n".join(pool.map(wait_for_avoidance, ["HAProxy", "Caddy"])))
    assert [responds(proxies["nginx"], "/livez", 2) for _ in range(6)].count(False) >= 2


def test_a_token_with_100_rooms_works_through_proxies(sandbox):
    secret = Secret(sandbox)
    nodes = secret.cluster("--host", HOST, "--proxy", "127.0.0.1")
    rooms = [f"room:{uuid.UUID(int=number)}" for number in range(100)]
    now = int(time.time())
    scopes = ["post:user:a", "sent:user:a", "read:user:a", *(f"read:{room}" for room in rooms)]
    claims = {"iss": "chat", "sub": "a", "iat": now, "exp": now + 600, "scope": scopes, "to": rooms}
    token = jwt.encode(claims, secret.token("key", "chat"))
    union = {"participant": "user:a", "recipient": rooms}
    for name, room in zip(PROXIES, rooms, strict=False):
        proxy = start_proxy(name, sandbox, nodes, tls=name == "nginx")
        proxy.headers["Authorization"] = f"Bearer {token}"
        assert proxy.post("/messages", json={"sender": "user:a", "recipient": room, "content": name}).status_code == 201
        page = proxy.get("/messages", params=union).raise_for_status().json()
        assert page["messages"][-1]["content"] == name
        assert proxy.get(page["next"]).status_code == 200
        with proxy.stream("GET", "/messages", params=union, headers={"Accept": "text/event-stream"}) as stream:
            assert any(name in line for line in stream.raise_for_status().iter_lines())


@pytest.mark.slow
def test_long_polls_end_before_the_proxies_time_out(sandbox, nodes):
    # One test for all proxies, because the wait takes 45 s.
    proxies = [start_proxy(name, sandbox, nodes) for name in PROXIES]
    with ThreadPoolExecutor(18) as pool:
        responses = list(pool.map(lambda proxy: proxy.get("/messages?recipient=idle&wait=60s"), proxies * 6))
    assert [response.status_code for response in responses] == [200] * 18
    assert [send(proxy, "hello") for proxy in proxies] == [201] * 3
