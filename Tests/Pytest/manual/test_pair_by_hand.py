"""Makes the usual mistakes with a primary and a backup that are started by hand, and follows the nodes' advice."""

import collections
import http.client
import http.server
import math
import re
import shlex
import threading
import time

import pytest
import requests
from harness import RELAXED, TANDEM, TIMEOUT, LoggedNode, Node, Sandbox, find_primary, kill, wait_for_http, wait_until

MIB = 1 << 20


class LimitingProxy(http.server.ThreadingHTTPServer):
    """A proxy in front of one node. Like a default nginx, it refuses request bodies above 1 MiB."""

    # Makes server_close wait for the threads.
    daemon_threads = False

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.upstream = f"127.0.0.1:{sandbox.port()}"
        self.limit: float = MIB
        thread = threading.Thread(target=self.serve_forever, args=(0.05,))
        thread.start()
        sandbox.callback(self.server_close)
        sandbox.callback(thread.join)
        sandbox.callback(self.shutdown)


class ProxyHandler(http.server.BaseHTTPRequestHandler):
    server: LimitingProxy
    timeout = TIMEOUT

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if len(body) > self.server.limit:
            self.send_error(413)
            return
        connection = http.client.HTTPConnection(self.server.upstream, timeout=TIMEOUT)
        try:
            connection.request(self.command, self.path, body, dict(self.headers) | {"Host": self.server.upstream})
            response = connection.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException):
            self.send_error(502)
            return
        finally:
            connection.close()
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def do_GET(self) -> None:
        self.do_POST()

    def log_message(self, *_: object) -> None:
        pass


def finding(node: Node, name: str, kind: str = "problems") -> str:
    return " ".join(item["detail"] for item in node.status()[kind] if item["name"] == name)


def voters(**ports: int) -> list[str]:
    return [f"--voter={name}=http://localhost:{port}" for name, port in ports.items()]


def start(sandbox: Sandbox, name: str, port: int, *flags: str) -> LoggedNode:
    node = LoggedNode(sandbox, TANDEM, f"127.0.0.1:{port}", f"--id={name}", *RELAXED, *flags)
    wait_for_http(f"{node.url}/livez")
    return node


def wait_until_ready(*nodes: Node) -> None:
    for node in nodes:
        wait_for_http(f"{node.url}/readyz")


def start_pair(sandbox: Sandbox, ports: dict[str, int], *flags: str) -> list[LoggedNode]:
    nodes = [start(sandbox, name, port, *voters(**ports), *flags) for name, port in ports.items()]
    wait_until_ready(*nodes)
    return nodes


def post(node: Node, content: str) -> requests.Response:
    # The key makes it safe to repeat the request.
    headers = {"Connection": "close", "Idempotency-Key": content[:20]}
    return node.request("POST", "/messages?sender=alice&recipient=bob", data=content, headers=headers)


def store(node: Node, content: str) -> str:
    """Repeats a write until it is acknowledged, and returns its durability."""
    return wait_until("an acknowledgement", lambda: post(node, content)).headers["Durability"]


def test_backup_joins_a_node_that_first_ran_alone(sandbox: Sandbox) -> None:
    ports = {"a": sandbox.port(), "b": sandbox.port()}
    alone = start(sandbox, "a", ports["a"])
    store(alone, "alone")
    assert alone.status()["notices"] == []
    kill(alone.process)
    a, b = (start(sandbox, name, port, *voters(**ports)) for name, port in ports.items())
    assert store(a, "listed") == "fsync; copies=1"
    assert a.status()["health"] == "ok"
    notice = finding(a, "no-fault-tolerance", "notices")
    problem = wait_until("the advice of b", lambda: finding(b, "not-a-member"))
    join = f"--join http://localhost:{ports['a']}"
    for advice in (notice, problem):
        assert advice.partition(join)[2].startswith(" instead of the list"), advice
        assert "witness keeps --witness" in advice, advice
    assert "delete" not in problem
    assert "start it with --join" in a.log.read_text()

    kill(b.process)
    b = start(sandbox, "b", ports["b"], *join.split())
    wait_until("two voters", lambda: "needs both voters" in finding(a, "no-fault-tolerance", "notices"))
    assert "only member" not in finding(a, "no-fault-tolerance", "notices")
    assert store(b, "joined") == "fsync; copies=2"
    assert b.contents("bob") == ["alone", "listed", "joined"]


@pytest.mark.parametrize("loses_primary", [True, False])
def test_survivor_names_the_lost_node_and_is_promoted_without_loss(sandbox: Sandbox, loses_primary: bool) -> None:
    nodes = start_pair(sandbox, {"a": sandbox.port(), "b": sandbox.port()}, "--election-timeout=500ms")
    store(nodes[0], "before")
    if (find_primary(nodes) is nodes[0]) != loses_primary:
        nodes.reverse()
    lost, survivor = nodes
    name = lost.status()["node"]["id"]
    kill(lost.process)
    advice = wait_until("the advice", lambda: finding(survivor, "no-primary"))
    for attempt in (lambda: post(survivor, "refused"), lambda: survivor.request("GET", "/messages")):
        response = attempt()
        assert response.status_code == 503
        assert f"can't reach node {name}," in response.json()["detail"]
    assert f"loses no acknowledged message, unless {name} was promoted earlier" in advice
    assert "tandem doctor" not in advice

    [command] = re.findall(r"run tandem (promote --url \S+)\. ", advice)
    # A node refuses the promotion for a few election timeouts.
    wait_until("the promotion", lambda: sandbox.attempt(TANDEM, *shlex.split(command))[0] == 0)
    store(survivor, "after")
    assert survivor.contents("bob") == ["before", "after"]


