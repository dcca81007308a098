"""Drills that follow the manual's page on disasters. TANDEM_LONG_TESTS=1 loads the cluster for longer."""

import os
import re
import shlex
import textwrap
import threading
import time
from subprocess import PIPE

import pytest
import requests
from harness import RELAXED, ROOT, TANDEM, TIMEOUT, Node, kill, wait_for_http, wait_until
from slow_links import Network

IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"
# The number of acknowledged batches before the disaster.
BATCHES = 3000 if IS_LONG else 100
BATCH_SIZE = 10
PAGE = (ROOT / "docs/operate/recovery.md").read_text()
SURVIVOR = "10.0.1.4:12345"


def documented(heading, index, replacements):
    """The commands of a code block on the page, as lists of arguments."""
    blocks = re.findall(r"(?ms)^ *```sh\n(.*?)^ *```", PAGE.split(f"# {heading}\n")[1])
    block = textwrap.dedent(blocks[index]).replace("\\\n", "")
    for old, new in replacements.items():
        assert old in block, f"{heading!r} no longer contains {old!r}"
        block = block.replace(old, new)
    assert "10.0." not in block
    return [shlex.split(line)[1:] for line in block.splitlines()]


class Load:
    """Sends batches from several threads until its node fails, and records the acknowledged messages."""

    def __init__(self, node, label):
        self.acknowledged = {}
        self.times = {}
        self.is_stopped = False
        self.threads = [threading.Thread(target=self.send, args=(node, f"{label} {n}"), daemon=True) for n in range(4)]
        for thread in self.threads:
            thread.start()

    def send(self, node, label):
        with requests.Session() as session:
            number = 0
            while not self.is_stopped:
                number += 1
                contents = [f"{label} {number} {place}" for place in range(BATCH_SIZE)]
                batch = [{"sender": "alice", "recipient": "bob", "content": content} for content in contents]
                try:
                    response = session.post(f"{node.url}/messages", json=batch, timeout=TIMEOUT, **node.options)
                except requests.RequestException:
                    return
                if response.status_code == 201:
                    stored = {message["id"]: message["content"] for message in response.json()}
                    self.times |= dict.fromkeys(stored, time.monotonic())
                    self.acknowledged |= stored

    def wait_for(self, batches):
        goal = len(self.acknowledged) + batches * BATCH_SIZE
        wait_until(f"{batches} batches", lambda: len(self.acknowledged) >= goal, timeout=10 * TIMEOUT)

    def stop(self):
        self.is_stopped = True
        for thread in self.threads:
            thread.join()


class Drill:
    """Voters a, b and c under load, with a queue, a timetable and a schedule. Node l is 40 ms from all others."""

    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.network = Network(sandbox, "abcldef", "--election-timeout=1s")
        self.network.move_away("l", round_trip=40)
        self.voters = self.network.start("abc")
        primary = self.voters[0]
        primary.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": True})
        tick = {"sender": "cron", "recipient": "ticks", "content": "tick"}
        primary.call("PUT", "/recurring/tick", {"every": "1s", "message": tick})
        self.handled, self.waiting = (send(primary, "jobs", content) for content in ("handled", "waiting"))
        work_on(primary, self.handled)
        primary.request("POST", "/messages?sender=a&recipient=later&deliver=1h", data="later")
        [self.scheduled] = primary.pages("/scheduled", "scheduled")
        self.keyed = self.send_once(primary)

    @staticmethod
    def send_once(node):
        response = node.request("POST", "/messages?sender=a&recipient=b", data="once", headers={"Idempotency-Key": "k"})
        assert response.ok, response.text
        return response.json()["id"]

    def tandem(self, *arguments):
        return self.sandbox.run(TANDEM, *arguments, "--secret", self.network.secret.path)

    def lose_voters(self, load):
        for node in self.voters:
            node.process.kill()
        for node in self.voters:
            kill(node.process)
        load.stop()

    def join(self, names, survivor):
        nodes = [self.network.launch(name, "--join", survivor.url) for name in names]
        wait_until("new voters", lambda: all(kinds(survivor).get(name) == "voter" for name in names), 10 * TIMEOUT)
        return nodes

    def check(self, node, load, first_new):
        """Checks the recovered cluster, and returns the ids of the lost messages."""
        stored = {message["id"]: message["content"] for message in node.messages("bob")}
        assert all(stored.get(id, content) == content for id, content in load.acknowledged.items())
        lost = sorted(load.acknowledged.keys() - stored.keys())
        assert all(id > max(load.acknowledged.keys() & stored.keys()) for id in lost), "only the end is lost"
        assert max(load.acknowledged) + 10**9 < first_new < 2**53
        position = lost[-1] if lost else max(load.acknowledged) + 1000
        assert node.request("GET", f"/messages/{position}").status_code == 410
        job = node.get(f"/consumers/jobs/messages/{position}").json()
        assert (job["state"], job["outcome"]) == ("done", "unknown"), job
        assert node.get(f"/messages?recipient=new&after={position}").json()["messages"][0]["id"] == first_new

        assert self.send_once(node) == self.keyed
        assert list(node.pages("/scheduled", "scheduled")) == [self.scheduled]
        new_job = send(node, "jobs", "new")
        assert node.get("/consumers/jobs").json()["unread"] == 2
        work_on(node, self.waiting)
        work_on(node, new_job)
        wait_until("a tick", lambda: any(tick["id"] > first_new for tick in node.messages("ticks")))
        return lost


