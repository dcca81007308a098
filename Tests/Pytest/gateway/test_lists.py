"""Where a list ends on a gateway."""

import time

import pytest
from harness import Sandbox
from jetstream import Nats
from test_absence import send
from test_cleanup import start


def test_lists_end_after_links_and_after_a_gap(sandbox: Sandbox) -> None:
    servers, gateway = start(sandbox)
    ids = [send(gateway, "bob", content) for content in "abcde"]
    first = gateway.get("/messages?recipient=bob&limit=3")
    last = gateway.get(first.links["next"]["url"])
    assert [each["id"] for each in last.json()["messages"]] == ids[3:]
    assert list(last.links) == ["prev"]
    servers.configure(max_msgs=1)
    bounded = f"/messages?recipient=bob&before={ids[2]}"
    gap = gateway.request("GET", f"{bounded}&after={ids[0]}")
    assert gap.status_code == 410
    page = gateway.get(f"{bounded}&after={gap.json()['firstId'] - 1}").json()
    assert (page["messages"], page["more"]) == ([], False)


@pytest.mark.parametrize("has_such_ids", [False, True])
def test_a_unix_time_in_before_is_refused_unless_the_ids_have_that_size(sandbox: Sandbox, has_such_ids: bool) -> None:
    now = int(time.time())
    servers = Nats(sandbox)
    options = [f"--ids-above={now - 100_000}"] if has_such_ids else []
    gateway = servers.ready_gateway(*servers.flags(partitions=1), *options)
    sent = send(gateway, "bob", "a")
    response = gateway.request("GET", f"/messages?recipient=bob&before={now}")
    if has_such_ids:
        assert [each["id"] for each in response.json()["messages"]] == [sent]
    else:
        assert response.status_code == 400 and "use until" in response.json()["detail"]
