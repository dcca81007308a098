"""Checks deploy/monitoring with a Prometheus that scrapes a secured cluster as docs/operate/monitoring.md describes."""

import json
import re
import subprocess
from pathlib import Path

import yaml
from harness import ROOT, TANDEM, TIMEOUT, Sandbox, kill, wait_until
from prometheus import ALERTS, DASHBOARD, LEGEND_LABEL, Prometheus
from secured import Secret

RULES = [rule for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]]


def create_dead_letter(node):
    node.request("PUT", "/consumers/jobs", json={"keep": True}).raise_for_status()
    node.send("poison")
    [delivery] = node.request("POST", "/consumers/jobs/lease?wait=20s", json={}).json()["deliveries"]
    node.request("POST", "/consumers/jobs/nack", json={"leases": [delivery["lease"]], "dead": True}).raise_for_status()


def test_every_alert_has_a_test_and_a_remedy():
    names = [rule["alert"] for rule in RULES]
    tests = yaml.safe_load((ROOT / "Tests/Pytest/monitoring/alerts-test.yaml").read_text())["tests"]
    assert set(names) <= {test["name"] for test in tests}
    assert re.findall(r"(?m)^### (.+)", (ROOT / "docs/operate/alerts.md").read_text()) == names
    for rule in RULES:
        assert rule["annotations"]["runbook_url"] == f"docs/operate/alerts.md#{rule['alert'].lower()}"


def test_queries_return_data_and_an_outage_raises_alerts(sandbox, report):
    secret = Secret(sandbox)
    nodes = secret.cluster("--hold=200ms")
    prometheus = Prometheus(sandbox, secret, nodes)
    wait_until("the first scrapes", lambda: len(prometheus.series("up == 1")) == len(nodes))
    create_dead_letter(nodes[0])
    nodes[0].call("PUT", "/consumers/moving", {"recipient": "moving", "keep": True, "deadTo": "failed"})
    nodes[0].call("POST", "/messages", {"sender": "alice", "recipient": "moving", "content": "job"})
    nodes[0].call("PUT", "/hooks/github", {"recipient": "deploys", "provider": "github", "secrets": ["s" * 32]})
    assert nodes[0].request("POST", "/hooks/github", data="unsigned").status_code == 401
    wait_until("the alert for the dead letter", lambda: "TandemDeadLetters" in prometheus.alerts())

    def wait_for_data(query):
        return wait_until(query, lambda: prometheus.series(query) or nodes[0].send("hello"))

    targets = [target for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]
    for target in targets:
        for labels in wait_for_data(target["expr"]):
            assert set(LEGEND_LABEL.findall(target.get("legendFormat", ""))) <= set(labels), target
    [(metric, label)] = re.findall(r"label_values\((\w+), (\w+)\)", json.dumps(DASHBOARD["templating"]))
    assert prometheus.get(f"label/{label}/values", {"match[]": metric}) == ["tandem"]

    outage = {"TandemNoPrimary", "TandemNodeDown", "TandemNodeNotReady", "TandemProblem", "TandemRequestErrors"}
    wait_until("no alerts", lambda: not outage & prometheus.alerts())
    # promtool's invented series cannot reveal a rule that names a metric which nodes do not export.
    # The gateway suite checks the metrics of partitions.
    for rule in RULES:
        for metric in re.findall(r"(?:tandem|process)_(?!partition_)\w+", rule["expr"]):
            wait_for_data(metric)

    for node in nodes[1:]:
        kill(node.process)

    def has_outage_alerts():
        nodes[0].request("GET", "/messages")
        return outage <= prometheus.alerts()

    wait_until("the alerts of a lost majority", has_outage_alerts)
    assert [rule["health"] for rule in prometheus.get("rules")["groups"][0]["rules"]] == ["ok"] * len(RULES)
    report(f"{len(targets)} dashboard queries returned data, and {len(RULES)} rules were evaluated")


def test_a_rejected_token_is_not_reported_as_failing_writes(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    nodes = secret.cluster()
    prometheus = Prometheus(sandbox, secret, nodes)
    wait_until("the first scrapes", lambda: len(prometheus.series("up == 1")) == len(nodes))
    sandbox.write("prometheus.token", "wrong")
    wait_until("the alert", lambda: prometheus.alerts() == {"TandemScrapeFailing", "TandemNodeDown"})


def write_quick_stall_rule(sandbox: Sandbox) -> Path:
    """The shipped rule, with seconds in place of its minutes. promtool tests the real durations."""
    [rule] = [rule for rule in RULES if rule["alert"] == "TandemQueueStalled"]
    assert rule["expr"].count("> 300") == 1
    quick = rule | {"expr": rule["expr"].replace("> 300", "> 8"), "for": "2s"}
    return sandbox.write("quick.yaml", yaml.safe_dump({"groups": [{"name": "tandem", "rules": [quick]}]}))


def test_stopping_all_workers_of_a_default_queue_fires_an_alert(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    nodes = secret.cluster()
    prometheus = Prometheus(sandbox, secret, nodes, write_quick_stall_rule(sandbox))
    for name in ("jobs", "idle"):
        nodes[0].request("PUT", f"/consumers/{name}", json={"recipient": name, "keep": True}).raise_for_status()

    def send_job() -> None:
        nodes[0].request("POST", "/messages?sender=shop&recipient=jobs", data="job").raise_for_status()

    def is_drained() -> bool:
        queue = nodes[0].request("GET", "/consumers/jobs").json()
        return bool(queue["after"] > 0 and queue["backlog"] + queue["leased"] == 0)

    def start_worker() -> subprocess.Popen[str]:
        urls = ",".join(node.url for node in nodes)
        environment = {"TANDEM_URL": urls, "TANDEM_CA": secret.ca, "TANDEM_TOKEN": secret.admin}
        return sandbox.start(TANDEM, "work", "jobs", "--", "true", env=environment)

    workers = [start_worker(), start_worker()]
    send_job()
    wait_until("the workers to handle a job", is_drained)
    wait_until("the series", lambda: prometheus.series('tandem_consumer_backlog_messages{consumer="jobs"}'))
    wait_until("no alert", lambda: not prometheus.alerts())

    for worker in workers:
        worker.terminate()
        worker.wait(TIMEOUT)
    send_job()
    wait_until("the alert", lambda: prometheus.firing("TandemQueueStalled") == {"jobs"})

    [primary] = [node for node in nodes if node.status()["role"] == "primary"]
    kill(primary.process)
    on_new_primary = 'tandem_consumer_backlog_messages{consumer="jobs"} == 1 and on (instance) tandem_primary == 1'
    wait_until(
        "the backlog on the new primary",
        lambda: {labels["instance"] for labels in prometheus.series(on_new_primary)} - {primary.address},
    )
    wait_until("the alert after the failover", lambda: prometheus.firing("TandemQueueStalled") == {"jobs"})

    start_worker()
    wait_until("the alert to end", lambda: not prometheus.alerts())