def test_node_warns_of_a_listed_port_on_which_it_does_not_listen(sandbox: Sandbox) -> None:
    listed, actual = sandbox.port(), sandbox.port()
    b = start(sandbox, "b", actual, *voters(a=sandbox.port(), b=listed))
    warning = f"listens at http://127.0.0.1:{actual} but advertises http://localhost:{listed}"
    wait_until("the warning", lambda: warning in b.log.read_text())


def test_backup_that_cannot_call_its_primary_does_not_flood_its_log(sandbox: Sandbox) -> None:
    ports = {"a": sandbox.port(), "b": sandbox.port()}
    a, b = start_pair(sandbox, ports, "--hold=200ms")
    store(a, "replicated")
    began, offset = time.monotonic(), len(a.log.read_text())
    kill(b.process)
    b = start(sandbox, "b", sandbox.port(), *voters(**ports))
    wait_until("b to lead", lambda: b.status()["state"] == "leader")
    wait_until("the real change", lambda: "the primary changed primary=b" in a.log.read_text()[offset:])
    before = a.metric("tandem_leader_changes_total")

    def loses_the_primary_often() -> bool:
        assert post(a, "refused").status_code == 503
        return a.metric("tandem_leader_changes_total") >= before + 20

    wait_until("20 changes", loses_the_primary_often)
    intervals = math.ceil((time.monotonic() - began) / 10)
    losses = collections.Counter(re.findall(r"primary=none term=(\d+)", a.log.read_text()[offset:]))
    # An election on a busy machine can add a loss to its term.
    assert max(losses.values()) <= intervals + 1, losses


def test_list_is_compared_with_the_first_and_the_current_membership(sandbox: Sandbox) -> None:
    first = {"a": sandbox.port(), "b": sandbox.port()}
    current = first | {"b": sandbox.port()}
    a, b = start_pair(sandbox, first)
    kill(b.process)
    b = start(sandbox, "b", current["b"], *voters(**current))
    moved = f"http://localhost:{current['b']}"
    wait_until("the move", lambda: all(node.status()["members"][1]["url"] == moved for node in (a, b)))
    store(a, "after the move")
    for node in (a, b):
        kill(node.process)

    def warnings(name: str, listed: dict[str, int]) -> list[str]:
        (sandbox.directory / f"{current[name]}.log").unlink()
        node = start(sandbox, name, current[name], *voters(**listed))
        wait_until("the replica", lambda: node.status()["state"] != "forming")
        node.process.terminate()
        assert node.process.wait(TIMEOUT) == 0
        return re.findall(r".*takes precedence.*", node.log.read_text())

    assert warnings("a", current) == warnings("b", current) == warnings("a", first) == []
    [warning] = warnings("a", first | {"b": sandbox.port()})
    assert f"b={moved}" in warning


@pytest.mark.parametrize(("names", "problem"), [("ab", "member-stalled"), ("abc", "replication-blocked")])
def test_proxy_between_nodes_refuses_a_large_message(sandbox: Sandbox, names: str, problem: str) -> None:
    proxies = {name: LimitingProxy(sandbox) for name in names}
    listed = [f"--voter={name}=http://127.0.0.1:{proxy.server_port}" for name, proxy in proxies.items()]
    flags = [*listed, *RELAXED, "--request-timeout=3s"]
    nodes = [Node(sandbox, TANDEM, proxy.upstream, f"--id={name}", *flags) for name, proxy in proxies.items()]
    wait_until_ready(*nodes)
    store(nodes[0], "small")
    large = "x" * MIB

    def advice_after_a_write() -> str:
        # An election on a busy machine can discard the write before it has stalled for long enough.
        assert not post(find_primary(nodes), large).ok
        return " ".join(finding(node, problem) for node in nodes).strip()

    advice = wait_until("the problem", advice_after_a_write)
    assert "HTTP status 413" in advice and "client_max_body_size 0" in advice
    assert "disk" not in advice

    for proxy in proxies.values():
        proxy.limit = math.inf
    for content in (large, "later"):
        store(nodes[0], content)
    for node in nodes:
        # The catch-up of a third node can outlast the short timeout of a read.
        wait_until("the catch-up", lambda node=node: node.request("GET", "/messages?limit=1").ok)
        assert node.contents("bob") == ["small", large, "later"]


def test_host_name_as_the_listen_address_is_refused_before_a_secret_is_required(sandbox: Sandbox) -> None:
    status, errors = sandbox.attempt(TANDEM, "serve", f"--listen=node.test:{sandbox.port()}")
    assert status == 2 and "Use localhost or an IP address" in errors
    assert "secret" not in errors
    assert "an IP address or localhost" in " ".join(sandbox.run(TANDEM, "serve", "--help").split())