def send(node, recipient, content):
    response = node.request("POST", f"/messages?sender=alice&recipient={recipient}", data=content)
    assert response.status_code == 201, response.text
    return response.json()["id"]


def work_on(node, job):
    [delivery] = node.call("POST", "/consumers/jobs/lease?wait=20s", {"max": 1}).json()["deliveries"]
    assert delivery["message"]["id"] == job
    node.call("POST", "/consumers/jobs/ack", {"leases": [delivery["lease"]]})


def kinds(node):
    return {member["id"]: member["kind"] for member in node.status()["members"]}


def problems(node):
    try:
        return {problem["name"]: problem["detail"] for problem in node.status()["problems"]}
    except requests.ConnectionError:
        return {}


def refuses_writes(node):
    return node.request("POST", "/messages?sender=a&recipient=b", data="x").status_code == 503


def test_a_distant_learner_rebuilds_the_cluster(sandbox, report):
    drill = Drill(sandbox)
    learner = drill.network.launch("l", "--join", drill.voters[0].url, "--learner")
    wait_until("the learner", lambda: is_ready(learner))
    load = Load(drill.voters[0], "old")
    load.wait_for(BATCHES)
    lag = 'tandem_member_lag_seconds{member="l"}'
    wait_until("the learner's lag", lambda: any(lag in node.get("/metrics").text for node in drill.voters))

    drill.lose_voters(load)
    began = time.monotonic()
    wait_until("the learner to miss its primary", lambda: learner.status()["leader"] is None)
    status, errors = sandbox.attempt(TANDEM, "promote", "--url", learner.url, "--secret", drill.network.secret.path)
    assert status == 1 and "--accept-loss" in errors, errors
    assert "jobs" in drill.tandem("export", "--stale", "--url", learner.url)
    backup, promote = documented("Recover from quorum loss", 0, {SURVIVOR: learner.url})
    assert "may be missing" in drill.tandem(*backup)
    drill.tandem(*promote)
    first_new = send(learner, "new", "first")
    seconds = time.monotonic() - began

    for name in "bc":
        drill.tandem(*documented("Rebuild the cluster", 0, {SURVIVOR: learner.url, "remove a": f"remove {name}"})[0])
    new_load = Load(learner, "new")
    new_voters = drill.join("def", learner)
    new_load.wait_for(10)
    new_load.stop()
    lost = drill.check(new_voters[0], load, first_new)
    assert new_load.acknowledged.keys() <= {message["id"] for message in new_voters[1].messages("bob")}
    assert "1 consumer" in sandbox.run(TANDEM, "restore", "--check", "survivor.backup")

    # Node a is still a member. The other two are not, but they are a majority of the old cluster.
    old_a, *removed = drill.voters
    old_a.launch()
    wait_until("a to stop or rejoin", lambda: "promoted-apart" in problems(old_a) or kinds(learner)["a"] == "voter")
    assert kinds(learner)["a"] == "voter" or refuses_writes(old_a)
    kill(old_a.process)
    drill.tandem("member", "remove", "a", "--url", learner.url)
    for node in removed:
        node.launch()
    wait_until("the old primary to stop", lambda: any("not-a-member" in problems(node) for node in removed))
    assert all(refuses_writes(node) for node in removed)

    drill.tandem(*documented("Rebuild the cluster", 2, {SURVIVOR: learner.url, "offsite": "l"})[0])
    wait_until("a new primary", lambda: any(node.status()["state"] == "leader" for node in new_voters))
    assert kinds(new_voters[0]) == {"d": "voter", "e": "voter", "f": "voter", "l": "learner"}
    assert send(new_voters[0], "new", "last") > first_new

    span = max(load.times.values()) - load.times[lost[0]] if lost else 0
    report(
        f"From a learner: lost {len(lost)} of {len(load.acknowledged)} acknowledged messages, from the last "
        f"{span:.2f} s. The first 201 came after {seconds:.1f} s."
    )


