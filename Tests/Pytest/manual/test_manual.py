"""Follows the README and the tutorial, and runs the service of docs/use/workers.md."""

import os
import re
import shlex
import shutil
import signal
import socket
from pathlib import Path
from subprocess import PIPE

import pytest
import requests
from harness import EXAMPLES, ROOT, TANDEM, TIMEOUT, Sandbox, recipe, wait_for_http, wait_until, write_task_example
from secured import Secret

# A script can also install Python packages.
SCRIPT_TIMEOUT = 4 * TIMEOUT


def blocks(page: str, language: str, section: str | None = None) -> list[str]:
    text = (ROOT / page).read_text()
    if section:
        text = text.split(f"\n## {section}\n")[1].split("\n## ")[0]
    return re.findall(rf"(?ms)^```(?:{language})\n(.*?)^```", text)


def commands(page: str, section: str | None = None) -> list[str]:
    """The lines of the `sh` blocks, and the commands of the `console` blocks."""
    lines: list[str] = []
    for block in blocks(page, "sh|console", section):
        lines += re.findall(r"(?m)^\$ ((?:.*\\\n)*.+)", block) or block.splitlines()
    return lines


def three_free_ports(sandbox: Sandbox) -> int:
    """deploy/run needs consecutive ports. These are below the range from which the kernel assigns ports."""

    def reserve(port: int) -> bool:
        reservation = sandbox.enter_context(socket.socket())
        try:
            reservation.bind(("127.0.0.1", port))
        except OSError:
            return False
        # Only now, so that a node can bind the port, but another test can't reserve it.
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return True

    return next(first for first in range(12600, 12900, 3) if all(map(reserve, range(first, first + 3))))


