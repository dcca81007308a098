"""The machines of one cluster, and what an operator can do with them without choosing between nodes."""

import errno
import functools
import os
import signal
import subprocess
import tempfile
import time

import requests
from harness import TANDEM, TIMEOUT, Node, kill, wait_until
from secured import Secret

# The commands always come from the tested program.
NODE_PROGRAM = os.environ.get("RELEASED_TANDEM", TANDEM)
TUNING = (
    "--segment-size=1MiB",
    "--heartbeat=200ms",
    "--election-timeout=1s",
    "--degrade-after=1s",
    "--hold=200ms",
    "--scrub-interval=4s",
)
# Many clusters share the test's processor time.
POLL_SECONDS = 0.25
# The machine w is a witness, and l is a learner.
KINDS = {"w": "witness", "l": "learner"}
MOUNT = ("mount", "-t", "tmpfs", "-o", "size=96M", "tmpfs")


@functools.cache
def can_mount():
    """Whether machines can have disks of their own, which needs root."""
    with tempfile.TemporaryDirectory() as path:
        if subprocess.run([*MOUNT, path], capture_output=True, timeout=TIMEOUT).returncode != 0:
            return False
        subprocess.run(["umount", path], check=True, timeout=TIMEOUT)
    return True


def direct_session():
    session = requests.Session()
    # The search for proxy settings would take most of a request's time.
    session.trust_env = False
    return session


class Machine(Node):
    def __init__(self, cluster, name, address, *membership):
        self.cluster = cluster
        self.name = name
        self.kind = KINDS.get(name, "voter")
        self.disk = cluster.sandbox.directory / name
        self.disk.mkdir()
        if cluster.has_small_disks:
            cluster.sandbox.run(*MOUNT, self.disk)
            cluster.sandbox.callback(cluster.sandbox.run, "umount", self.disk)
        self.directory = self.disk / "data"
        self.is_hung = False
        # Whether the machine or its directory is gone for good, as far as the operator can tell.
        self.is_lost = False
        self.has_clients = True
        self.session = cluster.sandbox.enter_context(direct_session())
        super().__init__(cluster.sandbox, NODE_PROGRAM, address, *self.own_flags(), *membership)
        if cluster.secret:
            self.use_tls(cluster.secret.ca, cluster.secret.admin)

    def own_flags(self):
        return [f"--id={self.name}", f"--data={self.directory}", "--min-copies=1", *TUNING, *self.cluster.credentials]

    def use_options(self, *membership):
        self.flags = ["--listen", self.address, *self.own_flags(), *membership]

    def remove_options(self, *names):
        kept = []
        is_removed = False
        for word in self.flags:
            if word.startswith("--"):
                is_removed = word.partition("=")[0] in names
            if not is_removed:
                kept.append(word)
        self.flags = kept

    def join_list(self):
        roles = {"witness": [f"--witness=w={self.url}"], "learner": ["--learner"], "voter": []}
        joins = [f"--join={machine.url}" for machine in self.cluster.machines if machine is not self]
        return [*joins, *roles[self.kind]]

    def launch(self):
        self.log = self.sandbox.directory / f"{self.name}.log"
        with self.log.open("a") as file:
            self.log_offset = file.tell()
            self.process = self.sandbox.start(self.program, "serve", *self.flags, stdout=file, stderr=file)

    def request(self, method, path, **options):
        """Keeps the connection, because the drill polls often and a TLS handshake is expensive."""
        return self.session.request(method, self.url + path, timeout=TIMEOUT, **self.options | options)

    def read(self, path):
        """Also repeats a GET that times out on a busy machine."""

        def answers():
            response = self.request("GET", path)
            return [] if response.status_code in (503, 504) else [response]

        [response] = wait_until(f"an answer to {path}", answers, pause=POLL_SECONDS)
        assert response.ok, response.text
        return response

    def latest_output(self):
        return self.log.read_bytes()[self.log_offset :].decode()

    def is_running(self):
        return self.process.poll() is None

    def has_failed(self):
        """Whether the node has exited by itself."""
        return self.process.poll() not in (None, -signal.SIGKILL)

    def try_status(self):
        if self.is_hung:
            return None
        try:
            response = self.request("GET", "/status")
        except requests.RequestException:
            return None
        return response.json() if response.ok else None

    def problems(self):
        return {problem["name"] for problem in (self.try_status() or {}).get("problems", [])}

    def start(self):
        """Returns once the node listens, or has exited."""
        assert not self.is_hung, f"{self.name} can't start, because its hung process has locked the directory"
        if not self.is_running():
            self.launch()
        wait_until(f"{self.name} to listen or exit", self.has_started, pause=POLL_SECONDS)

    def has_started(self):
        try:
            return not self.is_running() or self.request("GET", "/livez").ok
        except requests.RequestException:
            return False

    def stop(self):
        kill(self.process)
        self.is_hung = False

    def hang(self):
        """The kernel still accepts connections for the process."""
        self.is_hung = True
        self.process.send_signal(signal.SIGSTOP)

    def fill_disk(self):
        assert self.cluster.has_small_disks
        with (self.disk / "ballast").open("ab", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 20))
            except OSError as error:
                assert error.errno == errno.ENOSPC, error

    def free_disk(self):
        (self.disk / "ballast").unlink(missing_ok=True)

    def lose(self):
        """The directory stays as it is, so the machine can return."""
        self.stop()
        self.is_lost = True
        self.has_clients = False

    def move_directory_aside(self):
        self.stop()
        self.is_lost = True
        if self.directory.exists():
            self.directory.rename(f"{self.directory}.{time.monotonic_ns()}")

    def replace(self):
        """Starts a new node under the old name, on a new machine if the old one is gone."""
        self.move_directory_aside()
        self.is_lost = False
        self.has_clients = True
        self.start()


