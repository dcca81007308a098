"""Counts the user-space instructions and allocations per message, job and page with callgrind.

Timings on a shared machine vary by 15%. These counts show a change of 2%.
"""

import base64
import collections
import contextlib
import functools
import hmac
import http.client
import itertools
import json
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Callable

import data
from security import Secured
from servers import Failure, Floor, Tandem, wait_until_idle

ALLOCATOR = re.compile(r"(malloc|calloc|realloc|posix_memalign|aligned_alloc|memalign)('\d+)?")
# Under callgrind, a node is too slow for the default timeouts.
TIMEOUTS = ["--heartbeat=1s", "--election-timeout=10s", "--request-timeout=50s", "--max-clock-offset=10s"]


def traced(folder, name, arguments):
    options = ["--tool=callgrind", "--compress-strings=no", "--fair-sched=yes", f"--callgrind-out-file={folder}/out"]
    # Preparing a node is several times faster without instrumentation.
    return ["valgrind", *options, "--instr-atstart=no", *arguments] if name == "a" else arguments


class TracedTandem(Tandem):
    def start(self) -> None:
        # Debian 12's valgrind can't read the DWARF 5 that clang writes.
        stripped = self.folder / "tandem"
        subprocess.run(["strip", "--strip-debug", "-o", stripped, str(Tandem.binary)], check=True, timeout=60)
        self.binary = stripped
        super().start()

    def run(self, name, *arguments):
        super().run(name, *traced(self.folder, name, arguments), *TIMEOUTS)

    def find_primary(self):
        return "a" if super().find_primary() == "a" else None


class TracedSecured(TracedTandem, Secured):
    pass


class TracedApplication(TracedSecured):
    """Uses the token of an application's user, which pays for its rate limit and its daily allowance."""

    def start(self) -> None:
        super().start()
        command = [str(self.binary), "token", "key", "shop", f"--secret={self.secret}"]
        key = subprocess.check_output(command, timeout=60).strip()
        claims = {"iss": "shop", "scope": ["send"], "rate": 10**6}
        self.token = signed_token("HS256", claims, lambda content: hmac.digest(key, content, "sha256"))


class TracedProvider(TracedSecured):
    """Uses the RS256 token of an identity provider, which has the same limits."""

    def start(self) -> None:
        key = self.folder / "key.pem"
        openssl("genrsa", "-out", key, "2048")
        modulus = bytes.fromhex(openssl("rsa", "-in", key, "-noout", "-modulus").decode().split("=")[1])
        public = {"kty": "RSA", "n": base64url(modulus).decode(), "e": "AQAB"}
        (self.folder / "keys.json").write_text(json.dumps({"keys": [public]}))
        super().start()
        claims = {"iss": "https://login.test", "aud": "tandem"}
        self.token = signed_token("RS256", claims, functools.partial(openssl, "dgst", "-sha256", "-sign", key))

    def launch(self, name, *flags):
        provider = ["--issuer=staff=https://login.test", f"--issuer-keys=staff={self.folder}/keys.json"]
        super().launch(name, *provider, "--audience=tandem", "--grant=staff=send", "--rate=1000000", *flags)


def openssl(*arguments, content=None):
    return subprocess.run(["openssl", *arguments], input=content, capture_output=True, check=True, timeout=60).stdout


def signed_token(algorithm, claims, sign):
    now = int(time.time())
    parts = ({"alg": algorithm}, claims | {"sub": "server", "iat": now, "exp": now + 3600})
    content = b".".join(base64url(json.dumps(part).encode()) for part in parts)
    return (content + b"." + base64url(sign(content=content))).decode()


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=")


class TracedFloor(Floor):
    def run(self, name, *arguments):
        super().run(name, *traced(self.folder, name, arguments))


def send(connections, rounds, batch, token):
    """Sends one request on each connection in each round, and returns the number of messages."""
    head = "POST /messages HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
    head += f"Authorization: Bearer {token}\r\n" if token else ""
    sent = 0
    for _ in range(rounds):
        for connection in connections:
            messages = [
                {"sender": f"user{n % 100}", "recipient": f"user{n * 7919 % 10000}", "content": "x" * 100}
                for n in range(sent, sent + batch)
            ]
            body = json.dumps(messages if batch > 1 else messages[0], separators=(",", ":"))
            connection.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
            sent += batch
        expect(connections, 201)
    return sent


def expect(connections, status):
    for connection in connections:
        response = http.client.HTTPResponse(connection)
        response.begin()
        text = response.read()
        if response.status != status:
            raise Failure(f"a request failed: {text!r}")


