"""Three RabbitMQ nodes on this machine."""

import contextlib
import os
import signal
import subprocess

from servers import Failure, Servers

NUMBERS = (1, 2, 3)
COOKIE = "benchmark"


class Rabbit(Servers):
    port = 14661

    def start(self) -> None:
        environment = os.environ | {
            "HOME": str(self.folder),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": "14369",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": f"-setcookie {COOKIE} -kernel inet_dist_use_interface {{127,0,0,1}}",
            "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "plugins"),
        }
        # Otherwise, the first node would start a port mapper that outlives it.
        self.run("epmd", "epmd", env=environment, process_group=0)
        members = [f"cluster_formation.classic_config.nodes.{number} = r{number}@localhost" for number in NUMBERS]
        for number in NUMBERS:
            settings = self.folder / f"{number}.conf"
            listener = f"listeners.tcp.1 = 127.0.0.1:{self.port + number - 1}"
            discovery = "cluster_formation.peer_discovery_backend = classic_config"
            settings.write_text("\n".join([listener, "log.console = true", discovery, *members, ""]))
            own = {
                "RABBITMQ_NODENAME": f"r{number}@localhost",
                "RABBITMQ_DIST_PORT": f"1468{number}",
                "RABBITMQ_CONFIG_FILE": str(settings),
                "RABBITMQ_MNESIA_BASE": str(self.folder / str(number)),
            }
            self.run(f"r{number}", "rabbitmq-server", env=environment | own, process_group=0)
        logs = [self.folder / f"r{number}.log" for number in NUMBERS]
        self.wait(lambda: all("Server startup complete" in log.read_text() for log in logs))
        count = "length(rabbit_nodes:list_running())."
        command = ["rabbitmqctl", "--node", "r1@localhost", "--erlang-cookie", COOKIE, "eval", count]
        running = subprocess.check_output(command, env=environment, text=True, timeout=60).split()[-1]
        if running != str(len(NUMBERS)):
            raise Failure(f"the RabbitMQ cluster has only {running} nodes")

    def __exit__(self, *_: object) -> None:
        # rabbitmq-server is a script, whose children would outlive it.
        for process in self.processes.values():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        super().__exit__()
