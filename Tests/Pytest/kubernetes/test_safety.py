"""No rollback changes the secret, and the loss of all volumes starts no empty cluster."""

import base64
import io
import subprocess
import tarfile

import pytest
from control_plane import CORE, NAMESPACE
from harness import ROOT, Sandbox, recipe
from test_chart import (
    CHART,
    IMAGE,
    VOTERS,
    Release,
    back_up,
    error_of,
    replace_all_volumes,
    restore,
    wait_for_waiting_pods,
)

# The last chart that stored the secret in its revisions.
OLD_CHART = "337328fc"


def stored_secret(release: Release) -> bytes:
    return base64.b64decode(release.api.call("GET", f"{CORE}/secrets/tandem")["data"]["tandem.secret"])


def test_an_upgrade_keeps_the_secret_and_no_rollback_undoes_its_rotation(sandbox: Sandbox) -> None:
    release = Release(sandbox)
    api, helm = release.api, ["helm", release.api.option]
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", OLD_CHART, "deploy/helm"])
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(sandbox.directory, filter="data")
    sandbox.run(*helm, "install", "tandem", "deploy/helm", IMAGE, f"--set-file=secret.contents={release.secret.path}")

    values = "--set=secret.contents=,secret.existing=tandem"
    assert "annotate secret tandem helm.sh/resource-policy=keep" in error_of(sandbox, *release.upgrade, values)
    api.kubectl("annotate", "secret", "tandem", "helm.sh/resource-policy=keep")
    assert "secret.contents=," in error_of(sandbox, *release.upgrade)
    sandbox.run(*release.upgrade, values)
    api.kubectl("delete", "secret", "--selector=owner=helm,name=tandem,status!=deployed")
    leaked = release.secret.path.read_bytes()
    assert stored_secret(release) == leaked
    assert "has no 1 version" in error_of(sandbox, *helm, "rollback", "tandem", "1")

    for rotation in ("add", "switch", "drop"):
        release.secret.run(rotation)
    command = recipe("Upgrade", {}, 1, "kubernetes")
    sandbox.run("env", f"KUBECONFIG={sandbox.directory}/kubeconfig", "bash", "-ec", command)
    for step in (release.upgrade, [*helm, "rollback", "tandem", "2"], release.upgrade, [*helm, "uninstall", "tandem"]):
        assert "secret.existing=tandem" in error_of(sandbox, *release.upgrade, "--set=secret.existing=other")
        sandbox.run(*step)
        assert stored_secret(release) == release.secret.path.read_bytes() != leaked


@pytest.mark.timeout(900)
@pytest.mark.parametrize("way", ["install", "repaired install", "template"])
def test_pods_wait_after_the_loss_of_all_volumes(sandbox: Sandbox, way: str) -> None:
    release = Release(sandbox)
    api, helm = release.api, ["helm", release.api.option]
    release.create_secret()
    for index in range(3):
        api.add_volume(f"volume-{index}")
        api.add_machine(f"machine-{index}")
    template = ["helm", "template", "tandem", CHART, f"--namespace={NAMESPACE}", *release.values]
    manifest = sandbox.run(*template)
    apply = ["kubectl", api.option, "apply", f"--filename={sandbox.write('manifest.yaml', manifest)}"]
    install = [*helm, "install", "tandem", CHART, *release.values]
    if way == "repaired install":
        error_of(sandbox, *install, "--set=nodeSelector.missing=label", "--wait", "--timeout=1s")
        sandbox.run(*helm, "upgrade", "tandem", CHART, *release.values, "--set=updateStrategy=OnDelete")
        api.kubectl("delete", "--wait=false", "pods", "--all")
    else:
        sandbox.run(*(apply if way == "template" else install))
    release.runner.run_until("the cluster", lambda: release.has_members(VOTERS))
    release.write_until("the record of the cluster", release.is_recorded)
    if way == "template":
        empty = sandbox.write("bootstrap.yaml", sandbox.run(*template, "--show-only=templates/bootstrap.yaml"))
        api.kubectl("replace", f"--filename={empty}")
        release.write_until("a new record of the cluster", release.is_recorded)
    back_up(release)

    replace_all_volumes(release, "new")
    wait_for_waiting_pods(release)
    for command in [apply] if way == "template" else [release.upgrade, [*helm, "rollback", "tandem"]]:
        sandbox.run(*command)
        assert release.is_recorded()
    restore(release)
    release.verify()
