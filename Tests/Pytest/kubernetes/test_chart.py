"""Installs the Helm chart, and follows the procedures of docs/operate/kubernetes.md."""

import json
import os
import re
import shlex
import subprocess

import pytest
import requests
import yaml
from control_plane import CORE, NAMESPACE, ControlPlane
from harness import ROOT, TANDEM, TIMEOUT, kill, recipe, wait_until
from jetstream import GATEWAY, Nats
from pod_runner import PodRunner
from secured import Secret

CHART = ROOT / "deploy/helm"
IMAGE = "--set=image.repository=localhost/tandem"
TEMPLATE = ["helm", "template", "tandem", CHART, IMAGE, "--set=secret.existing=own"]
VOTERS = {f"tandem-{index}": "voter" for index in range(3)}
WITH_REPLICA = VOTERS | {"tandem-read-0": "learner"}


def error_of(sandbox, *command):
    process = sandbox.start(*command, stderr=subprocess.PIPE)
    error = process.communicate(timeout=TIMEOUT)[1]
    assert process.returncode != 0
    return error


@pytest.mark.parametrize(
    "value, remedy",
    [
        ("image.repository=", "Set image.repository"),
        ("secret.existing=", "tandem secret new"),
        ("secret.contents=text", "kubectl create secret"),
        ("voters=2", "1, 3, 5, 7"),
        ("readReplicas=-1", "minimum"),
        ("replicas=5", "'replicas' not allowed"),
        ("gateway.nats={nats://nats}", "gateway.partitions"),
        ("gateway.nats={nats://nats},gateway.partitions=4", "TANDEM_SERVER_SIZE"),
        ("providers.staff.issuer=https://login.test", "Set audiences"),
        ("audiences={a\\,b}", "Remove the comma"),
        ("env.TANDEM_VOTER=a", "Remove env.TANDEM_VOTER"),
    ],
)
def test_invalid_values_are_rejected(sandbox, value, remedy):
    assert remedy in error_of(sandbox, *TEMPLATE, f"--set={value}")


def test_values_reach_the_pods(sandbox):
    values = sandbox.write("values.yaml", "{voters: 5, spread: preferred, env: {TANDEM_RETAIN_MESSAGES: 10000000}}")
    documents = yaml.safe_load_all(sandbox.run(*TEMPLATE, f"--values={values}"))
    objects = {(item["kind"], item["metadata"]["name"]): item for item in documents if item}
    pod = objects["StatefulSet", "tandem"]["spec"]["template"]["spec"]
    [container] = pod["containers"]
    assert container["image"] == f"localhost/tandem:{sandbox.run(TANDEM, '--version')}"
    assert {"name": "TANDEM_RETAIN_MESSAGES", "value": "10000000"} in container["env"]
    assert len(container["command"][-1].split(",")) == 5
    assert list(pod["affinity"]["podAntiAffinity"]) == ["preferredDuringSchedulingIgnoredDuringExecution"]
    assert pod["volumes"][0]["secret"]["secretName"] == "own" and "Secret" not in {kind for kind, _ in objects}


def test_providers_become_options(sandbox):
    staff = {"issuer": "https://a.test", "grants": ["post:u/{sub} to:a"], "grantsIf": {"groups=ops": "admin"}}
    pods = {"issuer": "https://b.test", "keys": "/keys.json", "grants": ["status"]}
    values = sandbox.write("values.yaml", json.dumps({"providers": {"staff": staff, "pods": pods}, "audiences": ["t"]}))
    documents = yaml.safe_load_all(sandbox.run(*TEMPLATE, f"--values={values}"))
    voters, read_replicas = [item for item in documents if item and item["kind"] == "StatefulSet"]
    for workload in (voters, read_replicas):
        [container] = workload["spec"]["template"]["spec"]["containers"]
        env = {item["name"]: item.get("value") for item in container["env"]}
        assert env["TANDEM_ISSUER"] == "pods=https://b.test,staff=https://a.test"
        assert env["TANDEM_GRANT"] == "pods=status,staff=post:u/{sub} to:a,staff:groups=ops=admin"
        assert env["TANDEM_ISSUER_KEYS"] == "pods=/keys.json" and "TANDEM_ISSUER_CA" not in env
        assert env["TANDEM_AUDIENCE"] == "t"


