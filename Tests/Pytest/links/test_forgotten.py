"""A firewall silently forgets the open connections between nodes, while new ones work."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import wait_until
from slow_links import Network

WRITE = "/messages?sender=alice&recipient=bob"


@pytest.fixture
def network(sandbox):
    network = Network(sandbox, "abc", "--election-timeout=1s", "--request-timeout=3s")
    network.start()
    return network


def test_forwarded_writes_meet_only_one_timeout(network):
    backup = network.nodes[1]
    # The delay makes the writes overlap, so that each leaves a connection in the pool.
    network.link("b", "a", round_trip=200)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(backup.send, "12345678"))
    network.link("b", "a", generation=1)
    assert [backup.request("POST", WRITE, data="after").status_code for _ in range(4)] == [504, 201, 201, 201]


def test_no_write_is_forwarded_on_a_connection_that_a_restarted_primary_had_closed(network):
    primary, backup, _ = network.nodes
    network.link("b", "a", round_trip=50)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(backup.send, "12345678"))
    primary.process.terminate()
    primary.process.wait()
    primary.restart()
    wait_until("the transfer", lambda: primary.request("POST", "/leader", json={"to": "a"}).ok)
    assert [backup.request("POST", WRITE, data="after").status_code for _ in range(4)] == [201] * 4


def test_the_cluster_recovers_if_every_connection_is_forgotten(network):
    network.nodes[1].send("before")
    network.link("abc", "abc", generation=1)
    network.wait_until_whole()
    for node in network.nodes:
        wait_until("a read", lambda node=node: node.request("GET", "/messages").ok)
        assert node.contents("bob") == ["before"]


def test_only_a_lease_that_reached_its_worker_is_an_attempt(network):
    primary, backup, other = network.nodes
    primary.call("PUT", "/consumers/jobs", {"recipient": "bob", "attempts": 1, "lease": "2s"})
    with ThreadPoolExecutor() as pool:
        lost = pool.submit(backup.request, "POST", "/consumers/jobs/lease?wait=3s", json={})
        wait_until("the long poll", lambda: primary.get("/consumers/jobs/activity").json()["workers"]["waiting"])
        # The primary opens the connections for heartbeats, so the backup keeps answering them.
        network.link("b", "a", generation=1)
        primary.send("job")
        leased = other.call("POST", "/consumers/jobs/lease?wait=20s", {}).json()
    assert lost.result().status_code == 504
    assert [delivery["attempt"] for delivery in leased["deliveries"]] == [1]
    wait_until("the second worker's failure to count", lambda: primary.get("/consumers/jobs").json()["dead"] == 1)


def test_a_backup_is_not_ready_while_it_cannot_connect_to_the_primary(network):
    primary, backup, _ = network.nodes
    network.link("b", "a", round_trip=100_000, generation=1)
    assert backup.request("POST", WRITE, data="cut off").status_code in (503, 504)
    wait_until("its metric", lambda: "\ntandem_ready 0" in backup.get("/metrics").text)
    assert "can't connect to the primary" in backup.request("GET", "/readyz").text
    assert backup.request("GET", "/readyz?exclude=leader").ok
    assert primary.request("GET", "/readyz").ok
    network.link("b", "a", generation=2)
    wait_until("its recovery without any client", lambda: backup.request("GET", "/readyz").ok)
    assert "\ntandem_ready 1" in backup.get("/metrics").text
    backup.send("after")
