"""Responses that once depended on something that the token may not read."""

import concurrent.futures
import json
import re

import pytest
from harness import find_primary, wait_until
from reasons import DEAD_TO, QUEUE, REASON, check_reasons, fail_job, reader_of
from secured import Secret


@pytest.fixture
def secret(sandbox):
    return Secret(sandbox)


@pytest.fixture
def node(sandbox, secret):
    [node] = sandbox.cluster(1, "--secret", secret.path, tuning=("--segment-size=1MiB", "--election-timeout=1s"))
    node.use_tls(secret.ca, secret.admin)
    return node


@pytest.fixture
def tenant(secret):
    return ("", secret.token("new", "shop-app", "--prefix=shop-", "--scope", "send", "receive"))


@pytest.fixture
def alice(secret):
    return ("", secret.token("new", "alice", "--scope", "post:alice", "sent:alice", "read:alice", "--to-any"))


def send(node, sender, recipient, content="hello", **fields):
    stored = node.call("POST", "/messages", {"sender": sender, "recipient": recipient, "content": content} | fields)
    return stored.json()["scheduled" if "deliver" in fields else "id"]


def read(node, target, auth, method="GET"):
    response = node.request(method, target, auth=auth)
    assert response.ok, f"{target}: {response.text}"
    return response.json()


def ids(page):
    return [message["id"] for message in page["messages"]]


def hide(node, recipient, number):
    """Limits the recipient to its last two messages, and waits until that hides this one."""
    node.call("PUT", f"/retention/rules/{recipient}", {"recipient": recipient, "maxMessages": 2})
    wait_until("the limit", lambda: node.request("GET", f"/messages/{number}").status_code == 410)


def count_parked(node):
    return sum(map(int, re.findall(r"(?m)^tandem_http_parked_requests\S* (\d+)", node.get("/metrics").text)))


def compact(node):
    node.call("PUT", "/retention/rules/noise", {"recipient": "noise", "maxAge": "1s"})
    for _ in range(30):
        send(node, "noise", "noise", "x" * 100_000)
    wait_until("a compaction", lambda: node.metric("tandem_compaction_carried_bytes_total") > 0)


def test_a_search_does_not_tell_whether_a_hidden_message_has_the_text(node, alice):
    start = send(node, "bank", "other")
    code = send(node, "bank", "alice", "your code is 7382")
    later = [send(node, "bank", "alice", "no code") for _ in range(2)]
    hide(node, "alice", code)
    listing = f"/messages?participant=alice&after={start}"
    assert node.request("GET", listing, auth=alice).status_code == 410
    for text, found in [("code+is+7", []), ("code+is+8", []), ("code", later)]:
        assert ids(read(node, f"{listing}&contains={text}", alice)) == found
    beyond = node.request("GET", "/messages?participant=alice&after=1000000&contains=code", auth=alice)
    assert beyond.status_code == 410


def test_no_node_shows_the_sender_why_a_job_failed(sandbox, secret):
    nodes = sandbox.cluster(2, "--secret", secret.path, witness=True)
    for node in nodes:
        node.use_tls(secret.ca, secret.admin)
    copy = check_reasons(secret, find_primary(nodes), nodes)
    bob = reader_of(secret, "read:user:bob")
    lister = reader_of(secret, f"read-prefix:{copy['recipient']}")
    for node in nodes:
        assert read(node, "/conversations?participant=user:bob", bob)["conversations"][0]["latest"] == copy
        for form in ["", "&preview=1000"]:
            listed = read(node, f"/recipients?prefix={copy['recipient']}{form}", lister)
            assert listed["recipients"][0]["latest"] == copy
        for form in ["", "&contains=help", "&consistency=stale"]:
            assert read(node, f"/messages?participant=user:bob&order=desc{form}", bob)["messages"][0] == copy