class Release:
    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.secret = Secret(sandbox)
        self.api = ControlPlane(sandbox)
        self.runner = PodRunner(self.api)
        self.upgrade = ["helm", self.api.option, "upgrade", "tandem", CHART, "--reset-then-reuse-values"]
        self.values = [IMAGE, "--set=secret.existing=tandem", "--set=env.TANDEM_ELECTION_TIMEOUT=1s"]
        self.sent = []

    def create_secret(self) -> None:
        self.api.kubectl("create", "secret", "generic", "tandem", f"--from-file={self.secret.path}")

    def is_recorded(self) -> bool:
        return "data" in self.api.call("GET", f"{CORE}/configmaps/tandem-cluster")

    def client(self, *arguments, host="tandem"):
        url = f"--url=https://{host}.{NAMESPACE}.svc:12345"
        return self.sandbox.run(TANDEM, *arguments, url, f"--secret={self.secret.path}")

    def status(self):
        return self.api.call("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/tandem")["status"]

    def write_until(self, description, condition):
        """The runner starts no pod during a write, so a lost majority fails the write."""

        def step():
            self.sent.append(int(self.client("send", "--from=alice", "--to=bob", description)))
            return condition()

        self.runner.run_until(description, step)

    def has_members(self, expected):
        ready = {name for name, pod in self.runner.pods.items() if pod.is_ready}
        if ready != set(expected) or self.status().get("readyReplicas") != len(VOTERS):
            return False
        return dict(line.split()[:2] for line in self.client("member", "list").splitlines()) == expected

    def verify(self, *services):
        for host in [*(f"{name}.tandem-peers" for name in self.runner.pods), *services]:
            self.runner.run_until(f"all messages on {host}", lambda host=host: self.stored_ids(host) == self.sent)

    def stored_ids(self, host):
        url = f"https://{host}.{NAMESPACE}.svc:12345/messages?consistency=stale&limit=1000"
        response = requests.get(url, auth=("", self.secret.admin), verify=self.secret.ca, timeout=TIMEOUT)
        assert response.ok, response.text
        return [message["id"] for message in response.json()["messages"]]

    def can_evict(self, name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        response = self.api.request("POST", f"{CORE}/pods/{name}/eviction?dryRun=All", eviction)
        assert response.status_code in (201, 429), response.text
        return response.ok


def install(release):
    api = release.api
    for index in range(3):
        api.add_volume(f"volume-{index}")
    release.create_secret()
    api.add_machine("first")
    api.add_machine("second")
    release.sandbox.run("helm", "lint", "--strict", CHART, *release.values)
    release.sandbox.run("helm", api.option, "install", "tandem", CHART, *release.values)
    reason = "2 node(s) didn't match pod anti-affinity rules"
    release.runner.run_until("a voter without a machine", lambda: reason in json.dumps(api.items(f"{CORE}/pods")))
    api.add_machine("third")
    release.runner.run_until("the cluster", lambda: release.has_members(VOTERS))
    release.write_until("an allowed eviction", lambda: release.can_evict("tandem-2"))
    assert "Set voters=3" in error_of(release.sandbox, *release.upgrade, "--set=voters=5")
    gateways = "--set=gateway.nats={nats://nats},gateway.partitions=4,env.TANDEM_SERVER_SIZE=1GiB"
    assert "as another release" in error_of(release.sandbox, *release.upgrade, gateways)


def lose_the_primary_and_its_volume(release):
    pods = release.runner.pods
    release.client("transfer", "tandem-0")
    kill(pods.pop("tandem-0").process)
    survivors = dict(pods)
    release.api.kubectl("delete", "--wait=false", "pvc/data-tandem-0", "pod/tandem-0")
    release.write_until("a refused eviction", lambda: not release.can_evict("tandem-2"))
    release.write_until("two ready voters", lambda: release.status().get("readyReplicas") == 2)
    assert "Only 2 of 3 voters" in error_of(release.sandbox, *release.upgrade, "--set=image.tag=next")
    release.sandbox.run(*release.upgrade, "--set=updateStrategy=OnDelete")
    release.api.add_volume("replacement")
    release.write_until("the replaced voter", lambda: release.has_members(VOTERS))
    assert survivors.items() < pods.items(), "a healthy pod was restarted"
    assert (release.sandbox.directory / "replacement/data").is_dir()


def roll_out(release):
    pods, before = release.runner.pods, dict(release.runner.pods)
    release.sandbox.run(*release.upgrade, "--set=updateStrategy=RollingUpdate,image.tag=next")
    for name in reversed(VOTERS):
        release.write_until(f"a new {name}", lambda name=name: pods.get(name) not in (None, before[name]))
    release.write_until("the rollout", lambda: release.has_members(VOTERS))


def add_and_remove_a_read_replica(release):
    voters = dict(release.runner.pods)
    release.api.add_volume("replica")
    release.sandbox.run(*release.upgrade, "--set=readReplicas=1")
    release.write_until("the read replica", lambda: release.has_members(WITH_REPLICA))
    release.verify("tandem-read")
    release.sandbox.run(*release.upgrade, "--set=readReplicas=0")
    release.write_until("the deleted volume", lambda: len(release.api.items(f"{CORE}/persistentvolumeclaims")) == 3)
    release.client("member", "remove", "tandem-read-0")
    release.write_until("the removal", lambda: release.has_members(VOTERS))
    assert release.runner.pods == voters, "a voter was restarted"


def restart_all_pods(release):
    release.api.kubectl("delete", "--wait=false", "pods", "--all")
    release.runner.run_until("the restarted cluster", lambda: release.has_members(VOTERS))


def follow(release, commands):
    """Runs commands of the manual, while the runner starts and stops the pods."""
    for line in commands:
        _, verb, *arguments = shlex.split(line)
        if verb == "exec":
            release.runner.pods[arguments[0]].execute(*arguments[2:])
            continue
        process = release.sandbox.start("kubectl", release.api.option, verb, *arguments)
        release.runner.run_until(line, lambda process=process: process.poll() is not None)
        assert process.returncode == 0, line


def disaster_commands(index, number=1):
    """A code block of the manual, with another pod in place of tandem-1."""
    replacements = {} if number == 1 else {"tandem-1": f"tandem-{number}", "rescue-1": f"rescue-{number}"}
    return recipe("Recover from a disaster", replacements, index, "kubernetes").replace("\\\n", "").splitlines()


def move_a_directory_aside(release):
    follow(release, disaster_commands(1))
    release.runner.run_until("the replaced voter", lambda: release.has_members(VOTERS))
    assert len(list(release.sandbox.directory.glob("*/data.old"))) == 1


def salvage_and_promote_a_voter(release):
    runner = release.runner
    # The salvage discards this message, which is not in `sent`.
    release.client("send", "--from=alice", "--to=bob", "unreadable")
    release.write_until("a later message", lambda: True)
    runner.run_until("its copy", lambda: release.sent[-1] in release.stored_ids("tandem-0.tandem-peers"))
    moves = []
    for number in range(3):
        copy, wait, move, _ = disaster_commands(1, number)
        follow(release, [copy, wait])
        moves.append(move)
    *stop, salvage = disaster_commands(2)
    follow(release, stop)
    for segment in runner.pods["rescue-0"].volume("data").glob("data/log/*.log"):
        segment.write_bytes(segment.read_bytes().replace(b"unreadable", b"UNREADABLE"))
    restart = ["kubectl delete pod rescue-0 rescue-1 rescue-2", "kubectl scale statefulset tandem --replicas=3"]
    follow(release, [salvage, *moves[1:], *restart])
    runner.run_until("the pods", lambda: len(runner.pods) == 3 and runner.pods["tandem-0"].passes("livenessProbe"))

    question = ["tandem", "doctor", "--lost=tandem-1", "--lost=tandem-2", "--json"]

    def promotion():
        process = release.sandbox.start(*runner.pods["tandem-0"].launcher, *question, stdout=subprocess.PIPE)
        step = json.loads(process.communicate(timeout=TIMEOUT)[0])
        return step["commands"][:-1] if step["action"] == "promote" else None

    for command in wait_until("the doctor's step", promotion):
        runner.pods["tandem-0"].execute(*command)
    runner.run_until("a ready primary", lambda: f" tandem.{NAMESPACE}.svc" in runner.hosts.read_text())
    runner.run_until("the rebuilt cluster", lambda: release.has_members(VOTERS))


def replace_all_volumes(release: Release, prefix: str) -> None:
    api, runner = release.api, release.runner
    claims = f"{CORE}/persistentvolumeclaims"
    old_pods, old_claims = (
        list(runner.pods.values()),
        {claim["metadata"]["uid"] for claim in api.items(claims).values()},
    )
    api.kubectl("delete", "--wait=false", "pvc,pods", "--all")

    def are_gone() -> bool:
        has_claim = any(claim["metadata"]["uid"] in old_claims for claim in api.items(claims).values())
        return not has_claim and not any(pod in old_pods for pod in runner.pods.values())

    runner.run_until("the removal", are_gone)
    for index in range(3):
        api.add_volume(f"{prefix}-{index}")


def wait_for_waiting_pods(release: Release) -> None:
    pods = release.runner.pods
    release.runner.run_until(
        "the waiting pods", lambda: sum("Back up and restore" in pod.log.read_text() for pod in pods.values()) == 3
    )
    assert not any((pod.volume("data") / "data").exists() for pod in pods.values())


def back_up(release: Release) -> None:
    with (release.sandbox.directory / "tandem.backup").open("wb") as file:
        release.runner.pods["tandem-0"].execute("tandem", "backup", "-", stdout=file)


def restore(release: Release) -> None:
    wait_for_waiting_pods(release)
    [script] = re.findall(r"'(.*tandem restore.*)'", (ROOT / "docs/operate/kubernetes.md").read_text())
    with (release.sandbox.directory / "tandem.backup").open("rb") as file:
        release.runner.pods["tandem-0"].execute("sh", "-c", script, stdin=file)
    release.runner.run_until("the restored cluster", lambda: release.has_members(VOTERS))


def restore_into_a_new_installation(release):
    back_up(release)
    release.sandbox.run("helm", release.api.option, "uninstall", "tandem")
    replace_all_volumes(release, "restored")
    release.sandbox.run(
        "helm", release.api.option, "install", "tandem", CHART, *release.values, "--set=bootstrap=false"
    )
    restore(release)
    restart_all_pods(release)


@pytest.mark.timeout(900)
def test_a_release_keeps_every_message(sandbox, report):
    release = Release(sandbox)
    for step in [
        install,
        lose_the_primary_and_its_volume,
        roll_out,
        add_and_remove_a_read_replica,
        restart_all_pods,
        move_a_directory_aside,
        salvage_and_promote_a_voter,
        restore_into_a_new_installation,
    ]:
        step(release)
        release.verify()
        report(f"{step.__name__}: every pod has all {len(release.sent)} messages")


@pytest.mark.skipif(not os.path.exists(GATEWAY), reason="there is no tandem-gateway beside the tested program")
def test_gateways_use_an_existing_nats(sandbox):
    release = Release(sandbox)
    login = 'authorization { user: tandem, password: "opensesame" }'
    pods, servers = release.runner.pods, Nats(sandbox, host="192.0.2.1", settings=login)
    urls = ",".join(f"nats://tandem:opensesame@{address}" for address in servers.addresses.values())
    options = "gateway.partitions=4,env.TANDEM_HOLD=20s,env.TANDEM_SERVER_SIZE=1GiB"
    values = [*release.values[:2], f"--set=gateway.nats={{{urls}}},{options}"]
    release.api.add_machine("first")
    release.create_secret()
    sandbox.run("helm", "lint", "--strict", CHART, *values)
    sandbox.run("helm", release.api.option, "install", "tandem", CHART, *values)
    assert "opensesame" not in sandbox.run("helm", release.api.option, "get", "manifest", "tandem")

    def are_ready():
        return [pod.is_ready for pod in pods.values()] == [True, True]

    release.runner.run_until("two gateways", are_ready)
    release.write_until("an allowed eviction", lambda: release.can_evict(next(iter(pods))))
    before = set(pods)
    sandbox.run(*release.upgrade, "--set=image.tag=next")
    release.write_until("the rollout", lambda: are_ready() and not before & set(pods))
    received = release.client("receive", "--to=bob", "--json").splitlines()
    assert [json.loads(line)["id"] for line in received] == release.sent
    assert not release.api.items(f"{CORE}/persistentvolumeclaims")
    assert "has gateways" in error_of(sandbox, *release.upgrade, "--set-json=gateway.nats=[],gateway.partitions=0")
