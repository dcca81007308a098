"""Measures Tandem on this machine, beside comparable systems (`peers`) or by itself.

All servers and the load share this machine, so compare the figures of one run only. The tables are Markdown.
"""

import argparse
import os
import pathlib
import platform
import subprocess
import sys
import tempfile
import time

import conversations
import data
import gateway
import history
import in_use
import routing
import sqs
import workers
from cost import counts
from growth import ROWS, Growth
from loads import Programs
from peers import Peers
from reads import among_many, read_throughput
from scaling import Scaling
from security import comparison
from servers import Failure, Tandem

GROWTH_HELP = """rows:
  page, scan, job  an inbox's page, consecutive messages and a grouped job, before and after compaction
  pass, memory     the compaction of the whole log, and the resident memory before and after it
  restart, reboot  a start until the node is ready; reboot kills the node first
  idle, large      an idle minute, with small messages or with messages of 1 MB
  write, quota     a minute with one write a second, without limits or under a quota
  policy, inboxes  the same under a policy and a rule, or with maxMessages for many inboxes
  results          a job with a result, the memory and a new queue's limit, with 10,000 results for each MB of N
  recipients       the memory with 5,000 inboxes for each MB of N, under maxAge and then under maxMessages
  usage            the time until /retention/usage counts a write
  poll, delete     an empty poll among other consumers' groups, and a deletion among many consumers with leases
  queues           the send rate and the longest turn with one queue and with --queues queues under quotas
  history          three nodes with --messages and ten times as many: pages, sends, a restart and a replacement.
                   It runs only if it is the one row named, and needs about 8 GB of disk by default

A minute is extrapolated from --seconds. The log stays in the page cache if it fits, also across reboot.
"""
IN_USE_HELP = """rows:
  large       a page with 1 GB and with 5 GB of history. It needs about 6 GB of disk
  busy        a page on an idle node, and while another user gets 2,000 messages of 2 kB per second
  compacting  the share of short first pages while 600 MB of jobs pass through a queue that removes them
  restored    a start that rebuilds the index of a million messages, and the first start after their restore
"""


