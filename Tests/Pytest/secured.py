"""A cluster's secret, and a write load that records its acknowledgements."""

import concurrent.futures
import itertools
import shutil
import time

import jwt
import requests
from harness import TANDEM, TIMEOUT, wait_until


class Secret:
    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.path = sandbox.directory / "tandem.secret"
        self.ca = f"{self.path}.ca.pem"
        self.admin = self.run("new")

    def run(self, step):
        return self.sandbox.run(TANDEM, "secret", step, self.path)

    def token(self, *arguments):
        return self.sandbox.run(TANDEM, "token", *arguments, "--secret", self.path)

    def user_token(self, name):
        """Signs a token as a web application does."""
        now = int(time.time())
        claims = {"iss": "shop", "sub": name, "iat": now, "exp": now + 3600, "tandem_to_any": True}
        return jwt.encode(claims | {"scope": [f"send:{name}", f"receive:{name}"]}, self.token("key", "shop"))

    def trust_in_chromium(self, ca=None):
        """Applies to a browser whose HOME is the sandbox."""
        store = self.sandbox.directory / ".pki/nssdb"
        store.mkdir(parents=True, exist_ok=True)
        ca = ca or self.ca
        self.sandbox.run("certutil", "-d", f"sql:{store}", "-A", "-t", "C,,", "-n", ca, "-i", ca)

    def copy_to(self, node):
        return shutil.copy(self.path, f"{self.path}.{node.endpoint[1]}")

    def cluster(self, *flags, **options):
        nodes = self.sandbox.cluster(3, "--secret", self.path, *flags, **options)
        for node in nodes:
            node.use_tls(self.ca, self.admin)
        return nodes


class Load:
    """One writer per node. After a connection error, 503 or 504, it retries on the next node with the same key."""

    def __init__(self, nodes, ca=None, token=None):
        self.nodes = nodes
        self.credentials = (ca, token)
        self.acknowledged: list[list[tuple[int, str]]] = [[] for _ in nodes]
        self.durations = []
        self.is_running = True

    def __enter__(self):
        self.pool = concurrent.futures.ThreadPoolExecutor(len(self.nodes))
        self.writers = [self.pool.submit(self.write, index) for index in range(len(self.nodes))]
        return self

    def __exit__(self, *_):
        self.is_running = False
        self.pool.shutdown()
        self.raise_errors()

    def raise_errors(self):
        for writer in self.writers:
            if writer.done():
                writer.result()

    def write(self, index):
        with requests.Session() as session:
            while self.is_running:
                content = f"{index}-{len(self.acknowledged[index])}"
                message_id = self.send(session, self.nodes[index:] + self.nodes[:index], content)
                self.acknowledged[index].append((message_id, content))

    def send(self, session, nodes, content):
        # Idempotency keys belong to a token's subject, so retries must not change the credentials.
        ca, token = self.credentials
        headers = {"Content-Type": "text/plain", "Idempotency-Key": content}
        headers |= {"Authorization": f"Bearer {token}"} if token else {}
        start = time.monotonic()
        for node in itertools.cycle(nodes):
            url = f"{'https' if ca else 'http'}://{node.address}/messages?sender=alice&recipient=bob"
            try:
                response = session.post(url, content, headers=headers, verify=ca, timeout=TIMEOUT)
            except (requests.ConnectionError, requests.exceptions.ChunkedEncodingError) as error:
                failure = str(error)
                assert "CERTIFICATE_VERIFY_FAILED" not in failure, failure
            else:
                if response.ok:
                    self.durations.append(time.monotonic() - start)
                    return response.json()["id"]
                failure = response.text
                assert response.status_code in (503, 504), failure
            assert time.monotonic() < start + TIMEOUT, failure
            time.sleep(0.005)

    def advance(self):
        """Waits until every writer has sent more messages."""
        goals = [(sent, len(sent) + 20) for sent in self.acknowledged]
        wait_until("more writes", lambda: self.raise_errors() or all(len(sent) >= goal for sent, goal in goals))

    def longest_pause(self):
        """The longest write since the previous call, including its retries."""
        durations, self.durations = self.durations, []
        return f"{len(durations)} writes, longest pause {max(durations) * 1000:.0f} ms"

    def verify(self):
        """Every node must have exactly the acknowledged messages, under the acknowledged ids."""
        expected = sorted(itertools.chain(*self.acknowledged))
        for node in self.nodes:
            stored = [(message["id"], message["content"]) for message in node.messages("bob")]
            assert stored == expected, f"{node.url} differs in {set(stored) ^ set(expected)}"
