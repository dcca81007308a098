"""Recipes of docs/use/patterns.md on a secured node. Each token has only the options that the page names."""

import itertools
import os
import re
import threading
from collections.abc import Iterator
from pathlib import Path
from subprocess import PIPE
from typing import Any

import pytest
from harness import ROOT, TANDEM, TIMEOUT, Node, Sandbox, recipe
from secured import Secret
from tandem_client import Job, Rejected, Tandem

ANSWERS = "The first answer wins"


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory, secret: Secret) -> Iterator[Node]:
    with Sandbox(tmp_path_factory.mktemp("recipes")) as sandbox:
        [node] = sandbox.cluster(1, "--secret", secret.path)
        node.use_tls(secret.ca, secret.admin)
        yield node


def token_options(heading: str) -> str:
    section = (ROOT / "docs/use/patterns.md").read_text().split(f"# {heading}\n")[1].split("\n## ")[0]
    [options] = re.findall(r"`(--scope [^`]+)`", section)
    return str(options)


class Approval:
    """The recipe for one request."""

    def __init__(self, sandbox: Sandbox, node: Node, secret: Secret, recipient: str) -> None:
        self.sandbox, self.node, self.secret, self.recipient = sandbox, node, secret, recipient

    def run(self, index: int, token: str, *arguments: str, changes: dict[str, str] | None = None) -> tuple[int, str]:
        script = recipe(ANSWERS, {"approval.7": self.recipient} | (changes or {}), index, name="patterns")
        environment = {
            "TANDEM_URL": self.node.url,
            "TANDEM_CA": self.secret.ca,
            "TANDEM_TOKEN": token,
            "PATH": f"{Path(TANDEM).parent}:{os.environ['PATH']}",
        }
        process = self.sandbox.start("sh", "-c", script, "answer.sh", *arguments, env=environment, stdout=PIPE)
        output: str = process.communicate(timeout=TIMEOUT)[0]
        return process.returncode, output

    def token(self, name: str) -> str:
        options = token_options(ANSWERS).replace(":ann", f":{name}").replace("approval.7", self.recipient)
        return str(self.secret.token("new", name, *options.split()))

    def answer(self, name: str, text: str, changes: dict[str, str] | None = None) -> tuple[int, str]:
        return self.run(1, self.token(name), name, text, changes=changes)

    def outcome(self) -> str:
        status, output = self.run(2, self.token("ann"))
        assert status == 0 and output.count("\n") == 1, output
        return output


def test_only_a_later_answer_is_too_late(sandbox: Sandbox, secured: Node, secret: Secret) -> None:
    approval = Approval(sandbox, secured, secret, "approval.7")
    assert approval.run(0, secret.admin)[0] == 0
    # A failure without any answer: Bob's token can't send as Ann.
    assert approval.run(1, approval.token("bob"), "ann", "approved") == (1, "")
    # The answer is stored, but the command fails because it can't print the ID.
    assert approval.answer("ann", "approved", {'"$2"': '"$2" >/dev/full'}) == (1, "")
    [stored] = secured.messages("approval.7")
    assert approval.answer("ann", "approved") == (0, f"{stored['id']}\n")
    assert approval.answer("bob", "rejected") == (1, "too late\n")
    assert approval.outcome().endswith("approved\n")
    assert secured.contents("approval.7") == ["approved"]


def test_an_answer_after_the_deadline_is_too_late(sandbox: Sandbox, secured: Node, secret: Secret) -> None:
    approval = Approval(sandbox, secured, secret, "approval.8")
    assert approval.run(0, secret.admin, changes={"1h": "1ms"})[0] == 0
    assert approval.outcome().endswith("timed out\n")
    assert approval.answer("ann", "approved") == (1, "too late\n")


def load(heading: str, client: Tandem, **names: Any) -> dict[str, Any]:
    page = {"client": client, **names}
    exec(recipe(heading, {"Tandem()": "client"}, name="patterns"), page)
    return page


def test_a_log_has_one_writer_with_the_scopes_of_its_recipe(secured: Node, secret: Secret) -> None:
    heading = "One writer for a log"
    sessions = Tandem(secured.url, ca=secret.ca, token=secret.admin).queue("sessions")
    sessions.create(attempts=1)
    sessions.enqueue(7)
    token = secret.token("new", "worker", *token_options(heading).split())
    page = load(heading, Tandem(secured.url, ca=secret.ca, token=token), remaining_steps=lambda _: ["one", "two"])
    page["sessions"].work(page["run_session"], until_empty=True, stop=threading.Event())
    assert secured.contents("log.7") == ["new writer", "one", "two"]


def test_a_retry_that_computes_another_follow_up_succeeds_without_a_duplicate(node: Node) -> None:
    client = Tandem(node.url)
    urls = (f"url-{number}" for number in itertools.count(1))
    page = load("Chaining jobs", client, upload_invoice=lambda _: next(urls))

    def fail_after_the_first_run(job: Job) -> None:
        page["render"](job)
        if job.attempt == 1:
            raise ConnectionError

    invoices = client.queue("invoices")
    invoices.create(attempts=2, backoff=[])
    invoices.enqueue(17)
    invoices.work(fail_after_the_first_run, until_empty=True, stop=threading.Event())
    assert (next(urls), invoices.status()["dead"]) == ("url-3", 0)
    assert node.contents("emails") == ['{"invoice":"url-1"}']

    page["upload_invoice"] = lambda _: "x" * 2**20
    delivery = {"lease": "", "attempt": 1, "seconds": TIMEOUT, "message": next(client.messages(recipient="emails"))}
    with pytest.raises(Rejected, match="content"):
        page["render"](Job(delivery))
