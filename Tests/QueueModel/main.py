#!/usr/bin/env python3
"""Runs seeded workloads against real nodes, and compares everything they do with a model of delivery."""

# Full disks, byte limits, `maxBatchPerGroup` and SQS are not modelled. Two steps are omitted, because the API does not
# show their result:
# - A change of the filter after a backward seek or next to a takeover.
# - A draining queue takes back jobs while a quota refuses the messages that reveal its route. The test removes it.

import argparse
import collections
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from random import Random

from jobs import Violation
from node import FLAGS, Node
from plan import ENDINGS, FEATURES, FIGURES, OPENINGS, plan
from readers import FORMS, Readers

SCRIPT_HEAD = f"""\
# Start a node with: tandem serve {FLAGS[0]} --push-to RECEIVER
call() {{ curl -s -X "$1" "localhost:12345$2" -H 'Content-Type: application/json' ${{3:+-d "$3"}}; }}
# `filler N SIZE` sends N messages of SIZE bytes to the recipient filler. `restart SIGNAL` restarts the primary."""


@dataclass
class Failure:
    violation: Violation
    # The numbers of the steps that ran.
    steps: list[int]
    script: list[str]


def run(options: argparse.Namespace, seed: int, only: list[int] | None, patience: float) -> Failure | None:
    features, steps = plan(seed, set(options.without))
    done = []
    with Node(options.binary, 3 if "failover" in features else 1, "witness" in features) as node:
        driver = Readers(node, features, patience)
        try:
            driver.begin()
            for number in range(len(steps)) if only is None else only:
                done.append(number)
                driver.random = Random(f"{seed} {number}")
                steps[number](driver)
        except Violation as violation:
            return Failure(violation, done, driver.script)
    return None


def shrink(options: argparse.Namespace, seed: int, failure: Failure, pool: ThreadPoolExecutor) -> Failure:
    """Omits steps for as long as the same check fails: first all of one kind, then ever shorter sequences."""
    deadline = time.monotonic() + options.shrink
    kinds = plan(seed, set(options.without))[1]

    def omit(part: set[int]) -> None:
        nonlocal failure
        while time.monotonic() < deadline and (omitted := part.intersection(failure.steps[:-1])):
            base = failure
            result = run(options, seed, sorted({*base.steps} - omitted), min(options.patience, 6))
            if result is None or result.violation.check != base.violation.check:
                return
            # If another thread has omitted steps meanwhile, try again without those.
            if failure is base:
                failure = result

    list(pool.map(omit, [{number for number in failure.steps if kinds[number] is kind} for kind in set(kinds)]))
    for size in 8, 3, 1:
        list(pool.map(omit, [{*failure.steps[start : start + size]} for start in range(0, len(failure.steps), size)]))
    return failure


def parse_options() -> argparse.Namespace:
    def numbers(text: str) -> list[int]:
        return [int(number) for number in text.split(",")]

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("--binary", required=True, type=os.path.abspath, help="the tandem executable")
    add("--seed", type=int, default=1, help="the first seed")
    add("--seeds", type=int, default=12, help="the number of seeds")
    add("--jobs", type=int, default=4, help="how many seeds run at a time")
    add("--steps", type=numbers, help="run only these steps of each seed, such as 0,4,17")
    names = [*FEATURES, *FIGURES, *FORMS, "readers", "failover", "witness"]
    names += [step.__name__ for step in (*OPENINGS, *ENDINGS)]
    add("--without", nargs="+", default=[], choices=names, metavar="NAME", help=f"leave out: {', '.join(names)}")
    add("--patience", type=float, default=75, help="the seconds that the node's background work may take")
    add("--shrink", type=float, default=90, help="the seconds to spend on shortening the first failure")
    options = parser.parse_args()
    if not os.access(options.binary, os.X_OK):
        parser.error(f"{options.binary} is not executable; pass the path of tandem")
    return options


def main() -> int:
    options = parse_options()
    seeds = range(options.seed, options.seed + options.seeds)
    failures = {}
    with ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(lambda seed: run(options, seed, options.steps, options.patience), seeds)
        for seed, result in zip(seeds, results, strict=True):
            if result:
                failures[seed] = result
                print(f"Seed {seed}, after {len(result.steps)} steps: {result.violation}", flush=True)
        if failures:
            seed = min(failures, key=lambda seed: len(failures[seed].steps))
            failure = shrink(options, seed, failures[seed], pool)
            without = " ".join(["--without", *options.without]) if options.without else ""
            steps = ",".join(map(str, failure.steps))
            print("", SCRIPT_HEAD, *failure.script, f"# {failure.violation}", "", sep="\n")
            print(f"Repeat with: {sys.argv[0]} --binary {options.binary} --seed {seed} --seeds 1", end=" ")
            print(f"--steps {steps} {without}")
    checks = collections.Counter(failure.violation.check for failure in failures.values())
    print(f"Model: {len(seeds) - len(failures)} of {len(seeds)} seeds passed", dict(checks) or "")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
