"""Where a list ends on a gateway."""

from harness import Sandbox
from test_absence import send
from test_cleanup import start


def test_lists_end_after_links_and_after_a_gap(sandbox: Sandbox) -> None:
    servers, gateway = start(sandbox)
    ids = [send(gateway, "bob", content) for content in "abcde"]
    first = gateway.get("/messages?recipient=bob&limit=3")
    last = gateway.get(first.links["next"]["url"])
    assert [each["id"] for each in last.json()["messages"]] == ids[3:]
    assert "Link" not in last.headers
    servers.configure(max_msgs=1)
    bounded = f"/messages?recipient=bob&before={ids[2]}"
    gap = gateway.request("GET", f"{bounded}&after={ids[0]}")
    assert gap.status_code == 410
    page = gateway.get(f"{bounded}&after={gap.json()['firstId'] - 1}").json()
    assert (page["messages"], page["more"]) == ([], False)
