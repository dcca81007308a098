"""Members that are far from each other, with TLS."""

import os
import signal
import time

import pytest
from harness import TIMEOUT, find_primary, kill, wait_for_http, wait_until
from secured import Load
from slow_links import Network

IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"


@pytest.mark.parametrize("names", ["abc", "abw"])
def test_every_node_returns_after_a_restart_with_a_member_100_ms_away(sandbox, report, names):
    network = Network(sandbox, names)
    network.move_away(names[-1], round_trip=100)
    seconds = []
    for number, node in enumerate(network.start() * (5 if IS_LONG else 1)):
        node.process.send_signal(signal.SIGTERM if number % 2 else signal.SIGKILL)
        node.process.wait(TIMEOUT)
        # The other two nodes must work over the slow link too.
        other = network.nodes[(number + 1) % 3]
        wait_until("a write", lambda other=other: other.request("POST", "/messages?sender=a&recipient=b", data="x").ok)
        start = time.monotonic()
        node.launch()
        network.wait_until_whole()
        seconds.append(round(time.monotonic() - start, 1))
    report(f"{names}: seconds from each restart to a whole cluster: {seconds}")
    assert max(seconds) < 10 or not IS_LONG


def test_a_distant_node_joins_and_catches_up_from_a_snapshot(sandbox, capfd):
    network = Network(sandbox, "abc", "--retain-bytes=2MiB")
    network.move_away("c", round_trip=100, bytes_per_second=2_000_000)
    near, backup = network.start("ab")

    def outrun_the_log():
        last = near.status()["lastIndex"]

        def has_dropped_it():
            near.request("POST", "/messages?sender=alice&recipient=bob", data="x" * 200_000)
            return all((node.status()["firstId"] or 0) > last + 20 for node in (near, backup))

        wait_until("the log to lose its start", has_dropped_it)

    def expect_snapshot():
        network.wait_until_whole()
        assert "installed the primary's snapshot" in capfd.readouterr().err
        newest = "/messages?recipient=bob&order=desc&limit=1&consistency=stale"
        wait_until("the newest message", lambda: far.request("GET", newest).text == near.get(newest).text)

    outrun_the_log()
    far = network.launch("c", "--join", backup.url)
    expect_snapshot()
    kill(far.process)
    outrun_the_log()
    far.launch()
    expect_snapshot()


def test_a_distant_member_that_lost_its_data_and_member_list_forms_no_cluster(sandbox):
    network = Network(sandbox, "abc", "--election-timeout=1s")
    network.move_away("c", round_trip=100)
    kill(network.start()[2].process)
    wiped = network.launch("c", "--data", sandbox.directory / "empty")
    wait_for_http(f"http://{wiped.address}/livez")
    wait_until("its report", lambda: "not-a-member" in wiped.problems())
    assert wiped.status()["cluster"]["id"] is None


def test_status_shows_round_trips_and_advises_a_timeout_that_works(sandbox):
    network = Network(sandbox, "abc", "--election-timeout=150ms")
    # Longer than the election timeout, so that every reply is late.
    network.move_away("c", round_trip=300)
    near = network.start("ab")
    far = network.launch("c", "--join", near[0].url)

    def round_trips():
        times = {member["id"]: member["roundTripMs"] for member in find_primary(near).status()["members"]}
        return 300 <= (times.get("c") or 0) < 500 and times

    assert (wait_until("the round trip", round_trips)["b"] or 0) < 75

    def distance_notices():
        return [notice for notice in find_primary(near).status()["notices"] if notice["name"] == "member-distant"]

    (notice,) = wait_until("a notice", distance_notices)
    assert "node c " in notice["detail"]

    for node in network.nodes:
        kill(node.process)
        node.flags += notice["detail"].rstrip(".").split()[-2:]
        node.launch()
    network.wait_until_whole()
    with Load(near, network.secret.ca, network.secret.admin) as load:
        load.advance()
        near[0].call("POST", "/leader", {"to": "c"})
    load.verify()
    wait_until("a measurement", lambda: far.status()["members"][0]["roundTripMs"])
    assert far.status()["notices"] == []


def test_leadership_moves_to_a_distant_node_under_load(sandbox):
    network = Network(sandbox, "abc")
    network.move_away("c", round_trip=100)
    near, _, far = network.start()
    with Load([near], network.secret.ca, network.secret.admin) as load:
        load.advance()
        wait_until("a transfer", lambda: near.request("POST", "/leader", json={"to": far.name}).ok)
    wait_until("a primary", near.is_ready)
    load.verify()


def test_load_with_slow_syncs_and_links_raises_no_alarm(sandbox, report):
    # The short run shares its machine with other tests, which can pause a node for longer than the default timeout.
    network = Network(sandbox, "abc", *([] if IS_LONG else ["--election-timeout=1s"]))
    network.link("abc", "abc", round_trip=10)
    nodes = network.start()
    for node in nodes:
        node.delay(20)
    term = nodes[0].status()["term"]
    seconds = 600 if IS_LONG else 6
    options = ("--url", nodes[0].url, "--secret", network.secret.path, "--clients=32", f"--duration={seconds}s")
    bench = sandbox.start(nodes[0].program, "bench", *options)
    alarms = []
    with Load(nodes, network.secret.ca, network.secret.admin) as load:
        while bench.poll() is None:
            for node in nodes:
                status = node.status()
                alarms += status["problems"] + status["notices"]
                alarms += [member for member in status["members"] if member["stalled"]]
                alarms += [] if node.is_ready() else [f"{node.name} is not ready"]
            time.sleep(0.5)
    status = nodes[0].status()
    report(f"{status['lastIndex']} entries in {seconds} s; through all nodes: {load.longest_pause()}")
    assert (alarms, status["term"], bench.returncode) == ([], term, 0)
    load.verify()
