"""One client fetches the latest report of every device, in pages of JSON. The rate is that of the listed devices.

Neither client parses the reports while it is measured. PostgreSQL's figure is that of its faster query.
"""

import functools
import json
import statistics
import time
from collections.abc import Callable, Iterator

import data
from loads import Speed
from postgres import Postgres
from servers import Failure, Tandem, wait_until_idle

PAGE_SIZE = 1000
FIRST_PAGE = f"/recipients?prefix=status.&limit={PAGE_SIZE}"
# A prime, so that all devices report in each round, and not in the order of their names.
STRIDE = 7919

# With a descending ID, the index has the order that both queries need.
REPORTS = """
CREATE TABLE messages (id bigserial, recipient text, sender text, content text, at timestamptz);
INSERT INTO messages (recipient, sender, content, at)
  SELECT 'status.' || n * {stride} % {devices}, 'device', repeat('x', 100), now()
  FROM generate_series(0::bigint, {count} - 1) n;
CREATE INDEX ON messages (recipient, id DESC)
"""
DISTINCT_ON = """
SELECT DISTINCT ON (recipient) * FROM messages WHERE recipient > '{after}' AND recipient < 'status/'
ORDER BY recipient, id DESC LIMIT {limit}
"""
SKIP_SCAN = """
WITH RECURSIVE latest AS (
  (SELECT * FROM messages WHERE recipient > '{after}' AND recipient < 'status/' ORDER BY recipient, id DESC LIMIT 1)
  UNION ALL
  SELECT following.* FROM latest, LATERAL (
    SELECT * FROM messages WHERE recipient > latest.recipient AND recipient < 'status/'
    ORDER BY recipient, id DESC LIMIT 1) following)
SELECT * FROM latest LIMIT {limit}
"""


def workload(devices: int, reports: int, seconds: int) -> tuple[Callable[[], Speed], dict[str, Callable[[], Speed]]]:
    """The loads of Tandem and of its peer."""
    peer = functools.partial(in_postgres, devices, reports, seconds)
    return functools.partial(in_tandem, devices, reports, seconds), {"PostgreSQL": peer}


def names(devices: int) -> list[str]:
    return sorted(f"status.{number}" for number in range(devices))


def store_reports(url: str, devices: int, count: int) -> None:
    data.store(url, count, lambda number: f'"sender":"device","recipient":"status.{number * STRIDE % devices}"')


def pages(client: data.Client) -> Iterator[bytes]:
    link = {"next": FIRST_PAGE, "more": True}
    while link["more"]:
        body = client.request("GET", str(link["next"]))
        link = json.loads(b"{" + body[body.rindex(b'"next":') :])
        yield body


def in_tandem(devices: int, reports: int, seconds: int) -> Speed:
    with Tandem(voters=1) as node:
        store_reports(node.url, devices, devices * reports)
        wait_until_idle(node)
        with data.Client(node.url) as client:
            listed = [each["name"] for body in pages(client) for each in json.loads(body)["recipients"]]
            if listed != names(devices):
                raise Failure(f"Tandem has listed {len(listed)} of {devices} devices")
            times: list[float] = []
            while sum(times) < seconds:
                start = time.monotonic()
                for _ in pages(client):
                    pass
                times.append(time.monotonic() - start)
    p99 = sorted(times)[len(times) * 99 // 100]
    return Speed(devices / statistics.mean(times), statistics.median(times) * 1000, p99 * 1000)


def in_postgres(devices: int, reports: int, seconds: int) -> Speed:
    starts = ["status.", *names(devices)[PAGE_SIZE - 1 : -1 : PAGE_SIZE]]
    rates = []
    with Postgres(standbys=0, port=14551) as server:
        server.sql(REPORTS.format(stride=STRIDE, devices=devices, count=devices * reports))
        server.sql("VACUUM ANALYZE messages")
        server.sql("CHECKPOINT")
        for query in DISTINCT_ON, SKIP_SCAN:
            selects = [query.format(after=after, limit=PAGE_SIZE) for after in starts]
            # This also fills the caches.
            counts = server.sql("".join(f"SELECT count(*) FROM ({select}) page;" for select in selects))
            if (listed := sum(map(int, counts.split()))) != devices:
                raise Failure(f"PostgreSQL has listed {listed} of {devices} devices")
            script = "\n".join(f"SELECT json_agg(page) FROM ({select}) page;" for select in selects)
            rates.append(server.rate(script, 1, f"--time={seconds}"))
    return Speed(devices * max(rates), 0, 0)
