"""The retry of a stored write, when a new write would be refused."""

import json
import subprocess
from datetime import UTC, datetime, timedelta

import pytest
from harness import TANDEM, TIMEOUT, wait_until
from test_space import deploy


def post(gateway, key, body):
    return gateway.request("POST", "/messages", json=body, headers={"Idempotency-Key": key})


def assert_replayed(gateway, key, body, original):
    retry = post(gateway, key, body)
    assert (retry.status_code, retry.json()) == (original.status_code, original.json())
    assert retry.headers["Idempotency-Replayed"] == "true"


@pytest.mark.parametrize("count", [1, 3])
def test_a_write_that_filled_its_partition_is_replayed(sandbox, count):
    servers, gateway = deploy(sandbox, 3, 24)
    # A partition has space for one such write, but not for two.
    message = {"sender": "a", "recipient": "jobs", "content": "x" * (400_000 // count)}
    body = [message] * count if count > 1 else message
    original = post(gateway, "stored", body)
    assert original.status_code == 201
    assert_replayed(gateway, "stored", body, original)
    assert not any(partition["full"] for partition in gateway.status()["partitions"])

    refusal = post(gateway, "new", body)
    assert (refusal.status_code, refusal.json()["outcome"]) == (507, "not-accepted")
    assert "two minutes" in refusal.text
    # The lookup has neither stored anything nor blocked the key.
    small = message | {"content": "small"}
    assert post(gateway, "new", small).status_code == 201
    assert len(gateway.contents("jobs")) == count + 1
    assert_replayed(gateway, "stored", body, original)


def test_a_write_that_has_expired_is_replayed(sandbox):
    _, gateway = deploy(sandbox, 3, 1)
    expiry = datetime.now(UTC) + timedelta(seconds=3)
    body = {"sender": "a", "recipient": "bob", "content": "typing", "expires": expiry.strftime("%FT%TZ")}
    original = post(gateway, "stored", body)
    assert original.status_code == 201
    wait_until("the expiry", lambda: datetime.now(UTC) > expiry)
    assert_replayed(gateway, "stored", body, original)
    assert post(gateway, "new", body).status_code == 422


def test_the_field_key_is_refused_and_the_command_uses_the_header(sandbox):
    _, gateway = deploy(sandbox, 3, 1)
    batch = [{"key": key, "sender": "a", "recipient": "bob", "content": key} for key in "xyz"]
    for body in (batch, batch[0]):
        refusal = post(gateway, "ignored", body)
        assert (refusal.status_code, refusal.json()["field"]) == (422, "key")
    for count in (2, 3):
        options = ("--json", "--idempotency-key=import", f"--url={gateway.url}")
        command = sandbox.start(TANDEM, "send", *options, stdin=subprocess.PIPE)
        command.communicate(json.dumps(batch[:count]), timeout=TIMEOUT)
        assert command.returncode == 0
    assert gateway.contents("bob") == ["x", "y", "z"]
