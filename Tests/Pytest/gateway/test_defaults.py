"""What a user gets who keeps the defaults, and follows the manual."""

import re

import nats
import pytest
from harness import TANDEM, recipe, wait_until
from jetstream import Nats, Queue, documented_accounts
from secured import Secret
from test_cleanup import handle, start
from test_move import leases, migrate

pytestmark = pytest.mark.ci


def test_the_manuals_nats_requires_passwords(sandbox):
    servers = Nats(sandbox, launch=False)
    routes = {f"10.0.0.{number}:6222": f"127.0.0.1:{sandbox.port()}" for number in (1, 2, 3)}
    for (name, address), route in zip(servers.addresses.items(), routes.values(), strict=True):
        own = {"nats-1": name, "0.0.0.0:4222": address, "0.0.0.0:6222": route, "/var/lib/nats": name, "100GB": "1GB"}
        sandbox.write(f"{name}.conf", recipe("Configure NATS", own, 1, name="gateway"))
    status, errors = sandbox.attempt(servers.program, "-t", "--config", "nats-0.conf")
    assert status != 0 and "passwords.conf" in errors
    creation, file = (
        ("sh", "-ec", recipe("Configure NATS", routes, name="gateway")),
        sandbox.directory / "passwords.conf",
    )
    sandbox.run(*creation)
    passwords = file.read_text()
    assert sandbox.attempt(*creation)[0] != 0 and file.read_text() == passwords
    assert file.stat().st_mode & 0o777 == 0o600
    for name in servers.addresses:
        servers.launch(name)
    [password] = re.findall(r'GATEWAY_PASSWORD: "(.+)"', passwords)
    gateway = servers.ready_gateway(*servers.flags(f"nats://tandem:{password}@", partitions=1), "--hold=20s")
    gateway.send("hello")
    assert gateway.contents("bob") == ["hello"]
    with pytest.raises(nats.errors.Error, match="Authorization"):
        servers.reply("$JS.API.INFO", None, allow_reconnect=False)
    # A server without the password does not join.
    cluster = f'name: tandem, listen: "127.0.0.1:{sandbox.port()}", routes: ["nats://{routes["10.0.0.1:6222"]}"]'
    sandbox.write("new.conf", f'listen: "127.0.0.1:{sandbox.port()}", log_file: new.log, cluster {{ {cluster} }}')
    servers.launch("new")
    log = sandbox.directory / "new.log"
    wait_until("the refusal", lambda: log.exists() and "Authorization Violation" in log.read_text())


def test_a_user_named_like_the_dead_letters_cannot_read_them(sandbox):
    secret, servers = Secret(sandbox), Nats(sandbox)
    gateway = servers.gateway(*servers.flags(partitions=1), f"--secret={secret.path}", "--hold=20s")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    queue = Queue([gateway], "bob")
    queue.create(attempts=1)
    Queue([gateway], "bob.dead").create()
    queue.send("private")
    queue.post("nack", leases=leases(queue.lease(wait="20s")))
    [copy] = gateway.messages("bob.dead")
    requests: list[tuple[str, str, object]] = [
        ("GET", "/messages?recipient=bob.dead", None),
        ("GET", f"/messages/{copy['id']}", None),
        ("POST", "/consumers/bob.dead/lease?wait=20s", {}),
    ]
    user, handler = (
        ("", secret.user_token("bob.dead")),
        ("", secret.token("new", "worker", "--scope", "read:bob", "receive:bob.dead")),
    )
    responses = [gateway.request(method, path, json=body, auth=user) for method, path, body in requests]
    assert [each.status_code for each in responses] == [403, 404, 404]
    assert "read:bob." in responses[0].text
    assert gateway.request("PUT", "/consumers/own", json={"recipient": "bob.dead"}, auth=user).status_code == 403
    for method, path, body in requests:
        assert "private" in gateway.request(method, path, json=body, auth=handler).text


def test_a_job_with_one_attempt_is_dead_when_its_worker_dies(sandbox):
    _, gateway = start(sandbox)
    queue = Queue([gateway], "jobs")
    queue.create(attempts=1, lease="2s", deadTo=queue.dead_to)
    queue.send("once")
    assert len(queue.lease(wait="20s")) == 1

    def dead_letters():
        assert queue.lease(wait="1s") == []
        return queue.dead_letters()

    [copy] = wait_until("the dead letter", dead_letters)
    assert (copy["dead"]["attempts"], copy["dead"]["reason"]) == (1, "lease expired")


def test_a_removed_queue_continues_when_it_is_created_again(sandbox):
    _, gateway = start(sandbox, documented_accounts("max_consumers: 1"))
    queue, other = Queue([gateway], "jobs"), Queue([gateway], "other")

    def remove():
        assert queue.request("DELETE", "").status_code == 204
        assert queue.request("GET", "").status_code == queue.request("POST", "/lease", {}).status_code == 404
        assert gateway.get("/consumers").json()["consumers"] == []

    queue.create(removeHandled="1d", lease="1h")
    queue.send("handled", "open", "handled later", "unread")
    assert handle(queue, 1) == ["handled"]
    running = queue.lease(wait="20s")
    assert handle(queue, 1) == ["handled later"]
    queue.post("release", leases=leases(running))
    remove()
    queue.create(removeHandled="1d", lease="1h")
    assert sorted(handle(queue, 1) + handle(queue, 1)) == ["open", "unread"] and queue.is_empty()

    # As on a cluster, a queue without removeHandled gets every stored message.
    remove()
    queue.create()
    assert queue.show()["unread"] == 4

    # A removed queue does not count towards the limit.
    assert queue.request("PATCH", "", {"removeHandled": "1d"}).ok and handle(queue, 1)
    remove()
    other.create()


def test_a_migration_that_would_repeat_handled_jobs_requires_force(sandbox):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    first, second = Queue([node], "first"), Queue([node], "second")
    for queue in (first, second):
        queue.create(recipient="jobs", keep=True, lease="1h")
    Queue([node], "jobs").send(*map(str, range(20)))
    first.post("ack", leases=leases(first.lease(max=20)[1:]))
    output, status = migrate(sandbox, node, gateway)
    assert status == 1 and "Can't move: the record that 19 jobs are handled" in output, output
    assert gateway.contents("jobs") == []
    sandbox.run(TANDEM, "migrate", f"--url={node.url}", f"--gateway={gateway.url}", "--force")
    assert len(gateway.contents("jobs")) == 20
