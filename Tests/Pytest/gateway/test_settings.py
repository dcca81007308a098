"""A queue keeps the settings that it would have in a cluster."""

from typing import Any

import pytest
from harness import ROOT, TANDEM, Sandbox, wait_until
from jetstream import Nats, Queue
from secured import Secret
from tandem_client import Rejected, Tandem
from test_cleanup import SECOND, handle, start

pytestmark = pytest.mark.ci


def test_apply_after_a_migration_keeps_the_attempts(sandbox: Sandbox) -> None:
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    setup = "queues: {jobs: {recipient: jobs, attempts: 3}, usual: {recipient: usual}}"
    apply = [TANDEM, "apply", "-f", sandbox.write("tandem.yaml", setup)]
    sandbox.run(*apply, f"--url={node.url}")
    sandbox.run(TANDEM, "migrate", f"--url={node.url}", f"--gateway={gateway.url}")
    output = sandbox.run(*apply, f"--url={gateway.url}")
    queues = gateway.get("/consumers").json()["consumers"]
    assert [(each["attempts"], each.get("deadTo")) for each in queues] == [(3, "jobs.dead"), (10, "usual.dead")]
    assert output == "No changes." and [each["maxLeased"] for each in queues] == [100_000] * 2


def test_create_needs_the_same_scopes_as_in_a_cluster(sandbox: Sandbox) -> None:
    secret, servers = Secret(sandbox), Nats(sandbox)
    gateway = servers.gateway(*servers.flags(), f"--secret={secret.path}", "--hold=20s")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    cases: list[tuple[str, list[str], dict[str, Any]]] = [
        ("own", ["--scope=receive:own"], {"remove_handled": None, "attempts": 3}),
        ("limited", ["--scope=receive", "--scope=send", "--to=limited"], {}),
        ("shop/jobs", ["--scope=receive", "--scope=send", "--prefix=shop/"], {}),
    ]
    for server in (secret.cluster()[0], gateway):
        for name, scopes, settings in cases:
            client = Tandem(server.url, ca=secret.ca, token=secret.token("new", name, *scopes))
            queue = client.queue(name)
            assert queue.create(**settings) and not queue.create(**settings)
            assert queue.status()["attempts"] == settings.get("attempts", 10)
            client.request("DELETE", Queue([server], name).path)


def test_limits_that_delete_jobs_are_refused_or_reported(sandbox: Sandbox, caplog: pytest.LogCaptureFixture) -> None:
    servers, gateway = start(sandbox)
    client = Tandem(gateway.url)
    client.send("a", "early", "skipped")
    assert client.queue("early").create(after="latest") and client.queue("early").status()["keep"]
    servers.configure(max_age=60 * SECOND)
    wait_until("the warning", lambda: "delete unhandled jobs" in str(gateway.status()["warnings"]))
    assert 'tandem_partition_deletes_jobs{stream="TANDEM_0"} 1\n' in gateway.get("/metrics").text
    assert not client.queue("early").create()
    with pytest.raises(Rejected, match="max_age"):
        client.queue("jobs").create(keep=True)
    assert client.queue("python").create() and "python can lose unhandled jobs" in caplog.text
    assert client.queue("unset").create(keep=None) and "unset can lose unhandled jobs" in caplog.text
    script = f"""import {{ Tandem }} from "{ROOT}/Sources/Client/JavaScript/src/index.js";
        const client = new Tandem("{gateway.url}");
        await client.queue("script").create();
        await client.queue("jobs").create({{ keep: true }});"""
    status, errors = sandbox.attempt("node", sandbox.write("create.mjs", script))
    assert status == 1 and "max_age" in errors and "script can lose unhandled jobs" in errors, errors
    assert client.queue("jobs").create(remove_handled=None)


@pytest.mark.parametrize("attempts", [0, 3])
def test_dead_letters_count_until_they_are_handled(sandbox: Sandbox, attempts: int) -> None:
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(), "--hold=20s")
    queue, dead = Queue([gateway], "jobs"), Queue([gateway], "jobs.dead")
    queue.create(attempts=attempts)
    for _ in queue.send("a", "b"):
        queue.post("nack", leases=[queue.lease(wait="20s")[0]["lease"]], dead=True)
    assert gateway.get("/consumers").json()["consumers"][0]["dead"] == 2
    metric = 'tandem_consumer_messages{consumer="jobs",state="dead"} 2\n'
    wait_until("the metric", lambda: metric in gateway.get("/metrics").text)
    dead.create()
    assert handle(dead, 1) == ["a"]
    wait_until("the lower count", lambda: queue.show()["dead"] == 1)
