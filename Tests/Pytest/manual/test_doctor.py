"""Asks the doctor about the cluster of deploy/run."""

import re

from harness import Sandbox
from test_manual import Clone, assert_in_order


def test_the_doctor_finds_the_node_that_the_default_urls_miss(sandbox: Sandbox) -> None:
    clone = Clone(sandbox)
    [command] = re.findall(r"(?m)^  (\S+ doctor .+)", clone.run(["deploy/run --detach"]))
    lost = "--lost a --lost b || true"
    output = clone.run(["kill -9 $(cat data/a.pid data/b.pid)", f".build-run/release/tandem doctor {lost}"])
    tried = f"only http://127.0.0.1:{clone.port} and http://127.0.0.1:{clone.port + 1} were tried"
    assert_in_order(output, [tried, "Next: ask again with a --url", "Only if the cluster has no other node, restore"])
    assert "c runs." in clone.run([f"{command} {lost}"])
