"""What a node must grant to every worker."""

import concurrent.futures
import time

from harness import TIMEOUT


def test_a_lease_can_be_extended_while_retention_removes_its_message(node):
    node.call("PUT", "/consumers/jobs", {"recipient": "bob", "lease": "1h"})
    node.send("job")
    [delivery] = node.call("POST", "/consumers/jobs/lease", {}).json()["deliveries"]
    node.send(*"abcde")
    deadline = time.monotonic() + TIMEOUT

    def extend():
        while node.request("GET", f"/messages/{delivery['message']['id']}").ok:
            assert time.monotonic() < deadline
            for _ in range(10):
                node.call("POST", "/consumers/jobs/extend", {"leases": [delivery["lease"]]})

    # With several clients, some request arrives between the proposal of the removal and its commit.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        clients = [pool.submit(extend) for _ in range(8)]
        node.call("PUT", "/retention", {"maxMessages": 1})
    for client in clients:
        client.result()
