"""PostgreSQL as a message store and as a work queue, measured with pgbench."""

import os
import re
import shutil
import signal
import subprocess
from typing import Any

from loads import Speed
from servers import Failure, Servers

JOBS = """
CREATE TABLE jobs (id bigserial PRIMARY KEY, visible timestamptz DEFAULT now(), content text);
INSERT INTO jobs (content) SELECT repeat('x', 100) FROM generate_series(1, {count});
ANALYZE jobs
"""
SEND = "INSERT INTO jobs (content) VALUES (repeat('x', 100));"
LEASE_AND_ACK = r"""
WITH next AS (SELECT id FROM jobs WHERE visible <= now() ORDER BY id LIMIT {batch} FOR UPDATE SKIP LOCKED),
  leased AS (UPDATE jobs SET visible = now() + '30s' FROM next WHERE jobs.id = next.id RETURNING jobs.*)
SELECT array_agg(id) AS ids, string_agg(content, '') AS contents FROM leased \gset
DELETE FROM jobs WHERE id = ANY(:ids);
"""
MESSAGES = """
CREATE TABLE messages (id bigserial PRIMARY KEY, recipient text, sender text, content text, at timestamptz);
INSERT INTO messages (recipient, sender, content, at)
  SELECT 'user' || n * 7919 % 10000, 'user' || n % 100, repeat('x', 100), now() FROM generate_series(1, 100000) n;
CREATE INDEX ON messages (recipient, id);
ANALYZE messages
"""
PAGE = r"""
\set user random(0, 9999)
SELECT json_agg(page) FROM (SELECT * FROM messages WHERE recipient = 'user' || :user ORDER BY id DESC LIMIT 10) page;
"""


class Postgres(Servers):
    """A primary that waits for any one of its standbys, if it has some."""

    def __init__(self, standbys: int = 2, port: int = 14541, locale: str = "C") -> None:
        super().__init__()
        self.standbys = standbys
        self.port = port
        self.locale = locale
        self.connection = ["--host=127.0.0.1", f"--port={port}", "--username=benchmark"]
        self.options: dict[str, Any] = {"cwd": self.folder}
        if os.geteuid() == 0:
            # PostgreSQL refuses to run as root.
            shutil.chown(self.folder, "nobody")
            self.options["user"] = "nobody"

    def tool(self, *command: str, text: str = "") -> str:
        try:
            done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=600, **self.options)
        except PermissionError as error:
            advice = "set XDG_CACHE_HOME to a folder that it can read, or run the benchmark as an ordinary user"
            raise Failure(f"the user nobody can't run {command[0]}; {advice}") from error
        if done.returncode:
            raise Failure(f"{command[0]} failed: {done.stderr[-500:]}")
        return str(done.stdout)

    def sql(self, statements: str, text: str = "") -> str:
        options = ["--no-psqlrc", "-At", "--command", statements]
        return self.tool("psql", *self.connection, *options, "postgres", text=text).strip()

    def launch(self, number: int) -> None:
        settings = ["--shared_buffers=512MB", "--max_connections=300"]
        settings += ["--synchronous_standby_names=ANY 1 (*)"] if self.standbys else []
        address = ["-h", "127.0.0.1", "-p", self.port + number, "-k", self.folder]
        self.run(f"p{number}", "postgres", "-D", number, *address, *settings, **self.options)
        self.wait(lambda: "ready to accept" in (self.folder / f"p{number}.log").read_text())

    def start(self) -> None:
        self.tool("initdb", "--username=benchmark", "--auth=trust", f"--locale={self.locale}", "--no-sync", "0")
        self.launch(0)
        for number in range(1, self.standbys + 1):
            self.tool("pg_basebackup", *self.connection, f"--pgdata={number}", "-R", "--checkpoint=fast", "--no-sync")
            self.launch(number)
        streaming = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
        self.wait(lambda: self.sql(streaming) == str(self.standbys))
        os.sync()

    def __exit__(self, *_: object) -> None:
        # After SIGKILL, its shared memory would remain.
        for process in self.processes.values():
            process.send_signal(signal.SIGQUIT)
            process.wait(30)
        super().__exit__()

    def rate(self, script: str, clients: int, limit: str) -> float:
        """How often per second the clients run the script."""
        options = ["--no-vacuum", "--protocol=prepared", f"--client={clients}", limit, "--file=-"]
        output = self.tool("pgbench", *self.connection, *options, "postgres", text=script)
        return float(re.findall(r"tps = ([\d.]+)", output)[0])

    def bench(self, script: str, clients: int, limit: str, batch: int = 1) -> Speed:
        rate = self.rate(script, clients, limit)
        # Leave no vacuum or checkpoint to run during the next system's turn.
        self.sql("DROP TABLE IF EXISTS jobs, messages")
        self.sql("CHECKPOINT")
        return Speed(rate * batch, 0, 0)

    def send(self, clients: int, seconds: int) -> Speed:
        self.sql(JOBS.format(count=0))
        return self.bench(SEND, clients, f"--time={seconds}")

    def drain(self, workers: int, batch: int, jobs: int) -> Speed:
        self.sql(JOBS.format(count=jobs))
        return self.bench(
            LEASE_AND_ACK.format(batch=batch), workers, f"--transactions={jobs // batch // workers}", batch
        )

    def pages(self, clients: int, seconds: int) -> Speed:
        self.sql(MESSAGES)
        return self.bench(PAGE, clients, f"--time={seconds}")