def test_long_polls_for_one_copy_get_only_the_reason_that_each_may_read(node, secret):
    node.call("PUT", f"/consumers/{QUEUE}", {"recipient": QUEUE, "deadTo": DEAD_TO})
    readers = [reader_of(secret, f"{scope}:{QUEUE}") for scope in ("read", "receive")]
    poll = f"/messages?sender=user:bob&recipient={DEAD_TO}&wait=40s"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pages = [pool.submit(read, node, poll, auth) for auth in readers]
        wait_until("both polls", lambda: count_parked(node) >= 2)
        fail_job(node)
    assert [page.result()["messages"][0]["dead"].get("reason") for page in pages] == [None, REASON]


def test_a_queue_does_not_show_a_hidden_dead_letter(node, secret):
    node.prevent_compaction()
    worker = ("", secret.token("new", "worker", "--scope", "receive:jobs"))
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": False})
    hidden, *visible = [send(node, "app", "jobs", content) for content in ("code 7382", "second", "third")]
    leases = [each["lease"] for each in node.call("POST", "/consumers/jobs/lease", {"max": 3}).json()["deliveries"]]
    failure = {"leases": leases, "dead": True, "reason": "invalid code 7382", "detail": "while parsing code 7382"}
    node.call("POST", "/consumers/jobs/nack", failure)
    hide(node, "jobs", hidden)

    job = read(node, f"/consumers/jobs/messages/{hidden}", worker)
    assert job["state"] == "dead"
    assert not job.keys() & {"message", "reason", "detail"}
    assert read(node, f"/consumers/jobs/messages/{visible[0]}", worker).keys() >= {"message", "reason", "detail"}
    first = read(node, "/consumers/jobs/open?limit=1", worker)
    assert (first["open"], first["more"]) == ([], True)
    assert read(node, first["next"], worker)["open"][0]["message"]["id"] == visible[0]
    found = read(node, "/consumers/jobs/open?reason=7382", worker)["open"]
    assert [item["message"]["id"] for item in found] == visible
    discarded = node.call("POST", "/consumers/jobs/redrive", {"reason": "7382", "group": "", "discard": True})
    assert discarded.json()["count"] == 2
    assert node.call("POST", "/consumers/jobs/redrive", {"group": "", "discard": True}).json()["count"] == 1


# Each filter names the outsider bank-NAME, and some also match the tenant's own messages.
OUTSIDERS = [
    "sender=shop-app&recipient=bank-NAME",
    "sender=shop-app&recipientPrefix=bank-NAME",
    "sender=shop-app&recipient=bank-NAME&recipient=shop-app",
    "participant=shop-app&participant=bank-NAME",
]


@pytest.mark.parametrize("is_compacted", [False, True])
def test_a_tenant_can_not_tell_whether_an_outsider_has_lost_messages(node, tenant, is_compacted):
    start = send(node, "shop-app", "shop-other")
    for _ in range(2):
        send(node, "shop-app", "shop-app")
    lost = [send(node, "bank", "bank-codes") for _ in range(4)]
    hide(node, "bank-codes", lost[1])
    if is_compacted:
        compact(node)
    last = send(node, "shop-app", "shop-app")

    def observe(outsider, name, form):
        target = f"/messages?{outsider.replace('NAME', name)}&{form}&before={last}"
        page = read(node, target, tenant)
        return ids(page), page["more"], page["next"].replace(name, "NAME")

    for outsider in OUTSIDERS:
        for form in ["limit=1", "order=desc", f"after={start}&limit=1", f"after={start}"]:
            assert observe(outsider, "codes", form) == observe(outsider, "nodes", form), f"{outsider}&{form}"
    stream = f"/messages?{OUTSIDERS[2].replace('NAME', 'codes')}&after={lost[0]}&follow=true"
    with node.request("GET", stream, auth=tenant, stream=True) as response:
        assert json.loads(next(filter(None, response.iter_lines(1)))).get("id") == last


