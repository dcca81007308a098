"""A search for the messages of one order by their attribute. Its rate is that of the searches.

Each system is loaded once, because that takes minutes. Every search is for another order, with a warm page cache.
"""

import contextlib
import functools
import os
import random
import re
import statistics
import time

import data
from loads import Speed
from postgres import Postgres
from servers import Failure, Tandem, wait_until_idle

COUNT = int(os.environ.get("BENCHMARK_ATTRIBUTE_MESSAGES", "10000000"))
# The messages of an order are spread evenly over the log.
MATCHES = 5
ORDERS = COUNT // MATCHES
SEARCH_SECONDS = 2
SEARCHES_MIN = 3
INSERTS = min(COUNT, 200_000)

TABLE = "CREATE TABLE {table} (id bigserial PRIMARY KEY, sender text, recipient text, content text, attributes jsonb)"
INSERT = """
INSERT INTO {table} (sender, recipient, content, attributes)
  SELECT 'shop', 'user' || n % 100, repeat('x', 100),
    jsonb_build_object('order', (n % {orders})::text, 'kind', 'kind' || n % 2, 'region', 'region' || n % 20)
  FROM generate_series({first}, {last}) n
"""
GIN = "CREATE INDEX {table}_gin ON {table} USING gin (attributes jsonb_path_ops)"
SEARCH = """SELECT count(*) FROM (
  SELECT * FROM messages WHERE attributes @> '{{"order": "{order}"}}' ORDER BY id + 0 LIMIT 100) page;
"""


def fields(number: int) -> str:
    attributes = f'"order":"{number % ORDERS}","kind":"kind{number % 2}","region":"region{number % 20}"'
    return f'"sender":"shop","recipient":"user{number % 100}","attributes":{{{attributes}}}'


def speed(milliseconds: list[float]) -> Speed:
    return Speed(1000 / statistics.mean(milliseconds), statistics.median(milliseconds), max(milliseconds))


class AttributeSearch:
    def __init__(self, running: contextlib.ExitStack) -> None:
        self.running = running
        self.random = random.Random(1)
        # By program, because a baseline is measured too.
        self.nodes: dict[object, Tandem] = {}

    def node(self) -> Tandem:
        if Tandem.binary not in self.nodes:
            node = self.running.enter_context(Tandem(voters=1, port=14180 + len(self.nodes)))
            data.store(node.url, COUNT, fields)
            wait_until_idle(node)
            self.nodes[Tandem.binary] = node
        return self.nodes[Tandem.binary]

    def in_tandem(self) -> Speed:
        times: list[float] = []
        with data.Client(self.node().url) as client:
            while len(times) <= SEARCHES_MIN or sum(times) < SEARCH_SECONDS * 1000:
                page = {"more": True, "next": f"/messages?attribute=order={self.random.randrange(ORDERS)}"}
                count, start = 0, time.monotonic()
                while page["more"]:
                    reply = client.call("GET", str(page["next"]))
                    count += len(reply["messages"])
                    page = reply
                times.append((time.monotonic() - start) * 1000)
                if count != MATCHES:
                    raise Failure(f"the search has found {count} messages")
        return speed(times[1:])

    @functools.cached_property
    def postgres(self) -> Postgres:
        server: Postgres = self.running.enter_context(Postgres(standbys=0, port=14561))
        server.sql(TABLE.format(table="messages"))
        server.sql(INSERT.format(table="messages", orders=ORDERS, first=0, last=COUNT - 1))
        server.sql("VACUUM ANALYZE messages")
        server.sql("CHECKPOINT")
        return server

    def timed(self, script: str) -> tuple[list[float], list[str]]:
        """The milliseconds that psql reports for each statement, and its other lines."""
        options = ["--no-psqlrc", "-At", "--set=ON_ERROR_STOP=1", "--file=-"]
        output = self.postgres.tool("psql", *self.postgres.connection, *options, "postgres", text=script)
        lines = [line for line in output.splitlines() if not line.startswith("Tim")]
        return [float(text) for text in re.findall(r"(?m)^Time: ([\d.]+) ms", output)], lines

    def search(self, count: int, settings: str = "") -> Speed:
        """`id + 0` keeps the planner from walking the primary key, which would be slower than a scan."""
        searches = "".join(SEARCH.format(order=self.random.randrange(ORDERS)) for _ in range(count + 1))
        times, lines = self.timed(f"{settings}\n\\timing on\n{searches}")
        if lines[-count:] != [str(MATCHES)] * count:
            raise Failure(f"the searches have found {lines} rows")
        return speed(times[1:])

    def by_scan(self) -> Speed:
        return self.search(SEARCHES_MIN, "SET enable_bitmapscan = off;")

    def by_gin(self) -> Speed:
        if not self.postgres.sql("SELECT to_regclass('messages_gin')"):
            self.postgres.sql(f"SET maintenance_work_mem = '1GB'; {GIN.format(table='messages')}; ANALYZE messages")
            self.postgres.sql("CHECKPOINT")
        return self.search(1000)

    def inserts(self, *, has_gin: bool) -> Speed:
        """Rows per second into an empty table, in transactions of `data.BATCH` rows."""
        self.postgres.sql(f"{TABLE};{GIN if has_gin else ''}".format(table="inserted"))
        batches = (
            INSERT.format(table="inserted", orders=ORDERS, first=first, last=first + data.BATCH - 1)
            for first in range(0, INSERTS, data.BATCH)
        )
        times, _ = self.timed("\\timing on\n" + ";".join(batches) + ";")
        self.postgres.sql("DROP TABLE inserted")
        self.postgres.sql("CHECKPOINT")
        return Speed(len(times) * data.BATCH * 1000 / sum(times), statistics.median(times), max(times))


def tandem_sends() -> Speed:
    """Messages per second with the same attributes and batches as `AttributeSearch.inserts`."""
    with Tandem(voters=1) as node:
        data.grow_log(node.url)
        wait_until_idle(node)
        start = time.monotonic()
        data.store(node.url, INSERTS, fields)
        return Speed(INSERTS / (time.monotonic() - start), 0, 0)
