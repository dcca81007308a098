"""Requests and imports that must be refused with their real cause."""

import pytest
from harness import Node, Sandbox
from test_message_keys import lines, scan
from test_outside_values import tandem

TITLED = "/messages?sender=door&recipient=bob&header=Title"


def test_a_kept_header_must_be_utf8_on_every_node(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2, witness=True)
    for node in nodes:
        refused = node.request("POST", TITLED, data="open", headers={"Title": "Tür".encode("latin-1")})
        assert refused.status_code == 422, refused.text
        assert "The header Title is not UTF-8" in refused.json()["detail"]
        for path, title in [
            (TITLED, "Tür".encode()),
            (f"{TITLED}&attribute=title=T%C3%BCr", "überschrieben".encode("latin-1")),
        ]:
            stored = node.request("POST", path, data="open", headers={"Title": title, "Other": b"\xfc"})
            assert stored.json()["attributes"] == {"title": "Tür"}
    assert len(nodes[0].contents("bob")) == 2 * len(nodes)


@pytest.mark.parametrize("media_type", ["application/x-www-form-urlencoded", "text/plain", "application/json"])
def test_an_empty_array_is_an_empty_batch(node: Node, media_type: str) -> None:
    headers = {"Content-Type": media_type}
    for body in (b"[]", b"[ ]\n", b"\xef\xbb\xbf[\r\n]\r\n"):
        refused = node.request("POST", "/messages", data=body, headers=headers)
        assert refused.status_code == 422 and "batch is empty" in refused.json()["detail"], refused.text
    assert node.request("POST", "/messages?sender=a&recipient=b", data="[]", headers=headers).status_code == 201


def test_a_spool_that_lost_a_line_learns_that_the_keys_count_lines(node: Node) -> None:
    spool = [scan(number, key=None) for number in range(3)]
    command = ("send", "--json", "--idempotency-key=spool")
    assert tandem(node, *command, text=lines(spool))[0] == 0
    status, _, errors = tandem(node, *command, text=lines(spool[1:]))
    assert status == 1 and "counts the lines" in errors and "its own key" in errors and "UUID" not in errors, errors
    assert node.contents("parcels") == ["0", "1", "2"]
