"""The scopes work and append permit one job each, on a node and on a gateway."""

import uuid
from typing import Any

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox
from jetstream import Nats
from secured import Secret
from tandem_client import Tandem
from workers import COMMANDS, start_worker

VALUES: list[object] = [None, False, 0, -1.5, "", 'é\n"😀' + "\u0301" * 200, [], {}, {"task": "a", "value": [None]}]


class User:
    """Sends requests with a new token."""

    def __init__(self, server: Node, secret: Secret, *options: str) -> None:
        self.server = server
        self.token = secret.token("new", "shop-user", *options)
        self.environment = {"TANDEM_URL": server.url, "TANDEM_CA": secret.ca, "TANDEM_TOKEN": self.token}

    def status(self, method: str, path: str, body: object = None, **options: Any) -> int:
        return int(self.server.request(method, path, json=body, auth=("", self.token), **options).status_code)

    def call(self, method: str, path: str, body: object = None) -> Any:
        response = self.server.request(method, path, json=body, auth=("", self.token))
        assert response.ok, response.text
        return response.content and response.json()

    def lease(self, queue: str) -> dict[str, list[str]]:
        [delivery] = self.call("POST", f"/consumers/{queue}/lease?wait=20s", {"max": 1})["deliveries"]
        return {"leases": [delivery["lease"]]}


@pytest.fixture(scope="module")
def push_origin(servers: Sandbox) -> str:
    return f"http://127.0.0.1:{servers.port()}"


@pytest.fixture(scope="module")
def node(servers: Sandbox, secret: Secret, push_origin: str) -> Node:
    node: Node = servers.cluster(1, "--data=job-scopes", "--secret", secret.path, f"--push-to={push_origin}")[0]
    node.use_tls(secret.ca, secret.admin)
    return node


@pytest.fixture(scope="module")
def secured_gateway(servers: Sandbox, secret: Secret) -> Node:
    nats = Nats(servers, name="job-scopes")
    gateway = nats.gateway(*nats.flags(partitions=1), f"--secret={secret.path}")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    assert isinstance(gateway, Node)
    return gateway


@pytest.fixture(params=["node", "secured_gateway"])
def server(request: pytest.FixtureRequest) -> Any:
    return request.getfixturevalue(request.param)


def draft(sender: str, recipient: str, **fields: object) -> dict[str, object]:
    return {"sender": sender, "recipient": recipient, "content": "job", **fields}


def test_work_permits_only_handling_the_jobs_of_one_queue(server: Node, secret: Secret) -> None:
    for name in "sms", "billing":
        server.call("PUT", f"/consumers/{name}", {"recipient": "parcels"})
    job = server.call("POST", "/messages", draft("scanner", "parcels")).json()["id"]
    worker = User(server, secret, "--scope=work:sms")
    assert worker.call("GET", "/consumers/sms")["recipient"] == "parcels"
    assert worker.status("PUT", "/consumers/sms", {"recipient": "parcels"}, headers={"If-None-Match": "*"}) == 412
    worker.call("POST", "/consumers/sms/release", worker.lease("sms"))
    worker.call("POST", "/consumers/sms/nack", worker.lease("sms") | {"delay": "0s"})
    held = worker.lease("sms")
    worker.call("POST", "/consumers/sms/extend", held)

    changes: list[tuple[str, str, object]] = [
        ("PATCH", "", {"paused": True}),
        ("DELETE", "", None),
        ("POST", "/cancel", {"ids": [job]}),
    ]
    for method, action, body in changes:
        assert worker.status(method, f"/consumers/sms{action}", body) == 403, (method, action)
    for method, action, body in [*changes, ("GET", "", None), ("POST", "/lease", {}), ("POST", "/ack", held)]:
        assert worker.status(method, f"/consumers/billing{action}", body) == 404, (method, action)
    assert worker.status("PUT", "/consumers/sms", {"recipient": "parcels"}) == 403
    assert worker.status("GET", "/messages?recipient=parcels") == 403
    assert worker.status("GET", f"/messages/{job}") == 404

    worker.call("POST", "/consumers/sms/ack", held)
    assert server.get("/consumers/billing").json()["unread"] == 1


