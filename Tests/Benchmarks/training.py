"""Runs the loads from which the compiler learns the hot paths of the packaged program.

The compiler optimizes code that never runs here for size, so each frequent kind of request needs a load.
Usage: training.py INSTRUMENTED_PROGRAM
"""

import json
import pathlib
import shutil
import sys
import tempfile

import data
import loads
from security import Plain, Secured
from servers import Failure, Tandem, wait_until_idle

# Apart from the benchmarks' ports, so that both can run.
PORT = 14900
STOP_SECONDS_MAX = 60
CATCH_UP_SECONDS_MAX = 300
STREAMS = 100
GROUPS = 1000


class Patient(Plain):
    """An instrumented node on a busy machine is too slow for the default timeout."""

    def launch(self, name: str, *flags: str) -> None:
        super().launch(name, "--election-timeout=3s", *flags)

    def stop(self, *names: str) -> None:
        """Stops these nodes, or all. A node writes its profile only if it exits normally."""
        stopping = {name: self.processes[name] for name in names or self.processes}
        for process in stopping.values():
            process.terminate()
        for name, process in stopping.items():
            if status := process.wait(STOP_SECONDS_MAX):
                raise Failure(f"node {name} exited with status {status}")


class PatientSecured(Patient, Secured):
    pass


def read_pages(cluster: Patient) -> None:
    data.store_pages(cluster.url)
    wait_until_idle(cluster)
    loads.reads(cluster.url, data.LATEST_PAGE, 0, data.READERS - 1, clients=64, seconds=4)
    loads.reads(cluster.url, "/messages?limit=100&after=%d", 0, data.READER_MESSAGES, clients=8, seconds=1)


def catch_up(cluster: Patient) -> None:
    """Replaces a backup node, and then restarts it."""
    name = next(name for name in cluster.urls if name != cluster.primary)
    cluster.stop(name)
    shutil.rmtree(cluster.folder / name)
    cluster.members = [f"--join={cluster.url}"]
    cluster.launch(name, "--rejoin")
    cluster.wait(lambda: cluster.is_node_ready(name), CATCH_UP_SECONDS_MAX, pause=0.5)
    cluster.stop(name)
    cluster.launch(name)
    cluster.wait(lambda: cluster.is_node_ready(name), CATCH_UP_SECONDS_MAX, pause=0.5)


def send(cluster: Patient) -> None:
    loads.tandem(cluster.url, clients=64, seconds=4)
    loads.tandem(cluster.url, clients=1, seconds=1)
    loads.tandem(cluster.url, clients=4, seconds=1, batch=100)
    loads.http(cluster.url, loads.TANDEM_JSON % data.order(lines=21), clients=64, seconds=1)
    loads.http(cluster.url, loads.TANDEM_JSON % data.order(lines=1050), clients=16, seconds=1)
    # Without `Prefer: return=minimal`, the response repeats the content.
    text = json.dumps('Grüße aus "Köln",\nund bis bald. ' * 3000, ensure_ascii=False)
    loads.http(cluster.url, loads.TANDEM_JSON.replace("return=minimal", "") % text, clients=8, seconds=1)


def stream(cluster: Patient, programs: loads.Programs) -> None:
    seconds = 2
    port = cluster.ports[cluster.primary]
    subscribers = programs.begin("streams", port, "/messages?after=latest", STREAMS, 2 * seconds)
    loads.tandem(cluster.url, clients=1, seconds=seconds)
    programs.result(subscribers)


def work(cluster: Patient, programs: loads.Programs) -> None:
    data.create_queue(cluster.url, keep=True, lease="1h")
    # The workers lease more jobs than they handle, so each backlog has some to spare.
    data.store_jobs(cluster.url, 60_000)
    programs.drain("tandem", cluster.url, batch=1, jobs=10_000)
    programs.drain("tandem", cluster.url, batch=100, jobs=40_000)
    data.store_jobs(cluster.url, 40_000, GROUPS)
    programs.drain("tandem", cluster.url, batch=100, jobs=30_000)


def train(programs: loads.Programs) -> None:
    with Patient(port=PORT) as cluster:
        read_pages(cluster)
        catch_up(cluster)
        send(cluster)
        stream(cluster, programs)
        work(cluster, programs)
        cluster.stop()
    with PatientSecured(port=PORT) as secured:
        loads.tandem(secured.url, clients=64, seconds=3, token=secured.token)
        secured.stop()


if __name__ == "__main__":
    Tandem.binary = pathlib.Path(sys.argv[1])
    try:
        with tempfile.TemporaryDirectory(prefix="tandem-training-") as folder:
            train(loads.Programs(folder))
    except Failure as failure:
        sys.exit(f"training: {failure}")
