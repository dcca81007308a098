"""Work queues on gateways. The tests share one cluster, and each has its own names."""

import base64
import json
import re
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from harness import TANDEM, TIMEOUT, Sandbox, wait_until
from jetstream import Nats, Queue


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with Sandbox(tmp_path_factory.mktemp("queues")) as sandbox:
        yield Nats(sandbox, settings="max_payload: 8MB")


@pytest.fixture(scope="module")
def gateways(servers):
    # On a busy machine, a debug build takes seconds to parse the largest job.
    return [servers.ready_gateway(*servers.flags(), "--hold=20s") for _ in range(2)]


@pytest.fixture
def queue(gateways, request):
    """It uses the gateways in turn."""
    return Queue(gateways, request.node.name[5:45])


def contents(deliveries):
    return [delivery["message"]["content"] for delivery in deliveries]


def test_a_lease_lasts_as_long_as_requested_or_extended(queue):
    queue.create(lease="1h")
    queue.send("short", "extended", "usual")
    [short], [extended], [usual] = queue.lease(**{"for": "1s"}), queue.lease(**{"for": "1s"}), queue.lease()
    until = queue.post("extend", leases=[extended["lease"]], **{"for": "2h"})["until"]
    assert short["until"] < usual["until"] < until
    [again] = queue.lease(wait="20s")
    assert (again["message"], again["attempt"]) == (short["message"], 2)
    assert queue.lease(wait="1500ms") == []


def test_a_lease_gets_every_job_that_nats_has_leased(queue):
    queue.create()
    queue.send_many([str(number) for number in range(200)])
    batches = [contents(queue.lease(max=count)) for count in (10, 2, 100, 100)]
    assert [len(batch) for batch in batches] == [10, 2, 100, 88] and queue.show()["leased"] == 200


def test_a_new_lease_setting_moves_no_lease_and_no_retry(servers, queue):
    queue.create(lease="1h")
    stream = f"TANDEM_{queue.send('long', 'short')[0] % 256}"
    [long] = queue.lease(**{"for": "30m"})
    assert queue.request("PATCH", "", {"lease": "2s"}).json()["lease"] == "2s"
    # The first lease outlasts the old settings in the other gateway. The second one ends by the new setting.
    for fields in ({"for": "1100ms"}, {}, {}):
        [short] = queue.lease(wait="20s", max=2, **fields)
        assert contents([short]) == ["short"]
    queue.post("nack", leases=[short["lease"]], delay="1s")
    assert queue.request("PATCH", "", {"lease": "12h"}).ok
    [short] = queue.lease(wait="20s")
    assert contents([short]) == ["short"]
    queue.post("ack", leases=[long["lease"], short["lease"]])
    # A paused queue without leases hands the setting to NATS.
    for patch in ({"paused": True}, {"paused": False}):
        assert queue.request("PATCH", "", patch).ok
    config = servers.request(f"$JS.API.CONSUMER.INFO.{stream}.tandem-{queue.name}", None)["config"]
    assert config["ack_wait"] == 12 * 3600 * 10**9


@pytest.mark.parametrize("attempts", [1, 2])
def test_releases_cost_no_attempt(gateways, attempts):
    queue = Queue(gateways, f"released-{attempts}")
    queue.create(attempts=attempts, backoff=[], deadTo=queue.dead_to)
    queue.send("job")
    for attempt in range(1, attempts + 1):
        for action in ("release", "release", "release", "nack"):
            [delivery] = queue.lease(wait="20s")
            assert delivery["attempt"] == attempt
            # A worker repeats a request whose response is lost.
            for _ in range(2 if action == "release" else 1):
                queue.post(action, leases=[delivery["lease"]])
    assert [copy["dead"]["attempts"] for copy in queue.dead_letters()] == [attempts]


def test_long_polls_that_close_as_a_job_arrives_do_not_kill_it(gateways, queue):
    queue.create(attempts=2, lease="1s", deadTo=queue.dead_to)
    for number in range(20):
        with socket.create_connection(gateways[0].endpoint) as poll:
            head = f"POST {queue.path}/lease?wait=30s HTTP/1.1\r\nHost: {gateways[0].address}\r\nContent-Length: 0"
            poll.sendall(f"{head}\r\n\r\n".encode())
            if number % 2:
                queue.send(str(number))
        if not number % 2:
            queue.send(str(number))
        [delivery] = queue.lease(wait="20s")
        # A response that was written before the client closed is a lease, which has to expire.
        assert delivery["attempt"] == 1 or number % 2
        queue.post("ack", leases=[delivery["lease"]])
    assert queue.dead_letters() == []


