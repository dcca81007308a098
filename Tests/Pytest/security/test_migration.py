"""Secures a cluster, then rotates its secret, node by node under load."""

import shutil

import pytest
import requests
from harness import TIMEOUT, find_primary, wait_until
from secured import Load, Secret


def wait_for_all_copies(load):
    """A majority would hide a node that its peers can no longer reach."""
    path, probe = "/messages?copies=3", {"sender": "probe", "recipient": "probe", "content": "x"}
    wait_until("three copies", lambda: all(node.request("POST", path, json=probe).ok for node in load.nodes))
    load.advance()


def restart_each(load):
    # Starting with the primary makes nodes with old and new settings elect each other.
    primary = find_primary(load.nodes)
    for node in sorted(load.nodes, key=lambda node: node is not primary):
        node.process.terminate()
        assert node.process.wait(TIMEOUT) == 0
        node.restart()
        wait_for_all_copies(load)


def switch_clients(load, secret, name):
    ca = shutil.copy(secret.ca, f"{secret.ca}.{name}")
    load.credentials = (ca, secret.token("new", "alice", "--scope", "send:alice", "--to=bob"))
    admin = secret.token("new", "admin", "--scope", "admin")
    for node in load.nodes:
        node.use_tls(ca, admin)
    load.advance()


def install(secret, node):
    before = node.status()["security"]["generations"]
    secret.copy_to(node)
    wait_until("the new secret", lambda: node.status()["security"]["generations"] != before)


@pytest.mark.slow
def test_nothing_is_lost_or_duplicated(sandbox, report):
    nodes = sandbox.cluster(3, tuning=())
    secret = Secret(sandbox)
    with Load(nodes) as load:
        load.advance()
        for node in nodes:
            node.flags += ["--secret", secret.copy_to(node), "--insecure"]
        restart_each(load)
        switch_clients(load, secret, "first")

        def has_no_insecure_requests():
            before = [node.metric("tandem_insecure_requests_total") for node in nodes]
            wait_for_all_copies(load)
            return before == [node.metric("tandem_insecure_requests_total") for node in nodes]

        wait_until("the last insecure request", has_no_insecure_requests)
        report(f"mixed mode: {load.longest_pause()}")
        for node in nodes:
            node.flags.remove("--insecure")
        restart_each(load)
        report(f"secure mode: {load.longest_pause()}")

        for step in ["add", "switch", "drop"]:
            secret.run(step)
            for node in nodes:
                install(secret, node)
                wait_for_all_copies(load)
            switch_clients(load, secret, step)
            report(f"secret {step}: {load.longest_pause()}")
    load.verify()
    for node in nodes:
        assert requests.get(f"http://{node.address}/messages", timeout=TIMEOUT).status_code == 403
        assert node.request("GET", "/messages", auth=("", secret.admin)).status_code == 401
        with pytest.raises(requests.exceptions.SSLError):
            node.request("GET", "/livez", verify=f"{secret.ca}.first")
