"""A list by `consumer` warns of a gap in the Python and JavaScript packages, and still yields the messages."""

import json

import pytest
from harness import ROOT, Node, Sandbox, wait_until
from tandem_client import Tandem


@pytest.fixture
def gap(node: Node) -> int:
    """The last of the eight messages that Bob has lost."""
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    node.send(*map(str, range(10)))
    last_lost: int = list(node.messages("bob"))[7]["id"]
    node.call("PUT", "/retention/rules/bob", {"recipient": "bob", "maxMessages": 2})
    wait_until("the limit", lambda: node.contents("bob") == ["8", "9"])
    return last_lost


def test_python_logs_the_gap(node: Node, gap: int, caplog: pytest.LogCaptureFixture) -> None:
    assert [each["content"] for each in Tandem(node.url).messages(consumer="bob", limit=1)] == ["8", "9"]
    assert caplog.messages == [f"Unread messages up to {gap} may be missing: they are no longer kept."]


def test_javascript_logs_the_gap(sandbox: Sandbox, node: Node, gap: int) -> None:
    script = f"""
        import {{ Tandem }} from {json.dumps(str(ROOT / "Tests/Pytest/clients/javascript/support.mjs"))};
        console.warn = console.log;
        const messages = new Tandem({{ url: "{node.url}" }}).messages({{ consumer: "bob", limit: 1 }});
        for await (const each of messages) console.log(each.content);
    """
    lines = sandbox.run("node", "--input-type=module", "--eval", script).splitlines()
    assert lines == [f"Tandem: unread messages up to ID {gap} may have been deleted", "8", "9"]