def test_work_neither_purges_a_queue_nor_reads_its_history(node: Node, secret: Secret) -> None:
    old = node.call("POST", "/messages", draft("app", "log.old")).json()["id"]
    node.call("PUT", "/consumers/late", {"recipientPrefix": "log.", "after": "latest"})
    job = node.call("POST", "/messages", draft("app", "log.new")).json()["id"]
    worker = User(node, secret, "--scope", "work:late", "append:late", "--to=done")
    purge = {"through": job, "from": node.get("/consumers/late").json()["after"]}
    for action, body in [
        ("ack", {"through": job}),
        ("ack", purge | {"send": [draft("late", "done")]}),
        ("ack", purge | {"send": [draft("late", "done", deliver="1h")]}),
        ("seek", {"after": "latest"}),
        ("redrive", {}),
    ]:
        assert worker.status("POST", f"/consumers/late/{action}", body) == 403, body
    assert worker.status("GET", "/messages?consumer=late") == 404
    assert "message" not in worker.call("GET", f"/consumers/late/messages/{old}")

    worker.call("POST", "/consumers/late/nack", worker.lease("late") | {"reason": "broken", "delay": "0s"})
    found = worker.call("GET", f"/consumers/late/messages/{job}")
    assert (found["reason"], found["message"]["id"]) == ("broken", job)
    later = {"send": [draft("late", "done", deliver="1h")], "next": {"max": 1}}
    worker.call("POST", "/consumers/late/ack", worker.lease("late") | later)
    assert worker.call("GET", f"/consumers/late/messages/{job}")["outcome"] == "acked"


def test_work_looks_up_the_jobs_from_before_a_cutover(node: Node, secret: Secret) -> None:
    node.call("PUT", "/consumers/fast", {"recipients": ["push", "text"]})
    job = node.call("POST", "/messages", draft("app", "text")).json()["id"]
    changes = [
        {"method": "PUT", "path": "/consumers/slow", "body": {"recipient": "text"}},
        {"method": "PATCH", "path": "/consumers/fast", "body": {"recipient": "push"}},
    ]
    node.call("POST", "/changes", {"changes": changes})
    # The scope for the current filter must not reveal a finished job of the earlier one.
    worker = User(node, secret, "--scope", "work:fast", "read:push")
    assert worker.call("GET", f"/consumers/fast/messages/{job}")["message"]["id"] == job
    worker.call("POST", "/consumers/fast/ack", worker.lease("fast"))
    assert "message" not in worker.call("GET", f"/consumers/fast/messages/{job}")


@pytest.mark.parametrize("scope", ["work", "append", "send"])
def test_python_finds_that_a_shared_queue_exists(server: Node, secret: Secret, scope: str) -> None:
    """Workers and Django's senders create their queue when they start."""
    server.call("PUT", "/consumers/mailer", {"recipient": "mail"})
    user = User(server, secret, f"--scope={scope}:mailer", "--to=mail")
    assert not Tandem(server.url, ca=secret.ca, token=user.token).queue("mailer").create(recipient="mail")


def test_work_does_not_apply_to_a_queue_with_push(node: Node, secret: Secret, push_origin: str) -> None:
    push = {"url": push_origin, "headers": {"Authorization": "Bearer token"}}
    node.call("PUT", "/consumers/pushed", {"recipient": "pushed", "paused": True, "push": push})
    worker = User(node, secret, "--scope=work:pushed")
    assert worker.status("POST", "/consumers/pushed/lease", {}) == 403
    assert worker.status("GET", "/consumers/pushed") == 403


def test_work_stays_inside_the_prefix(server: Node, secret: Secret) -> None:
    worker = User(server, secret, "--prefix=shop-", "--scope", "work:shop-inside", "work:shop-outside")
    for name, recipient, status in ("shop-inside", "shop-jobs", 200), ("shop-outside", "bank-jobs", 404):
        server.call("PUT", f"/consumers/{name}", {"recipient": recipient})
        assert worker.status("POST", f"/consumers/{name}/lease", {}) == status
        assert worker.status("GET", f"/consumers/{name}") == status


def test_work_permits_sending_only_results(server: Node, secret: Secret) -> None:
    worker = User(server, secret, "--scope=work:thumbs", "--to=log")
    result = draft("thumbs", "thumbs.results.7", expires="1h", content={"value": "done"})
    for value in VALUES:
        assert worker.status("POST", "/messages", result | {"content": {"value": value}}) == 201, value
    changes: list[dict[str, object]] = [
        {"expires": None},
        {"expires": "2h", "deliver": "1h"},
        {"recipient": "thumbs.results.7.dead"},
        {"recipient": "thumbs"},
        {"sender": "other", "recipient": "other.results.7"},
        {"content": "done"},
        {"content": {"task": "refund", "args": [17], "value": 1}},
        {"attributes": {"kind": "refund"}},
        {"group": "a"},
        {"priority": 9},
    ]
    for change in changes:
        assert worker.status("POST", "/messages", result | change) == 403, change


def test_another_shape_of_a_result_needs_append(server: Node, secret: Secret) -> None:
    result = draft("thumbs", "thumbs.results.7", expires="1h")
    worker = User(server, secret, "--scope=work:thumbs")
    detail = server.request("POST", "/messages", json=result, auth=("", worker.token)).json()["detail"]
    assert "append:thumbs" in detail and '{"value":' in detail
    sender = User(server, secret, "--scope", "work:thumbs", "append:thumbs", "--to-prefix=thumbs.results.")
    assert sender.status("POST", "/messages", result) == 201


