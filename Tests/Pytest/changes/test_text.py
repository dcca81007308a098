"""Which bytes a send accepts as text."""

import subprocess

from harness import TANDEM, TIMEOUT, Node, Sandbox

NAMED = "/messages?sender=a&recipient=b"
CONTROLS = ["9\0", "1\x012\x013\x01"]


def send_lines(node: Node, data: bytes, *options: str) -> subprocess.CompletedProcess[bytes]:
    command = [TANDEM, "send", "--url", node.url, "--from", "a", "--to", "b", *options]
    return subprocess.run(command, input=data, capture_output=True, timeout=TIMEOUT, check=False)


def test_valid_utf8_with_control_characters_is_text(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    for text in CONTROLS:
        assert node.request("POST", NAMED, data=text.encode()).status_code == 201
    assert send_lines(node, "\n".join(CONTROLS).encode()).returncode == 0
    assert node.contents("b") == CONTROLS * 2


def test_declared_utf16_or_utf32_gets_415(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    thai = "กขค".encode("utf-16-le")
    for charset in "utf-16", '"UTF-16LE"', "utf-32be":
        for name in "text/plain", "application/x-ndjson", "application/json":
            headers = {"Content-Type": f"{name}; charset={charset}"}
            assert node.request("POST", NAMED, data=thai, headers=headers).status_code == 415
        content = (None, thai, f"text/plain; charset={charset}")
        form = {"sender": (None, "a"), "recipient": (None, "b"), "content": content}
        assert node.request("POST", "/messages", files=form).status_code == 415
    assert node.request("POST", NAMED, data=b"ok", headers={"Content-Type": "text/plain; charset=latin1"}).ok
    assert node.contents("b") == ["ok"]


def test_byte_order_mark_of_utf16_refuses_the_whole_file(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    for encoding in "utf-16-le", "utf-16-be":
        result = send_lines(node, "\ufeffกขคงจฉชซ\nกขคงจฉชซ\n".encode(encoding), "--keep-going")
        assert result.returncode == 1 and b"Save it as UTF-8" in result.stderr
    assert node.contents("b") == []


def test_new_attribute_name_has_at_most_30_marks_in_a_row(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    run = "e" + "\u0301" * 30
    for name, status in (run * 2, 201), (run + "\u0323", 422):
        message = {"sender": "a", "recipient": "b", "content": "c", "attributes": {name: "x"}}
        assert node.request("POST", "/messages", json=message).status_code == status
        assert node.request("POST", NAMED, params={"attribute": f"{name}=x"}, data=b"c").status_code == status
        assert node.request("PUT", "/recurring/r", json={"every": "1d", "message": message}).status_code == status
