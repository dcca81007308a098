"""Batches whose messages have their own idempotency keys."""

import gzip
import json
import random
import threading
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Any

import requests
from garbage import handle_jobs
from harness import RELAXED, Node, Sandbox, find_primary, kill, wait_until
from test_outside_values import tandem

JSON = dict[str, Any]
SMALL_SEGMENTS = ("--segment-size=1MiB", *RELAXED[1:])


def scan(number: int, **fields: object) -> JSON:
    return {"key": f"scan-{number}", "sender": "depot", "recipient": "parcels", "content": str(number)} | fields


def scans(numbers: Iterable[int]) -> list[JSON]:
    return [scan(number) for number in numbers]


def lines(messages: list[JSON]) -> str:
    return "".join(json.dumps(message) + "\n" for message in messages)


def post(node: Node, body: object, key: str | None = None) -> requests.Response:
    return node.request("POST", "/messages", json=body, headers={"Idempotency-Key": key} if key else {})


def ids(response: requests.Response) -> list[int]:
    assert response.status_code == 201, response.text
    return [message["id"] for message in response.json()]


def refusal(response: requests.Response) -> tuple[str, str | None, int | None]:
    problem = response.json()
    assert (response.status_code, problem["outcome"]) == (422, "not-accepted"), problem
    return problem["type"].split("/")[-1], problem.get("field"), problem.get("position")


def compact(node: Node) -> None:
    first_segment = node.sandbox.directory / f"tandem-{node.flags[node.flags.index('--id') + 1]}/log/0000000001.log"

    def is_trimmed() -> bool:
        handle_jobs(node, megabytes=2)
        return not first_segment.exists()

    wait_until("a compaction", is_trimmed, pause=1)


def test_a_batch_stores_only_its_new_messages(node: Node) -> None:
    first = post(node, scans([2, 4]), key="ignored")
    mixed = post(node, scans([1, 2, 3, 4]), key="ignored")
    two, four = ids(first)
    assert ids(mixed) == [four + 1, two, four + 2, four]
    assert mixed.json()[1::2] == first.json()
    assert first.headers["Location"] == f"/messages?after={two - 1}&before={four + 1}"
    assert mixed.headers["Location"] == f"/messages/{four + 1}"
    repeated = post(node, scans([1, 2, 3, 4]))
    assert repeated.json() == mixed.json()
    assert [each.headers.get("Idempotency-Replayed") for each in (first, mixed, repeated)] == [None, None, "true"]
    assert node.contents("parcels") == ["2", "4", "1", "3"]


def test_the_field_and_the_header_share_their_keys(node: Node) -> None:
    alone = [post(node, scan(1, key=None), key="scan-1").json(), post(node, scan(2)).json()]
    batch = post(node, scans([1, 2, 3])).json()
    assert batch[:2] == alone
    assert post(node, scan(3, key=None), key="scan-3").json() == post(node, scan(3)).json() == batch[2]


def test_a_reused_key_refuses_the_whole_batch(node: Node) -> None:
    post(node, scans([1, 2]))
    post(node, [scan(3, key=None)] * 2, key="scan-3")
    post(node, scan(4, key=None, deliver="1h"), key="scan-4")
    for reused in (scan(2, content="other"), scan(3), scan(4)):
        assert refusal(post(node, [scan(1), scan(9), reused])) == ("key-reused", None, 3)
    assert node.contents("parcels") == ["1", "2", "3", "3"]


def test_only_a_new_message_is_refused_as_expired(node: Node) -> None:
    expires = (datetime.now(UTC) + timedelta(seconds=2)).isoformat()
    stored, _ = ids(post(node, [scan(1, expires=expires), scan(1, key="import:1", expires=expires)]))
    wait_until("the expiry", lambda: not node.contents("parcels"))
    late = [scan(1, expires=expires), scan(2), scan(3, expires=expires)]
    assert refusal(post(node, late)) == ("invalid-field", "expires", 3)
    assert ids(post(node, late[:2]))[0] == stored

    text = lines([*late, scan(4)])
    status, output, errors = tandem(node, "send", "--json", "--idempotency-key=import", text=text)
    assert status == 0 and "skipped: 1." in errors, errors
    assert [json.loads(line)["content"] for line in output.splitlines()] == ["1", "2", "4"]


def test_a_key_that_can_not_apply_is_refused(node: Node) -> None:
    for second in (scan(2, key=None), scan(1), scan(2, key=""), scan(2, key="é"), scan(2, key=2)):
        assert refusal(post(node, [scan(1), second])) == ("invalid-field", "key", 2)
    assert refusal(post(node, [scan(1, key=None), scan(2)])) == ("invalid-field", "key", 2)
    assert refusal(post(node, scan(1, deliver="1h"))) == ("invalid-field", "key", None)
    recurring = node.request("PUT", "/recurring/scan", json={"cron": "0 0 * * *", "message": scan(1)})
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    node.send("job")
    [delivery] = node.call("POST", "/consumers/bob/lease", {}).json()["deliveries"]
    ack = node.request("POST", "/consumers/bob/ack", json={"leases": [delivery["lease"]], "send": [scan(1)]})
    assert refusal(recurring) == refusal(ack) == ("invalid-field", "key", None)
    assert node.contents("parcels") == []