def test_a_tenant_keeps_its_own_gaps_and_its_messages_with_outsiders(node, tenant):
    start = send(node, "shop-app", "shop-other")
    outgoing = [send(node, "shop-app", "bank-codes") for _ in range(3)]
    hide(node, "bank-codes", outgoing[0])
    for outsider in [*OUTSIDERS, "sender=shop-app"]:
        assert ids(read(node, f"/messages?{outsider.replace('NAME', 'codes')}&after={start}", tenant)) == outgoing[1:]

    incoming = [send(node, "bank-codes", "shop-app") for _ in range(3)]
    hide(node, "shop-app", incoming[0])
    conversation = "/messages?participant=shop-app&participant=bank-codes"
    assert ids(read(node, conversation, tenant)) == outgoing[1:] + incoming[1:]
    gap = node.request("GET", f"{conversation}&after={outgoing[-1]}", auth=tenant)
    assert (gap.status_code, gap.json()["firstId"]) == (410, incoming[0] + 1)


def test_a_tenant_that_names_no_recipient_skips_hidden_messages(node, tenant):
    """A page that reads them instead ends at its limit of work, so a long range causes a gap on every page."""
    last = send(node, "shop-app", "shop-other")
    node.call("PUT", "/retention/rules/all", {"recipientPrefix": "", "maxAge": "1s"})
    target = f"/messages?sender=shop-app&order=desc&before={last + 1}"
    wait_until("the skip", lambda: f"before={last + 1}" in node.get(target).json()["next"])
    assert read(node, target, tenant) == node.get(target).json()


def test_the_link_of_a_list_of_schedules_follows_only_the_matches(node, alice):
    own = [send(node, "alice", "bob", deliver="1h") for _ in range(2)]
    for recipient in ("bob", "carol"):
        send(node, "bank", recipient, deliver="1h")

    def end(query, method="GET"):
        page = read(node, f"/scheduled?sender=alice&{query}", alice, method)
        return page["more"], int(page["next"].split("after=")[1].split("&")[0])

    for method in ("GET", "DELETE"):
        assert end("recipient=carol", method) == end("recipient=nobody", method) == (False, 0)
    assert end("recipient=bob&limit=1") == (True, own[0])
    assert end(f"recipient=bob&limit=1&after={own[0]}") == (False, own[1])
    assert end("recipient=bob", "DELETE") == (False, own[1])


def test_a_list_of_schedules_advances_past_those_of_others(node, alice):
    others = [{"sender": "bank", "recipient": "bob", "content": "hello", "deliver": "1h"}] * 550
    for _ in range(2):
        node.call("POST", "/messages", others)
    own = send(node, "alice", "bob", deliver="1h")
    first = read(node, "/scheduled?sender=alice", alice)
    assert (first["scheduled"], first["more"]) == ([], True)
    assert [item["scheduled"] for item in read(node, first["next"], alice)["scheduled"]] == [own]


def test_a_stream_does_not_notice_the_queue_of_another_tenant(node, tenant):
    target = "/messages?recipient=shop-app&via=bank-jobs&follow=true"
    with node.request("GET", target, auth=tenant, stream=True) as response:
        lines = filter(None, response.iter_lines(1))
        node.call("PUT", "/consumers/bank-jobs", {"recipient": "bank-jobs"})
        number = send(node, "shop-app", "shop-app")
        assert json.loads(next(lines, "{}")).get("id") == number


def test_the_link_of_a_list_of_queues_names_only_listed_ones(node, tenant):
    for name in "abcde":
        node.call("PUT", f"/consumers/shop-{name}", {"recipient": "shop-jobs" if name in "cd" else "bank-jobs"})
    target = "/consumers?limit=1"
    for name, has_more in [("shop-c", True), ("shop-d", False)]:
        page = read(node, target, tenant)
        assert ([queue["name"] for queue in page["consumers"]], page["more"]) == ([name], has_more)
        target = page["next"]
        assert f"after={name}" in target
