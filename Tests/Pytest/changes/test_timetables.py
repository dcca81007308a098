"""`tandem recurring set` changes neither a pause nor a time zone that it does not name."""

import pytest
from harness import TANDEM, Node, Sandbox
from secured import Secret
from test_selectors import tandem

SET = ("recurring", "set", "report", "--from=cron", "--to=reports")


class Subjects:
    """A secured node with a paused recurring message of Alice, who shares its sender with Bob."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.secret = Secret(sandbox)
        [self.node] = sandbox.cluster(1, "--secret", self.secret.path)
        self.node.use_tls(self.secret.ca, self.secret.admin)
        self.tokens = {
            name: self.secret.token("new", name, "--scope=send:cron", "--to=reports") for name in ("alice", "bob")
        }
        assert self.attempt("alice", *SET, "--cron=@daily", "--time-zone=Europe/Berlin", "--paused", "old")[0] == 0

    def attempt(self, subject: str, *arguments: str) -> tuple[int, str]:
        token = self.tokens.get(subject, self.secret.admin)
        environment = {"TANDEM_URL": self.node.url, "TANDEM_CA": self.secret.ca, "TANDEM_TOKEN": token}
        return self.node.sandbox.attempt(TANDEM, *arguments, env=environment)

    def stored(self) -> tuple[str, str, str]:
        recurring = self.node.get("/recurring/report").json()
        return recurring["state"], recurring["timeZone"], recurring["message"]["content"]


@pytest.fixture
def subjects(sandbox: Sandbox) -> Subjects:
    return Subjects(sandbox)


def test_another_subject_ends_no_pause(subjects: Subjects) -> None:
    assert subjects.attempt("bob", *SET, "--cron=@hourly", "--time-zone=Europe/Berlin", "new")[0] == 0
    assert subjects.stored() == ("paused", "Europe/Berlin", "new")


def test_another_subject_must_name_the_time_zone_only_of_an_existing_timetable(subjects: Subjects) -> None:
    status, errors = subjects.attempt("bob", *SET, "--cron=@hourly", "new")
    assert status == 1 and "Add --time-zone" in errors and "Berlin" not in errors
    assert subjects.stored() == ("paused", "Europe/Berlin", "old")
    for _ in range(2):
        own = "recurring", "set", "own", "--from=cron", "--to=reports", "--cron=@hourly", "new"
        assert subjects.attempt("bob", *own)[0] == 0


def test_resume_ends_a_pause_from_before_a_revocation(subjects: Subjects) -> None:
    assert subjects.attempt("admin", "token", "revoke", "alice")[0] == 0
    assert subjects.stored()[0] == "revoked"
    assert subjects.attempt("admin", "recurring", "resume", "report")[0] == 0
    assert subjects.stored() == ("active", "Europe/Berlin", "old")


def test_a_lone_dash_reads_the_content_from_standard_input(node: Node) -> None:
    for texts, content in (["-"], "one\ntwo"), ([], "one\ntwo"), (["--", "-"], "-"), (["text"], "text"):
        assert tandem(node, *SET, "--every=1h", *texts, text="one\ntwo\n")[0] == 0
        assert node.get("/recurring/report").json()["message"]["content"] == content
    for texts, text in (["-"], "\n"), ([], ""), (["text", "-"], "ignored"):
        assert tandem(node, *SET, "--every=1h", *texts, text=text)[0] == 2