def test_a_nack_waits_for_its_backoff_without_blocking_other_jobs(queue):
    queue.create(backoff=["100ms", "1h"])
    queue.send("failing")
    for attempt in (1, 2):
        [delivery] = queue.lease(wait="20s")
        assert delivery["attempt"] == attempt
        queue.post("nack", leases=[delivery["lease"]])
    queue.send("other")
    [other] = queue.lease(max=10)
    assert contents([other]) == ["other"] and queue.lease(wait="500ms") == []
    queue.post("release", leases=[other["lease"]])
    assert contents(queue.lease(wait="20s")) == ["other"]


@pytest.mark.parametrize("attempts", [1, 2])
def test_a_job_whose_last_lease_expires_moves_to_dead_to(gateways, attempts):
    queue = Queue(gateways, f"expiring-{attempts}")
    queue.create(attempts=attempts, lease="300ms", deadTo=queue.dead_to)
    [number] = queue.send({"photo": 17})
    assert [queue.lease(wait="20s")[0]["attempt"] for _ in range(attempts)] == [1, 2][:attempts]
    [copy] = wait_until("the move", lambda: queue.lease(wait="200ms") or queue.dead_letters())
    origin = {"consumer": queue.name, "id": number, "recipient": queue.name, "reason": "lease expired"}
    origin["attempts"] = attempts
    assert (copy["dead"], json.loads(copy["content"])) == (origin, {"photo": 17})
    wait_until("the ack", lambda: queue.show()["leased"] == 0)


def test_a_move_that_stopped_after_the_copy_is_completed_without_a_second_copy(gateways, servers, queue):
    queue.create(attempts=2, lease="500ms", deadTo=queue.dead_to)
    [number] = queue.send("job")
    stream, name = f"TANDEM_{number % 256}", f"tandem-{queue.name}"
    assert [len(queue.lease(wait="20s")) for _ in range(2)] == [1, 1]
    # What a gateway leaves if it is killed between the copy and the ack.
    created = servers.request(f"$JS.API.CONSUMER.INFO.{stream}.{name}", None)["created"]
    marker = gateways[0].call("POST", "/messages", {"sender": "a", "recipient": queue.dead_to, "content": "marker"})
    token = base64.urlsafe_b64encode(queue.dead_to.encode()).decode().rstrip("=")
    key = {"Nats-Msg-Id": f"dead.{stream}.{name}.{created}.{number // 256}"}
    copy = {"sender": "a", "recipient": queue.dead_to, "content": "job"}
    assert servers.reply(f"tandem.{marker.json()['id'] % 256}.{token}", copy, key)["seq"]
    wait_until("the ack", lambda: not queue.lease(wait="200ms") and queue.show()["leased"] == 0)
    assert [each["content"] for each in queue.dead_letters()] == ["marker", "job"]


def test_a_job_stays_while_its_dead_letter_is_rejected(sandbox):
    servers = Nats(sandbox)
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1))], "jobs")
    queue.create(attempts=1, lease="300ms", deadTo=queue.dead_to)
    queue.send("x" * 100)
    servers.configure(max_msg_size=50)
    [delivery] = queue.lease()
    assert queue.request("POST", "/nack", {"leases": [delivery["lease"]]}).status_code == 413
    assert queue.lease(wait="1s") == [] and queue.show()["leased"] == 1
    servers.configure(max_msg_size=-1)
    [copy] = wait_until("the move", lambda: queue.lease(wait="200ms") or queue.dead_letters())
    assert copy["content"] == "x" * 100


def test_the_largest_job_has_a_dead_letter(sandbox):
    servers = Nats(sandbox)
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "j" * 251)
    queue.create(attempts=1, deadTo=queue.dead_to)
    empty = json.dumps({"sender": "alice", "recipient": queue.name, "content": ""}, separators=(",", ":"))
    content = "x" * ((1 << 20) - 1024 - len(empty))
    with pytest.raises(AssertionError, match="max_payload"):
        queue.send(content + "x")
    queue.send(content)
    [delivery] = queue.lease(wait="20s")
    # JSON escapes make the whole reason too large for NATS's default max_payload.
    queue.post("nack", leases=[delivery["lease"]], reason="\x01" * 256)
    assert [copy["content"] for copy in queue.dead_letters()] == [content] and queue.is_empty()


def test_errors_of_nats_reach_the_worker_with_their_cause(sandbox):
    servers = Nats(sandbox)
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1))], "jobs")
    queue.create()
    servers.request("$JS.API.STREAM.DELETE.TANDEM_0", None)
    wait_until("the cause", lambda: "stream not found" in queue.request("GET", "").text)