def test_a_backup_file_rebuilds_the_cluster(sandbox, report):
    drill = Drill(sandbox)
    load = Load(drill.voters[0], "old")
    load.wait_for(BATCHES)
    saved = max(load.acknowledged.copy())
    drill.tandem("backup", "tandem.backup", "--url", drill.voters[1].url)
    load.wait_for(20)

    drill.lose_voters(load)
    began = time.monotonic()
    addresses = {"10.0.0.": "unused", "--id a": "--id d", "/var/lib/tandem": "restored"}
    restore, _ = documented("Restore a cluster", 0, addresses)
    assert "New ids start above" in sandbox.run(TANDEM, *restore)
    restored = drill.network.launch("d", "--data", "restored")
    wait_until("the restored node", lambda: problems(restored) == {} and is_ready(restored))
    first_new = send(restored, "new", "first")
    seconds = time.monotonic() - began
    others = drill.join("ef", restored)
    lost = drill.check(others[0], load, first_new)
    assert lost and lost[0] > saved

    old = drill.voters[0]
    old.launch()
    wait_until("the old voter", lambda: "no-primary" in problems(old))
    assert refuses_writes(old)

    # A second restore of the same file starts above the ids that the first one has assigned.
    last = send(restored, "new", "last")
    sandbox.run(TANDEM, "restore", "tandem.backup", "--id", "l", "--data", "again")
    again = drill.network.launch("l", "--data", "again")
    wait_until("the second restored node", lambda: is_ready(again))
    assert send(again, "new", "again") > last
    report(f"From a backup file: lost {len(lost)} messages, all after it. The first 201 came after {seconds:.1f} s.")


def is_ready(node):
    try:
        return node.request("GET", "/readyz").ok
    except requests.ConnectionError:
        return False


def test_a_restore_on_every_machine_is_reported(sandbox, node):
    node.send("hello")
    sandbox.run(TANDEM, "backup", "saved", "--url", node.url)
    addresses = {name: f"127.0.0.1:{sandbox.port()}" for name in "abc"}
    for name, address in addresses.items():
        options = ["--id", name, "--data", f"restored-{name}", "--advertise", f"http://{address}"]
        sandbox.run(TANDEM, "restore", "saved", *options)
    voters = [f"--voter={name}=http://{address}" for name, address in addresses.items()]
    kept, *others = (
        Node(sandbox, TANDEM, address, "--id", name, "--data", f"restored-{name}", *voters, *RELAXED)
        for name, address in addresses.items()
    )
    for each in (kept, *others):
        detail = wait_until("the problem", lambda each=each: problems(each).get("different-members"))
        assert "tandem doctor" in detail and each.status()["health"] != "ok"
    doctor = sandbox.start(TANDEM, "doctor", *(f"--url={each.url}" for each in (kept, *others)), stdout=PIPE)
    assert "choose the one to keep" in doctor.communicate(timeout=TIMEOUT)[0] and doctor.returncode == 1

    for name, other in zip("bc", others, strict=True):
        kill(other.process)
        joined = Node(sandbox, TANDEM, other.address, "--id", name, "--join", kept.url, *RELAXED)
        wait_for_http(f"{joined.url}/readyz")
        assert joined.contents("bob") == ["hello"]
    wait_until("a healthy cluster", lambda: kept.status()["health"] == "ok" and not problems(kept))


@pytest.mark.parametrize("has_newer_file", [False, True])
def test_a_survivor_is_saved_without_a_quorum(sandbox, has_newer_file):
    *lost, survivor = sandbox.cluster(3)
    survivor.send("saved")
    assert survivor.contents("bob") == ["saved"]
    if has_newer_file:
        kill(survivor.process)
        lost[0].send("later")
        sandbox.run(TANDEM, "backup", "saved", "--url", lost[0].url)
    for node in lost:
        kill(node.process)
    if has_newer_file:
        survivor.launch()
    wait_until("no primary", lambda: "no-primary" in problems(survivor))
    status, errors = sandbox.attempt(TANDEM, "backup", "--stale", "saved", "--url", survivor.url)
    if has_newer_file:
        assert status == 1 and "Use another name" in errors, errors
        return
    assert status == 0, errors
    assert survivor.metric("tandem_last_backup_timestamp_seconds") == 0
    assert "1 message" in sandbox.run(TANDEM, "restore", "--check", "saved")