def test_a_backup_forwards_the_keys_of_every_format(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2)
    primary = find_primary(nodes)
    [backup] = [node for node in nodes if node is not primary]
    batch = [scan(1), scan(2, key=' "quoted" \\ ')]
    stored = ids(post(primary, batch))
    for headers, body in [
        ({"Content-Type": "application/json"}, json.dumps(batch)),
        ({"Content-Type": "application/x-www-form-urlencoded"}, json.dumps(batch)),
        ({"Content-Type": "application/x-ndjson"}, lines(batch)),
        ({"Content-Type": "application/json", "Content-Encoding": "gzip"}, gzip.compress(json.dumps(batch).encode())),
    ]:
        assert ids(backup.request("POST", "/messages", data=body, headers=headers)) == stored
    assert backup.request("POST", "/messages", data=scan(1)).json()["id"] == stored[0]


def test_the_largest_batch_is_repeated_after_a_compaction(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--max-batch=10000", "--request-timeout=50s", tuning=SMALL_SEGMENTS)
    batch = scans(range(9999))
    stored = ids(post(node, batch))
    node.call("DELETE", f"/messages/{stored[5]}")
    compact(node)
    assert ids(post(node, [*batch, scan(9999)]))[:-1] == stored
    assert refusal(post(node, [scan(4), scan(5, content="other")])) == ("key-reused", None, 2)


def test_the_command_sends_keys_in_batches(node: Node) -> None:
    def send(messages: list[JSON], *options: str) -> list[int]:
        status, output, errors = tandem(node, "send", "--json", *options, text=lines(messages))
        assert status == 0, errors
        return [json.loads(line)["id"] for line in output.splitlines()]

    def request_count() -> float:
        return node.metric("tandem_commit_duration_seconds_count")

    unkeyed = [scan(number, key=None) for number in range(100)]
    first = post(node, unkeyed[0], key="import:1").json()["id"]
    before = request_count()
    stored = send(unkeyed, "--idempotency-key=import")
    assert stored[0] == first and request_count() - before < 5
    assert send([*unkeyed, scan(100, key=None)], "--idempotency-key=import")[:-1] == stored

    later = lines([scan(number, key=None, deliver="1h") for number in (300, 301)])
    scheduled, again = (tandem(node, "send", "--json", "--idempotency-key=later", text=later) for _ in range(2))
    assert scheduled == again and scheduled[0] == 0


def test_the_command_ignores_the_key_of_a_line(node: Node) -> None:
    export = lines([scan(1), scan(1), scan(1, content="other"), scan(2, key=2)])
    for options in ([], ["--idempotency-key=import"], ["--idempotency-key=import"]):
        status, _, errors = tandem(node, "send", "--json", *options, text=export)
        assert status == 0 and errors.count('ignoring the field "key"') == 1, errors
    assert node.contents("parcels") == ["1", "1", "other", "2"] * 2


class Senders:
    """Each sends batches that overlap with those of the others, and with old ones."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.receipts: dict[str, JSON] = {}
        self.batches = [0] * 8
        self.stop = threading.Event()

    def run(self, sender: int) -> None:
        generator = random.Random(sender)
        while not self.stop.wait(0.05):
            end = len(self.receipts) + generator.randrange(1, 8)
            numbers = list({*range(max(0, end - 12), end), *generator.choices(range(end), k=4)})
            generator.shuffle(numbers)
            for message in self.store(scans(numbers), generator):
                assert self.receipts.setdefault(message["content"], message) == message
            self.batches[sender] += 1

    def store(self, batch: list[JSON], generator: random.Random) -> list[JSON]:
        def attempt() -> list[JSON]:
            try:
                response = post(generator.choice(self.nodes), batch)
            except (requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
                return []
            assert response.status_code in (201, 503, 504), response.text
            return response.json() if response.ok else []

        stored: list[JSON] = wait_until("a stored batch", attempt)
        return stored


def test_eight_senders_store_each_key_once_through_kills_a_restart_and_a_compaction(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3, tuning=SMALL_SEGMENTS)
    senders = Senders(nodes)
    with ThreadPoolExecutor(len(senders.batches)) as pool:
        runs = [pool.submit(senders.run, sender) for sender in range(len(senders.batches))]

        def await_progress() -> None:
            goal = max(senders.batches) + 3
            wait_until("more batches", lambda: min(senders.batches) >= goal or any(run.done() for run in runs))

        try:
            for _ in range(3):
                await_progress()
                find_primary(nodes).restart()
            await_progress()
            compact(find_primary(nodes))
            await_progress()
            for node in nodes:
                kill(node.process)
            for node in nodes:
                node.launch()
            await_progress()
        finally:
            senders.stop.set()
        for run in runs:
            run.result()
    assert list(nodes[0].messages("parcels")) == sorted(senders.receipts.values(), key=lambda message: message["id"])
