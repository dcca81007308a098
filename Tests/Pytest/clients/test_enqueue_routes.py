"""A job reaches its queue, or `enqueue` fails, also with a token that can only send."""

from collections.abc import Iterator
from typing import Any

import pytest
from callers import PROGRAMS, call
from harness import Sandbox
from jetstream import Nats
from secured import Secret
from tandem_client import Rejected, Tandem

REJECTED = {"swift": "rejected", "python": "Rejected", "javascript": "Rejected"}


@pytest.fixture(scope="module", params=["node", "gateway"])
def url(request: pytest.FixtureRequest, secret: Secret, secure: dict[str, Any]) -> Iterator[str]:
    if request.param == "node":
        yield secure["url"]
        return
    with Sandbox(request.getfixturevalue("tmp_path_factory").mktemp("nats")) as sandbox:
        nats = Nats(sandbox)
        gateway = nats.gateway(*nats.flags(partitions=1), "--secret", secret.path)
        gateway.use_tls(secret.ca, secret.admin)
        gateway.wait_for_leaders()
        yield gateway.url


@pytest.fixture
def admin(url: str, secret: Secret) -> Tandem:
    return Tandem(url, token=secret.admin, ca=secret.ca)


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_sender_finds_the_recipient_of_a_renamed_queue(
    sandbox: Sandbox, url: str, secret: Secret, admin: Tandem, library: str
) -> None:
    name, missing = f"mailer-{library}", f"missing-{library}"
    admin.queue(name).create(recipient=f"emails-{library}", remove_handled="1d")
    token = secret.token("new", "app", "--scope", f"send:{name}", f"send:{missing}", "--to-any")
    for queue in (name, missing):
        result = call(sandbox, library, "enqueue", url, queue, TANDEM_TOKEN=token, TANDEM_CA=secret.ca)
        assert result.kind == "ok", result.text
    assert admin.queue(name).status()["unread"] == 1
    assert len(list(admin.messages(recipient=missing))) == 1


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_sender_filter_needs_a_named_sender(
    sandbox: Sandbox, secure: dict[str, Any], secret: Secret, library: str
) -> None:
    queue = Tandem(**secure).queue(f"shop/filtered-{library}")
    queue.create(sender="shop/web")
    scopes = [f"send:{name}" for name in (queue.name, "shop/web", "shop/other")]
    for token in (secure["token"], secret.token("new", "app", "--scope", *scopes, "--to-any")):
        arguments = (sandbox, library, "enqueue", secure["url"], queue.name)
        credentials = {"TANDEM_TOKEN": token, "TANDEM_CA": secret.ca}
        result = call(*arguments, **credentials)
        assert result.kind == REJECTED[library] and "only the messages from shop/web" in result.text
        # Another queue may get the jobs of the other sender.
        for sender in ("shop/web", "shop/other"):
            assert call(*arguments, SENDER=sender, **credentials).kind == "ok"
    assert queue.status()["unread"] == 2


def test_a_sender_learns_nothing_else(url: str, secret: Secret, admin: Tandem) -> None:
    admin.queue("shop/inside").create(recipient="shop/jobs", remove_handled="1d", labels={"owner": "alice"})
    admin.queue("shop/outside").create(recipient="bank/jobs", remove_handled="1d")

    def read(path: str, *options: str) -> Any:
        client = Tandem(url, token=secret.token("new", "shop/app", *options), ca=secret.ca)
        try:
            return client.request("GET", f"/consumers/shop%2F{path}")
        except Rejected as error:
            return error.type

    for scope in "send:shop/inside", "append:shop/inside":
        assert read("inside/recipients", "--scope", scope, "--to-any") == {"recipient": "shop/jobs"}
        assert read("inside", "--scope", scope, "--to-any") == "no-such-consumer"
    assert read("inside/recipients", "--prefix", "shop/", "--scope", "send") == {"recipient": "shop/jobs"}
    assert read("inside/recipients", "--scope", "send:shop/jobs", "post:shop/inside", "--to-any") == "no-such-consumer"
    assert read("outside/recipients", "--prefix", "shop/", "--scope", "send") == "no-such-consumer"