def machine():
    """The facts of this machine that decide the figures."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    with tempfile.NamedTemporaryFile(prefix="tandem-benchmark-") as file:
        times = []
        for _ in range(200):
            file.write(b"x" * 4096)
            file.flush()
            start = time.monotonic()
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - start)
    sync = sorted(times)[100] * 1000
    return f"{os.cpu_count()} cores, {memory:.0f} GiB, Linux {platform.release()}; a sync takes {sync:.2f} ms (median)"


def main():
    parser = argparse.ArgumentParser(
        prog="deploy/benchmark", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--binary", type=pathlib.Path, help="measure this program, instead of building one as deploy/package does"
    )
    kinds = parser.add_subparsers(dest="kind", required=True)
    peers = kinds.add_parser("peers", help="the same work for Tandem, RabbitMQ, PostgreSQL, NATS and others, in turn")
    peers.add_argument("row", nargs="*", help='rows that match one of these patterns, such as "queue.*NATS" (all)')
    peers.add_argument("--rounds", type=int, default=5, help="the figures are medians of so many rounds (5)")
    peers.add_argument("--baseline", type=pathlib.Path, help="also compare each workload with this tandem program")
    scaling = kinds.add_parser("scaling", help="with more clients, batches, bytes, nodes and stored messages, and idle")
    scaling.add_argument("curve", nargs="*", help="clients, batch, size, nodes, stored, idle (all)")
    scaling.add_argument("--rounds", type=int, default=1, help="the rates are medians of this many rounds (1)")
    scaling.add_argument("--stored-max", type=int, default=10_000_000, help="most messages stored (10000000)")
    growth = kinds.add_parser(
        "growth",
        help="CPU time and I/O of the same work with N and 10 N of stored data",
        epilog=GROWTH_HELP,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    growth.add_argument("row", nargs="*", help=f"{', '.join(ROWS)} (all), or history")
    growth.add_argument("--megabytes", type=int, default=20, help="N, in MB of log (20)")
    growth.add_argument("--queues", type=int, default=20_000, help="most consumers, for delete and queues (20000)")
    growth.add_argument("--messages", type=int, default=1_000_000, help="N for history, in messages (1000000)")
    growth.add_argument("--rounds", type=int, default=3, help="history's figures are medians of so many rounds (3)")
    growth.add_argument("--baseline", type=pathlib.Path, help="also measure history with this tandem program")
    used = kinds.add_parser(
        "in-use",
        help="pages with a long history, during writes and during compaction, and the start after a restore",
        epilog=IN_USE_HELP,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    used.add_argument("row", nargs="*", help=f"{', '.join(in_use.ROWS)} (all)")
    used.add_argument("--rounds", type=int, default=3, help="CPU times are medians of this many rounds (3)")
    security = kinds.add_parser("security", help="throughput and failover with and without TLS and tokens")
    security.add_argument("--rounds", type=int, default=5, help="rounds, each with three failovers per mode (5)")
    reads = kinds.add_parser("reads", help="throughput of reads by id, by recipient and by page")
    reads.add_argument("--rounds", type=int, default=5, help="the figures are medians of this many rounds (5)")
    reads.add_argument("--stored", type=int, help="instead, compare a page among this many messages and among 100000")
    reads.add_argument(
        "--conversations", type=int, metavar="N", help="instead, compare a user's list among N messages and among N/10"
    )
    groups = kinds.add_parser("routing", help="groups, priorities and filtered consumers")
    groups.add_argument("table", nargs="*", help="backlog, first-lease, drain, filters (all)")
    groups.add_argument("--rounds", type=int, default=5, help="the figures are medians of this many rounds (5)")
    cost = kinds.add_parser("cost", help="instructions per write, job and page, counted with valgrind")
    cost.add_argument("row", nargs="*", help='rows that contain one of these texts, such as "batches" (all)')
    cost.add_argument("--top", type=int, default=0, help="also list this many of the most expensive functions (0)")
    compatible = kinds.add_parser("sqs", help="send, receive and delete through the SQS API and the native one")
    compatible.add_argument("--rounds", type=int, default=5, help="the figures are medians of so many rounds (5)")
    nats = kinds.add_parser("gateway", help="tandem-gateway and direct NATS clients")
    nats.add_argument("table", nargs="*", help="send, batch, queue, sync, scale (all)")
    nats.add_argument("--rounds", type=int, default=5, help="the figures are medians of this many rounds (5)")
    python = kinds.add_parser("workers", help="empty jobs per second for a Python worker, beside RQ and Celery")
    python.add_argument("row", nargs="*", help='rows that match one of these patterns, such as "RQ" or "mixed" (all)')
    python.add_argument("--rounds", type=int, default=3, help="the figures are medians of this many rounds (3)")
    for kind in (python, peers, scaling, growth, used, reads, groups, security, compatible, nats):
        kind.add_argument("--seconds", type=int, default=5, help="how long each measurement takes (5)")
    options = parser.parse_args()
    if (getattr(options, "stored", None) or data.READER_MESSAGES) < data.READER_MESSAGES:
        parser.error(f"--stored must be at least {data.READER_MESSAGES}")
    if (getattr(options, "conversations", None) or 1000) < 1000:
        parser.error("--conversations must be at least 1000")
    is_history = options.kind == "growth" and "history" in options.row
    if is_history and len(options.row) > 1:
        parser.error("history can't be combined with other rows")
    if is_history and options.baseline and not os.access(options.baseline, os.X_OK):
        parser.error("--baseline requires the path of a tandem executable")

    Tandem.binary = options.binary
    version = subprocess.check_output([options.binary, "--version"], text=True).strip()
    print(f"Tandem {version} on {machine()}", end="\n\n", flush=True)
    with tempfile.TemporaryDirectory(prefix="tandem-benchmark-") as folder:
        if options.kind == "peers":
            lines = Peers(Programs(folder), options.seconds, options.baseline).table(options.row, options.rounds)
        elif options.kind == "sqs":
            lines = sqs.comparison(options.seconds, options.rounds)
        elif options.kind == "workers":
            lines = workers.comparison(options.row, options.seconds, options.rounds)
        elif options.kind == "gateway":
            lines = gateway.comparison(Programs(folder), options.table, options.seconds, options.rounds)
        elif options.kind == "security":
            lines = comparison(options.seconds, options.rounds)
        elif options.kind == "routing":
            lines = routing.tables(Programs(folder), options.table, options.seconds, options.rounds)
        elif options.kind == "reads" and options.conversations:
            lines = conversations.among_many(options.conversations, options.seconds, options.rounds)
        elif options.kind == "reads" and options.stored:
            lines = among_many(options.stored, options.seconds, options.rounds)
        elif options.kind == "reads":
            lines = read_throughput(options.seconds, options.rounds)
        elif options.kind == "cost":
            lines = counts(Programs(folder), options.row, options.top)
        elif options.kind == "in-use":
            lines = in_use.InUse(options.seconds, options.rounds).table(options.row)
        elif is_history:
            lines = history.table(options.messages, options.rounds, options.seconds, options.baseline)
        elif options.kind == "growth":
            lines = Growth(options.row, options.megabytes, options.queues, options.seconds).table()
        else:
            lines = Scaling(options.seconds, options.rounds, options.stored_max).tables(options.curve)
        for line in lines:
            print(line, flush=True)


try:
    main()
except (Failure, subprocess.CalledProcessError) as failure:
    sys.exit(f"benchmark: {failure}")
