"""The commands against a cluster that has no preview and no atomic changes."""

import os

from harness import TANDEM, Sandbox


def test_apply_refuses_a_move_and_prune_spares_a_backlog(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, program=os.environ["NO_PREVIEW_TANDEM"])

    def apply(queues: str, expected: int) -> str:
        file = sandbox.write("tandem.yaml", f"queues: {{{queues}}}")
        status, errors = sandbox.attempt(TANDEM, "apply", "-f", file, "--prune", f"--url={node.url}")
        assert status == expected, errors
        return errors

    def names() -> list[str]:
        return [each["name"] for each in node.pages("/consumers", "consumers")]

    assert "can't count" in apply("a: {recipient: bob}, b: {recipient: b}", 0)
    node.send("job")
    assert "needs version 0.6.0" in apply("b: {recipient: bob}", 1)
    assert "has unhandled messages" in apply("c: {recipient: c}", 1)
    assert names() == ["a", "b"]
    status, errors = sandbox.attempt(TANDEM, "queue", "remove", "a", f"--url={node.url}")
    assert status == 0 and "can't count" in errors
    apply("c: {recipient: c}", 0)
    assert names() == ["c"]
