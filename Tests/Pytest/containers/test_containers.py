"""Runs the image and the Compose files as docs/operate/containers.md describes."""

import functools
import json
import os
import re
import subprocess
import tomllib
from pathlib import Path

import pytest
import requests
from harness import ROOT, TANDEM, TIMEOUT, launch_chromium, recipe, wait_for_http, wait_until
from playwright.sync_api import expect, sync_playwright

SECURED = f"{ROOT}/deploy/docker/compose.yaml"
URL = "https://localhost:12345"


@pytest.fixture
def podman(sandbox, monkeypatch):
    """A podman with its own state, which needs neither systemd nor higher resource limits than the test has."""
    store = tomllib.loads(Path(os.environ["CONTAINERS_STORAGE_CONF"]).read_text())["storage"]["graphroot"]
    state = f"/run/{sandbox.directory.name}"
    storage = f"""
        [storage]
        driver = "overlay"
        graphroot = "{sandbox.directory}/storage"
        runroot = "{state}"
        [storage.options]
        additionalimagestores = ["{store}"]
        [storage.options.overlay]
        skip_mount_home = "true"
    """
    settings = f"""
        [containers]
        default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
        log_driver = "k8s-file"
        [engine]
        runtime = "runc"
        cgroup_manager = "cgroupfs"
        events_logger = "file"
        lock_type = "file"
        tmp_dir = "{state}/libpod"
        [network]
        network_backend = "netavark"
        network_config_dir = "{state}/definitions"
    """
    monkeypatch.setenv("CONTAINERS_STORAGE_CONF", str(sandbox.write("storage.conf", storage)))
    monkeypatch.setenv("CONTAINERS_CONF", str(sandbox.write("containers.conf", settings)))
    run = functools.partial(sandbox.run, "podman", "--remote=false")
    yield run
    # The newest first, because a container can use the network of an older one.
    for container in reversed(run("ps", "--all", "--quiet", "--sort=created").split()):
        print(run("logs", container))
        run("rm", "--force", "--time=0", container)


@pytest.fixture
def compose(podman, sandbox, monkeypatch):
    socket = Path(f"/run/{sandbox.directory.name}.sock")
    sandbox.start("podman", "system", "service", "--time=0", f"unix://{socket}")
    wait_until("podman's API", socket.exists)
    monkeypatch.setenv("DOCKER_HOST", f"unix://{socket}")
    return functools.partial(sandbox.run, "docker-compose")


@pytest.fixture
def up(compose, podman, sandbox, monkeypatch):
    """Starts the services of a Compose file, which later commands also use."""

    def start(file, **environment):
        monkeypatch.setenv("COMPOSE_FILE", file)
        process = sandbox.start("docker-compose", "up", "--wait", env=environment, stdin=subprocess.DEVNULL)

        def has_finished():
            # Without systemd, podman does not schedule health checks.
            for name in podman("ps", "--quiet", "--filter=health=starting").split():
                sandbox.start("podman", "healthcheck", "run", name).wait(TIMEOUT)
            return process.poll() is not None

        wait_until("healthy containers", has_finished)
        assert process.returncode == 0

    return start


def test_a_single_node_keeps_its_messages_in_the_volume(podman, sandbox):
    def start():
        options = "--detach --pull=never --name=tandem --publish=127.0.0.1:12345:12345 --volume=tandem:/var/lib/tandem"
        podman("run", *options.split(), "localhost/tandem", "serve", "--insecure", "--advertise=localhost:12345")
        wait_for_http("http://localhost:12345/readyz")

    start()
    assert podman("inspect", "--format={{.Config.User}}", "tandem") == "10001:10001"
    assert "swift" in podman("exec", "tandem", "ls", "/usr/share/doc/tandem/licenses").split()
    sandbox.run(TANDEM, "send", "--from=alice", "--to=bob", "hello")
    podman("stop", "--time=30", "tandem")
    assert podman("wait", "tandem") == "0"
    podman("rm", "tandem")
    start()
    assert json.loads(podman("exec", "tandem", "tandem", "receive", "--json"))["content"] == "hello"


