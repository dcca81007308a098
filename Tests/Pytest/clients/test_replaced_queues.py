"""Senders that still use the name of a queue after another one has replaced it."""

from typing import Any

import pytest
from callers import PROGRAMS, call
from harness import Node, Sandbox
from secured import Secret
from tandem_client import Rejected, Tandem


def rename(client: Tandem, old: str, new: str, recipient: str) -> None:
    creation = {"method": "PUT", "path": path(new), "body": {"recipient": recipient, "removeHandled": "1d"}}
    client.request("POST", "/changes", {"changes": [creation, {"method": "DELETE", "path": path(old)}]})


def path(queue: str) -> str:
    return f"/consumers/{queue.replace('/', '%2F')}"


def replace_and_remove(client: Tandem, old: str, new: str, recipient: str) -> None:
    client.queue(old).create(recipient=recipient, remove_handled="1d")
    rename(client, old, new, recipient)
    client.request("DELETE", path(old))


def former_filter(client: Tandem, queue: str) -> Any:
    with pytest.raises(Rejected) as refusal:
        client.request("GET", f"{path(queue)}/recipients")
    assert refusal.value.type == "no-such-consumer"
    return refusal.value.problem.get("formerFilter")


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_job_for_a_removed_queue_reaches_its_successor(
    sandbox: Sandbox, plain: Node, client: Tandem, library: str
) -> None:
    billing, invoices, orders = (f"{name}-{library}" for name in ("billing", "invoices", "orders"))
    replace_and_remove(client, billing, invoices, orders)
    assert call(sandbox, library, "enqueue", plain.url, billing).kind == "ok"
    assert client.queue(invoices).status()["unread"] == 1


def test_only_a_replaced_queue_with_an_unused_name_has_a_former_filter(client: Tandem) -> None:
    client.queue("ended").create(recipient="ended-jobs", remove_handled="1d")
    client.request("DELETE", path("ended"))
    assert former_filter(client, "ended") is None

    replace_and_remove(client, "reused", "reused-successor", "reused-jobs")
    client.queue("reused-audit").create(recipient_prefix="reused", remove_handled="1d")
    assert former_filter(client, "reused") == {"recipient": "reused-jobs"}
    with pytest.raises(ValueError, match="remove_handled"):
        client.queue("reused").create(recipient="reused-jobs")
    client.queue("reused-reader").create(recipient="reused", remove_handled="1d")
    assert former_filter(client, "reused") is None


def test_a_former_filter_needs_the_scopes_that_read_the_queue(secure: dict[str, Any], secret: Secret) -> None:
    def read(queue: str, *options: str) -> Any:
        token = secret.token("new", "shop/app", *options)
        return former_filter(Tandem(secure["url"], token=token, ca=secret.ca), queue)

    admin = Tandem(secure["url"], token=secret.admin, ca=secret.ca)
    replace_and_remove(admin, "shop/billing", "shop/invoices", "shop/orders")
    replace_and_remove(admin, "shop/payments", "bank/payments", "bank/transfers")
    assert read("shop/billing", "--scope", "send:shop/billing", "--to-any") == {"recipient": "shop/orders"}
    assert read("shop/billing", "--scope", "send:shop/other", "--to-any") is None
    assert read("shop/payments", "--prefix", "shop/", "--scope", "send", "receive") is None


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_result_is_not_awaited_in_a_guessed_queue(
    sandbox: Sandbox, plain: Node, client: Tandem, library: str
) -> None:
    mail, mailer, audit = (f"{name}-{library}" for name in ("mail", "mailer", "audit"))
    client.queue(mail).create()
    client.queue(audit).create(recipient=mail, remove_handled="1d")
    rename(client, mail, mailer, mail)
    job = client.queue(mail).enqueue("hello", result=True)
    client.request("DELETE", path(mail))

    result = call(sandbox, library, "result", plain.url, mail, timeout=5, JOB=str(job.id))
    assert result.kind.lower() == "rejected" and f"in each of {audit}, {mailer}" in result.text

    client.request("DELETE", path(audit))
    client.queue(mailer).work(lambda _: "sent", until_empty=True)
    result = call(sandbox, library, "result", plain.url, mail, JOB=str(job.id))
    assert result.kind == "ok", result.text