def test_a_made_up_lease_is_lost_and_reveals_no_other_message(gateways, queue):
    queue.create(deadTo=queue.dead_to)
    [own] = queue.send("own")
    message = {"sender": "a", "content": "secret"}
    sent = (
        gateways[0].call("POST", "/messages", message | {"recipient": f"other-{n}"}).json()["id"] for n in range(99)
    )
    foreign = next(number for number in sent if number % 256 == own % 256)
    for action, fields, number in [("nack", {"dead": True}, foreign), ("ack", {}, own + 1)]:
        response = queue.request("POST", f"/{action}", {"leases": [f"{number}-100001"]} | fields)
        assert (response.status_code, response.json()["leases"]) == (409, [f"{number}-100001"])
    assert queue.dead_letters() == [] and contents(queue.lease()) == ["own"]


def test_an_ack_of_a_delivery_that_nats_does_not_know_is_reported_as_lost(servers, queue):
    queue.create()
    [number] = queue.send("job")
    response = queue.request("POST", "/ack", {"leases": [f"{number}-100001"]})
    assert response.status_code == 409 and contents(queue.lease()) == ["job"]


def test_expired_and_invalid_messages_are_skipped(gateways, servers, queue):
    queue.create()
    expiring = gateways[0].call("POST", f"/messages?sender=a&recipient={queue.name}&expires=50ms", "old").json()["id"]
    token = base64.urlsafe_b64encode(queue.name.encode()).decode().rstrip("=")
    servers.request(f"tandem.{expiring % 256}.{token}", {"not": "a message"})
    queue.send("valid")
    wait_until("the expiry", lambda: gateways[0].request("GET", f"/messages/{expiring}").status_code == 410)
    [delivery] = queue.lease()
    assert contents([delivery]) == ["valid"]
    queue.post("ack", leases=[delivery["lease"]] * 2)
    assert queue.show()["leased"] == 0


def test_max_leased_and_paused_hold_jobs_back_without_costing_attempts(queue):
    queue.create(maxLeased=2)
    queue.send(*"abcd")
    first = queue.lease(max=10)
    assert contents(first) == ["a", "b"] and queue.lease(max=10) == queue.lease() == []
    following = queue.post("ack", leases=[first[0]["lease"]], next={"max": 5})["deliveries"] or queue.lease(max=5)
    assert [(each["message"]["content"], each["attempt"]) for each in following] == [("c", 1)]
    assert queue.request("PATCH", "", {"paused": True}).json()["maxLeased"] == 2
    # Another gateway may use the old settings for a second, which this long poll outlasts.
    assert queue.lease(wait="1200ms") == []
    assert queue.request("PATCH", "", {"maxLeased": None}).json()["maxLeased"] == 100_000
    assert queue.lease() == queue.lease() == []
    assert queue.request("PATCH", "", {"paused": None}).ok
    assert contents(queue.lease(wait="20s")) == ["d"]


def test_an_abandoned_long_poll_costs_no_attempt(gateways, queue):
    queue.create()
    with pytest.raises(requests.ReadTimeout):
        requests.post(f"{gateways[0].url}{queue.path}/lease?wait=30s", timeout=0.4)

    def metrics():
        return gateways[0].get("/metrics").text

    wait_until("the hang-up", lambda: not re.search(r"(?m)^tandem_http_parked_requests\S* [1-9]", metrics()))
    queue.send("job")
    assert [each["attempt"] for each in queue.lease(wait="20s")] == [1]


def test_concurrent_long_polls_get_only_their_own_jobs(gateways):
    queues = [Queue(gateways, f"Poll.{number}/\xeb *") for number in range(12)]
    for queue in queues:
        queue.create()
    with ThreadPoolExecutor(len(queues)) as pool:
        polls = [pool.submit(queue.lease, wait="30s") for queue in queues]
        for queue in queues:
            queue.send(queue.name)
        assert [contents(poll.result()) for poll in polls] == [[queue.name] for queue in queues]
    listed = gateways[0].pages("/consumers?prefix=Poll.&limit=5", "consumers")
    assert [each["name"] for each in listed] == sorted(queue.name for queue in queues)


def test_large_jobs_arrive_in_bounded_batches(queue):
    queue.create()
    jobs = ['"' * (1 << 20), *(str(number) * 300_000 for number in range(8))]
    queue.send(*jobs)
    batches = list(iter(lambda: contents(queue.lease(max=100, wait="1s")), []))
    assert sum(batches, []) == jobs and max(map(len, batches)) == 3


def test_consumers_of_one_recipient_start_where_they_are_told(gateways, queue):
    first, _ = queue.send("first", "second")
    starts = {"all": 0, "rest": first, "new": "latest"}
    readers = {name: Queue(gateways, f"reader-{name}") for name in starts}
    for name, after in starts.items():
        readers[name].create(recipient=queue.name, after=after)
    queue.send("third")
    # The body of a GET is a valid PUT, which keeps the position.
    assert readers["new"].request("PUT", "", readers["new"].show() | {"after": 0}).status_code == 200
    got = {name: contents(reader.lease(max=10)) for name, reader in readers.items()}
    assert got == {"all": ["first", "second", "third"], "rest": ["second", "third"], "new": ["third"]}
    assert readers["all"].request("PUT", "", {"recipient": "another"}).status_code == 409
    assert readers["all"].request("PUT", "", {"recipient": queue.name}, {"If-None-Match": "*"}).status_code == 412
    assert queue.request("PUT", "", {"recipient": queue.name, "after": 1 << 40}).json()["field"] == "after"
    assert readers["all"].request("DELETE", "").status_code == 204
    for _ in gateways:
        assert readers["all"].request("POST", "/lease", {}).status_code == 404


