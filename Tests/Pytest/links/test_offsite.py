"""Voters lose their disks in a cluster that has an off-site learner."""

import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import RELAXED, TANDEM, Node, kill, wait_for_http, wait_until
from slow_links import Network
from test_disasters import kinds, problems, refuses_writes


def join(sandbox, name, address, member, *flags):
    node = Node(sandbox, TANDEM, address, "--id", name, "--join", member.url, *flags, *RELAXED)
    wait_for_http(f"{node.url}/readyz")
    return node


def add_learner(sandbox, member):
    member.send("kept")
    learner = join(sandbox, "offsite", f"127.0.0.1:{sandbox.port()}", member, "--learner")
    wait_for_http(f"{learner.url}/messages?consistency=stale&min_id={member.status()['commitIndex']}")
    return learner


def lose_disk(sandbox, name, node):
    kill(node.process)
    shutil.rmtree(sandbox.directory / f"tandem-{name}")


@pytest.mark.parametrize("is_removed_first", [False, True])
def test_a_pair_replaces_a_voter(sandbox, is_removed_first):
    a, b, _ = sandbox.cluster(2, witness=True)
    add_learner(sandbox, a)
    lose_disk(sandbox, "b", b)
    if is_removed_first:
        wait_until("the removal", lambda: a.request("DELETE", "/members/b").status_code == 404)
        wait_until("the remedy", lambda: "Start another node with --join" in problems(a).get("degraded", ""))

    b = join(sandbox, "b", b.address, a, "--rejoin")
    wait_until("a second voter", lambda: kinds(a) == {"a": "voter", "b": "voter", "offsite": "learner", "w": "witness"})
    assert b.contents("bob") == ["kept"]


@pytest.mark.parametrize("removed", ["", "ab"])
def test_empty_voters_wait_while_the_promoted_learner_calls(sandbox, removed):
    voters = dict(zip("abc", sandbox.cluster(3), strict=True))
    learner = add_learner(sandbox, voters["a"])
    for name, node in voters.items():
        lose_disk(sandbox, name, node)
    wait_until("no primary", lambda: "no-primary" in problems(learner))
    [message] = learner.get("/messages?consistency=stale").json()["messages"]
    assert learner.get(f"/messages/{message['id']}?consistency=stale").headers["Consistency"].startswith("stale")
    assert learner.request("GET", f"/messages/{message['id']}").status_code == 503
    sandbox.run(TANDEM, "promote", "--accept-loss", "--url", learner.url)
    for name in removed:
        sandbox.run(TANDEM, "member", "remove", name, "--url", learner.url)

    # The founder starts last, so that the result does not depend on the speed of the learner.
    for name in "bc":
        voters[name].launch()
    wait_until("the claim", lambda: "offsite in cluster" in problems(voters["c"]).get("not-a-member", ""))
    voters["a"].launch()
    wait_until("the founder's reason", lambda: "expects" in str(problems(voters["a"])))
    assert refuses_writes(voters["a"])
    assert all(node.status()["cluster"]["id"] is None for node in voters.values())

    kill(voters["c"].process)
    assert join(sandbox, "c", voters["c"].address, learner, "--rejoin").contents("bob") == ["kept"]


def test_a_removed_sole_voter_acknowledges_nothing_when_it_returns(sandbox):
    network = Network(sandbox, "al")
    (voter,) = network.start("a")
    learner = network.launch("l", "--join", voter.url, "--learner")
    voter.send("kept")
    wait_for_http(f"http://{learner.address}/readyz")
    wait_until("the copy", lambda: learner.status()["commitIndex"] >= voter.status()["commitIndex"])
    kill(voter.process)
    wait_until("no primary", lambda: "no-primary" in problems(learner))
    for command in [("promote", "--accept-loss"), ("member", "remove", "a")]:
        sandbox.run(TANDEM, *command, "--url", learner.url, "--secret", network.secret.path)

    network.move_away("l", round_trip=30)
    # The voter waits for the survivor's reply for one election timeout, which a busy machine could exceed.
    voter.flags.append("--election-timeout=2s")
    voter.launch()
    wait_for_http(f"http://{voter.address}/livez")

    def write():
        return voter.request("POST", "/messages?sender=alice&recipient=bob", data="lost").status_code

    writes = []
    with ThreadPoolExecutor(200) as pool:

        def has_left():
            writes.append(pool.submit(write))
            return "not-a-member" in problems(voter)

        wait_until("the news of the removal", has_left)
    assert {each.result() for each in writes} == {503}
    assert learner.contents("bob") == ["kept"]


def test_a_sole_voter_is_not_ready_while_it_waits_for_a_silent_learner(sandbox):
    (voter,) = sandbox.cluster(1)
    learner = add_learner(sandbox, voter)
    learner.process.send_signal(signal.SIGSTOP)
    voter.flags += ["--election-timeout=2s", "--hold=100ms"]
    voter.restart()
    voter.send("accepted")