def test_append_permits_only_sending(node: Node, secret: Secret) -> None:
    scanner = User(node, secret, "--scope=append:scanner", "--to=scans")
    sent = scanner.call("POST", "/messages", draft("scanner", "scans"))["id"]
    scheduled = scanner.call("POST", "/messages", draft("scanner", "scans", deliver="1h"))["scheduled"]
    for refused in draft("other", "scans"), draft("scanner", "deploys"):
        assert scanner.status("POST", "/messages", refused) == 403
    # A scope that may delete another sender's messages gets past the checks of the routes.
    mixed = User(node, secret, "--scope", "append:scanner", "send:other", "--to-any")
    for user, status in (scanner, 403), (mixed, 404):
        for path in f"/messages/{sent}", f"/messages/{scheduled}", f"/scheduled/{scheduled}":
            assert user.status("DELETE", path) == status, path
        for path in "/scheduled?sender=scanner", "/messages?recipient=scans":
            assert user.status("DELETE", path) == 403, path
        assert user.status("PUT", "/recurring/scans", {"every": "1h", "message": draft("scanner", "scans")}) == 403
    node.get(f"/messages/{sent}")
    node.get(f"/scheduled/{scheduled}")


# Swift's scenario worker sends its results in the ack, which a gateway does not offer.
@pytest.mark.parametrize(
    ("server", "language"),
    [
        *(("node", language) for language in ("swift", "python", "asyncio", "processes", "javascript")),
        *(("secured_gateway", language) for language in ("python", "javascript")),
    ],
    indirect=["server"],
)
def test_a_library_works_and_returns_results(sandbox: Sandbox, server: Node, secret: Secret, language: str) -> None:
    queue = Tandem(server.url, ca=secret.ca, token=secret.admin).queue(language)
    queue.create(backoff=[0])
    jobs = [
        queue.enqueue({"name": "a", "do": ["raise", "return"], "value": "first"}, result=True),
        queue.enqueue({"name": "b", "do": ["return"], "value": "second"}, result=True),
    ]
    # Swift's scenario worker returns only texts.
    values = [] if language == "swift" else VALUES
    jobs += [queue.enqueue({"name": "c", "do": ["return"], "value": value}, result=True) for value in values]
    worker = User(server, secret, f"--scope=work:{language}")
    start_worker(sandbox, language, worker.environment, language)
    assert [job.result(TIMEOUT) for job in jobs] == ["first", "second", *values]
    assert "scope" not in (sandbox.directory / "errors").read_text()


def start_job_with_result(sandbox: Sandbox, server: Node, secret: Secret, language: str, scope: str) -> Any:
    """Runs a job under a token with this scope for its queue. Swift uses typed jobs."""
    queue = Tandem(server.url, ca=secret.ca, token=secret.admin).queue(f"{language}-{scope}")
    server.call("PUT", f"/consumers/{queue.name}", {"recipient": queue.name, "deadTo": f"{queue.name}.dead"})
    worker = User(server, secret, f"--scope={scope}:{queue.name}")
    if language != "swift":
        start_worker(sandbox, language, worker.environment, queue.name)
        return queue.enqueue({"name": "a", "do": ["return"], "value": {"number": 7}}, result=True)
    sandbox.start(COMMANDS["swift"][0], "typed", queue.name, server.url, env=worker.environment)
    arguments = {"date": "2030-01-01T00:00:00Z", "id": str(uuid.UUID(int=0)), "number": 7}
    return queue.enqueue({"task": "echo", "kwargs": arguments}, result=True)


def test_a_typed_swift_job_needs_only_work(sandbox: Sandbox, server: Node, secret: Secret) -> None:
    assert start_job_with_result(sandbox, server, secret, "swift", "work").result(TIMEOUT)["number"] == 7


@pytest.mark.parametrize("language", ["swift", "python", "javascript"])
def test_a_job_runs_once_if_its_result_lacks_a_scope(
    sandbox: Sandbox, server: Node, secret: Secret, language: str
) -> None:
    start_job_with_result(sandbox, server, secret, language, "receive")
    path = f"/messages?recipient={language}-receive.dead&wait=20s"
    [letter] = server.get(path).json()["messages"]
    assert letter["dead"]["attempts"] == 1
    assert "scope" in letter["dead"]["reason"]


def test_the_command_needs_only_work(sandbox: Sandbox, server: Node, secret: Secret) -> None:
    server.call("PUT", "/consumers/command", {"recipient": "command"})
    sender = User(server, secret, "--scope=append:command", "--to=command")
    Tandem(server.url, ca=secret.ca, token=sender.token).queue("command").enqueue("job")
    worker = User(server, secret, "--scope=work:command")
    command = [TANDEM, "work", "command", "--until-empty", "--", "tee", "job"]
    assert sandbox.attempt(*command, env=worker.environment) == (0, "")
    assert (sandbox.directory / "job").read_text() == "job"