def test_concurrent_creations_leave_at_most_one_consumer(gateways):
    def create(number):
        return gateways[number % 2].request("PUT", "/consumers/contested", json={"recipient": f"r{number}"})

    with ThreadPoolExecutor(4) as pool:
        statuses = [response.status_code for response in pool.map(create, range(4))]
    listed = gateways[0].get("/consumers?prefix=contested").json()["consumers"]
    assert len(listed) <= 1 and set(statuses) <= {201, 409, 503, 504}, statuses


def test_an_unsafe_change_of_the_nats_consumer_stops_leases_until_a_put(servers, queue):
    queue.create()
    stream = f"TANDEM_{queue.send('job')[0] % 256}"
    address = f"{stream}.tandem-{queue.name}"
    config = servers.request(f"$JS.API.CONSUMER.INFO.{address}", None)["config"] | {"max_deliver": 1}
    if "error" in servers.reply(
        f"$JS.API.CONSUMER.DURABLE.CREATE.{address}", {"stream_name": stream, "config": config}
    ):
        pytest.skip("this version of NATS can't change max_deliver")
    response = queue.request("POST", "/lease", {})
    assert response.status_code == 503 and "max_deliver" in response.text
    assert queue.request("PUT", "", {"recipient": queue.name}).status_code == 200
    assert wait_until("a lease", lambda: queue.request("POST", "/lease", {}).json().get("deliveries"))


@pytest.mark.parametrize("program", [[sys.executable, "worker.py"], ["node", "worker.mjs"]], ids=["python", "node"])
def test_example_worker(sandbox, gateways, queue, program):
    queue.create(attempts=2, backoff=[], deadTo=queue.dead_to)
    # The long job outlasts an extension.
    good = queue.send("0", "4", "0", "0")
    queue.send("not a number")
    urls = {"TANDEM_URL": ",".join(gateway.url for gateway in gateways)}
    worker = sandbox.start(program[0], sandbox.example(program[1]), queue.name, "2", env=urls, stdout=subprocess.PIPE)
    wait_until("an empty queue", queue.is_empty)
    worker.terminate()
    assert sorted(worker.communicate(timeout=TIMEOUT)[0].splitlines()) == sorted(
        f"handled {n}, attempt 1" for n in good
    )
    assert [(copy["content"], copy["dead"]["attempts"]) for copy in queue.dead_letters()] == [("not a number", 2)]


def test_a_stopped_worker_releases_its_job(sandbox, gateways, queue):
    queue.create(lease="1h")
    queue.send("job")
    command = ["--grace=0s", "--", "sh", "-c", "touch started; exec sleep 60"]
    worker = sandbox.start(TANDEM, "work", queue.name, f"--url={gateways[0].url}", *command)
    wait_until("the job", (sandbox.directory / "started").exists)
    worker.send_signal(signal.SIGTERM)
    assert worker.wait(TIMEOUT) == 0 and contents(queue.lease(wait="20s")) == ["job"]


def test_commands_say_that_a_gateway_cannot_count(sandbox, gateways, queue):
    file = sandbox.write("tandem.yaml", f"queues: {{{queue.name}: {{recipient: {queue.name}, attempts: 0}}}}")
    apply = ["apply", "-f", file]
    for command, found in ([*apply, "--dry-run"], 404), (apply, 200), (["queue", "remove", queue.name], 404):
        status, errors = sandbox.attempt(TANDEM, *command, f"--url={gateways[0].url}")
        assert status == 0 and "can't count" in errors, errors
        assert gateways[0].request("GET", f"/consumers/{queue.name}").status_code == found


def test_bench_spreads_its_clients_over_the_gateways(sandbox, gateways):
    def sent(gateway):
        lines = gateway.get("/metrics").text.splitlines()
        return [line for line in lines if line.startswith("tandem_http_requests_total") and '"/messages"' in line]

    before = [sent(gateway) for gateway in gateways]
    urls = [f"--url={gateway.url}" for gateway in gateways]
    report = json.loads(sandbox.run(TANDEM, "bench", *urls, "--clients=4", "--duration=1s", "--json"))
    assert report["messages"] > 0 and report["failed"] == 0, report
    assert all(sent(gateway) != old for gateway, old in zip(gateways, before, strict=True))
