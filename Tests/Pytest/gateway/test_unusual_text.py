"""A gateway treats unusual text as a node does."""

import pytest
from harness import Sandbox
from jetstream import Nats
from marks import MESSAGE, check_contents_and_errors, check_refusals


@pytest.mark.ci
def test_runs_of_accents_and_times_without_a_zone(sandbox: Sandbox) -> None:
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    check_refusals(gateway)
    check_contents_and_errors(gateway)
    message = MESSAGE | {"recipient": "bob", "expires": "2099-02-04T09:00:00"}
    assert gateway.request("POST", "/messages", json=message).status_code == 422
    # Nothing can refuse what another NATS client has published, so it must stay readable.
    servers.request("tandem.0.Ym9i", message)
    gateway.wait_for(1, "bob")
    assert [item["expires"] for item in gateway.messages("bob")] == ["2099-02-04T09:00:00.000Z"]