class Cluster:
    """Each letter of `names` is a machine."""

    def __init__(self, sandbox, names, is_secured=False, has_small_disks=False):
        self.sandbox = sandbox
        self.has_small_disks = has_small_disks
        self.secret = Secret(sandbox) if is_secured else None
        self.credentials = [f"--secret={self.secret.path}"] if self.secret else []
        addresses = {name: f"127.0.0.1:{sandbox.port()}" for name in names}
        members = [f"--{KINDS.get(name, 'voter')}={name}={addresses[name]}" for name in names if name != "l"]
        learner = [f"--join={addresses['a']}", "--learner"]
        self.machines = [Machine(self, name, addresses[name], *(learner if name == "l" else members)) for name in names]
        self.wait_until_healthy()

    def __getitem__(self, name):
        [machine] = [machine for machine in self.machines if machine.name == name]
        return machine

    def note(self, text):
        """Adds a line to the story that explains a failure."""
        with (self.sandbox.directory / "story").open("a") as file:
            print(time.strftime("%H:%M:%S", time.gmtime()), text, file=file)

    def data_machines(self):
        return [machine for machine in self.machines if machine.kind != "witness"]

    def primary(self):
        def primaries():
            return [machine for machine in self.machines if (machine.try_status() or {}).get("role") == "primary"]

        return wait_until("a primary", primaries, pause=POLL_SECONDS)[0]

    def kinds(self):
        return {member["id"]: member["kind"] for member in self.primary().status()["members"]}

    def wait_for_voters(self):
        voters = {machine.name: "voter" for machine in self.machines if machine.kind == "voter"}
        wait_until("the voters", lambda: voters.items() <= self.kinds().items(), pause=POLL_SECONDS)

    def is_healthy(self):
        intended = {machine.name: machine.kind for machine in self.machines}
        for machine in self.machines:
            status = machine.try_status()
            if not status or status["health"] == "unavailable":
                return False
            # A busy machine has a slow disk.
            if any(problem["name"] != "disk-slow" for problem in status["problems"]):
                return False
            if {member["id"]: member["kind"] for member in status["members"]} != intended:
                return False
        return True

    def wait_until_healthy(self):
        wait_until("a healthy cluster", self.is_healthy, pause=POLL_SECONDS)
