"""What a filling disk does to queues."""

from harness import Node, Sandbox, wait_until
from volumes import mount, problems, start_node

BATCH = [{"sender": "shop", "recipient": "jobs", "content": "." * 100_000}] * 5


def work(node: Node, name: str) -> list[int]:
    ids = []
    while deliveries := node.call("POST", f"/consumers/{name}/lease", {"max": 50}).json()["deliveries"]:
        node.call("POST", f"/consumers/{name}/ack", {"leases": [each["lease"] for each in deliveries]})
        ids += [each["message"]["id"] for each in deliveries]
    return ids


def test_a_cleanup_waits_for_a_queue_whose_worker_is_down_and_the_status_names_it(sandbox: Sandbox) -> None:
    node = start_node(sandbox, mount(sandbox, "-t", "tmpfs", "-o", "size=80M", "tmpfs"))
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "removeHandled": "0s"})
    node.call("PUT", "/consumers/audit", {"recipient": "jobs"})
    assert work(node, "audit") == []
    accepted: list[int] = []

    def send() -> bool:
        response = node.request("POST", "/messages", json=BATCH)
        assert response.status_code in (201, 507), response.text
        accepted.extend(each["id"] for each in response.json() if response.ok)
        work(node, "jobs")
        return response.ok

    while "disk-filling" not in problems(node):
        assert send(), "the disk is full without a warning"
    wait_until("the queue's name", lambda: "The queue audit holds" in problems(node).get("disk-filling", ""))
    while send():
        assert not node.get("/consumers/audit").json()["gap"]
    assert work(node, "audit") == accepted
    wait_until("free space", send)