def test_the_readme_and_the_console_work_with_the_trial_cluster(compose, up, sandbox):
    def shell(script):
        preamble = 'shopt -s expand_aliases\ndocker() { "docker-$@" </dev/null; }\n'
        return sandbox.run("bash", "-eo", "pipefail", "-c", preamble + script)

    start = recipe("Try Tandem", {"$PWD": str(ROOT)}, name="containers")
    up(re.findall("export COMPOSE_FILE=(.+)", start)[0], TANDEM_CORS_ORIGIN="http://localhost:3000")
    headers = shell("curl --head -H 'Origin: http://localhost:3000' localhost:12347/livez")
    assert "Access-Control-Allow-Origin: http://localhost:3000" in headers
    alias = recipe("Try Tandem", {}, 1, name="containers")
    readme = (ROOT / "README.md").read_text().replace("kill -9 $(cat data/a.pid)", "docker compose kill a")
    steps = re.findall(r"(?m)^\$ ((?:.*\\\n)*.+)", readme)
    failover = steps.index("docker compose kill a")

    # The README's link has this name, which the tests' browser does not resolve.
    assert 'data-member="localhost:12346"' in shell("curl --fail --location -H 'Accept: text/html' localhost:12346")
    with sync_playwright() as playwright, launch_chromium(playwright, "chromium") as browser:
        page = browser.new_page()
        page.goto("http://127.0.0.1:12346")
        expect(page.get_by_text("in sync")).to_have_count(2, timeout=TIMEOUT * 1000)
        # Behind a proxy, the console can't tell which node served it.
        expect(page.get_by_text("This node")).to_have_count(1, timeout=TIMEOUT * 1000)
        before = shell("\n".join(steps[:failover]))
        assert re.search('(?s)201 Created.*"messages":.*"hello".*a is the primary; 3 of 3 copies', before), before
        after = shell("\n".join([alias, *steps[failover:]]))
        assert re.search('(?s)"hello".*"warning".*copies=2.*resize photo 17', after), after
        expect(page.get_by_label("Problems")).to_contain_text("unreachable", timeout=TIMEOUT * 1000)

    compose("start", "a")
    wait_for_http("http://localhost:12345/readyz")
    assert "still here" in shell("curl --fail --retry 5 'localhost:12345/messages?recipient=carol'")


def test_the_compose_cluster_is_secured_and_survives_a_kill_and_a_restart(compose, up, sandbox):
    up(SECURED)
    compose("exec", "-T", "a", "tandem", "send", "--from=alice", "--to=bob", "inside")
    ca = sandbox.write("ca.pem", compose("exec", "-T", "a", "cat", "/etc/tandem/tandem.secret.ca.pem"))
    token = sandbox.write("admin.token", compose("exec", "-T", "a", "cat", "/etc/tandem/admin.token"))
    assert compose("exec", "-T", "a", "tandem", "token", "new", "bob", "--scope=receive:bob").count(".") == 2
    assert requests.get(f"{URL}/messages", verify=str(ca), timeout=TIMEOUT).status_code == 401

    def client(*arguments):
        return sandbox.run(TANDEM, *arguments, f"--ca={ca}", f"--token-file={token}", "--timeout=50s")

    client("transfer", "c", f"--url={URL}")
    client("send", "--from=alice", "--to=bob", "forwarded", f"--url={URL}")
    compose("kill", "c")
    client("send", "--from=alice", "--to=bob", "failover", f"--url={URL}")
    compose("down")
    up(SECURED)
    for port in (12345, 12346, 12347):
        lines = client("receive", "--json", f"--url=https://localhost:{port}").splitlines()
        assert [json.loads(line)["content"] for line in lines] == ["inside", "forwarded", "failover"]


def test_any_user_can_create_a_secret_with_the_image(podman, sandbox):
    directory = sandbox.directory / "out"
    directory.mkdir()
    os.chown(directory, 1000, 1000)
    options = ["--rm", "--pull=never", "--user=1000", f"--volume={directory}:/out"]
    token = podman("run", *options, "localhost/tandem", "secret", "new", "/out/tandem.secret")
    assert token.count(".") == 2
    assert (directory / "tandem.secret").stat().st_uid == 1000


def test_the_image_runs_a_gateway(podman):
    image = ["--pull=never", "localhost/tandem"]
    if "tandem-gateway" not in podman("run", "--rm", "--entrypoint=ls", *image, "/usr/bin").split():
        pytest.skip("the image was built from a program without tandem-gateway beside it")
    options = ["--detach", "--publish=127.0.0.1:12345:12345", "--entrypoint=tandem-gateway"]
    podman("run", *options, *image, "--insecure", "--nats=127.0.0.1:4222", "--partitions=1", "--server-size=1GiB")
    wait_for_http("http://localhost:12345/livez")
    assert requests.get("http://localhost:12345/status", timeout=TIMEOUT).json()["connected"] is False