class Clone:
    """A clone in which deploy/run uses other ports, and finds the tested program instead of building one."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.directory: Path = sandbox.directory
        self.port = three_free_ports(sandbox)
        self.ports = {str(12345 + offset): str(self.port + offset) for offset in range(3)}
        self.ports["8000"] = str(sandbox.port())
        for folder in ["deploy", "Sources/Client/Python", "Sources/System/CCurl", "Tests/Tools"]:
            shutil.copytree(ROOT / folder, self.directory / folder)
        sandbox.write("deploy/run", self.with_own_ports((ROOT / "deploy/run").read_text()))
        for folder in ["bin", ".build-run/release", "Tests/Released"]:
            (self.directory / folder).mkdir(parents=True)
        shutil.copy(ROOT / "Tests/Released/releases.txt", self.directory / "Tests/Released")
        (self.directory / ".build-run/release/tandem").symlink_to(TANDEM)
        sandbox.write("bin/swift", f'#!/bin/sh\n[ "$1" = build ] || exec {shutil.which("swift")} "$@"\n').chmod(0o755)
        self.environment = {
            "PATH": f"{self.directory}/bin:{os.environ['PATH']}",
            # The reader has only the package that the page installs.
            "PYTHONPATH": "",
            "TANDEM_URL": self.with_own_ports("127.0.0.1:12345,127.0.0.1:12346"),
            "TANDEM_ELECTION_TIMEOUT": "1s",
        }
        sandbox.callback(self.stop_clusters)

    def with_own_ports(self, text: str) -> str:
        return re.sub("|".join(self.ports), lambda match: self.ports[match[0]], text)

    def stop_clusters(self) -> None:
        """The nodes have sessions of their own, so the sandbox does not end them."""
        for marker in self.directory.glob("data/**/cluster"):
            self.sandbox.run("deploy/run", "--stop", "--data", marker.parent)

    def start_cluster(self, command: str) -> None:
        assert shlex.split(command, comments=True) == ["deploy/run"]
        process = self.sandbox.start("deploy/run", env=self.environment, stdout=PIPE)
        assert "Tandem is running:\n" in process.stdout

    def run(self, lines: list[str]) -> str:
        """Runs the lines in one shell, which stops at the first failure, and returns their output."""
        end_jobs = "trap 'kill $(jobs -rp) 2>/dev/null || true; wait' EXIT"
        script = self.with_own_ports("\n".join([end_jobs, *lines]))
        path = self.directory / "output"
        with path.open("w") as output:
            shell = self.sandbox.start("bash", "-exo", "pipefail", "-c", script, env=self.environment, stdout=output)
        assert shell.wait(SCRIPT_TIMEOUT) == 0, path.read_text()
        return path.read_text()


def assert_in_order(output: str, expected: list[str]) -> None:
    assert re.search("(?s)" + ".*".join(map(re.escape, expected)), output), output


@pytest.fixture
def clone(sandbox: Sandbox) -> Clone:
    return Clone(sandbox)


def assert_safe_and_empty(clone: Clone, name: str) -> None:
    queue = requests.get(f"http://127.0.0.1:{clone.port + 1}/consumers/{name}", timeout=TIMEOUT).json()
    assert {"keep": True, "removeHandled": "1d", "attempts": 10, "backlog": 0}.items() <= queue.items()


def test_readme_follows_a_message_and_runs_a_safe_queue(clone: Clone) -> None:
    start, run_tests = commands("README.md", "Quick start")
    assert run_tests.startswith("deploy/test ")
    clone.start_cluster(start)
    output = clone.run([*commands("README.md", "Follow a message"), *commands("README.md", "Run a queue")])
    expected = ["201 Created", "3 of 3 copies", '"content":"hello"', '"warning"', "copies=2", "resize photo 17"]
    assert_in_order(output, expected)
    assert "copies=1" not in output
    assert_safe_and_empty(clone, "jobs")


def test_readme_starts_a_pair_by_hand(clone: Clone) -> None:
    clone.start_cluster("deploy/run")
    *start_pair, run_suites = commands("README.md", "Start a primary and a backup by hand")
    assert run_suites.endswith(" deploy/test acceptance")
    script = clone.with_own_ports("\n".join([*start_pair, "jobs -p >pids.new", "mv pids.new pids", "wait"]))
    clone.sandbox.start("bash", "-ec", script, env=clone.environment)
    wait_until("the commands to start", (clone.directory / "pids").exists)
    processes = dict(zip("ab", map(int, (clone.directory / "pids").read_text().split()), strict=True))
    urls = {"a": f"http://localhost:{clone.port}", "b": f"http://localhost:{clone.port + 1}"}
    for url in urls.values():
        wait_for_http(f"{url}/readyz")

    def send(node: str, key: str) -> requests.Response:
        url = f"{urls[node]}/messages?sender=alice&recipient=bob"
        return requests.post(url, key, headers={"Idempotency-Key": key}, timeout=TIMEOUT)

    def get(node: str, path: str) -> requests.Response:
        return requests.get(urls[node] + path, timeout=TIMEOUT)

    stored = wait_until("a write to succeed", lambda: send("b", "hello"))
    assert stored.headers["Durability"] == "fsync; copies=2"
    primary = wait_until("a primary", lambda: get("b", "/status").json()["leader"])
    [backup] = urls.keys() - {primary["id"]}
    wait_until("the backup's copy", lambda: get(backup, "/messages?consistency=stale").json()["messages"])

    os.kill(processes[primary["id"]], signal.SIGKILL)
    wait_until("writes to be refused", lambda: send(backup, "refused").status_code == 503)
    wait_until("reads to be refused", lambda: get(backup, "/messages").status_code == 503)
    wait_until("the backup to be unready", lambda: get(backup, "/readyz").status_code == 503)

    shutil.copy(ROOT / ".gitignore", clone.directory)
    clone.sandbox.run("git", "init", "--quiet")
    assert (clone.directory / "tandem-a").is_dir() and (clone.directory / "tandem-b").is_dir()
    assert "tandem-" not in clone.sandbox.run("git", "status", "--porcelain")


def test_tidy_uses_the_build_of_the_default_phases(clone: Clone) -> None:
    settings = "$* ${WITH_LIBNATS:-} $TANDEM_OPTIMIZE_CORE $TANDEM_TEST_TARGETS"
    swift = f'#!/bin/sh\necho Swift version 6.4\necho "{settings}" >build\n[ "$1" != build ]\n'
    clone.sandbox.write("bin/swift", swift)

    def build_of(*arguments: str) -> str:
        clone.sandbox.attempt("deploy/test", *arguments, env=clone.environment | {"WITH_LIBNATS": ""})
        return (clone.directory / "build").read_text()

    default = build_of()
    assert ".build-run" in default
    assert build_of("tidy", "lint") == default
    assert "build-mixed" in build_of("--ci", "tidy")
    assert "build-mixed" in build_of("tidy", "simulation")


def test_run_names_an_old_libcurl_before_it_builds(clone: Clone) -> None:
    (clone.directory / "include/curl").mkdir(parents=True)
    clone.sandbox.write("include/curl/curlver.h", '#define LIBCURL_VERSION "7.81.0"\n')
    environment = clone.environment | {"CPATH": str(clone.directory / "include")}
    process = clone.sandbox.start("deploy/run", env=environment, stdout=PIPE, stderr=PIPE)
    output, errors = process.communicate(timeout=TIMEOUT)
    assert process.returncode == 1 and "Building" not in output
    assert_in_order(errors, ["libcurl 7.81.0 is too old", "7.87.0 or newer", "try.yaml"])


@pytest.mark.parametrize("script", ["deploy/run", "deploy/test"])
@pytest.mark.parametrize(
    ("program", "output", "reason"),
    [
        ("uname", "Darwin", "only on Linux"),
        ("apt-cache", "  Candidate: 7.81.0-1ubuntu1.20", "libcurl 7.81.0 is too old"),
        ("swift", "Swift version 5.10", "Swift 6.3 or newer"),
    ],
)
def test_unfit_system_gets_the_trial_before_any_package(clone: Clone, script, program, output, reason) -> None:
    without_packages = {"gcc": "false", "dpkg-query": "false", "apt-cache": "true"}
    installers = {"sudo": "touch installed", "apt-get": "touch installed"}
    for name, body in (without_packages | installers | {program: f"echo '{output}'"}).items():
        clone.sandbox.write(f"bin/{name}", f"#!/bin/sh\n{body}\n").chmod(0o755)
    status, errors = clone.sandbox.attempt(script, env=clone.environment)
    assert status == 1 and not (clone.directory / "installed").exists()
    assert_in_order(errors, [reason, "docker compose --file deploy/docker/try.yaml up"])


@pytest.mark.parametrize("script", ["deploy/run", "deploy/test"])
def test_scripts_choose_the_native_build_system(clone: Clone, script: str) -> None:
    swift = '#!/bin/sh\necho Swift version 6.4\necho "$@" >arguments\n[ "$1" != build ]\n'
    clone.sandbox.write("bin/swift", swift)
    clone.sandbox.attempt(script, env=clone.environment)
    assert "--build-system native" in (clone.directory / "arguments").read_text()


def test_counters_of_the_simulator_stay_in_the_log(clone: Clone) -> None:
    simulate = shlex.quote(str(Path(TANDEM).with_name("simulate")))
    # The report has the same lines without a seed.
    clone.sandbox.write(".build-run/release/simulate", f'#!/bin/sh\nexec {simulate} "$@" --seeds 0\n').chmod(0o755)
    output = clone.run(["deploy/test seeds"])
    assert "\n0 seeds, 0 violations\n" in output and "RPCs" not in output
    assert "RPCs: 0 lost" in (clone.directory / ".build-test/test-output/simulate_few.log").read_text()


def test_run_allows_origins_after_the_restart_that_it_advises(clone: Clone) -> None:
    command = "deploy/run --detach --cors-origin http://localhost:3000 --cors-origin http://app.test"
    output = clone.run(["deploy/run --nodes 1 --detach", command])
    [advice] = re.findall(r"need a restart for --cors-origin: a\n(.+)", output)
    assert "need a restart" not in clone.run([advice, command])
    url = f"http://127.0.0.1:{clone.port}/messages?sender=alice&recipient=bob"
    for origin, status in [("http://localhost:3000", 201), ("http://app.test", 201), ("http://other.test", 403)]:
        assert requests.post(url, "hello", headers={"Origin": origin}, timeout=TIMEOUT).status_code == status


def test_run_names_the_current_primary(clone: Clone) -> None:
    clone.environment["TANDEM_ELECTION_TIMEOUT"] = "3s"
    clone.run(["deploy/run --detach", ".build-run/release/tandem transfer b"])
    assert re.findall(r"(\w)\.pid\) +# kill the primary", clone.run(["deploy/run --detach"])) == ["b"]


def test_page_of_options_matches_the_help(sandbox: Sandbox) -> None:
    page = (ROOT / "docs/reference/options.md").read_text()
    current = sandbox.run("python3", ROOT / "docs/site/options.py", TANDEM)
    assert page.strip() == current, f"Run: deploy/site options {TANDEM}"
    options = re.findall(r"(?m)^  (--[a-z-]+)", sandbox.run(TANDEM, "serve", "--help"))
    assert [*re.findall(r"(?m)^\| `(--[a-z-]+)", page), "--version"] == options


def test_installed_python_package_runs_a_task(clone: Clone) -> None:
    write_task_example(clone.sandbox)
    clone.start_cluster("deploy/run")
    install = ["python3 -m venv .venv", ". .venv/bin/activate", "pip install ./Sources/Client/Python"]
    assert "welcomed user 18" in clone.run([*install, "python -m tandem_client work tasks &", "python app.py"])
    assert_safe_and_empty(clone, "emails")


def test_run_restarts_a_killed_node_and_starts_another_cluster(clone: Clone) -> None:
    clone.start_cluster("deploy/run")
    lines = recipe("Try a cluster on one machine", {}, name="operating").splitlines()
    expected = ["Tandem is running", "node c", "Stopped 3 node(s)", "node w", "Stopped 3 node(s)"]
    failover = ["kill -9 $(cat data/a.pid)", "curl --fail --retry 5 localhost:12346/messages"]
    assert_in_order(clone.run([*failover, *lines]), expected)


def test_run_keeps_an_existing_pair_with_its_witness(clone: Clone) -> None:
    clone.run(["deploy/run --nodes 2+w --detach", "deploy/run --stop"])
    assert_in_order(clone.run(["deploy/run --detach"]), ["Tandem is running", "node w"])
    assert not (clone.directory / "data/c").exists()


def test_tutorial_prints_what_its_comments_say(clone: Clone) -> None:
    (clone.directory / "data").mkdir()
    lines = commands("docs/use/tutorial.md")
    expected = re.findall(r"  # (.+)", "\n".join(lines))
    assert len(expected) >= 5
    assert_in_order(clone.run(lines), expected)


def test_tutorial_quotes_its_files() -> None:
    files = [path.read_text() for path in (EXAMPLES / "signup").glob("*.*")]
    for block in blocks("docs/use/tutorial.md", "python|yaml"):
        assert any(" ".join(block.split()) in " ".join(text.split()) for text in files), block


def test_service_finishes_its_job_after_sigterm(sandbox: Sandbox) -> None:
    """Starts and stops the unit's command as systemd would, with the token that the page asks for."""
    secret = Secret(sandbox)
    nodes = secret.cluster()
    sandbox.write("token", secret.token("new", "thumbnails", "--scope=work:thumbnails"))
    handler = sandbox.write("resize", "#!/bin/sh\ntouch started\nuntil [ -e finish ]; do sleep 0.05; done\n")
    handler.chmod(0o755)
    replacements = {
        "/usr/bin/tandem": shlex.quote(TANDEM),
        "/usr/local/bin/resize": shlex.quote(str(handler)),
        "10.0.0.1:12345,10.0.0.2:12345,10.0.0.3:12345": ",".join(node.address for node in nodes),
        "/etc/tandem/tandem.secret.ca.pem": str(secret.ca),
        "%d": str(sandbox.directory),
    }
    unit = recipe("Run a worker as a service", replacements, name="workers")
    [command] = re.findall(r"(?m)^ExecStart=(.+)", unit)
    environment = dict(re.findall(r"(?m)^Environment=(\w+)=(.+)", unit))
    nodes[0].call("PUT", "/consumers/thumbnails", {"recipient": "thumbnails", "removeHandled": "1d"})
    job = nodes[0].call("POST", "/messages?sender=shop&recipient=thumbnails", "chair.png").json()

    worker = sandbox.start(*shlex.split(command), env=environment)
    wait_until("the job to start", (sandbox.directory / "started").exists)
    worker.send_signal(signal.SIGTERM)
    sandbox.write("finish", "")
    assert worker.wait(TIMEOUT) == 0
    assert nodes[0].get(f"/consumers/thumbnails/messages/{job['id']}").json()["state"] == "done"