class Profile:
    """Each function's own instructions, those including its callees, and how often it was called."""

    def __init__(self, path):
        self.own: collections.Counter[str] = collections.Counter()
        self.inclusive: collections.Counter[str] = collections.Counter()
        self.calls: collections.Counter[str] = collections.Counter()
        function, callee, in_call = "", "", False
        for line in path.read_text(errors="replace").splitlines():
            if line.startswith("fn="):
                function = line[3:]
            elif line.startswith("cfn="):
                callee = line[4:]
            elif line.startswith("calls="):
                self.calls[callee] += int(line[6:].split()[0])
                in_call = True
            elif line and line[0] in "0123456789+-*":
                cost = int([*line.split(), "0"][1])
                self.inclusive[function] += cost
                self.own[function] += 0 if in_call else cost
                in_call = False
        # callgrind counts each byte of `rep stosb` as an instruction.
        self.instructions = sum(cost for name, cost in self.own.items() if "memset" not in name)
        self.allocations = sum(count for name, count in self.calls.items() if ALLOCATOR.fullmatch(name))

    def functions(self, top, messages):
        rows = "".join(
            f"{cost / messages:9.0f} {self.own[name] / messages:8.0f} {self.calls[name] / messages:8.2f}  {name}\n"
            for name, cost in self.inclusive.most_common(top)
        )
        return subprocess.check_output(["swift", "demangle", "--simplified"], input=rows, text=True, timeout=60)


@contextlib.contextmanager
def connected(servers, clients):
    with contextlib.ExitStack() as stack:
        address = ("127.0.0.1", int(servers.url.rsplit(":", 1)[1]))
        connections = [stack.enter_context(socket.create_connection(address, 60)) for _ in range(clients)]
        if isinstance(servers, Secured):
            wrap = servers.context.wrap_socket
            connections = [stack.enter_context(wrap(plain, server_hostname=address[0])) for plain in connections]
        yield connections


def measure(servers, warm_up, work):
    """Returns the profile of `work`, and its result, which is the number of operations."""

    def control(option):
        command = ["callgrind_control", option, str(servers.processes["a"].pid)]
        subprocess.run(command, capture_output=True, check=True, timeout=60)

    wait_until_idle(servers)
    control("--instr=on")
    warm_up()
    control("--zero")
    count = work()
    control("--dump")
    return Profile(servers.folder / "out.1"), count


def writes(servers, clients=64, batch=1, consumers=0):
    if consumers:
        data.create_filtered_consumers(servers.url, consumers)
    token = servers.token if isinstance(servers, Secured) else ""
    with connected(servers, clients) as connections:
        rounds = min(500, 6400 // (clients * batch))
        return measure(servers, *[functools.partial(send, connections, count, batch, token) for count in (5, rounds)])


def jobs(servers, programs, batch, groups=0):
    count = 2000 if batch == 1 else 20_000
    data.store_jobs(servers.url, 2 * count, groups)
    data.create_queue(servers.url, lease="1h")

    def drain(amount):
        programs.drain("tandem", servers.url, batch, amount)
        return amount

    return measure(servers, lambda: drain(count // 10), lambda: drain(count))


def pages(servers):
    data.store_pages(servers.url)
    # The node counts its disk usage once after the writes. That is not part of a page's cost.
    with data.Client(servers.url) as client:
        servers.wait(lambda: client.call("GET", "/retention/usage")["messages"] == data.READER_MESSAGES)
    readers = (number * 7919 % data.READERS for number in itertools.count())

    def read(connections, rounds):
        for _ in range(rounds):
            for connection in connections:
                connection.sendall(
                    f"GET {data.LATEST_PAGE % next(readers)} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()
                )
            expect(connections, 200)
        return rounds * len(connections)

    with connected(servers, 64) as connections:
        return measure(servers, lambda: read(connections, 5), lambda: read(connections, 30))


def counts(programs, wanted, top):
    """Yields a table, and then the `top` most expensive functions of each row."""
    if not shutil.which("valgrind"):
        raise Failure("valgrind is missing: apt-get install valgrind")
    single = functools.partial(TracedTandem, 1)
    rows: dict[str, tuple[Callable, Callable]] = {
        "write, floor": (lambda: TracedFloor(programs.compiled("floor"), 1), writes),
        "write, plain": (single, writes),
        "write, 10,000 filtered consumers": (single, lambda node: writes(node, consumers=10_000)),
        "write, TLS and tokens": (lambda: TracedSecured(1), writes),
        "write, TLS and an application's token": (lambda: TracedApplication(1), writes),
        "write, TLS and a provider's token": (lambda: TracedProvider(1), writes),
        "write, batches of 100": (single, lambda node: writes(node, 1, 100)),
        "write, 3 nodes, 1 client": (TracedTandem, lambda cluster: writes(cluster, 1)),
        "job, one at a time": (single, lambda node: jobs(node, programs, 1)),
        "job, batches of 100": (single, lambda node: jobs(node, programs, 100)),
        "job, batches from 1,000 groups": (single, lambda node: jobs(node, programs, 100, groups=1000)),
        "page of 10": (single, pages),
    }
    yield "| per operation, on the primary | instructions | allocations |"
    yield "|---|---|---|"
    details = []
    for row, (create, workload) in rows.items():
        if wanted and not any(part in row for part in wanted):
            continue
        with create() as servers:
            profile, messages = workload(servers)
        yield f"| {row} | {profile.instructions / messages:,.0f} | {profile.allocations / messages:.1f} |"
        if top:
            details.append(f"\n{row}\ninclusive      own    calls\n{profile.functions(top, messages)}")
    yield from details
