"""A gateway whose link from NATS stalls."""

import contextlib
import socket
import threading

from harness import TIMEOUT, Sandbox, wait_until
from jetstream import Nats, Queue

JOB = "the late job"


def relay(listener: socket.socket, address: str, resumed: threading.Event) -> None:
    """Serves one connection. Its replies stall from the job until `resumed` is set."""

    def copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if JOB.encode() in data and b"$JS.ACK." in data:
                    resumed.wait(TIMEOUT)
                target.sendall(data)

    host, port = address.split(":")
    with listener, listener.accept()[0] as gateway, socket.create_connection((host, int(port))) as server:
        threading.Thread(target=copy, args=(server, gateway), daemon=True).start()
        copy(gateway, server)


def test_a_job_that_arrives_after_its_pull_is_released(sandbox: Sandbox) -> None:
    servers, resumed = Nats(sandbox), threading.Event()
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "jobs")
    listener = socket.create_server(("127.0.0.1", 0))
    url = f"nats://127.0.0.1:{listener.getsockname()[1]}"
    threading.Thread(target=relay, args=(listener, servers.addresses["nats-0"], resumed), daemon=True).start()
    # The stall must end within three seconds, or the gateway drops the connection.
    stalled = Queue([servers.ready_gateway(f"--nats={url}", "--partitions=1", "--hold=1s")], "jobs")
    queue.create(lease="1h")
    queue.send(JOB)
    wait_until("the stall", lambda: stalled.request("POST", "/lease", {}).status_code == 503 and queue.show()["leased"])
    resumed.set()
    assert [(job["message"]["content"], job["attempt"]) for job in queue.lease(wait="20s")] == [(JOB, 1)]
