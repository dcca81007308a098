import os
import subprocess

import pytest
from harness import ROOT, recipe
from secured import Secret

# A compiler or the generator can take minutes on a slow machine.
TOOL_TIMEOUT = 240
TOOL_ENVIRONMENT = {
    "GOCACHE": str(ROOT / ".build-test/go-cache"),
    "GOFLAGS": "-buildvcs=false",
    "GOPROXY": "off",
    "CGO_ENABLED": "0",
    # Short programs end before the optimizing compiler pays off.
    "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
}


@pytest.fixture
def tool(sandbox):
    """Runs a shell command in the sandbox, and returns its output."""

    def run(script, env=None):
        process = sandbox.start("sh", "-ec", script, env=TOOL_ENVIRONMENT | (env or {}), stdout=subprocess.PIPE)
        output = process.communicate(timeout=TOOL_TIMEOUT)[0]
        assert process.returncode == 0, output[-5000:]
        return output

    return run


@pytest.fixture
def secret(sandbox):
    return Secret(sandbox)


@pytest.fixture
def backup(secret):
    """A node of three that forwards its writes."""
    return next(node for node in secret.cluster() if node.status()["state"] != "leader")


@pytest.fixture
def java(secret, tool):
    """The command that starts Java with the manual's trust store."""
    import_certificate, start = recipe("Connect to a secured cluster", {"\\\n": ""}, name="languages").splitlines()
    assert os.path.basename(secret.ca) in import_certificate
    tool(import_certificate)
    return start.removesuffix(" Main.java follow bob")
