"""A token learns only what it may read: two nodes that differ only in the rest give it the same responses.

Both are single nodes. A comment that begins with `Metadata:` marks what a token may learn. No step brings hidden
messages back with `keep`, `deadTo` or a deletion.
"""

import os
import random
import time

import jwt
import pytest
from harness import TIMEOUT
from probes import Probes
from secured import Secret
from specification import Coverage, read_operations
from twins import Request, Streams, Twins
from world import OBSERVERS, SUPPORT, World, secret_words

IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"
FIRST_SEED = int(os.environ.get("LEAKS_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("LEAKS_SEEDS", 20 if IS_LONG else 1)))
# These report what each node measures at times of its own, such as the speed of its disk or the age of a backlog.
MEASURING_ROUTES = {"/", "/health", "/readyz", "/backlogs"}
SHOWN_DIFFERENCES = 10
EXCERPT = 120


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("observer", OBSERVERS)
def test_responses_do_not_depend_on_secrets(sandbox, observer, seed):
    comparison = Comparison(sandbox, OBSERVERS[observer], seed)
    comparison.require_secrets()
    comparison.ask_everything("before the compaction")
    comparison.twins.compact()
    comparison.ask_everything("after the compaction")
    if differences := comparison.differences:
        pytest.fail("\n".join([f"{len(differences)} differences:", *differences[:SHOWN_DIFFERENCES]]), pytrace=False)
    assert not comparison.coverage.untried, "add values or a body to probes.py for these parts of openapi.yaml"


class Comparison:
    """Sends an observer's requests to both nodes, and collects the responses that differ."""

    def __init__(self, sandbox, observer, seed):
        self.random = random.Random(seed)
        words = secret_words(self.random)
        secret = Secret(sandbox)
        self.twins = Twins(sandbox, secret, words)
        self.world = World(self.twins, observer, self.random)
        self.world.fill()
        self.token = sign(secret, observer)
        self.probes = Probes(self.world, words, self.token, self.random)
        self.operations = read_operations(self.twins.both[0].node.get("/openapi.yaml").text)
        self.coverage = Coverage(self.operations)
        self.stage = ""
        self.differences: list[str] = []

    def require_secrets(self):
        """Shows that the nodes differ, and that the comparison notices it."""
        left, right = self.twins.ask(Request("GET", "/messages", query={"sender": SUPPORT}), self.twins.admin)
        assert left != right

    def ask_everything(self, stage):
        self.stage = stage
        left, right = (twin.last_index() for twin in self.twins.both)
        if left != right:
            self.differences.append(f"The logs end at {left} and {right} {stage}, so the IDs no longer agree.")
        self.ask(self.probes.lookups())
        self.ask(self.probes.searches())
        self.ask_randomly(operation for operation in self.operations if operation.method == "GET")
        self.follow_streams()
        self.ask_randomly(operation for operation in self.operations if operation.method != "GET")

    def ask(self, requests):
        for request in requests:
            left, right = self.twins.ask(request, self.token)
            # A measurement may lag on one node, whereas a leak lasts. A test that has already failed does not wait.
            may_lag = request.route in MEASURING_ROUTES and not self.differences
            deadline = time.monotonic() + TIMEOUT
            while left != right and may_lag and time.monotonic() < deadline:
                time.sleep(0.05)
                left, right = self.twins.ask(request, self.token)
            self.compare(request, left, right)

    def ask_randomly(self, operations):
        requests = {str(request): request for operation in operations for request in self.probes.requests(operation)}
        self.ask(self.random.sample(list(requests.values()), len(requests)))

    def follow_streams(self):
        """The streams stay open while an outsider's queue appears, and until a last message."""
        streams = [Streams(self.twins, request, self.token) for request in self.probes.streams()]
        path = f"/consumers/{self.world.outsider}-new"
        self.twins.administer("PUT", path, {"recipient": self.world.outsider})
        name = self.world.observer.name
        last = f"the end {self.random.getrandbits(32)}"
        self.twins.administer("POST", "/messages", {"sender": name, "recipient": name, "content": last})
        for pair in streams:
            self.compare(pair.request, *pair.read_through(last))
        self.twins.administer("DELETE", path)

    def compare(self, request, left, right):
        self.coverage.record(request, left.status)
        if left != right:
            self.differences.append(describe(f"{request} ({self.stage})", str(left), str(right)))


def sign(secret, observer):
    now = int(time.time())
    claims = {"iss": "shop", "sub": "observer", "iat": now, "exp": now + 3600, "scope": observer.scopes}
    if not observer.prefix:
        return jwt.encode(claims | {"tandem_to_any": True}, secret.token("key", "shop"))
    key = secret.token("key", "shop", "--prefix", observer.prefix)
    return jwt.encode(claims | {"tandem_prefix": observer.prefix}, key)


def describe(request, left, right):
    """The request, and the part of each response where they begin to differ."""
    common = len(os.path.commonprefix([left, right]))
    excerpt = slice(max(0, common - EXCERPT), common + EXCERPT)
    return f"{request}\n    left:  {left[excerpt]}\n    right: {right[excerpt]}"
